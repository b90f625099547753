//! The tables of the README, the manual and the terminal, and one plot, generated from the results.
//!
//! The text of the pages is written by hand. A line `<!-- generated: NAME -->` starts a block that
//! is replaced up to `<!-- end -->`. `NAME` is a table of [`published`] or a name in [`block`].
//!
//! Invariant: the output depends only on the results and the pages, so a test can compare it.

mod headline;
mod published;
pub(super) mod rows;

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};

use self::published::{CLIENT, PUBLISHED, Table};
use self::rows::{Row, TABLES};
use super::STEAL;
use super::clients::{FRANZ_GO, KLAMM_CLIENT, RDKAFKA};
use super::results::{NO_COMMIT, Results};
use super::servers::{Server, baseline};
use super::statistics::Summary;
use super::targets::TARGETS;

const PAGES: &[&str] = &[
    "README.md",
    "docs/performance/README.md",
    "docs/performance/broker.md",
    "docs/performance/cluster.md",
    "docs/performance/balancing.md",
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
const BLOCK_START: &str = "<!-- generated: ";
const BLOCK_END: &str = "<!-- end -->";

/// Updates the pages in the tree at `root`.
pub(super) fn write(results: &Results, root: &Path) -> Result<()> {
    for (path, text) in files(results, root)? {
        fs::write(root.join(path), text).with_context(|| format!("write {path}"))?;
    }
    Ok(())
}

/// The tables of the measured scenarios and the targets that they decide, for the terminal.
pub(super) fn text(results: &Results) -> Result<String> {
    let mut text = String::new();
    for (scenario, rows) in TABLES {
        if let Some(origin) = origin(results, scenario, rows) {
            writeln!(text, "## {scenario}\n\n{}\n{origin}\n", table(results, scenario, rows))?;
        }
    }
    Ok(text + &targets(results)?)
}

/// Path and new content of each page, and of the plot.
fn files(results: &Results, root: &Path) -> Result<Vec<(&'static str, String)>> {
    let file = |&path: &&'static str| {
        let page = fs::read_to_string(root.join(path)).with_context(|| format!("read {path}"))?;
        Ok((path, fill(&page, results).with_context(|| format!("update {path}"))?))
    };
    let plot = headline::plot(results).map(|svg| (headline::PLOT, svg));
    PAGES.iter().map(file).chain([plot]).collect()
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
        "client" => Ok(libraries(results)),
        "machine" => Ok(machine(results)),
        "readme" => headline::table(results),
        "limit" => Ok(limit(results)),
        "targets" => target_table(results, true),
        _ => {
            let found = PUBLISHED.iter().find(|table| table.name == name);
            Ok(medians(results, found.with_context(|| format!("there is no table `{name}`"))?))
        }
    }
}

/// Lists the facts about the machine, and every commit that a published workload comes from.
fn machine(results: &Results) -> String {
    let workloads = PUBLISHED.iter().flat_map(|table| table.workloads).map(|workload| workload.0);
    let scenarios = workloads.chain(CLIENT.iter().map(|workload| workload.0));
    let mut commits = BTreeSet::new();
    commits.extend(scenarios.filter_map(|scenario| results.commit(scenario)));
    let facts = results.facts().iter().map(|(name, value)| format!("- {name}: {value}\n"));
    format!("{}- commit: {}\n", String::from_iter(facts), Vec::from_iter(commits).join(", "))
}

/// A table of the manual. Only the first row of a workload has its description.
fn medians(results: &Results, table: &Table) -> String {
    let line = |cells: [&str; 4]| shown(cells, [true, true, table.peer.is_some(), true]);
    let mut text = line(["workload", "figure", table.peer.unwrap_or_default(), "Klamm"]);
    text.push_str(&line(["---"; 4]));
    for &(scenario, description, rows) in table.workloads {
        // The column is for one product, so it omits the figures of any other baseline.
        let has_peer = table.peer != Some("Kafka") || baseline(scenario) == "Kafka";
        let mut first = Some(description);
        for &(measure, title, decimals) in rows {
            let summary = |server: Server| results.summary(scenario, server.name(), measure);
            let theirs = median(summary(Server::Kafka).filter(|_| has_peer), decimals);
            let ours = median(summary(Server::Klamm), decimals);
            text.push_str(&line([first.take().unwrap_or_default(), title, &theirs, &ours]));
        }
    }
    text
}

/// The manual's table of the null server. It has one thread, so its throughput is not a limit.
fn limit(results: &Results) -> String {
    let line = |cells: [&str; 2]| shown(cells, [true; 2]);
    let mut text = line(["workload", "CPU per GB, s"]) + &line(["---"; 2]);
    for (scenario, title) in [("limit-produce", "producing"), ("limit-consume", "consuming")] {
        let cpu = median(results.summary(scenario, Server::Null.name(), "cpu_s_per_gb"), 2);
        text.push_str(&line([title, &cpu]));
    }
    text
}

/// The manual's table of the client libraries.
fn libraries(results: &Results) -> String {
    let line = |cells: [&str; 4]| shown(cells, [true; 4]);
    let mut text = line(["workload", "rdkafka", "franz-go", "`klamm-client`"]);
    text.push_str(&line(["---"; 4]));
    for &(scenario, description) in CLIENT {
        let [rdkafka, franz_go, ours] = [RDKAFKA, FRANZ_GO, KLAMM_CLIENT]
            .map(|library| median(results.summary(scenario, Server::Klamm.name(), library), 0));
        text.push_str(&line([description, &rdkafka, &franz_go, &ours]));
    }
    text
}

/// The median, with commas between the thousands.
fn median(summary: Option<Summary>, decimals: usize) -> String {
    let Some(Summary { median, .. }) = summary else { return "-".to_owned() };
    let mut text = format!("{median:.decimals$}");
    let digit_count = text.find('.').unwrap_or(text.len());
    for index in (1..digit_count.saturating_sub(2)).rev().step_by(3) {
        text.insert(index, ',');
    }
    text
}

/// A line of a table, without the cells that are not shown.
fn shown<const N: usize>(cells: [&str; N], are_shown: [bool; N]) -> String {
    let cells = cells.into_iter().zip(are_shown).filter(|cell| cell.1).map(|cell| cell.0);
    format!("| {} |\n", Vec::from_iter(cells).join(" | "))
}

/// The targets for which there are results.
pub(super) fn targets(results: &Results) -> Result<String> {
    target_table(results, false)
}

fn target_table(results: &Results, lists_all: bool) -> Result<String> {
    let mut text = String::from("| target | status |\n|---|---|\n");
    for (title, is_met) in TARGETS {
        match is_met(results) {
            Some(true) => writeln!(text, "| {title} | met |")?,
            Some(false) => writeln!(text, "| {title} | **missed** |")?,
            None if lists_all => writeln!(text, "| {title} | not measured |")?,
            None => {}
        }
    }
    Ok(text)
}

/// A scenario's table for the terminal, with a column for each server that was measured.
fn table(results: &Results, scenario: &str, rows: &[Row]) -> String {
    let peer = baseline(scenario);
    let [has_peer, _, has_null] = Server::ALL.map(|it| rounds(results, scenario, it, rows) > 0);
    let line = |cells: [&str; 5]| shown(cells, [true, has_peer, true, has_peer, has_null]);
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
    text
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
