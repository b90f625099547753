//! `klamm cluster status`: prints the nodes and the parts of a test cluster, with their states.

use std::process::ExitCode;

use anyhow::Result;
use daemon::status::{NONE_RUNS, NOT_READY};
use process::Control;
use process::running::RunningNode;
use process::statement::Phase;
use terminal::Style;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::{Cell, Column, Layout, Output, Table, Width};

use super::directory::{ClusterDirectory, Running};
use super::parts::Part;
use super::{DATA, directory_of};

pub const CONTROL: Control = Control {
    about: "Shows the nodes and the parts of a test cluster on this machine. Exits with 0 if all \
            nodes are ready, 3 if none is running, and 4 otherwise.",
    options: &[DATA, OptionSpec::HELP],
    operand: "",
};

/// Runs the command.
///
/// # Errors
/// Fails if there is no cluster, or the running processes cannot be listed.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some(values) = CONTROL.read(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let cluster = ClusterDirectory::open(directory_of(&values))?;
    let running = cluster.running()?;
    out.table(&table(&cluster, &running))?;
    let parts = parts_table(&cluster)?;
    if !parts.rows.is_empty() {
        out.table(&parts)?;
    }
    let ready = running.values().filter(|process| process.statement.phase == Phase::Ready);
    Ok(match ready.count() {
        _ if running.is_empty() => ExitCode::from(NONE_RUNS),
        count if count == cluster.nodes.len() => ExitCode::SUCCESS,
        _ => ExitCode::from(NOT_READY),
    })
}

pub(super) fn table(cluster: &ClusterDirectory, running: &Running) -> Table {
    let rows = cluster.nodes.iter().map(|node| {
        let process = running.get(&node.id);
        let phase = process.map(|process| process.statement.phase);
        let state = phase.map_or_else(|| "stopped".to_owned(), |phase| phase.to_string());
        let roles = node.role.names();
        let each: Vec<_> = roles.split(',').map(str::to_owned).collect();
        vec![
            Cell::of(node.id),
            Cell::with_text(each, roles.to_owned()),
            Cell::of(process.and_then(address)),
            Cell::of(process.map(|process| process.pid.as_raw_pid())),
            Cell::of(state).mark(Style::Warning, phase != Some(Phase::Ready)),
        ]
    });
    Table {
        layout: Layout::HEADED_AT_ONCE,
        columns: vec![
            Column::new("nodeId", "NODE", Width::AtLeast(4)),
            Column::new("roles", "ROLE", Width::AtLeast(10)),
            Column::new("address", "ADDRESS", Width::AtLeast(15)),
            Column::new("pid", "PID", Width::AtLeast(7)),
            Column::new("state", "STATE", Width::Fixed(0)).essential(),
        ],
        rows: rows.collect(),
    }
}

fn parts_table(cluster: &ClusterDirectory) -> Result<Table> {
    let mut rows = Vec::new();
    for (part, process) in Part::of(cluster)? {
        let state = if process.is_some() { "running" } else { "stopped" };
        rows.push(vec![
            Cell::of(part.id()),
            Cell::of(part.url(cluster)?),
            Cell::of(process.as_ref().map(|process| process.pid.as_raw_pid())),
            Cell::of(state).mark(Style::Warning, process.is_none()),
        ]);
    }
    let columns = vec![
        Column::fitted("part", "PART"),
        Column::fitted("url", "URL"),
        Column::new("pid", "PID", Width::AtLeast(7)),
        Column::new("state", "STATE", Width::Fixed(0)).essential(),
    ];
    Ok(Table { layout: Layout::HEADED, columns, rows })
}

/// Returns the first advertised address of a node, or `None` until the node is ready.
pub(super) fn address(process: &RunningNode) -> Option<String> {
    let listener = process.statement.serving.as_ref()?.listeners.first()?;
    Some(listener.address.to_string())
}
