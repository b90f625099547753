//! The results of a fetch so far: one part for each partition, and their totals.

use super::targets::Target;
use net::file_slice::FileSlice;
use partitions::{Download, Found, PartitionRead};
use protocol::ErrorCode;
use protocol::ids::{BrokerId, Offset};
use replica::{EpochEnd, ReadBounds};
use std::sync::Arc;
use storage::transaction_index::AbortedTransaction;

/// The records that one round of reads has found.
#[derive(Debug, Default)]
pub(super) struct Round {
    /// One for each partition.
    pub(super) parts: Vec<Part>,
    /// Bytes of records in all of them.
    pub(super) bytes: usize,
    /// Those of partitions whose replication is throttled.
    pub(super) throttled_bytes: usize,
    /// Partitions that the follower gets when there is quota again.
    pub(super) held_back_count: usize,
    /// The same, and what is there of batches that do not fit: who asks again gets those.
    pub(super) bytes_there: usize,
    /// Whether there is something that the client has to know at once.
    pub(super) is_urgent: bool,
}

/// The records of one partition.
#[derive(Debug)]
pub(super) struct Part {
    pub(super) error_code: ErrorCode,
    /// None beside most errors.
    pub(super) bounds: Option<ReadBounds>,
    pub(super) records: Option<FileSlice>,
    /// Bytes of records that were found within the limits, whether the first batch fits or not.
    pub(super) size_there: usize,
    pub(super) diverging: Option<EpochEnd>,
    /// The replica that the consumer is to read from instead.
    pub(super) nearer_replica: Option<BrokerId>,
    pub(super) aborted: Option<Vec<AbortedTransaction>>,
    /// Up to where was looked.
    pub(super) seen: Offset,
    /// Whether there is more, which only another fetch can read.
    pub(super) continues: bool,
    /// Whether a follower reads it whose replication is throttled.
    pub(super) is_throttled: bool,
    /// Whether there are records that the follower gets when there is quota again.
    pub(super) is_held_back: bool,
    /// The download after which remote records can be read.
    pub(super) pending: Option<Arc<Download>>,
}

impl Round {
    /// Adds what was found of the next partition.
    pub(super) fn add(&mut self, part: Part, target: &Target) {
        let is_refused = matches!(target, Target::Refused(_));
        self.is_urgent |= part.is_urgent() && !is_refused;
        self.count(&part);
        self.parts.push(part);
    }

    /// Takes out what was found of a partition, to be replaced.
    pub(super) fn take(&mut self, place: usize) {
        let part = std::mem::replace(&mut self.parts[place], Part::of_error(ErrorCode::NONE));
        self.bytes -= part.records_size();
        self.throttled_bytes -= part.throttled_size();
        self.held_back_count -= usize::from(part.is_held_back);
        self.bytes_there -= part.size_there;
    }

    pub(super) fn put(&mut self, place: usize, part: Part) {
        self.is_urgent |= part.is_urgent();
        self.count(&part);
        self.parts[place] = part;
    }

    fn count(&mut self, part: &Part) {
        self.bytes += part.records_size();
        self.throttled_bytes += part.throttled_size();
        self.held_back_count += usize::from(part.is_held_back);
        self.bytes_there += part.size_there;
    }

    /// The same, as if no partition had anything.
    pub(super) fn without_records(mut self) -> Self {
        for part in &mut self.parts {
            part.records = None;
        }
        self.bytes = 0;
        self
    }
}

impl Part {
    pub(super) fn of(read: PartitionRead, seen: Offset) -> Self {
        let part = Self {
            error_code: ErrorCode::NONE,
            bounds: Some(read.bounds),
            records: None,
            size_there: 0,
            diverging: None,
            nearer_replica: None,
            aborted: read.aborted,
            seen,
            continues: false,
            is_throttled: false,
            is_held_back: false,
            pending: None,
        };
        match read.found {
            // A first batch that is cut off is of no use to anybody.
            Found::Records { slice, first_batch_size, continues_elsewhere }
                if first_batch_size <= slice.size =>
            {
                Self {
                    size_there: slice.size,
                    records: Some(slice),
                    continues: continues_elsewhere,
                    ..part
                }
            }
            Found::Records { slice, .. } => Self { size_there: slice.size, ..part },
            Found::Nothing => part,
            Found::Pending(download) => Self { pending: Some(download), ..part },
            // Kafka's followers take the log start offset from this response.
            Found::MovedToTier => {
                Self { error_code: ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE, ..part }
            }
            Found::Diverging(end) => Self { diverging: Some(end), ..part },
        }
    }

    /// The same without records, which another replica has for this consumer.
    pub(super) fn at(self, nearer: BrokerId) -> Self {
        Self { nearer_replica: Some(nearer), records: None, size_there: 0, ..self }
    }

    /// Takes records in the place of those that were found.
    pub(super) fn hold(&mut self, records: FileSlice) {
        self.size_there = records.size;
        self.records = Some(records);
    }

    pub(super) const fn of_error(error_code: ErrorCode) -> Self {
        Self {
            error_code,
            bounds: None,
            records: None,
            size_there: 0,
            diverging: None,
            nearer_replica: None,
            aborted: None,
            seen: Offset::ZERO,
            continues: false,
            is_throttled: false,
            is_held_back: false,
            pending: None,
        }
    }

    /// Whether waiting for more is of no use.
    const fn is_urgent(&self) -> bool {
        let is_failed = !matches!(self.error_code, ErrorCode::NONE);
        is_failed || self.diverging.is_some() || self.nearer_replica.is_some() || self.continues
    }

    /// Whether it was read, or could not be for a reason in the nature of things. Kafka counts only
    /// other failures.
    pub(super) const fn is_expected(&self) -> bool {
        matches!(
            self.error_code,
            ErrorCode::NONE
                | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                | ErrorCode::NOT_LEADER_OR_FOLLOWER
                | ErrorCode::UNKNOWN_LEADER_EPOCH
                | ErrorCode::FENCED_LEADER_EPOCH
                | ErrorCode::OFFSET_OUT_OF_RANGE
                | ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE
                | ErrorCode::KAFKA_STORAGE_ERROR
        )
    }

    fn records_size(&self) -> usize {
        self.records.as_ref().map_or(0, |slice| slice.size)
    }

    fn throttled_size(&self) -> usize {
        if self.is_throttled { self.records_size() } else { 0 }
    }
}
