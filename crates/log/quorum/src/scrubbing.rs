//! Finds damage in the committed log and in the latest snapshot, which other nodes copy.
//!
//! A node never reads these files again while it runs, and the leader sends them unchecked. So a
//! flipped bit would show only on a node that joins, which could not get past it. The files are
//! verified periodically, and as soon as a replica asks for the same data twice.
//!
//! The repair needs no other node: the state in memory was built from intact records, so a new
//! snapshot replaces everything before it. `snapshotter` does that.

use std::fmt;
use std::time::Duration;

use protocol::ids::Offset;
use tokio::select;
use tokio::time::{Instant, sleep_until};

use crate::local_replica::LocalReplica;
use crate::log;
use crate::quorum::Quorum;
use crate::snapshot_files::{self, SnapshotFileError};
use crate::snapshot_reader;

/// A node that restarts more often than the scrub interval must still verify its files.
const FIRST_PASS_DELAY_MAX: Duration = Duration::from_secs(600);
/// The least time between two passes that replicas cause.
const REQUESTED_PASS_INTERVAL: Duration = Duration::from_secs(5);

/// A damaged file that a new snapshot is going to replace.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Damage {
    /// The offset of the corrupt batch, or the end of the corrupt snapshot.
    pub(crate) offset: Offset,
    reason: String,
}

impl fmt::Display for Damage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}; a new snapshot will replace the corrupt file", self.reason)
    }
}

/// Decides when the files are verified.
#[derive(Debug)]
pub(crate) struct ScrubSchedule {
    interval: Option<Duration>,
    periodic_at: Option<Instant>,
    accepts_request_at: Instant,
}

impl ScrubSchedule {
    pub(crate) fn new(interval: Option<Duration>) -> Self {
        let now = Instant::now();
        let periodic_at = interval.map(|interval| now + interval.min(FIRST_PASS_DELAY_MAX));
        Self { interval, periodic_at, accepts_request_at: now }
    }

    /// Waits until the next pass is due. Cancel safe.
    pub(crate) async fn next_pass(&mut self, replica: &LocalReplica) {
        let requested = async {
            sleep_until(self.accepts_request_at).await;
            replica.scrub_requested.notified().await;
        };
        let periodic_at = self.periodic_at.unwrap_or(self.accepts_request_at);
        select! {
            biased;
            () = requested => {}
            () = sleep_until(periodic_at), if self.periodic_at.is_some() => {}
        }
        let now = Instant::now();
        self.periodic_at = self.interval.and_then(|interval| now.checked_add(interval));
        self.accepts_request_at = now + REQUESTED_PASS_INTERVAL;
    }
}

impl LocalReplica {
    /// Notes that a replica that is catching up was sent the data at `offset`. A replica that asks
    /// for the same offset again may have found the data corrupt.
    pub(crate) fn note_catch_up(&self, replica_id: Option<i32>, offset: Offset) {
        let fetch = Some((replica_id, offset));
        if std::mem::replace(&mut self.lock().last_catch_up, fetch) == fetch {
            self.scrub_requested.notify_one();
        }
    }
}

impl Quorum {
    /// Verifies the latest snapshot and the committed log. A failing disk is not damage: the next
    /// write reports it.
    pub(crate) async fn find_damage(&self) -> Option<Damage> {
        let (log, disk) = (&self.replica.log, self.replica.disk.as_ref());
        if let Some(id) = self.latest_snapshot() {
            let path = snapshot_files::path(&log.directory(), id);
            let verified = snapshot_reader::verify(disk, &path, id).await;
            if let Err(error @ SnapshotFileError::Malformed { .. }) = verified {
                return Some(Damage { offset: id.offset, reason: error.to_string() });
            }
        }
        let (mut offset, committed) = (log.log_start_offset(), self.high_watermark()?);
        while offset < committed {
            let read = log::read(log, offset, committed).await;
            if offset < log.log_start_offset() {
                // A snapshot has replaced this part of the log meanwhile.
                return None;
            }
            let batches = match read {
                Ok(batches) => batches,
                Err(error) => {
                    return error.is_damage().then(|| Damage { offset, reason: error.to_string() });
                }
            };
            // The checksum covers neither the length nor the offset of a batch.
            let start = offset;
            for batch in &batches {
                if batch.base_offset == offset {
                    offset = batch.end_offset;
                }
            }
            if offset == start {
                let reason =
                    format!("read {}: no batch has offset {offset}", log.directory().display());
                return Some(Damage { offset, reason });
            }
        }
        None
    }
}
