//! `klamm produce`: writes the lines of standard input to a topic.
//!
//! Invariants:
//! - The exit code is 0 only if the brokers have acknowledged every line.
//! - An invalid line is reported with its number, and the other lines are still written. If the
//!   user must act first, for example to register a schema, the command stops at that line instead.

use std::io::{self, IsTerminal};
use std::process::ExitCode;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::{Context, Result, anyhow, bail, ensure};
use client::producer::DEFAULT_BUFFER_MEMORY;
use client::{Header, Producer, Record};
use commands_kafka::console_producer::{Lines, Next, TERMINAL_LINE_BYTES_MAX};
use commands_kafka::support::producing;
use record_text::Field;
use record_text::line::{Line, LineError, Placement, Reader, Schemas};
use target::REGISTRY;
use terminal::Style;
use terminal::arguments::{Control, OptionSpec};
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::measures::{bytes, count_of};
use terminal::output::Output;
use terminal::signals::{OnHangup, Signals};

use super::{RAW, Request, find_topic, refuse_platform_topic};
use crate::short_options;

const KEY: OptionSpec =
    OptionSpec::optional("key", "TEXT", "The key of the records.").with_short('k');
const HEADER: OptionSpec =
    OptionSpec::optional("header", "NAME=TEXT", "A header of the records. Can be repeated.");
const PARTITION: OptionSpec = OptionSpec::optional(
    "partition",
    "NUMBER",
    "The partition of all records. Default: the key decides.",
);
const FORMAT: OptionSpec = OptionSpec::optional(
    "format",
    "text|json",
    "With json, each line is an object with a value, and optionally a key, headers and a \
     timestamp, as `klamm consume --format json` and the console's export write it. A copied \
     record keeps its partition if both topics have equally many.",
);
const KEEP_PARTITIONS: OptionSpec = OptionSpec::flag(
    "keep-partitions",
    "Write each record to the partition in its line, even if the partition counts differ.",
);
const REPARTITION: OptionSpec = OptionSpec::flag(
    "repartition",
    "Ignore the partition in each line, and hash the key as Java's producer does.",
);

pub const CONTROL: Control = Control {
    about: "Writes each line of standard input to a topic, as the value of a record. If the topic \
            has a schema, the lines are JSON and are encoded with it. Exits with 1 if any record \
            was refused. To copy records to another cluster: klamm consume orders --since 14:00 \
            --until 14:20 --format json --profile prod | klamm produce orders --format json \
            --profile staging. The topic and its schemas must exist there; schema ids are \
            translated.",
    options: short_options![
        KEY,
        HEADER,
        PARTITION,
        FORMAT,
        KEEP_PARTITIONS,
        REPARTITION,
        RAW,
        REGISTRY
    ],
    operand: "TOPIC",
};

/// A failed cluster refuses every line for the same reason, so only the first failures are printed.
const REPORTED_COUNT_MAX: usize = 20;
/// JSON needs up to six bytes for one byte of a record.
const JSON_GROWTH_MAX: usize = 6;

#[derive(Clone, Copy)]
struct Input {
    is_json: bool,
    record_bytes_max: usize,
}

/// The outcomes of the lines, which the producer's thread also updates.
#[derive(Default)]
struct Tally {
    written: AtomicUsize,
    refused: AtomicUsize,
    /// Markers, and records of aborted transactions.
    uncommitted: AtomicUsize,
}

pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    super::run(&CONTROL, call, out, async |request, out| {
        let (cluster, name) = (request.target.connect().await?, &request.operands[0]);
        refuse_platform_topic(name, "`klamm console-producer` writes to it")?;
        let advice = format!(
            "; `klamm topics create {name} {}` creates it. For a copy, add -p with the source's \
             number of partitions",
            request.target.options()
        );
        let partition_count = find_topic(&cluster, name, &advice).await?.partitions.len();
        cluster.disable_auto_creation([name.clone()]);
        let mut reader = reader(request, partition_count).await?;
        let mut properties = request.target.properties.clone();
        // The topic's `max.message.bytes` should decide, and not the producer's default of 1 MiB.
        properties.set_default("max.request.size", DEFAULT_BUFFER_MEMORY.to_string());
        let record_bytes_max =
            properties.get("max.request.size").and_then(|it| it.trim().parse().ok());
        let input = Input {
            is_json: request.is_json()?,
            record_bytes_max: record_bytes_max.unwrap_or(DEFAULT_BUFFER_MEMORY),
        };
        request.target.announce();
        let producer = producing::non_transactional(&cluster, &properties)?;
        producer.isolate_invalid_records();
        let last_warning = Mutex::new(String::new());
        producer.on_warning(move |warning| {
            let mut last = last_warning.lock().unwrap_or_else(PoisonError::into_inner);
            if std::mem::replace(&mut *last, warning.to_owned()) != warning {
                terminal::warn(format_args!("{warning}"));
            }
        });
        let (tally, mut signals) = (Arc::default(), Signals::catch(OnHangup::Stop)?);
        let sent = signals.unless_caught(send(input, &mut reader, &producer, &tally)).await;
        // Even if an error or a signal has ended the input, the earlier lines are still written.
        let closed = signals.unless_caught(producer.close()).await;
        let [written, refused, uncommitted] = [&tally.written, &tally.refused, &tally.uncommitted]
            .map(|it| it.load(Ordering::Relaxed));
        let row = Object::new().with("topic", name.as_str()).with("writtenCount", written);
        out.rows(
            [row.with("refusedCount", refused).with("uncommittedCount", uncommitted)],
            || {
                let failures =
                    if refused > 0 { format!(", and {refused} failed") } else { "".into() };
                let left_out = (uncommitted > 0).then(|| {
                    format!(
                        " Left out {} of aborted transactions or markers.",
                        count_of(uncommitted, "line")
                    )
                });
                let written = count_of(written, "record");
                format!("Wrote {written} to {name}{failures}.{}\n", left_out.unwrap_or_default())
            },
        )?;
        match (sent, closed) {
            (Err(signal), _) | (_, Err(signal)) => Ok(signal.exit_code().into()),
            (Ok(sent), Ok(closed)) => {
                sent.and(closed.map_err(Into::into)).map(|()| ExitCode::from(u8::from(refused > 0)))
            }
        }
    })
}

async fn reader(request: &Request, partition_count: usize) -> Result<Reader> {
    let (values, topic, is_json) = (&request.values, &request.operands[0], request.is_json()?);
    let choices = [KEEP_PARTITIONS, REPARTITION, PARTITION].map(|option| values.has(option.long));
    let placement = match choices {
        [false, false, false] => Placement::Automatic,
        [true, false, _] => Placement::Keep,
        [false, true, false] | [false, false, true] => Placement::Ignore,
        _ => bail!("--repartition excludes --keep-partitions and --partition"),
    };
    ensure!(is_json || placement != Placement::Keep, "--keep-partitions needs --format json");
    let schemas = match request.subjects()? {
        Some(subjects) => Schemas::checked(subjects, topic, is_json).await.map_err(|error| {
            anyhow!("{error}; without the registry, the topic's schemas are unknown")
        })?,
        None if values.has(RAW.long) => Schemas::Ignored(None),
        None => Schemas::Unknown,
    };
    let mut reader = Reader::new(topic, partition_count, schemas);
    (reader.placement, reader.encodes_text) = (placement, true);
    reader.template.partition = values.number(PARTITION.long).map_err(anyhow::Error::msg)?;
    reader.admit(&reader.template)?;
    for header in values.all(HEADER.long) {
        let (key, value) = header.split_once('=').context("--header takes NAME=TEXT")?;
        let header = Header { key: key.to_owned(), value: Some(value.to_owned().into()) };
        reader.template.headers.push(header);
    }
    if let Some(key) = values.last(KEY.long) {
        reader.template.key = Some(reader.text(Field::Key, key.to_owned().into())?);
    }
    Ok(reader)
}

/// Returns the record of a line, or `None` if the line has no committed record.
fn record_of(
    input: Input,
    reader: &mut Reader,
    line: Vec<u8>,
) -> Result<Option<Record>, LineError> {
    if !input.is_json {
        let value = Some(reader.text(Field::Value, line.into())?);
        return Ok(Some(Record { value, ..reader.template.clone() }));
    }
    match reader.read(&line)? {
        Line::Record(record) => reader.admit(&record).map(|()| Some(record)),
        Line::Uncommitted => Ok(None),
        Line::Undecided => Err(LineError::Invalid(
            "a transaction of its partition was open during the export; export only committed \
             records"
                .to_owned(),
        )),
    }
}

async fn send(
    input: Input,
    reader: &mut Reader,
    producer: &Producer,
    tally: &Arc<Tally>,
) -> Result<()> {
    let is_typed = io::stdin().is_terminal();
    if is_typed {
        terminal::complain(
            "Type one record on each line. Ctrl+D ends the input.",
            "",
            Style::Warning,
        );
    }
    let line_bytes_max = input.record_bytes_max * if input.is_json { JSON_GROWTH_MAX } else { 1 };
    let (mut lines, mut number) = (Lines::exact(io::stdin(), line_bytes_max), 0);
    loop {
        let line = match lines.try_next().context("read standard input")? {
            Next::Line(line) => Some(line),
            Next::TooLong => None,
            Next::End => return Ok(()),
            Next::Nothing => {
                lines.wait().await.context("read standard input")?;
                continue;
            }
        };
        number += 1;
        let record = match line {
            None => Err(LineError::Invalid(format!(
                "it is too long; a record has at most {}",
                bytes(input.record_bytes_max as u64)
            ))),
            Some(line) if is_typed && line.len() >= TERMINAL_LINE_BYTES_MAX => {
                Err(LineError::Invalid(
                    "terminals cut lines of this length; read it from a file".to_owned(),
                ))
            }
            Some(line) if input.is_json && line.trim_ascii().is_empty() => continue,
            Some(line) => record_of(input, reader, line),
        };
        let record = match record {
            Ok(Some(record)) => record,
            Ok(None) => {
                tally.uncommitted.fetch_add(1, Ordering::Relaxed);
                continue;
            }
            Err(LineError::Invalid(reason)) => {
                tally.refuse(number, &reason);
                continue;
            }
            Err(LineError::Placement(reason)) => bail!(
                "stopped at line {number}: {reason}. Pass --keep-partitions to use the partition \
                 of each line, or --repartition to hash the keys as Java's producer does. Other \
                 clients hash keys differently, so their later records may go to other partitions"
            ),
            Err(error) => bail!("stopped at line {number}: {error}"),
        };
        let own_tally = Arc::clone(tally);
        let count = move |outcome: client::Result<_>| match outcome {
            Ok(_) => _ = own_tally.written.fetch_add(1, Ordering::Relaxed),
            Err(error) => own_tally.refuse(number, reason_of(&error.to_string())),
        };
        match producer.send_with_callback(record, count).await {
            Ok(()) => {}
            // Stop, because each further line would wait for the same timeout.
            Err(error) if error.kind() == client::ErrorKind::Timeout => {
                return Err(error).context(format!("stopped at line {number}"));
            }
            Err(error) => tally.refuse(number, &error.to_string()),
        }
    }
}

/// The broker's reason for one record, without the list that Kafka's producer puts around it.
fn reason_of(error: &str) -> &str {
    let own = error.split_once("message='").and_then(|(_, rest)| rest.rsplit_once("')"));
    match own.map_or(error, |(reason, _)| reason) {
        reason if reason.starts_with("Compacted topic cannot accept message without key") => {
            "the topic is compacted, so each record needs a key; pass --key"
        }
        reason => reason,
    }
}

impl Tally {
    fn refuse(&self, line: u64, reason: &str) {
        let text = match self.refused.fetch_add(1, Ordering::Relaxed) {
            ..REPORTED_COUNT_MAX => format!("line {line}: {reason}"),
            REPORTED_COUNT_MAX => "further failed lines are only counted".to_owned(),
            _ => return,
        };
        let text = terminal::words::printable(text.as_bytes());
        terminal::complain(&text, &text, Style::Failure);
    }
}
