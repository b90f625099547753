//! The task of a share group's member: it sends heartbeats, and routes the assigned partitions to
//! the fetchers of their leaders.
//!
//! Locks belong to sessions, not to the assignment, so a revocation needs no acknowledgement.
//!
//! Invariant: the member leaves the group only after its sessions are closed.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use net::SpawnInSet;
use protocol::ErrorCode;
use protocol::generated::ShareGroupHeartbeatRequest;
use protocol::sync::lock;
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::sleep;
use tracing::info;

use super::Shared;
use super::fetcher::{Fetcher, Leader, duration};
use super::session::{PartitionId, Partitions};
use crate::error::{Error, Result};
use crate::group::{Coordinator, RETRY_BACKOFF, Signal, finish_before_stop};

const VERSION: i16 = 1;

/// The member epochs that join and leave.
const JOIN: i32 = 0;
const LEAVE: i32 = -1;

struct Member {
    shared: Arc<Shared>,
    coordinator: Coordinator,
    epoch: i32,
    /// Whether the coordinator may have added the member.
    may_have_joined: bool,
    assignment: watch::Sender<Vec<PartitionId>>,
}

struct Router {
    shared: Arc<Shared>,
    assignment: watch::Receiver<Vec<PartitionId>>,
    leaders: BTreeMap<i32, Arc<Leader>>,
    fetchers: JoinSet<()>,
}

/// Takes part in the group until the signal.
pub(super) fn spawn(shared: Arc<Shared>, stopped: Signal) -> JoinHandle<()> {
    let (sender, assignment) = watch::channel(Vec::new());
    let mut member = Member {
        coordinator: Coordinator::new(&shared.cluster, &shared.settings.group_id),
        shared: Arc::clone(&shared),
        epoch: JOIN,
        may_have_joined: false,
        assignment: sender,
    };
    let mut router =
        Router { shared, assignment, leaders: BTreeMap::new(), fetchers: JoinSet::new() };
    net::spawn(async move {
        tokio::select! {
            biased;
            () = member.run(stopped) => {}
            never = router.run() => match never {},
        }
        router.close().await;
        if member.may_have_joined {
            member.coordinator.leave(&member.request(LEAVE), VERSION).await;
        }
    })
}

impl Member {
    async fn run(&mut self, mut stopped: Signal) {
        while let Some(outcome) = finish_before_stop(self.heartbeat(), &mut stopped).await {
            let pause = async {
                match outcome {
                    Ok(interval) => sleep(interval.max(RETRY_BACKOFF)).await,
                    Err(error) => self.recover(error).await,
                }
            };
            tokio::select! {
                biased;
                _ = &mut stopped => return,
                () = pause => {}
            }
        }
    }

    /// Sends a full heartbeat, so that a lost response does no harm. Returns the interval.
    async fn heartbeat(&mut self) -> Result<Duration> {
        self.coordinator.connection().await?;
        self.may_have_joined = true;
        let settings = &self.shared.settings;
        let request = ShareGroupHeartbeatRequest {
            rack_id: settings.rack_id.as_deref().map(Into::into),
            subscribed_topic_names: Some(settings.topics.iter().map(Into::into).collect()),
            ..self.request(self.epoch)
        };
        let response = self.coordinator.send(&request, VERSION).await?;
        let response = response.decode()?;
        self.coordinator.check(response.error_code, response.error_message.as_deref())?;
        if let Some(assignment) = response.assignment {
            let topics = assignment.topic_partitions.iter();
            let ids = topics.flat_map(|it| it.partitions.iter().map(|index| (it.topic_id, *index)));
            let ids = Vec::from_iter(ids);
            if *self.assignment.borrow() != ids {
                self.assignment.send_replace(ids);
            }
        }
        let (epoch, interval) = (response.member_epoch, duration(response.heartbeat_interval_ms));
        self.epoch = epoch;
        Ok(interval)
    }

    /// Prepares a new join after a removal. Other errors that are not retriable are reported, and
    /// the next poll tries again.
    async fn recover(&mut self, error: Error) {
        let is_removed = match error.code() {
            Some(ErrorCode::FENCED_MEMBER_EPOCH | ErrorCode::UNKNOWN_MEMBER_ID) => true,
            Some(ErrorCode::GROUP_ID_NOT_FOUND) => self.epoch != JOIN,
            _ => false,
        };
        if is_removed {
            info!("Rejoining share group {}: {error}", self.shared.settings.group_id);
            self.epoch = JOIN;
        } else if !error.is_retriable() {
            self.shared.deliver(Err(error));
            let _ = self.shared.demand.subscribe().wait_for(|demand| demand.is_waiting).await;
        }
        sleep(RETRY_BACKOFF).await;
    }

    /// A heartbeat that only identifies the member.
    fn request(&self, member_epoch: i32) -> ShareGroupHeartbeatRequest<'_> {
        ShareGroupHeartbeatRequest {
            group_id: self.shared.settings.group_id.as_str().into(),
            member_id: self.shared.member_id.as_str().into(),
            member_epoch,
            ..ShareGroupHeartbeatRequest::default()
        }
    }
}

impl Router {
    async fn run(&mut self) -> Infallible {
        let shared = Arc::clone(&self.shared);
        let topics = Vec::from_iter(shared.settings.topics.iter().map(String::as_str));
        let mut wait = Duration::MAX;
        loop {
            tokio::select! {
                biased;
                _ = self.assignment.changed() => {}
                () = shared.stale_leaders.notified() => {}
                () = sleep(wait) => {}
            }
            if let Err(error) = shared.cluster.refresh(&topics).await {
                info!("Failed to refresh the leaders, using the known ones: {error}");
            }
            wait = if self.route() { shared.cluster.metadata_max_age() } else { Duration::ZERO };
            sleep(RETRY_BACKOFF).await;
        }
    }

    /// Gives each leader its partitions. Returns whether all partitions have one.
    fn route(&mut self) -> bool {
        let metadata = self.shared.cluster.metadata();
        let (mut routes, mut is_complete) = (BTreeMap::<i32, Partitions>::new(), true);
        for &id in self.assignment.borrow_and_update().iter() {
            let topic = metadata.topic_by_id(id.0);
            match topic.and_then(|it| Some((it.partition(id.1)?.leader?, &it.name))) {
                Some((node, name)) => {
                    drop(routes.entry(node).or_default().insert(id, name.clone()))
                }
                None => is_complete = false,
            }
        }
        self.shared.demand.send_modify(|demand| demand.leaders = routes.keys().copied().collect());
        for &node in routes.keys() {
            self.leaders.entry(node).or_insert_with(|| {
                let leader = Arc::default();
                self.fetchers.spawn_boxed(Fetcher::new(&self.shared, &leader, node).run());
                leader
            });
        }
        for (node, leader) in &self.leaders {
            lock(&leader.session).wanted = routes.remove(node).unwrap_or_default();
            leader.changed.notify_one();
        }
        is_complete
    }

    async fn close(self) {
        for leader in self.leaders.values() {
            lock(&leader.session).is_closing = true;
            leader.changed.notify_one();
        }
        self.fetchers.join_all().await;
    }
}
