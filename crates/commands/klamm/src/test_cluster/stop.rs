//! `klamm cluster stop` and `kill`: shut nodes down cleanly, or end them as a crash would.

use std::process::ExitCode;

use anyhow::{Context, Result, bail};
use daemon::stop::{deadline, stop_nodes, wait};
use process::control::{Control, TIMEOUT_SECONDS};
use process::running::{self, RunningNode};
use rustix::process::Signal;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::Output;

use super::directory::ClusterDirectory;
use super::parts::Part;
use super::{DATA, directory_of, node_id};

pub const STOP: Control = Control {
    about: "Shuts down a test cluster on this machine with its parts, and waits until all \
            have exited. The data is kept. With an ID, stops only that node.",
    options: &[DATA, TIMEOUT_SECONDS, OptionSpec::HELP],
    operand: "[ID]",
};

pub const KILL: Control = Control {
    about: "Kills a node of a test cluster on this machine with SIGKILL, to simulate a crash.",
    options: &[DATA, OptionSpec::HELP],
    operand: "ID",
};

/// Runs `klamm cluster stop`.
///
/// # Errors
/// Fails if there is no node to stop, or a node does not stop.
pub fn stop(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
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
        // A worker needs the brokers to commit its offsets, so the parts stop first.
        let mut has_stopped_part = false;
        for part in Part::ALL.into_iter().rev() {
            if part.stop(&cluster)? {
                out.heading(&format!("the {} has stopped", part.name()))?;
                has_stopped_part = true;
            }
        }
        warn_of_other_clients(&processes)?;
        if processes.is_empty() && has_stopped_part {
            return Ok(ExitCode::SUCCESS);
        }
    }
    stop_nodes(&processes, deadline, out)?;
    Ok(ExitCode::SUCCESS)
}

/// A registry or a worker that the user has started separately keeps running. After the cluster is
/// created again, it would keep showing the schemas and connectors of the old cluster.
fn warn_of_other_clients(nodes: &[RunningNode]) -> Result<()> {
    let Some(serving) = nodes.iter().find_map(|node| node.statement.serving.as_ref()) else {
        return Ok(());
    };
    for part in [Part::Registry, Part::Worker] {
        for process in running::find(part.process_name())? {
            if let Some(url) = process.url_in(serving) {
                terminal::warn(format_args!(
                    "the {} at {url} uses this cluster and keeps running; before you delete the \
                     cluster, run `klamm {} stop {}`",
                    part.name(),
                    part.id(),
                    process.pid.as_raw_pid()
                ));
            }
        }
    }
    Ok(())
}

/// Runs `klamm cluster kill`.
///
/// # Errors
/// Fails if the node is not running.
pub fn kill(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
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
