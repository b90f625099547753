//! `klamm server status`: prints the running nodes as text, as JSON lines or as one JSON document.
//!
//! The exit codes follow the Linux Standard Base: 0 if at least one node runs and all are ready, 3
//! if no node runs, and 4 (status unknown) if a node is not ready.

use std::path::Path;
use std::process::ExitCode;

use anyhow::Result;
use java::calendar::Moment;
use java::text::comma_list;
use net::clock;
use process::control::{CONFIG, Control, DATA, NODE_ID, PROCESS_ROLE};
use process::running::{RunningNode, json_line, json_object};
use process::selection::Selection;
use process::statement::{Condition, Phase};
use serde_json::json;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::measures::duration;
use terminal::output::Output;

const JSON: OptionSpec = OptionSpec::flag("json", "Print one JSON document.");

pub const CONTROL: Control = Control {
    about: "Shows the nodes that this user runs on this machine, with offline log directories and \
            quorum problems. Exits with 0 if all are ready, 3 if none is running, and 4 if one is \
            not ready.",
    options: &[JSON, PROCESS_ROLE, NODE_ID, CONFIG, DATA, OptionSpec::HELP],
    operand: "",
};

/// The version of the JSON document. It changes when a key is removed or changes its meaning.
const DOCUMENT_VERSION: u32 = 1;

pub const NONE_RUNS: u8 = 3;
pub const NOT_READY: u8 = 4;

/// Runs the command.
///
/// # Errors
/// Fails if an option is invalid, or the running processes cannot be listed.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some(values) = CONTROL.read(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let nodes = Selection::of(&values)?.find()?;
    match out.objects() {
        Some(objects) => {
            nodes.iter().try_for_each(|node| objects.print_lines(json_line(node).as_bytes()))?
        }
        None => write!(out, "{}", text(&nodes, values.has(JSON.long)))?,
    }
    let is_ready = |node: &RunningNode| node.statement.phase == Phase::Ready;
    Ok(match nodes.is_empty() {
        true => ExitCode::from(NONE_RUNS),
        false if nodes.iter().all(is_ready) => ExitCode::SUCCESS,
        false => ExitCode::from(NOT_READY),
    })
}

/// Formats the nodes as text for people, or as one JSON document.
fn text(nodes: &[RunningNode], is_document: bool) -> String {
    if is_document {
        let nodes: Vec<_> = nodes.iter().map(json_object).collect();
        let document = json!({"version": DOCUMENT_VERSION, "nodes": nodes});
        return format!("{document:#}\n");
    }
    if nodes.is_empty() {
        return "no node is running\n".to_owned();
    }
    let now_ms = clock::wall_ms().try_into().unwrap_or_default();
    let nodes: Vec<_> = nodes.iter().map(|node| paragraph(node, now_ms)).collect();
    nodes.join("\n")
}

fn paragraph(node: &RunningNode, now_ms: u64) -> String {
    let statement = &node.statement;
    let known = statement.node.as_ref();
    let serving = statement.serving.as_ref();
    let path = |path: &Path| path.display().to_string();
    let ran = duration(now_ms.saturating_sub(statement.started_ms) / 1000);
    let advice = "the cluster has removed this broker: stop it; its next start says how to add \
                  it again";
    let rows = [
        ("attention", (statement.phase == Phase::Unregistered).then(|| advice.to_owned())),
        ("process", Some(node.pid.as_raw_pid().to_string())),
        ("since", Some(format!("{}, for {ran}", time(statement.started_ms)))),
        ("roles", known.map(|node| node.roles.join(", "))),
        ("cluster", serving.map(|serving| serving.cluster_id.clone())),
        ("listeners", serving.map(|serving| comma_list(serving.listeners.iter()))),
        ("data", known.map(|node| comma_list(node.log_dirs.iter().map(|each| each.display())))),
        (
            "metadata",
            known
                .filter(|node| !node.log_dirs.contains(&node.metadata_log_dir))
                .map(|node| path(&node.metadata_log_dir)),
        ),
        ("memory", node.anonymous_bytes().map(mebibytes)),
        ("configuration", statement.config_file.as_deref().map(path)),
        ("log", node.log_file().as_deref().map(path)),
    ];
    let name = statement.name();
    let faults = statement.condition.iter().filter(|_| statement.phase == Phase::Ready);
    let faults = faults.flat_map(faults_of).map(|fault| ("attention", Some(fault)));
    let rows =
        faults.chain(rows).filter_map(|(name, value)| Some(format!("  {name:15}{}\n", value?)));
    format!("{name} is {}\n{}", statement.phase, rows.collect::<String>())
}

/// The faults of a node that is ready, each with the next step.
fn faults_of(condition: &Condition) -> Vec<String> {
    let offline = condition.offline_log_dirs.iter().map(|path| {
        let path = path.display();
        format!(
            "log directory {path} is offline: repair or replace the disk, then restart the node"
        )
    });
    let no_vote = "this controller has no vote: add it with `klamm metadata-quorum \
                   add-controller`; after a disk replacement, remove the old voter first";
    let no_leader = "no active controller is known: a majority of the controllers may be down";
    let of_quorum = [
        (condition.is_voter == Some(false), no_vote),
        (!condition.has_active_controller, no_leader),
    ];
    let of_quorum = of_quorum.into_iter().filter(|(holds, _)| *holds);
    offline.chain(of_quorum.map(|(_, fault)| fault.to_owned())).collect()
}

/// Formats a time that is given in milliseconds since the Unix epoch.
fn time(at_ms: u64) -> String {
    format!("{} UTC", Moment::at(at_ms.cast_signed()))
}

fn mebibytes(bytes: u64) -> String {
    let tenths = bytes * 10 / (1 << 20);
    format!("{}.{} MiB", tenths / 10, tenths % 10)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_are_for_people() {
        assert_eq!(mebibytes(10_700_000), "10.2 MiB");
        assert_eq!(time(1_795_193_584_211), "2026-11-20 16:53:04 UTC");
    }
}
