//! The producer as the tools create it, and its failures as Kafka's tools print them.

use anyhow::Result;
use client::exception::Exception;
use client::producer::{self, Producer};
use client::{Cluster, ErrorKind, Properties, PropertyError};
use target::{Target, cluster};
use tokio::time::Instant;

/// Waits for a broker for as long as a record may wait (`max.block.ms`).
///
/// # Errors
/// When a property is invalid or a broker rejects the connection. After the timeout, the error is
/// the [`Exception`] of a record for `topic`.
pub async fn connect(target: &Target, topic: &str) -> Result<Cluster> {
    let block_max = producer::block_max(&target.properties)?;
    let deadline = Some(Instant::now() + block_max);
    let connected = cluster::connect_until(target, deadline).await;
    connected.map_err(|error| {
        let timed_out = Exception::no_metadata(topic, block_max);
        if cluster::is_retriable(&error) { timed_out.into() } else { error }
    })
}

/// A producer that logs its warnings.
///
/// # Errors
/// When a property is invalid.
pub fn producer(cluster: &Cluster, properties: &Properties) -> Result<Producer> {
    let producer = Producer::new(cluster, properties)?;
    producer.on_warning(|warning| terminal::warn(format_args!("{warning}")));
    Ok(producer)
}

/// The same for a tool that begins no transactions.
///
/// # Errors
/// Also when there is a transactional id.
pub fn non_transactional(cluster: &Cluster, properties: &Properties) -> Result<Producer> {
    let name = "transactional.id";
    if properties.get(name).is_some() {
        let reason = "records would be written without transactions".to_owned();
        return Err(PropertyError::Unsupported { name, reason }.into());
    }
    producer(cluster, properties)
}

/// The exception for a record without a partition that the producer has not queued.
pub(crate) fn rejection(error: &client::Error, cluster: &Cluster, topic: &str) -> Exception {
    let exception = Exception::from(error);
    // Once its topic is known, a record waits only for the buffer.
    if error.kind() == ErrorKind::Timeout && cluster.metadata().topic(topic).is_some() {
        let class = "org.apache.kafka.clients.producer.BufferExhaustedException";
        return Exception { class, ..exception };
    }
    exception
}
