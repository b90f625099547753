//! Members of a consumer group that still use the classic protocol, while a group is moved from one
//! protocol to the other by restarting its members one by one.
//!
//! They join, sync and send heartbeats as in a classic group. A join counts as a heartbeat that
//! says everything, and the answer to a sync is the current assignment: no member is a leader.

use std::collections::BTreeSet;

use protocol::generated::consumer_protocol::{
    ConsumerProtocolAssignment, ConsumerProtocolSubscription, consumer_protocol_assignment,
};
use protocol::generated::group::consumer_group_member_metadata_value::ClassicMemberMetadata;
use protocol::generated::group::group_metadata_value::MemberMetadata;
use protocol::generated::group::{ConsumerGroupMemberMetadataValue, GroupMetadataValue};
use protocol::wire::{EncodeError, Message, Reader, Writer};
use protocol::{Collect, ErrorCode};

use super::ConsumerGroup;
use super::draft::Draft;
use super::member::{CurrentAssignment, Member, MemberState};
use crate::groups::topic_partition::{PartitionSet, TopicIdPartition, indexes_by_topic};
use crate::groups::topics::Topics;
use crate::names::MemberId;

/// A member of a classic group that becomes a consumer group.
#[derive(Debug)]
pub(crate) struct FormerClassicMember {
    pub(crate) id: MemberId,
    pub(crate) details: ConsumerGroupMemberMetadataValue,
    pub(crate) assigned: PartitionSet,
    /// The partitions that it had when it joined last, and may still read.
    pub(crate) owned: PartitionSet,
}

/// The metadata of a consumer in a JoinGroup request, and its version.
pub(crate) fn read_subscription(metadata: &[u8]) -> Option<(ConsumerProtocolSubscription, i16)> {
    let mut reader = Reader::new(metadata);
    let version = reader.i16().ok().filter(|version| *version >= 0)?;
    // Later versions only add fields.
    let readable = version.min(*ConsumerProtocolSubscription::VERSIONS.end());
    let subscription = ConsumerProtocolSubscription::decode(&mut reader, readable).ok()?;
    Some((subscription, readable))
}

/// The assignment that the leader of a classic group has made for a member; none if it cannot be
/// read. A member that has not got any has no partitions.
pub(crate) fn read_assignment(assignment: &[u8]) -> Option<ConsumerProtocolAssignment> {
    if assignment.is_empty() {
        return Some(ConsumerProtocolAssignment::default());
    }
    let mut reader = Reader::new(assignment);
    let version = reader.i16().ok().filter(|version| *version >= 0)?;
    let readable = version.min(*ConsumerProtocolAssignment::VERSIONS.end());
    ConsumerProtocolAssignment::decode(&mut reader, readable).ok()
}

/// Partitions under the ids of their topics, as far as these exist.
pub(crate) fn partitions_by_id<'a>(
    named: impl Iterator<Item = (&'a str, &'a [i32])>,
    topics: &Topics,
) -> PartitionSet {
    let partitions = named.flat_map(|(name, partitions)| {
        let topic_id = topics.with_name(name).map(|topic| topic.id);
        let each = partitions.iter();
        each.filter_map(move |it| Some(TopicIdPartition { topic_id: topic_id?, partition: *it }))
    });
    partitions.collect_set()
}

impl Draft {
    /// Puts the members of a classic group into this new one. They have what they had, in the epoch
    /// of their generation, until they join again.
    pub(crate) fn take_over(&mut self, generation: i32, mut members: Vec<FormerClassicMember>) {
        let mut taken = PartitionSet::new();
        for member in &mut members {
            member.assigned.retain(|partition| taken.insert(*partition));
        }
        for FormerClassicMember { id, details, assigned, mut owned } in members {
            owned.retain(|partition| taken.insert(*partition));
            owned.extend(assigned);
            self.put_member(&id, details);
            self.put_target(&id, &owned);
            let assigned = owned.into_iter().map(|partition| (partition, generation));
            self.put_assignment(
                &id,
                &CurrentAssignment {
                    epoch: generation,
                    previous_epoch: generation,
                    assigned: assigned.collect_map(),
                    ..CurrentAssignment::default()
                },
            );
        }
        self.put_epoch(generation, 0);
        self.put_target_epoch(generation, 0);
    }

    /// Has a static member that is away come back with the classic protocol, to what it has left.
    /// Returns whether it needs no rebalance: its topics are the same, and it owns its target
    /// assignment, which may have changed in its absence.
    pub(crate) fn change_protocol(
        &mut self,
        id: &MemberId,
        classic: ClassicMemberMetadata,
    ) -> bool {
        let Some(member) = self.group.members.get(id).cloned() else {
            return false;
        };
        let wanted = classic.supported_protocols.first();
        let wanted = wanted.and_then(|protocol| read_subscription(&protocol.metadata));
        let wanted = wanted.map_or_else(Vec::new, |(subscription, _)| subscription.topics);
        let wanted: BTreeSet<&str> = wanted.iter().map(String::as_str).collect_set();
        let subscription = member.subscription.as_deref();
        let wants_the_same =
            subscription.is_some_and(|it| self.group.subscriptions.names_of(it) == wanted);
        let mut details = ConsumerGroupMemberMetadataValue::clone(&member.details);
        details.classic_member_metadata = Some(classic);
        self.put_member(id, details);
        let epoch = self.group.target_epoch;
        self.put_assignment(id, &CurrentAssignment { epoch, ..(*member.current).clone() });
        let target = self.group.targets.get(id).into_iter().flat_map(|target| target.iter());
        wants_the_same && member.current.owned().eq(target)
    }
}

impl ConsumerGroup {
    /// The member that a request names, by its instance id if it has one.
    pub(crate) fn find_member(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
    ) -> Result<(&MemberId, &Member), ErrorCode> {
        let unknown = ErrorCode::UNKNOWN_MEMBER_ID;
        let member_id = match instance_id {
            None => member_id,
            Some(instance_id) => {
                let holder = self.static_members.get(instance_id).ok_or(unknown)?.as_str();
                if !member_id.is_empty() && member_id != holder {
                    return Err(ErrorCode::FENCED_INSTANCE_ID);
                }
                holder
            }
        };
        self.members.get_key_value(member_id).ok_or(unknown)
    }

    /// The same for a request that only members with the classic protocol send.
    pub(crate) fn find_classic(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
    ) -> Result<(&MemberId, &Member), ErrorCode> {
        match self.find_member(member_id, instance_id)? {
            found if found.1.uses_classic_protocol() => Ok(found),
            _ => Err(ErrorCode::UNKNOWN_MEMBER_ID),
        }
    }

    /// Whether one of the protocols is known to all members that use the classic one.
    pub(crate) fn supports_one_of(&self, names: &BTreeSet<&str>) -> bool {
        names.iter().any(|name| self.counts.is_common_protocol(name))
    }

    /// Whether a member has to join again: there is another target for it, it has to confirm that
    /// it gave up partitions, or others that it waits for are free.
    pub(crate) fn has_to_join_again(&self, id: &MemberId, member: &Member) -> bool {
        let current = &member.current;
        match current.state {
            MemberState::Revoking => true,
            MemberState::Awaiting if current.epoch == self.target_epoch => {
                let target = self.targets.get(id).into_iter().flat_map(|target| target.iter());
                let mut missing = target.filter(|it| !current.assigned.contains_key(it));
                missing.all(|partition| !self.owners.contains_key(partition))
            }
            _ => current.epoch < self.target_epoch,
        }
    }

    /// The assignment of a classic member in the form that its clients know.
    pub(crate) fn classic_assignment(
        &self,
        member: &Member,
        topics: &Topics,
    ) -> Result<Vec<u8>, EncodeError> {
        let protocols = member.classic().map(|classic| classic.supported_protocols.as_slice());
        let metadata = protocols.and_then(<[_]>::first).map_or(&[][..], |it| &it.metadata);
        write_assignment(member.current.assigned.keys(), metadata, topics)
    }

    /// The record of the classic group that this one becomes when all members use that protocol and
    /// know a common one. Without a leader its members are to join again. Until then they go on in
    /// the epoch that they have reached, which is before that of the group: they commit what they
    /// have read.
    pub(crate) fn to_classic_group(
        &self,
        leader: Option<&MemberId>,
        now_ms: i64,
        topics: &Topics,
    ) -> Option<GroupMetadataValue> {
        if self.counts.classic_count != self.members.len() {
            return None;
        }
        let mut offered = self.members.values().next()?.classic()?.supported_protocols.iter();
        let protocol = offered.find(|offered| self.counts.is_common_protocol(&offered.name))?;
        let members = self.members.iter().map(|(id, member)| {
            let classic = member.classic()?;
            let metadata = metadata_for(classic, &protocol.name)?;
            let assignment = write_assignment(member.current.owned(), metadata, topics).ok()?;
            Some(MemberMetadata {
                member_id: id.as_str().to_owned(),
                group_instance_id: member.details.instance_id.clone(),
                client_id: member.details.client_id.clone(),
                client_host: member.details.client_host.clone(),
                rebalance_timeout: member.details.rebalance_timeout_ms,
                session_timeout: classic.session_timeout_ms,
                subscription: metadata.to_vec(),
                assignment,
            })
        });
        let members: Vec<MemberMetadata> = members.collect::<Option<_>>()?;
        let epochs = self.members.values().map(|member| member.current.epoch);
        Some(GroupMetadataValue {
            protocol_type: "consumer".to_owned(),
            generation: epochs.fold(0, i32::max),
            protocol: Some(protocol.name.clone()),
            leader: leader.map(|id| id.as_str().to_owned()),
            current_state_timestamp: now_ms,
            members,
        })
    }
}

/// The metadata of a member for a protocol; none if it does not know it.
fn metadata_for<'a>(classic: &'a ClassicMemberMetadata, protocol: &str) -> Option<&'a [u8]> {
    let mut offered = classic.supported_protocols.iter();
    offered.find(|offered| offered.name == protocol).map(|offered| offered.metadata.as_slice())
}

fn write_assignment<'a>(
    partitions: impl Iterator<Item = &'a TopicIdPartition>,
    metadata: &[u8],
    topics: &Topics,
) -> Result<Vec<u8>, EncodeError> {
    let version = read_subscription(metadata).map_or(0, |(_, version)| version);
    let assigned =
        indexes_by_topic(partitions).into_iter().filter_map(|(topic_id, mut partitions)| {
            partitions.sort_unstable();
            let topic = topics.name_of(&topic_id)?.as_str().to_owned();
            Some(consumer_protocol_assignment::TopicPartition { topic, partitions })
        });
    let assignment =
        ConsumerProtocolAssignment { assigned_partitions: assigned.collect(), user_data: None };
    let mut writer = Writer::new();
    writer.put_i16(version);
    assignment.encode(&mut writer, version)?;
    Ok(writer.into_parts().0)
}
