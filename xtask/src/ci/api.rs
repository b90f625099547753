//! Checks with cargo-semver-checks that the libraries keep the API of the latest release.
//!
//! The tool would compile all dependencies once for each library and version. So it is given
//! rustdoc's JSON instead, from one build of each version.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use crate::workspace;

/// The commit of 0.3.0.
const RELEASE: &str = "a10b8d66";
/// The public libraries. `klamm-client` re-exports `protocol`.
const LIBRARIES: [&str; 5] =
    ["protocol", "klamm_client", "klamm_streams", "klamm_connect", "klamm_connect_api"];
const RUSTDOC_FLAGS: &str = "-Z unstable-options --output-format=json --cap-lints=allow \
                             --document-private-items --document-hidden-items";

pub(super) fn check(root: &Path) -> Result<()> {
    let folder = workspace::empty_folder(root, "api")?;
    let released = document(root, &export_release(root, &folder)?, &folder.join("released"))?;
    let current = document(root, root, &folder.join("current"))?;
    for library in LIBRARIES {
        let file = format!("{library}.json");
        let mut command = workspace::cargo(root);
        // Below 1.0, the version numbers would allow any change.
        command.args(["semver-checks", "--release-type", "minor"]);
        command.arg("--baseline-rustdoc").arg(released.join(&file));
        workspace::run(command.arg("--current-rustdoc").arg(current.join(&file)))
            .with_context(|| format!("compare {library}; needs cargo-semver-checks"))?;
    }
    Ok(())
}

fn export_release(root: &Path, folder: &Path) -> Result<PathBuf> {
    let archive = folder.join("source.tar");
    let mut git = Command::new("git");
    git.args(["archive", "--prefix=source/", RELEASE, "--output"]).arg(&archive);
    workspace::run(git.current_dir(root))?;
    workspace::run(Command::new("tar").arg("-xf").arg(archive).current_dir(folder))?;
    Ok(folder.join("source"))
}

/// Moves the JSON of the libraries in `tree` to `destination`, and returns that folder.
fn document(root: &Path, tree: &Path, destination: &Path) -> Result<PathBuf> {
    let target = root.join("target/api-build");
    let mut command = workspace::cargo(tree);
    command.args(["doc", "--quiet", "--locked", "--lib", "--no-deps"]);
    // `protocol` has had its prefix only since the release.
    command.args(["--package", "klamm-*", "--package", "*protocol"]);
    // The JSON format is unstable, but the tool reads that of every stable compiler.
    command.env("RUSTC_BOOTSTRAP", "1").env("RUSTDOCFLAGS", RUSTDOC_FLAGS);
    workspace::run(command.arg("--target-dir").arg(&target))?;
    fs::rename(target.join("doc"), destination).context("move rustdoc's JSON")?;
    Ok(destination.to_owned())
}
