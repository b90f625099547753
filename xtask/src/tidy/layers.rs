//! Which crates are pure, which may have unsafe code, and which may use `anyhow`.
//!
//! A pure crate is a core. Its caller supplies the time, the random numbers and the bytes, so the
//! core runs the same in a simulation and in production.

use super::Finding;
use super::crates::Crate;

/// The folders of the pure crates.
const PURE: &[&str] = &[
    "base/exposition",
    "base/java",
    "base/protocol",
    "base/security",
    "connect/core",
    "log/raft",
    "node/coordinator",
    "node/metadata",
    "node/replica",
    "node/tier",
    "operations/balance",
    "zookeeper/znode",
];

/// The crates that have one module of calls into the system. All others forbid unsafe code.
const WITH_UNSAFE_MODULE: &[&str] = &["base/gssapi", "base/process", "log/storage"];

/// The crates of the product whose errors only become messages of a command.
const WITH_ANYHOW: &[&str] = &[
    "base/process",
    "base/terminal",
    "cli",
    "commands",
    "node/daemon",
    "operations",
    "zookeeper/shell",
];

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

pub(super) fn is_pure(each: &Crate) -> bool {
    each.is_in(PURE)
}

pub(super) fn has_unsafe_module(each: &Crate) -> bool {
    each.is_in(WITH_UNSAFE_MODULE)
}

/// Finds the dependencies that do not suit the kind of a crate.
pub(super) fn wrong_edges(each: &Crate, all: &[Crate]) -> Vec<Finding> {
    let manifest = format!("{}/Cargo.toml", each.folder);
    let complaints = each.dependencies.iter().filter_map(|dependency| {
        let (name, used) = (&each.name, &dependency.name);
        let reason = match all.iter().find(|other| other.name == *used) {
            Some(other) => (is_pure(each) && !is_pure(other)).then_some("it is not pure"),
            None => reason_against(each, used),
        };
        reason.map(|reason| format!("`{name}` may not use `{used}`: {reason}"))
    });
    complaints.map(|complaint| Finding::in_file(&manifest, complaint)).collect()
}

fn reason_against(each: &Crate, external: &str) -> Option<&'static str> {
    // It reads JSON without derives, so the reason against serde does not apply.
    if external == "serde_json" {
        return None;
    }
    let banned = BANNED_IN_PURE.iter().find(|(banned, _)| is_of_family(external, banned));
    let is_library = each.folder.starts_with("crates/") && !each.is_in(WITH_ANYHOW);
    let applies = is_pure(each) || (is_library && external == "anyhow");
    banned.filter(|_| applies).map(|(_, reason)| *reason)
}

fn is_of_family(name: &str, family: &str) -> bool {
    name.strip_prefix(family).is_some_and(|rest| rest.is_empty() || rest.starts_with(['-', '_']))
}

#[cfg(test)]
mod tests {
    use super::super::crates::Dependency;
    use super::*;

    fn found(folder: &str, used: &[&str]) -> Vec<String> {
        let ours = |name: &str, folder: &str| Crate {
            name: name.to_owned(),
            folder: folder.to_owned(),
            dependencies: Vec::new(),
        };
        let all = [ours("storage", "crates/log/storage"), ours("java", "crates/base/java")];
        let dependencies = used.iter().map(|name| Dependency {
            name: (*name).to_owned(),
            is_ours: all.iter().any(|other| other.name == *name),
        });
        let each = Crate { dependencies: dependencies.collect(), ..ours("x", folder) };
        wrong_edges(&each, &all).into_iter().map(|finding| finding.message).collect()
    }

    #[test]
    fn a_pure_crate_uses_only_pure_crates() {
        assert_eq!(found("crates/log/quorum", &["storage", "rustix"]), [""; 0]);
        let messages = found("crates/base/protocol", &["java", "storage"]);
        assert_eq!(messages, ["`x` may not use `storage`: it is not pure"]);
    }

    #[test]
    fn a_runtime_in_a_pure_crate_is_found_by_family() {
        let messages = found("crates/base/protocol", &["tokio-util", "thiserror", "timely"]);
        assert_eq!(messages, ["`x` may not use `tokio-util`: a pure crate has no runtime"]);
    }

    #[test]
    fn anyhow_in_a_library_is_found() {
        assert_eq!(found("crates/log/quorum", &["anyhow"]).len(), 1);
        assert_eq!(found("crates/commands/kafka", &["anyhow"]).len(), 0);
        assert_eq!(found("xtask", &["anyhow"]).len(), 0);
    }
}
