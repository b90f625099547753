//! Comparisons with Apache Kafka itself, which a plain `cargo test` cannot make because they need
//! Java, Python, Go and the network. A scenario is a row of [`SCENARIOS`] and passes or fails as a
//! whole.

mod clients;
mod compaction;
mod connect;
mod directories;
mod dump_log;
mod elections;
mod examples;
mod frameworks;
mod golden;
mod node;
mod packaging;
mod program;
mod random_topologies;
mod security;
mod sweep;
mod tools_kafka;
mod tools_klamm;
mod tour;
mod transactions;
mod zookeeper;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::bench::record_counts;
use crate::launcher::RUN_KAFKA;
use crate::stages::{self, Stage};
use crate::{dist, latest_release, rotation, workspace};

const SCENARIOS: &[Stage] = &[
    Stage { name: "golden", work: golden::compare },
    Stage { name: "kafka", work: check_kafka },
    Stage { name: "kafka-directories", work: directories::read_kafkas },
    Stage { name: "our-directories", work: directories::written_for_kafka },
    Stage { name: "compaction", work: compaction::compare },
    Stage { name: "compaction-node", work: compaction::test_node },
    Stage { name: "dump-log", work: dump_log::compare },
    Stage { name: "metadata-log", work: |root| run_check(root, "quorum", &["compat-quorum"]) },
    Stage { name: "storage-tool", work: |root| run_check(root, "storage-tool", &["klamm"]) },
    Stage { name: "mixed", work: |root| run_check(root, "mixed", &["klamm"]) },
    Stage { name: "mixed-quorum", work: |root| run_check(root, "mixed-quorum", &["klamm"]) },
    Stage { name: "sweep", work: sweep::compare },
    Stage { name: "tools-kafka", work: tools_kafka::compare },
    Stage { name: "tools-klamm", work: tools_klamm::compare },
    Stage { name: "tour", work: tour::take },
    Stage { name: "guides", work: |root| run_python(root, "guides", &[]) },
    Stage { name: "snippets", work: |root| check_example(root, "snippets", "orders", &[]) },
    Stage { name: "example-shop", work: examples::visit_shop },
    Stage { name: "example-logs", work: examples::rotate_logs },
    Stage { name: "clients", work: clients::compare },
    Stage { name: "transactions", work: transactions::copy },
    Stage { name: "shares", work: |root| run_python(root, "shares", &["klamm", "klamm"]) },
    Stage {
        name: "share-clients",
        work: |root| {
            workspace::run(python_check(root, "share-clients")?.env("KAFKA_VERSION", "4.4.0"))
        },
    },
    Stage { name: "tiering", work: |root| run_python(root, "tiering", &["disk", "300"]) },
    Stage { name: "tiering-stores", work: |root| run_python(root, "tiering", &["stores", "all"]) },
    Stage { name: "schema-clients", work: |root| check_schemas(root, "clients", "klamm") },
    Stage { name: "schema-formats", work: |root| check_schemas(root, "formats", "1000") },
    Stage { name: "schema-instances", work: |root| check_schemas(root, "instances", "4") },
    Stage {
        name: "schema-records",
        work: |root| {
            let program = workspace::built_example(root, "revenue")?;
            workspace::run(python_check(root, "schemas")?.arg("records").arg(program))
        },
    },
    Stage { name: "recovery", work: |root| run_python(root, "recovery", &[]) },
    Stage { name: "connect", work: frameworks::connect },
    Stage { name: "streams", work: frameworks::streams },
    Stage { name: "streams-random", work: random_topologies::compare },
    Stage { name: "wordcount", work: examples::count_words },
    Stage { name: "streams-migration", work: frameworks::streams_migration },
    Stage { name: "streams-group", work: frameworks::streams_group },
    Stage { name: "streams-bad-input", work: frameworks::streams_bad_input },
    Stage { name: "sasl", work: security::sasl },
    Stage { name: "kerberos", work: security::kerberos },
    Stage { name: "tls", work: security::tls },
    Stage { name: "acls", work: security::acls },
    Stage { name: "securing", work: security::securing },
    Stage {
        name: "record-counts",
        work: |root| record_counts::compare(root, &program::built(root, "klamm")?),
    },
    // The web console in a browser; see `tests/compat/console`.
    Stage { name: "console", work: |root| run_python(root, "console", &[]) },
    Stage {
        name: "console-short",
        work: |root| run_python(root, "console", &["overview", "shell"]),
    },
];

const DEFAULT_GROUPS: [&[Stage]; 4] =
    [SCENARIOS, connect::SCENARIOS, zookeeper::SCENARIOS, packaging::SCENARIOS];

/// The release that some scenarios run besides that of `tests/compat/kafka`.
const NEXT_KAFKA: &str = "4.4.0";

/// Scenarios that only `--full` runs: those that take long, and what only a new release of Kafka
/// can change.
const LONG_SCENARIOS: &[Stage] = &[
    Stage {
        name: "metadata-shell",
        work: |root| run_check(root, "metadata-shell", &["klamm", "compat-quorum"]),
    },
    Stage { name: "host-name", work: |root| run_check(root, "host-name", &["klamm"]) },
    Stage { name: "mixed-4.4", work: |root| run_check_of(NEXT_KAFKA, root, "mixed", &["klamm"]) },
    Stage {
        name: "mixed-quorum-4.4",
        work: |root| run_check_of(NEXT_KAFKA, root, "mixed-quorum", &["klamm"]),
    },
    Stage { name: "elections", work: elections::run_fresh_seeds },
    Stage { name: "sweep-kafka", work: sweep::check_recording },
    Stage { name: "clients-long", work: clients::compare_long },
    Stage { name: "clients-cluster", work: clients::compare_cluster },
    Stage { name: "clients-secured", work: |root| clients::compare_secured(root, &[]) },
    Stage { name: "transactions-long", work: transactions::copy_with_all },
    Stage { name: "transactions-kafka", work: transactions::copy_on_kafka },
    Stage {
        name: "shares-kafka",
        work: |root| run_python(root, "shares", &["kafka", "klamm", "kafka"]),
    },
    Stage { name: "schema-clients-kafka", work: |root| check_schemas(root, "clients", "kafka") },
    Stage {
        name: "schema-formats-long",
        work: |root| run_python(root, "schemas", &["formats", "10000", "fresh"]),
    },
    Stage { name: "schema-public", work: |root| run_python(root, "schemas", &["public"]) },
    Stage { name: "schema-instances-long", work: |root| check_schemas(root, "instances", "16") },
    Stage { name: "streams-group-kafka", work: frameworks::streams_group_on_kafka },
    Stage { name: "example-shops", work: examples::visit_shops },
    Stage { name: "example-bank", work: examples::audit_bank },
    Stage { name: "example-jobs", work: examples::run_jobs },
    Stage { name: "connect-long", work: frameworks::connect_long },
    Stage { name: "streams-long", work: frameworks::streams_long },
    Stage { name: "streams-random-long", work: random_topologies::compare_long },
    Stage { name: "streams-smoke", work: frameworks::streams_smoke },
    Stage { name: "streams-kills", work: frameworks::streams_kills },
    Stage { name: "mirror", work: frameworks::mirror },
    Stage { name: "members", work: frameworks::members },
    Stage { name: "copier", work: frameworks::copier },
    Stage { name: "balancing", work: |root| run_python(root, "balancing", &["klamm"]) },
    Stage {
        name: "balancing-automatic",
        work: |root| run_python(root, "balancing", &["automatic"]),
    },
    Stage { name: "balancing-kafka", work: |root| run_python(root, "balancing", &["kafka"]) },
    Stage { name: "departures", work: frameworks::departures },
    Stage { name: "recovery-long", work: |root| run_python(root, "recovery", &["long"]) },
    Stage { name: "sasl-long", work: security::sasl_long },
    Stage { name: "tls-mixed", work: security::tls_mixed },
    Stage { name: "acls-long", work: security::acls_long },
    Stage { name: "connect-acls", work: |root| frameworks::least_privilege(root, "connect") },
    Stage { name: "streams-acls", work: |root| frameworks::least_privilege(root, "streams") },
    Stage { name: "securing-long", work: security::securing_long },
    Stage { name: "takeover", work: security::takeover },
    Stage { name: "tiering-long", work: |root| run_python(root, "tiering", &["disk", "10000"]) },
    Stage { name: "tiering-takeover", work: |root| run_python(root, "tiering", &["takeover"]) },
    Stage { name: "console-long", work: |root| run_python(root, "console", &["long"]) },
    Stage { name: "console-kafka", work: |root| run_python(root, "console", &["kafka"]) },
    Stage { name: "upgrade", work: check_upgrade },
    Stage { name: "release-binary", work: check_release_binary },
];

/// Runs the scenarios of these names, or all if there is none; `--full` adds those that take long.
/// After `clients` and `clients-secured` come names of clients; `clients-kafka` runs them against
/// Apache Kafka. `--program PATH` before them names another build of Klamm.
pub(crate) fn run(root: &Path, arguments: &[String]) -> Result<()> {
    run_with(root, arguments, run_recorded)
}

fn run_with(
    root: &Path,
    arguments: &[String],
    run_scenarios: fn(&Path, &[Stage]) -> Result<()>,
) -> Result<()> {
    match arguments {
        [option, path, rest @ ..] if option == "--program" => {
            program::choose(path)?;
            // A pass of another build says nothing about this tree, so it is not recorded.
            run_with(root, rest, stages::run)
        }
        [] => run_scenarios(root, &DEFAULT_GROUPS.concat()),
        [full] if full == "--full" => run_scenarios(root, &Vec::from_iter(all().copied())),
        [name, clients @ ..] if name == "clients" && !clients.is_empty() => {
            clients::compare_named(root, clients)
        }
        [name, clients @ ..] if name == "clients-secured" && !clients.is_empty() => {
            clients::compare_secured(root, clients)
        }
        [name, rest @ ..] if name == "clients-kafka" => clients::run_with_kafka(root, rest),
        [name, record] if name == "record-counts" && record == "--record" => {
            record_counts::record(root, &program::built(root, "klamm")?)
        }
        names => {
            let chosen: Result<Vec<Stage>> = names.iter().map(|name| scenario(name)).collect();
            run_scenarios(root, &chosen?)
        }
    }
}

/// Records the pass of each scenario for the rotation, even if a later scenario fails.
fn run_recorded(root: &Path, scenarios: &[Stage]) -> Result<()> {
    stages::run_named(scenarios.iter().map(|&Stage { name, work }| {
        (name, move || rotation::recorded(&format!("compat {name}"), || work(root)))
    }))
}

/// Apache Kafka itself runs here, which every comparison with a live broker builds on.
fn check_kafka(root: &Path) -> Result<()> {
    workspace::run(Command::new(root.join("tests/compat/kafka/check")).current_dir(root))
}

/// Downloads Kafka's jars, which would take longer than a scenario waits for a node or a tool.
fn fetch_kafka(root: &Path) -> Result<()> {
    let mut tool = Command::new(root.join(RUN_KAFKA));
    workspace::output(tool.args(["kafka-storage", "random-uuid"])).map(drop)
}

/// Tests the binary that the packages and the image contain. Unlike the build of the other
/// scenarios, this binary is optimized, and embeds the console's pages.
fn check_release_binary(root: &Path) -> Result<()> {
    dist::run(root, &["--pgo", "binary"].map(str::to_owned))?;
    let program = root.join("target/dist/klamm");
    let symbols = workspace::output(Command::new("nm").arg(&program))?;
    ensure!(symbols.is_empty(), "check the release binary: it is not stripped");
    tour::take_with(root, &program)?;
    workspace::run(python_check_of(&program, root, "console")?.arg("overview"))
}

/// Upgrades a busy cluster from the latest release to this tree, and rolls it back.
fn check_upgrade(root: &Path) -> Result<()> {
    let released = latest_release::program(root)?;
    workspace::run(python_check(root, "upgrade")?.arg(released))
}

/// Runs `tests/compat/NAME/check` with these programs of the workspace and an empty folder.
fn run_check(root: &Path, name: &str, programs: &[&str]) -> Result<()> {
    workspace::run(&mut check(root, name, programs)?)
}

/// The same with another release of Apache Kafka.
fn run_check_of(release: &str, root: &Path, name: &str, programs: &[&str]) -> Result<()> {
    workspace::run(check(root, name, programs)?.env("KAFKA_VERSION", release))
}

fn check(root: &Path, name: &str, programs: &[&str]) -> Result<Command> {
    let mut check = Command::new(root.join("tests/compat").join(name).join("check"));
    for program in programs {
        check.arg(program::built(root, program)?);
    }
    check.arg(scratch(root, name)?);
    Ok(check)
}

/// Runs `tests/compat/NAME/main.py` with further arguments.
fn run_python(root: &Path, name: &str, arguments: &[&str]) -> Result<()> {
    workspace::run(python_check(root, name)?.args(arguments))
}

fn check_schemas(root: &Path, check: &str, argument: &str) -> Result<()> {
    run_python(root, "schemas", &[check, argument])
}

/// Runs `tests/compat/NAME/main.py` with an example program of the workspace.
fn check_example(root: &Path, name: &str, example: &str, arguments: &[&str]) -> Result<()> {
    let program = workspace::built_example(root, example)?;
    workspace::run(python_check(root, name)?.arg(program).args(arguments))
}

/// Runs `tests/compat/NAME/main.py` without a node, on an example program that checks its cases.
fn run_checker(root: &Path, name: &str, example: &str, options: &[&str]) -> Result<()> {
    let checker = workspace::built_example(root, example)?;
    let script = root.join("tests/compat").join(name).join("main.py");
    workspace::run(Command::new("python3").arg("-B").arg(script).arg(checker).args(options))
}

/// The command that runs `tests/compat/NAME/main.py` with `klamm` and an empty folder.
fn python_check(root: &Path, name: &str) -> Result<Command> {
    python_check_of(&program::built(root, "klamm")?, root, name)
}

fn python_check_of(program: &Path, root: &Path, name: &str) -> Result<Command> {
    let mut check = Command::new(root.join("tests/compat/harness/run"));
    check.arg(name).arg(program).arg(scratch(root, name)?);
    Ok(check)
}

/// The program of `tests/compat/storage`, built if need be.
fn storage_program(root: &Path, work: &str, path: &Path) -> Result<Command> {
    let mut command = Command::new(workspace::built(root, "compat-storage")?);
    command.arg(work).arg(path);
    Ok(command)
}

/// An empty folder for a scenario.
fn scratch(root: &Path, name: &str) -> Result<PathBuf> {
    workspace::empty_folder(root, &format!("compat/{name}"))
}

fn scenario(name: &str) -> Result<Stage> {
    let found = all().find(|scenario| scenario.name == name).copied();
    let known = || Vec::from_iter(names()).join(", ");
    found.with_context(|| format!("find scenario: `{name}` is not one of {}", known()))
}

pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    all().map(|scenario| scenario.name)
}

fn all() -> impl Iterator<Item = &'static Stage> {
    let long = [
        LONG_SCENARIOS,
        connect::LONG_SCENARIOS,
        zookeeper::LONG_SCENARIOS,
        packaging::LONG_SCENARIOS,
    ];
    DEFAULT_GROUPS.into_iter().chain(long).flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_scenario_is_an_error_that_names_the_known_ones() {
        let error = run(Path::new("."), &["nonsense".to_owned()]).unwrap_err().to_string();
        let known = error.strip_prefix("find scenario: `nonsense` is not one of ").unwrap();
        assert!(known.starts_with("golden, kafka, ") && known.contains(", acls-long"), "{error}");
    }
}
