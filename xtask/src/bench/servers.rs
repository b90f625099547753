//! The servers that are measured: built once, then started on fresh folders and free ports.
//!
//! Invariant: a server that was started here has ended when its [`Running`] is gone.

use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use super::options::{Chosen, Options};
use super::traffic::PARTITIONS;
use crate::own_process::OwnProcess;
use crate::single_node::{self, RUN_KAFKA, last_lines};
use crate::workspace;

/// Heap of a broker in Kafka's start script.
const KAFKA_HEAP: &str = "-Xms1G -Xmx1G";
const KAFKA_COLLECTOR: &str = "-XX:-UseSerialGC -XX:+UseG1GC -XX:MaxGCPauseMillis=20 \
    -XX:InitiatingHeapOccupancyPercent=35 -XX:+ExplicitGCInvokesConcurrent";
const START_MAX: Duration = Duration::from_secs(120);
const STOP_MAX: Duration = Duration::from_secs(60);
const ANSWER_MAX: Duration = Duration::from_secs(1);
const LOOK_AGAIN: Duration = Duration::from_millis(1);
/// ApiVersions, version 0, correlation id 7, no client id, after its length.
const API_VERSIONS: [u8; 14] = [0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 0xff, 0xff];

/// Kinds of servers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Server {
    /// Apache Kafka, with the heap and the collector of its start script.
    Kafka,
    /// The release build of this tree.
    Klamm,
    /// Another build of klamm.
    Beside,
    /// Only receives, checks the checksum, writes, and sends files: the minimum of any server.
    Null,
}

impl Server {
    pub(super) const ALL: [Self; 3] = [Self::Kafka, Self::Klamm, Self::Null];
    /// Those that are used for real.
    pub(super) const REAL: [Self; 2] = [Self::Kafka, Self::Klamm];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Kafka => "kafka",
            Self::Klamm => "klamm",
            Self::Beside => "beside",
            Self::Null => "null",
        }
    }
}

/// The first voters of the metadata quorum, as a node is told when it is formatted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Voters {
    ItAlone,
    Others,
    /// Those that `controller.quorum.voters` names.
    Configured,
}

/// Program of a server.
pub(super) struct Program {
    server: Server,
    path: PathBuf,
}

/// One for each server that the options need, built if need be.
///
/// # Errors
/// When one does not build.
pub(super) fn programs(root: &Path, options: &Options) -> Result<Vec<Program>> {
    let klamm = match &options.program {
        Some(path) => path.canonicalize().context("find the program after --program")?,
        None => workspace::built_for_release(root, "klamm")?,
    };
    let mut programs =
        vec![Program::new(Server::Kafka, root.join(RUN_KAFKA)), Program::new(Server::Klamm, klamm)];
    if options.chosen == Chosen::Rounds {
        let null = workspace::built_for_release(root, "null-server")?;
        programs.push(Program::new(Server::Null, null));
    }
    Ok(programs)
}

/// The product that the server `kafka` stands for in a scenario.
pub(super) fn baseline(scenario: &str) -> &'static str {
    if scenario.starts_with("zookeeper-") { "ZooKeeper" } else { "Kafka" }
}

/// Klamm of this tree, and the other build of it at `path`.
///
/// # Errors
/// When this tree does not build, or there is no file at `path`.
pub(super) fn both_builds(root: &Path, path: &Path) -> Result<Vec<Program>> {
    let path = path.canonicalize();
    let path = path.context("find the program after --beside")?;
    Ok(vec![
        Program::new(Server::Klamm, workspace::built_for_release(root, "klamm")?),
        Program::new(Server::Beside, path),
    ])
}

impl Program {
    const fn new(server: Server, path: PathBuf) -> Self {
        Self { server, path }
    }

    pub(super) const fn server(&self) -> Server {
        self.server
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Formats the log directories of a configuration.
    ///
    /// # Errors
    /// When the program refuses.
    pub(super) fn format(&self, configuration: &Path, voters: Voters) -> Result<()> {
        let mut command = Command::new(&self.path);
        match self.server {
            Server::Kafka => command.arg("kafka-storage"),
            Server::Klamm | Server::Beside => command.arg("storage"),
            Server::Null => return Ok(()),
        };
        command.args(["format", "--cluster-id", "iykqZaBdSNekMPfftoQUpg"]);
        match voters {
            Voters::ItAlone => command.arg("--standalone"),
            Voters::Others => command.arg("--no-initial-controllers"),
            Voters::Configured => &mut command,
        };
        command.arg("--config");
        workspace::output(command.arg(configuration))?;
        Ok(())
    }

    fn start(&self, folder: &Path, port: u16) -> Command {
        let mut command = Command::new(&self.path);
        let configuration = folder.join("server.properties");
        match self.server {
            Server::Kafka => command
                .arg("kafka-server-start")
                .arg(configuration)
                .env("KAFKA_HEAP_OPTS", KAFKA_HEAP)
                .env("KAFKA_OPTS", KAFKA_COLLECTOR),
            Server::Klamm | Server::Beside => command.args(["server", "start"]).arg(configuration),
            Server::Null => command
                .args(["--port", &port.to_string(), "--data"])
                .arg(folder.join("data"))
                .args(["--partitions", &PARTITIONS.to_string()]),
        };
        command
    }
}

/// A server that answers.
pub(super) struct Running {
    process: OwnProcess,
    address: SocketAddr,
    folder: PathBuf,
    data: PathBuf,
    ready_after: Duration,
}

impl Running {
    /// Starts it on an empty, formatted folder and returns when it has answered.
    ///
    /// # Errors
    /// When it does not answer in time.
    pub(super) fn format_and_start(program: &Program, folder: &Path) -> Result<Self> {
        Self::format_and_start_on(program, folder, &[folder.join("data")], "")
    }

    /// The same with these log directories, the first of which is `data` in the folder, and
    /// `further` properties.
    ///
    /// # Errors
    /// When it does not answer in time.
    pub(super) fn format_and_start_on(
        program: &Program,
        folder: &Path,
        directories: &[PathBuf],
        further: &str,
    ) -> Result<Self> {
        let (port, controller) = workspace::free_ports()?;
        let log_dirs = directories.iter().map(|each| each.display().to_string());
        let log_dirs = log_dirs.collect::<Vec<_>>().join(",");
        let properties = single_node::properties(&log_dirs, port, controller) + further;
        Self::configure_and_start(program, folder, port, &properties)
    }

    /// Formats and starts it with `further` properties and an additional listener for each of
    /// the security `protocols`, and returns the addresses of those listeners.
    ///
    /// # Errors
    /// When it does not respond in time.
    pub(super) fn start_with_listeners<const N: usize>(
        program: &Program,
        folder: &Path,
        protocols: [&str; N],
        further: &str,
    ) -> Result<(Self, [SocketAddr; N])> {
        let (port, controller) = workspace::free_ports()?;
        let mut addresses = [SocketAddr::from((Ipv4Addr::LOCALHOST, 0)); N];
        let mut listeners = String::from("\nlisteners=");
        let mut map = String::from("PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT");
        for (protocol, address) in protocols.iter().zip(&mut addresses) {
            address.set_port(workspace::free_ports()?.0);
            write!(listeners, "{protocol}://{address},")?;
            write!(map, ",{protocol}:{protocol}")?;
        }
        let log_dirs = folder.join("data").display().to_string();
        let properties = single_node::properties(&log_dirs, port, controller)
            .replace("\nlisteners=", &listeners)
            + &format!("listener.security.protocol.map={map}\n{further}");
        Ok((Self::configure_and_start(program, folder, port, &properties)?, addresses))
    }

    fn configure_and_start(
        program: &Program,
        folder: &Path,
        port: u16,
        properties: &str,
    ) -> Result<Self> {
        let configuration = folder.join("server.properties");
        fs::write(&configuration, properties).context("write server.properties")?;
        fs::create_dir_all(folder.join("data")).context("create a folder for data")?;
        program.format(&configuration, Voters::ItAlone)?;
        Self::start(program, folder, port)
    }

    /// Starts the server on the data in the folder, and measures the time from the start of the
    /// process to the first answer.
    ///
    /// # Errors
    /// When it does not answer in time.
    pub(super) fn start(program: &Program, folder: &Path, port: u16) -> Result<Self> {
        let output = folder.join("server.out");
        let sink = File::options().create(true).append(true).open(&output);
        let sink = sink.context("open server.out")?;
        let mut command = program.start(folder, port);
        command.stdout(sink.try_clone()?).stderr(sink);
        let begin = Instant::now();
        let process = command.spawn().context("start a server")?;
        let mut running = Self {
            process: OwnProcess(process),
            address: SocketAddr::from((Ipv4Addr::LOCALHOST, port)),
            folder: folder.to_owned(),
            data: folder.join("data"),
            ready_after: Duration::ZERO,
        };
        while answer(running.address).is_err() {
            if let Some(status) = running.process.try_wait()? {
                bail!("start a server: {status}\n{}", last_lines(&output));
            }
            let has_time = begin.elapsed() < START_MAX;
            ensure!(has_time, "start a server: it does not answer\n{}", last_lines(&output));
            thread::sleep(LOOK_AGAIN);
        }
        running.ready_after = begin.elapsed();
        Ok(running)
    }

    /// Stops the server by SIGTERM.
    ///
    /// # Errors
    /// When it does not end in time.
    pub(super) fn stop(mut self) -> Result<()> {
        workspace::run(Command::new("kill").arg(self.id().to_string()))?;
        let deadline = Instant::now() + STOP_MAX;
        while self.process.try_wait()?.is_none() {
            ensure!(Instant::now() < deadline, "stop a server: it does not end");
            thread::sleep(LOOK_AGAIN);
        }
        Ok(())
    }

    /// Kills the server.
    pub(super) fn kill(self) {
        drop(self);
    }

    pub(super) fn id(&self) -> u32 {
        self.process.id()
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }

    /// The folder with its configuration, its data and its output.
    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }

    /// The folder of its logs.
    pub(super) fn data(&self) -> &Path {
        &self.data
    }

    /// From the start of the process to its first answer.
    pub(super) fn ready_ms(&self) -> f64 {
        self.ready_after.as_secs_f64() * 1000.0
    }
}

/// Sends ApiVersions, as every client does first.
fn answer(address: SocketAddr) -> Result<()> {
    let mut stream = TcpStream::connect_timeout(&address, ANSWER_MAX)?;
    stream.set_read_timeout(Some(ANSWER_MAX))?;
    stream.write_all(&API_VERSIONS)?;
    let mut start = [0; 8];
    stream.read_exact(&mut start)?;
    ensure!(start[4..] == API_VERSIONS[8..12], "read an answer: not to our request");
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn only_an_answer_to_our_request_counts() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let address = listener.local_addr().unwrap();
        let serve = thread::spawn(move || {
            for correlation in [7_u8, 8] {
                let (mut stream, _) = listener.accept().unwrap();
                let mut request = [0; API_VERSIONS.len()];
                stream.read_exact(&mut request).unwrap();
                stream.write_all(&[0, 0, 0, 4, 0, 0, 0, correlation]).unwrap();
            }
        });
        assert!(answer(address).is_ok());
        assert!(answer(address).is_err());
        serve.join().unwrap();
        assert!(answer(address).is_err());
    }
}
