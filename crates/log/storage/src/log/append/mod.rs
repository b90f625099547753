//! Appends batches from producers, coordinators and the partition's leader. A leader's append is
//! atomic: either all its batches are appended, or none.
//!
//! A leader runs the checks that do not depend on the log's state before it takes the writer lock.
//! Unless a batch has to be rebuilt, for example to recompress it, the append writes the caller's
//! buffer, after patching the offsets, the leader epoch and possibly the timestamps in place.

mod batches;
mod error;

use protocol::compression::{Compressor, Decompressor};
use protocol::ids::{LeaderEpoch, Offset};
use protocol::records::{BatchMut, StoredBatches};

use super::writer::Writer;
use super::{Log, files, replay};
use crate::config::LogConfig;
use crate::disk::DiskErrorKind;
use crate::producer_state::{AppendCheck, TransactionGuard};
use crate::segment::{BatchAt, Segment};
use crate::workers;
use batches::{Prepared, check_batches, check_fetched, prepare_produce, takes_long};

pub use crate::producer_state::AppendOrigin;
pub use error::AppendError;

/// The arguments of an append on the partition's leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaderAppend {
    /// The current leader epoch, which is written into each batch header.
    pub leader_epoch: LeaderEpoch,
    /// The source of the batches. A client sends one batch, whose records are validated one by one.
    /// This node may append several batches of its own, whose individual records are not validated.
    pub origin: AppendOrigin,
    /// The version of the Produce request, which determines whether zstd and legacy message sets
    /// are allowed.
    pub produce_version: i16,
    /// The current wall-clock time in milliseconds.
    pub now_ms: i64,
    /// The guard of the transaction to which the batches belong. If a guard is given, the append is
    /// rejected when that transaction has already ended. See [`Log::guard_transaction`].
    pub guard: Option<TransactionGuard>,
}

/// The compression and decompression contexts, which are reused across appends.
pub struct Codecs {
    compressor: Compressor,
    decompressor: Decompressor,
}

/// The result of an append.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Appended {
    /// The offset of the first appended record. For a duplicate, this is the first offset of the
    /// original append.
    pub first_offset: Offset,
    /// The offset of the last appended record. For a duplicate, this is the last offset of the
    /// original append.
    pub last_offset: Offset,
    /// The timestamp that all records of a client's batch were given, in milliseconds, if
    /// `message.timestamp.type` is `LogAppendTime`. For a duplicate, this is always the maximum
    /// timestamp of the original batch, as in Kafka.
    pub log_append_time_ms: Option<i64>,
    /// The log start offset at the time of the append.
    pub log_start_offset: Offset,
    /// True if nothing was written, because the batch is a producer's retry of a batch that is
    /// already in the log.
    pub is_duplicate: bool,
}

impl Appended {
    /// Returns the number of offsets that the append covers. For a duplicate, this counts the
    /// offsets of the original append.
    pub const fn offset_count(&self) -> u64 {
        (self.last_offset.0 - self.first_offset.0 + 1) as u64
    }
}

impl Default for Codecs {
    fn default() -> Self {
        Self { compressor: Compressor::new(), decompressor: Decompressor::new() }
    }
}

impl Codecs {
    /// Returns mutable references to both the compressor and the decompressor.
    pub const fn both(&mut self) -> (&mut Compressor, &mut Decompressor) {
        (&mut self.compressor, &mut self.decompressor)
    }

    /// Frees the decompression buffer if a large batch has grown it, so that idle codecs hold
    /// little memory.
    pub fn drop_large_buffers(&mut self) {
        self.decompressor.drop_large_buffer();
    }
}

impl Log {
    /// Appends `batches` as the partition's leader, writing the assigned offsets and the leader
    /// epoch into the batch headers. If the batch is a producer's retry, nothing is written, and
    /// the result has the offsets of the original append.
    ///
    /// # Errors
    /// Fails if the batches are rejected or cannot be written. Nothing is appended then, but
    /// `batches` may have been modified.
    pub async fn append_as_leader(
        &self,
        batches: &mut [u8],
        append: &LeaderAppend,
        codecs: &mut Codecs,
    ) -> Result<Appended, AppendError> {
        let config = self.config();
        if append.origin != AppendOrigin::Client {
            check_batches(batches, &config)?;
            return self.append_assigned(batches, append, &config).await;
        }
        let takes_long = takes_long(batches, &config);
        let mut prepare = || prepare_produce(batches, append, &config, codecs);
        let prepared = match takes_long {
            true => workers::compute(prepare),
            false => prepare(),
        };
        match prepared? {
            Some(mut rebuilt) => self.append_assigned(&mut rebuilt, append, &config).await,
            None => self.append_assigned(batches, append, &config).await,
        }
    }

    /// Appends batches that were fetched from the leader, without modifying them. The batches may
    /// be spread over several segments, and their offsets may have gaps. The append stops before
    /// the first batch whose epoch is above `leader_epoch`, the follower's current epoch. The
    /// leader read such batches after that epoch had ended, so the follower fetches them again in
    /// the new epoch.
    ///
    /// # Errors
    /// Fails if a batch is corrupt, if a batch overlaps the log or the preceding batch, or if the
    /// first batch has an epoch above `leader_epoch`. Nothing is appended in those cases. After an
    /// I/O error, a prefix of the batches may have been appended.
    pub async fn append_as_follower(
        &self,
        batches: &[u8],
        leader_epoch: LeaderEpoch,
        now_ms: i64,
    ) -> Result<Appended, AppendError> {
        let mut writer = self.lock_writer().await?;
        let (log_end_offset, segment_bytes) = {
            let state = self.lock();
            (state.log_end.offset, state.config.segment_bytes as usize)
        };
        let mut appended = Appended {
            first_offset: log_end_offset,
            last_offset: Offset(log_end_offset.0 - 1),
            log_append_time_ms: None,
            log_start_offset: self.log_start_offset(),
            is_duplicate: false,
        };
        let mut rest = check_fetched(batches, log_end_offset, leader_epoch)?;
        if let Some(first) = StoredBatches::new(rest, log_end_offset.0).next() {
            appended.first_offset = Offset(first?.header().base_offset);
        }
        while !rest.is_empty() {
            let mut prepared = Prepared::new(&[], now_ms);
            let mut size_bytes = 0;
            for batch in StoredBatches::new(rest, self.log_end_offset().0) {
                let batch = batch?;
                let next_bytes = size_bytes + batch.bytes().len();
                // Check the offsets as well as the size: batches of a compacted log can be too far
                // apart for the 31-bit relative offsets of one segment.
                let fits = next_bytes <= segment_bytes && prepared.is_near(&batch);
                if size_bytes > 0 && !fits {
                    break;
                }
                size_bytes = next_bytes;
                prepared.add(&batch);
            }
            (prepared.batches, rest) = rest.split_at(size_bytes);
            prepared.next.bytes = size_bytes as u64;
            let previous = self.lock().active().clone();
            let last = self.append_prepared(&mut writer, prepared).await?;
            appended.last_offset = last.last_offset;
            let has_rolled = self.lock().active().base_offset() != previous.base_offset();
            if has_rolled {
                Box::pin(self.backdate_copied(&previous)).await;
            }
        }
        // Only a leader hides records until the flush that `flush.messages` requires, so a follower
        // exposes all appended records immediately.
        let mut state = self.lock();
        state.exposed_to = state.log_end.offset;
        Ok(appended)
    }

    /// Assigns offsets and the leader epoch to validated `batches`, checks them against the
    /// producer state, and appends them.
    async fn append_assigned(
        &self,
        batches: &mut [u8],
        append: &LeaderAppend,
        config: &LogConfig,
    ) -> Result<Appended, AppendError> {
        let (size_bytes, segment_bytes) = (batches.len(), config.segment_bytes as usize);
        if size_bytes > segment_bytes {
            return Err(AppendError::RecordListTooLarge { size_bytes, segment_bytes });
        }
        let mut writer = self.lock_writer().await?;
        let mut offset = self.log_end_offset();
        let mut position = 0;
        while position < batches.len() {
            let mut batch = BatchMut::parse(&mut batches[position..])?;
            batch.set_base_offset(offset.0);
            batch.set_partition_leader_epoch(append.leader_epoch.0);
            let next_offset = Offset(batch.header().next_offset());
            if next_offset <= offset {
                // The offsets would overflow `i64`, so reject the append.
                return Err(AppendError::UnexpectedOffset {
                    base_offset: offset,
                    log_end_offset: offset,
                });
            }
            offset = next_offset;
            position += batch.header().size();
        }
        let mut prepared = Prepared::new(batches, append.now_ms);
        for batch in StoredBatches::new(batches, prepared.first_offset.0) {
            prepared.add(&batch?);
        }
        if config.log_append_time && append.origin == AppendOrigin::Client {
            prepared.log_append_time_ms = Some(append.now_ms);
        }
        if !prepared.producers.is_empty() {
            let state = self.lock();
            let check = state.producers.check(&prepared.producers, append.origin)?;
            if let AppendCheck::Duplicate(written) = check {
                return Ok(Appended {
                    first_offset: written.base_offset(),
                    last_offset: written.last_offset,
                    log_append_time_ms: Some(written.timestamp_ms),
                    log_start_offset: state.log_start_offset,
                    is_duplicate: true,
                });
            }
            if let Some(guard) = append.guard {
                state.guards.check(guard, &prepared.producers, append.origin)?;
            }
        }
        self.append_prepared(&mut writer, prepared).await
    }

    async fn append_prepared(
        &self,
        writer: &mut Writer,
        prepared: Prepared<'_>,
    ) -> Result<Appended, AppendError> {
        self.check_settled()?;
        let batches = prepared.batches;
        self.assign_epochs(batches)?;
        self.roll_when_due(writer, prepared.first_offset, &prepared.next).await?;
        self.mark_epochs(writer, prepared.next.last_offset.next()).await?;
        let active = self.lock().active().clone();
        writer.tail_uncertain = true;
        if let Err(error) = active.write(batches).await {
            // On a full disk, truncate the partial write immediately. If that fails too, the next
            // holder of the writer lock retries the truncation.
            if error.kind() == DiskErrorKind::NoSpace && self.cut_tail(&active).await.is_ok() {
                writer.tail_uncertain = false;
            }
            return Err(self.disk_failed(error).into());
        }
        let appended = self.publish(&prepared, &active);
        writer.tail_uncertain = false;
        // The append has already succeeded, so report a failed index write to the log directory,
        // but not to the caller.
        if let Err(error) = active.write_indexes_when_full().await {
            self.disk_failed(error);
        }
        Ok(appended)
    }

    /// Adds the leader epochs that start in `batches` to the leader epoch cache.
    fn assign_epochs(&self, batches: &[u8]) -> Result<(), AppendError> {
        for batch in StoredBatches::new(batches, 0) {
            let batch = batch?;
            let epoch = LeaderEpoch(batch.header().partition_leader_epoch);
            let latest = self.lock().epochs.latest();
            if latest.is_none_or(|(latest, _)| latest != epoch) {
                self.assign_epoch(epoch, Offset(batch.header().base_offset));
            }
        }
        Ok(())
    }

    /// Makes the written batches visible to readers, by updating the active segment, the log end
    /// offset and the producer state under the state lock.
    fn publish(&self, prepared: &Prepared<'_>, active: &Segment) -> Appended {
        let mut guard = self.lock();
        let state = &mut *guard;
        let settings = files::index_settings(&state.config);
        let mut by_producer = prepared.producers.iter().peekable();
        let batches = StoredBatches::new(prepared.batches, prepared.first_offset.0);
        for batch in batches.map_while(Result::ok) {
            let position = state.log_end.position;
            let batch = BatchAt { position, header: *batch.header() };
            active.note(&batch, settings);
            state.push_batch(&batch);
            let of_this = by_producer.next_if(|next| next.base_offset == batch.base_offset());
            if let Some(producer_batch) = of_this {
                state.guards.on_appended(producer_batch);
                if let Some(completed) = state.producers.update(producer_batch) {
                    replay::note_completed(active, completed);
                }
            }
        }
        active.appended_at(prepared.next.now_ms);
        state.producers.advance_to(state.log_end.offset);
        if !state.is_flush_due_by_count() {
            state.exposed_to = state.log_end.offset;
        }
        assert_eq!(state.log_end.offset, prepared.next.last_offset.next(), "all batches are in");
        Appended {
            first_offset: prepared.first_offset,
            last_offset: prepared.next.last_offset,
            log_append_time_ms: prepared.log_append_time_ms,
            log_start_offset: state.log_start_offset,
            is_duplicate: false,
        }
    }
}
