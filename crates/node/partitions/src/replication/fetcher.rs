//! One fetcher: copies partitions from one other broker, over one connection, with one request at a
//! time, which waits there for records.
//!
//! Not the job of this module: what becomes of the answers; the partitions decide.
//!
//! Invariants:
//! - It keeps a partition for as long as that has something to fetch from this broker.
//! - A partition is fetched again only after its records are written, and no partition waits for
//!   the fsync of another (`log_writes`).
//! - New partitions wait for the fetch in flight only until a new connection is open. The fetch is
//!   then abandoned, but never two in a row.
//! - Replicas that are catching up have fetchers of their own, so acknowledgements do not wait for
//!   their cold reads. Meanwhile the other fetches are short, and are abandoned only when overdue.
//!   Otherwise each replica that joins the ISR would cost a connection and a full fetch request.
//! - A catch-up does not depend on a new connection (`refusals`).
//! - A request costs time for the partitions that changed or lag, none for idle ones.
//! - A partition that is in sync is fetched whatever the quota (`throttling`).

mod catching_up;
mod log_writes;
mod out_of_range;
#[cfg(test)]
mod tests;
mod throttling;

use super::followed::{FetcherProgress, Followed, Work};
use super::lanes::Lanes;
use super::messages::{self, FetchBounds, Follower};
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

/// The initial backoff, which grows to `replica.fetch.backoff.ms`. Most failures come from a leader
/// that has not learned of its leadership yet, or has just stopped.
const BACKOFF_MS_MIN: u64 = 10;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The longest wait of a fetch that is not abandoned for new partitions.
const UNABANDONED_WAIT_MAX: Duration = Duration::from_millis(50);
/// The age from which a fetch may be abandoned during a catch-up.
const OVERDUE_AFTER: Duration = Duration::from_secs(1);
/// The longest wait for the address of a broker.
const KNOWN_WITHIN: Duration = Duration::from_secs(10);

/// The parts of the node that all fetchers use.
#[derive(Debug)]
pub(super) struct FetcherParts {
    pub(super) environment: Environment,
    pub(super) connector: Connector,
    pub(super) metadata: Arc<MetadataCache>,
    pub(super) settings: FetchingConfig,
    pub(super) quotas: Arc<ReplicationQuotas>,
    pub(super) local: BrokerId,
    pub(super) broker_epoch: Arc<AtomicI64>,
    /// The listener on which brokers reach each other.
    pub(super) listener: String,
    /// `num.replica.fetchers` as it is now.
    pub(super) fetcher_count: AtomicUsize,
    pub(super) lanes: Lanes,
    /// Whether any replica of this broker is catching up.
    pub(super) has_catch_up: AtomicBool,
    pub(super) refusals: Refusals,
    pub(super) progress: Mutex<BTreeMap<FetcherId, Arc<FetcherProgress>>>,
}

/// One of the fetchers of a broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FetcherId {
    /// The broker that is fetched from.
    pub(super) source: BrokerId,
    pub(super) index: usize,
    pub(super) kind: FetcherKind,
}

/// The replicas that a fetcher has, among those of its source and index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum FetcherKind {
    /// All that no other kind has.
    Main,
    CatchUp,
    /// Other replicas that are catching up must not wait for the turns of throttled ones.
    ThrottledCatchUp,
}

impl FetcherId {
    pub(super) fn is_catch_up(self) -> bool {
        self.kind != FetcherKind::Main
    }
}

/// News of a partition for a fetcher.
pub(super) enum Given {
    /// It is to be fetched here.
    Here(Arc<LocalPartition>),
    /// It is not to be fetched here any more.
    Elsewhere(TopicIdPartition),
}

pub(super) struct Fetcher {
    id: FetcherId,
    parts: Arc<FetcherParts>,
    given: Arc<Mailbox<Given>>,
    progress: Arc<FetcherProgress>,
    resting: BTreeSet<(Instant, TopicIdPartition)>,
    /// Partitions that were not known to have all committed records when they joined the session.
    lagging: BTreeSet<TopicIdPartition>,
    /// Partitions that wait for the quota.
    held_back: BTreeSet<TopicIdPartition>,
    catching_up: CatchingUp,
    writes: WaitingWrites,
    /// Partitions that need the leader's offsets in a leader epoch.
    out_of_range: Vec<(Written, LeaderEpoch)>,
    /// The partitions whose next records the leader has only in remote storage.
    moved_to_tier: Vec<(Written, BrokerId, LeaderEpoch)>,
    session: FetchSession,
    peer: CurrentPeer,
    failure_count: u32,
    /// Whether the last request was given up for new partitions. The next one is not.
    has_given_up: bool,
}

/// The reason why a request has brought nothing.
#[derive(Debug, Error)]
enum FetchError {
    #[error("it is not registered, or has no listener {listener}")]
    Unknown { listener: String },
    #[error(transparent)]
    Peer(#[from] PeerError),
    #[error("open a separate connection to catch up: {0}")]
    CatchUpConnection(PeerError),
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
    /// The fetcher for a partition with this leader. Those of the next lane count on.
    pub(super) fn fetcher_of(&self, partition: &LocalPartition, leader: BrokerId) -> FetcherId {
        let (id, lane) = (partition.id(), self.lanes.of(partition));
        let count = self.fetcher_count.load(Ordering::Relaxed).max(1);
        let topic = u128::from_be_bytes(*id.topic_id.as_bytes()) as usize;
        let index = topic.wrapping_add(id.partition as usize) % count;
        let kind = self.kind_of(partition, leader);
        FetcherId { source: leader, index: lane * count + index, kind }
    }

    fn kind_of(&self, partition: &LocalPartition, leader: BrokerId) -> FetcherKind {
        if partition.membership() != Some(Membership::CatchingUp) || self.refusals.contains(leader)
        {
            FetcherKind::Main
        } else if self.quotas.is_throttled(partition.topic_partition()) {
            FetcherKind::ThrottledCatchUp
        } else {
            FetcherKind::CatchUp
        }
    }

    fn progress_of(&self, fetcher: FetcherId) -> Arc<FetcherProgress> {
        let mut progress = lock(&self.progress);
        Arc::clone(progress.entry(fetcher).or_default())
    }

    /// The fetchers that there have been.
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
            // The first batch comes whole, however large it is.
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
            has_given_up: false,
        }
    }

    /// Fetches until `end`.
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
            self.take_in();
            let next_turn = self.take_turns();
            let quota_free = self.hold_back();
            let rested = self.resting.first().map(|(until, _)| *until);
            let next = [next_turn, quota_free, rested].into_iter().flatten().min();
            if self.session.is_empty() {
                if self.progress.is_empty() {
                    // The leader's session would omit a partition that returns unchanged.
                    self.session.restart();
                }
                select! {
                    biased;
                    () = &mut ended => return,
                    () = self.given.filled() => {}
                    () = self.writes.completion() => {}
                    () = self.in_sync_after_all() => {}
                    () = self.sleep_until(next) => {}
                }
                continue;
            }
            let asked = self.session.request();
            let (begin, asked_at) = (Instant::now(), self.parts.environment.clock.now());
            let has_catch_up = self.parts.has_catch_up.load(Ordering::Relaxed);
            let is_short = self.has_given_up || has_catch_up && !self.id.is_catch_up();
            let kept_until = has_catch_up.then(|| begin + OVERDUE_AFTER);
            let answered = select! {
                biased;
                () = &mut ended => return,
                answered = self.fetch(&asked, next, is_short) => answered,
                peer = self.connect_for_new_partitions(kept_until) => {
                    self.peer = peer;
                    self.session.restart();
                    self.has_given_up = true;
                    continue;
                }
            };
            self.has_given_up = false;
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

    /// Takes in the partitions that were given, and those that have rested.
    fn take_in(&mut self) {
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
        if !changed.is_empty() {
            self.resting.retain(|(_, id)| !changed.contains(id));
        }
        let now = Instant::now();
        while let Some((until, id)) = self.resting.first().copied()
            && until <= now
        {
            self.resting.pop_first();
            self.refresh(id);
        }
    }

    /// Asks a partition for its next fetch, and lets it go if there is none from here.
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
        is_short: bool,
    ) -> Result<Response, FetchError> {
        let settings = &self.parts.settings;
        let longest = next.map(|until| until.saturating_duration_since(Instant::now()));
        let limits = longest.into_iter().chain(self.writes.fetch_wait_max());
        let limits = limits.chain(is_short.then_some(UNABANDONED_WAIT_MAX));
        let wait = limits.fold(self.wait_max(), Duration::min);
        // Rounded up: a wait of nothing would be asked for again and again.
        let wait_ms = i32::try_from(wait.as_micros().div_ceil(1000)).unwrap_or(settings.wait_ms);
        let peer = self.source(&self.peer).await?;
        if self.id.is_catch_up() {
            peer.connection().await.map_err(FetchError::CatchUpConnection)?;
        }
        let timeout = Duration::from_millis(settings.timeout_ms);
        let follower = self.parts.follower();
        let bounds =
            FetchBounds { wait_ms, bytes_max: self.catching_up.bytes_max(settings.bytes_max) };
        let request = |version| messages::fetch(follower, asked, settings, bounds, version);
        self.progress.count_request();
        Ok(peer.ask(timeout, request).await?)
    }

    /// The broker that is fetched from, where it is registered now. Partitions follow before the
    /// metadata that say so are in effect.
    async fn source(&self, peer: &CurrentPeer) -> Result<Arc<Peer>, FetchError> {
        let FetcherParts { listener, metadata, environment, .. } = &*self.parts;
        let address = |published: &Published| published.address_of(self.id.source, listener);
        let address = match address(&metadata.current()) {
            Some(address) => Some(address),
            None => select! {
                biased;
                published = metadata.until(|it| address(it).is_some()) => address(&published),
                () = environment.timers.sleep(KNOWN_WITHIN) => None,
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

    /// Decides when a partition is fetched next.
    fn schedule_next(&mut self, written: Written) {
        let (followed, partition) = (&written.followed, &written.followed.partition);
        let id = partition.id();
        match &written.step {
            FollowerStep::GoOn => {
                followed.note_success(written.high_watermark);
                let copied = partition.log().log_end_offset().0.abs_diff(written.end_before.0);
                let is_leaving = !self.id.is_catch_up()
                    && self.parts.kind_of(partition, self.id.source) != FetcherKind::Main;
                if is_leaving {
                    // Before the next fetch, which the replica may have to wait for on its return.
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

    /// Leaves a partition out for a while; returns how often in a row that is.
    fn rest(&mut self, id: TopicIdPartition, followed: &Followed) -> u32 {
        self.session.forget(id);
        // Its next turn would come before the pause is over.
        self.catching_up.remove(id);
        let failure_count = followed.count_failure();
        let until = Instant::now() + self.parts.pause(failure_count);
        self.resting.insert((until, id));
        failure_count
    }

    /// Notes that the log of a partition is changed from now on, for if its disk does not answer.
    fn begin_work(&self, partition: &LocalPartition) -> Option<Work> {
        self.parts.lanes.are_watched().then(|| {
            let work = self.progress.begin_work(partition.log_directory());
            self.parts.lanes.note_begin();
            work
        })
    }

    /// Counts what was fetched of a partition, and charges the quota if it is throttled.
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
        // Another fetcher may have lost the broker.
        if request.is_full() {
            self.parts.metadata.lost_brokers.find(self.id.source);
        }
        self.failure_count = 0;
    }

    /// The answer, if there was one, is lost. The partitions may have another leader by now.
    fn note_failure(&mut self, error: &FetchError) {
        if error.is_without_connection() {
            self.parts.metadata.lost_brokers.lose(self.id.source);
        }
        if matches!(error, FetchError::CatchUpConnection(_)) {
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

    /// Waits for partitions that the fetch in flight lacks, and opens another connection for them.
    /// On a slow link the fetch completes first, so no partition waits for TLS and SASL.
    async fn connect_for_new_partitions(&self, not_before: Option<Instant>) -> CurrentPeer {
        if self.has_given_up {
            return pending().await;
        }
        select! {
            biased;
            () = self.given.filled() => {}
            () = self.in_sync_after_all() => {}
        }
        if not_before.is_some() {
            self.sleep_until(not_before).await;
        }
        let peer = self.parts.new_peer(self.id);
        if let Ok(source) = self.source(&peer).await
            && source.connection().await.is_err()
        {
            // The leader may be at its connection limit, so let the fetch in flight complete. If
            // that hangs, the next fetch reports the failure.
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
