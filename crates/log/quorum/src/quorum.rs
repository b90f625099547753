//! The quorum as the other parts of its node use it: what is committed and who leads, the
//! requests to its task, snapshots, and the removal of what they make superfluous.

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

/// The number of requests that wait for the task at which others wait to send theirs.
const REQUESTS_WAITING_MAX: usize = 16;

/// A node's part in a quorum.
#[derive(Debug)]
pub struct Quorum {
    pub(crate) replica: Arc<LocalReplica>,
    /// The settings for connections to other nodes; none if there are no others.
    pub(crate) others: Option<Arc<ObserverOptions>>,
    pub(crate) config: QuorumLogConfig,
    requests: mpsc::Sender<Request>,
    status: watch::Receiver<QuorumStatus>,
    /// The end of the log of a leader.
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

    /// Appends records, each in its frame, as one batch of the epoch; returns where it ends.
    /// [`Self::committed`] says when it is committed. `expected_offset` is the one that the first
    /// record was made for.
    ///
    /// # Errors
    /// When nothing was appended: this node does not lead the epoch, the log ends elsewhere, the
    /// records do not fit into a batch, or the disk is full. When the disk fails, the quorum ends.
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

    /// Raises `kraft.version` to 1 by a control batch of the epoch: from then on the log names the
    /// voters (KIP-853).
    ///
    /// # Errors
    /// As [`Self::append`].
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

    /// Raises `kraft.version` for voters that have no directory ids. The log then names them by id,
    /// with these endpoints.
    ///
    /// # Errors
    /// As [`Self::append`].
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

    /// Waits until everything below `end_offset` is committed that this node has appended in the
    /// epoch.
    ///
    /// # Errors
    /// When this node has lost the lead before: the records may still become committed, or not.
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

    /// Whether [`Self::committed`] would return at once, and without an error.
    pub fn has_committed(&self, epoch: LeaderEpoch, end_offset: Offset) -> bool {
        self.status.borrow().has_committed(epoch, end_offset)
    }

    /// Waits until this node leads; returns the epoch. Everything in the log is committed then.
    ///
    /// # Errors
    /// When the quorum has ended.
    pub async fn lead(&self) -> Result<LeaderEpoch, QuorumError> {
        let id = self.local_id();
        let own_epoch = |status: &QuorumStatus| {
            status.leader.filter(|leader| leader.id == id).map(|leader| leader.epoch)
        };
        let mut status = self.status.clone();
        let led = status.wait_for(|status| own_epoch(status).is_some()).await;
        led.ok().and_then(|status| own_epoch(&status)).ok_or(QuorumError::Ended)
    }

    /// Waits until this node does not lead the epoch any more.
    pub async fn lead_lost(&self, epoch: LeaderEpoch) {
        let leader = self.as_leader_of(epoch);
        // Without the task there is no lead either.
        let _ = self.status.clone().wait_for(|status| status.leader != Some(leader)).await;
    }

    /// Gives up the lead, if this node has it. The only voter stands for election again at once.
    ///
    /// # Errors
    /// When the quorum has ended.
    pub async fn resign(&self) -> Result<(), QuorumError> {
        self.send(Request::Resign).await
    }

    /// Closes the log for a clean stop, and ends the task.
    ///
    /// # Errors
    /// When the disk fails, or the quorum has ended before.
    pub async fn close(&self) -> Result<(), QuorumError> {
        let (answer, closed) = oneshot::channel();
        self.send(Request::Close(answer)).await?;
        closed.await.unwrap_or(Err(QuorumError::Ended))
    }

    /// Writes a snapshot of everything below `end_offset`; `records` are the image there, each in
    /// its frame. Returns its id; an existing snapshot is not written again.
    ///
    /// # Errors
    /// When no committed batch ends there, or the disk fails.
    pub async fn snapshot(
        &self,
        end_offset: Offset,
        records: impl IntoIterator<Item = impl AsRef<[u8]>>,
        now: Now,
    ) -> Result<OffsetAndEpoch, QuorumError> {
        let _alone = self.replica.upkeep.lock().await;
        let latest = self.replica.lock().snapshots.retained.last().map(|snapshot| snapshot.id);
        // One of the leader may have come in between.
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

    /// Removes old snapshots and the log before them by the retention settings, and files whose
    /// delay is over; writes down up to where the log is durable. To be called regularly. Must not
    /// be cancelled.
    ///
    /// # Errors
    /// When the disk fails.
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
        // A full disk ends nothing here: what is removed makes room for the next call.
        let unless_full = |done: Result<(), LogError>| match done {
            Err(error) if error.is_disk_full() => Ok(()),
            done => done,
        };
        if matches!(self.role(), Role::Follower(_)) {
            // Observers do not flush what they copy: the leader has it.
            unless_full(log.flush(high_watermark, now_ms).await)?;
        }
        self.replica.save_checkpoints().await?;
        let retained = self.replica.lock().snapshots.retained.clone();
        if self.config.is_limited_by_free_space {
            let free_bytes = disk.space(&log.directory()).await?.usable_bytes;
            retention.bytes_max = retention.bytes_max.into_iter().chain([free_bytes]).min();
            // Only whole segments are deleted, and the active one could fill the disk.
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

    /// Follows the state of the quorum.
    pub fn status(&self) -> watch::Receiver<QuorumStatus> {
        self.status.clone()
    }

    /// The offset below which everything is committed; none as long as it is not known.
    pub fn high_watermark(&self) -> Option<Offset> {
        self.status.borrow().high_watermark
    }

    /// Offset of the next record.
    pub fn log_end_offset(&self) -> Offset {
        self.replica.log.log_end_offset()
    }

    /// Epoch of the last record, 0 before there is one.
    pub fn log_end_epoch(&self) -> LeaderEpoch {
        let latest = self.replica.log.latest_epoch();
        latest.map_or(LeaderEpoch(0), |(epoch, _)| epoch)
    }

    /// The number of flushes of the log since the start, and their total duration.
    pub fn flushes(&self) -> (u64, Duration) {
        self.replica.lock().flushes
    }

    /// The voters in force, whose record may not be committed yet.
    pub fn voters(&self) -> VoterSet {
        self.raft(|raft| raft.voters().clone())
    }

    pub fn voter_count(&self) -> usize {
        self.raft(|raft| raft.voters().count())
    }

    /// Whether this node votes: one that follows is an observer otherwise.
    pub fn is_voter(&self) -> bool {
        self.raft(Raft::is_voter)
    }

    /// The reason why this controller does not vote; none for a voter and for a broker.
    pub fn missing_vote(&self, now: Now) -> Option<MissingVote> {
        self.replica.call(now, |raft, context| raft.missing_vote(context))
    }

    /// Whether this node is the leader, or [`Self::caught_up`] would return at once.
    pub fn is_caught_up(&self) -> bool {
        let leader = self.status.borrow().leader;
        leader.is_some_and(|leader| leader.id == self.local_id()) || !self.raft(is_behind)
    }

    /// Waits until this node has everything that its leader last reported as committed, and no
    /// longer abstains.
    pub async fn caught_up(&self) {
        let mut status = self.status.clone();
        while self.raft(is_behind) && status.changed().await.is_ok() {}
    }

    /// Waits until this node no longer abstains, also after a restart.
    ///
    /// # Errors
    /// When the quorum has ended.
    pub async fn regained_vote(&self) -> Result<(), QuorumError> {
        self.status().wait_for(|status| status.may_vote).await.map_err(|_| QuorumError::Ended)?;
        Ok(())
    }

    /// See [`Raft::abstain_until_caught_up`]. To be called before the task runs.
    pub fn abstain_until_caught_up(&self) {
        self.replica.lock().raft.abstain_until_caught_up();
    }

    /// See [`Raft::abstain_if_emptied`]. To be called before the task runs.
    pub fn abstain_if_emptied(&self) {
        self.replica.lock().raft.abstain_if_emptied();
    }

    /// Sets whether fetches leave out the node id. The leader of a static quorum knows voters by id
    /// alone, so a broker is anonymous until it knows that no voter has its id.
    pub fn set_anonymous(&self, is_anonymous: bool) {
        self.replica.lock().is_anonymous = is_anonymous;
    }

    /// The role of this node in its epoch.
    pub fn role(&self) -> Role {
        self.raft(Raft::role)
    }

    /// `kraft.version`.
    pub fn kraft_version(&self) -> KraftVersion {
        self.raft(|raft| raft.history().kraft_version())
    }

    pub fn is_snapshot_due(&self, now: Now) -> bool {
        self.replica.lock().schedule.is_due(now)
    }

    /// The latest snapshot, other than that of formatting.
    pub fn latest_snapshot(&self) -> Option<OffsetAndEpoch> {
        self.replica.latest_snapshot()
    }

    /// The reason why the latest snapshot was passed over when the quorum was opened, if it was. It
    /// is damaged, and earlier ones and the log have what it held.
    pub fn damaged_snapshot(&self) -> Option<SnapshotFileError> {
        self.replica.lock().snapshots.damaged.clone()
    }

    /// The address of the leader that this node follows, on the listeners of controllers; none
    /// before it is known, and at the leader.
    pub fn leader_address(&self) -> Option<Address> {
        self.replica.lock().leader_address.clone()
    }

    /// The reason why an observer does not get on at present, and its changes.
    pub fn fetch_failure(&self) -> watch::Receiver<Option<FetchFailure>> {
        self.fetch_failure.clone()
    }

    /// Changes with each truncation, to the directory in which its records are kept for a week.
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
