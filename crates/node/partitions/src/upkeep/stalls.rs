//! Watches each log directory for a hanging (stalled) disk. The watch task reads the directory's
//! [`DiskActivity`], runs the probe writes that a [`StallDetector`] requests, and makes the
//! partitions reevaluate whether they may lead. When the partitions start to reject requests, the
//! blocked clients are disconnected. The task also reports a disk whose fsyncs are too slow.
//!
//! The `replica` crate has the rules for detecting a stall and for giving up leadership.
//!
//! Invariants:
//! - The watch task runs on the control runtime and never accesses the disk itself, because a
//!   hanging write blocks its thread.
//! - A directory is probed only while an operation is blocked or the disk counts as stalled. An
//!   idle directory is not checked.
//! - Partitions fail over only to brokers whose disks responded while a single probe of this disk
//!   stayed blocked. A snapshot that freezes all disks at once therefore moves no leader.

use crate::partition::shared::disk_activity::DiskActivity;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use context::disk_probe;
use net::SpawnInSet;
use protocol::sync::lock;
use replica::{DiskCheck, DiskStall, StallDetector};
use storage::directories::Apart;
use storage::directory_health;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use crate::Partitions;
use crate::partition::shared::PartitionsShared;
use crate::table::candidacy::DiskFault;

const CHECK_INTERVAL: Duration = Duration::from_millis(StallDetector::CHECK_INTERVAL_MS);
/// The pause between two checks of whether the other brokers' disks respond. Each check costs the
/// other brokers an fsync per log directory.
const PEER_INTERVAL: Duration = Duration::from_secs(2);

/// Watches the log directory at `index` for a hanging disk, until the `Partitions` are dropped.
pub(crate) async fn watch(
    shared: Arc<PartitionsShared>,
    index: usize,
    partitions: Weak<Partitions>,
) {
    let (activity, environment) = (&shared.disk_activities[index], &shared.parts.environment);
    let (mut detector, mut probes) = (StallDetector::default(), Apart::default());
    let (mut finding, mut failover) = (None, JoinSet::new());
    let completed_probes = Arc::new(AtomicU64::new(0));
    let mut slowness = None;
    loop {
        if detector.is_idle() && slowness.is_none() {
            activity.wait_for_operation().await;
        }
        sleep(CHECK_INTERVAL).await;
        slowness = activity
            .sync_turns
            .finding(&shared, &activity.directory)
            .map(|found| slowness.unwrap_or_else(|| environment.findings.raise(found)));
        let _ = timeout(Duration::ZERO, probes.next()).await;
        let check = DiskCheck {
            now_ms: environment.clock.now().monotonic_ms,
            is_blocked: activity.check_blocked(),
            is_probing: probes.count() > 0,
        };
        if detector.on_check(check) {
            let (disk, directory) =
                (Arc::clone(&environment.disk), Arc::clone(&activity.directory));
            let completed_probes = Arc::clone(&completed_probes);
            probes.begin(async move {
                // Ignore a probe error, because an error also shows that the disk responds. The
                // blocked operation reports its own error.
                let _ = directory_health::probe(&*disk, directory.path()).await;
                completed_probes.fetch_add(1, Ordering::Relaxed);
            });
        }
        if detector.stall() == activity.stall() {
            continue;
        }
        activity.set_stall(detector.stall());
        let path = activity.directory.path().display();
        if detector.stall() == DiskStall::None {
            finding = None;
            failover.shutdown().await;
            activity.set_responsive_brokers(BTreeSet::new());
            info!("the disk of log directory {path} is responding again");
        } else if finding.is_none() {
            finding = Some(environment.findings.raise(activity.finding(&shared)));
            warn!(
                "the disk of log directory {path} is not responding: its partitions fail over to \
                 other in-sync replicas whose disks respond"
            );
            let (shared, completed_probes) = (Arc::clone(&shared), Arc::clone(&completed_probes));
            failover.spawn_boxed(fail_over(shared, index, partitions.clone(), completed_probes));
        }
        let Some(partitions) = partitions.upgrade() else {
            return;
        };
        partitions.review_directory(activity);
        if shared.rejects_requests(activity) {
            shared.disconnect_blocked_clients();
        }
    }
}

/// Periodically looks for brokers with responsive disks that can take over the partitions of a
/// hanging log directory. Runs until the task is aborted.
async fn fail_over(
    shared: Arc<PartitionsShared>,
    index: usize,
    partitions: Weak<Partitions>,
    completed_probes: Arc<AtomicU64>,
) {
    let (activity, parts) = (&shared.disk_activities[index], &shared.parts);
    loop {
        let probe_count = completed_probes.load(Ordering::Relaxed);
        let is_still_blocked = || completed_probes.load(Ordering::Relaxed) == probe_count;
        let responsive =
            disk_probe::responsive_brokers(&parts.disk_peers, parts.settings.local).await;
        if is_still_blocked() {
            // Once the responsive brokers are set, leaders that can fail over reject appends. Wait
            // one interval before the failover, so that followers can fetch the last records that
            // were acknowledged with `acks=1`.
            activity.set_responsive_brokers(responsive);
            sleep(CHECK_INTERVAL).await;
        }
        if !is_still_blocked() {
            activity.set_responsive_brokers(BTreeSet::new());
        }
        match partitions.upgrade() {
            Some(partitions) => partitions.review_directory(activity),
            None => return,
        }
        sleep(PEER_INTERVAL).await;
    }
}

impl Partitions {
    /// Returns a channel that signals when clients that are blocked by a hanging disk must be
    /// disconnected, so that they retry with another broker. The value is a threshold: a client is
    /// disconnected if its request has waited at least that long.
    pub fn stalls(&self) -> watch::Receiver<Duration> {
        self.shared.stalls.subscribe()
    }

    /// Returns true if the published metadata does not yet reflect this broker's most recent
    /// resignation from a leadership because of a hanging disk. In that case, the metadata log is
    /// probably on the hanging disk too.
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
        let directory = &activity.directory;
        for partition in self.all() {
            if Arc::ptr_eq(&partition.log_directory(), directory) && directory.is_online() {
                partition.on_space_changed();
            }
        }
        if activity.is_stalled() {
            for id in self.log_changes.queued_in(directory, &self.shared.latest.image()) {
                self.report_uncreated_log(id, DiskFault::StalledDisk(directory));
            }
        }
    }
}
