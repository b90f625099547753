//! Three nodes of one program that are broker and controller, with the same configuration for
//! Apache Kafka and Klamm.

use std::path::{Path, PathBuf};
use std::thread;

use anyhow::{Context, Result};

use crate::bench::servers::MIN_ISR;
use crate::launcher::{Program, Running, configuration};
use crate::{tool, workspace};

pub(super) const NODES: usize = 3;

/// The processes, which are killed when this is dropped.
pub(super) struct Nodes<'a> {
    program: &'a Program,
    /// The tool that both servers are asked with.
    klamm: &'a Path,
    nodes: Vec<Node>,
}

struct Node {
    folder: PathBuf,
    port: u16,
    /// Missing while it is down.
    running: Option<Running>,
}

impl<'a> Nodes<'a> {
    /// Starts all nodes on empty, formatted folders below `folder`.
    ///
    /// # Errors
    /// When one does not answer in time.
    pub(super) fn format_and_start(
        program: &'a Program,
        klamm: &'a Path,
        folder: &Path,
    ) -> Result<Self> {
        let ports = (0..NODES).map(|_| workspace::free_ports()).collect::<Result<Vec<_>>>()?;
        let mut nodes = Vec::new();
        for (&(port, _), id) in ports.iter().zip(1_usize..) {
            let folder = folder.join(id.to_string());
            program.format(&folder, &(configuration::voter(&folder, id, &ports) + MIN_ISR), &[])?;
            nodes.push(Node { folder, port, running: None });
        }
        // None of them answers before two have elected a controller.
        thread::scope(|scope| {
            let start = |node| scope.spawn(|| Node::start(node, program));
            let starts: Vec<_> = nodes.iter_mut().map(start).collect();
            starts.into_iter().try_for_each(|it| it.join().expect("no start panics"))
        })?;
        Ok(Self { program, klamm, nodes })
    }

    /// Addresses of all nodes, also of those that are down.
    pub(super) fn bootstrap(&self) -> String {
        let addresses = self.nodes.iter().map(|node| format!("127.0.0.1:{}", node.port));
        addresses.collect::<Vec<_>>().join(",")
    }

    /// Index of the node whose controller is active.
    ///
    /// # Errors
    /// When there is none.
    pub(super) fn active(&self) -> Result<usize> {
        let id: usize = tool::quorum_status(self.klamm, &self.bootstrap(), "LeaderId:")?;
        id.checked_sub(1).context("find the active controller: there is none")
    }

    /// Runs a command of `klamm` that takes the address of the cluster, and returns its output.
    ///
    /// # Errors
    /// When it fails.
    pub(super) fn ask(&self, command: &str, arguments: &[&str]) -> Result<String> {
        let mut asked = tool::command(self.klamm, command, &self.bootstrap());
        Ok(String::from_utf8(workspace::output(asked.args(arguments))?)?)
    }

    /// # Errors
    /// When it does not run.
    pub(super) fn kill(&mut self, index: usize) -> Result<()> {
        self.take(index)?.kill();
        Ok(())
    }

    /// # Errors
    /// When it does not end in time.
    pub(super) fn stop(&mut self, index: usize) -> Result<()> {
        self.take(index)?.stop()
    }

    /// Starts a node that is down.
    ///
    /// # Errors
    /// When it does not answer in time.
    pub(super) fn start(&mut self, index: usize) -> Result<()> {
        self.nodes[index].start(self.program)
    }

    /// Sends a signal such as `STOP`.
    ///
    /// # Errors
    /// When it does not run.
    pub(super) fn signal(&self, index: usize, signal: &str) -> Result<()> {
        self.nodes[index].running.as_ref().context("signal a node: it is down")?.signal(signal)
    }

    fn take(&mut self, index: usize) -> Result<Running> {
        self.nodes[index].running.take().context("end a node: it is down")
    }
}

impl Node {
    fn start(&mut self, program: &Program) -> Result<()> {
        self.running = Some(Running::start(program, &self.folder, self.port)?);
        Ok(())
    }
}
