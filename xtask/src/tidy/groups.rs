//! Allowed dependencies between the folders of `crates`.
//!
//! Invariant: no product depends on another. A crate that two products need belongs to neither.
//! Of `schema`, others use only the libraries, as `layers` ensures.

use super::Finding;
use super::crates::Crate;

/// Each folder, and the other folders that its crates may use.
const GROUPS: &[(&str, &[&str])] = &[
    ("base", &[]),
    ("log", &["base"]),
    ("node", &["base", "log"]),
    ("zookeeper", &["base", "log"]),
    ("client", &["base"]),
    ("streams", &["base", "client", "schema"]),
    ("connect", &["base", "client", "schema"]),
    ("schema", &["base", "client"]),
    // `container` translates variables into the configurations of the servers.
    ("operations", &["base", "client", "log", "node", "zookeeper", "connect", "schema"]),
    ("console", &["base", "client", "operations", "schema"]),
    // Some tools read a node's files and configuration.
    ("tools", &["base", "log", "node", "client", "operations", "schema"]),
    (
        "cli",
        &[
            "base",
            "log",
            "node",
            "zookeeper",
            "client",
            // Only in the tests of released data.
            "streams",
            "connect",
            "schema",
            "operations",
            "console",
            "tools",
        ],
    ),
    ("sim", &["base", "log", "node", "client", "streams", "schema", "operations"]),
];

/// A crate outside the groups, or its dependencies on groups that it may not use.
pub(super) fn wrong_edges(each: &Crate, all: &[Crate]) -> Vec<Finding> {
    let Some(group) = group_of(each) else { return Vec::new() };
    let manifest = format!("{}/Cargo.toml", each.folder);
    let Some((_, may_use)) = GROUPS.iter().find(|(name, _)| *name == group) else {
        let message = format!("crates/{group} has no row in xtask/src/tidy/groups.rs");
        return vec![Finding::in_file(&manifest, message)];
    };
    let is_used =
        |it: &&Crate| each.dependencies.iter().any(|dependency| dependency.name == it.name);
    let used = all.iter().filter(is_used).filter_map(|it| Some((&it.name, group_of(it)?)));
    used.filter(|(_, other)| *other != group && !may_use.contains(other))
        .map(|(name, other)| {
            Finding::in_file(
                &manifest,
                format!("crates/{group} may not use `{name}` of crates/{other}"),
            )
        })
        .collect()
}

fn group_of(each: &Crate) -> Option<&str> {
    each.folder.strip_prefix("crates/")?.split('/').next()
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
        assert_eq!(
            found("crates/console"),
            ["crates/console may not use `worker` of crates/connect"]
        );
        assert_eq!(found("crates/attic").len(), 1);
        for folder in ["crates/cli", "crates/connect/x", "benches/x"] {
            assert_eq!(found(folder), [""; 0]);
        }
    }
}
