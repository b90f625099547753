//! The life of a broker as the controller sees it: it registers, reads the metadata up to its own
//! registration, becomes unfenced, heartbeats, and takes its leave (KIP-631, KIP-841).
//!
//! ```text
//! registering ──> fenced ──caught up, ready──> running ──controlled shutdown──> shut down
//! ```
//!
//! Not the job of this module: what the controller decides, and when the rest of the node is ready.
//!
//! Invariants:
//! - It does not ask to be unfenced before the node says that it is ready and the metadata that are
//!   in effect contain its registration.
//! - Nothing waits for an interval that could be woken by its event; the interval is what keeps the
//!   session alive.
//! - It runs on the control runtime, so that a busy data path does not cost the session.

mod heartbeats;
mod pauses;
mod registration;

use crate::ControllerChannel;
use config::AdvertisedListener;
use context::environment::Environment;
use context::fatal::Fatal;
use context::metadata_cache::MetadataCache;
use context::metadata_log::CommittedMetadata;
use heartbeats::Heartbeats;
use net::SpawnOnRuntime;
use pauses::Pauses;
use protocol::{Backoff, ErrorCode, Uuid};
use quorum::FetchFailure;
use registration::Registration;
use std::collections::BTreeSet;
use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;
use thiserror::Error;
use tokio::select;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

/// The initial backoff after a failed request.
const BACKOFF_MIN: Duration = Duration::from_millis(50);

/// The keys of `server.properties` that a broker's lifecycle uses, and the data that it registers.
#[derive(Debug, Clone)]
pub struct LifecycleSettings {
    /// `node.id`.
    pub broker_id: i32,
    /// The cluster it belongs to.
    pub cluster_id: String,
    /// The random id of this process.
    pub incarnation_id: Uuid,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// `advertised.listeners`.
    pub listeners: Vec<AdvertisedListener>,
    /// `inter.broker.listener.name`.
    pub inter_broker_listener: String,
    /// The ids of the log directories that are online.
    pub directories: Vec<Uuid>,
    /// The epoch that the last clean stop left behind.
    pub previous_broker_epoch: Option<i64>,
    /// `broker.heartbeat.interval.ms`.
    pub heartbeat_interval_ms: u64,
    /// `broker.session.timeout.ms`: so long the controller waits for a heartbeat.
    pub session_timeout_ms: u64,
    /// `initial.broker.registration.timeout.ms`.
    pub registration_timeout_ms: u64,
    /// The longest wait for the controller's consent to a stop; Kafka waits for five minutes.
    pub controlled_shutdown_timeout_ms: u64,
}

#[derive(Debug, Clone)]
pub struct LifecycleParts {
    pub environment: Environment,
    pub controller: ControllerChannel,
    pub metadata: Arc<MetadataCache>,
    /// Known before any metadata are in effect here.
    pub committed: CommittedMetadata,
    /// The reason why this node does not reach the active controller, while there is one.
    pub fetch_failure: watch::Receiver<Option<FetchFailure>>,
    pub settings: LifecycleSettings,
    /// Set to the epoch of the registration, for other parts of the node.
    pub broker_epoch: Arc<AtomicI64>,
    /// The ids of log directories that get no new partitions; they are reported to the controller.
    pub cordoned: watch::Receiver<BTreeSet<Uuid>>,
    /// Receives errors that must stop the node.
    pub fatal: Fatal,
}

/// A broker's life. It ends without leave when this is dropped.
#[derive(Debug)]
pub struct BrokerLifecycle {
    wants: watch::Sender<Wants>,
    status: watch::Receiver<Status>,
    controlled_shutdown_timeout: Duration,
    session_timeout: Duration,
    heartbeat_interval: Duration,
}

/// Tells whether the cluster still has the registration of a broker.
#[derive(Debug, Clone)]
pub struct Membership {
    status: watch::Receiver<Status>,
    heartbeat_interval: Duration,
}

/// The controller fences a broker that is silent for one more.
const SURE_HEARTBEATS: u32 = 3;

/// The life is over: the broker was not registered in time, or has been stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error("wait for broker: it is not part of the cluster any more")]
pub struct LifeIsOver;

/// The broker stops without the controller's consent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum ControlledShutdownError {
    #[error(
        "no controller has responded for {session_timeout_ms} ms, so the broker's session has \
         expired; continuing without a controlled shutdown"
    )]
    Unanswered { session_timeout_ms: u128 },
    #[error("controlled shutdown timed out")]
    TimedOut,
    /// The broker is not registered, or the controller has no room left to write that it goes.
    #[error("the controller rejected the controlled shutdown")]
    Refused,
}

/// The requests of the node to its lifecycle.
#[derive(Debug, Clone, Default)]
struct Wants {
    is_ready: bool,
    is_stopping: bool,
    /// Whether the broker cannot follow the metadata, and wants to be fenced meanwhile.
    is_unfit: bool,
    offline_directories: BTreeSet<Uuid>,
}

/// The state that the controller has answered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Status {
    broker_epoch: Option<i64>,
    phase: Phase,
    /// Whether the cluster has removed the broker, which lives.
    is_unregistered: bool,
    /// The time of the last answer to a heartbeat. Nobody is woken for it.
    answered: Option<Instant>,
    pauses: Pauses,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// Not registered, or registered and fenced.
    Fenced,
    Running,
    ShutDown,
}

/// An error for which a broker cannot start.
#[derive(Debug, Error)]
enum LifecycleError {
    #[error("register broker: timed out after {waited_ms} ms, last response {last}")]
    NotRegistered { waited_ms: u64, last: ErrorCode },
    #[error("register broker: no active controller after {waited_ms} ms: {fetch_failure}")]
    NoController { waited_ms: u64, fetch_failure: FetchFailure },
    /// The cluster has a broker with this id, which lives.
    #[error(
        "register broker: {other} is still registered after {waited_ms} ms \
         (DUPLICATE_BROKER_REGISTRATION); if it is another node, give this node a unique node.id \
         and log directories that are formatted for it"
    )]
    Duplicate { waited_ms: u64, other: String },
}

impl BrokerLifecycle {
    /// Begins to register the broker.
    pub fn start(parts: LifecycleParts) -> Self {
        let (wants, wanted) = watch::channel(Wants::default());
        let (status, statuses) = watch::channel(Status {
            broker_epoch: None,
            phase: Phase::Fenced,
            is_unregistered: false,
            answered: None,
            pauses: Pauses::new(),
        });
        let shutdown_ms = parts.settings.controlled_shutdown_timeout_ms;
        let session_ms = parts.settings.session_timeout_ms;
        let heartbeat_ms = parts.settings.heartbeat_interval_ms;
        let control = parts.environment.control.clone();
        control.spawn_boxed(live(parts, wanted, status));
        Self {
            wants,
            status: statuses,
            controlled_shutdown_timeout: Duration::from_millis(shutdown_ms),
            session_timeout: Duration::from_millis(session_ms),
            heartbeat_interval: Duration::from_millis(heartbeat_ms),
        }
    }

    /// Waits until the broker is registered; returns its epoch, which is the offset of the
    /// registration or of a record before it.
    ///
    /// # Errors
    /// When it never will be.
    pub async fn registered(&self) -> Result<i64, LifeIsOver> {
        let mut status = self.status.clone();
        let registered = status.wait_for(|status| status.broker_epoch.is_some()).await;
        registered.ok().and_then(|status| status.broker_epoch).ok_or(LifeIsOver)
    }

    /// Tells that the node can serve, and waits until the controller has let it.
    ///
    /// # Errors
    /// When it never will.
    pub async fn become_ready(&self) -> Result<(), LifeIsOver> {
        self.wants.send_modify(|wants| wants.is_ready = true);
        let mut status = self.status.clone();
        let running = status.wait_for(|status| status.phase != Phase::Fenced);
        let phase = running.await.map_err(|_| LifeIsOver)?.phase;
        match phase {
            Phase::Running => Ok(()),
            Phase::Fenced | Phase::ShutDown => Err(LifeIsOver),
        }
    }

    /// Tells that a log directory does not work any more (KIP-858).
    pub fn report_offline_directory(&self, directory: Uuid) {
        self.wants.send_if_modified(|wants| wants.offline_directories.insert(directory));
    }

    /// Asks to be fenced because the metadata cannot be followed, or to be unfenced again.
    pub fn set_unfit(&self, is_unfit: bool) {
        self.wants.send_modify(|wants| wants.is_unfit = is_unfit);
    }

    pub fn membership(&self) -> Membership {
        let heartbeat_interval = self.heartbeat_interval;
        Membership { status: self.status.clone(), heartbeat_interval }
    }

    /// Gives up all leaderships and waits until the controller lets the broker go, for so long as
    /// the settings say at the most.
    ///
    /// # Errors
    /// When it was not let go.
    pub async fn shut_down(&self) -> Result<(), ControlledShutdownError> {
        let asked = Instant::now();
        self.wants.send_modify(|wants| wants.is_stopping = true);
        let mut status = self.status.clone();
        select! {
            biased;
            let_go = status.wait_for(|status| status.phase == Phase::ShutDown) => {
                let_go.map(|_| ()).map_err(|_| ControlledShutdownError::Refused)
            }
            () = self.unanswered_for(self.session_timeout, asked) => {
                let session_timeout_ms = self.session_timeout.as_millis();
                Err(ControlledShutdownError::Unanswered { session_timeout_ms })
            }
            () = sleep(self.controlled_shutdown_timeout) => Err(ControlledShutdownError::TimedOut),
        }
    }

    /// Waits until no heartbeat has been answered for `silence` since `start`.
    pub async fn unanswered_for(&self, silence: Duration, start: Instant) {
        let end = || {
            let answered = self.status.borrow().answered;
            answered.map_or(start, |answered| answered.max(start)) + silence
        };
        while Instant::now() < end() {
            sleep_until(end()).await;
        }
    }

    /// The epoch of this incarnation, once it is registered.
    pub fn broker_epoch(&self) -> Option<i64> {
        self.status.borrow().broker_epoch
    }
}

impl Status {
    fn is_sure(&self, heartbeat_interval: Duration) -> bool {
        self.phase == Phase::Running
            && self.answered.is_some_and(|at| at.elapsed() <= heartbeat_interval * SURE_HEARTBEATS)
    }
}

impl Membership {
    /// Whether the cluster has removed the broker.
    pub fn is_lost(&self) -> bool {
        self.status.borrow().is_unregistered
    }

    /// Whether the broker has heard lately that it is in. Otherwise others may lead its partitions
    /// already, and it does not know.
    pub fn is_sure(&self) -> bool {
        self.status.borrow().is_sure(self.heartbeat_interval)
    }

    /// The end of the last pause of this process, unless the broker [is sure](Self::is_sure).
    pub fn unconfirmed_pause_end(&self) -> Option<Instant> {
        let status = self.status.borrow();
        match status.is_sure(self.heartbeat_interval) {
            true => None,
            false => status.pauses.last_end(self.heartbeat_interval),
        }
    }

    /// Whether the controller has answered a heartbeat after that time.
    pub fn has_heard_since(&self, time: Instant) -> bool {
        self.status.borrow().answered.is_some_and(|answered| answered > time)
    }

    /// Completes when the cluster removes the broker.
    pub async fn lost(mut self) {
        if self.status.wait_for(|status| status.is_unregistered).await.is_err() {
            pending().await
        }
    }
}

/// Lets a test take away a broker's certainty that it is in.
#[derive(Debug)]
pub struct Certainty(watch::Sender<Status>);

impl Certainty {
    /// One that lasts until it is lost.
    pub fn begin() -> (Self, Membership) {
        let (certainty, status) = watch::channel(Status {
            broker_epoch: None,
            phase: Phase::Running,
            is_unregistered: false,
            answered: Some(Instant::now()),
            pauses: Pauses::new(),
        });
        let heartbeat_interval = Duration::from_secs(u32::MAX.into());
        (Self(certainty), Membership { status, heartbeat_interval })
    }

    pub fn lose(&self) {
        // The time of the last answer stays, as it does when no more come.
        self.0.send_modify(|status| status.phase = Phase::Fenced);
    }

    pub fn regain(&self) {
        self.0.send_modify(|status| {
            (status.phase, status.answered) = (Phase::Running, Some(Instant::now()));
        });
    }
}

async fn live(
    parts: LifecycleParts,
    mut wanted: watch::Receiver<Wants>,
    status: watch::Sender<Status>,
) {
    let registration = Registration::of(&parts);
    let registered = select! {
        biased;
        _ = wanted.wait_for(|wants| wants.is_stopping) => return,
        registered = registration.register() => registered,
    };
    let broker_epoch = match registered {
        Ok(broker_epoch) => broker_epoch,
        Err(error) => return parts.fatal.report("broker lifecycle", error),
    };
    parts.broker_epoch.store(broker_epoch, Ordering::Release);
    status.send_modify(|status| status.broker_epoch = Some(broker_epoch));
    let interval = Duration::from_millis(parts.settings.heartbeat_interval_ms);
    let pauses = pauses::watch(status.clone(), interval);
    let heartbeats = Heartbeats {
        parts,
        broker_epoch,
        wanted,
        status,
        was_refused: false,
        known_leaving: BTreeSet::new(),
        has_warned: false,
    };
    select! {
        biased;
        () = pauses => {}
        () = heartbeats.run() => {}
    }
}

/// The backoff after a number of consecutive failures.
fn backoff(failure_count: u32, max: Duration) -> Duration {
    Backoff::new(BACKOFF_MIN, max).delay(failure_count)
}

fn milliseconds_since(start: Instant) -> u64 {
    u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests;
