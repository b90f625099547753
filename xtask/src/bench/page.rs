//! The tables and the plots of `docs/performance`, generated from the results.
//!
//! The text of the pages is written by hand. A line `<!-- generated: NAME -->` starts a block that
//! is replaced up to `<!-- end -->`; `NAME` is a scenario or one of the names in [`block`].
//!
//! Invariant: the output depends only on the results and the pages, so a test can compare it.

pub(super) mod rows;

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};

use self::rows::{HEADLINE, Row, SIZING, TABLES};
use super::growth::report;
use super::results::{NO_COMMIT, Results};
use super::servers::{Server, baseline};
use super::statistics::Summary;
use super::targets::TARGETS;
use super::{STEAL, plot};

const PAGES: &[&str] = &[
    "docs/performance/README.md",
    "docs/performance/broker.md",
    "docs/performance/cluster.md",
    "docs/performance/growth.md",
    "docs/performance/groups.md",
    "docs/performance/client.md",
    "docs/performance/streams.md",
    "docs/performance/connect.md",
    "docs/performance/schemas.md",
    "docs/performance/tiered-storage.md",
    "docs/performance/zookeeper.md",
    "docs/performance/console.md",
    "docs/internals/performance-targets.md",
];
const PLOTS: &str = "docs/performance/plots";
const PLOT: &str = "docs/performance/plots/overview.svg";
const NOT_MEASURED: &str = "Not measured.\n";
const BLOCK_START: &str = "<!-- generated: ";
const BLOCK_END: &str = "<!-- end -->";

/// Updates the pages and the plots in the tree at `root`.
pub(super) fn write(results: &Results, root: &Path) -> Result<()> {
    fs::create_dir_all(root.join(PLOTS)).context("create the folder of the plots")?;
    for (path, text) in files(results, root)? {
        fs::write(root.join(&path), text).with_context(|| format!("write {path}"))?;
    }
    Ok(())
}

/// The tables of the measured scenarios and the targets that they decide, for the terminal.
pub(super) fn text(results: &Results) -> Result<String> {
    let mut text = String::new();
    for (scenario, rows) in TABLES.iter().filter(|table| results.date(table.0).is_some()) {
        writeln!(text, "## {scenario}\n\n{}", table(results, scenario, rows)?)?;
    }
    text.extend(report::steepness(results)?.map(|table| table + "\n"));
    Ok(text + &targets(results)?)
}

/// Path and new content of each file.
fn files(results: &Results, root: &Path) -> Result<Vec<(String, String)>> {
    let bar = |&(scenario, (measure, title, _)): &(&str, Row)| {
        let [theirs, ours] = Server::REAL.map(|it| results.summary(scenario, it.name(), measure));
        // A share has no unit.
        Some((title.rsplit_once(", ")?.0, ours?.median / theirs?.median))
    };
    let bars: Vec<(&str, f64)> = HEADLINE.iter().filter_map(bar).collect();
    let mut files = vec![(PLOT.to_owned(), plot::shares(&bars)?)];
    files.extend(report::plots(results, PLOTS)?);
    for &path in PAGES {
        let page = fs::read_to_string(root.join(path)).with_context(|| format!("read {path}"))?;
        files.push((
            path.to_owned(),
            fill(&page, results).with_context(|| format!("update {path}"))?,
        ));
    }
    Ok(files)
}

/// Replaces the generated blocks of a page.
fn fill(page: &str, results: &Results) -> Result<String> {
    let mut filled = String::new();
    let mut lines = page.lines();
    while let Some(line) = lines.next() {
        writeln!(filled, "{line}")?;
        if let Some(name) = line.strip_prefix(BLOCK_START) {
            let name = name.trim_end_matches(" -->");
            let end = lines.find(|line| *line == BLOCK_END || line.starts_with(BLOCK_START));
            ensure!(end == Some(BLOCK_END), "the block `{name}` has no `{BLOCK_END}`");
            writeln!(filled, "{}{BLOCK_END}", block(name, results)?)?;
        }
    }
    Ok(filled)
}

fn block(name: &str, results: &Results) -> Result<String> {
    match name {
        "headline" => medians(results, HEADLINE),
        "sizing" => medians(results, SIZING),
        "machine" => {
            let facts = results.facts().iter().map(|(name, value)| format!("- {name}: {value}\n"));
            Ok(facts.collect())
        }
        "steepness" => Ok(report::steepness(results)?.unwrap_or_else(|| NOT_MEASURED.to_owned())),
        "targets" => targets(results),
        scenario => {
            let found = TABLES.iter().find(|table| table.0 == scenario);
            let (_, rows) = found.with_context(|| format!("there is no scenario `{scenario}`"))?;
            table(results, scenario, rows)
        }
    }
}

/// A table of the overview.
fn medians(results: &Results, rows: &[(&str, Row)]) -> Result<String> {
    let mut text = String::from("| | Apache | Klamm | Klamm / Apache |\n|---|---|---|---|\n");
    for &(scenario, (measure, title, decimals)) in rows {
        let [theirs, ours] = Server::REAL.map(|it| results.summary(scenario, it.name(), measure));
        if let (Some(Summary { median: apache, .. }), Some(Summary { median, .. })) = (theirs, ours)
        {
            let ratio = ratio(ours, theirs);
            writeln!(text, "| {title} | {apache:.decimals$} | {median:.decimals$} | {ratio} |")?;
        }
    }
    Ok(text)
}

/// The targets for which there are results.
pub(super) fn targets(results: &Results) -> Result<String> {
    let mut text = String::from("| target | status |\n|---|---|\n");
    for (title, is_met) in TARGETS {
        if let Some(is_met) = is_met(results) {
            writeln!(text, "| {title} | {} |", if is_met { "met" } else { "**missed**" })?;
        }
    }
    Ok(text)
}

/// A scenario's table, with a column for each server that was measured.
fn table(results: &Results, scenario: &str, rows: &[Row]) -> Result<String> {
    let Some(origin) = origin(results, scenario, rows) else {
        return Ok(NOT_MEASURED.to_owned());
    };
    let peer = baseline(scenario);
    let [has_peer, _, has_null] = Server::ALL.map(|it| rounds(results, scenario, it, rows) > 0);
    let line = |cells: [&str; 5]| {
        let cells = cells.into_iter().zip([true, has_peer, true, has_peer, has_null]);
        let shown: Vec<&str> = cells.filter(|cell| cell.1).map(|cell| cell.0).collect();
        format!("| {} |\n", shown.join(" | "))
    };
    let mut text = line(["", peer, "Klamm", &format!("Klamm / {peer}"), "null server"]);
    text.push_str(&line(["---"; 5]));
    for &(measure, title, decimals) in rows {
        let summaries = Server::ALL.map(|server| results.summary(scenario, server.name(), measure));
        if summaries[0].or(summaries[1]).is_some() {
            let [theirs, ours, null] = summaries.map(|summary| cell(summary, decimals));
            let ratio = ratio(summaries[1], summaries[0]);
            text.push_str(&line([title, &theirs, &ours, &ratio, &null]));
        }
    }
    writeln!(text, "\n{origin}")?;
    Ok(text)
}

/// Date, commit, rounds and steal time of a scenario, if it was measured.
fn origin(results: &Results, scenario: &str, rows: &[Row]) -> Option<String> {
    let date = results.date(scenario)?;
    let commit = match results.commit(scenario)? {
        NO_COMMIT => "commit not recorded".to_owned(),
        commit => format!("commit `{commit}`"),
    };
    let [theirs, ours] = Server::REAL.map(|server| rounds(results, scenario, server, rows));
    let fewer = match (1..ours).contains(&theirs) {
        true => format!(" ({theirs} with {})", baseline(scenario)),
        false => String::new(),
    };
    let steal = Server::REAL.map(|server| results.summary(scenario, server.name(), STEAL));
    let steal = steal.into_iter().flatten().map(|steal| steal.max).reduce(f64::max);
    let steal = steal.map(|most| format!("; steal time at most {most:.0} %")).unwrap_or_default();
    Some(format!("Measured on {date}, {commit}; rounds: {ours}{fewer}{steal}."))
}

fn rounds(results: &Results, scenario: &str, server: Server, rows: &[Row]) -> usize {
    let counts = rows.iter().map(|row| results.values(scenario, server.name(), row.0).len());
    counts.max().unwrap_or_default()
}

/// The median, with the range of the rounds if they differ.
pub(super) fn cell(summary: Option<Summary>, decimals: usize) -> String {
    match summary {
        Some(Summary { median, min, max }) if min < max => {
            format!("{median:.decimals$} ({min:.decimals$} to {max:.decimals$})")
        }
        Some(Summary { median, .. }) => format!("{median:.decimals$}"),
        None => "-".to_owned(),
    }
}

pub(super) fn ratio(ours: Option<Summary>, other: Option<Summary>) -> String {
    match (ours, other) {
        (Some(ours), Some(other)) if ours.median < other.median * 0.005 => "< 0.01".to_owned(),
        (Some(ours), Some(other)) if other.median > 0.0 => {
            format!("{:.2}", ours.median / other.median)
        }
        _ => "-".to_owned(),
    }
}

#[cfg(test)]
mod tests;
