//! Opens a quorum: loads the log, the snapshots and the election state from disk, and builds this
//! node's replica from them.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use net::BoxFuture;
use protocol::Uuid;
use protocol::ids::{LeaderEpoch, Offset};
use protocol::time::Now;
use raft::{
    ElectionState, Endpoint, OffsetAndEpoch, Raft, Replica, ReplicaKey, RetainedSnapshot,
    SnapshotSchedule, SoleVoterError, Timeouts, Voter, VoterHistory, VoterSet,
};
use storage::checkpoint::CheckpointError;
use storage::directory_health::DirectoryHealth;
use storage::disk::{self, Disk, DiskError};
use storage::log::{Damaged, Log, LogError, Lost, OpenOptions};
use thiserror::Error;

use crate::checkpoints::Checkpoints;
use crate::copying::ObserverOptions;
use crate::identity::LogIdentity;
use crate::local_replica::{LocalReplica, State};
use crate::log::{self, QuorumLogConfig, ReadLogError};
use crate::quorum::Quorum;
use crate::quorum_state::{MalformedQuorumState, QuorumState};
use crate::snapshot_files::{self, SnapshotFileError};
use crate::snapshot_reader::{self, ReadableSnapshots};
use crate::snapshots::Snapshots;
use crate::task::QuorumTask;

/// The settings for opening the quorum of a node.
#[derive(Debug, Clone)]
pub struct QuorumOptions {
    pub identity: &'static LogIdentity,
    /// The parent of the log's directory. This process must have locked the parent directory.
    pub log_dir: PathBuf,
    /// The id of this node (`node.id`).
    pub node_id: i32,
    /// The `directory.id` of the log directory, if the directory has an id.
    pub directory_id: Option<Uuid>,
    /// The endpoints at which other nodes reach this controller.
    pub endpoints: Vec<Endpoint>,
    /// The voters from `controller.quorum.voters`, which apply while `kraft.version` is 0.
    pub configured_voters: VoterSet,
    pub config: QuorumLogConfig,
    /// The connection settings of a node that only observes the quorum, such as a broker. A
    /// controller passes `None`.
    pub observer: Option<ObserverOptions>,
}

/// An error while opening a quorum.
#[derive(Debug, Clone, Error)]
pub enum OpenError {
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error(transparent)]
    Checkpoint(#[from] CheckpointError),
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Read(#[from] ReadLogError),
    /// A record after the latest snapshot is damaged, so no snapshot can replace the record.
    #[error(
        "{source}; no snapshot has these records (`{} {}/*.log` shows what can be read): {}",
        identity.advice.dump_command,
        directory.display(),
        identity.advice.repair
    )]
    Damaged { identity: &'static LogIdentity, directory: PathBuf, source: ReadLogError },
    #[error(transparent)]
    Snapshot(#[from] SnapshotFileError),
    /// The `quorum-state` file is malformed. The file is safe to remove, because this node is the
    /// only voter or never votes.
    #[error(
        "read {}: {source}; the file can be removed: this node is the only voter, and the log \
         has the last epoch",
        path.display()
    )]
    QuorumState { path: PathBuf, source: MalformedQuorumState },
    /// The `quorum-state` file is malformed and there are other voters, so this node could vote
    /// twice in one epoch.
    #[error(
        "read {}: {source}; the vote of this node is lost, and a second vote in the same epoch \
         could elect two leaders: remove the file only while the other voters have a leader",
        path.display()
    )]
    LostVote { path: PathBuf, source: MalformedQuorumState },
    /// The log starts at an offset above 0, and no snapshot covers all of the earlier records.
    #[error(
        "open {} log {}: it begins at offset {start}, and no snapshot covers the earlier \
         records: {}",
        identity.content,
        directory.display(),
        identity.advice.repair
    )]
    NoSnapshot { identity: &'static LogIdentity, directory: PathBuf, start: Offset },
    /// The log ends before records that were fsynced and committed. A crash cannot cause this, so
    /// segments must have been truncated or deleted externally.
    #[error(
        "open {}: it ends at offset {end}, but the records before offset {committed} were \
         committed: {}",
        directory.display(),
        identity.advice.repair
    )]
    LostRecords {
        identity: &'static LogIdentity,
        directory: PathBuf,
        end: Offset,
        committed: Offset,
    },
    /// The `partition.metadata` file is malformed. The file holds only the log's fixed topic id, so
    /// it can be recreated.
    #[error("{0}; the file can be removed: the next start writes it again")]
    PartitionMetadata(CheckpointError),
    #[error(transparent)]
    SoleVoter(#[from] SoleVoterError),
}

/// The connection and election settings of a controller in a quorum that may have several
/// controllers.
#[derive(Debug, Clone)]
pub struct VoterOptions {
    /// The settings for connecting to the other controllers, which are the same as an observer
    /// uses.
    pub others: ObserverOptions,
    /// True if this controller adds itself to the voters automatically
    /// (`controller.quorum.auto.join.enable`).
    pub joins: bool,
    pub timeouts: Timeouts,
    /// The seed for the randomized election timeouts, which must differ between nodes and between
    /// restarts.
    pub seed: u64,
}

impl Quorum {
    /// Opens the quorum on an observer, or on a controller that is the only voter. The node takes
    /// part once the returned task is run.
    ///
    /// # Errors
    /// Fails if the disk fails, a file is malformed, records are missing from the log, or the voter
    /// set does not fit this node's role. For example, a controller must be the only voter.
    pub async fn open(
        disk: Arc<dyn Disk>,
        health: Arc<DirectoryHealth>,
        options: QuorumOptions,
        now: Now,
    ) -> Result<(Self, QuorumTask), OpenError> {
        Self::open_as(disk, health, options, None, now).await
    }

    /// Opens the quorum on a controller that can connect to other controllers, whether or not it is
    /// a voter yet. The node takes part once the returned task is run.
    ///
    /// # Errors
    /// Fails if the disk fails, a file is malformed, records are missing from the log, or the voter
    /// set does not fit this node's role.
    pub async fn open_voter(
        disk: Arc<dyn Disk>,
        health: Arc<DirectoryHealth>,
        options: QuorumOptions,
        voter: VoterOptions,
        now: Now,
    ) -> Result<(Self, QuorumTask), OpenError> {
        Self::open_as(disk, health, options, Some(voter), now).await
    }

    fn open_as(
        disk: Arc<dyn Disk>,
        health: Arc<DirectoryHealth>,
        options: QuorumOptions,
        voter: Option<VoterOptions>,
        now: Now,
    ) -> BoxFuture<'static, Result<(Self, QuorumTask), OpenError>> {
        Box::pin(async move {
            let identity = options.identity;
            identity.create_directory(disk.as_ref(), &options.log_dir).await?;
            let directory = options.identity.directory(&options.log_dir);
            let election = load_election(disk.as_ref(), &directory).await;
            let mut snapshots = snapshot_files::tidy(disk.as_ref(), &directory).await?;
            let readable =
                snapshot_reader::verify_latest(disk.as_ref(), &directory, &mut snapshots).await?;
            let latest = readable.snapshot.as_ref().map(|snapshot| snapshot.id);
            let mut checkpoints = Checkpoints::load(disk.as_ref(), identity, &directory).await?;
            let durable = checkpoints.recovery_point;
            let log = open_log(&disk, &health, &options, &readable, durable, now).await?;
            check_end(&log, &options, checkpoints)?;
            if log.recovery_point() < durable {
                // The saved recovery point is too high: the node crashed between a truncation and
                // its checkpoint, or this startup has truncated the log. Lower the checkpoint, so
                // that the next recovery does not assume that new appends were fsynced.
                let saved = checkpoints;
                checkpoints.recovery_point = log.recovery_point();
                checkpoints.save(disk.as_ref(), identity, &directory, saved).await?;
            }
            forget_unreachable(disk.as_ref(), &directory, &log, &mut snapshots).await?;
            let history =
                read_history(disk.as_ref(), identity, &log, &snapshots, &readable).await?;
            let (election, malformed) = match election {
                Err(OpenError::QuorumState { path, source }) => {
                    (ElectionState::NONE, Some((path, source)))
                }
                election => (election?, None),
            };
            let last_epoch = log.latest_epoch().map(|(epoch, _)| epoch);
            let (timeouts, seed) = match &voter {
                Some(voter) => (voter.timeouts, voter.seed),
                None => (Timeouts::DEFAULT, 0),
            };
            let raft = Raft::new(Replica {
                local: Voter::new(
                    ReplicaKey { id: options.node_id, directory_id: options.directory_id },
                    options.endpoints,
                ),
                election,
                last_epoch: last_epoch.max(latest.map(|id| id.epoch)),
                // A snapshot contains only committed records, so its end offset is a lower bound
                // for the high watermark.
                committed: latest
                    .map_or(Offset::ZERO, |id| id.offset)
                    .max(checkpoints.high_watermark),
                history,
                configured_voters: options.configured_voters,
                is_observer: options.observer.is_some(),
                joins: voter.as_ref().is_some_and(|voter| voter.joins),
                timeouts,
                seed,
            });
            let others = count_others(&raft);
            check_voters(&raft, voter.is_some())?;
            // Report a malformed `quorum-state` only now, because the right error depends on
            // whether there are other voters.
            match malformed {
                Some((path, source)) if others == 0 || raft.is_observer() => {
                    return Err(OpenError::QuorumState { path, source });
                }
                Some((path, source)) => return Err(OpenError::LostVote { path, source }),
                None => {}
            }
            let config = &options.config;
            let schedule =
                SnapshotSchedule::new(config.snapshot_bytes_max, config.snapshot_interval_ms, now);
            let snapshots = Snapshots {
                retained: snapshots,
                damaged: readable.damaged.map(|(_, error)| error),
            };
            let state = State::new(raft, schedule, snapshots, checkpoints);
            let replica = LocalReplica::new(identity, disk, log, state);
            let others = voter.map(|voter| voter.others).or(options.observer);
            Ok(Self::new(replica, config, others.map(ObserverOptions::counted)))
        })
    }

    /// Returns the damage that was found in the log when it was opened. Snapshots cover the damaged
    /// records.
    pub fn damaged(&self) -> &[Damaged] {
        self.replica.log.damaged()
    }

    /// Returns the range that recovery removed from the end of the log when the log was opened, if
    /// any.
    pub fn lost(&self) -> Option<&Lost> {
        self.replica.log.lost()
    }
}

impl LogIdentity {
    /// Creates the log's directory and its `partition.metadata` file, unless they exist.
    ///
    /// # Errors
    /// Fails if the disk fails or an existing `partition.metadata` is malformed.
    pub async fn create_directory(&self, disk: &dyn Disk, log_dir: &Path) -> Result<(), OpenError> {
        log::create_directory(disk, self, log_dir).await.map_err(|error| match error {
            CheckpointError::Malformed { .. } => OpenError::PartitionMetadata(error),
            error @ CheckpointError::Disk(_) => error.into(),
        })
    }
}

/// Fails if `rejects_lost_records` is set and the log ends before both saved checkpoints. One
/// checkpoint alone may exceed the log end after a crash: the recovery point because of a
/// truncation, and the high watermark because other voters fsynced the records first.
fn check_end(log: &Log, options: &QuorumOptions, saved: Checkpoints) -> Result<(), OpenError> {
    let (end, committed) = (log.log_end_offset(), saved.recovery_point.min(saved.high_watermark));
    if options.config.rejects_lost_records && end < committed {
        let (identity, directory) = (options.identity, log.directory());
        return Err(OpenError::LostRecords { identity, directory, end, committed });
    }
    Ok(())
}

/// Returns the number of voters other than this node.
fn count_others(raft: &Raft) -> usize {
    let local_id = raft.local().key.id;
    raft.voters().iter().filter(|voter| voter.key.id != local_id).count()
}

/// Checks that the quorum can have a leader with this node's role and voter set. A controller that
/// can connect to other nodes (`knows_others`) discovers the leader at run time, so such a
/// controller is checked only if its own node id is the only id in the voter set.
pub(crate) fn check_voters(raft: &Raft, knows_others: bool) -> Result<(), SoleVoterError> {
    let is_alone = count_others(raft) == 0 && raft.voters().count() > 0;
    match raft.is_observer() || !knows_others || is_alone {
        true => raft.check_sole_voter(),
        false => Ok(()),
    }
}

/// Rebuilds the history of voter sets from the oldest snapshot, the latest snapshot and the log.
async fn read_history(
    disk: &dyn Disk,
    identity: &'static LogIdentity,
    log: &Log,
    snapshots: &[RetainedSnapshot],
    readable: &ReadableSnapshots,
) -> Result<VoterHistory, OpenError> {
    let latest = readable.snapshot.as_ref().map(|snapshot| snapshot.id);
    let mut history = VoterHistory::default();
    if let Some(first) = snapshots.first().filter(|first| Some(first.id) != latest) {
        let path = snapshot_files::path(&log.directory(), first.id);
        match snapshot_reader::verify(disk, &path, first.id).await {
            Ok(snapshot) => history.load_snapshot(&snapshot),
            // Ignore damage in the oldest snapshot, which only supplies the voter set from before
            // the latest snapshot.
            Err(SnapshotFileError::Malformed { .. }) => {}
            Err(error) => return Err(error.into()),
        }
    }
    readable.snapshot.iter().for_each(|snapshot| history.load_snapshot(snapshot));
    let replayed = replay_log(log, latest, &mut history).await;
    replayed.map_err(|source| match source.is_damage() {
        true => OpenError::Damaged { identity, directory: log.directory(), source },
        false => source.into(),
    })?;
    Ok(history)
}

async fn load_election(disk: &dyn Disk, directory: &Path) -> Result<ElectionState, OpenError> {
    let path = directory.join(QuorumState::FILE_NAME);
    let Some(bytes) = disk::read_whole(disk, &path, QuorumState::SIZE_MAX).await? else {
        return Ok(ElectionState::NONE);
    };
    let state = QuorumState::decode(&bytes);
    let state = state.map_err(|source| OpenError::QuorumState { path, source })?;
    Ok(state.election)
}

/// Opens the log, and checks that the log and the snapshots together have no gap.
///
/// The log is always recovered as after a crash, because Kafka does not mark this log as cleanly
/// closed either. Recovery keeps all records below the saved recovery point `durable`, even damaged
/// ones. Recovery also keeps the committed records that a snapshot covers, because Kafka saves no
/// recovery point. If the latest snapshot is damaged, the log must still have that snapshot's
/// records.
async fn open_log(
    disk: &Arc<dyn Disk>,
    health: &Arc<DirectoryHealth>,
    options: &QuorumOptions,
    snapshots: &ReadableSnapshots,
    durable: Offset,
    now: Now,
) -> Result<Log, OpenError> {
    let directory = options.identity.directory(&options.log_dir);
    let latest = snapshots.snapshot.as_ref().map(|snapshot| snapshot.id);
    let damaged = snapshots.damaged.as_ref().map(|(id, _)| *id);
    let committed = [latest, damaged].into_iter().flatten().map(|id| id.offset).max();
    let open = OpenOptions {
        recovery_point: committed.map_or(durable, |committed| committed.max(durable)),
        clean_stop: false,
        ..OpenOptions::new(directory, options.config.log_config(), now.wall_ms)
    };
    let log = Log::open(disk.clone(), health.clone(), open).await?;
    if let Some((id, error)) = &snapshots.damaged {
        let covered = latest.map_or(Offset::ZERO, |latest| latest.offset);
        if log.log_start_offset() > covered || log.log_end_offset() < id.offset {
            return Err(error.clone().into());
        }
    }
    let start = log.log_start_offset();
    if start > latest.map_or(Offset::ZERO, |latest| latest.offset) {
        return Err(OpenError::NoSnapshot {
            identity: options.identity,
            directory: log.directory(),
            start,
        });
    }
    if let Some(latest) = latest {
        let last_epoch = log.latest_epoch().map_or(LeaderEpoch::NONE, |(epoch, _)| epoch);
        let is_behind = (last_epoch, log.log_end_offset()) < (latest.epoch, latest.offset);
        // The latest snapshot is ahead of the log, so discard the log and restart it at the
        // snapshot's end offset.
        if is_behind && latest != OffsetAndEpoch::BOOTSTRAP {
            log.truncate_fully_and_start_at(latest.offset, now.wall_ms).await?;
        }
    }
    // Fail if a full disk forced recovery to leave damage in the log. The next recovery would
    // truncate the log at that damage, and would remove any records that are appended now.
    log.check_settled()?;
    Ok(log)
}

/// Deletes the snapshots, except the latest, that end before the log start offset. Such a snapshot
/// is useless, because the records between it and the log are missing.
async fn forget_unreachable(
    disk: &dyn Disk,
    directory: &Path,
    log: &Log,
    snapshots: &mut Vec<RetainedSnapshot>,
) -> Result<(), DiskError> {
    let start = log.log_start_offset();
    let Some(latest) = snapshots.last().map(|snapshot| snapshot.id) else {
        return Ok(());
    };
    for gone in snapshots.extract_if(.., |each| each.id.offset < start && each.id != latest) {
        disk::remove_if_there(disk, &snapshot_files::path(directory, gone.id)).await?;
    }
    Ok(())
}

/// Replays the voter changes in the log into `history`. Damage below the latest snapshot is
/// skipped, because the snapshot covers those records. Damage after the snapshot is an error.
async fn replay_log(
    log: &Log,
    latest: Option<OffsetAndEpoch>,
    history: &mut VoterHistory,
) -> Result<(), ReadLogError> {
    let mut position = log.log_start_offset();
    loop {
        let batches = log::read(log, position, log.log_end_offset()).await;
        if let Err(error) = &batches
            && error.is_damage()
            && let Some(latest) = latest.filter(|latest| position < latest.offset)
        {
            position = latest.offset;
            continue;
        }
        let batches = batches?;
        let Some(last) = batches.last() else {
            return Ok(());
        };
        position = last.end_offset;
        for batch in &batches {
            history.replay(batch);
        }
    }
}
