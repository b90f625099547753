//! Klamm's Connect worker beside Kafka's, Debezium, PostgreSQL and S3. The checks are the Python
//! programs in `tests/compat/connect-*`.

use std::path::Path;
use std::process::Command;

use anyhow::Result;

use super::{fetch_kafka, python_check};
use crate::stages::Stage;
use crate::workspace;

pub(super) const SCENARIOS: &[Stage] = &[
    Stage { name: "connect-rest", work: |root| check(root, "rest", &[]) },
    Stage { name: "connect-tasks", work: |root| check(root, "tasks", &[]) },
    Stage { name: "connect-recovery", work: |root| check(root, "recovery", &[]) },
    Stage { name: "connect-cluster", work: |root| check(root, "cluster", &[]) },
    Stage { name: "connect-java", work: |root| check(root, "java", &[]) },
    Stage { name: "connect-cdc", work: |root| check(root, "cdc", &[]) },
    Stage { name: "connect-cdc-recent", work: |root| check(root, "cdc", &["recent"]) },
    Stage { name: "connect-sinks", work: |root| check(root, "sinks", &[]) },
];

pub(super) const LONG_SCENARIOS: &[Stage] = &[
    Stage { name: "connect-plugins", work: compare_plugins },
    Stage { name: "connect-own-worker", work: run_own_worker },
    Stage { name: "connect-migration", work: |root| check(root, "cluster", &["migration"]) },
    Stage { name: "connect-debezium", work: |root| check(root, "cdc", &["debezium"]) },
    Stage { name: "connect-slow-link", work: |root| check(root, "slow-link", &[]) },
    Stage { name: "connect-klamm-brokers", work: |root| check(root, "brokers", &["klamm"]) },
    Stage { name: "connect-kafka-brokers", work: |root| check(root, "brokers", &["kafka"]) },
    Stage { name: "connect-faults", work: |root| check(root, "cluster", &["faults"]) },
    Stage { name: "connect-kills", work: |root| check(root, "kills", &["200"]) },
    Stage { name: "connect-rest-long", work: |root| check(root, "rest", &["long"]) },
    Stage { name: "connect-tasks-long", work: |root| check(root, "tasks", &["long"]) },
    Stage { name: "connect-recovery-long", work: |root| check(root, "recovery", &["long"]) },
    Stage { name: "connect-cluster-long", work: |root| check(root, "cluster", &["long"]) },
    Stage { name: "connect-java-long", work: |root| check(root, "java", &["long"]) },
    Stage { name: "connect-cdc-long", work: |root| check(root, "cdc", &["long"]) },
    Stage { name: "connect-sinks-long", work: |root| check(root, "sinks", &["long"]) },
];

fn check(root: &Path, name: &str, arguments: &[&str]) -> Result<()> {
    fetch_kafka(root)?;
    workspace::run(python_check(root, &format!("connect-{name}"))?.args(arguments))
}

/// New records in every run; `cargo test` replays a recording. Needs JDK 21.
fn compare_plugins(root: &Path) -> Result<()> {
    let checker = workspace::built_example(root, "plugin_checker")?;
    let script = root.join("tests/compat/connect-plugins/main.py");
    let options = ["--count", "40000"];
    workspace::run(Command::new("python3").arg("-B").arg(script).arg(checker).args(options))
}

fn run_own_worker(root: &Path) -> Result<()> {
    let program = workspace::built_example(root, "clock")?;
    workspace::run(python_check(root, "connect-own-worker")?.arg(program))
}
