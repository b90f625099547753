//! Share groups (KIP-932) at the leaders of their partitions: share sessions, share partitions, and
//! the client of the share coordinators.
//!
//! Not the job of this module: the decisions on records (`replica::share`), membership
//! (`coordinators::groups`), and storing the state (`coordinators::share_state`).
//!
//! ```text
//! connection ──owns──> session ──holds──> share partition ──writes──> share coordinator
//! ```
//!
//! Invariant: a share partition is in memory while a session holds it or it has locks or pending
//! writes. An idle one has no task and no timer.

mod backlog;
mod dead_letters;
mod dropped;
mod first_records;
mod gauges;
mod loading;
mod log_batches;
mod partition;
mod progress;
mod reading;
mod rereading;
mod session;
mod state_client;
mod state_messages;
mod status;
mod storing;
mod watchlist;

use std::sync::{Arc, Mutex};

use metadata::image::{MetadataDelta, MetadataImage};
use net::connector::Connector;
use protocol::sync::lock;

use crate::coordinators::share_state::ShareCoordinators;
use context::broker_peers::BrokerPeers;
use context::effective_config::EffectiveConfig;
use context::environment::Environment;
use context::metadata_cache::MetadataCache;
use dead_letters::{DeadLetterTopics, UnusedTopics};
use partition::SharePartitions;
use session::Sessions;
use state_client::StateClient;

pub use dead_letters::supports_dead_letters;
pub use partition::{AcknowledgeFailure, LedShare};
pub use progress::Progress;
pub use reading::{Acquired, Polled, ShareRead};
pub use session::{FINAL_EPOCH, INITIAL_EPOCH, Session, SessionGuard};
pub use watchlist::Watchlist;

pub struct Shares {
    pub coordinators: Arc<ShareCoordinators>,
    pub state: Arc<StateClient>,
    pub sessions: Arc<Sessions>,
    /// For the end offsets from which the lag is computed.
    leaders: BrokerPeers,
    effective: Arc<EffectiveConfig>,
    backlogs: backlog::Published,
    unused_topics: Mutex<UnusedTopics>,
}

impl Shares {
    /// # Panics
    /// Outside a tokio runtime.
    pub fn new(
        effective: &Arc<EffectiveConfig>,
        environment: &Environment,
        connector: &Connector,
        metadata: &Arc<MetadataCache>,
    ) -> Self {
        let current = effective.current();
        let config = current.config();
        let (listener, local) = (&config.listeners.inter_broker_name, config.node.id);
        let peers = |purpose| BrokerPeers::new(connector, metadata, listener, local, purpose);
        let coordinators = Arc::new(ShareCoordinators::new(config, environment));
        let state =
            StateClient::new(local, environment, metadata, &coordinators, peers("share-state"));
        let dead_letter_topics = DeadLetterTopics {
            local,
            metadata: Arc::clone(metadata),
            config: Arc::clone(effective),
            peers: peers("dead-letters"),
        };
        let partitions = SharePartitions::new(environment, &state, dead_letter_topics);
        let sessions = Sessions::new(config.groups.share.sessions_max, partitions);
        Self {
            coordinators,
            state,
            sessions,
            leaders: peers("share-lag"),
            effective: Arc::clone(effective),
            backlogs: backlog::Published::default(),
            unused_topics: Mutex::new(UnusedTopics::new(&environment.findings, local)),
        }
    }

    /// Reports the settings of groups that have no effect.
    pub fn check_settings(&self, delta: &MetadataDelta, image: &MetadataImage) {
        lock(&self.unused_topics).apply(self.effective.current().config(), delta, image);
    }
}
