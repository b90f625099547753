//! The controller of a node: one task that is active while its node leads the quorum. It owns the
//! controller's state then, and answers what comes through [`ControllerChannel`]: requests that
//! keep brokers alive first, the others in order.
//!
//! ```text
//! call ──> decode, authorise ──> decide ──> append ──> replay ──> (first come, first served)
//!                                                                   commit ──> answer
//! ```
//!
//! Not the job of this module: what is decided (crate `metadata`), the log (crate `quorum`), and
//! reading it (`metadata_log`).
//!
//! Invariants:
//! - Decisions are taken on everything that was appended before, and answered only when all that
//!   they went by is committed; those that wait share a flush.
//! - No record gets into the log that the state refuses: it is replayed on a clone first, which is
//!   dropped when the append fails.
//! - While it is not active, it answers every call with NOT_CONTROLLER, at once.
//! - The loss of the lead ends nothing but the epoch: what waits for a commit is answered with
//!   NOT_CONTROLLER, and the next epoch begins with what is committed.
//! - No broker is fenced before all heartbeats that had arrived are read: a busy controller must
//!   not take its own lateness for a broker's silence.
//! - All of it runs on the control runtime.
//!
//! Departure from Kafka: a broker that an earlier process of this node has left registered is
//! fenced at activation, instead of after its session. This process holds the lock of one of its
//! directories, so the earlier one has ended. Without a common directory the session is waited
//! for. The incarnation tells it from the broker of this process, which is alive.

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
use context::authorisation::Authorizer;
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

/// The keys of `server.properties` that the controller uses, and facts about its node.
#[derive(Debug, Clone)]
pub struct ControllerSettings {
    pub decisions: metadata::controller::ControllerSettings,
    /// The end of brokers' sessions.
    pub sessions: SessionRules,
    /// `metadata.max.idle.interval.ms`; none is never.
    pub idle_interval_ms: Option<u64>,
    /// `leader.imbalance.check.interval.seconds`; none without `auto.leader.rebalance.enable`.
    pub leader_balance_interval_ms: Option<u64>,
    /// `unclean.leader.election.interval.ms`.
    pub unclean_election_interval_ms: u64,
    /// `delete.topic.enable`.
    pub is_topic_deletion_enabled: bool,
    /// The random id of this process, by which its controller and its broker register.
    pub incarnation_id: Uuid,
    /// The advertised listeners of the controller.
    pub listeners: Vec<AdvertisedListener>,
    /// The ids of the log directories that this process has locked.
    pub held_directories: Vec<Uuid>,
}

/// The events that a controller reacts to, from other tasks.
struct Events {
    calls: CallQueue,
    dead: watch::Receiver<DeadBrokers>,
    stopped: oneshot::Receiver<()>,
}

#[derive(Clone)]
pub struct ControllerParts {
    pub environment: Environment,
    pub quorum: Arc<Quorum>,
    /// The state that the controller takes over with.
    pub committed: CommittedMetadata,
    pub settings: ControllerSettings,
    /// The records that an empty log begins with.
    pub bootstrap: Vec<VersionedRecord>,
    /// The configuration of the start, with the rules of configuration keys.
    pub config: Arc<BrokerConfig>,
    pub authorizer: Arc<Authorizer>,
    pub quotas: Arc<dyn Quotas>,
    /// Counts its commits.
    pub metrics: Arc<ControllerMetrics>,
    /// Receives errors that must stop the node.
    pub fatal: Fatal,
}

/// A controller that runs, active or not. It ends when this is dropped; [`Self::stop`] waits for
/// that.
#[derive(Debug)]
pub struct LocalController {
    channel: ControllerChannel,
    is_active: watch::Receiver<bool>,
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
    /// Watches brokers, and keeps this controller registered while another one is active.
    _aside: JoinSet<()>,
}

impl LocalController {
    /// Starts on the control runtime; it becomes active when its node leads the quorum. `others` is
    /// the way to the controllers of other nodes.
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

    /// Ends it when everything it has appended is committed and answered.
    pub async fn stop(self) {
        // Either may have ended already.
        let _ = self.stop.send(());
        let _ = self.task.await;
    }

    /// The channel to the active controller.
    pub fn channel(&self) -> ControllerChannel {
        self.channel.clone()
    }

    /// Waits until it takes calls; returns whether it ever does. If not, the reason was reported as
    /// fatal.
    pub async fn wait_until_active(&self) -> bool {
        let mut is_active = self.is_active.clone();
        is_active.wait_for(|is_active| *is_active).await.is_ok()
    }

    /// Whether it is the active controller of the cluster, now and later.
    pub fn activity(&self) -> watch::Receiver<bool> {
        self.is_active.clone()
    }
}

#[cfg(test)]
mod tests;
