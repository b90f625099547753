//! The outcome of each check, and the summary of a run.
//!
//! Invariants:
//! - Only a check that has run to its end with success is "ok".
//! - `.ci/run` and the weekly workflow repeat the lines that start with `failed: `, `stopped: `,
//!   `skipped: ` or `oldest: `.

use super::passes::Passes;
use super::plan::{Planned, Priority};
use super::table::Check;

const OLDEST_COUNT: usize = 5;
const HOUR_SECONDS: u64 = 60 * 60;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Outcome {
    Passed,
    /// The check has failed for this reason.
    Failed(String),
    /// The time of the run ended before the check did.
    Stopped,
    /// This machine cannot run the check, for this reason.
    Unavailable(String),
    /// The check was not expected to end in time.
    NoTime,
    /// Another check had failed before this check could start.
    Canceled,
}

#[derive(Debug)]
pub(super) struct Ended<'a> {
    pub(super) planned: Planned<'a>,
    pub(super) outcome: Outcome,
    pub(super) seconds: u64,
}

impl Ended<'_> {
    pub(super) fn has_failed(&self) -> bool {
        matches!(self.outcome, Outcome::Failed(_))
    }
}

/// A table of the checks that have run, and then the reason for each check that has not passed.
pub(super) fn summary(checks: &[Ended<'_>]) -> Vec<String> {
    let (mut table, mut reasons) = (Vec::new(), Vec::new());
    let (mut late, mut spare_count, mut canceled_count) = (Vec::new(), 0, 0);
    for Ended { planned, outcome, seconds } in checks {
        let command = planned.check.command;
        let mut add_row = |verdict| table.push(format!("{command:<36} {seconds:>6} s  {verdict}"));
        match outcome {
            Outcome::Passed => add_row("ok"),
            Outcome::Failed(reason) => {
                add_row("FAILED");
                reasons.push(format!("failed: {command}: {reason}"));
            }
            Outcome::Stopped => {
                add_row("stopped");
                reasons.push(format!("stopped: {command}: the time ran out after {seconds} s"));
            }
            Outcome::Unavailable(reason) => reasons.push(format!("skipped: {command}: {reason}")),
            Outcome::NoTime if planned.priority == Priority::Spare => spare_count += 1,
            Outcome::NoTime => late.push(command),
            Outcome::Canceled => canceled_count += 1,
        }
    }
    if !late.is_empty() {
        reasons.push(format!("skipped: due or changed, but no time is left: {}", late.join(", ")));
    }
    for (count, reason) in [(spare_count, "no time is left"), (canceled_count, "a check failed")] {
        reasons.extend((count > 0).then(|| format!("skipped: {count} more, because {reason}")));
    }
    [table, reasons].concat()
}

/// A line for each of the checks that have not passed for the longest time.
pub(super) fn oldest(oldest_first: &[&Check<'_>], passes: &Passes, now: u64) -> Vec<String> {
    let line = |check: &&Check<'_>| {
        let hours = passes.last_time(check).map(|time| now.saturating_sub(time) / HOUR_SECONDS);
        match hours {
            Some(hours) => format!("oldest: {}: passed {hours} h ago", check.command),
            None => format!("oldest: {}: no pass is recorded", check.command),
        }
    };
    oldest_first.iter().take(OLDEST_COUNT).map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::super::passes::Pass;
    use super::super::table;
    use super::*;

    const TABLE: &str = "[soak]\na | 1\nb | 1\nc | 1\nd | 1\ne | 1\nf | 1\ng | 1";

    #[test]
    fn only_a_passed_check_is_ok() {
        let checks = table::parse(TABLE).unwrap();
        let outcomes = [
            (Priority::Due, Outcome::Passed),
            (Priority::Due, Outcome::Stopped),
            (Priority::Due, Outcome::Failed("exit status: 1".to_owned())),
            (Priority::Due, Outcome::Unavailable("needs root".to_owned())),
            (Priority::Changed, Outcome::NoTime),
            (Priority::Spare, Outcome::NoTime),
            (Priority::Spare, Outcome::Canceled),
        ];
        let ended = checks.iter().zip(outcomes).map(|(check, (priority, outcome))| Ended {
            planned: Planned { check, priority },
            outcome,
            seconds: 7,
        });
        let lines = summary(&Vec::from_iter(ended));
        let lines = lines.iter().map(|line| Vec::from_iter(line.split_whitespace()).join(" "));
        let expected = [
            "a 7 s ok",
            "b 7 s stopped",
            "c 7 s FAILED",
            "stopped: b: the time ran out after 7 s",
            "failed: c: exit status: 1",
            "skipped: d: needs root",
            "skipped: due or changed, but no time is left: e",
            "skipped: 1 more, because no time is left",
            "skipped: 1 more, because a check failed",
        ];
        assert_eq!(Vec::from_iter(lines), expected);
    }

    #[test]
    fn the_five_oldest_checks_are_listed_with_their_age() {
        let (checks, mut passes) = (table::parse(TABLE).unwrap(), Passes::default());
        passes.record(&checks[4], Pass { time: HOUR_SECONDS, commit: None });
        let lines = oldest(&Vec::from_iter(&checks), &passes, 3 * HOUR_SECONDS);
        assert_eq!(lines[3..], ["oldest: d: no pass is recorded", "oldest: e: passed 2 h ago"]);
    }
}
