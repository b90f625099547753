//! The processes of a cluster: a controller and three brokers of one program, with the same
//! configuration for Apache Kafka and Klamm.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::bench::servers::MIN_ISR;
use crate::bench::traffic;
use crate::launcher::{self, Program, Running};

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
        let further = format!("{MIN_ISR}{properties}");
        let (controller, brokers) = launcher::start_cluster(program, folder, &further)?;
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
