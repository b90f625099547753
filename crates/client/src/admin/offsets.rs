//! Admin calls for the offsets of partitions, and for the offsets that groups have committed.

use std::collections::BTreeMap;

use protocol::generated::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use protocol::generated::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use protocol::generated::offset_commit_request::OffsetCommitRequestTopic;
use protocol::generated::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use protocol::generated::offset_fetch_request::OffsetFetchRequestGroup;
use protocol::generated::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use protocol::generated::{
    DeleteRecordsRequest, ListOffsetsRequest, OffsetCommitRequest, OffsetDeleteRequest,
    OffsetFetchRequest, OffsetForLeaderEpochRequest,
};
use protocol::{ApiKey, ErrorCode};

use super::call::{Call, Route};
use super::groups::routed;
use super::partitions::{self, to_leaders};
use super::retry::Attempt;
use super::{Admin, Outcomes};
use crate::group::{commit_of, fetched};
use crate::reader::{Position, has_diverged};
use crate::record::by_topic;
use crate::{Error, OffsetAndMetadata, Result, TopicPartition};

const LIST_OFFSETS_VERSION: i16 = 11;
/// The first version of OffsetFetch with a list of groups.
const OFFSET_FETCH_BATCHED: i16 = 8;
const OFFSET_FETCH: Call = Call::idempotent("offsetFetch(api=FIND_COORDINATOR)");

type Committed = BTreeMap<TopicPartition, OffsetAndMetadata>;

/// The offset to look up in a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OffsetSpec {
    /// The log start offset.
    Earliest,
    /// The high watermark.
    Latest,
    /// The first record with this timestamp or a later one.
    Timestamp(i64),
    /// The record with the highest timestamp.
    MaxTimestamp,
    /// The first offset that is stored on the leader's disk.
    EarliestLocal,
    /// The last offset in tiered storage.
    LatestTiered,
    /// The first offset that is not in tiered storage yet.
    EarliestPendingUpload,
}

/// An offset of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListedOffset {
    /// The offset.
    pub offset: i64,
    /// The timestamp of its record, if it was looked up by timestamp.
    pub timestamp: Option<i64>,
    /// The leader epoch of the offset, if the broker reports it.
    pub leader_epoch: Option<i32>,
}

impl OffsetSpec {
    /// The timestamp field of the request, and the first version that supports it.
    const fn to_request(self) -> (i64, i16) {
        match self {
            Self::Timestamp(timestamp_ms) => (timestamp_ms, 1),
            Self::Latest => (-1, 1),
            Self::Earliest => (-2, 1),
            Self::MaxTimestamp => (-3, 7),
            Self::EarliestLocal => (-4, 8),
            Self::LatestTiered => (-5, 9),
            Self::EarliestPendingUpload => (-6, 11),
        }
    }
}

impl Admin {
    /// Looks up an offset in each partition; none if the partition has no such offset.
    ///
    /// ```no_run
    /// # use klamm_client::{TopicPartition, admin::OffsetSpec};
    /// # async fn example(admin: klamm_client::Admin) -> klamm_client::Result<()> {
    /// let partitions = [TopicPartition::new("orders", 0)];
    /// for (partition, end) in admin.list_offsets(&partitions, OffsetSpec::Latest).await {
    ///     println!("{partition} ends at {:?}", end?.map(|end| end.offset));
    /// }
    /// # Ok(())
    /// # }
    /// ```
    #[must_use = "each item may have failed"]
    pub async fn list_offsets(
        &self,
        partitions: &[TopicPartition],
        spec: OffsetSpec,
    ) -> Outcomes<TopicPartition, Option<ListedOffset>> {
        let call = Call::idempotent("listOffsets(api=METADATA)");
        let send = |attempt, partitions| list_offsets(attempt, partitions, spec);
        self.call_each(call, to_leaders(partitions), send).await
    }

    /// The offset at which the leader epoch of each position ends; a position without an epoch is
    /// omitted. A position beyond the end was truncated (KIP-320).
    ///
    /// None if the epoch is newer than the leader's log. 0 if the log lacks the epoch and has an
    /// older one at the position, because it may then diverge anywhere.
    #[must_use = "each item may have failed"]
    pub async fn epoch_end_offsets(
        &self,
        positions: &BTreeMap<TopicPartition, OffsetAndMetadata>,
    ) -> Outcomes<TopicPartition, Option<i64>> {
        let send = |attempt: Attempt, partitions: Vec<TopicPartition>| async move {
            let topics = by_topic(
                &partitions,
                |it| OffsetForLeaderPartition {
                    partition: it.partition,
                    current_leader_epoch: -1,
                    leader_epoch: positions[it].leader_epoch.unwrap_or(-1),
                },
                |name, partitions| OffsetForLeaderTopic { topic: name.into(), partitions },
            );
            let request = OffsetForLeaderEpochRequest { replica_id: -1, topics };
            let response = attempt.send(&request, 4).await?;
            let mut outcomes = Outcomes::new();
            for topic in response.decode()?.topics {
                for result in topic.partitions {
                    let partition = partitions::listed(&topic.topic, result.partition)?;
                    let found =
                        Position { offset: result.end_offset, leader_epoch: result.leader_epoch };
                    let has_diverged =
                        positions.get(&partition).is_some_and(|it| has_diverged(it.into(), found));
                    let end = Some(result.end_offset).filter(|offset| *offset >= 0);
                    let end = end.map(|offset| if has_diverged { 0 } else { offset });
                    outcomes.insert(partition, Error::check(result.error_code, None).map(|()| end));
                }
            }
            Ok(outcomes)
        };
        let call = Call::idempotent("offsetForLeaderEpoch(api=METADATA)");
        let with_epoch = positions.iter().filter(|(_, it)| it.leader_epoch.is_some());
        self.call_each(call, to_leaders(with_epoch.map(|(partition, _)| partition)), send).await
    }

    /// Deletes the records below an offset of each partition, and returns its new log start offset.
    /// The offset -1 stands for the high watermark.
    #[must_use = "each item may have failed"]
    pub async fn delete_records(
        &self,
        offsets: &BTreeMap<TopicPartition, i64>,
    ) -> Outcomes<TopicPartition, i64> {
        let send = |attempt: Attempt, partitions: Vec<TopicPartition>| async move {
            let topics = by_topic(
                &partitions,
                |it| DeleteRecordsPartition { partition_index: it.partition, offset: offsets[it] },
                |name, partitions| DeleteRecordsTopic { name: name.into(), partitions },
            );
            let request = DeleteRecordsRequest { topics, timeout_ms: attempt.timeout_ms };
            let response = attempt.send(&request, 2).await?;
            let mut outcomes = Outcomes::new();
            for topic in response.decode()?.topics {
                for result in topic.partitions {
                    let outcome = Error::check(result.error_code, None);
                    let partition = partitions::listed(&topic.name, result.partition_index)?;
                    outcomes.insert(partition, outcome.map(|()| result.low_watermark));
                }
            }
            Ok(outcomes)
        };
        let call = Call::change("deleteRecords(api=METADATA)");
        self.call_each(call, to_leaders(offsets.keys()), send).await
    }

    /// The offsets that a group has committed. Partitions that the client may not describe are left
    /// out.
    ///
    /// ```no_run
    /// # async fn example(admin: klamm_client::Admin) -> klamm_client::Result<()> {
    /// for (partition, committed) in admin.list_consumer_group_offsets("billing").await? {
    ///     println!("{partition}: {}", committed.offset);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// When the coordinator rejects the request or does not respond in time.
    pub async fn list_consumer_group_offsets(
        &self,
        group_id: &str,
    ) -> Result<BTreeMap<TopicPartition, OffsetAndMetadata>> {
        let send = |attempt: Attempt| async move { fetch_offsets(&attempt, group_id).await };
        self.call(OFFSET_FETCH, Route::GroupCoordinator(group_id.to_owned()), send).await
    }

    /// As [`Self::list_consumer_group_offsets`] for several groups, with one request to each
    /// coordinator (KIP-709).
    #[must_use = "each item may have failed"]
    pub async fn list_offsets_of_groups(
        &self,
        ids: &[impl AsRef<str>],
    ) -> Outcomes<String, BTreeMap<TopicPartition, OffsetAndMetadata>> {
        self.call_each(OFFSET_FETCH, routed(ids), fetch_offsets_of_groups).await
    }

    /// Commits offsets for a group that has no members.
    #[must_use = "each item may have failed"]
    pub async fn alter_consumer_group_offsets(
        &self,
        group_id: &str,
        offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>,
    ) -> Outcomes<TopicPartition> {
        self.alter_offsets_with_retention(group_id, offsets, None).await
    }

    /// As [`Self::alter_consumer_group_offsets`]. A `retention` replaces the broker's
    /// `offsets.retention.minutes`; such offsets are stored without leader epochs.
    #[must_use = "each item may have failed"]
    pub async fn alter_offsets_with_retention(
        &self,
        group_id: &str,
        offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>,
        retention: Option<std::time::Duration>,
    ) -> Outcomes<TopicPartition> {
        let send = |attempt: Attempt, partitions: Vec<TopicPartition>| async move {
            let topics = by_topic(
                &partitions,
                |partition| commit_of(partition.partition, &offsets[partition]),
                |name, partitions| OffsetCommitRequestTopic {
                    name: name.to_owned(),
                    partitions,
                    ..Default::default()
                },
            );
            let request = OffsetCommitRequest {
                group_id: group_id.to_owned(),
                generation_id_or_member_epoch: -1,
                retention_time_ms: retention
                    .map_or(-1, |it| it.as_millis().try_into().unwrap_or(i64::MAX)),
                topics,
                ..Default::default()
            };
            // Version 5 has no retention, and version 10 identifies topics by id.
            let response = attempt.send(&request, if retention.is_some() { 4 } else { 9 }).await?;
            let mut outcomes = Outcomes::new();
            for topic in response.decode()?.topics {
                for result in topic.partitions {
                    let partition = partitions::listed(&topic.name, result.partition_index)?;
                    outcomes.insert(partition, Error::check(result.error_code, None));
                }
            }
            Ok(outcomes)
        };
        let call = Call::change("offsetCommit(api=FIND_COORDINATOR)");
        let items = Route::GroupCoordinator(group_id.to_owned()).for_all(offsets.keys().cloned());
        self.call_each(call, items, send).await
    }

    /// Deletes committed offsets of topics that the group does not subscribe to.
    #[must_use = "each item may have failed"]
    pub async fn delete_consumer_group_offsets(
        &self,
        group_id: &str,
        partitions: &[TopicPartition],
    ) -> Outcomes<TopicPartition> {
        let send = |attempt: Attempt, partitions: Vec<TopicPartition>| async move {
            let topics = by_topic(
                &partitions,
                |it| OffsetDeleteRequestPartition { partition_index: it.partition },
                |name, partitions| OffsetDeleteRequestTopic { name: name.to_owned(), partitions },
            );
            let request = OffsetDeleteRequest { group_id: group_id.to_owned(), topics };
            let response = attempt.send(&request, 0).await?;
            let response = response.decode()?;
            Error::check(response.error_code, None)?;
            let mut outcomes = Outcomes::new();
            for topic in response.topics {
                for result in topic.partitions {
                    let partition = partitions::listed(&topic.name, result.partition_index)?;
                    outcomes.insert(partition, Error::check(result.error_code, None));
                }
            }
            Ok(outcomes)
        };
        let call = Call::change("offsetDelete(api=FIND_COORDINATOR)");
        let items =
            Route::GroupCoordinator(group_id.to_owned()).for_all(partitions.iter().cloned());
        self.call_each(call, items, send).await
    }
}

async fn list_offsets(
    attempt: Attempt,
    partitions: Vec<TopicPartition>,
    spec: OffsetSpec,
) -> Result<Outcomes<TopicPartition, Option<ListedOffset>>> {
    let (timestamp, version_min) = spec.to_request();
    if attempt.connection.version(ApiKey::ListOffsets, LIST_OFFSETS_VERSION)? < version_min {
        return Err(Error::broker(ErrorCode::UNSUPPORTED_VERSION, None));
    }
    let topics = by_topic(
        &partitions,
        |it| ListOffsetsPartition {
            partition_index: it.partition,
            timestamp,
            ..Default::default()
        },
        |name, partitions| ListOffsetsTopic { name: name.into(), partitions },
    );
    let timeout_ms = attempt.timeout_ms;
    let request = ListOffsetsRequest { replica_id: -1, isolation_level: 0, topics, timeout_ms };
    let response = attempt.send(&request, LIST_OFFSETS_VERSION).await?;
    let mut outcomes = Outcomes::new();
    for topic in response.decode()?.topics {
        for result in topic.partitions {
            let listed = (result.offset >= 0).then(|| ListedOffset {
                offset: result.offset,
                timestamp: Some(result.timestamp).filter(|timestamp| *timestamp >= 0),
                leader_epoch: Some(result.leader_epoch).filter(|epoch| *epoch >= 0),
            });
            let partition = partitions::listed(&topic.name, result.partition_index)?;
            outcomes.insert(partition, Error::check(result.error_code, None).map(|()| listed));
        }
    }
    Ok(outcomes)
}

async fn fetch_offsets(attempt: &Attempt, group_id: &str) -> Result<Committed> {
    let group_id = group_id.to_owned();
    let request = OffsetFetchRequest { group_id, topics: None, ..Default::default() };
    let response = attempt.send(&request, OFFSET_FETCH_BATCHED - 1).await?;
    let response = response.decode()?;
    Error::check(response.error_code, None)?;
    let mut offsets = Committed::new();
    for topic in response.topics {
        for it in topic.partitions {
            let offset =
                fetched(it.committed_offset, it.committed_leader_epoch, it.metadata.as_deref());
            if let (ErrorCode::NONE, Some(offset)) = (it.error_code, offset) {
                offsets.insert(partitions::listed(&topic.name, it.partition_index)?, offset);
            }
        }
    }
    Ok(offsets)
}

async fn fetch_offsets_of_groups(
    attempt: Attempt,
    ids: Vec<String>,
) -> Result<Outcomes<String, Committed>> {
    let mut outcomes = Outcomes::new();
    let version = attempt.connection.version(ApiKey::OffsetFetch, OFFSET_FETCH_BATCHED)?;
    if version < OFFSET_FETCH_BATCHED {
        for id in ids {
            let offsets = fetch_offsets(&attempt, &id).await;
            outcomes.insert(id, offsets);
        }
        return Ok(outcomes);
    }
    let groups = ids.into_iter().map(|group_id| OffsetFetchRequestGroup {
        group_id,
        topics: None,
        ..Default::default()
    });
    let request = OffsetFetchRequest { groups: groups.collect(), ..Default::default() };
    let response = attempt.send(&request, version).await?;
    for group in response.decode()?.groups {
        let mut offsets = Committed::new();
        for topic in group.topics {
            for it in topic.partitions {
                let offset =
                    fetched(it.committed_offset, it.committed_leader_epoch, it.metadata.as_deref());
                if let (ErrorCode::NONE, Some(offset)) = (it.error_code, offset) {
                    offsets.insert(partitions::listed(&topic.name, it.partition_index)?, offset);
                }
            }
        }
        let outcome = Error::check(group.error_code, None).map(|()| offsets);
        outcomes.insert(group.group_id.into_owned(), outcome);
    }
    Ok(outcomes)
}
