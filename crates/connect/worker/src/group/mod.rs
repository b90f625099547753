//! The worker's membership in its group: runs [`Membership`] on a member of a classic group.
//!
//! Invariant: heartbeats and the lease never wait for the herder, a plugin or another worker.

mod discovery;
mod driver;
mod liveness;
mod settings;
mod shared;
mod worker_protocol;

use std::collections::BTreeSet;
use std::sync::Arc;

use client::Cluster;
use connect_core::Job;
use connect_core::assignor::Workload;
use connect_core::membership::{GroupEvent, Membership};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

pub use self::discovery::PluginDirectory;
use self::driver::Driver;
pub(crate) use self::liveness::Liveness;
pub use self::settings::GroupSettings;
use self::shared::Shared;

/// A handle of the membership.
#[derive(Clone)]
pub struct Group {
    shared: Arc<Shared>,
    leaving: CancellationToken,
    left: CancellationToken,
}

impl Group {
    /// Starts to join the group. Dropping the receiver of the events leaves it in the background.
    pub fn join(
        cluster: &Cluster,
        settings: GroupSettings,
        workload: Workload,
        directory: Arc<dyn PluginDirectory>,
    ) -> client::Result<(Self, mpsc::UnboundedReceiver<GroupEvent>)> {
        let shared = Arc::new(Shared::new(Membership::new(settings.membership()?, workload)));
        let (leaving, left) = (CancellationToken::new(), CancellationToken::new());
        let group = Self { shared: shared.clone(), leaving: leaving.clone(), left: left.clone() };
        let (events, receiver) = mpsc::unbounded_channel();
        let driver = Driver { cluster: cluster.clone(), settings, shared, directory, events };
        let member = driver.join()?;
        net::spawn(async move {
            let _left = left.drop_guard();
            driver.run(member, &leaving).await;
        });
        Ok((group, receiver))
    }

    /// Takes the latest state of the config topic. A change of the jobs starts a rebalance.
    pub fn set_workload(&self, workload: Workload) {
        self.shared.update(|membership, _| membership.set_workload(workload));
    }

    /// Advertises the result of a plugin scan.
    pub fn set_plugins(&self, plugins: BTreeSet<String>) {
        self.shared.update(|membership, _| membership.set_plugins(plugins));
    }

    /// Starts a rebalance unless the assignment is based on this config offset or a later one.
    pub fn require_assignment_at(&self, offset: i64) {
        self.shared.update(|membership, _| membership.require_assignment_at(offset));
    }

    /// Delays the next join until a deleted or reconfigured job is released.
    pub fn hold(&self, job: Job) {
        self.shared.update(|membership, _| membership.hold(job));
    }

    /// Reports that a revoked, lost or held job has stopped.
    pub fn release(&self, job: &Job) {
        self.shared.update(|membership, _| membership.release(job));
    }

    /// Whether no other worker can have been assigned the job at this instant.
    pub fn owns(&self, job: &Job) -> bool {
        self.shared.with(|membership, now_ms| membership.owns(now_ms, job))
    }

    /// Whether the worker is certainly a member of the group at this instant.
    pub fn is_certain(&self) -> bool {
        self.shared.with(|membership, now_ms| membership.is_certain(now_ms))
    }

    /// The reason why this worker is outside the group, which it keeps trying to join.
    pub fn last_error(&self) -> Option<client::Error> {
        self.shared.last_error.borrow().clone()
    }

    /// Leaves the group. The jobs must have stopped, because other workers start them at once.
    pub async fn leave(&self) {
        self.leaving.cancel();
        self.left.cancelled().await;
    }
}
