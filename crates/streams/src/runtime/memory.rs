//! Divides the memory for record caches and uncommitted writes among the running tasks.
//!
//! A task may use all the memory that other tasks leave free, so idle tasks cost a busy task
//! nothing. A task may always use an equal share, so it never waits for another task to free
//! memory.
//!
//! Invariant: apart from the batches in progress, all tasks together use at most twice the limit.

use std::sync::{Arc, Mutex};

use protocol::sync::lock;

use crate::state::BufferedBytes;

pub(super) struct MemoryPool(Arc<Mutex<Pool>>);

struct Pool {
    limit: BufferedBytes,
    used: BufferedBytes,
    task_count: usize,
}

/// The memory of one task. Dropping it returns the memory to the pool.
pub(super) struct MemoryShare {
    pool: Arc<Mutex<Pool>>,
    used: BufferedBytes,
}

impl MemoryPool {
    pub(super) fn new(limit: BufferedBytes) -> Self {
        Self(Arc::new(Mutex::new(Pool { limit, used: BufferedBytes::default(), task_count: 0 })))
    }

    pub(super) fn share(&self) -> MemoryShare {
        lock(&self.0).task_count += 1;
        MemoryShare { pool: Arc::clone(&self.0), used: BufferedBytes::default() }
    }
}

impl MemoryShare {
    /// Records the memory that the task uses, and returns the memory that it may use.
    pub(super) fn update(&mut self, now: BufferedBytes) -> BufferedBytes {
        let Pool { limit, used, task_count } = &mut *lock(&self.pool);
        let budget = |limit: usize, total: &mut usize, before: usize, now: usize| {
            let others = *total - before;
            *total = others + now;
            limit.saturating_sub(others).max(limit / *task_count)
        };
        let before = std::mem::replace(&mut self.used, now);
        let total = &mut used.uncommitted;
        BufferedBytes {
            cached: budget(limit.cached, &mut used.cached, before.cached, now.cached),
            uncommitted: budget(limit.uncommitted, total, before.uncommitted, now.uncommitted),
        }
    }
}

impl Drop for MemoryShare {
    fn drop(&mut self) {
        self.update(BufferedBytes::default());
        lock(&self.pool).task_count -= 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_gets_what_idle_tasks_leave_and_at_least_an_equal_share() {
        let bytes = |cached, uncommitted| BufferedBytes { cached, uncommitted };
        let pool = MemoryPool::new(bytes(100, 1000));
        let mut tasks: Vec<_> = (0..10).map(|_| pool.share()).collect();
        assert_eq!(tasks[0].update(bytes(30, 990)), bytes(100, 1000));
        assert_eq!(tasks[1].update(bytes(5, 100)), bytes(70, 100));
        assert_eq!(tasks[0].update(bytes(30, 990)), bytes(95, 900));
        tasks.remove(0);
        assert_eq!(tasks[0].update(bytes(5, 100)), bytes(100, 1000));
    }
}
