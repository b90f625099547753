//! A cluster of processes on this machine, started, stopped and hurt with `klamm cluster`: brokers
//! 1, 2, 3, …, the first of which are controllers as well.
//!
//! Invariant: no node of it runs when the [`Cluster`] is gone.

use std::fs;
use std::io::Write as _;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};

use super::directories::{self, DIRECTORIES, FIRST_DIRECTORY};
use super::faults::{Fault, Kind};
use super::nodes::Nodes;
use super::tier::Tier;
use crate::rotation::lanes;
use crate::tool::COMMAND_SECONDS_MAX;
use crate::workspace;

/// Commands for these nodes only see nodes of this scope.
const SCOPE: (&str, &str) = ("KLAMM_SCOPE", "chaos");
/// Below those from which the system takes ports for outgoing connections: one of these could
/// otherwise have the port of a node that is down.
const PORTS: std::ops::Range<u16> = 20_000..32_000;
/// Ports for a cluster: the controllers' and the brokers', then those for metrics, then those of
/// the brokers' second listeners.
const PORTS_AT_ONCE: u16 = 30;
/// That of the broker 1; the controllers have the ports before it.
const CLIENTS: u16 = 4;
const METRICS: u16 = 10;
const SECOND_LISTENERS: u16 = 20;

pub(super) struct Cluster {
    program: PathBuf,
    directory: PathBuf,
    brokers: u16,
    first_port: u16,
}

impl Cluster {
    /// A cluster that is not there yet, in `folder`, which is empty.
    ///
    /// # Errors
    /// When the program cannot be copied, or there are no free ports.
    pub(super) fn new(program: &Path, folder: &Path, brokers: u16) -> Result<Self> {
        Ok(Self {
            program: copied(program, folder)?,
            directory: folder.join("cluster"),
            brokers,
            first_port: free_ports()?,
        })
    }

    /// Creates and starts it. The configuration of each node gets the lines that `further` gives
    /// for its id.
    ///
    /// # Errors
    /// When a node does not start.
    pub(super) fn start(&self, further: impl Fn(u16) -> String) -> Result<()> {
        self.create()?;
        self.restart_with(|node| Ok(further(node)))
    }

    /// Creates and starts it with the default configuration of `klamm cluster`.
    ///
    /// # Errors
    /// When a node does not start.
    pub(super) fn create(&self) -> Result<()> {
        let (size, port) = (self.brokers.to_string(), self.first_port + CLIENTS);
        self.run(&["start", "--nodes", &size, "--port", &port.to_string()])
    }

    /// Stops all nodes, adds the lines of `further` to their configuration, and starts them.
    ///
    /// # Errors
    /// When `further` fails, or a node does not start.
    pub(super) fn restart_with(&self, further: impl Fn(u16) -> Result<String>) -> Result<()> {
        self.stop()?;
        for node in self.brokers() {
            let file = self.folder(node).join("server.properties");
            let file = fs::OpenOptions::new().append(true).open(file);
            let mut file = file.context("open server.properties")?;
            let metrics = self.metrics_address(node);
            write!(file, "\nklamm.metrics.listener={metrics}\n{}", further(node)?)?;
        }
        for broker in self.brokers() {
            self.format(broker)?;
        }
        self.run(&["start"])
    }

    /// Formats the log directories of a broker that are not formatted.
    ///
    /// # Errors
    /// When a directory cannot be written.
    pub(super) fn format(&self, broker: u16) -> Result<()> {
        let formatted = self.folder(broker).join("data/meta.properties");
        let properties = fs::read_to_string(formatted).context("read meta.properties")?;
        let id = properties.lines().find_map(|line| line.strip_prefix("cluster.id="));
        let mut format = Command::new(&self.program);
        format.args(["storage", "format", "--ignore-formatted", "--no-initial-controllers"]);
        format.args(["--config", "server.properties"]);
        format.args(["--cluster-id", id.context("read meta.properties: no cluster.id")?]);
        workspace::output(format.current_dir(self.folder(broker)))?;
        Ok(())
    }

    pub(super) fn address(&self, node: u16) -> SocketAddr {
        self.port(node, CLIENTS)
    }

    /// The address for other nodes, if it is a controller.
    pub(super) fn controller_address(&self, node: u16) -> Option<SocketAddr> {
        let port = self.first_port + CLIENTS - node;
        let folder = self.folder_of_controller(node);
        folder.map(|_| SocketAddr::from((Ipv4Addr::LOCALHOST, port)))
    }

    /// The address for a second listener of a broker, if it is given one.
    pub(super) fn second_address(&self, node: u16) -> SocketAddr {
        self.port(node, SECOND_LISTENERS)
    }

    pub(super) fn folder(&self, node: u16) -> PathBuf {
        let of_broker = || self.directory.join(format!("broker-{node}"));
        self.folder_of_controller(node).unwrap_or_else(of_broker)
    }

    fn tier(&self) -> Tier {
        Tier::new(self.directory.parent().expect("it is in the folder of the run"))
    }

    fn folder_of_controller(&self, node: u16) -> Option<PathBuf> {
        let folder = self.directory.join(format!("node-{node}"));
        folder.exists().then_some(folder)
    }

    fn port(&self, node: u16, first: u16) -> SocketAddr {
        SocketAddr::from((Ipv4Addr::LOCALHOST, self.first_port + first + node - 1))
    }

    fn run(&self, arguments: &[&str]) -> Result<()> {
        workspace::output(&mut self.command(arguments))?;
        Ok(())
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("timeout");
        command.arg(COMMAND_SECONDS_MAX).arg(&self.program).arg("cluster").args(arguments);
        command.arg("--data").arg(&self.directory).env(SCOPE.0, SCOPE.1);
        command
    }
}

impl Nodes for Cluster {
    fn program(&self) -> &Path {
        &self.program
    }

    fn brokers(&self) -> RangeInclusive<u16> {
        1..=self.brokers
    }

    fn bootstrap(&self) -> String {
        let addresses = self.brokers().map(|broker| self.address(broker).to_string());
        addresses.collect::<Vec<_>>().join(",")
    }

    fn metrics_address(&self, node: u16) -> SocketAddr {
        self.port(node, METRICS)
    }

    fn output(&self, node: u16) -> PathBuf {
        self.folder(node).join("logs/kafkaServer.out")
    }

    fn log_directories(&self, node: u16) -> Vec<PathBuf> {
        let names = DIRECTORIES.into_iter().chain([FIRST_DIRECTORY]);
        names.map(|name| self.folder(node).join(name)).collect()
    }

    fn start_node(&self, node: u16) -> Result<()> {
        self.run(&["start", &node.to_string()])
    }

    fn start_all(&self) -> Result<()> {
        self.run(&["start"])
    }

    fn stop_node(&self, node: u16) -> Result<()> {
        self.run(&["stop", &node.to_string()])
    }

    fn kill_node(&self, node: u16) -> Result<()> {
        self.run(&["kill", &node.to_string()])
    }

    fn signal(&self, node: u16, signal: &str) -> Result<()> {
        // It ends with a failure while a node is suspended, and prints its process nevertheless.
        let status = self.command(&["status", "--output", "json"]).output();
        let status = status.context("start klamm")?.stdout;
        let status = String::from_utf8_lossy(&status);
        let nodes = status.lines().filter_map(|line| serde_json::from_str(line).ok());
        let mut nodes = nodes.filter(|it: &serde_json::Value| it["nodeId"] == node);
        let process = nodes.next().and_then(|it| it["pid"].as_u64());
        let process = process.with_context(|| format!("signal node {node}: it does not run"))?;
        let signal = format!("-{signal}");
        workspace::run(Command::new("kill").args([signal, process.to_string()]))
    }

    fn stop(&self) -> Result<()> {
        self.run(&["stop"])
    }

    fn check_ready(&self) -> Result<()> {
        let output = self.command(&["status"]).output().context("start klamm")?;
        let table = String::from_utf8_lossy(&output.stdout);
        ensure!(output.status.success(), "not all nodes are ready:\n{table}");
        Ok(())
    }

    fn strike(&self, fault: &Fault, node: u16) -> Result<()> {
        match fault.kind {
            Kind::FailDirectory => directories::fail(self, fault, node),
            Kind::Empty => self.kill_node(node),
            Kind::StoreOutage => self.tier().disconnect(),
            other => bail!("carry out {other:?}: it needs machines"),
        }
    }

    fn mend(&self, fault: &Fault, node: u16) -> Result<()> {
        match fault.kind {
            Kind::FailDirectory => directories::mend(self, fault, node),
            Kind::Empty => directories::start_empty(self, node),
            Kind::StoreOutage => self.tier().connect(),
            other => bail!("mend {other:?}: it needs machines"),
        }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for node in self.brokers() {
            // Fails if it has ended already.
            let _ = self.kill_node(node);
        }
    }
}

/// A copy of the program in `folder`: a new build can replace the original meanwhile.
pub(super) fn copied(program: &Path, folder: &Path) -> Result<PathBuf> {
    let copy = folder.join("klamm");
    fs::copy(program, &copy).with_context(|| format!("copy {}", program.display()))?;
    Ok(copy)
}

/// The first of [`PORTS_AT_ONCE`] ports on which nobody listens.
fn free_ports() -> Result<u16> {
    let is_free = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok();
    let ports = lanes::own_ports().unwrap_or(PORTS);
    // Two runs that begin at the same time look at different ports first.
    let blocks = ports.len() / usize::from(PORTS_AT_ONCE);
    let begin = std::process::id() as usize % blocks;
    let firsts = ports.step_by(PORTS_AT_ONCE.into()).cycle().skip(begin).take(blocks);
    let mut free = firsts.filter(|first| (*first..first + PORTS_AT_ONCE).all(is_free));
    free.next().context("find free ports: there are none")
}
