//! Decides whether a planned check still fits the time limit, on a machine of any speed.
//!
//! Invariant: the checks that always run are never skipped.

use super::table::{Check, Schedule};

#[derive(Debug, Clone, Copy)]
pub(super) struct Deadline {
    seconds: u64,
    /// The sum of the estimates of the admitted checks.
    estimated: u64,
}

impl Deadline {
    pub(super) const NONE: Self = Self::after(u64::MAX);

    pub(super) const fn after(seconds: u64) -> Self {
        Self { seconds, estimated: 0 }
    }

    /// Expects the check to exceed its estimate by the same factor as the previous checks.
    pub(super) fn admit(&mut self, check: &Check<'_>, elapsed: u64) -> bool {
        let estimate = u64::from(check.seconds);
        let expected = (estimate * elapsed).checked_div(self.estimated).unwrap_or(0).max(estimate);
        let is_admitted = check.schedule == Schedule::Always || elapsed + expected <= self.seconds;
        if is_admitted {
            self.estimated += estimate;
        }
        is_admitted
    }
}

#[cfg(test)]
mod tests {
    use super::super::table;
    use super::*;

    /// The checks that run within 100 s if each takes this multiple of its estimate.
    fn admitted(slowdown: u64) -> String {
        let checks = table::parse("[always]\na | 20\n[slice 1]\nb | 60\nc | 20").unwrap();
        let (mut deadline, mut elapsed) = (Deadline::after(100), 0);
        let admitted = checks.iter().filter(|check| {
            let is_admitted = deadline.admit(check, elapsed);
            elapsed += u64::from(is_admitted) * slowdown * u64::from(check.seconds);
            is_admitted
        });
        admitted.map(|check| check.command).collect()
    }

    #[test]
    fn a_slow_machine_skips_only_what_does_not_fit() {
        assert_eq!([1, 2, 10].map(admitted), ["abc", "ac", "a"]);
    }
}
