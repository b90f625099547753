//! Compaction: of the records with one key only the last one is kept, so that a log holds a table
//! (`cleanup.policy=compact`).
//!
//! A log has a clean part, where every key occurs once, and behind it a dirty one. A cleaning reads
//! the dirty part for the last offset of each key, as far as memory allows; then it copies all
//! segments up to there, without the records that a later one replaces.
//!
//! Not the job of this module: when it is at work and how fast, which is the owner's ([`Pace`]);
//! deletion by age and size (`crate::log`); how new segments take the place of the old ones.
//!
//! Invariants:
//! - A reader of the whole log sees the same last value for each key as before.
//! - Nothing at or behind the last stable offset is touched, nor is the active segment.
//! - A cleaning that is given up at any point leaves a log that is right, cleaned or not.
//! - A segment in which a cleaning comes across damage stays as it is, byte for byte, and the
//!   others are cleaned from the next cleaning on. See below.
//!
//! Nobody knows which keys a damaged segment has, and what can be read in it is read for ever:
//! - None of its keys are noted. A record before it goes only if a later segment has its key.
//! - No tombstone behind it goes, whatever its age: what it deletes may be in there. One before it
//!   goes as ever; it deletes nothing that comes later.
//! - The first marker of each producer after it stays: a repair may restore batches of its
//!   transaction.

mod copy;
mod filter;
mod grouping;
mod manager;
mod offset_map;
mod range;
mod space;
mod transactions;

use std::pin::Pin;

use crate::log::{LogError, LogPlace};

pub use copy::Cleaner;
pub use filter::FilterError;
pub use manager::{Cleaned, CleanerStatus, LogCleaner, Round, Uncleanable};
pub use offset_map::{KeyHasher, MapLimits};
pub use range::CleaningRange;

pub(crate) use filter::LastRecord;
pub(crate) use range::{LogSummary, SegmentSummary};

/// Limits of a cleaner.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct CleanerSettings {
    /// For the offsets of keys.
    pub map: MapLimits,
    /// For reading; as much again is used for writing. A larger batch takes what it needs.
    pub io_buffer_bytes: usize,
    /// The largest segment that may be made: [`SEGMENT_BYTES_MAX`], or less in tests.
    pub segment_bytes_max: u64,
}

/// Apache Kafka opens no larger segment, and no index has a position behind.
pub const SEGMENT_BYTES_MAX: u64 = i32::MAX as u64;

/// Says how fast to go, and when to stop.
pub trait Pace: Send + Sync {
    /// Takes the number of bytes read or written, and is awaited; false gives the cleaning up.
    fn pass(&self, bytes: u64) -> Pin<Box<dyn Future<Output = bool> + Send + '_>>;
}

/// Statistics of a cleaning.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub struct CleaningStatistics {
    /// Bytes read for the last offsets of keys.
    pub map_bytes_read: u64,
    /// Bytes of batches that were judged.
    pub bytes_read: u64,
    /// Bytes of batches that stayed.
    pub bytes_written: u64,
    /// The part of the memory for keys that was used, from 0 to 1.
    pub map_utilization: f64,
}

/// Reasons why a cleaning did not get to its end.
#[derive(Debug, thiserror::Error)]
pub enum CleaningError {
    /// It was stopped, or the log changed under it: another time.
    #[error("clean log: cleaning was aborted")]
    GivenUp,
    /// Segments have grown too large together: batches can take more bytes than before when they
    /// are compressed again.
    #[error("clean log: the cleaned segment would be too large")]
    Outgrown,
    /// The log or its disk failed.
    #[error(transparent)]
    Log(LogError),
    /// A batch cannot be judged, so its segment stays as it is from now on.
    #[error("clean log: segment {segment} is skipped: read batch at position {position}")]
    Damaged {
        /// The base offset of the segment.
        segment: protocol::ids::Offset,
        /// The position of the batch in it, in bytes.
        position: u64,
        /// The fault there.
        source: FilterError,
    },
}

impl CleaningError {
    /// The place to verify and repair, if the error indicates damage.
    pub const fn damaged_place(&self) -> Option<LogPlace> {
        match self {
            Self::Damaged { segment, position, .. } => {
                Some(LogPlace::Position { segment: *segment, position: *position })
            }
            Self::Log(error) => error.damaged_place(),
            Self::GivenUp | Self::Outgrown => None,
        }
    }
}

impl From<LogError> for CleaningError {
    fn from(error: LogError) -> Self {
        match error {
            LogError::Closed => Self::GivenUp,
            error => Self::Log(error),
        }
    }
}
