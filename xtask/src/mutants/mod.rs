//! Shows that the tests find known bugs: each is put into the code, one at a time, and has to be
//! found by the tests beside that code and by a simulation.
//!
//! The bugs are in the code as `protocol::mutant!`, and one build with the feature `mutants` of
//! `protocol` holds them all. The build of `.ci/run` has that feature, so there this command
//! compiles nothing. Elsewhere it compiles our crates again, but no external crate.

mod hunt;
mod known_bugs;
mod programs;
mod report;

use std::path::Path;
use std::sync::Mutex;
use std::thread;

use anyhow::{Context, Result, bail, ensure};

use hunt::Finding;
use known_bugs::{KNOWN_BUGS, KnownBug};
use programs::Programs;

const USAGE: &str = "usage: cargo xtask mutants [--quick] [--only NAME]...";

/// Puts the known bugs into the code and prints a table of what finds them.
///
/// # Errors
/// When it does not build, a test fails without any of the bugs, or one of them is not found.
pub(crate) fn run(root: &Path, arguments: &[String]) -> Result<()> {
    let (is_quick, bugs) = parse(arguments)?;
    let programs = programs::build(root, is_quick)?;
    let untested = bugs.iter().find(|bug| !is_quick && programs.tests(bug.tests).is_none());
    if let Some(bug) = untested {
        bail!("find tests of mutant `{}`: `{}` was not built", bug.name, bug.tests.program);
    }
    hunt::check_without_bugs(&programs, &bugs).context("run the tests without any of the bugs")?;
    let findings = hunt_all(&programs, &bugs)?;
    print!("{}", report::table(&findings));
    let survivors: Vec<&str> =
        findings.iter().filter(|each| !each.is_found()).map(|each| each.bug.name).collect();
    ensure!(survivors.is_empty(), "find known bugs: {} survived", survivors.join(", "));
    Ok(())
}

fn parse(arguments: &[String]) -> Result<(bool, Vec<&'static KnownBug>)> {
    let (mut is_quick, mut wanted) = (false, Vec::new());
    let mut arguments = arguments.iter();
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            "--quick" => is_quick = true,
            "--only" => {
                let name = arguments.next().context(USAGE)?;
                let bug = KNOWN_BUGS.iter().find(|bug| bug.name == name);
                wanted.push(bug.with_context(|| format!("find mutant `{name}`: there is none"))?);
            }
            _ => bail!(USAGE),
        }
    }
    if wanted.is_empty() {
        wanted.extend(KNOWN_BUGS);
    }
    Ok((is_quick, wanted))
}

/// Looks for several bugs at a time, one on each processor.
fn hunt_all(programs: &Programs, bugs: &[&'static KnownBug]) -> Result<Vec<Finding>> {
    let next = Mutex::new(bugs.iter().copied());
    let hunt = || {
        let mut findings = Vec::new();
        while let Some(bug) = next.lock().ok().and_then(|mut next| next.next()) {
            findings.push(hunt::find(programs, bug)?);
        }
        Ok(findings)
    };
    let hunter_count = thread::available_parallelism().map_or(1, usize::from);
    let found: Vec<Result<Vec<Finding>>> = thread::scope(|scope| {
        let hunters: Vec<_> = (0..hunter_count).map(|_| scope.spawn(hunt)).collect();
        hunters.into_iter().map(|hunter| hunter.join().expect("a hunter does not panic")).collect()
    });
    let mut findings = found.into_iter().collect::<Result<Vec<_>>>()?.concat();
    findings.sort_by_key(|finding| bugs.iter().position(|bug| bug.name == finding.bug.name));
    Ok(findings)
}
