//! The groups in which the help and the manual list the commands. Everyday commands come first.
//!
//! Invariant: each command is under exactly one heading.

use super::commands::{self, Command};

/// A group of commands.
pub(super) struct Heading {
    /// The word after `klamm help`. It must not be a whole command, whose own help it would hide.
    pub(super) name: &'static str,
    pub(super) title: &'static str,
    /// The names of the group's commands. A final `*` matches any suffix.
    names: &'static [&'static str],
}

/// The number of groups whose commands `klamm help` lists.
pub(super) const EVERYDAY_HEADING_COUNT: usize = 2;

pub(super) const HEADINGS: &[Heading] = &[
    Heading {
        name: "everyday",
        title: "everyday commands",
        names: &["topics *", "produce", "consume", "groups *", "cluster health", "console"],
    },
    Heading {
        name: "profiles",
        title: "cluster file and profile commands",
        names: &["apply", "export", "profile *"],
    },
    Heading { name: "nodes", title: "node commands", names: &["server *"] },
    Heading {
        name: "balancing",
        title: "balancing commands",
        names: &["cluster balance", "cluster decommission", "cluster maintenance"],
    },
    Heading {
        name: "test-clusters",
        title: "test cluster commands",
        names: &["cluster start", "cluster stop", "cluster kill", "cluster add", "cluster status"],
    },
    Heading {
        name: "kafka",
        title: "Kafka's topic, record and group commands",
        names: &[
            "topics",
            "configs",
            "console-producer",
            "console-consumer",
            "consumer-groups",
            "get-offsets",
            "delete-records",
            "groups",
            "console-share-consumer",
            "share-groups",
            "streams-groups",
            "transactions",
            "streams-application-reset",
        ],
    },
    Heading {
        name: "administration",
        title: "cluster administration commands",
        names: &[
            "cluster",
            "reassign-partitions",
            "leader-election",
            "metadata-quorum",
            "features",
            "metrics",
            "client-metrics",
            "broker-api-versions",
            "takeover check",
        ],
    },
    Heading {
        name: "security",
        title: "security commands",
        names: &["security setup", "acls", "delegation-tokens"],
    },
    Heading {
        name: "files",
        title: "storage commands",
        names: &["storage", "log-dirs", "log *", "tier *", "dump-log", "metadata-shell"],
    },
    Heading { name: "connect", title: "Connect commands", names: &["connect*"] },
    Heading {
        name: "schemas",
        title: "schema commands",
        names: &["schema*", "avro-*", "protobuf-*", "json-schema-*"],
    },
    Heading { name: "zookeeper", title: "ZooKeeper commands", names: &["zookeeper *"] },
    Heading {
        name: "benchmarks",
        title: "benchmark and test commands",
        names: &[
            "producer-perf-test",
            "consumer-perf-test",
            "share-consumer-perf-test",
            "e2e-latency",
            "verifiable-*",
        ],
    },
    Heading {
        name: "installation",
        title: "installation commands",
        names: &["container *", "links", "completions", "man"],
    },
];

impl Heading {
    /// Returns the commands in the order of `names`.
    pub(super) fn commands(&self) -> impl Iterator<Item = &'static Command> {
        self.names.iter().copied().flat_map(named)
    }
}

fn named(pattern: &'static str) -> impl Iterator<Item = &'static Command> {
    commands::all().filter(move |command| {
        let name = command.words.join(" ");
        pattern.strip_suffix('*').map_or(name == pattern, |prefix| name.starts_with(prefix))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_command_is_under_exactly_one_heading() {
        let listed: Vec<_> = HEADINGS.iter().flat_map(Heading::commands).collect();
        for command in commands::all() {
            let count = listed.iter().filter(|it| it.words == command.words).count();
            assert_eq!(count, 1, "{:?}", command.words);
        }
    }

    #[test]
    fn no_heading_hides_a_command() {
        for heading in HEADINGS {
            assert!(
                commands::all().all(|command| command.words != [heading.name]),
                "{}",
                heading.name
            );
        }
    }

    #[test]
    fn each_name_matches_a_command() {
        for &name in HEADINGS.iter().flat_map(|heading| heading.names) {
            assert!(named(name).next().is_some(), "{name}");
        }
    }
}
