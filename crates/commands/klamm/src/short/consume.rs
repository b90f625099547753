//! `klamm consume`: prints the records of a topic.
//!
//! Invariants:
//! - Without `--follow`, the command stops at the offsets that were the end when it started.
//! - A group commits only records that have been printed.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use client::consumer::SeekTo;
use client::{Cluster, ConsumerRecord, ErrorCode, TopicPartition};
use commands_kafka::console_consumer::Records;
use protocol::Collect;
use target::{REGISTRY, cluster};
use terminal::Style;
use terminal::arguments::{Control, OptionSpec, Values};
use terminal::call::Call;
use terminal::output::Output;
use terminal::signals::{OnHangup, Signals};
use tokio::time::Instant;

use super::record_formats::{self, Printer, RAW};
use super::{Request, existing_topic, last_records, moment_ms};
use crate::short_options;

const ALL: OptionSpec = OptionSpec::flag("all", "Print all records, and exit.");
const LAST: OptionSpec =
    OptionSpec::optional("last", "COUNT", "Print the newest records of the topic, and exit.");
const SINCE: OptionSpec = OptionSpec::optional(
    "since",
    "TIME",
    "Print the records since a time, such as 1h, 2d or 2027-01-31T08:00Z, and exit.",
);
const FOLLOW: OptionSpec =
    OptionSpec::flag("follow", "Wait for new records instead of exiting.").with_short('f');
const GROUP: OptionSpec = OptionSpec::optional(
    "group",
    "GROUP",
    "Read as a member of a consumer group, which continues where it stopped. A new group starts \
     with the first record.",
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
    "With json, print each record as an object, which `klamm produce --format json` can copy.",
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
            JSON. Without --all, --last or --since, it waits for new records. Example: klamm \
            consume orders --last 10",
    options: short_options![
        ALL,
        LAST,
        SINCE,
        FOLLOW,
        GROUP,
        CLIENT_ID,
        PARTITION,
        FORMAT,
        VERBOSE,
        UNCOMMITTED,
        RAW,
        REGISTRY
    ],
    operand: "TOPIC",
};

/// A poll returns no record for a transaction marker, so the end is also checked at this interval.
const END_CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// An offset in each partition.
pub(super) type Offsets = BTreeMap<TopicPartition, i64>;

/// The first record to print.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Start {
    At(SeekTo),
    Last(usize),
}

struct Printing<'a> {
    printer: Printer,
    out: &'a mut dyn Output,
}

pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    super::run(&CONTROL, call, out, async |request, out| {
        let Request { values, target, .. } = request;
        let start = Start::of(values)?;
        let printer = Printer {
            subjects: record_formats::subjects(target, values)?,
            is_json: record_formats::is_json(values)? || out.objects().is_some(),
            is_verbose: values.has(VERBOSE.long),
            is_terminal: out.is_terminal(),
            has_explained_schemas: values.has(RAW.long).into(),
        };
        let mut printing = Printing { printer, out };
        let cluster = target.connect_as(values.last(CLIENT_ID.long)).await?;
        let mut records = Records::of(consumer(&cluster, request)?);
        let mut signals = Signals::catch(OnHangup::Stop)?;
        let printed = consume(&cluster, request, start, &mut records, &mut printing);
        let printed = signals.unless_caught(printed).await;
        let closed = signals.unless_caught(records.close()).await;
        match (printed, closed) {
            (Err(signal), _) | (_, Err(signal)) => Ok(signal.exit_code().into()),
            // The reader of the pipe, such as `head`, has read all that it wants.
            (Ok(Err(error)), _)
                if process::failure::is_io_error(&error, io::ErrorKind::BrokenPipe) =>
            {
                Ok(ExitCode::SUCCESS)
            }
            (Ok(Err(error)), _)
                if code_of(&error) == Some(ErrorCode::INCONSISTENT_GROUP_PROTOCOL) =>
            {
                let group = values.last(GROUP.long).unwrap_or_default();
                bail!(
                    "{group} is another kind of group, or its members use another protocol; `klamm \
                     groups list` shows its type"
                )
            }
            (Ok(printed), Ok(closed)) => printed.and(closed).map(|()| ExitCode::SUCCESS),
        }
    })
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

async fn consume(
    cluster: &Cluster,
    Request { values, operands, .. }: &Request,
    start: Start,
    records: &mut Records,
    printing: &mut Printing<'_>,
) -> Result<()> {
    let name = &operands[0];
    let topic = existing_topic(cluster, name).await?;
    let only: Option<i32> = values.number(PARTITION.long).map_err(anyhow::Error::msg)?;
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
    let ends = records.consumer().end_offsets(&partitions).await?;
    if values.has(GROUP.long) {
        records.consumer().subscribe([name])?;
    } else {
        records.consumer().assign(partitions)?;
        if let Start::Last(count) = start {
            let last = last_records::read(records, &ends, count).await?;
            printing.print(&last).map_err(|(_, error)| error)?;
        }
        for (partition, end) in &ends {
            let position = match start {
                Start::At(SeekTo::End) | Start::Last(_) => SeekTo::Offset(*end),
                Start::At(position) => position,
            };
            records.consumer().seek(partition, position)?;
        }
        records.consumer().resume(ends.keys())?;
    }
    let only_waits = start == Start::At(SeekTo::End);
    if only_waits && !values.has(GROUP.long) && io::stderr().is_terminal() {
        let hint = "Waiting for new records. --all prints the existing records, and Ctrl+C exits.";
        terminal::complain(hint, "", Style::Warning);
    }
    let ends = Some(&ends).filter(|_| !only_waits && !values.has(FOLLOW.long));
    while let Some(batch) = next_batch(records, ends).await? {
        if let Err((printed_count, error)) = printing.print(&batch) {
            records.rewind(&batch[printed_count..]);
            return Err(error);
        }
    }
    Ok(())
}

/// Returns the next records before `ends`, or `None` once all assigned partitions are at their end.
pub(super) async fn next_batch(
    records: &mut Records,
    ends: Option<&Offsets>,
) -> Result<Option<Vec<ConsumerRecord>>> {
    let Some(ends) = ends else { return records.next(None).await.map(Some) };
    let consumer = records.consumer();
    let (assigned, positions) = (consumer.assignment(), consumer.positions());
    // A partition that was added after the start has no records to print.
    let end_of = |partition: &TopicPartition| ends.get(partition).copied().unwrap_or(0);
    let is_done = |partition: &&TopicPartition| {
        positions.get(partition).is_some_and(|at| at.offset >= end_of(partition))
    };
    let done = Vec::from_iter(assigned.iter().filter(is_done));
    // A member of a group has no partitions until it has joined.
    if !done.is_empty() && done.len() == assigned.len() {
        return Ok(None);
    }
    consumer.pause(done)?;
    let batch = records.next(Some(Instant::now() + END_CHECK_INTERVAL)).await?;
    let (wanted, later): (Vec<_>, Vec<_>) =
        batch.into_iter().partition(|record| record.offset < end_of(&record.topic_partition()));
    records.rewind(&later);
    Ok(Some(wanted))
}

impl Start {
    fn of(values: &Values) -> Result<Self> {
        let given = [ALL, LAST, SINCE].iter().filter(|option| values.has(option.long)).count();
        ensure!(given <= 1, "pass only one of --all, --last and --since");
        if let Some(other) = [LAST, SINCE, PARTITION].iter().find(|option| values.has(option.long))
        {
            ensure!(
                !values.has(GROUP.long),
                "a group reads from its own offsets, so --group excludes --{}; `klamm groups seek` \
                 moves a group",
                other.long
            );
        }
        Ok(match (values.last(LAST.long), values.last(SINCE.long)) {
            (Some(text), _) => Self::Last(
                text.parse()
                    .ok()
                    .with_context(|| format!("--last takes a number, not `{text}`"))?,
            ),
            (_, Some(text)) => match moment_ms(text) {
                Some(moment) => Self::At(SeekTo::Timestamp(moment)),
                None => bail!("--since takes a time such as 1h or 2027-01-31T08:00Z, not `{text}`"),
            },
            _ if values.has(ALL.long) => Self::At(SeekTo::Beginning),
            _ => Self::At(SeekTo::End),
        })
    }
}

impl Printing<'_> {
    /// Prints a batch. An error includes the number of records that were already printed.
    fn print(&mut self, batch: &[ConsumerRecord]) -> Result<(), (usize, anyhow::Error)> {
        let (mut text, mut outcome) = (Vec::new(), Ok(()));
        for (index, record) in batch.iter().enumerate() {
            let start = text.len();
            if let Err(error) = self.printer.print(record, &mut text) {
                text.truncate(start);
                outcome = Err((index, error));
                break;
            }
        }
        let written = match self.out.objects() {
            Some(objects) => objects.print_lines(&text),
            None => self.out.write_all(&text),
        };
        written.and_then(|()| self.out.flush()).map_err(|error| (0, error.into()))?;
        outcome
    }
}
