//! Runs the checks of `.ci/checks.txt`: those that a commit gets, or the soak tests.
//!
//! Each check is a process of its own. A check that does not run gets a line that starts with
//! `skipped: `, which `.ci/run` repeats in its summary.

mod deadline;
pub(crate) mod plan;
pub(crate) mod table;

use std::cell::Cell;
use std::env;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use self::deadline::{Admission, Deadline};
use self::table::{Check, SLICES_MAX, Schedule};
use crate::{stages, workspace};

/// Commits count as recent if they are at most this much older than HEAD.
const RECENT_SECONDS: u64 = 12 * 60 * 60;
/// The exit code of `.ci/install` for a need that this machine cannot meet.
const UNAVAILABLE: i32 = 77;

/// `rotation [--slice N] [--seconds N] [--background FILE] [--list]`. The file exists until the
/// background work has ended.
pub(crate) fn run(root: &Path, arguments: &[String]) -> Result<()> {
    let commit = git(root, &["rev-parse", "HEAD"])?;
    let commit = commit.get(..8).and_then(|digits| u32::from_str_radix(digits, 16).ok());
    let commit = commit.context("read the commit id")?;
    let (mut slice, mut is_listing) = (plan::slice_of(commit), false);
    let (mut deadline, mut background) = (Deadline::NONE, None);
    let mut arguments = arguments.iter();
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            "--list" => is_listing = true,
            "--background" => {
                background =
                    Some(Path::new(arguments.next().context("--background takes a file")?));
            }
            "--seconds" => {
                let seconds = arguments.next().and_then(|number| number.parse().ok());
                deadline = Deadline::after(seconds.context("--seconds takes a number")?);
            }
            "--slice" => {
                let number = arguments.next().and_then(|number| number.parse().ok());
                let number = number.filter(|number| (1..=SLICES_MAX).contains(number));
                slice = number.with_context(|| format!("--slice takes 1 to {SLICES_MAX}"))?;
            }
            _ => bail!("read option `{argument}`: `cargo xtask` lists those of `rotation`"),
        }
    }

    let text = read_table(root)?;
    let checks = table::parse(&text)?;
    let changed = changed_paths(root)?;
    let plan = plan::plan(&checks, commit, slice, &Vec::from_iter(changed.lines()));
    println!("slice: {slice} of {SLICES_MAX}; `cargo xtask rotation --slice {slice}` repeats it");
    for check in &plan.omitted {
        println!("skipped: {}: its crates changed, but the time budget is used", check.command);
    }
    if is_listing {
        list(&plan.selected);
        return Ok(());
    }
    // The linters of `.ci/run` hold Cargo's lock while the checks run.
    workspace::built(root, "klamm")?;
    run_checks(root, &plan.selected, true, deadline, background)
}

/// `soak [--list | COMMAND]`
pub(crate) fn soak(root: &Path, arguments: &[String]) -> Result<()> {
    let text = read_table(root)?;
    let checks = table::parse(&text)?;
    let mut selected: Vec<_> = checks.iter().filter(|it| it.schedule == Schedule::Soak).collect();
    let wanted = arguments.join(" ");
    if wanted == "--list" {
        list(&selected);
        return Ok(());
    }
    selected.retain(|check| wanted.is_empty() || check.command == wanted);
    ensure!(!selected.is_empty(), "find soak test `{wanted}`: see `cargo xtask soak --list`");
    run_checks(root, &selected, false, Deadline::NONE, None)
}

fn read_table(root: &Path) -> Result<String> {
    fs::read_to_string(root.join(table::PATH)).with_context(|| format!("read {}", table::PATH))
}

fn list(checks: &[&Check<'_>]) {
    for check in checks {
        println!("{}", check.command);
    }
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

fn run_checks(
    root: &Path,
    checks: &[&Check<'_>],
    is_built: bool,
    deadline: Deadline,
    background: Option<&Path>,
) -> Result<()> {
    let start = Instant::now();
    let mut available = Vec::new();
    for check in checks {
        match install(root, &check.needs)? {
            Some(reason) => println!("skipped: {}: {reason}", check.command),
            None => available.push(*check),
        }
    }
    // A build may have replaced this program, so `current_exe` may name a deleted file.
    let xtask = env::args_os().next().context("find this program")?;
    let deadline = Cell::new(deadline);
    let work = |check: &Check<'_>, admission| {
        let (mut command, began) = (Command::new(&xtask), Instant::now());
        if let Admission::Limited { seconds, .. } = admission {
            command = Command::new("timeout");
            command.args(["--signal=KILL", &seconds.to_string()]).arg(&xtask);
        }
        command.args(check.command.split(' ')).stdin(Stdio::null());
        let status = command.envs(is_built.then_some((workspace::IS_BUILT, "true"))).status();
        let status = status.context("start the check")?;
        let taken = began.elapsed().as_secs();
        deadline.update(|it| it.after_check(check, taken));
        match admission {
            Admission::Limited { seconds, hangs } if taken >= seconds && !status.success() => {
                ensure!(!hangs, "it hangs");
                skip(check);
            }
            _ => ensure!(status.success(), "{status}"),
        }
        Ok(())
    };
    let admit = |check| loop {
        let has_background = background.is_some_and(Path::exists);
        match deadline.get().admit(check, start.elapsed().as_secs(), has_background) {
            Admission::Wait => sleep(Duration::from_secs(1)),
            admission => return admission,
        }
    };
    // Lazy, so that each check is admitted when the previous one has ended.
    let admitted = available.into_iter().filter_map(|check| match admit(check) {
        Admission::Skip => {
            skip(check);
            None
        }
        admission => Some((check.command, move || work(check, admission))),
    });
    stages::run_named(admitted)
}

fn skip(check: &Check<'_>) {
    println!("skipped: {}: it does not end in time on this machine", check.command);
}

/// Returns the reason if this machine cannot meet one of the needs.
fn install(root: &Path, needs: &[&str]) -> Result<Option<String>> {
    let mut install = Command::new(root.join(".ci/install"));
    let output =
        install.args(needs).stderr(Stdio::inherit()).output().context("run .ci/install")?;
    match output.status.code() {
        Some(0) => Ok(None),
        Some(UNAVAILABLE) => Ok(Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())),
        _ => bail!("install {}: {}", needs.join(", "), output.status),
    }
}
