//! A node, put together: what starts after what, and what stops before what.
//!
//! ```text
//! addresses taken ─> quorum ─> controller and its listeners ─> admission
//!     ─> broker registered ─> registration read ─> logs loaded ─> partitions ─> coordinators
//!     ─> metadata followed ─> broker unfenced ─> its listeners ─> ready
//! ```
//!
//! A node without `controller` in `process.roles` copies the metadata log of the one that has it,
//! and reaches the active controller there. One without `broker` ends with following the metadata.
//!
//! A stop goes the other way: the broker takes its leave, requests in flight are answered,
//! coordinators and upkeep end, logs are closed, then the controller, the quorum, and last the
//! listeners of controllers.
//!
//! Not the job of this module: the command line, formatting, and what any part does.
//!
//! Invariants:
//! - A listener refuses connections until the node can serve it. The controller serves before
//!   the broker beside it is ready: theirs may have to start first.
//! - No log is touched before the node has read its own registration: older metadata may lack its
//!   topics.
//! - The mark of a clean stop is written only behind the last append.
//! - A node that has failed does not ask the controller before it stops: the controller may be what
//!   has failed.

mod admission;
mod broker_half;
mod condition;
mod connection_limits;
mod cordoning;
mod directories;
mod directory_watch;
mod duplicate_addresses;
mod error;
mod gauges;
mod listeners;
mod load_report;
mod missing_vote;
mod publisher;
mod restore;
mod settings;
mod start;
mod start_broker;
mod stop;

pub use crate::listener_security::{NodeCredentials, SecurityError, check_identity_providers};
pub use admission::AdmissionError;
pub use condition::{Condition, ConditionWatch};
pub use directories::{DirectoriesError, NodeDirectories};
pub use error::StartError;
pub use gauges::BrokerGauges;
pub use listeners::BoundListener;
pub use restore::{MetadataRestore, RestoreMetadataError, restore_metadata};

use crate::node_context::{Identity, NodeContext};
use broker_half::BrokerHalf;
use config::BrokerConfig;
use context::environment::Environment;
use context::fatal::{FatalError, FatalErrors};
use context::metadata_follower::MetadataFollower;
use context::metadata_log::MetadataLog;
use context::telemetry::Telemetry;
use controller::LocalController;
use directory_watch::DirectoryWatch;
use net::BoxFuture;
use net::server::Server;
use raft::ReplicaKey;
use rest::MetricsEndpoint;
use std::fmt;
use std::sync::Arc;
use storage::directories::{ClaimedDirectories, read_meta_properties};
use storage::disk::Disk;

/// A node that serves, as a broker, a controller or both.
pub struct Node {
    pub context: Arc<NodeContext>,
    pub telemetry: Arc<Telemetry>,
    listeners: Vec<BoundListener>,
    controller_servers: Vec<Server>,
    metrics: Option<MetricsEndpoint>,
    watch: DirectoryWatch,
    follower: MetadataFollower,
    pub broker: Option<BrokerHalf>,
    pub controller: Option<LocalController>,
    pub metadata_log: MetadataLog,
    failures: FatalErrors,
    has_failed: bool,
    /// The reason why the broker of a combined node was not started.
    removal: Option<AdmissionError>,
    /// Keeps directories locked that no partition is in.
    _held: [Option<ClaimedDirectories>; 2],
}

impl Node {
    /// Starts a node on the present runtime and returns when it serves.
    ///
    /// # Errors
    /// When it cannot serve; then nothing of it is left running.
    // An `async fn` would be compiled in the caller's crate, together with all tasks and handlers
    // that it reaches, and the crate of the binary is optimized for size.
    #[inline(never)]
    pub fn start(
        environment: Environment,
        config: Arc<BrokerConfig>,
        directories: NodeDirectories,
    ) -> BoxFuture<'static, Result<Self, StartError>> {
        Box::pin(start::start(environment, config, directories))
    }

    /// Checks that the metadata log lets a node of this configuration start in its roles. Changes
    /// nothing, so the node may be at work on the log.
    ///
    /// # Errors
    /// When it does not.
    pub async fn check_roles(disk: &dyn Disk, config: &BrokerConfig) -> Result<(), StartError> {
        let log_dir = &config.node.metadata_log_dir;
        // A directory that cannot be read is checked when it is claimed.
        let meta = read_meta_properties(disk, log_dir).await.ok().flatten();
        let directory_id = meta.and_then(|meta| meta.directory_id);
        let local = ReplicaKey { id: config.node.id.0, directory_id };
        let (voters, is_observer) =
            (settings::configured_voters(config), !config.node.roles.controller);
        Ok(quorum::check_metadata_voters(disk, log_dir, local, voters, is_observer).await?)
    }

    pub fn listeners(&self) -> &[BoundListener] {
        &self.listeners
    }

    pub fn identity(&self) -> &Identity {
        &self.context.identity
    }

    pub fn is_voter(&self) -> bool {
        self.metadata_log.quorum().is_voter()
    }

    /// Problems that leave the node running with less than its configuration asks for. The log has
    /// them, too.
    pub fn warnings(&self) -> Vec<String> {
        let joins = self.context.config.current().config().quorum.joins;
        let now = self.context.environment.clock.now();
        let missing_vote = self.metadata_log.quorum().missing_vote(now).filter(|_| !joins);
        let removal = self.removal.iter().map(ToString::to_string);
        let missing_vote = missing_vote.map(|reason| reason.to_string());
        removal.chain(missing_vote).chain(self.context.security.warnings()).collect()
    }

    /// Waits until it cannot go on; it is to be stopped then.
    pub async fn wait_for_failure(&mut self) -> FatalError {
        let failure = self.failures.next().await;
        self.has_failed = true;
        failure
    }

    /// Completes when the cluster removes its broker. It goes on, and serves nobody.
    pub fn unregistered(&self) -> impl Future<Output = ()> + Send + use<> {
        let membership = self.broker.as_ref().map(|half| half.lifecycle.membership());
        let is_removed = self.removal.is_some();
        async move {
            match membership {
                Some(membership) => membership.lost().await,
                None if is_removed => {}
                None => std::future::pending().await,
            }
        }
    }

    /// Has the controller of this node give up its lead, as if another one had been elected. The
    /// only controller of a cluster takes it again.
    pub async fn resign_controller(&self) {
        // Without a quorum there is no lead.
        let _ = self.metadata_log.quorum().resign().await;
    }

    /// Takes leave of the cluster unless it has failed, answers what is in flight and closes the
    /// logs.
    pub async fn stop(self) {
        stop::stop(self).await;
    }
}

impl fmt::Debug for Node {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Node").field("listeners", &self.listeners).finish_non_exhaustive()
    }
}
