//! Executes a plan: installs what a check needs, starts the check in a free lane, and prints its
//! output in one piece when it ends.
//!
//! Invariants:
//! - Each planned check gets exactly one outcome.
//! - Only one installation runs at a time, because `apt-get` fails if another holds its lock.

use std::collections::BTreeSet;
use std::env;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};

use super::deadline::{Allowance, Deadline, Pace};
use super::plan::{self, Planned};
use super::report::{Ended, Outcome};
use super::table::Check;
use super::{lanes, processes};
use crate::workspace;

/// The exit code of `.ci/install` for a need that this machine cannot meet.
const UNAVAILABLE: i32 = 77;
/// The interval at which the runner looks whether the background work has freed its lane.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct Runner<'a> {
    pub(super) root: &'a Path,
    /// The program that gets the command of a check as its arguments.
    pub(super) program: &'a Path,
    pub(super) start: Instant,
    pub(super) deadline: Deadline,
    pub(super) lane_count: usize,
    /// A file that exists while background work occupies one of the lanes.
    pub(super) background: Option<&'a Path>,
    /// Whether the workspace is built, so that the checks need not wait for Cargo's lock.
    pub(super) is_built: bool,
    /// Whether further checks start after a failure.
    pub(super) keeps_going: bool,
}

/// The state of a run.
#[derive(Default)]
struct Progress<'a> {
    waiting: Vec<Planned<'a>>,
    /// The check in each lane.
    running: [Option<&'a Check<'a>>; lanes::PORTS.len()],
    ended: Vec<Ended<'a>>,
    /// The needs that `.ci/install` has met.
    installed: BTreeSet<&'a str>,
    pace: Pace,
}

impl Runner<'_> {
    /// Calls `on_pass` as soon as a check has passed, so that an interrupted run keeps its passes.
    pub(super) fn run<'a>(
        &self,
        plan: Vec<Planned<'a>>,
        mut on_pass: impl FnMut(&Check<'_>),
    ) -> Vec<Ended<'a>> {
        let mut progress = Progress { waiting: plan, ..Progress::default() };
        let (sender, receiver) = mpsc::channel();
        thread::scope(|scope| {
            loop {
                while let Some((planned, allowance)) = self.take_next(&mut progress) {
                    let lane = progress.running.iter().position(Option::is_none);
                    let (lane, sender) = (lane.expect("a check needs a free lane"), sender.clone());
                    progress.running[lane] = Some(planned.check);
                    println!("--- started {}", planned.check.command);
                    scope
                        .spawn(move || sender.send((lane, self.execute(planned, lane, allowance))));
                }
                // If no check can start although all lanes are free, no check is waiting.
                if progress.running.iter().all(Option::is_none) {
                    break;
                }
                let Ok((lane, ended)) = receiver.recv_timeout(POLL_INTERVAL) else { continue };
                let check = ended.planned.check;
                let output = fs::read(self.output_path(check)).unwrap_or_default();
                println!("=== {}\n{}", check.command, String::from_utf8_lossy(&output));
                if ended.outcome == Outcome::Passed {
                    on_pass(check);
                }
                progress.running[lane] = None;
                progress.pace.add(check, ended.seconds);
                progress.ended.push(ended);
            }
        });
        progress.ended
    }

    pub(super) fn output_path(&self, check: &Check<'_>) -> PathBuf {
        self.output_folder().join(check.file_name() + ".log")
    }

    fn output_folder(&self) -> PathBuf {
        self.root.join("target/checks")
    }

    /// Takes the next check that can start now, and ends the checks before it that cannot run.
    fn take_next<'a>(&self, progress: &mut Progress<'a>) -> Option<(Planned<'a>, Allowance)> {
        let running: Vec<_> = progress.running.iter().flatten().copied().collect();
        let background_count = usize::from(self.background.is_some_and(Path::exists));
        let lane_count = self.lane_count.saturating_sub(background_count).max(1);
        loop {
            let index = lanes::next(&progress.waiting, &running, lane_count)?;
            let planned = progress.waiting[index];
            let needs = &planned.check.needs;
            let is_canceled = !self.keeps_going && progress.ended.iter().any(Ended::has_failed);
            let elapsed = self.start.elapsed().as_secs();
            let outcome = match self.deadline.admit(planned, progress.pace, elapsed) {
                _ if is_canceled => Outcome::Canceled,
                None => Outcome::NoTime,
                Some(allowance) if needs.iter().all(|need| progress.installed.contains(need)) => {
                    return Some((progress.waiting.remove(index), allowance));
                }
                Some(_) => match self.install(needs) {
                    Ok(None) => {
                        // The installation has taken time, so the check must be admitted again.
                        progress.installed.extend(needs);
                        continue;
                    }
                    Ok(Some(reason)) => {
                        plan::replace_unavailable(planned, &mut progress.waiting);
                        Outcome::Unavailable(reason)
                    }
                    Err(error) => Outcome::Failed(format!("{error:#}")),
                },
            };
            progress.waiting.remove(index);
            progress.ended.push(Ended { planned, outcome, seconds: 0 });
        }
    }

    /// Returns the reason if this machine cannot meet one of the needs.
    fn install(&self, needs: &[&str]) -> Result<Option<String>> {
        let mut install = Command::new(self.root.join(".ci/install"));
        install.args(needs).stderr(Stdio::inherit());
        let output = install.output().context("run .ci/install")?;
        match output.status.code() {
            Some(0) => Ok(None),
            Some(UNAVAILABLE) => Ok(Some(String::from_utf8_lossy(&output.stdout).trim().into())),
            _ => bail!("install {}: {}", needs.join(", "), output.status),
        }
    }

    fn execute<'a>(&self, planned: Planned<'a>, lane: usize, allowance: Allowance) -> Ended<'a> {
        let (start, timeout) = (Instant::now(), Duration::from_secs(allowance.seconds));
        let status = self
            .command(planned.check, lane)
            .and_then(|mut command| processes::run(&mut command, timeout).context("run the check"));
        let outcome = match status {
            Ok(Some(status)) if status.success() => Outcome::Passed,
            Ok(Some(status)) => Outcome::Failed(status.to_string()),
            Ok(None) if allowance.is_ample => Outcome::Failed("the check hangs".to_owned()),
            Ok(None) => Outcome::Stopped,
            Err(error) => Outcome::Failed(format!("{error:#}")),
        };
        Ended { planned, outcome, seconds: start.elapsed().as_secs() }
    }

    fn command(&self, check: &Check<'_>, lane: usize) -> Result<Command> {
        let path = self.output_path(check);
        let output = fs::create_dir_all(self.output_folder()).and_then(|()| File::create(&path));
        let output = output.with_context(|| format!("create {}", path.display()))?;
        let mut command = Command::new(self.program);
        command.args(check.command.split(' ')).stdin(Stdio::null());
        command.stdout(output.try_clone()?).stderr(output);
        let ports = &lanes::PORTS[lane];
        command.env(lanes::PORTS_VARIABLE, format!("{}..{}", ports.start, ports.end));
        // `.ci/bin` has a wrapper that lets only one Maven run at a time.
        let inherited = env::var_os("PATH").unwrap_or_default();
        let folders = [self.root.join(".ci/bin")].into_iter().chain(env::split_paths(&inherited));
        command.env("PATH", env::join_paths(folders).context("put .ci/bin in the path")?);
        command.envs(self.is_built.then_some((workspace::IS_BUILT, "true")));
        Ok(command)
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::super::table;
    use super::*;

    /// Runs rows whose commands are arguments of `env`, and returns the outcomes and the passes.
    /// `false` stands in for `.ci/install`.
    fn run(rows: &str, keeps_going: bool, setup: u64) -> (Vec<Outcome>, Vec<String>) {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir(root.path().join(".ci")).unwrap();
        symlink("/usr/bin/false", root.path().join(".ci/install")).unwrap();
        let runner = Runner {
            root: root.path(),
            program: Path::new("env"),
            start: Instant::now(),
            deadline: Deadline { budget: 0, limit: 0, setup },
            lane_count: 1,
            background: Some(root.path()),
            is_built: false,
            keeps_going,
        };
        let text = format!("[soak]\n{rows}");
        let (checks, mut passes) = (table::parse(&text).unwrap(), Vec::new());
        let ended =
            runner.run(plan::required(checks.iter()), |check| passes.push(check.command.into()));
        (ended.into_iter().map(|ended| ended.outcome).collect(), passes)
    }

    fn failed(reason: &str) -> Outcome {
        Outcome::Failed(reason.to_owned())
    }

    #[test]
    fn a_failure_cancels_the_waiting_checks_unless_the_run_keeps_going() {
        let (rows, failure) = ("false | 1\ntrue | 1", failed("exit status: 1"));
        assert_eq!(run(rows, false, 600), (vec![failure.clone(), Outcome::Canceled], vec![]));
        assert_eq!(run(rows, true, 600), (vec![failure, Outcome::Passed], vec!["true".into()]));
    }

    #[test]
    fn a_check_that_hangs_is_ended_and_fails() {
        assert_eq!(
            run("tail -f /dev/null | 0", true, 0),
            (vec![failed("the check hangs")], vec![])
        );
    }

    #[test]
    fn a_failed_installation_fails_its_check() {
        let expected = vec![failed("install nginx: exit status: 1")];
        assert_eq!(run("true | 1 | | nginx", true, 600), (expected, vec![]));
    }
}
