//! `klamm connectors list` and `status`.

use std::io::{self, Write};
use std::process::ExitCode;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use process::Control;
use serde_json::Value;
use terminal::Style;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::{Cell, Column, Layout, Output, Table};

use super::session::{self, RETRY_BACKOFF, Session, connector_path, optional, options};

const UNHEALTHY: u8 = 4;
const WAIT: OptionSpec = OptionSpec::optional(
    "wait",
    "SECONDS",
    "Wait at most this long for the worker to respond and the connectors to be healthy.",
);

pub const LIST: Control = Control {
    about: "Lists the connectors with their states and task counts.",
    options: options![],
    operand: "",
};

pub const STATUS: Control = Control {
    about: "Shows the state of the named connectors, or of all, with their tasks and failures. \
            Exits with 3 if a connector does not exist. Exits with 4 if a connector or task is \
            failed, unassigned or restarting, or if a running connector has no task.",
    options: options![WAIT],
    operand: "[CONNECTOR]...",
};

pub fn list(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&LIST, call, out, |session, out| {
        let columns = [
            ("name", "NAME"),
            ("type", "TYPE"),
            ("state", "STATE"),
            ("tasks", "TASKS"),
            ("running", "RUNNING"),
            ("failed", "FAILED"),
        ];
        let row = |status: &Value| {
            let count = |state| tasks(status).filter(|task| task["state"] == state).count();
            vec![
                Cell::of(status["name"].clone()),
                Cell::of(status["type"].clone()),
                state_cell(&status["connector"]),
                Cell::of(tasks(status).count()),
                Cell::of(count("RUNNING")),
                Cell::of(count("FAILED")).mark(Style::Failure, count("FAILED") > 0),
            ]
        };
        out.table(&table(&columns, statuses(session)?.iter().map(row).collect()))?;
        Ok(ExitCode::SUCCESS)
    })
}

pub fn status(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&STATUS, call, out, |session, out| {
        let seconds = session.values.number::<u32>(WAIT.long).map_err(anyhow::Error::msg)?;
        let deadline = Instant::now() + Duration::from_secs(seconds.unwrap_or(0).into());
        let (statuses, code) = loop {
            match statuses(session) {
                Ok(statuses) if statuses.iter().all(is_healthy) => break (statuses, 0),
                result if Instant::now() >= deadline => break (result?, UNHEALTHY),
                _ => thread::sleep(RETRY_BACKOFF),
            }
        };
        match out.objects() {
            Some(objects) => statuses
                .iter()
                .try_for_each(|status| objects.print_lines(format!("{status}\n").as_bytes()))?,
            None => print_jobs(&statuses, out)?,
        }
        // An unassigned connector or task has no stack trace, so query the worker's health for the
        // reason. Kafka before 3.9 has no `/health`.
        if statuses.iter().flat_map(jobs).any(|job| job["state"] == "UNASSIGNED")
            && let Err(problem) = optional(session.get("/health"))
        {
            out.flush()?;
            let _ = writeln!(io::stderr(), "warning: {problem:#}");
        }
        Ok(code.into())
    })
}

/// The statuses of the named connectors, or of all in the order of their names.
fn statuses(session: &Session) -> Result<Vec<Value>> {
    if !session.operands.is_empty() {
        let status = |name: &String| match optional(session.get(&connector_path(name, "/status")))?
        {
            Some(status) => Ok(status),
            None => session.get(&connector_path(name, "")).map(|_| unassigned(name)),
        };
        return session.operands.iter().map(status).collect();
    }
    // The expanded list omits connectors that have no status yet.
    let names = serde_json::from_value(session.get("/connectors")?);
    let mut names: Vec<String> = names.context("read the list of connectors")?;
    names.sort();
    let expanded = session.get("/connectors?expand=status")?;
    let status = |name: &String| expanded[name].get("status").cloned().unwrap_or(unassigned(name));
    Ok(names.iter().map(status).collect())
}

fn unassigned(name: &str) -> Value {
    serde_json::json!({"name": name, "connector": {"state": "UNASSIGNED"}, "tasks": []})
}

fn is_healthy(status: &Value) -> bool {
    let is_idle = status["connector"]["state"] == "RUNNING" && tasks(status).next().is_none();
    let is_settled =
        |job: &Value| matches!(job["state"].as_str(), Some("RUNNING" | "PAUSED" | "STOPPED"));
    !is_idle && jobs(status).all(is_settled)
}

fn print_jobs(statuses: &[Value], out: &mut dyn Output) -> Result<()> {
    let all = || statuses.iter().flat_map(|status| jobs(status).map(|job| (&status["name"], job)));
    let rows = all().map(|(name, job)| {
        let [name, id, worker] =
            [name, &job["id"], &job["worker_id"]].map(Value::clone).map(Cell::of);
        vec![name, id, state_cell(job), worker]
    });
    let columns = [("", "NAME"), ("", "TASK"), ("", "STATE"), ("", "WORKER")];
    out.table(&table(&columns, rows.collect()))?;
    for (name, job) in all() {
        if let (Some(name), Some(trace)) = (name.as_str(), job["trace"].as_str()) {
            let task = job.get("id").map(|id| format!(", task {id}")).unwrap_or_default();
            writeln!(out, "\n{name}{task}: {}", trace.trim_end())?;
        }
    }
    Ok(())
}

fn tasks(status: &Value) -> impl Iterator<Item = &Value> {
    status["tasks"].as_array().into_iter().flatten()
}

/// The connector instance and its tasks.
fn jobs(status: &Value) -> impl Iterator<Item = &Value> {
    [&status["connector"]].into_iter().chain(tasks(status))
}

fn state_cell(job: &Value) -> Cell {
    Cell::of(job["state"].clone()).mark(Style::Failure, job["state"] == "FAILED")
}

/// A table with the JSON name and the heading of each column.
pub(super) fn table(columns: &[(&'static str, &'static str)], rows: Vec<Vec<Cell>>) -> Table {
    let columns = columns.iter().map(|(json, heading)| Column::fitted(json, heading));
    Table { layout: Layout::HEADED_AT_ONCE, columns: columns.collect(), rows }
}
