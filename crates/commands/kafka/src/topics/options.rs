//! The options of `klamm topics`, and their valid combinations.

use terminal::arguments::jopt::{Parsed, Tool};
use terminal::arguments::{OptionSpec, UsageError, Values, clash, missing_option};
use terminal::words::quote;

/// The options for actions, of which exactly one is given.
const ACTIONS: [&str; 5] = ["create", "list", "alter", "describe", "delete"];

/// The options that select partitions in a description.
const PARTITION_FILTERS: [&str; 4] = [
    "under-replicated-partitions",
    "under-min-isr-partitions",
    "at-min-isr-partitions",
    "unavailable-partitions",
];

pub const TOOL: Tool =
    Tool { about: "Creates, lists, describes, alters and deletes topics.", options: OPTIONS };

const OPTIONS: &[OptionSpec] = &[
    OptionSpec::optional(
        "bootstrap-server",
        "HOST:PORT,...",
        "The brokers to connect to. Required.",
    ),
    OptionSpec::COMMAND_CONFIG,
    OptionSpec::flag("create", "Create a topic."),
    OptionSpec::flag("list", "Print the names of topics."),
    OptionSpec::flag("describe", "Show topics and their partitions."),
    OptionSpec::flag(
        "alter",
        "Add partitions to topics. For configurations use kafka-configs (klamm configs), and for \
         the replication factor klamm reassign-partitions.",
    ),
    OptionSpec::flag("delete", "Delete topics."),
    OptionSpec::optional(
        "topic",
        "TOPIC",
        "With --create, the topic name. Otherwise a regular expression for the whole name, or a \
         comma-separated list of them. --delete and --alter take a legal topic name literally.",
    ),
    OptionSpec::optional(
        "topic-id",
        "ID",
        "The id of the topic to describe. Takes precedence over --topic.",
    ),
    OptionSpec::optional(
        "config",
        "NAME=VALUE",
        "With --create: a topic configuration override. Can be repeated.",
    ),
    OptionSpec::optional("delete-config", "NAME", "Ignored, as in Apache Kafka since 4.0."),
    OptionSpec::optional(
        "partitions",
        "COUNT",
        "The total number of partitions. Default for a new topic: num.partitions. Adding \
         partitions changes which partition a key maps to.",
    ),
    OptionSpec::optional(
        "replication-factor",
        "COUNT",
        "With --create: the number of replicas of each partition. Default: \
         default.replication.factor.",
    ),
    OptionSpec::optional(
        "replica-assignment",
        "BROKER:BROKER,BROKER:BROKER,...",
        "The replicas of each partition, the preferred leader first. With --alter, include the \
         existing partitions.",
    ),
    OptionSpec::flag(
        "under-replicated-partitions",
        "Describe only partitions with a replica that is not in the ISR.",
    ),
    OptionSpec::flag("unavailable-partitions", "Describe only partitions without a live leader."),
    OptionSpec::flag(
        "under-min-isr-partitions",
        "Describe only partitions whose ISR is smaller than min.insync.replicas.",
    ),
    OptionSpec::flag(
        "at-min-isr-partitions",
        "Describe only partitions whose ISR size equals min.insync.replicas.",
    ),
    OptionSpec::flag(
        "topics-with-overrides",
        "Describe only topics with non-default configurations, without their partitions.",
    ),
    OptionSpec::flag(
        "if-exists",
        "With --alter, --delete or --describe: succeed if the topic does not exist.",
    ),
    OptionSpec::flag("if-not-exists", "With --create: succeed if the topic already exists."),
    OptionSpec::flag("exclude-internal", "With --list or --describe: exclude internal topics."),
    OptionSpec::optional(
        "partition-size-limit-per-response",
        "COUNT",
        "Ignored: a response holds at most 2000 partitions.",
    ),
    OptionSpec::VERSION,
    OptionSpec::HELP,
];

/// Reads and checks the arguments. With `--version`, the combination is not checked.
///
/// # Errors
/// Fails if an option is unknown, or the combination of options is invalid.
pub(super) fn read(program: &str, arguments: &[String]) -> Result<Parsed, UsageError> {
    TOOL.read_checked(program, arguments, |values| contradiction(values).map_or(Ok(()), Err))
}

/// Returns the first invalid combination of options, with Kafka's messages and order of checks.
fn contradiction(values: &Values) -> Option<String> {
    let has = |long: &str| values.has(long);
    let given: Vec<_> = ACTIONS.into_iter().filter(|action| has(action)).collect();
    let [action] = given[..] else {
        return Some(
            "Command must include exactly one action: --list, --describe, --create, --alter or \
             --delete"
                .to_owned(),
        );
    };
    if !values.provides("bootstrap-server") {
        return Some("--bootstrap-server must be specified".to_owned());
    }
    if action == "describe" && has("if-exists") && !has("topic") && !has("topic-id") {
        return Some("--topic or --topic-id is required to describe a topic".to_owned());
    }
    if !["list", "describe"].contains(&action) && !has("topic") {
        return Some(missing_option("topic"));
    }
    if action == "alter" && has("config") {
        return Some(
            "Option combination \"[[bootstrap-server], [config]]\" can't be used with option \
             \"[alter]\" (the kafka-configs tool alters topic configurations)"
                .to_owned(),
        );
    }
    if action == "alter" && has("replication-factor") {
        let value = |long| quote(values.last(long).unwrap_or_default());
        let sources = ["profile", "bootstrap-server", "command-config"];
        let connection = sources.into_iter().find(|option| values.has(option)).unwrap_or_default();
        return Some(format!(
            "{}. To change the replication factor: klamm reassign-partitions --{connection} \
             {} --topic {} --replication-factor {} --wait",
            clash("replication-factor", action),
            value(connection),
            value("topic"),
            value("replication-factor")
        ));
    }
    if action == "alter" && !has("partitions") {
        return Some(missing_option("partitions"));
    }
    let misplaced = |(option, _): &&(&str, &[&str])| has(option);
    for (option, actions) in PLACES.iter().filter(misplaced) {
        if !actions.contains(&action) {
            return Some(clash(option, action));
        }
    }
    exclusive_pair(values)
}

/// Each option that is limited to certain actions, with those actions.
const PLACES: &[(&str, &[&str])] = &[
    ("config", &["create"]),
    ("partitions", &["alter", "create"]),
    ("replication-factor", &["create"]),
    ("replica-assignment", &["alter", "create"]),
    ("under-replicated-partitions", &["describe"]),
    ("under-min-isr-partitions", &["describe"]),
    ("at-min-isr-partitions", &["describe"]),
    ("unavailable-partitions", &["describe"]),
    ("topics-with-overrides", &["describe"]),
    ("if-exists", &["alter", "delete", "describe"]),
    ("if-not-exists", &["create"]),
    ("exclude-internal", &["list", "describe"]),
];

/// Returns the error for the first pair of options that exclude each other.
fn exclusive_pair(values: &Values) -> Option<String> {
    let has = |long: &str| values.has(long);
    let counts = ["partitions", "replication-factor"];
    if has("create")
        && has("replica-assignment")
        && let Some(count) = counts.into_iter().find(|count| has(count))
    {
        return Some(clash("replica-assignment", count));
    }
    let filter = PARTITION_FILTERS.into_iter().find(|filter| has(filter))?;
    has("topics-with-overrides").then(|| clash(filter, "topics-with-overrides"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::words;

    fn refused(line: &str) -> String {
        match read("kafka-topics", &words(line)) {
            Ok(_) => String::new(),
            Err(error) => error.usage,
        }
    }

    #[test]
    fn there_is_one_action_and_what_it_needs() {
        let check = |line, message: &str| assert_eq!(refused(line), message, "{line}");
        let actions = "Command must include exactly one action: --list, --describe, --create, \
                       --alter or --delete";
        check("--bootstrap-server b:1", actions);
        check("--bootstrap-server b:1 --list --create", actions);
        check("--list", "--bootstrap-server must be specified");
        check("", TOOL.about);
        check("--help", TOOL.about);
        check("--lists", "lists is not a recognized option");
        check("--bootstrap-server b:1 --list", "");
        check("--version", "");
        let needed = "Missing required argument \"[topic]\"";
        check("--bootstrap-server b:1 --create", needed);
        check("--bootstrap-server b:1 --delete", needed);
        let needed = "Missing required argument \"[partitions]\"";
        check("--bootstrap-server b:1 --alter --topic t", needed);
        let needed = "--topic or --topic-id is required to describe a topic";
        check("--bootstrap-server b:1 --describe --if-exists", needed);
    }

    #[test]
    fn options_of_one_action_are_none_of_another() {
        let check = |line: &str, option, other| {
            let line = format!("--bootstrap-server b:1 --topic t {line}");
            assert_eq!(refused(&line), clash(option, other), "{line}");
        };
        check("--describe --config a=b", "config", "describe");
        check("--list --partitions 1", "partitions", "list");
        check("--list --replication-factor 1", "replication-factor", "list");
        check("--create --if-exists", "if-exists", "create");
        check("--delete --if-not-exists", "if-not-exists", "delete");
        check("--delete --exclude-internal", "exclude-internal", "delete");
        let create = "--create --replica-assignment 1 --partitions 1";
        check(create, "replica-assignment", "partitions");
        let filter = "unavailable-partitions";
        check("--list --unavailable-partitions", filter, "list");
        let both = "--describe --unavailable-partitions --topics-with-overrides";
        check(both, filter, "topics-with-overrides");
    }

    #[test]
    fn altering_the_replication_factor_points_to_the_command_for_it() {
        let refusal = refused("--bootstrap-server b:1 --alter --topic t --replication-factor 3");
        let command = "klamm reassign-partitions --bootstrap-server b:1 --topic t \
                       --replication-factor 3 --wait";
        assert!(refusal.ends_with(command), "{refusal}");
    }

    #[test]
    fn configurations_are_not_altered_here() {
        let line = "--bootstrap-server b:1 --alter --topic t --partitions 2 --config a=b";
        assert!(refused(line).contains("kafka-configs"));
    }
}
