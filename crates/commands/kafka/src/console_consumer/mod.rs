//! `klamm console-consumer` (`kafka-console-consumer`): prints records as they arrive.
//!
//! Invariants:
//! - The group commits only records that were printed or that the formatter rejected. Before the
//!   consumer closes, it seeks back to the first record that was fetched but not processed.
//! - Whenever the tool stops reading, it closes the consumer and prints the record count. The
//!   rest of the group can then take over immediately. After a second signal, the tool does not
//!   wait for the consumer to close.

mod arguments;
mod coordinated;
mod deserializer;
mod formatter;
mod json;
mod options;
pub mod share;
mod source;

use std::io::{self, ErrorKind, Write};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Error, Result};
use client::ConsumerRecord;
use process::runtime;
use target::cluster;
use terminal::arguments::print_version;
use terminal::call::Call;
use terminal::output::Output;
use terminal::signals::{OnHangup, Signals, StopSignal};
use tokio::time::Instant;

use crate::schemas::{Format, class_of, is_registry_failure};
use crate::support::outcome;
use crate::support::random::Random;

use self::arguments::Arguments;
use self::formatter::Formatter;

pub use options::{SCHEMA_TOOL, TOOL};
pub use source::Records;

/// The buffered text is written to the output when it reaches this size.
const TEXT_BYTES_MAX: usize = 1 << 20;

/// Prints records.
///
/// # Errors
/// Fails if the arguments are invalid. A failure to create the consumer is logged instead.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let random = Random::number() as u32;
    let Some(arguments) = arguments::read(&call.program, &call.arguments, random)? else {
        return print_version(out);
    };
    for warning in &arguments.warnings {
        writeln!(out, "{warning}")?;
    }
    runtime::run_beside(consume(arguments, out))
}

/// Like [`run`], but with Confluent's formatter as the default. Implements
/// `kafka-avro-console-consumer` and its variants, each of which prints any schema format.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_with_schemas(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let (random, class) = (Random::number() as u32, class_of(Format::Avro, "Formatter"));
    match arguments::read_with(&SCHEMA_TOOL, &class, &call.program, &call.arguments, random)? {
        Some(arguments) => runtime::run_beside(consume(arguments, out)),
        None => print_version(out),
    }
}

async fn consume(arguments: Arguments, out: &mut dyn Output) -> Result<ExitCode> {
    let mut signals = Signals::catch(OnHangup::Stop).context("catch signals")?;
    let timeout = arguments.timeout_ms.map(Duration::from_millis);
    let (is_error_skipped, count_max) = (arguments.is_error_skipped, arguments.message_count_max);
    let mut printing = Printing::new(arguments.formatter, is_error_skipped, count_max, out);
    let deadline = timeout.map(|timeout| Instant::now() + timeout);
    let target = &arguments.consumer;
    let opening = async {
        let cluster = cluster::connect_until(target, deadline).await?;
        Records::open(&cluster, arguments.source, &target.properties).await
    };
    let end = match signals.unless_caught(opening).await {
        Err(signal) => End::Signal(signal),
        Ok(Err(error)) if cluster::is_retriable(&error) => End::Timeout,
        Ok(Err(error)) => {
            outcome::log_error(UNKNOWN, &outcome::exception_of(&error));
            return Ok(ExitCode::FAILURE);
        }
        Ok(Ok(mut records)) => {
            let mut end = printing.print_all(&mut records, timeout, &mut signals).await;
            match signals.unless_caught(records.close()).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) => {
                    let exception = outcome::exception_of(&error);
                    outcome::log_error("Failed to close the consumer", &exception);
                }
                Err(signal) => end = End::Signal(signal),
            }
            end
        }
    };
    printing.finish(&end, arguments.is_systest)
}

const UNKNOWN: &str = "Unknown error when running consumer:";

/// The reason why the tool stops.
enum End {
    /// The requested number of records has been printed.
    Count,
    Timeout,
    Signal(StopSignal),
    Consumer(Error),
    /// A record cannot be formatted.
    Formatter(Error),
    /// The schema registry failed to provide a schema. The record is neither printed nor skipped.
    Registry(Error),
    /// The output is closed or cannot be written.
    Output(io::Error),
}

/// Logs why the tool stops, as Kafka's tool does, and returns the exit code.
fn report_end(end: &End) -> ExitCode {
    let terminating = "Error processing message, terminating consumer process:";
    match end {
        End::Count => {}
        End::Timeout => {
            let exception = "org.apache.kafka.common.errors.TimeoutException: null";
            outcome::log_error(terminating, exception);
        }
        End::Signal(signal) => return signal.exit_code().into(),
        End::Consumer(error) => {
            outcome::log_error(terminating, &outcome::exception_of(error));
            let kind = error.downcast_ref().map(client::Error::kind);
            if matches!(kind, Some(client::ErrorKind::Authentication | client::ErrorKind::Tls)) {
                return ExitCode::FAILURE;
            }
        }
        End::Formatter(error) | End::Registry(error) => {
            outcome::log_error(UNKNOWN, &error.to_string());
            return ExitCode::FAILURE;
        }
        End::Output(error) if error.kind() == ErrorKind::BrokenPipe => {}
        End::Output(error) => {
            let what = "Unable to write to standard out, closing consumer.";
            let _ = writeln!(io::stderr(), "{what} {error}");
        }
    }
    ExitCode::SUCCESS
}

struct Printing<'a> {
    formatter: Formatter,
    is_error_skipped: bool,
    /// The number of records that were printed or skipped.
    count: u64,
    count_max: Option<u64>,
    /// Formatted records that are not yet written to `out`.
    text: Vec<u8>,
    out: &'a mut dyn Output,
}

impl<'a> Printing<'a> {
    fn new(
        formatter: Formatter,
        is_error_skipped: bool,
        count_max: Option<u64>,
        out: &'a mut dyn Output,
    ) -> Self {
        Self { formatter, is_error_skipped, count: 0, count_max, text: Vec::new(), out }
    }

    /// Prints why the tool stops and how many records it processed. Returns the exit code.
    fn finish(self, end: &End, is_systest: bool) -> Result<ExitCode> {
        let code = report_end(end);
        let _ = writeln!(io::stderr(), "Processed a total of {} messages", self.count);
        if is_systest {
            writeln!(self.out, "shutdown_complete")?;
        }
        Ok(code)
    }

    async fn print_all(
        &mut self,
        records: &mut Records,
        timeout: Option<Duration>,
        signals: &mut Signals,
    ) -> End {
        loop {
            if self.count_max.is_some_and(|max| self.count >= max) {
                return End::Count;
            }
            let deadline = timeout.map(|timeout| Instant::now() + timeout);
            let batch = match signals.unless_caught(records.next(deadline)).await {
                Err(signal) => return End::Signal(signal),
                Ok(Err(error)) => return End::Consumer(error),
                Ok(Ok(batch)) if batch.is_empty() => return End::Timeout,
                Ok(Ok(batch)) => batch,
            };
            let (printed, end) = self.print(&batch);
            records.rewind(&batch[printed..]);
            if let Some(end) = end {
                return end;
            }
        }
    }

    /// Prints a batch of records. Returns the number of processed records, and the reason to stop
    /// if a failure occurred.
    fn print(&mut self, batch: &[ConsumerRecord]) -> (usize, Option<End>) {
        self.print_each(batch.iter().map(|record| (record, None)), &mut Vec::new())
    }

    /// Like `print`, but with delivery counts. Adds the index of each skipped record to `skipped`.
    fn print_each<'r>(
        &mut self,
        batch: impl ExactSizeIterator<Item = (&'r ConsumerRecord, Option<i16>)>,
        skipped: &mut Vec<usize>,
    ) -> (usize, Option<End>) {
        let left = self.count_max.map(|max| max.saturating_sub(self.count));
        let left = left.and_then(|left| usize::try_from(left).ok());
        let count = batch.len().min(left.unwrap_or(usize::MAX));
        let is_json = self.out.objects().is_some();
        let mut written = 0;
        for (index, (record, delivery_count)) in batch.take(count).enumerate() {
            let shown = match is_json {
                true => self.formatter.write_json(record, delivery_count, &mut self.text),
                false => self.formatter.write(record, delivery_count, &mut self.text),
            };
            let end = match shown {
                Ok(()) => None,
                Err(error) if is_registry_failure(&error) => Some(End::Registry(error)),
                Err(error) if self.is_error_skipped => {
                    let what = "Error processing message, skipping this message:";
                    outcome::log_error(what, &error.to_string());
                    skipped.push(index);
                    None
                }
                Err(error) => Some(End::Formatter(error)),
            };
            let done = index + usize::from(!matches!(end, Some(End::Registry(_))));
            let is_last = done == count || end.is_some();
            if is_last || self.text.len() >= TEXT_BYTES_MAX {
                if let Err(error) = self.write() {
                    return (written, Some(End::Output(error)));
                }
                self.count += (done - written) as u64;
                written = done;
            }
            if end.is_some() {
                return (written, end);
            }
        }
        (written, None)
    }

    fn write(&mut self) -> io::Result<()> {
        let text = std::mem::take(&mut self.text);
        match self.out.objects() {
            Some(objects) => objects.print_lines(&text)?,
            None => self.out.write_all(&text)?,
        }
        self.out.flush()?;
        self.text = text;
        self.text.clear();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use client::Properties;

    use super::*;
    use crate::testing::test_record;

    /// An output that fails after `bytes_max` bytes.
    struct Pipe {
        taken: Vec<u8>,
        bytes_max: usize,
    }

    impl Write for Pipe {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            if self.taken.len() + bytes.len() > self.bytes_max {
                return Err(ErrorKind::BrokenPipe.into());
            }
            self.taken.extend_from_slice(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl Output for Pipe {}

    fn batch(values: &[&str]) -> Vec<ConsumerRecord> {
        let record = |(offset, value): (usize, &&str)| {
            let value = (*value).to_owned().into();
            ConsumerRecord { value: Some(value), ..test_record(0, offset as i64) }
        };
        values.iter().enumerate().map(record).collect()
    }

    /// Prints records. Returns the text, the number of processed records, the total count, and
    /// whether the tool must stop.
    fn printed(
        properties: &[(&str, &str)],
        is_error_skipped: bool,
        (count_max, bytes_max): (Option<u64>, usize),
        values: &[&str],
    ) -> (String, usize, u64, bool) {
        let mut out = Pipe { taken: Vec::new(), bytes_max };
        let given = Properties::from_iter(properties.iter().copied());
        let mut printing = Printing {
            formatter: Formatter::configure(Formatter::DEFAULT, &given).unwrap(),
            is_error_skipped,
            count: 0,
            count_max,
            text: Vec::new(),
            out: &mut out,
        };
        let (done, end) = printing.print(&batch(values));
        let count = printing.count;
        let text = String::from_utf8(out.taken).unwrap();
        (text, done, count, end.is_some())
    }

    const SHORT: &[(&str, &str)] =
        &[("value.deserializer", "org.apache.kafka.common.serialization.ShortDeserializer")];
    const ALL: (Option<u64>, usize) = (None, 1_000);

    #[test]
    fn no_more_is_printed_than_was_asked_for() {
        let expected = ("a\nb\n".to_owned(), 2, 2, false);
        let limits = (Some(2), 1_000);
        assert_eq!(printed(&[], false, limits, &["a", "b", "c"]), expected);
    }

    #[test]
    fn records_that_nobody_took_are_not_done_with() {
        let expected = (String::new(), 0, 0, true);
        assert_eq!(printed(&[], false, (None, 1), &["a", "b"]), expected);
    }

    #[test]
    fn a_record_that_cannot_be_shown_is_the_end_or_passed_over() {
        let values = ["\0\u{1}", "long", "\0\u{2}"];
        let expected = ("1\n".to_owned(), 2, 2, true);
        assert_eq!(printed(SHORT, false, ALL, &values), expected);
        let expected = ("1\n2\n".to_owned(), 3, 3, false);
        assert_eq!(printed(SHORT, true, ALL, &values), expected);
    }
}
