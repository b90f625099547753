//! One fault after the other, each of which has to heal. A cluster that does not heal gets no
//! further faults.

use std::collections::BTreeMap;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use super::balancer;
use super::checker::Violation;
use super::clients::ClientListener;
use super::cluster::Cluster;
use super::directories::DIRECTORIES;
use super::faults::{self, DiskFault, Fault, Kind, NodeState, Way};
use super::nodes::Nodes;
use super::options::Options;
use super::run::{LOAD_TOPIC, Run, TOPIC, WITHIN, properties};
use super::secure;
use super::strike::{mend, strike};
use super::tier::Tier;

pub(super) const BROKERS: u16 = 3;
pub(super) const PARTITIONS: u32 = 6;
/// Time between two faults, in which everything works.
const QUIET: Duration = Duration::from_millis(500);

/// Runs the faults of this seed and returns the promises that were broken.
///
/// # Errors
/// When the run does not begin, or its end cannot be checked.
pub(super) fn run(
    root: &Path,
    program: &Path,
    folder: &Path,
    options: &Options,
    seed: u64,
) -> Result<Vec<Violation>> {
    let has_replicas = options.replicas > 1;
    let mut faults = wanted(options, |is_wanted| {
        if options.has_tier {
            faults::plan_for_tier(seed, options.faults, PARTITIONS, has_replicas, is_wanted)
        } else {
            faults::plan(seed, options.faults, PARTITIONS, has_replicas, is_wanted)
        }
    })?;
    let (broker_count, of_balancer) = if options.has_balancer {
        balancer::prolong(&mut faults);
        (balancer::BROKERS, balancer::PROPERTIES)
    } else {
        (BROKERS, "")
    };
    let cluster = Cluster::new(program, folder, broker_count)?;
    let of_tier = if options.has_tier { Tier::new(folder).create()? } else { String::new() };
    let further = |node| properties(node, options.replicas) + &of_tier + of_balancer;
    let listener = if options.is_secure {
        secure::start(root, &cluster, further)?
    } else {
        cluster.start(further)?;
        ClientListener::plaintext(&cluster)
    };
    let run = Run::start(root, folder, cluster, &listener, &replicas(options.replicas), options)?;
    suffer_all(run, &faults)
}

/// The plan with the kinds of faults whose line has the text that was asked for.
///
/// # Errors
/// When there are none.
pub(super) fn wanted(
    options: &Options,
    plan: impl FnOnce(&dyn Fn(Kind) -> bool) -> Vec<Fault>,
) -> Result<Vec<Fault>> {
    let faults = plan(&|kind| description(kind, "broker").contains(&options.only));
    ensure!(!faults.is_empty(), "no line of a fault has `{}`", options.only);
    Ok(faults)
}

/// Carries these faults out, ends the run, and returns the promises that were broken.
///
/// # Errors
/// When the end of the run cannot be checked.
pub(super) fn suffer_all(run: Run<impl Nodes>, faults: &[Fault]) -> Result<Vec<Violation>> {
    let mut violations = Vec::new();
    let mut pauses: BTreeMap<Kind, Vec<(Duration, String)>> = BTreeMap::new();
    for fault in faults {
        run.journal.take_longest_pause();
        let healed = suffer(&run, fault);
        pauses.entry(fault.kind).or_default().push(run.journal.take_longest_pause());
        if let Err(error) = healed {
            violations.push(Violation::new("the cluster heals", format!("{error:#}")));
            break;
        }
        thread::sleep(QUIET);
    }
    let changes = run.watch.changes();
    println!(
        "{} faults in {:.0} s, {} elections, {} changes of in-sync replicas; longest time without \
         an acknowledgement:",
        pauses.values().map(Vec::len).sum::<usize>(),
        run.begin.elapsed().as_secs_f64(),
        changes.elections,
        changes.in_sync_replicas,
    );
    for (kind, pauses) in pauses {
        let (what, times) = (description(kind, "a broker"), pauses.len());
        let (longest, client) = pauses.into_iter().max().unwrap_or_default();
        println!("{:7.1} s  {what}, {times} times; {client}", longest.as_secs_f64());
    }
    violations.extend(run.finish()?);
    Ok(violations)
}

/// The brokers of each partition; all brokers lead equally many.
pub(super) fn replicas(count: usize) -> Vec<Vec<u16>> {
    let brokers = (1..=BROKERS).cycle();
    (0..PARTITIONS as usize)
        .map(|index| brokers.clone().skip(index).take(count).collect())
        .collect()
}

/// Carries out a fault, and prints it with the time until all partitions took records again.
fn suffer(run: &Run<impl Nodes>, fault: &Fault) -> Result<()> {
    let leader = run.watch.leader(TOPIC, fault.partition).unwrap_or(1);
    let broker = match fault.kind {
        Kind::KillActive => run.cluster.active_controller()?,
        Kind::Disk(DiskFault::SaturateLink) => next(run.watch.leader(LOAD_TOPIC, 0).unwrap_or(1)),
        _ if fault.is_beside => leader % run.cluster.brokers().end() + 1,
        _ => leader,
    };
    let mut what = description(fault.kind, &format!("broker {broker}"));
    if fault.kind == Kind::FailDirectory {
        what += &format!(", {}", DIRECTORIES[fault.directory]);
    }
    if fault.is_brief {
        what += ", mended at once";
    }
    if let Some(second) = fault.second {
        what += &format!("; {}", description(second, &format!("broker {}", next(broker))));
    }
    let at = run.begin.elapsed().as_secs_f64();
    let healed = heal(run, fault, broker);
    match &healed {
        Ok(took) => {
            println!("{at:7.1} s  {what}: acknowledgements after {:.1} s", took.as_secs_f64());
        }
        Err(_) => println!("{at:7.1} s  {what}: DOES NOT HEAL"),
    }
    healed.map(drop).with_context(|| format!("{what} at {at:.1} s"))
}

pub(super) fn next(broker: u16) -> u16 {
    broker % BROKERS + 1
}

fn description(kind: Kind, broker: &str) -> String {
    match kind {
        Kind::Kill => format!("kill {broker}"),
        Kind::Suspend => format!("suspend {broker}"),
        Kind::Stop => format!("stop {broker}"),
        Kind::FailDirectory => format!("fail a log directory of {broker}"),
        Kind::Empty => format!("kill and empty {broker}"),
        Kind::KillActive => format!("kill {broker} with the active controller"),
        Kind::LosePower => format!("cut the power of {broker}"),
        Kind::Lose => format!("lose packets of {broker}"),
        Kind::Delay => format!("delay packets of {broker}"),
        Kind::ClockAhead => format!("put the clock of {broker} forward"),
        Kind::ClockBehind => format!("put the clock of {broker} back"),
        Kind::StoreOutage => "make the store unavailable".to_owned(),
        Kind::Cut(Way::All) => format!("cut {broker} off"),
        Kind::Cut(Way::Incoming) => format!("cut the way to {broker}"),
        Kind::Cut(Way::Outgoing) => format!("cut the way from {broker}"),
        Kind::Cut(Way::Nodes) => format!("cut {broker} off from other nodes"),
        Kind::Cut(Way::Controllers) => format!("cut {broker} off from other controllers"),
        Kind::Cut(Way::Brokers) => format!("cut {broker} off from other brokers"),
        Kind::Disk(fault) => match fault {
            DiskFault::SaturateLink => format!("saturate a slow link to {broker}"),
            DiskFault::FlipBits(NodeState::Running) => format!("flip bits while {broker} runs"),
            DiskFault::FlipBits(NodeState::Stopped) => format!("stop {broker} and flip bits"),
            DiskFault::FlipBits(NodeState::Killed) => format!("kill {broker} and flip bits"),
            DiskFault::BreakSectors => format!("make sectors of {broker} unreadable"),
            DiskFault::Hang => format!("hang the disk of {broker}"),
            DiskFault::Empty => format!("empty the volume of {broker}"),
            DiskFault::RollBack => format!("roll back the volume of {broker}"),
            DiskFault::RollBackAfterOutage => {
                format!("roll back the volume of {broker} after a full outage")
            }
        },
    }
}

fn heal(run: &Run<impl Nodes>, fault: &Fault, broker: u16) -> Result<Duration> {
    run.cluster.prepare(fault, broker)?;
    let second = fault.second.map(|kind| Fault { kind, ..*fault });
    if let Some(second) = &second {
        strike(&run.cluster, second, next(broker))?;
    }
    let healed = heal_first(run, fault, broker);
    if let Some(second) = &second {
        mend(&run.cluster, second, next(broker))?;
    }
    let took = healed?;
    run.watch.wait_for_replicas(run.replicas as u64, WITHIN)?;
    run.cluster.check_ready()?;
    Ok(took)
}

fn heal_first(run: &Run<impl Nodes>, fault: &Fault, broker: u16) -> Result<Duration> {
    let begin = Instant::now();
    strike(&run.cluster, fault, broker)?;
    let mark = run.journal.mark();
    if fault.is_brief {
        mend(&run.cluster, fault, broker)?;
    }
    let mut acknowledged = run.journal.wait_for_acknowledgements(&mark, WITHIN);
    let took = begin.elapsed();
    // Also after a failure, so that the clients can come to an end.
    if !fault.is_brief {
        if acknowledged.is_ok() && fault.lasts > took {
            thread::sleep(fault.lasts - took);
            acknowledged = run.journal.wait_for_acknowledgements(&run.journal.mark(), WITHIN);
        }
        mend(&run.cluster, fault, broker)?;
    }
    acknowledged.map(|()| took)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_brokers_lead_equally_many_partitions() {
        assert_eq!(replicas(3)[..4], [[1, 2, 3], [2, 3, 1], [3, 1, 2], [1, 2, 3]]);
        assert_eq!(replicas(1), [[1], [2], [3], [1], [2], [3]]);
    }
}
