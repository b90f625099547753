//! Repeats runs of the cluster simulation event by event.
//!
//! Several nodes wait for the same things there, and tokio draws lots who is woken first. It takes
//! a seed for that only when it is built with `--cfg tokio_unstable`, so this has a target folder
//! of its own, and is not part of `cargo xtask ci`.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::workspace;

const TARGET: &str = "target/replay";

/// Runs `sim --cluster`, or `--streams` or `--tier` if the arguments start with that option, in two
/// processes, and compares their output.
///
/// # Errors
/// When it does not build, a promise is broken, or the runs differ.
pub(crate) fn run(root: &Path, arguments: &[String]) -> Result<()> {
    let mut build = workspace::cargo(root);
    build.args(["build", "--profile=test", "--package", "sim", "--target-dir", TARGET]);
    workspace::run(build.env("RUSTFLAGS", "--cfg tokio_unstable"))?;
    let has_subject = arguments.first().is_some_and(|it| it == "--streams" || it == "--tier");
    let once = || {
        let mut program = Command::new(root.join(TARGET).join("debug/sim"));
        workspace::output(program.args((!has_subject).then_some("--cluster")).args(arguments))
    };
    let first = once()?;
    print!("{}", String::from_utf8(first.clone()).context("read what the simulation says")?);
    ensure!(once()? == first, "compare two runs: the same seed has led to other events");
    Ok(())
}
