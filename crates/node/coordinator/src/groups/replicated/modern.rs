//! Groups of the newer protocols: consumer groups (KIP-848), share groups (KIP-932) and streams
//! groups (KIP-1071).

use std::ops::Bound;

use protocol::ErrorCode;
use protocol::generated::OffsetCommitRequest;

use super::ReplicatedState;
use crate::groups::consumer::ConsumerGroup;
use crate::groups::consumer::draft::Draft;
use crate::groups::share::ShareGroup;
use crate::groups::share::draft::ShareDraft;
use crate::groups::streams::StreamsGroup;
use crate::groups::streams::draft::StreamsDraft;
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
    Share(&'a ShareGroup),
    Streams(&'a StreamsGroup),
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
        let (id, group) = self.streams_groups.get_key_value(id)?;
        Some(ModernGroup { id, content: Content::Streams(group) })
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
        let streams = self.streams_groups.iter();
        let streams =
            streams.map(|(id, group)| ModernGroup { id, content: Content::Streams(group) });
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

    /// The state in responses.
    pub(crate) fn state_name(&self) -> &'static str {
        match self.content {
            Content::Consumer(group) => group.state().name(),
            Content::Share(group) => group.state_name(),
            Content::Streams(group) => group.state_name(),
        }
    }

    pub(crate) fn has_members(&self) -> bool {
        match self.content {
            Content::Consumer(group) => group.has_members(),
            Content::Share(group) => group.has_members(),
            Content::Streams(group) => group.has_members(),
        }
    }

    /// The time since which the group has no members, in milliseconds since 1970, if it is known.
    pub(crate) fn empty_since_ms(&self) -> Option<i64> {
        match self.content {
            Content::Consumer(group) => group.empty_since_ms(),
            Content::Streams(group) => group.empty_since_ms(),
            Content::Share(_) => None,
        }
    }

    /// Whether a member may consume the topic; any topic if the subscriptions are not known.
    pub(crate) fn is_subscribed(&self, topic: &str) -> bool {
        match self.content {
            Content::Consumer(group) => group.is_subscribed(topic),
            Content::Share(group) => group.has_members(),
            Content::Streams(group) => group.is_subscribed(topic),
        }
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
            Content::Streams(group) => {
                let mut draft = StreamsDraft::new(self.id.clone(), group.clone());
                draft.delete();
                draft.into_records().expect("records with this name were read")
            }
        }
    }

    /// Checks that the sender may commit these offsets; `api_version` is none in a transaction.
    pub(crate) fn check_commit(
        &self,
        api_version: Option<i16>,
        request: &OffsetCommitRequest,
    ) -> Result<(), ErrorCode> {
        match (self.content, api_version) {
            (Content::Consumer(group), Some(version)) => group.check_commit(version, request),
            (Content::Consumer(group), None) => group.check_commit_in_transaction(request),
            (Content::Share(_), _) => Err(ErrorCode::GROUP_ID_NOT_FOUND),
            (Content::Streams(group), _) => group.check_commit(api_version, request),
        }
    }

    /// Checks the member that a request for offsets names, if it does.
    pub(crate) fn check_fetch(&self, member_id: Option<&str>, epoch: i32) -> Result<(), ErrorCode> {
        match self.content {
            Content::Consumer(group) => group.check_fetch(member_id, epoch),
            Content::Share(_) => Ok(()),
            Content::Streams(group) => group.check_fetch(member_id, epoch),
        }
    }
}
