//! A heartbeat of a member that stays: from what it says to what it is to read now.

use std::collections::BTreeSet;
use std::sync::Arc;

use protocol::generated::consumer_group_heartbeat_request::ConsumerGroupHeartbeatRequest;
use protocol::generated::consumer_group_heartbeat_response::{
    Assignment, ConsumerGroupHeartbeatResponse, TopicPartitions,
};
use protocol::generated::group::consumer_group_member_metadata_value::ClassicMemberMetadata;
use protocol::{Collect, ErrorCode, Uuid};

use super::draft::Draft;
use super::member::{CurrentAssignment, Member};
use super::reconcile::Reconciliation;
use crate::groups::config::{ConsumerGroupConfig, GroupTimes};
use crate::groups::history::{Cause, Trigger};
use crate::groups::modern::error::GroupError;
use crate::groups::modern::metadata_hash::metadata_hash;
use crate::groups::topic_partition::{NO_PARTITIONS, indexes_by_topic};
use crate::groups::topics::Topics;
use crate::names::{MemberId, TopicName};

/// A request with the facts that its answer depends on.
#[derive(Clone, Copy)]
pub(crate) struct Heartbeat<'a> {
    pub(crate) request: &'a ConsumerGroupHeartbeatRequest<'a>,
    pub(crate) member_id: &'a MemberId,
    pub(crate) client_id: &'a str,
    pub(crate) client_host: &'a str,
    /// The reason in the JoinGroup request of a classic member.
    pub(crate) reason: Option<&'a str>,
    /// The rest of a join of the classic protocol, which counts as a heartbeat.
    pub(crate) classic: Option<&'a ClassicMemberMetadata>,
    /// Milliseconds since 1970.
    pub(crate) now_ms: i64,
    pub(crate) topics: &'a Topics,
    /// The topics have changed since the last heartbeat of the group.
    pub(crate) are_topics_new: bool,
    /// Whether the sender may know of a topic that matches a regular expression.
    pub(crate) may_describe: &'a dyn Fn(&TopicName) -> bool,
    pub(crate) config: &'a ConsumerGroupConfig,
    pub(crate) times: &'a GroupTimes,
}

impl Heartbeat<'_> {
    /// Checks the request by itself.
    pub(crate) fn check(&self, api_version: i16) -> Result<(), GroupError> {
        let request = self.request;
        let epoch = request.member_epoch;
        let refuse = |message| Err(GroupError::invalid_request(message));
        // Since version 1 members make their own ids (KIP-1082).
        if (api_version >= 1 || epoch > 0 || epoch == -1) && is_blank(&request.member_id) {
            return refuse("MemberId can't be empty.");
        }
        if is_blank(&request.group_id) {
            return refuse("GroupId can't be empty.");
        }
        if request.instance_id.as_deref().is_some_and(is_blank) {
            return refuse("InstanceId can't be empty.");
        }
        if request.rack_id.as_deref().is_some_and(is_blank) {
            return refuse("RackId can't be empty.");
        }
        if epoch == 0 {
            if request.rebalance_timeout_ms == -1 {
                return refuse("RebalanceTimeoutMs must be provided in first request.");
            }
            if request.topic_partitions.as_ref().is_none_or(|reported| !reported.is_empty()) {
                return refuse("TopicPartitions must be empty when (re-)joining.");
            }
            if request.subscribed_topic_names.is_none() && request.subscribed_topic_regex.is_none()
            {
                return refuse(
                    "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when \
                     (re-)joining.",
                );
            }
        } else if epoch == CurrentAssignment::AWAY_EPOCH && request.instance_id.is_none() {
            return refuse("InstanceId can't be null.");
        } else if epoch < CurrentAssignment::AWAY_EPOCH {
            return refuse("MemberEpoch is invalid.");
        }
        self.check_assignor()
    }

    fn check_assignor(&self) -> Result<(), GroupError> {
        let Some(name) = self.request.server_assignor.as_deref() else {
            return Ok(());
        };
        let supported: Vec<&str> = self.config.assignors.iter().map(|it| it.name()).collect();
        if supported.contains(&name) {
            return Ok(());
        }
        let supported = supported.join(", ");
        let message =
            format!("ServerAssignor {name} is not supported. Supported assignors: {supported}.");
        Err(GroupError::new(ErrorCode::UNSUPPORTED_ASSIGNOR, message))
    }
}

impl Draft {
    /// Decides on a heartbeat of a member that joins or stays.
    pub(crate) fn heartbeat(
        &mut self,
        heartbeat: &Heartbeat<'_>,
    ) -> Result<ConsumerGroupHeartbeatResponse<'static>, GroupError> {
        let config = heartbeat.config;
        let before = self.admit(heartbeat)?;
        let is_new_member = !self.group.members.contains_key(heartbeat.member_id);
        let assignor = heartbeat.asks_for_assignor(&before).then(|| self.group.assignor(config));
        let are_names_new = self.update_details(&before, heartbeat);
        let is_assignor_new = assignor.is_some_and(|it| it != self.group.assignor(config));
        let is_pattern_new = self.update_pattern(before.pattern(), heartbeat)?;
        let is_subscription_new = are_names_new || is_pattern_new;
        // A classic group can be upgraded in generation 0, which is no valid member epoch.
        let is_new_epoch = self.group.epoch == 0 || is_subscription_new || is_assignor_new;
        if is_new_epoch {
            let cause = match (is_new_member, is_subscription_new, is_assignor_new) {
                (false, true, _) => Cause::SubscriptionChanged,
                (false, false, true) => Cause::AssignorChanged,
                _ => Cause::MemberJoined,
            };
            self.add_trigger(heartbeat.member_id, cause, heartbeat.reason);
        }
        if is_new_epoch || heartbeat.are_topics_new {
            self.update_epoch(heartbeat.topics, is_new_epoch);
        }
        self.update_target(heartbeat);
        let current = self.reconcile(heartbeat, is_subscription_new)?;
        Ok(heartbeat.response(&before, &current))
    }

    /// Raises the group epoch if it has to be, or if the topics of the group have changed.
    pub(crate) fn update_epoch(&mut self, topics: &Topics, is_new_epoch: bool) {
        let hash = metadata_hash(self.group.subscriptions.names(), topics);
        if is_new_epoch || hash != self.group.metadata_hash {
            let epoch = self.group.epoch.saturating_add(1);
            self.put_epoch(epoch, hash);
            if self.triggers.is_empty() {
                self.triggers.push(Trigger::new(Cause::TopicsChanged));
            }
        }
    }

    fn reconcile(
        &mut self,
        heartbeat: &Heartbeat<'_>,
        is_subscription_new: bool,
    ) -> Result<Arc<CurrentAssignment>, GroupError> {
        let (id, group) = (heartbeat.member_id, &self.group);
        let member = group.members.get(id).cloned().unwrap_or_default();
        if !is_subscription_new && member.current.has_reached(group.target_epoch) {
            return Ok(member.current);
        }
        let next = Reconciliation {
            id,
            current: &member.current,
            target: group.targets.get(id).map_or(&NO_PARTITIONS, |target| &**target),
            target_epoch: group.target_epoch,
            subscribed: group.topics_of(&member, heartbeat.topics),
            is_subscription_new,
            owners: &group.owners,
            reported: heartbeat.request.topic_partitions.as_deref(),
        };
        let next = next.step()?;
        if next == *member.current {
            return Ok(member.current);
        }
        self.put_assignment(id, &next);
        Ok(Arc::new(next))
    }
}

impl super::ConsumerGroup {
    /// The topics that a member subscribes to and that exist.
    pub(super) fn topics_of(&self, member: &Member, topics: &Topics) -> BTreeSet<Uuid> {
        let subscription = member.subscription.as_ref();
        let names = subscription
            .map_or_else(BTreeSet::new, |it| self.subscriptions.names_of(it))
            .into_iter();
        names.filter_map(|name| Some(topics.with_name(name)?.id)).collect_set()
    }
}

impl Heartbeat<'_> {
    /// Whether the member asks for another assignor than before, as a static one does that comes
    /// back with another configuration.
    fn asks_for_assignor(&self, before: &Member) -> bool {
        let asked = self.request.server_assignor.as_deref();
        let is_said = asked.is_some() || self.request.member_epoch == 0;
        is_said && asked != before.details.server_assignor.as_deref()
    }

    /// The answer; it has the assignment if that has changed, or if the member may not know it.
    fn response(
        &self,
        before: &Member,
        current: &Arc<CurrentAssignment>,
    ) -> ConsumerGroupHeartbeatResponse<'static> {
        let request = self.request;
        let is_full = request.rebalance_timeout_ms != -1
            && request.topic_partitions.is_some()
            && (request.subscribed_topic_names.is_some()
                || request.subscribed_topic_regex.is_some());
        let has_changed = || {
            !Arc::ptr_eq(current, &before.current)
                && !current.assigned.keys().eq(before.current.assigned.keys())
        };
        let assignment = || {
            let topics = indexes_by_topic(current.assigned.keys()).into_iter();
            let topics =
                topics.map(|(topic_id, partitions)| TopicPartitions { topic_id, partitions });
            Assignment { topic_partitions: topics.collect() }
        };
        let is_told = request.member_epoch == 0 || is_full || has_changed();
        ConsumerGroupHeartbeatResponse {
            member_id: Some(self.member_id.as_str().to_owned().into()),
            member_epoch: current.epoch,
            heartbeat_interval_ms: self.times.heartbeat_interval_ms,
            assignment: is_told.then(assignment),
            ..ConsumerGroupHeartbeatResponse::default()
        }
    }
}

/// Whether Java's `String.trim` leaves nothing of the text.
fn is_blank(text: &str) -> bool {
    text.bytes().all(|byte| byte <= b' ')
}
