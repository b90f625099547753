//! Connects the background task of a group member, in either protocol, to the application.
//!
//! Invariants:
//! - At most one event is outstanding. The member continues once the application acknowledges it.
//! - The [`Standing`] never falls back to an anonymous identity after the first generation, because
//!   the coordinator does not fence commits without a member id.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use protocol::sync::lock;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, timeout};
use tracing::{info, warn};

use super::coordinator::Coordinator;
use super::group_protocol::Assignment;
use crate::cluster::Cluster;
use crate::error::{Error, ErrorKind, Result};
use crate::properties::{Properties, PropertyError};
use crate::record::GroupMetadata;

/// The time that a stopping member waits for a request in flight.
const IN_FLIGHT_TIMEOUT: Duration = Duration::from_secs(1);

/// A change of the membership.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MemberEvent<A = Assignment> {
    /// A rebalance starts. The generation is still valid, and the member rejoins once the event is
    /// acknowledged.
    Rebalancing,
    /// The member has a new assignment, which replaces the previous one.
    Assigned(A),
    /// The member was removed from the group. Other members may own its assignment already.
    Lost,
}

/// The properties of a member.
#[derive(Debug, Clone)]
pub(crate) struct MemberSettings {
    pub(crate) group_id: String,
    pub(super) instance_id: Option<String>,
    pub(super) session_timeout: Duration,
    pub(super) heartbeat_interval: Duration,
    /// `max.poll.interval.ms`, which is also the rebalance timeout.
    pub(crate) poll_interval_max: Duration,
}

/// The latest identity of a member.
#[derive(Debug, Clone)]
pub(crate) struct Standing {
    pub(crate) metadata: GroupMetadata,
    /// True from the discovery of a loss until [`MemberEvent::Lost`] is acknowledged.
    pub(crate) is_lost: bool,
}

/// The receiver of a signal that is given by dropping the sender.
pub(crate) type Signal = oneshot::Receiver<Infallible>;

/// The application's side of a member. Dropping it makes the member leave in the background.
pub(super) struct Session {
    group_id: String,
    stop: oneshot::Sender<Infallible>,
    /// Closed when the task has ended.
    ended: Signal,
    rejoin: watch::Sender<()>,
    polled_at: Arc<Mutex<Option<Instant>>>,
}

/// The events of a member.
pub(super) struct Events<A> {
    receiver: mpsc::UnboundedReceiver<(Result<MemberEvent<A>>, oneshot::Sender<Infallible>)>,
    unacknowledged: Option<oneshot::Sender<Infallible>>,
}

/// The task's side of a member.
pub(super) struct MemberContext<A> {
    pub(super) cluster: Cluster,
    pub(super) coordinator: Coordinator,
    pub(super) settings: MemberSettings,
    /// Changes when the application requests a rebalance.
    pub(super) rejoin: watch::Receiver<()>,
    standing: watch::Sender<Standing>,
    polled_at: Arc<Mutex<Option<Instant>>>,
    events: mpsc::UnboundedSender<(Result<MemberEvent<A>>, oneshot::Sender<Infallible>)>,
    _ended: oneshot::Sender<Infallible>,
}

impl MemberSettings {
    /// Reads the properties. Returns none without `group.id`.
    pub(crate) fn read(properties: &Properties) -> Result<Option<Self>, PropertyError> {
        let time = |name, default_ms| properties.milliseconds_or(name, default_ms);
        let settings = Self {
            group_id: properties.get("group.id").unwrap_or_default().to_owned(),
            instance_id: properties.get("group.instance.id").map(str::to_owned),
            session_timeout: time("session.timeout.ms", 45_000)?,
            heartbeat_interval: time("heartbeat.interval.ms", 3_000)?,
            poll_interval_max: time("max.poll.interval.ms", 300_000)?,
        };
        Ok(Some(settings).filter(|settings| !settings.group_id.is_empty()))
    }

    /// The error of a call that needs `group.id`.
    pub(crate) fn missing_group_id() -> Error {
        let message = "To use the group management or offset commit APIs, you must provide a valid \
                       group.id in the consumer configuration.";
        Error::new(ErrorKind::Config, message)
    }

    /// The standing of a client that has not joined the group.
    pub(crate) fn outside(&self) -> Standing {
        let metadata = GroupMetadata {
            group_id: self.group_id.clone(),
            generation_id: -1,
            member_id: String::new(),
            group_instance_id: self.instance_id.clone(),
        };
        Standing { metadata, is_lost: false }
    }
}

impl Session {
    /// Spawns the task that `member` returns. The task leaves the group on the signal.
    pub(super) fn start<A, F>(
        cluster: &Cluster,
        settings: &MemberSettings,
        standing: watch::Sender<Standing>,
        member: impl FnOnce(MemberContext<A>, Signal) -> F,
    ) -> (Self, Events<A>)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let (stop, stopped) = oneshot::channel();
        let (has_ended, ended) = oneshot::channel();
        let (events, receiver) = mpsc::unbounded_channel();
        let session = Self {
            group_id: settings.group_id.clone(),
            stop,
            ended,
            rejoin: watch::Sender::new(()),
            polled_at: Arc::default(),
        };
        let context = MemberContext {
            cluster: cluster.clone(),
            coordinator: Coordinator::new(cluster, &settings.group_id),
            settings: settings.clone(),
            rejoin: session.rejoin.subscribe(),
            standing,
            polled_at: Arc::clone(&session.polled_at),
            events,
            _ended: has_ended,
        };
        net::spawn(member(context, stopped));
        (session, Events { receiver, unacknowledged: None })
    }

    pub(super) fn request_rebalance(&self) {
        self.rejoin.send_replace(());
    }

    /// Restarts `max.poll.interval.ms`, which does not apply before the first call.
    pub(super) fn record_poll(&self, now: Instant) {
        *lock(&self.polled_at) = Some(now);
    }

    /// Leaves the group and waits for the coordinator's response.
    pub(super) async fn leave(self) {
        info!("Leaving group {}", self.group_id);
        drop(self.stop);
        let _ = self.ended.await;
    }
}

impl<A> Events<A> {
    /// Acknowledges the previous event and polls for the next one.
    pub(super) fn poll_next(&mut self, context: &mut Context<'_>) -> Poll<Result<MemberEvent<A>>> {
        self.unacknowledged = None;
        let Some((event, acknowledgement)) = ready!(self.receiver.poll_recv(context)) else {
            return Poll::Ready(Err(Error::new(
                ErrorKind::Closed,
                "The group member has stopped.",
            )));
        };
        self.unacknowledged = Some(acknowledgement);
        Poll::Ready(event)
    }
}

impl<A> MemberContext<A> {
    /// Sends an event. The signal is its acknowledgement.
    pub(super) fn notify(&self, event: Result<MemberEvent<A>>) -> Signal {
        let (acknowledgement, acknowledged) = oneshot::channel();
        // Without a receiver, the event counts as acknowledged.
        let _ = self.events.send((event, acknowledgement));
        acknowledged
    }

    /// Publishes the identity for commits.
    pub(super) fn publish(&self, member_id: &str, generation_id: i32) {
        self.standing.send_modify(|standing| {
            if standing.metadata.generation_id != generation_id {
                let group_id = &self.settings.group_id;
                info!("Member {member_id} of group {group_id} is in generation {generation_id}");
            }
            member_id.clone_into(&mut standing.metadata.member_id);
            standing.metadata.generation_id = generation_id;
        });
    }

    /// Publishes the loss of the membership, even while another event is outstanding.
    pub(super) fn mark_lost(&self) {
        self.standing.send_modify(|standing| standing.is_lost = true);
    }

    /// Sends [`MemberEvent::Lost`] and waits for its acknowledgement.
    pub(super) async fn report_loss(&self) {
        self.mark_lost();
        warn!("This member is no longer part of group {}", self.settings.group_id);
        let _ = self.notify(Ok(MemberEvent::Lost)).await;
        self.standing.send_modify(|standing| standing.is_lost = false);
    }

    /// Whether `max.poll.interval.ms` has expired, so that the member must leave.
    pub(super) fn is_abandoned(&self) -> bool {
        let MemberSettings { group_id, poll_interval_max: limit, .. } = &self.settings;
        let is_abandoned = lock(&self.polled_at).is_some_and(|at| at.elapsed() > *limit);
        if is_abandoned {
            warn!(
                "Leaving group {group_id}: the time between polls has exceeded \
                 max.poll.interval.ms ({limit:?}), so uncommitted records are repeated. Increase \
                 it, or lower max.poll.records."
            );
        }
        is_abandoned
    }
}

/// Runs a request that may add the member to the group, and returns none on a stop. The request
/// gets time to finish first: on a new connection the leave could overtake it, and the group would
/// keep the member until its session expires.
pub(crate) async fn finish_before_stop<T>(
    request: impl Future<Output = T>,
    stopped: &mut Signal,
) -> Option<T> {
    let mut request = pin!(request);
    tokio::select! {
        biased;
        outcome = &mut request => return Some(outcome),
        _ = stopped => {}
    }
    let _ = timeout(IN_FLIGHT_TIMEOUT, request).await;
    None
}
