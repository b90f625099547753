//! OffsetFetch: the committed offsets of a group.
//!
//! One group at a time: a request of version 8 and up names several, which may be in several
//! partitions, and the caller combines the answers.

use protocol::generated::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use protocol::generated::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartitions, OffsetFetchResponseTopics,
};
use protocol::{ErrorCode, mutant};

use protocol::time::Now;

use crate::groups::coordinator::Coordinator;
use crate::groups::replicated::ReplicatedState;
use crate::groups::replicated::offsets::{CommittedOffset, OffsetKey};
use crate::groups::response::{Caller, Effects, Response};
use crate::names::GroupId;

impl Coordinator {
    /// The committed offsets of a group; without topics all of them, with the ids of the topics
    /// that they were committed for. The caller fills in the ids of names.
    #[must_use]
    pub fn fetch_offsets(
        &self,
        request: &OffsetFetchRequestGroup,
    ) -> OffsetFetchResponseGroup<'static> {
        self.fetch(&self.committed, request, false)
    }

    /// As [`Self::fetch_offsets`] with `require_stable` (KIP-447): answered when all earlier
    /// records are committed, and with UNSTABLE_OFFSET_COMMIT for offsets that an open transaction
    /// may change.
    pub fn fetch_stable_offsets(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &OffsetFetchRequestGroup,
    ) -> Effects {
        let response = self.fetch(&self.uncommitted, request, true);
        self.reply_when_committed(now, caller.waiter(), Response::FetchOffsets(response));
        self.take_effects()
    }

    fn fetch(
        &self,
        view: &ReplicatedState,
        request: &OffsetFetchRequestGroup,
        require_stable: bool,
    ) -> OffsetFetchResponseGroup<'static> {
        let group = GroupId::from(request.group_id.as_str());
        let mut response = OffsetFetchResponseGroup {
            group_id: request.group_id.clone().into(),
            ..OffsetFetchResponseGroup::default()
        };
        if let Err(error) = self.check_known(&request.group_id).and(self.check_cleaned_up(&group)) {
            response.error_code = error;
            return response;
        }
        let checked = view.modern_group(&request.group_id).map_or(Ok(()), |group| {
            group.check_fetch(request.member_id.as_deref(), request.member_epoch)
        });
        if let Err(error) = checked {
            response.error_code = error;
            return response;
        }
        let fetch = Fetch { view, group, require_stable };
        response.topics = match &request.topics {
            Some(topics) => topics.iter().map(|topic| fetch.topic(topic)).collect(),
            None => fetch.all_topics(),
        };
        response
    }
}

struct Fetch<'a> {
    view: &'a ReplicatedState,
    group: GroupId,
    require_stable: bool,
}

impl Fetch<'_> {
    fn topic(&self, topic: &OffsetFetchRequestTopics) -> OffsetFetchResponseTopics<'static> {
        let name = topic.name.as_str().into();
        let partitions = topic.partition_indexes.iter().map(|partition| {
            let key = OffsetKey {
                group: self.group.clone(),
                topic: Clone::clone(&name),
                partition: *partition,
            };
            let offset = self.view.offsets.committed(&key);
            // An offset of an earlier topic with the same name does not apply to this one.
            let is_of_topic = |offset: &&CommittedOffset| {
                mutant!(offsets_belong_to_topics_of_their_name { return true });
                offset.topic_id.is_zero()
                    || topic.topic_id.is_zero()
                    || offset.topic_id == topic.topic_id
            };
            self.partition(&key, offset.filter(is_of_topic))
        });
        OffsetFetchResponseTopics {
            name: topic.name.clone().into(),
            topic_id: topic.topic_id,
            partitions: partitions.collect(),
        }
    }

    fn all_topics(&self) -> Vec<OffsetFetchResponseTopics<'static>> {
        let mut topics: Vec<OffsetFetchResponseTopics<'static>> = Vec::new();
        for (key, offset) in self.view.offsets.of_group(&self.group) {
            let partition = self.partition(key, Some(offset));
            let topic_id = offset.topic_id;
            match topics.last_mut() {
                Some(topic) if topic.name == key.topic.as_str() && topic.topic_id == topic_id => {
                    topic.partitions.push(partition);
                }
                _ => topics.push(OffsetFetchResponseTopics {
                    name: key.topic.as_str().to_owned().into(),
                    topic_id,
                    partitions: vec![partition],
                }),
            }
        }
        topics
    }

    fn partition(
        &self,
        key: &OffsetKey,
        offset: Option<&CommittedOffset>,
    ) -> OffsetFetchResponsePartitions<'static> {
        let none = OffsetFetchResponsePartitions {
            partition_index: key.partition,
            committed_offset: -1,
            ..OffsetFetchResponsePartitions::default()
        };
        if self.require_stable && self.view.offsets.is_unstable(key) {
            return OffsetFetchResponsePartitions {
                error_code: ErrorCode::UNSTABLE_OFFSET_COMMIT,
                ..none
            };
        }
        match offset {
            None => none,
            Some(offset) => OffsetFetchResponsePartitions {
                committed_offset: offset.offset,
                committed_leader_epoch: offset.leader_epoch,
                metadata: Some(offset.metadata.clone().into()),
                ..none
            },
        }
    }
}
