//! `cargo xtask build-cost`: fails when the build has grown by 5 % since `benches/build/cost.txt`
//! was recorded, so that growth needs a decision. Build times vary too much for such a limit, so
//! the figures count packages, programs and bytes of machine code.
//!
//! Invariants:
//! - No figure depends on the path of the checkout or on the load of the machine.
//! - The counts are always checked. The code is measured only with the recorded compiler, platform
//!   and settings, because any other build generates other code.
//! - `--record` keeps the code figures of a build that it cannot reproduce. A record on a
//!   developer's machine therefore cannot turn the check of the code off in CI.

mod code;
mod comparison;
mod counts;
mod record;

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};

pub(crate) use code::is_build_setting;
use comparison::Comparison;
use record::{Code, Record};

const PATH: &str = "benches/build/cost.txt";

/// Values by their names in the file.
type Figures = BTreeMap<String, u64>;

/// Compares the tree with the file, or rewrites the file for `--record`.
///
/// # Errors
/// When a total has grown or is not recorded, or when Cargo or `size` fails.
pub(crate) fn run(root: &Path, arguments: &[String]) -> Result<()> {
    match arguments {
        [] => check(root),
        [option] if option == "--record" => rewrite(root),
        _ => bail!("read arguments: the only option is --record"),
    }
}

fn check(root: &Path) -> Result<()> {
    let recorded = read(root)?;
    let mut comparison = Comparison::default();
    comparison.add_totals(&recorded.counts, &counts::measure(root)?);
    if let Some(code) = &recorded.code {
        let build = code::current_build(root)?;
        if code.build == build {
            let sizes = code::measure(root)?;
            comparison.add_totals(&code.sizes.totals, &sizes.totals);
            comparison.add_crates(&code.sizes.crates, &sizes.crates);
        } else {
            // The summary of `.ci/run` repeats each line with this prefix.
            println!(
                "skipped: the code sizes of build-cost are not comparable: they were recorded with \
                 {}, and this build has {build}",
                code.build
            );
        }
    }
    print!("{comparison}");
    comparison.verdict()?;
    ensure!(
        recorded.code.is_some(),
        "compare code sizes: {PATH} has none; run `cargo xtask build-cost --record` with the \
         environment variables that .ci/run exports"
    );
    Ok(())
}

fn rewrite(root: &Path) -> Result<()> {
    let build = code::current_build(root)?;
    let code = match read(root)?.into_code_of_another(&build) {
        Some(code) => {
            println!(
                "The code sizes are unchanged, because they need {}. To record them with {build} \
                 instead, delete {PATH} first.",
                code.build
            );
            code
        }
        None => Code { build, sizes: code::measure(root)? },
    };
    let record = Record { counts: counts::measure(root)?, code: Some(code) };
    fs::write(root.join(PATH), record.to_string()).with_context(|| format!("write {PATH}"))?;
    println!("Wrote {PATH}. Give the reason for any growth in the commit message.");
    Ok(())
}

/// Reads the file. A missing file is a record without figures.
fn read(root: &Path) -> Result<Record> {
    match fs::read_to_string(root.join(PATH)) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Record::default()),
        text => Record::parse(&text.with_context(|| format!("read {PATH}"))?)
            .with_context(|| format!("parse {PATH}")),
    }
}
