//! `cargo xtask bench`: Klamm beside Apache Kafka and a server that does almost nothing, or beside
//! another build of Klamm.
//!
//! This file has the order of a run and the table of scenarios. Scenarios are in [`traffic`] and
//! [`lifecycle`]; they use [`servers`] (start and stop), [`process`] (processor time and memory of
//! a server) and [`load`] (the client). [`results`] keeps the measurements, [`page`] and [`beside`]
//! show them.
//!
//! Invariant: no page is written without `--page`, nor from a run that is too small.

mod beside;
mod clients;
mod cluster;
mod counts;
mod failover;
mod fsync;
mod lifecycle;
mod load;
mod machine;
mod meter;
mod options;
mod page;
mod probe;
mod process;
mod results;
mod scale;
mod scripts;
mod servers;
mod statistics;
mod streams;
mod targets;
mod traffic;
mod warm_up;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use crate::launcher::{Program, Running};
use counts::Allocations;
pub(crate) use counts::check as record_counts;
use load::Load;
use machine::Ticks;
use meter::Meter;
use options::{Chosen, Options, Size};
use results::{Measurement, NO_COMMIT, Results};
use scripts::{CONNECT, CONSOLE, GROUPS, SCHEMAS, ZOOKEEPER};
use servers::Server;

const RESULTS: &str = "docs/performance/results.tsv";
const SCRATCH: &str = "target/bench";
/// The folder below [`SCRATCH`] that is kept until all servers are measured.
const LASTING: &str = "lasting";
/// The figure that every scenario gets: the share of CPU time that the hypervisor withheld.
const STEAL: &str = "steal_percent";

/// Measures what `arguments` ask for, or only writes the page from the results of earlier runs.
///
/// # Errors
/// When the arguments are not understood, something does not build, or a server or the client
/// fails.
pub(crate) fn run(root: &Path, arguments: &[String]) -> Result<()> {
    measure_and_report(root, &Options::read(arguments)?)
}

fn remove_lasting(scratch: &Path) -> Result<()> {
    let lasting = scratch.join(LASTING);
    if lasting.exists() {
        fs::remove_dir_all(lasting).context("remove what the servers left")?;
    }
    Ok(())
}

fn measure_and_report(root: &Path, options: &Options) -> Result<()> {
    let stored = Results::read(&root.join(RESULTS))?;
    let results = match &options.chosen {
        Chosen::Nothing => stored,
        _ => {
            let measured = measure(root, options)?;
            ensure!(
                options.only.is_none() || !measured.is_empty(),
                "read --only: no such scenario"
            );
            if options.beside.is_some() {
                println!("\n{}", beside::tables(&measured)?);
            }
            let measured = measured.without(Server::Beside.name());
            if options.writes_page { stored.replaced_by(measured) } else { measured }
        }
    };
    if options.writes_page {
        return publish(root, &results);
    }
    let text = if options.beside.is_some() { page::targets } else { page::text };
    println!("\n{}", text(&results)?);
    if options.is_quick() {
        println!("These figures are of --quick: fewer records and less time than the page says.");
    }
    Ok(())
}

/// Replaces the stored results, and updates the pages.
fn publish(root: &Path, results: &Results) -> Result<()> {
    results.write(&root.join(RESULTS))?;
    // The file rounds the values, and the pages must match the file.
    page::write(&Results::read(&root.join(RESULTS))?, root)
}

/// One kind of measurement that shares the start of a server with others of its kind.
struct Scenario {
    name: &'static str,
    /// Whether the server that does almost nothing can do it.
    is_for_null: bool,
    work: fn(&Visit) -> Result<Vec<Figure>>,
}

/// Scenarios at each visit of a server, in this order: the later ones use the topic that the first
/// has filled.
const SCENARIOS: &[Scenario] = &[
    Scenario { name: "produce", is_for_null: true, work: traffic::produce },
    Scenario { name: "consume", is_for_null: true, work: traffic::consume },
    Scenario { name: "latency", is_for_null: false, work: traffic::latency },
    Scenario { name: "cold", is_for_null: false, work: traffic::cold },
];

/// A name such as `mb_per_s` and its value.
type Figure = (&'static str, f64);

fn figure(figures: &[Figure], measure: &str) -> Result<f64> {
    let found = figures.iter().find(|figure| figure.0 == measure);
    Ok(found.with_context(|| format!("find the figure {measure}"))?.1)
}

/// Takes the figures of a scenario of this name as they come.
type Keep<'a> = &'a mut dyn FnMut(&str, Vec<Figure>);

/// A server that runs and has warmed up.
struct Visit<'a> {
    server: &'a Running,
    load: Load<'a>,
    meter: Meter<'a>,
    size: Size,
}

/// The programs, built once, and the folder in which each server gets a fresh one.
struct Bench<'a> {
    root: &'a Path,
    programs: Vec<(Server, Program)>,
    allocations: Allocations,
    scratch: PathBuf,
    size: Size,
    only: Option<String>,
}

/// The results of a run, printed as they come.
struct Record {
    results: Results,
    date: String,
    commit: String,
    /// When the previous figures were kept.
    ticks: Ticks,
}

impl Record {
    fn new(root: &Path, options: &Options) -> Result<Self> {
        Ok(Self {
            results: Results::new(machine::facts(root)?),
            date: machine::date()?,
            commit: match options.program {
                Some(_) => options.commit.as_deref().unwrap_or(NO_COMMIT).to_owned(),
                // A source archive has no commit.
                None => machine::commit(root).unwrap_or_else(|_| NO_COMMIT.to_owned()),
            },
            ticks: Ticks::now(),
        })
    }

    fn keep(&mut self, scenario: &str, server: &str, round: u32, mut figures: Vec<Figure>) {
        let before = std::mem::replace(&mut self.ticks, Ticks::now());
        if !figures.is_empty() {
            figures.push((STEAL, self.ticks.steal_percent_since(before)));
        }
        for (measure, value) in figures {
            println!("  {scenario:<16} {server:<6} {measure:<16} {value:>12.3}");
            self.results.add(Measurement {
                scenario: scenario.to_owned(),
                date: self.date.clone(),
                commit: self.commit.clone(),
                server: server.to_owned(),
                round,
                measure: measure.to_owned(),
                value,
            });
        }
    }
}

fn measure(root: &Path, options: &Options) -> Result<Results> {
    let chosen = &options.chosen;
    let scratch = root.join(SCRATCH);
    fs::create_dir_all(&scratch).context("create target/bench")?;
    let mut record = Record::new(root, options)?;
    let programs = servers::programs(root, options)?;
    let allocations = Allocations::build(root, &scratch)?;
    let only = options.only.clone();
    let bench = Bench { root, programs, allocations, scratch, size: options.size, only };
    if *chosen == Chosen::Recovery {
        let visit = |bench: &Bench, server, keep: Keep| {
            keep("recovery", lifecycle::recovery(bench, server)?);
            Ok(())
        };
        bench.rounds(options, visit, &mut record)?;
        return Ok(record.results);
    }
    if let Some(scenarios) = scale::scenarios(chosen) {
        let visit = |bench: &Bench, server, keep: Keep| {
            for scenario in scenarios.iter().filter(|scenario| bench.is_chosen(scenario.name)) {
                keep(scenario.name, scenario.run(bench, server)?);
            }
            Ok(())
        };
        bench.rounds(options, visit, &mut record)?;
        return Ok(record.results);
    }
    measure_visits(&bench, options, &mut record)?;
    Ok(record.results)
}

/// Runs the benchmarks that visit each server once in each round.
fn measure_visits(bench: &Bench, options: &Options, record: &mut Record) -> Result<()> {
    let (root, chosen) = (bench.root, &options.chosen);
    match chosen {
        Chosen::Cluster | Chosen::Neighbors | Chosen::Rates => {
            for workload in cluster::selected(chosen, options.only.as_deref())? {
                let visit =
                    |bench: &Bench, it, keep: Keep| cluster::visit(bench, workload, it, keep);
                bench.rounds(options, visit, record)?;
            }
        }
        Chosen::Failover => bench.rounds(options, failover::visit, record)?,
        Chosen::Fsync => bench.rounds(options, fsync::visit, record)?,
        Chosen::Limit => {
            let visit = |bench: &Bench, it, keep: Keep| {
                visit(bench, it, &mut |name, figures| keep(&format!("limit-{name}"), figures))
            };
            bench.rounds(options, visit, record)?;
        }
        Chosen::Balance => scripts::measure_balance(bench, options, record)?,
        Chosen::Connect => {
            let visit = |bench: &Bench, it, keep: Keep| CONNECT.visit(bench, None, it, keep);
            bench.rounds(options, visit, record)?;
        }
        Chosen::Console => {
            let visit = |bench: &Bench, it, keep: Keep| CONSOLE.visit(bench, None, it, keep);
            bench.rounds(options, visit, record)?;
        }
        Chosen::Groups => GROUPS.measure_with_load(bench, options, record)?,
        Chosen::Schemas => SCHEMAS.measure_with_load(bench, options, record)?,
        Chosen::Tiered => bench.rounds(options, scripts::visit_tiered, record)?,
        Chosen::ZooKeeper => ZOOKEEPER.measure_with_load(bench, options, record)?,
        Chosen::Clients => {
            let libraries = clients::libraries(root)?;
            let visit = |bench: &Bench, _, keep: Keep| clients::visit(bench, &libraries, keep);
            bench.rounds(options, visit, record)?;
        }
        Chosen::Streams => {
            let program = streams::build(root)?;
            let visit = |bench: &Bench, it, keep: Keep| streams::visit(bench, &program, it, keep);
            bench.rounds(options, visit, record)?;
        }
        _ => bench.rounds(options, visit, record)?,
    }
    Ok(())
}

/// Each server is the first in one of as many rounds, so that none always follows the same other.
fn order_of(mut servers: Vec<Server>, round: u32) -> Vec<Server> {
    let count = servers.len();
    servers.rotate_left((round as usize - 1) % count);
    servers
}

impl Bench<'_> {
    /// Has `visit` measure all servers in each round.
    fn rounds(
        &self,
        options: &Options,
        visit: impl Fn(&Bench, Server, Keep) -> Result<()>,
        record: &mut Record,
    ) -> Result<()> {
        for round in 1..=options.rounds {
            let servers = order_of(options.servers(), round).into_iter();
            for server in servers.filter(|server| options.includes(*server, round)) {
                println!("round {round}, {}", server.name());
                let mut keep = |scenario: &str, figures| {
                    record.keep(scenario, server.name(), round, figures);
                };
                visit(self, server, &mut keep)?;
            }
        }
        remove_lasting(&self.scratch)
    }

    /// Whether `--only` leaves a scenario in.
    fn is_chosen(&self, scenario: &str) -> bool {
        self.only.as_deref().is_none_or(|only| only.split(',').any(|name| name == scenario))
    }

    fn fresh_folder(&self) -> Result<PathBuf> {
        let folder = self.scratch.join("server");
        if folder.exists() {
            fs::remove_dir_all(&folder).context("remove the folder of the last server")?;
        }
        fs::create_dir_all(&folder).context("create a folder for the server")?;
        Ok(folder)
    }

    /// A folder for a server that creates many files; it stays until all servers are measured. For
    /// minutes ext4 does not use the inodes of deleted files again, but looks at each of them: a
    /// server would pay for the files of the one before.
    fn lasting_folder(&self) -> Result<PathBuf> {
        let all = self.scratch.join(LASTING);
        fs::create_dir_all(&all).context("create a folder for the servers")?;
        let mut folders = (0..u32::MAX).map(|number| all.join(number.to_string()));
        let folder = folders.find(|it| !it.exists()).context("name a folder for the server")?;
        fs::create_dir(&folder).context("create a folder for the server")?;
        Ok(folder)
    }

    fn program(&self, server: Server) -> &Program {
        let program = self.programs.iter().find(|(each, _)| *each == server);
        &program.expect("a run has the programs of all its servers").1
    }
}

impl Visit<'_> {
    fn warm_up(&self) -> Result<()> {
        self.load.create("warm-up", traffic::PARTITIONS)?;
        self.load.produce("warm-up", self.size.warm_up_records, "1")?;
        self.load.consume("warm-up", self.size.warm_up_records)?;
        Ok(())
    }
}

/// Measures one server, started on an empty folder.
fn visit(bench: &Bench, server: Server, keep: Keep) -> Result<()> {
    let folder = bench.fresh_folder()?;
    let program = bench.allocations.preloaded(bench.program(server));
    let running = Running::format_and_start(&program, &folder)?;
    if server != Server::Null {
        keep("ready", vec![("ready_ms", running.ready_ms())]);
    }
    let load = Load::new(bench.root, running.address());
    let meter = Meter::new(bench, &program, &[running.id()]);
    let visit = Visit { load, meter, server: &running, size: bench.size };
    visit.warm_up()?;
    for scenario in SCENARIOS {
        if server != Server::Null || scenario.is_for_null {
            let figures = (scenario.work)(&visit)
                .with_context(|| format!("measure {} of {}", scenario.name, server.name()))?;
            keep(scenario.name, figures);
        }
    }
    running.stop()?;
    fs::remove_dir_all(folder).context("remove the server's folder")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_server_is_first_in_one_of_three_rounds() {
        let first = (1..=4).map(|round| order_of(Server::ALL.into(), round)[0]);
        let first: Vec<Server> = first.collect();
        let [kafka, klamm, null] = Server::ALL;
        assert_eq!(first, [kafka, klamm, null, kafka]);
    }
}
