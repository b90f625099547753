//! Faults on a cluster of real processes, while client libraries write and read: what was
//! acknowledged stays, once and in order, on all replicas. `docs/internals/tests.md` describes a
//! run.

mod balancer;
mod checker;
mod clients;
mod cluster;
mod cut;
mod directories;
mod event;
mod faults;
mod idle;
mod journal;
mod logs;
mod metrics;
mod network;
mod nodes;
mod options;
mod pauses;
mod proxy;
mod queue;
mod run;
mod secure;
mod storm;
mod strike;
mod tier;
mod watch;

use std::collections::BTreeMap;
use std::env;
use std::fs;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, bail};

use self::checker::Violation;
use self::options::Options;
use crate::workspace;

/// Cases that are printed for each promise.
const CASES_MAX: usize = 5;

/// Runs the chore.
///
/// # Errors
/// When a promise is broken; the message says where logs and data are.
pub(crate) fn run(root: &Path, arguments: &[String]) -> Result<()> {
    let options = Options::parse(arguments)?;
    let is_outside = options.is_network && !network::is_inside()?;
    if is_outside {
        network::check_requirements()?;
    }
    // The build may write this program again, which then has no path any more.
    let chore = env::current_exe().context("find this program")?;
    let program = match &options.program {
        Some(program) => program.clone(),
        None => workspace::built(root, "klamm")?,
    };
    if !network::is_inside()? {
        for client in options
            .clients
            .iter()
            .map(String::as_str)
            .chain(options.has_queue.then_some(queue::NAME))
        {
            clients::prepare(root, client)?;
        }
    }
    if is_outside {
        if options.has_disk_faults {
            network::build_file_system(root)?;
        }
        return network::enter(&chore, arguments, &program);
    }
    let seed = options.seed.unwrap_or_else(any_seed);
    let name = match &options {
        Options { is_cut: true, .. } => "cut".to_owned(),
        Options { has_disk_faults: true, .. } => format!("disks-seed-{seed}"),
        Options { is_network: true, .. } => format!("network-seed-{seed}"),
        Options { has_balancer: true, .. } => format!("balancer-seed-{seed}"),
        Options { has_tier: true, .. } => format!("tier-seed-{seed}"),
        Options { is_secure: true, .. } => format!("secure-seed-{seed}"),
        _ => format!("seed-{seed}"),
    };
    let folder = workspace::empty_folder(root, &format!("chaos/{name}"))?;
    println!("{name}, in {}", folder.display());
    let violations = if options.is_cut {
        cut::run(root, &program, &folder, &options)?
    } else if options.is_network {
        network::run(root, &program, &folder, &options, seed)?
    } else {
        storm::run(root, &program, &folder, &options, seed)?
    };
    if violations.is_empty() {
        if !options.is_kept {
            fs::remove_dir_all(&folder)?;
        }
        return Ok(());
    }
    report(&violations);
    bail!("{} violations; logs and data are in {}", violations.len(), folder.display())
}

fn report(violations: &[Violation]) {
    let mut cases: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for violation in violations {
        cases.entry(violation.promise).or_default().push(&violation.case);
    }
    for (promise, cases) in cases {
        println!("BROKEN: {promise} ({} times)", cases.len());
        for case in cases.iter().take(CASES_MAX) {
            println!("  {case}");
        }
    }
}

/// A short one, to be typed again.
fn any_seed() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.map_or(0, |since| since.as_secs() % 1_000_000)
}
