//! Connects a command to the cluster of its [`Target`], and reads the properties files of clients.

mod absent;
mod new_topic;
mod quorum_warning;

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
use tokio::time::Instant;

use crate::Target;

use absent::AbsentNode;
pub use absent::LOCAL_CLUSTER;
pub use new_topic::warn_if_topic_is_missing;
pub use quorum_warning::is_quorum_missing;

/// The client id of the tools for which Kafka's admin client generates an id.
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
/// Fails if the file cannot be read, a pair has no `=`, or a provider cannot supply a value.
pub fn properties<'a>(
    path: Option<&str>,
    pairs: impl Iterator<Item = &'a str>,
) -> Result<Properties> {
    let mut values = path.map(file).transpose()?.unwrap_or_default();
    values.extend(settings_of(pairs)?);
    with_values_of_providers(values).map(Properties::from_iter)
}

/// Reads arguments of the form `name=value`.
pub(crate) fn settings_of<'a>(
    pairs: impl IntoIterator<Item = &'a str>,
) -> Result<BTreeMap<String, String>> {
    let settings = pairs.into_iter().map(|pair| match pair.split_once('=') {
        Some((name, value)) => Ok((name.to_owned(), value.to_owned())),
        None => bail!("Invalid command line properties: {pair}"),
    });
    settings.collect()
}

/// Replaces references to providers by their values.
pub fn with_values_of_providers(
    mut values: BTreeMap<String, String>,
) -> Result<BTreeMap<String, String>> {
    resolve(&mut values, &environment::variables())?;
    // A client would report the providers' own properties as unknown.
    values.retain(|name, _| !name.starts_with("config.providers"));
    Ok(values)
}

/// Reads a properties file.
///
/// # Errors
/// Fails if the file cannot be read or parsed.
pub fn file(path: &str) -> Result<BTreeMap<String, String>> {
    let bytes = fs::read(path).with_context(|| format!("read {path}"))?;
    parse_properties(&bytes).with_context(|| format!("read {path}"))
}

/// Makes one attempt to connect to brokers. While the tool runs, it warns if the cluster has no
/// active controller.
///
/// # Errors
/// Fails if a property is invalid, no bootstrap server responds, the servers are controllers, or
/// the cluster is not the profile's cluster.
pub async fn connect(target: &Target) -> Result<Cluster> {
    let cluster = target.connect_quietly().await?;
    cluster.on_wrong_advertised_address(|warning| warn(format_args!("{warning}")));
    quorum_warning::watch(target.servers(), &target.properties);
    Ok(cluster)
}

/// Connects as Kafka's producer and consumer do: it warns and retries while no node responds, until
/// `deadline`.
///
/// # Errors
/// Fails as [`connect`] does, but returns a retriable error only at the deadline.
pub async fn connect_until(target: &Target, deadline: Option<Instant>) -> Result<Cluster> {
    retry_until(target.servers(), deadline, || connect(target)).await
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
/// Fails if a property is invalid, the nodes have the other role, or no node responds in time.
pub async fn admin(target: &Target, first: FirstCall) -> Result<Admin> {
    let (servers, properties) = (target.servers(), &target.properties);
    let timeout = api_timeout(properties)?;
    let deadline = Some(Instant::now() + first.timeout.unwrap_or(timeout));
    let connected = if target.names_controllers() {
        let connect = || async { Ok(Cluster::connect_to_controllers(servers, properties).await?) };
        retry_until(servers, deadline, connect).await
    } else {
        connect_until(target, deadline).await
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
/// Also fails if the tool is connected to controllers and none of them is active.
pub async fn admin_with_controller(target: &Target, first: FirstCall) -> Result<Admin> {
    let admin = admin(target, first).await?;
    if admin.cluster().is_controllers() && admin.cluster().metadata().controller_id().is_none() {
        bail!(
            "find the active controller: there is none; a majority of the controllers may be down"
        );
    }
    Ok(admin)
}

/// Like [`admin_with_controller`], for tools that change many resources or query every broker.
pub async fn administration(target: &Target, first: FirstCall) -> Result<Administration> {
    Ok(Administration::new(admin_with_controller(target, first).await?, warn))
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

/// Whether a failure may be temporary, for example because no node responds yet.
pub fn is_retriable(error: &anyhow::Error) -> bool {
    error.downcast_ref().is_some_and(client::Error::is_retriable)
}

/// Warns about the properties that no client has read, which are therefore unknown. The values are
/// not printed, because they may be passwords.
pub fn warn_of_unknown(properties: &Properties) {
    for name in properties.unread() {
        warn(format_args!("unknown property {name}{}", librdkafka_hint(name).unwrap_or_default()));
    }
}
