//! Groups of the newer protocols: consumer groups (KIP-848), share groups (KIP-932) and streams
//! groups (KIP-1071).
//!
//! Streams groups are not run here; their records are kept, and show whether a group has members.
//! Invariant: each key of their records begins with the record type and the name of the
//! group, so that they are found by ranges of keys.

use std::ops::Bound;

use imbl::OrdMap;

use super::ReplicatedState;
use crate::groups::consumer::ConsumerGroup;
use crate::groups::consumer::draft::Draft;
use crate::groups::share::ShareGroup;
use crate::groups::share::draft::ShareDraft;
use crate::names::GroupId;
use crate::record::Record;

/// The record types of a streams group's member: current assignment, target assignment, and the
/// member itself. Kafka refuses to load a log that deletes a member before its assignments.
const STREAMS_MEMBER_RECORD_TYPES: [i16; 3] = [22, 21, 19];
/// The other record types of a streams group, in the order in which Kafka deletes them.
const STREAMS_GROUP_RECORD_TYPES: [i16; 3] = [20, 17, 23];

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
    Share(&'a ShareGroup),
    /// The kept records of all groups.
    Streams(&'a OrdMap<Vec<u8>, Vec<u8>>),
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
        if let Some((id, group)) = self.share_groups.get_key_value(id) {
            return Some(ModernGroup { id, content: Content::Share(group) });
        }
        let (id, ()) = self.streams_groups.get_key_value(id)?;
        Some(ModernGroup { id, content: Content::Streams(&self.kept) })
    }

    /// The first id of a consumer or streams group from a bound on.
    pub(crate) fn first_modern_group_id(&self, from: Bound<&GroupId>) -> Option<&GroupId> {
        let range = (from, Bound::Unbounded);
        let consumer = self.consumer_groups.range::<_, GroupId>(range).next().map(|(id, _)| id);
        let streams = self.streams_groups.range::<_, GroupId>(range).next().map(|(id, _)| id);
        consumer.into_iter().chain(streams).min()
    }

    pub(crate) fn modern_groups(&self) -> impl Iterator<Item = ModernGroup<'_>> {
        let consumer = self.consumer_groups.iter();
        let consumer =
            consumer.map(|(id, group)| ModernGroup { id, content: Content::Consumer(group) });
        let share = self.share_groups.iter();
        let share = share.map(|(id, group)| ModernGroup { id, content: Content::Share(group) });
        let streams = self.streams_groups.keys();
        let streams = streams.map(|id| ModernGroup { id, content: Content::Streams(&self.kept) });
        consumer.chain(share).chain(streams)
    }
}

impl<'a> ModernGroup<'a> {
    pub(crate) const fn id(&self) -> &'a GroupId {
        self.id
    }

    pub(crate) const fn group_type(&self) -> ModernGroupType {
        match self.content {
            Content::Consumer(_) => ModernGroupType::Consumer,
            Content::Share(_) => ModernGroupType::Share,
            Content::Streams(_) => ModernGroupType::Streams,
        }
    }

    /// The state in responses. Assignments of groups that are not run are not followed, so one with
    /// members counts as stable.
    pub(crate) fn state_name(&self) -> &'static str {
        match self.content {
            Content::Consumer(group) => group.state().name(),
            Content::Share(group) => group.state_name(),
            Content::Streams(_) if self.has_members() => "Stable",
            Content::Streams(_) => "Empty",
        }
    }

    pub(crate) fn has_members(&self) -> bool {
        match self.content {
            Content::Consumer(group) => group.has_members(),
            Content::Share(group) => group.has_members(),
            Content::Streams(kept) => {
                let mut types = STREAMS_MEMBER_RECORD_TYPES.into_iter();
                types.any(|record_type| self.keys(kept, record_type).next().is_some())
            }
        }
    }

    /// The time since which the group has no members, in milliseconds since 1970, if it is known.
    pub(crate) fn empty_since_ms(&self) -> Option<i64> {
        match self.content {
            Content::Consumer(group) => group.empty_since_ms(),
            Content::Share(_) | Content::Streams(_) => None,
        }
    }

    /// Whether a member may consume the topic; any topic if the subscriptions are not known.
    pub(crate) fn is_subscribed(&self, topic: &str) -> bool {
        match self.content {
            Content::Consumer(group) => group.is_subscribed(topic),
            Content::Share(_) | Content::Streams(_) => self.has_members(),
        }
    }

    /// The records that remove all members of a group that is not run here.
    pub(crate) fn kept_member_tombstones(&self) -> Vec<Record> {
        let Content::Streams(kept) = self.content else {
            return Vec::new();
        };
        let types = STREAMS_MEMBER_RECORD_TYPES.into_iter();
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
                let tombstones = changes.map(|(key, _)| Record::of_modern_group(&key, None));
                tombstones.map(|it| it.expect("records with these names were read")).collect()
            }
            Content::Share(group) => {
                let mut draft = ShareDraft::new(self.id.clone(), group.clone());
                draft.delete();
                draft.into_records().expect("records with this name were read")
            }
            Content::Streams(_) => {
                let types = STREAMS_GROUP_RECORD_TYPES.into_iter();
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
