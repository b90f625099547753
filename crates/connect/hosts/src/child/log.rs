//! Sends a child's log events to its worker, at the levels that the last heartbeat has set.

use std::sync::{Arc, Mutex};
use std::{io, thread};

use connect_tasks::variables;
use protocol::sync::lock;
use tokio::runtime::Handle;
use tracing::Metadata;
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::fmt::{self, MakeWriter};
use tracing_subscriber::layer::SubscriberExt;

use crate::wire::{Channel, LogLevel, LogLevels, ToWorker};

static LEVELS: Mutex<LogLevels> = Mutex::new(LogLevels::new());

struct Events(Arc<Channel<ToWorker>>);

/// The formatter writes each event with one call.
struct EventWriter<'a> {
    channel: &'a Channel<ToWorker>,
    level: LogLevel,
    logger: String,
}

/// If the program has a subscriber already, its lines reach the worker as raw output.
pub(super) fn install(channel: Arc<Channel<ToWorker>>) {
    let filter = filter_fn(is_enabled);
    let format = fmt::layer().without_time().with_level(false).with_target(false).with_ansi(false);
    let subscriber = tracing_subscriber::registry().with(format.with_writer(Events(channel)));
    _ = tracing::subscriber::set_global_default(subscriber.with(filter));
}

pub(super) fn set_levels(levels: &LogLevels) {
    let previous = std::mem::replace(&mut *lock(&LEVELS), levels.clone());
    if previous != *levels {
        tracing::callsite::rebuild_interest_cache();
    }
}

/// Makes each provided value known to the worker before a plugin can print it.
pub(super) fn report_provided_values(channel: Arc<Channel<ToWorker>>, runtime: Handle) {
    _ = variables::OBSERVER.set(Box::new(move |value, variable| {
        let request = ToWorker::Provided { value: value.into(), variable: variable.into() };
        // The calling thread may be inside a runtime.
        thread::scope(|scope| _ = scope.spawn(|| runtime.block_on(channel.call::<()>(request))));
    }));
}

/// The longest matching logger decides. The result is cached for each place that logs.
fn is_enabled(metadata: &Metadata<'_>) -> bool {
    let levels = lock(&LEVELS);
    let found = levels.iter().rfind(|(logger, _)| metadata.target().starts_with(*logger));
    LogLevel::from(*metadata.level()) <= found.map_or(LogLevel::Info, |(_, level)| *level)
}

impl<'a> MakeWriter<'a> for Events {
    type Writer = EventWriter<'a>;

    fn make_writer(&'a self) -> EventWriter<'a> {
        EventWriter { channel: &self.0, level: LogLevel::Info, logger: String::new() }
    }

    fn make_writer_for(&'a self, metadata: &Metadata<'_>) -> EventWriter<'a> {
        EventWriter {
            channel: &self.0,
            level: LogLevel::from(*metadata.level()),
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
