//! Checks that the everyday Cargo commands share their compiled libraries.
//!
//! Invariant: `cargo run`, `cargo test` and `cargo test -p NAME` give each dependency the features
//! that it has in `cargo test --workspace`. The crate in `tests/features` ensures that. None of
//! these commands enables the known bugs of `cargo xtask mutants`.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Result, ensure};

use crate::workspace::{packages, without_features};

/// These members keep their own features. `cargo xtask` must build quickly, and the other two have
/// no tests.
const SEPARATE: [&str; 3] = ["features", "load-streams", "xtask"];
/// `cargo run` resolves this default member, but does not compile it.
const NOT_IN_THE_BINARY: &str = "klamm-streams ";

/// The packages of a command, each as a line with its name, version and features.
type Packages = BTreeSet<String>;

pub(super) fn check(root: &Path) -> Result<()> {
    let all = packages(root, &["--workspace"])?;
    let mut run = packages(root, &["--edges=no-dev"])?;
    run.retain(|line| !line.starts_with(NOT_IN_THE_BINARY));
    let mut findings = differences("run", &run, &all);
    findings.extend(differences("test", &packages(root, &[])?, &all));
    for member in packages(root, &["--workspace", "--depth=0"])? {
        let name = member.split(' ').next().unwrap_or_default();
        if !SEPARATE.contains(&name) {
            let own = packages(root, &["--package", name])?;
            findings.extend(differences(&format!("test -p {name}"), &own, &all));
        }
    }
    ensure!(
        findings.is_empty(),
        "compare features:\n{}\nGive the package the dev-dependency `features`, and add the \
         missing features to tests/features/Cargo.toml.",
        findings.join("\n")
    );
    let has_mutants = all.iter().any(|line| features(line).any(|name| name == "mutants"));
    ensure!(!has_mutants, "a manifest enables the feature `mutants`, which only .ci/run may do");
    Ok(())
}

/// Names each package of a command whose features differ from those in the whole workspace.
fn differences(command: &str, own: &Packages, all: &Packages) -> Vec<String> {
    let describe = |line: &String| {
        let package = without_features(line);
        let in_workspace = all.iter().filter(|other| other.starts_with(&format!("{package} [")));
        let mut missing: BTreeSet<&str> = in_workspace.flat_map(|other| features(other)).collect();
        missing.retain(|name| features(line).all(|enabled| enabled != *name));
        format!("`cargo {command}` compiles {package} again, without {missing:?}")
    };
    own.difference(all).map(describe).collect()
}

fn features(line: &str) -> impl Iterator<Item = &str> {
    let list = line.rsplit_once(" [").map_or("", |(_, list)| list.trim_end_matches(']'));
    list.split(',').filter(|name| !name.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_package_with_fewer_features_than_in_the_workspace_is_named() {
        let all = ["log v0.4.0 []", "tokio v1.0.0 [rt,test-util]"].map(String::from).into();
        let own = ["log v0.4.0 []", "tokio v1.0.0 [rt]"].map(String::from).into();
        let expected = r#"`cargo run` compiles tokio v1.0.0 again, without {"test-util"}"#;
        assert_eq!(differences("run", &own, &all), [expected]);
        assert_eq!(differences("test", &all, &all), [""; 0]);
    }
}
