//! Runs a Connect worker for `klamm connect start`, `connect-distributed` and `connect-standalone`.

use std::convert::Infallible;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context, Result};
use connect::api::ConfigMap;
use connect::{ConnectorDefinition, Worker, WorkerMode, WorkerSetup, read_worker_properties};
use process::control::OVERRIDE;
use process::{Control, Launch, Presence, Starter, WORKER_PROCESS_NAME, environment};
use target::profiles::{SERVERS, is_connection_key};
use target::{Target, local};
use terminal::arguments::{OptionSpec, Values};
use terminal::call::Call;
use terminal::output::Output;
use terminal::signals::StopSignal;

use super::log_filter::LogFilter;

const DAEMON: OptionSpec = OptionSpec::flag(
    "daemon",
    "Run in the background, and wait until the worker has started or finds no broker. The log is \
     in $LOG_DIR, or else in ./logs.",
);
const BOOTSTRAP_SERVER: OptionSpec = OptionSpec::optional(
    "bootstrap-server",
    "HOST:PORT,...",
    "The brokers to connect to. Default: those that you run on this machine, or else \
     127.0.0.1:9092.",
);
const CLIENT_FILE: OptionSpec = OptionSpec::optional(
    "command-config",
    "FILE",
    "A client's properties file, with which the worker and all its connectors log in.",
);
const PORT: OptionSpec =
    OptionSpec::optional("port", "PORT", "The port of the REST API on 127.0.0.1. Default: 8083.");

pub(crate) const START: Control = Control {
    about: "Starts a distributed Kafka Connect worker. Unless FILE or an option says otherwise, it \
            listens on 127.0.0.1:8083, connects to the local brokers, uses JSON converters, and \
            creates its internal topics with up to three replicas.",
    options: &[BOOTSTRAP_SERVER, CLIENT_FILE, PORT, OVERRIDE, DAEMON, OptionSpec::HELP],
    operand: "[FILE]",
};

pub(crate) const DISTRIBUTED: Control = Control {
    about: "Starts a distributed Kafka Connect worker with the properties in FILE and with Apache \
            Kafka's defaults.",
    options: &[OVERRIDE, DAEMON, OptionSpec::HELP],
    operand: "FILE",
};

pub(crate) const STANDALONE: Control = Control {
    about: "Starts a standalone Kafka Connect worker, which stores source offsets in a file. The \
            first FILE has the worker's properties. Each further FILE defines a connector, as \
            properties or as JSON.",
    options: &[OVERRIDE, DAEMON, OptionSpec::HELP],
    operand: "FILE...",
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Command {
    Start,
    Distributed,
    Standalone,
}

pub(crate) fn start(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(Command::Start, call, out)
}

pub(crate) fn distributed(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(Command::Distributed, call, out)
}

pub(crate) fn standalone(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    run(Command::Standalone, call, out)
}

fn run(command: Command, call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let (control, mode, log_name) = match command {
        Command::Start => (START, WorkerMode::Distributed, "connectDistributed.out"),
        Command::Distributed => (DISTRIBUTED, WorkerMode::Distributed, "connectDistributed.out"),
        Command::Standalone => (STANDALONE, WorkerMode::Standalone, "connectStandalone.out"),
    };
    let Some((values, files)) = control.read_with_operands(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let variables = environment::variables();
    let starter = Starter::recognize(&variables)?;
    if values.has(DAEMON.long) && starter.is_none() {
        return Launch::of_arguments("worker", std::env::args_os().collect(), log_name)?.run(out);
    }
    let mut properties = properties(files.first().map(Path::new), &values)?;
    if command == Command::Start && !properties.contains_key("bootstrap.servers") {
        properties.extend(local::servers()?.map(|it| ("bootstrap.servers".to_owned(), it)));
    }
    let connectors = files.iter().skip(1).map(|file| ConnectorDefinition::read(file.as_ref()));
    let setup = WorkerSetup {
        mode,
        properties,
        uses_local_defaults: command == Command::Start,
        plugins: super::plugins(),
        connectors: connectors.collect::<Result<_, _>>()?,
        log_filter: LogFilter::install(&variables, out.objects().is_some())?,
    };
    run_until_stopped(setup, files.first().map(Path::new), starter, &variables)
}

/// Runs a distributed worker, with the defaults of `connect start`.
pub(crate) fn run_with_properties(
    properties: ConfigMap,
    variables: &[(String, String)],
    out: &mut dyn Output,
) -> Result<ExitCode> {
    let setup = WorkerSetup {
        mode: WorkerMode::Distributed,
        properties,
        uses_local_defaults: true,
        plugins: super::plugins(),
        connectors: Vec::new(),
        log_filter: LogFilter::install(variables, out.objects().is_some())?,
    };
    run_until_stopped(setup, None, None, variables)
}

fn run_until_stopped(
    setup: WorkerSetup,
    file: Option<&Path>,
    starter: Option<Starter>,
    variables: &[(String, String)],
) -> Result<ExitCode> {
    let mut presence = Presence::begin(WORKER_PROCESS_NAME, file, variables);
    let runtime = tokio::runtime::Runtime::new().context("start runtime")?;
    let stopped = runtime.block_on(serve(setup, starter, &mut presence));
    // A plugin may have blocked a thread.
    runtime.shutdown_background();
    Ok(stopped?.exit_code().into())
}

fn properties(file: Option<&Path>, values: &Values) -> Result<ConfigMap> {
    /// The prefixes of the settings of the worker's own clients, and of the tasks' clients.
    const CLIENTS: [&str; 4] = ["", "producer.", "consumer.", "admin."];
    let mut properties = file.map(read_worker_properties).transpose()?.unwrap_or_default();
    let target = Target::of_options(values)?;
    // The clients of the tasks get the profile's login too, so their addresses are also checked.
    let servers = CLIENTS.iter().filter_map(|client| properties.get(&format!("{client}{SERVERS}")));
    target.check_settings("the worker's file", servers.map(|servers| (SERVERS, servers)))?;
    let overrides = values.all(OVERRIDE.long).filter_map(|it| it.split_once('='));
    let of_any_client = overrides.flat_map(|(key, value)| {
        CLIENTS.iter().filter_map(move |client| Some((key.trim().strip_prefix(client)?, value)))
    });
    target.check_settings("--override", of_any_client)?;
    target.check_cluster()?;
    let login = &target.properties;
    for key in login.names().into_iter().filter(|key| is_connection_key(key)) {
        // As in Kafka, the clients of the tasks do not inherit the worker's settings.
        for prefix in if key == SERVERS { &CLIENTS[..1] } else { &CLIENTS } {
            properties.set(format!("{prefix}{key}"), login.get(key).unwrap_or_default());
        }
    }
    if !target.servers().is_empty() {
        properties.set(SERVERS, target.servers());
    }
    if let Some(port) = values.number::<u16>(PORT.long).map_err(anyhow::Error::msg)? {
        properties.set("listeners", format!("http://127.0.0.1:{port}"));
    }
    for text in values.all(OVERRIDE.long) {
        let (key, value) = text.split_once('=').context("--override takes PROPERTY=VALUE")?;
        properties.set(key.trim(), value);
    }
    Ok(properties)
}

async fn serve(
    setup: WorkerSetup,
    starter: Option<Starter>,
    presence: &mut Presence,
) -> Result<StopSignal> {
    let mut signals = process::catch_signals(starter.as_ref())?;
    let servers = setup.properties.get("bootstrap.servers");
    let servers = servers.unwrap_or(local::DEFAULT_SERVERS).to_owned();
    let mut worker = Worker::bind(setup).await.context("start worker")?;
    let running = run_worker(&mut worker, &servers, starter, presence);
    let result = match signals.unless_caught(running).await {
        Ok(Err(error)) => Err(error).context("start worker"),
        Err(signal) => {
            tracing::info!("stopping on {}", signal.name());
            Ok(signal)
        }
    };
    presence.publish_stopping();
    if signals.unless_caught(worker.stop()).await.is_err() {
        tracing::warn!("stopping immediately");
    }
    result
}

/// Runs the worker. The starter waits until the startup ends, so that it can report a failure.
async fn run_worker(
    worker: &mut Worker,
    servers: &str,
    starter: Option<Starter>,
    presence: &mut Presence,
) -> Result<Infallible> {
    let url = worker.url().to_owned();
    let ready = format!("the worker is listening at {url}");
    let (warnings, startup) = (worker.warnings(), worker.wait_for_startup());
    let started = worker.wait_until_started();
    let mut running = std::pin::pin!(worker.run());
    if let Some(starter) = starter {
        // The starter shows standard error, and not the log.
        let warn = |warning: &String| _ = writeln!(io::stderr(), "warning: {warning}");
        warnings.iter().for_each(warn);
        let problem = tokio::select! {
            biased;
            failed = &mut running => return Ok(failed?),
            problem = startup => problem,
        };
        match &problem {
            Some(problem) => warn(problem),
            // The starter's next command may look for this worker, so publish the URL first.
            None => presence.publish_ready(local::service_statement(&url, servers)),
        }
        starter.release(&ready)?;
    }
    tokio::select! {
        biased;
        failed = &mut running => return Ok(failed?),
        () = started => presence.publish_ready(local::service_statement(&url, servers)),
    }
    Ok(running.await?)
}
