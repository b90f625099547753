//! Reaction to a log directory that fails: the controller hears of it, so that others take over
//! what can be taken over (KIP-858); and the node ends, as Kafka's does, when it was the last
//! one for partitions, or the one with the metadata log. One whose disk is full is warned of, and
//! marked until there is room again. A broker whose metadata log is on a disk that hangs for long
//! has itself fenced, because it would not notice that it was elected. It does so only if the disk
//! of another broker responds, since otherwise all brokers would leave at once.
//!
//! Not the job of this module: noticing failures, and taking the partitions offline.
//!
//! Invariant: a directory that had failed before the watch began is reported as well.

use context::broker_peers::BrokerPeers;
use context::disk_probe::responsive_brokers;
use context::fatal::Fatal;
use controller::lifecycle::BrokerLifecycle;
use net::SpawnInSet;
use protocol::ids::BrokerId;
use std::sync::{Arc, Weak};
use std::time::Duration;
use storage::directories::{LogDirectory, room_bytes};
use storage::disk::{Disk, DiskError};
use thiserror::Error;
use tokio::runtime::Handle;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tracing::{error, info, warn};

/// The interval at which a full disk is checked.
const SPACE_CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// The time between two questions whether the disks of other brokers respond.
const PEER_INTERVAL: Duration = Duration::from_secs(2);
/// A disk has room again when it has so many bytes more than when it was full.
const ROOM_BYTES: u64 = 1 << 20;
/// Without a failed write for so many intervals a directory counts as usable if the file system
/// says that there is as much room, as it did before: it does not show quotas of users. Less is
/// what a write has left that did not fit.
const CALM_COUNT_MAX: u32 = 12;

/// A watch over all log directories. It ends when this is dropped.
#[derive(Debug)]
pub(super) struct DirectoryWatch {
    _tasks: JoinSet<()>,
}

#[derive(Debug, Clone)]
pub(super) struct WatchParts {
    /// `log.dirs`.
    pub(super) data: Vec<Arc<LogDirectory>>,
    /// That of the metadata log, which may be one of them.
    pub(super) metadata: Arc<LogDirectory>,
    pub(super) disk: Arc<dyn Disk>,
    pub(super) lifecycle: Weak<BrokerLifecycle>,
    pub(super) local: BrokerId,
    pub(super) peers: Arc<BrokerPeers>,
    pub(super) fatal: Fatal,
}

/// An error of a directory that the node cannot run without.
#[derive(Debug, Error)]
enum DirectoryLost {
    #[error("it holds the metadata log and has failed: {0}")]
    Metadata(DiskError),
    #[error("all log directories are offline, the last one failed: {0}")]
    All(DiskError),
}

impl DirectoryWatch {
    /// Begins on the runtime of the control plane.
    pub(super) fn start(parts: &WatchParts, control: &Handle) -> Self {
        let mut tasks = JoinSet::new();
        let is_metadata = |directory: &Arc<_>| Arc::ptr_eq(directory, &parts.metadata);
        let apart = Some(&parts.metadata).filter(|_| !parts.data.iter().any(is_metadata));
        for directory in parts.data.iter().chain(apart) {
            let watch = watch(Arc::clone(directory), parts.clone());
            tasks.spawn_boxed_on(watch, control);
            let watch = watch_space(Arc::clone(directory), Arc::clone(&parts.disk));
            tasks.spawn_boxed_on(watch, control);
        }
        tasks.spawn_boxed_on(fence_while_hung(parts.clone()), control);
        Self { _tasks: tasks }
    }
}

async fn watch(directory: Arc<LogDirectory>, parts: WatchParts) {
    let failure = directory.health().failed().await;
    let path = directory.path().display();
    error!("log directory {path} is offline: {failure}");
    let lifecycle = parts.lifecycle.upgrade();
    if let (Some(lifecycle), Some(id)) = (lifecycle, directory.id()) {
        lifecycle.report_offline_directory(id);
    }
    if Arc::ptr_eq(&directory, &parts.metadata) {
        let lost = DirectoryLost::Metadata(failure);
        parts.fatal.report("log directories", lost);
    } else if parts.data.iter().all(|directory| !directory.is_online()) {
        let lost = DirectoryLost::All(failure);
        parts.fatal.report("log directories", lost);
    }
}

async fn fence_while_hung(parts: WatchParts) {
    let mut hangs = parts.metadata.health().hangs();
    while hangs.changed().await.is_ok() {
        while parts.metadata.health().is_hung() && !has_responsive_peer(&parts).await {}
        let is_hung = *hangs.borrow_and_update();
        if is_hung {
            warn!(
                "log directory {} holds the metadata log and is still not responding: this broker \
                 asks to be fenced until it responds",
                parts.metadata.path().display()
            );
        }
        if let Some(lifecycle) = parts.lifecycle.upgrade() {
            lifecycle.set_unfit(is_hung);
        }
    }
}

/// Whether the disk of another broker responds. This broker's stall ends up to a second after its
/// disk responds, so the function waits for that.
async fn has_responsive_peer(parts: &WatchParts) -> bool {
    let responds = !responsive_brokers(&parts.peers, parts.local).await.is_empty();
    sleep(PEER_INTERVAL).await;
    responds
}

async fn watch_space(directory: Arc<LogDirectory>, disk: Arc<dyn Disk>) {
    let path = directory.path();
    let free_bytes = async || {
        // What is not known may be there.
        disk.space(path).await.map_or(ROOM_BYTES, |space| room_bytes(&space))
    };
    let mut failure_count = 0;
    loop {
        directory.health().full_more_than(failure_count).await;
        directory.set_full(true);
        let full_bytes = free_bytes().await;
        warn!(
            free_bytes = full_bytes,
            "the disk of log directory {} is full: nothing can be written to its partitions until \
             space is freed",
            path.display()
        );
        let mut calm_count = 0;
        loop {
            sleep(SPACE_CHECK_INTERVAL).await;
            let is_calm = directory.health().full_count() == failure_count;
            failure_count = directory.health().full_count();
            calm_count = if is_calm { calm_count + 1 } else { 0 };
            let free_bytes = free_bytes().await;
            let has_room = free_bytes >= full_bytes.saturating_add(ROOM_BYTES);
            if is_calm && (has_room || (free_bytes >= ROOM_BYTES && calm_count >= CALM_COUNT_MAX)) {
                break;
            }
        }
        directory.set_full(false);
        info!("the disk of log directory {} has free space again", path.display());
    }
}
