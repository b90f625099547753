//! The part of a node that holds partitions, while it runs and as it stops.

use crate::broker::Broker;
use context::background_tasks::BackgroundTasks;
use controller::lifecycle::BrokerLifecycle;
use net::server::Server;
use partitions::replication::Replication;
use partitions::{LogReporter, Partitions};
use std::sync::Arc;
use std::time::Duration;
use tracing::{info, warn};

/// A broker that serves.
pub struct BrokerHalf {
    pub lifecycle: Arc<BrokerLifecycle>,
    pub(super) servers: Vec<Server>,
    pub replication: Replication,
    pub(super) mover: BackgroundTasks,
    pub(super) reporter: LogReporter,
    pub(super) upkeep: BackgroundTasks,
    pub(super) scrubbing: BackgroundTasks,
    pub(super) tiering: BackgroundTasks,
    /// Measures the backlogs of share groups until it is dropped.
    pub(super) _backlogs: tokio::task::JoinSet<()>,
    pub broker: Arc<Broker>,
}

/// A broker that has answered everything, with its logs open.
pub(super) struct Drained {
    replication: Replication,
    mover: BackgroundTasks,
    upkeep: BackgroundTasks,
    scrubbing: BackgroundTasks,
    tiering: BackgroundTasks,
    partitions: Arc<Partitions>,
}

impl BrokerHalf {
    /// Answers what is in flight, for so long at most.
    pub(super) async fn drain(self, max_wait: Duration) -> Drained {
        drop((self.lifecycle, self.reporter));
        self.broker.transactions.close().await;
        self.broker.groups.close().await;
        self.broker.shares.coordinators.close().await;
        for server in self.servers {
            server.drain(max_wait).await;
        }
        let partitions = Arc::clone(&self.broker.partitions);
        let Self { replication, mover, upkeep, scrubbing, tiering, .. } = self;
        Drained { replication, mover, upkeep, scrubbing, tiering, partitions }
    }
}

impl Drained {
    /// Closes the logs, to which nothing is appended any more.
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
