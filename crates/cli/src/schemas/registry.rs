//! Runs a schema registry for `klamm schema-registry start` and `schema-registry-start`.

use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context, Result};
use client::Cluster;
use daemon::log_levels;
use net::transport::tcp::{TcpOptions, TcpTransport};
use process::control::OVERRIDE;
use process::{Control, Launch, Presence, REGISTRY_PROCESS_NAME, Starter, environment};
use schema_registry::{Defaults, Environment, RegistryConfig, RegistryServer};
use sd_notify::NotifyState;
use security::ConfigMap;
use security::java_options::JavaOptions;
use target::profiles::is_connection_key;
use target::{Target, local};
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::Output;
use terminal::signals::StopSignal;

#[cfg(feature = "zookeeper")]
use super::zookeeper::brokers_in_zookeeper;

pub(super) const SERVERS_KEY: &str = "kafkastore.bootstrap.servers";
const ZOOKEEPER_KEY: &str = "kafkastore.connection.url";
/// The variables that Confluent's script passes to the JVM, and Kafka's.
const JAVA_VARIABLES: [&str; 2] = ["KAFKA_OPTS", "SCHEMA_REGISTRY_OPTS"];

const DAEMON: OptionSpec = OptionSpec::flag(
    "daemon",
    "Run in the background, and wait until the registry has started. The log is in $LOG_DIR, or \
     else in ./logs.",
);
const BOOTSTRAP_SERVER: OptionSpec = OptionSpec::optional(
    "bootstrap-server",
    "HOST:PORT,...",
    "The brokers that store the schemas. Default: those that you run on this machine, or else \
     127.0.0.1:9092.",
);
const CLIENT_FILE: OptionSpec = OptionSpec::optional(
    "command-config",
    "FILE",
    "A client's properties file, with which the registry logs in to the brokers.",
);
const PORT: OptionSpec =
    OptionSpec::optional("port", "PORT", "The port of the REST API on 127.0.0.1. Default: 8081.");

pub(crate) const START: Control = Control {
    about: "Starts a schema registry. Unless FILE or an option says otherwise, it listens on \
            127.0.0.1:8081, and stores its schemas on the local brokers.",
    options: &[BOOTSTRAP_SERVER, CLIENT_FILE, PORT, OVERRIDE, DAEMON, OptionSpec::HELP],
    operand: "[FILE]",
};

pub(crate) const START_WITH_FILE: Control = Control {
    about: "Starts a schema registry with the properties in FILE and with Confluent's defaults.",
    options: &[OVERRIDE, DAEMON, OptionSpec::HELP],
    operand: "FILE",
};

pub(crate) fn start(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(&START, Defaults::Local, call, out)
}

pub(crate) fn start_with_file(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(&START_WITH_FILE, Defaults::Confluent, call, out)
}

/// Runs a registry with Confluent's defaults.
pub(crate) fn run_with_properties(
    properties: ConfigMap,
    variables: &[(String, String)],
    out: &mut dyn Output,
) -> Result<ExitCode> {
    run_until_stopped(properties, Defaults::Confluent, None, variables, out)
}

fn run(
    control: &Control,
    defaults: Defaults,
    call: &Call,
    out: &mut dyn Output,
) -> Result<ExitCode> {
    let Some((values, file)) = control.read_with_operand(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let variables = environment::variables();
    let starter = Starter::recognize(&variables)?;
    if values.has(DAEMON.long) && starter.is_none() {
        let arguments = std::env::args_os().collect();
        return Launch::of_arguments("registry", arguments, "schema-registry.log")?.run(out);
    }
    let from_file = file.as_deref().map(target::cluster::file).transpose()?;
    let mut properties = ConfigMap::from_iter(from_file.unwrap_or_default());
    let target = Target::of_options(&values)?;
    let overrides = values.all(OVERRIDE.long).filter_map(|text| text.split_once('='));
    let of_brokers =
        overrides.filter_map(|(key, value)| Some((key.trim().strip_prefix("kafkastore.")?, value)));
    target.check_settings("--override", of_brokers)?;
    target.check_cluster()?;
    let login = &target.properties;
    for key in login.names().into_iter().filter(|key| is_connection_key(key)) {
        properties.set(format!("kafkastore.{key}"), login.get(key).unwrap_or_default());
    }
    if !target.servers().is_empty() {
        properties.set(SERVERS_KEY, target.servers());
    }
    if let Some(port) = values.number::<u16>(PORT.long).map_err(anyhow::Error::msg)? {
        properties.set("listeners", format!("http://127.0.0.1:{port}"));
    }
    for text in values.all(OVERRIDE.long) {
        let (key, value) = text.split_once('=').context("--override takes PROPERTY=VALUE")?;
        properties.set(key.trim(), value);
    }
    if defaults == Defaults::Local && !properties.contains_key(SERVERS_KEY) {
        properties.extend(local::servers()?.map(|servers| (SERVERS_KEY.to_owned(), servers)));
    }
    run_until_stopped(properties, defaults, starter, &variables, out)
}

fn run_until_stopped(
    mut properties: ConfigMap,
    defaults: Defaults,
    starter: Option<Starter>,
    variables: &[(String, String)],
    out: &mut dyn Output,
) -> Result<ExitCode> {
    log_levels::install(variables, out.objects().is_some())?;
    let mut presence = Presence::begin(REGISTRY_PROCESS_NAME, None, variables);
    providers::resolve(&mut properties, variables)?;
    properties.retain(|key, _| !providers::is_of_provider(key));
    find_brokers(&mut properties)?;
    let config = RegistryConfig::new(properties, defaults).context("start registry")?;
    for key in config.unknown_keys() {
        tracing::warn!("the configuration {key} has no effect");
    }
    let lookup = |name: &str| environment::variable(variables, name).map(str::to_owned);
    let java_options = JavaOptions::of_variables(&JAVA_VARIABLES, lookup);
    let runtime = tokio::runtime::Runtime::new().context("start runtime")?;
    let stopped = runtime.block_on(serve(&config, java_options, starter, &mut presence));
    // A comparison of schemas may still be running.
    runtime.shutdown_background();
    Ok(stopped.context("start registry")?.exit_code().into())
}

async fn serve(
    config: &RegistryConfig,
    java_options: JavaOptions,
    starter: Option<Starter>,
    presence: &mut Presence,
) -> Result<StopSignal> {
    let mut signals = process::catch_signals(starter.as_ref())?;
    let properties = config.client_properties();
    let servers = properties.get("bootstrap.servers").unwrap_or_default();
    let cluster = Cluster::builder(servers).properties(properties).build()?;
    cluster.on_unreachable(|address, error| tracing::warn!("connect to {address}: {error}"));
    cluster.on_wrong_advertised_address(|warning| terminal::warn(format_args!("{warning}")));
    let transport = Arc::new(TcpTransport::new(TcpOptions::default()));
    let environment = Environment { transport, cluster, java_options, uses_threads: true };
    let server = match signals.unless_caught(RegistryServer::start(config, environment)).await {
        Ok(started) => started?,
        Err(signal) => return Ok(signal),
    };
    let ready = format!("the schema registry is listening at {}", server.url());
    // Scripts wait for this message, which Confluent's registry prints.
    tracing::info!("Server started, listening for requests... {ready}");
    presence.publish_ready(local::service_statement(server.url(), servers));
    process::notify_systemd(&[NotifyState::Ready, NotifyState::Status(&ready)]);
    starter.map(|starter| starter.release(&ready)).transpose()?;
    let Err(signal) =
        signals.unless_caught(std::future::pending::<std::convert::Infallible>()).await;
    tracing::info!("stopping on {}", signal.name());
    presence.publish_stopping();
    server.stop().await;
    Ok(signal)
}

/// Sets the brokers of an old configuration, which names only ZooKeeper.
fn find_brokers(properties: &mut ConfigMap) -> Result<()> {
    let get = |key| properties.get(key).map(str::trim).filter(|value| !value.is_empty());
    let (None, Some(url)) = (get(SERVERS_KEY), get(ZOOKEEPER_KEY)) else {
        return Ok(());
    };
    let protocol = get("kafkastore.security.protocol").unwrap_or("PLAINTEXT");
    let servers = brokers_in_zookeeper(url, protocol)?;
    properties.set(SERVERS_KEY, servers);
    Ok(())
}

#[cfg(not(feature = "zookeeper"))]
fn brokers_in_zookeeper(_url: &str, _protocol: &str) -> Result<String> {
    Err(process::omitted::error(&format!("{ZOOKEEPER_KEY} without {SERVERS_KEY}"), "zookeeper"))
}
