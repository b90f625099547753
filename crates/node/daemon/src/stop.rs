//! `klamm server stop` and `kafka-server-stop`. Like Kafka's script, `kafka-server-stop` does not
//! wait for the nodes, ignores arguments other than `--node-id`, `--process-role` and `--help`, and
//! sends the signal that the variable `SIGNAL` names. In the node, `run` handles the signal.

use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use process::control::{CONFIG, Control, DATA, NODE_ID, PROCESS_ROLE, TIMEOUT_SECONDS};
use process::running::{self, RunningNode};
use process::selection::Selection;
use process::{environment, presence};
use rustix::process::Signal;
use terminal::arguments::{OptionSpec, Values};
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;

pub const CONTROL: Control = Control {
    about: "Shuts down the nodes that this user runs on this machine, controllers last, and waits \
            until they have exited.",
    options: &[PROCESS_ROLE, NODE_ID, CONFIG, DATA, TIMEOUT_SECONDS, OptionSpec::HELP],
    operand: "",
};

/// The name of Kafka's script.
const SCRIPT: &str = "kafka-server-stop";

/// The environment variable that makes the script send a signal other than TERM.
const SIGNAL: &str = "SIGNAL";

/// Runs the command.
///
/// # Errors
/// Fails if there is no node to stop, or a node does not stop.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    if call.program == SCRIPT && !call.arguments.iter().any(|each| each == "--help") {
        return run_as_script(&call.arguments, out);
    }
    let Some(values) = CONTROL.read(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let deadline = deadline(&values)?;
    stop_nodes(&Selection::of(&values)?.find()?, deadline, out)?;
    Ok(ExitCode::SUCCESS)
}

/// Stops the nodes, and waits until they have exited. Controllers stop last, because a stopping
/// broker needs a controller to hand over its partitions, and would wait minutes for one.
///
/// # Errors
/// Fails if `nodes` is empty, or a node does not stop.
pub fn stop_nodes(
    nodes: &[RunningNode],
    deadline: Option<Instant>,
    out: &mut dyn Output,
) -> Result<()> {
    if nodes.is_empty() {
        bail!("no node to stop");
    }
    let (controllers, brokers): (Vec<_>, Vec<_>) = nodes.iter().partition(|node| {
        let known = node.statement.node.as_ref();
        known.is_some_and(|node| node.roles.iter().any(|role| role == "controller"))
    });
    let mut running = 0;
    for group in [brokers, controllers] {
        for node in &group {
            request_stop(node)?;
        }
        for node in &group {
            running += usize::from(!wait(node, deadline, out)?);
        }
    }
    match running {
        0 => Ok(()),
        _ => bail!("stop nodes: {running} of {} are still running", nodes.len()),
    }
}

/// Returns the deadline that `--timeout-seconds` sets, counted from now, if the option is given.
pub fn deadline(values: &Values) -> Result<Option<Instant>> {
    let given = values.last(TIMEOUT_SECONDS.long);
    let seconds = given.map(|text| {
        let context = || format!("read --timeout-seconds `{text}`");
        text.parse().with_context(context)
    });
    let wait = seconds.transpose()?.map(Duration::from_secs);
    // A deadline that overflows the clock counts as no deadline.
    Ok(wait.and_then(|wait| Instant::now().checked_add(wait)))
}

pub(super) fn request_stop(node: &RunningNode) -> Result<()> {
    let context = || format!("signal {}", process_name(node));
    node.ask_to_stop().with_context(context)
}

/// Waits for a signaled node to exit, prints the outcome, and returns whether the node has exited.
pub fn wait(node: &RunningNode, deadline: Option<Instant>, out: &mut dyn Output) -> Result<bool> {
    let context = || format!("wait for {}", process_name(node));
    let has_ended = node.wait(deadline).with_context(context)?;
    let outcome = if has_ended { "has stopped" } else { "still runs" };
    out.rows([object(node, has_ended)], || format!("{} {outcome}\n", process_name(node)))?;
    out.flush()?;
    Ok(has_ended)
}

/// Returns the outcome as JSON, with the same keys as `klamm server status`.
fn object(node: &RunningNode, has_ended: bool) -> Object {
    let state = if has_ended { "stopped" } else { "stopping" };
    let known = node.statement.node.as_ref();
    Object::new()
        .with("nodeId", known.map(|node| node.node_id))
        .with("pid", node.pid.as_raw_pid())
        .with("state", state)
}

fn process_name(node: &RunningNode) -> String {
    let pid = node.pid.as_raw_pid();
    format!("{} (process {pid})", node.statement.name())
}

fn run_as_script(arguments: &[String], out: &mut dyn Output) -> Result<ExitCode> {
    let node_id = value(arguments, NODE_ID.long);
    let roles = value(arguments, PROCESS_ROLE.long);
    if node_id.is_some() && roles.is_some() {
        writeln!(
            out,
            "When both node-id and process-role are provided, the value for node-id will take \
             precedence"
        )?;
    }
    let variables = environment::variables();
    let signal = match environment::variable(&variables, SIGNAL).unwrap_or_default() {
        "" => Signal::TERM,
        name => signal(name).with_context(|| format!("send signal `{name}`: there is none"))?,
    };
    let nodes = running::find(presence::PROCESS_NAME)?;
    if nodes.is_empty() {
        writeln!(out, "No kafka server to stop")?;
        return Ok(ExitCode::FAILURE);
    }
    for node in nodes {
        // Kafka's script compares the values as strings, and succeeds even if no node matches.
        let statement = node.statement.node.as_ref();
        let is_meant = match (node_id, roles) {
            (Some(id), _) => statement.is_some_and(|node| node.node_id.to_string() == id),
            (None, Some(roles)) => statement.is_some_and(|node| has_roles(&node.roles, roles)),
            (None, None) => true,
        };
        match (is_meant, signal) {
            (false, _) => {}
            (true, Signal::TERM) => request_stop(&node)?,
            (true, signal) => node.signal(signal)?,
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn has_roles(roles: &[String], text: &str) -> bool {
    let mut given: Vec<_> = text.split(',').collect();
    given.sort_unstable();
    roles == given
}

/// Returns the value of an option, which is given as `--long=value` or as `--long value`.
fn value<'a>(arguments: &'a [String], long: &str) -> Option<&'a str> {
    let mut rest = arguments.iter();
    while let Some(argument) = rest.next() {
        let Some(behind) = argument.strip_prefix("--").and_then(|text| text.strip_prefix(long))
        else {
            continue;
        };
        return match behind.strip_prefix('=') {
            Some(value) => Some(value),
            None if behind.is_empty() => rest.next().map(String::as_str),
            None => continue,
        };
    }
    None
}

/// Parses the name or number of a signal, as `kill -s` accepts it.
fn signal(name: &str) -> Option<Signal> {
    let name = name.to_uppercase();
    match name.strip_prefix("SIG").unwrap_or(&name) {
        "TERM" | "15" => Some(Signal::TERM),
        "INT" | "2" => Some(Signal::INT),
        "HUP" | "1" => Some(Signal::HUP),
        "QUIT" | "3" => Some(Signal::QUIT),
        "KILL" | "9" => Some(Signal::KILL),
        "ABRT" | "6" => Some(Signal::ABORT),
        "STOP" | "19" => Some(Signal::STOP),
        "CONT" | "18" => Some(Signal::CONT),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_script_finds_its_options_among_anything() {
        let check = |line: &str, expected: Option<&str>| {
            let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
            assert_eq!(value(&arguments, "node-id"), expected, "{line}");
        };
        check("config/server.properties", None);
        check("x --node-id=1 -y", Some("1"));
        check("--node-id 1", Some("1"));
        check("--node-ids=2 --node-id=", Some(""));
        check("--node-id", None);
    }

    #[test]
    fn roles_and_signals_go_by_their_names() {
        let both = ["broker", "controller"].map(str::to_owned);
        assert!(has_roles(&both, "controller,broker"));
        assert!(!has_roles(&both, "broker"));
        assert_eq!(signal("sigkill"), Some(Signal::KILL));
        assert_eq!(signal("15"), Some(Signal::TERM));
        assert_eq!(signal("TERMINATE"), None);
    }
}
