//! `klamm server start`: runs a node in this process, from its start to its stop. The module
//! `start` prepares the node, and the crate `broker` implements it.

use std::ffi::OsString;
use std::io::{self, Write};
use std::path::absolute;
use std::pin::pin;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use broker::node::Node;
use config::BrokerConfig;
use process::background::{self, Launch, Starter};
use process::presence::{PROCESS_NAME, Presence};
use process::{console_url, environment, running};
use rustix::process::getpid;
use sd_notify::NotifyState;
use terminal::arguments::{print_help, print_version};
use terminal::call::Call;
use terminal::output::Output;
use terminal::signals::{Signals, StopSignal};

use crate::arguments::{self, Parsed, StartArguments};
use crate::balancer::Balancer;
use crate::consoles::NodeConsole;
use crate::monitor::Monitor;
use crate::occupants::name_occupant;
use crate::start::{Prepared, Process};
use crate::{OwnNode, START, presence};

const UNOPTIMIZED: &str = "this build is unoptimized and many times slower than a release build, \
    which `cargo install --locked --path crates/cli` installs";

/// A node that has not become a voter within this time is ready anyway. Its log has the reason.
const VOTE_TIMEOUT: Duration = Duration::from_secs(30);
const VOTE_INTERVAL: Duration = Duration::from_millis(50);

/// Runs the command.
///
/// # Errors
/// Fails if the node cannot start, or fails while it is running.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let arguments = match arguments::parse(&call.program, &call.arguments)? {
        Parsed::Start(arguments) => arguments,
        Parsed::Launch(arguments) => {
            let is_json = out.objects().is_some();
            return launch(call, &arguments, is_json)?.run(out);
        }
        Parsed::Help(text) => return print_help(&text, out),
        Parsed::Version => return print_version(out),
    };
    run_node(&arguments, &environment::variables(), &|_| {}, out)
}

/// Builds the command that starts this program in the background. `is_json` selects a JSON log.
fn launch(call: &Call, arguments: &StartArguments, is_json: bool) -> Result<Launch> {
    let mut words: Vec<OsString> = match call.program == START {
        true => vec![START.into()],
        false => ["klamm", "server", "start"].map(Into::into).into(),
    };
    if is_json {
        words.push("--output=json".into());
    }
    words.extend(arguments.console_port.map(|port| format!("--console-port={port}").into()));
    if let Some(marker) = &arguments.format_marker {
        words.extend(["--format-once".into(), marker.into()]);
    }
    for text in &arguments.overrides {
        words.push("--override".into());
        words.push(text.into());
    }
    if let Some(file) = &arguments.file {
        if file.as_os_str().as_encoded_bytes().starts_with(b"-") {
            words.push("--".into());
        }
        words.push(file.into());
    }
    Launch::of_arguments("node", words, background::LOG_FILE)
}

/// Runs a node in this process until a signal stops it. `on_ready` must not block.
///
/// # Errors
/// Fails if the node cannot start, or fails while it is running.
pub fn run_node(
    arguments: &StartArguments,
    variables: &[(String, String)],
    on_ready: &dyn Fn(&OwnNode),
    out: &mut dyn Output,
) -> Result<ExitCode> {
    let starter = Starter::recognize(variables)?;
    let process = Process::begin(variables, out.objects().is_some())?;
    let presence = Presence::begin(PROCESS_NAME, arguments.file.as_deref(), variables);
    let running = Running { process: &process, presence, on_ready, starter };
    let data = process.runtimes.data.handle().clone();
    let stopped = data.block_on(async {
        let signals = background::catch_signals(running.starter.as_ref())?;
        running.serve(signals, arguments, variables, out).await
    });
    process.runtimes.end();
    if stopped.is_err() {
        background::keep_errors();
    }
    Ok(ExitCode::from(stopped?.exit_code()))
}

struct Running<'p> {
    process: &'p Process,
    presence: Presence,
    on_ready: &'p dyn Fn(&OwnNode),
    /// The command that has launched this process and waits for it, until the node is ready.
    starter: Option<Starter>,
}

impl Running<'_> {
    async fn serve(
        mut self,
        mut signals: Signals,
        arguments: &StartArguments,
        variables: &[(String, String)],
        out: &mut dyn Output,
    ) -> Result<StopSignal> {
        let started = self.start(arguments, variables);
        let Started { mut node, config, is_new } = match signals.unless_caught(started).await {
            Ok(Err(error)) => return Err(name_occupant(error, arguments.file.is_some())),
            Ok(Ok(started)) => started,
            Err(signal) => return Ok(signal),
        };
        let mut conditions = node.watch_condition();
        self.presence.publish_condition(presence::condition(&conditions.next().await));
        let serving = presence::serving(&node, &config);
        let own = OwnNode::new(&config, &serving);
        self.presence.publish_ready(Some(serving));
        (self.on_ready)(&own);
        let helpers = (Monitor::start(&node, own.clone()), Balancer::start(&node, own));
        if cfg!(debug_assertions) {
            tracing::info!("{UNOPTIMIZED}");
        }
        let line = ready_line(&node, &config, is_new);
        // The output may be closed or full. As with a failed log, the node keeps running.
        let _ = running::print_ready(getpid(), &format!("{line}\n"), out);
        process::notify_systemd(&[NotifyState::Ready, NotifyState::Status(&line)]);
        let console =
            arguments.console_port.and_then(|port| self.start_console(&node, &config, port, out));
        if let Some(starter) = self.starter.take() {
            // The launching command shows standard error but not the log, so repeat the warnings.
            for warning in node.warnings() {
                let _ = writeln!(io::stderr(), "warning: node {}: {warning}", config.node.id);
            }
            let address =
                console.as_ref().map(|it| format!("\n{}", console_url::announcement(&it.url)));
            starter.release(&(line + &address.unwrap_or_default()))?;
        }
        let caught = {
            let mut unregistered = pin!(node.unregistered());
            let mut is_registered = true;
            let mut end = pin!(async {
                tokio::select! {
                    biased;
                    caught = signals.next() => Ok(caught),
                    failure = node.wait_for_failure() => Err(failure),
                }
            });
            loop {
                tokio::select! {
                    biased;
                    caught = &mut end => break caught,
                    () = &mut unregistered, if is_registered => {
                        is_registered = false;
                        self.presence.publish_unregistered();
                    }
                    condition = conditions.next() => {
                        self.presence.publish_condition(presence::condition(&condition));
                    }
                }
            }
        };
        drop((conditions, helpers));
        self.presence.publish_stopping();
        process::notify_systemd(&[NotifyState::Stopping, NotifyState::Status("shutting down")]);
        match &caught {
            Ok(signal) => tracing::info!("stopping on {}", signal.name()),
            Err(failure) => tracing::error!("{failure}; stopping"),
        }
        if let Err(signal) = signals.unless_caught(node.stop()).await {
            tracing::warn!("stopping immediately");
            return Ok(signal);
        }
        match caught {
            Ok(signal) => Ok(signal),
            Err(failure) => bail!("run node: {failure}"),
        }
    }

    async fn start(
        &mut self,
        arguments: &StartArguments,
        variables: &[(String, String)],
    ) -> Result<Started> {
        let prepared = self.process.prepare(arguments, variables).await?;
        let Prepared { environment, mut config, directories, is_new } = prepared;
        config.topics.declared.extend(arguments.declared_topics.iter().cloned());
        self.presence.publish_configuration(presence::node_statement(&config));
        process::notify_systemd(&[NotifyState::Status(
            "waiting for the controller quorum and log recovery",
        )]);
        let config = Arc::new(config);
        let node = Node::start(environment, Arc::clone(&config), directories).await;
        let node = node.context("start node")?;
        // Until all controllers are voters, the quorum cannot survive the loss of one node.
        let deadline = Instant::now() + VOTE_TIMEOUT;
        while arguments.waits_for_vote && !node.is_voter() && Instant::now() < deadline {
            tokio::time::sleep(VOTE_INTERVAL).await;
        }
        Ok(Started { node, config, is_new })
    }

    /// Starts the console. If that fails, prints a warning and lets the node keep running.
    fn start_console(
        &self,
        node: &Node,
        config: &BrokerConfig,
        port: u16,
        out: &mut dyn Output,
    ) -> Option<NodeConsole> {
        let started = NodeConsole::start(node, config, port, out.objects().is_some());
        let _ = match &started {
            // In the background, the output is a log file, which must not contain the access token.
            Ok(_) if self.starter.is_some() => Ok(()),
            Ok(console) => console_url::log_url(&console.url, out),
            Err(error) => writeln!(io::stderr(), "warning: {error:#}"),
        };
        started.ok()
    }
}

/// A node that is serving requests.
struct Started {
    node: Node,
    config: Arc<BrokerConfig>,
    /// Whether its directories were formatted by this start.
    is_new: bool,
}

/// Returns the line that says which node is ready, where it listens, and where its data is.
fn ready_line(node: &Node, config: &BrokerConfig, is_new: bool) -> String {
    let listeners = node.listeners().iter();
    let listeners: Vec<_> =
        listeners.map(|listener| format!("{}://{}", listener.name, listener.address)).collect();
    let log_dirs = config.node.log_dirs.iter();
    let log_dirs: Vec<_> = log_dirs
        .map(|path| absolute(path).unwrap_or_else(|_| path.clone()).display().to_string())
        .collect();
    let identity = node.identity();
    format!(
        "node {} of cluster {} is ready: {}; {} in {}",
        identity.node_id,
        identity.cluster_id,
        listeners.join(", "),
        if is_new { "new data" } else { "data" },
        log_dirs.join(", ")
    )
}
