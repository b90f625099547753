//! Runs the web console as a child process of `klamm server start --console`.
//!
//! Invariant: the console exits with its node, even if the node is killed, and never stops the
//! node.

use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;
use std::io::Read;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, anyhow};
use broker::node::Node;
use config::BrokerConfig;
use process::background::STARTER;
use process::console_url;
use security::SecurityProtocol;
use terminal::arguments::{OptionSpec, Values};

use crate::presence::advertised_listeners;

pub const CONSOLE: OptionSpec =
    OptionSpec::flag("console", "Also start the web console, and print its address.");
pub const CONSOLE_PORT: OptionSpec = OptionSpec::optional(
    "console-port",
    "PORT",
    "Like --console, on this port of 127.0.0.1 instead of 9080.",
);

/// The environment variable that names the `--command-config` file of the console.
const CONFIG_VARIABLE: &str = "KLAMM_CONSOLE_CONFIG";

/// The console process of a node. Dropping this value stops the console.
pub(super) struct NodeConsole {
    child: Child,
    pub url: String,
}

/// Returns the port of the console, if the options request a console.
pub(super) fn requested_port(values: &Values) -> Result<Option<u16>> {
    is_requested(values).then(|| console_url::port(values, CONSOLE_PORT.long)).transpose()
}

/// Fails if the options request a console and this build has none.
pub(super) fn check_is_built(values: &Values) -> Result<()> {
    if is_requested(values) && cfg!(not(feature = "console")) {
        return Err(process::omitted::error("the console", "console"));
    }
    Ok(())
}

fn is_requested(values: &Values) -> bool {
    values.has(CONSOLE.long) || values.has(CONSOLE_PORT.long)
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
    /// Kills the console, which has nothing to save, and waits so that a restart can use its port.
    fn drop(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

/// Returns the `bootstrap.servers` of the client properties `file`, or else the address of the
/// first listener that has the file's `security.protocol`.
fn bootstrap_servers(node: &Node, config: &BrokerConfig, file: Option<&str>) -> Result<String> {
    let properties = file.map(read_properties).transpose()?.unwrap_or_default();
    if let Some(servers) = properties.get("bootstrap.servers") {
        return Ok(servers.to_owned());
    }
    let name = properties.get("security.protocol").map_or("PLAINTEXT", String::as_str).trim();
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

fn read_properties(path: &str) -> Result<BTreeMap<String, String>> {
    let bytes = std::fs::read(path).with_context(|| format!("read {path}"))?;
    let mut values = config::parse_properties(&bytes).with_context(|| format!("read {path}"))?;
    config::resolve(&mut values, &process::environment::variables())?;
    Ok(values)
}
