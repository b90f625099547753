//! Decides which checks a commit gets.
//!
//! Invariants:
//! - The plan depends only on the table, the commit id and the changed paths.
//! - The checks that always run and those of the slice are always planned. Those of changed folders
//!   fill the remaining time, in an order that differs between commits.

use std::path::Path;

use super::table::{Check, SLICES_MAX, Schedule};

/// The part of the 45 minutes of `.ci/run` that the build, the tests and the linters leave.
pub(crate) const SECONDS_MAX: u32 = 1500;

#[derive(Debug)]
pub(super) struct Plan<'a> {
    /// In the order in which they run. The slice is last, because some of its checks rebuild
    /// programs with other features.
    pub(super) selected: Vec<&'a Check<'a>>,
    /// Checks of changed folders for which no time remains.
    pub(super) omitted: Vec<&'a Check<'a>>,
}

pub(super) fn slice_of(commit: u32) -> usize {
    commit as usize % SLICES_MAX + 1
}

/// The checks that every run of a slice includes.
pub(crate) fn mandatory_seconds(checks: &[Check<'_>], slice: usize) -> u32 {
    checks.iter().filter(|check| is_mandatory(check, slice)).map(|check| check.seconds).sum()
}

pub(super) fn plan<'a>(
    checks: &'a [Check<'a>],
    commit: u32,
    slice: usize,
    changed_paths: &[&str],
) -> Plan<'a> {
    let is_changed = |folder: &&str| {
        changed_paths.iter().map(Path::new).any(|path| {
            path.starts_with(folder) && path.extension().is_none_or(|extension| extension != "md")
        })
    };
    let mut affected: Vec<_> = checks
        .iter()
        .filter(|check| !is_mandatory(check, slice) && check.folders.iter().any(is_changed))
        .collect();
    fastrand::Rng::with_seed(commit.into()).shuffle(&mut affected);

    let mut remaining = SECONDS_MAX.saturating_sub(mandatory_seconds(checks, slice));
    let (fitting, omitted): (Vec<_>, _) = affected.into_iter().partition(|check| {
        let fits = check.seconds <= remaining;
        if fits {
            remaining -= check.seconds;
        }
        fits
    });
    let scheduled = |schedule| checks.iter().filter(move |check| check.schedule == schedule);
    let selected =
        scheduled(Schedule::Always).chain(fitting).chain(scheduled(Schedule::Slice(slice)));
    Plan { selected: selected.collect(), omitted }
}

fn is_mandatory(check: &Check<'_>, slice: usize) -> bool {
    [Schedule::Always, Schedule::Slice(slice)].contains(&check.schedule)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::super::table;
    use super::*;

    /// The selected and the omitted commands of slice 1. There is time for one of `b` and `c`.
    fn commands(commit: u32, changed_paths: &[&str]) -> [String; 2] {
        let half = SECONDS_MAX / 2;
        let text = format!(
            "[slice 1]\na | 1 | | x\n[slice 2]\nb | {half} | | x/y\nc | {half} | | x/z\n\
             [always]\nd | 1\n[soak]\ne | 1"
        );
        let checks = table::parse(&text).unwrap();
        let Plan { selected, omitted } = plan(&checks, commit, 1, changed_paths);
        [selected, omitted].map(|checks| checks.iter().map(|check| check.command).collect())
    }

    #[test]
    fn a_changed_folder_adds_its_checks_once() {
        assert_eq!(commands(0, &[]), ["da", ""]);
        assert_eq!(commands(0, &["x/y/a.rs", "x/y/b.rs"]), ["dba", ""]);
        assert_eq!(commands(0, &["x/yy/a.rs", "x/z/README.md"]), ["da", ""]);
    }

    #[test]
    fn checks_beyond_the_budget_take_turns_and_are_named() {
        let plans: BTreeSet<_> = (0..20).map(|id| commands(id, &["x/y/a", "x/z/a"])).collect();
        assert_eq!(Vec::from_iter(plans), [["dba", "c"], ["dca", "b"]]);
    }

    #[test]
    fn commits_reach_every_slice() {
        assert_eq!((0..100).map(slice_of).collect::<BTreeSet<_>>(), (1..=SLICES_MAX).collect());
    }
}
