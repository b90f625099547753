//! Allowed dependencies between crates. THINK BEFORE YOU EDIT THE TABLE: a new edge is a decision
//! about the architecture, not a fix for a build error; ARCHITECTURE.md has the reasons.
//!
//! A crate without a row is not tidy, so a new crate begins with its row. Pure crates are cores:
//! time, random numbers and bytes are given, so they run the same in simulation and production.

use super::Finding;
use super::crates::Crate;

/// The rules for one crate of ours.
pub(super) struct Layer {
    name: &'static str,
    /// The crates of ours it may use, for its code and for its tests.
    may_use: &'static [&'static str],
    pub(super) kind: Kind,
    pub(super) unsafe_code: UnsafeCode,
}

/// Whether a crate may use clocks, files, sockets and the like.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// No clock, file, socket, thread, random source or runtime.
    Pure,
    /// Carries out what the pure crates decide.
    Shell,
    /// Never part of the product.
    Chore,
}

/// Where a crate may have unsafe code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum UnsafeCode {
    Forbidden,
    /// In one module that holds nothing but calls into the system.
    OneModule,
}

const LAYERS: &[Layer] = &[
    pure("java", &[]),
    pure("protocol", &["java"]),
    pure("raft", &["protocol"]),
    pure("security", &["protocol", "java"]),
    pure("metadata", &["protocol", "security"]),
    pure("replica", &["protocol"]),
    pure("coordinator", &["protocol", "java", "metadata"]),
    pure("tier", &["protocol", "java"]),
    shell("storage", &["protocol"]).with_one_unsafe_module(),
    shell("gssapi", &["security"]).with_one_unsafe_module(),
    shell("net", &["protocol", "security", "gssapi"]),
    shell("objects", &["protocol", "security", "net"]),
    pure("exposition", &[]),
    shell("rest", &["security", "net", "exposition"]),
    shell("terminal", &["protocol", "java", "security"]),
    shell("providers", &["java", "security"]),
    shell("config", &["protocol", "java", "metadata", "providers", "security", "storage", "tier"]),
    shell("quorum", &["protocol", "raft", "storage", "net"]),
    shell(
        "context",
        &[
            "protocol",
            "raft",
            "metadata",
            "security",
            "storage",
            "net",
            "objects",
            "quorum",
            "config",
            "exposition",
            "rest",
        ],
    ),
    shell(
        "controller",
        &[
            "protocol", "raft", "metadata", "security", "storage", "net", "quorum", "config",
            "context",
        ],
    ),
    shell(
        "partitions",
        &[
            "protocol",
            "metadata",
            "replica",
            "storage",
            "net",
            "quorum",
            "config",
            "context",
            "controller",
        ],
    ),
    shell(
        "remote-log",
        &[
            "protocol",
            "metadata",
            "tier",
            "storage",
            "net",
            "objects",
            "quorum",
            "config",
            "exposition",
            "context",
            "controller",
            "partitions",
        ],
    ),
    shell(
        "coordination",
        &[
            "protocol",
            "metadata",
            "replica",
            "coordinator",
            "storage",
            "net",
            "config",
            "context",
            "controller",
            "partitions",
        ],
    ),
    shell(
        "broker",
        &[
            "protocol",
            "java",
            "raft",
            "metadata",
            "replica",
            "coordinator",
            "tier",
            "security",
            "storage",
            "net",
            "objects",
            "quorum",
            "config",
            "exposition",
            "rest",
            "context",
            "controller",
            "partitions",
            "remote-log",
            "coordination",
        ],
    ),
    shell("client", &["protocol", "java", "security", "net"]),
    shell("schema-formats", &["protocol", "java"]),
    shell("schema", &["security", "rest", "client", "schema-formats"]),
    shell("streams", &["protocol", "java", "security", "net", "exposition", "client", "schema"]),
    pure("balance", &["protocol"]),
    shell("inspection", &["protocol", "java", "security", "net", "terminal", "client", "balance"]),
    shell(
        "cluster-file",
        &[
            "protocol",
            "security",
            "rest",
            "terminal",
            "config",
            "client",
            "schema-formats",
            "inspection",
        ],
    ),
    pure("connect-core", &["protocol", "java", "security"]),
    shell("connect-api", &["protocol", "java", "security", "client"]),
    shell("connect-plugins", &["protocol", "java", "connect-api"]),
    shell("connect-postgres", &["protocol", "security", "net", "connect-api"]),
    shell("connect-postgres-sink", BELOW_CONNECTORS),
    shell("connect-postgres-source", BELOW_CONNECTORS),
    shell("connect-s3", &["protocol", "java", "objects", "connect-api", "connect-plugins"]),
    shell("connect-schemas", &["java", "connect-api", "schema"]),
    shell(
        "connect-tasks",
        &[
            "protocol",
            "java",
            "security",
            "net",
            "exposition",
            "providers",
            "client",
            "connect-core",
            "connect-api",
            "connect-plugins",
        ],
    ),
    shell(
        "connect-hosts",
        &["protocol", "security", "connect-core", "connect-api", "connect-tasks"],
    ),
    shell(
        "connect",
        &[
            "protocol",
            "java",
            "security",
            "net",
            "exposition",
            "providers",
            "client",
            "connect-core",
            "connect-api",
            "connect-plugins",
            "connect-tasks",
            "connect-hosts",
            "rest",
            "terminal",
        ],
    ),
    shell(
        "tools",
        &[
            "protocol",
            "java",
            "raft",
            "metadata",
            "storage",
            "net",
            "quorum",
            "config",
            "security",
            "client",
            "exposition",
            "terminal",
            "balance",
            "inspection",
            "schema",
        ],
    ),
    shell(
        "console",
        &[
            "protocol",
            "java",
            "security",
            "net",
            "client",
            "rest",
            "terminal",
            "balance",
            "inspection",
            "schema",
        ],
    ),
    pure("znode", &["protocol", "security"]),
    shell(
        "zookeeper",
        &[
            "protocol",
            "java",
            "raft",
            "security",
            "storage",
            "net",
            "exposition",
            "quorum",
            "znode",
            "rest",
        ],
    ),
    shell(
        "schema-registry",
        &["protocol", "java", "security", "net", "exposition", "rest", "client", "schema-formats"],
    ),
    shell(
        "zookeeper-shell",
        &["protocol", "java", "security", "net", "znode", "zookeeper", "terminal"],
    ),
    shell(
        "container",
        &[
            "protocol",
            "security",
            "net",
            "quorum",
            "config",
            "client",
            "zookeeper",
            "connect-tasks",
        ],
    ),
    shell(
        "klamm",
        &[
            "protocol",
            "raft",
            "metadata",
            "security",
            "storage",
            "net",
            "quorum",
            "config",
            "container",
            "cluster-file",
            "coordinator",
            "context",
            "broker",
            "objects",
            "tier",
            "remote-log",
            "client",
            "tools",
            "connect",
            "connect-api",
            "connect-core",
            "connect-plugins",
            "connect-tasks",
            "connect-postgres-sink",
            "connect-postgres-source",
            "connect-s3",
            "connect-schemas",
            "streams",
            "console",
            "zookeeper",
            "zookeeper-shell",
            "terminal",
            "inspection",
            "providers",
            "rest",
            "schema",
            "schema-formats",
            "schema-registry",
        ],
    )
    .with_one_unsafe_module(),
    chore(
        "sim",
        &[
            "protocol",
            "raft",
            "metadata",
            "replica",
            "coordinator",
            "security",
            "storage",
            "net",
            "quorum",
            "config",
            "context",
            "partitions",
            "broker",
            "client",
            "streams",
            "schema-registry",
            "objects",
            "inspection",
        ],
    ),
    chore("compat-quorum", &["protocol", "raft", "metadata", "storage", "quorum"]),
    chore("compat-storage", &["protocol", "storage"]),
    chore("fuzz-targets", &["protocol", "security", "znode", "schema-formats"]),
    chore("fuzz", &["fuzz-targets"]),
    chore("load-balance", &["balance"]),
    chore("load-klamm", &["client"]),
    chore("load-streams", &["client", "streams"]),
    chore("load-groups", &["client"]),
    chore("load-schemas", &["schema"]),
    chore("load-zookeeper", &["znode"]),
    chore("null-server", &["protocol"]),
    chore("xtask", &[]),
];

/// A connector sees the interfaces of plugins, and nothing of the worker.
const BELOW_CONNECTORS: &[&str] =
    &["protocol", "java", "security", "connect-api", "connect-plugins", "connect-postgres"];

/// External crates that a pure crate has no use for, with the reason. A name also stands for the
/// names that go on after it with a hyphen or an underscore (`tokio-util`).
const BANNED_IN_PURE: &[(&str, &str)] = &[
    ("tokio", "a pure crate has no runtime"),
    ("async", "a pure crate has no runtime"),
    ("futures", "a pure crate has no runtime"),
    ("mio", "a pure crate does no input or output"),
    ("socket2", "a pure crate does no input or output"),
    ("rustix", "a pure crate makes no system calls"),
    ("libc", "a pure crate makes no system calls"),
    ("rand", "a pure crate is given its random numbers"),
    ("getrandom", "a pure crate is given its random numbers"),
    ("chrono", "a pure crate is given the time"),
    ("time", "a pure crate is given the time"),
    ("serde", "wire types are generated as plain code, which builds several times faster"),
    ("anyhow", "a library's errors carry their entities"),
];

const ANYHOW_ALLOWED: &[&str] = &[
    "cluster-file",
    "compat-quorum",
    "compat-storage",
    "container",
    "fuzz-targets",
    "inspection",
    "klamm",
    "load-klamm",
    "load-streams",
    "load-groups",
    "load-schemas",
    "load-zookeeper",
    "null-server",
    "terminal",
    "tools",
    "xtask",
    "zookeeper-shell",
];

/// The row of a crate.
pub(super) fn of(name: &str) -> Option<&'static Layer> {
    LAYERS.iter().find(|layer| layer.name == short_name(name))
}

/// The table omits the prefix of the published packages.
fn short_name(package: &str) -> &str {
    package.strip_prefix("klamm-").unwrap_or(package)
}

/// Edges that the table does not have.
pub(super) fn wrong_edges(each: &Crate) -> Vec<Finding> {
    let manifest = format!("{}/Cargo.toml", each.folder);
    let Some(layer) = of(&each.name) else {
        let message = format!("`{}` has no row in xtask/src/tidy/layers.rs", each.name);
        return vec![Finding::in_file(&manifest, message)];
    };
    let complaints = each.dependencies.iter().filter_map(|dependency| {
        let name = dependency.name.as_str();
        if dependency.is_ours { wrong_inside(layer, name) } else { wrong_outside(layer, name) }
    });
    complaints.map(|complaint| Finding::in_file(&manifest, complaint)).collect()
}

fn wrong_inside(layer: &Layer, used: &str) -> Option<String> {
    // A crate depends on itself to enable one of its features in tests.
    let may_use = layer.name == short_name(used) || layer.may_use.contains(&short_name(used));
    (!may_use).then(|| format!("`{}` may not use `{used}`", layer.name))
}

fn wrong_outside(layer: &Layer, used: &str) -> Option<String> {
    // It reads JSON without derives, so the reason against serde does not apply.
    if used == "serde_json" {
        return None;
    }
    let banned = BANNED_IN_PURE.iter().find(|(banned, _)| is_of_family(used, banned));
    if let (Kind::Pure, Some((_, reason))) = (layer.kind, banned) {
        return Some(format!("`{}` may not use `{used}`: {reason}", layer.name));
    }
    let is_misplaced = used == "anyhow" && !ANYHOW_ALLOWED.contains(&layer.name);
    is_misplaced.then(|| format!("`{}` may not use `anyhow`: it is a library", layer.name))
}

fn is_of_family(name: &str, family: &str) -> bool {
    name.strip_prefix(family).is_some_and(|rest| rest.is_empty() || rest.starts_with(['-', '_']))
}

const fn pure(name: &'static str, may_use: &'static [&'static str]) -> Layer {
    Layer { name, may_use, kind: Kind::Pure, unsafe_code: UnsafeCode::Forbidden }
}

const fn shell(name: &'static str, may_use: &'static [&'static str]) -> Layer {
    Layer { name, may_use, kind: Kind::Shell, unsafe_code: UnsafeCode::Forbidden }
}

const fn chore(name: &'static str, may_use: &'static [&'static str]) -> Layer {
    Layer { name, may_use, kind: Kind::Chore, unsafe_code: UnsafeCode::Forbidden }
}

impl Layer {
    const fn with_one_unsafe_module(self) -> Self {
        Self { unsafe_code: UnsafeCode::OneModule, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::super::crates::Dependency;
    use super::*;

    fn found(name: &str, ours: &[&str], others: &[&str]) -> Vec<String> {
        let inside = ours.iter().map(|name| (name, true));
        let outside = others.iter().map(|name| (name, false));
        let dependencies = inside
            .chain(outside)
            .map(|(name, is_ours)| Dependency { name: (*name).to_owned(), is_ours })
            .collect();
        let each = Crate { name: name.to_owned(), folder: "crates/x".to_owned(), dependencies };
        wrong_edges(&each).into_iter().map(|finding| finding.message).collect()
    }

    #[test]
    fn an_edge_of_the_table_is_fine_and_its_reverse_is_found() {
        assert_eq!(found("storage", &["protocol"], &["rustix"]), [""; 0]);
        assert_eq!(found("protocol", &["storage"], &[]), ["`protocol` may not use `storage`"]);
    }

    #[test]
    fn a_runtime_in_a_pure_crate_is_found_by_family() {
        let messages = found("protocol", &[], &["tokio-util", "thiserror", "timely"]);
        assert_eq!(messages, ["`protocol` may not use `tokio-util`: a pure crate has no runtime"]);
    }

    #[test]
    fn anyhow_in_a_library_is_found() {
        assert_eq!(found("storage", &[], &["anyhow"]).len(), 1);
        assert_eq!(found("xtask", &[], &["anyhow"]).len(), 0);
    }

    #[test]
    fn a_crate_without_a_row_is_found() {
        assert_eq!(found("attic", &[], &[]).len(), 1);
    }

    #[test]
    fn the_table_has_no_cycle_since_rows_only_use_rows_above() {
        for (index, layer) in LAYERS.iter().enumerate() {
            let above = &LAYERS[..index];
            for used in layer.may_use {
                assert!(above.iter().any(|row| row.name == *used), "{} uses {used}", layer.name);
            }
        }
    }
}
