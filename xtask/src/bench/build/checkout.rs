//! A temporary clone of one commit, and the times of Cargo's commands in it.
//!
//! Invariants:
//! - The clone is outside this tree and has its own target folder. Variables that change a build,
//!   such as `RUSTFLAGS` or a compiler cache, do not reach its Cargo.
//! - Timed commands run with `--offline`, because the dependencies are fetched before.
//! - The clone is deleted when the value is dropped.

use std::ops::Add;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;
use std::{env, fs};

use anyhow::{Context, Result};
use serde_json::Value;

use crate::bench::process;
use crate::{build_cost, workspace};

pub(super) struct Checkout {
    source: PathBuf,
}

#[derive(Clone, Copy)]
pub(super) struct Times {
    pub(super) wall_seconds: f64,
    /// User and system time of Cargo and of all processes that it has waited for.
    pub(super) cpu_seconds: f64,
}

/// Resolves a revision such as `HEAD~2` to an abbreviated commit id.
pub(super) fn commit_of(root: &Path, revision: &str) -> Result<String> {
    let mut command = git(root);
    command.args(["rev-parse", "--verify", "--short=8", &format!("{revision}^{{commit}}")]);
    let id = workspace::output(&mut command).with_context(|| format!("find commit {revision}"))?;
    Ok(String::from_utf8_lossy(&id).trim().to_owned())
}

impl Checkout {
    /// Clones `commit` of the repository at `root`, and downloads its dependencies.
    pub(super) fn create(root: &Path, commit: &str) -> Result<Self> {
        let source = env::temp_dir().join(format!("klamm-build-{:08x}", fastrand::u32(..)));
        fs::create_dir(&source).with_context(|| format!("create {}", source.display()))?;
        let checkout = Self { source };
        println!("=== {commit}: clone into {}", checkout.source.display());
        // `--shared` also makes commits available that no branch contains.
        let clone = ["clone", "--quiet", "--shared", "--no-checkout"];
        workspace::run(git(root).args(clone).arg(root).arg(&checkout.source))?;
        workspace::run(git(&checkout.source).args(["checkout", "--quiet", "--detach", commit]))?;
        workspace::run(&mut checkout.cargo("fetch --quiet --locked"))?;
        Ok(checkout)
    }

    pub(super) fn source(&self) -> &Path {
        &self.source
    }

    pub(super) fn target(&self) -> PathBuf {
        self.source.join("target")
    }

    pub(super) fn remove_target(&self) -> Result<()> {
        if self.target().exists() {
            fs::remove_dir_all(self.target()).context("remove the clone's target folder")?;
        }
        Ok(())
    }

    /// Runs Cargo with the words of `line`.
    pub(super) fn time(&self, line: &str) -> Result<Times> {
        let (times, outcome) = self.time_even_if_failing(line)?;
        outcome.map(|()| times)
    }

    /// Runs Cargo with the words of `line`, and returns the command's outcome beside its times.
    pub(super) fn time_even_if_failing(&self, line: &str) -> Result<(Times, Result<()>)> {
        let mut outcome = Ok(());
        let start = Instant::now();
        let cpu_seconds = process::cpu_seconds_of_children(|| {
            outcome = workspace::run(self.cargo(line).arg("--offline"));
            Ok(())
        })?;
        let wall_seconds = start.elapsed().as_secs_f64();
        println!("--- cargo {line}: wall {wall_seconds:.1} s, CPU {cpu_seconds:.1} s");
        Ok((Times { wall_seconds, cpu_seconds }, outcome))
    }

    pub(super) fn metadata(&self) -> Result<Value> {
        let line = "metadata --locked --offline --format-version 1 --filter-platform host-tuple";
        let metadata = workspace::output(&mut self.cargo(line))?;
        serde_json::from_slice(&metadata).context("parse cargo metadata")
    }

    fn cargo(&self, line: &str) -> Command {
        let mut command = workspace::cargo(&self.source);
        for (name, _) in env::vars_os() {
            if name.to_str().is_some_and(build_cost::is_build_setting) {
                command.env_remove(name);
            }
        }
        // These values also override the user's Cargo configuration.
        command.env("CARGO_TARGET_DIR", self.target()).env("CARGO_BUILD_BUILD_DIR", self.target());
        command.env("RUSTC_WRAPPER", "").args(line.split(' '));
        command
    }
}

impl Drop for Checkout {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_dir_all(&self.source) {
            eprintln!("warning: remove {}: {error}", self.source.display());
        }
    }
}

impl Add for Times {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            wall_seconds: self.wall_seconds + other.wall_seconds,
            cpu_seconds: self.cpu_seconds + other.cpu_seconds,
        }
    }
}

fn git(folder: &Path) -> Command {
    let mut command = Command::new("git");
    command.current_dir(folder);
    command
}
