//! The state of a cluster as plain data, collected with standard Kafka requests.
//!
//! Invariants:
//! - Brokers are queried concurrently, so any number of silent brokers costs one timeout per step.
//! - The number of requests grows with the brokers, not with the topics or partitions.

pub mod broker_findings;
pub mod findings;
mod log_dirs;
mod single_replicas;
mod snapshot;
mod topology;
mod transactions;
mod transfers;

use anyhow::Result;
use client::TopicPartition;
use client::probe::join_all;

pub use config::reports::TierUsage;
pub use log_dirs::{LogDir, describe as describe_log_dirs};
pub use snapshot::{BrokerReport, Snapshot};
pub use topology::{Broker, PartitionState, Topology};
pub use transactions::{
    CoordinatedTransaction, OpenTransaction, Transactions, coordinated_at, idle_at, require_all_ids,
};
pub use transfers::{Destination, Transfer, measure_transfers};

/// The result of a request, with the reason of a failure as text.
pub type Collected<T> = Result<T, String>;

pub fn collected<T>(result: Result<T>) -> Collected<T> {
    result.map_err(|error| crate::failure::words_of(&error))
}

/// The indexes of partitions, grouped by topic as requests list them.
pub fn indexes_by_topic<'a>(
    partitions: impl IntoIterator<Item = &'a TopicPartition>,
) -> Vec<(&'a str, Vec<i32>)> {
    let indexes = partitions.into_iter().map(|each| (each.topic.as_str(), each.partition));
    protocol::topic::by_topic(indexes).into_iter().collect()
}
