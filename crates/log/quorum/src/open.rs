//! Opens the quorum: log, snapshots and election state of the disk make up the replica.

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
    /// The parent of the log's directory, claimed by this process.
    pub log_dir: PathBuf,
    /// `node.id`.
    pub node_id: i32,
    /// `directory.id` of the log directory, if it has one.
    pub directory_id: Option<Uuid>,
    /// The addresses of this controller for other nodes.
    pub endpoints: Vec<Endpoint>,
    /// `controller.quorum.voters`; used while `kraft.version` is 0.
    pub configured_voters: VoterSet,
    pub config: QuorumLogConfig,
    /// The way to the leader for a node that is no controller; none for a controller.
    pub observer: Option<ObserverOptions>,
}

/// Reasons why a quorum cannot be opened.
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
    /// A record behind the latest snapshot is damaged, and nothing replaces it.
    #[error(
        "{source}; no snapshot has these records (`{} {}/*.log` shows what can be read): {}",
        identity.advice.dump_command,
        directory.display(),
        identity.advice.repair
    )]
    Damaged { identity: &'static LogIdentity, directory: PathBuf, source: ReadLogError },
    #[error(transparent)]
    Snapshot(#[from] SnapshotFileError),
    /// `quorum-state` is malformed, and this node is the only voter or never votes.
    #[error(
        "read {}: {source}; the file can be removed: this node is the only voter, and the log \
         has the last epoch",
        path.display()
    )]
    QuorumState { path: PathBuf, source: MalformedQuorumState },
    /// `quorum-state` is malformed, and there are other voters.
    #[error(
        "read {}: {source}; the vote of this node is lost, and a second vote in the same epoch \
         could elect two leaders: remove the file only while the other voters have a leader",
        path.display()
    )]
    LostVote { path: PathBuf, source: MalformedQuorumState },
    /// The log begins behind records that no snapshot has.
    #[error(
        "open {} log {}: it begins at offset {start}, and no snapshot covers the earlier \
         records: {}",
        identity.content,
        directory.display(),
        identity.advice.repair
    )]
    NoSnapshot { identity: &'static LogIdentity, directory: PathBuf, start: Offset },
    /// Segments were truncated or deleted. A crash does not cause this.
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
    /// `partition.metadata` is malformed. It has only the identity's topic id.
    #[error("{0}; the file can be removed: the next start writes it again")]
    PartitionMetadata(CheckpointError),
    #[error(transparent)]
    SoleVoter(#[from] SoleVoterError),
}

/// The way of a controller to the others, and its behaviour among them.
#[derive(Debug, Clone)]
pub struct VoterOptions {
    /// As for an observer.
    pub others: ObserverOptions,
    /// `controller.quorum.auto.join.enable`: whether it gets itself a vote.
    pub joins: bool,
    pub timeouts: Timeouts,
    /// The seed of the random time-outs, another one for each node and each start.
    pub seed: u64,
}

impl Quorum {
    /// Opens the quorum of an observer, or of the only voter. It begins when its task is run.
    ///
    /// # Errors
    /// When the disk fails, a file is malformed, or a controller is not the only voter.
    pub async fn open(
        disk: Arc<dyn Disk>,
        health: Arc<DirectoryHealth>,
        options: QuorumOptions,
        now: Now,
    ) -> Result<(Self, QuorumTask), OpenError> {
        Self::open_as(disk, health, options, None, now).await
    }

    /// Opens the quorum of a controller that knows the way to others, whether or not it is a voter
    /// yet. It begins when its task is run.
    ///
    /// # Errors
    /// When the disk fails, or a file is malformed.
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
                // A crash has come between a truncation and its checkpoint, or this start has
                // truncated the log. The next recovery must not trust what is appended from now on.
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
                // Only what was committed gets into a snapshot.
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
            // Only now it is sure whether there are other voters.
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
            Ok(Self::new(replica, config, others.map(Arc::new)))
        })
    }

    /// Damage that was found in the log when it was opened. Snapshots have what was there.
    pub fn damaged(&self) -> &[Damaged] {
        self.replica.log.damaged()
    }

    /// The part that was removed from the end of the log when it was opened.
    pub fn lost(&self) -> Option<&Lost> {
        self.replica.log.lost()
    }
}

impl LogIdentity {
    /// Creates the directory of the log with its `partition.metadata`, unless they exist.
    ///
    /// # Errors
    /// When the disk fails, or that file is malformed.
    pub async fn create_directory(&self, disk: &dyn Disk, log_dir: &Path) -> Result<(), OpenError> {
        log::create_directory(disk, self, log_dir).await.map_err(|error| match error {
            CheckpointError::Malformed { .. } => OpenError::PartitionMetadata(error),
            error @ CheckpointError::Disk(_) => error.into(),
        })
    }
}

/// Either checkpoint alone may exceed the end after a crash: the recovery point because of a
/// truncation, and the high watermark because other voters have flushed first.
fn check_end(log: &Log, options: &QuorumOptions, saved: Checkpoints) -> Result<(), OpenError> {
    let (end, committed) = (log.log_end_offset(), saved.recovery_point.min(saved.high_watermark));
    if options.config.rejects_lost_records && end < committed {
        let (identity, directory) = (options.identity, log.directory());
        return Err(OpenError::LostRecords { identity, directory, end, committed });
    }
    Ok(())
}

/// The number of voters on other nodes.
fn count_others(raft: &Raft) -> usize {
    let local_id = raft.local().key.id;
    raft.voters().iter().filter(|voter| voter.key.id != local_id).count()
}

/// Checks that there can be a leader. A controller that knows the way to other voters, or to nodes
/// that know them, finds out.
pub(crate) fn check_voters(raft: &Raft, knows_others: bool) -> Result<(), SoleVoterError> {
    let is_alone = count_others(raft) == 0 && raft.voters().count() > 0;
    match raft.is_observer() || !knows_others || is_alone {
        true => raft.check_sole_voter(),
        false => Ok(()),
    }
}

/// The voters by the snapshots and the log.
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
            // It says only who the voters were before the latest one.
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

/// Opens the log as after a crash always: Kafka does not mark it as closed cleanly either. What was
/// written down as durable stays, damaged or not, and so does what a snapshot holds, because that
/// was committed: Kafka writes no recovery point down. The log has to hold what damaged snapshots
/// held.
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
        // A snapshot that ends after the log replaces all of it.
        if is_behind && latest != OffsetAndEpoch::BOOTSTRAP {
            log.truncate_fully_and_start_at(latest.offset, now.wall_ms).await?;
        }
    }
    // Records behind damage that was not flushed were not committed, and must not be now.
    log.check_settled()?;
    Ok(log)
}

/// Removes snapshots from before the log's start: the records between are missing.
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

/// Replays the voters of the log. What is damaged below the latest snapshot is passed over, because
/// the snapshot holds it; behind the snapshot nothing replaces it.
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
