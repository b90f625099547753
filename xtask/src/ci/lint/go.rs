//! Lints Go files with `go vet`. The toolchain and dependencies are those that `go.mod` specifies.
//!
//! `go vet` analyses whole packages, so findings in the exempt files of a package are filtered out.
//! Every other failure, such as a compile error, is reported.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};

/// Module for programs without a `go.mod`, such as the chaos client, which is built in it too.
const DEFAULT_MODULE: &str = "tests/compat/clients/go";

pub(super) fn lint(root: &Path, paths: &[&str]) -> Result<()> {
    let mut packages: BTreeMap<&Path, BTreeSet<&OsStr>> = BTreeMap::new();
    for path in paths.iter().map(Path::new) {
        packages.entry(path.parent().unwrap_or(path)).or_default().extend(path.file_name());
    }
    let mut failed = Vec::new();
    for (package, names) in packages {
        let output = vet(root, package)?.output().context("start `go vet`, which needs Go")?;
        if output.status.success() {
            continue;
        }
        let report = String::from_utf8_lossy(&output.stderr);
        let lines = relevant_lines(&report, &names);
        if !lines.is_empty() || report.is_empty() {
            eprintln!("in {}:\n{}", package.display(), lines.join("\n"));
            failed.push(package.display().to_string());
        }
    }
    ensure!(failed.is_empty(), "run `go vet`: failed in {}", failed.join(", "));
    Ok(())
}

fn vet(root: &Path, package: &Path) -> Result<Command> {
    let folder = root.join(package);
    let mut command = Command::new("go");
    command.args(["vet", "-mod=readonly"]);
    if package.ancestors().any(|ancestor| root.join(ancestor).join("go.mod").exists()) {
        command.arg(".").current_dir(folder);
        return Ok(command);
    }
    for entry in fs::read_dir(&folder).with_context(|| format!("list {}", folder.display()))? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "go") {
            command.arg(path);
        }
    }
    command.current_dir(root.join(DEFAULT_MODULE));
    Ok(command)
}

/// Lines of a report, without progress output and without the findings in files other than `names`.
fn relevant_lines<'a>(report: &'a str, names: &BTreeSet<&OsStr>) -> Vec<&'a str> {
    let mut is_relevant = true;
    let mut lines = Vec::new();
    for line in report.lines() {
        // An indented line continues the previous one.
        if !line.starts_with(char::is_whitespace) {
            let is_progress = line.starts_with('#') || line.starts_with("go: downloading ");
            is_relevant = !is_progress && file_of(line).is_none_or(|name| names.contains(name));
        }
        if is_relevant {
            lines.push(line);
        }
    }
    lines
}

/// File name of an analyser's finding. Compile errors start with `vet: ` and have none.
fn file_of(line: &str) -> Option<&OsStr> {
    let (path, _) = line.split_once(':')?;
    Path::new(path).file_name().filter(|_| path.ends_with(".go"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(report: &str, expected: &[&str]) {
        assert_eq!(relevant_lines(report, &BTreeSet::from([OsStr::new("new.go")])), expected);
    }

    #[test]
    fn findings_in_exempt_files_are_dropped() {
        check("go: downloading a v1\n# a\n./old.go:1:2: unreachable code\n\tdetail\n", &[]);
        let report = "./old.go:1:2: unreachable code\n../a/new.go:3:4: self-assignment\n\tdetail\n";
        check(report, &["../a/new.go:3:4: self-assignment", "\tdetail"]);
    }

    #[test]
    fn compile_errors_and_other_failures_are_kept() {
        check("# a\nvet: ./old.go:1:2: x redeclared\n", &["vet: ./old.go:1:2: x redeclared"]);
        check("go: updates to go.mod needed\n", &["go: updates to go.mod needed"]);
    }
}
