//! Says which rules and goals a cluster does not meet, and what is in the way.

use std::collections::BTreeMap;
use std::fmt;

use crate::goals::{LEADER_GOALS, REPLICA_GOALS, is_optimizable, leader_loads, replica_loads};
use crate::layout::{Layout, Part};
use crate::loads::{BYTES, COUNT, Loads, RATE, TOPIC};
use crate::rules::{open_racks, violates};
use crate::{BrokerState, Goal, Reason, Scope};

/// The most partitions, topics or brokers that a message names.
const NAME_COUNT_MAX: usize = 5;

/// A rule or a goal that is not met.
#[derive(Debug, Clone, PartialEq)]
pub struct Shortfall {
    pub reason: Reason,
    pub cause: Cause,
    /// The partitions that violate a rule. For a goal or a full disk, the brokers or topics.
    pub subjects: Vec<String>,
}

#[derive(Debug, Clone, PartialEq)]
pub enum Cause {
    /// No replica is left to copy from.
    NoLeader,
    /// The partitions are being reassigned, are excluded, or have replicas out of sync.
    Held,
    TooFewBrokers,
    NoSpace,
    /// The partitions have a replica on a cordoned or unregistered broker that cannot be replaced.
    Refused,
    /// No other replica is in sync.
    NoSuccessor,
    /// One partition has more than a broker's fair share of the load.
    Dominant {
        partition: String,
        share: f64,
    },
    UnequalRacks,
    UnequalDisks,
    /// Any further move would cost too much, or would harm another goal as much as it helps.
    NotWorthIt,
}

pub(crate) fn find(layout: &Layout<'_>) -> Vec<Shortfall> {
    let scope = layout.settings.scope;
    let rules: &[Reason] = match scope {
        Scope::All | Scope::Rules => &[Reason::MissingReplica, Reason::Racks, Reason::Drain],
        Scope::Replacements => &[Reason::MissingReplica, Reason::Drain],
        Scope::Leaders | Scope::Maintenance => &[],
    };
    let mut found = Vec::new();
    rules.iter().for_each(|rule| found.extend(of_rule(layout, *rule)));
    if matches!(scope, Scope::All | Scope::Rules) {
        found.extend(of_disks(layout));
    }
    if scope != Scope::Replacements {
        found.extend(of_maintenance(layout));
    }
    if scope == Scope::All {
        found.extend(of_goals(layout, &replica_loads(layout), REPLICA_GOALS));
    }
    if matches!(scope, Scope::All | Scope::Leaders) {
        found.extend(of_goals(layout, &leader_loads(layout), LEADER_GOALS));
    }
    found
}

fn name(layout: &Layout<'_>, part: &Part<'_>) -> String {
    format!("{}-{}", layout.cluster.topics[part.topic].name, part.source.index)
}

fn of_rule(layout: &Layout<'_>, reason: Reason) -> Vec<Shortfall> {
    let (racks, mut found) = (open_racks(layout), Vec::<Shortfall>::new());
    for part in &layout.parts {
        let slots = || part.slots.clone();
        let count = slots().filter(|slot| violates(layout, &racks, *slot, reason)).count();
        if count == 0 {
            continue;
        }
        let is_free =
            |node: &usize| layout.nodes[*node].is_open && layout.slot_on(part, *node).is_none();
        let free_count = (0..layout.nodes.len()).filter(is_free).count();
        let is_refused =
            |slot| layout.node_of(slot).is_refused && !violates(layout, &racks, slot, reason);
        let cause = if part.source.leader.is_none() {
            Cause::NoLeader
        } else if !layout.may_change(part) {
            Cause::Held
        } else if slots().any(is_refused) {
            Cause::Refused
        } else if free_count < if reason == Reason::Racks { 1 } else { count } {
            Cause::TooFewBrokers
        } else {
            Cause::NoSpace
        };
        match found.iter_mut().find(|known| known.cause == cause) {
            Some(known) => known.subjects.push(name(layout, part)),
            None => found.push(Shortfall { reason, cause, subjects: vec![name(layout, part)] }),
        }
    }
    found
}

fn of_disks(layout: &Layout<'_>) -> Option<Shortfall> {
    let is_over = |volume: usize| layout.volumes[volume].excess(layout.settings.disk_limit) > 0.0;
    let full = layout.nodes.iter().filter(|node| {
        let mut folders = layout.folders[node.folders.clone()].iter();
        node.state == BrokerState::Live && folders.any(|folder| is_over(folder.volume))
    });
    let subjects = Vec::from_iter(full.map(|node| format!("broker {}", node.id)));
    let (reason, cause) = (Reason::FullDisk, Cause::NoSpace);
    (!subjects.is_empty()).then_some(Shortfall { reason, cause, subjects })
}

fn of_maintenance(layout: &Layout<'_>) -> Option<Shortfall> {
    let stuck = layout.parts.iter().filter(|part| {
        let leader = layout.planned_leader(part).map(|slot| layout.node_of(slot));
        leader.is_some_and(|node| node.state == BrokerState::Maintenance)
    });
    let subjects = Vec::from_iter(stuck.map(|part| name(layout, part)));
    let (reason, cause) = (Reason::Maintenance, Cause::NoSuccessor);
    (!subjects.is_empty()).then_some(Shortfall { reason, cause, subjects })
}

fn of_goals(layout: &Layout<'_>, loads: &Loads, goals: [Goal; 4]) -> Vec<Shortfall> {
    let mut found = Vec::new();
    for kind in [BYTES, RATE, COUNT] {
        let is_outside = |node: &&usize| {
            loads.load(**node, kind).is_some_and(|(load, band)| load < band.low || load > band.high)
        };
        let outside = loads.members.iter().filter(is_outside);
        let subjects = Vec::from_iter(outside.map(|it| format!("broker {}", layout.nodes[*it].id)));
        if !subjects.is_empty() {
            let cause = dominant(layout, loads, kind).unwrap_or_else(|| cause(layout, goals[kind]));
            found.push(Shortfall { reason: Reason::Goal(goals[kind]), cause, subjects });
        }
    }
    let topics = loads.uneven_topics().map(|topic| layout.cluster.topics[topic].name.to_string());
    let (subjects, goal) = (Vec::from_iter(topics), goals[TOPIC]);
    if !subjects.is_empty() {
        found.push(Shortfall { reason: Reason::Goal(goal), cause: cause(layout, goal), subjects });
    }
    found
}

/// Returns the partition that alone exceeds the band of every broker.
fn dominant(layout: &Layout<'_>, loads: &Loads, kind: usize) -> Option<Cause> {
    let amount = |part: &Part<'_>| [part.size, part.rate, 0.0][kind];
    let largest = layout.parts.iter().max_by(|one, other| amount(one).total_cmp(&amount(other)))?;
    let mut bands = loads.members.iter().filter_map(|node| loads.load(*node, kind));
    bands.all(|(_, band)| amount(largest) > band.high).then(|| Cause::Dominant {
        partition: name(layout, largest),
        share: amount(largest) / layout.parts.iter().map(amount).sum::<f64>(),
    })
}

/// Returns the most likely reason why a goal is not met.
fn cause(layout: &Layout<'_>, goal: Goal) -> Cause {
    let open = || layout.nodes.iter().filter(|node| node.is_open);
    let mut rack_sizes = BTreeMap::new();
    open().for_each(|node| *rack_sizes.entry(node.rack).or_insert(0) += 1);
    let volumes = || open().flat_map(|node| &layout.folders[node.folders.clone()]);
    let capacities = || volumes().filter_map(|folder| layout.volumes[folder.volume].capacity);
    let (least, most) = (capacities().fold(f64::MAX, f64::min), capacities().fold(0.0, f64::max));
    let limit = layout.settings.disk_limit - layout.settings.tolerance / 10.0;
    let is_copied = REPLICA_GOALS.contains(&goal);
    let is_held =
        |part: &&Part<'_>| !is_optimizable(layout, part) || part.source.size_bytes.is_none();
    if layout.parts.iter().filter(is_held).count() * 10 > layout.parts.len() {
        Cause::Held
    } else if is_copied && volumes().any(|folder| layout.volumes[folder.volume].excess(limit) > 0.0)
    {
        Cause::NoSpace
    } else if is_copied && rack_sizes.values().min() != rack_sizes.values().max() {
        Cause::UnequalRacks
    } else if is_copied && most > least * (1.0 + 2.0 * layout.settings.tolerance) {
        Cause::UnequalDisks
    } else {
        Cause::NotWorthIt
    }
}

impl Shortfall {
    /// Returns the first few subjects, and the number of the others.
    pub fn names(&self) -> String {
        match self.subjects.split_at(self.subjects.len().min(NAME_COUNT_MAX)) {
            (named, []) => named.join(", "),
            (named, others) => format!("{} and {} more", named.join(", "), others.len()),
        }
    }

    /// Returns true if a rule is not met. A goal that is not met puts no data at risk.
    pub const fn is_rule(&self) -> bool {
        !matches!(self.reason, Reason::Goal(_))
    }
}

impl fmt::Display for Shortfall {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Cannot {} ({}", self.reason, self.names())?;
        let cause = match &self.cause {
            Cause::NoLeader => "there is no leader to copy from",
            Cause::Held => {
                "partitions cannot move while they are excluded, are being reassigned, are out of \
                 sync or have an unknown size"
            }
            Cause::TooFewBrokers => "too few other brokers can take a replica",
            Cause::NoSpace => "no suitable disk has room within its limit",
            Cause::Refused => {
                "a replica on a cordoned or unregistered broker would have to move too, and no \
                 broker can take that replica"
            }
            Cause::NoSuccessor => "no other replica can take over the leadership",
            Cause::UnequalRacks => {
                "each partition is spread over the racks, which have different numbers of brokers"
            }
            Cause::UnequalDisks => {
                "the disks have different sizes, so equal disk use and equal load conflict"
            }
            Cause::NotWorthIt => "any further move would cost too much or harm another goal",
            Cause::Dominant { partition, share } => {
                let load =
                    if self.reason == Reason::Goal(Goal::DiskUse) { "data" } else { "writes" };
                let percent = share * 100.0;
                return write!(formatter, "): {partition} alone has {percent:.0} % of the {load}.");
            }
        };
        write!(formatter, "): {cause}.")
    }
}
