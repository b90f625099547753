//! The processes of a cluster: a controller and three brokers of one program, with the same
//! configuration for Apache Kafka and Klamm.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::bench::servers::{Program, Running, Voters};
use crate::bench::traffic;
use crate::workspace;

pub(crate) const BROKERS: usize = 3;
const CONTROLLER: usize = 100;

/// The processes, which are killed when this is dropped.
pub(in crate::bench) struct Cluster<'a> {
    program: &'a Program,
    brokers: Vec<Running>,
    _controller: Running,
}

impl<'a> Cluster<'a> {
    /// Starts all nodes on empty, formatted folders below `folder`, with further `properties`.
    ///
    /// # Errors
    /// When one does not answer in time.
    pub(in crate::bench) fn format_and_start(
        program: &'a Program,
        folder: &Path,
        properties: &str,
    ) -> Result<Self> {
        let (controller_port, _) = workspace::free_ports()?;
        let start = |id: usize| {
            let is_controller = id == CONTROLLER;
            let port = if is_controller { controller_port } else { workspace::free_ports()?.0 };
            let home = folder.join(id.to_string());
            fs::create_dir_all(home.join("data")).context("create a folder for a node")?;
            let configuration = home.join("server.properties");
            let properties = base_properties(&home, id, port, controller_port) + properties;
            fs::write(&configuration, properties).context("write server.properties")?;
            let voters = if is_controller { Voters::ItAlone } else { Voters::Others };
            program.format(&configuration, voters)?;
            Running::start(program, &home, port)
        };
        let controller = start(CONTROLLER)?;
        let brokers = (1..=BROKERS).map(start).collect::<Result<_>>()?;
        Ok(Self { program, brokers, _controller: controller })
    }

    /// The first broker's, for clients.
    pub(in crate::bench) fn address(&self) -> SocketAddr {
        self.brokers[0].address()
    }

    /// Process ids of the brokers.
    pub(in crate::bench) fn broker_ids(&self) -> Vec<u32> {
        self.brokers.iter().map(Running::id).collect()
    }

    /// Writes the records of a topic to the disks, so that these are idle afterwards.
    ///
    /// # Errors
    /// When a disk fails.
    pub(super) fn sync_logs(&self, topic: &str) -> Result<()> {
        self.brokers.iter().try_for_each(|broker| traffic::sync_logs(broker.data(), topic))
    }

    /// Stops the last broker cleanly.
    ///
    /// # Errors
    /// When it does not end in time.
    pub(super) fn stop_last(&mut self) -> Result<Stopped> {
        let last = self.brokers.pop().context("stop a broker: there is none")?;
        let stopped = Stopped { port: last.address().port(), folder: last.folder().to_owned() };
        last.stop()?;
        Ok(stopped)
    }

    /// Starts it again on its data.
    ///
    /// # Errors
    /// When it does not answer in time.
    pub(super) fn start_again(&mut self, stopped: &Stopped) -> Result<()> {
        self.brokers.push(Running::start(self.program, &stopped.folder, stopped.port)?);
        Ok(())
    }
}

/// A broker that was stopped.
pub(super) struct Stopped {
    port: u16,
    folder: PathBuf,
}

/// Kafka's defaults, except for what three replicas need.
fn base_properties(home: &Path, id: usize, port: u16, controller_port: u16) -> String {
    let (role, listener) =
        if id == CONTROLLER { ("controller", "CONTROLLER") } else { ("broker", "PLAINTEXT") };
    format!(
        "process.roles={role}
node.id={id}
listeners={listener}://127.0.0.1:{port}
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:{controller_port}
log.dirs={}
default.replication.factor=3
min.insync.replicas=2
",
        home.join("data").display()
    )
}
