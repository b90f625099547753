//! The partitions of transactions, as their coordinators know them (KIP-890): before this broker
//! takes the first batch of a transaction for a partition, it asks whether the partition takes
//! part, or has it take part.
//!
//! Not the job of this module: the appends, and what happens between the answer and the append, for
//! which the log has guards.
//!
//! - Questions for the same coordinator that come while one is under way are asked together
//!   afterwards.
//! - A transaction that is still being ended is asked about again for a while where partitions are
//!   added: its marker is on its way, and a client would wait longer.
//! - A partition that the answer does not name counts as not confirmed. So do all of them when
//!   another broker becomes the coordinator before there is an answer.

mod questions;
mod support;

use crate::route::Route;
use protocol::topic::NamedPartition;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use config::BrokerConfig;
use coordinator::transactions::Producer;
use net::connector::Connector;
use protocol::ids::BrokerId;
use protocol::{Collect, ErrorCode};
use tokio::sync::oneshot;

use context::broker_peers::BrokerPeers;
use context::environment::Environment;
use context::metadata_cache::{MetadataCache, Published};
use context::telemetry::VerificationMetrics;
use metadata::topic_names::TRANSACTION_STATE;
use questions::{Asked, Questions};

pub use support::TransactionSupport;

/// The partitions that a coordinator has not confirmed, each with the reason.
pub type Unconfirmed = BTreeMap<NamedPartition, ErrorCode>;

/// Asks the coordinators of transactions.
#[derive(Debug)]
pub struct TransactionMembership {
    environment: Environment,
    metadata: Arc<MetadataCache>,
    settings: Settings,
    questions: Questions,
    metrics: Arc<VerificationMetrics>,
}

/// The settings, each of which names its key.
#[derive(Debug, Clone, Copy)]
struct Settings {
    /// `add.partitions.to.txn.retry.backoff.ms`.
    retry_backoff: Duration,
    /// `add.partitions.to.txn.retry.backoff.max.ms`, but `request.timeout.ms` at most.
    retry_ms_max: u64,
}

/// The partitions that a producer is about to write to in its transaction.
#[derive(Debug, Clone)]
pub struct Question {
    pub transactional_id: Arc<str>,
    pub producer: Producer,
    pub partitions: Vec<NamedPartition>,
    pub support: TransactionSupport,
}

impl TransactionMembership {
    pub fn new(
        config: &BrokerConfig,
        environment: &Environment,
        connector: &Connector,
        metadata: &Arc<MetadataCache>,
    ) -> Self {
        let (network, transactions) = (&config.network, &config.transactions);
        let listener = &config.listeners.inter_broker_name;
        let peers = BrokerPeers::new(connector, metadata, listener, config.node.id, "transactions");
        let request_timeout_ms = network.request_timeout_ms;
        Self {
            environment: environment.clone(),
            metadata: Arc::clone(metadata),
            settings: Settings {
                retry_backoff: Duration::from_millis(transactions.add_partitions_backoff_ms),
                retry_ms_max: transactions.add_partitions_backoff_ms_max.min(request_timeout_ms),
            },
            questions: Questions::new(peers, Duration::from_millis(request_timeout_ms)),
            metrics: Arc::default(),
        }
    }

    pub const fn metrics(&self) -> &Arc<VerificationMetrics> {
        &self.metrics
    }

    /// Has the coordinator confirm that partitions take part in a transaction.
    pub async fn confirm(&self, question: Question) -> Unconfirmed {
        let begin_ms = self.environment.clock.now().monotonic_ms;
        loop {
            let unconfirmed = self.ask(&question).await;
            let is_busy = unconfirmed.values().any(|it| *it == ErrorCode::CONCURRENT_TRANSACTIONS);
            let passed_ms = self.environment.clock.now().monotonic_ms - begin_ms;
            let may_repeat = question.support.adds_partitions();
            if !is_busy || !may_repeat || passed_ms >= self.settings.retry_ms_max {
                self.metrics.count(Duration::from_millis(passed_ms), unconfirmed.len());
                return unconfirmed;
            }
            self.environment.timers.sleep(self.settings.retry_backoff).await;
        }
    }

    async fn ask(&self, question: &Question) -> Unconfirmed {
        let id = &question.transactional_id;
        let Some(coordinator) = coordinator_of(&self.metadata.current(), id) else {
            return question.refused(ErrorCode::COORDINATOR_NOT_AVAILABLE);
        };
        let (answer, unconfirmed) = oneshot::channel();
        self.questions.add(coordinator, Asked { question: question.clone(), answer });
        // A broker that has stopped answering has lost its office before the question times out.
        let is_replaced =
            |published: &Published| coordinator_of(published, id) != Some(coordinator);
        let unconfirmed = tokio::select! {
            biased;
            // The sender is only dropped when the node stops.
            unconfirmed = unconfirmed => unconfirmed.ok(),
            _ = self.metadata.until(is_replaced) => None,
        };
        unconfirmed.unwrap_or_else(|| question.refused(ErrorCode::NETWORK_EXCEPTION))
    }
}

/// The leader of the partition of `__transaction_state` that has the transactional id.
fn coordinator_of(published: &Published, transactional_id: &str) -> Option<BrokerId> {
    Route::find(published, TRANSACTION_STATE, transactional_id).map(|route| route.leader)
}

impl Question {
    /// The same error for all partitions.
    fn refused(&self, error: ErrorCode) -> Unconfirmed {
        self.partitions.iter().map(|partition| (partition.clone(), error)).collect_map()
    }
}
