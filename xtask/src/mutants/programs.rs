//! The programs that look for bugs: tests, and the simulation.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result};
use serde_json::Value;

use super::known_bugs::Tests;
use crate::workspace;

/// The integration tests that build quickly. `simulations` also makes Cargo build `sim`.
const TESTS: &[&str] = &[
    "coordinators",
    "directories",
    "elections",
    "replication",
    "simulations",
    "streams",
    "znodes",
];
const SIMULATION: &str = "sim";

/// Programs with all bugs in them, of which none is active by itself.
#[derive(Debug)]
pub(super) struct Programs {
    by_name: BTreeMap<String, Program>,
    /// A folder for what they print.
    pub(super) output: PathBuf,
}

#[derive(Debug)]
struct Program {
    path: PathBuf,
    /// The folder of its crate, in which tests are run.
    folder: PathBuf,
}

/// Builds the programs; the unit tests of crates are left out if it has to be quick.
pub(super) fn build(root: &Path, is_quick: bool) -> Result<Programs> {
    let mut command = workspace::whole(root, "test");
    command.args(["--no-run", workspace::MUTANTS]);
    command.arg("--message-format=json-render-diagnostics");
    command.args(TESTS.iter().flat_map(|test| ["--test", test]));
    command.args((!is_quick).then_some("--tests"));
    let said = workspace::output(command.stderr(Stdio::inherit()))?;
    let said = String::from_utf8(said).context("read what cargo says")?;
    let mut programs = BTreeMap::new();
    for line in said.lines() {
        let artifact = serde_json::from_str(line).context("read what cargo says")?;
        programs.extend(program(&artifact));
    }
    let output = workspace::empty_folder(root, "mutants")?;
    // Other builds write to the same place.
    let simulation = programs.get_mut(SIMULATION).context("build the simulation")?;
    let copy = output.join(SIMULATION);
    fs::copy(&simulation.path, &copy).context("copy the simulation")?;
    simulation.path = copy;
    Ok(Programs { by_name: programs, output })
}

/// The program that a message of cargo is about, if it is one to run.
fn program(artifact: &Value) -> Option<(String, Program)> {
    let target = &artifact["target"];
    let name = target["name"].as_str()?;
    let is_test = artifact["profile"]["test"] == true;
    // The unit tests of the simulation have the same name as its program.
    let is_wanted = is_test != (name == SIMULATION);
    let path = artifact["executable"].as_str().filter(|_| is_wanted)?;
    let folder = Path::new(artifact["manifest_path"].as_str()?).parent()?;
    Some((name.to_owned(), Program { path: path.into(), folder: folder.into() }))
}

impl Programs {
    /// The command that runs tests; none if they were not built.
    pub(super) fn tests(&self, tests: Tests) -> Option<Command> {
        let mut command = self.command(tests.program)?;
        command.arg(tests.filter);
        Some(command)
    }

    /// The command that runs the simulation with this option from a seed on.
    pub(super) fn simulation(&self, option: &str, first_seed: usize, seed_count: usize) -> Command {
        let mut command = self.command(SIMULATION).expect("it was built");
        let (first_seed, seed_count) = (first_seed.to_string(), seed_count.to_string());
        command.args([option, "--seed", &first_seed, "--count", &seed_count]);
        command
    }

    fn command(&self, name: &str) -> Option<Command> {
        let program = self.by_name.get(name)?;
        let mut command = Command::new(&program.path);
        command.current_dir(&program.folder);
        // Properties that fail are not to look for a simpler case, nor to leave it in the tree.
        command.env("PROPTEST_MAX_SHRINK_ITERS", "0");
        command.env("PROPTEST_DISABLE_FAILURE_PERSISTENCE", "true");
        Some(command)
    }
}
