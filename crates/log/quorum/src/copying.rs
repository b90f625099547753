//! Implements the follower's side of replication (KIP-595, KIP-630). The follower fetches missing
//! records and snapshots, one request at a time, and discovers the leader from the responses.
//!
//! This module does not apply the responses to the log. The quorum's task does that.
//!
//! Invariants:
//! - An in-flight request runs until it completes, fails or times out, unless the leader or the
//!   leader's address changes. Other work does not cancel the request, because the responses on its
//!   connection arrive in order.
//! - If no leader is known or the last leader does not respond, the configured addresses are tried
//!   in turn, with a growing backoff. A node that has not responded is skipped for several
//!   attempts, because each attempt to reach a dead machine takes a full timeout.

use std::collections::BTreeMap;
use std::fmt;
use std::future::pending;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use net::BoxFuture;
use net::SpawnInSet;
use net::connector::Connector;
use net::peer::{CurrentPeer, ExpectedNode, PeerError, PeerOptions};
use net::request_connection::{RequestConnectionOptions, RequestError};
use net::transport::Address;
use protocol::generated::FetchRequest;
use protocol::generated::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use protocol::generated::fetch_response::PartitionData;
use protocol::ids::{LeaderEpoch, Offset};
use protocol::wire::Records;
use protocol::{Backoff, ErrorCode, Uuid};
use raft::{
    FetchAnswer, FetchContent, LeaderAndEpoch, NextFetch, OffsetAndEpoch, Role, SnapshotFileKind,
    SnapshotFileName, Voter,
};
use storage::disk::{self, DiskError};
use thiserror::Error;
use tokio::select;
use tokio::sync::{Mutex, Notify, watch};
use tokio::task::JoinSet;

use crate::identity::LogIdentity;
use crate::local_replica::LocalReplica;
use crate::snapshot_files::{self, SnapshotFile};
use crate::transfer::Transfer;

/// The `max_wait_ms` of a Fetch, which limits how long the leader waits for new data. Kafka uses
/// the same value.
const WAIT_MS: i32 = 500;
/// The maximum backoff after consecutive fetch failures.
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// The number of consecutive fetch failures between two resets of the list of unresponsive nodes.
/// After a reset, those nodes are tried again.
const FAILURES_WITHOUT_SILENT: u32 = 8;
/// The last Fetch version that has the replica id in the top-level `replica_id` field. Later
/// versions have the id in `replica_state`.
const LAST_WITH_REPLICA_ID: i16 = 14;
/// The bytes that a response may need for its other fields, in addition to the records.
const ANSWER_OVERHEAD: usize = 64 << 10;

/// The settings with which a node connects to the quorum's controllers and fetches from them.
#[derive(Debug, Clone)]
pub struct ObserverOptions {
    /// The connector that opens connections with the security settings of the controller listener.
    pub connector: Connector,
    pub cluster_id: String,
    /// The name of the listener on which controllers are reached, which is the first entry of
    /// `controller.listener.names`.
    pub listener: String,
    /// The addresses at which to look for the leader. On brokers and controllers, these are
    /// `controller.quorum.bootstrap.servers`, followed by the addresses in
    /// `controller.quorum.voters`.
    pub bootstrap: Vec<Address>,
    /// Configured addresses by node id, which take precedence over the addresses in the log and in
    /// responses. All of these nodes may have left the quorum, so a node with fixed addresses also
    /// looks for the leader at the voters in its log. The map is empty on brokers and controllers,
    /// and only the ZooKeeper server fills it.
    pub fixed_addresses: BTreeMap<i32, Address>,
    /// The value of `controller.quorum.request.timeout.ms`.
    pub request_timeout: Duration,
    /// The initial retry backoff (`controller.quorum.retry.backoff.ms`), which doubles with each
    /// consecutive failure.
    pub retry_pause: Duration,
    /// The size limit of a Fetch response (`controller.quorum.fetch.max.bytes`).
    pub fetch_bytes_max: i32,
    /// The size limit of a FetchSnapshot response (`controller.quorum.fetch.snapshot.max.bytes`).
    pub snapshot_bytes_max: i32,
}

/// The latest failed attempt of this node to fetch the log. The node keeps retrying.
#[derive(Debug, Clone)]
pub struct FetchFailure {
    identity: &'static LogIdentity,
    /// The address to which the failed request was sent.
    pub address: Address,
    pub reason: CopyError,
}

#[derive(Debug, Clone, Error)]
pub enum CopyError {
    #[error(transparent)]
    Peer(#[from] PeerError),
    #[error("it returned {0:?}")]
    Refused(ErrorCode),
    #[error("it does not serve this log")]
    OtherLog,
    #[error("it sent a corrupt snapshot")]
    DamagedSnapshot,
    #[error("it sent corrupt records")]
    DamagedRecords,
    #[error("this node's disk is full")]
    NoSpace,
    #[error(transparent)]
    Disk(#[from] DiskError),
}

/// A decoded Fetch response.
#[derive(Debug)]
pub(crate) struct LogAnswer {
    pub(crate) answer: FetchAnswer,
    /// The leader's address, if the response or the fixed addresses provide it.
    pub(crate) leader_address: Option<Address>,
    pub(crate) records: Vec<u8>,
}

/// The result of a Fetch or of a snapshot download.
#[derive(Debug)]
pub(crate) enum Copied {
    Log(Result<LogAnswer, CopyError>),
    /// The result of downloading the snapshot with this id. On success, the file is on disk and the
    /// value is its size in bytes.
    Snapshot(OffsetAndEpoch, Result<u64, CopyError>),
}

pub(crate) struct Fetcher {
    options: Arc<ObserverOptions>,
    replica: Arc<LocalReplica>,
    peer: CurrentPeer,
    keep_alive_peer: CurrentPeer,
    fetch_failure: watch::Sender<Option<FetchFailure>>,
    /// The in-flight request, if any. Its task returns the target address together with the result.
    request: JoinSet<(Address, Copied)>,
    /// The signal that is notified whenever a slow transfer shows that the leader is still alive.
    contact: Arc<Notify>,
    download: Arc<Mutex<Option<Download>>>,
    failure_count: u32,
    /// The addresses that have failed in the current round through all known addresses.
    tried: Vec<Address>,
    /// The addresses that have timed out or were unreachable. They are skipped for several
    /// attempts.
    silent: Vec<Address>,
    /// The leader's address, if the last attempt found a different node at that address.
    misdirected: Option<Address>,
}

/// A partly downloaded snapshot. The download is resumed only within the same leader epoch, because
/// another leader's snapshot file may have different bytes.
struct Download {
    epoch: LeaderEpoch,
    id: OffsetAndEpoch,
    file: SnapshotFile,
}

impl CopyError {
    /// Returns true if the connection was refused, which means that no process listens at the
    /// address.
    pub(crate) fn is_refused_connection(&self) -> bool {
        matches!(
            self,
            Self::Peer(PeerError::Request(RequestError::Connect { source, .. }))
                if source.kind() == ErrorKind::ConnectionRefused
        )
    }

    /// Returns true if an established connection was closed or failed before the response arrived.
    const fn is_ended_connection(&self) -> bool {
        matches!(
            self,
            Self::Peer(PeerError::Request(RequestError::Closed | RequestError::Failed(_)))
        )
    }

    /// Returns true if the request timed out, or if connecting failed for a reason other than a
    /// refused connection.
    fn is_silence(&self) -> bool {
        let is_silence = |error: &RequestError| {
            matches!(error, RequestError::Connect { .. } | RequestError::TimedOut(_))
        };
        matches!(self, Self::Peer(PeerError::Request(error)) if is_silence(error))
            && !self.is_refused_connection()
    }
}

impl ObserverOptions {
    /// Shares these options, with a connector that counts the quorum's traffic for its metrics.
    pub(crate) fn counted(self) -> Arc<Self> {
        Arc::new(Self { connector: self.connector.counted(), ..self })
    }

    /// Returns the voter's fixed address if there is one, or else the voter's endpoint on the
    /// controller listener.
    pub(crate) fn address_of(&self, voter: &Voter) -> Option<Address> {
        let on_listener = voter.endpoints.iter().find(|each| each.name == self.listener);
        let listed = || on_listener.map(|it| Address::new(it.host.clone(), it.port));
        self.fixed_addresses.get(&voter.key.id).cloned().or_else(listed)
    }

    /// Returns the backoff after `failure_count` consecutive failures. The backoff is at most
    /// `max`, unless the configured initial backoff is longer.
    pub(crate) fn pause(&self, failure_count: u32, max: Duration) -> Duration {
        match failure_count {
            0 => Duration::ZERO,
            _ => Backoff::new(self.retry_pause, max.max(self.retry_pause)).delay(failure_count),
        }
    }

    /// Returns the cluster id and node id that a connection to the controller `node_id` must
    /// verify.
    pub(crate) fn expected_node(&self, node_id: i32) -> ExpectedNode {
        ExpectedNode { cluster_id: self.cluster_id.as_str().into(), node_id }
    }

    /// Creates a client for requests from this node to another node of the quorum.
    pub(crate) fn peer(&self, local_id: i32, in_flight_count_max: usize) -> CurrentPeer {
        let bytes_max = self.fetch_bytes_max.max(self.snapshot_bytes_max);
        // The leader always sends the first batch in full, even if the batch exceeds the fetch size
        // limit.
        let response_bytes_max = (bytes_max as usize).max(raft::BATCH_BYTES_MAX) + ANSWER_OVERHEAD;
        let connection = RequestConnectionOptions {
            client_id: format!("raft-client-{local_id}"),
            response_bytes_max,
            in_flight_count_max,
            connect_timeout: self.request_timeout,
        };
        let peer_options = PeerOptions { connection, backoff: Backoff::NONE };
        CurrentPeer::new(self.connector.clone(), peer_options)
    }
}

impl Fetcher {
    pub(crate) fn new(
        options: Arc<ObserverOptions>,
        replica: Arc<LocalReplica>,
        fetch_failure: watch::Sender<Option<FetchFailure>>,
    ) -> Self {
        let local_id = replica.lock().raft.local().key.id;
        let (peer, keep_alive_peer) = (options.peer(local_id, 1), options.peer(local_id, 1));
        Self {
            options,
            replica,
            peer,
            keep_alive_peer,
            fetch_failure,
            request: JoinSet::new(),
            contact: Arc::default(),
            download: Arc::default(),
            failure_count: 0,
            tried: Vec::new(),
            silent: Vec::new(),
            misdirected: None,
        }
    }

    /// Returns true if no request is in flight.
    pub(crate) fn is_idle(&self) -> bool {
        self.request.is_empty()
    }

    /// Starts a Fetch from the position in `next`, unless a request is already in flight.
    pub(crate) fn begin(&mut self, next: NextFetch) {
        if self.is_idle() {
            let options = Arc::clone(&self.options);
            self.ask(next.epoch, move |transfer| {
                Box::pin(async move { Copied::Log(fetch(&transfer, &options, &next).await) })
            });
        }
    }

    /// Cancels the in-flight request and resets the backoff, after the leader or the leader's
    /// address has changed. The request may be waiting for a node that has stopped.
    pub(crate) fn turn_to_leader(&mut self) {
        self.request = JoinSet::new();
        self.forget_failures();
    }

    fn forget_failures(&mut self) {
        self.failure_count = 0;
        self.tried.clear();
        self.silent.clear();
        self.misdirected = None;
    }

    /// Starts or resumes the download of the leader's snapshot `id`.
    pub(crate) fn begin_snapshot(&mut self, epoch: LeaderEpoch, id: OffsetAndEpoch) {
        let (size_max, download) = (self.options.snapshot_bytes_max, Arc::clone(&self.download));
        self.ask(epoch, move |transfer| {
            Box::pin(async move {
                let download = &mut *download.lock().await;
                Copied::Snapshot(id, fetch_snapshot(&transfer, id, size_max, download).await)
            })
        });
    }

    fn ask(
        &mut self,
        epoch: LeaderEpoch,
        request: impl FnOnce(Transfer) -> BoxFuture<'static, Copied>,
    ) {
        let Some(address) = self.address() else {
            return;
        };
        let expected = self.expected_at(&address);
        let timers = self.options.connector.timers().clone();
        let asked = request(Transfer {
            peer: self.peer.node_at(&address, expected.clone()),
            keep_alive_peer: self.keep_alive_peer.node_at(&address, expected),
            cluster_id: self.options.cluster_id.clone(),
            epoch,
            replica: Arc::clone(&self.replica),
            request_timeout: self.options.request_timeout,
            timers: timers.clone(),
            contact: Arc::clone(&self.contact),
        });
        let pause = self.options.pause(self.failure_count, PAUSE_MAX);
        self.request.spawn_boxed(async move {
            if pause > Duration::ZERO {
                timers.sleep(pause).await;
            }
            (address, asked.await)
        });
    }

    /// Returns the identity that the node at `address` must have: the leader's identity at the
    /// leader's address, or `None` if any node is acceptable. If the leader's address is also a
    /// bootstrap address, any node is accepted on the attempt after a mismatch, because the leader
    /// may be gone.
    fn expected_at(&mut self, address: &Address) -> Option<ExpectedNode> {
        let was_misdirected = self.misdirected.take_if(|it| it == address).is_some();
        if was_misdirected && self.options.bootstrap.contains(address) {
            return None;
        }
        let state = self.replica.lock();
        match state.raft.role() {
            Role::Follower(follower) if state.leader_address.as_ref() == Some(address) => {
                Some(self.options.expected_node(follower.leader_id))
            }
            _ => None,
        }
    }

    /// Chooses the address for the next request. The leader's address comes first, if it is known.
    /// After failures, the bootstrap addresses and the addresses from `unlisted_voter_addresses`
    /// are tried in turn.
    fn address(&mut self) -> Option<Address> {
        let leader = self.replica.lock().leader_address.clone();
        let voters = self.unlisted_voter_addresses();
        let all = Vec::from_iter(leader.iter().chain(&self.options.bootstrap).chain(&voters));
        if self.failure_count.is_multiple_of(FAILURES_WITHOUT_SILENT)
            || all.iter().all(|address| self.silent.contains(address))
        {
            self.silent.clear();
        }
        let answers = |address: &&&Address| !self.silent.contains(address);
        let is_new = |address: &&&Address| answers(address) && !self.tried.contains(address);
        if let Some(next) = all.iter().find(is_new) {
            return Some((*next).clone());
        }
        let next = all.iter().find(answers).map(|next| (*next).clone());
        self.tried.clear();
        next
    }

    /// Returns the addresses of the voters that are missing from
    /// [`ObserverOptions::fixed_addresses`]. Returns no addresses if that map is empty.
    fn unlisted_voter_addresses(&self) -> Vec<Address> {
        let fixed = &self.options.fixed_addresses;
        if fixed.is_empty() {
            return Vec::new();
        }
        let state = self.replica.lock();
        let unlisted = state.raft.voters().iter().filter(|it| !fixed.contains_key(&it.key.id));
        unlisted.filter_map(|voter| self.options.address_of(voter)).collect()
    }

    /// Waits for the in-flight request, and returns its target address and result. Returns `None`
    /// before the request completes if the leader shows that it is alive, by sending response bytes
    /// or by responding to a keep-alive. Waits forever if no request is in flight. This method is
    /// cancel safe.
    pub(crate) async fn next(&mut self) -> Option<(Address, Copied)> {
        let Self { request, contact, .. } = self;
        let answered = async {
            match request.join_next().await {
                Some(Ok(answered)) => answered,
                // Either no request is in flight or the runtime is shutting down, so never
                // complete.
                Some(Err(_)) | None => pending().await,
            }
        };
        select! {
            biased;
            answered = answered => Some(answered),
            () = contact.notified() => None,
        }
    }

    /// Records a successful fetch, which resets the backoff and clears the reported failure.
    pub(crate) fn note_success(&mut self) {
        self.forget_failures();
        self.clear_fetch_failure();
    }

    /// Clears the published fetch failure, because this node has reached the leader or has become
    /// the leader.
    pub(crate) fn clear_fetch_failure(&self) {
        self.fetch_failure.send_if_modified(|fetch_failure| fetch_failure.take().is_some());
    }

    /// Records and publishes a failed request. The next request waits for a backoff, and usually
    /// goes to another address.
    pub(crate) fn note_failure(&mut self, address: Address, reason: CopyError) {
        self.failure_count = self.failure_count.saturating_add(1);
        // A broken connection does not show that the node is down, so leave the address eligible
        // for the next attempt.
        if !reason.is_ended_connection() {
            self.tried.push(address.clone());
        }
        if reason.is_silence() {
            self.silent.push(address.clone());
        }
        if matches!(reason, CopyError::Peer(PeerError::WrongNode { .. })) {
            self.misdirected = Some(address.clone());
        }
        // Reconnect for the next attempt, because the host name may resolve to several controllers
        // or to a new IP address.
        self.peer.disconnect();
        self.keep_alive_peer.disconnect();
        let identity = self.replica.identity;
        self.fetch_failure.send_replace(Some(FetchFailure { identity, address, reason }));
    }

    /// Looks up the leader's address in the voter set or the fixed addresses. This is needed when a
    /// response names the leader without an address.
    pub(crate) fn address_of(&self, leader_id: i32) -> Option<Address> {
        let state = self.replica.lock();
        match state.raft.voters().voter(leader_id) {
            Some(voter) => self.options.address_of(voter),
            None => self.options.fixed_addresses.get(&leader_id).cloned(),
        }
    }
}

/// Sends a Fetch for the records from the position in `next`, and decodes the response.
async fn fetch(
    transfer: &Transfer,
    options: &ObserverOptions,
    next: &NextFetch,
) -> Result<LogAnswer, CopyError> {
    let (identity, local) = (transfer.replica.identity, transfer.replica.fetching_key());
    let partition = FetchPartition {
        partition: 0,
        current_leader_epoch: next.epoch.0,
        fetch_offset: next.from.offset.0,
        last_fetched_epoch: next.from.epoch.0,
        partition_max_bytes: options.fetch_bytes_max,
        replica_directory_id: local.directory_id.unwrap_or(Uuid::ZERO),
        high_watermark: next.high_watermark.map_or(-1, |offset| offset.0),
        ..FetchPartition::default()
    };
    let request = |version| FetchRequest {
        cluster_id: Some(options.cluster_id.as_str().into()),
        replica_id: if version <= LAST_WITH_REPLICA_ID { local.id } else { -1 },
        replica_state: match version {
            ..=LAST_WITH_REPLICA_ID => ReplicaState::default(),
            _ => ReplicaState { replica_id: local.id, ..ReplicaState::default() },
        },
        max_wait_ms: WAIT_MS,
        max_bytes: options.fetch_bytes_max,
        topics: vec![FetchTopic {
            topic: identity.topic.into(),
            topic_id: identity.topic_id,
            partitions: vec![partition.clone()],
        }],
        ..FetchRequest::default()
    };
    let answer = transfer.request(request).await?;
    let response = answer.decode().map_err(|error| PeerError::from(RequestError::from(error)))?;
    if response.error_code != ErrorCode::NONE {
        return Err(CopyError::Refused(response.error_code));
    }
    let partition = response.responses.first().and_then(|topic| topic.partitions.first());
    let partition = partition.ok_or(CopyError::OtherLog)?;
    let leader_id = Some(partition.current_leader.leader_id).filter(|id| *id >= 0);
    if partition.current_leader.leader_epoch < 0 {
        // A quorum node includes its leader epoch in every response, so this responder does not
        // serve the quorum's log.
        return Err(CopyError::OtherLog);
    }
    let leader = response.node_endpoints.iter().find(|node| Some(node.node_id) == leader_id);
    let answer = FetchAnswer {
        from: next.from,
        error: partition.error_code,
        current: LeaderAndEpoch {
            epoch: LeaderEpoch(partition.current_leader.leader_epoch),
            leader_id,
        },
        high_watermark: Some(Offset(partition.high_watermark)).filter(|it| *it >= Offset::ZERO),
        content: content(partition),
    };
    let named = || Some(Address::new(leader?.host.to_string(), u16::try_from(leader?.port).ok()?));
    let fixed = leader_id.and_then(|id| options.fixed_addresses.get(&id));
    Ok(LogAnswer {
        answer,
        leader_address: fixed.cloned().or_else(named),
        records: match partition.records {
            Some(Records::Inline(bytes)) => bytes.to_vec(),
            Some(Records::External { .. }) | None => Vec::new(),
        },
    })
}

fn content(partition: &PartitionData<'_>) -> FetchContent {
    let (parted, snapshot) = (&partition.diverging_epoch, &partition.snapshot_id);
    if parted.epoch >= 0 {
        let (offset, epoch) = (Offset(parted.end_offset), LeaderEpoch(parted.epoch));
        return FetchContent::Parted(OffsetAndEpoch { offset, epoch });
    }
    if snapshot.epoch >= 0 {
        let (offset, epoch) = (Offset(snapshot.end_offset), LeaderEpoch(snapshot.epoch));
        return FetchContent::Snapshot(OffsetAndEpoch { offset, epoch });
    }
    FetchContent::Records
}

/// Downloads a snapshot and returns its size in bytes. After a network failure, the partial file
/// stays in `download` so that the next call can resume it.
async fn fetch_snapshot(
    transfer: &Transfer,
    id: OffsetAndEpoch,
    size_max: i32,
    download: &mut Option<Download>,
) -> Result<u64, CopyError> {
    let (disk, epoch) = (transfer.replica.disk.as_ref(), transfer.epoch);
    if let Some(stale) = download.take_if(|it| (it.epoch, it.id) != (epoch, id)) {
        stale.discard(&transfer.replica).await?;
    }
    let path = snapshot_files::path(&transfer.replica.log.directory(), id);
    let file = match download.take() {
        Some(download) => download.file,
        None => SnapshotFile::create(disk, path).await?,
    };
    let fetched =
        fetch_parts(transfer, download.insert(Download { epoch, id, file }), size_max).await;
    if let Err(error @ CopyError::Peer(_)) = fetched {
        return Err(error);
    }
    let download = download.take().expect("it was just inserted");
    if let Err(error) = fetched {
        download.discard(&transfer.replica).await?;
        return Err(error);
    }
    Ok(transfer.during(download.file.complete(disk)).await?)
}

async fn fetch_parts(
    transfer: &Transfer,
    Download { id, file, .. }: &mut Download,
    size_max: i32,
) -> Result<(), CopyError> {
    loop {
        let request = transfer.snapshot_request(*id, file.size(), size_max);
        let answer = transfer.request(|_| request).await?;
        let decoded = answer.decode();
        let response = decoded.map_err(|error| PeerError::from(RequestError::from(error)))?;
        if response.error_code != ErrorCode::NONE {
            return Err(CopyError::Refused(response.error_code));
        }
        let part = response.topics.first().and_then(|topic| topic.partitions.first());
        let part = part.ok_or(CopyError::OtherLog)?;
        let bytes = match part.unaligned_records {
            Records::Inline(bytes) => bytes,
            Records::External { .. } => &[],
        };
        let is_next = i64::try_from(file.size()) == Ok(part.position) && !bytes.is_empty();
        match part.error_code {
            ErrorCode::NONE if is_next => {
                transfer.contact.notify_one();
                transfer.during(file.write(bytes)).await?;
            }
            ErrorCode::NONE => return Err(CopyError::Refused(ErrorCode::POSITION_OUT_OF_RANGE)),
            refused => return Err(CopyError::Refused(refused)),
        }
        if i64::try_from(file.size()).is_ok_and(|size| size >= part.size) {
            return Ok(());
        }
    }
}

impl Download {
    async fn discard(self, replica: &LocalReplica) -> Result<(), DiskError> {
        let name = SnapshotFileName { id: self.id, kind: SnapshotFileKind::Partial };
        let path = replica.log.directory().join(name.to_string());
        disk::remove_if_there(replica.disk.as_ref(), &path).await
    }
}

impl fmt::Debug for Fetcher {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Fetcher").field("options", &self.options).finish_non_exhaustive()
    }
}

impl fmt::Display for FetchFailure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let LogIdentity { content, advice, .. } = self.identity;
        write!(formatter, "fetch {content} from {}: {}", self.address, self.reason)?;
        match self.reason {
            CopyError::OtherLog => write!(formatter, "; {}", advice.other_log),
            CopyError::Refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => {
                write!(formatter, "; {}", advice.unauthorized)
            }
            CopyError::Refused(ErrorCode::INCONSISTENT_CLUSTER_ID) => {
                write!(formatter, " ({})", advice.other_cluster)
            }
            _ => Ok(()),
        }
    }
}
