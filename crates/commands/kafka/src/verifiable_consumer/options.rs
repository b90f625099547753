//! The arguments of the tool: the records to read, and the properties of the consumer.

use std::time::Duration;

use anyhow::Result;
use target::Target;
use terminal::arguments::argparse::Subcommand;
use terminal::arguments::{OptionSpec, Values};

pub static TOOL: Subcommand = Subcommand {
    name: "",
    about: "Reads a topic as a member of a group, and prints assignments, revocations, records and \
            commits as JSON events, for system tests.",
    options: &[
        OptionSpec::required("topic", "TOPIC", "The topic to read."),
        OptionSpec::optional(
            "group-protocol",
            "classic|consumer",
            "classic or consumer. Default: classic.",
        ),
        OptionSpec::optional(
            "group-remote-assignor",
            "NAME",
            "The server-side assignor, with the consumer protocol.",
        ),
        OptionSpec::required("group-id", "GROUP", "The consumer group id."),
        OptionSpec::optional("group-instance-id", "ID", "The instance id of a static member."),
        OptionSpec::optional(
            "max-messages",
            "COUNT",
            "The number of records to read. Default: -1, for no limit.",
        ),
        OptionSpec::optional(
            "session-timeout",
            "MS",
            "The session timeout. Not supported with the consumer protocol.",
        ),
        OptionSpec::flag("verbose", "Print an event for each record."),
        OptionSpec::flag("enable-autocommit", "Commit offsets automatically."),
        OptionSpec::optional(
            "close-timeout",
            "MS",
            "Maximum time to leave the group on exit. Default: 30000.",
        ),
        OptionSpec::optional(
            "reset-policy",
            "earliest|latest|none",
            "Where to start without a committed offset: earliest, latest or none. Default: \
             earliest.",
        ),
        OptionSpec::optional(
            "assignment-strategy",
            "CLASS",
            "The assignor, with the classic protocol. Default: RangeAssignor.",
        ),
        OptionSpec::optional("consumer.config", "FILE", "Deprecated: use --command-config."),
        OptionSpec::optional("command-config", "FILE", "A properties file for the consumer."),
        OptionSpec::BOOTSTRAP_SERVER,
    ],
    exclusive: &[],
};

/// The class of Kafka's default assignor.
const RANGE_ASSIGNOR: &str = "org.apache.kafka.clients.consumer.RangeAssignor";

/// The records to read, and the events to print.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Plan {
    pub(super) topic: String,
    /// None for no limit.
    pub(super) record_count: Option<usize>,
    pub(super) is_verbose: bool,
    pub(super) is_auto_commit: bool,
    /// The longest time for closing the consumer.
    pub(super) close_timeout: Duration,
    session_timeout_ms: Option<i32>,
}

const CLOSE_TIMEOUT_MS: i32 = 30_000;

impl Plan {
    /// # Errors
    /// Fails with the message of Kafka's tool if an option has an invalid value.
    pub(super) fn of(values: &Values) -> Result<Self, String> {
        let record_count = values.convert::<i32>("max-messages", "Integer")?;
        let close_timeout_ms = values.convert::<i32>("close-timeout", "Integer")?;
        let close_timeout_ms = close_timeout_ms.unwrap_or(CLOSE_TIMEOUT_MS);
        Ok(Self {
            topic: values.last("topic").unwrap_or_default().to_owned(),
            record_count: record_count.and_then(|count| usize::try_from(count).ok()),
            is_verbose: values.has("verbose"),
            is_auto_commit: values.has("enable-autocommit"),
            close_timeout: Duration::from_millis(u64::try_from(close_timeout_ms).unwrap_or(0)),
            session_timeout_ms: values.convert("session-timeout", "Integer")?,
        })
    }
}

/// Builds the consumer's target. As in Kafka's tool, arguments override the properties file.
///
/// # Errors
/// Fails if the file cannot be read.
pub(super) fn target(values: &Values, plan: &Plan) -> Result<Target> {
    let file = values.current("command-config", "consumer.config");
    let mut target = Target::of_tool(values, values.last(file), [])?;
    let protocol = values.last("group-protocol").unwrap_or("classic");
    if protocol.eq_ignore_ascii_case("consumer") {
        target.properties.set("group.protocol", protocol);
        if let Some(assignor) = values.last("group-remote-assignor") {
            target.properties.set("group.remote.assignor", assignor);
        }
    } else {
        let strategy = values.last("assignment-strategy");
        let strategy = strategy.unwrap_or(RANGE_ASSIGNOR);
        target.properties.set("partition.assignment.strategy", strategy);
        if let Some(timeout) = plan.session_timeout_ms {
            target.properties.set("session.timeout.ms", timeout.to_string());
        }
    }
    let mut copy = |option, name: &str| {
        if let Some(value) = values.last(option) {
            target.properties.set(name, value);
        }
    };
    copy("group-id", "group.id");
    copy("group-instance-id", "group.instance.id");
    let group = values.last("group-id").unwrap_or_default();
    // This is the default client id of Kafka's consumer, which appears in group descriptions.
    target.properties.set_default("client.id", format!("consumer-{group}-1"));
    target.properties.set("enable.auto.commit", plan.is_auto_commit.to_string());
    let reset = values.last("reset-policy").unwrap_or("earliest");
    target.properties.set("auto.offset.reset", reset);
    target.properties.set_default("allow.auto.create.topics", "true");
    Ok(target)
}

#[cfg(test)]
mod tests {

    use client::Properties;

    use super::*;
    use crate::testing::values_of;

    fn prepared(line: &str) -> (Plan, Properties) {
        let line = format!("--topic t --group-id g --bootstrap-server x:1 {line}");
        let values = values_of(&TOOL, &line);
        let plan = Plan::of(&values).unwrap();
        let properties = target(&values, &plan).unwrap().properties;
        (plan, properties)
    }

    #[test]
    fn a_negative_count_is_no_end() {
        assert_eq!(prepared("--max-messages -1").0.record_count, None);
        assert_eq!(prepared("--max-messages 0").0.record_count, Some(0));
    }

    #[test]
    fn what_belongs_to_the_other_protocol_is_left_out() {
        let (_, classic) = prepared("--session-timeout 7000 --group-remote-assignor uniform");
        assert_eq!(classic.get("session.timeout.ms"), Some("7000"));
        assert_eq!(classic.get("group.remote.assignor"), None);
        let (_, consumer) = prepared("--group-protocol Consumer --session-timeout 7000");
        assert_eq!(consumer.get("session.timeout.ms"), None);
        assert_eq!(consumer.get("partition.assignment.strategy"), None);
    }
}
