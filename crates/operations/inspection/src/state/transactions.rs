//! Transactions that have been open for long, and what their coordinators know of them (KIP-664).
//!
//! A leader reports the timestamp of a producer's last record, so a healthy transaction that writes
//! old timestamps looks idle too. Aborting it would break its atomicity.

use std::borrow::Cow;
use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use client::probe::Probe;
use client::{Error, TopicPartition};
use net::transport::Address;
use protocol::generated::describe_producers_request::TopicRequest;
use protocol::generated::{
    DescribeAclsRequest, DescribeProducersRequest, DescribeTransactionsRequest,
    ListTransactionsRequest,
};
use protocol::{Collect, ErrorCode};
use security::acl::{ANY_CODE, ResourceType};

use super::{Collected, Topology, collected, indexes_by_topic, join_all};

/// A transactional id that only the ACLs for all ids match.
const ANY_ID: &str = "*";

/// The transactions that may hang.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transactions {
    /// Open transactions without a write for longer than the transaction timeout.
    pub idle: Vec<OpenTransaction>,
    /// The producer ids and partitions of those that a coordinator will still complete. It takes
    /// the responses of all coordinators to know that.
    pub coordinated: Collected<BTreeSet<(i64, TopicPartition)>>,
}

/// An open transaction in one partition.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct OpenTransaction {
    pub partition: TopicPartition,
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
    pub partitions: Vec<TopicPartition>,
}

/// The open transactions without a write since `since_ms`, in the partitions that a broker leads.
/// The list may be incomplete, and then comes with the reason.
pub async fn idle_at(
    probe: &Probe,
    topology: &Topology,
    broker: (i32, &Address),
    since_ms: i64,
) -> (Vec<OpenTransaction>, Option<String>) {
    let described = collected(describe_producers(probe, topology, broker, since_ms).await);
    described.unwrap_or_else(|reason| (Vec::new(), Some(reason)))
}

async fn describe_producers(
    probe: &Probe,
    topology: &Topology,
    (id, address): (i32, &Address),
    since_ms: i64,
) -> Result<(Vec<OpenTransaction>, Option<String>)> {
    let led = topology.partitions.iter().filter(|(_, state)| state.leader == Some(id));
    let topics = indexes_by_topic(led.map(|(partition, _)| partition)).into_iter();
    let topics = topics
        .map(|(name, partition_indexes)| TopicRequest { name: name.into(), partition_indexes });
    let request = DescribeProducersRequest { topics: topics.collect() };
    let response = probe.send(address, &request).await?;
    let (mut idle, mut denied) = (Vec::new(), None);
    for topic in response.decode()?.topics {
        for partition in topic.partitions {
            // Other errors mean that the leader has just changed.
            if partition.error_code == ErrorCode::TOPIC_AUTHORIZATION_FAILED {
                denied.get_or_insert_with(|| format!("no Read permission on topic {}", topic.name));
            }
            let producers = partition.active_producers.iter();
            let open = producers.filter(|producer| producer.current_txn_start_offset >= 0);
            idle.extend(open.filter(|producer| producer.last_timestamp < since_ms).map(
                |producer| OpenTransaction {
                    partition: TopicPartition::new(&*topic.name, partition.partition_index),
                    producer_id: producer.producer_id,
                    start_offset: producer.current_txn_start_offset,
                },
            ));
        }
    }
    Ok((idle, denied))
}

impl Transactions {
    /// Asks all coordinators about these transactions.
    pub(super) async fn of(
        probe: &Probe,
        topology: &Topology,
        mut idle: Vec<OpenTransaction>,
    ) -> Self {
        let coordinated = collected(coordinated(probe, topology, &idle).await);
        if let Ok(known) = &coordinated
            && idle.iter().any(|open| !known.contains(&(open.producer_id, open.partition.clone())))
        {
            // The transaction may have ended between the responses of leader and coordinator.
            let requests = topology.unfenced().map(|it| idle_at(probe, topology, it, i64::MAX));
            let responses = join_all(Vec::from_iter(requests)).await;
            let still_open = responses.into_iter().flat_map(|(open, _)| open).collect_set();
            idle.retain(|open| still_open.contains(open));
        }
        Self { idle, coordinated }
    }
}

async fn coordinated(
    probe: &Probe,
    topology: &Topology,
    idle: &[OpenTransaction],
) -> Result<BTreeSet<(i64, TopicPartition)>> {
    let producer_ids: &BTreeSet<i64> = &idle.iter().map(|open| open.producer_id).collect_set();
    let brokers = topology.unfenced().filter(|_| !idle.is_empty());
    let requests = brokers.map(|(id, address)| async move {
        let coordinated = coordinated_at(probe, address, producer_ids).await;
        coordinated.with_context(|| format!("list the transactions of broker {id}"))
    });
    let (mut keys, mut unlisted) = (BTreeSet::new(), producer_ids.clone());
    for response in join_all(requests).await {
        for CoordinatedTransaction { producer_id, partitions, .. } in response? {
            unlisted.remove(&producer_id);
            keys.extend(partitions.into_iter().map(|partition| (producer_id, partition)));
        }
    }
    let broker = topology.unfenced().next().filter(|_| !unlisted.is_empty());
    if let Some((_, address)) = broker {
        require_all_ids(probe, address).await?;
    }
    Ok(keys)
}

/// ListTransactions omits the ids that the client may not describe, without an error.
///
/// # Errors
/// When the ACLs may hide an id from the client.
pub async fn require_all_ids(probe: &Probe, address: &Address) -> Result<()> {
    require_ids(probe, address, vec![ANY_ID.into()]).await?;
    // An ACL for one id or prefix can override the permission for all ids.
    let request = DescribeAclsRequest {
        resource_type_filter: ResourceType::TransactionalId.code(),
        resource_name_filter: None,
        pattern_type_filter: ANY_CODE,
        principal_filter: None,
        host_filter: None,
        operation: ANY_CODE,
        permission_type: ANY_CODE,
    };
    let response = probe.send(address, &request).await?;
    let acls = response.decode()?;
    if acls.error_code == ErrorCode::SECURITY_DISABLED {
        return Ok(());
    }
    Error::check(acls.error_code, None).context("list the ACLs of transactional ids")?;
    let names = acls.resources.into_iter().map(|resource| resource.resource_name).collect();
    require_ids(probe, address, names).await
}

async fn require_ids(probe: &Probe, address: &Address, ids: Vec<Cow<'_, str>>) -> Result<()> {
    let request = DescribeTransactionsRequest { transactional_ids: ids };
    for state in probe.send(address, &request).await?.decode()?.transaction_states {
        ensure!(
            state.error_code != ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
            "this needs Describe permission on all transactional ids"
        );
    }
    Ok(())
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
            topic.partitions.iter().map(|index| TopicPartition::new(&*topic.topic, *index))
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
