//! Runs a fuzz target for some seconds, starting from the seeds in `tests/fuzz`.
//!
//! Fuzzing needs a nightly compiler and cargo-fuzz, so `cargo xtask ci` runs only the seeds.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};

use crate::workspace;

const CORPUS: &str = "fuzz/corpus";
/// A shorter run is not worth the optimized build, which takes a quarter of an hour on two cores.
const OPTIMIZED_SECONDS_MIN: u32 = 60;

/// Runs a target for some seconds. The name `all` runs each target for that time, from one build.
pub(crate) fn run(root: &Path, target: &str, seconds: &str) -> Result<()> {
    let seconds: u32 = seconds.parse().with_context(|| format!("read seconds `{seconds}`"))?;
    if target != "all" {
        return seed_and_fuzz(root, target, seconds);
    }
    let files = workspace::sorted_entries(&root.join("fuzz/fuzz_targets"))?;
    let mut targets = files.iter().filter_map(|file| file.file_stem()?.to_str());
    targets.try_for_each(|target| seed_and_fuzz(root, target, seconds))
}

fn seed_and_fuzz(root: &Path, target: &str, seconds: u32) -> Result<()> {
    let mut write_seeds = Command::new(workspace::built_alone(root, "fuzz-targets")?);
    workspace::run(write_seeds.arg(target).arg(root.join(CORPUS).join(target)))?;
    fuzz(root, target, seconds)
}

fn fuzz(root: &Path, target: &str, seconds: u32) -> Result<()> {
    let mut command = Command::new("rustup");
    command.args(["run", "nightly", "cargo", "fuzz", "run", target]);
    if seconds < OPTIMIZED_SECONDS_MIN {
        command.arg("--dev");
    }
    command.arg("--");
    command.arg(format!("-max_total_time={seconds}"));
    command.arg("-max_len=65536");
    // Ours name the stable toolchain and the target folder of the workspace.
    for variable in ["CARGO", "RUSTC", "RUSTUP_TOOLCHAIN", "CARGO_TARGET_DIR"] {
        command.env_remove(variable);
    }
    workspace::run(command.current_dir(root)).context("needs cargo-fuzz and a nightly compiler")
}
