//! The target assignment: which partitions each member is to have in the group's epoch.
//!
//! It is computed at a heartbeat, and not more often than the assignment interval allows, so that
//! members that join together cause one computation. Until then they get what the last one says.
//! The first member of a group does not wait. Neither do members of the classic protocol: they
//! would only join again and again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use protocol::generated::group::{
    ConsumerGroupTargetAssignmentMemberValue, consumer_group_target_assignment_member_value,
};
use protocol::{Collect, Uuid};

use super::ConsumerGroup;
use super::draft::Draft;
use super::heartbeat::Heartbeat;
use super::member::Member;
use crate::groups::config::ConsumerGroupConfig;
use crate::groups::consumer::assignors::{ServerAssignor, Subscriber, Subscriptions};
use crate::groups::topic_partition::{NO_PARTITIONS, PartitionSet, from_topics, indexes_by_topic};
use crate::groups::topics::Topics;
use crate::names::MemberId;

impl Draft {
    /// Computes the target assignment if the group has a later epoch and the interval is over.
    pub(super) fn update_target(&mut self, heartbeat: &Heartbeat<'_>) {
        let now_ms = heartbeat.now_ms;
        // Negative after the clock was set back, which is not to delay assignments.
        let since_last_ms = now_ms.saturating_sub(self.group.target_timestamp_ms);
        let is_too_early = heartbeat.classic.is_none()
            && !self.group.targets.is_empty()
            && (0..heartbeat.times.assignment_interval_ms).contains(&since_last_ms);
        if !is_too_early {
            self.compute_target(now_ms, heartbeat.topics, heartbeat.config);
        }
    }

    /// Computes the target assignment if the group has a later epoch.
    pub(crate) fn compute_target(
        &mut self,
        now_ms: i64,
        topics: &Topics,
        config: &ConsumerGroupConfig,
    ) {
        let group = &self.group;
        if group.epoch <= group.target_epoch {
            return;
        }
        let mut assignment = group.assignor(config).assign(&group.subscriptions(topics));
        let targets = group.members.keys().map(|id| {
            let partitions = assignment.remove(id).unwrap_or_default();
            (id.clone(), partitions)
        });
        let changed = targets
            .filter(|(id, partitions)| group.targets.get(id).is_none_or(|it| **it != *partitions));
        let (changed, epoch) = (changed.collect::<Vec<_>>(), group.epoch);
        for (id, partitions) in &changed {
            self.put_target(id, partitions);
        }
        self.put_target_epoch(epoch, now_ms);
    }
}

impl ConsumerGroup {
    /// The assignor that most members ask for, or the first one of the configuration.
    pub(super) fn assignor(&self, config: &ConsumerGroupConfig) -> ServerAssignor {
        let votes_of = |assignor: &ServerAssignor| self.counts.assignors.count(assignor.name());
        let mut chosen = config.default_assignor();
        for assignor in &config.assignors {
            if votes_of(assignor) > votes_of(&chosen) {
                chosen = *assignor;
            }
        }
        chosen
    }

    fn subscriptions<'a>(&'a self, topics: &Topics) -> Subscriptions<'a> {
        // Once for each shared subscription, which is known by its address.
        let mut known: BTreeMap<_, Arc<BTreeSet<Uuid>>> = BTreeMap::new();
        let mut subscriber = |(id, member): (&'a MemberId, &'a Member)| {
            let shared = member.subscription.as_ref().map(Arc::as_ptr);
            let subscribed =
                known.entry(shared).or_insert_with(|| Arc::new(self.topics_of(member, topics)));
            let subscriber = Subscriber {
                instance_id: member.details.instance_id.as_deref(),
                topics: Arc::clone(subscribed),
                assigned: self.targets.get(id).map_or(&NO_PARTITIONS, |partitions| &**partitions),
            };
            (id, subscriber)
        };
        let members = self.members.iter().map(&mut subscriber).collect_map();
        let existing = self.subscriptions.names().filter_map(|name| topics.with_name(name));
        let topics = existing.map(|topic| (topic.id, topic.partition_count)).collect_map();
        Subscriptions { topics, members }
    }
}

pub(super) fn from_record(value: &ConsumerGroupTargetAssignmentMemberValue) -> PartitionSet {
    from_topics(value.topic_partitions.iter().map(|it| (it.topic_id, &*it.partitions)))
}

pub(super) fn to_record(partitions: &PartitionSet) -> ConsumerGroupTargetAssignmentMemberValue {
    let topics = indexes_by_topic(partitions).into_iter();
    let topics = topics.map(|(topic_id, partitions)| {
        consumer_group_target_assignment_member_value::TopicPartition { topic_id, partitions }
    });
    ConsumerGroupTargetAssignmentMemberValue { topic_partitions: topics.collect() }
}
