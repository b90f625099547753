//! Decides whether a planned check still fits the time of a run, on a machine of any speed.
//!
//! Invariants:
//! - A required check is never skipped, and is stopped only if it hangs.
//! - No due check runs beyond the limit, and no other check runs beyond the budget.

use super::plan::{Planned, Priority};
use super::table::Check;

/// A check hangs if it takes this multiple of the expected time, and the time for set-up.
const HANG_FACTOR: u64 = 4;

/// The times of a run, in seconds.
#[derive(Debug, Clone, Copy)]
pub(super) struct Deadline {
    /// The time after the start at which the run should end.
    pub(super) budget: u64,
    /// The time after the start at which due checks must have ended.
    pub(super) limit: u64,
    /// The time that even a short check may need to download or compile.
    pub(super) setup: u64,
}

/// The sums of the estimates and of the durations of the checks that have ended.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Pace {
    estimated: u64,
    taken: u64,
}

/// The time after which a check is stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Allowance {
    pub(super) seconds: u64,
    /// Whether a check that needs longer hangs, which is a failure.
    pub(super) is_ample: bool,
}

impl Deadline {
    /// Returns `None` if the check is not expected to end in time.
    pub(super) fn admit(
        &self,
        planned: Planned<'_>,
        pace: Pace,
        elapsed: u64,
    ) -> Option<Allowance> {
        let end = match planned.priority {
            Priority::Required => u64::MAX,
            Priority::Due => self.limit,
            Priority::Changed | Priority::Spare => self.budget.min(self.limit),
        };
        let (expected, left) = (pace.expected(planned.check), end.saturating_sub(elapsed));
        let ample = self.setup + HANG_FACTOR * expected;
        (expected <= left)
            .then_some(Allowance { seconds: left.min(ample), is_ample: left >= ample })
    }
}

impl Pace {
    pub(super) fn add(&mut self, check: &Check<'_>, seconds: u64) {
        self.estimated += u64::from(check.seconds);
        self.taken += seconds;
    }

    /// Expects the check to exceed its estimate by the same factor as the previous checks.
    fn expected(self, check: &Check<'_>) -> u64 {
        let estimate = u64::from(check.seconds);
        (estimate * self.taken).checked_div(self.estimated).unwrap_or(0).max(estimate)
    }
}

#[cfg(test)]
mod tests {
    use super::super::table;
    use super::*;

    /// The allowance of a check of 100 s, after a check that took this multiple of its estimate.
    fn allowance(priority: Priority, slowdown: u64, elapsed: u64) -> Option<(u64, bool)> {
        let (check, mut pace) = (&table::parse("[soak]\na | 100").unwrap()[0], Pace::default());
        pace.add(check, slowdown * 100);
        let deadline = Deadline { budget: 1000, limit: 2000, setup: 50 };
        let allowance = deadline.admit(Planned { check, priority }, pace, elapsed)?;
        Some((allowance.seconds, allowance.is_ample))
    }

    #[test]
    fn each_priority_has_its_own_end() {
        let priorities = [Priority::Required, Priority::Due, Priority::Changed, Priority::Spare];
        let at = |elapsed| priorities.map(|priority| allowance(priority, 1, elapsed));
        let (ample, short) = (Some((450, true)), Some((100, false)));
        assert_eq!(at(0), [ample; 4]);
        assert_eq!(at(900), [ample, ample, short, short]);
        assert_eq!(at(1900), [ample, short, None, None]);
        assert_eq!(at(9000), [ample, None, None, None]);
    }

    #[test]
    fn a_slow_machine_skips_earlier_and_a_fast_machine_does_not_skip_later() {
        assert_eq!(allowance(Priority::Spare, 3, 700), Some((300, false)));
        assert_eq!(allowance(Priority::Spare, 3, 701), None);
        assert_eq!(allowance(Priority::Spare, 0, 901), None);
        assert_eq!(allowance(Priority::Required, 3, 0), Some((1250, true)));
    }
}
