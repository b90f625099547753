//! `cargo xtask bench connect`: Klamm's Connect worker beside Java's, both on a Klamm node. In the
//! results, the server `kafka` stands for the Java worker.
//!
//! The scenarios are in `benches/connect/main.py`, which starts workers and PostgreSQL with the
//! harness of `tests/compat`.

use std::fs;
use std::process::Command;

use anyhow::{Context, Result};

use super::load::number;
use super::servers::Server;
use super::{Bench, Keep};
use crate::workspace;

/// Each scenario and its figures.
const SCENARIOS: &[(&str, &[&str])] = &[
    ("start", &["rest_ms", "resident_mib"]),
    ("files", &["cpu_us", "per_s", "resident_mib"]),
    ("postgres", &["p50_ms", "p99_ms", "cpu_us", "backlog_cpu_us", "per_s", "resident_mib"]),
    ("java", &["cpu_us", "per_s", "resident_mib"]),
];

/// Measures one worker in all scenarios, each on a fresh node.
///
/// # Errors
/// When the node, the worker or PostgreSQL fails, or a record does not arrive.
pub(super) fn visit(bench: &Bench, worker: Server, keep: Keep) -> Result<()> {
    for (name, measures) in SCENARIOS.iter().filter(|it| bench.is_chosen(it.0)) {
        let folder = bench.fresh_folder()?;
        let mut command = Command::new(bench.root.join("tests/compat/harness/run"));
        command.arg("../../benches/connect").arg(bench.program(Server::Klamm).path()).arg(&folder);
        command.args([worker.name(), name]);
        command.args([bench.size.records, bench.size.latency_seconds].map(|it| it.to_string()));
        let output = workspace::output(&mut command).with_context(|| format!("measure {name}"))?;
        let figures = serde_json::from_slice(&output).context("parse the figures")?;
        let figures = measures.iter().map(|&measure| Ok((measure, number(&figures, measure)?)));
        keep(&format!("connect-{name}"), figures.collect::<Result<_>>()?);
        fs::remove_dir_all(folder).context("remove the node's folder")?;
    }
    Ok(())
}
