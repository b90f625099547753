//! Implements a node's controller as one task, which is active while the node leads the quorum. The
//! active controller owns the controller state, and serves the requests that arrive through
//! [`ControllerChannel`]. Broker registrations, heartbeats and ISR changes are served first, and
//! all other requests in arrival order.
//!
//! ```text
//! request ──> decode, authorize ──> compute records ──> apply to a clone of the state ──> append
//!         ──> wait for the commit, while later requests are handled ──> respond
//! ```
//!
//! The `metadata` crate computes the records for each request, the `quorum` crate replicates the
//! log, and the `metadata_log` crate reads the log.
//!
//! Invariants:
//! - Each request is evaluated against all previously appended records. Its response is sent only
//!   once all of those records are committed, unless the whole call is rejected or an AddRaftVoter
//!   request opts out of that wait. Requests that wait at the same time share an fsync.
//! - A record that cannot be applied to the state never reaches the log. Each record is first
//!   replayed on a clone of the state, and the clone is dropped if the append fails.
//! - An inactive controller immediately rejects every call with NOT_CONTROLLER.
//! - Losing the leadership ends only the epoch, not the task. Requests that wait for a commit fail
//!   with NOT_CONTROLLER, and the next epoch starts from the committed state.
//! - No session expires before all queued heartbeats have been handled, so that a busy controller
//!   does not mistake its own delay for a broker's silence.
//! - All of the controller's tasks run on the control runtime, so that a busy data path cannot
//!   delay them.
//!
//! Departure from Kafka: if an earlier process of this node has left its broker unfenced, the
//! controller fences that broker at activation, without waiting for the session to expire. This
//! process holds the lock on one of that broker's directories, so the earlier process must have
//! ended. If the two processes share no directory, the session expires as usual. The incarnation id
//! distinguishes the old broker from the live broker of this process.

#![forbid(unsafe_code)]
#![allow(missing_docs, reason = "a comment that repeats a name and its type says nothing")]

mod activation;
mod active;
mod api;
mod audited;
pub mod auto_topic_creation;
mod broker_changes;
mod broker_watch;
mod channel;
mod commits;
mod elections;
mod handovers;
pub mod lifecycle;
mod registration;
mod request;
mod run;
mod serving;
pub mod testing;
mod voter_probes;

pub use activation::read_bootstrap_records;
pub use api::{check_token_creation, list_reassignments, response_without_token};
pub use channel::ControllerChannel;
pub use channel::remote::{RemoteController, describe_quorum_request};

use broker_watch::{BrokerWatch, DeadBrokers};
use channel::queue::CallQueue;
use config::{AdvertisedListener, BrokerConfig};
use context::authorization::Authorizer;
use context::environment::Environment;
use context::fatal::Fatal;
use context::metadata_log::CommittedMetadata;
use context::quotas::Quotas;
use context::telemetry::ControllerMetrics;
use metadata::VersionedRecord;
use metadata::controller::SessionRules;
use net::{SpawnInSet, SpawnOnRuntime};
use protocol::Uuid;
use quorum::Quorum;
use std::sync::Arc;
use tokio::sync::{oneshot, watch};
use tokio::task::{JoinHandle, JoinSet};

/// The controller's settings from `server.properties`, and facts about the node on which it runs.
#[derive(Debug, Clone)]
pub struct ControllerSettings {
    pub decisions: metadata::controller::ControllerSettings,
    /// The timeouts after which a silent broker's session expires.
    pub sessions: SessionRules,
    /// The idle time after which the controller appends a no-op record
    /// (`metadata.max.idle.interval.ms`). `None` disables no-op records.
    pub idle_interval_ms: Option<u64>,
    /// The interval of preferred leader elections (`leader.imbalance.check.interval.seconds`), or
    /// `None` if `auto.leader.rebalance.enable` is false.
    pub leader_balance_interval_ms: Option<u64>,
    /// The interval of automatic unclean elections (`unclean.leader.election.interval.ms`).
    pub unclean_election_interval_ms: u64,
    /// The value of `delete.topic.enable`.
    pub is_topic_deletion_enabled: bool,
    /// The random id of this process, which both its controller and its broker use to register.
    pub incarnation_id: Uuid,
    /// The advertised listeners of the controller.
    pub listeners: Vec<AdvertisedListener>,
    /// The ids of the log directories that this process has locked.
    pub held_directories: Vec<Uuid>,
}

/// The channels through which other tasks send events to the controller's task.
struct Events {
    calls: CallQueue,
    dead: watch::Receiver<DeadBrokers>,
    stopped: oneshot::Receiver<()>,
}

#[derive(Clone)]
pub struct ControllerParts {
    pub environment: Environment,
    pub quorum: Arc<Quorum>,
    /// The committed metadata, from which the controller takes its initial state when it becomes
    /// active.
    pub committed: CommittedMetadata,
    pub settings: ControllerSettings,
    /// The bootstrap records, which the controller appends at activation if the metadata log has no
    /// `metadata.version` yet.
    pub bootstrap: Vec<VersionedRecord>,
    /// The node's static configuration from startup, which also has the rules for validating
    /// configuration keys.
    pub config: Arc<BrokerConfig>,
    pub authorizer: Arc<Authorizer>,
    pub quotas: Arc<dyn Quotas>,
    /// The controller's metrics, such as commit latency and queue time.
    pub metrics: Arc<ControllerMetrics>,
    /// The handle for reporting errors that must stop the node.
    pub fatal: Fatal,
}

/// A handle to this node's running controller, whether active or standby. Dropping the handle stops
/// the controller, and [`Self::stop`] also waits until the controller has stopped.
#[derive(Debug)]
pub struct LocalController {
    channel: ControllerChannel,
    is_active: watch::Receiver<bool>,
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
    /// The background tasks that detect dead brokers, and that keep this controller registered
    /// while it is a standby.
    _aside: JoinSet<()>,
}

impl LocalController {
    /// Starts the controller on the control runtime. The controller becomes active when this node
    /// leads the quorum. `others` is the client for reaching the active controller on another node.
    pub fn start(parts: ControllerParts, others: Option<RemoteController>) -> Self {
        let (sender, calls) = channel::queue::new();
        let channel = ControllerChannel::new(sender, others, parts.environment.clock.clone());
        let (activity, is_active) = watch::channel(false);
        let (stop, stopped) = oneshot::channel();
        let control = parts.environment.control.clone();
        let (settings, committed) = (&parts.settings, &parts.committed);
        let listener = &parts.config.listeners.inter_broker_name;
        let (watch, dead) = BrokerWatch::new(&parts.environment, settings, listener);
        let mut aside = JoinSet::new();
        aside.spawn_boxed_on(watch.run(committed.clone()), &control);
        let registering = registration::keep(settings.clone(), committed.clone(), channel.clone());
        aside.spawn_boxed_on(registering, &control);
        let events = Events { calls, dead, stopped };
        let task = control.spawn_boxed(run::run(parts, events, activity));
        Self { channel, is_active, stop, task, _aside: aside }
    }

    /// Stops the controller, and waits until every request that is waiting for a commit has
    /// received its response.
    pub async fn stop(self) {
        // Ignore both errors, because the controller's task may have ended already.
        let _ = self.stop.send(());
        let _ = self.task.await;
    }

    /// Returns a channel for sending requests to the active controller.
    pub fn channel(&self) -> ControllerChannel {
        self.channel.clone()
    }

    /// Waits until this controller is active, and returns true. Returns false if the controller's
    /// task ends first, such as after a fatal error.
    pub async fn wait_until_active(&self) -> bool {
        let mut is_active = self.is_active.clone();
        is_active.wait_for(|is_active| *is_active).await.is_ok()
    }

    /// Returns a receiver that tracks whether this controller is the active controller of the
    /// cluster.
    pub fn activity(&self) -> watch::Receiver<bool> {
        self.is_active.clone()
    }
}

#[cfg(test)]
mod tests;
