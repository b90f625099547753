//! Every check has a row in `.ci/checks.txt`, so none is left to rot. Each row names only checks
//! and folders that exist, and no row of the rotation is too long for `.ci/run`.

use std::path::Path;

use super::Finding;
use super::files::TrackedFile;
use crate::compat;
use crate::compat::script::{self, Run};
use crate::rotation::plan::ROTATION_SECONDS_MAX;
use crate::rotation::table::{self, Check, Schedule};

pub(super) fn not_scheduled(files: &[TrackedFile]) -> Vec<Finding> {
    let table = files.iter().find(|file| file.path == table::PATH);
    let messages = match table::parse(table.map_or("", TrackedFile::text)) {
        Ok(checks) => violations(&checks, &commands(), files),
        Err(error) => vec![format!("{error:#}")],
    };
    messages.into_iter().map(|message| Finding::in_file(table::PATH, message)).collect()
}

/// The start of each command that needs a row.
fn commands() -> Vec<String> {
    let mut commands =
        Vec::from(["chaos", "docs --site", "fuzz all", "mutants", "replay"].map(str::to_owned));
    commands.extend(
        ["cut", "disks", "network", "secure", "tier"].map(|mode| format!("chaos --{mode}")),
    );
    let stages = ["binary-size", "macOS-target", "node-alone", "portable-side"];
    commands.extend(stages.map(|stage| format!("ci --only {stage}")));
    commands.extend(compat::names().map(|name| format!("compat {name}")));
    commands
}

fn violations(checks: &[Check<'_>], commands: &[String], files: &[TrackedFile]) -> Vec<String> {
    let runs = |check: &Check<'_>, command: &str| {
        let rest = check.command.strip_prefix(command);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(' '))
    };
    let mut messages = Vec::new();
    for command in commands {
        if !checks.iter().any(|check| runs(check, command)) {
            messages.push(format!("`{command}` has no row"));
        }
    }
    for check in checks {
        let has_main = |run: &Run<'_>| {
            files.iter().any(|file| file.path == format!("tests/compat/{}/main.py", run.folder))
        };
        let is_script = script::parse(check.script).is_ok_and(|runs| runs.iter().all(has_main));
        if is_script == commands.iter().any(|command| runs(check, command)) {
            messages.push(format!("`{}` is not a check", check.command));
        }
        for folder in &check.folders {
            if !files.iter().any(|file| Path::new(&file.path).starts_with(folder)) {
                messages.push(format!("`{}` names the missing folder {folder}", check.command));
            }
        }
        if check.schedule == Schedule::Rotation && check.seconds > ROTATION_SECONDS_MAX {
            let limit = format!("takes more than {ROTATION_SECONDS_MAX} s");
            messages.push(format!("`{}` {limit}; move its row to [soak]", check.command));
        }
        // A run of all checks omits a subset, so its superset must exist and must not be omitted.
        if let Some(superset) = &check.superset
            && !checks.iter().any(|other| other.command == superset && other.superset.is_none())
        {
            messages.push(format!("`{}` is a subset of the missing `{superset}`", check.command));
        }
    }
    messages
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(text: &str) -> Vec<String> {
        let files = [TrackedFile::new("crates/a/src/lib.rs", "")];
        violations(&table::parse(text).unwrap(), &["compat a".to_owned()], &files)
    }

    #[test]
    fn rows_and_checks_correspond() {
        assert_eq!(found("[soak]\ncompat a --long | 1 | | | crates/a"), [""; 0]);
        let expected = ["`compat a` has no row", "`compat ab` is not a check"];
        assert_eq!(found("[soak]\ncompat ab | 1"), expected);
    }

    #[test]
    fn a_missing_folder_is_found() {
        let expected = ["`compat a` names the missing folder crates/b"];
        assert_eq!(found("[soak]\ncompat a | 1 | | | | crates/b"), expected);
    }

    #[test]
    fn a_check_that_is_too_long_for_the_rotation_is_found() {
        let expected = ["`compat a` takes more than 300 s; move its row to [soak]"];
        assert_eq!(found("[rotation]\ncompat a | 301\ncompat a --short | 300"), expected);
    }

    #[test]
    fn a_subset_without_its_superset_is_found() {
        let expected = ["`compat a` is a subset of the missing `compat a-long`"];
        assert_eq!(found("[soak]\ncompat a | 1 | subset"), expected);
    }
}
