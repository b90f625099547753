//! The web consoles that `server start --console` and `cluster start --console` run as children.
//!
//! Invariants:
//! - A node's console ends with the node, even if that is killed, and never stops the node.
//! - A test cluster's console outlives any of its nodes, so it can show their failures.
//! - The access token is never printed to a log.

use std::ffi::OsString;
use std::io::{self, Read};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::{env, fs};

use anyhow::{Context, Result, anyhow};
use broker::node::Node;
use config::BrokerConfig;
use security::SecurityProtocol;
use terminal::arguments::{OptionSpec, Values};
use terminal::json_line::Object;
use terminal::output::Output;
use tools::system;

use super::background::{Launch, STARTER, Started};
use super::credentials::private_files;
use super::presence::{self, CONSOLE_PROCESS_NAME, advertised_listeners};
use super::standard_output::{is_service, prints_to_file};
use super::{control, running};
use crate::platform;

pub(super) const CONSOLE: OptionSpec =
    OptionSpec::flag("console", "Also start the web console, and print its address.");
pub(super) const CONSOLE_PORT: OptionSpec = OptionSpec::optional(
    "console-port",
    "PORT",
    "Like --console, on this port of 127.0.0.1 instead of 9080.",
);

/// Names the `--command-config` of a node's console.
const CONFIG_VARIABLE: &str = "KLAMM_CONSOLE_CONFIG";
const DEFAULT_PORT: u16 = 9080;
const ANNOUNCEMENT: &str = "the console is at ";

/// The console of a node. It stops when this is dropped.
pub(super) struct NodeConsole {
    child: Child,
    pub url: String,
}

/// The value of an option for the console's port.
pub(crate) fn port(values: &Values, option: &str) -> Result<u16> {
    control::number(values, option, DEFAULT_PORT, 0..=u16::MAX)
}

/// The port of the console, if the options ask for one.
pub(super) fn requested_port(values: &Values) -> Result<Option<u16>> {
    let is_requested = values.has(CONSOLE.long) || values.has(CONSOLE_PORT.long);
    is_requested.then(|| port(values, CONSOLE_PORT.long)).transpose()
}

pub(super) fn announcement(url: &str) -> String {
    format!("{ANNOUNCEMENT}{url}")
}

/// Takes the URL from the end of the lines with which a node in the background reports that it is
/// ready.
pub(super) fn split_announcement(text: &str) -> (&str, Option<&str>) {
    text.split_once(ANNOUNCEMENT).map_or((text, None), |(rest, url)| (rest, Some(url.trim_end())))
}

/// Prints the URL for a command that then exits.
pub(super) fn print_url(url: &str, out: &mut dyn Output) -> io::Result<()> {
    print(url, is_service(), out)
}

/// Prints the URL for a command that keeps running, whose output is also its log.
pub(crate) fn log_url(url: &str, out: &mut dyn Output) -> io::Result<()> {
    print(url, is_service() || prints_to_file(), out)
}

fn print(url: &str, is_log: bool, out: &mut dyn Output) -> io::Result<()> {
    let Some((public, _)) = url.split_once('#').filter(|_| is_log) else {
        out.rows([Object::new().with("consoleUrl", url)], || announcement(url) + "\n")?;
        return out.flush();
    };
    let file = match save_url(url_directories(), public, url) {
        Ok(path) => Some(path.display().to_string()),
        Err(error) => {
            tracing::warn!("{error:#}; set TMPDIR to a writable directory");
            None
        }
    };
    let hint = file.as_ref().map(|file| format!("its address with the token is in {file}\n"));
    let object = Object::new().with("consoleUrl", public).with("consoleUrlFile", file);
    out.rows([object], || format!("{}\n{}", announcement(public), hint.unwrap_or_default()))?;
    out.flush()
}

/// The directories for the file with the URL, the best first.
fn url_directories() -> impl Iterator<Item = PathBuf> {
    // A unit of systemd may have no other writable directory. The first state directory often is
    // a log directory.
    let of_unit = ["RUNTIME_DIRECTORY", "STATE_DIRECTORY"].into_iter().filter_map(env::var_os);
    let of_unit = of_unit.filter_map(|list| env::split_paths(&list).last());
    of_unit.chain([env::temp_dir(), PathBuf::from(platform::SHARED_MEMORY)])
}

/// Writes the URL with its token to a private file in the first directory that allows it. The next
/// start replaces the file.
fn save_url(
    directories: impl IntoIterator<Item = PathBuf>,
    public: &str,
    url: &str,
) -> Result<PathBuf> {
    let words = public.split(|it: char| !it.is_ascii_alphanumeric()).filter(|it| !it.is_empty());
    let name = format!("klamm-console-{}.url", Vec::from_iter(words.skip(1)).join("-"));
    let mut first_error = None;
    for path in directories.into_iter().map(|directory| directory.join(&name)) {
        // If a file or a link of another user remains, the creation fails.
        let _ = fs::remove_file(&path);
        match private_files::create(&path, &format!("{url}\n")) {
            Ok(()) => return Ok(path),
            Err(error) => first_error = first_error.or(Some(error)),
        }
    }
    Err(first_error.unwrap_or_else(|| anyhow!("there is no directory for {name}")))
}

/// Starts the console of the test cluster in `directory`, and returns its URL. A console that is
/// running is replaced, because its token is stored nowhere.
pub(super) fn start_for_cluster(
    directory: &Path,
    servers: &str,
    command_config: Option<&Path>,
    port: u16,
) -> Result<String> {
    stop_for_cluster(directory)?;
    let mut words = vec![OsString::from("klamm")];
    words.extend(arguments(servers, port));
    words.extend(command_config.into_iter().flat_map(|it| ["--command-config".into(), it.into()]));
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
    let scope = presence::scope(&system::variables());
    let mut consoles = running::find_named(CONSOLE_PROCESS_NAME, &scope)?;
    consoles.retain(|console| console.working_directory().is_ok_and(|it| it == directory));
    for console in &consoles {
        console.ask_to_stop().and_then(|()| console.wait(None)).context("stop console")?;
    }
    Ok(!consoles.is_empty())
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

#[cfg(test)]
mod tests {
    use super::*;

    const URL: &str = "http://localhost:1/#token=a";

    #[test]
    fn the_url_is_taken_out_of_a_ready_report() {
        let report = format!("ready\n{}\n", announcement(URL));
        assert_eq!(split_announcement(&report), ("ready\n", Some(URL)));
        assert_eq!(split_announcement("ready\n"), ("ready\n", None));
    }

    #[test]
    fn shared_memory_is_tried_last_after_the_temporary_directory() {
        let directories = Vec::from_iter(url_directories());
        let last = [env::temp_dir(), PathBuf::from("/dev/shm")];
        assert!(directories.ends_with(&last), "{directories:?}");
    }

    #[test]
    fn the_url_is_saved_in_the_first_writable_directory() {
        let directories = [PathBuf::from("/dev/null/unwritable"), env::temp_dir()];
        let public = format!("http://test-{}/", std::process::id());
        let path = save_url(directories, &public, URL).unwrap();
        let saved = fs::read_to_string(&path).unwrap();
        fs::remove_file(path).unwrap();
        assert_eq!(saved.trim_end(), URL);
    }
}
