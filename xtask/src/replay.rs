//! Repeats runs of the cluster simulation event by event.
//!
//! Several nodes wait for the same things there, and tokio draws lots who is woken first. It takes
//! a seed for that only when it is built with `--cfg tokio_unstable`, as in `.ci/run`. Without that
//! flag in `RUSTFLAGS`, this command builds the simulation in a separate target folder.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::workspace;

const TARGET: &str = "target/replay";
const SUBJECTS: [&str; 3] = ["--streams", "--tier", "--balancer"];
const SEEDED_RUNTIME: &str = "--cfg tokio_unstable";

/// Runs `sim --cluster`, or another of the [`SUBJECTS`] if the arguments start with that option, in
/// two processes, and compares their output.
///
/// # Errors
/// When it does not build, a promise is broken, or the runs differ.
pub(crate) fn run(root: &Path, arguments: &[String]) -> Result<()> {
    let simulation = seeded_simulation(root)?;
    let has_subject = arguments.first().is_some_and(|it| SUBJECTS.contains(&it.as_str()));
    let once = || {
        let mut program = Command::new(&simulation);
        workspace::output(program.args((!has_subject).then_some("--cluster")).args(arguments))
    };
    let first = once()?;
    print!("{}", String::from_utf8(first.clone()).context("read what the simulation says")?);
    ensure!(once()? == first, "compare two runs: the same seed has led to other events");
    Ok(())
}

fn seeded_simulation(root: &Path) -> Result<PathBuf> {
    if std::env::var("RUSTFLAGS").is_ok_and(|flags| flags.contains(SEEDED_RUNTIME)) {
        return workspace::built(root, "sim");
    }
    let mut build = workspace::cargo(root);
    build.args(["build", "--package", "sim", "--target-dir", TARGET]);
    workspace::run(build.env("RUSTFLAGS", SEEDED_RUNTIME))?;
    Ok(root.join(TARGET).join("debug/sim"))
}
