//! `klamm zookeeper start` runs a ZooKeeper server in this process, from its start to its stop.
//!
//! One thread handles all requests, so no request moves between threads. Snapshots and large
//! reports use a second runtime.

use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::path::absolute;
use std::pin::pin;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use daemon::log_levels;
use net::clock;
use net::transport::tcp::{TcpOptions, TcpTransport};
use process::{Control, Launch, Presence, Starter, ZOOKEEPER_PROCESS_NAME, environment};
use protocol::time::Now;
use storage::disk::RealDisk;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::Output;
use terminal::signals::StopSignal;
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tracing::{info, warn};
use zookeeper::{Config, Environment, ZooKeeper};

use super::configuration::{Configuration, ENVIRONMENT_SCRIPTS, OVERRIDE, default_file};

const DAEMON: OptionSpec =
    OptionSpec::flag("daemon", "Run in the background. The log is in $LOG_DIR, or else in ./logs.");

pub(crate) const CONTROL: Control = Control {
    about: "Starts a ZooKeeper server for applications that need one; Klamm's own nodes do not. \
            FILE is a zoo.cfg. Without it, the variables of ZooKeeper's container images apply; \
            without those, the server listens on 127.0.0.1:2181 and keeps its data in \
            ./klamm-zookeeper-data.",
    options: &[OVERRIDE, DAEMON, OptionSpec::HELP],
    operand: "[FILE]",
};

/// The descriptors that clients cannot use up, for the log, the other servers and monitoring.
const RESERVED_DESCRIPTORS: usize = 256;
/// The time for which a start in the background waits for a majority, or for an early failure.
const MAJORITY_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((values, files)) = CONTROL.read_with_operands(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let starter = Starter::recognize(&environment::variables())?;
    if values.has(DAEMON.long) && starter.is_none() {
        let arguments = std::env::args_os().collect();
        return Launch::of_arguments("server", arguments, "zookeeper.out")?.run(out);
    }
    let configuration = Configuration::of_arguments(files.first(), &values)?;
    let scripts = configuration
        .file
        .iter()
        .flat_map(|file| ENVIRONMENT_SCRIPTS.map(|name| file.with_file_name(name)));
    for script in scripts.filter(|script| script.exists()) {
        let _ = writeln!(io::stderr(), "warning: only zkServer.sh reads {}", script.display());
    }
    run_server(&configuration, starter, out)
}

/// Runs a server as `klamm zookeeper start` does without arguments, but with these variables.
pub(crate) fn run_with_variables(
    variables: Vec<(String, String)>,
    out: &mut dyn Output,
) -> Result<ExitCode> {
    run_server(&Configuration { file: default_file(), overrides: Vec::new(), variables }, None, out)
}

/// Runs a server in this process until a signal stops it.
pub(super) fn run_server(
    configuration: &Configuration,
    starter: Option<Starter>,
    out: &mut dyn Output,
) -> Result<ExitCode> {
    log_levels::install(&configuration.variables, out.objects().is_some())?;
    let (mut config, warnings) = configuration.load()?;
    for warning in warnings {
        match starter {
            // The starter shows standard error, and copies it to the log.
            Some(_) => _ = writeln!(io::stderr(), "warning: {warning}"),
            None => warn!("{warning}"),
        }
    }
    let limit = process::raise_descriptor_limit() as usize;
    let reserved = RESERVED_DESCRIPTORS.min(limit / 2);
    config.connections_max = config.connections_max.min(limit - reserved);
    let mut presence = Presence::begin(
        ZOOKEEPER_PROCESS_NAME,
        configuration.file.as_deref(),
        &environment::variables(),
    );
    let runtime = Builder::new_current_thread().enable_all().build().context("start runtime")?;
    let mut builder = Builder::new_multi_thread();
    let background = builder.worker_threads(2).thread_name("klamm-background").enable_all();
    let background = background.build().context("start runtime")?;
    let options =
        TcpOptions { listen_backlog_size: config.listen_backlog_size, ..TcpOptions::default() };
    let started_at = Instant::now();
    let environment = Environment {
        transport: Arc::new(TcpTransport::new(options)),
        disk: Arc::new(RealDisk::new(NonZeroUsize::MIN.saturating_add(reserved / 4))),
        clock: Box::new(move || Now {
            monotonic_ms: started_at.elapsed().as_millis() as u64,
            wall_ms: clock::wall_ms(),
        }),
        seed: RandomState::new().hash_one(()),
        password_secret: security::Secret::new(net::nonce()),
        background: background.handle().clone(),
    };
    let stopped = runtime.block_on(serve(config, environment, starter, &mut presence));
    // A disk may have blocked a thread.
    runtime.shutdown_background();
    background.shutdown_background();
    Ok(stopped?.exit_code().into())
}

async fn serve(
    config: Config,
    environment: Environment,
    starter: Option<Starter>,
    presence: &mut Presence,
) -> Result<StopSignal> {
    let mut signals = process::catch_signals(starter.as_ref())?;
    let (data_dir, has_peers) = (absolute(&config.data_dir)?, config.members.len() > 1);
    let server = match signals.unless_caught(ZooKeeper::bind(config, environment)).await {
        Ok(bound) => bound?,
        Err(signal) => return Ok(signal),
    };
    if let Some(address) = server.client_address().or(server.secure_client_address()) {
        presence.publish_client_port(address.into(), server.client_address().is_none());
    }
    let plaintext = server.client_address().map(|address| address.to_string());
    let secure = server.secure_client_address().map(|address| format!("{address} (TLS)"));
    let ports = Vec::from_iter(plaintext.into_iter().chain(secure)).join(" and ");
    let place = format!("{ports}; data in {}", data_dir.display());
    let announcing = announce(server.serving(), place, has_peers, starter);
    let (stop, stopping) = oneshot::channel::<()>();
    let mut running = pin!(server.run(stopping));
    let signal = tokio::select! {
        biased;
        signal = signals.next() => signal,
        Err(error) = &mut running => return Err(error.into()),
        Err(error) = announcing => return Err(error),
    };
    info!("stopping on {}", signal.name());
    presence.publish_stopping();
    drop(stop);
    match signals.unless_caught(running).await {
        Ok(stopped) => _ = stopped?,
        Err(_) => warn!("stopping immediately"),
    }
    Ok(signal)
}

/// Logs when the server is ready. The starter does not wait for a majority, because scripts start
/// the servers of an ensemble one after another.
async fn announce(
    serving: impl Future<Output = ()>,
    place: String,
    has_peers: bool,
    mut starter: Option<Starter>,
) -> Result<()> {
    let mut report = |state: &str| {
        let line = format!("the ZooKeeper server is {state}: {place}");
        info!("{line}");
        starter.take().map_or(Ok(()), |starter| starter.release(&line))
    };
    let mut serving = pin!(serving);
    tokio::select! {
        biased;
        () = &mut serving => {}
        () = tokio::time::sleep(MAJORITY_TIMEOUT), if has_peers => {
            report("catching up or waiting for a majority")?;
            serving.await;
        }
    }
    report("ready")
}
