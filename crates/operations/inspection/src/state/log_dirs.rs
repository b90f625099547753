//! The log directories of a broker, with the sizes of chosen replicas.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use client::TopicPartition;
use client::probe::Probe;
use net::transport::Address;
use protocol::ErrorCode;
use protocol::generated::DescribeLogDirsRequest;
use protocol::generated::describe_log_dirs_request::DescribableLogDirTopic;

use super::indexes_by_topic;

/// A log directory.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LogDir {
    pub path: String,
    pub is_offline: bool,
    /// Whether it gets no new replicas; false before Kafka 4.3.
    pub is_cordoned: bool,
    /// The size of its file system; none before Kafka 3.3, or while it is offline.
    pub total_bytes: Option<u64>,
    pub usable_bytes: Option<u64>,
    /// The sizes of the requested replicas.
    pub sizes: BTreeMap<TopicPartition, u64>,
    /// The sizes of the requested replicas that are being copied here from another directory.
    pub future_sizes: BTreeMap<TopicPartition, u64>,
}

/// Asks the broker at this address. The inner error is its refusal, such as a missing permission.
///
/// # Errors
/// When it does not respond.
pub async fn describe(
    probe: &Probe,
    address: &Address,
    partitions: &BTreeSet<&TopicPartition>,
) -> Result<Result<Vec<LogDir>, ErrorCode>> {
    let topics = indexes_by_topic(partitions.iter().copied()).into_iter();
    let topics = topics
        .map(|(topic, partitions)| DescribableLogDirTopic { topic: topic.into(), partitions });
    let request = DescribeLogDirsRequest { topics: Some(topics.collect()) };
    let response = probe.send(address, &request).await?;
    let response = response.decode()?;
    if response.error_code != ErrorCode::NONE {
        return Ok(Err(response.error_code));
    }
    let directories = response.results.iter().map(|result| {
        let mut directory = LogDir {
            path: result.log_dir.to_string(),
            is_offline: result.error_code != ErrorCode::NONE,
            is_cordoned: result.is_cordoned,
            total_bytes: result.total_bytes.try_into().ok(),
            usable_bytes: result.usable_bytes.try_into().ok(),
            ..LogDir::default()
        };
        for topic in &result.topics {
            for replica in &topic.partitions {
                let sizes = if replica.is_future_key {
                    &mut directory.future_sizes
                } else {
                    &mut directory.sizes
                };
                let partition = TopicPartition::new(&*topic.name, replica.partition_index);
                sizes.insert(partition, replica.partition_size.try_into().unwrap_or(0));
            }
        }
        directory
    });
    Ok(Ok(directories.collect()))
}
