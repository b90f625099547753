//! Comparisons with Apache Kafka itself, which a plain `cargo test` cannot make because they need
//! Java, Python, Go and the network. A scenario is a row of `.ci/checks.txt`, with either a
//! [`script`] or a function in [`SCENARIOS`].

mod clients;
mod compaction;
mod directories;
mod dump_log;
mod elections;
mod examples;
mod golden;
mod node;
mod program;
mod random_topologies;
pub(crate) mod script;
mod sweep;
mod tools_kafka;
mod tools_klamm;
mod tour;
mod transactions;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::bench::record_counts;
use crate::launcher::RUN_KAFKA;
use crate::rotation;
use crate::rotation::table::{self, Check, Schedule};
use crate::stages::{self, Stage};
use crate::{dist, latest_release, workspace};

/// The scenarios that are more than a script.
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
    Stage { name: "example-shop", work: examples::visit_shop },
    Stage { name: "example-logs", work: examples::rotate_logs },
    Stage { name: "clients", work: clients::compare },
    Stage { name: "transactions", work: transactions::copy },
    Stage { name: "streams-random", work: random_topologies::compare },
    Stage {
        name: "record-counts",
        work: |root| record_counts::compare(root, &program::built(root, "klamm")?),
    },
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
    Stage { name: "example-shops", work: examples::visit_shops },
    Stage { name: "example-bank", work: examples::audit_bank },
    Stage { name: "example-jobs", work: examples::run_jobs },
    Stage { name: "streams-random-long", work: random_topologies::compare_long },
    Stage { name: "upgrade", work: check_upgrade },
    Stage { name: "release-binary", work: check_release_binary },
    Stage {
        name: "connect-plugins",
        work: |root| run_checker(root, "connect-plugins", "plugin_checker", &["--count", "40000"]),
    },
    Stage { name: "debian", work: check_debian },
];

/// The release that some scenarios run besides that of `tests/compat/kafka`.
const NEXT_KAFKA: &str = "4.4.0";

/// Runs the scenarios of these names. Without a name it runs those of `[always]`, and with `--full`
/// all. After `clients` and `clients-secured` come names of clients; `clients-kafka` runs them
/// against Apache Kafka. `--program PATH` before them names another build of Klamm.
pub(crate) fn run(root: &Path, arguments: &[String]) -> Result<()> {
    let (arguments, is_recorded) = match arguments {
        [option, path, rest @ ..] if option == "--program" => {
            program::choose(path)?;
            // A pass of another build says nothing about this tree.
            (rest, false)
        }
        _ => (arguments, true),
    };
    match arguments {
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
        names => run_named(root, names, is_recorded),
    }
}

/// Records the pass of each scenario for the rotation, even if a later scenario fails.
fn run_named(root: &Path, names: &[String], is_recorded: bool) -> Result<()> {
    let text = table::read(root)?;
    let checks = table::parse(&text)?;
    stages::run_named(select(&checks, names)?.into_iter().map(|(name, check)| {
        let work = move || match SCENARIOS.iter().find(|scenario| scenario.name == name) {
            Some(scenario) => (scenario.work)(root),
            None => script::run(root, check.script),
        };
        (name, move || if is_recorded { rotation::recorded(check.command, work) } else { work() })
    }))
}

/// The names and the rows of the scenarios that the arguments select.
fn select<'a>(checks: &'a [Check<'a>], names: &[String]) -> Result<Vec<(&'a str, &'a Check<'a>)>> {
    let all =
        checks.iter().filter_map(|check| Some((check.command.strip_prefix("compat ")?, check)));
    // A row with further arguments repeats a part of another row.
    let all = Vec::from_iter(all.filter(|(name, _)| !name.contains(' ')));
    let find = |name: &String| {
        all.iter().copied().find(|(known, _)| known == name).with_context(|| {
            let known = Vec::from_iter(all.iter().map(|(known, _)| *known)).join(", ");
            format!("find scenario: `{name}` is not one of {known}")
        })
    };
    match names {
        [] => Ok(all.iter().copied().filter(|(_, row)| row.schedule == Schedule::Always).collect()),
        [full] if full == "--full" => Ok(all.clone()),
        _ => names.iter().map(find).collect(),
    }
}

fn check_debian(root: &Path) -> Result<()> {
    let program = program::built(root, "klamm")?.display().to_string();
    dist::run(root, &["debian".to_owned(), "--program".to_owned(), program])?;
    workspace::run(python_check(root, "debian")?.arg(root.join("target/dist")))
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

pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    SCENARIOS.iter().map(|scenario| scenario.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_scenario_is_an_error_that_names_the_known_ones() {
        let error =
            run(&workspace::root().unwrap(), &["nonsense".to_owned()]).unwrap_err().to_string();
        let known = error.strip_prefix("find scenario: `nonsense` is not one of ").unwrap();
        assert!(known.contains(", golden, ") && known.contains(", acls-long"), "{error}");
    }
}
