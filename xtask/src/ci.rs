//! All checks that have to pass before a merge, except for the comparison with Apache Kafka.

mod features;
mod lint;
mod macos;

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::stages::{self, Stage};
use crate::{codegen, compat_page, tidy, workspace};

// The cheap ones first, so that simple mistakes show early.
const STAGES: &[Stage] = &[
    Stage { name: "format", work: check_format },
    Stage { name: "tidy", work: tidy::run },
    Stage { name: "generated code", work: |root| codegen::run(root, &["--check".to_owned()]) },
    Stage { name: "generated pages", work: compat_page::check },
    Stage { name: "Python, Go, JavaScript", work: lint::run },
    Stage { name: "workflows", work: check_workflows },
    Stage { name: "dependencies", work: check_dependencies },
    Stage { name: "features", work: features::check },
    Stage { name: "packages", work: check_packages },
    Stage { name: "lints", work: check_lints },
    Stage { name: "documentation", work: build_documentation },
    Stage { name: "tests", work: |root| workspace::run(&mut workspace::whole(root, "test")) },
];

/// Added by `--full`: each compiles much of the workspace again. `.ci/checks.txt` schedules them.
const LONG_STAGES: &[Stage] = &[
    Stage { name: "macOS target", work: macos::check_target },
    Stage { name: "portable side", work: macos::test_portable_side },
    Stage { name: "node alone", work: test_node_alone },
    Stage { name: "binary size", work: check_binary_size },
];

const ACTIONLINT: &str = "github.com/rhysd/actionlint/cmd/actionlint@v1.7.12";

/// Runs all stages up to the first that fails.
pub(crate) fn run(root: &Path) -> Result<()> {
    stages::run(root, STAGES)
}

/// As [`run`], with the long stages.
pub(crate) fn run_full(root: &Path) -> Result<()> {
    stages::run(root, &[STAGES, LONG_STAGES].concat())
}

/// Runs the stages of these names, long or not. A hyphen may replace a space.
pub(crate) fn run_only(root: &Path, names: &[String]) -> Result<()> {
    stages::run(root, &named(names)?)
}

/// As [`run`], without the stages of these names.
pub(crate) fn run_except(root: &Path, names: &[String]) -> Result<()> {
    let excepted = named(names)?;
    let mut stages = STAGES.to_vec();
    stages.retain(|stage| excepted.iter().all(|other| other.name != stage.name));
    stages::run(root, &stages)
}

fn named(names: &[String]) -> Result<Vec<Stage>> {
    let all = [STAGES, LONG_STAGES].concat();
    let known: Vec<_> = all.iter().map(|stage| stage.name).collect();
    let find = |name: &String| {
        let stage = all.iter().find(|stage| stage.name == name.replace('-', " ")).copied();
        stage.with_context(|| format!("find stage {name:?} among {known:?}"))
    };
    names.iter().map(find).collect()
}

/// Checks the size of the program that `cargo install` builds.
fn check_binary_size(root: &Path) -> Result<()> {
    const BYTES_MAX: u64 = 85_000_000;
    let program = workspace::built_for_release(root, "klamm")?;
    let bytes = program.metadata().context("read the program's size")?.len();
    println!("{} has {bytes} bytes", program.display());
    ensure!(bytes <= BYTES_MAX, "check the program's size: the limit is {BYTES_MAX} bytes");
    Ok(())
}

fn check_format(root: &Path) -> Result<()> {
    cargo(root, &["fmt", "--all", "--check"])?;
    cargo(root, &["fmt", "--manifest-path", "fuzz/Cargo.toml", "--check"])
}

fn check_workflows(root: &Path) -> Result<()> {
    // Its optional linters would make the result depend on what is installed.
    let arguments = ["run", ACTIONLINT, "-shellcheck=", "-pyflakes="];
    workspace::run(Command::new("go").args(arguments).current_dir(root))
}

fn check_dependencies(root: &Path) -> Result<()> {
    // Advisories are left out: their database is on the network and changes without a commit.
    cargo(root, &["deny", "--all-features", "check", "bans", "licenses", "sources"])
        .context("needs cargo-deny, which `.ci/run` installs")
}

/// Checks that the libraries, and the crates below them, can be published.
fn check_packages(root: &Path) -> Result<()> {
    let options = ["--no-verify", "--allow-dirty", "--locked", "--registry", "crates-io"];
    cargo(root, &[&["package", "--package", "klamm-*"], &options[..]].concat())
}

fn check_lints(root: &Path) -> Result<()> {
    cargo(root, &["clippy", "--workspace", "--all-targets", "--locked", "--", "-D", "warnings"])?;
    // In the workspace, it always has the feature `schemas`.
    cargo(root, &["clippy", "--package", "klamm-streams", "--locked", "--", "-D", "warnings"])
}

/// Checks `klamm` without its default features, and with each feature alone.
fn test_node_alone(root: &Path) -> Result<()> {
    let selection = ["--package", "klamm", "--no-default-features", "--locked"];
    // Without tests, the dependencies have only the features that such an install gives them.
    for feature in ["", "connect", "console", "schemas", "zookeeper"] {
        let options = ["--features", feature, "--", "-D", "warnings"];
        cargo(root, &[&["clippy"], &selection[..], &options[..]].concat())?;
    }
    let mut test = workspace::cargo(root);
    test.arg("test").args(selection);
    // A single package names a feature by its own name for the dependency.
    test.args(workspace::has_mutants().then_some("--features=protocol/mutants"));
    let outcome = workspace::run(test.args(["--test", "cli", "omitted::"]));
    // The test has replaced the program that the scenarios run.
    workspace::run(&mut workspace::build_programs(root)).and(outcome)
}

fn build_documentation(root: &Path) -> Result<()> {
    let mut command = workspace::cargo(root);
    command.args(["doc", "--workspace", "--no-deps", "--locked"]);
    workspace::run(command.env("RUSTDOCFLAGS", "-D warnings"))
}

fn cargo(root: &Path, arguments: &[&str]) -> Result<()> {
    workspace::run(workspace::cargo(root).args(arguments))
}
