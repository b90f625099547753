//! `klamm get-offsets` (`kafka-get-offsets`): prints offsets of partitions, such as the earliest
//! offset, the latest offset, or the offset for a timestamp.

mod filter;

use std::io::{self, Write};
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Result, anyhow};
use client::admin::OffsetSpec;
use client::exception::Exception;
use client::{Admin, Topic, TopicPartition};
use inspection::listed_offsets;
use process::runtime;
use protocol::address::split_host_port;
use target::cluster::{self, FirstCall};
use terminal::arguments::jopt::{Parsed, Tool, parse_call};
use terminal::arguments::{OptionSpec, print_version};
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;

use crate::support::json_fields::JsonFields;
use crate::support::outcome;
use crate::support::single_value::SingleValue;

use filter::Filter;

pub const TOOL: Tool = Tool {
    about: "Prints offsets of partitions.",
    options: &[
        OptionSpec::BOOTSTRAP_SERVER,
        OptionSpec::COMMAND_CONFIG,
        OptionSpec::flag("exclude-internal-topics", "Exclude internal topics."),
        OptionSpec::HELP,
        OptionSpec::optional("partitions", "ID,...", "Only these partitions of the topics."),
        OptionSpec::optional(
            "time",
            "TIME",
            "A timestamp in milliseconds, for the first record at or after it; or latest (-1, the \
             default), earliest (-2), max-timestamp (-3), earliest-local (-4), latest-tiered (-5), \
             earliest-pending-upload (-6).",
        ),
        OptionSpec::optional(
            "topic",
            "PATTERN",
            "Only topics whose names match this regular expression.",
        ),
        OptionSpec::optional(
            "topic-partitions",
            "TOPIC:PARTITIONS,...",
            "Topic patterns, each with an optional partition or range: 3, 0-3 (excluding 3), 5- or \
             -3.",
        ),
        OptionSpec::VERSION,
    ],
};

/// The client id of Kafka's tool.
const CLIENT_ID: &str = "GetOffsetShell";

/// Runs the tool, which prints its own failures as Kafka's tool does.
///
/// # Errors
/// Fails if the arguments are invalid.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    if call.arguments.is_empty() {
        return Err(TOOL.refusal(&call.program, TOOL.about).into());
    }
    let outcome = match parse_call(&call.program, TOOL.options, &call.arguments) {
        Err(message) => Err(anyhow!(message)),
        Ok(_) => {
            let parsed = TOOL.read(&call.program, &call.arguments)?;
            if parsed.values.has("version") {
                return print_version(out);
            }
            check_addresses(call, &parsed)?;
            print(&parsed, out)
        }
    };
    outcome::report_outcome(outcome, |error| {
        format!("Error occurred: {}", outcome::message_of(error))
    })
}

fn check_addresses(call: &Call, parsed: &Parsed) -> Result<()> {
    let Some(addresses) = parsed.values.last("bootstrap-server") else { return Ok(()) };
    let has_port = |address: &str| {
        let (_, port, _) = split_host_port(address);
        port.is_some_and(|port| !port.is_empty() && port.bytes().all(|byte| byte.is_ascii_digit()))
    };
    if addresses.split(',').all(has_port) {
        return Ok(());
    }
    let message = "Please provide valid host:port like host1:9091,host2:9092\n";
    Err(TOOL.refusal(&call.program, message).into())
}

fn print(parsed: &Parsed, out: &mut dyn Output) -> Result<()> {
    let filter = filter(parsed)?;
    let spec = offset_spec(parsed.single("time")?.unwrap_or("latest"))?;
    let exclude_internal = parsed.values.has("exclude-internal-topics");
    let mut target = parsed.target()?;
    target.properties.set("client.id", CLIENT_ID);
    runtime::run(async {
        let first = FirstCall::new("listTopics");
        let admin = cluster::admin(&target, first).await?;
        let known = admin.list_topics().await?;
        let partitions = partitions(&known, &filter, exclude_internal);
        if partitions.is_empty() {
            let message = "Could not match any topic-partitions with the specified filters";
            return Err(anyhow!(message));
        }
        print_offsets(&admin, partitions, spec, out).await
    })
}

fn filter(parsed: &Parsed) -> Result<Filter> {
    let topic = parsed.single("topic")?;
    let partitions = parsed.single("partitions")?;
    match parsed.single("topic-partitions")? {
        None => Ok(Filter::of_topic(topic, partitions)?),
        Some(_) if topic.is_some() || partitions.is_some() => {
            let message = "--topic-partitions cannot be used with --topic or --partitions";
            Err(anyhow!(message))
        }
        Some(patterns) => Ok(Filter::of_patterns(patterns)?),
    }
}

fn offset_spec(text: &str) -> Result<OffsetSpec> {
    let spec = match text {
        "latest" | "-1" => OffsetSpec::Latest,
        "earliest" | "-2" => OffsetSpec::Earliest,
        "max-timestamp" | "-3" => OffsetSpec::MaxTimestamp,
        "earliest-local" | "-4" => OffsetSpec::EarliestLocal,
        "latest-tiered" | "-5" => OffsetSpec::LatestTiered,
        "earliest-pending-upload" | "-6" => OffsetSpec::EarliestPendingUpload,
        _ => OffsetSpec::Timestamp(text.parse().map_err(|_| {
            anyhow!(
                "Malformed time argument {text}. Please use -1 or latest / -2 or earliest / -3 or \
                 max-timestamp / -4 or earliest-local / -5 or latest-tiered / -6 or \
                 earliest-pending-upload, or a specified long format timestamp"
            )
        })?),
    };
    Ok(spec)
}

fn partitions(
    known: &[Arc<Topic>],
    filter: &Filter,
    exclude_internal: bool,
) -> Vec<TopicPartition> {
    let topics = known.iter().filter(|topic| !(exclude_internal && topic.is_internal));
    let all = topics
        .flat_map(|topic| topic.partitions.iter().map(|partition| (&*topic.name, partition.index)));
    let selected = all.filter(|(topic, id)| filter.allows(topic, *id));
    let mut partitions: Vec<_> =
        selected.map(|(topic, id)| TopicPartition::new(topic, id)).collect();
    // Kafka's tool sorts the names as text, so partition 10 comes before partition 2.
    partitions.sort_by_cached_key(TopicPartition::to_string);
    partitions
}

async fn print_offsets(
    admin: &Admin,
    partitions: Vec<TopicPartition>,
    spec: OffsetSpec,
    out: &mut dyn Output,
) -> Result<()> {
    let mut offsets = listed_offsets::list(admin, &partitions, spec).await;
    let mut rows = Vec::new();
    for partition in partitions {
        match offsets.remove(&partition) {
            Some(Ok(Some(offset))) => rows.push((partition, offset)),
            Some(Err(error)) => {
                let _ = writeln!(
                    io::stderr(),
                    "Skip getting offsets for topic-partition {partition} due to error: {}",
                    Exception::from(&error).with_class()
                );
            }
            // The partition has no such offset.
            Some(Ok(None)) | None => {}
        }
    }
    let objects = rows.iter().map(|(it, offset)| Object::of_partition(it).with("offset", *offset));
    Ok(out.rows(objects, || {
        let lines = rows.iter();
        let lines = lines.map(|(it, offset)| format!("{}:{}:{offset}\n", it.topic, it.partition));
        lines.collect()
    })?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_is_a_word_a_small_negative_number_or_a_timestamp() {
        let check = |text, spec| assert_eq!(offset_spec(text).unwrap(), spec, "{text}");
        check("earliest", OffsetSpec::Earliest);
        check("-1", OffsetSpec::Latest);
        check("-6", OffsetSpec::EarliestPendingUpload);
        check("0", OffsetSpec::Timestamp(0));
        check("1577836800000", OffsetSpec::Timestamp(1_577_836_800_000));
        let refusal = offset_spec("noon").unwrap_err().to_string();
        assert!(refusal.starts_with("Malformed time argument noon. "), "{refusal}");
    }
}
