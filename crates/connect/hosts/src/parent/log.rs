//! Writes the events and the raw output of children to the worker's log, without provided values.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Mutex;

use connect_tasks::variables::Resolved;
use protocol::Collect;
use protocol::sync::lock;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, BufReader};
use tracing::Level;
use tracing::level_filters::LevelFilter;

use crate::wire::{LogLevel, LogLevels};

const TARGET: &str = "connect_hosts::child";
/// A longer line is omitted, because a cut could split a provided value.
const LINE_BYTES_MAX: usize = 16 * 1024;
const LAST_LINES_COUNT: usize = 12;

/// Returns the current levels of the worker's loggers, including `root`.
pub type WorkerLogLevels = Box<dyn Fn() -> BTreeMap<String, LevelFilter> + Send + Sync>;

/// The log of one child.
pub(super) struct ChildLog {
    pid: u32,
    /// Empty for a JVM, which redacts its own output.
    provided: Mutex<Resolved>,
}

impl ChildLog {
    pub(super) fn new(pid: u32) -> Self {
        Self { pid, provided: Mutex::default() }
    }

    /// Also covers the form of `{:?}`, which panics use, and each line of the value.
    pub(super) fn hide(&self, value: &str, variable: &str) {
        let quoted = format!("{value:?}");
        let lines = value.lines().filter(|line| line.contains(char::is_alphanumeric));
        // The variable stands for itself, so that redacted text stays as it is.
        for text in lines.chain([value, &quoted[1..quoted.len() - 1], variable]) {
            lock(&self.provided).remember(text, variable);
        }
    }

    /// Returns the redacted message. An event of a logger with its own, more detailed level is
    /// written at the level that the worker's filter accepts.
    pub(super) fn write(&self, level: LogLevel, logger: &str, message: &str) -> String {
        let (pid, message) = (self.pid, lock(&self.provided).redact(message));
        match level.min(enabled_level()) {
            LogLevel::Error => tracing::error!(target: TARGET, pid, %logger, "{message}"),
            LogLevel::Warn => tracing::warn!(target: TARGET, pid, %logger, "{message}"),
            LogLevel::Info => tracing::info!(target: TARGET, pid, %logger, "{message}"),
            LogLevel::Debug => tracing::debug!(target: TARGET, pid, %logger, "{message}"),
            LogLevel::Trace => tracing::trace!(target: TARGET, pid, %logger, "{message}"),
        }
        message
    }

    /// Logs `output` until its end, and returns its last lines, which explain a crash.
    pub(super) async fn copy_output(&self, output: impl AsyncRead + Unpin) -> Vec<String> {
        let mut output = BufReader::new(output);
        let mut last_lines = VecDeque::new();
        while let Some(line) = read_line(&mut output).await {
            if last_lines.len() == LAST_LINES_COUNT {
                last_lines.pop_front();
            }
            last_lines.push_back(self.write(LogLevel::Warn, "output", &line));
        }
        last_lines.into()
    }
}

/// The levels for a child: that of all children, and each of the worker's that differs from `root`.
pub(super) fn child_levels(worker: BTreeMap<String, LevelFilter>) -> LogLevels {
    let root = worker.get("root").copied();
    let own = worker.into_iter().filter(|(_, level)| Some(*level) != root);
    let own =
        own.map(|(logger, level)| (logger, level.into_level().unwrap_or(Level::ERROR).into()));
    own.chain([(String::new(), enabled_level())]).collect_map()
}

/// The most detailed level that the worker writes for children.
fn enabled_level() -> LogLevel {
    if tracing::enabled!(target: TARGET, Level::TRACE) {
        LogLevel::Trace
    } else if tracing::enabled!(target: TARGET, Level::DEBUG) {
        LogLevel::Debug
    } else if tracing::enabled!(target: TARGET, Level::INFO) {
        LogLevel::Info
    } else {
        LogLevel::Warn
    }
}

async fn read_line(output: &mut BufReader<impl AsyncRead + Unpin>) -> Option<String> {
    let mut size = 0;
    loop {
        let mut bytes = Vec::new();
        size += output.take(LINE_BYTES_MAX as u64).read_until(b'\n', &mut bytes).await.ok()?;
        if bytes.len() < LINE_BYTES_MAX || bytes.ends_with(b"\n") {
            return match size {
                0 => None,
                1..LINE_BYTES_MAX => Some(String::from_utf8_lossy(bytes.trim_ascii_end()).into()),
                _ => Some(format!("(a line of {size} bytes)")),
            };
        }
    }
}
