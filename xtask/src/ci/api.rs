//! Checks with cargo-semver-checks that the libraries keep the API of the latest release.
//!
//! The tool would compile all dependencies once for each library and version. So it is given
//! rustdoc's JSON instead, from one build of each version.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context, Result, ensure};

use crate::{latest_release, workspace};

/// The public libraries. `klamm-client` re-exports `protocol`.
const LIBRARIES: [&str; 5] =
    ["protocol", "klamm_client", "klamm_streams", "klamm_connect", "klamm_connect_api"];
/// Findings that the changelog names, up to their location, such as `field Struct.name `.
const ACCEPTED: &[&str] = &[];
const RUSTDOC_FLAGS: &str = "-Z unstable-options --output-format=json --cap-lints=allow \
                             --document-private-items --document-hidden-items";

pub(super) fn check(root: &Path) -> Result<()> {
    let folder = workspace::empty_folder(root, "api")?;
    let source = latest_release::export(root, &folder)?;
    let released = document(root, &source, &folder.join("released"))?;
    let current = document(root, root, &folder.join("current"))?;
    for library in LIBRARIES {
        let file = format!("{library}.json");
        let mut command = workspace::cargo(root);
        // Below 1.0, the version numbers would allow any change.
        command.args(["semver-checks", "--release-type", "minor", "--color", "never"]);
        command.arg("--baseline-rustdoc").arg(released.join(&file));
        command.arg("--current-rustdoc").arg(current.join(&file)).stderr(Stdio::inherit());
        let output = command.output().context("start cargo-semver-checks")?;
        let report = String::from_utf8_lossy(&output.stdout);
        ensure!(
            output.status.success() || is_accepted(&report, ACCEPTED),
            "compare {library}:\n{report}"
        );
    }
    Ok(())
}

/// Whether a report has findings, and all of them are accepted. Without any, the tool has failed.
fn is_accepted(report: &str, accepted: &[&str]) -> bool {
    let lists = report.split("Failed in:\n").skip(1);
    let findings = lists.flat_map(|list| list.lines().map_while(|line| line.strip_prefix("  ")));
    let findings = Vec::from_iter(findings);
    let is_known = |finding: &&str| accepted.iter().any(|start| finding.starts_with(start));
    !findings.is_empty() && findings.iter().all(is_known)
}

/// Moves the JSON of the libraries in `tree` to `destination`, and returns that folder.
fn document(root: &Path, tree: &Path, destination: &Path) -> Result<PathBuf> {
    let target = root.join("target/api-build");
    let mut command = workspace::cargo(tree);
    command.args(["doc", "--quiet", "--locked", "--lib", "--no-deps"]);
    command.args(["--package", "klamm-*"]);
    // The JSON format is unstable, but the tool reads that of every stable compiler.
    command.env("RUSTC_BOOTSTRAP", "1").env("RUSTDOCFLAGS", RUSTDOC_FLAGS);
    workspace::run(command.arg("--target-dir").arg(&target))?;
    fs::rename(target.join("doc"), destination).context("move rustdoc's JSON")?;
    Ok(destination.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_report_of_known_findings_is_accepted() {
        let accepted = ["field FetchMetrics.reset_count "];
        let is_accepted = |report: &str| is_accepted(report, &accepted);
        let known = format!("--- failure a ---\n   ref: b\n\nFailed in:\n  {}c\n\n", accepted[0]);
        assert!(is_accepted(&known));
        assert!(!is_accepted(&format!("{known}Failed in:\n  struct klamm_client::Consumer, d\n")));
        assert!(!is_accepted(""));
    }
}
