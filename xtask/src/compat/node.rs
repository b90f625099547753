//! A fresh server for the clients on free ports of 127.0.0.1: a single node of Klamm or Apache
//! Kafka, or three brokers and their controller.
//!
//! All get the same configuration. What is said to the node is the clients' business.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};

use super::program;
use crate::launcher::{self, Product, Profile, Program, RUN_KAFKA, Running, configuration};
use crate::workspace;

const PROFILE: Profile = Profile {
    // Kafka runs for seconds only, so the optimizing compiler would not pay.
    kafka_variables: &[("KAFKA_HEAP_OPTS", "-Xms128m -Xmx512m -XX:TieredStopAtLevel=1")],
    kafka_server_variables: &[],
    probe: |address| Ok(TcpStream::connect(address).map(drop)?),
    poll_interval: Duration::from_millis(20),
    start_timeout: Duration::from_secs(60),
    stop_timeout: Duration::from_secs(30),
    exit_code: Some(143),
};

/// The last release that serves clients older than 2.1.
const OLD_KAFKA: &str = "3.9.2";

/// Kinds of servers.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Server {
    Klamm,
    /// Three brokers, each with a replica of everything that does not ask for less.
    KlammCluster,
    Kafka,
    /// Three brokers of Apache Kafka, as [`Self::KlammCluster`].
    KafkaCluster,
    /// Kafka's last release for old clients.
    OldKafka,
}

impl Server {
    /// # Errors
    /// When Klamm does not build.
    pub(super) fn program(self, root: &Path) -> Result<Program> {
        let (product, path) = if matches!(self, Self::Klamm | Self::KlammCluster) {
            (Product::Klamm, program::built(root, "klamm")?)
        } else {
            let version = (self == Self::OldKafka).then_some(OLD_KAFKA);
            (Product::Kafka { version }, root.join(RUN_KAFKA))
        };
        Ok(Program::new(product, path, &PROFILE))
    }
}

/// A server that runs; it is killed when it is dropped without [`Node::stop`].
pub(super) struct Node {
    /// In the order in which they are stopped: the controller goes last.
    processes: Vec<Running>,
    address: SocketAddr,
    controller_address: SocketAddr,
}

impl Node {
    /// Formats and starts a node in `scratch`, an empty folder, and returns when it listens.
    ///
    /// # Errors
    /// When it cannot be built or does not come up in a minute.
    pub(super) fn start(root: &Path, server: Server, scratch: &Path) -> Result<Self> {
        Self::start_with(root, server, scratch, "")
    }

    /// The same with further lines of configuration, which win over those that all nodes have.
    ///
    /// # Errors
    /// As [`Node::start`].
    pub(super) fn start_with(
        root: &Path,
        server: Server,
        scratch: &Path,
        further: &str,
    ) -> Result<Self> {
        let program = server.program(root)?;
        if !matches!(server, Server::KlammCluster | Server::KafkaCluster) {
            return Self::start_single(&program, scratch, |_, _| further.to_owned(), &[]);
        }
        let further = format!("{FEW_AND_FAST}{further}");
        let (controller, brokers) = launcher::start_cluster(&program, scratch, &further)?;
        let (address, controller_address) = (brokers[0].address(), controller.address());
        let processes = brokers.into_iter().rev().chain([controller]).collect();
        Ok(Self { processes, address, controller_address })
    }

    /// Starts a single node whose only client listener is `SASL_SSL`. `further` has the keys that
    /// this listener needs, and `credentials` the values of the storage tool's `--add-scram`.
    ///
    /// # Errors
    /// As [`Node::start`].
    pub(super) fn start_secured(
        root: &Path,
        server: Server,
        scratch: &Path,
        further: &str,
        credentials: &[String],
    ) -> Result<Self> {
        let further = |broker, controller| {
            format!("listeners=SASL_SSL://{broker},CONTROLLER://{controller}\n{further}")
        };
        Self::start_single(&server.program(root)?, scratch, further, credentials)
    }

    /// `further` gets the addresses of the broker and of the controller.
    fn start_single(
        program: &Program,
        scratch: &Path,
        further: impl FnOnce(SocketAddr, SocketAddr) -> String,
        credentials: &[String],
    ) -> Result<Self> {
        let (broker, controller) = workspace::free_ports()?;
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, broker));
        let controller_address = SocketAddr::from((Ipv4Addr::LOCALHOST, controller));
        let properties =
            configuration::single(&configuration::log_dirs(scratch), broker, controller);
        let properties = properties + FEW_AND_FAST + &further(address, controller_address);
        let node = Running::start_standalone(program, scratch, broker, &properties, credentials)?;
        Ok(Self { processes: vec![node], address, controller_address })
    }

    /// Stops the server by SIGTERM.
    ///
    /// # Errors
    /// When it does not end cleanly within half a minute.
    pub(super) fn stop(self) -> Result<()> {
        self.processes.into_iter().try_for_each(Running::stop)
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }

    pub(super) fn controller_address(&self) -> SocketAddr {
        self.controller_address
    }

    /// The last lines of its output.
    pub(super) fn last_words(&self) -> String {
        self.processes.iter().map(Running::last_words).collect::<Vec<_>>().join("\n")
    }
}

/// Returns the lines that give a node Kafka's defaults, for a comparison with Kafka's recordings.
/// The launcher chooses the number of replicas by the size of the cluster, so those keys are
/// omitted.
///
/// # Errors
/// When the file cannot be read.
pub(super) fn kafka_defaults(root: &Path) -> Result<String> {
    let file = fs::read_to_string(root.join("config/kafka-defaults.properties"))
        .context("read Kafka's defaults")?;
    let is_about_replicas =
        |line: &str| line.contains("replication.factor") || line.contains("isr");
    Ok(file.split_inclusive('\n').filter(|line| !is_about_replicas(line)).collect())
}

/// The configuration of a server that has few groups and transactions, and those without delay.
const FEW_AND_FAST: &str = "offsets.topic.num.partitions=5
transaction.state.log.num.partitions=1
share.coordinator.state.topic.num.partitions=1
group.initial.rebalance.delay.ms=0
group.min.session.timeout.ms=1000
";
