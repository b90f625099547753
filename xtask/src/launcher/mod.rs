//! Formats, starts and stops the nodes of compatibility tests and benchmarks, on free ports of
//! 127.0.0.1. Each node has a folder with its configuration, its data and its output.
//!
//! Invariant: a node that was started here has ended when its [`Running`] is gone.

pub(crate) mod configuration;
mod program;

use std::fs::File;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use crate::own_process::{OwnProcess, last_lines};
use crate::workspace;
use configuration::CONTROLLER_ID;
pub(crate) use program::{Product, Profile, Program, RUN_KAFKA};

/// The size of a cluster of [`start_cluster`].
pub(crate) const BROKERS: usize = 3;
const OUTPUT: &str = "node.out";

/// Formats and starts a controller and then each broker, below `folder` and with `further`
/// properties. Returns the controller and the brokers.
///
/// # Errors
/// When a node is not ready in time.
pub(crate) fn start_cluster(
    program: &Program,
    folder: &Path,
    further: &str,
) -> Result<(Running, Vec<Running>)> {
    start_cluster_with(program, folder, further, &[], |_, _| String::new())
}

/// The same with `options` of the storage tool for the controller. `listeners` returns additional
/// properties of a broker, given its port and a second free one.
///
/// # Errors
/// When a node is not ready in time.
pub(crate) fn start_cluster_with(
    program: &Program,
    folder: &Path,
    further: &str,
    options: &[&str],
    mut listeners: impl FnMut(u16, u16) -> String,
) -> Result<(Running, Vec<Running>)> {
    let (controller_port, _) = workspace::free_ports()?;
    let start = |program: &Program, id: usize, port, listeners: &str, options: &[&str]| {
        let folder = folder.join(id.to_string());
        let properties = configuration::dedicated(&folder, id, port, controller_port) + further;
        program.format(&folder, &(properties + listeners), options)?;
        Running::start(program, &folder, port)
    };
    // Wrappers count the work of brokers only.
    let unwrapped = program.with_wrapper(Vec::new());
    let options = [&["--standalone"], options].concat();
    let controller = start(&unwrapped, CONTROLLER_ID, controller_port, "", &options)?;
    let broker = |id| {
        let (port, second_port) = workspace::free_ports()?;
        start(program, id, port, &listeners(port, second_port), &["--no-initial-controllers"])
    };
    Ok((controller, (1..=BROKERS).map(broker).collect::<Result<_>>()?))
}

/// A node that is ready. Dropping it kills the process.
pub(crate) struct Running {
    process: OwnProcess,
    profile: &'static Profile,
    address: SocketAddr,
    folder: PathBuf,
    data: PathBuf,
    ready_after: Duration,
}

impl Running {
    /// Formats and starts a single node in an empty folder, and returns when it is ready.
    ///
    /// # Errors
    /// When it is not ready in time.
    pub(crate) fn format_and_start(program: &Program, folder: &Path) -> Result<Self> {
        Self::format_and_start_on(program, folder, &[folder.join("data")], "")
    }

    /// The same with these log directories, the first of which is `data` in the folder, and
    /// `further` properties.
    ///
    /// # Errors
    /// When it is not ready in time.
    pub(crate) fn format_and_start_on(
        program: &Program,
        folder: &Path,
        directories: &[PathBuf],
        further: &str,
    ) -> Result<Self> {
        let (port, controller) = workspace::free_ports()?;
        let log_dirs = directories.iter().map(|each| each.display().to_string());
        let log_dirs = log_dirs.collect::<Vec<_>>().join(",");
        let properties = configuration::single(&log_dirs, port, controller) + further;
        Self::start_standalone(program, folder, port, &properties, &[])
    }

    /// Formats and starts the only voter of a cluster. `credentials` has the values of the storage
    /// tool's `--add-scram`.
    ///
    /// # Errors
    /// When it is not ready in time.
    pub(crate) fn start_standalone(
        program: &Program,
        folder: &Path,
        port: u16,
        properties: &str,
        credentials: &[String],
    ) -> Result<Self> {
        let mut options = vec!["--standalone"];
        options.extend(credentials.iter().flat_map(|credential| ["--add-scram", credential]));
        let properties = [program.single_node_properties, properties].concat();
        program.format(folder, &properties, &options)?;
        Self::start(program, folder, port)
    }

    /// Starts the formatted node in the folder, and measures the time until it is ready.
    ///
    /// # Errors
    /// When it is not ready in time.
    pub(crate) fn start(program: &Program, folder: &Path, port: u16) -> Result<Self> {
        let profile = program.profile;
        let sink = File::options().create(true).append(true).open(folder.join(OUTPUT));
        let sink = sink.context("open node.out")?;
        let mut command = program.server(folder, port);
        command.stdout(sink.try_clone()?).stderr(sink);
        let begin = Instant::now();
        let process = command.spawn().context("start a node")?;
        let mut running = Self {
            process: OwnProcess(process),
            profile,
            address: SocketAddr::from((Ipv4Addr::LOCALHOST, port)),
            folder: folder.to_owned(),
            data: folder.join("data"),
            ready_after: Duration::ZERO,
        };
        while (profile.probe)(running.address).is_err() {
            if let Some(status) = running.process.try_wait()? {
                bail!("start a node: {status}\n{}", running.last_words());
            }
            let has_time = begin.elapsed() < profile.start_timeout;
            ensure!(has_time, "start a node: it is not ready\n{}", running.last_words());
            thread::sleep(profile.poll_interval);
        }
        running.ready_after = begin.elapsed();
        Ok(running)
    }

    /// Stops the node with SIGTERM.
    ///
    /// # Errors
    /// When it does not end in time, or not with the exit code that its profile requires.
    pub(crate) fn stop(mut self) -> Result<()> {
        self.signal("TERM")?;
        let deadline = Instant::now() + self.profile.stop_timeout;
        loop {
            if let Some(status) = self.process.try_wait()? {
                let is_clean = self.profile.exit_code.is_none_or(|it| status.code() == Some(it));
                ensure!(is_clean, "stop a node: {status}\n{}", self.last_words());
                return Ok(());
            }
            ensure!(Instant::now() < deadline, "stop a node: it does not end");
            thread::sleep(self.profile.poll_interval);
        }
    }

    /// Sends a signal such as `STOP`.
    ///
    /// # Errors
    /// When the process is gone.
    pub(crate) fn signal(&self, name: &str) -> Result<()> {
        self.process.signal(name)
    }

    /// The last lines of its output.
    pub(crate) fn last_words(&self) -> String {
        last_lines(&self.folder.join(OUTPUT))
    }

    /// Kills the node.
    pub(crate) fn kill(self) {
        drop(self);
    }

    pub(crate) fn id(&self) -> u32 {
        self.process.id()
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }

    /// The folder with its configuration, its data and its output.
    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    /// The folder of its logs.
    pub(crate) fn data(&self) -> &Path {
        &self.data
    }

    /// The time from the start of the process until it was ready.
    pub(crate) fn ready_ms(&self) -> f64 {
        self.ready_after.as_secs_f64() * 1000.0
    }
}
