//! The table of checks in `.ci/checks.txt`, whose header describes the format.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail};

pub(crate) const PATH: &str = ".ci/checks.txt";

/// The runs that a check belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Schedule {
    Always,
    Rotation,
    Soak,
    OnRequest,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Check<'a> {
    pub(crate) schedule: Schedule,
    /// Arguments of `cargo xtask`, separated by spaces.
    pub(crate) command: &'a str,
    /// Expected duration on two cores.
    pub(crate) seconds: u32,
    /// No other check may run at the same time.
    pub(crate) is_alone: bool,
    /// The command of the check that tests everything that this check tests.
    pub(crate) superset: Option<String>,
    /// Arguments of `.ci/install`.
    pub(crate) needs: Vec<&'a str>,
    /// The runs of a Python scenario, or an empty string for any other check.
    pub(crate) script: &'a str,
    /// A change below one of these folders selects the check.
    pub(crate) folders: Vec<&'a str>,
}

impl Check<'_> {
    /// The first word of the scenario's name, or of the command if the check is not a scenario.
    /// The checks of a family share folders and fixtures, so they must not run at the same time.
    pub(super) fn family(&self) -> &str {
        let name = self.command.strip_prefix("compat ").unwrap_or(self.command);
        name.split([' ', '-']).next().unwrap_or(name)
    }

    /// The command as the name of a file.
    pub(super) fn file_name(&self) -> String {
        self.command.replace([' ', '/'], "_")
    }
}

pub(crate) fn read(root: &Path) -> Result<String> {
    fs::read_to_string(root.join(PATH)).with_context(|| format!("read {PATH}"))
}

/// # Errors
/// When a line is malformed; the error names the line.
pub(crate) fn parse(text: &str) -> Result<Vec<Check<'_>>> {
    let mut schedule = None;
    let mut checks = Vec::new();
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let context = || format!("read `{line}` in {PATH}");
        if let Some(heading) = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            schedule = Some(parse_heading(heading).with_context(context)?);
        } else {
            checks.push(parse_row(schedule, line).with_context(context)?);
        }
    }
    Ok(checks)
}

fn parse_heading(heading: &str) -> Result<Schedule> {
    match heading {
        "always" => Ok(Schedule::Always),
        "rotation" => Ok(Schedule::Rotation),
        "soak" => Ok(Schedule::Soak),
        "on request" => Ok(Schedule::OnRequest),
        _ => bail!("a heading is always, rotation, soak or on request"),
    }
}

fn parse_row(schedule: Option<Schedule>, line: &str) -> Result<Check<'_>> {
    let mut columns = line.split('|').map(str::trim);
    let mut next = || columns.next().unwrap_or_default();
    let (command, seconds) = (next(), next());
    let marks: Vec<&str> = next().split_whitespace().collect();
    if let Some(mark) = marks.iter().find(|mark| !["alone", "subset"].contains(mark)) {
        bail!("a mark is alone or subset, not {mark}");
    }
    Ok(Check {
        schedule: schedule.context("a row needs a heading")?,
        command,
        seconds: seconds.parse().context("the second column is a number of seconds")?,
        is_alone: marks.contains(&"alone"),
        superset: marks.contains(&"subset").then(|| format!("{command}-long")),
        needs: next().split_whitespace().collect(),
        script: next(),
        folders: next().split_whitespace().collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_belong_to_the_heading_above_them() {
        let text =
            "# a\n[rotation]\ncompat a | 5 | alone subset | b c | a 1 | d\n\n[soak]\nchaos | 9\n";
        let checks = parse(text).unwrap();
        let first = Check {
            schedule: Schedule::Rotation,
            command: "compat a",
            seconds: 5,
            is_alone: true,
            superset: Some("compat a-long".to_owned()),
            needs: vec!["b", "c"],
            script: "a 1",
            folders: vec!["d"],
        };
        assert_eq!(checks[0], first);
        assert_eq!((checks[1].schedule, checks[1].command), (Schedule::Soak, "chaos"));
    }

    #[test]
    fn a_malformed_line_is_named() {
        let rows = ["[weekly]", "chaos", "chaos | 1 | strace"].map(|line| ("[soak]\n", line));
        for (before, line) in [("", "chaos | 1")].into_iter().chain(rows) {
            let error = parse(&format!("{before}{line}")).unwrap_err();
            assert_eq!(error.to_string(), format!("read `{line}` in {PATH}"));
        }
    }

    #[test]
    fn a_family_is_the_first_word_of_a_name() {
        let checks = parse("[soak]\ncompat tls | 1\ncompat tls-long | 1\nchaos --cut | 1").unwrap();
        assert_eq!(Vec::from_iter(checks.iter().map(Check::family)), ["tls", "tls", "chaos"]);
    }
}
