//! Faults, in an order that only the seed decides.

use std::time::Duration;

use fastrand::Rng;

/// A kind of fault.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Kind {
    /// The process of a broker is killed.
    Kill,
    /// It is suspended, so that its connections stay open and nothing answers.
    Suspend,
    /// It is stopped cleanly.
    Stop,
    /// One of its log directories fails.
    FailDirectory,
    /// It is killed and comes back with empty log directories, but for that of the metadata.
    Empty,
    /// The node whose controller is active is killed.
    KillActive,
    /// Its machine loses power, and with it what was not synced.
    LosePower,
    /// It loses the packets that come or go this way.
    Cut(Way),
    /// It loses some of all packets.
    Lose,
    /// Packets from and to it take longer.
    Delay,
    /// Its clock is minutes ahead.
    ClockAhead,
    ClockBehind,
    Disk(DiskFault),
    /// No broker reaches the store of `--tier`.
    StoreOutage,
}

/// A fault of `--disks`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum DiskFault {
    /// A producer writes faster than the link of this follower can replicate.
    SaturateLink,
    FlipBits(NodeState),
    /// Reads of some sectors fail with EIO.
    BreakSectors,
    Hang,
    /// The node is killed and loses its whole volume, including the metadata log.
    Empty,
    /// The node is killed and returns with a snapshot of its volume.
    RollBack,
    /// The same after all nodes have failed at once.
    RollBackAfterOutage,
}

/// The state of a node while its files are damaged.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum NodeState {
    Running,
    Stopped,
    Killed,
}

/// Packets from and to a machine, of which the others lose none.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Way {
    All,
    /// Those to the machine.
    Incoming,
    /// Those from it.
    Outgoing,
    /// Between nodes; clients reach all of them.
    Nodes,
    /// Between nodes, those from and to controllers.
    Controllers,
    /// Between nodes, those from and to brokers.
    Brokers,
}

/// Each of this many faults in a row is one of these, so that short runs have all kinds.
const DECK: [Kind; 8] = [
    Kind::Kill,
    Kind::Kill,
    Kind::Suspend,
    Kind::Suspend,
    Kind::Stop,
    Kind::FailDirectory,
    Kind::Empty,
    Kind::KillActive,
];

/// The same for nodes that have a machine each.
const DECK_OF_MACHINES: [Kind; 16] = [
    Kind::Kill,
    Kind::KillActive,
    Kind::Suspend,
    Kind::Stop,
    Kind::LosePower,
    Kind::LosePower,
    Kind::Cut(Way::All),
    Kind::Cut(Way::Incoming),
    Kind::Cut(Way::Outgoing),
    Kind::Cut(Way::Nodes),
    Kind::Cut(Way::Controllers),
    Kind::Cut(Way::Brokers),
    Kind::Lose,
    Kind::Delay,
    Kind::ClockAhead,
    Kind::ClockBehind,
];
const DECK_OF_DISKS: [DiskFault; 9] = [
    DiskFault::SaturateLink,
    DiskFault::FlipBits(NodeState::Running),
    DiskFault::FlipBits(NodeState::Stopped),
    DiskFault::FlipBits(NodeState::Killed),
    DiskFault::BreakSectors,
    DiskFault::Hang,
    DiskFault::Empty,
    DiskFault::RollBack,
    DiskFault::RollBackAfterOutage,
];
/// With these a machine still does its part, so that another one may have a fault as well.
const MILD: [Kind; 4] = [Kind::Lose, Kind::Delay, Kind::ClockAhead, Kind::ClockBehind];
/// Longest time for which the cluster has to go on without a machine.
const LASTS_MS_MAX: u64 = 8_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Fault {
    pub(super) kind: Kind,
    /// The broker that it hits is the leader of this partition, unless `is_beside` is set.
    pub(super) partition: u32,
    pub(super) is_beside: bool,
    /// It is mended at once, before the others take over.
    pub(super) is_brief: bool,
    /// Time for which the others have to go on before it is mended.
    pub(super) lasts: Duration,
    /// Index of the log directory that fails.
    pub(super) directory: usize,
    /// A fault that the next broker has at the same time.
    pub(super) second: Option<Kind>,
    /// Decides the details of a [`DiskFault`], such as the bits that flip.
    pub(super) seed: u64,
}

/// So many faults of the wanted kinds for a topic with this many partitions. Without other replicas
/// there are none that lose records, and all are brief.
pub(super) fn plan(
    seed: u64,
    count: usize,
    partitions: u32,
    has_replicas: bool,
    is_wanted: impl Fn(Kind) -> bool,
) -> Vec<Fault> {
    let mut deck = DECK.to_vec();
    deck.retain(|kind| is_wanted(*kind) && (has_replicas || *kind != Kind::Empty));
    deal(&mut Rng::with_seed(seed), &deck, count, |random, kind| {
        fault_of_process(random, kind, partitions, has_replicas)
    })
}

/// The same with outages of the store, on their own and during one in four other faults.
pub(super) fn plan_for_tier(
    seed: u64,
    count: usize,
    partitions: u32,
    has_replicas: bool,
    is_wanted: impl Fn(Kind) -> bool,
) -> Vec<Fault> {
    let mut deck = Vec::from_iter(DECK.into_iter().chain([Kind::StoreOutage]));
    deck.retain(|kind| is_wanted(*kind) && (has_replicas || *kind != Kind::Empty));
    deal(&mut Rng::with_seed(seed), &deck, count, |random, kind| {
        let fault = fault_of_process(random, kind, partitions, has_replicas);
        if kind == Kind::StoreOutage {
            let lasts = Duration::from_millis(random.u64(LASTS_MS_MAX / 4..LASTS_MS_MAX));
            Fault { is_brief: false, lasts, ..fault }
        } else {
            Fault { second: (random.u64(..4) == 0).then_some(Kind::StoreOutage), ..fault }
        }
    })
}

/// The faults for nodes that have a machine each.
pub(super) fn plan_for_machines(
    seed: u64,
    count: usize,
    partitions: u32,
    is_wanted: impl Fn(Kind) -> bool,
) -> Vec<Fault> {
    let mut deck = DECK_OF_MACHINES.to_vec();
    deck.retain(|kind| is_wanted(*kind));
    deal(&mut Rng::with_seed(seed), &deck, count, |random, kind| Fault {
        kind,
        partition: random.u32(..partitions),
        is_beside: random.u64(..4) == 0,
        is_brief: random.u64(..4) == 0,
        lasts: Duration::from_millis(random.u64(..LASTS_MS_MAX)),
        directory: 0,
        second: (random.u64(..4) == 0).then(|| MILD[random.usize(..MILD.len())]),
        seed: 0,
    })
}

/// The faults of `--disks`.
pub(super) fn plan_for_disks(
    seed: u64,
    count: usize,
    partitions: u32,
    is_wanted: impl Fn(Kind) -> bool,
) -> Vec<Fault> {
    let mut deck = DECK_OF_DISKS.map(Kind::Disk).to_vec();
    deck.retain(|kind| is_wanted(*kind));
    deal(&mut Rng::with_seed(seed), &deck, count, |random, kind| Fault {
        kind,
        partition: random.u32(..partitions),
        is_beside: random.u64(..4) == 0,
        is_brief: match kind {
            // No node is left to acknowledge records.
            Kind::Disk(DiskFault::RollBackAfterOutage) => true,
            Kind::Disk(DiskFault::Empty | DiskFault::RollBack) => random.u64(..3) == 0,
            _ => false,
        },
        lasts: Duration::ZERO,
        directory: 0,
        second: None,
        seed: random.u64(..),
    })
}

fn fault_of_process(random: &mut Rng, kind: Kind, partitions: u32, has_replicas: bool) -> Fault {
    Fault {
        kind,
        partition: random.u32(..partitions),
        is_beside: random.u64(..4) == 0,
        is_brief: random.u64(..3) == 0 || !has_replicas,
        lasts: Duration::ZERO,
        directory: random.usize(..2),
        second: None,
        seed: 0,
    }
}

fn deal(
    random: &mut Rng,
    kinds: &[Kind],
    count: usize,
    mut fault: impl FnMut(&mut Rng, Kind) -> Fault,
) -> Vec<Fault> {
    let mut faults = Vec::new();
    while faults.len() < count && !kinds.is_empty() {
        let mut deck = kinds.to_vec();
        while !deck.is_empty() {
            let kind = deck.swap_remove(random.usize(..deck.len()));
            faults.push(fault(random, kind));
        }
    }
    faults.truncate(count);
    faults
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_always_gives_the_same_faults_and_more_of_them_begin_the_same() {
        let long = plan(7, 30, 6, true, |_| true);
        assert_eq!(plan(7, 20, 6, true, |_| true), long[..20]);
        assert_ne!(plan(8, 30, 6, true, |_| true), long);
    }

    #[test]
    fn a_short_run_has_all_kinds() {
        let has_all = |faults: Vec<Fault>, deck: &[Kind]| {
            let kinds: Vec<Kind> = faults.iter().map(|fault| fault.kind).collect();
            assert!(deck.iter().all(|kind| kinds.contains(kind)), "{kinds:?}");
        };
        has_all(plan(1, DECK.len(), 6, true, |_| true), &DECK);
        has_all(plan_for_tier(1, DECK.len() + 1, 6, true, |_| true), &[Kind::StoreOutage]);
        let count = DECK_OF_MACHINES.len();
        has_all(plan_for_machines(1, count, 6, |_| true), &DECK_OF_MACHINES);
        let deck = DECK_OF_DISKS.map(Kind::Disk);
        has_all(plan_for_disks(1, deck.len(), 6, |_| true), &deck);
    }

    #[test]
    fn there_are_no_faults_of_other_kinds_than_the_wanted_ones() {
        let faults = plan(1, 3, 6, true, |kind| kind == Kind::Stop);
        assert!(faults.len() == 3 && faults.iter().all(|fault| fault.kind == Kind::Stop));
        assert_eq!(plan(1, 3, 6, true, |_| false), []);
    }

    #[test]
    fn without_replicas_nothing_is_emptied_and_all_is_mended_at_once() {
        let faults = plan(1, 100, 6, false, |_| true);
        assert!(faults.iter().all(|fault| fault.kind != Kind::Empty && fault.is_brief));
    }
}
