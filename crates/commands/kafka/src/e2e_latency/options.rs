//! The arguments of the tool: named options, or the positional arguments of older Kafka releases.

use std::io::Write;

use anyhow::{Result, bail};
use client::exception::Exception;
use client::{Header, Record};
use terminal::arguments::jopt::Tool;
use terminal::arguments::{OptionSpec, Values};
use terminal::call::Call;

use crate::support::single_value::SingleValue;

pub const TOOL: Tool = Tool {
    about: "Measures the end-to-end latency from a producer to a consumer.",
    options: &[
        OptionSpec::BOOTSTRAP_SERVER,
        OptionSpec::optional(
            "command-config",
            "FILE",
            "A properties file for the producer and the consumer.",
        ),
        OptionSpec::HELP,
        OptionSpec::optional(
            "num-headers",
            "COUNT",
            "The number of headers per record. Default: 0.",
        ),
        OptionSpec::required("num-records", "COUNT", "The number of records to send."),
        OptionSpec::required("producer-acks", "ACKS", "The producer's acks: 1 or all."),
        OptionSpec::optional(
            "record-header-key-size",
            "BYTES",
            "The size of header keys in bytes. Default: 0.",
        ),
        OptionSpec::optional(
            "record-header-size",
            "BYTES",
            "The size of header values in bytes, or -1 for null. Default: 0.",
        ),
        OptionSpec::optional(
            "record-key-size",
            "BYTES",
            "The size of keys in bytes, or 0 for no key.",
        ),
        OptionSpec::required("record-size", "BYTES", "The size of values in bytes."),
        OptionSpec::required("topic", "TOPIC", "The topic to write to and read from."),
        OptionSpec::VERSION,
    ],
};

/// The option names that the positional arguments stand for, in order.
const POSITIONALS: [&str; 6] =
    ["bootstrap-server", "topic", "num-records", "producer-acks", "record-size", "command-config"];

#[derive(Debug)]
pub(super) struct Plan {
    /// The options that name the cluster.
    pub(super) values: Values,
    pub(super) topic: String,
    pub(super) record_count: usize,
    pub(super) acks: String,
    pub(super) file: Option<String>,
    key_bytes: usize,
    value_bytes: usize,
    header_count: usize,
    header_key_bytes: usize,
    /// `None` if the header values are null.
    header_value_bytes: Option<usize>,
}

/// Reads the arguments, and warns if they are positional. Returns `None` for `--version`.
///
/// # Errors
/// Fails with the message of Kafka's tool if the arguments are invalid.
pub(super) fn read(call: &Call, out: &mut dyn Write) -> Result<Option<Plan>> {
    let mut arguments = call.arguments.clone();
    if !arguments.iter().any(|argument| argument.starts_with("--")) {
        let count = arguments.len();
        if !(POSITIONALS.len() - 1..=POSITIONALS.len()).contains(&count) {
            bail!(
                "Invalid number of arguments. Expected 5 or 6 positional arguments, but got \
                 {count}. Usage: bootstrap-server topic num-records producer-acks record-size \
                 [optional] command-config"
            );
        }
        writeln!(
            out,
            "WARNING: Positional argument usage is deprecated and will be removed in Apache Kafka \
             5.0. Please use named arguments instead: --bootstrap-server, --topic, --num-records, \
             --producer-acks, --record-size, --command-config"
        )?;
        let words = POSITIONALS.iter().zip(arguments);
        arguments = words.map(|(name, word)| format!("--{name}={word}")).collect();
    }
    let parsed = TOOL.read(&call.program, &arguments)?;
    if parsed.values.has("version") {
        return Ok(None);
    }
    let text = |option| -> Result<String, Exception> {
        let text = parsed.single(option)?;
        Ok(text.unwrap_or_default().to_owned())
    };
    let acks = text("producer-acks")?;
    if !["1", "all"].contains(&&*acks) {
        bail!(TOOL.refusal(
            &call.program,
            "Invalid value for --producer-acks. Latency testing requires synchronous \
             acknowledgement. Please use '1' or 'all'.",
        ));
    }
    let number = |option: &str, min: i32, rule: &str| -> Result<i32> {
        let number = parsed.integer(option)?.unwrap_or_default();
        if number < min {
            let refusal = format!("Value for --{option} must be a {rule}.");
            bail!(TOOL.refusal(&call.program, &refusal));
        }
        Ok(number)
    };
    let size = |option| -> Result<usize> {
        let number = number(option, 0, "non-negative integer")?;
        Ok(usize::try_from(number)?)
    };
    let header_rule = "non-negative integer or -1 for null header value";
    text("bootstrap-server")?;
    Ok(Some(Plan {
        topic: text("topic")?,
        record_count: usize::try_from(number("num-records", 1, "positive integer")?)?,
        acks,
        file: parsed.single("command-config")?.map(str::to_owned),
        value_bytes: size("record-size")?,
        key_bytes: size("record-key-size")?,
        header_key_bytes: size("record-header-key-size")?,
        header_value_bytes: usize::try_from(number("record-header-size", -1, header_rule)?).ok(),
        header_count: size("num-headers")?,
        values: parsed.values,
    }))
}

impl Plan {
    /// Builds record number `index`, whose key, value and headers all repeat one letter.
    pub(super) fn record(&self, index: usize) -> Record {
        let letter = char::from(b'A' + (index % 26) as u8);
        let text = |bytes: usize| letter.to_string().repeat(bytes);
        let mut record = Record::new(self.topic.as_str(), text(self.value_bytes));
        if self.key_bytes > 0 {
            record = record.with_key(text(self.key_bytes));
        }
        for _ in 0..self.header_count {
            let value = self.header_value_bytes.map(|bytes| text(bytes).into());
            record.headers.push(Header { key: text(self.header_key_bytes), value });
        }
        record
    }
}
