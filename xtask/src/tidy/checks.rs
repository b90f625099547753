//! Every check has a row in `.ci/checks.txt`, so none is left to rot, and every slice leaves time
//! for any one check that a change selects.

use std::path::Path;

use super::Finding;
use super::files::TrackedFile;
use crate::compat;
use crate::rotation::plan::{self, SECONDS_MAX};
use crate::rotation::table::{self, Check, Schedule};

pub(super) fn not_scheduled(files: &[TrackedFile]) -> Vec<Finding> {
    let table = files.iter().find(|file| file.path == table::PATH);
    let messages = match table::parse(table.map_or("", TrackedFile::text)) {
        Ok(checks) => violations(&checks, &commands(files), files),
        Err(error) => vec![format!("{error:#}")],
    };
    messages.into_iter().map(|message| Finding::in_file(table::PATH, message)).collect()
}

/// The start of each command that needs a row.
fn commands(files: &[TrackedFile]) -> Vec<String> {
    let fuzz_targets = files
        .iter()
        .filter_map(|file| file.path.strip_prefix("fuzz/fuzz_targets/")?.strip_suffix(".rs"));
    let mut commands = Vec::from(["chaos", "mutants", "replay"].map(str::to_owned));
    commands.extend(
        ["cut", "disks", "network", "secure", "tier"].map(|mode| format!("chaos --{mode}")),
    );
    let stages = ["library-API", "macOS-target", "portable-side"];
    commands.extend(stages.map(|stage| format!("ci --only {stage}")));
    commands.extend(compat::names().map(|name| format!("compat {name}")));
    commands.extend(fuzz_targets.map(|target| format!("fuzz {target}")));
    commands
}

fn violations(checks: &[Check<'_>], commands: &[String], files: &[TrackedFile]) -> Vec<String> {
    let runs = |check: &Check<'_>, command: &str| {
        let rest = check.command.strip_prefix(command);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(' '))
    };
    let selectable = checks.iter().filter(|check| !check.folders.is_empty());
    let reserve = selectable.map(|check| check.seconds).max().unwrap_or_default();
    let seconds_max = SECONDS_MAX.saturating_sub(reserve);
    let mut messages = Vec::new();
    for command in commands {
        if !checks.iter().any(|check| runs(check, command)) {
            messages.push(format!("`{command}` belongs to no slice or schedule"));
        }
    }
    for check in checks {
        if !commands.iter().any(|command| runs(check, command)) {
            messages.push(format!("`{}` is not a check", check.command));
        }
        for folder in &check.folders {
            if !files.iter().any(|file| Path::new(&file.path).starts_with(folder)) {
                messages.push(format!("`{}` names the missing folder {folder}", check.command));
            }
        }
        if let Schedule::Slice(slice) = check.schedule
            && plan::mandatory_seconds(checks, slice) > seconds_max
        {
            messages.push(format!("slice {slice} takes more than {seconds_max} s"));
        }
    }
    messages.dedup();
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
        assert_eq!(found("[soak]\ncompat a --long | 1 | | crates/a"), [""; 0]);
        let expected = ["`compat a` belongs to no slice or schedule", "`compat ab` is not a check"];
        assert_eq!(found("[soak]\ncompat ab | 1"), expected);
    }

    #[test]
    fn a_missing_folder_is_found() {
        let expected = ["`compat a` names the missing folder crates/b"];
        assert_eq!(found("[soak]\ncompat a | 1 | | crates/b"), expected);
    }

    #[test]
    fn a_slice_beyond_the_budget_is_found() {
        let text = format!("[always]\ncompat a | 1\n[slice 3]\ncompat a | {SECONDS_MAX}");
        assert_eq!(found(&text), [format!("slice 3 takes more than {SECONDS_MAX} s")]);
    }

    #[test]
    fn a_slice_without_time_for_a_changed_folder_is_found() {
        let seconds = SECONDS_MAX - 1;
        let text = format!("[slice 1]\ncompat a | 2\n[soak]\ncompat a | {seconds} | | crates/a");
        assert_eq!(found(&text), ["slice 1 takes more than 1 s"]);
    }
}
