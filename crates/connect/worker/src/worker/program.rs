//! The `main` of a user's own worker: arguments, logging, the runtime and signals.

use std::collections::BTreeMap;
use std::env;
use std::error::Error;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;

use connect_api::{Plugin, Plugins};
use connect_tasks::WorkerMode;
use protocol::Collect;
use terminal::logging;
use terminal::signals::{OnHangup, Signals, StopSignal};
use tokio::runtime::Runtime;
use tracing::level_filters::LevelFilter;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::{Registry, reload};

use super::{Worker, WorkerSetup, plugins_with};
use crate::properties_file::read_worker_properties;
use crate::rest::{ConnectorDefinition, LogFilter};

/// Runs this program as a worker with additional plugins, until SIGTERM, SIGINT or SIGHUP.
///
/// The program's arguments are `[WORKER.properties [CONNECTOR]...]`. With connector files or
/// `offset.storage.file.filename` it is a standalone worker. Otherwise it is a distributed worker
/// with the defaults of `klamm connect start`. `KLAMM_LOG` sets the log levels.
///
/// Call it first in `main`, outside any runtime: child processes run the same program.
///
/// ```no_run
/// # fn my_plugins() -> Vec<klamm_connect::api::Plugin> { Vec::new() }
/// fn main() -> std::process::ExitCode {
///     klamm_connect::run_with(my_plugins())
/// }
/// ```
pub fn run_with(additional: impl IntoIterator<Item = Plugin>) -> ExitCode {
    let plugins = plugins_with(additional);
    connect_hosts::run_if_child(|| plugins.clone());
    match run(plugins) {
        Ok(signal @ StopSignal::Hangup) => ExitCode::from(signal.exit_code()),
        Ok(StopSignal::Interrupt | StopSignal::Terminate) => ExitCode::SUCCESS,
        Err(error) => {
            let _ = writeln!(io::stderr(), "{error}");
            ExitCode::FAILURE
        }
    }
}

fn run(plugins: Plugins) -> Result<StopSignal, Box<dyn Error>> {
    if env::args_os().skip(1).any(|argument| argument.as_encoded_bytes().starts_with(b"-")) {
        return Err("arguments: [WORKER.properties [CONNECTOR.properties|.json]...]".into());
    }
    let mut files = env::args_os().skip(1).map(PathBuf::from);
    let properties =
        files.next().map(|file| read_worker_properties(&file)).transpose()?.unwrap_or_default();
    let connectors: Vec<_> =
        files.map(|file| ConnectorDefinition::read(&file)).collect::<Result<_, _>>()?;
    let is_distributed =
        connectors.is_empty() && !properties.contains_key("offset.storage.file.filename");
    let setup = WorkerSetup {
        mode: if is_distributed { WorkerMode::Distributed } else { WorkerMode::Standalone },
        properties,
        uses_local_defaults: is_distributed,
        plugins,
        connectors,
        log_filter: install_log()?,
    };
    let runtime = Runtime::new()?;
    let result = runtime.block_on(serve(setup));
    // A plugin may have blocked a thread.
    runtime.shutdown_background();
    result
}

async fn serve(setup: WorkerSetup) -> Result<StopSignal, Box<dyn Error>> {
    let mut signals = Signals::catch(OnHangup::Stop)?;
    let mut worker = Worker::bind(setup).await?;
    let result = match signals.unless_caught(worker.run()).await {
        Ok(Err(error)) => Err(error.into()),
        Err(signal) => Ok(signal),
    };
    worker.stop().await;
    result
}

fn install_log() -> Result<Arc<dyn LogFilter>, Box<dyn Error>> {
    let targets = logging::targets(env::var(logging::VARIABLE).ok().as_deref())?;
    let (filter, handle) = reload::Layer::<Targets, Registry>::new(targets);
    logging::install(filter, false, None)?;
    Ok(Arc::new(handle))
}

impl LogFilter for reload::Handle<Targets, Registry> {
    fn levels(&self) -> BTreeMap<String, LevelFilter> {
        let targets = self.clone_current().unwrap_or_default();
        let root = ("root".to_owned(), targets.default_level().unwrap_or(LevelFilter::OFF));
        targets.into_iter().chain([root]).collect_map()
    }

    fn set_level(&self, logger: &str, level: LevelFilter) {
        // Fails only if the log no longer exists.
        let _ = self.modify(|targets| match logger {
            "root" => *targets = targets.clone().with_default(level),
            _ => targets.extend([(logger, level)]),
        });
    }
}
