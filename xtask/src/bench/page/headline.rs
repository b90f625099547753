//! The README's table, and the overview's plot of the same figures.
//!
//! Invariant: the plot has its own background, so it is readable on light and on dark pages.

use std::fmt::Write as _;

use anyhow::{Context, Result};

use super::median;
use super::rows::Row;
use crate::bench::results::Results;
use crate::bench::servers::Server;
use crate::bench::statistics::Summary;

pub(super) const PLOT: &str = "docs/performance/headline.svg";
/// The length of the longer bar of each figure, in pixels.
const BAR_MAX: f64 = 340.0;
const FIGURE_HEIGHT: usize = 72;

/// Each scenario with its figure and the unit. A lower value is better in all of them.
const FIGURES: &[(&str, Row, &str)] = &[
    ("produce", ("cpu_s_per_gb", "server CPU for a produced GB", 2), "s"),
    ("latency", ("p99_ms", "end-to-end latency at 2,000 records/s, p99", 1), "ms"),
    ("produce", ("anonymous_mib", "anonymous memory under load", 0), "MiB"),
    ("ready", ("ready_ms", "from start to first response", 0), "ms"),
    ("secured-lz4", ("cpu_s_per_gb", "three replicas, TLS and lz4: CPU for a produced GB", 1), "s"),
];

/// Returns the README's table.
pub(super) fn table(results: &Results) -> Result<String> {
    let mut text = String::from("| one node, unless stated otherwise | Klamm | Apache Kafka |\n");
    text.push_str("|---|---|---|\n");
    for &(scenario, (measure, title, decimals), unit) in FIGURES {
        let [ours, theirs] =
            summaries(results, scenario, measure)?.map(|it| median(Some(it), decimals));
        writeln!(text, "| {title} | {ours} {unit} | {theirs} {unit} |")?;
    }
    Ok(text)
}

/// Returns an SVG image with two bars for each figure.
pub(super) fn plot(results: &Results) -> Result<String> {
    let height = 16 + FIGURES.len() * FIGURE_HEIGHT;
    let mut svg = format!(
        "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 520 {height}' width='520' \
         height='{height}' font-family='sans-serif' font-size='15' fill='#1b2127'>\n\
         <title>Klamm and Apache Kafka; shorter bars are better</title>\n\
         <rect width='520' height='{height}' rx='12' fill='#fff'/>\n"
    );
    for (index, &(scenario, (measure, title, decimals), unit)) in FIGURES.iter().enumerate() {
        let [ours, theirs] = summaries(results, scenario, measure)?;
        let top = 26 + index * FIGURE_HEIGHT;
        writeln!(svg, "<text x='16' y='{top}' font-weight='bold'>{title}</text>")?;
        let bars = [("Klamm", "#0e6b7f", ours, top + 22), ("Kafka", "#8a949e", theirs, top + 42)];
        for (name, color, summary, baseline) in bars {
            let width = BAR_MAX * summary.median / ours.median.max(theirs.median);
            let (value, bar_top, end) =
                (median(Some(summary), decimals), baseline - 13, width + 80.0);
            writeln!(
                svg,
                "<text x='16' y='{baseline}'>{name}</text>\
                 <rect x='74' y='{bar_top}' width='{width:.0}' height='16' fill='{color}'/>\
                 <text x='{end:.0}' y='{baseline}'>{value} {unit}</text>"
            )?;
        }
    }
    Ok(svg + "</svg>\n")
}

/// Returns the summaries of Klamm and of Kafka.
fn summaries(results: &Results, scenario: &str, measure: &str) -> Result<[Summary; 2]> {
    let find = |server: Server| {
        let summary = results.summary(scenario, server.name(), measure);
        summary.with_context(|| format!("find {measure} of {scenario} for {}", server.name()))
    };
    Ok([find(Server::Klamm)?, find(Server::Kafka)?])
}
