//! `cargo xtask bench balance`, `connect`, `console`, `groups`, `schemas`, `tiered` and
//! `zookeeper`. In the results, the server `kafka` stands for the
//! [baseline](super::servers::baseline) of the scenario.
//!
//! The scenarios are in `benches/NAME/main.py`, which starts its processes with the harness of
//! `tests/compat` and prints a JSON object of figures.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};

use super::load::number;
use super::options::Options;
use super::servers::Server;
use super::{Bench, Keep, Record};
use crate::workspace;

pub(super) struct Script {
    name: &'static str,
    /// Each scenario and its figures.
    scenarios: &'static [(&'static str, &'static [&'static str])],
}

const BALANCE: Script = Script {
    name: "balance",
    scenarios: &[
        ("join", &["copied_gib", "share_gib", "ratio"]),
        ("drain", &["seconds", "quiet_p99_ms", "p99_ms", "p99_ratio"]),
    ],
};

const BALANCE_WITHOUT_BASELINE: Script = Script {
    name: "balance",
    scenarios: &[
        ("optimum", &["mean_ratio", "max_ratio"]),
        ("plan", &["seconds", "resident_mib", "small_s", "growth"]),
        ("idle", &["off_percent", "heal_percent", "continuous_percent"]),
    ],
};

pub(super) const CONNECT: Script = Script {
    name: "connect",
    scenarios: &[
        ("start", &["rest_ms", "resident_mib"]),
        ("files", &["cpu_us", "per_s", "resident_mib"]),
        ("postgres", &["p50_ms", "p99_ms", "cpu_us", "backlog_cpu_us", "per_s", "resident_mib"]),
        ("java", &["cpu_us", "per_s", "resident_mib"]),
    ],
};

pub(super) const CONSOLE: Script = Script {
    name: "console",
    scenarios: &[
        (
            "large",
            &["paint_ms", "overview_ms", "list_ms", "leader_ms", "resident_mib", "cpu_percent"],
        ),
        ("records", &["text_s", "regex_s", "json_s", "stop_ms", "record_ms", "key_ms", "per_s"]),
    ],
};

pub(super) const GROUPS: Script = Script {
    name: "groups",
    scenarios: &[("batches", &["cpu_us", "per_s"]), ("latency", &["p50_ms", "p99_ms"])],
};

pub(super) const SCHEMAS: Script = Script {
    name: "schemas",
    scenarios: &[
        ("reads", &["cpu_us"]),
        ("large", &["start_s", "writable_s", "resident_mib", "register_ms"]),
        ("serde", &["write_ns", "read_ns"]),
    ],
};

const TIERED: Script = Script {
    name: "tiered",
    scenarios: &[(
        "directory",
        &["upload_cpu_s_per_gb", "read_cpu_s_per_gb", "read_mb_per_s", "peak_mib"],
    )],
};

const TIERED_WITHOUT_BASELINE: Script = Script {
    name: "tiered",
    scenarios: &[(
        "live",
        &[
            "p99_ms",
            "uploads_ratio",
            "uploads_percent",
            "readers_ratio",
            "readers_percent",
            "scrubbing_ratio",
        ],
    )],
};

pub(super) const ZOOKEEPER: Script = Script {
    name: "zookeeper",
    scenarios: &[
        ("read", &["cpu_us", "per_s", "pipelined_cpu_us", "pipelined_per_s"]),
        ("write", &["cpu_us", "per_s", "pipelined_cpu_us", "pipelined_per_s"]),
        ("failover", &["median_ms", "max_ms"]),
    ],
};

/// Builds the planner's program, and measures all rounds of the balancer's scenarios.
///
/// # Errors
/// As [`Script::measure_with_load`].
pub(super) fn measure_balance(bench: &Bench, options: &Options, record: &mut Record) -> Result<()> {
    let planner = workspace::built_for_release(bench.root, "load-balance")?;
    let visit = |bench: &Bench, server, keep: Keep| {
        BALANCE.visit(bench, Some(&planner), server, &mut *keep)?;
        if server == Server::Kafka {
            return Ok(());
        }
        BALANCE_WITHOUT_BASELINE.visit(bench, Some(&planner), server, keep)
    };
    bench.rounds(options, visit, record)
}

/// Measures one server in the scenarios of tiered storage that it takes part in.
///
/// # Errors
/// As [`Script::visit`].
pub(super) fn visit_tiered(bench: &Bench, server: Server, keep: Keep) -> Result<()> {
    TIERED.visit(bench, None, server, &mut *keep)?;
    if server == Server::Kafka {
        return Ok(());
    }
    TIERED_WITHOUT_BASELINE.visit(bench, None, server, keep)
}

impl Script {
    /// Builds the script's client, `load-NAME`, and measures all rounds.
    ///
    /// # Errors
    /// When it does not build, and as [`Self::visit`].
    pub(super) fn measure_with_load(
        &self,
        bench: &Bench,
        options: &Options,
        record: &mut Record,
    ) -> Result<()> {
        let load = workspace::built_for_release(bench.root, &format!("load-{}", self.name))?;
        bench.rounds(options, |bench, it, keep| self.visit(bench, Some(&load), it, keep), record)
    }

    /// Measures one server in all scenarios, each in a fresh folder. `load` is the script's client.
    ///
    /// # Errors
    /// When a process or a request fails, or a record does not arrive.
    pub(super) fn visit(
        &self,
        bench: &Bench,
        load: Option<&Path>,
        server: Server,
        keep: Keep,
    ) -> Result<()> {
        // The script gets a build of klamm, and measures either that build or the Apache product.
        let (build, product) = match server {
            Server::Beside => (Server::Beside, Server::Klamm),
            _ => (Server::Klamm, server),
        };
        for (name, measures) in self.scenarios.iter().filter(|it| bench.is_chosen(it.0)) {
            let folder = bench.fresh_folder()?;
            let mut command = Command::new(bench.root.join("tests/compat/harness/run"));
            command.envs((self.name == GROUPS.name).then_some(("KAFKA_VERSION", "4.4.0")));
            command.arg(format!("../../benches/{}", self.name));
            command.arg(bench.program(build).path()).arg(&folder);
            command.args([product.name(), name]);
            command.args([bench.size.records, bench.size.latency_seconds].map(|it| it.to_string()));
            let output = workspace::output(command.args(load));
            let output = output.with_context(|| format!("measure {name}"))?;
            let figures = serde_json::from_slice(&output).context("parse the figures")?;
            let figures = measures.iter().map(|&measure| Ok((measure, number(&figures, measure)?)));
            keep(&format!("{}-{name}", self.name), figures.collect::<Result<_>>()?);
            fs::remove_dir_all(folder).context("remove the scenario's folder")?;
        }
        Ok(())
    }
}
