//! Creates the producers of the tools, and converts their failures to Kafka's exceptions.

use anyhow::Result;
use client::exception::Exception;
use client::producer::{self, Producer};
use client::{Cluster, ErrorKind, Properties, PropertyError};
use target::{Target, cluster};
use tokio::time::Instant;

/// Connects to the cluster, and waits for a broker for up to `max.block.ms`.
///
/// # Errors
/// Fails if a property is invalid or a broker rejects the connection. After the timeout, the error
/// is the [`Exception`] with which a record for `topic` would fail.
pub async fn connect(target: &Target, topic: &str) -> Result<Cluster> {
    let block_max = producer::block_max(&target.properties)?;
    let deadline = Some(Instant::now() + block_max);
    let connected = cluster::connect_until(target, deadline).await;
    connected.map_err(|error| {
        let timed_out = Exception::no_metadata(topic, block_max);
        if cluster::is_retriable(&error) { timed_out.into() } else { error }
    })
}

/// Creates a producer that logs its warnings.
///
/// # Errors
/// Fails if a property is invalid.
pub fn producer(cluster: &Cluster, properties: &Properties) -> Result<Producer> {
    let producer = Producer::new(cluster, properties)?;
    producer.on_warning(|warning| terminal::warn(format_args!("{warning}")));
    Ok(producer)
}

/// Creates a producer for a tool that does not use transactions.
///
/// # Errors
/// Fails if a property is invalid, or if `transactional.id` is set.
pub fn non_transactional(cluster: &Cluster, properties: &Properties) -> Result<Producer> {
    let name = "transactional.id";
    if properties.get(name).is_some() {
        let reason = "records would be written without transactions".to_owned();
        return Err(PropertyError::Unsupported { name, reason }.into());
    }
    producer(cluster, properties)
}

/// Returns the exception for a record that the producer could not queue. The record must not name a
/// partition.
pub(crate) fn rejection(error: &client::Error, cluster: &Cluster, topic: &str) -> Exception {
    let exception = Exception::from(error);
    // Once the topic's metadata is known, a timeout can only come from a full buffer.
    if error.kind() == ErrorKind::Timeout && cluster.metadata().topic(topic).is_some() {
        let class = "org.apache.kafka.clients.producer.BufferExhaustedException";
        return Exception { class, ..exception };
    }
    exception
}
