//! Watches each log directory for a hanging disk: reads its [`DiskActivity`], runs the probes of a
//! [`StallDetector`], and has the partitions review their candidacy.
//! When they begin to reject requests, the blocked clients are disconnected.
//!
//! Not the job of this module: the rules for a stall and for an abdication, which are `replica`'s.
//!
//! Invariants:
//! - The watch runs on the control runtime and never touches the disk itself, because a hanging
//!   write blocks its thread.
//! - A directory that responds is not probed, and an idle one is not checked.
//! - Partitions fail over only to brokers whose disks have responded while one probe of this disk
//!   was blocked. A snapshot that freezes all disks therefore moves no leader.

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
/// The time between two questions to the other brokers, each of which costs them an fsync.
const PEER_INTERVAL: Duration = Duration::from_secs(2);

/// Watches the log directory with this index for as long as the partitions exist.
pub(crate) async fn watch(
    shared: Arc<PartitionsShared>,
    index: usize,
    partitions: Weak<Partitions>,
) {
    let (activity, environment) = (&shared.disk_activities[index], &shared.parts.environment);
    let (mut detector, mut probes) = (StallDetector::default(), Apart::default());
    let (mut finding, mut failover) = (None, JoinSet::new());
    let completed_probes = Arc::new(AtomicU64::new(0));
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
            let completed_probes = Arc::clone(&completed_probes);
            probes.begin(async move {
                // An error is a response too; the blocked operation reports its own.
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

/// Looks for brokers that can take over the partitions of a stalled directory, until it is dropped.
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
            // Appends are rejected from now on. Followers get this long to fetch the last records
            // that were acknowledged with `acks=1`.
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
