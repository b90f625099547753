//! The fsyncs that acknowledgments and consumers wait for. A partition syncs its records in these
//! cases:
//! - An append brings the number of unsynced records to `flush.messages`. The append is then
//!   acknowledged and becomes visible only after the fsync, as in Kafka.
//! - The leader is the only member of the ISR or the only target of a reassignment, and no flush
//!   key is set. The high watermark then waits for the fsync, but the response to `acks=1` does
//!   not.
//! - A follower may not report its log end to the leader before an fsync.
//!
//! Flushes that no request waits for are in `upkeep`.
//!
//! Invariants:
//! - A partition has at most one task that syncs its records. Appends continue during an fsync, and
//!   the next fsync covers all of them (group commit).
//! - After each request, the task syncs and then notifies the state machine, even if a background
//!   flush has already done the work.
//! - A sync is delayed only after a bulk of records, and never while a producer waits.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use storage::log::LogError;
use tokio::sync::Notify;

use super::LocalPartition;
use super::append::Ack;

/// The backoff after which a failed sync is repeated.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);
/// The size from which the records of one sync count as a bulk, if no producer waited for them.
const BULK_BYTES_MIN: usize = 256 << 10;
/// The delay of the sync that follows a bulk. An fsync costs as much CPU time as receiving some
/// hundred kilobytes, so a fast disk would otherwise make a stream with `acks=1` much more
/// expensive. The consumers of such a stream get its records later by at most this time.
const BULK_DELAY: Duration = Duration::from_millis(25);

/// The reasons for a partition to sync its records, and the pending requests to do so.
#[derive(Debug, Default)]
pub(super) struct SyncState {
    /// True if no flush key is set, so that the only copy of a committed record must be on disk.
    pub(super) protects_sole_copy: AtomicBool,
    /// The number of requests that are not served yet. While the number is above zero, the
    /// partition's task is queued or running.
    request_count: AtomicUsize,
    /// The bytes that were appended since the last sync began, and that no producer waits for.
    unawaited_bytes: AtomicUsize,
    /// Notified when a producer starts to wait, which ends or prevents the delay after a bulk.
    awaited: Notify,
}

impl SyncState {
    /// Records whether the producer of an append waits for its acknowledgment.
    pub(super) fn note_append(&self, ack: &Ack, size_bytes: usize) {
        match ack {
            Ack::Ready => _ = self.unawaited_bytes.fetch_add(size_bytes, Ordering::Relaxed),
            Ack::Waiting(_) => self.awaited.notify_one(),
        }
    }
}

impl LocalPartition {
    /// Applies new flush settings, which also hold for the records that are already in the log.
    pub(crate) fn configure_syncs(&self, syncs_sole_copy: bool) {
        self.syncs.protects_sole_copy.store(syncs_sole_copy, Ordering::Relaxed);
        if self.log().is_flush_due_by_count() {
            self.request_sync();
        }
    }

    /// Syncs the records until no request is left, or until a sync fails. Passes the error of a
    /// failed sync to `report`.
    pub(crate) async fn serve_sync_requests(&self, report: impl FnOnce(&LogError)) {
        let requests = &self.syncs.request_count;
        let error = loop {
            let activity = self.disk_activity();
            let turn = activity.sync_turns.take(&self.shared).await;
            let served_count = requests.load(Ordering::Acquire);
            let is_bulk = self.syncs.unawaited_bytes.swap(0, Ordering::Relaxed) >= BULK_BYTES_MIN;
            let operation = activity.begin_operation();
            let synced = self.log().sync_records().await;
            drop(operation);
            turn.end();
            if let Err(error) = synced {
                break error;
            }
            self.on_synced();
            if is_bulk {
                tokio::select! {
                    biased;
                    () = self.syncs.awaited.notified() => {}
                    () = self.shared.parts.environment.timers.sleep(BULK_DELAY) => {}
                }
            }
            if requests.fetch_sub(served_count, Ordering::AcqRel) == served_count {
                return;
            }
        };
        // If the log directory has failed, `on_log_error` takes the partition offline, which fails
        // the waiting requests.
        self.on_log_error(&error);
        report(&error);
        if self.lock().core.offline_error().is_none() {
            self.shared.parts.environment.timers.sleep(RETRY_BACKOFF).await;
        }
        // Leave the retry to a new task, so that a shutdown need not wait until a sync succeeds.
        requests.store(0, Ordering::Release);
        if self.lock().core.offline_error().is_none() {
            self.request_sync();
        }
    }

    /// Requests that a background task sync all records that have been appended so far.
    pub(super) fn request_sync(&self) {
        if self.syncs.request_count.fetch_add(1, Ordering::AcqRel) == 0 {
            self.shared.awaited_flushes.add(self.id());
        }
    }

    /// Notifies the state machine after a sync, so that the records that waited for the sync become
    /// visible and are acknowledged. Also resumes a follower's fetching.
    fn on_synced(&self) {
        self.with_core(|state, context| {
            // Read the offset under the state lock, so that it cannot predate a truncation and a
            // new leadership.
            let effects = state.core.on_synced(self.log().synced_end_offset());
            state.answer(effects);
            state.on_moved(context);
        });
        self.resume_deferred_fetch();
    }
}
