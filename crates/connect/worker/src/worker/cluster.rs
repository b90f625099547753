//! The first contact with the Kafka cluster, and with the group of workers.

use std::time::Duration;

use client::admin::{ClusterDescription, remote_member};
use client::{Admin, Cluster};
use connect_api::{Error, Result};
use connect_tasks::{WorkerConfig, connect, kafka_error};
use net::transport::tcp::{TcpOptions, TcpTransport};
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::{info, warn};

use crate::rest::Startup;

const RETRY_BACKOFF: Duration = Duration::from_millis(500);

/// Waits for a broker, and publishes the cluster id. Until then it publishes and logs the reason.
/// Fails if the broker rejects the worker's credentials.
pub(super) async fn describe(
    config: &WorkerConfig,
    startup: &watch::Sender<Startup>,
) -> Result<ClusterDescription> {
    let cluster = connect(&config.client_properties("admin"))?;
    let (sender, mut failures) = watch::channel(String::new());
    let unreachable = sender.clone();
    cluster.on_unreachable(move |_, error| {
        if error.is_retriable() {
            unreachable.send_replace(error.to_string());
        }
    });
    let mut describing = std::pin::pin!(describe_with_retries(&cluster, &sender));
    let mut reported = Vec::new();
    let description = loop {
        tokio::select! {
            result = &mut describing => break result.map_err(kafka_error("connect to Kafka"))?,
            _ = failures.changed() => {}
        }
        let servers = config.unresolved().get("bootstrap.servers").unwrap_or_default();
        let problem = format!("Waiting for a broker at {servers}: {}", *failures.borrow());
        if !reported.contains(&problem) {
            warn!("{problem}; start a broker, or change bootstrap.servers");
            reported.push(problem.clone());
        }
        startup.send_modify(|startup| startup.problem = Some(problem));
    };
    info!("connected to the Kafka cluster {}", description.cluster_id);
    let cluster_id = Some(description.cluster_id.clone());
    startup.send_replace(Startup { cluster_id, ..Startup::default() });
    Ok(description)
}

/// Fails if the group, which the worker must have joined, has a member on another machine.
pub(super) async fn require_local_group(config: &WorkerConfig) -> Result<()> {
    let cluster = connect(&config.client_properties("admin"))?;
    let (transport, group) = (TcpTransport::new(TcpOptions::default()), config.string("group.id"));
    match remote_member(&cluster, &transport, group, true).await {
        Ok(Some(host)) => Err(Error::config(format!(
            "the group {group} has a worker at {host}, which cannot reach this worker on \
             127.0.0.1; set listeners to an address on the workers' network, and require a \
             password with klamm.rest.password.file"
        ))),
        Ok(None) => Ok(()),
        Err(error) => {
            warn!("describe the group {group}: {error}");
            Ok(())
        }
    }
}

async fn describe_with_retries(
    cluster: &Cluster,
    failures: &watch::Sender<String>,
) -> client::Result<ClusterDescription> {
    let admin = Admin::new(cluster)?;
    loop {
        match admin.describe_cluster().await {
            // A broker that is down still counts for the size of the cluster. Kafka before 4.0
            // cannot list it.
            Ok(live) => return admin.describe_cluster_with_fenced_brokers().await.or(Ok(live)),
            Err(error) if error.is_retriable() => failures.send_replace(error.to_string()),
            Err(error) => return Err(error),
        };
        sleep(RETRY_BACKOFF).await;
    }
}
