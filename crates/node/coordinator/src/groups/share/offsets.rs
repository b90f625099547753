//! Changes of a share group's state at the share coordinators: initialization, reset and deletion.
//!
//! A change has three steps. The group records it and returns a [`StateChange`]; the caller sends
//! those requests; [`Coordinator::finish_state_change`] records the results.
//!
//! Invariant: a group has one change at a time, so that a deletion cannot overtake an
//! initialization. A change without results ends after the initialization retry interval.

use std::collections::{BTreeMap, BTreeSet};

use protocol::time::Now;
use protocol::{ErrorCode, Uuid};

use super::draft::ShareDraft;
use crate::groups::coordinator::Coordinator;
use crate::groups::modern::error::GroupError;
use crate::groups::response::{Effects, Response, Waiter};
use crate::groups::timer::Timer;
use crate::groups::topic_partition::{PartitionSet, TopicIdPartition};
use crate::names::GroupId;
use crate::share_state::{SharePartitionKey, StateRequest};
use crate::waiter::WaiterId;

/// The time for which requests of a change may still arrive after it has begun or failed.
const IN_FLIGHT_MS_MAX: u64 = 15_000;

/// Requests for share coordinators. If there are none, the change needs no finishing.
pub type StateChange = Vec<(SharePartitionKey, StateRequest)>;

impl Coordinator {
    /// AlterShareGroupOffsets: sets the start offsets of partitions that exist, by topic id and
    /// index. Creates the group if necessary.
    pub fn reset_share_offsets(
        &mut self,
        now: Now,
        waiter: WaiterId,
        id: &GroupId,
        offsets: &BTreeMap<(Uuid, i32), i64>,
    ) -> Effects {
        let decision = self.open_empty_share_group(id, true).map(|mut draft| {
            // Fences the leaders, and the requests of an earlier reset.
            draft.put_epoch(draft.group.epoch.saturating_add(1), &self.topics);
            let offsets = offsets.iter().map(|(&(topic_id, partition), &offset)| {
                (TopicIdPartition { topic_id, partition }, offset)
            });
            let change = self.begin_initialization(now, &mut draft, offsets.collect());
            (draft, change)
        });
        self.respond_with_change(now, waiter, decision)
    }

    /// DeleteShareGroupOffsets, and the first step of deleting a group: deletes the state of these
    /// topics, or of all. Topics without state get no requests.
    pub fn delete_share_offsets(
        &mut self,
        now: Now,
        waiter: WaiterId,
        id: &GroupId,
        selected: Option<&BTreeSet<Uuid>>,
    ) -> Effects {
        let decision = self.open_empty_share_group(id, false).map(|mut draft| {
            let mut topic_ids = draft.group.state_topics.topic_ids();
            topic_ids.retain(|topic_id| selected.is_none_or(|it| it.contains(topic_id)));
            draft.change_state_topics(&self.topics, |it| it.begin_deletion(&topic_ids));
            let topics = topic_ids.iter().filter_map(|topic_id| self.topics.with_id(topic_id));
            let partitions = topics.flat_map(|topic| topic.partitions());
            let requests = partitions.map(|partition| (partition, StateRequest::Delete)).collect();
            let change = self.begin_state_change(now, id, requests);
            (draft, change)
        });
        self.respond_with_change(now, waiter, decision)
    }

    /// Records the results of the requests of a change. The response has no further requests.
    pub fn finish_state_change(
        &mut self,
        now: Now,
        waiter: WaiterId,
        id: &GroupId,
        is_deletion: bool,
        results: &[(SharePartitionKey, ErrorCode)],
    ) -> Effects {
        let (mut succeeded, mut failed) = (PartitionSet::new(), PartitionSet::new());
        for (key, error_code) in results {
            let set = if *error_code == ErrorCode::NONE { &mut succeeded } else { &mut failed };
            set.insert(TopicIdPartition { topic_id: key.topic_id, partition: key.partition });
        }
        let checked = self.check_assignable(id).map_err(GroupError::from);
        let decision = checked.and_then(|()| self.open_share_group(id, false)).map(|mut draft| {
            let timer = Timer::ShareStateChange(id.clone());
            if failed.is_empty() {
                self.timers.cancel(&timer);
            } else {
                self.schedule(now, timer, IN_FLIGHT_MS_MAX);
            }
            self.seen_topics.remove(id);
            if !succeeded.is_empty() {
                draft.change_state_topics(&self.topics, |it| {
                    if is_deletion {
                        it.finish_deletion(&succeeded, &failed)
                    } else {
                        it.finish_initialization(&succeeded)
                    }
                });
            }
            (draft, StateChange::new())
        });
        self.respond_with_change(now, waiter, decision)
    }

    /// The initialized partitions of a share group, by topic id and index; none for other groups.
    ///
    /// # Errors
    /// When the group is being loaded, or is not served here.
    pub fn initialized_share_partitions(&self, id: &str) -> Result<Vec<(Uuid, i32)>, ErrorCode> {
        self.check_known(id)?;
        let group = self.committed.share_groups.get(id);
        let partitions = group.into_iter().flat_map(|group| &group.state_topics.initialized);
        Ok(partitions.map(|it| (it.topic_id, it.partition)).collect())
    }

    /// Keeps a loaded group from initializing what the previous coordinator may still be deleting.
    pub(super) fn await_earlier_deletion(&mut self, now: Now, id: &GroupId) {
        if !self.uncommitted.share_groups[id].state_topics.deleting.is_empty() {
            self.schedule(now, Timer::ShareStateChange(id.clone()), IN_FLIGHT_MS_MAX);
        }
    }

    /// Removes deleted topics from the records of share groups. A Kafka coordinator that loaded
    /// them would rebalance endlessly.
    pub(crate) fn forget_deleted_share_topics(&mut self, now: Now) {
        for (id, group) in self.uncommitted.share_groups.clone() {
            let topic_ids = group.state_topics.topic_ids();
            if self.are_topics_known && topic_ids.iter().any(|it| self.topics.name_of(it).is_none())
            {
                let mut draft = ShareDraft::new(id, group);
                draft.change_state_topics(&self.topics, |_| {});
                self.append_share_draft(now, draft, None);
            }
        }
    }

    /// `offsets` has a start offset for each partition, or -1.
    pub(super) fn begin_initialization(
        &mut self,
        now: Now,
        draft: &mut ShareDraft,
        offsets: Vec<(TopicIdPartition, i64)>,
    ) -> StateChange {
        draft.change_state_topics(&self.topics, |state_topics| {
            offsets.iter().for_each(|(partition, _)| state_topics.begin_initialization(*partition));
        });
        let state_epoch = draft.group.epoch;
        let requests = offsets.into_iter().map(|(partition, start_offset)| {
            (partition, StateRequest::Initialize { state_epoch, start_offset })
        });
        self.begin_state_change(now, &draft.id, requests.collect())
    }

    /// Has an administrator retry while the group has a change.
    pub(super) fn check_no_state_change(&self, id: &GroupId) -> Result<(), ErrorCode> {
        if self.timers.is_scheduled(&Timer::ShareStateChange(id.clone())) {
            return Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
        }
        Ok(())
    }

    fn begin_state_change(
        &mut self,
        now: Now,
        id: &GroupId,
        requests: Vec<(TopicIdPartition, StateRequest)>,
    ) -> StateChange {
        if !requests.is_empty() {
            let timeout_ms = self.share_groups.initialize_retry_interval_ms.max(IN_FLIGHT_MS_MAX);
            self.schedule(now, Timer::ShareStateChange(id.clone()), timeout_ms);
        }
        let requests =
            requests.into_iter().map(|(TopicIdPartition { topic_id, partition }, request)| {
                (SharePartitionKey { group: id.clone(), topic_id, partition }, request)
            });
        requests.collect()
    }

    fn respond_with_change(
        &mut self,
        now: Now,
        waiter: WaiterId,
        decision: Result<(ShareDraft, StateChange), GroupError>,
    ) -> Effects {
        let waiter = Waiter { id: waiter, api_version: 0 };
        match decision {
            Ok((draft, change)) => {
                let response = Response::ShareStateChange(Ok(change));
                self.append_share_draft(now, draft, Some((waiter, response)));
            }
            Err(error) => {
                let response = Response::ShareStateChange(Err(error));
                self.reply_when_committed(now, waiter, response);
            }
        }
        self.take_effects()
    }

    fn open_empty_share_group(
        &self,
        id: &GroupId,
        may_create: bool,
    ) -> Result<ShareDraft, GroupError> {
        if id.as_str().is_empty() {
            return Err(ErrorCode::INVALID_GROUP_ID.into());
        }
        self.check_assignable(id)?;
        let draft = self.open_share_group(id, may_create)?;
        if draft.group.has_members() {
            return Err(ErrorCode::NON_EMPTY_GROUP.into());
        }
        self.check_no_state_change(id)?;
        Ok(draft)
    }
}
