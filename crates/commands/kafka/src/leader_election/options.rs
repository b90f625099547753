//! The options of the tool, and their valid combinations.

use anyhow::{Result, bail};
use client::admin::ElectionType;
use terminal::arguments::jopt::{Parsed, Tool};
use terminal::arguments::{OptionSpec, Values};

use super::election::parse_type;
use crate::support::single_value::{SingleValue, conversion_failure};

pub const TOOL: Tool = Tool {
    about: "Starts a preferred or an unclean leader election.",
    options: &[
        OptionSpec::optional("admin.config", "FILE", "Deprecated: use --command-config."),
        OptionSpec::flag(
            "all-topic-partitions",
            "Elect leaders for all partitions that need an election.",
        ),
        OptionSpec::BOOTSTRAP_SERVER.not_required(),
        OptionSpec::COMMAND_CONFIG,
        OptionSpec::optional(
            "election-type",
            "preferred|unclean",
            "preferred: elect the first replica if it is in the ISR. unclean: elect any live \
             replica of a partition without a leader, which loses the records that it lacks. \
             Required.",
        ),
        OptionSpec::HELP,
        OptionSpec::optional("partition", "ID", "The partition. Required with --topic."),
        OptionSpec::optional(
            "path-to-json-file",
            "FILE",
            "The partitions, as JSON: {\"partitions\": [{\"topic\": \"payments\", \"partition\": \
             0}]}",
        ),
        OptionSpec::optional("topic", "TOPIC", "The topic of the partition."),
        OptionSpec::VERSION,
    ],
};

/// The options that select partitions.
const SCOPES: [&str; 3] = ["topic", "all-topic-partitions", "path-to-json-file"];

/// Returns the conflict that Kafka's tool prints with its help. [`check`] finds all other errors.
pub(super) fn clash(values: &Values) -> Option<String> {
    let is_complete = values.provides("bootstrap-server") && values.has("election-type");
    let clash = values.exclude("admin.config", &["command-config"]);
    clash.err().filter(|_| is_complete)
}

/// Checks the combination of options, and returns the election type.
///
/// # Errors
/// Fails with the message of Kafka's tool if the combination or the election type is invalid.
pub(super) fn check(parsed: &Parsed) -> Result<ElectionType> {
    let has = |option: &str| parsed.values.provides(option);
    let required = ["bootstrap-server", "election-type"];
    let missing: Vec<&str> = required.into_iter().filter(|option| !has(option)).collect();
    if !missing.is_empty() {
        bail!("Missing required option(s): {}", missing.join(", "));
    }
    if SCOPES.into_iter().filter(|scope| has(scope)).count() != 1 {
        let scopes = SCOPES.join(", ");
        bail!("One and only one of the following options is required: {scopes}");
    }
    match (has("topic"), has("partition")) {
        (true, false) => bail!("Missing required option(s): partition"),
        (false, true) => bail!("Option partition is only allowed if topic is used"),
        _ => {}
    }
    let name = parsed.single("election-type")?.unwrap_or_default();
    Ok(parse_type(name).ok_or_else(|| conversion_failure(name, "election-type"))?)
}

#[cfg(test)]
mod tests {
    use terminal::arguments::jopt::parse;

    use super::*;
    use crate::testing::words;

    fn checked(line: &str) -> Result<ElectionType, String> {
        let parsed = parse(TOOL.options, &words(line))?;
        check(&parsed).map_err(|error| error.to_string())
    }

    #[test]
    fn an_election_has_a_kind_and_partitions() {
        let preferred = "--bootstrap-server x:1 --election-type preferred";
        let checked = |line: &str| checked(&format!("{preferred} {line}"));
        assert_eq!(checked("--all-topic-partitions"), Ok(ElectionType::Preferred));
        assert_eq!(checked("--topic t --partition 1"), Ok(ElectionType::Preferred));
        let partition = "Missing required option(s): partition";
        assert_eq!(checked("--topic t"), Err(partition.to_owned()));
        let scopes = "One and only one of the following options is required: topic, \
                      all-topic-partitions, path-to-json-file";
        assert_eq!(checked(""), Err(scopes.to_owned()));
        let topic = "Option partition is only allowed if topic is used";
        let all = "--all-topic-partitions --partition 1";
        assert_eq!(checked(all), Err(topic.to_owned()));
    }

    #[test]
    fn what_is_missing_is_told() {
        let both = "Missing required option(s): bootstrap-server, election-type";
        assert_eq!(checked("--all-topic-partitions"), Err(both.to_owned()));
        let line = "--bootstrap-server x:1 --election-type best --all-topic-partitions";
        let refusal = "Cannot parse argument 'best' of option election-type";
        assert_eq!(checked(line), Err(refusal.to_owned()));
    }
}
