//! Decides which checks a run wants, and in which order.
//!
//! Invariants:
//! - A plan depends only on the table, the recorded passes, the commit id and the changed paths.
//! - Among checks of one priority, the check whose last pass is oldest comes first. The commit id
//!   breaks ties, so that machines without a cache also reach every check over time.

use std::path::Path;

use super::passes::Passes;
use super::table::{Check, Schedule};

/// The longest estimate of a check in the rotation. Due checks run beyond the budget, so a longer
/// check would delay `.ci/run` too much.
pub(crate) const ROTATION_SECONDS_MAX: u32 = 300;
/// The number of the oldest checks that are due in every run, so that the rotation advances even
/// where the build uses the whole budget.
const DUE_BY_AGE: usize = 3;
/// The number of further checks that are due because their folders changed.
const DUE_BY_CHANGE: usize = 2;

/// The reason to run a check, from the strongest to the weakest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Priority {
    /// The check runs however long the run has taken.
    Required,
    /// The check runs beyond the budget, but not beyond the limit.
    Due,
    /// A folder of the check has changed. The check runs if it fits the budget.
    Changed,
    /// The check fills the rest of the budget.
    Spare,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Planned<'a> {
    pub(super) check: &'a Check<'a>,
    pub(super) priority: Priority,
}

/// All checks, starting with those that have never passed.
pub(super) fn oldest_first<'a>(
    checks: &'a [Check<'a>],
    passes: &Passes,
    commit: &str,
) -> Vec<&'a Check<'a>> {
    let seed = commit.get(..16).and_then(|digits| u64::from_str_radix(digits, 16).ok());
    let mut ordered =
        Vec::from_iter(checks.iter().filter(|check| check.schedule != Schedule::OnRequest));
    fastrand::Rng::with_seed(seed.unwrap_or_default()).shuffle(&mut ordered);
    ordered.sort_by_key(|check| passes.last_time(check));
    ordered
}

/// The plan of `.ci/run`.
pub(super) fn rotation<'a>(
    oldest_first: &[&'a Check<'a>],
    changed_paths: &[&str],
) -> Vec<Planned<'a>> {
    let is_changed = |folder: &&str| {
        changed_paths.iter().map(Path::new).any(|path| {
            let is_page = path.extension().is_some_and(|extension| extension == "md");
            path.starts_with(folder) && (!is_page || folder.starts_with("docs"))
        })
    };
    let scheduled = |schedule| oldest_first.iter().filter(move |check| check.schedule == schedule);
    let mut plan = required(scheduled(Schedule::Always).copied());
    let mut changed_count = 0;
    for (index, &check) in scheduled(Schedule::Rotation).enumerate() {
        let priority = if index < DUE_BY_AGE {
            Priority::Due
        } else if check.folders.iter().any(is_changed) {
            changed_count += 1;
            if changed_count <= DUE_BY_CHANGE { Priority::Due } else { Priority::Changed }
        } else {
            Priority::Spare
        };
        plan.push(Planned { check, priority });
    }
    plan.sort_by_key(|planned| planned.priority);
    plan
}

/// The plan of a run of all checks. The plan omits subsets, and the checks that have already passed
/// at `clean_commit`, so that an interrupted run resumes.
pub(super) fn remaining<'a>(
    oldest_first: &[&'a Check<'a>],
    passes: &Passes,
    clean_commit: Option<&str>,
) -> Vec<Planned<'a>> {
    let has_passed = |check| clean_commit.is_some_and(|commit| passes.has_passed_at(check, commit));
    required(oldest_first.iter().copied().filter(|it| it.superset.is_none() && !has_passed(it)))
}

pub(super) fn required<'a>(checks: impl Iterator<Item = &'a Check<'a>>) -> Vec<Planned<'a>> {
    checks.map(|check| Planned { check, priority: Priority::Required }).collect()
}

/// Moves the due priority of a check that this machine cannot run to the next waiting check. A
/// check that never passes here stays the oldest forever, and would otherwise halt the rotation.
pub(super) fn replace_unavailable(unavailable: Planned<'_>, waiting: &mut [Planned<'_>]) {
    if unavailable.priority == Priority::Due
        && let Some(next) = waiting.iter_mut().find(|planned| planned.priority > Priority::Due)
    {
        next.priority = Priority::Due;
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::super::passes::Pass;
    use super::super::table;
    use super::*;

    const TABLE: &str = "[soak]\ns | 1\n[rotation]\na | 1\nb | 1\nc | 1\nd | 1\n\
        e | 1 | | | | x\nf | 1 | | | | x\ng | 1 | | | | x/y docs\n[always]\nz | 1";

    /// The commands of each priority. The checks are given in the order of the table.
    fn groups(plan: &[Planned<'_>]) -> Vec<String> {
        let groups = plan.chunk_by(|one, next| one.priority == next.priority);
        groups.map(|group| group.iter().map(|planned| planned.check.command).collect()).collect()
    }

    fn planned(changed_paths: &[&str]) -> Vec<String> {
        groups(&rotation(&Vec::from_iter(&table::parse(TABLE).unwrap()), changed_paths))
    }

    #[test]
    fn the_oldest_checks_are_due_and_changed_folders_precede_the_rest() {
        assert_eq!(planned(&[]), ["z", "abc", "defg"]);
        assert_eq!(planned(&["x/y/a.rs", "x/y/b.rs"]), ["z", "abcef", "g", "d"]);
        assert_eq!(planned(&["xx/a.rs", "x/README.md"]), ["z", "abc", "defg"]);
        assert_eq!(planned(&["docs/README.md"]), ["z", "abcg", "def"]);
    }

    #[test]
    fn the_commit_orders_only_checks_of_the_same_age() {
        let checks = table::parse("[soak]\na | 1\nb | 1\nc | 1\nd | 1").unwrap();
        let mut passes = Passes::default();
        passes.record(&checks[0], Pass { time: 2, commit: None });
        passes.record(&checks[1], Pass { time: 1, commit: None });
        let order = |id: u64| {
            groups(&required(oldest_first(&checks, &passes, &format!("{id:016x}")).into_iter()))
        };
        assert_eq!(Vec::from_iter(BTreeSet::from_iter((0..20).map(order))), [["cdba"], ["dcba"]]);
    }

    #[test]
    fn a_run_of_all_checks_resumes_at_the_same_commit_and_omits_subsets() {
        let checks = table::parse("[always]\na | 1 | subset\n[soak]\na-long | 1\nb | 1").unwrap();
        let mut passes = Passes::default();
        passes.record(&checks[1], Pass { time: 1, commit: Some("one".to_owned()) });
        passes.record(&checks[2], Pass { time: 1, commit: None });
        let left = |commit| groups(&remaining(&Vec::from_iter(&checks), &passes, commit));
        assert_eq!([Some("one"), Some("two"), None].map(left), [["b"], ["a-longb"], ["a-longb"]]);
    }

    #[test]
    fn the_next_check_replaces_an_unavailable_due_check() {
        let checks = table::parse(TABLE).unwrap();
        let mut plan = rotation(&Vec::from_iter(&checks), &[]);
        for _ in ["z", "a"] {
            let unavailable = plan.remove(0);
            replace_unavailable(unavailable, &mut plan);
        }
        assert_eq!(groups(&plan), ["bcd", "efg"]);
    }
}
