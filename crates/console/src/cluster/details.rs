//! The state that takes requests to every broker: the health snapshot, sizes, offsets and rates.

use std::collections::BTreeMap;
use std::time::Duration;

use client::probe::{Probe, join_all};
use client::{Address, Error, ErrorCode, TopicPartition};
use inspection::SILENCE;
use inspection::findings::Finding;
use inspection::quorum::QuorumState;
use inspection::{
    Collected, LogDir, Snapshot, Topology, collected, describe_log_dirs, indexes_by_topic,
    unread_records,
};
use protocol::Collect;
use protocol::generated::ListOffsetsRequest;
use protocol::generated::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use tokio::time::{Instant, timeout};

use super::rates::{Growth, Rates};
use super::{CALL_TIMEOUT, Clients, Gap};
use crate::error::{ApiError, Result};

/// Kafka's default of `transaction.max.timeout.ms`. A transaction that is idle for longer may hang.
const TRANSACTION_TIMEOUT_MS: i64 = 15 * 60_000;
/// The timestamps in ListOffsets for the log start offset and the high watermark.
const EARLIEST: i64 = -2;
const LATEST: i64 = -1;
/// The time between two checks for expiring records. The check makes brokers read old segments.
const UNREAD_RECORDS_INTERVAL: Duration = Duration::from_secs(60);

/// The result of one poll.
pub(crate) struct Details {
    pub snapshot: Snapshot,
    /// The log directories of each broker that described them, with the sizes of all replicas.
    pub log_dirs: BTreeMap<i32, Vec<LogDir>>,
    /// Without the partitions whose leader did not respond.
    pub offsets: BTreeMap<TopicPartition, Offsets>,
    pub gaps: Vec<Gap>,
    pub rates: Rates,
    /// The findings about expiring records, which an earlier poll may have collected.
    pub unread_records: Vec<Finding>,
    unread_records_due_at: Instant,
    measured_at: Instant,
}

/// The log start offset and the high watermark.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Offsets {
    pub start: i64,
    pub end: i64,
}

impl Details {
    pub(super) async fn collect(clients: &Clients, previous: Option<&Self>) -> Collected<Self> {
        let Clients { cluster, probe, .. } = clients;
        let snapshot = Snapshot::collect(probe, cluster.wall_ms() - TRANSACTION_TIMEOUT_MS);
        // The client learns the other brokers, in case the bootstrap servers go down.
        let (snapshot, _) = tokio::join!(snapshot, timeout(SILENCE, cluster.refresh(&[])));
        let mut details = Self::of(collected(snapshot)?);
        details.measure(clients).await;
        details.check_unread_records(clients, previous).await;
        if let Some(previous) = previous {
            let elapsed = details.measured_at - previous.measured_at;
            let growths = details.growths_since(previous);
            details.rates = previous.rates.next(cluster.wall_ms(), elapsed, growths);
        }
        Ok(details)
    }

    pub(super) fn of(snapshot: Snapshot) -> Self {
        let gaps =
            snapshot.topology.brokers.keys().filter_map(|id| match snapshot.reports.get(id) {
                Some(report) => report.as_ref().err().map(|reason| Gap::new(*id, reason)),
                None => Some(Gap::new(*id, "the broker is fenced")),
            });
        Self {
            gaps: gaps.collect(),
            unread_records: Vec::new(),
            unread_records_due_at: Instant::now(),
            snapshot,
            log_dirs: BTreeMap::new(),
            offsets: BTreeMap::new(),
            rates: Rates::default(),
            measured_at: Instant::now(),
        }
    }

    async fn measure(&mut self, clients: &Clients) {
        let Snapshot { topology, reports, .. } = &self.snapshot;
        let mut requests = Vec::new();
        for (id, address) in self.responding_brokers() {
            requests.push(async move {
                let offsets = led_offsets(clients, topology, id, address);
                // A missing permission is a finding, and not a gap in every list.
                let log_dirs = async {
                    match reports.get(&id) {
                        Some(Ok(report)) if report.log_dirs.is_err() => None,
                        _ => Some(log_dirs(clients, topology, id, address).await),
                    }
                };
                let (offsets, log_dirs) = tokio::join!(offsets, log_dirs);
                (id, offsets, log_dirs)
            });
        }
        for (id, offsets, log_dirs) in join_all(requests).await {
            match offsets {
                Ok(offsets) => self.offsets.extend(offsets),
                Err(error) => self.gaps.push(Gap::new(id, format!("list offsets: {error}"))),
            }
            match log_dirs {
                None => {}
                Some(Ok(log_dirs)) => _ = self.log_dirs.insert(id, log_dirs),
                Some(Err(reason)) => {
                    self.gaps.push(Gap::new(id, format!("read log sizes: {reason}")))
                }
            }
        }
    }

    async fn check_unread_records(&mut self, clients: &Clients, previous: Option<&Self>) {
        if let Some(previous) = previous.filter(|it| Instant::now() < it.unread_records_due_at) {
            self.unread_records.clone_from(&previous.unread_records);
            self.unread_records_due_at = previous.unread_records_due_at;
            return;
        }
        let (admin, now_ms) = (clients.admin.with_timeout(SILENCE), clients.cluster.wall_ms());
        self.unread_records =
            unread_records::check(&admin, &clients.probe, &self.snapshot, now_ms).await;
        self.unread_records_due_at = Instant::now() + UNREAD_RECORDS_INTERVAL;
    }

    /// The size of a partition's log on one broker.
    pub(crate) fn replica_bytes(&self, broker: i32, partition: &TopicPartition) -> Option<u64> {
        self.log_dirs.get(&broker)?.iter().find_map(|it| it.sizes.get(partition).copied())
    }

    pub(crate) fn responding_brokers(&self) -> Vec<(i32, &Address)> {
        let Snapshot { topology, reports, .. } = &self.snapshot;
        topology.unfenced().filter(|(id, _)| matches!(reports.get(id), Some(Ok(_)))).collect()
    }

    /// The brokers that respond and are not cut off from the controller.
    pub(super) fn brokers_with_current_metadata(&self) -> impl Iterator<Item = &Address> {
        self.snapshot.topology.unfenced().filter_map(|(id, address)| {
            let report = self.snapshot.reports.get(&id)?.as_ref().ok()?;
            (report.quorum != QuorumState::Missing).then_some(address)
        })
    }

    /// The brokers that respond, but reach no active controller.
    pub(crate) fn brokers_without_controller(&self) -> impl Iterator<Item = i32> {
        self.snapshot.reports.iter().filter_map(|(id, report)| {
            (report.as_ref().ok()?.quorum == QuorumState::Missing).then_some(*id)
        })
    }

    fn growths_since<'a>(&'a self, previous: &'a Self) -> impl Iterator<Item = Growth<'a>> {
        let partitions = self.snapshot.topology.partitions.iter();
        let known = &previous.snapshot.topology.partitions;
        partitions.filter(move |(it, _)| known.contains_key(*it)).map(move |(partition, state)| {
            let end = |details: &Self| details.offsets.get(partition)?.end.try_into().ok();
            let size = |details: &Self| details.replica_bytes(state.leader?, partition);
            Growth {
                topic: &partition.topic,
                end_offsets: end(previous).zip(end(self)),
                sizes: size(previous).zip(size(self)),
            }
        })
    }
}

impl Offsets {
    /// Queries a leader once, unlike the admin client: a partition in a failover is left out.
    pub(crate) async fn list(
        clients: &Clients,
        address: &Address,
        topics: &[(&str, Vec<i32>)],
    ) -> Result<Vec<(TopicPartition, Self)>> {
        let probe = clients.probe.with_timeout_min(CALL_TIMEOUT);
        let list = |timestamp| list_offsets(&probe, address, topics, timestamp);
        let listing = async { tokio::try_join!(list(EARLIEST), list(LATEST)) };
        let (starts, ends) = clients.while_responding(address, listing).await?;
        let both = ends.into_iter().filter_map(|(partition, end)| {
            let start = end.min(*starts.get(&partition)?);
            Some((partition, Self { start, end }))
        });
        Ok(both.collect())
    }
}

async fn log_dirs(
    clients: &Clients,
    topology: &Topology,
    id: i32,
    address: &Address,
) -> Result<Vec<LogDir>> {
    let hosted = topology.partitions.iter().filter(|(_, state)| state.replicas.contains(&id));
    let hosted = hosted.map(|(partition, _)| partition).collect_set();
    let probe = clients.probe.with_timeout_min(CALL_TIMEOUT);
    let describing = async {
        collected(describe_log_dirs(&probe, address, &hosted).await).map_err(ApiError::unavailable)
    };
    let described = clients.while_responding(address, describing).await?;
    described.map_err(|code| Error::broker(code, None).into())
}

async fn led_offsets(
    clients: &Clients,
    topology: &Topology,
    id: i32,
    address: &Address,
) -> Result<Vec<(TopicPartition, Offsets)>> {
    let led = topology.partitions.iter().filter(|(_, state)| state.leader == Some(id));
    let led = indexes_by_topic(led.map(|(partition, _)| partition));
    Offsets::list(clients, address, &led).await
}

async fn list_offsets(
    probe: &Probe,
    address: &Address,
    topics: &[(&str, Vec<i32>)],
    timestamp: i64,
) -> Result<BTreeMap<TopicPartition, i64>> {
    let partition =
        |partition_index| ListOffsetsPartition { partition_index, timestamp, ..Default::default() };
    let topics = topics.iter().map(|(name, indexes)| ListOffsetsTopic {
        name: (*name).into(),
        partitions: indexes.iter().copied().map(partition).collect(),
    });
    let request =
        ListOffsetsRequest { replica_id: -1, topics: topics.collect(), ..Default::default() };
    let response = probe.send(address, &request).await?;
    let mut offsets = BTreeMap::new();
    for topic in response.decode()?.topics {
        for listed in topic.partitions {
            if listed.error_code == ErrorCode::NONE && listed.offset >= 0 {
                let partition = TopicPartition::new(&*topic.name, listed.partition_index);
                offsets.insert(partition, listed.offset);
            }
        }
    }
    Ok(offsets)
}
