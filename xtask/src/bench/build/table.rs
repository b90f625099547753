//! The Markdown table of `cargo xtask bench build`, with one column for each commit.
//!
//! Invariant: each ratio compares a figure with the same figure of the first commit. If that commit
//! has no minimal install, its full install is the reference, because a user had no other choice.

use super::checkout::Times;
use crate::bench::results::Measurement;
use crate::bench::servers::Server;

pub(super) const BUILD: &str = "cargo build";
pub(super) const BUILD_AND_TEST: &str = "cargo build and cargo test";
pub(super) const EDIT: &str = "change a handler: both";
pub(super) const INSTALL: &str = "cargo install";
pub(super) const MINIMAL_INSTALL: &str = "cargo install --no-default-features";

/// The figures that `--page` stores, each with its scenario and its measure in the results.
const STORED: &[(Label, &str, &str)] = &[
    ((BUILD, "wall, s"), "build-debug", "wall_s"),
    ((BUILD_AND_TEST, "CPU, s"), "build-test", "cpu_s"),
    ((EDIT, "wall, s"), "build-edit", "wall_s"),
    ((INSTALL, "CPU, s"), "build-install", "cpu_s"),
    ((INSTALL, "wall, s"), "build-install", "wall_s"),
    ((INSTALL, "longest chain, s"), "build-install", "chain_s"),
    ((INSTALL, "binary, MB"), "build-install", "binary_mb"),
    ((MINIMAL_INSTALL, "CPU, s"), "build-minimal", "cpu_s"),
    ((MINIMAL_INSTALL, "wall, s"), "build-minimal", "wall_s"),
];

/// The results of one commit.
pub(super) struct Column {
    commit: String,
    figures: Vec<(Label, f64)>,
    notes: Vec<String>,
}

/// A step, such as `cargo build`, and a measure with its unit.
type Label = (&'static str, &'static str);

impl Column {
    pub(super) fn new(commit: &str) -> Self {
        Self { commit: commit.to_owned(), figures: Vec::new(), notes: Vec::new() }
    }

    pub(super) fn add_times(&mut self, step: &'static str, times: Times) {
        self.add(step, "wall, s", times.wall_seconds);
        self.add(step, "CPU, s", times.cpu_seconds);
    }

    pub(super) fn add(&mut self, step: &'static str, measure: &'static str, value: f64) {
        self.figures.push(((step, measure), value));
    }

    /// Adds a line that is printed below the table.
    pub(super) fn add_note(&mut self, note: &str) {
        self.notes.push(format!("{}: {note}", self.commit));
    }

    fn value(&self, label: Label) -> Option<f64> {
        self.figures.iter().find(|figure| figure.0 == label).map(|figure| figure.1)
    }
}

pub(super) fn text(columns: &[Column]) -> String {
    let mut labels = Vec::new();
    for (label, _) in columns.iter().flat_map(|column| &column.figures) {
        if !labels.contains(label) {
            labels.push(*label);
        }
    }
    let commits: Vec<&str> = columns.iter().map(|column| column.commit.as_str()).collect();
    let mut text = format!("| step | measure | {} |\n", commits.join(" | "));
    text += &format!("|---|---|{}\n", "---|".repeat(columns.len()));
    for label in labels {
        let cells: Vec<String> =
            (0..columns.len()).map(|index| cell(columns, index, label)).collect();
        text += &format!("| {} | {} | {} |\n", label.0, label.1, cells.join(" | "));
    }
    for note in columns.iter().flat_map(|column| &column.notes) {
        text += &format!("\n{note}\n");
    }
    text
}

/// Returns the last commit's figures to store. If there are several commits, each figure also has a
/// measure with the suffix `_percent`, which compares it with the first commit.
pub(super) fn measurements(columns: &[Column], date: &str) -> Vec<Measurement> {
    let Some((last, earlier)) = columns.split_last() else { return Vec::new() };
    let mut all = Vec::new();
    for &(label, scenario, name) in STORED {
        let Some(value) = last.value(label) else { continue };
        let measurement = |measure: String, value: f64| Measurement {
            scenario: scenario.to_owned(),
            date: date.to_owned(),
            commit: last.commit.clone(),
            server: Server::Klamm.name().to_owned(),
            round: 1,
            measure,
            value,
        };
        all.push(measurement(name.to_owned(), value));
        let full = if label.0 == MINIMAL_INSTALL { (INSTALL, label.1) } else { label };
        let reference = earlier.first().and_then(|it| it.value(label).or_else(|| it.value(full)));
        all.extend(reference.map(|it| measurement(format!("{name}_percent"), 100.0 * value / it)));
    }
    all
}

fn cell(columns: &[Column], index: usize, label: Label) -> String {
    let Some(value) = columns[index].value(label) else { return "-".to_owned() };
    let full_install = columns[0].value((INSTALL, label.1)).filter(|_| label.0 == MINIMAL_INSTALL);
    match (columns[0].value(label), full_install) {
        (Some(first), _) if index > 0 && first > 0.0 => {
            format!("{value:.1} ({:.2})", value / first)
        }
        (None, Some(full)) => format!("{value:.1} ({:.2} of the full install)", value / full),
        _ => format!("{value:.1}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_commit_is_stored_with_its_percentage_of_the_first() {
        let (mut old, mut new) = (Column::new("old"), Column::new("new"));
        old.add(INSTALL, "CPU, s", 200.0);
        new.add(MINIMAL_INSTALL, "CPU, s", 80.0);
        let stored = |columns: &[Column]| {
            let line = |it: Measurement| format!("{} {} {}", it.scenario, it.measure, it.value);
            Vec::from_iter(measurements(columns, "2026-01-31").into_iter().map(line))
        };
        let columns = [old, new];
        assert_eq!(stored(&columns), ["build-minimal cpu_s 80", "build-minimal cpu_s_percent 40"]);
        assert_eq!(stored(&columns[1..]), ["build-minimal cpu_s 80"]);
    }

    #[test]
    fn later_commits_have_their_ratio_to_the_first() {
        let (mut old, mut new) = (Column::new("old"), Column::new("new"));
        old.add(INSTALL, "CPU, s", 200.0);
        new.add(INSTALL, "CPU, s", 150.0);
        new.add(MINIMAL_INSTALL, "CPU, s", 80.0);
        new.add("cargo build", "CPU, s", 9.0);
        new.add_note("a note");
        let expected = "| step | measure | old | new |\n|---|---|---|---|\n\
            | cargo install | CPU, s | 200.0 | 150.0 (0.75) |\n\
            | cargo install --no-default-features | CPU, s | - | \
            80.0 (0.40 of the full install) |\n\
            | cargo build | CPU, s | - | 9.0 |\n\
            \nnew: a note\n";
        assert_eq!(text(&[old, new]), expected);
    }
}
