//! Sends requests to the share coordinator of a share partition, on this broker or another.
//!
//! Invariants:
//! - A request is retried until it has a final result or times out. It moves to a new coordinator
//!   as soon as the metadata show one.
//! - The requests to a remote coordinator are sent in rounds; what comes meanwhile shares the next.
//!   Each coordinator has its own connections, so one that waits for its replicas delays no other.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use coordinator::GroupId;
use coordinator::share_state::{SharePartitionKey, StateRequest, StateResult};
use metadata::topic_names::SHARE_GROUP_STATE;
use net::SpawnInSet;
use protocol::ids::BrokerId;
use protocol::sync::lock;
use protocol::{Backoff, ErrorCode, Uuid};
use tokio::select;
use tokio::sync::oneshot;
use tokio::task::JoinSet;

use super::state_messages::{self, Kind, Requests};
use crate::coordinators::share_state::ShareCoordinators;
use crate::route::Route;
use context::broker_peers::{BrokerPeers, Queue, Rounds};
use context::environment::Environment;
use context::metadata_cache::{MetadataCache, Published};

/// Half of a client's default request timeout.
const TIMEOUT: Duration = Duration::from_secs(15);
const BACKOFF: Backoff = Backoff::from_millis(10, 500);
/// A message has one group, and a broker handles the messages of a connection one at a time. So a
/// round with many groups uses a further connection for each few of them.
const GROUPS_PER_CONNECTION: usize = 2;
const CONNECTION_COUNT_MAX: usize = 16;

pub struct StateClient {
    local: BrokerId,
    environment: Environment,
    metadata: Arc<MetadataCache>,
    coordinators: Arc<ShareCoordinators>,
    /// Each queue has a sibling of these.
    peers: BrokerPeers,
    /// Each partition of `__share_group_state` has a queue for its last remote leader.
    rounds: Rounds<Route, Queued>,
    /// The brokers that have not returned a result since a delivery timed out waiting for them.
    late_brokers: Mutex<BTreeSet<BrokerId>>,
}

/// A request for another broker. Dropping it makes its sender retry.
type Queued = (SharePartitionKey, StateRequest, oneshot::Sender<StateResult>);
/// The requests of one group by their kind, and then by their topic id and partition.
type Messages = BTreeMap<Kind, BTreeMap<(Uuid, i32), (StateRequest, oneshot::Sender<StateResult>)>>;

impl StateClient {
    pub(super) fn new(
        local: BrokerId,
        environment: &Environment,
        metadata: &Arc<MetadataCache>,
        coordinators: &Arc<ShareCoordinators>,
        peers: BrokerPeers,
    ) -> Arc<Self> {
        Arc::new(Self {
            local,
            environment: environment.clone(),
            metadata: Arc::clone(metadata),
            coordinators: Arc::clone(coordinators),
            peers,
            rounds: Rounds::default(),
            late_brokers: Mutex::default(),
        })
    }

    /// Sends requests concurrently, and returns their results in the same order.
    pub async fn send_all(
        self: &Arc<Self>,
        requests: Vec<(SharePartitionKey, StateRequest)>,
    ) -> Vec<(SharePartitionKey, StateResult)> {
        let tasks = requests.into_iter().map(|(key, request)| {
            let client = Arc::clone(self);
            (key.clone(), net::spawn(async move { client.send(&key, &request).await }))
        });
        let mut results = Vec::new();
        for (key, task) in tasks.collect::<Vec<_>>() {
            results.push((key, task.await.unwrap_or(Err(ErrorCode::COORDINATOR_NOT_AVAILABLE))));
        }
        results
    }

    /// # Errors
    /// COORDINATOR_NOT_AVAILABLE after the timeout; the request may have been executed.
    pub(super) async fn send(
        &self,
        key: &SharePartitionKey,
        request: &StateRequest,
    ) -> StateResult {
        let coordinator_key = key.coordinator_key();
        let route_in = |published: &Published| route_of(published, &coordinator_key);
        let mut timeout = std::pin::pin!(self.environment.timers.sleep(TIMEOUT));
        let mut failure_count = 0;
        loop {
            let route = route_in(&self.metadata.current());
            failure_count += 1;
            select! {
                biased;
                result = self.attempt(route, key, request, failure_count) => {
                    if let Some(result) = result {
                        return result;
                    }
                }
                () = &mut timeout => return Err(ErrorCode::COORDINATOR_NOT_AVAILABLE),
                _ = self.metadata.until(|published| route_in(published) != route) => {
                    failure_count = 0;
                }
            }
        }
    }

    /// Whether the broker that coordinates this share partition is late.
    pub fn is_late(&self, key: &SharePartitionKey) -> bool {
        let late = lock(&self.late_brokers);
        !late.is_empty() && self.coordinator_of(key).is_some_and(|broker| late.contains(&broker))
    }

    pub(super) fn on_late(&self, key: &SharePartitionKey) {
        let coordinator = self.coordinator_of(key);
        lock(&self.late_brokers).extend(coordinator);
    }

    fn coordinator_of(&self, key: &SharePartitionKey) -> Option<BrokerId> {
        route_of(&self.metadata.current(), &key.coordinator_key()).map(|route| route.leader)
    }

    /// Returns none, after a backoff, if the request has to be retried.
    async fn attempt(
        &self,
        route: Option<Route>,
        key: &SharePartitionKey,
        request: &StateRequest,
        failure_count: u32,
    ) -> Option<StateResult> {
        let (key, request) = (key.clone(), request.clone());
        let result = match route {
            Some(Route { partition, leader }) if leader == self.local => {
                self.coordinators.execute(partition, vec![(key, request)]).await.pop()
            }
            Some(route) => self.enqueue(route, key, request).await.ok(),
            None => None,
        };
        let result = result.filter(|result| !result.as_ref().is_err_and(|it| is_transient(*it)));
        match route.filter(|_| result.is_some()) {
            Some(route) => _ = lock(&self.late_brokers).remove(&route.leader),
            None => self.environment.timers.sleep(BACKOFF.delay(failure_count)).await,
        }
        result
    }

    fn enqueue(
        &self,
        route: Route,
        key: SharePartitionKey,
        request: StateRequest,
    ) -> oneshot::Receiver<StateResult> {
        let (sender, result) = oneshot::channel();
        if let Some(queue) = self.rounds.add(route, (key, request, sender)) {
            self.rounds.retain(|other| other.partition != route.partition || *other == route);
            net::spawn(serve_queue(self.peers.sibling(), route.leader, queue));
        }
        result
    }
}

/// Sends the queued requests to a broker, in one message for each group and kind of request.
async fn serve_queue(peers: BrokerPeers, broker: BrokerId, mut queue: Queue<Queued>) {
    let (mut queued, mut connections) = (Vec::new(), vec![Arc::new(peers)]);
    while queue.next_round(&mut queued).await {
        let mut groups: BTreeMap<GroupId, Messages> = BTreeMap::new();
        for (key, request, sender) in queued.drain(..) {
            let message =
                groups.entry(key.group).or_default().entry(Kind::of(&request)).or_default();
            // A response names each partition once, so an earlier request for it is dropped.
            message.insert((key.topic_id, key.partition), (request, sender));
        }
        let count = groups.len().div_ceil(GROUPS_PER_CONNECTION).min(CONNECTION_COUNT_MAX);
        while connections.len() < count {
            connections.push(Arc::new(connections[0].sibling()));
        }
        let (part_size, mut groups) = (groups.len().div_ceil(count), groups.into_iter());
        let mut others = JoinSet::new();
        for peers in &connections[1..count] {
            let part = Vec::from_iter(groups.by_ref().take(part_size));
            others.spawn_boxed(send_messages(Arc::clone(peers), broker, part));
        }
        send_messages(Arc::clone(&connections[0]), broker, groups.collect()).await;
        while others.join_next().await.is_some() {}
    }
}

async fn send_messages(
    peers: Arc<BrokerPeers>,
    broker: BrokerId,
    groups: Vec<(GroupId, Messages)>,
) {
    for (group, messages) in groups {
        for (kind, mut message) in messages {
            // A request that was given up must not overtake its retry.
            message.retain(|_, (_, sender)| !sender.is_closed());
            if message.is_empty() {
                continue;
            }
            let requests: Requests<'_> = message.iter().map(|(id, (it, _))| (*id, it)).collect();
            let results = state_messages::exchange(&peers, broker, &group, kind, &requests).await;
            for (id, result) in results.into_iter().flatten() {
                if let Some((_, sender)) = message.remove(&id) {
                    // The caller may have given up.
                    let _ = sender.send(result);
                }
            }
        }
    }
}

fn route_of(published: &Published, coordinator_key: &str) -> Option<Route> {
    Route::find(published, SHARE_GROUP_STATE, coordinator_key)
}

/// A coordinator whose metadata lag behind does not know a new topic yet.
const fn is_transient(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::NOT_COORDINATOR
            | ErrorCode::COORDINATOR_NOT_AVAILABLE
            | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
            | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
    )
}
