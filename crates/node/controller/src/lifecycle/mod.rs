//! Drives a broker's lifecycle with the controller. The broker registers, reads the metadata up to
//! its own registration, is unfenced, sends heartbeats, and finally performs a controlled shutdown
//! (KIP-631, KIP-841).
//!
//! ```text
//! registering ──> fenced ──caught up, ready──> running ──controlled shutdown──> shut down
//! ```
//!
//! This module implements only the broker's side. The rest of the node tells the lifecycle when the
//! broker is ready to serve.
//!
//! Invariants:
//! - The broker is not unfenced before the node reports that it is ready and the applied metadata
//!   contains the broker's registration.
//! - An event that the controller needs to know about triggers a heartbeat immediately. The
//!   heartbeat interval only keeps the session alive.
//! - The lifecycle runs on the control runtime, so that a busy data path cannot make the session
//!   expire.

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

/// The settings from `server.properties` that a broker's lifecycle uses, and the data with which
/// the broker registers.
#[derive(Debug, Clone)]
pub struct LifecycleSettings {
    /// The id of this broker (`node.id`).
    pub broker_id: i32,
    /// The id of the cluster to which this broker belongs.
    pub cluster_id: String,
    /// The random id of this process.
    pub incarnation_id: Uuid,
    /// The broker's rack (`broker.rack`).
    pub rack: Option<String>,
    /// The listeners that the broker registers (`advertised.listeners`).
    pub listeners: Vec<AdvertisedListener>,
    /// The name of the listener for traffic between brokers (`inter.broker.listener.name`).
    pub inter_broker_listener: String,
    /// The replication defaults that this broker's configuration sets explicitly.
    pub replicas: metadata::controller::ReplicaSettings,
    /// The ids of the log directories that are online.
    pub directories: Vec<Uuid>,
    /// The broker epoch that the previous process saved in a clean shutdown, or `None` unless every
    /// log directory shows a clean shutdown with that epoch.
    pub previous_broker_epoch: Option<i64>,
    /// The interval between heartbeats (`broker.heartbeat.interval.ms`).
    pub heartbeat_interval_ms: u64,
    /// The longest time for which the controller waits for a heartbeat before fencing the broker.
    /// The value is `broker.session.timeout.ms` if that key is set explicitly, and 9 seconds
    /// otherwise.
    pub session_timeout_ms: u64,
    /// The time for which a starting broker keeps trying to register
    /// (`initial.broker.registration.timeout.ms`).
    pub registration_timeout_ms: u64,
    /// The longest time to wait for the controller to approve a controlled shutdown. Kafka waits
    /// for five minutes.
    pub controlled_shutdown_timeout_ms: u64,
}

#[derive(Debug, Clone)]
pub struct LifecycleParts {
    pub environment: Environment,
    pub controller: ControllerChannel,
    pub metadata: Arc<MetadataCache>,
    /// The committed metadata, which is available even before the broker has applied any metadata
    /// to its cache.
    pub committed: CommittedMetadata,
    /// The reason why this node currently cannot fetch metadata from the active controller, if any.
    pub fetch_failure: watch::Receiver<Option<FetchFailure>>,
    pub settings: LifecycleSettings,
    /// The shared cell in which the lifecycle stores the broker epoch after registration, for other
    /// parts of the node.
    pub broker_epoch: Arc<AtomicI64>,
    /// The ids of the cordoned log directories, which get no new partitions. Heartbeats report
    /// these ids to the controller.
    pub cordoned: watch::Receiver<BTreeSet<Uuid>>,
    /// The handle for reporting errors that must stop the node.
    pub fatal: Fatal,
}

/// A handle to the task that registers a broker and sends its heartbeats. Dropping the handle stops
/// the heartbeats without a controlled shutdown.
#[derive(Debug)]
pub struct BrokerLifecycle {
    wants: watch::Sender<Wants>,
    status: watch::Receiver<Status>,
    controlled_shutdown_timeout: Duration,
    session_timeout: Duration,
    heartbeat_interval: Duration,
}

/// A handle that reports whether the broker is still registered and has recently been confirmed as
/// unfenced.
#[derive(Debug, Clone)]
pub struct Membership {
    status: watch::Receiver<Status>,
    heartbeat_interval: Duration,
}

/// The number of heartbeat intervals for which a response assures the broker that it is unfenced.
/// The controller may fence a broker that stays silent for one more interval.
const SURE_HEARTBEATS: u32 = 3;

/// The error for a lifecycle that has ended, because the broker failed to register in time or was
/// stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error("wait for broker: it is not part of the cluster any more")]
pub struct LifeIsOver;

/// A reason why the broker stops without completing a controlled shutdown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum ControlledShutdownError {
    #[error(
        "no controller has responded for {session_timeout_ms} ms, so the broker's session has \
         expired; continuing without a controlled shutdown"
    )]
    Unanswered { session_timeout_ms: u128 },
    #[error("controlled shutdown timed out")]
    TimedOut,
    /// The broker has not completed its registration, or the controller's disk is too full to
    /// record the shutdown.
    #[error("the controller rejected the controlled shutdown")]
    Refused,
}

/// The broker state that the node wants its heartbeats to report to the controller.
#[derive(Debug, Clone, Default)]
struct Wants {
    is_ready: bool,
    is_stopping: bool,
    /// True while the broker cannot follow the metadata log, and therefore wants to be fenced.
    is_unfit: bool,
    offline_directories: BTreeSet<Uuid>,
}

/// The broker's state according to the controller's responses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Status {
    broker_epoch: Option<i64>,
    phase: Phase,
    /// True if the cluster has removed the broker's registration while the broker is still running.
    is_unregistered: bool,
    /// The time of the last successful heartbeat response. Updating this field does not notify the
    /// receivers of the status.
    answered: Option<Instant>,
    pauses: Pauses,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The broker is not registered yet, or is registered but fenced.
    Fenced,
    Running,
    ShutDown,
}

/// An error that prevents the broker from starting.
#[derive(Debug, Error)]
enum LifecycleError {
    #[error("register broker: timed out after {waited_ms} ms, last response {last}")]
    NotRegistered { waited_ms: u64, last: ErrorCode },
    #[error("register broker: no active controller after {waited_ms} ms: {fetch_failure}")]
    NoController { waited_ms: u64, fetch_failure: FetchFailure },
    /// Another process with the same broker id is registered and still has an active session.
    #[error(
        "register broker: {other} is still registered after {waited_ms} ms \
         (DUPLICATE_BROKER_REGISTRATION); if it is another node, give this node a unique node.id \
         and log directories that are formatted for it"
    )]
    Duplicate { waited_ms: u64, other: String },
}

impl BrokerLifecycle {
    /// Starts the background task that registers the broker and then sends heartbeats.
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

    /// Waits until the broker is registered, and returns its broker epoch. The epoch is the offset
    /// of the registration record or of an earlier record.
    ///
    /// # Errors
    /// Fails if the lifecycle ends before the broker is registered.
    pub async fn registered(&self) -> Result<i64, LifeIsOver> {
        let mut status = self.status.clone();
        let registered = status.wait_for(|status| status.broker_epoch.is_some()).await;
        registered.ok().and_then(|status| status.broker_epoch).ok_or(LifeIsOver)
    }

    /// Reports that the node is ready to serve, and waits until the controller has unfenced the
    /// broker.
    ///
    /// # Errors
    /// Fails if the lifecycle ends or the broker shuts down before it is unfenced.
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

    /// Reports a failed log directory to the controller in the following heartbeats (KIP-858).
    pub fn report_offline_directory(&self, directory: Uuid) {
        self.wants.send_if_modified(|wants| wants.offline_directories.insert(directory));
    }

    /// Sets whether the broker requests to be fenced because it cannot follow the metadata log.
    /// Passing false lets the broker be unfenced again.
    pub fn set_unfit(&self, is_unfit: bool) {
        self.wants.send_modify(|wants| wants.is_unfit = is_unfit);
    }

    pub fn membership(&self) -> Membership {
        let heartbeat_interval = self.heartbeat_interval;
        Membership { status: self.status.clone(), heartbeat_interval }
    }

    /// Performs a controlled shutdown: requests that the controller move all leaderships away, and
    /// waits for its approval, for at most `controlled_shutdown_timeout_ms`.
    ///
    /// # Errors
    /// Fails if the controller rejects the shutdown, stops responding, or does not approve the
    /// shutdown in time.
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

    /// Waits until `silence` has passed without a successful heartbeat response, counted from
    /// `start` or from the last such response, whichever is later.
    pub async fn unanswered_for(&self, silence: Duration, start: Instant) {
        let end = || {
            let answered = self.status.borrow().answered;
            answered.map_or(start, |answered| answered.max(start)) + silence
        };
        while Instant::now() < end() {
            sleep_until(end()).await;
        }
    }

    /// Returns the broker epoch of this process, or `None` if the broker is not registered yet.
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
    /// Returns true if the cluster has removed this broker's registration.
    pub fn is_lost(&self) -> bool {
        self.status.borrow().is_unregistered
    }

    /// Returns true if a recent heartbeat response has confirmed that the broker is unfenced.
    /// Otherwise, other brokers may already lead this broker's partitions without its knowledge.
    pub fn is_sure(&self) -> bool {
        self.status.borrow().is_sure(self.heartbeat_interval)
    }

    /// Returns the time at which this process last resumed from a pause, such as a virtual machine
    /// freeze. Returns `None` if there was no pause, or if the broker [is sure](Self::is_sure) that
    /// it is unfenced.
    pub fn unconfirmed_pause_end(&self) -> Option<Instant> {
        let status = self.status.borrow();
        match status.is_sure(self.heartbeat_interval) {
            true => None,
            false => status.pauses.last_end(self.heartbeat_interval),
        }
    }

    /// Returns the time at which this process last resumed from a pause, or `None` if there was no
    /// pause.
    pub fn pause_end(&self) -> Option<Instant> {
        self.status.borrow().pauses.last_end(self.heartbeat_interval)
    }

    /// Returns true if a successful heartbeat response has arrived after `time`.
    pub fn has_heard_since(&self, time: Instant) -> bool {
        self.status.borrow().answered.is_some_and(|answered| answered > time)
    }

    /// Waits until the cluster removes this broker's registration.
    pub async fn lost(mut self) {
        if self.status.wait_for(|status| status.is_unregistered).await.is_err() {
            pending().await
        }
    }
}

/// A test handle that controls whether a [`Membership`] reports the broker as confirmed to be
/// unfenced.
#[derive(Debug)]
pub struct Certainty(watch::Sender<Status>);

impl Certainty {
    /// Creates the test handle and a [`Membership`] that reports the broker as unfenced until
    /// [`Self::lose`] is called.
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
        // Mark the broker as fenced, so that `Membership::is_sure` returns false. The time of the
        // last heartbeat response stays unchanged, as if responses had stopped arriving.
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

/// Returns the backoff after `failure_count` consecutive failures, capped at `max`.
fn backoff(failure_count: u32, max: Duration) -> Duration {
    Backoff::new(BACKOFF_MIN, max).delay(failure_count)
}

fn milliseconds_since(start: Instant) -> u64 {
    u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests;
