//! Klamm's ZooKeeper server beside Apache's, with real clients and applications. The checks are the
//! Python programs in `tests/compat/zookeeper-*`.

use std::path::Path;

use anyhow::Result;

use super::run_python;
use crate::stages::Stage;

pub(super) const SCENARIOS: &[Stage] = &[
    Stage { name: "zookeeper-protocol", work: |root| check(root, "protocol", &[]) },
    Stage { name: "zookeeper-operations", work: |root| check(root, "operations", &[]) },
    Stage { name: "zookeeper-ensemble", work: |root| check(root, "ensemble", &[]) },
    Stage { name: "zookeeper-shell", work: |root| check(root, "shell", &[]) },
    Stage { name: "zookeeper-suites", work: |root| check(root, "suites", &[]) },
    Stage { name: "zookeeper-applications", work: |root| check(root, "applications", &[]) },
    Stage { name: "zookeeper-migration", work: |root| check(root, "migration", &[]) },
    Stage { name: "zookeeper-security", work: |root| check(root, "security", &[]) },
    Stage { name: "zookeeper-faults", work: |root| check(root, "faults", &["3", "1"]) },
];

pub(super) const LONG_SCENARIOS: &[Stage] = &[
    Stage { name: "zookeeper-protocol-long", work: |root| check(root, "protocol", &["long"]) },
    Stage { name: "zookeeper-operations-long", work: |root| check(root, "operations", &["long"]) },
    Stage { name: "zookeeper-ensemble-long", work: |root| check(root, "ensemble", &["long"]) },
    Stage { name: "zookeeper-shell-long", work: |root| check(root, "shell", &["long"]) },
    Stage { name: "zookeeper-suites-long", work: |root| check(root, "suites", &["long"]) },
    Stage {
        name: "zookeeper-applications-long",
        work: |root| check(root, "applications", &["long"]),
    },
    Stage { name: "zookeeper-migration-long", work: |root| check(root, "migration", &["long"]) },
    Stage { name: "zookeeper-security-long", work: |root| check(root, "security", &["long"]) },
    Stage { name: "zookeeper-faults-long", work: |root| check(root, "faults", &["56"]) },
];

fn check(root: &Path, name: &str, arguments: &[&str]) -> Result<()> {
    run_python(root, &format!("zookeeper-{name}"), arguments)
}
