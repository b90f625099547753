//! The program of the latest release, from which a cluster must upgrade to this tree.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use anyhow::{Context, Result};

use crate::workspace;

/// The commit of 0.5.0.
const COMMIT: &str = "87e771f7";
/// The variable with the path of the release's program, which then needs no build.
const PROGRAM_VARIABLE: &str = "KLAMM_RELEASED_PROGRAM";

/// Writes the release's source below `folder`, and returns the root of that source.
///
/// # Errors
/// When the repository lacks the commit, as a shallow clone does.
fn export(root: &Path, folder: &Path) -> Result<PathBuf> {
    let archive = folder.join("source.tar");
    let mut git = Command::new("git");
    git.args(["archive", "--prefix=source/", COMMIT, "--output"]).arg(&archive);
    workspace::run(git.current_dir(root))?;
    workspace::run(Command::new("tar").arg("-xf").arg(archive).current_dir(folder))?;
    Ok(folder.join("source"))
}

/// Returns the release's `klamm`. The first call builds it without optimization, and keeps only
/// the program.
///
/// # Errors
/// When the variable names no file, or the release does not build.
pub(crate) fn program(root: &Path) -> Result<PathBuf> {
    if let Some(path) = env::var_os(PROGRAM_VARIABLE) {
        return fs::canonicalize(path).with_context(|| format!("find ${PROGRAM_VARIABLE}"));
    }
    let program = root.join(format!("target/klamm-{COMMIT}"));
    if !program.exists() {
        let folder = workspace::empty_folder(root, "latest-release")?;
        let target = folder.join("target");
        let mut build = workspace::cargo(&export(root, &folder)?);
        build.args(["build", "--quiet", "--locked", "--package", "klamm", "--target-dir"]);
        workspace::run(build.arg(&target))?;
        fs::rename(target.join("debug/klamm"), &program).context("move the release's program")?;
        fs::remove_dir_all(&folder).context("remove the release's build")?;
    }
    Ok(program)
}
