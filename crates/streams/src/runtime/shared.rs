//! The parts of an instance that all its threads and tasks use.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use client::Cluster;
use protocol::sync::lock;
use tokio::time::Instant;

use super::executor::Executor;
use super::local_state::LocalState;
use super::memory::MemoryPool;
use super::meters::ClientMeters;
use super::purge::Purgeable;
use super::router::Router;
use super::status::Status;
use super::transaction_size::TransactionSize;
use crate::config::Settings;
use crate::limits::Limits;
use crate::processor::Schedule;
use crate::record::TaskId;
use crate::restore::Restorer;
use crate::state::BufferedBytes;
use crate::topology::Plan;

/// The part of `statestore.memory.max.bytes` for uncommitted writes is one in so many.
const UNCOMMITTED_SHARE: usize = 4;

pub(super) struct Shared {
    pub(super) cluster: Cluster,
    pub(super) plan: Arc<Plan>,
    pub(super) settings: Settings,
    pub(super) local_state: Arc<LocalState>,
    pub(super) restorer: Restorer,
    pub(super) executor: Executor,
    pub(super) memory: MemoryPool,
    pub(super) transaction_size: Mutex<TransactionSize>,
    /// Copied by each task and writer that starts.
    pub(super) limits: Mutex<Limits>,
    /// The wall-clock punctuations that have run and were not committed.
    pub(super) aborted_punctuations: Mutex<BTreeMap<TaskId, BTreeSet<Schedule>>>,
    pub(super) purgeable: Purgeable,
    pub(super) router: Router,
    pub(super) status: Arc<Status>,
    pub(super) meters: ClientMeters,
    pub(super) started_at: Instant,
}

impl Shared {
    pub(super) fn current_limits(&self) -> Limits {
        let mut limits = lock(&self.limits);
        limits.expire(self.cluster.wall_ms());
        limits.clone()
    }

    /// Divides `statestore.memory.max.bytes` into the bytes for engines and for uncommitted writes.
    pub(super) fn split_memory(settings: &Settings) -> (usize, usize) {
        let uncommitted_bytes = settings.memory_bytes / UNCOMMITTED_SHARE;
        (settings.memory_bytes - uncommitted_bytes, uncommitted_bytes)
    }

    pub(super) fn memory_pool(settings: &Settings) -> MemoryPool {
        let (_, uncommitted) = Self::split_memory(settings);
        MemoryPool::new(BufferedBytes { cached: settings.cache_bytes, uncommitted })
    }
}
