//! Writes the events and the raw output of children to the worker's log.

use std::collections::VecDeque;

use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, BufReader};
use tracing::Level;

use crate::wire::LogLevel;

const TARGET: &str = "connect_hosts::child";
const LINE_BYTES_MAX: u64 = 4096;
const LAST_LINES_COUNT: usize = 12;

/// The most detailed level that the worker writes for children.
pub(super) fn enabled_level() -> LogLevel {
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

pub(super) fn write(pid: u32, level: LogLevel, logger: &str, message: &str) {
    match level {
        LogLevel::Error => tracing::error!(target: TARGET, pid, %logger, "{message}"),
        LogLevel::Warn => tracing::warn!(target: TARGET, pid, %logger, "{message}"),
        LogLevel::Info => tracing::info!(target: TARGET, pid, %logger, "{message}"),
        LogLevel::Debug => tracing::debug!(target: TARGET, pid, %logger, "{message}"),
        LogLevel::Trace => tracing::trace!(target: TARGET, pid, %logger, "{message}"),
    }
}

/// Logs `output` until its end, and returns its last lines, which explain a crash.
pub(super) async fn copy_output(pid: u32, output: impl AsyncRead + Unpin) -> Vec<String> {
    let mut output = BufReader::new(output);
    let mut last_lines = VecDeque::new();
    let mut bytes = Vec::new();
    while let Ok(1..) = (&mut output).take(LINE_BYTES_MAX).read_until(b'\n', &mut bytes).await {
        let line = String::from_utf8_lossy(bytes.trim_ascii_end()).into_owned();
        bytes.clear();
        write(pid, LogLevel::Warn, "output", &line);
        if last_lines.len() == LAST_LINES_COUNT {
            last_lines.pop_front();
        }
        last_lines.push_back(line);
    }
    last_lines.into()
}
