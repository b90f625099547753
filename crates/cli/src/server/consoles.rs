//! The web consoles that `server start --console` and `cluster start --console` run as children.
//!
//! Invariants:
//! - A node's console ends with the node, even if that is killed, and never stops the node.
//! - A test cluster's console outlives any of its nodes, so it can show their failures.

use std::env;
use std::ffi::OsString;
use std::io::Read;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, anyhow};
use broker::node::Node;
use config::BrokerConfig;
use security::SecurityProtocol;
use terminal::arguments::{OptionSpec, Values};

use crate::process::background::{Launch, STARTER, Started};
use crate::process::presence::{CONSOLE_PROCESS_NAME, advertised_listeners};
use crate::process::{console_url, running};

pub(super) const CONSOLE: OptionSpec =
    OptionSpec::flag("console", "Also start the web console, and print its address.");
pub(super) const CONSOLE_PORT: OptionSpec = OptionSpec::optional(
    "console-port",
    "PORT",
    "Like --console, on this port of 127.0.0.1 instead of 9080.",
);

/// Names the `--command-config` of a node's console.
const CONFIG_VARIABLE: &str = "KLAMM_CONSOLE_CONFIG";

/// The console of a node. It stops when this is dropped.
pub(super) struct NodeConsole {
    child: Child,
    pub url: String,
}

/// The port of the console, if the options ask for one.
pub(super) fn requested_port(values: &Values) -> Result<Option<u16>> {
    is_requested(values).then(|| console_url::port(values, CONSOLE_PORT.long)).transpose()
}

/// Refuses options that ask for a console if this build has none.
pub(super) fn check_is_built(values: &Values) -> Result<()> {
    if is_requested(values) && cfg!(not(feature = "console")) {
        return Err(tools::omitted::error("the console", "console"));
    }
    Ok(())
}

fn is_requested(values: &Values) -> bool {
    values.has(CONSOLE.long) || values.has(CONSOLE_PORT.long)
}

/// Starts the console of the test cluster in `directory`, and returns its URL. A console that is
/// running is replaced, because its token is stored nowhere.
pub(super) fn start_for_cluster(
    directory: &Path,
    servers: &str,
    command_config: Option<&Path>,
    registry_url: Option<&str>,
    port: u16,
) -> Result<String> {
    stop_for_cluster(directory)?;
    let mut words = vec![OsString::from("klamm")];
    words.extend(arguments(servers, port));
    words.extend(command_config.into_iter().flat_map(|it| ["--command-config".into(), it.into()]));
    words.extend(registry_url.map(|url| format!("--schema-registry={url}").into()));
    let launch = Launch {
        kind: "console",
        program: env::current_exe().context("find program")?,
        arguments: words,
        variables: None,
        directory: directory.to_owned(),
        log_file: directory.join("console.out"),
    };
    let Started { outcome, complaint, .. } = launch.begin()?.finish()?;
    let url = outcome.map_err(|_| failure(&String::from_utf8_lossy(&complaint)))?;
    Ok(url.trim_end().to_owned())
}

/// Stops the console of the test cluster in `directory`; returns whether there was one.
pub(super) fn stop_for_cluster(directory: &Path) -> Result<bool> {
    running::stop_in_directory(CONSOLE_PROCESS_NAME, directory).context("stop console")
}

impl NodeConsole {
    /// Starts the console, which shares the node's log, and waits until its port is open.
    pub(super) fn start(
        node: &Node,
        config: &BrokerConfig,
        port: u16,
        is_json: bool,
    ) -> Result<Self> {
        let file = env::var(CONFIG_VARIABLE).ok().filter(|file| !file.is_empty());
        let servers = bootstrap_servers(node, config, file.as_deref()).context("start console")?;
        let child = Command::new(env::current_exe().context("find program")?)
            // On macOS the path may be a link such as `kafka-server-start`.
            .arg0("klamm")
            .args(arguments(&servers, port))
            .args(file.iter().flat_map(|file| ["--command-config", file.as_str()]))
            .arg("--stop-on-eof")
            .args(is_json.then_some("--output=json"))
            .env(STARTER, std::process::id().to_string())
            .stdin(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn();
        let mut console = Self { child: child.context("start console")?, url: String::new() };
        let mut report = String::new();
        let mut errors = console.child.stderr.take().expect("standard error is piped");
        errors.read_to_string(&mut report).context("read the console's output")?;
        let (_, url) = report.split_once('\0').ok_or_else(|| failure(&report))?;
        console.url = url.trim_end().to_owned();
        Ok(console)
    }
}

impl Drop for NodeConsole {
    /// Waits, so that a restarted node finds the port free. The console has nothing to save.
    fn drop(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

/// The `bootstrap.servers` of the file, or else the first listener with its `security.protocol`.
fn bootstrap_servers(node: &Node, config: &BrokerConfig, file: Option<&str>) -> Result<String> {
    let properties = tools::cluster::properties(file, std::iter::empty())?;
    if let Some(servers) = properties.get("bootstrap.servers") {
        return Ok(servers.to_owned());
    }
    let name = properties.get("security.protocol").unwrap_or("PLAINTEXT").trim();
    let wanted = SecurityProtocol::from_name(name).map(|it| (it.uses_tls(), it.uses_sasl()));
    let listener = advertised_listeners(node, config).into_iter().find(|listener| {
        let security = config.security.listeners.get(&listener.name);
        let uses = security.map_or((false, false), |it| (it.tls.is_some(), it.sasl.is_some()));
        !listener.is_for_controllers && wanted == Some(uses)
    });
    listener.map(|listener| listener.address.to_string()).with_context(|| {
        format!(
            "the node has no {name} listener for clients; set {CONFIG_VARIABLE} to a file with \
             the client properties for one of its listeners"
        )
    })
}

fn arguments(servers: &str, port: u16) -> [OsString; 5] {
    ["console", "--bootstrap-server", servers, "--port", &port.to_string()].map(Into::into)
}

fn failure(complaint: &str) -> anyhow::Error {
    match complaint.trim_end() {
        "" => anyhow!("start console: it exited before it was ready"),
        complaint if complaint.contains("listen on") => anyhow!("{complaint} (see --console-port)"),
        complaint => anyhow!("{complaint}"),
    }
}
