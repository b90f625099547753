//! Decides which checks run at the same time. Each running check occupies a lane.
//!
//! Invariants:
//! - A check that is marked `alone` overlaps with no other check, and neither do two checks of one
//!   family.
//! - A check overtakes only checks of its own priority, so spare checks cannot delay a due check.
//! - The lanes have disjoint ports. A scenario restarts a killed node on the same port, so another
//!   scenario must not take a port only because nobody listens on it.

use std::env;
use std::ops::Range;

use super::plan::Planned;
use super::table::Check;

/// The variable with the ports of a check's lane, as `START..END`. `tests/compat/harness` reads it.
pub(super) const PORTS_VARIABLE: &str = "KLAMM_XTASK_PORTS";
/// The ports of each lane. They avoid Linux's ephemeral ports, which start at 32768, and the fixed
/// ports of some scenarios, which lie between 19000 and 20000.
pub(super) const PORTS: [Range<u16>; 3] = [20_000..26_000, 26_000..32_000, 13_000..19_000];

/// The ports of this process's lane, if the runner has started the process.
pub(crate) fn own_ports() -> Option<Range<u16>> {
    let text = env::var(PORTS_VARIABLE).ok()?;
    let (start, end) = text.split_once("..")?;
    Some(start.parse().ok()?..end.parse().ok()?)
}

/// The index of the first waiting check that may start now. `waiting` is sorted by priority.
pub(super) fn next(
    waiting: &[Planned<'_>],
    running: &[&Check<'_>],
    lane_count: usize,
) -> Option<usize> {
    let priority = waiting.first().filter(|_| running.len() < lane_count)?.priority;
    let mut candidates = waiting.iter().take_while(|planned| planned.priority == priority);
    candidates.position(|planned| running.iter().all(|other| may_overlap(planned.check, other)))
}

fn may_overlap(one: &Check<'_>, other: &Check<'_>) -> bool {
    !one.is_alone && !other.is_alone && one.family() != other.family()
}

#[cfg(test)]
mod tests {
    use super::super::plan::Priority;
    use super::super::table;
    use super::*;

    /// The check that starts next on two lanes. The check `spare` has a lower priority.
    fn started(waiting: &[&str], running: &[&str]) -> Option<&'static str> {
        let text = "[soak]\na | 1\na-long | 1\nb | 1\nalone | 1 | alone\nspare | 1";
        let checks = table::parse(text).unwrap().leak();
        let find = |name: &&str| checks.iter().find(|check| check.command == *name).unwrap();
        let plan = |check: &'static Check<'static>| {
            let priority = if check.command == "spare" { Priority::Spare } else { Priority::Due };
            Planned { check, priority }
        };
        let checks_of = |names: &[&str]| Vec::from_iter(names.iter().map(find));
        let waiting = Vec::from_iter(checks_of(waiting).into_iter().map(plan));
        Some(waiting[next(&waiting, &checks_of(running), 2)?].check.command)
    }

    #[test]
    fn a_check_needs_a_free_lane() {
        assert_eq!(started(&["spare"], &["a"]), Some("spare"));
        assert_eq!(started(&["spare"], &["a", "b"]), None);
    }

    #[test]
    fn a_check_waits_for_its_family() {
        assert_eq!(started(&["a-long", "b"], &["a"]), Some("b"));
    }

    #[test]
    fn a_marked_check_runs_alone_and_no_lower_priority_overtakes_it() {
        assert_eq!(started(&["alone", "b"], &[]), Some("alone"));
        assert_eq!(started(&["b"], &["alone"]), None);
        assert_eq!(started(&["alone", "spare"], &["a"]), None);
    }
}
