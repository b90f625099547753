//! Connections of the producer and consumer tools that still use krafka.

use std::io;

use anyhow::Result;
use client::krafka::{Kafka, KrafkaError};
use client::{Cluster, ErrorKind, Properties, connection};
use tokio::time::Instant;

use super::{quorum_warning, retry_until};

/// Makes one attempt to connect.
pub(crate) async fn connect(bootstrap_servers: &str, properties: &Properties) -> Result<Kafka> {
    connection::check_servers(bootstrap_servers).await?;
    let connected = connection::connect(connection::builder(bootstrap_servers, properties)?).await;
    // A controller closes the connection on a request for metadata.
    if let Err(KrafkaError::Network(error)) = &connected
        && error.kind() == io::ErrorKind::ConnectionReset
        && let Err(error) = Cluster::connect_to(bootstrap_servers, properties).await
        && error.kind() == ErrorKind::UnsupportedVersion
    {
        return Err(error.into());
    }
    let kafka = connected?;
    quorum_warning::watch(bootstrap_servers, properties);
    Ok(kafka)
}

/// Retries while no node responds, until `deadline`.
pub(crate) async fn connect_until(
    bootstrap_servers: &str,
    properties: &Properties,
    deadline: Option<Instant>,
) -> Result<Kafka> {
    retry_until(bootstrap_servers, deadline, || connect(bootstrap_servers, properties)).await
}
