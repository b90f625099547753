//! Decides whether a planned check still fits the time limit, on a machine of any speed.
//!
//! Invariants:
//! - The checks that always run are never skipped or stopped.
//! - No other check runs beyond the limit, or into the time of unfinished background work, which
//!   gets no processor while a check compiles.

use super::table::{Check, Schedule};

/// The time that the background work of `.ci/run` needs on two cores.
const BACKGROUND_SECONDS: u64 = 1000;
/// A check that takes this multiple of the expected time hangs.
const HANG_FACTOR: u64 = 4;
/// Even a short check may have to compile, or to wait for Cargo's lock.
const HANG_SECONDS_MIN: u64 = 1000;

#[derive(Debug, Clone, Copy)]
pub(super) struct Deadline {
    seconds: u64,
    /// The sums of the estimates and of the times of the checks that have run.
    estimated: u64,
    taken: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Admission {
    Unlimited,
    /// The check is stopped after this time. That is a failure only if it hangs.
    Limited {
        seconds: u64,
        hangs: bool,
    },
    /// It fits only if the background work ends soon enough.
    Wait,
    Skip,
}

impl Deadline {
    pub(super) const NONE: Self = Self::after(u64::MAX);

    pub(super) const fn after(seconds: u64) -> Self {
        Self { seconds, estimated: 0, taken: 0 }
    }

    /// Expects the check to exceed its estimate by the same factor as the previous checks.
    pub(super) fn admit(&self, check: &Check<'_>, elapsed: u64, has_background: bool) -> Admission {
        if check.schedule == Schedule::Always || self.seconds == Self::NONE.seconds {
            return Admission::Unlimited;
        }
        let estimate = u64::from(check.seconds);
        let expected = (estimate * self.taken).checked_div(self.estimated).unwrap_or(0);
        let (expected, left) = (expected.max(estimate), self.seconds.saturating_sub(elapsed));
        let seconds = left.saturating_sub(if has_background { BACKGROUND_SECONDS } else { 0 });
        if expected > left {
            Admission::Skip
        } else if expected > seconds {
            Admission::Wait
        } else {
            Admission::Limited {
                seconds,
                hangs: seconds >= HANG_SECONDS_MIN.max(HANG_FACTOR * expected),
            }
        }
    }

    pub(super) fn after_check(self, check: &Check<'_>, seconds: u64) -> Self {
        let estimated = self.estimated + u64::from(check.seconds);
        Self { estimated, taken: self.taken + seconds, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::super::table;
    use super::*;

    const TABLE: &str = "[always]\na | 20\n[slice 1]\nb | 60\nc | 20";

    /// The checks that run within 100 s if each takes this multiple of its estimate.
    fn admitted(slowdown: u64) -> String {
        let (mut deadline, mut admitted) = (Deadline::after(100), String::new());
        for check in &table::parse(TABLE).unwrap() {
            if deadline.admit(check, deadline.taken, false) != Admission::Skip {
                deadline = deadline.after_check(check, slowdown * u64::from(check.seconds));
                admitted += check.command;
            }
        }
        admitted
    }

    #[test]
    fn a_slow_machine_skips_only_what_does_not_fit() {
        assert_eq!([1, 2, 10].map(admitted), ["abc", "ac", "a"]);
    }

    #[test]
    fn a_check_leaves_the_time_of_unfinished_background_work() {
        let (checks, deadline) = (table::parse(TABLE).unwrap(), Deadline::after(2000));
        let limited = |seconds, hangs| Admission::Limited { seconds, hangs };
        let admit = |elapsed, has_background| deadline.admit(&checks[1], elapsed, has_background);
        assert_eq!(
            [admit(900, true), admit(900, false)],
            [limited(100, false), limited(1100, true)]
        );
        assert_eq!([admit(950, true), admit(1950, true)], [Admission::Wait, Admission::Skip]);
    }
}
