//! Transactions that have been open for long, and what their coordinators know of them (KIP-664).

use std::collections::BTreeSet;

use anyhow::{Context, Result};
use client::Error;
use client::probe::Probe;
use net::transport::Address;
use protocol::ErrorCode;
use protocol::generated::describe_producers_request::TopicRequest;
use protocol::generated::{
    DescribeProducersRequest, DescribeTransactionsRequest, ListTransactionsRequest,
};

use super::{Collected, Topology, by_topic, collected, join_all};
use crate::listed_offsets::Partition;

/// The transactions that may hang.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transactions {
    /// Open transactions without a write for longer than the transaction timeout.
    pub idle: Vec<OpenTransaction>,
    /// The producer ids and partitions of those that a coordinator will still complete. It takes
    /// the responses of all coordinators to know that.
    pub coordinated: Collected<BTreeSet<(i64, Partition)>>,
}

/// An open transaction in one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OpenTransaction {
    pub partition: Partition,
    pub producer_id: i64,
    pub start_offset: i64,
}

/// A transaction as its coordinator describes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CoordinatedTransaction {
    pub transactional_id: String,
    pub producer_id: i64,
    pub state: String,
    pub start_ms: i64,
    pub timeout_ms: i32,
    pub partitions: Vec<Partition>,
}

/// The open transactions without a write since `since_ms`, in the partitions that a broker leads.
///
/// # Errors
/// When the broker does not respond, or denies access to a topic.
pub async fn idle_at(
    probe: &Probe,
    topology: &Topology,
    (id, address): (i32, &Address),
    since_ms: i64,
) -> Result<Vec<OpenTransaction>> {
    let led = topology.partitions.iter().filter(|(_, state)| state.leader == Some(id));
    let topics = by_topic(led.map(|(partition, _)| partition)).into_iter();
    let topics = topics
        .map(|(name, partition_indexes)| TopicRequest { name: name.into(), partition_indexes });
    let request = DescribeProducersRequest { topics: topics.collect() };
    let response = probe.send(address, &request).await?;
    let mut idle = Vec::new();
    for topic in response.decode()?.topics {
        for partition in topic.partitions {
            // Other errors mean that the leader has just changed.
            if partition.error_code == ErrorCode::TOPIC_AUTHORIZATION_FAILED {
                Error::check(partition.error_code, None)?;
            }
            let producers = partition.active_producers.iter();
            let open = producers.filter(|producer| producer.current_txn_start_offset >= 0);
            idle.extend(open.filter(|producer| producer.last_timestamp < since_ms).map(
                |producer| OpenTransaction {
                    partition: (topic.name.to_string(), partition.partition_index),
                    producer_id: producer.producer_id,
                    start_offset: producer.current_txn_start_offset,
                },
            ));
        }
    }
    Ok(idle)
}

impl Transactions {
    /// Asks all coordinators about these transactions.
    pub(super) async fn of(probe: &Probe, topology: &Topology, idle: Vec<OpenTransaction>) -> Self {
        let producer_ids: BTreeSet<i64> = idle.iter().map(|open| open.producer_id).collect();
        let producer_ids = &producer_ids;
        let brokers = topology.unfenced().filter(|_| !idle.is_empty());
        let requests = brokers.map(|(id, address)| async move {
            let coordinated = coordinated_at(probe, address, producer_ids).await;
            coordinated.with_context(|| format!("list the transactions of broker {id}"))
        });
        let responses: Result<Vec<_>> = join_all(requests).await.into_iter().collect();
        let coordinated = collected(responses).map(|all| {
            let keys = all.into_iter().flatten().flat_map(|it| {
                it.partitions.into_iter().map(move |partition| (it.producer_id, partition))
            });
            keys.collect()
        });
        Self { idle, coordinated }
    }
}

/// The transactions of these producers that the broker at this address coordinates.
///
/// # Errors
/// When the broker does not respond, or rejects a request.
pub async fn coordinated_at(
    probe: &Probe,
    address: &Address,
    producer_ids: &BTreeSet<i64>,
) -> Result<Vec<CoordinatedTransaction>> {
    let producer_id_filters = producer_ids.iter().copied().collect();
    let request = ListTransactionsRequest { producer_id_filters, ..Default::default() };
    let listed = probe.send(address, &request).await?;
    let listed = listed.decode()?;
    Error::check(listed.error_code, None)?;
    let ids = listed.transaction_states.into_iter().map(|state| state.transactional_id);
    let request = DescribeTransactionsRequest { transactional_ids: ids.collect() };
    let described = probe.send(address, &request).await?;
    let mut coordinated = Vec::new();
    for state in described.decode()?.transaction_states {
        if state.error_code != ErrorCode::TRANSACTIONAL_ID_NOT_FOUND {
            Error::check(state.error_code, None)?;
        }
        let partitions = state.topics.iter().flat_map(|topic| {
            topic.partitions.iter().map(|index| (topic.topic.to_string(), *index))
        });
        coordinated.push(CoordinatedTransaction {
            transactional_id: state.transactional_id.to_string(),
            producer_id: state.producer_id,
            state: state.transaction_state.to_string(),
            start_ms: state.transaction_start_time_ms,
            timeout_ms: state.transaction_timeout_ms,
            partitions: partitions.collect(),
        });
    }
    Ok(coordinated)
}
