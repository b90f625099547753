//! Clients of a cluster as all tools use them: properties from files and arguments, the connection,
//! and messages of failures.
//!
//! Not the job of this module: the arguments of a single tool.

mod absent;
mod bootstrap;
mod new_topic;
mod quorum_warning;
pub mod stand_in;

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use client::admin::api_timeout;
use client::properties::librdkafka_hint;
use client::{Admin, Cluster, ErrorKind, Properties, TopicPartition};
use config::{parse_properties, resolve};
use inspection::administration::Administration;
use process::environment;
use protocol::Backoff;
use terminal::warn;
use terminal::words::quote;
use tokio::time::Instant;

use absent::AbsentNode;
pub use absent::LOCAL_CLUSTER;
pub use bootstrap::Bootstrap;
pub use new_topic::warn_if_topic_is_missing;
pub use quorum_warning::is_quorum_missing;

/// The client id of tools for which Kafka's admin client makes one up.
pub const ADMIN_CLIENT_ID: &str = "adminclient-1";

/// Creates a consumer with Kafka's defaults. It warns on standard error when it loses a position.
pub fn consumer(cluster: &Cluster, properties: &Properties) -> client::Result<client::Consumer> {
    terminal::logging::install_warnings(&["klamm_client::reader", "klamm_client::group::offsets"]);
    let defaults = [("auto.offset.reset", "latest"), ("isolation.level", "read_uncommitted")];
    client::Consumer::new(cluster, &properties.with_defaults(&defaults))
}

/// A share consumer whose failed acknowledgements are printed as warnings.
pub fn share_consumer(
    cluster: &Cluster,
    properties: &Properties,
    topic: &str,
) -> Result<client::ShareConsumer> {
    terminal::logging::install_warnings(&["klamm_client::share_consumer"]);
    let mut properties = properties.clone();
    properties.set("share.acknowledgement.mode", "explicit");
    let consumer = client::ShareConsumer::new(cluster, &properties, [topic])?;
    warn_of_unknown(&properties);
    Ok(consumer)
}

/// Reads the properties of a file, if one is named, and adds those given as `name=value`.
/// References to providers (`config.providers`) are resolved.
///
/// # Errors
/// When the file cannot be read, a pair is none, or a value cannot be found where it stands.
pub fn properties<'a>(
    path: Option<&str>,
    pairs: impl Iterator<Item = &'a str>,
) -> Result<Properties> {
    let mut values = match path {
        Some(path) => file(path)?,
        None => BTreeMap::new(),
    };
    for pair in pairs {
        let Some((name, value)) = pair.split_once('=') else {
            bail!("Invalid command line properties: {pair}");
        };
        values.insert(name.to_owned(), value.to_owned());
    }
    with_values_of_providers(values).map(Properties::from_iter)
}

/// Replaces references to providers by their values.
pub fn with_values_of_providers(
    mut values: BTreeMap<String, String>,
) -> Result<BTreeMap<String, String>> {
    resolve(&mut values, &environment::variables())?;
    // Clients have no such properties.
    values.retain(|name, _| !name.starts_with("config.providers"));
    Ok(values)
}

/// Reads a properties file, or the profile that [`stand_in::FILE`] stands for.
///
/// # Errors
/// When it cannot be read, or is none.
pub fn file(path: &str) -> Result<BTreeMap<String, String>> {
    if let Some(chosen) = stand_in::of(path) {
        return Ok(chosen.settings.clone());
    }
    let bytes = fs::read(path).with_context(|| format!("read {path}"))?;
    parse_properties(&bytes).with_context(|| format!("read {path}"))
}

/// The options that connect a suggested command to the same cluster as this command.
pub fn connection_options(servers: &str, command_config: Option<&str>) -> String {
    let servers = format!("--bootstrap-server {}", quote(servers));
    match command_config.map(|file| (file, stand_in::of(file))) {
        Some((_, Some(chosen))) => format!("--profile {}", chosen.profile),
        Some((file, None)) => format!("{servers} --command-config {}", quote(file)),
        None => servers,
    }
}

/// Makes one attempt to connect to brokers. While the tool runs, it warns if the cluster has no
/// active controller.
///
/// # Errors
/// When a property is invalid, no bootstrap server responds, or they are controllers.
pub async fn connect(bootstrap_servers: &str, properties: &Properties) -> Result<Cluster> {
    let cluster = Cluster::connect_to(bootstrap_servers, properties).await?;
    cluster.on_wrong_advertised_address(|warning| warn(format_args!("{warning}")));
    quorum_warning::watch(bootstrap_servers, properties);
    Ok(cluster)
}

/// Connects as Kafka's producer and consumer do: it warns and retries while no node responds, until
/// `deadline`.
///
/// # Errors
/// As [`connect`]; a retriable error only at the deadline.
pub async fn connect_until(
    bootstrap_servers: &str,
    properties: &Properties,
    deadline: Option<Instant>,
) -> Result<Cluster> {
    retry_until(bootstrap_servers, deadline, || connect(bootstrap_servers, properties)).await
}

/// The first of these partitions that the cluster does not have, if the cluster responds.
pub async fn first_unknown<'a>(
    cluster: &Cluster,
    mut partitions: impl Iterator<Item = &'a TopicPartition>,
) -> Option<&'a TopicPartition> {
    let metadata = cluster.refresh_all().await.ok()?;
    partitions.find(|wanted| {
        let mut known = metadata.topic(&wanted.topic).into_iter().flat_map(|it| &it.partitions);
        !known.any(|partition| partition.index == wanted.partition)
    })
}

/// The first request of an admin tool.
#[derive(Debug, Clone, Copy)]
pub struct FirstCall {
    /// The name of the request in Kafka's admin client.
    pub name: &'static str,
    /// The time to wait for a broker, if the tool has an option for it.
    pub timeout: Option<Duration>,
}

impl FirstCall {
    /// A request with the timeout of the properties.
    pub const fn new(name: &'static str) -> Self {
        Self { name, timeout: None }
    }
}

/// Connects as Kafka's admin client does: it warns and retries while no node responds, until the
/// timeout of the call. Warns of unknown properties, and of brokers without an active controller.
///
/// # Errors
/// When a property is invalid, the nodes have the other role, or none responds in time.
pub async fn admin(
    bootstrap: Bootstrap<'_>,
    properties: &Properties,
    first: FirstCall,
) -> Result<Admin> {
    let timeout = api_timeout(properties)?;
    let deadline = Some(Instant::now() + first.timeout.unwrap_or(timeout));
    let connected = match bootstrap {
        Bootstrap::Brokers(servers) => connect_until(servers, properties, deadline).await,
        Bootstrap::Controllers(list) => {
            let connect = || async { Ok(Cluster::connect_to_controllers(list, properties).await?) };
            retry_until(list, deadline, connect).await
        }
    };
    let cluster = connected.map_err(|error| {
        let message = format!("Timed out waiting for a node assignment. Call: {}", first.name);
        let timed_out = client::Error::new(ErrorKind::Timeout, message);
        if is_retriable(&error) { timed_out.into() } else { error }
    })?;
    let admin = Admin::new(&cluster)?;
    warn_of_unknown(properties);
    if !cluster.is_controllers() {
        quorum_warning::check_once(&cluster).await;
    }
    Ok(admin)
}

/// Like [`admin`], for calls that need the active controller.
///
/// # Errors
/// Also when the tool is connected to controllers and none of them is active.
pub async fn admin_with_controller(
    bootstrap: Bootstrap<'_>,
    properties: &Properties,
    first: FirstCall,
) -> Result<Admin> {
    let admin = admin(bootstrap, properties, first).await?;
    if admin.cluster().is_controllers() && admin.cluster().metadata().controller_id().is_none() {
        bail!(
            "find the active controller: there is none; a majority of the controllers may be down"
        );
    }
    Ok(admin)
}

/// Like [`admin_with_controller`], for tools that change many resources or query every broker.
pub async fn administration(
    bootstrap: Bootstrap<'_>,
    properties: &Properties,
    first: FirstCall,
) -> Result<Administration> {
    Ok(Administration::new(admin_with_controller(bootstrap, properties, first).await?, warn))
}

async fn retry_until<T, F: Future<Output = Result<T>>>(
    servers: &str,
    deadline: Option<Instant>,
    connect: impl Fn() -> F,
) -> Result<T> {
    let absent = AbsentNode::new(servers, deadline);
    let retrying = async {
        let mut failure_count = 0;
        loop {
            match absent.wait_for(connect()).await {
                Err(error) if is_retriable(&error) => absent.report(error.downcast_ref()),
                result => return result.map_err(with_tls_advice),
            }
            failure_count += 1;
            tokio::time::sleep(RECONNECT_BACKOFF.delay(failure_count)).await;
        }
    };
    let Some(deadline) = deadline else {
        return retrying.await;
    };
    tokio::time::timeout_at(deadline, retrying).await.unwrap_or_else(|_| {
        let message = format!("Timeout expired while connecting to {servers}");
        Err(client::Error::new(ErrorKind::Timeout, message).into())
    })
}

/// Names the option that a user of a secured cluster has most likely forgotten.
fn with_tls_advice(error: anyhow::Error) -> anyhow::Error {
    match error.downcast_ref().map(client::Error::kind) {
        Some(ErrorKind::Tls) => {
            let message = format!("{error} (TLS settings are in the file of --command-config)");
            client::Error::new(ErrorKind::Tls, message).into()
        }
        _ => error,
    }
}

/// The backoff of Kafka's clients between attempts to connect.
const RECONNECT_BACKOFF: Backoff = Backoff::from_millis(50, 1_000);

/// Whether a failure may be temporary: no node answers, or not yet.
pub fn is_retriable(error: &anyhow::Error) -> bool {
    error.downcast_ref().is_some_and(client::Error::is_retriable)
}

/// Warns of properties that nothing has read, so that they are unknown. Their values may be
/// passwords and are not printed.
pub fn warn_of_unknown(properties: &Properties) {
    for name in properties.unread() {
        warn(format_args!("unknown property {name}{}", librdkafka_hint(name).unwrap_or_default()));
    }
}
