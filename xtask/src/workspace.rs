//! Where the tree is, and how a program is started in it.

use std::collections::BTreeSet;
use std::fs;
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, ensure};

/// Set for a process whose parent has called [`built`].
pub(crate) const IS_BUILT: &str = "KLAMM_XTASK_IS_BUILT";
/// `.ci/run` sets this variable, so that its one build also has the known bugs of `mutants`.
pub(crate) const WITH_MUTANTS: &str = "KLAMM_BUILD_MUTANTS";
/// The option that compiles the known bugs. No bug is active unless `KLAMM_MUTANT` names it.
pub(crate) const MUTANTS: &str = "--features=klamm-protocol/mutants";

/// The folder of the workspace. Taken from Cargo at run time, not at compile time, so that two
/// checkouts that share a target folder do not check each other.
pub(crate) fn root() -> Result<PathBuf> {
    let manifest = std::env::var_os("CARGO_MANIFEST_DIR")
        .context("find workspace: not started by cargo (CARGO_MANIFEST_DIR is not set)")?;
    let xtask = PathBuf::from(manifest);
    let root = xtask.parent().context("find workspace: xtask has no parent folder")?;
    Ok(root.to_path_buf())
}

/// The Cargo that runs us, in `folder`.
pub(crate) fn cargo(folder: &Path) -> Command {
    let program = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let mut command = Command::new(program);
    command.current_dir(folder);
    command
}

/// The text that the compiler prints for one option, such as `--version`.
///
/// # Errors
/// When the compiler is missing or rejects the option.
pub(crate) fn rustc_output(root: &Path, option: &str) -> Result<String> {
    let rustc = std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into());
    let text = output(Command::new(rustc).arg(option).current_dir(root))?;
    Ok(String::from_utf8_lossy(&text).trim().to_owned())
}

/// Returns the distinct packages that `cargo tree` selects with `arguments`. Each is a line such as
/// `log v0.4.0 [std]`, with a name, a version and the enabled features.
///
/// # Errors
/// When Cargo fails.
pub(crate) fn packages(root: &Path, arguments: &[&str]) -> Result<BTreeSet<String>> {
    let mut command = cargo(root);
    command.args(["tree", "--locked", "--prefix=none", "--format={p} [{f}]"]).args(arguments);
    // A flag such as `--cfg tokio_unstable` can select further dependencies. This variable
    // overrides all other sources of flags.
    command.env("CARGO_ENCODED_RUSTFLAGS", "");
    Ok(packages_in(&String::from_utf8_lossy(&output(&mut command)?)))
}

/// Omits the remarks in parentheses, such as a path or the mark of a repeated package.
fn packages_in(tree: &str) -> BTreeSet<String> {
    let package = |line: &str| {
        let (described, features) = line.trim_end_matches(" (*)").rsplit_once(" [")?;
        Some(format!("{} [{features}", described.split(" (").next()?))
    };
    tree.lines().filter_map(package).collect()
}

/// Returns the name and version in a line of [`packages`].
pub(crate) fn without_features(package: &str) -> &str {
    package.rsplit_once(" [").map_or(package, |(name_and_version, _)| name_and_version)
}

/// Returns a Cargo command for all members. In `.ci/run`, it also compiles the known bugs, so a
/// check that builds in another way there compiles most libraries again.
pub(crate) fn whole(root: &Path, subcommand: &str) -> Command {
    let mut command = cargo(root);
    command.args([subcommand, "--workspace", "--locked"]);
    command.args(has_mutants().then_some(MUTANTS));
    command
}

/// Whether builds contain the known bugs, because this process belongs to `.ci/run`.
pub(crate) fn has_mutants() -> bool {
    std::env::var_os(WITH_MUTANTS).is_some()
}

/// Builds all programs without optimization, and returns the path of the program of `package`.
///
/// Only the first call runs Cargo, so later calls do not wait for its lock.
///
/// # Errors
/// When it does not build.
pub(crate) fn built(root: &Path, package: &str) -> Result<PathBuf> {
    static HAS_BUILT: AtomicBool = AtomicBool::new(false);
    if !HAS_BUILT.load(Ordering::Relaxed) && std::env::var_os(IS_BUILT).is_none() {
        run(&mut build_programs(root))?;
        HAS_BUILT.store(true, Ordering::Relaxed);
    }
    Ok(target(root).join("debug").join(package))
}

/// As [`built`], but builds only `package` if the programs do not exist yet.
///
/// # Errors
/// When it does not build.
pub(crate) fn built_alone(root: &Path, package: &str) -> Result<PathBuf> {
    if std::env::var_os(IS_BUILT).is_none() {
        // With its tests, the package shares the libraries of the other commands.
        run(cargo(root).args(["build", "--locked", "--all-targets", "--package", package]))?;
    }
    Ok(target(root).join("debug").join(package))
}

/// As [`built`], for an example of any package.
///
/// # Errors
/// When it does not build.
pub(crate) fn built_example(root: &Path, name: &str) -> Result<PathBuf> {
    built(root, &format!("examples/{name}"))
}

/// As [`built`], optimized.
///
/// # Errors
/// When it does not build.
pub(crate) fn built_for_release(root: &Path, package: &str) -> Result<PathBuf> {
    let arguments = ["build", "--quiet", "--release", "--package", package];
    run(cargo(root).args(arguments))?;
    Ok(target(root).join("release").join(package))
}

/// Nobody listens on these, and the system hands out others first before it repeats them.
pub(crate) fn free_ports() -> Result<(u16, u16)> {
    let listen = || TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).context("find a free port");
    let (one, other) = (listen()?, listen()?);
    Ok((one.local_addr()?.port(), other.local_addr()?.port()))
}

/// Runs `command` to its end, its output going where ours goes.
///
/// # Errors
/// When it cannot be started or says that it failed.
pub(crate) fn run(command: &mut Command) -> Result<()> {
    let shown = shown(command);
    let status = command.status().with_context(|| format!("start `{shown}`"))?;
    ensure!(status.success(), "run `{shown}`: {status}");
    Ok(())
}

/// Runs `command` to its end and returns what it wrote to its standard output.
///
/// # Errors
/// When it cannot be started or says that it failed; the error carries its standard error.
pub(crate) fn output(command: &mut Command) -> Result<Vec<u8>> {
    let shown = shown(command);
    let output = command.output().with_context(|| format!("start `{shown}`"))?;
    let complaint = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "run `{shown}`: {}: {}", output.status, complaint.trim());
    Ok(output.stdout)
}

/// An empty folder of this name below the target folder.
///
/// # Errors
/// When the disk fails.
pub(crate) fn empty_folder(root: &Path, name: &str) -> Result<PathBuf> {
    let folder = root.join("target").join(name);
    if folder.exists() {
        fs::remove_dir_all(&folder).with_context(|| format!("clear {}", folder.display()))?;
    }
    fs::create_dir_all(&folder).with_context(|| format!("create {}", folder.display()))?;
    Ok(folder)
}

/// The paths in a folder, sorted by name.
pub(crate) fn sorted_entries(folder: &Path) -> Result<Vec<PathBuf>> {
    let paths = fs::read_dir(folder).and_then(|entries| entries.map(|it| Ok(it?.path())).collect());
    let mut paths: Vec<PathBuf> = paths.with_context(|| format!("list {}", folder.display()))?;
    paths.sort();
    Ok(paths)
}

pub(crate) fn build_programs(root: &Path) -> Command {
    let mut command = whole(root, "build");
    command.args(["--quiet", "--bins", "--examples"]);
    command
}

fn target(root: &Path) -> PathBuf {
    let target = std::env::var_os("CARGO_TARGET_DIR");
    target.map_or_else(|| root.join("target"), Into::into)
}

fn shown(command: &Command) -> String {
    let program = Path::new(command.get_program()).file_name().unwrap_or(command.get_program());
    let mut words = vec![program.to_string_lossy()];
    words.extend(command.get_args().map(|argument| argument.to_string_lossy()));
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failing_command_is_an_error_that_names_it() {
        let error = run(Command::new("sh").args(["-c", "exit 3"])).unwrap_err().to_string();
        assert!(error.contains("sh -c exit 3") && error.contains('3'), "{error}");
    }

    #[test]
    fn a_missing_program_is_an_error_that_names_it() {
        let error = run(&mut Command::new("no-such-program")).unwrap_err().to_string();
        assert_eq!(error, "start `no-such-program`");
    }

    #[test]
    fn the_output_of_a_failing_command_is_its_complaint() {
        let error = output(Command::new("sh").args(["-c", "echo bad >&2; exit 1"])).unwrap_err();
        assert!(error.to_string().ends_with("bad"), "{error}");
    }

    #[test]
    fn each_version_of_a_package_is_listed_once() {
        let tree = "a v1.0.0 (/a) []\nb v1.0.0 (proc-macro) [x]\nb v2.0.0 []\n\nb v2.0.0 [] (*)";
        let expected = ["a v1.0.0 []", "b v1.0.0 [x]", "b v2.0.0 []"];
        assert_eq!(Vec::from_iter(packages_in(tree)), expected);
    }
}
