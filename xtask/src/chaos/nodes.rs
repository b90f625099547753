//! Nodes of a cluster, as a run needs them: on this machine, or on a machine each.

use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use anyhow::{Result, bail};

use super::faults::Fault;
use crate::{tool, workspace};

pub(super) trait Nodes {
    /// The program that they run.
    fn program(&self) -> &Path;

    /// Their ids. All of them are brokers.
    fn brokers(&self) -> RangeInclusive<u16>;

    /// Addresses of the brokers for clients.
    fn bootstrap(&self) -> String;

    fn metrics_address(&self, node: u16) -> SocketAddr;

    /// The file that the output of a node goes to.
    fn output(&self, node: u16) -> PathBuf;

    /// The log directories of a node that does not run.
    fn log_directories(&self, node: u16) -> Vec<PathBuf>;

    /// Starts a node, and returns when it is ready.
    ///
    /// # Errors
    /// When it is not ready in time.
    fn start_node(&self, node: u16) -> Result<()>;

    /// Starts all nodes of a stopped cluster, and returns when they are ready.
    ///
    /// # Errors
    /// When one is not ready in time.
    fn start_all(&self) -> Result<()> {
        bail!("start all nodes: only processes on this machine support it")
    }

    /// Stops a node cleanly.
    ///
    /// # Errors
    /// When it does not end in time.
    fn stop_node(&self, node: u16) -> Result<()>;

    /// # Errors
    /// When the node does not run.
    fn kill_node(&self, node: u16) -> Result<()>;

    /// Sends a signal such as `STOP` to a node.
    ///
    /// # Errors
    /// When the node does not run.
    fn signal(&self, node: u16, signal: &str) -> Result<()>;

    /// Stops all nodes cleanly.
    ///
    /// # Errors
    /// When one does not end in time.
    fn stop(&self) -> Result<()>;

    /// # Errors
    /// When a node does not run or is not ready; the message has their states.
    fn check_ready(&self) -> Result<()>;

    /// Establishes the preconditions of a fault, such as a snapshot to return to.
    ///
    /// # Errors
    /// When they are not met in time.
    fn prepare(&self, _fault: &Fault, _node: u16) -> Result<()> {
        Ok(())
    }

    /// Makes a fault happen that is more than a signal, and only possible on such nodes.
    ///
    /// # Errors
    /// When it cannot be carried out.
    fn strike(&self, fault: &Fault, node: u16) -> Result<()>;

    /// Ends such a fault, and returns when the node is ready.
    ///
    /// # Errors
    /// When the node does not start.
    fn mend(&self, fault: &Fault, node: u16) -> Result<()>;

    /// The node whose controller is active.
    ///
    /// # Errors
    /// When there is none.
    fn active_controller(&self) -> Result<u16> {
        tool::quorum_status(self.program(), &self.bootstrap(), "LeaderId:")
    }

    /// Creates a topic whose partitions have these replicas, their leaders first.
    ///
    /// # Errors
    /// When it is refused.
    fn create_topic(&self, name: &str, replicas: &[Vec<u16>]) -> Result<()> {
        let joined =
            |brokers: &Vec<u16>| brokers.iter().map(u16::to_string).collect::<Vec<_>>().join(":");
        let assignment = replicas.iter().map(joined).collect::<Vec<_>>().join(",");
        let mut create = tool::command(self.program(), "topics", &self.bootstrap());
        create.args(["--create", "--topic", name, "--replica-assignment", &assignment]);
        workspace::output(&mut create)?;
        Ok(())
    }
}
