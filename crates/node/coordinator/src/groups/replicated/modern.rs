//! Groups of the newer protocols: consumer groups (KIP-848), share groups (KIP-932) and streams
//! groups (KIP-1071).
//!
//! Share and streams groups are not run here; their records are kept, and show whether a group has
//! members. Invariant: each key of their records begins with the record type and the name of the
//! group, so that they are found by ranges of keys.

use std::ops::Bound;

use imbl::OrdMap;
use protocol::generated::group::GroupKey;

use super::ReplicatedState;
use crate::groups::consumer::ConsumerGroup;
use crate::groups::consumer::draft::Draft;
use crate::names::GroupId;
use crate::record::Record;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ModernGroupType {
    Consumer,
    Share,
    Streams,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct ModernGroup<'a> {
    id: &'a GroupId,
    content: Content<'a>,
}

#[derive(Debug, Clone, Copy)]
enum Content<'a> {
    Consumer(&'a ConsumerGroup),
    /// The records of all groups of this type.
    Kept(KeptGroupType, &'a OrdMap<Vec<u8>, Vec<u8>>),
}

/// A type of groups that are not run here.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum KeptGroupType {
    Share,
    Streams,
}

impl ModernGroupType {
    /// The name of the type and of its protocol in responses.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Consumer => "consumer",
            Self::Share => "share",
            Self::Streams => "streams",
        }
    }
}

impl KeptGroupType {
    /// The type and the name of the group, if the key is that of a group's epoch: the record that
    /// every group has until it is deleted.
    pub(super) fn of_epoch_key(key: &GroupKey) -> Option<(Self, &str)> {
        match key {
            GroupKey::ShareGroupMetadata(key) => Some((Self::Share, &key.group_id)),
            GroupKey::StreamsGroupMetadata(key) => Some((Self::Streams, &key.group_id)),
            _ => None,
        }
    }

    /// The record types of a member: current assignment, target assignment, and the member itself.
    /// Kafka refuses to load a log that deletes a member before its assignments.
    const fn member_record_types(self) -> [i16; 3] {
        match self {
            Self::Share => [14, 13, 10],
            Self::Streams => [22, 21, 19],
        }
    }

    /// The other record types of a group, in the order in which Kafka deletes them.
    const fn group_record_types(self) -> [i16; 3] {
        match self {
            Self::Share => [12, 15, 11],
            Self::Streams => [20, 17, 23],
        }
    }
}

impl ReplicatedState {
    pub(crate) fn consumer_group(&self, id: &str) -> Option<&ConsumerGroup> {
        self.consumer_groups.get(id)
    }

    pub(crate) fn consumer_groups(&self) -> impl Iterator<Item = &ConsumerGroup> {
        self.consumer_groups.values()
    }

    pub(crate) fn consumer_group_ids(&self) -> impl Iterator<Item = &GroupId> {
        self.consumer_groups.keys()
    }

    pub(crate) fn modern_group(&self, id: &str) -> Option<ModernGroup<'_>> {
        if let Some((id, group)) = self.consumer_groups.get_key_value(id) {
            return Some(ModernGroup { id, content: Content::Consumer(group) });
        }
        let (id, group_type) = self.kept_groups.get_key_value(id)?;
        Some(ModernGroup { id, content: Content::Kept(*group_type, &self.kept) })
    }

    /// The first id of a group of the newer protocols from a bound on.
    pub(crate) fn first_modern_group_id(&self, from: Bound<&GroupId>) -> Option<&GroupId> {
        let range = (from, Bound::Unbounded);
        let consumer = self.consumer_groups.range::<_, GroupId>(range).next().map(|(id, _)| id);
        let kept = self.kept_groups.range::<_, GroupId>(range).next().map(|(id, _)| id);
        consumer.into_iter().chain(kept).min()
    }

    pub(crate) fn modern_groups(&self) -> impl Iterator<Item = ModernGroup<'_>> {
        let consumer = self.consumer_groups.iter();
        let consumer =
            consumer.map(|(id, group)| ModernGroup { id, content: Content::Consumer(group) });
        let kept = self.kept_groups.iter().map(|(id, group_type)| ModernGroup {
            id,
            content: Content::Kept(*group_type, &self.kept),
        });
        consumer.chain(kept)
    }
}

impl<'a> ModernGroup<'a> {
    pub(crate) const fn id(&self) -> &'a GroupId {
        self.id
    }

    pub(crate) const fn group_type(&self) -> ModernGroupType {
        match self.content {
            Content::Consumer(_) => ModernGroupType::Consumer,
            Content::Kept(KeptGroupType::Share, _) => ModernGroupType::Share,
            Content::Kept(KeptGroupType::Streams, _) => ModernGroupType::Streams,
        }
    }

    /// The state in responses. Assignments of groups that are not run are not followed, so one with
    /// members counts as stable.
    pub(crate) fn state_name(&self) -> &'static str {
        match self.content {
            Content::Consumer(group) => group.state().name(),
            Content::Kept(..) if self.has_members() => "Stable",
            Content::Kept(..) => "Empty",
        }
    }

    pub(crate) fn has_members(&self) -> bool {
        match self.content {
            Content::Consumer(group) => group.has_members(),
            Content::Kept(group_type, kept) => {
                let mut types = group_type.member_record_types().into_iter();
                types.any(|record_type| self.keys(kept, record_type).next().is_some())
            }
        }
    }

    /// The time since which the group has no members, in milliseconds since 1970, if it is known.
    pub(crate) fn empty_since_ms(&self) -> Option<i64> {
        match self.content {
            Content::Consumer(group) => group.empty_since_ms(),
            Content::Kept(..) => None,
        }
    }

    /// Whether a member may consume the topic; any topic if the subscriptions are not known.
    pub(crate) fn is_subscribed(&self, topic: &str) -> bool {
        match self.content {
            Content::Consumer(group) => group.is_subscribed(topic),
            Content::Kept(..) => self.has_members(),
        }
    }

    /// The records that remove all members of a group that is not run here.
    pub(crate) fn kept_member_tombstones(&self) -> Vec<Record> {
        let Content::Kept(group_type, kept) = self.content else {
            return Vec::new();
        };
        let types = group_type.member_record_types().into_iter();
        let keys = types.flat_map(|record_type| self.keys(kept, record_type));
        keys.cloned().map(tombstone).collect()
    }

    /// The records that delete the group without members. As in Kafka there are tombstones also for
    /// record types that the group does not have.
    pub(crate) fn tombstones(&self) -> Vec<Record> {
        match self.content {
            Content::Consumer(group) => {
                let mut draft = Draft::new(self.id.clone(), group.clone());
                draft.delete();
                let changes = draft.into_changes().into_iter();
                let tombstones = changes.map(|(key, _)| Record::of_consumer_group(&key, None));
                tombstones.map(|it| it.expect("records with these names were read")).collect()
            }
            Content::Kept(group_type, _) => {
                let types = group_type.group_record_types().into_iter();
                types.map(|record_type| tombstone(self.key_prefix(record_type))).collect()
            }
        }
    }

    fn keys(
        &self,
        kept: &'a OrdMap<Vec<u8>, Vec<u8>>,
        record_type: i16,
    ) -> impl Iterator<Item = &'a Vec<u8>> + use<'a> {
        let prefix = self.key_prefix(record_type);
        kept.range(prefix.clone()..)
            .map(|(key, _)| key)
            .take_while(move |key| key.starts_with(&prefix))
    }

    /// The record type and the name of the group: the whole key of records that a group has once.
    fn key_prefix(&self, record_type: i16) -> Vec<u8> {
        let id = self.id.as_str();
        let size = i16::try_from(id.len()).expect("the name was read from a key of this form");
        let mut prefix = record_type.to_be_bytes().to_vec();
        prefix.extend(size.to_be_bytes());
        prefix.extend(id.as_bytes());
        prefix
    }
}

fn tombstone(key: Vec<u8>) -> Record {
    Record { key, value: None }
}
