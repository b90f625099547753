//! The auditor: after each start and at the end, without faults, it reads everything and reports to
//! the checker.

use super::ClientParts;
use super::connection::ClientConnections;
use super::reading::{Isolation, Reading};
use super::routes::{Coordinated, Receiver};
use super::transaction_auditor;
use crate::checker::{Commit, CommitKey, DiskAtEnd, LatestOffset, PartitionId, SeenRecord};
use crate::clients::member::TOPIC;
use crate::files::logs::ScannedLog;
use protocol::compression::Decompressor;
use protocol::generated::group::{GroupKey, GroupValue};
use protocol::generated::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use protocol::generated::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use protocol::generated::{
    FindCoordinatorRequest, ListOffsetsRequest, MetadataRequest, OffsetFetchRequest,
};
use protocol::records::RecordView;
use protocol::topic_names::BALANCER;
use protocol::wire::Reader;
use protocol::{ErrorCode, Uuid};
use std::collections::BTreeMap;

/// The number of attempts before an operation counts as stuck, with a pause in between.
const ATTEMPTS_MAX: usize = 100;
pub(super) const PAUSE_MS: u64 = 100;
pub(super) const EARLIEST: i64 = -2;
pub(super) const LATEST: i64 = -1;

/// The commits in the log of a coordinator: group, topic name and partition.
pub(crate) type LoggedCommits = BTreeMap<(String, String, i32), Commit>;

/// The auditor in one life of the node.
pub(crate) struct Auditor {
    parts: ClientParts,
    connections: ClientConnections,
}

impl Auditor {
    pub(crate) fn new(parts: &ClientParts) -> Self {
        Self { parts: parts.clone(), connections: ClientConnections::new(parts, "auditor") }
    }

    /// Reads everything; `disk` is the end of the life before, if there was one.
    pub(crate) async fn audit(&mut self, disk: Option<&DiskAtEnd>, logged: &LoggedCommits) {
        let brokers: Vec<i32> = self.parts.brokers.keys().copied().collect();
        let mut topics = BTreeMap::new();
        for broker in brokers {
            let Some(known) = self.topics(broker).await else {
                self.parts.checker.lock().stuck("metadata are not answered");
                return;
            };
            self.parts.checker.lock().topics_audited(&known);
            topics = known;
        }
        for (id, (name, count)) in &topics {
            for partition in 0..*count {
                if !self.audit_partition(name, (*id, partition), disk).await {
                    let what = format!("{name}-{partition} cannot be read");
                    self.parts.checker.lock().stuck(&what);
                }
            }
        }
        self.audit_commits(disk, logged).await;
        transaction_auditor::audit(&self.parts, &mut self.connections).await;
    }

    /// Makes sure that the coordinator's topic exists.
    pub(crate) async fn find_coordinator(&mut self, of: Coordinated<'_>) -> bool {
        let (key_type, key) = of.key();
        for _ in 0..ATTEMPTS_MAX {
            let request = FindCoordinatorRequest {
                key_type,
                coordinator_keys: vec![key.into()],
                ..FindCoordinatorRequest::default()
            };
            if let Some(answer) = self.connections.send(Receiver::Any, 4, &request).await
                && let Ok(response) = answer.decode()
                && response.coordinators.iter().all(|found| found.error_code == ErrorCode::NONE)
            {
                return true;
            }
            self.parts.sleep_ms(PAUSE_MS).await;
        }
        false
    }

    /// All topics that clients write, by id: names and numbers of partitions.
    async fn topics(&mut self, broker: i32) -> Option<BTreeMap<Uuid, (String, i32)>> {
        let request = MetadataRequest { topics: None, ..MetadataRequest::default() };
        let answer = self.connections.send(Receiver::Broker(broker), 12, &request).await?;
        let response = answer.decode().ok()?;
        let topics = response.topics.iter().filter(|topic| !topic.is_internal);
        let named = topics.filter_map(|topic| {
            let name = topic.name.as_deref().filter(|name| *name != BALANCER)?.to_owned();
            Some((topic.topic_id, (name, topic.partitions.len() as i32)))
        });
        Some(named.collect())
    }

    async fn audit_partition(
        &mut self,
        name: &str,
        id: PartitionId,
        disk: Option<&DiskAtEnd>,
    ) -> bool {
        self.parts.checker.lock().audit_begins(id, disk);
        let Some(mut log_start) = self.offset(name, id, EARLIEST).await else {
            return false;
        };
        let Some(log_end) = self.offset(name, id, LATEST).await else {
            return false;
        };
        let mut seen: Vec<SeenRecord> = Vec::new();
        let mut next = log_start;
        let mut failures = 0;
        while next < log_end {
            match self.read(id, next).await {
                Some(records) if !records.is_empty() => {
                    next = records[records.len() - 1].offset + 1;
                    seen.extend(records);
                }
                _ if failures == ATTEMPTS_MAX => return false,
                _ => {
                    failures += 1;
                    self.parts.sleep_ms(PAUSE_MS).await;
                    // Retention may have removed a segment meanwhile.
                    let now = self.offset(name, id, EARLIEST).await;
                    if let Some(now) = now.filter(|now| *now > log_start) {
                        (log_start, next) = (now, now);
                        seen.clear();
                    }
                }
            }
        }
        // A coordinator may have committed a marker during the audit, which then was read too.
        let log_end = log_end.max(next);
        let mut checker = self.parts.checker.lock();
        checker.audited(id, disk, (log_start, log_end), &seen);
        true
    }

    async fn offset(&mut self, name: &str, id: PartitionId, timestamp: i64) -> Option<i64> {
        for _ in 0..ATTEMPTS_MAX {
            let found = list_offset(&self.parts, &mut self.connections, name, id, timestamp).await;
            if found.is_some() {
                return found;
            }
            self.parts.sleep_ms(PAUSE_MS).await;
        }
        None
    }

    async fn read(&mut self, id: PartitionId, offset: i64) -> Option<Vec<SeenRecord>> {
        let reading = Reading::new(id, offset, Isolation::ReadUncommitted);
        reading.send(&self.parts, &mut self.connections).await.map(|piece| piece.records)
    }

    async fn audit_commits(&mut self, disk: Option<&DiskAtEnd>, logged: &LoggedCommits) {
        let mut keys: BTreeMap<String, Vec<CommitKey>> = BTreeMap::new();
        for key in self.parts.checker.lock().commit_keys() {
            keys.entry(key.0.clone()).or_default().push(key);
        }
        for (group, keys) in keys {
            let mut fetched = None;
            for _ in 0..ATTEMPTS_MAX {
                fetched = fetch_offsets(&mut self.connections, &group, &keys).await;
                if fetched.is_some() {
                    break;
                }
                self.parts.sleep_ms(PAUSE_MS).await;
            }
            let mut checker = self.parts.checker.lock();
            let Some(fetched) = fetched else {
                checker.stuck(&format!("the offsets of {group} cannot be fetched"));
                continue;
            };
            for (key, found) in fetched {
                let in_log = logged.get(&(group.clone(), TOPIC.to_owned(), key.1.1)).copied();
                checker.commit_audited(&key, disk.map(|disk| disk.end), in_log, found);
            }
        }
    }
}

/// The offset at a timestamp; none if there is no answer.
pub(super) async fn list_offset(
    parts: &ClientParts,
    connections: &mut ClientConnections,
    topic: &str,
    id: PartitionId,
    timestamp: i64,
) -> Option<i64> {
    let floor = parts.checker.lock().latest_offset(id);
    let request = ListOffsetsRequest {
        replica_id: -1,
        topics: vec![ListOffsetsTopic {
            name: topic.into(),
            partitions: vec![ListOffsetsPartition {
                partition_index: id.1,
                timestamp,
                ..ListOffsetsPartition::default()
            }],
        }],
        ..ListOffsetsRequest::default()
    };
    let answer = connections.send(Receiver::Leader(id), 7, &request).await?;
    let response = answer.decode().ok()?;
    let found = response.topics.first()?.partitions.first()?;
    if found.error_code != ErrorCode::NONE {
        connections.forget();
        return None;
    }
    if timestamp == LATEST {
        let latest = LatestOffset { epoch: found.leader_epoch, offset: found.offset };
        parts.checker.lock().latest_offset_told(id, floor, latest);
    }
    Some(found.offset)
}

/// Fetches the committed offsets of a group; none if there is no answer or the coordinator is not
/// ready.
pub(super) async fn fetch_offsets(
    connections: &mut ClientConnections,
    group: &str,
    keys: &[CommitKey],
) -> Option<Vec<(CommitKey, Option<Commit>)>> {
    let request = OffsetFetchRequest {
        groups: vec![OffsetFetchRequestGroup {
            group_id: group.into(),
            topics: Some(vec![OffsetFetchRequestTopics {
                name: TOPIC.into(),
                partition_indexes: keys.iter().map(|key| key.1.1).collect(),
                ..OffsetFetchRequestTopics::default()
            }]),
            ..OffsetFetchRequestGroup::default()
        }],
        ..OffsetFetchRequest::default()
    };
    let coordinator = Receiver::Coordinator(Coordinated::Group(group));
    let answer = connections.send(coordinator, 8, &request).await?;
    let response = answer.decode().ok()?;
    let group = response.groups.first()?;
    if group.error_code != ErrorCode::NONE {
        connections.forget();
        return None;
    }
    let partitions = group.topics.iter().flat_map(|topic| &topic.partitions);
    let mut fetched = Vec::new();
    for partition in partitions {
        if partition.error_code != ErrorCode::NONE {
            return None;
        }
        let key = keys.iter().find(|key| key.1.1 == partition.partition_index)?;
        let metadata = partition.metadata.as_deref().unwrap_or_default();
        let is_there = partition.committed_offset >= 0;
        let found = is_there.then(|| Commit::from_parts(partition.committed_offset, metadata));
        fetched.push((key.clone(), found.flatten()));
    }
    Some(fetched)
}

/// The last commits in the logs of the coordinator.
pub(crate) fn logged_commits(logs: &BTreeMap<String, ScannedLog>) -> LoggedCommits {
    let mut commits = LoggedCommits::new();
    let mut decompressor = Decompressor::new();
    let of_coordinator =
        |(name, _): &(&String, &ScannedLog)| name.starts_with("__consumer_offsets-");
    for (_, log) in logs.iter().filter(of_coordinator) {
        for batch in log.batches() {
            if batch.header().attributes.is_control() {
                continue;
            }
            let Ok(records) = batch.records(&mut decompressor, 1 << 20) else {
                continue;
            };
            for record in records.filter_map(Result::ok) {
                take(&record, &mut commits);
            }
        }
    }
    commits
}

fn take(record: &RecordView<'_>, commits: &mut LoggedCommits) {
    let Some(key) = record.key else { return };
    let Ok(GroupKey::OffsetCommit(key)) = GroupKey::decode(&mut Reader::new(key)) else {
        return;
    };
    let place = (key.group, key.topic, key.partition);
    let value = record.value.map(|value| GroupValue::decode(1, &mut Reader::new(value)));
    match value {
        Some(Ok(GroupValue::OffsetCommit(value))) => {
            if let Some(commit) = Commit::from_parts(value.offset, &value.metadata) {
                commits.insert(place, commit);
            }
        }
        _ => {
            commits.remove(&place);
        }
    }
}
