//! Decides the size of an active task's next batch, and when the task flushes its caches and makes
//! a checkpoint. This module reads no clock: the caller passes the time since the instance started.

use std::time::Duration;

use crate::state::BufferedBytes;

/// A batch should take about this long: a task reacts to commits and rebalances between batches.
const BATCH_DURATION: Duration = Duration::from_millis(20);
const BATCH_LEN_MAX: usize = 2048;

/// A task continues during one commit, and waits if the next checkpoint has to queue behind it.
pub(super) const CHECKPOINTS_IN_FLIGHT_MAX: usize = 2;

#[derive(Debug, Clone)]
pub(super) struct Pacing {
    commit_interval: Duration,
    /// A multiple of the interval, so that all tasks share a commit.
    next_commit: Duration,
    batch_len: usize,
}

/// The condition of a task after a batch.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Load {
    /// Output that waits for its transaction counts as uncommitted.
    pub(super) memory: BufferedBytes,
    pub(super) is_commit_requested: bool,
    pub(super) checkpoints_in_flight: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    Process,
    FlushCaches,
    Checkpoint,
    AwaitCommit,
}

impl Pacing {
    pub(super) fn new(commit_interval: Duration, now: Duration) -> Self {
        let mut pacing = Self { commit_interval, next_commit: now, batch_len: 1 };
        pacing.on_checkpoint(now);
        pacing
    }

    /// Also called if a checkpoint was due and had nothing to commit.
    pub(super) fn on_checkpoint(&mut self, now: Duration) {
        let elapsed = now.as_nanos().checked_rem(self.commit_interval.as_nanos()).unwrap_or(0);
        self.next_commit = (now - Duration::from_nanos_u128(elapsed)) + self.commit_interval;
    }

    pub(super) fn on_batch(&mut self, record_count: usize, duration: Duration) {
        if duration > BATCH_DURATION {
            let fitting = BATCH_DURATION.div_duration_f64(duration) * record_count as f64;
            self.batch_len = (fitting as usize).max(1);
        } else if record_count == self.batch_len {
            self.batch_len = BATCH_LEN_MAX.min(self.batch_len * 4);
        }
    }

    pub(super) fn limit_batch(&mut self, len_max: usize) {
        self.batch_len = self.batch_len.min(len_max);
    }

    pub(super) fn next_step(&self, load: Load, budget: BufferedBytes, now: Duration) -> Step {
        let is_full = load.memory.uncommitted > budget.uncommitted;
        let is_due = load.is_commit_requested || now >= self.next_commit;
        if is_full && load.checkpoints_in_flight > 0 {
            // The commit in flight frees memory, so a further checkpoint would only be small.
            Step::AwaitCommit
        } else if (is_full || is_due) && load.checkpoints_in_flight < CHECKPOINTS_IN_FLIGHT_MAX {
            Step::Checkpoint
        } else if load.memory.cached > budget.cached {
            Step::FlushCaches
        } else {
            Step::Process
        }
    }

    pub(super) fn batch_len(&self) -> usize {
        self.batch_len
    }

    pub(super) fn next_commit(&self) -> Duration {
        self.next_commit
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    fn step(load: Load, now_ms: u64) -> Step {
        let budget = BufferedBytes { cached: 10, uncommitted: 100 };
        Pacing::new(ms(100), ms(130)).next_step(load, budget, ms(now_ms))
    }

    #[test]
    fn checkpoints_are_due_at_multiples_of_the_interval_or_on_request() {
        assert_eq!(step(Load::default(), 199), Step::Process);
        assert_eq!(step(Load::default(), 200), Step::Checkpoint);
        assert_eq!(
            step(Load { is_commit_requested: true, ..Load::default() }, 131),
            Step::Checkpoint
        );
        assert_eq!(step(Load { checkpoints_in_flight: 2, ..Load::default() }, 200), Step::Process);
        assert_eq!(Pacing::new(Duration::ZERO, ms(7)).next_commit(), ms(7));
    }

    #[test]
    fn memory_beyond_the_budget_is_freed_first() {
        let cached =
            Load { memory: BufferedBytes { cached: 11, uncommitted: 0 }, ..Load::default() };
        assert_eq!(step(cached, 131), Step::FlushCaches);
        let full = Load { memory: BufferedBytes { cached: 11, uncommitted: 101 }, ..cached };
        assert_eq!(step(full, 131), Step::Checkpoint);
        assert_eq!(step(Load { checkpoints_in_flight: 1, ..full }, 131), Step::AwaitCommit);
    }

    #[test]
    fn batches_grow_while_they_are_fast_and_shrink_at_once() {
        let mut pacing = Pacing::new(ms(100), ms(0));
        (0..9).for_each(|_| pacing.on_batch(pacing.batch_len(), ms(1)));
        assert_eq!(pacing.batch_len(), BATCH_LEN_MAX);
        pacing.on_batch(10, ms(1000));
        assert_eq!(pacing.batch_len(), 1);
    }
}
