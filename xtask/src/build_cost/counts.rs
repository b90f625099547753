//! The numbers of packages that Cargo compiles and of programs that `cargo test` links.
//!
//! Invariant: the counts follow from the manifests and the lock file. They need no compilation, and
//! every machine counts the dependencies of the same platform.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::Value;

use super::Figures;
use crate::workspace;

const PLATFORM: &str = "x86_64-unknown-linux-gnu";

pub(super) fn measure(root: &Path) -> Result<Figures> {
    let arguments = ["metadata", "--locked", "--no-deps", "--format-version=1"];
    let metadata = workspace::output(workspace::cargo(root).args(arguments))?;
    let mut counts = programs(&serde_json::from_slice(&metadata).context("parse cargo metadata")?);
    for (name, members, edges) in [
        ("packages.installed", "--package=klamm", "--edges=normal,build"),
        ("packages.tests", "--workspace", "--edges=normal,build,dev"),
    ] {
        let packages = workspace::packages(root, &["--target", PLATFORM, members, edges])?;
        let distinct = packages.iter().map(|package| workspace::without_features(package));
        counts.insert(name.to_owned(), BTreeSet::from_iter(distinct).len() as u64);
    }
    Ok(counts)
}

fn programs(metadata: &Value) -> Figures {
    let packages = metadata["packages"].as_array().into_iter().flatten();
    let targets = packages.filter_map(|package| package["targets"].as_array()).flatten();
    let count = |is_counted: fn(&Value) -> bool| {
        targets.clone().filter(|target| is_counted(target)).count() as u64
    };
    // Cargo links an example that has tests only as a test program.
    let is_other = |target: &Value| {
        target["kind"][0] == "bin" || (target["kind"][0] == "example" && target["test"] == false)
    };
    Figures::from([
        ("programs.tests".to_owned(), count(|target| target["test"] == true)),
        ("programs.doctests".to_owned(), count(|target| target["doctest"] == true)),
        ("programs.others".to_owned(), count(is_other)),
    ])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn targets_count_by_what_cargo_test_does_with_them() {
        let target =
            |kind, test, doctest| json!({"kind": [kind], "test": test, "doctest": doctest});
        let first = [target("lib", true, true), target("bin", true, false)];
        let second = [
            target("lib", false, false),
            target("test", true, false),
            target("example", true, false),
            target("example", false, false),
            target("custom-build", false, false),
        ];
        let counts = programs(&json!({"packages": [{"targets": first}, {"targets": second}]}));
        assert_eq!(counts["programs.tests"], 4);
        assert_eq!(counts["programs.doctests"], 1);
        assert_eq!(counts["programs.others"], 2);
    }
}
