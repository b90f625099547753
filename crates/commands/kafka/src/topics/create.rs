//! `--create`.

use std::collections::BTreeMap;
use std::io::Write;

use anyhow::Result;
use client::admin::NewTopic;
use client::exception::Exception;
use client::{Admin, Error};
use config::{Value, topic_keys, unknown_topic_key_message};
use protocol::ErrorCode;
use terminal::arguments::jopt::Parsed;

use super::assignment;
use crate::support::single_value::SingleValue;

const COLLISION_WARNING: &str = "WARNING: Due to limitations in metric names, topics with a \
                                 period ('.') or underscore ('_') could collide. To avoid issues \
                                 it is best to use either, but not both.";

#[derive(Debug)]
pub(super) struct Creation {
    name: String,
    partition_count: Option<i32>,
    replication_factor: Option<i32>,
    assignment: Vec<Vec<i32>>,
    configs: BTreeMap<String, String>,
    if_not_exists: bool,
}

impl Creation {
    /// # Errors
    /// Fails if an option has an invalid value.
    pub(super) fn of(parsed: &Parsed) -> Result<Self, Exception> {
        Ok(Self {
            name: parsed.single("topic")?.unwrap_or_default().to_owned(),
            partition_count: parsed.integer("partitions")?,
            replication_factor: parsed.integer("replication-factor")?,
            assignment: assignment::parse(
                parsed.single("replica-assignment")?.unwrap_or_default(),
            )?,
            configs: configs(parsed.values.all("config"))?,
            if_not_exists: parsed.values.has("if-not-exists"),
        })
    }

    /// # Errors
    /// Fails if the name or a count is invalid, or the cluster rejects the topic.
    pub(super) async fn execute(self, admin: &Admin, out: &mut dyn Write) -> Result<()> {
        if self.name.contains(['.', '_']) {
            writeln!(out, "{COLLISION_WARNING}")?;
        }
        let (name, if_not_exists) = (self.name.clone(), self.if_not_exists);
        let topic = self.topic()?;
        for result in admin.create_topics(&[topic]).await.into_values() {
            match result {
                Ok(()) => writeln!(out, "Created topic {name}.")?,
                Err(error) if if_not_exists && exists_already(&error) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    fn topic(self) -> Result<NewTopic> {
        let replication_factor = self.replication_factor.map(|factor| {
            i16::try_from(factor).ok().filter(|factor| *factor > 0).ok_or_else(|| {
                Exception::illegal_argument(format!(
                    "The replication factor must be between 1 and {} inclusive",
                    i16::MAX
                ))
            })
        });
        let replication_factor = replication_factor.transpose()?;
        if self.partition_count.is_some_and(|count| count < 1) {
            let message = "The partitions must be greater than 0";
            return Err(Exception::illegal_argument(message).into());
        }
        if self.name.is_empty() {
            return Err(Exception {
                class: "InvalidTopicException",
                message: "The given topic name '' cannot be represented in a request.".to_owned(),
            }
            .into());
        }
        let Self { name, partition_count, assignment, configs, .. } = self;
        Ok(NewTopic { name, partition_count, replication_factor, assignment, configs })
    }
}

/// Parses and validates `name=value` pairs. Spaces around the equals sign are ignored.
fn configs<'a>(
    pairs: impl Iterator<Item = &'a str>,
) -> Result<BTreeMap<String, String>, Exception> {
    let mut configs = BTreeMap::new();
    for pair in pairs {
        let mut parts: Vec<_> = pair.split('=').map(str::trim).collect();
        while parts.last().is_some_and(|part| part.is_empty()) {
            parts.pop();
        }
        let [name, value] = parts[..] else {
            return Err(Exception::illegal_argument(
                "requirement failed: Invalid topic config: all configs to be added must be in the \
                 format \"key=val\".",
            ));
        };
        configs.insert(name.to_owned(), value.to_owned());
    }
    for (name, value) in &configs {
        let key = topic_keys().iter().find(|key| key.name == name);
        let key = key.ok_or_else(|| Exception {
            class: "InvalidConfigurationException",
            message: unknown_topic_key_message(name),
        })?;
        Value::parse(key, value).map_err(|error| Exception {
            class: "org.apache.kafka.common.config.ConfigException",
            message: error.to_string(),
        })?;
    }
    Ok(configs)
}

fn exists_already(error: &Error) -> bool {
    error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn creation() -> Creation {
        Creation {
            name: "topic".to_owned(),
            partition_count: None,
            replication_factor: None,
            assignment: Vec::new(),
            configs: BTreeMap::new(),
            if_not_exists: false,
        }
    }

    fn refusal(creation: Creation) -> String {
        creation.topic().unwrap_err().to_string()
    }

    #[test]
    fn what_is_not_given_is_left_to_the_cluster() {
        let topic = creation().topic().unwrap();
        assert_eq!((topic.partition_count, topic.replication_factor), (None, None));
        let assigned = Creation { assignment: vec![vec![1, 2], vec![2, 1]], ..creation() };
        let topic = assigned.topic().unwrap();
        assert_eq!(topic.partition_count, None);
        assert_eq!(topic.assignment[1], [2, 1]);
    }

    #[test]
    fn counts_that_no_topic_can_have_are_refused() {
        let factor = "The replication factor must be between 1 and 32767 inclusive";
        for replication_factor in [Some(0), Some(-1), Some(32_768)] {
            let creation = Creation { replication_factor, ..creation() };
            assert_eq!(refusal(creation), factor);
        }
        let none = Creation { partition_count: Some(0), ..creation() };
        assert_eq!(refusal(none), "The partitions must be greater than 0");
    }

    #[test]
    fn configurations_are_pairs_of_known_names_and_values_they_take() {
        let of = |pair| configs([pair].into_iter());
        let expected = [("retention.ms", "5")].map(|(a, b)| (a.to_owned(), b.to_owned()));
        assert_eq!(of("retention.ms = 5").unwrap(), BTreeMap::from(expected));
        let check = |pair, message: &str| assert_eq!(of(pair).unwrap_err().message, message);
        let format = "requirement failed: Invalid topic config: all configs to be added must be \
                      in the format \"key=val\".";
        check("retention.ms", format);
        check("retention.ms=", format);
        check("a=b=c", format);
        check("no.such=1", "Unknown topic config name: no.such");
        check("acks=all", &unknown_topic_key_message("acks"));
        check(
            "retention.ms=x",
            "Invalid value x for configuration retention.ms: Not a number of type LONG",
        );
    }
}
