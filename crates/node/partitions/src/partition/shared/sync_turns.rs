//! Limits the number of partitions of a log directory that sync their records at a time, and
//! reports a disk that is too slow for them. [`SyncLoad`] has the rules.

use std::sync::Mutex;

use context::findings::Finding;
use protocol::health_checks;
use protocol::sync::lock;
use replica::{SyncLoad, SyncTimes};
use storage::directories::LogDirectory;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::PartitionsShared;

/// The turns for syncing records, which the partitions get in the order of their requests.
#[derive(Debug)]
pub(crate) struct SyncTurns {
    permits: Semaphore,
    load: Mutex<SyncLoad>,
}

/// One partition's turn to sync its records.
pub(crate) struct SyncTurn<'a> {
    turns: &'a SyncTurns,
    shared: &'a PartitionsShared,
    permit: SemaphorePermit<'a>,
    requested_ms: u64,
    begun_ms: u64,
}

impl Default for SyncTurns {
    fn default() -> Self {
        Self { permits: Semaphore::new(SyncLoad::LIMIT_MIN), load: Mutex::default() }
    }
}

impl SyncTurns {
    pub(crate) async fn take<'a>(&'a self, shared: &'a PartitionsShared) -> SyncTurn<'a> {
        let requested_ms = now_ms(shared);
        let permit = self.permits.acquire().await.expect("the semaphore is never closed");
        SyncTurn { turns: self, shared, permit, requested_ms, begun_ms: now_ms(shared) }
    }

    /// Returns the finding for a disk that is too slow, or `None` if the disk keeps up.
    pub(crate) fn finding(
        &self,
        shared: &PartitionsShared,
        directory: &LogDirectory,
    ) -> Option<Finding> {
        let (broker, path) = (shared.parts.settings.local, directory.path().display());
        lock(&self.load).is_too_slow(now_ms(shared)).then(|| Finding {
            check: health_checks::SLOW_FSYNC,
            is_critical: false,
            message: format!(
                "For 30 s, every fsync that records wait for has taken longer than 100 ms in log \
                 directory {path} on broker {broker}."
            ),
            next_step: "Use a faster disk, or write to fewer partitions. A partition with two \
                        in-sync replicas needs no fsync, unless `flush.messages` is set."
                .to_owned(),
            partitions: Vec::new(),
        })
    }
}

impl SyncTurn<'_> {
    /// Ends the turn after a sync, whose duration may change the number of turns.
    pub(crate) fn end(self) {
        let Self { turns, shared, permit, requested_ms, begun_ms } = self;
        let times = SyncTimes { requested_ms, begun_ms, ended_ms: now_ms(shared) };
        let freed_count = lock(&turns.load).on_synced(times);
        permit.forget();
        turns.permits.add_permits(freed_count);
    }
}

fn now_ms(shared: &PartitionsShared) -> u64 {
    shared.parts.environment.clock.now().monotonic_ms
}
