//! Runs the checks of `.ci/checks.txt`: those that a commit gets, the soak tests, or all of them.
//!
//! `plan` orders the checks by the age of their last pass, which `passes` remembers. `runner`
//! executes a plan, and leaves its decisions to `deadline` and `lanes`.
//!
//! Invariant: a pass is recorded only for the exact command of a row, whether the runner or a
//! person has started the command.

mod deadline;
pub(crate) mod lanes;
mod options;
mod passes;
pub(crate) mod plan;
mod processes;
mod report;
mod runner;
pub(crate) mod table;

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::slice;
use std::time::Instant;

use anyhow::{Context, Result, ensure};

use self::deadline::Deadline;
use self::options::Options;
use self::passes::{Pass, Passes};
use self::plan::Planned;
use self::report::Outcome;
use self::runner::Runner;
use self::table::{Check, Schedule};
use crate::own_process::last_lines;
use crate::workspace;

/// Commits count as recent if they are at most this much older than HEAD.
const RECENT_SECONDS: u64 = 12 * 60 * 60;
/// The time that a check may need for its first downloads, or to wait for Cargo's lock.
const SETUP_SECONDS: u64 = 1000;
/// The time for set-up if the check may also have to build the workspace.
const BUILD_SECONDS: u64 = 3600;

/// The checks that a command asks for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Selection<'a> {
    Rotation,
    All,
    /// The soak test with this command, or all soak tests if the command is empty.
    Soak(&'a str),
}

/// `rotation [--all] [--list] [--jobs N] [--budget SECONDS] [--limit SECONDS] [--background FILE]`
pub(crate) fn run(root: &Path, arguments: &[String]) -> Result<()> {
    let options = Options::parse(arguments)?;
    run_selection(root, if options.is_all { Selection::All } else { Selection::Rotation }, &options)
}

/// `soak [--list | COMMAND]`
pub(crate) fn soak(root: &Path, arguments: &[String]) -> Result<()> {
    let (options, command) = if arguments == ["--list"] {
        (arguments, String::new())
    } else {
        (&[][..], arguments.join(" "))
    };
    run_selection(root, Selection::Soak(&command), &Options::parse(options)?)
}

/// Does the work of `cargo xtask COMMAND`, and records a pass if the command has a row.
///
/// # Errors
/// When the work fails. An unreadable table or cache only prevents the record.
pub(crate) fn recorded(command: &str, work: impl FnOnce() -> Result<()>) -> Result<()> {
    let Ok(root) = workspace::root() else { return work() };
    let text = table::read(&root).unwrap_or_default();
    let checks = table::parse(&text).unwrap_or_default();
    let Some(check) = checks.iter().find(|check| check.command == command) else { return work() };
    let commit = clean_commit(&root);
    work()?;
    record(&root, &mut Passes::load(slice::from_ref(check)), check, commit.as_deref());
    Ok(())
}

fn run_selection(root: &Path, selection: Selection<'_>, options: &Options) -> Result<()> {
    let start = Instant::now();
    let text = table::read(root)?;
    let checks = table::parse(&text)?;
    let (head, commit) = (git(root, &["rev-parse", "HEAD"])?, clean_commit(root));
    let mut passes = Passes::load(&checks);
    let plan = select(root, selection, &plan::oldest_first(&checks, &passes, &head), &passes)?;
    if options.is_listing {
        plan.iter().for_each(|planned| println!("{}", planned.check.command));
        return Ok(());
    }
    // The linters of `.ci/run` hold Cargo's lock while the rotation runs. In the longer runs, each
    // check calls Cargo itself, because some soak tests rebuild the programs with other features.
    let is_built = selection == Selection::Rotation;
    if is_built {
        workspace::built(root, "klamm")?;
    }
    // A build may have replaced this program, so `current_exe` may name a deleted file.
    let program = PathBuf::from(env::args_os().next().context("find this program")?);
    let setup = if is_built { SETUP_SECONDS } else { BUILD_SECONDS };
    let runner = Runner {
        root,
        program: &program,
        start,
        deadline: Deadline { budget: options.budget, limit: options.limit, setup },
        lane_count: options.lane_count,
        background: options.background.as_deref(),
        is_built,
        keeps_going: selection != Selection::Rotation,
    };
    let ended = runner.run(plan, |check| record(root, &mut passes, check, commit.as_deref()));

    let oldest_first = plan::oldest_first(&checks, &passes, &head);
    let oldest = report::oldest(&oldest_first, &passes, passes::now());
    println!("{}", [report::summary(&ended), oldest].concat().join("\n"));
    let failed =
        Vec::from_iter(ended.iter().filter(|it| it.has_failed()).map(|it| it.planned.check));
    for check in &failed {
        println!("\n=== the end of {}\n{}", check.command, last_lines(&runner.output_path(check)));
    }
    let failed = Vec::from_iter(failed.iter().map(|check| check.command));
    ensure!(failed.is_empty(), "run checks: `{}` failed", failed.join("`, `"));
    let is_complete = ended.iter().all(|ended| ended.outcome == Outcome::Passed);
    ensure!(is_complete || selection != Selection::All, "run all checks: some were skipped");
    Ok(())
}

fn select<'a>(
    root: &Path,
    selection: Selection<'_>,
    oldest_first: &[&'a Check<'a>],
    passes: &Passes,
) -> Result<Vec<Planned<'a>>> {
    match selection {
        Selection::Rotation => {
            Ok(plan::rotation(oldest_first, &Vec::from_iter(changed_paths(root)?.lines())))
        }
        Selection::All => Ok(plan::remaining(oldest_first, passes, clean_commit(root).as_deref())),
        Selection::Soak(wanted) => {
            let soak = oldest_first.iter().copied().filter(|it| it.schedule == Schedule::Soak);
            let plan = plan::required(soak.filter(|it| wanted.is_empty() || it.command == wanted));
            ensure!(!plan.is_empty(), "find soak test `{wanted}`: see `cargo xtask soak --list`");
            Ok(plan)
        }
    }
}

/// Records a pass. The pass counts for a commit only if the working tree was at that commit both
/// before and after the check.
fn record(root: &Path, passes: &mut Passes, check: &Check<'_>, commit_before: Option<&str>) {
    let commit = clean_commit(root).filter(|commit| Some(commit.as_str()) == commit_before);
    passes.record(check, Pass { time: passes::now(), commit });
}

/// The id of HEAD, unless the working tree has uncommitted changes.
fn clean_commit(root: &Path) -> Option<String> {
    let changes = git(root, &["--no-optional-locks", "status", "--porcelain"]).ok()?;
    let head = git(root, &["rev-parse", "HEAD"]).ok()?;
    changes.is_empty().then(|| head.trim().to_owned())
}

/// The paths that recent commits and the working tree have changed, one per line.
fn changed_paths(root: &Path) -> Result<String> {
    let head_time: u64 = git(root, &["log", "-1", "--format=%ct"])?.trim().parse()?;
    let since = format!("--max-age={}", head_time.saturating_sub(RECENT_SECONDS));
    let merges = "--diff-merges=first-parent";
    let committed =
        git(root, &["log", &since, merges, "--name-only", "--no-renames", "--format="])?;
    Ok(committed + &git(root, &["diff", "--name-only", "--no-renames", "HEAD"])?)
}

fn git(root: &Path, arguments: &[&str]) -> Result<String> {
    let output = workspace::output(Command::new("git").args(arguments).current_dir(root))?;
    Ok(String::from_utf8_lossy(&output).into_owned())
}
