//! The arguments of the tool: the records to send, and the properties of the producer.

use std::io::Write;
use std::path::Path;

use anyhow::{Result, anyhow, bail};
use protocol::random::SplitMix64;
use target::Target;
use terminal::arguments::argparse::Subcommand;
use terminal::arguments::{OptionSpec, Values};

use super::CLIENT_ID;
use super::keys::Keys;
use super::payloads::Payloads;
use crate::support::random;

pub static TOOL: Subcommand = Subcommand {
    name: "",
    about: "Measures producer throughput and latency. Uses transactions if --transactional-id, \
            --transaction-duration-ms or the property transactional.id is set.",
    options: &[
        OptionSpec::BOOTSTRAP_SERVER.not_required(),
        OptionSpec::required("topic", "TOPIC", "The topic to write to."),
        OptionSpec::required("num-records", "COUNT", "The number of records to send."),
        OptionSpec::optional(
            "payload-delimiter",
            "DELIMITER",
            "The delimiter between payloads in the file. Default: newline.",
        ),
        OptionSpec::required(
            "throughput",
            "COUNT",
            "The approximate number of records per second, or -1 for no limit.",
        ),
        OptionSpec::optional(
            "producer-props",
            "NAME=VALUE...",
            "Deprecated: use --command-property.",
        ),
        OptionSpec::optional("command-property", "NAME=VALUE...", "Producer properties."),
        OptionSpec::optional("producer.config", "FILE", "Deprecated: use --command-config."),
        OptionSpec::optional("command-config", "FILE", "A properties file for the producer."),
        OptionSpec::flag("print-metrics", "Print the producer's metrics at the end."),
        OptionSpec::optional("transactional-id", "ID", "The transactional id."),
        OptionSpec::optional(
            "transaction-duration-ms",
            "MS",
            "The age at which a transaction is committed. Default: 3000.",
        ),
        OptionSpec::optional(
            "warmup-records",
            "COUNT",
            "The number of warm-up records. The records after them get a separate summary.",
        ),
        OptionSpec::optional("reporting-interval", "MS", "Time between reports. Default: 5000."),
        OptionSpec::optional(
            "record-key-range",
            "COUNT",
            "The number of distinct keys, counted from 0. Requires --key-distribution.",
        ),
        OptionSpec::optional(
            "key-distribution",
            "none|range|random",
            "How keys are chosen; range cycles through them in order. Default: none, for no keys.",
        ),
        OptionSpec::optional("random-seed", "SEED", "The seed for random values. Default: 0."),
        OptionSpec::optional("record-size", "BYTES", "The size of each record in bytes."),
        OptionSpec::optional("payload-file", "FILE", "Take the payloads from this file."),
        OptionSpec::flag("payload-monotonic", "Use increasing numbers as payloads."),
    ],
    exclusive: &["record-size", "payload-file", "payload-monotonic"],
};

#[derive(Debug, PartialEq)]
pub(super) struct Plan {
    pub(super) topic: String,
    /// Always greater than 0.
    pub(super) record_count: u64,
    /// Less than `record_count`.
    pub(super) warmup_count: u64,
    /// `None` unless the payloads are random letters.
    pub(super) record_size_bytes: Option<usize>,
    /// Records per second; no limit if negative.
    pub(super) throughput: f64,
    pub(super) reporting_interval_ms: i64,
    pub(super) with_metrics: bool,
    pub(super) with_transactions: bool,
    pub(super) transaction_ms: i64,
    pub(super) keys: Keys,
    pub(super) seed: u64,
}

impl Plan {
    /// Reads the plan from the options.
    ///
    /// # Errors
    /// Fails with the message of Kafka's tool if a value or the combination of options is invalid.
    pub(super) fn of(values: &Values) -> Result<Self, String> {
        let transaction_ms = long(values, "transaction-duration-ms")?;
        let record_count = long(values, "num-records")?.unwrap_or_default();
        let warmup_count = long(values, "warmup-records")?.unwrap_or_default().max(0);
        let record_size = values.convert::<i32>("record-size", "Integer")?;
        let throughput = values.convert::<f64>("throughput", "Double")?.unwrap_or(-1.0);
        let reporting_interval_ms = long(values, "reporting-interval")?.unwrap_or(5000);
        let payloads = TOOL.exclusive;
        if !payloads.iter().any(|option| values.has(option)) {
            let options = payloads.iter().map(|option| format!("--{option}"));
            let options = options.collect::<Vec<_>>().join(" ");
            return Err(format!("one of the arguments {options} is required"));
        }
        if record_count <= 0 {
            return Err("--num-records should be greater than zero.".to_owned());
        }
        if warmup_count >= record_count {
            return Err(
                "The value for --warmup-records must be strictly fewer than the number of \
                        records in the test, --num-records."
                    .to_owned(),
            );
        }
        if record_size.is_some_and(|size| size <= 0) {
            return Err("--record-size should be greater than zero.".to_owned());
        }
        check_properties(values)?;
        if transaction_ms.is_some_and(|duration| duration <= 0) {
            return Err("--transaction-duration-ms should be greater than zero.".to_owned());
        }
        if reporting_interval_ms <= 0 {
            return Err("--reporting-interval should be greater than zero.".to_owned());
        }
        let keys = Keys::of(values)?;
        let seed = long(values, "random-seed")?.unwrap_or_default().cast_unsigned();
        Ok(Self {
            topic: values.last("topic").unwrap_or_default().to_owned(),
            record_count: record_count.cast_unsigned(),
            warmup_count: warmup_count.cast_unsigned(),
            record_size_bytes: record_size.and_then(|size| usize::try_from(size).ok()),
            throughput,
            reporting_interval_ms,
            with_metrics: values.has("print-metrics"),
            with_transactions: transaction_ms.is_some() || values.has("transactional-id"),
            transaction_ms: transaction_ms.unwrap_or(3000),
            keys,
            seed,
        })
    }
}

impl Keys {
    fn of(values: &Values) -> Result<Self, String> {
        let range = values.convert::<i32>("record-key-range", "Integer")?;
        if range.is_some_and(|range| range <= 0) {
            return Err("--record-key-range should be greater than zero.".to_owned());
        }
        let range = range.map(i32::unsigned_abs);
        let name = values.last("key-distribution").unwrap_or("none");
        match (name, range) {
            ("none", None) => Ok(Self::None),
            ("range", Some(count)) => Ok(Self::Range(count)),
            ("random", Some(count)) => Ok(Self::Random(count)),
            ("none", Some(_)) => Err("--key-distribution must be 'range' or 'random' when \
                                      --record-key-range is specified."
                .to_owned()),
            ("range" | "random", None) => Err("--record-key-range is required when \
                                               --key-distribution is 'range' or 'random'."
                .to_owned()),
            (other, _) => Err(format!(
                "argument --key-distribution: invalid choice: '{other}' (choose from \
                 {{none,range,random}})"
            )),
        }
    }
}

fn check_properties(values: &Values) -> Result<(), String> {
    let sources = [
        "bootstrap-server",
        "command-property",
        "producer-props",
        "producer.config",
        "command-config",
    ];
    if !sources.iter().any(|source| values.provides(source)) {
        return Err("At least one of --bootstrap-server, --command-property, --producer-props, \
                    --producer.config or --command-config must be specified."
            .to_owned());
    }
    for (new, old) in
        [("command-property", "producer-props"), ("command-config", "producer.config")]
    {
        if values.has(new) && values.has(old) {
            return Err(format!("--{new} and --{old} cannot be specified together."));
        }
    }
    Ok(())
}

/// Returns the producer's target and the payloads, and warns of deprecated options.
///
/// # Errors
/// Fails if a file cannot be read, a property is not `NAME=VALUE`, or no broker is given.
pub(super) fn prepare(
    values: &Values,
    plan: &Plan,
    out: &mut dyn Write,
) -> Result<(Target, Payloads)> {
    let payloads = payloads(values, plan, out)?;
    let mut properties_given = "command-property";
    let mut file_given = "command-config";
    for (old, new) in
        [("producer-props", &mut properties_given), ("producer.config", &mut file_given)]
    {
        if values.has(old) {
            writeln!(
                out,
                "Option --{old} has been deprecated and will be removed in a future version. Use \
                 --{new} instead."
            )?;
            *new = old;
        }
    }
    let pairs: Vec<&str> = values.all(properties_given).collect();
    let is_pair = |pair: &&str| {
        let parts = pair.trim_end_matches('=').split('=');
        parts.count() == 2
    };
    if let Some(bad) = pairs.iter().find(|pair| !is_pair(pair)) {
        bail!("Invalid property: {bad}");
    }
    let mut target = Target::of_tool(values, values.last(file_given), pairs)?;
    target.properties.set_default("client.id", CLIENT_ID);
    // Kafka's producers always let the broker create their topic.
    target.properties.set("allow.auto.create.topics", "true");
    target.default_to_properties();
    if target.servers().is_empty() {
        let message = "Missing required configuration \"bootstrap.servers\" which has no default \
                       value.";
        return Err(anyhow!(message));
    }
    if let Some(id) = values.last("transactional-id") {
        target.properties.set("transactional.id", id);
    } else if plan.with_transactions {
        let id = random::Random::uuid();
        target.properties.set_default("transactional.id", format!("performance-producer-{id}"));
    }
    Ok((target, payloads))
}

fn payloads(values: &Values, plan: &Plan, out: &mut dyn Write) -> Result<Payloads> {
    if let Some(path) = values.last("payload-file") {
        let path = std::path::absolute(Path::new(path))?;
        writeln!(out, "Reading payloads from: {}", path.display())?;
        let delimiter = values.last("payload-delimiter").unwrap_or("\\n");
        let (payloads, count) = Payloads::of_file(&path, delimiter, plan.seed)?;
        writeln!(out, "Number of records read: {count}")?;
        return Ok(payloads);
    }
    Ok(match plan.record_size_bytes {
        Some(size_bytes) => Payloads::Letters { size_bytes, random: SplitMix64::new(plan.seed) },
        None => Payloads::Numbers,
    })
}

fn long(values: &Values, option: &str) -> Result<Option<i64>, String> {
    values.convert(option, "Long")
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::values_of;

    fn plan(line: &str) -> Result<Plan, String> {
        Plan::of(&values_of(&TOOL, line))
    }

    const BASE: &str = "--topic t --throughput -1 --bootstrap-server x:1";

    #[test]
    fn a_test_has_records_of_one_kind() {
        let plan = plan(&format!("{BASE} --num-records 10 --record-size 100")).unwrap();
        assert_eq!(plan.record_count, 10);
        assert_eq!(plan.record_size_bytes, Some(100));
        assert!(plan.throughput < 0.0);
        assert_eq!((plan.with_transactions, plan.transaction_ms), (false, 3000));
    }

    #[test]
    fn tests_that_make_no_sense_are_refused() {
        let check = |line: &str, message: &str| {
            assert_eq!(plan(&format!("{BASE} {line}")).unwrap_err(), message, "{line}");
        };
        check(
            "--num-records 1",
            "one of the arguments --record-size --payload-file --payload-monotonic is required",
        );
        check("--num-records 0 --payload-monotonic", "--num-records should be greater than zero.");
        check(
            "--num-records x --payload-monotonic",
            "argument --num-records: could not convert 'x' to Long (For input string: \"x\")",
        );
        check("--num-records 5 --record-size 0", "--record-size should be greater than zero.");
        check(
            "--num-records 5 --payload-monotonic --warmup-records 5",
            "The value for --warmup-records must be strictly fewer than the number of records in \
             the test, --num-records.",
        );
        check(
            "--num-records 5 --payload-monotonic --producer-props a=1 --command-property b=2",
            "--command-property and --producer-props cannot be specified together.",
        );
        check(
            "--num-records 5 --payload-monotonic --transaction-duration-ms 0",
            "--transaction-duration-ms should be greater than zero.",
        );
        check(
            "--num-records 5 --payload-monotonic --record-key-range 0",
            "--record-key-range should be greater than zero.",
        );
        check(
            "--num-records 5 --payload-monotonic --key-distribution range",
            "--record-key-range is required when --key-distribution is 'range' or 'random'.",
        );
        check(
            "--num-records 5 --payload-monotonic --record-key-range 3",
            "--key-distribution must be 'range' or 'random' when --record-key-range is specified.",
        );
    }
}
