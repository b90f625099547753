//! `docs/performance/README.md` and its plots, written from the results.

mod sections;

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result};

use self::sections::{Measure, SECTIONS, Section};
use super::STEAL;
use super::plot::{self, Bar};
use super::results::Results;
use super::servers::{Server, baseline};
use super::statistics::Summary;
use super::targets::TARGETS;

const PAGE: &str = "performance.md";
const PLOTS: &str = "performance";

const INTRODUCTION: &str = "# Performance

Written by `cargo xtask bench --page`; do not edit. The values of every round are in
[results.tsv](performance/results.tsv), from which `cargo xtask bench --again --page` writes this
page again.

Three servers are measured in one run on one machine by the same client,
[franz-go](https://github.com/twmb/franz-go), which is independent of all of them:

- `kafka`: Apache Kafka 4.3.1 with the heap (1 GiB) and the collector of its own start script.
- `klamm`: the release build of this tree.
- `null`: a server that only receives, checks the checksum, writes to the page cache, and sends
  files: the minimum that any server has to spend here.

Kafka and Klamm have the same configuration: Kafka's defaults, except for the replication factors of
a single node. In each round each server is started on an empty directory, one after the other, each
round with another one first, and warmed up with 100,000 records that are written and read. A
transfer, latency or transaction workload is then repeated, up to five times, until the server's CPU
time falls by less than a tenth, and the last run counts. Figures from before 2026-12-26 are those
of a first run, in which Kafka's JVM is still compiling.

Before processor time is counted, a quarter of the free memory is touched and
released: the first touch of a page that the hypervisor has taken away counts as system time of the
server that gets the page. Values are medians of the rounds, with the smallest and the largest in
parentheses. The client runs on the same machine and uses its share of the cores. Steal
time is the share of the CPU time that the hypervisor withheld during a round; above a few percent,
tail latencies measure the host rather than the server. A GB is 10^9 bytes of record values, an MB
10^6; a MiB is 2^20 bytes.
";

const COMMANDS: &str = "
## How to repeat it

```sh
cargo xtask bench --page             # all rounds
cargo xtask bench txn --page         # transactions and consumer groups
cargo xtask bench cluster --page     # three brokers
cargo xtask bench rates --page       # steady rates; with --only sustained one scenario
cargo xtask bench failover --page    # three nodes, one of which fails; with --only kill one kind
cargo xtask bench tls --page         # transfers and new connections over TLS
cargo xtask bench acls --page        # 100,000 ACLs, and bursts of logins
cargo xtask bench client --page      # client libraries
cargo xtask bench streams --page     # Streams; with --only words,join some scenarios
cargo xtask bench console --page     # the web console; needs Python, Node.js and Chromium
cargo xtask bench connect --page     # Connect; needs PostgreSQL and Python
cargo xtask bench zookeeper --page   # ZooKeeper; needs Python
cargo xtask bench --slow-disk --page # beside a slow disk
cargo xtask bench --scale --page     # partitions, groups, compaction
cargo xtask bench --recovery --page  # the start after a kill
cargo xtask bench --build --page     # the clean build
```

They need Linux, Java 17, Maven and Go, about 40 GB of disk, and an otherwise idle machine; the slow
disk needs FUSE and the right to mount, and the memory limit of Streams needs systemd or, with
cgroup v1, root.
Without `--page` the page goes to the terminal; `--quick` shows that everything works.
`--kafka-rounds N` measures Kafka only in the first N rounds, which saves over half of the time.
`cargo xtask bench --beside PROGRAM` measures another build of `klamm` in the same rounds and prints
the ratios; so do `bench cluster`, `bench rates` and `bench failover` with `--beside PROGRAM`. They
need Go only, the last one Java too. `--program PROGRAM` measures another build in place of this
tree's.
";

/// Writes the page and its plots into `folder`.
pub(super) fn write(results: &Results, folder: &Path) -> Result<()> {
    let plots = folder.join(PLOTS);
    fs::create_dir_all(&plots).context("create the folder of the plots")?;
    for section in measured(results) {
        for measure in section.measures.iter().filter(|each| each.is_plotted) {
            let svg = plot_of(results, section, measure);
            let file = plots.join(plot_name(section, measure));
            fs::write(file, svg).context("write a plot")?;
        }
    }
    fs::write(folder.join(PAGE), text(results)?).with_context(|| format!("write {PAGE}"))
}

/// The page.
pub(super) fn text(results: &Results) -> Result<String> {
    let mut page = String::from(INTRODUCTION);
    writeln!(page, "\n## Machine\n\n| | |\n|---|---|")?;
    for (name, value) in results.facts() {
        writeln!(page, "| {name} | {value} |")?;
    }
    write!(page, "\n## Targets\n\n| aim | measured | |\n|---|---|---|\n")?;
    for target in TARGETS {
        let (measured, verdict) = match (target.outcome)(results) {
            Some(outcome) if outcome.is_met => (outcome.measured, "met"),
            Some(outcome) => (outcome.measured, "missed"),
            None => ("not measured".to_owned(), "open"),
        };
        writeln!(page, "| {} | {measured} | {verdict} |", target.aim)?;
    }
    for section in measured(results) {
        page.push_str(&section_text(results, section)?);
    }
    page.push_str(COMMANDS);
    Ok(page)
}

fn measured(results: &Results) -> impl Iterator<Item = &'static Section> {
    let is_there = |section: &&Section| results.date(section.scenario).is_some();
    SECTIONS.iter().filter(is_there)
}

fn section_text(results: &Results, section: &Section) -> Result<String> {
    let mut text = format!("\n## {}\n\n{}\n", section.title, section.counted);
    let date = results.date(section.scenario).unwrap_or_default();
    let [kafka, klamm] = Server::REAL.map(|server| {
        let values =
            |measure: &Measure| results.values(section.scenario, server.name(), measure.name);
        section.measures.iter().map(|measure| values(measure).len()).max().unwrap_or_default()
    });
    let of_kafka = match (1..klamm).contains(&kafka) {
        true => format!(", {kafka} of them with {}", baseline(section.scenario)),
        false => String::new(),
    };
    let steal = Server::REAL.map(|server| results.summary(section.scenario, server.name(), STEAL));
    let steal = steal.into_iter().flatten().map(|steal| steal.max).reduce(f64::max);
    let steal = steal.map(|most| format!("; steal time at most {most:.0} %")).unwrap_or_default();
    writeln!(text, "Measured on {date}; rounds: {klamm}{of_kafka}{steal}.\n")?;
    text.push_str(&table(results, section)?);
    let has_p99 = section.measures.iter().any(|measure| measure.name == "p99_ms");
    if has_p99 && baseline(section.scenario) == "Kafka" {
        text.push_str(&each_round(results, section.scenario)?);
    }
    for measure in section.measures.iter().filter(|each| each.is_plotted) {
        let name = plot_name(section, measure);
        let title = format!("{}: {}", section.title, measure.title);
        writeln!(text, "\n![{title}]({PLOTS}/{name})")?;
    }
    Ok(text)
}

fn table(results: &Results, section: &Section) -> Result<String> {
    let peer = baseline(section.scenario).to_lowercase();
    let mut table = format!(
        "| | {peer} | klamm | null | klamm to {peer} | klamm to null |\n\
         |---|---|---|---|---|---|\n",
    );
    for measure in section.measures {
        let of = |server: Server| results.summary(section.scenario, server.name(), measure.name);
        let [kafka, klamm, null] = Server::ALL.map(of);
        if klamm.is_none() {
            continue;
        }
        let cell = |summary| cell(summary, measure.decimals);
        writeln!(
            table,
            "| {} | {} | {} | {} | {} | {} |",
            measure.title,
            cell(kafka),
            cell(klamm),
            cell(null),
            ratio(klamm, kafka),
            ratio(klamm, null),
        )?;
    }
    Ok(table)
}

/// One value for each round, of what the aim is about.
fn each_round(results: &Results, scenario: &str) -> Result<String> {
    let mut text = String::from("\nIn each round, ms:\n\n| p99 of | rounds |\n|---|---|\n");
    for (measure, title) in [("p99_ms", "end to end"), ("ack_p99_ms", "acknowledgement")] {
        for server in Server::REAL {
            let values = results.values(scenario, server.name(), measure);
            let values: Vec<String> = values.iter().map(|value| format!("{value:.2}")).collect();
            if !values.is_empty() {
                writeln!(text, "| {title}, {} | {} |", server.name(), values.join(", "))?;
            }
        }
    }
    Ok(text)
}

pub(super) fn cell(summary: Option<Summary>, decimals: usize) -> String {
    let Some(Summary { median, min, max }) = summary else {
        return "-".to_owned();
    };
    format!("{median:.decimals$} ({min:.decimals$} to {max:.decimals$})")
}

pub(super) fn ratio(ours: Option<Summary>, other: Option<Summary>) -> String {
    match (ours, other) {
        (Some(ours), Some(other)) if other.median > 0.0 => {
            format!("{:.2}", ours.median / other.median)
        }
        _ => "-".to_owned(),
    }
}

fn plot_of(results: &Results, section: &Section, measure: &Measure) -> String {
    let bar = |server: Server| {
        let summary = results.summary(section.scenario, server.name(), measure.name)?;
        let label = server.name();
        Some(Bar { label, summary })
    };
    let bars: Vec<Bar> = Server::ALL.into_iter().filter_map(bar).collect();
    let title = format!("{}: {}", section.title, measure.title);
    plot::bars(&title, measure.decimals, &bars)
}

fn plot_name(section: &Section, measure: &Measure) -> String {
    format!("{}-{}.svg", section.scenario, measure.name.replace('_', "-"))
}

#[cfg(test)]
mod tests;
