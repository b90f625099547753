//! The state of one assigned partition: its position, its buffered records, and its next request.
//!
//! Invariants:
//! - The position moves only when records are taken, when a batch without records is skipped, on a
//!   seek, and when `auto.offset.reset` applies.
//! - Buffered responses are consecutive, and the first one starts at the position.
//! - Errors and truncation are handled only once the buffer is empty.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use protocol::Uuid;
use protocol::compression::Decompressor;
use tokio::time::Instant;
use tracing::{info, warn};

use super::fetch::Chunk;
use super::fetched::Fetched;
use super::messages::{Kind, Leader, Lookup, Position, RequestPart, Start};
use crate::backoff::RetryBackoff;
use crate::error::{Error, ErrorKind, Result};
use crate::record::{ConsumerRecord, TopicPartition};

/// The time for which a preferred read replica is used (`metadata.max.age.ms` in Kafka).
const PREFERENCE_AGE_MAX: Duration = Duration::from_secs(300);

/// The time for which the metadata may name a leader that is older than the position.
const DEPOSED_TIME_MAX: Duration = Duration::from_secs(60);

/// The properties of a consumer that its positions depend on.
#[derive(Debug, Clone)]
pub(crate) struct Rules {
    /// `auto.offset.reset`; none makes a missing position an error.
    pub(crate) reset: Option<Lookup>,
    /// Whether `reset` is only the default, which must not skip the records of a running consumer.
    pub(crate) is_reset_unset: bool,
    pub(crate) metadata_age_max: Duration,
    pub(crate) backoff: RetryBackoff,
}

/// The state of an assigned partition.
#[derive(Debug)]
pub(super) struct PartitionState {
    pub(super) stage: Stage,
    pub(super) is_paused: bool,
    /// [`Rules::reset`], unless the partition has its own policy.
    pub(super) reset: Option<Lookup>,
    /// [`Rules::is_reset_unset`], unless the partition has its own policy.
    pub(super) is_reset_unset: bool,
    /// The position that was out of range, while the log start is looked up to replace it.
    lost_offset: Option<i64>,
    /// The topic that the position belongs to; zero while it is unknown.
    pub(super) topic_id: Uuid,
    /// The leader epoch in which the position was last validated, or -1.
    leader_epoch: i32,
    /// The id of the request in flight.
    pub(super) request: Option<u64>,
    /// The end of the retry backoff.
    pub(super) due: Instant,
    failure_count: u32,
    /// The first of the consecutive validations by a leader that is older than the position.
    deposed_since: Option<Instant>,
    /// The preferred read replica and the expiry of the preference (KIP-392).
    pub(super) preferred: Option<(i32, Instant)>,
    /// The id of the last request that returned records. The size of a response is limited, so the
    /// partition that was served last comes last in the next fetch.
    pub(super) served: u64,
    /// The end of the partition as of the last fetch.
    end_offset: Option<i64>,
    /// Responses with the ids of their requests.
    buffer: VecDeque<(u64, Fetched)>,
    /// The start of the next fetch while records are buffered; none if it must wait for them.
    buffer_end: Option<Position>,
}

/// The progress of a partition toward a position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// The committed offset is not known yet.
    Uninitialized,
    /// There is neither a position nor a reset policy.
    Undefined,
    Started(Start),
}

impl PartitionState {
    pub(super) const fn new(
        stage: Stage,
        reset: Option<Lookup>,
        is_reset_unset: bool,
        now: Instant,
    ) -> Self {
        Self {
            stage,
            is_paused: false,
            reset,
            is_reset_unset,
            lost_offset: None,
            topic_id: Uuid::ZERO,
            leader_epoch: -1,
            request: None,
            due: now,
            failure_count: 0,
            deposed_since: None,
            preferred: None,
            served: 0,
            end_offset: None,
            buffer: VecDeque::new(),
            buffer_end: None,
        }
    }

    /// Discards the buffer and the request in flight.
    pub(super) fn restart(&mut self, stage: Stage, now: Instant) {
        *self = Self {
            is_paused: self.is_paused,
            ..Self::new(stage, self.reset, self.is_reset_unset, now)
        };
    }

    /// Notes that all records of the partition were written while the consumer runs.
    pub(super) const fn mark_as_new(&mut self) {
        if self.is_reset_unset {
            self.reset = Some(Lookup::Beginning);
        }
    }

    /// Replaces a position that is not in the log. By default, a position that retention has passed
    /// continues at the log start.
    pub(super) fn reset_position(&mut self) {
        self.lost_offset = self.offset().filter(|_| self.is_reset_unset);
        self.stage = match self.lost_offset {
            Some(_) => Stage::Started(Start::Lookup(Lookup::Beginning)),
            None => self.reset_stage(),
        };
    }

    /// The stage of the partition when it has no valid position.
    pub(super) fn reset_stage(&self) -> Stage {
        self.reset.map_or(Stage::Undefined, |lookup| Stage::Started(Start::Lookup(lookup)))
    }

    pub(super) const fn position(&self) -> Option<Position> {
        match self.stage {
            Stage::Started(Start::At(position)) => Some(position),
            _ => None,
        }
    }

    pub(super) fn offset(&self) -> Option<i64> {
        self.position().map(|position| position.offset)
    }

    pub(super) fn lag(&self) -> Option<u64> {
        let lag = self.end_offset?.saturating_sub(self.position()?.offset);
        Some(lag.try_into().unwrap_or_default())
    }

    /// The ids of the requests whose responses are buffered.
    pub(super) fn buffered(&self) -> impl ExactSizeIterator<Item = u64> {
        self.buffer.iter().map(|(request, _)| *request)
    }

    /// Resets the position if the topic was deleted and created again, which voids its offsets.
    /// Returns whether it was.
    pub(super) fn follow(
        &mut self,
        partition: &TopicPartition,
        topic_id: Uuid,
        now: Instant,
    ) -> bool {
        if topic_id.is_zero() || topic_id == self.topic_id || self.stage == Stage::Uninitialized {
            return false;
        }
        let is_recreated = !self.topic_id.is_zero();
        if is_recreated {
            warn!("The topic of partition {partition} was deleted and recreated, resetting offset");
            self.mark_as_new();
            self.restart(self.reset_stage(), now);
        }
        self.topic_id = topic_id;
        is_recreated
    }

    /// The node to fetch from.
    pub(super) fn replica(&mut self, leader: Leader, now: Instant) -> i32 {
        self.preferred = self.preferred.filter(|(_, expiry)| now < *expiry);
        self.preferred.map_or(leader.node, |(node, _)| node)
    }

    /// The request that the partition needs next, whether or not it is due.
    pub(super) fn next_request(&self, leader: Leader) -> Option<(Kind, Start)> {
        let position = match self.stage {
            Stage::Uninitialized | Stage::Undefined => return None,
            Stage::Started(start @ Start::Lookup(_)) => return Some((Kind::ListOffsets, start)),
            Stage::Started(Start::At(_)) if self.is_paused => return None,
            Stage::Started(Start::At(position)) if self.buffer.is_empty() => position,
            Stage::Started(Start::At(_)) => self.buffer_end?,
        };
        let start = Start::At(position);
        if leader.epoch > self.leader_epoch && position.leader_epoch >= 0 {
            return self.buffer.is_empty().then_some((Kind::OffsetForLeaderEpoch, start));
        }
        Some((Kind::Fetch, start))
    }

    /// Starts the retry backoff.
    pub(super) fn back_off(&mut self, rules: &Rules, now: Instant) {
        self.failure_count = self.failure_count.saturating_add(1);
        self.due = now + rules.backoff.delay(self.failure_count);
    }

    /// Postpones the handling of a failed fetch until the buffer is empty and the fetch is
    /// repeated. Returns false if the buffer is empty now.
    pub(super) fn defer_failure(&mut self) -> bool {
        self.buffer_end = None;
        !self.buffer.is_empty()
    }

    /// Buffers a fetch response, and returns whether it has records.
    pub(super) fn on_records(
        &mut self,
        request: u64,
        part: &RequestPart,
        chunk: Chunk,
        now: Instant,
    ) -> bool {
        self.failure_count = 0;
        self.leader_epoch = part.leader_epoch;
        if let Some(node) = chunk.preferred_node {
            self.preferred = Some((node, now + PREFERENCE_AGE_MAX));
        }
        let is_read_committed = chunk.aborted.is_some();
        self.end_offset =
            Some(if is_read_committed { chunk.last_stable_offset } else { chunk.high_watermark });
        let (Start::At(position), false) = (part.start, chunk.batches.is_empty()) else {
            return false;
        };
        let partition = (Arc::clone(&part.topic), part.partition.partition);
        let fetched =
            Fetched::new(partition, chunk.batches, position, chunk.aborted.unwrap_or_default());
        self.buffer_end = fetched.end();
        self.buffer.push_back((request, fetched));
        self.served = request;
        true
    }

    /// Notes a validation by a leader whose epoch is below that of the position.
    ///
    /// # Errors
    /// If no newer leader appears, as for a position from another cluster or before a restore.
    pub(super) fn on_deposed_leader(&mut self, part: &RequestPart, now: Instant) -> Result<()> {
        let since = *self.deposed_since.get_or_insert(now);
        let Some(position) = self.position().filter(|_| now - since >= DEPOSED_TIME_MAX) else {
            return Ok(());
        };
        let message = format!(
            "Offset {} of partition {} has leader epoch {}, but the partition is in epoch {}. If \
             its log was replaced, reset the offset.",
            position.offset, part.partition, position.leader_epoch, part.leader_epoch
        );
        Err(Error::new(ErrorKind::IllegalState, message))
    }

    /// Applies the response to ListOffsets or OffsetForLeaderEpoch.
    ///
    /// Returns whether the log was truncated below the position.
    ///
    /// # Errors
    /// If the log was truncated below the position, and there is no reset policy.
    pub(super) fn on_offset(&mut self, part: &RequestPart, found: Position) -> Result<bool> {
        let partition = &part.partition;
        self.deposed_since = None;
        let is_beyond_end = self.lost_offset.take().is_some_and(|lost| lost >= found.offset);
        self.stage = match part.start {
            // Retention has not passed the position, and the log start would repeat all records.
            Start::Lookup(_) if is_beyond_end => Stage::Started(Start::Lookup(Lookup::End)),
            // No record is as recent as the timestamp.
            Start::Lookup(_) if found.offset < 0 => Stage::Started(Start::Lookup(Lookup::End)),
            Start::Lookup(lookup) => {
                if self.reset == Some(lookup) && !self.is_paused {
                    info!(
                        "Resetting offset for partition {partition} to position {}",
                        found.offset
                    );
                }
                Stage::Started(Start::At(found))
            }
            // The leader does not know the epoch of the position.
            Start::At(Position { offset, .. }) if found.offset < 0 => {
                warn!(
                    "Truncation detected for partition {partition} at offset {offset}, resetting \
                     offset"
                );
                self.reset_position();
                self.stage
            }
            // The leader lacks the position's epoch, and has older records beyond the position.
            // Either they replace those that were read, or compaction has removed the epoch.
            Start::At(position) if has_diverged(position, found) => {
                warn!(
                    "The log of partition {partition} lacks leader epoch {} of offset {}: unless \
                     it is compacted, earlier records were replaced, and are not consumed again",
                    position.leader_epoch, position.offset
                );
                Stage::Started(Start::At(Position { offset: position.offset, ..found }))
            }
            start @ Start::At(position) if found.offset >= position.offset => Stage::Started(start),
            // The log was truncated: continue where it diverges.
            Start::At(Position { offset, .. }) if self.reset.is_some() => {
                warn!(
                    "Truncation detected for partition {partition} at offset {offset}, resetting \
                     offset to the first offset known to diverge {}",
                    found.offset
                );
                Stage::Started(Start::At(found))
            }
            Start::At(position) => {
                let message = format!(
                    "Truncation detected for partition {partition} at offset {} (the current \
                     offset is {})",
                    found.offset, position.offset
                );
                return Err(Error::new(ErrorKind::IllegalState, message));
            }
        };
        self.failure_count = 0;
        self.leader_epoch = part.leader_epoch;
        let Start::At(position) = part.start else { return Ok(false) };
        Ok(found.offset < position.offset || has_diverged(position, found))
    }

    /// Appends records of the first buffered response until `records` has `count`. Returns whether
    /// that response may have more.
    ///
    /// # Errors
    /// If the next batch is corrupt. It stays in the buffer.
    pub(super) fn take(
        &mut self,
        count: usize,
        decompressor: &mut Decompressor,
        records: &mut Vec<ConsumerRecord>,
    ) -> Result<bool> {
        let Some((_, fetched)) = self.buffer.front_mut().filter(|_| !self.is_paused) else {
            return Ok(false);
        };
        let has_more = fetched.take(count, decompressor, records);
        self.stage = Stage::Started(Start::At(fetched.position()));
        if has_more == Ok(false) {
            self.buffer.pop_front();
        }
        has_more
    }

    /// Discards the buffer, and the request in flight for the records after it.
    pub(super) fn discard_buffer(&mut self) {
        self.buffer.clear();
        self.request = None;
    }
}

/// Whether the log has a record of an older epoch at the position, by the `end` of that epoch.
pub(crate) const fn has_diverged(position: Position, end: Position) -> bool {
    end.leader_epoch < position.leader_epoch && end.offset > position.offset
}
