//! The replica on this node: its log and snapshots, and the state machine that
//! says what may be written to them.
//!
//! Shared by the task of the quorum, which alone changes roles and writes to the log, and by those
//! who read.
//!
//! Invariant: no lock of this file is held across disk calls but those of the upkeep and of the
//! checkpoints, for which no reader waits. A reader whose file was removed meanwhile looks again.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use net::transport::Address;
use protocol::ids::Offset;
use protocol::sync::lock;
use protocol::time::Now;
use raft::{Context, OffsetAndEpoch, Raft, ReplicaKey, SnapshotSchedule};
use storage::disk::{Disk, DiskError};
use storage::log::{Log, LogError};
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

use crate::checkpoints::Checkpoints;
use crate::identity::LogIdentity;
use crate::log_view::StoredLogView;
use crate::snapshots::Snapshots;

#[derive(Debug)]
pub(crate) struct LocalReplica {
    pub(crate) identity: &'static LogIdentity,
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) log: Log,
    state: Mutex<State>,
    /// The directory with the records of the latest truncation.
    pub(crate) truncated: watch::Sender<PathBuf>,
    /// Asks for the files to be verified.
    pub(crate) scrub_requested: Notify,
    /// Held while snapshots are written or removed: files renamed to `.deleted`, with the time at
    /// which they are removed.
    pub(crate) upkeep: tokio::sync::Mutex<Vec<(i64, PathBuf)>>,
    /// Held while checkpoints are written: an earlier state must not take the place of a later one.
    saving: tokio::sync::Mutex<()>,
}

#[derive(Debug)]
pub(crate) struct State {
    pub(crate) raft: Raft,
    pub(crate) schedule: SnapshotSchedule,
    pub(crate) snapshots: Snapshots,
    /// The address of the leader that this node follows.
    pub(crate) leader_address: Option<Address>,
    /// Whether the disk has no space for what the state machine has decided.
    pub(crate) is_held_up: bool,
    /// Whether fetches leave out the node id, so that the leader counts them for no replica.
    pub(crate) is_anonymous: bool,
    /// The number of flushes, and their total duration.
    pub(crate) flushes: (u64, Duration),
    /// The replica id and the offset of the latest fetch that did not have to wait for data.
    pub(crate) last_catch_up: Option<(Option<i32>, Offset)>,
    /// As they were last written down.
    saved: Checkpoints,
}

impl State {
    pub(crate) const fn new(
        raft: Raft,
        schedule: SnapshotSchedule,
        snapshots: Snapshots,
        saved: Checkpoints,
    ) -> Self {
        Self {
            raft,
            schedule,
            snapshots,
            leader_address: None,
            is_held_up: false,
            is_anonymous: false,
            flushes: (0, Duration::ZERO),
            last_catch_up: None,
            saved,
        }
    }
}

impl LocalReplica {
    pub(crate) fn new(
        identity: &'static LogIdentity,
        disk: Arc<dyn Disk>,
        log: Log,
        state: State,
    ) -> Self {
        Self {
            identity,
            disk,
            log,
            state: Mutex::new(state),
            truncated: watch::Sender::default(),
            scrub_requested: Notify::new(),
            upkeep: tokio::sync::Mutex::default(),
            saving: tokio::sync::Mutex::default(),
        }
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    /// Calls the state machine. Only the task of the quorum may make calls that have effects.
    pub(crate) fn call<T>(&self, now: Now, call: impl FnOnce(&mut Raft, &Context<'_>) -> T) -> T {
        let State { raft, snapshots, .. } = &mut *self.lock();
        call(raft, &Context { now, log: &StoredLogView { log: &self.log, snapshots } })
    }

    /// The replica that this node names in Fetch and FetchSnapshot.
    pub(crate) fn fetching_key(&self) -> ReplicaKey {
        let state = self.lock();
        if state.is_anonymous || state.raft.fetches_anonymously() {
            return ReplicaKey { id: -1, directory_id: None };
        }
        state.raft.local().key
    }

    /// The latest snapshot, other than that of formatting.
    pub(crate) fn latest_snapshot(&self) -> Option<OffsetAndEpoch> {
        self.lock().snapshots.latest()
    }

    /// The offset below which records were committed, in this life or an earlier one.
    pub(crate) fn committed_offset(&self) -> Offset {
        let state = self.lock();
        state.raft.high_watermark().unwrap_or(Offset::ZERO).max(state.saved.high_watermark)
    }

    /// Makes the whole log durable.
    pub(crate) async fn flush(&self, now: Now) -> Result<(), LogError> {
        let started_at = Instant::now();
        self.log.flush(self.log.log_end_offset(), now.wall_ms).await?;
        let (count, duration) = &mut self.lock().flushes;
        *count += 1;
        *duration += started_at.elapsed();
        Ok(())
    }

    /// Writes down up to where the log is durable, and committed.
    pub(crate) async fn save_checkpoints(&self) -> Result<(), DiskError> {
        let _alone = self.saving.lock().await;
        let high_watermark = self.committed_offset();
        let checkpoints = Checkpoints { recovery_point: self.log.recovery_point(), high_watermark };
        let saved = self.lock().saved;
        checkpoints.save(self.disk.as_ref(), self.identity, &self.log.directory(), saved).await?;
        self.lock().saved = checkpoints;
        Ok(())
    }
}
