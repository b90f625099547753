//! Derives the size limit of transactions from the duration of earlier commits, without I/O.
//!
//! A backlog fills the memory for uncommitted writes. If the link to the brokers cannot carry that
//! much within `transaction.timeout.ms`, the tasks restart and would build the same transaction
//! again. The limit therefore outlives the tasks and the producer.
//!
//! Invariant: there is no limit until a large commit has been slow.

use std::time::Duration;

use crate::state::BufferedBytes;

/// The duration of a smaller commit depends on latency, and not on its size.
const BYTES_MIN: usize = 64 << 10;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct TransactionSize {
    bytes_max: usize,
    /// Whether output may be sent while it is computed, which counts toward the timeout.
    pub(super) may_stream: bool,
}

/// An attempt to commit a transaction.
#[derive(Debug, Clone, Copy)]
pub(super) struct Attempt {
    pub(super) bytes: usize,
    pub(super) duration: Duration,
    pub(super) is_committed: bool,
    /// Whether it has waited for output that was still being computed.
    pub(super) is_streamed: bool,
}

impl Default for TransactionSize {
    fn default() -> Self {
        Self { bytes_max: usize::MAX, may_stream: true }
    }
}

impl TransactionSize {
    /// Aims at a quarter of the timeout, because the last checkpoint may exceed the limit.
    pub(super) fn on_attempt(&mut self, attempt: Attempt, timeout: Duration) {
        let Attempt { bytes, duration, is_committed, is_streamed } = attempt;
        if is_streamed {
            self.may_stream &= is_committed || duration <= timeout / 2;
            return;
        }
        let fitting = ((timeout / 4).div_duration_f64(duration) * bytes as f64) as usize;
        if duration > timeout / 2 && bytes > BYTES_MIN {
            // A failed commit would have taken longer than its duration.
            let fitting = if is_committed { fitting } else { fitting.min(self.bytes_max) / 4 };
            self.bytes_max = fitting.clamp(BYTES_MIN, self.bytes_max);
        } else if is_committed {
            self.bytes_max = self.bytes_max.max(fitting);
        }
    }

    /// Whether a transaction of this size takes a further checkpoint.
    pub(super) fn has_room(self, bytes: usize) -> bool {
        bytes < self.bytes_max
    }

    /// Reduces the memory budget of a task, so that its checkpoint fits into a transaction. The
    /// checkpoint turns each cached entry into a changelog record and a result.
    pub(super) fn limit_budget(self, budget: BufferedBytes) -> BufferedBytes {
        BufferedBytes {
            cached: budget.cached.min(self.bytes_max / 4),
            uncommitted: budget.uncommitted.min(self.bytes_max),
        }
    }

    /// The longest batch, given the memory that each record adds. A task checks its budget only
    /// between batches.
    pub(super) fn batch_len_max(self, bytes_per_record: usize) -> usize {
        (self.bytes_max / 4 / bytes_per_record.max(1)).max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(10);
    const LATENCY: Duration = Duration::from_millis(450);

    #[test]
    fn output_is_held_again_after_a_streamed_transaction_has_timed_out() {
        let mut size = TransactionSize::default();
        for (duration, is_committed) in [(TIMEOUT, true), (LATENCY, false), (TIMEOUT, false)] {
            assert!(size.may_stream);
            let attempt = Attempt { bytes: 1 << 30, duration, is_committed, is_streamed: true };
            size.on_attempt(attempt, TIMEOUT);
        }
        assert!(!size.may_stream && size.has_room(1 << 30));
    }
    const BACKLOG_BYTES: usize = 64 << 20;

    /// Commits twice the limit, as if the last checkpoint were as large as the limit.
    fn commit_backlog(size: &mut TransactionSize, bytes_per_second: f64) -> bool {
        let bytes = size.bytes_max.saturating_mul(2).min(BACKLOG_BYTES);
        let needed = LATENCY + Duration::from_secs_f64(bytes as f64 / bytes_per_second);
        let is_committed = needed < TIMEOUT;
        size.on_attempt(
            Attempt { bytes, duration: needed.min(TIMEOUT), is_committed, is_streamed: false },
            TIMEOUT,
        );
        is_committed
    }

    #[test]
    fn a_backlog_commits_on_a_slow_link_and_the_limit_recovers_with_the_link() {
        for (rate, expected_timeouts) in [(1e8, 0), (1e6, 1), (2e5, 2), (2e4, 3)] {
            let mut size = TransactionSize::default();
            let timeouts = (0..50).filter(|_| !commit_backlog(&mut size, rate)).count();
            assert_eq!(timeouts, expected_timeouts, "at {rate} bytes per second");
            assert!(size.has_room(rate as usize));
            assert!((0..5).all(|_| commit_backlog(&mut size, 1e8)));
            assert!(size.has_room(BACKLOG_BYTES));
        }
    }

    #[test]
    fn small_commits_and_early_failures_leave_the_limit_unchanged() {
        let before = TransactionSize { bytes_max: 1 << 20, may_stream: true };
        for (bytes, duration, is_committed) in [
            (0, Duration::ZERO, true),
            (1000, LATENCY, true),
            (1000, TIMEOUT, false),
            (1 << 20, LATENCY, false),
        ] {
            let mut size = before;
            size.on_attempt(Attempt { bytes, duration, is_committed, is_streamed: false }, TIMEOUT);
            assert_eq!(size, before);
        }
    }

    #[test]
    fn the_limit_bounds_the_budget_and_the_batches_of_a_task() {
        let budget = BufferedBytes { cached: 10 << 20, uncommitted: 32 << 20 };
        assert_eq!(TransactionSize::default().limit_budget(budget), budget);
        let size = TransactionSize { bytes_max: 400_000, may_stream: true };
        let limited = BufferedBytes { cached: 100_000, uncommitted: 400_000 };
        assert_eq!(size.limit_budget(budget), limited);
        assert_eq!([0, 1000, 1 << 20].map(|it| size.batch_len_max(it)), [100_000, 100, 1]);
    }
}
