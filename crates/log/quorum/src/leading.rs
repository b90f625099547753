//! The leader's part in copying: what other nodes get of the log and of snapshots (KIP-595,
//! KIP-630).
//!
//! Not the job of this module: the messages.
//!
//! Invariants:
//! - Observers get only what is committed. They never have to drop a record, and learn with the
//!   records that they are committed.
//! - A fetch that brings nothing new waits, and is woken by the next commit or the loss of the
//!   lead, that of a voter by the next append as well. It counts when it comes, and not again.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use net::transport::Address;
use protocol::ErrorCode;
use protocol::ids::{LeaderEpoch, Offset};
use protocol::time::Now;
use raft::{Endpoint, FetchContent, FetchPosition, OffsetAndEpoch, ReplicaKey, Role};
use storage::disk::{DiskErrorKind, DiskFile, OpenMode};
use storage::log::{LogSlice, ReadOutcome, ReadRequest};
use tokio::select;
use tokio::sync::oneshot;
use tokio::time::sleep;

use crate::local_replica::State;
use crate::quorum::Quorum;
use crate::snapshot_files;
use crate::task::Request;

/// The question of an observer, or of a voter that follows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ObserverFetch {
    /// Its id, if it has one: tools have none.
    pub(crate) observer: Option<ReplicaKey>,
    /// The epoch in which it takes this node for the leader.
    pub(crate) leader_epoch: LeaderEpoch,
    /// The end of its log.
    pub(crate) offset: Offset,
    /// The epoch of its last record.
    pub(crate) last_epoch: LeaderEpoch,
    /// Up to where it knows the log to be committed, if it says so (KIP-1166).
    pub(crate) high_watermark: Option<Offset>,
    pub(crate) size_max: usize,
    /// The longest wait for new data.
    pub(crate) wait: Duration,
}

/// The answer.
#[derive(Debug)]
pub(crate) struct LogPart {
    /// None before the leader knows it.
    pub(crate) high_watermark: Option<Offset>,
    pub(crate) content: LogContent,
}

#[derive(Debug)]
pub(crate) enum LogContent {
    /// Nothing that the observer lacks.
    Nothing,
    Records(LogSlice),
    /// The logs have parted: the leader's records of this epoch, or of the last one before the
    /// observer's, end here.
    Parted(OffsetAndEpoch),
    /// The log begins later, and this snapshot has what came before.
    Snapshot(OffsetAndEpoch),
}

/// Bytes of a snapshot file.
#[derive(Debug)]
pub(crate) struct SnapshotPart {
    /// Size of the whole file.
    pub(crate) file_size: u64,
    pub(crate) file: Arc<dyn DiskFile>,
    pub(crate) position: u64,
    pub(crate) size: usize,
}

/// The leader as this node knows it, for those who ask the wrong node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KnownLeader {
    pub(crate) epoch: LeaderEpoch,
    /// None during an election.
    pub(crate) id: Option<i32>,
    /// Its addresses on the listeners of controllers.
    pub(crate) endpoints: Vec<Endpoint>,
}

impl KnownLeader {
    /// The id of the leader and its address on a listener, if both are known.
    pub(crate) fn endpoint(&self, listener: &str) -> Option<(i32, &Endpoint)> {
        let endpoint = self.endpoints.iter().find(|endpoint| endpoint.name == listener);
        self.id.zip(endpoint)
    }
}

impl Quorum {
    /// The part of the log that another node lacks. Waits if there is none.
    ///
    /// # Errors
    /// The code for the node: this one does not lead the epoch, or cannot read its log.
    pub(crate) async fn log_part(
        &self,
        fetch: &ObserverFetch,
        now: Now,
    ) -> Result<LogPart, ErrorCode> {
        let mut deadline = pin!(sleep(fetch.wait));
        let (mut status, mut log_end) = (self.status(), self.log_end.clone());
        let is_voter = self.note_fetch(fetch, now).await?;
        let mut has_waited = false;
        loop {
            status.mark_unchanged();
            log_end.mark_unchanged();
            let part = self.part_for(fetch, now).await;
            if !has_waited && part.as_ref().map_or(true, LogPart::has_data) {
                self.replica.note_catch_up(fetch.observer.map(|key| key.id), fetch.offset);
            }
            let part = part?;
            if part.is_news_for(fetch) {
                return Ok(part);
            }
            has_waited = true;
            select! {
                biased;
                changed = status.changed() => if changed.is_err() {
                    return Err(ErrorCode::BROKER_NOT_AVAILABLE);
                },
                // Without the task the status ends as well.
                _ = log_end.changed(), if is_voter => {}
                () = &mut deadline => return Ok(part),
            }
        }
    }

    /// Notes how far the node is that fetches. Returns whether it is a voter: what is committed may
    /// depend on it.
    async fn note_fetch(&self, fetch: &ObserverFetch, now: Now) -> Result<bool, ErrorCode> {
        if self.replica.lock().is_held_up {
            // The others are to look for a leader that can write.
            return Err(ErrorCode::BROKER_NOT_AVAILABLE);
        }
        let position = fetch.position();
        let is_voter = self.replica.call(now, |raft, context| {
            let is_voter = fetch.observer.is_some_and(|replica| raft.voters().has(replica));
            match is_voter {
                true => raft.fetchable(context, &position).map(|_| true),
                false => raft.on_fetch(context, &position).answer.map(|_| false),
            }
        })?;
        if is_voter {
            let (noted, is_noted) = oneshot::channel();
            let sent = self.send(Request::Fetched(position, noted)).await;
            sent.map_err(|_| ErrorCode::BROKER_NOT_AVAILABLE)?;
            // The task drops it when it cannot take it; the next fetch says the same.
            let _ = is_noted.await;
        }
        Ok(is_voter)
    }

    /// Bytes of a snapshot from `position` on.
    ///
    /// # Errors
    /// The code for the response.
    pub(crate) async fn snapshot_part(
        &self,
        id: OffsetAndEpoch,
        position: u64,
        size_max: usize,
    ) -> Result<SnapshotPart, ErrorCode> {
        let is_retained = {
            let state = self.replica.lock();
            state.snapshots.retained.iter().any(|snapshot| snapshot.id == id)
        };
        if id == OffsetAndEpoch::BOOTSTRAP || !is_retained {
            return Err(ErrorCode::SNAPSHOT_NOT_FOUND);
        }
        let path = snapshot_files::path(&self.replica.log.directory(), id);
        let failed = |error: storage::disk::DiskError| match error.kind() {
            // It was removed meanwhile.
            DiskErrorKind::NotFound => ErrorCode::SNAPSHOT_NOT_FOUND,
            // Controllers of Apache Kafka try this again. With any other code, they take an answer
            // without bytes for an empty snapshot, and begin their log behind that.
            _ => ErrorCode::BROKER_NOT_AVAILABLE,
        };
        let file = self.replica.disk.open(&path, OpenMode::Read).await.map_err(failed)?;
        let file_size = file.size().await.map_err(failed)?;
        if position >= file_size {
            return Err(ErrorCode::POSITION_OUT_OF_RANGE);
        }
        let left = usize::try_from(file_size - position).unwrap_or(usize::MAX);
        Ok(SnapshotPart { file_size, file, position, size: left.min(size_max) })
    }

    /// Offset of the first record in the log.
    pub fn log_start_offset(&self) -> Offset {
        self.replica.log.log_start_offset()
    }

    /// The leader that this node knows of.
    pub(crate) fn known_leader(&self) -> KnownLeader {
        let state = self.replica.lock();
        let raft = &state.raft;
        let epoch = raft.role().epoch();
        let (id, endpoints) = match raft.role() {
            Role::Leader(_) => (Some(raft.local().key.id), raft.local().endpoints.clone()),
            Role::Follower(follower) => {
                let leader = raft.voters().voter(follower.leader_id);
                let endpoints = leader.map(|leader| leader.endpoints.clone());
                // This log may not have the leader among the voters yet, or not any more.
                let endpoints =
                    endpoints.unwrap_or_else(|| told_endpoint(&state).into_iter().collect());
                (Some(follower.leader_id), endpoints)
            }
            Role::Unattached(_) | Role::Candidate(_) => (None, Vec::new()),
        };
        KnownLeader { epoch, id, endpoints }
    }

    async fn part_for(&self, fetch: &ObserverFetch, now: Now) -> Result<LogPart, ErrorCode> {
        let position = fetch.position();
        let fetchable =
            self.replica.call(now, |raft, context| raft.fetchable(context, &position))?;
        let content = match fetchable.content {
            FetchContent::Parted(end) => LogContent::Parted(end),
            FetchContent::Snapshot(id) => LogContent::Snapshot(id),
            FetchContent::Records => {
                let request = ReadRequest::new(fetch.offset, fetchable.upper_bound, fetch.size_max);
                match self.replica.log.read(&request).await {
                    Ok(ReadOutcome::Slice(slice)) => LogContent::Records(slice),
                    // The log start has moved past it: the next fetch is told of a snapshot.
                    Ok(
                        ReadOutcome::AtEnd | ReadOutcome::Remote | ReadOutcome::OutOfRange { .. },
                    ) => LogContent::Nothing,
                    Err(_) => return Err(ErrorCode::KAFKA_STORAGE_ERROR),
                }
            }
        };
        Ok(LogPart { high_watermark: fetchable.high_watermark, content })
    }
}

impl ObserverFetch {
    const fn position(&self) -> FetchPosition {
        FetchPosition {
            replica: self.observer,
            epoch: self.leader_epoch,
            log_end: OffsetAndEpoch { offset: self.offset, epoch: self.last_epoch },
        }
    }
}

impl LogPart {
    const fn has_data(&self) -> bool {
        matches!(self.content, LogContent::Records(_) | LogContent::Snapshot(_))
    }

    fn is_news_for(&self, fetch: &ObserverFetch) -> bool {
        let has_content = !matches!(self.content, LogContent::Nothing);
        has_content || fetch.high_watermark.is_some_and(|known| self.high_watermark > Some(known))
    }
}

/// The address that the leader or another node has told, on the listener of the quorum.
fn told_endpoint(state: &State) -> Option<Endpoint> {
    let Address { host, port } = state.leader_address.clone()?;
    let name = state.raft.local().endpoints.first()?.name.clone();
    Some(Endpoint { name, host, port })
}
