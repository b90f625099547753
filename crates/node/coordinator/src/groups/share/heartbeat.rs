//! The decision on a heartbeat: membership, group epoch, target assignment, and the member's own.

use std::collections::BTreeSet;
use std::sync::Arc;

use protocol::generated::group::ShareGroupMemberMetadataValue;
use protocol::generated::share_group_heartbeat_response::{Assignment, TopicPartitions};
use protocol::generated::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};
use protocol::{Collect, ErrorCode, Uuid};

use super::assignor::{self, Subscriber};
use super::draft::ShareDraft;
use super::{CurrentAssignment, Member, ShareGroup};
use crate::groups::config::GroupTimes;
use crate::groups::modern::error::GroupError;
use crate::groups::response::Caller;
use crate::groups::topic_partition::{NO_PARTITIONS, PartitionSet, indexes_by_topic, of_topic};
use crate::groups::topics::Topics;
use crate::names::MemberId;

const JOIN_EPOCH: i32 = 0;
pub(super) const LEAVE_EPOCH: i32 = -1;

/// A heartbeat with everything that its decision depends on.
pub(super) struct Heartbeat<'a> {
    pub(super) request: &'a ShareGroupHeartbeatRequest<'a>,
    pub(super) member_id: &'a MemberId,
    pub(super) caller: &'a Caller<'a>,
    pub(super) now_ms: i64,
    pub(super) topics: &'a Topics,
    pub(super) backlog: &'a PartitionSet,
    /// Whether topics or initialized partitions may have changed since the last heartbeat.
    pub(super) are_topics_new: bool,
    pub(super) size_max: usize,
    pub(super) times: &'a GroupTimes,
}

/// Checks the fields of a request.
pub(super) fn check(request: &ShareGroupHeartbeatRequest<'_>) -> Result<(), GroupError> {
    let has_topics = request.subscribed_topic_names.as_ref().is_some_and(|it| !it.is_empty());
    let message = if request.member_id.trim().is_empty() {
        "MemberId can't be empty."
    } else if request.group_id.trim().is_empty() {
        "GroupId can't be empty."
    } else if request.rack_id.as_ref().is_some_and(|rack| rack.trim().is_empty()) {
        "RackId can't be empty."
    } else if request.member_epoch == JOIN_EPOCH && !has_topics {
        "SubscribedTopicNames must be set in first request."
    } else if request.member_epoch < LEAVE_EPOCH {
        "MemberEpoch is invalid."
    } else {
        return Ok(());
    };
    Err(GroupError::invalid_request(message))
}

impl ShareDraft {
    pub(super) fn leave(
        &mut self,
        member_id: &MemberId,
        topics: &Topics,
    ) -> Result<ShareGroupHeartbeatResponse<'static>, GroupError> {
        self.known_member(member_id)?;
        self.remove_member(member_id, topics);
        Ok(ShareGroupHeartbeatResponse {
            member_id: Some(member_id.to_string().into()),
            member_epoch: LEAVE_EPOCH,
            ..ShareGroupHeartbeatResponse::default()
        })
    }

    pub(super) fn heartbeat(
        &mut self,
        heartbeat: &Heartbeat<'_>,
    ) -> Result<ShareGroupHeartbeatResponse<'static>, GroupError> {
        let Heartbeat { request, member_id, topics, .. } = *heartbeat;
        let before = self.admit(heartbeat)?;
        let has_resubscribed = self.update_member(heartbeat, &before.details);
        let have_topics_changed = heartbeat.are_topics_new
            && (self.metadata_hash(topics) != self.group.metadata_hash
                || self.group.has_unassigned_partitions(topics));
        if has_resubscribed || have_topics_changed {
            self.put_epoch(self.group.epoch.saturating_add(1), topics);
        }
        self.update_target(heartbeat);
        if has_resubscribed || before.current.epoch != self.group.target_epoch {
            self.update_assignment(member_id, topics);
        }
        let current = &self.group.members[member_id].current;
        let has_moved = !Arc::ptr_eq(current, &before.current)
            && current.partitions != before.current.partitions;
        let assignment = (request.subscribed_topic_names.is_some() || has_moved).then(|| {
            let topics = indexes_by_topic(&current.partitions).into_iter();
            let topics =
                topics.map(|(topic_id, partitions)| TopicPartitions { topic_id, partitions });
            Assignment { topic_partitions: topics.collect() }
        });
        Ok(ShareGroupHeartbeatResponse {
            member_id: Some(member_id.to_string().into()),
            member_epoch: current.epoch,
            heartbeat_interval_ms: heartbeat.times.heartbeat_interval_ms,
            assignment,
            ..ShareGroupHeartbeatResponse::default()
        })
    }

    /// The member before this heartbeat; the default for a new one.
    fn admit(&self, heartbeat: &Heartbeat<'_>) -> Result<Member, GroupError> {
        let (members, size_max) = (&self.group.members, heartbeat.size_max);
        if members.len() >= size_max && !members.contains_key(heartbeat.member_id) {
            let message =
                format!("The share group has reached its maximum capacity of {size_max} members.");
            return Err(GroupError::new(ErrorCode::GROUP_MAX_SIZE_REACHED, message));
        }
        let received = heartbeat.request.member_epoch;
        if received == JOIN_EPOCH {
            return Ok(members.get(heartbeat.member_id).cloned().unwrap_or_default());
        }
        let member = self.known_member(heartbeat.member_id)?;
        let CurrentAssignment { epoch, previous_epoch, .. } = *member.current;
        if received == epoch || received == previous_epoch {
            return Ok(member.clone());
        }
        let (relation, previous) = if received > epoch {
            ("greater", String::new())
        } else {
            (
                "smaller",
                format!(", and it does not match the previous member epoch ({previous_epoch})"),
            )
        };
        let message = format!(
            "The share group member has a {relation} member epoch ({received}) than the one known \
             by the group coordinator ({epoch}){previous}. The member must abandon all its \
             partitions and rejoin."
        );
        Err(GroupError::new(ErrorCode::FENCED_MEMBER_EPOCH, message))
    }

    /// Records what the member says about itself. Returns whether its subscription has changed.
    fn update_member(
        &mut self,
        heartbeat: &Heartbeat<'_>,
        before: &ShareGroupMemberMetadataValue,
    ) -> bool {
        let Heartbeat { request, caller, .. } = *heartbeat;
        let known = || before.subscribed_topic_names.iter().map(String::as_str);
        let names: Option<BTreeSet<&str>> = (request.subscribed_topic_names.as_ref())
            .map(|names| names.iter().map(|name| &**name).collect_set());
        let names = names.filter(|names| *names != known().collect_set());
        // The default of a new member is empty.
        let known_rack = before.rack_id.as_deref().filter(|rack| !rack.is_empty());
        let rack_id = request.rack_id.as_deref().or(known_rack);
        let has_resubscribed = names.is_some();
        if has_resubscribed
            || (rack_id, caller.client_id, caller.client_host)
                != (before.rack_id.as_deref(), &before.client_id, &before.client_host)
        {
            let names = names.unwrap_or_else(|| known().collect_set());
            let details = ShareGroupMemberMetadataValue {
                rack_id: rack_id.map(str::to_owned),
                client_id: caller.client_id.to_owned(),
                client_host: caller.client_host.to_owned(),
                subscribed_topic_names: names.into_iter().map(str::to_owned).collect(),
            };
            self.put_member(heartbeat.member_id, details);
        }
        has_resubscribed
    }

    /// Computes the target assignment if the group has a later epoch, at most once in an assignment
    /// interval. A group that has no partitions yet does not wait.
    fn update_target(&mut self, heartbeat: &Heartbeat<'_>) {
        let group = self.group.clone();
        // Negative after the clock was set back, which must not delay assignments.
        let since_last_ms = heartbeat.now_ms.saturating_sub(group.target_timestamp_ms);
        if group.target_epoch >= group.epoch
            || (0..heartbeat.times.assignment_interval_ms).contains(&since_last_ms)
                && group.targets.values().any(|target| !target.is_empty())
        {
            return;
        }
        let assignment = group.assign(heartbeat.topics, heartbeat.backlog);
        for (id, partitions) in group.members.keys().zip(assignment) {
            if group.targets.get(id).is_none_or(|target| **target != partitions) {
                self.put_target(id, &partitions);
            }
        }
        self.put_target_epoch(heartbeat.now_ms);
    }

    /// Gives a member its target, without topics that it has unsubscribed from since.
    fn update_assignment(&mut self, id: &MemberId, topics: &Topics) {
        let (member, epoch) = (&self.group.members[id], self.group.target_epoch);
        let (before, topic_ids) = (&member.current, member.topic_ids(topics));
        let target = self.group.target_of(id).iter();
        let current = CurrentAssignment {
            epoch,
            previous_epoch: if before.epoch == epoch {
                before.previous_epoch
            } else {
                before.epoch
            },
            partitions: target.filter(|it| topic_ids.contains(&it.topic_id)).copied().collect_set(),
        };
        if current != **before {
            self.put_assignment(id, &current);
        }
    }

    fn known_member(&self, id: &MemberId) -> Result<&Member, GroupError> {
        let member = self.group.members.get(id);
        member.ok_or_else(|| GroupError::unknown_member(id.as_str(), self.id.as_str()))
    }
}

impl ShareGroup {
    /// Whether a new target assignment would differ from the present one.
    pub(super) fn has_other_target(&self, topics: &Topics, backlog: &PartitionSet) -> bool {
        let mut targets = self.members.keys().zip(self.assign(topics, backlog));
        targets.any(|(id, partitions)| *self.target_of(id) != partitions)
    }

    /// The partitions of each member, in the order of their ids.
    fn assign(&self, topics: &Topics, backlog: &PartitionSet) -> Vec<PartitionSet> {
        let members = self.members.iter().map(|(id, member)| Subscriber {
            topics: member.topic_ids(topics),
            previous: self.target_of(id),
        });
        assignor::assign(&members.collect::<Vec<_>>(), &self.state_topics.initialized, backlog)
    }

    /// The partitions of subscribed topics that have no state yet.
    pub(super) fn uninitialized_partitions(&self, topics: &Topics) -> PartitionSet {
        let subscribed = self.subscriptions.keys().filter_map(|it| topics.with_name(it.as_str()));
        let partitions = subscribed.flat_map(|topic| topic.partitions());
        partitions.filter(|it| !self.state_topics.initialized.contains(it)).collect_set()
    }

    /// Whether partitions were initialized after the target assignment of this epoch.
    fn has_unassigned_partitions(&self, topics: &Topics) -> bool {
        if self.target_epoch < self.epoch {
            return false;
        }
        let assigned = self.targets.values().flat_map(|it| it.iter()).collect_set();
        let subscribed = self.subscriptions.keys().filter_map(|it| topics.with_name(it.as_str()));
        let mut initialized =
            subscribed.flat_map(|it| of_topic(&self.state_topics.initialized, it.id));
        initialized.any(|partition| !assigned.contains(partition))
    }

    fn target_of(&self, id: &MemberId) -> &PartitionSet {
        self.targets.get(id).map_or(&NO_PARTITIONS, |target| &**target)
    }
}

impl Member {
    /// The subscribed topics that exist.
    fn topic_ids(&self, topics: &Topics) -> BTreeSet<Uuid> {
        let names = self.details.subscribed_topic_names.iter();
        names.filter_map(|name| topics.with_name(name)).map(|topic| topic.id).collect_set()
    }
}
