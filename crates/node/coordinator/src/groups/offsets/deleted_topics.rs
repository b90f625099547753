//! The offsets of deleted topics are deleted too, so that a new topic with the name starts without
//! them.
//!
//! The work is proportional to the offsets of these topics, and is done in bounded steps, the first
//! one at once. Invariant: an offset that is committed after the deletion of its topic was reported
//! is never deleted for it.

use std::collections::{BTreeMap, BTreeSet};

use protocol::time::Now;
use protocol::{ErrorCode, Uuid};

use crate::groups::coordinator::Coordinator;
use crate::groups::replicated::offsets::{OffsetKey, Offsets};
use crate::groups::response::Effects;
use crate::groups::timer::Timer;
use crate::names::{GroupId, TopicName};
use crate::step_budget::StepBudget;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeletedTopic {
    pub name: TopicName,
    pub id: Uuid,
}

/// The offsets of one topic name that are still to be deleted.
#[derive(Debug)]
pub(crate) struct TopicCleanup {
    /// The first key that was not examined yet.
    next: OffsetKey,
    /// The topic ids whose offsets are deleted; zero stands for offsets without one.
    topic_ids: BTreeSet<Uuid>,
    /// Offsets from this position in the order of replay on are kept.
    end_order: u64,
}

impl Coordinator {
    /// Deletes the offsets of deleted topics. Offsets of another topic with the same name stay.
    pub fn on_topics_deleted(&mut self, now: Now, topics: &[DeletedTopic]) -> Effects {
        let topics = topics.iter().map(|it| (it.name.clone(), BTreeSet::from([it.id, Uuid::ZERO])));
        self.begin_cleanups(now, topics)
    }

    /// Deletes the offsets of topics that do not exist. Called after loading: the deletion together
    /// with the topic may have failed, as on a full disk, or may not have survived a power failure.
    /// `exists` is given a name, and the id that the offset was committed for, or zero.
    pub fn keep_offsets_of(
        &mut self,
        now: Now,
        exists: impl Fn(&TopicName, Uuid) -> bool,
    ) -> Effects {
        let mut missing: BTreeMap<TopicName, BTreeSet<Uuid>> = BTreeMap::new();
        for (key, offset) in self.uncommitted.offsets.all() {
            if !exists(&key.topic, offset.topic_id) {
                missing.entry(key.topic.clone()).or_default().insert(offset.topic_id);
            }
        }
        self.begin_cleanups(now, missing.into_iter())
    }

    /// Has a group retry while a cleanup may still delete its offsets without a topic id. A new
    /// topic with the same name would get them from a fetch, or keep them if a transaction that
    /// overwrites them aborts.
    pub(super) fn check_cleaned_up(&self, group: &GroupId) -> Result<(), ErrorCode> {
        let lacks_topic_ids =
            || self.uncommitted.offsets.of_group(group).any(|(_, it)| it.topic_id.is_zero());
        if !self.topic_cleanups.is_empty() && lacks_topic_ids() {
            return Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
        }
        Ok(())
    }

    fn begin_cleanups(
        &mut self,
        now: Now,
        topics: impl Iterator<Item = (TopicName, BTreeSet<Uuid>)>,
    ) -> Effects {
        if self.check_active().is_ok() {
            let end_order = self.uncommitted.offsets.next_order();
            self.topic_cleanups.extend(topics.map(|(topic, topic_ids)| {
                let next = OffsetKey { group: "".into(), topic, partition: i32::MIN };
                TopicCleanup { next, topic_ids, end_order }
            }));
            self.continue_topic_cleanups(now);
            self.forget_deleted_share_topics(now);
        }
        self.take_effects()
    }

    /// Does one step, and schedules the next one if offsets remain.
    pub(crate) fn continue_topic_cleanups(&mut self, now: Now) {
        let (mut budget, mut keys) = (StepBudget::default(), BTreeSet::new());
        while let Some(cleanup) = self.topic_cleanups.front_mut() {
            budget.visit();
            if budget.is_spent()
                || !cleanup.collect(&self.uncommitted.offsets, &mut budget, &mut keys)
            {
                self.schedule(now, Timer::TopicCleanup, 0);
                break;
            }
            self.topic_cleanups.pop_front();
        }
        self.append_offset_tombstones(now, keys.into_iter().collect(), Vec::new());
    }
}

impl TopicCleanup {
    /// Adds keys to delete until the budget is spent; returns whether all were examined.
    fn collect(
        &mut self,
        offsets: &Offsets,
        budget: &mut StepBudget,
        keys: &mut BTreeSet<OffsetKey>,
    ) -> bool {
        for key in offsets.of_topic_from(self.next.clone()) {
            if budget.is_spent() {
                self.next = key.clone();
                return false;
            }
            budget.visit();
            let (mut is_deleted, mut is_newer) = (false, false);
            for offset in offsets.of_key(key) {
                is_deleted |= self.topic_ids.contains(&offset.topic_id);
                is_newer |= offset.order() >= self.end_order;
            }
            // A tombstone removes the committed offset and those of open transactions alike.
            if is_deleted && !is_newer {
                budget.delete(key.name_bytes());
                keys.insert(key.clone());
            }
        }
        true
    }
}
