//! Sends a child's log events to its worker, at the level that the last heartbeat has set.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use tracing::{Level, Metadata};
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::fmt::{self, MakeWriter};
use tracing_subscriber::layer::SubscriberExt;

use crate::wire::{Channel, LogLevel, ToWorker};

static LEVEL: AtomicU8 = AtomicU8::new(LogLevel::Info as u8);

struct Events(Arc<Channel<ToWorker>>);

/// The formatter writes each event with one call.
struct EventWriter<'a> {
    channel: &'a Channel<ToWorker>,
    level: LogLevel,
    logger: String,
}

/// If the program has a subscriber already, its lines reach the worker as raw output.
pub(super) fn install(channel: Arc<Channel<ToWorker>>) {
    let filter = filter_fn(|metadata| level_of(metadata) as u8 <= LEVEL.load(Ordering::Relaxed));
    let format = fmt::layer().without_time().with_level(false).with_target(false).with_ansi(false);
    let subscriber = tracing_subscriber::registry().with(format.with_writer(Events(channel)));
    _ = tracing::subscriber::set_global_default(subscriber.with(filter));
}

pub(super) fn set_level(level: LogLevel) {
    if LEVEL.swap(level as u8, Ordering::Relaxed) != level as u8 {
        tracing::callsite::rebuild_interest_cache();
    }
}

impl<'a> MakeWriter<'a> for Events {
    type Writer = EventWriter<'a>;

    fn make_writer(&'a self) -> EventWriter<'a> {
        EventWriter { channel: &self.0, level: LogLevel::Info, logger: String::new() }
    }

    fn make_writer_for(&'a self, metadata: &Metadata<'_>) -> EventWriter<'a> {
        EventWriter {
            channel: &self.0,
            level: level_of(metadata),
            logger: metadata.target().into(),
        }
    }
}

impl io::Write for EventWriter<'_> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let (level, logger) = (self.level, self.logger.clone());
        let message = String::from_utf8_lossy(line.trim_ascii()).into_owned();
        self.channel.notify(ToWorker::Log { level, logger, message });
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn level_of(metadata: &Metadata<'_>) -> LogLevel {
    match *metadata.level() {
        Level::ERROR => LogLevel::Error,
        Level::WARN => LogLevel::Warn,
        Level::INFO => LogLevel::Info,
        Level::DEBUG => LogLevel::Debug,
        Level::TRACE => LogLevel::Trace,
    }
}
