//! `klamm log replay`: produces the records that a follower saved before a truncation.
//!
//! Invariants:
//! - Nothing is produced unless every saved batch is intact.
//! - Records keep their order, keys, values, headers and timestamps, and get new offsets. Header
//!   keys are strings; the output counts those that are not UTF-8.

mod saved;

use std::collections::BTreeSet;
use std::path::Path;
use std::process::ExitCode;
use std::sync::{Arc, OnceLock};

use anyhow::{Context, Result, bail};
use client::producer::DEFAULT_BUFFER_MEMORY;
use client::{Header, Record};
use commands_kafka::support::producing;
use commands_kafka::support::single_value::SingleValue;
use process::runtime;
use protocol::records::RecordView;
use storage::names::PartitionDirectoryName;
use target::Target;
use terminal::arguments::OptionSpec;
use terminal::arguments::jopt::{Parsed, Tool};
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;

use saved::{Counts, SavedSegments};

pub const TOOL: Tool = Tool {
    about: "Produces the records that a broker saved when it truncated its log. Records of \
            transactions are produced only if their commit marker was saved too.",
    options: &[
        target::local::SERVERS_OPTION,
        OptionSpec::optional("command-config", "FILE", "A properties file for the producer."),
        OptionSpec::required(
            "directory",
            "DIRECTORY",
            "A directory with saved records; can be repeated.",
        ),
        OptionSpec::flag("execute", "Produce the records. Otherwise they are only counted."),
        OptionSpec::HELP,
        OptionSpec::optional(
            "topic",
            "TOPIC",
            "Produce to partition 0 of this topic, instead of the original partition.",
        ),
        target::YES,
    ],
};

/// Runs the tool.
///
/// # Errors
/// Fails if the arguments are invalid, the saved records cannot be read, or a record is rejected.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = TOOL.read(&call.program, &call.arguments)?;
    let directories = Vec::from_iter(parsed.values.all("directory").map(Path::new));
    let segments = SavedSegments::open(&directories)?;
    let (topic, partition) = match parsed.single("topic")? {
        Some(topic) => (topic.to_owned(), 0),
        None => original_partition(&directories)?,
    };
    let is_executed = parsed.values.has("execute");
    if is_executed {
        runtime::run(produce(&parsed, &segments, (&topic, partition)))?;
    }
    let Counts { replayed, aborted, undecided, invalid_header_keys } = segments.counts();
    let object = Object::new()
        .with("topic", topic.as_str())
        .with("partition", partition)
        .with("isExecuted", is_executed)
        .with("recordCount", replayed)
        .with("abortedCount", aborted)
        .with("undecidedCount", undecided)
        .with("invalidHeaderKeyCount", invalid_header_keys);
    out.rows([object], || {
        let verb = if is_executed { "Produced" } else { "With --execute, this produces" };
        let mut text = format!("{verb} {replayed} records to {topic}-{partition}.\n");
        if aborted + undecided > 0 {
            text += &format!(
                "Skipped {aborted} records of aborted transactions, and {undecided} of \
                 transactions without a marker; `klamm dump-log` prints them.\n"
            );
        }
        if invalid_header_keys > 0 {
            text += &format!(
                "{invalid_header_keys} saved records have a header key that is not UTF-8. A replay \
                 replaces its invalid bytes with U+FFFD, as Java's consumer does.\n"
            );
        }
        text
    })?;
    Ok(ExitCode::SUCCESS)
}

/// The one partition to which all `directories` belong.
fn original_partition(directories: &[&Path]) -> Result<(String, i32)> {
    let partitions = directories.iter().map(|directory| partition_of(directory));
    let mut partitions = partitions.collect::<Result<BTreeSet<_>>>()?;
    let partition = partitions.pop_first().filter(|_| partitions.is_empty());
    partition.context("the directories belong to different partitions")
}

/// The partition whose directory contains `directory`.
fn partition_of(directory: &Path) -> Result<(String, i32)> {
    let path = directory.canonicalize().with_context(|| format!("open {}", directory.display()))?;
    let parent = path.parent().and_then(Path::file_name).and_then(|name| name.to_str());
    let Some(name) = parent.and_then(PartitionDirectoryName::parse) else {
        bail!("{} is not in the directory of a partition; use --topic", directory.display());
    };
    Ok((name.topic_partition.topic.to_string(), name.topic_partition.partition))
}

async fn produce(
    parsed: &Parsed,
    segments: &SavedSegments,
    (topic, partition): (&str, i32),
) -> Result<()> {
    let target = producer_target(parsed, segments)?;
    let cluster = producing::connect(&target, topic).await?;
    target.confirm(&format!("produce the records to {topic}"))?;
    let producer = producing::non_transactional(&cluster, &target.properties)?;
    let failure = Arc::new(OnceLock::new());
    let mut batches = segments.replayed_batches();
    while failure.get().is_none()
        && let Some(records) = batches.next(|view| record(view, topic, partition))?
    {
        for (offset, record) in records {
            let failure = Arc::clone(&failure);
            let on_result = move |result: client::Result<_>| {
                if let Err(error) = result {
                    failure
                        .get_or_init(|| format!("produce the record of offset {offset}: {error}"));
                }
            };
            let queued = producer.send_with_callback(record, on_result).await;
            queued.with_context(|| format!("produce the record of offset {offset}"))?;
        }
    }
    producer.close().await?;
    match failure.get() {
        Some(failure) => bail!("{failure}; other records may have been produced"),
        None => Ok(()),
    }
}

/// The properties of `--command-config`. The default size limits admit the largest saved record.
fn producer_target(parsed: &Parsed, segments: &SavedSegments) -> Result<Target> {
    let mut target = Target::choose_brokers(&parsed.values)?;
    let size = DEFAULT_BUFFER_MEMORY.max(2 * segments.record_bytes_max());
    for name in ["max.request.size", "buffer.memory"] {
        target.properties.set_default(name, size.to_string());
    }
    Ok(target)
}

fn record(view: &RecordView<'_>, topic: &str, partition: i32) -> (i64, Record) {
    let header = |header: protocol::records::Header<'_>| Header {
        key: String::from_utf8_lossy(header.key).into_owned(),
        value: header.value.map(|value| value.to_vec().into()),
    };
    let mut record = Record::new(topic, Vec::new());
    record.partition = Some(partition);
    record.timestamp = (view.timestamp_ms >= 0).then_some(view.timestamp_ms);
    record.key = view.key.map(|key| key.to_vec().into());
    record.value = view.value.map(|value| value.to_vec().into());
    record.headers = view.headers().map(header).collect();
    (view.offset, record)
}
