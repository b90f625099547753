//! A fetcher, which replicates partitions from one other broker over one connection. The fetcher
//! has one request in flight at a time, and that request waits at the leader for records.
//!
//! Each partition decides for itself how to apply the leader's response.
//!
//! Invariants:
//! - A fetcher keeps a partition for as long as the partition has a fetch to send to this leader.
//! - A partition is fetched again only after its records are written, and no partition waits for
//!   another partition's fsync (see `log_writes`).
//! - If the fetch in flight is idle at the leader, new partitions wait only until a new connection
//!   is open. The fetch in flight is then abandoned, but two fetches in a row are never abandoned.
//! - A replacement costs a full fetch request, which holds up all partitions. So while partitions
//!   keep arriving, as for a large new topic, the fetches use a short wait instead.
//! - Partitions that receive records in bulk have their own fetchers, so that the acknowledgments
//!   of a quiet partition do not wait for megabytes of a busy partition.
//! - Replicas that are catching up have their own fetchers, so acknowledgments do not wait for the
//!   leader's disk reads of old records. During a catch-up, the other fetches use a short wait and
//!   are abandoned only when overdue. Otherwise, each replica that joins the ISR would cost a
//!   connection and a full fetch request.
//! - A replica can catch up even if the leader refuses new connections (see `refusals`).
//! - The cost of a request depends on the partitions that have changed or lag, not on idle
//!   partitions.
//! - An in-sync partition is fetched regardless of the replication quota (see `throttling`).

mod catching_up;
mod log_writes;
mod out_of_range;
#[cfg(test)]
mod tests;
mod throttling;

use super::followed::{FetcherProgress, Followed, Work};
use super::lanes::Lanes;
use super::messages::{self, Follower};
use super::refusals::Refusals;
use super::session::{FetchSession, SessionRequest};
use crate::{FollowerStep, LocalPartition, Mailbox};
use catching_up::CatchingUp;
use config::FetchingConfig;
use context::environment::Environment;
use context::metadata_cache::{MetadataCache, Published};
use context::quotas::ReplicationQuotas;
use log_writes::{Response, WaitingWrites, Written};
use net::connector::Connector;
use net::peer::{CurrentPeer, Peer, PeerError, PeerOptions};
use net::request_connection::{RequestConnectionOptions, RequestError};
use net::when_woken::WhenWoken;
use protocol::ids::{BrokerEpoch, BrokerId, LeaderEpoch};
use protocol::sync::lock;
use protocol::time::Now;
use protocol::{Backoff, ErrorCode};
use replica::Membership;
use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use storage::directories::TopicIdPartition;
use thiserror::Error;
use tokio::select;
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::{info, warn};

/// The initial backoff after a failure, which grows to `replica.fetch.backoff.ms`. The first
/// backoff is short because most failures come from a leader that has not learned of its leadership
/// yet, or has just stopped.
const BACKOFF_MS_MIN: u64 = 10;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The cap on the time that a fetch waits at the leader for records, if newly added partitions
/// would have to wait for that fetch. The cap applies to the fetch after an abandoned fetch, and to
/// the main fetchers while any replica is catching up.
const UNABANDONED_WAIT_MAX: Duration = Duration::from_millis(50);
/// The time for which new partitions wait for a fetch in flight, which a busy leader completes
/// sooner. For [`CHANGING_TIME`] after a change, this is also the maximum wait time of a fetch.
const NEW_PARTITION_WAIT: Duration = Duration::from_millis(10);
/// The time after a change of a fetcher's partitions in which further changes are likely.
const CHANGING_TIME: Duration = Duration::from_millis(100);
/// The minimum age at which a fetch is abandoned for new partitions, while this fetcher's
/// partitions are changing or any replica on this broker is catching up.
const OVERDUE_AFTER: Duration = Duration::from_secs(1);
/// The time between the empty fetches of a fetcher without partitions.
const PROBE_INTERVAL: Duration = Duration::from_secs(20);
/// The maximum time to wait for the leader's address to appear in the metadata.
const ADDRESS_TIMEOUT: Duration = Duration::from_secs(10);

/// The settings and state that all fetchers of this node share.
#[derive(Debug)]
pub(super) struct FetcherParts {
    pub(super) environment: Environment,
    pub(super) connector: Connector,
    pub(super) metadata: Arc<MetadataCache>,
    pub(super) settings: FetchingConfig,
    pub(super) quotas: Arc<ReplicationQuotas>,
    pub(super) local: BrokerId,
    pub(super) broker_epoch: Arc<AtomicI64>,
    /// The name of the inter-broker listener.
    pub(super) listener: String,
    /// The current value of `num.replica.fetchers`.
    pub(super) fetcher_count: AtomicUsize,
    pub(super) lanes: Lanes,
    /// True if any replica on this broker is assigned to a catch-up fetcher, or is about to be.
    pub(super) has_catch_up: AtomicBool,
    pub(super) refusals: Refusals,
    pub(super) progress: Mutex<BTreeMap<FetcherId, Arc<FetcherProgress>>>,
}

/// The identifier of one of this broker's fetchers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FetcherId {
    /// The leader broker that the fetcher fetches from.
    pub(super) source: BrokerId,
    pub(super) index: usize,
    pub(super) kind: FetcherKind,
}

/// The kind of replicas that a fetcher serves. Each source broker and fetcher index can have one
/// fetcher of each kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum FetcherKind {
    /// The regular fetcher, which serves all replicas that no other kind of fetcher serves.
    Main,
    /// The fetcher for replicas that are not catching up, but receive records in bulk.
    Bulk,
    CatchUp,
    /// The fetcher for throttled replicas that are catching up. These replicas are separate so that
    /// unthrottled replicas do not wait for them.
    ThrottledCatchUp,
}

impl FetcherId {
    pub(super) fn is_catch_up(self) -> bool {
        self.kind.is_catch_up()
    }
}

impl FetcherKind {
    const fn is_catch_up(self) -> bool {
        matches!(self, Self::CatchUp | Self::ThrottledCatchUp)
    }
}

/// A message that adds a partition to a fetcher or removes the partition.
pub(super) enum Given {
    /// The fetcher that receives this message must fetch the partition.
    Here(Arc<LocalPartition>),
    /// The partition has been taken from the fetcher that receives this message. That fetcher drops
    /// the partition, unless the partition belongs to it again by then.
    Elsewhere(TopicIdPartition),
}

pub(super) struct Fetcher {
    id: FetcherId,
    parts: Arc<FetcherParts>,
    given: Arc<Mailbox<Given>>,
    progress: Arc<FetcherProgress>,
    resting: BTreeSet<(Instant, TopicIdPartition)>,
    /// The partitions that were not known to have all committed records when they were last added
    /// to the fetch session.
    lagging: BTreeSet<TopicIdPartition>,
    /// The throttled partitions that are left out of fetches until the replication quota allows
    /// more bytes.
    held_back: BTreeSet<TopicIdPartition>,
    catching_up: CatchingUp,
    writes: WaitingWrites,
    /// The partitions whose fetch offset was out of range, each with the leader epoch in which to
    /// request the leader's offsets.
    out_of_range: Vec<(Written, LeaderEpoch)>,
    /// The partitions whose next records the leader has only in remote storage.
    moved_to_tier: Vec<(Written, BrokerId, LeaderEpoch)>,
    session: FetchSession,
    peer: CurrentPeer,
    failure_count: u32,
    /// True if the last fetch was abandoned because new partitions arrived. The next fetch is then
    /// not abandoned.
    was_fetch_abandoned: bool,
    /// The end of the [`CHANGING_TIME`] after the last change of this fetcher's partitions.
    changing_until: Instant,
}

/// The reason why a whole Fetch request failed.
#[derive(Debug, Error)]
enum FetchError {
    #[error("it is not registered, or has no listener {listener}")]
    Unknown { listener: String },
    #[error(transparent)]
    Peer(#[from] PeerError),
    #[error("open a separate connection to catch up or for bulk partitions: {0}")]
    SeparateConnection(PeerError),
    #[error("it returned {0}")]
    Refused(ErrorCode),
}

impl FetchError {
    fn is_without_connection(&self) -> bool {
        use RequestError::{Closed, Connect, Failed};
        matches!(self, Self::Peer(PeerError::Request(Closed | Connect { .. } | Failed(_))))
    }
}

impl FetcherParts {
    /// Returns the fetcher that must replicate the partition from `leader`. Each lane (a group of
    /// log directories that share fetchers) has its own range of fetcher indexes.
    pub(super) fn fetcher_of(&self, partition: &LocalPartition, leader: BrokerId) -> FetcherId {
        let (id, lane) = (partition.id(), self.lanes.of(partition));
        let count = self.fetcher_count.load(Ordering::Relaxed).max(1);
        let topic = u128::from_be_bytes(*id.topic_id.as_bytes()) as usize;
        let index = topic.wrapping_add(id.partition as usize) % count;
        let kind = self.kind_of(partition, leader);
        FetcherId { source: leader, index: lane * count + index, kind }
    }

    fn kind_of(&self, partition: &LocalPartition, leader: BrokerId) -> FetcherKind {
        let kind = if partition.membership() == Some(Membership::CatchingUp) {
            match self.quotas.is_throttled(partition.topic_partition()) {
                true => FetcherKind::ThrottledCatchUp,
                false => FetcherKind::CatchUp,
            }
        } else if partition.is_fetched_in_bulk() {
            FetcherKind::Bulk
        } else {
            return FetcherKind::Main;
        };
        if self.refusals.contains(leader) { FetcherKind::Main } else { kind }
    }

    /// Returns true if any fetcher has partitions to replicate from this broker.
    fn follows(&self, leader: BrokerId) -> bool {
        lock(&self.progress).iter().any(|(id, it)| id.source == leader && !it.is_empty())
    }

    fn progress_of(&self, fetcher: FetcherId) -> Arc<FetcherProgress> {
        let mut progress = lock(&self.progress);
        Arc::clone(progress.entry(fetcher).or_default())
    }

    /// Returns the progress of every fetcher that has been started, including fetchers that are now
    /// idle.
    pub(super) fn fetchers(&self) -> BTreeMap<FetcherId, Arc<FetcherProgress>> {
        lock(&self.progress).clone()
    }

    fn follower(&self) -> Follower {
        let epoch = BrokerEpoch(self.broker_epoch.load(Ordering::Acquire));
        Follower { id: self.local, epoch }
    }

    fn new_peer(&self, id: FetcherId) -> CurrentPeer {
        let connection = RequestConnectionOptions {
            client_id: format!("broker-{}-fetcher-{}", self.local, id.index),
            // Do not limit the response size, because the leader returns the first batch whole,
            // however large the batch is.
            response_bytes_max: i32::MAX as usize,
            in_flight_count_max: 1,
            connect_timeout: CONNECT_TIMEOUT,
        };
        let options = PeerOptions { connection, backoff: Backoff::NONE };
        CurrentPeer::new(self.connector.clone(), options)
    }

    fn pause(&self, failure_count: u32) -> Duration {
        Backoff::from_millis(BACKOFF_MS_MIN, self.settings.backoff_ms).delay(failure_count)
    }
}

impl Fetcher {
    pub(super) fn new(id: FetcherId, parts: Arc<FetcherParts>, given: Arc<Mailbox<Given>>) -> Self {
        Self {
            progress: parts.progress_of(id),
            peer: parts.new_peer(id),
            id,
            parts,
            given,
            resting: BTreeSet::new(),
            lagging: BTreeSet::new(),
            held_back: BTreeSet::new(),
            catching_up: CatchingUp::default(),
            writes: WaitingWrites::default(),
            out_of_range: Vec::new(),
            moved_to_tier: Vec::new(),
            session: FetchSession::default(),
            failure_count: 0,
            was_fetch_abandoned: false,
            changing_until: Instant::now(),
        }
    }

    /// Fetches until `end` is set, and then waits for the log writes in progress.
    pub(super) async fn run(mut self, end: watch::Receiver<bool>) {
        self.fetch_until(end).await;
        self.writes.finish().await;
    }

    async fn fetch_until(&mut self, mut end: watch::Receiver<bool>) {
        let ended = pin!(async { drop(end.wait_for(|end| *end).await) });
        let mut ended = WhenWoken::new(ended);
        loop {
            self.collect_writes().await;
            self.resolve_out_of_range().await;
            self.continue_after_tier().await;
            self.update_partitions();
            let next_turn = self.take_turns();
            let quota_free = self.hold_back();
            let rested = self.resting.first().map(|(until, _)| *until);
            let next = [next_turn, quota_free, rested].into_iter().flatten().min();
            if self.session.is_empty() {
                if self.progress.is_empty() {
                    // The fetcher has no partitions left, so start a new session with the next
                    // fetch. The leader's old session would omit a partition that comes back
                    // unchanged.
                    self.session.restart();
                }
                select! {
                    biased;
                    () = &mut ended => return,
                    () = self.given.filled() => continue,
                    () = self.writes.completion() => continue,
                    () = self.held_back_joins_isr() => continue,
                    () = self.sleep_until(next) => continue,
                    () = self.probe_is_due() => {}
                }
            }
            let asked = self.session.request();
            let (begin, asked_at) = (Instant::now(), self.parts.environment.clock.now());
            let (wait_max, kept_for) = self.time_limits(begin);
            let answered = select! {
                biased;
                () = &mut ended => return,
                answered = self.fetch(&asked, next, wait_max) => answered,
                peer = self.connect_for_new_partitions(begin + kept_for) => {
                    self.peer = peer;
                    self.session.restart();
                    self.was_fetch_abandoned = true;
                    continue;
                }
            };
            self.was_fetch_abandoned = false;
            let taken = match answered {
                Ok(answer) => {
                    self.writes.note_round_trip(begin.elapsed());
                    self.take(Arc::new(answer), asked_at).await
                }
                Err(error) => Err(error),
            };
            self.end_turns(begin.elapsed());
            match taken {
                Ok(()) => self.note_success(&asked),
                Err(error) => {
                    self.note_failure(&error);
                    let pause = self.parts.pause(self.failure_count);
                    select! {
                        biased;
                        () = &mut ended => return,
                        () = self.given.filled() => {}
                        () = self.parts.environment.timers.sleep(pause) => {}
                    }
                }
            }
        }
    }

    /// Waits until a fetcher without partitions should send an empty fetch. In-sync partitions move
    /// between the main and the bulk fetcher at any time, and producers wait for them. So both
    /// connections must stay open and working for as long as this broker follows the leader.
    async fn probe_is_due(&self) {
        if self.id.is_catch_up() || !self.progress.is_empty() {
            return pending().await;
        }
        loop {
            self.parts.environment.timers.sleep(PROBE_INTERVAL).await;
            if self.parts.follows(self.id.source) {
                return;
            }
        }
    }

    /// Returns the maximum wait time of a fetch that starts `now`, and the age at which new
    /// partitions may replace that fetch.
    fn time_limits(&self, now: Instant) -> (Duration, Duration) {
        let has_catch_up = self.parts.has_catch_up.load(Ordering::Relaxed);
        let (wait_max, kept_for) = if now < self.changing_until {
            (NEW_PARTITION_WAIT, OVERDUE_AFTER)
        } else if self.was_fetch_abandoned || has_catch_up && !self.id.is_catch_up() {
            (UNABANDONED_WAIT_MAX, OVERDUE_AFTER)
        } else {
            (Duration::MAX, if has_catch_up { OVERDUE_AFTER } else { NEW_PARTITION_WAIT })
        };
        (wait_max.min(self.wait_max()), kept_for)
    }

    /// Processes the partitions that were added to or removed from this fetcher, and resumes the
    /// partitions whose backoff has expired.
    fn update_partitions(&mut self) {
        let mut changed = BTreeSet::new();
        for given in self.given.take() {
            let id = match given {
                Given::Here(partition) => {
                    let (id, membership) = (partition.id(), partition.membership());
                    self.progress.insert(partition);
                    if membership == Some(Membership::InSync) {
                        self.catching_up.remove(id);
                    } else if !self.writes.contains(id) {
                        self.catching_up.insert(id);
                    }
                    id
                }
                Given::Elsewhere(id) => id,
            };
            changed.insert(id);
            self.refresh(id);
        }
        let now = Instant::now();
        if !changed.is_empty() {
            self.resting.retain(|(_, id)| !changed.contains(id));
            self.changing_until = now + CHANGING_TIME;
        }
        while let Some((until, id)) = self.resting.first().copied()
            && until <= now
        {
            self.resting.pop_first();
            self.refresh(id);
        }
    }

    /// Updates the fetch session with the partition's next fetch. Drops the partition if it has
    /// nothing to fetch, or belongs to another fetcher now. Does nothing while a write to the
    /// partition's log is in progress.
    fn refresh(&mut self, id: TopicIdPartition) {
        let Some(followed) = self.progress.find(id).filter(|_| !self.writes.contains(id)) else {
            return;
        };
        let next = followed.partition.next_fetch();
        match next {
            Some(next) if self.parts.fetcher_of(&followed.partition, next.leader) == self.id => {
                self.session.want(id, next);
                if followed.lag() == Some(0) {
                    self.lagging.remove(&id);
                } else {
                    self.lagging.insert(id);
                }
                return;
            }
            Some(_) => followed.partition.tell_fetchers(),
            None => {}
        }
        self.session.forget(id);
        self.lagging.remove(&id);
        self.held_back.remove(&id);
        self.catching_up.remove(id);
        self.progress.remove(id);
    }

    async fn fetch(
        &self,
        asked: &SessionRequest,
        next: Option<Instant>,
        wait_max: Duration,
    ) -> Result<Response, FetchError> {
        let settings = &self.parts.settings;
        let longest = next.map(|until| until.saturating_duration_since(Instant::now()));
        let limits = longest.into_iter().chain(self.writes.fetch_wait_max());
        let wait = limits.fold(wait_max, Duration::min);
        // Round the wait up to whole milliseconds, because a wait of 0 ms would make the fetcher
        // busy-loop.
        let wait_ms = i32::try_from(wait.as_micros().div_ceil(1000)).unwrap_or(settings.wait_ms);
        let peer = self.source(&self.peer).await?;
        if self.id.kind != FetcherKind::Main {
            peer.connection().await.map_err(FetchError::SeparateConnection)?;
        }
        let timeout = Duration::from_millis(settings.timeout_ms);
        let follower = self.parts.follower();
        let request = |version| messages::fetch(follower, asked, settings, wait_ms, version);
        self.progress.count_request();
        Ok(peer.ask(timeout, request).await?)
    }

    /// Returns the peer at the source broker's currently registered address. Waits for the address
    /// if necessary, because a partition can start following a leader before the metadata with that
    /// leader is published.
    async fn source(&self, peer: &CurrentPeer) -> Result<Arc<Peer>, FetchError> {
        let FetcherParts { listener, metadata, environment, .. } = &*self.parts;
        let address = |published: &Published| published.address_of(self.id.source, listener);
        let address = match address(&metadata.current()) {
            Some(address) => Some(address),
            None => select! {
                biased;
                published = metadata.until(|it| address(it).is_some()) => address(&published),
                () = environment.timers.sleep(ADDRESS_TIMEOUT) => None,
            },
        };
        let unknown = || FetchError::Unknown { listener: listener.clone() };
        Ok(peer.node_at(&address.ok_or_else(unknown)?, metadata.expected_node(self.id.source)))
    }

    async fn take(&mut self, answer: Arc<Response>, asked_at: Now) -> Result<(), FetchError> {
        let decoded = answer.decode().map_err(RequestError::from);
        let response = decoded.map_err(PeerError::from)?;
        let has_partitions = self.session.on_answer(response.error_code, response.session_id);
        if !has_partitions.map_err(FetchError::Refused)? {
            return Ok(());
        }
        let shared = self.writes.share(&answer);
        for topic in &response.responses {
            for data in &topic.partitions {
                let partition = data.partition_index;
                let id = TopicIdPartition { topic_id: topic.topic_id, partition };
                self.write_partition(id, data, shared, asked_at).await;
            }
        }
        self.collect_writes().await;
        self.note_omitted();
        Ok(())
    }

    /// Acts on the outcome of a partition's completed log write: fetches the partition again, backs
    /// off, or queues a lookup of the leader's offsets or of remote storage.
    fn schedule_next(&mut self, written: Written) {
        let (followed, partition) = (&written.followed, &written.followed.partition);
        let id = partition.id();
        match &written.step {
            FollowerStep::GoOn => {
                followed.note_success(written.high_watermark);
                let copied = partition.log().log_end_offset().0.abs_diff(written.end_before.0);
                let is_leaving = !self.id.is_catch_up()
                    && self.parts.kind_of(partition, self.id.source).is_catch_up();
                if is_leaving {
                    // The replica is moving to a catch-up fetcher. Set the flag now so that this
                    // fetcher's next fetch is short, because the replica may have to wait for that
                    // fetch when it comes back.
                    self.parts.has_catch_up.store(true, Ordering::Relaxed);
                }
                if is_leaving || !self.note_lag(id, followed, written.lag_before, copied) {
                    self.refresh(id);
                }
            }
            FollowerStep::Failed(error) => {
                followed.note_refused_records();
                if self.rest(id, followed) == 1 {
                    let name = partition.topic_partition();
                    warn!("replicate {name} from broker {}: {error}; retrying", self.id.source);
                }
            }
            FollowerStep::BackOff => {
                self.rest(id, followed);
            }
            &FollowerStep::AskLeaderOffsets(epoch) => self.out_of_range.push((written, epoch)),
            &FollowerStep::ReadTier(leader, epoch) => {
                self.moved_to_tier.push((written, leader, epoch))
            }
        }
    }

    /// Leaves a partition out of fetches for a backoff period. Returns the partition's number of
    /// consecutive failures.
    fn rest(&mut self, id: TopicIdPartition, followed: &Followed) -> u32 {
        self.session.forget(id);
        // Also remove the partition from the catch-up rotation, which would otherwise fetch the
        // partition before the backoff expires.
        self.catching_up.remove(id);
        let failure_count = followed.count_failure();
        let until = Instant::now() + self.parts.pause(failure_count);
        self.resting.insert((until, id));
        failure_count
    }

    /// Registers a write to the partition's log, so that the watcher in `lanes` notices if the
    /// write hangs. Returns `None` on a node with a single log directory, which has no watcher.
    fn begin_work(&self, partition: &LocalPartition) -> Option<Work> {
        self.parts.lanes.are_watched().then(|| {
            let work = self.progress.begin_work(partition.log_directory());
            self.parts.lanes.note_begin();
            work
        })
    }

    /// Adds a partition's fetched bytes to the metrics, and charges the bytes to the replication
    /// quota if the partition is throttled.
    fn count(&self, partition: &LocalPartition, bytes: usize) {
        self.progress.count_bytes(bytes);
        partition.metrics().count_replicated_in(bytes as u64);
        self.charge(partition, bytes);
    }

    fn note_success(&mut self, request: &SessionRequest) {
        if self.failure_count > 0 {
            info!("fetching from broker {} again", self.id.source);
            self.parts.refusals.remove(self.id.source);
        }
        // The first request after any failure is a full request. Its success shows that the source
        // broker is reachable again, so clear any lost connection that this or another fetcher has
        // reported.
        if request.is_full() {
            self.parts.metadata.lost_brokers.find(self.id.source);
        }
        self.failure_count = 0;
    }

    /// Records a failed Fetch request. Restarts the fetch session because a response may have been
    /// lost, and refreshes the session's partitions because they may have a new leader.
    fn note_failure(&mut self, error: &FetchError) {
        if error.is_without_connection() {
            self.parts.metadata.lost_brokers.lose(self.id.source);
        }
        if matches!(error, FetchError::SeparateConnection(_)) {
            self.parts.refusals.insert(self.id.source);
        }
        self.failure_count = self.failure_count.saturating_add(1);
        if self.failure_count == 1 {
            warn!("fetch from broker {}: {error}; retrying", self.id.source);
        }
        self.session.restart();
        for id in self.session.partitions().collect::<Vec<_>>() {
            self.refresh(id);
        }
    }

    fn wait_max(&self) -> Duration {
        Duration::from_millis(u64::try_from(self.parts.settings.wait_ms).unwrap_or(0))
    }

    /// Waits until the fetcher's partitions change and `not_before` has passed, and then opens a
    /// new connection on which to replace the fetch in flight. That fetch continues during the
    /// handshake, so its partitions do not wait for TLS and SASL. Never returns if the previous
    /// fetch was abandoned, so that two fetches in a row are not abandoned.
    async fn connect_for_new_partitions(&self, not_before: Instant) -> CurrentPeer {
        if self.was_fetch_abandoned {
            return pending().await;
        }
        select! {
            biased;
            () = self.given.filled() => {}
            () = self.held_back_joins_isr() => {}
        }
        self.sleep_until(Some(not_before)).await;
        let peer = self.parts.new_peer(self.id);
        if let Ok(source) = self.source(&peer).await
            && source.connection().await.is_err()
        {
            // The new connection failed, and the leader may be at its connection limit, so give the
            // fetch in flight time to complete. If that fetch hangs, the next fetch reports the
            // connection failure.
            self.parts.environment.timers.sleep(self.wait_max() + OVERDUE_AFTER).await;
        }
        peer
    }

    async fn sleep_until(&self, time: Option<Instant>) {
        match time {
            Some(time) if time <= Instant::now() => {}
            Some(time) => self.parts.environment.timers.sleep_until(time).await,
            None => pending().await,
        }
    }
}
