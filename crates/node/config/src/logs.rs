//! The upkeep of logs, and compaction.
//!
//! Not the job of this module: what holds for single topics (`topic`).

use crate::error::ConfigError;
use crate::settings::Settings;

/// The upkeep of logs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogsConfig {
    /// `log.retention.check.interval.ms`.
    pub retention_check_interval_ms: u64,
    /// `log.flush.scheduler.interval.ms`.
    pub flush_check_interval_ms: u64,
    /// `log.flush.offset.checkpoint.interval.ms`.
    pub recovery_point_checkpoint_interval_ms: u64,
    /// `log.flush.start.offset.checkpoint.interval.ms`.
    pub start_offset_checkpoint_interval_ms: u64,
    /// `log.initial.task.delay.ms`.
    pub initial_task_delay_ms: u64,
    /// `num.recovery.threads.per.data.dir`.
    pub recoveries_per_directory: u32,
    /// `klamm.scrub.*`.
    pub scrub: ScrubSettings,
}

/// The periodic verification of segments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ScrubSettings {
    /// `klamm.scrub.interval.ms`; none if it is disabled.
    pub interval_ms: Option<u64>,
    /// `klamm.scrub.io.max.bytes.per.second`, for each log directory.
    pub bytes_per_second_max: u64,
}

/// Compaction.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct CompactionSettings {
    /// `log.cleaner.threads`: so many logs are cleaned at a time. 0 if `log.cleaner.enable` is
    /// false.
    pub worker_count: u32,
    /// `log.cleaner.dedupe.buffer.size`, for all workers together.
    pub map_bytes: u64,
    /// `log.cleaner.io.buffer.load.factor`.
    pub map_load_factor: f64,
    /// `log.cleaner.io.buffer.size`, for all workers together.
    pub io_buffer_bytes: u32,
    /// `log.cleaner.io.max.bytes.per.second`.
    pub bytes_per_second_max: f64,
    /// `log.cleaner.backoff.ms`.
    pub backoff_ms: u64,
}

impl LogsConfig {
    pub(super) fn new(settings: &Settings) -> Result<Self, ConfigError> {
        let recovery_point = "log.flush.offset.checkpoint.interval.ms";
        let start_offset = "log.flush.start.offset.checkpoint.interval.ms";
        Ok(Self {
            retention_check_interval_ms: settings.number("log.retention.check.interval.ms")?,
            flush_check_interval_ms: settings.number("log.flush.scheduler.interval.ms")?,
            recovery_point_checkpoint_interval_ms: settings.number(recovery_point)?,
            start_offset_checkpoint_interval_ms: settings.number(start_offset)?,
            initial_task_delay_ms: settings.number("log.initial.task.delay.ms")?,
            recoveries_per_directory: settings.number("num.recovery.threads.per.data.dir")?,
            scrub: ScrubSettings {
                interval_ms: Some(settings.number("klamm.scrub.interval.ms")?).filter(|ms| *ms > 0),
                bytes_per_second_max: settings.number("klamm.scrub.io.max.bytes.per.second")?,
            },
        })
    }
}

impl CompactionSettings {
    pub(super) fn new(settings: &Settings) -> Result<Self, ConfigError> {
        let thread_count: u32 = settings.number("log.cleaner.threads")?;
        let map_bytes: u64 = settings.number("log.cleaner.dedupe.buffer.size")?;
        let bytes_a_thread = map_bytes.checked_div(thread_count.into());
        if bytes_a_thread.is_some_and(|bytes| bytes <= 1 << 20) {
            let text = "log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner thread.";
            return Err(ConfigError::requirement(text));
        }
        let is_enabled = settings.boolean("log.cleaner.enable")?;
        Ok(Self {
            worker_count: if is_enabled { thread_count } else { 0 },
            map_bytes,
            map_load_factor: settings.double("log.cleaner.io.buffer.load.factor")?,
            io_buffer_bytes: settings.number("log.cleaner.io.buffer.size")?,
            bytes_per_second_max: settings.double("log.cleaner.io.max.bytes.per.second")?,
            backoff_ms: settings.number("log.cleaner.backoff.ms")?,
        })
    }
}
