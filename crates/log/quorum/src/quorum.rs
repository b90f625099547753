//! Provides the handle through which the rest of the node uses the quorum. The handle reports the
//! leader and the high watermark, sends requests to the quorum's task, writes snapshots, and
//! deletes the files that snapshots have made obsolete.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use net::transport::Address;
use protocol::ids::{LeaderEpoch, Offset};
use protocol::time::Now;
use raft::{
    ControlRecord, Endpoint, KraftVersion, MissingVote, OffsetAndEpoch, Raft, RetainedSnapshot,
    Role, SnapshotRetention, SnapshotStart, Voter, VoterSet, first_to_keep,
};
use storage::disk;
use storage::log::{LogError, UNCONFIRMED_RETENTION_MS};
use tokio::sync::{mpsc, oneshot, watch};

use crate::copying::{FetchFailure, Fetcher, ObserverOptions};
use crate::error::QuorumError;
use crate::local_replica::LocalReplica;
use crate::log::{self, QuorumLogConfig};
use crate::snapshot_files::{self, SnapshotFileError};
use crate::status::{QuorumLeader, QuorumStatus};
use crate::task::{Append, QuorumTask, Request, TaskChannels};
use crate::voter_requests::VoterRequests;

/// The capacity of the request queue of the quorum's task. Senders wait while the queue is full.
const REQUESTS_WAITING_MAX: usize = 16;

/// A handle to this node's replica of a quorum's log.
#[derive(Debug)]
pub struct Quorum {
    pub(crate) replica: Arc<LocalReplica>,
    /// The settings for connections to other nodes, or `None` if this node was opened as the only
    /// voter.
    pub(crate) others: Option<Arc<ObserverOptions>>,
    pub(crate) config: QuorumLogConfig,
    requests: mpsc::Sender<Request>,
    status: watch::Receiver<QuorumStatus>,
    /// The log end offset, which is published after each append that this node makes as the leader.
    pub(crate) log_end: watch::Receiver<Offset>,
    fetch_failure: watch::Receiver<Option<FetchFailure>>,
}

impl Quorum {
    pub(crate) fn new(
        replica: LocalReplica,
        config: &QuorumLogConfig,
        others: Option<Arc<ObserverOptions>>,
    ) -> (Self, QuorumTask) {
        let replica = Arc::new(replica);
        let (requests, received) = mpsc::channel(REQUESTS_WAITING_MAX);
        let (sender, status) = watch::channel(QuorumStatus::default());
        let (log_end_sender, log_end) = watch::channel(replica.log.log_end_offset());
        let (told, fetch_failure) = watch::channel(None);
        let voters = others.as_ref().filter(|_| !replica.lock().raft.is_observer()).map(|others| {
            VoterRequests::new(
                Arc::clone(others),
                replica.identity.topic,
                replica.lock().raft.local(),
            )
        });
        let fetcher =
            others.clone().map(|options| Fetcher::new(options, Arc::clone(&replica), told));
        let channels = TaskChannels { requests: received, status: sender, log_end: log_end_sender };
        let task = QuorumTask::new(Arc::clone(&replica), channels, fetcher, voters);
        let quorum = Self {
            replica,
            others,
            config: config.clone(),
            requests,
            status,
            log_end,
            fetch_failure,
        };
        (quorum, task)
    }

    /// Appends serialized records as one batch in `epoch`, and returns the batch's end offset. The
    /// first record must land at `expected_offset`. Use [`Self::committed`] to wait for the commit.
    ///
    /// # Errors
    /// Fails without appending if this node is not the leader in `epoch`, the log does not end at
    /// `expected_offset`, the records do not fit into one batch, or the disk is full. Any other
    /// disk failure shuts the quorum down.
    pub async fn append(
        &self,
        epoch: LeaderEpoch,
        expected_offset: Offset,
        records: &[impl AsRef<[u8]>],
        now: Now,
    ) -> Result<Offset, QuorumError> {
        let batch = raft::build_data_batch(Offset::ZERO, epoch, now.wall_ms, records)?;
        self.append_batch(epoch, expected_offset, batch, false).await
    }

    /// Raises `kraft.version` to 1 by appending a control batch in `epoch`. From then on, the voter
    /// set is stored in the log (KIP-853). Returns the batch's end offset.
    ///
    /// # Errors
    /// Fails if the directory id of a voter is unknown, or for the same reasons as
    /// [`Self::append`].
    pub async fn raise_kraft_version(
        &self,
        epoch: LeaderEpoch,
        expected_offset: Offset,
        now: Now,
    ) -> Result<Offset, QuorumError> {
        let records = self.raft(Raft::raised_kraft_version);
        let records = records.map_err(|voter_id| QuorumError::UnknownDirectory { voter_id })?;
        let batch = raft::build_control_batch(Offset::ZERO, epoch, now.wall_ms, &records)?;
        self.append_batch(epoch, expected_offset, batch, true).await
    }

    /// Raises `kraft.version` to 1 without requiring the voters to have directory ids. The current
    /// voters are written to the log, each with the addresses that `endpoints` returns for its node
    /// id.
    ///
    /// # Errors
    /// Fails for the same reasons as [`Self::append`].
    pub async fn record_voters(
        &self,
        epoch: LeaderEpoch,
        endpoints: impl Fn(i32) -> Vec<Endpoint>,
        now: Now,
    ) -> Result<Offset, QuorumError> {
        let (expected_offset, voters) = (self.log_end_offset(), self.voters());
        let voters =
            voters.iter().map(|it| Voter { endpoints: endpoints(it.key.id), ..it.clone() });
        let voters = ControlRecord::Voters(VoterSet::new(voters));
        let records = [ControlRecord::KraftVersion(KraftVersion::One), voters];
        let batch = raft::build_control_batch(Offset::ZERO, epoch, now.wall_ms, &records)?;
        self.append_batch(epoch, expected_offset, batch, true).await
    }

    async fn append_batch(
        &self,
        epoch: LeaderEpoch,
        expected_offset: Offset,
        batch: Vec<u8>,
        is_control: bool,
    ) -> Result<Offset, QuorumError> {
        let (answer, appended) = oneshot::channel();
        let append = Append { epoch, expected_offset, batch, is_control, answer };
        self.send(Request::Append(append)).await?;
        appended.await.unwrap_or(Err(QuorumError::Ended))
    }

    /// Waits until this node, as the leader in `epoch`, has committed all records below
    /// `end_offset`.
    ///
    /// # Errors
    /// Fails if this node loses the leadership first. The records may or may not be committed
    /// later.
    pub async fn committed(
        &self,
        epoch: LeaderEpoch,
        end_offset: Offset,
    ) -> Result<(), QuorumError> {
        let leader = self.as_leader_of(epoch);
        let mut status = self.status.clone();
        let is_settled = |status: &QuorumStatus| {
            status.leader != Some(leader) || status.has_committed(epoch, end_offset)
        };
        match status.wait_for(is_settled).await {
            Ok(status) if status.has_committed(epoch, end_offset) => Ok(()),
            _ => Err(QuorumError::NotLeader { epoch }),
        }
    }

    /// Returns true if this node, as the leader in `epoch`, has already committed all records below
    /// `end_offset`. [`Self::committed`] would then succeed immediately.
    pub fn has_committed(&self, epoch: LeaderEpoch, end_offset: Offset) -> bool {
        self.status.borrow().has_committed(epoch, end_offset)
    }

    /// Waits until this node is the leader, and returns the epoch. All records from earlier epochs
    /// in the log are committed by then.
    ///
    /// # Errors
    /// Fails if the quorum has shut down.
    pub async fn lead(&self) -> Result<LeaderEpoch, QuorumError> {
        let id = self.local_id();
        let own_epoch = |status: &QuorumStatus| {
            status.leader.filter(|leader| leader.id == id).map(|leader| leader.epoch)
        };
        let mut status = self.status.clone();
        let led = status.wait_for(|status| own_epoch(status).is_some()).await;
        led.ok().and_then(|status| own_epoch(&status)).ok_or(QuorumError::Ended)
    }

    /// Waits until this node is no longer the leader in `epoch`.
    pub async fn lead_lost(&self, epoch: LeaderEpoch) {
        let leader = self.as_leader_of(epoch);
        // An error means that the quorum's task has ended, which also ends the leadership.
        let _ = self.status.clone().wait_for(|status| status.leader != Some(leader)).await;
    }

    /// Tells the quorum's task to resign the leadership, and does not wait for the result. The task
    /// ignores the request if this node is not the leader, or while a full disk blocks the task. A
    /// node that is the only voter immediately starts a new election.
    ///
    /// # Errors
    /// Fails if the quorum has shut down.
    pub async fn resign(&self) -> Result<(), QuorumError> {
        self.send(Request::Resign).await
    }

    /// Closes the log for a clean shutdown, and ends the quorum's task.
    ///
    /// # Errors
    /// Fails if the disk fails or the quorum has already shut down.
    pub async fn close(&self) -> Result<(), QuorumError> {
        let (answer, closed) = oneshot::channel();
        self.send(Request::Close(answer)).await?;
        closed.await.unwrap_or(Err(QuorumError::Ended))
    }

    /// Writes a snapshot that ends at `end_offset`, and returns its id. `records` are the
    /// serialized records that rebuild the state at that offset. If a snapshot at or after
    /// `end_offset` exists, returns the latest snapshot's id and writes nothing.
    ///
    /// # Errors
    /// Fails if no committed batch ends at `end_offset`, or if the disk fails.
    pub async fn snapshot(
        &self,
        end_offset: Offset,
        records: impl IntoIterator<Item = impl AsRef<[u8]>>,
        now: Now,
    ) -> Result<OffsetAndEpoch, QuorumError> {
        let _alone = self.replica.upkeep.lock().await;
        let latest = self.replica.lock().snapshots.retained.last().map(|snapshot| snapshot.id);
        // A snapshot that already covers this offset may have been fetched from the leader in the
        // meantime.
        if let Some(latest) = latest.filter(|latest| latest.offset >= end_offset) {
            return Ok(latest);
        }
        let log = &self.replica.log;
        let refused = || QuorumError::SnapshotOffset { offset: end_offset };
        let is_committed = self.high_watermark().is_some_and(|committed| end_offset <= committed);
        if !is_committed || end_offset <= log.log_start_offset() {
            return Err(refused());
        }
        let batches = log::read(log, end_offset.plus(-1), end_offset).await?;
        let last = batches.first().filter(|batch| batch.end_offset == end_offset);
        let last = last.ok_or_else(refused)?;
        let id = OffsetAndEpoch { offset: end_offset, epoch: last.epoch };
        let voters = self.raft(|raft| {
            let history = raft.history();
            match history.kraft_version_before(end_offset) {
                KraftVersion::Zero => None,
                KraftVersion::One => history.voters_before(end_offset).cloned(),
            }
        });
        let start =
            SnapshotStart { id, last_contained_log_timestamp_ms: last.timestamp_ms, voters };
        let path = snapshot_files::path(&log.directory(), id);
        let disk = self.replica.disk.as_ref();
        let size_bytes = snapshot_files::write(disk, path, start, records, now.wall_ms).await?;
        let mut state = self.replica.lock();
        state.snapshots.insert(RetainedSnapshot {
            id,
            size_bytes,
            last_contained_log_timestamp_ms: last.timestamp_ms,
        });
        state.schedule.note_snapshot(now);
        Ok(id)
    }

    /// Applies retention: removes old snapshots and the segments before the oldest remaining
    /// snapshot, and deletes files whose deletion delay has passed. Also saves the checkpoints.
    /// Does nothing until the high watermark is known. Call this method periodically, and do not
    /// cancel it.
    ///
    /// # Errors
    /// Fails if the disk fails.
    pub async fn clean(&self, now: Now) -> Result<(), QuorumError> {
        self.clean_with(self.config.retention, now).await
    }

    pub(crate) async fn clean_with(
        &self,
        mut retention: SnapshotRetention,
        now: Now,
    ) -> Result<(), QuorumError> {
        let Some(high_watermark) = self.high_watermark() else {
            return Ok(());
        };
        let (log, disk) = (&self.replica.log, self.replica.disk.as_ref());
        let mut deletions = self.replica.upkeep.lock().await;
        let now_ms = now.wall_ms;
        // Ignore a full disk and keep cleaning, because the deletions free up space for the next
        // call.
        let unless_full = |done: Result<(), LogError>| match done {
            Err(error) if error.is_disk_full() => Ok(()),
            done => done,
        };
        if matches!(self.role(), Role::Follower(_)) {
            // An observer does not fsync records when it fetches them, because it could fetch them
            // again. Fsync the committed records now.
            unless_full(log.flush(high_watermark, now_ms).await)?;
        }
        self.replica.save_checkpoints().await?;
        let retained = self.replica.lock().snapshots.retained.clone();
        if self.config.is_limited_by_free_space {
            let free_bytes = disk.space(&log.directory()).await?.usable_bytes;
            retention.bytes_max = retention.bytes_max.into_iter().chain([free_bytes]).min();
            // Retention deletes only whole, inactive segments, so roll the active segment before it
            // can fill the disk.
            if log.size_bytes() > free_bytes / 2 {
                unless_full(log.roll(now_ms).await)?;
            }
        }
        let kept = first_to_keep(&retained, log.size_bytes(), retention, now_ms);
        if let Some(kept) = kept.filter(|kept| kept.offset > log.log_start_offset()) {
            log.advance_log_start(kept.offset).await?;
            unless_full(log.apply_retention(high_watermark, now_ms).await.map(drop))?;
            let due_ms = now_ms.saturating_add(self.config.file_delete_delay_ms);
            while let Some(oldest) = self.take_older_snapshot(kept) {
                let directory = log.directory();
                let deleted = snapshot_files::mark_deleted(disk, &directory, oldest).await?;
                deletions.push((due_ms, deleted));
            }
            self.replica.lock().raft.forget_before(kept.offset);
        }
        log.delete_due(now_ms).await?;
        let saved = if log.has_saved_records() { log.saved_records().await? } else { Vec::new() };
        for saved in saved {
            if saved.name.saved_ms < now_ms - UNCONFIRMED_RETENTION_MS {
                log.remove_saved_records(saved.name).await?;
            }
        }
        while let Some(index) = deletions.iter().position(|(due, _)| *due <= now_ms) {
            disk::remove_if_there(disk, &deletions[index].1).await?;
            deletions.remove(index);
        }
        Ok(())
    }

    fn take_older_snapshot(&self, kept: OffsetAndEpoch) -> Option<OffsetAndEpoch> {
        self.replica.lock().snapshots.take_older(kept)
    }

    /// Returns a receiver that tracks the quorum's leader and high watermark.
    pub fn status(&self) -> watch::Receiver<QuorumStatus> {
        self.status.clone()
    }

    /// Returns the offset below which all records are committed, or `None` if that offset is not
    /// known yet.
    pub fn high_watermark(&self) -> Option<Offset> {
        self.status.borrow().high_watermark
    }

    /// Returns the offset that the next appended record will get.
    pub fn log_end_offset(&self) -> Offset {
        self.replica.log.log_end_offset()
    }

    /// Returns the epoch of the last record in the log, or 0 if the log has no records.
    pub fn log_end_epoch(&self) -> LeaderEpoch {
        let latest = self.replica.log.latest_epoch();
        latest.map_or(LeaderEpoch(0), |(epoch, _)| epoch)
    }

    /// Returns the number of background log flushes that the quorum's task has completed since
    /// startup, and their total duration.
    pub fn flushes(&self) -> (u64, Duration) {
        self.replica.lock().flushes
    }

    /// Returns the current voter set. A voter set takes effect as soon as its record is appended,
    /// so the record may not be committed yet.
    pub fn voters(&self) -> VoterSet {
        self.raft(|raft| raft.voters().clone())
    }

    /// Returns the totals of this node's requests to the voters, unless the node is the only voter.
    pub fn traffic(&self) -> Option<&net::traffic::Traffic> {
        self.others.as_ref()?.connector.traffic()
    }

    pub fn voter_count(&self) -> usize {
        self.raft(|raft| raft.voters().count())
    }

    /// Returns true if this node is in the current voter set. A follower outside the voter set is
    /// an observer.
    pub fn is_voter(&self) -> bool {
        self.raft(Raft::is_voter)
    }

    /// Returns the reason why this controller cannot vote. Returns `None` for a working voter, for
    /// a broker, and for a controller that is still catching up.
    pub fn missing_vote(&self, now: Now) -> Option<MissingVote> {
        self.replica.call(now, |raft, context| raft.missing_vote(context))
    }

    /// Returns true if this node is the leader, or if [`Self::caught_up`] would return immediately.
    pub fn is_caught_up(&self) -> bool {
        let leader = self.status.borrow().leader;
        leader.is_some_and(|leader| leader.id == self.local_id()) || !self.raft(is_behind)
    }

    /// Waits until this node is a follower that has all records that its leader last reported as
    /// committed, and is no longer abstaining from elections because of a lost log. Also returns if
    /// the quorum shuts down.
    pub async fn caught_up(&self) {
        let mut status = self.status.clone();
        while self.raft(is_behind) && status.changed().await.is_ok() {}
    }

    /// Waits until this node has stopped abstaining from elections and has persisted that fact, so
    /// that it can also vote after a restart.
    ///
    /// # Errors
    /// Fails if the quorum has shut down.
    pub async fn regained_vote(&self) -> Result<(), QuorumError> {
        self.status().wait_for(|status| status.may_vote).await.map_err(|_| QuorumError::Ended)?;
        Ok(())
    }

    /// Makes a node that has lost its log abstain from elections until it has caught up (see
    /// [`Raft::abstain_until_caught_up`]). Call this method before the quorum's task runs.
    pub fn abstain_until_caught_up(&self) {
        self.replica.lock().raft.abstain_until_caught_up();
    }

    /// Makes this node treat an empty log as a lost log, and abstain from elections, if the quorum
    /// has had a leader before (see [`Raft::abstain_if_emptied`]). Call this method before the
    /// quorum's task runs.
    pub fn abstain_if_emptied(&self) {
        self.replica.lock().raft.abstain_if_emptied();
    }

    /// Sets whether fetches omit this node's id. The leader of a static quorum identifies voters by
    /// node id alone, so a broker fetches anonymously until it has verified that no voter has the
    /// same id.
    pub fn set_anonymous(&self, is_anonymous: bool) {
        self.replica.lock().is_anonymous = is_anonymous;
    }

    /// Returns this node's Raft role in the current epoch.
    pub fn role(&self) -> Role {
        self.raft(Raft::role)
    }

    /// Returns the current level of the `kraft.version` feature.
    pub fn kraft_version(&self) -> KraftVersion {
        self.raft(|raft| raft.history().kraft_version())
    }

    pub fn is_snapshot_due(&self, now: Now) -> bool {
        self.replica.lock().schedule.is_due(now)
    }

    /// Returns the id of the latest snapshot, ignoring the snapshot at offset 0 that formatting
    /// writes.
    pub fn latest_snapshot(&self) -> Option<OffsetAndEpoch> {
        self.replica.latest_snapshot()
    }

    /// Returns the error that made this node skip its latest snapshot when the quorum was opened,
    /// if any. The skipped snapshot is damaged, but earlier snapshots and the log contain the same
    /// data.
    pub fn damaged_snapshot(&self) -> Option<SnapshotFileError> {
        self.replica.lock().snapshots.damaged.clone()
    }

    /// Returns the address of the leader that this node follows, on the controller listener.
    /// Returns `None` if the address is not known yet, or if this node is the leader.
    pub fn leader_address(&self) -> Option<Address> {
        self.replica.lock().leader_address.clone()
    }

    /// Returns a receiver that tracks why this node's fetches are failing. The value is `None`
    /// while fetches succeed.
    pub fn fetch_failure(&self) -> watch::Receiver<Option<FetchFailure>> {
        self.fetch_failure.clone()
    }

    /// Returns a receiver that is updated when a truncation removes records that diverge from the
    /// leader's log. The value is the directory in which those records are kept for a week.
    pub fn truncations(&self) -> watch::Receiver<PathBuf> {
        self.replica.truncated.subscribe()
    }

    pub(crate) fn raft<T>(&self, read: impl FnOnce(&Raft) -> T) -> T {
        read(&self.replica.lock().raft)
    }

    pub(crate) async fn send(&self, request: Request) -> Result<(), QuorumError> {
        self.requests.send(request).await.map_err(|_| QuorumError::Ended)
    }

    fn as_leader_of(&self, epoch: LeaderEpoch) -> QuorumLeader {
        QuorumLeader { epoch, id: self.local_id() }
    }

    fn local_id(&self) -> i32 {
        self.raft(|raft| raft.local().key.id)
    }
}

fn is_behind(raft: &Raft) -> bool {
    !raft.has_caught_up() || raft.abstains()
}
