//! The task that writes the dead letters of a share partition (KIP-1191).
//!
//! Departs from Kafka, which archives the records after five attempts: the write is retried while
//! its error is retriable. Any other error affects all letters if the topic is unusable, and
//! otherwise only the letter that the topic refuses. The core then decides which of those records
//! are delivered again, and which are archived without a letter.

mod batch;
mod isolation;
mod support;
mod topics;

use std::ops::Range;
use std::sync::Arc;

use protocol::compression::Decompressor;
use protocol::ids::Offset;
use protocol::records::StoredBatches;
use protocol::{Backoff, ErrorCode};
use replica::ClientRead;
use replica::share::DeadLetters;
use tracing::{error, warn};

use super::partition::{LedShare, Life};
use batch::LetterBatch;
use isolation::Isolation;
use partitions::{Found, ReadLimits};
pub(super) use support::UnusedTopics;
pub use support::supports_dead_letters;
pub(super) use topics::DeadLetterTopics;
use topics::{Destination, Failure};

const BACKOFF: Backoff = Backoff::from_millis(50, 5_000);
/// The first failure that is logged; a failover causes fewer.
const LOGGED_FAILURE_COUNT: u32 = 6;
/// The size of one read of the original records.
const READ_BYTES: usize = 1 << 20;
/// The records of a larger batch are not copied.
const INFLATED_BYTES_MAX: usize = 64 << 20;

impl LedShare {
    /// Runs until no record waits for the dead-letter topic.
    pub(super) async fn write_dead_letters(self: Arc<Self>) {
        let (mut failure_count, mut isolation) = (0, Isolation::NONE);
        while let Some(pending) = self.pending_dead_letters() {
            let (group, partition) = (self.key.group.as_str(), &self.name);
            let (offsets, refusal) = match self.write_batch(&pending, isolation).await {
                Ok((offsets, None)) => (offsets, None),
                Ok((offsets, refusal)) => {
                    match isolation.narrowed(size_of_all(&offsets) as usize) {
                        Some(narrowed) => {
                            isolation = narrowed;
                            continue;
                        }
                        None => (offsets, refusal),
                    }
                }
                Err(Failure::Retriable(reason)) => {
                    failure_count += 1;
                    if failure_count == LOGGED_FAILURE_COUNT {
                        warn!(group, %partition, reason, "write dead letters: retrying");
                    }
                    self.owner.environment.timers.sleep(BACKOFF.delay(failure_count)).await;
                    continue;
                }
                Err(Failure::Final(reason)) => {
                    (pending.into_iter().map(|it| it.offsets).collect(), Some(reason))
                }
            };
            (failure_count, isolation) = (0, isolation.widened());
            match refusal {
                None => self.on_letters_written(offsets),
                Some(reason) => self.on_letters_refused(offsets, &reason),
            }
        }
    }

    /// None if the task has to end.
    fn pending_dead_letters(&self) -> Option<Vec<DeadLetters>> {
        self.check_leadership();
        let state = &mut *self.lock();
        let pending = match &state.life {
            Life::Active { core, .. } => core.dead_letters(&state.settings).collect(),
            Life::Loading | Life::Ended(_) => Vec::new(),
        };
        state.is_writing_dead_letters = !pending.is_empty();
        state.is_writing_dead_letters.then_some(pending)
    }

    fn on_letters_written(self: &Arc<Self>, offsets: Vec<Range<Offset>>) {
        let count = size_of_all(&offsets);
        self.owner.counters.count_dead_letters(&self.key.group, |counts| counts.written += count);
        let state = &mut *self.lock();
        state.letter_refusal = None;
        self.change(state, |core, _| {
            offsets.into_iter().for_each(|it| core.on_dead_letters_written(it));
        });
    }

    fn on_letters_refused(self: &Arc<Self>, offsets: Vec<Range<Offset>>, reason: &str) {
        let now_ms = self.owner.environment.clock.monotonic_ms();
        let mut state = self.lock();
        state.letter_refusal = Some(reason.to_owned());
        let archived = self.change(&mut state, |core, settings| {
            let refuse = |range| core.on_dead_letters_refused(settings, now_ms, range);
            Vec::from_iter(offsets.into_iter().flat_map(refuse))
        });
        // Without a backoff, the other records are available again, and no write announces that.
        state.notify_fetches();
        drop(state);
        let Some(archived) = archived.filter(|archived| !archived.is_empty()) else {
            return;
        };
        let count = size_of_all(&archived);
        self.owner.counters.count_dead_letters(&self.key.group, |counts| counts.dropped += count);
        let offsets = archived.iter().map(|it| format!("{}-{}", it.start, it.end.0 - 1));
        let offsets = Vec::from_iter(offsets).join(",");
        let (group, partition) = (self.key.group.as_str(), &self.name);
        error!(group, %partition, offsets, reason, "archived records without dead letters");
        self.report_dropped_letters(reason);
    }

    /// Writes as many of the letters as fit into a batch, and returns their offsets. The text is
    /// the reason why the topic has refused their content, if it has.
    async fn write_batch(
        &self,
        pending: &[DeadLetters],
        isolation: Isolation,
    ) -> Result<(Vec<Range<Offset>>, Option<String>), Failure> {
        let topics = &self.owner.dead_letter_topics;
        let destination = topics.destination(&self.key.group, &self.name).await?;
        let (bytes, offsets) = self.build_batch(pending, &destination, isolation).await?.finish();
        let result = topics.produce(&destination, &bytes).await;
        self.owner.counters.count_dead_letters(&self.key.group, |counts| {
            counts.requests += 1;
            counts.failed_requests += u64::from(!matches!(result, Ok(None)));
        });
        result.map(|refusal| (offsets, refusal))
    }

    async fn build_batch(
        &self,
        pending: &[DeadLetters],
        to: &Destination,
        isolation: Isolation,
    ) -> Result<LetterBatch<'_>, Failure> {
        let now_ms = self.owner.environment.clock.wall_ms();
        let mut batch = LetterBatch::new(&self.key, &self.name, now_ms, to.batch_bytes_max);
        let letters = pending.iter().flat_map(|letters| {
            (letters.offsets.start.0..letters.offsets.end.0).map(move |it| (letters, Offset(it)))
        });
        let (letters, first) = (letters.take(isolation.count_max), pending[0].offsets.start);
        let originals = if to.copies_records && isolation.may_copy {
            self.read_originals(first).await?
        } else {
            None
        };
        let Some(originals) = originals else {
            // Only the first letter lacks its record if records are copied.
            let count = if to.copies_records { 1 } else { usize::MAX };
            letters.take(count).all(|(letters, offset)| batch.add(letters, offset, None));
            return Ok(batch);
        };
        let mut letters = letters.peekable();
        let mut decompressor = Decompressor::default();
        for stored in StoredBatches::new(&originals, first.0).map_while(Result::ok) {
            let end = Offset(stored.header().next_offset());
            if letters.peek().is_none_or(|(_, offset)| *offset >= end) {
                continue;
            }
            let records = stored
                .check_crc()
                .and_then(|()| stored.records(&mut decompressor, INFLATED_BYTES_MAX));
            let mut records = records.into_iter().flatten().map_while(Result::ok).peekable();
            while let Some((letters, offset)) = letters.next_if(|(_, offset)| *offset < end) {
                while records.next_if(|record| record.offset < offset.0).is_some() {}
                let original = records.peek().filter(|record| record.offset == offset.0);
                if !batch.add(letters, offset, original) {
                    return Ok(batch);
                }
            }
        }
        Ok(batch)
    }

    /// The batches from `offset` on; none if the record is deleted or its batch is corrupt.
    async fn read_originals(&self, offset: Offset) -> Result<Option<Vec<u8>>, Failure> {
        let retriable =
            |error: ErrorCode| Failure::Retriable(format!("read the records: {error:?}"));
        let request = ClientRead {
            current_leader_epoch: Some(self.leader_epoch),
            fetch_offset: offset,
            last_fetched_epoch: None,
            isolation: replica::Isolation::ReadUncommitted,
            from_follower: false,
            is_repair: false,
        };
        let limits = ReadLimits { size_max: READ_BYTES, at_least_one_batch: true };
        let slice = match self.led_partition().map_err(retriable)?.read(&request, limits).await {
            Ok(read) => match read.found {
                Found::Records { slice, .. } => slice,
                Found::Pending(_) => return Err(retriable(ErrorCode::OFFSET_NOT_AVAILABLE)),
                // A new leader's high watermark may not have reached the record yet.
                _ if offset >= read.bounds.end(request.isolation) => {
                    return Err(retriable(ErrorCode::OFFSET_NOT_AVAILABLE));
                }
                _ => return Ok(None),
            },
            Err(ErrorCode::OFFSET_OUT_OF_RANGE) => return Ok(None),
            Err(error) => return Err(retriable(error)),
        };
        let bytes = slice.copy(slice.size).await;
        let bytes = bytes.map_err(|_| retriable(ErrorCode::KAFKA_STORAGE_ERROR))?;
        let first = StoredBatches::new(&bytes, offset.0).next().and_then(Result::ok);
        Ok(first.is_some_and(|batch| batch.header().next_offset() > offset.0).then_some(bytes))
    }
}

fn size_of_all(offsets: &[Range<Offset>]) -> u64 {
    offsets.iter().map(|it| it.end.0.abs_diff(it.start.0)).sum()
}
