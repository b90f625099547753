//! The schema registry of a test cluster. It is recognised by its working directory.

use std::ffi::OsString;
use std::fs::File;
use std::io::Write as _;

use anyhow::{Context, Result, anyhow};
use terminal::arguments::{OptionSpec, Values};

use super::directory::ClusterDirectory;
use crate::process::background::{Launch, Started};
use crate::process::{REGISTRY_PROCESS_NAME, running};
use crate::server::credentials::User;

pub(super) const REGISTRY: OptionSpec =
    OptionSpec::flag("schema-registry", "Also start a schema registry, and print its address.");
pub(super) const REGISTRY_PORT: OptionSpec = OptionSpec::optional(
    "schema-registry-port",
    "PORT",
    "Like --schema-registry, on this port of 127.0.0.1 instead of 8081.",
);
const LOCAL_URL: &str = "http://127.0.0.1:";

/// The port of the registry, if the options ask for one.
pub(super) fn requested_port(values: &Values) -> Result<Option<u16>> {
    let port = values.number(REGISTRY_PORT.long).map_err(anyhow::Error::msg)?;
    let port = port.or_else(|| values.has(REGISTRY.long).then_some(8081));
    if port.is_some() && cfg!(not(feature = "schemas")) {
        return Err(tools::omitted::error("a schema registry", "schemas"));
    }
    Ok(port)
}

/// Writes the registry's URL into the files of the brokers, unless they name another host.
pub(super) fn configure_brokers(cluster: &ClusterDirectory, port: u16) -> Result<()> {
    let url = format!("{LOCAL_URL}{port}");
    for node in cluster.brokers() {
        let settings = node.config()?.settings().schema_registry();
        let current = settings.get("schema.registry.url");
        if current.is_none_or(|it| it.starts_with(LOCAL_URL) && *it != url) {
            let file = File::options().append(true).open(node.config_file());
            file.and_then(|mut file| writeln!(file, "\nconfluent.schema.registry.url={url}"))
                .with_context(|| format!("configure {node}"))?;
        }
    }
    Ok(())
}

/// Starts the registry, or restarts it with the current brokers. Returns its URL.
pub(super) fn start(cluster: &ClusterDirectory, servers: &str, port: u16) -> Result<String> {
    stop(cluster)?;
    let port = port.to_string();
    let words =
        ["klamm", "schema-registry", "start", "--bootstrap-server", servers, "--port", &port];
    let overrides = login(cluster)?.into_iter().flat_map(|it| ["--override".into(), it.into()]);
    let launch = Launch {
        kind: "registry",
        program: std::env::current_exe().context("find program")?,
        arguments: words.into_iter().map(OsString::from).chain(overrides).collect(),
        variables: None,
        directory: cluster.path.clone(),
        log_file: cluster.path.join("schema-registry.out"),
    };
    let Started { outcome, complaint, .. } = launch.begin()?.finish()?;
    // The report of its start ends with the URL.
    outcome
        .map(|report| report.split_whitespace().next_back().unwrap_or_default().to_owned())
        .map_err(|status| {
            let reason = String::from_utf8_lossy(&complaint);
            anyhow!("the schema registry has not started ({status}): {}", reason.trim_end())
        })
}

/// Returns whether there was a registry.
pub(super) fn stop(cluster: &ClusterDirectory) -> Result<bool> {
    running::stop_in_directory(REGISTRY_PROCESS_NAME, &cluster.path).context("stop registry")
}

/// The properties of a secured cluster. They refer to the admin's client file, so that no password
/// is in the command line.
fn login(cluster: &ClusterDirectory) -> Result<Vec<String>> {
    if !cluster.is_secure() {
        return Ok(Vec::new());
    }
    let name = User::admin().client_file("".as_ref());
    let keys = tools::cluster::file(&cluster.path.join(&name).to_string_lossy())?.into_keys();
    let provider = [
        "config.providers=file",
        "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider",
    ];
    let references = keys.map(|key| format!("kafkastore.{key}=${{file:{}:{key}}}", name.display()));
    Ok(provider.into_iter().map(str::to_owned).chain(references).collect())
}
