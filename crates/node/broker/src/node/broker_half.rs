//! Holds the components of a node's broker role while the broker runs, and stops them in order.

use crate::broker::Broker;
use context::background_tasks::BackgroundTasks;
use controller::lifecycle::BrokerLifecycle;
use futures_util::future::join_all;
use net::server::Server;
use partitions::replication::Replication;
use partitions::{LogReporter, Partitions};
use std::sync::Arc;
use std::time::Duration;
use tracing::{info, warn};

/// The running components of a node's broker role.
pub struct BrokerHalf {
    pub lifecycle: Arc<BrokerLifecycle>,
    pub(super) servers: Vec<Server>,
    pub replication: Replication,
    pub(super) mover: BackgroundTasks,
    pub(super) reporter: LogReporter,
    pub(super) upkeep: BackgroundTasks,
    pub(super) scrubbing: BackgroundTasks,
    pub(super) tiering: BackgroundTasks,
    /// The task that measures the backlogs of share groups. Dropping this field stops the task.
    pub(super) _backlogs: tokio::task::JoinSet<()>,
    pub broker: Arc<Broker>,
}

/// A stopping broker that has finished handling requests, but whose logs are still open.
pub(super) struct Drained {
    replication: Replication,
    mover: BackgroundTasks,
    upkeep: BackgroundTasks,
    scrubbing: BackgroundTasks,
    tiering: BackgroundTasks,
    partitions: Arc<Partitions>,
}

impl BrokerHalf {
    /// Closes the coordinators and the listeners. Each listener gets up to `max_wait` to respond to
    /// its in-flight requests.
    pub(super) async fn drain(self, max_wait: Duration) -> Drained {
        drop((self.lifecycle, self.reporter));
        self.broker.transactions.close().await;
        self.broker.groups.close().await;
        self.broker.shares.coordinators.close().await;
        join_all(self.servers.into_iter().map(|server| server.drain(max_wait))).await;
        let partitions = Arc::clone(&self.broker.partitions);
        let Self { replication, mover, upkeep, scrubbing, tiering, .. } = self;
        Drained { replication, mover, upkeep, scrubbing, tiering, partitions }
    }
}

impl Drained {
    /// Stops replication and the other background tasks, and then closes the logs, which receive no
    /// more appends.
    pub(super) async fn close(self) {
        self.scrubbing.end().await;
        self.tiering.end().await;
        self.replication.end().await;
        self.mover.end().await;
        self.upkeep.end().await;
        for report in self.partitions.close().await {
            let path = report.directory.path().display();
            match report.failure {
                None => info!("closed log directory {path}"),
                Some(failure) => warn!("close log directory {path}: {failure}"),
            }
        }
    }
}
