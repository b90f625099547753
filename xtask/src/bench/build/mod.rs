//! `cargo xtask bench build`: compares the times that commits need to build, test and install.
//!
//! Invariants:
//! - Each commit is measured in a fresh clone, one after the other, and no download is timed.
//! - A failure does not discard the figures of earlier steps, because a run takes hours. The table
//!   is printed first, and then the command fails.

mod chain;
mod checkout;
mod table;

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;

use super::results::Results;
use super::{RESULTS, machine, publish};
use checkout::Checkout;
use table::{BUILD, BUILD_AND_TEST, Column, EDIT, INSTALL, MINIMAL_INSTALL};

/// The handler that the row `edit` changes, and the command that follows the change.
const HANDLER: &str = "crates/node/broker/src/api/18_api_versions.rs";
const HANDLER_TESTS: &str = "test -p broker --lib";

/// The rows in the order in which they run. `edit` follows `test`, whose libraries it reuses.
const ROWS: &[Row] = &[
    Row { name: "test", measure: build_and_test },
    Row { name: "edit", measure: edit_and_test },
    Row { name: "install", measure: |checkout, column| install(checkout, column, INSTALL) },
    Row { name: "minimal", measure: install_without_default_features },
];

struct Row {
    name: &'static str,
    measure: fn(&Checkout, &mut Column) -> Result<()>,
}

/// Measures the rows and commits that `arguments` name, and prints one table. With `--page`, a run
/// without failures also publishes the figures of the last commit.
///
/// # Errors
/// When an argument is invalid, or a build or a test fails.
pub(super) fn run(root: &Path, arguments: &[String]) -> Result<()> {
    let (page_options, arguments): (Vec<String>, Vec<String>) =
        arguments.iter().cloned().partition(|word| word == "--page");
    let (rows, revisions) = parse(&arguments)?;
    let commits = revisions.iter().map(|revision| checkout::commit_of(root, revision));
    let commits = commits.collect::<Result<Vec<String>>>()?;
    let facts = machine::facts(&std::env::temp_dir())?;
    let (mut columns, mut failures) = (Vec::new(), Vec::new());
    for commit in commits {
        let mut column = Column::new(&commit);
        match Checkout::create(root, &commit) {
            Ok(checkout) => {
                for row in &rows {
                    println!("=== {commit}: {}", row.name);
                    if let Err(error) = (row.measure)(&checkout, &mut column) {
                        failures.push(format!("{commit}, {}: {error:#}", row.name));
                    }
                }
            }
            Err(error) => failures.push(format!("{commit}: {error:#}")),
        }
        columns.push(column);
    }
    println!("\n{}", table::text(&columns));
    for (name, value) in facts {
        println!("{name}: {value}");
    }
    ensure!(failures.is_empty(), "measure builds:\n{}", failures.join("\n"));
    if page_options.is_empty() {
        return Ok(());
    }
    // The stored facts describe the machine of the performance pages, which show no build time.
    let stored = Results::read(&root.join(RESULTS))?;
    let mut measured = Results::new(stored.facts().to_vec());
    for measurement in table::measurements(&columns, &machine::date()?) {
        measured.add(measurement);
    }
    publish(root, &stored.replaced_by(measured))
}

/// Returns the chosen rows and the revisions. The names after `--only` end at the first word that
/// is not a row.
fn parse(arguments: &[String]) -> Result<(Vec<&'static Row>, Vec<&str>)> {
    let names: Vec<&str> = ROWS.iter().map(|row| row.name).collect();
    let (mut chosen, mut revisions) = (Vec::new(), Vec::new());
    let mut words = arguments.iter().map(String::as_str).peekable();
    while let Some(word) = words.next() {
        if word == "--only" {
            let count_before = chosen.len();
            let is_rows = |word: &&str| word.split(',').all(|name| names.contains(&name));
            while let Some(list) = words.next_if(is_rows) {
                chosen.extend(list.split(','));
            }
            ensure!(chosen.len() > count_before, "read --only: name some of {}", names.join(", "));
        } else if word.starts_with('-') {
            bail!("read arguments: `{word}` is unknown");
        } else {
            revisions.push(word);
        }
    }
    if revisions.is_empty() {
        revisions.push("HEAD");
    }
    let rows = ROWS.iter().filter(|row| chosen.is_empty() || chosen.contains(&row.name));
    Ok((rows.collect(), revisions))
}

/// Measures the README's commands. `cargo build --bin klamm` compiles the same code as `cargo run`.
fn build_and_test(checkout: &Checkout, column: &mut Column) -> Result<()> {
    let build = checkout.time("build --bin klamm")?;
    column.add_times(BUILD, build);
    let compile = checkout.time("test --no-run")?;
    column.add_times("then cargo test: compile", compile);
    let (run, outcome) = checkout.time_even_if_failing("test --no-fail-fast")?;
    column.add_times("then cargo test: run", run);
    column.add_times(BUILD_AND_TEST, build + compile + run);
    outcome
}

fn edit_and_test(checkout: &Checkout, column: &mut Column) -> Result<()> {
    // A developer has run these tests before the change, so their first build does not count.
    checkout.time(&format!("{HANDLER_TESTS} --no-run"))?;
    let path = checkout.source().join(HANDLER);
    let original = fs::read_to_string(&path).with_context(|| format!("read {HANDLER}"))?;
    fs::write(&path, edited(&original)?).with_context(|| format!("write {HANDLER}"))?;
    let outcome = test_changed_handler(checkout, column);
    // The later rows must build the commit itself.
    fs::write(&path, original).with_context(|| format!("restore {HANDLER}"))?;
    outcome
}

fn test_changed_handler(checkout: &Checkout, column: &mut Column) -> Result<()> {
    let compile = checkout.time(&format!("{HANDLER_TESTS} --no-run"))?;
    column.add_times("change a handler: compile", compile);
    let (run, outcome) = checkout.time_even_if_failing(HANDLER_TESTS)?;
    column.add_times("change a handler: run its crate's tests", run);
    column.add_times(EDIT, compile + run);
    outcome
}

/// Adds a statement to the function `handle`. A comment would not do, because an incremental build
/// generates no code for it.
fn edited(source: &str) -> Result<String> {
    let body =
        source.find("fn handle(").and_then(|start| Some(start + source[start..].find("{\n")?));
    let body = body.with_context(|| format!("change {HANDLER}: it has no function `handle`"))?;
    let (before, after) = source.split_at(body + "{\n".len());
    Ok(format!("{before}    std::hint::black_box(0_u8);\n{after}"))
}

fn install_without_default_features(checkout: &Checkout, column: &mut Column) -> Result<()> {
    if !has_default_features(&checkout.metadata()?) {
        println!("This commit has no default features to omit.");
        return Ok(());
    }
    install(checkout, column, MINIMAL_INSTALL)
}

fn has_default_features(metadata: &Value) -> bool {
    let mut packages = metadata["packages"].as_array().into_iter().flatten();
    packages
        .any(|package| package["name"] == "klamm" && package["features"]["default"][0].is_string())
}

/// Measures `command`, which is [`INSTALL`] or [`MINIMAL_INSTALL`], from an empty target folder.
fn install(checkout: &Checkout, column: &mut Column, command: &'static str) -> Result<()> {
    checkout.remove_target()?;
    let words = command.trim_start_matches("cargo ");
    // Cargo runs in the clone, so this root is below the target folder.
    let options = "--locked --path crates/cli --root target/installed --timings";
    column.add_times(command, checkout.time(&format!("{words} {options}"))?);
    let binary = fs::metadata(checkout.target().join("installed/bin/klamm"));
    column.add(command, "binary, MB", binary.context("find the binary")?.len() as f64 / 1e6);
    let report = fs::read_to_string(checkout.target().join("cargo-timings/cargo-timing.html"));
    let chain = chain::longest(&report.context("read Cargo's timings")?, &checkout.metadata()?)?;
    column.add(command, "longest chain, s", chain.seconds());
    column.add_note(&format!("longest chain of `{command}`: {chain}"));
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn parsed(line: &str) -> Result<String, String> {
        let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        let (rows, revisions) = parse(&arguments).map_err(|error| error.to_string())?;
        let rows: Vec<&str> = rows.iter().map(|row| row.name).collect();
        Ok(format!("{} of {}", rows.join(" "), revisions.join(" ")))
    }

    #[test]
    fn rows_and_commits_are_told_apart() {
        assert_eq!(parsed("").unwrap(), "test edit install minimal of HEAD");
        assert_eq!(parsed("--only install test a1 main").unwrap(), "test install of a1 main");
        assert_eq!(parsed("a1 --only edit,minimal").unwrap(), "edit minimal of a1");
        assert!(parsed("--only a1").unwrap_err().ends_with("test, edit, install, minimal"));
        assert_eq!(parsed("--fast").unwrap_err(), "read arguments: `--fast` is unknown");
    }

    #[test]
    fn the_change_is_the_first_statement_of_the_handler() {
        let source = "fn other() {\n}\nfn handle(\n    call: Call,\n) {\n    work();\n}\n";
        let expected = source.replace("    work", "    std::hint::black_box(0_u8);\n    work");
        assert_eq!(edited(source).unwrap(), expected);
        assert!(edited("fn other() {\n}\n").is_err());
    }

    #[test]
    fn the_handler_of_this_tree_can_be_changed() {
        let path = crate::workspace::root().unwrap().join(HANDLER);
        edited(&fs::read_to_string(path).unwrap()).unwrap();
    }

    #[test]
    fn only_the_default_features_of_klamm_allow_a_minimal_install() {
        let has = |name, features| {
            has_default_features(&json!({"packages": [{"name": name, "features": features}]}))
        };
        assert!(has("klamm", json!({"default": ["console"]})));
        assert!(!has("klamm", json!({"portable": []})) && !has("klamm", json!({"default": []})));
        assert!(!has("tokio", json!({"default": ["net"]})));
    }
}
