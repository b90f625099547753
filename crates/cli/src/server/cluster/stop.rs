//! `klamm cluster stop` and `kill`: end nodes in order, or as a crash would.

use std::process::ExitCode;

use anyhow::{Context, Result, bail};
use rustix::process::Signal;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::Output;

use super::directory::ClusterDirectory;
use super::{DATA, directory_of, node_id, registry};
use crate::process::control::{Control, TIMEOUT_SECONDS};
use crate::server::consoles;
use crate::server::stop::{deadline, stop_nodes, wait};

pub(crate) const STOP: Control = Control {
    about: "Shuts down a test cluster on this machine, and waits until its nodes have exited. The \
            data is kept. With an ID, stops only that node.",
    options: &[DATA, TIMEOUT_SECONDS, OptionSpec::HELP],
    operand: "[ID]",
};

pub(crate) const KILL: Control = Control {
    about: "Kills a node of a test cluster on this machine with SIGKILL, to simulate a crash.",
    options: &[DATA, OptionSpec::HELP],
    operand: "ID",
};

/// Runs `stop`.
///
/// # Errors
/// When there is no node to stop, or one does not stop.
pub(crate) fn stop(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((values, id)) = STOP.read_with_operand(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let deadline = deadline(&values)?;
    let cluster = ClusterDirectory::open(directory_of(&values))?;
    let id = id.as_deref().map(node_id).transpose()?;
    cluster.select(id)?;
    let mut running = cluster.running()?;
    running.retain(|node, _| id.is_none_or(|id| *node == id));
    let processes: Vec<_> = running.into_values().collect();
    if id.is_none() {
        let stopped = [
            consoles::stop_for_cluster(&cluster.path)?.then_some("console"),
            registry::stop(&cluster)?.then_some("schema registry"),
        ];
        for name in stopped.iter().flatten() {
            out.heading(&format!("the {name} has stopped"))?;
        }
        if processes.is_empty() && stopped.iter().any(Option::is_some) {
            return Ok(ExitCode::SUCCESS);
        }
    }
    stop_nodes(&processes, deadline, out)?;
    Ok(ExitCode::SUCCESS)
}

/// Runs `kill`.
///
/// # Errors
/// When the node does not run.
pub(crate) fn kill(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((values, id)) = KILL.read_with_operand(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let cluster = ClusterDirectory::open(directory_of(&values))?;
    let id = node_id(&id.unwrap_or_default())?;
    cluster.select(Some(id))?;
    let Some(process) = cluster.running()?.remove(&id) else {
        bail!("node {id} is not running");
    };
    process.signal(Signal::KILL).with_context(|| format!("kill node {id}"))?;
    wait(&process, None, out)?;
    Ok(ExitCode::SUCCESS)
}
