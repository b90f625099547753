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
use protocol::{ErrorCode, Uuid, mutant};

use protocol::time::Now;

use crate::groups::coordinator::Coordinator;
use crate::groups::replicated::ReplicatedState;
use crate::groups::replicated::offsets::{CommittedOffset, OffsetKey};
use crate::groups::response::{Caller, Effects, Response};
use crate::names::{GroupId, TopicName};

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
        let fetch = Fetch { coordinator: self, view, group, require_stable };
        response.topics = match &request.topics {
            Some(topics) => topics.iter().map(|topic| fetch.topic(topic)).collect(),
            None => fetch.all_topics(),
        };
        response
    }
}

struct Fetch<'a> {
    coordinator: &'a Coordinator,
    view: &'a ReplicatedState,
    group: GroupId,
    require_stable: bool,
}

impl Fetch<'_> {
    fn topic(&self, topic: &OffsetFetchRequestTopics) -> OffsetFetchResponseTopics<'static> {
        let name = topic.name.as_str().into();
        let added = self.coordinator.added_partitions(self.view, &self.group, &name);
        let added = added.filter(|it| topic.topic_id.is_zero() || topic.topic_id == it.topic.id);
        let partitions = topic.partition_indexes.iter().map(|partition| {
            if added.as_ref().is_some_and(|added| added.indexes.contains(partition)) {
                return self.added_partition(&name, *partition);
            }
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
        let mut push = |name: &TopicName, topic_id: Uuid, partition| match topics.last_mut() {
            Some(topic) if topic.name == name.as_str() && topic.topic_id == topic_id => {
                topic.partitions.push(partition);
            }
            _ => topics.push(OffsetFetchResponseTopics {
                name: name.as_str().to_owned().into(),
                topic_id,
                partitions: vec![partition],
            }),
        };
        let mut offsets = self.view.offsets.of_group(&self.group).peekable();
        while let Some((key, offset)) = offsets.next() {
            let name = &key.topic;
            push(name, offset.topic_id, self.partition(key, Some(offset)));
            if offsets.peek().is_none_or(|(next, _)| next.topic != *name)
                && let Some(added) = self.coordinator.added_partitions(self.view, &self.group, name)
            {
                for partition in added.indexes {
                    push(name, added.topic.id, self.added_partition(name, partition));
                }
            }
        }
        topics
    }

    /// Returns the offset that the coordinator is about to commit for an added partition.
    fn added_partition(
        &self,
        topic: &TopicName,
        partition: i32,
    ) -> OffsetFetchResponsePartitions<'static> {
        let key = OffsetKey { group: self.group.clone(), topic: topic.clone(), partition };
        let mut response = self.partition(&key, None);
        if response.error_code == ErrorCode::NONE {
            response.committed_offset = 0;
        }
        response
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
