//! The arguments of the tool: the records to send, and the properties of the producer.

use anyhow::Result;
use target::Target;
use terminal::arguments::argparse::Subcommand;
use terminal::arguments::{OptionSpec, Values};

use super::events::Sent;

pub static TOOL: Subcommand = Subcommand {
    name: "",
    about: "Writes increasing numbers to a topic, and prints the result for each record as a JSON \
            event, so that system tests can compare it with what consumers read.",
    options: &[
        OptionSpec::required("topic", "TOPIC", "The topic to write to."),
        OptionSpec::optional(
            "max-messages",
            "COUNT",
            "The number of records to send. Default: -1, for no limit.",
        ),
        OptionSpec::optional(
            "throughput",
            "COUNT",
            "The approximate number of records per second. Default: -1, for no limit.",
        ),
        OptionSpec::optional("acks", "ACKS", "The producer's acks: 0, 1 or -1 (all). Default: -1."),
        OptionSpec::optional("producer.config", "FILE", "Deprecated: use --command-config."),
        OptionSpec::optional(
            "message-create-time",
            "MS",
            "The timestamp of the first record, in milliseconds since 1970. Default: -1, for the \
             current time.",
        ),
        OptionSpec::optional(
            "value-prefix",
            "NUMBER",
            "A prefix for each value, separated from it by a dot.",
        ),
        OptionSpec::optional(
            "repeating-keys",
            "COUNT",
            "Cycle through the keys from 0 up to, but excluding, this number.",
        ),
        OptionSpec::optional("command-config", "FILE", "A properties file for the producer."),
        OptionSpec::BOOTSTRAP_SERVER,
    ],
    exclusive: &[],
};

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Plan {
    pub(super) topic: String,
    /// No limit if negative.
    pub(super) record_count: i32,
    /// Records per second; no limit if negative.
    pub(super) throughput: i32,
    /// The timestamp of the first record, in milliseconds since 1970.
    pub(super) create_ms: Option<i64>,
    value_prefix: Option<i32>,
    repeating_keys: Option<i32>,
}

impl Plan {
    /// # Errors
    /// Fails with the message of Kafka's tool if an option has an invalid value.
    pub(super) fn of(values: &Values) -> Result<Self, String> {
        let integer = |option| values.convert::<i32>(option, "Integer");
        if let Some(acks) = integer("acks")?.filter(|acks| ![0, 1, -1].contains(acks)) {
            return Err(format!(
                "argument --acks: invalid choice: '{acks}' (choose from {{0,1,-1}})"
            ));
        }
        let create_ms = values.convert::<i64>("message-create-time", "Long")?;
        Ok(Self {
            topic: values.last("topic").unwrap_or_default().to_owned(),
            record_count: integer("max-messages")?.unwrap_or(-1),
            throughput: integer("throughput")?.unwrap_or(-1),
            create_ms: create_ms.filter(|time| *time != -1),
            value_prefix: integer("value-prefix")?,
            repeating_keys: integer("repeating-keys")?,
        })
    }

    pub(super) fn record(&self, index: u64) -> Sent {
        let key = self.repeating_keys.map(|count| match u64::try_from(count) {
            Ok(count) if count > 0 => (index % count).to_string(),
            // With a count of 0 or less, the keys of Kafka's tool never wrap around.
            _ => index.to_string(),
        });
        let value = match self.value_prefix {
            Some(prefix) => format!("{prefix}.{index}"),
            None => index.to_string(),
        };
        Sent { key, value }
    }
}

/// Builds the producer's target. As in Kafka's tool, the properties file overrides arguments.
///
/// # Errors
/// Fails if the file cannot be read.
pub(super) fn target(values: &Values) -> Result<Target> {
    let file = values.current("command-config", "producer.config");
    let mut target = Target::of_tool(values, values.last(file), [])?;
    target.prefer_properties();
    target.properties.set_default("acks", values.last("acks").unwrap_or("-1"));
    // As in Kafka's tool, each record is sent only once by default.
    target.properties.set_default("retries", "0");
    // Kafka's producers always let the broker create their topic.
    target.properties.set("allow.auto.create.topics", "true");
    Ok(target)
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::values_of;

    fn plan(line: &str) -> Result<Plan, String> {
        let line = format!("--topic t --bootstrap-server x:1 {line}");
        Plan::of(&values_of(&TOOL, &line))
    }

    #[test]
    fn values_are_numbers_and_keys_repeat() {
        let check = |line, index, key: Option<&str>, value: &str| {
            let key = key.map(str::to_owned);
            let value = value.to_owned();
            assert_eq!(plan(line).unwrap().record(index), Sent { key, value });
        };
        check("", 5, None, "5");
        check("--value-prefix 7", 5, None, "7.5");
        check("--repeating-keys 3", 5, Some("2"), "5");
        check("--repeating-keys 0", 5, Some("5"), "5");
    }

    #[test]
    fn without_limits_there_are_none() {
        let unlimited = plan("--message-create-time -1").unwrap();
        let found = (unlimited.record_count, unlimited.throughput);
        assert_eq!((found, unlimited.create_ms), ((-1, -1), None));
        let refusal = plan("--acks 5").unwrap_err();
        assert!(refusal.contains("invalid choice: '5'"), "{refusal}");
    }
}
