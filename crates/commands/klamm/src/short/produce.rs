//! `klamm produce`: writes the lines of standard input to a topic.
//!
//! Invariants:
//! - The exit code is 0 only if the brokers have acknowledged every line.
//! - A refused line is reported with its number, and the other lines are still written.

use std::io::{self, IsTerminal};
use std::process::ExitCode;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::{Context, Result, anyhow, ensure};
use client::producer::DEFAULT_BUFFER_MEMORY;
use client::{Header, Producer, Record};
use commands_kafka::console_producer::{Lines, Next, TERMINAL_LINE_BYTES_MAX};
use commands_kafka::schemas::Field;
use commands_kafka::support::producing;
use target::REGISTRY;
use terminal::Style;
use terminal::arguments::{Control, OptionSpec};
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::measures::count_of;
use terminal::output::Output;
use terminal::signals::{OnHangup, Signals};

use super::record_formats::{self, FIELDS, RAW, Reader};
use super::{Request, find_topic, refuse_platform_topic};
use crate::short_options;

const KEY: OptionSpec =
    OptionSpec::optional("key", "TEXT", "The key of the records.").with_short('k');
const HEADER: OptionSpec =
    OptionSpec::optional("header", "NAME=TEXT", "A header of the records. Can be repeated.");
const PARTITION: OptionSpec =
    OptionSpec::optional("partition", "NUMBER", "The partition. Default: the key decides.");
const FORMAT: OptionSpec = OptionSpec::optional(
    "format",
    "text|json",
    "With json, each line is an object with a value, and optionally a key, headers and a \
     timestamp, as `klamm consume --format json` prints it.",
);
const KEEP_PARTITIONS: OptionSpec = OptionSpec::flag(
    "keep-partitions",
    "Write each record of `klamm consume --format json` to the partition that it came from.",
);

pub const CONTROL: Control = Control {
    about: "Writes each line of standard input to a topic, as the value of a record. If the topic \
            has a schema, the lines are JSON and are encoded with it. Exits with 1 if any record \
            was refused. Example: echo hello | klamm produce orders --key A-17",
    options: short_options![KEY, HEADER, PARTITION, FORMAT, KEEP_PARTITIONS, RAW, REGISTRY],
    operand: "TOPIC",
};

/// A failed cluster refuses every line for the same reason, so only the first failures are printed.
const REPORTED_COUNT_MAX: usize = 20;

/// The outcomes of the lines, which the producer's thread also updates.
#[derive(Default)]
struct Tally {
    written: AtomicUsize,
    refused: AtomicUsize,
}

pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    super::run(&CONTROL, call, out, async |request, out| {
        let (cluster, name) = (request.target.connect().await?, &request.operands[0]);
        refuse_platform_topic(name, "`klamm console-producer` writes to it")?;
        let advice = format!("; `klamm topics create {name}` creates it");
        let partition_count = find_topic(&cluster, name, &advice).await?.partitions.len();
        cluster.disable_auto_creation([name.clone()]);
        let reader = reader(request, partition_count).await?;
        let mut properties = request.target.properties.clone();
        // The topic's `max.message.bytes` should decide, and not the producer's default of 1 MiB.
        properties.set_default("max.request.size", DEFAULT_BUFFER_MEMORY.to_string());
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
        let sent = signals.unless_caught(send(&reader, &producer, partition_count, &tally)).await;
        // Even if an error or a signal has ended the input, the earlier lines are still written.
        let closed = signals.unless_caught(producer.close()).await;
        let [written, refused] =
            [&tally.written, &tally.refused].map(|it| it.load(Ordering::Relaxed));
        let row = Object::new().with("topic", name.as_str()).with("writtenCount", written);
        out.rows([row.with("refusedCount", refused)], || {
            let failures = if refused > 0 { format!(", and {refused} failed") } else { "".into() };
            format!("Wrote {} to {name}{failures}.\n", count_of(written, "record"))
        })?;
        match (sent, closed) {
            (Err(signal), _) | (_, Err(signal)) => Ok(signal.exit_code().into()),
            (Ok(sent), Ok(closed)) => {
                sent.and(closed.map_err(Into::into)).map(|()| ExitCode::from(u8::from(refused > 0)))
            }
        }
    })
}

async fn reader(Request { values, operands, target }: &Request, count: usize) -> Result<Reader> {
    let topic = operands[0].as_str();
    let mut template = Record { value: None, ..Record::new(topic, "") };
    template.partition = values.number(PARTITION.long).map_err(anyhow::Error::msg)?;
    check_partition(&template, count).map_err(anyhow::Error::msg)?;
    for header in values.all(HEADER.long) {
        let (key, value) = header.split_once('=').context("--header takes NAME=TEXT")?;
        template.headers.push(Header { key: key.to_owned(), value: Some(value.to_owned().into()) });
    }
    let (is_json, keeps_partitions) =
        (record_formats::is_json(values)?, values.has(KEEP_PARTITIONS.long));
    ensure!(is_json || !keeps_partitions, "--keep-partitions needs --format json");
    let (subjects, mut schema_ids) = (record_formats::subjects(target, values)?, [vec![], vec![]]);
    if let Some(subjects) = &subjects {
        for (field, ids) in FIELDS.into_iter().zip(&mut schema_ids) {
            let found = subjects.ids(topic, field, is_json).await;
            *ids = found.map_err(|error| anyhow!("{error}; --raw skips the encoding"))?;
        }
    }
    let mut reader = Reader { subjects, schema_ids, template, is_json, keeps_partitions };
    if let Some(key) = values.last(KEY.long) {
        let key = reader.text(Field::Key, key.to_owned().into())?;
        reader.template.key = Some(key.map_err(anyhow::Error::msg)?);
    }
    Ok(reader)
}

async fn send(
    reader: &Reader,
    producer: &Producer,
    partition_count: usize,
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
    let (mut lines, mut number) = (Lines::of(io::stdin()), 0);
    loop {
        let line = match lines.try_next().context("read standard input")? {
            Next::Line(line) => line,
            Next::End => return Ok(()),
            Next::Nothing => {
                lines.wait().await.context("read standard input")?;
                continue;
            }
        };
        number += 1;
        let record = match line {
            _ if is_typed && line.len() >= TERMINAL_LINE_BYTES_MAX => {
                Err("terminals cut lines of this length; read it from a file".to_owned())
            }
            _ if reader.is_json && line.trim_ascii().is_empty() => continue,
            line => reader.read(line).with_context(|| format!("stop at line {number}"))?,
        };
        let record = match record.and_then(|it| check_partition(&it, partition_count).map(|()| it))
        {
            Ok(record) => record,
            Err(reason) => {
                tally.refuse(number, &reason);
                continue;
            }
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
                return Err(error).context(format!("stop at line {number}"));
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

/// Rejects a partition that does not exist, because the producer would wait a minute for it.
fn check_partition(record: &Record, count: usize) -> Result<(), String> {
    match record.partition {
        Some(index) if !usize::try_from(index).is_ok_and(|index| index < count) => {
            Err(format!("{} has no partition {index}; its last is {}", record.topic, count - 1))
        }
        _ => Ok(()),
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
