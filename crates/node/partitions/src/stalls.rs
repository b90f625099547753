//! Watches each log directory for a hanging disk: counts the operations that clients and followers
//! wait for, runs the probes of a [`StallDetector`], and has the partitions review their candidacy.
//! When they fail over or begin to reject requests, the blocked clients are disconnected.
//!
//! Not the job of this module: the rules for a stall and for an abdication, which are `replica`'s.
//!
//! Invariants:
//! - The watch runs on the control runtime and never touches the disk itself, because a hanging
//!   write blocks its thread.
//! - A directory that responds is not probed, and an idle one is not checked.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use net::sharded::Sharded;
use protocol::sync::lock;
use replica::{CreationObstacle, DiskCheck, DiskStall, StallDetector};
use storage::directories::{Apart, LogDirectory, PartitionLog};
use storage::directory_health;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::shared::PartitionsShared;
use super::{LocalPartition, Partitions};
use context::findings::Finding;
use context::signal::Signal;

const CHECK_INTERVAL: Duration = Duration::from_millis(StallDetector::CHECK_INTERVAL_MS);
/// When partitions fail over, a request that has been running this long counts as blocked.
const BLOCKED_REQUEST_TIME: Duration = CHECK_INTERVAL;

/// The operations in progress in a log directory, and whether its disk hangs.
#[derive(Debug)]
pub(super) struct DiskActivity {
    pub(super) directory: Arc<LogDirectory>,
    /// The operations in progress by generation. A generation ends when the previous one is empty.
    counts: Sharded<[AtomicUsize; 2]>,
    generation: AtomicUsize,
    begun: Signal,
    stall: Mutex<DiskStall>,
}

/// An operation in progress; it ends when this is dropped.
#[derive(Debug)]
pub(super) struct DiskOperation<'a>(&'a AtomicUsize);

/// Watches the log directory with this index for as long as the partitions exist.
pub(super) async fn watch(
    shared: Arc<PartitionsShared>,
    index: usize,
    partitions: Weak<Partitions>,
) {
    let (activity, environment) = (&shared.disk_activities[index], &shared.parts.environment);
    let (mut detector, mut probes) = (StallDetector::default(), Apart::default());
    let mut finding = None;
    loop {
        if detector.is_idle() {
            activity.wait_for_operation().await;
        }
        sleep(CHECK_INTERVAL).await;
        let _ = timeout(Duration::ZERO, probes.next()).await;
        let check = DiskCheck {
            now_ms: environment.clock.now().monotonic_ms,
            is_blocked: activity.check_blocked(),
            is_probing: probes.count() > 0,
        };
        if detector.on_check(check) {
            let (disk, directory) =
                (Arc::clone(&environment.disk), Arc::clone(&activity.directory));
            // An error is a response too; the blocked operation reports its own.
            probes.begin(async move { directory_health::probe(&*disk, directory.path()).await });
        }
        if detector.stall() == activity.stall() {
            continue;
        }
        activity.set_stall(detector.stall());
        let path = activity.directory.path().display();
        if detector.stall() == DiskStall::None {
            finding = None;
            info!("the disk of log directory {path} is responding again");
        } else if finding.is_none() {
            finding = Some(environment.findings.raise(activity.finding(&shared)));
            warn!(
                "the disk of log directory {path} is not responding: its partitions fail over to \
                 other in-sync replicas where possible"
            );
            // Appends are rejected from now on. Followers get this long to fetch the last records
            // that were acknowledged with `acks=1`.
            sleep(CHECK_INTERVAL).await;
        }
        let Some(partitions) = partitions.upgrade() else {
            return;
        };
        partitions.review_directory(activity);
    }
}

impl DiskActivity {
    pub(super) fn new(directory: &Arc<LogDirectory>) -> Self {
        Self {
            directory: Arc::clone(directory),
            counts: Default::default(),
            generation: AtomicUsize::new(0),
            begun: Signal::default(),
            stall: Mutex::default(),
        }
    }

    pub(super) fn begin_operation(&self) -> DiskOperation<'_> {
        let count = &self.counts.own()[self.generation.load(Ordering::Relaxed)];
        count.fetch_add(1, Ordering::SeqCst);
        self.begun.raise();
        DiskOperation(count)
    }

    pub(super) fn is_stalled(&self) -> bool {
        self.directory.is_stalled()
    }

    pub(super) fn stall(&self) -> DiskStall {
        *lock(&self.stall)
    }

    fn set_stall(&self, stall: DiskStall) {
        *lock(&self.stall) = stall;
        self.directory.set_stalled(stall != DiskStall::None);
        self.directory.health().set_hung(stall == DiskStall::Long);
    }

    /// Waits until an operation is in progress, or one has begun since the last call.
    async fn wait_for_operation(&self) {
        if !self.has_operations(0) && !self.has_operations(1) {
            self.begun.wait().await;
        }
    }

    fn has_operations(&self, generation: usize) -> bool {
        self.counts.iter().any(|counts| counts[generation].load(Ordering::SeqCst) > 0)
    }

    /// Returns whether an operation of the previous generation is in progress; otherwise starts the
    /// next generation.
    fn check_blocked(&self) -> bool {
        let previous = 1 - self.generation.load(Ordering::Relaxed);
        let is_blocked = self.has_operations(previous);
        if !is_blocked {
            self.generation.store(previous, Ordering::Relaxed);
        }
        is_blocked
    }

    fn finding(&self, shared: &PartitionsShared) -> Finding {
        let (broker, path) = (shared.parts.settings.local, self.directory.path().display());
        Finding {
            check: "log-dir-stalled",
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

impl Partitions {
    /// Changes when clients that are blocked by a hanging disk should retry with another broker.
    pub fn stalls(&self) -> watch::Receiver<Duration> {
        self.shared.stalls.subscribe()
    }

    /// Whether the metadata in effect still show a leadership that this broker has resigned because
    /// of a hanging disk. The metadata log is probably on that disk.
    pub fn are_metadata_stalled(&self) -> bool {
        let abdicated = *lock(&self.shared.abdicated);
        abdicated.is_some_and(|(id, epoch)| {
            let published = self.shared.parts.metadata.current();
            let registered = published.image.topics().partition(id.topic_id, id.partition);
            registered.is_some_and(|it| it.leader_epoch <= epoch.0)
                && self.online(id).is_some_and(|partition| !partition.is_leader())
        })
    }

    fn review_directory(&self, activity: &DiskActivity) {
        let (directory, mut abdicated) = (&activity.directory, None);
        for partition in self.all() {
            if Arc::ptr_eq(&partition.log_directory(), directory) && directory.is_online() {
                partition.on_space_changed();
                let state = partition.lock();
                if state.candidacy.commit_limit().is_some() {
                    abdicated = Some((partition.id(), state.core.leader_epoch()));
                }
            }
        }
        if activity.is_stalled() {
            for id in self.shared.log_changes.queued_in(directory) {
                self.report_uncreated_log(id, CreationObstacle::StalledDisk);
            }
        }
        if abdicated.is_some() {
            *lock(&self.shared.abdicated) = abdicated;
        }
        if abdicated.is_some() || self.shared.rejects_requests(activity) {
            self.shared.stalls.send_replace(BLOCKED_REQUEST_TIME);
        }
    }
}

impl LocalPartition {
    /// Whether its disk hangs, and another replica leads or may be about to.
    pub fn is_failing_over(&self) -> bool {
        self.disk_activity().is_stalled() && self.lock().core.isr().is_none_or(|isr| isr.len() > 1)
    }

    /// Whether its disk has hung for so long that a leader rejects requests.
    pub fn rejects_requests(&self) -> bool {
        self.shared.rejects_requests(self.disk_activity())
    }

    /// Whether the last step of a move holds its log, and waits for the disk of the destination.
    pub(super) fn is_held_by_stalled_move(&self) -> bool {
        let copy = || self.shared.parts.logs.copy_of(self.id());
        self.is_exchanging.load(Ordering::Relaxed)
            && copy().is_some_and(|copy| copy.directory().is_stalled())
    }

    pub(super) fn disk_activity(&self) -> &DiskActivity {
        self.shared.disk_activity(&self.partition_log)
    }
}

impl PartitionsShared {
    /// The activity of the log directory that a log is in now.
    pub(super) fn disk_activity(&self, log: &PartitionLog) -> &DiskActivity {
        if let [only] = &self.disk_activities[..] {
            return only;
        }
        let index = log.directory_index(self.parts.logs.directories());
        &self.disk_activities[index.expect("a log is in one of the log directories")]
    }

    pub(super) fn directory_activity(&self, directory: &Arc<LogDirectory>) -> &DiskActivity {
        let found = self.disk_activities.iter().find(|it| Arc::ptr_eq(&it.directory, directory));
        found.expect("each log directory has an activity")
    }

    fn rejects_requests(&self, activity: &DiskActivity) -> bool {
        activity.is_stalled() && activity.stall().rejects_requests(self.disk_activities.len())
    }
}
