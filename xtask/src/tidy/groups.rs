//! Allowed dependencies between the folders of `crates`. A new edge is a decision about the
//! architecture, and not a fix for a build error. ARCHITECTURE.md has the reasons.
//!
//! Invariant: no product depends on another. A crate that two products need belongs to neither.

use super::Finding;
use super::crates::Crate;

const FORMATS: &str = "schema/formats";
const SERDES: &str = "schema/serdes";

/// Each folder, and the other folders that its crates may use. The first row that contains a crate
/// applies to it.
const GROUPS: &[(&str, &[&str])] = &[
    ("base", &[]),
    ("log", &["base"]),
    // The process of a node validates schemas, and runs the balancer as a client.
    ("node/daemon", &["base", "log", "node", "client", SERDES, "operations"]),
    ("node", &["base", "log"]),
    ("zookeeper", &["base", "log"]),
    ("client", &["base"]),
    ("streams", &["base", "client", SERDES]),
    // A connector sees the interfaces of plugins, and nothing of the worker.
    ("connect/postgres-sink", BELOW_CONNECTORS),
    ("connect/postgres-source", BELOW_CONNECTORS),
    ("connect/s3", BELOW_CONNECTORS),
    ("connect", &["base", "client", SERDES]),
    ("schema", &["base", "client"]),
    // This crate translates variables into the configurations of the servers.
    ("operations/container", &["base", "client", "log", "node/config", "zookeeper", "connect"]),
    ("operations/record-text", &["base", "client", "node/config", "operations", SERDES]),
    ("operations", &["base", "client", "node/config", FORMATS]),
    ("console", &["base", "client", "operations", SERDES]),
    // These two crates compile in parallel with the broker.
    ("commands/target", &["base", "client", "node/config", "operations"]),
    (
        "commands/kafka",
        &[
            "base",
            "log",
            "node/config",
            "node/metadata",
            "client",
            "operations",
            SERDES,
            "commands/target",
        ],
    ),
    ("commands", &["base", "log", "node", "client", "operations", FORMATS, "connect/worker"]),
    ("cli", &[""]),
    ("sim", &["base", "log", "node", "client", "streams", "schema", "operations"]),
];

const BELOW_CONNECTORS: &[&str] = &["base", "connect/api", "connect/plugins", "connect/postgres"];

/// Finds a crate outside the groups, or its dependencies on groups that it may not use.
pub(super) fn wrong_edges(each: &Crate, all: &[Crate]) -> Vec<Finding> {
    if !each.folder.starts_with("crates/") {
        return Vec::new();
    }
    let manifest = format!("{}/Cargo.toml", each.folder);
    let Some((group, may_use)) = GROUPS.iter().find(|(name, _)| each.is_in(&[name])) else {
        let message = format!("{} has no row in xtask/src/tidy/groups.rs", each.folder);
        return vec![Finding::in_file(&manifest, message)];
    };
    let is_used = |other: &&Crate| each.dependencies.iter().any(|used| used.name == other.name);
    let wrong = all.iter().filter(is_used).filter(|it| !it.is_in(&[group]) && !it.is_in(may_use));
    let messages = wrong.map(|other| format!("crates/{group} may not use {}", other.folder));
    messages.map(|message| Finding::in_file(&manifest, message)).collect()
}

#[cfg(test)]
mod tests {
    use super::super::crates::Dependency;
    use super::*;

    fn found(folder: &str) -> Vec<String> {
        let (name, worker) = ("worker".to_owned(), "crates/connect/worker".to_owned());
        let dependencies = vec![Dependency { name: name.clone(), is_ours: true }];
        let each = Crate { name: "x".to_owned(), folder: folder.to_owned(), dependencies };
        let all = [Crate { name, folder: worker, dependencies: Vec::new() }];
        wrong_edges(&each, &all).into_iter().map(|finding| finding.message).collect()
    }

    #[test]
    fn a_dependency_on_another_product_and_a_crate_outside_the_groups_are_found() {
        assert_eq!(found("crates/console"), ["crates/console may not use crates/connect/worker"]);
        assert_eq!(found("crates/attic").len(), 1);
        for folder in ["crates/cli", "crates/connect/x", "benches/x"] {
            assert_eq!(found(folder), [""; 0]);
        }
    }
}
