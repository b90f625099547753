//! `klamm consume`: prints the records of a topic.
//!
//! Invariants:
//! - Without `--follow`, the command stops at the offsets that were the end when it started. It
//!   exits with 0 only if it has read all records before them, or the number in `--count`.
//! - A group commits only records that have been printed.

mod bounded;
mod last_records;
mod printing;
mod selection;

use std::collections::BTreeSet;
use std::io::{self, IsTerminal};
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Result, bail, ensure};
use client::admin::OffsetSpec;
use client::consumer::SeekTo;
use client::{Admin, Cluster, ErrorCode, TopicPartition};
use commands_kafka::console_consumer::Records;
use inspection::listed_offsets;
use protocol::Collect;
use target::{REGISTRY, YES, cluster};
use terminal::Style;
use terminal::arguments::{Control, OptionSpec};
use terminal::call::Call;
use terminal::output::Output;
use terminal::signals::{OnHangup, Signals};

use super::{RAW, Request, existing_topic};
use crate::short_options;
use bounded::{BoundedReader, Offsets};
use printing::{Layout, Printer};
use selection::{Selection, Start};

const ALL: OptionSpec = OptionSpec::flag("all", "Print all records, and exit.");
const LAST: OptionSpec =
    OptionSpec::optional("last", "COUNT", "Print the newest records of the topic, and exit.");
const SINCE: OptionSpec = OptionSpec::optional(
    "since",
    "TIME",
    "Print the records since a time, and exit. TIME is a duration such as 1h, a local time of day \
     such as 14:00, or a date such as 2027-01-31T08:00Z, which is in UTC unless it has an offset.",
);
const UNTIL: OptionSpec =
    OptionSpec::optional("until", "TIME", "Print only the records before a time, and exit.");
const OFFSET: OptionSpec = OptionSpec::optional(
    "offset",
    "OFFSET",
    "Print the records of one partition from this offset on, and exit.",
);
const COUNT: OptionSpec = OptionSpec::optional("count", "COUNT", "Exit after this many records.");
const KEY: OptionSpec =
    OptionSpec::optional("key", "TEXT", "Print only the records with this key.").with_short('k');
const GREP: OptionSpec = OptionSpec::optional(
    "grep",
    "PATTERN",
    "Print only the records whose key, value or headers match a regular expression. A pattern that \
     starts with (?i) ignores case. Can be repeated.",
);
const FOLLOW: OptionSpec =
    OptionSpec::flag("follow", "Wait for new records instead of exiting.").with_short('f');
const GROUP: OptionSpec = OptionSpec::optional(
    "group",
    "GROUP",
    "Read as a member of a consumer group, which continues after the last record that was printed. \
     A new group starts with the first record.",
)
.with_short('g');
const CLIENT_ID: OptionSpec = OptionSpec::optional(
    "client-id",
    "NAME",
    "The name of this consumer in its group and in quotas.",
);
const PARTITION: OptionSpec =
    OptionSpec::optional("partition", "NUMBER", "Read only this partition.");
const FORMAT: OptionSpec = OptionSpec::optional(
    "format",
    "text|json",
    "With json, print each whole record on one line. Save that output to a file, or pipe it into \
     `klamm produce --format json` to copy the records.",
);
const VERBOSE: OptionSpec = OptionSpec::flag(
    "verbose",
    "Print the partition, offset, time, headers and key before each value.",
)
.with_short('v');
const UNCOMMITTED: OptionSpec =
    OptionSpec::flag("uncommitted", "Include the records of open and aborted transactions.");

pub const CONTROL: Control = Control {
    about: "Prints the values of a topic's records. Avro, Protobuf and JSON Schema are decoded to \
            JSON. Without --all, --last, --since, --until or --offset, it waits for new records. \
            To save one record: klamm consume orders --partition 2 --offset 501 --count 1 \
            --format json >saved.json",
    options: short_options![
        ALL,
        LAST,
        SINCE,
        UNTIL,
        PARTITION,
        OFFSET,
        COUNT,
        KEY,
        GREP,
        FOLLOW,
        GROUP,
        CLIENT_ID,
        FORMAT,
        VERBOSE,
        UNCOMMITTED,
        RAW,
        YES,
        REGISTRY
    ],
    operand: "TOPIC",
};

/// Options of Kafka's console consumer, and what takes their place.
const KAFKAS_OPTIONS: [(&str, &str); 3] = [
    ("--from-beginning", "pass --all, and add --follow to wait for new records"),
    ("--max-messages", "pass --count"),
    ("--topic", "name the topic without an option"),
];

pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let ran = super::run(&CONTROL, call, out, print_records);
    let is_given = |(option, _): &&(&str, &str)| call.arguments.iter().any(|it| it == option);
    match (ran, KAFKAS_OPTIONS.iter().find(is_given)) {
        (Err(error), Some((option, advice))) if error.is::<terminal::arguments::UsageError>() => {
            bail!("{} has no option {option}; {advice}", call.program)
        }
        (ran, _) => ran,
    }
}

async fn print_records(request: &Request, out: &mut dyn Output) -> Result<ExitCode> {
    let Request { values, target, operands } = request;
    let subjects = request.subjects()?.map(Arc::new);
    let selection = Selection::of(values, &operands[0], subjects.clone())?;
    let layout = match values.has(FORMAT.long) {
        _ if request.is_json()? || out.objects().is_some() => Layout::Json,
        _ if values.has(VERBOSE.long) => Layout::Verbose,
        true => Layout::WholeValue { has_warned: false },
        false => Layout::Value,
    };
    let mut printer =
        Printer { out, subjects, layout, has_explained_schemas: values.has(RAW.long) };
    let cluster = target.connect_as(values.last(CLIENT_ID.long)).await?;
    let partitions = partitions(&cluster, &operands[0], selection.partition).await?;
    if let Some(group) = values.last(GROUP.long) {
        target.confirm(&format!("advance the group {group}"))?;
    }
    let mut records = Records::of(consumer(&cluster, request)?);
    let mut signals = Signals::catch(OnHangup::Stop)?;
    let printed = consume(&cluster, request, (&selection, partitions), &mut records, &mut printer);
    let printed = signals.unless_caught(printed).await;
    let closed = signals.unless_caught(records.close()).await;
    match (printed, closed) {
        (Err(signal), _) | (_, Err(signal)) => Ok(signal.exit_code().into()),
        // The reader of the pipe, such as `head`, has read all that it wants.
        (Ok(Err(error)), _) if process::failure::is_io_error(&error, io::ErrorKind::BrokenPipe) => {
            Ok(ExitCode::SUCCESS)
        }
        (Ok(Err(error)), _) if code_of(&error) == Some(ErrorCode::INCONSISTENT_GROUP_PROTOCOL) => {
            let group = values.last(GROUP.long).unwrap_or_default();
            bail!(
                "{group} is another kind of group, or its members use another protocol; `klamm \
                 groups list` shows its type"
            )
        }
        (Ok(printed), Ok(closed)) => printed.and(closed).map(|()| ExitCode::SUCCESS),
    }
}

fn code_of(error: &anyhow::Error) -> Option<ErrorCode> {
    error.downcast_ref().and_then(client::Error::code)
}

fn consumer(cluster: &Cluster, request: &Request) -> Result<client::Consumer> {
    let (values, mut properties) = (&request.values, request.target.properties.clone());
    // An application's file may name its group, whose offsets this command must not move.
    let names = properties.names();
    let others = names.iter().filter(|name| !matches!(**name, "group.id" | "group.instance.id"));
    properties = others.filter_map(|name| Some((*name, properties.get(name)?))).collect();
    properties.extend(values.last(GROUP.long).map(|group| ("group.id", group)));
    properties.set("enable.auto.commit", values.has(GROUP.long).to_string());
    properties.set("auto.offset.reset", "earliest");
    properties.set("allow.auto.create.topics", "false");
    let level = if values.has(UNCOMMITTED.long) { "read_uncommitted" } else { "read_committed" };
    properties.set("isolation.level", level);
    Ok(cluster::consumer(cluster, &properties)?)
}

async fn partitions(
    cluster: &Cluster,
    name: &str,
    only: Option<i32>,
) -> Result<BTreeSet<TopicPartition>> {
    let topic = existing_topic(cluster, name).await?;
    let indexes = topic.partitions.iter().map(|partition| partition.index);
    let indexes = indexes.filter(|index| only.is_none_or(|only| only == *index));
    let partitions = indexes.map(|index| TopicPartition::new(name, index)).collect_set();
    ensure!(!partitions.is_empty(), "{name} has no partition {}", only.unwrap_or_default());
    let metadata = cluster.metadata();
    let offline = partitions.iter().filter(|it| metadata.leader(name, it.partition).is_none());
    if let offline @ [_, ..] = &Vec::from_iter(offline.map(ToString::to_string))[..] {
        terminal::warn(format_args!(
            "waiting for a leader of {}; --partition reads one of the other partitions",
            offline.join(", ")
        ));
    }
    Ok(partitions)
}

async fn consume(
    cluster: &Cluster,
    Request { values, operands, .. }: &Request,
    (selection, partitions): (&Selection, BTreeSet<TopicPartition>),
    records: &mut Records,
    printer: &mut Printer<'_>,
) -> Result<()> {
    let (name, admin, start) = (&operands[0], Admin::new(cluster)?, selection.start);
    let is_endless = start == Start::At(SeekTo::End) || values.has(FOLLOW.long);
    // A consumer's end offset is the start of the first open transaction. Following from there
    // misses nothing, but stopping there would miss the later records of other producers.
    let ends = match is_endless {
        true => records.consumer().end_offsets(&partitions).await?,
        false => offsets(&admin, &partitions, OffsetSpec::Latest).await?,
    };
    if let Start::At(SeekTo::Offset(offset)) = start {
        check_offset(&admin, &partitions, offset).await?;
    }
    let partition_count =
        || cluster.metadata().topic(name).map_or(0, |topic| topic.partitions.len());
    let mut reader = BoundedReader::new(records, &admin);
    if values.has(GROUP.long) {
        reader.records.consumer().subscribe([name])?;
    } else {
        reader.records.consumer().assign(partitions)?;
        if let Start::Last(count) = start {
            let last = last_records::read(&mut reader, selection, &ends, count).await?;
            printer.print(&last, partition_count()).map_err(|(_, error)| error)?;
        }
        for (partition, end) in &ends {
            let position = match start {
                Start::At(SeekTo::End) | Start::Last(_) => SeekTo::Offset(*end),
                Start::At(position) => position,
            };
            reader.records.consumer().seek(partition, position)?;
        }
        reader.records.consumer().resume(ends.keys())?;
        print_hint(selection);
    }
    let mut left_count = selection.count;
    while left_count > 0 {
        let mut batch = match is_endless {
            true => reader.records.next(None).await?,
            false => match reader.next(&ends).await? {
                Some(batch) => batch,
                None => break,
            },
        };
        selection.retain(&mut batch)?;
        let wanted_count = batch.len().min(left_count);
        let printed = printer.print(&batch[..wanted_count], partition_count());
        let printed_count = printed.as_ref().map_or_else(|(count, _)| *count, |()| wanted_count);
        reader.records.rewind(&batch[printed_count..]);
        printed.map_err(|(_, error)| error)?;
        left_count -= wanted_count;
    }
    Ok(())
}

/// Tells a person what the command is about to print, if the options leave room for doubt.
fn print_hint(selection: &Selection) {
    let hint = match selection.period() {
        Some(period) => format!("Reading the records {period}."),
        None if selection.start == Start::At(SeekTo::End) => {
            "Waiting for new records. --all prints the existing records, and Ctrl+C exits."
                .to_owned()
        }
        None => return,
    };
    if io::stderr().is_terminal() {
        terminal::complain(&hint, "", Style::Warning);
    }
}

async fn offsets(
    admin: &Admin,
    partitions: &BTreeSet<TopicPartition>,
    spec: OffsetSpec,
) -> Result<Offsets> {
    let listed = listed_offsets::list(admin, partitions, spec).await.into_iter();
    let offsets = listed.map(|(partition, offset)| match offset {
        Ok(Some(offset)) => Ok((partition, offset)),
        Ok(None) => bail!("the leader of {partition} reports no offset"),
        Err(error) => bail!("read the offsets of {partition}: {error}"),
    });
    offsets.collect()
}

/// The consumer would silently start at the first record if the offset does not exist.
async fn check_offset(
    admin: &Admin,
    partitions: &BTreeSet<TopicPartition>,
    offset: i64,
) -> Result<()> {
    let (1, Some(partition)) = (partitions.len(), partitions.first()) else {
        bail!("an offset belongs to one partition, so --offset needs --partition");
    };
    let start = offsets(admin, partitions, OffsetSpec::Earliest).await?[partition];
    let end = offsets(admin, partitions, OffsetSpec::Latest).await?[partition];
    ensure!(
        (start..=end).contains(&offset),
        "{partition} has no offset {offset}; it starts at {start}, and ends at {end}"
    );
    Ok(())
}
