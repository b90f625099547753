//! `klamm server restart`: stops each node cleanly, and starts it again in the background in the
//! way that it was started before. The command stops the next node only after the previous node is
//! ready and, if it is a broker, back in the ISR.
//!
//! A new process inherits the resource limits, priority and control group of this command, not
//! those of the former process.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::process::ExitCode;
use std::time::Instant;

use anyhow::{Context, Result, bail};
use process::background::{LOG_DIRECTORY, Launch, log_file};
use process::control::{CONFIG, Control, DATA, NODE_ID, PROCESS_ROLE, TIMEOUT_SECONDS};
use process::failure::message;
use process::running::{Invocation, RunningNode};
use process::selection::Selection;
use rustix::process::Pid;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::Output;
use terminal::{YES, confirm};

use crate::{catching_up, restart_checks, restart_risks, stop};

pub const CONTROL: Control = Control {
    about: "Restarts the nodes that this user runs on this machine, one at a time. Each is stopped \
            cleanly and started again in the background with the same arguments, working \
            directory and environment. Before the next node stops, the previous one must be \
            ready and back in the ISR of all its partitions; the command does not wait for the \
            ISR after the last node. Warns first if other nodes are down, so that the restart \
            would take the quorum's majority or an ISR that writes need.",
    options: &[PROCESS_ROLE, NODE_ID, CONFIG, DATA, TIMEOUT_SECONDS, YES, OptionSpec::HELP],
    operand: "",
};

/// Runs the command.
///
/// # Errors
/// Fails if there is no node to restart, a node does not stop, or a node would not start again.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some(values) = CONTROL.read(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    stop::deadline(&values)?;
    let nodes = Selection::of(&values)?.find()?;
    if nodes.is_empty() {
        bail!("no node to restart; `klamm server start` starts one");
    }
    for (index, node) in nodes.iter().enumerate() {
        let context = || format!("restart {}, which keeps running", node.statement.name());
        let invocation = node.invocation().context("read its command line");
        let invocation = invocation.with_context(context)?;
        // Check first, because a rejected setting or a missing file would leave the node down.
        let access =
            restart_checks::check(node, &invocation, values.has(YES.long)).with_context(context)?;
        let risks = [access.problems(), &restart_risks::find(&node.statement, &access)].concat();
        confirm(&risks, &values).with_context(|| format!("restart {}", node.statement.name()))?;
        // The timeout applies to each node.
        let deadline = stop::deadline(&values)?;
        let pid = match restart(node, invocation, deadline, out)? {
            Ok(pid) => pid,
            Err(code) => return Ok(code),
        };
        let next = &nodes[index + 1..];
        if !next.is_empty()
            && let Err(error) = catching_up::wait(pid, &access)
        {
            bail!("{}", interrupted(next, &message(&error)));
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Returns a message that explains why `nodes` were not restarted, and how to continue.
fn interrupted(nodes: &[RunningNode], reason: &str) -> String {
    let names: Vec<_> = nodes.iter().map(|node| node.statement.name()).collect();
    let ids = nodes.iter().filter_map(|node| Some(node.statement.node.as_ref()?.node_id));
    let commands = ids.map(|id| format!("`klamm server restart --node-id {id}`"));
    let commands: Vec<_> = commands.collect();
    format!(
        "restart {}, which waits for the previous node: {reason}; then continue, one by one, with \
         {}",
        names.join(", "),
        commands.join(", ")
    )
}

/// Returns the id of the new process, or its exit code if it has failed to start.
fn restart(
    node: &RunningNode,
    invocation: Invocation,
    deadline: Option<Instant>,
    out: &mut dyn Output,
) -> Result<Result<Pid, ExitCode>> {
    stop::request_stop(node)?;
    if !stop::wait(node, deadline, out)? {
        bail!("restart {}: it has not stopped yet", node.statement.name());
    }
    launch(invocation).run_until_ready(out)
}

fn launch(invocation: Invocation) -> Launch {
    let mut variables = invocation.variables.iter();
    let log_directory = variables
        .find(|(name, _)| name.as_bytes() == LOG_DIRECTORY.as_bytes())
        .map(|(_, value)| OsStr::new(value));
    let log_file =
        invocation.log_file.unwrap_or_else(|| log_file(&invocation.directory, log_directory));
    Launch {
        kind: "node",
        program: invocation.program,
        arguments: invocation.arguments,
        log_file,
        directory: invocation.directory,
        variables: Some(invocation.variables),
    }
}
