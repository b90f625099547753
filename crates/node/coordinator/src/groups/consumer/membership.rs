//! The sender of a heartbeat: a new member, a known one, or a static one that comes back (KIP-345).
//!
//! Departs from Kafka where a static member repeats its join under the id that it has, because it
//! missed the response: it is let in, where Kafka refuses it, after which Java's consumer ends.
//! And a member that joins has only the subscription, assignor and rack that it names. In Kafka it
//! inherits the others from its predecessor, and is assigned topics that it does not fetch.

use std::sync::Arc;

use protocol::ErrorCode;
use protocol::generated::consumer_group_heartbeat_request::TopicPartitions;
use protocol::generated::group::ConsumerGroupMemberMetadataValue;

use super::draft::Draft;
use super::heartbeat::Heartbeat;
use super::member::{CurrentAssignment, Member};
use crate::groups::modern::error::GroupError;
use crate::groups::topic_partition::{PartitionEpochs, TopicIdPartition};
use crate::names::MemberId;

impl Draft {
    /// The member before this heartbeat; one without records if it is new.
    pub(super) fn admit(&mut self, heartbeat: &Heartbeat<'_>) -> Result<Member, GroupError> {
        let (request, member_id) = (heartbeat.request, heartbeat.member_id);
        let is_joining = request.member_epoch == 0;
        let holder = match request.instance_id.as_deref() {
            None => None,
            Some(instance_id) => match self.group.static_members.get(instance_id).cloned() {
                None if !is_joining => {
                    let message = format!("Instance id {instance_id} is unknown.");
                    return Err(GroupError::new(ErrorCode::UNKNOWN_MEMBER_ID, message));
                }
                holder => holder.filter(|holder| holder != member_id),
            },
        };
        if let Some(holder) = holder {
            let instance_id = request.instance_id.as_deref().unwrap_or("");
            self.check_released(&holder, instance_id, heartbeat)?;
            self.replace_member(&holder, member_id);
        }
        self.check_room(member_id, heartbeat.config.size_max)?;
        let Some(member) = self.group.members.get(member_id) else {
            return match is_joining {
                true => Ok(Member::default()),
                false => Err(GroupError::unknown_member(member_id.as_str(), self.id.as_str())),
            };
        };
        check_epoch(&member.current, request.member_epoch, request.topic_partitions.as_deref())?;
        Ok(member.clone())
    }

    /// Writes down what the member says about itself now; returns whether its topics have changed.
    pub(super) fn update_details(&mut self, before: &Member, heartbeat: &Heartbeat<'_>) -> bool {
        let details = heartbeat.details(&before.details);
        let is_known = self.group.members.contains_key(heartbeat.member_id);
        if is_known && details == *before.details {
            return false;
        }
        let are_topics_new =
            details.subscribed_topic_names != before.details.subscribed_topic_names;
        self.put_member(heartbeat.member_id, details);
        are_topics_new
    }

    /// Gives the place of a static member to another member id.
    fn replace_member(&mut self, old_id: &MemberId, new_id: &MemberId) {
        let Some(member) = self.group.members.get(old_id).cloned() else {
            return;
        };
        let target = self.group.targets.get(old_id).cloned().unwrap_or_default();
        self.remove_member(old_id);
        self.put_member(new_id, ConsumerGroupMemberMetadataValue::clone(&member.details));
        self.put_target(new_id, &target);
        let mut current = CurrentAssignment::clone(&member.current);
        current.epoch = 0;
        current.previous_epoch = 0;
        current.forget_epochs();
        self.put_assignment(new_id, &current);
    }

    /// Checks that there is room for a member. One that takes the place of another needs none.
    fn check_room(&self, member_id: &MemberId, size_max: usize) -> Result<(), GroupError> {
        let members = &self.group.members;
        if members.len() < size_max || members.contains_key(member_id) {
            return Ok(());
        }
        let message =
            format!("The consumer group has reached its maximum capacity of {size_max} members.");
        Err(GroupError::new(ErrorCode::GROUP_MAX_SIZE_REACHED, message))
    }

    /// Checks that a member that joins may take the place of the one that holds its instance id.
    fn check_released(
        &self,
        holder: &MemberId,
        instance_id: &str,
        heartbeat: &Heartbeat<'_>,
    ) -> Result<(), GroupError> {
        let member_id = heartbeat.member_id;
        if heartbeat.request.member_epoch != 0 {
            return Err(GroupError::fenced_instance(member_id.as_str(), instance_id, holder));
        }
        // Members of the classic protocol do not say whether they will be back.
        let is_released = self.group.members.get(holder).is_none_or(|it| {
            it.current.epoch == CurrentAssignment::AWAY_EPOCH
                || it.uses_classic_protocol()
                || heartbeat.classic.is_some()
        });
        if is_released {
            return Ok(());
        }
        let message = format!(
            "Static member {member_id} with instance id {instance_id} cannot join the group \
             because the instance id is owned by {holder} member."
        );
        Err(GroupError::new(ErrorCode::UNRELEASED_INSTANCE_ID, message))
    }
}

impl CurrentAssignment {
    /// Partitions that a static member keeps while it is away count as assigned from the beginning.
    pub(super) fn forget_epochs(&mut self) {
        self.assigned.values_mut().for_each(|epoch| *epoch = 0);
    }
}

impl Heartbeat<'_> {
    /// The member's description with what the request changes. A join says everything: what it
    /// leaves out, the member does not have.
    fn details(
        &self,
        before: &Arc<ConsumerGroupMemberMetadataValue>,
    ) -> ConsumerGroupMemberMetadataValue {
        let request = self.request;
        let mut details = match request.member_epoch {
            0 => ConsumerGroupMemberMetadataValue {
                instance_id: before.instance_id.clone(),
                ..Arc::unwrap_or_clone(Member::default().details)
            },
            _ => ConsumerGroupMemberMetadataValue::clone(before),
        };
        let optional = [
            (&request.instance_id, &mut details.instance_id),
            (&request.rack_id, &mut details.rack_id),
            (&request.subscribed_topic_regex, &mut details.subscribed_topic_regex),
            (&request.server_assignor, &mut details.server_assignor),
        ];
        for (sent, kept) in optional {
            if let Some(sent) = sent {
                *kept = Some(sent.clone().into_owned());
            }
        }
        if request.rebalance_timeout_ms != -1 {
            details.rebalance_timeout_ms = request.rebalance_timeout_ms;
        }
        if let Some(names) = &request.subscribed_topic_names {
            let mut names: Vec<String> = names.iter().map(|name| name.to_string()).collect();
            names.sort();
            names.dedup();
            details.subscribed_topic_names = names;
        }
        details.client_id = self.client_id.to_owned();
        details.client_host = self.client_host.to_owned();
        details.classic_member_metadata = self.classic.cloned();
        details
    }
}

/// Checks the epoch that a member sends. The one before its current epoch counts as well if the
/// member has nothing else than it is assigned: it may have missed the last response. A member that
/// joins again starts from its current assignment.
fn check_epoch(
    current: &CurrentAssignment,
    sent: i32,
    reported: Option<&[TopicPartitions]>,
) -> Result<(), GroupError> {
    let known = current.epoch;
    let has_missed_response =
        || sent == current.previous_epoch && is_subset(reported, &current.assigned);
    if sent == 0 || sent == known || sent < known && has_missed_response() {
        return Ok(());
    }
    let comparison = if sent > known { "greater" } else { "smaller" };
    let message = format!(
        "The consumer group member has a {comparison} member epoch ({sent}) than the one known \
         by the group coordinator ({known}). The member must abandon all its partitions and rejoin."
    );
    Err(GroupError::new(ErrorCode::FENCED_MEMBER_EPOCH, message))
}

fn is_subset(reported: Option<&[TopicPartitions]>, assigned: &PartitionEpochs) -> bool {
    reported.is_some_and(|reported| {
        reported.iter().all(|topic| {
            topic.partitions.iter().all(|partition| {
                let each = TopicIdPartition { topic_id: topic.topic_id, partition: *partition };
                assigned.contains_key(&each)
            })
        })
    })
}
