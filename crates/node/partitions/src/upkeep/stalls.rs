//! Watches each log directory for a hanging disk: reads its [`DiskActivity`], runs the probes of a
//! [`StallDetector`], and has the partitions review their candidacy.
//! When they fail over or begin to reject requests, the blocked clients are disconnected.
//!
//! Not the job of this module: the rules for a stall and for an abdication, which are `replica`'s.
//!
//! Invariants:
//! - The watch runs on the control runtime and never touches the disk itself, because a hanging
//!   write blocks its thread.
//! - A directory that responds is not probed, and an idle one is not checked.

use crate::partition::shared::disk_activity::DiskActivity;
use std::sync::{Arc, Weak};
use std::time::Duration;

use protocol::sync::lock;
use replica::{CreationObstacle, DiskCheck, DiskStall, StallDetector};
use storage::directories::Apart;
use storage::directory_health;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use crate::Partitions;
use crate::partition::shared::PartitionsShared;

const CHECK_INTERVAL: Duration = Duration::from_millis(StallDetector::CHECK_INTERVAL_MS);
/// When partitions fail over, a request that has been running this long counts as blocked.
const BLOCKED_REQUEST_TIME: Duration = CHECK_INTERVAL;

/// Watches the log directory with this index for as long as the partitions exist.
pub(crate) async fn watch(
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
                if let Some(epoch) = partition.abdicated_epoch() {
                    abdicated = Some((partition.id(), epoch));
                }
            }
        }
        if activity.is_stalled() {
            for id in self.log_changes.queued_in(directory, &self.shared.latest.image()) {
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
