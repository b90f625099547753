//! Parses the arguments that select the records to read and the properties of the consumer.

use std::io::Write;

use anyhow::Result;
use java::{DateFormat, FastestPattern};
use net::clock;
use target::Target;
use terminal::arguments::jopt::{Parsed, Tool};
use terminal::arguments::{OptionSpec, Values};

use super::illegal;
use crate::support::single_value::SingleValue;

/// The default of `client.id`.
pub(super) const CLIENT_ID: &str = "perf-consumer-client";

pub const TOOL: Tool = Tool {
    about: "Measures consumer throughput.",
    options: &[
        OptionSpec::BOOTSTRAP_SERVER,
        COMMAND_CONFIG,
        COMMAND_PROPERTY,
        CONSUMER_CONFIG,
        DATE_FORMAT,
        OptionSpec::optional(
            "fetch-size",
            "BYTES",
            "Maximum bytes per partition in one fetch. Default: 1048576.",
        ),
        OptionSpec::flag(
            "from-latest",
            "Start at the latest offset if the group has no committed offset.",
        ),
        OptionSpec::optional("group", "GROUP", "The consumer group id. Default: a new group."),
        OptionSpec::HELP,
        HIDE_HEADER,
        OptionSpec::optional(
            "include",
            "PATTERN",
            "Read the topics whose names match this regular expression.",
        ),
        MESSAGES,
        NUM_RECORDS,
        PRINT_METRICS,
        REPORTING_INTERVAL,
        DETAILED_STATS,
        SOCKET_BUFFER_SIZE,
        TIMEOUT,
        OptionSpec::optional("topic", "TOPIC", "The topic to read."),
        OptionSpec::VERSION,
    ],
};

// The share consumer's test also uses the following options.
pub(super) const COMMAND_CONFIG: OptionSpec =
    OptionSpec::optional("command-config", "FILE", "A properties file for the consumer.");
pub(super) const COMMAND_PROPERTY: OptionSpec =
    OptionSpec::optional("command-property", "NAME=VALUE", "A consumer property.");
pub(super) const CONSUMER_CONFIG: OptionSpec =
    OptionSpec::optional("consumer.config", "FILE", "Deprecated: use --command-config.");
pub(super) const DATE_FORMAT: OptionSpec = OptionSpec::optional(
    "date-format",
    "PATTERN",
    "The format of times. Default: yyyy-MM-dd HH:mm:ss:SSS.",
);
pub(super) const HIDE_HEADER: OptionSpec =
    OptionSpec::flag("hide-header", "Do not print the header line.");
pub(super) const MESSAGES: OptionSpec =
    OptionSpec::optional("messages", "COUNT", "Deprecated: use --num-records.");
pub(super) const NUM_RECORDS: OptionSpec =
    OptionSpec::optional("num-records", "COUNT", "The number of records to read.");
pub(super) const PRINT_METRICS: OptionSpec =
    OptionSpec::flag("print-metrics", "Print the consumer's metrics at the end.");
pub(super) const REPORTING_INTERVAL: OptionSpec =
    OptionSpec::optional("reporting-interval", "MS", "Time between reports. Default: 5000.");
pub(super) const DETAILED_STATS: OptionSpec =
    OptionSpec::flag("show-detailed-stats", "Print a report after each reporting interval.");
pub(super) const SOCKET_BUFFER_SIZE: OptionSpec = OptionSpec::optional(
    "socket-buffer-size",
    "BYTES",
    "The size of the socket's receive buffer. Default: 2097152.",
);
pub(super) const TIMEOUT: OptionSpec = OptionSpec::optional(
    "timeout",
    "[MS]",
    "Exit if no record arrives for this long. Default: 10000.",
);

/// The test to run.
#[derive(Debug)]
pub(super) struct Plan {
    pub(super) topics: Topics,
    pub(super) record_count: u64,
    pub(super) timeout_ms: i64,
    pub(super) reporting_interval_ms: i64,
    pub(super) dates: DateFormat,
    pub(super) with_header: bool,
    pub(super) is_detailed: bool,
    pub(super) with_metrics: bool,
}

#[derive(Debug)]
pub(super) enum Topics {
    Named(String),
    /// The topics whose whole name matches the pattern.
    Matching(FastestPattern),
}

/// Checks the combination of options.
///
/// # Errors
/// Fails with the message of Kafka's tool if the combination is not allowed.
pub(super) fn check(values: &Values) -> Result<(), String> {
    for [one, other] in [["topic", "include"], ["messages", "num-records"]] {
        if values.has(one) == values.has(other) {
            let what = "Exactly one of the following arguments is required:";
            return Err(format!("{what} [{one}], [{other}]"));
        }
    }
    values.exclude("consumer.config", &["command-config"])
}

impl Plan {
    /// Reads the plan from the arguments.
    ///
    /// # Errors
    /// Fails if an option has an invalid value.
    pub(super) fn of(parsed: &Parsed) -> Result<Self> {
        let values = &parsed.values;
        let topics = match parsed.single("include")? {
            Some(pattern) => {
                let whole = FastestPattern::new(pattern);
                Topics::Matching(whole.map_err(|error| illegal(error.to_string()))?)
            }
            None => Topics::Named(parsed.single("topic")?.unwrap_or_default().to_owned()),
        };
        let count = number(values, "messages")?.or(number(values, "num-records")?);
        let timeout_ms = match values.last("timeout") {
            None | Some("") => None,
            Some(_) => number(values, "timeout")?,
        };
        let interval_ms = number(values, "reporting-interval")?.unwrap_or(5000);
        if interval_ms <= 0 {
            return Err(illegal("Reporting interval must be greater than 0."));
        }
        let dates = parsed.single("date-format")?.unwrap_or("yyyy-MM-dd HH:mm:ss:SSS");
        Ok(Self {
            topics,
            record_count: count.unwrap_or(0).max(0).cast_unsigned(),
            timeout_ms: timeout_ms.unwrap_or(10_000),
            reporting_interval_ms: interval_ms,
            dates: DateFormat::new(dates).map_err(|error| illegal(error.to_string()))?,
            with_header: !values.has("hide-header"),
            is_detailed: values.has("show-detailed-stats"),
            with_metrics: values.has("print-metrics"),
        })
    }
}

/// Returns the properties of the consumer, and prints a warning for each deprecated option.
///
/// # Errors
/// Fails if the properties file cannot be read, or if a value is invalid.
pub(super) fn target(values: &Values, out: &mut dyn Write) -> Result<Target> {
    let mut target = common_target(values, "max.partition.fetch.bytes", out)?;
    let reset = if values.has("from-latest") { "latest" } else { "earliest" };
    let new_group = || format!("perf-consumer-{}", clock::wall_ms() % 100_000);
    target.properties.extend([
        ("group.id", values.last("group").map_or_else(new_group, str::to_owned)),
        ("auto.offset.reset", reset.to_owned()),
        ("check.crcs", "false".to_owned()),
    ]);
    target.properties.set_default("client.id", CLIENT_ID);
    target.properties.set_default("allow.auto.create.topics", "true");
    Ok(target)
}

/// Returns the properties common to both kinds of consumer. `--fetch-size` sets `fetch_size_key`.
pub(super) fn common_target(
    values: &Values,
    fetch_size_key: &str,
    out: &mut dyn Write,
) -> Result<Target> {
    if values.has("messages") {
        writeln!(out, "Warning: --messages is deprecated. Use --num-records instead.")?;
    }
    let file = values.last("consumer.config");
    if file.is_some() {
        writeln!(out, "Warning: --consumer.config is deprecated. Use --command-config instead.")?;
    }
    let file = file.or(values.last("command-config"));
    let mut target = Target::of_tool(values, file, [])?;
    let pairs =
        || values.all("command-property").map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    target.check_settings("the command line", pairs())?;
    target.properties.extend(pairs());
    let buffer_bytes = number(values, "socket-buffer-size")?.unwrap_or(2 << 20);
    let fetch_bytes = number(values, "fetch-size")?.unwrap_or(1 << 20);
    target.properties.set("receive.buffer.bytes", buffer_bytes.to_string());
    target.properties.set(fetch_size_key, fetch_bytes.to_string());
    Ok(target)
}

fn number(values: &Values, option: &str) -> Result<Option<i64>> {
    values.number(option).map_err(illegal)
}

#[cfg(test)]
mod tests {
    use terminal::arguments::jopt::parse;

    use super::*;
    use crate::testing::words;

    fn parsed(line: &str) -> Parsed {
        let line = format!("--bootstrap-server x:1 {line}");
        parse(TOOL.options, &words(&line)).unwrap()
    }

    #[test]
    fn a_topic_or_a_pattern_and_a_count_are_needed() {
        let check = |line| check(&parsed(line).values);
        assert_eq!(check("--topic t --num-records 5"), Ok(()));
        let what = "Exactly one of the following arguments is required: [topic], [include]";
        assert_eq!(check("--num-records 5"), Err(what.to_owned()));
        let what = "Exactly one of the following arguments is required: [messages], [num-records]";
        assert_eq!(check("--topic t"), Err(what.to_owned()));
    }

    #[test]
    fn values_have_defaults_and_are_checked() {
        let plan = Plan::of(&parsed("--topic t --num-records 5 --timeout")).unwrap();
        assert_eq!((plan.record_count, plan.timeout_ms), (5, 10_000));
        assert_eq!(plan.reporting_interval_ms, 5000);
        for bad in ["--reporting-interval 0", "--num-records x", "--date-format q"] {
            assert!(Plan::of(&parsed(&format!("--topic t {bad}"))).is_err(), "{bad}");
        }
        assert!(Plan::of(&parsed("--include ( --num-records 5")).is_err());
    }

    #[test]
    fn what_the_tool_says_goes_before_properties() {
        let line = "--topic t --num-records 5 --command-property group.id=x \
                    --command-property client.id=c --group g";
        let mut out = Vec::new();
        let properties = target(&parsed(line).values, &mut out).unwrap().properties;
        assert_eq!(properties.get("group.id"), Some("g"));
        assert_eq!(properties.get("client.id"), Some("c"));
        assert_eq!(properties.get("auto.offset.reset"), Some("earliest"));
    }
}
