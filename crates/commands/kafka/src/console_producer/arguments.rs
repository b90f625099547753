//! Parses the arguments of `klamm console-producer`, and derives the properties of the producer and
//! of the line reader from the arguments.
//!
//! Invariant: as in Kafka's tool, an explicit option overrides the matching property, and a
//! property overrides the option's default.

use anyhow::Result;
use client::Properties;
use target::{Target, cluster};
use terminal::arguments::Values;

use super::line_reader::LineFormat;
use super::options::{SCHEMA_TOOL, TOOL};
use crate::schemas::{Format, GivenSchema, format_of};

#[derive(Debug)]
pub(super) struct Arguments {
    pub(super) topic: String,
    /// Whether the tool waits for the acknowledgment of each record before it sends the next.
    pub(super) is_sync: bool,
    /// Whether `linger.ms` was not set explicitly.
    pub(super) is_linger_default: bool,
    pub(super) lines: LineFormat,
    /// The schemas of the key and the value. Empty if both are sent unchanged.
    pub(super) schemas: Vec<GivenSchema>,
    pub(super) producer: Target,
    /// Deprecation warnings for standard output.
    pub(super) warnings: Vec<String>,
}

/// Parses the arguments that follow `program`. `format` selects the default line reader. Returns
/// `None` for `--version`.
///
/// # Errors
/// Fails if the arguments are invalid, or if a file cannot be read.
pub(super) fn read(
    program: &str,
    arguments: &[String],
    format: Option<Format>,
) -> Result<Option<Arguments>> {
    let tool = if format.is_some() { &SCHEMA_TOOL } else { &TOOL };
    let values = tool.read(program, arguments)?.values;
    if values.has("version") {
        return Ok(None);
    }
    let refuse = |message: String| tool.refusal(program, &message);
    let warnings = deprecations(&values).map_err(refuse)?;
    let reader = values.last("line-reader").unwrap_or(LINE_READER);
    let format = if values.has("line-reader") { format_of(reader, "Reader") } else { format };
    if reader != LINE_READER && format.is_none() {
        let reason = "classes of Java cannot be loaded here; there is org.apache.kafka.tools.";
        let message = format!("line reader {reader}: {reason}LineMessageReader");
        return Err(refuse(message).into());
    }
    let reader = values.current("reader-property", "property");
    let reader = cluster::properties(values.last("reader-config"), values.all(reader))?;
    let file = values.current("command-config", "producer.config");
    let pairs = values.current("command-property", "producer-property");
    let mut producer = Target::of_tool(&values, values.last(file), values.all(pairs))?;
    let reader = crate::schemas::with_registry(reader, &producer)?;
    let is_linger_default =
        !values.has("timeout") && producer.properties.get("linger.ms").is_none();
    merge(&mut producer.properties, &values).map_err(refuse)?;
    let lines = LineFormat::configure(&reader)?;
    let schemas = format.map(|format| GivenSchema::read_all(format, &reader, lines.has_key()));
    let schemas = schemas.transpose()?.unwrap_or_default();
    cluster::warn_of_unknown(&reader);
    let text = |long| values.last(long).unwrap_or_default().to_owned();
    Ok(Some(Arguments {
        topic: text("topic"),
        is_sync: values.has("sync"),
        is_linger_default,
        lines,
        schemas,
        producer,
        warnings,
    }))
}

/// Returns a warning for each deprecated option. Fails if the option's replacement is given too,
/// except for `--max-partition-memory-bytes`.
fn deprecations(values: &Values) -> Result<Vec<String>, String> {
    let mut warnings = Vec::new();
    for (new, old) in [
        ("command-property", "producer-property"),
        ("command-config", "producer.config"),
        ("reader-property", "property"),
    ] {
        if values.has(new) && values.has(old) {
            let message = "cannot be specified together.";
            return Err(format!("Options --{new} and --{old} {message}"));
        }
        if values.has(old) {
            warnings.push(deprecation(old, "in a future version", new));
        }
    }
    let old = "max-partition-memory-bytes";
    if values.has(old) {
        warnings.push(deprecation(old, "in Apache Kafka 5.0", "batch-size"));
    }
    Ok(warnings)
}

fn deprecation(old: &str, when: &str, new: &str) -> String {
    format!("Warning: --{old} is deprecated and will be removed {when}. Use --{new} instead.")
}

/// Applies options that stand for properties of the producer.
fn merge(producer: &mut Properties, values: &Values) -> Result<(), String> {
    for row in MERGED {
        let given = match row.kind {
            Kind::Int => values.number::<i32>(row.option)?.map(i64::from),
            Kind::Long => values.number::<i64>(row.option)?,
            Kind::Text => None,
        };
        let given = given.map(|number| number.to_string());
        match given.as_deref().or(values.last(row.option)) {
            Some(value) => producer.set(row.property, value),
            None => producer.set_default(row.property, row.default),
        }
    }
    // Without this option, compression is off even if the properties set `compression.type`.
    let codec = match values.last("compression-codec") {
        None => "none",
        Some("") => "gzip",
        Some(codec) => codec,
    };
    producer.set("compression.type", codec);
    producer.set_default("client.id", "console-producer");
    // Kafka's producers always let the broker create a missing topic.
    producer.set("allow.auto.create.topics", "true");
    Ok(())
}

struct Merged {
    option: &'static str,
    property: &'static str,
    default: &'static str,
    kind: Kind,
}

enum Kind {
    Int,
    Long,
    Text,
}

/// The options, in Kafka's order. If two given options set the same property, the later row wins.
const MERGED: &[Merged] = &[
    merged_option("timeout", "linger.ms", "1000", Kind::Long),
    merged_option("request-required-acks", "acks", "-1", Kind::Text),
    merged_option("request-timeout-ms", "request.timeout.ms", "1500", Kind::Int),
    merged_option("message-send-max-retries", "retries", "3", Kind::Int),
    merged_option("retry-backoff-ms", "retry.backoff.ms", "100", Kind::Long),
    merged_option("socket-buffer-size", "send.buffer.bytes", "102400", Kind::Int),
    merged_option("max-memory-bytes", "buffer.memory", "33554432", Kind::Long),
    merged_option("batch-size", "batch.size", "16384", Kind::Int),
    merged_option("max-partition-memory-bytes", "batch.size", "16384", Kind::Int),
    merged_option("metadata-expiry-ms", "metadata.max.age.ms", "300000", Kind::Long),
    merged_option("max-block-ms", "max.block.ms", "60000", Kind::Long),
];

const fn merged_option(
    option: &'static str,
    property: &'static str,
    default: &'static str,
    kind: Kind,
) -> Merged {
    Merged { option, property, default, kind }
}

const LINE_READER: &str = "org.apache.kafka.tools.LineMessageReader";

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::words;

    const SERVER: &str = "--bootstrap-server a:1 --topic t";

    fn read_line(line: &str) -> Result<Option<Arguments>> {
        let line = format!("{SERVER} {line}");
        read("tool", &words(&line), None)
    }

    fn arguments(line: &str) -> Arguments {
        read_line(line).unwrap().expect(line)
    }

    #[test]
    fn an_option_wins_over_a_property_and_a_property_over_the_default() {
        let check = |line, name: &str, expected: &str| {
            assert_eq!(
                arguments(line).producer.properties.get(name),
                Some(expected),
                "{line} {name}"
            );
        };
        check("", "linger.ms", "1000");
        check("--command-property linger.ms=7", "linger.ms", "7");
        check("--timeout 9 --command-property linger.ms=7", "linger.ms", "9");
        check("--request-required-acks all", "acks", "all");
        check("--batch-size 5", "batch.size", "5");
        check("--batch-size 5 --max-partition-memory-bytes 6", "batch.size", "6");
        check("--producer-property client.id=me --sync", "client.id", "me");
        check("", "client.id", "console-producer");
    }

    #[test]
    fn a_codec_without_a_name_is_gzip() {
        let check = |line, codec: &str| {
            let arguments = arguments(line);
            assert_eq!(
                arguments.producer.properties.get("compression.type"),
                Some(codec),
                "{line}"
            );
        };
        check("", "none");
        check("--compression-codec", "gzip");
        check("--compression-codec --sync", "gzip");
        check("--compression-codec=", "gzip");
        check("--compression-codec zstd --sync", "zstd");
    }

    #[test]
    fn whether_anybody_said_how_long_to_linger_is_known() {
        assert!(arguments("").is_linger_default);
        assert!(!arguments("--timeout 1000").is_linger_default);
        assert!(!arguments("--command-property linger.ms=1").is_linger_default);
    }

    #[test]
    fn options_that_go_away_are_warned_of_and_exclude_their_successors() {
        let warned = arguments("--property parse.key=true --max-partition-memory-bytes 1");
        let expected = [
            "Warning: --property is deprecated and will be removed in a future version. Use \
             --reader-property instead.",
            "Warning: --max-partition-memory-bytes is deprecated and will be removed in Apache \
             Kafka 5.0. Use --batch-size instead.",
        ];
        assert_eq!(warned.warnings, expected);
        let both = read_line("--property a=b --reader-property a=b").unwrap_err();
        let expected = "Options --reader-property and --property cannot be specified together.";
        assert!(both.to_string().starts_with(expected), "{both}");
    }

    #[test]
    fn what_is_no_number_and_other_line_readers_are_refused() {
        let check = |line, expected: &str| {
            let error = read_line(line).unwrap_err().to_string();
            assert!(error.starts_with(expected), "{error}");
        };
        check("--batch-size x", "Cannot parse argument 'x' of option batch-size");
        check("--line-reader a.B", "line reader a.B: classes of Java cannot be loaded here");
        let error = read("tool", &[], None).unwrap_err().to_string();
        let expected = "Missing required argument \"[bootstrap-server]\"";
        assert!(error.starts_with(expected), "{error}");
    }
}
