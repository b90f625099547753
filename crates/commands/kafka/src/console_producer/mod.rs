//! `klamm console-producer` (`kafka-console-producer`): sends each input line as a record.
//!
//! Invariants:
//! - Records are sent in batches, in the order of their lines. When no more input is waiting, a
//!   batch is sent immediately, unless the user has set `linger.ms` or `--timeout`.
//! - The tool stops at the end of the input, at an unreadable line, or on a signal. In each case,
//!   it first sends all earlier lines. A second signal ends the tool without waiting for them.

mod arguments;
mod input;
mod line_reader;
mod options;
mod sending;

use std::io::{self, IsTerminal};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result};
use process::runtime;
use terminal::arguments::print_version;
use terminal::call::Call;
use terminal::output::Output;
use terminal::signals::{OnHangup, Signals};
use tokio::time::timeout;

use crate::schemas::{Encoder, Format};
use crate::support::outcome;

use self::arguments::Arguments;
use self::line_reader::LineFormat;
use self::sending::{OnArrival, Sending};

pub use input::{Lines, Next};
pub use options::{SCHEMA_TOOL, TOOL};

/// The longest line that Linux delivers from a terminal in line mode, in bytes. Linux silently
/// drops the rest of a longer line.
pub const TERMINAL_LINE_BYTES_MAX: usize = 4095;

/// The longest wait for further lines before the queued records are sent.
const IDLE: Duration = Duration::from_millis(2);

/// Sends the lines of standard input.
///
/// # Errors
/// Fails if the arguments are invalid, if a line does not have the configured format, or if a
/// record cannot be sent with `--sync`.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some(arguments) = arguments::read(&call.program, &call.arguments, None)? else {
        return print_version(out);
    };
    for warning in &arguments.warnings {
        writeln!(out, "{warning}")?;
    }
    runtime::run_beside(produce(arguments, out))
}

/// Like [`run`], but with Confluent's reader for `format` as the default. Implements
/// `kafka-avro-console-producer` and its variants for the other formats.
///
/// # Errors
/// Fails in the same cases as [`run`], and if a line does not match its schema.
pub fn run_with_schemas(format: Format, call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    match arguments::read(&call.program, &call.arguments, Some(format))? {
        Some(arguments) => runtime::run_beside(produce(arguments, out)),
        None => print_version(out),
    }
}

async fn produce(arguments: Arguments, out: &mut dyn Output) -> Result<ExitCode> {
    let mut encoders = Vec::new();
    for given in arguments.schemas {
        encoders.push(given.into_encoder().await?);
    }
    let mut signals = Signals::catch(OnHangup::Stop).context("catch signals")?;
    let topic = arguments.topic;
    let is_json = out.objects().is_some();
    let on_arrival = match is_json {
        true => OnArrival::PrintJson,
        false => OnArrival::PrintNothing,
    };
    let opening = Sending::open(arguments.producer, &topic, on_arrival);
    let mut sending = match signals.unless_caught(opening).await {
        Ok(sending) => sending?,
        Err(signal) => return Ok(signal.exit_code().into()),
    };
    let mut sender = LineSender {
        topic,
        format: arguments.lines,
        encoders,
        lines: Lines::of(io::stdin()),
        is_sync: arguments.is_sync,
        flushes_when_idle: arguments.is_linger_default,
        is_from_terminal: io::stdin().is_terminal(),
        is_prompting: !is_json && io::stdin().is_terminal() && io::stdout().is_terminal(),
    };
    let sent = signals.unless_caught(sender.send(&mut sending, out)).await;
    let closed = signals.unless_caught(sending.close()).await;
    match (sent, closed) {
        (Err(signal), _) | (Ok(_), Err(signal)) => Ok(signal.exit_code().into()),
        (Ok(sent), Ok(())) => sent.map(|()| ExitCode::SUCCESS),
    }
}

/// The lines of standard input, with the settings for sending them.
struct LineSender {
    topic: String,
    format: LineFormat,
    encoders: Vec<Encoder>,
    lines: Lines,
    is_sync: bool,
    /// Whether queued records are flushed when no further line arrives within `IDLE`.
    flushes_when_idle: bool,
    is_from_terminal: bool,
    is_prompting: bool,
}

impl LineSender {
    /// Sends all lines, and stops at the first line that cannot be read or parsed.
    async fn send(&mut self, sending: &mut Sending, out: &mut dyn Output) -> Result<()> {
        let mut number = 0;
        while let Some(line) = self.next(sending, out).await? {
            number += 1;
            if self.is_from_terminal && line.len() >= TERMINAL_LINE_BYTES_MAX {
                outcome::log_error(
                    &format!("Line {number} was not sent: terminals cut lines of this length."),
                    &format!(
                        "Longer lines than {TERMINAL_LINE_BYTES_MAX} bytes can be read from a \
                         file: klamm console-producer ... < FILE"
                    ),
                );
                continue;
            }
            let mut record = self.format.record(&self.topic, number, &line)?;
            for encoder in &self.encoders {
                encoder.encode(&mut record, number).await?;
            }
            match self.is_sync {
                true => sending.send_and_wait(record).await?,
                false => sending.send(record).await,
            }
        }
        Ok(())
    }

    async fn next(
        &mut self,
        sending: &mut Sending,
        out: &mut dyn Output,
    ) -> Result<Option<Vec<u8>>> {
        if self.is_prompting {
            write!(out, ">").and_then(|()| out.flush())?;
        }
        loop {
            match self.lines.try_next().context(READ)? {
                Next::Line(line) => return Ok(Some(line)),
                Next::End => return Ok(None),
                Next::Nothing | Next::TooLong => {}
            }
            if self.flushes_when_idle {
                match timeout(IDLE, self.lines.wait()).await {
                    Ok(waited) => {
                        waited.context(READ)?;
                        continue;
                    }
                    Err(_) => sending.begin_flush(),
                }
            }
            self.lines.wait().await.context(READ)?;
        }
    }
}

const READ: &str = "read standard input";
