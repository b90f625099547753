//! A follower's requests for data, whose responses may take longer than any timeout of the quorum.
//!
//! Unlike in Kafka, the request timeout restarts while a response is arriving, and the follower
//! sends keep-alives on a second connection. Otherwise one large batch on a slow link would end
//! every epoch, and never commit.
//!
//! A keep-alive is a FetchSnapshot for a snapshot that is never served. It reports no offset, so it
//! commits nothing.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use net::peer::{Peer, PeerConnection, PeerError};
use net::request_connection::{RequestError, ResponseBytes};
use net::timers::Timers;
use protocol::api_key::Request;
use protocol::generated::FetchSnapshotRequest;
use protocol::generated::fetch_snapshot_request::{PartitionSnapshot, SnapshotId, TopicSnapshot};
use protocol::ids::LeaderEpoch;
use protocol::{ErrorCode, Uuid};
use raft::OffsetAndEpoch;
use tokio::select;
use tokio::sync::Notify;

use crate::local_replica::LocalReplica;

/// The interval of keep-alives, and of reports of progress.
const INTERVAL: Duration = Duration::from_millis(250);
/// The limit for a response that keeps arriving.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3600);

pub(crate) struct Transfer {
    pub(crate) peer: Arc<Peer>,
    /// The same node. It is connected by the first keep-alive.
    pub(crate) keep_alive_peer: Arc<Peer>,
    pub(crate) cluster_id: String,
    /// The epoch of the leader.
    pub(crate) epoch: LeaderEpoch,
    pub(crate) replica: Arc<LocalReplica>,
    pub(crate) request_timeout: Duration,
    pub(crate) timers: Timers,
    /// Notified when the leader has sent something.
    pub(crate) contact: Arc<Notify>,
}

impl Transfer {
    /// Sends a request. It times out when its response stalls, or outlasts the leader's epoch.
    pub(crate) async fn request<'a, R: Request<'a>>(
        &self,
        request: impl FnOnce(i16) -> R,
    ) -> Result<ResponseBytes<R>, PeerError> {
        let connection = self.peer.connection().await?;
        select! {
            biased;
            response = self.peer.ask(RESPONSE_TIMEOUT, request) => response,
            () = self.watch(&connection) => Err(RequestError::TimedOut(R::KEY).into()),
        }
    }

    /// Sends keep-alives during local work, such as the fsync of a snapshot.
    pub(crate) async fn during<T>(&self, work: impl Future<Output = T>) -> T {
        let keeping_alive = async {
            self.keep_alive().await;
            pending().await
        };
        select! {
            biased;
            output = work => output,
            never = keeping_alive => never,
        }
    }

    /// The request for the bytes of a snapshot from `position` on.
    pub(crate) fn snapshot_request(
        &self,
        id: OffsetAndEpoch,
        position: u64,
        max_bytes: i32,
    ) -> FetchSnapshotRequest<'_> {
        let local = self.replica.fetching_key();
        FetchSnapshotRequest {
            cluster_id: Some(self.cluster_id.as_str().into()),
            replica_id: local.id,
            max_bytes,
            topics: vec![TopicSnapshot {
                name: self.replica.identity.topic.into(),
                partitions: vec![PartitionSnapshot {
                    partition: 0,
                    current_leader_epoch: self.epoch.0,
                    snapshot_id: SnapshotId { end_offset: id.offset.0, epoch: id.epoch.0 },
                    position: i64::try_from(position).unwrap_or(i64::MAX),
                    replica_directory_id: local.directory_id.unwrap_or(Uuid::ZERO),
                }],
            }],
        }
    }

    /// Returns when the response is no longer worth waiting for.
    async fn watch(&self, connection: &PeerConnection) {
        if !self.has_progress(connection).await {
            return;
        }
        let arriving = async {
            while self.has_progress(connection).await {
                self.timers.sleep(INTERVAL).await;
            }
        };
        select! {
            biased;
            () = arriving => {}
            () = Box::pin(self.keep_alive()) => {}
        }
    }

    async fn has_progress(&self, connection: &PeerConnection) -> bool {
        select! {
            biased;
            () = connection.progressed() => self.contact.notify_one(),
            () = self.timers.sleep(self.request_timeout) => return false,
        }
        true
    }

    /// Returns when the peer no longer leads the epoch.
    async fn keep_alive(&self) {
        if self.replica.lock().raft.is_observer() {
            return pending().await;
        }
        loop {
            self.timers.sleep(INTERVAL).await;
            match self.send_keep_alive().await {
                Some(ErrorCode::SNAPSHOT_NOT_FOUND) => self.contact.notify_one(),
                Some(ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::FENCED_LEADER_EPOCH) => return,
                _ => {}
            }
        }
    }

    async fn send_keep_alive(&self) -> Option<ErrorCode> {
        let request = |_| self.snapshot_request(OffsetAndEpoch::BOOTSTRAP, 0, 1);
        let response = self.keep_alive_peer.ask(self.request_timeout, request).await.ok()?;
        Some(response.decode().ok()?.topics.first()?.partitions.first()?.error_code)
    }
}
