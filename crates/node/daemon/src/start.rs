//! Prepares the start of a node: sets up the process, reads the configuration, formats the log
//! directories if that is allowed, and locks them. The module `run` then starts the node.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{env, fs};

use anyhow::{Context, Error, Result, anyhow, ensure};
use broker::node::{DirectoriesError, Node, NodeDirectories};
use config::{Base, BrokerConfig, Sources};
use context::clock::Clock;
use context::environment::Environment;
use context::findings::Findings;
use context::loggers::Loggers;
use context::random::Random;
use net::timers::Timers;
use net::transport::Transport;
use net::transport::tcp::{TcpOptions, TcpTransport};
use process::{c_library, descriptors, platform};
use quorum::METADATA_DIRECTORY;
use storage::checkpoint::MetaProperties;
use storage::directories::ClaimError;
use storage::disk::{Disk, RealDisk};
use terminal::words::quote;

use crate::arguments::StartArguments;
use crate::bootstrap_servers::has_other_controllers;
use crate::formatting::check_directory_names;
use crate::log_levels::{self, LogLevels};
use crate::runtimes::{Handles, Runtimes};
use crate::{container, first_start, host_name, request_memory, standalone};

/// A process that has been set up to run a node.
#[derive(Debug)]
pub(crate) struct Process {
    pub(crate) runtimes: Runtimes,
    log_levels: Arc<LogLevels>,
    /// Number of files and connections that may be open.
    pub(crate) descriptors_max: u64,
}

/// The parts that a node is started with.
#[derive(Debug)]
pub(crate) struct Prepared {
    pub environment: Environment,
    pub config: BrokerConfig,
    /// The node's own directories, which are locked.
    pub directories: NodeDirectories,
    /// Whether the directories were formatted just now.
    pub(crate) is_new: bool,
}

impl Process {
    /// Sets up logging, limits the freed memory that the allocator keeps, raises the limit of file
    /// descriptors, and starts the runtimes.
    ///
    /// # Errors
    /// Fails if `KLAMM_LOG` is invalid, or the operating system cannot create threads.
    pub(crate) fn begin(variables: &[(String, String)], is_log_json: bool) -> Result<Self> {
        let log_levels = log_levels::install_for_node(variables, is_log_json)?;
        c_library::share_heaps();
        let descriptors_max = descriptors::raise_limit();
        descriptors::reserve_table(descriptors_max);
        let runtimes = Runtimes::start().context("start runtimes")?;
        Ok(Self { log_levels, runtimes, descriptors_max })
    }

    /// Prepares a node from these arguments and environment variables. Runs on the data runtime.
    ///
    /// # Errors
    /// Fails if the configuration is invalid, or this node may not use the log directories.
    pub(crate) async fn prepare(
        &self,
        arguments: &StartArguments,
        variables: &[(String, String)],
    ) -> Result<Prepared> {
        let shares = descriptors::Shares::new(self.descriptors_max, u32::MAX);
        let disk = Arc::new(RealDisk::new(shares.files));
        let working_directory = env::current_dir().context("find working directory")?;
        let invocation = Invocation {
            arguments,
            variables,
            data_directory: container::data_directory(variables, &working_directory),
            mounted_file: Path::new(config::MOUNTED_FILE),
            working_directory: &working_directory,
        };
        let loggers = self.log_levels.clone();
        let system = OperatingSystem {
            connections_max: shares.connections,
            memory_bytes: platform::memory_bytes(),
            canonical_name: c_library::canonical_name,
        };
        let mut prepared =
            prepare(&invocation, disk.clone(), system, self.runtimes.handles(), loggers).await?;
        let connections_max = prepared.config.network.connections_max;
        let shares = descriptors::Shares::new(self.descriptors_max, connections_max);
        if let Some(shortfall) = shares.shortfall(connections_max) {
            tracing::warn!("{shortfall}");
        }
        disk.limit_descriptors(shares.files);
        prepared.environment.connections_max = shares.connections;
        disk.pace_background_work(self.runtimes.data.handle().clone());
        crate::blocked_workers::guard(disk, prepared.config.node.log_dirs.len(), &self.runtimes);
        Ok(prepared)
    }
}

/// Checks that a node with these arguments, variables and working `directory` would start, provided
/// that no other process uses its log directories. Returns the configuration, with absolute paths.
///
/// # Errors
/// Fails with the reason why the node would not start.
pub(super) async fn check(
    arguments: &StartArguments,
    variables: &[(String, String)],
    directory: &Path,
    disk: &dyn Disk,
) -> Result<BrokerConfig> {
    let invocation = Invocation {
        arguments,
        variables,
        data_directory: container::data_directory(variables, directory),
        mounted_file: Path::new(config::MOUNTED_FILE),
        working_directory: directory,
    };
    let written = invocation.load_config()?;
    let mut config = written.clone();
    config.node.place_directories(directory);
    config.security.place_stores(directory);
    if let Err(error) = NodeDirectories::check(disk, &config).await {
        return Err(refusal(error, &invocation, disk, &written).await);
    }
    Node::check_roles(disk, &config).await?;
    Ok(config)
}

/// The inputs from which a configuration is loaded.
struct Invocation<'a> {
    arguments: &'a StartArguments,
    variables: &'a [(String, String)],
    /// The log directory of a node that has no file argument.
    data_directory: &'a Path,
    /// The configuration file to use if it exists and the arguments name no file.
    mounted_file: &'a Path,
    /// The base of the relative paths in the configuration.
    working_directory: &'a Path,
}

/// The limits of the process, and the resolver for the name of its machine.
struct OperatingSystem {
    connections_max: usize,
    memory_bytes: Option<u64>,
    canonical_name: fn(&str) -> Option<String>,
}

async fn prepare(
    invocation: &Invocation<'_>,
    disk: Arc<dyn Disk>,
    system: OperatingSystem,
    Handles { control, tls, bulk }: Handles,
    loggers: Arc<dyn Loggers>,
) -> Result<Prepared> {
    let config =
        invocation.load_config()?.fit_to_memory(system.memory_bytes.unwrap_or(u64::MAX))?;
    check_directory_names(&config)?;
    let random = Random::from_system().context("seed the random source")?;
    let clock = Clock::system();
    let transport = transport(&config);
    let (arguments, variables) = (invocation.arguments, invocation.variables);
    let now_ms = clock.now().wall_ms;
    if arguments.format_marker.is_some() {
        first_start::check_cluster(&*disk, &config, variables).await?;
    }
    let missing_marker = match &arguments.format_marker {
        Some(marker) if first_start::is_due(&*disk, marker).await? => Some(marker),
        _ => None,
    };
    let is_new = if missing_marker.is_some() {
        first_start::format(&*disk, &transport, &config, variables, &random, now_ms).await?
    } else if arguments.file.is_none() && arguments.format_marker.is_none() {
        standalone::format_if_new(&*disk, &transport, &config, variables, &random, now_ms).await?
    } else {
        false
    };
    let directories = match NodeDirectories::claim(&disk, &config, &random).await {
        Ok(directories) => directories,
        Err(error) => return Err(refusal(error, invocation, &*disk, &config).await),
    };
    if let Some(marker) = missing_marker {
        first_start::complete(&*disk, &invocation.working_directory.join(marker)).await?;
    }
    let name =
        host_name::advertised(&config.listeners, transport.host_name(), system.canonical_name);
    let findings = Findings::default();
    let environment = Environment {
        disk,
        connections_max: system.connections_max,
        request_bytes_max: request_memory::for_requests(system.memory_bytes),
        transport: Arc::new(transport.with_host_name(name.await)),
        clock,
        random,
        // Each timer wheel causes its own wakeups, so four workers share one wheel.
        timers: Timers::start_sharded(
            tokio::runtime::Handle::current().metrics().num_workers() / 4,
        ),
        control,
        tls,
        bulk,
        loggers,
        schemas: Some(crate::validation_failures::reporting(
            crate::validation::validator(&config, &findings),
            config.node.id.0,
            &findings,
        )),
        findings,
        objects: config.remote_store.as_ref().map(|store| {
            objects::open(store.scheme, store.options.clone(), variables.iter().cloned().collect())
        }),
    };
    Ok(Prepared { environment, config, directories, is_new })
}

fn transport(config: &BrokerConfig) -> TcpTransport {
    let network = &config.network;
    TcpTransport::new(TcpOptions {
        send_buffer_bytes: network.send_buffer_bytes,
        receive_buffer_bytes: network.receive_buffer_bytes,
        listen_backlog_size: network.listen_backlog_size,
    })
}

/// Builds the error for a start whose log directories were rejected.
async fn refusal(
    error: DirectoriesError,
    invocation: &Invocation<'_>,
    disk: &dyn Disk,
    config: &BrokerConfig,
) -> Error {
    let is_new = matches!(error, DirectoriesError::Claim(ClaimError::NotFormatted { .. }));
    if let Some(marker) = invocation.arguments.format_marker.as_ref().filter(|_| is_new) {
        first_start::explain_refusal(disk, marker).await;
    }
    if is_new && config.node.roles.controller {
        // Do not advise a format command that would be rejected.
        let mut node = config.node.clone();
        node.place_directories(invocation.working_directory);
        let location =
            quorum::check_metadata_location(disk, &node.log_dirs, &node.metadata_log_dir);
        if let Err(cause) = location.await {
            return Error::from(cause).context(format!("prepare log directories: {error}"));
        }
    }
    name_format_command(error, invocation, config).await.context("prepare log directories")
}

/// If a directory is not formatted, extends the error with a format command that works from any
/// working directory. `config` must have the paths as they are written in the file.
async fn name_format_command(
    error: DirectoriesError,
    invocation: &Invocation<'_>,
    config: &BrokerConfig,
) -> Error {
    let DirectoriesError::Claim(ClaimError::NotFormatted { path, cluster_id }) = &error else {
        return error.into();
    };
    let Some(file) = &invocation.arguments.file else {
        return name_meta_properties(&error, config, cluster_id.as_deref());
    };
    let here = invocation.working_directory;
    let node = &config.node;
    let path = here.join(path);
    let has_lost_meta =
        path == here.join(&node.metadata_log_dir) && path.join(METADATA_DIRECTORY).is_dir();
    let is_dynamic = node.roles.controller && config.quorum.voters.is_empty();
    let joins = is_dynamic && has_other_controllers(&transport(config), config).await;
    let voters = match is_dynamic {
        true if joins => "--no-initial-controllers ",
        true => "--standalone ",
        false => "",
    };
    let id_origin = match node.roles.controller {
        true if joins => {
            "`klamm cluster cluster-id --bootstrap-server HOST:PORT` prints the id of the cluster \
             that it is to join; the first nodes of a new one are formatted with \
             --initial-controllers instead"
        }
        true => "`klamm storage random-uuid` generates the id of a new cluster",
        false => {
            "`klamm cluster cluster-id --bootstrap-server HOST:PORT` prints the id of the cluster \
             that the broker is to join"
        }
    };
    let mut directories = node.log_dirs.iter().chain([&node.metadata_log_dir]);
    let enter = match directories.any(|path| path.is_relative()) {
        true => format!("cd {} && ", quote(&here.display().to_string())),
        false => String::new(),
    };
    let command = format!("{enter}klamm storage format");
    let file = quote(&here.join(file).display().to_string());
    match cluster_id {
        _ if has_lost_meta => {
            let (ignore, id, hint) = match cluster_id {
                Some(id) => ("--ignore-formatted ", id.as_str(), ""),
                None if !config.node.roles.controller => {
                    ("", "ID", "; ID is the cluster.id of the other nodes")
                }
                None => (
                    "",
                    "ID",
                    "; ID is the cluster.id of its other nodes, or a new one of `klamm storage \
                     random-uuid` if it has none",
                ),
            };
            anyhow!(
                "{error}, but it has the metadata log and has only lost its meta.properties; \
                 `{command} {ignore}{voters}--config {file} --cluster-id {id}` \
                 writes it again and leaves the log as it is{hint}"
            )
        }
        Some(cluster_id) => anyhow!(
            "{error}, but others are; perhaps its disk is not mounted; a new one is formatted with \
             `{command} --ignore-formatted {voters}--config {file} --cluster-id \
             {cluster_id}`"
        ),
        None => anyhow!(
            "{error}; format it with `{command} {voters}--config {file} --cluster-id ID`, \
             where {id_origin}"
        ),
    }
}

/// The advice for a container, which has no configuration file to pass to `storage format`.
fn name_meta_properties(
    error: &DirectoriesError,
    config: &BrokerConfig,
    cluster_id: Option<&str>,
) -> Error {
    anyhow!(
        "{error}, but others are; perhaps its volume is not mounted; to add a new one, create a \
         meta.properties in it with the lines version=1, node.id={} and cluster.id={}",
        config.node.id,
        cluster_id.unwrap_or("ID")
    )
}

impl Invocation<'_> {
    /// Refuses a mounted file that would start an empty cluster beside the data of a node that ran
    /// without the file.
    fn check_no_data_is_hidden(&self, config: &BrokerConfig) -> Result<()> {
        let data = self.working_directory.join(self.data_directory);
        let is_data = |directory: &PathBuf| self.working_directory.join(directory) == data;
        ensure!(
            !data.join(MetaProperties::FILE_NAME).exists()
                || config.node.log_dirs.iter().any(is_data),
            "{} has the data of a node, but log.dirs of {} does not name it; set log.dirs to this \
             directory, or move the directory away",
            data.display(),
            self.mounted_file.display()
        );
        Ok(())
    }

    /// Loads the configuration, and logs its warnings.
    fn load_config(&self) -> Result<BrokerConfig> {
        let named = self.arguments.file.as_deref();
        let file = named.or_else(|| Some(self.mounted_file).filter(|file| file.exists()));
        let shown = || match file {
            Some(file) => format!("read configuration {}", file.display()),
            None => "read configuration".to_owned(),
        };
        let content = file.map(fs::read).transpose().with_context(shown)?;
        let base = match &content {
            Some(content) if named.is_some() => Base::File(content),
            Some(content) => {
                tracing::info!("using configuration {}", self.mounted_file.display());
                Base::Mounted(content)
            }
            None => Base::Standalone(self.data_directory),
        };
        let sources =
            Sources { base, environment: self.variables, overrides: &self.arguments.overrides };
        let (config, warnings) = BrokerConfig::load(&sources).with_context(shown)?;
        // With a named file, the node must choose the same directory as `storage format`.
        let default = named.map_or(self.data_directory, |_| Path::new(config::DATA_DIRECTORY));
        let placed = config.with_default_directory(default, self.working_directory);
        let (config, warning) = placed.with_context(shown)?;
        if named.is_none() && content.is_some() {
            self.check_no_data_is_hidden(&config)?;
        }
        for warning in warnings.into_iter().chain(warning) {
            match warning.is_notice() {
                true => tracing::info!("{warning}"),
                false => tracing::warn!("{warning}"),
            }
        }
        Ok(config)
    }
}

#[cfg(test)]
mod tests;
