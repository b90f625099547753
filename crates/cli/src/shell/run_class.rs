//! `kafka-run-class`: finds the tool for a class of Apache Kafka.
//!
//! Older tutorials call tools in this way, so this module also accepts the packages and options of
//! older releases.

use anyhow::{Context, Result, bail};

use super::commands::APACHE_ZOOKEEPER_SHELL;

pub(super) const TOOL: &str = "kafka-run-class";

const USAGE: &str = "usage: kafka-run-class [-daemon] [-name NAME] [-loggc] CLASS [ARGUMENT]...";
/// The accepted package prefixes. Most classes have moved between the packages below them.
const PACKAGES: [&str; 3] = ["kafka.", "org.apache.kafka.", "org.apache.zookeeper."];
/// Classes without their packages, and their tools.
const CLASSES: &[(&str, &str)] = &[
    ("AclCommand", "kafka-acls"),
    ("BrokerApiVersionsCommand", "kafka-broker-api-versions"),
    ("ClientMetricsCommand", "kafka-client-metrics"),
    ("ClusterTool", "kafka-cluster"),
    ("ConfigCommand", "kafka-configs"),
    ("ConnectDistributed", "connect-distributed"),
    ("ConnectStandalone", "connect-standalone"),
    ("ConsoleConsumer", "kafka-console-consumer"),
    ("ConsoleProducer", "kafka-console-producer"),
    ("ConsoleShareConsumer", "kafka-console-share-consumer"),
    ("ConsumerGroupCommand", "kafka-consumer-groups"),
    ("ConsumerPerformance", "kafka-consumer-perf-test"),
    ("DelegationTokenCommand", "kafka-delegation-tokens"),
    ("DeleteRecordsCommand", "kafka-delete-records"),
    ("DumpLogSegments", "kafka-dump-log"),
    ("EndToEndLatency", "kafka-e2e-latency"),
    ("FeatureCommand", "kafka-features"),
    ("GetOffsetShell", "kafka-get-offsets"),
    ("GroupsCommand", "kafka-groups"),
    ("JmxTool", "kafka-jmx"),
    ("Kafka", "kafka-server-start"),
    ("LeaderElectionCommand", "kafka-leader-election"),
    ("LogDirsCommand", "kafka-log-dirs"),
    ("MetadataQuorumCommand", "kafka-metadata-quorum"),
    ("MetadataShell", "kafka-metadata-shell"),
    ("ProducerPerformance", "kafka-producer-perf-test"),
    ("QuorumPeerMain", "zookeeper-start"),
    ("ReassignPartitionsCommand", "kafka-reassign-partitions"),
    ("ShareConsumerPerformance", "kafka-share-consumer-perf-test"),
    ("ShareGroupCommand", "kafka-share-groups"),
    ("StorageTool", "kafka-storage"),
    ("StreamsGroupCommand", "kafka-streams-groups"),
    ("StreamsResetter", "kafka-streams-application-reset"),
    ("TopicCommand", "kafka-topics"),
    ("TransactionsCommand", "kafka-transactions"),
    ("VerifiableConsumer", "kafka-verifiable-consumer"),
    ("VerifiableProducer", "kafka-verifiable-producer"),
    ("VerifiableShareConsumer", "kafka-verifiable-share-consumer"),
    ("ZooKeeperMain", APACHE_ZOOKEEPER_SHELL),
];
/// Former options of any tool, with their successors.
const RENAMED: [(&str, &str); 3] = [
    ("--bootstrap-servers", "--bootstrap-server"),
    ("--broker-list", "--bootstrap-server"),
    ("--whitelist", "--include"),
];
/// Options that Kafka ignored before it removed them, and whether they take a value.
const IGNORED: [(&str, bool); 5] = [
    ("--max-wait-ms", true),
    ("--new-consumer", false),
    ("--num-fetch-threads", true),
    ("--offsets", true),
    ("--threads", true),
];
/// The tools in which one of the `IGNORED` options is still valid.
const CURRENT: [(&str, &str); 4] = [
    ("kafka-consumer-groups", "--offsets"),
    ("kafka-share-consumer-perf-test", "--threads"),
    ("kafka-share-groups", "--offsets"),
    ("kafka-streams-groups", "--offsets"),
];

/// The command line of the tool, with its name first.
pub(super) fn translate(arguments: &[String]) -> Result<Vec<String>> {
    let mut arguments = arguments.iter().map(String::as_str);
    let mut is_daemon = false;
    let class = loop {
        match arguments.next() {
            Some("-daemon") => is_daemon = true,
            Some("-loggc") => {}
            Some("-name") => _ = arguments.next(),
            Some(option) if option.starts_with("-D") => {
                bail!("{TOOL}: put system properties into KAFKA_OPTS")
            }
            Some(class) if !class.starts_with('-') => break class,
            _ => bail!("{USAGE}"),
        }
    };
    let tool = tool_of(class).with_context(|| {
        format!(
            "{TOOL}: Klamm has no tool for {class}, and runs no Java; use Apache Kafka's script"
        )
    })?;
    let mut line = vec![tool.to_owned()];
    line.extend(is_daemon.then(|| "-daemon".to_owned()));
    while let Some(argument) = arguments.next() {
        let (option, value) = argument.split_at(argument.find('=').unwrap_or(argument.len()));
        let is_own = CURRENT.contains(&(tool, option));
        match IGNORED.into_iter().find(|it| it.0 == option && !is_own) {
            Some((_, true)) if value.is_empty() => _ = arguments.next(),
            Some(_) => {}
            None => {
                let renamed = RENAMED.into_iter().find(|it| it.0 == option);
                line.push(format!("{}{value}", renamed.map_or(option, |it| it.1)));
            }
        }
    }
    Ok(line)
}

fn tool_of(class: &str) -> Option<&'static str> {
    let (_, name) = class.rsplit_once('.')?;
    let is_apaches = PACKAGES.iter().any(|package| class.starts_with(package));
    CLASSES.iter().find(|it| is_apaches && it.0 == name).map(|it| it.1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shell::commands::find_linked;

    #[track_caller]
    fn check(line: &str, expected: &str) {
        let arguments = Vec::from_iter(line.split_whitespace().map(str::to_owned));
        let text = translate(&arguments).map_or_else(|it| it.to_string(), |it| it.join(" "));
        assert_eq!(text, expected);
    }

    #[test]
    fn every_class_has_a_command() {
        for (class, tool) in CLASSES {
            assert!(find_linked(tool).is_some(), "{class}");
        }
    }

    #[test]
    fn former_options_are_renamed_or_dropped() {
        check(
            "kafka.tools.GetOffsetShell --broker-list a:1 --offsets 1 --max-wait-ms=9 --time -1",
            "kafka-get-offsets --bootstrap-server a:1 --time -1",
        );
        check(
            "kafka.tools.ConsoleConsumer --new-consumer --whitelist=a.*",
            "kafka-console-consumer --include=a.*",
        );
        check("kafka.admin.ConsumerGroupCommand --offsets", "kafka-consumer-groups --offsets");
    }

    #[test]
    fn the_options_of_the_script_precede_the_class() {
        check("-daemon -name a -loggc kafka.Kafka file", "kafka-server-start -daemon file");
        check("-Da=secret kafka.Kafka", "kafka-run-class: put system properties into KAFKA_OPTS");
        check("-name", USAGE);
    }

    #[test]
    fn a_class_of_an_application_is_not_taken_for_a_tool() {
        assert_eq!(tool_of("org.apache.kafka.tools.DumpLogSegments"), Some("kafka-dump-log"));
        assert_eq!(tool_of("com.example.ConsoleProducer"), None);
    }
}
