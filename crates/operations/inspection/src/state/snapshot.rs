//! Everything that a health check collects.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result};
use client::TopicPartition;
use client::admin::Reassignment;
use client::exception::Exception;
use client::probe::Probe;
use net::transport::Address;
use protocol::ErrorCode;
use protocol::generated::{ListPartitionReassignmentsRequest, MetadataRequest};

use super::findings::Finding;
use super::{
    Collected, Destination, LogDir, OpenTransaction, TierUsage, Topology, Transactions, Transfer,
    broker_findings, collected, join_all, log_dirs, measure_transfers, transactions,
};
use crate::quorum::QuorumState;

/// The state of a cluster at about one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Snapshot {
    /// The address of the broker whose metadata this is.
    pub source: Address,
    pub topology: Topology,
    /// As the source sees it.
    pub quorum: QuorumState,
    /// For each unfenced broker, its report or the reason why it did not respond.
    pub reports: BTreeMap<i32, Collected<BrokerReport>>,
    /// `min.insync.replicas` of the topics that have a replica out of sync.
    pub min_isr: BTreeMap<String, usize>,
    pub reassignments: Collected<BTreeMap<TopicPartition, Reassignment>>,
    /// The progress of all reassignments together.
    pub transfer: Transfer,
    pub transactions: Transactions,
}

/// The responses of one broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BrokerReport {
    /// The problems that the broker reports about itself.
    pub findings: Collected<Vec<Finding>>,
    /// Whether it uses `confluent.schema.registry.url`.
    pub has_schema_registry: bool,
    /// None without tiered storage, and for Apache Kafka.
    pub tier_usage: Option<TierUsage>,
    /// The size in the object store of the partitions that it leads, by topic.
    pub remote_bytes: BTreeMap<String, u64>,
    pub log_dirs: Collected<Vec<LogDir>>,
    /// The reason why its open transactions are not all known.
    pub producers_error: Option<String>,
    pub quorum: QuorumState,
}

impl Snapshot {
    /// Collects the state. Transactions without a write since `idle_since_ms` may hang.
    ///
    /// # Errors
    /// When no broker responds.
    pub async fn collect(probe: &Probe, idle_since_ms: i64) -> Result<Self> {
        let source = probe.responding_broker().await.context("no broker responds")?;
        let snapshot = Self::collect_from(probe, source, idle_since_ms).await?;
        // A broker that is cut off from the controller has stale metadata, so try other brokers.
        let current = snapshot.topology.unfenced().find(|(id, _)| {
            matches!(snapshot.reports.get(id), Some(Ok(report)) if report.quorum.active().is_some())
        });
        match current {
            Some((_, address)) if snapshot.quorum.active().is_none() => {
                Self::collect_from(probe, address.clone(), idle_since_ms).await
            }
            _ => Ok(snapshot),
        }
    }

    async fn collect_from(probe: &Probe, source: Address, idle_since_ms: i64) -> Result<Self> {
        let topology = Topology::collect(probe, &source).await;
        let topology = topology.with_context(|| format!("read the metadata of {source}"))?;
        let min_isr = topology.min_isr_of_degraded_topics(probe, &source).await.unwrap_or_default();
        let brokers = topology.unfenced();
        let brokers = brokers.map(|broker| report(probe, &topology, broker, idle_since_ms));
        // A second request to the same address would share a connection, and its timeout.
        let source_id = topology.unfenced().find(|(_, it)| **it == source).map(|(id, _)| id);
        let of_source = async {
            match source_id {
                Some(_) => None,
                None => Some(QuorumState::describe(probe, &source).await),
            }
        };
        let (quorum, responses) = tokio::join!(of_source, join_all(brokers));
        let mut reports = BTreeMap::new();
        let mut idle = Vec::new();
        for ((id, _), response) in topology.unfenced().zip(responses) {
            let report = collected(response).map(|(report, open)| {
                idle.extend(open);
                report
            });
            reports.insert(id, report);
        }
        let reported = || Some(reports.get(&source_id?)?.as_ref().ok()?.quorum.clone());
        let unknown = || QuorumState::Unknown(format!("{source} has stopped responding"));
        let quorum = quorum.or_else(reported).unwrap_or_else(unknown);
        let reassignments = if quorum == QuorumState::Missing {
            Err("there is no active controller".to_owned())
        } else {
            collected(reassignments(probe, &topology, &source).await)
        };
        let is_responding = |id: i32| reports.get(&id).is_some_and(Result::is_ok);
        let mut destinations = reassignments.as_ref().map(Destination::all_of).unwrap_or_default();
        destinations.retain(|Destination { partition, broker, .. }| {
            let leader = topology.partitions.get(partition).and_then(|state| state.leader);
            is_responding(*broker) && leader.is_some_and(is_responding)
        });
        let transfer =
            Transfer::sum(measure_transfers(probe, &topology, destinations).await.values());
        let transactions = Transactions::of(probe, &topology, idle).await;
        Ok(Self {
            source,
            topology,
            quorum,
            reports,
            min_isr,
            reassignments,
            transfer,
            transactions,
        })
    }

    /// The sum over the brokers that report their usage of tiered storage; none if no broker does.
    pub fn tier_usage(&self) -> Option<TierUsage> {
        let reports = self.reports.values().flatten();
        reports.filter_map(|report| report.tier_usage).reduce(TierUsage::plus)
    }

    /// Returns the size of a topic in the object store, or `None` if no broker reports one.
    pub fn remote_bytes(&self, topic: &str) -> Option<u64> {
        let reports = self.reports.values().flatten();
        let sizes = reports.filter_map(|report| report.remote_bytes.get(topic).copied());
        sizes.reduce(u64::saturating_add)
    }
}

async fn report(
    probe: &Probe,
    topology: &Topology,
    broker: (i32, &Address),
    idle_since_ms: i64,
) -> Result<(BrokerReport, Vec<OpenTransaction>)> {
    let (_, address) = broker;
    let local = async {
        let log_dirs = log_dirs::describe(probe, address, &BTreeSet::new()).await?;
        let idle = transactions::idle_at(probe, topology, broker, idle_since_ms).await;
        let described = collected(broker_findings::describe(probe, broker).await);
        anyhow::Ok((log_dirs, idle, described))
    };
    let (local, quorum) = tokio::join!(local, QuorumState::describe(probe, address));
    let (log_dirs, (idle, producers_error), described) = local?;
    let report = BrokerReport {
        has_schema_registry: described.as_ref().is_ok_and(|it| it.has_schema_registry),
        tier_usage: described.as_ref().ok().and_then(|it| it.tier_usage),
        remote_bytes: described.as_ref().map(|it| it.remote_bytes.clone()).unwrap_or_default(),
        findings: described.map(|it| it.findings),
        log_dirs: log_dirs.map_err(|code| Exception::of_code(code.0, None).message),
        producers_error,
        quorum,
    };
    Ok((report, idle))
}

async fn reassignments(
    probe: &Probe,
    topology: &Topology,
    address: &Address,
) -> Result<BTreeMap<TopicPartition, Reassignment>> {
    let request = ListPartitionReassignmentsRequest::default();
    let mut response = probe.send(address, &request).await?;
    // A broker in ZooKeeper mode does not forward the request.
    if response.decode()?.error_code == ErrorCode::NOT_CONTROLLER {
        let no_topics = MetadataRequest { topics: Some(Vec::new()), ..Default::default() };
        let id = probe.send(address, &no_topics).await?.decode()?.controller_id;
        let controller = topology.brokers.get(&id).context("there is no active controller")?;
        response = probe.send(&controller.address, &request).await?;
    }
    Ok(Reassignment::all_of(response.decode()?)?)
}
