//! Counts the operations that are in progress in each log directory, and records whether the
//! directory's disk hangs. A task in `upkeep::stalls` checks the counts periodically to detect a
//! hang.

use context::findings::Finding;
use context::signal::Signal;
use net::sharded::Sharded;
use protocol::health_checks;
use protocol::ids::BrokerId;
use protocol::mutant;
use protocol::sync::lock;
use replica::{DiskStall, ReplicaRegistration, StallDetector};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use storage::directories::{LogDirectory, PartitionLog};

use super::PartitionsShared;
use super::sync_turns::SyncTurns;

/// The operations in progress in a log directory, and whether its disk hangs.
#[derive(Debug)]
pub(crate) struct DiskActivity {
    pub(crate) directory: Arc<LogDirectory>,
    pub(crate) sync_turns: SyncTurns,
    /// The number of operations in progress in each of two alternating generations. A new
    /// generation starts only when all operations of the previous generation have completed.
    counts: Sharded<[AtomicUsize; 2]>,
    generation: AtomicUsize,
    begun: Signal,
    stall: Mutex<DiskStall>,
    /// The other brokers whose disks are known to respond while this directory's disk hangs.
    responsive_brokers: Mutex<BTreeSet<BrokerId>>,
}

/// A guard for a disk operation in progress. Dropping the guard marks the operation as complete.
#[derive(Debug)]
pub(crate) struct DiskOperation<'a>(&'a AtomicUsize);

impl DiskActivity {
    pub(crate) fn new(directory: &Arc<LogDirectory>) -> Self {
        Self {
            directory: Arc::clone(directory),
            sync_turns: SyncTurns::default(),
            counts: Default::default(),
            generation: AtomicUsize::new(0),
            begun: Signal::default(),
            stall: Mutex::default(),
            responsive_brokers: Mutex::default(),
        }
    }

    pub(crate) fn begin_operation(&self) -> DiskOperation<'_> {
        let count = &self.counts.own()[self.generation.load(Ordering::Relaxed)];
        count.fetch_add(1, Ordering::SeqCst);
        self.begun.raise();
        DiskOperation(count)
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.directory.is_stalled()
    }

    pub(crate) fn stall(&self) -> DiskStall {
        *lock(&self.stall)
    }

    pub(crate) fn set_stall(&self, stall: DiskStall) {
        *lock(&self.stall) = stall;
        self.directory.set_stalled(stall != DiskStall::None);
        self.directory.health().set_hung(stall == DiskStall::Long);
    }

    pub(crate) fn set_responsive_brokers(&self, brokers: BTreeSet<BrokerId>) {
        *lock(&self.responsive_brokers) = brokers;
    }

    /// Returns true if this disk hangs and another member of `isr` has a disk that responds.
    pub(crate) fn can_fail_over(&self, isr: &BTreeSet<BrokerId>) -> bool {
        self.is_stalled() && !lock(&self.responsive_brokers).is_disjoint(isr)
    }

    /// Removes the brokers whose disks are not known to respond from the candidates for leadership,
    /// if this disk hangs. Moving leadership to another hanging disk would not help.
    pub(crate) fn retain_responsive(&self, registration: &mut ReplicaRegistration) {
        mutant!(leaders_fail_over_to_frozen_disks { return });
        if self.is_stalled() {
            let responsive = lock(&self.responsive_brokers);
            registration.successors.retain(|broker| responsive.contains(broker));
        }
    }

    /// Waits until an operation is in progress, or one has begun since the last call.
    pub(crate) async fn wait_for_operation(&self) {
        if !self.has_operations(0) && !self.has_operations(1) {
            self.begun.wait().await;
        }
    }

    fn has_operations(&self, generation: usize) -> bool {
        self.counts.iter().any(|counts| counts[generation].load(Ordering::SeqCst) > 0)
    }

    /// Returns true if a disk operation is still in progress that began before the last call that
    /// returned false. Otherwise, starts a new generation of operations for later calls to check,
    /// and returns false.
    pub(crate) fn check_blocked(&self) -> bool {
        let previous = 1 - self.generation.load(Ordering::Relaxed);
        let is_blocked = self.has_operations(previous);
        if !is_blocked {
            self.generation.store(previous, Ordering::Relaxed);
        }
        is_blocked
    }

    pub(crate) fn finding(&self, shared: &PartitionsShared) -> Finding {
        let (broker, path) = (shared.parts.settings.local, self.directory.path().display());
        Finding {
            check: health_checks::LOG_DIR_STALLED,
            is_critical: true,
            message: format!(
                "The disk of log directory {path} on broker {broker} is not responding. Partitions \
                 that cannot fail over from it are unavailable."
            ),
            next_step:
                "Check the device and the kernel log. The broker recovers without a restart \
                        when the disk responds again."
                    .to_owned(),
            partitions: Vec::new(),
        }
    }
}

impl Drop for DiskOperation<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl PartitionsShared {
    /// Returns the activity tracker of the log directory that currently holds `log`.
    pub(crate) fn disk_activity(&self, log: &PartitionLog) -> &DiskActivity {
        if let [only] = &self.disk_activities[..] {
            return only;
        }
        let index = log.directory_index(self.parts.logs.directories());
        &self.disk_activities[index.expect("a log is in one of the log directories")]
    }

    pub(crate) fn directory_activity(&self, directory: &Arc<LogDirectory>) -> &DiskActivity {
        let found = self.disk_activities.iter().find(|it| Arc::ptr_eq(&it.directory, directory));
        found.expect("each log directory has an activity")
    }

    /// Disconnects the clients whose requests have been running for at least one check interval of
    /// the stall detector.
    pub(crate) fn disconnect_blocked_clients(&self) {
        self.stalls.send_replace(Duration::from_millis(StallDetector::CHECK_INTERVAL_MS));
    }

    pub(crate) fn rejects_requests(&self, activity: &DiskActivity) -> bool {
        activity.is_stalled() && activity.stall().rejects_requests(self.disk_activities.len())
    }
}
