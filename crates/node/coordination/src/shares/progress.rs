//! The progress of a share group in a topic, from the share coordinators and the leaders.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use context::broker_peers::debugging_fetch;
use coordinator::GroupId;
use coordinator::share_state::{SharePartitionKey, ShareState, StateRequest};
use metadata::image::TopicImage;
use protocol::generated::fetch_request::{FetchPartition, FetchTopic};
use protocol::generated::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use protocol::generated::{FetchRequest, FetchResponse, ListOffsetsRequest};
use protocol::ids::BrokerId;
use protocol::records::BatchHeader;
use protocol::wire::Records;
use protocol::{Collect, ErrorCode};

use super::Shares;

const LEADER_TIMEOUT: Duration = Duration::from_secs(5);
// The timestamps in ListOffsets for the end and the start of a partition.
pub(super) const LATEST: i64 = -1;
pub(super) const EARLIEST: i64 = -2;

/// A share partition that has a start offset.
#[derive(Debug, Clone)]
pub struct Progress {
    pub state: Arc<ShareState>,
    /// None if the leader does not report it.
    pub end_offset: Option<i64>,
}

impl Progress {
    /// The number of unfinished offsets; none if the end or the number of finished ones is unknown.
    pub fn lag(&self) -> Option<i64> {
        let ShareState { start_offset, delivery_complete_count, .. } = *self.state;
        let done_end = start_offset.saturating_add(delivery_complete_count.into());
        let end = self.end_offset.filter(|_| delivery_complete_count >= 0)?;
        Some(end.saturating_sub(done_end).max(0))
    }
}

impl Shares {
    /// The progress in each of the given partitions that exists and has a start offset.
    pub async fn progress(
        &self,
        group: &GroupId,
        topic: &TopicImage,
        indexes: Vec<i32>,
    ) -> BTreeMap<i32, Result<Progress, ErrorCode>> {
        let existing = indexes.into_iter().filter(|index| topic.partitions.contains_key(index));
        let requests = existing.map(|partition| {
            let key = SharePartitionKey { group: group.clone(), topic_id: topic.id, partition };
            (key, StateRequest::Summarize)
        });
        let mut states = self.state.send_all(requests.collect()).await;
        states.retain(|(_, result)| !result.as_ref().is_ok_and(|state| state.start_offset < 0));
        let started = states.iter().filter(|(_, result)| result.is_ok());
        let started = Vec::from_iter(started.map(|(key, _)| key.partition));
        let ends = self.offsets_in(topic, &started, LATEST).await;
        let progress = states.into_iter().map(|(key, result)| {
            let end_offset = ends.get(&key.partition).copied();
            (key.partition, result.map(|state| Progress { state, end_offset }))
        });
        progress.collect_map()
    }

    /// The timestamp of the batch at `offset`.
    pub(super) async fn timestamp_at(
        &self,
        topic: &TopicImage,
        index: i32,
        offset: i64,
    ) -> Option<i64> {
        let leader = BrokerId(topic.partitions.get(&index)?.leader);
        let partition = FetchPartition {
            partition: index,
            fetch_offset: offset,
            partition_max_bytes: 1,
            ..FetchPartition::default()
        };
        let fetched = FetchTopic {
            topic: (*topic.name).into(),
            topic_id: topic.id,
            partitions: vec![partition],
        };
        let request = |version| FetchRequest { max_bytes: 1, ..debugging_fetch(fetched, version) };
        let response = self.leaders.ask(leader, LEADER_TIMEOUT, request).await.ok()?;
        let response: FetchResponse<'_> = response.decode().ok()?;
        match response.responses.first()?.partitions.first()?.records {
            Some(Records::Inline(records)) => {
                Some(BatchHeader::decode(records).ok()?.max_timestamp_ms)
            }
            _ => None,
        }
    }

    /// The offsets at `timestamp` in those of the given partitions whose leaders respond.
    pub(super) async fn offsets_in(
        &self,
        topic: &TopicImage,
        indexes: &[i32],
        timestamp: i64,
    ) -> BTreeMap<i32, i64> {
        let (mut found, mut by_leader) = (BTreeMap::new(), BTreeMap::<i32, Vec<_>>::new());
        for index in indexes {
            by_leader.entry(topic.partitions[index].leader).or_default().push(*index);
        }
        for (leader, indexes) in by_leader {
            let offsets = self.offsets(BrokerId(leader), &topic.name, indexes, timestamp).await;
            found.extend(offsets.into_iter().flatten());
        }
        found
    }

    /// The offsets at `timestamp` that a leader reports; none if it does not respond.
    async fn offsets(
        &self,
        leader: BrokerId,
        topic: &str,
        indexes: Vec<i32>,
        timestamp: i64,
    ) -> Option<BTreeMap<i32, i64>> {
        let partitions = indexes.into_iter().map(|partition_index| ListOffsetsPartition {
            partition_index,
            timestamp,
            ..ListOffsetsPartition::default()
        });
        let topics =
            vec![ListOffsetsTopic { name: topic.into(), partitions: partitions.collect() }];
        let request =
            ListOffsetsRequest { replica_id: -1, topics, ..ListOffsetsRequest::default() };
        let response = self.leaders.ask(leader, LEADER_TIMEOUT, |_| request).await.ok()?;
        let partitions =
            response.decode().ok()?.topics.into_iter().flat_map(|topic| topic.partitions);
        let found = partitions.filter(|partition| partition.error_code == ErrorCode::NONE);
        Some(found.map(|partition| (partition.partition_index, partition.offset)).collect_map())
    }
}
