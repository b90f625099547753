//! The table of checks in `.ci/checks.txt`, whose header describes the format.

use anyhow::{Context, Result, bail};

pub(crate) const PATH: &str = ".ci/checks.txt";
pub(super) const SLICES_MAX: usize = 11;

/// When a check runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Schedule {
    Always,
    /// Counted from one.
    Slice(usize),
    Soak,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Check<'a> {
    pub(crate) schedule: Schedule,
    /// Arguments of `cargo xtask`, separated by spaces.
    pub(crate) command: &'a str,
    /// Expected duration on two cores.
    pub(crate) seconds: u32,
    /// Arguments of `.ci/install`.
    pub(crate) needs: Vec<&'a str>,
    /// A change below one of these folders selects the check.
    pub(crate) folders: Vec<&'a str>,
}

/// # Errors
/// When a line is malformed; the error names it.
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
    let slice = heading.strip_prefix("slice ").and_then(|number| number.parse().ok());
    match (heading, slice) {
        ("always", _) => Ok(Schedule::Always),
        ("soak", _) => Ok(Schedule::Soak),
        (_, Some(number @ 1..=SLICES_MAX)) => Ok(Schedule::Slice(number)),
        _ => bail!("a heading is always, soak, or slice 1 to {SLICES_MAX}"),
    }
}

fn parse_row(schedule: Option<Schedule>, line: &str) -> Result<Check<'_>> {
    let mut columns = line.split('|').map(str::trim);
    let mut next = || columns.next().unwrap_or_default();
    Ok(Check {
        schedule: schedule.context("a row needs a heading")?,
        command: next(),
        seconds: next().parse().context("the second column is a number of seconds")?,
        needs: next().split_whitespace().collect(),
        folders: next().split_whitespace().collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_belong_to_the_heading_above_them() {
        let checks =
            parse("# a\n[slice 2]\ncompat a | 5 | b c | d\n\n[soak]\nchaos | 9\n").unwrap();
        let first = Check {
            schedule: Schedule::Slice(2),
            command: "compat a",
            seconds: 5,
            needs: vec!["b", "c"],
            folders: vec!["d"],
        };
        assert_eq!(checks[0], first);
        assert_eq!((checks[1].schedule, checks[1].command), (Schedule::Soak, "chaos"));
    }

    #[test]
    fn a_malformed_line_is_named() {
        for (before, line) in [("", "chaos | 1"), ("", "[slice 12]"), ("[soak]\n", "chaos")] {
            let error = parse(&format!("{before}{line}")).unwrap_err();
            assert_eq!(error.to_string(), format!("read `{line}` in {PATH}"));
        }
    }
}
