//! Klamm's Connect worker beside Kafka's, Debezium, PostgreSQL and S3. The checks are the Python
//! programs in `tests/compat/connect-*`.

use std::path::Path;

use anyhow::Result;

use super::{check_example, fetch_kafka, run_checker, run_python};
use crate::stages::Stage;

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
    Stage { name: "connect-migrations", work: |root| run_python(root, "connect-migrations", &[]) },
    Stage { name: "connect-types", work: |root| run_python(root, "connect-types", &[]) },
    Stage { name: "connect-debezium", work: |root| check(root, "cdc", &["debezium"]) },
    Stage { name: "connect-slow-link", work: |root| check(root, "slow-link", &[]) },
    Stage { name: "connect-klamm-brokers", work: |root| check(root, "brokers", &["klamm"]) },
    Stage { name: "connect-kafka-brokers", work: |root| check(root, "brokers", &["kafka"]) },
    Stage { name: "connect-faults", work: |root| check(root, "cluster", &["faults"]) },
    Stage { name: "connect-kills", work: |root| check(root, "kills", &["60"]) },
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
    run_python(root, &format!("connect-{name}"), arguments)
}

/// New records in every run; `cargo test` replays a recording. Needs JDK 21.
fn compare_plugins(root: &Path) -> Result<()> {
    run_checker(root, "connect-plugins", "plugin_checker", &["--count", "40000"])
}

fn run_own_worker(root: &Path) -> Result<()> {
    check_example(root, "connect-own-worker", "clock", &[])
}
