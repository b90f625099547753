//! The faults of a cluster. Several are under way at a time; each ends after a while, and all of
//! them when a phase does.
//!
//! Records are promised to survive the loss of one machine's memory at a time. So in each phase
//! either one broker alone may lose its power, and no other one is killed, or any may be killed.
//! Controllers write to the disk before they answer, and any of them may lose its power.
//!
//! With `flush.messages=1` records must also survive when all nodes lose power at once. In runs
//! with that setting, one fault of each phase is such an outage.

use super::layout::{Layout, address, has_power_outages};
use super::machines::Machines;
use crate::clients::{CLIENTS, ClientParts};
use crate::faults::{calm, slow};
use crate::random::{between, happens};
use context::random::Random;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;
use tokio::time::{Instant, sleep, sleep_until};

/// The longest time that a fault lasts.
const LASTS_MS: u64 = 12_000;
/// Many are over before anybody else has noticed, or strike while others recover.
const SHORT_MS: u64 = 1_000;

#[derive(Debug, Clone, PartialEq, Eq)]
enum Fault {
    /// A machine loses its power, and has it again.
    PowerLoss(i32),
    /// A node is killed and started again.
    Kill(i32),
    /// All brokers are killed at once.
    KillAll,
    /// A node is stopped and started again.
    Stop(i32),
    /// The next flush of a log fails; the node gives up, and its machine is started again.
    FailedSync(i32),
    /// A disk has no space left.
    Full(i32),
    /// A disk answers nothing.
    Stall(i32),
    /// Nothing goes these ways.
    Held(Vec<(IpAddr, IpAddr)>),
    /// All connections between two machines are reset.
    Reset(IpAddr, IpAddr),
    /// The network is slow for everybody, and loses connections.
    Slow,
}

/// The faults of one phase.
pub(super) struct Faults<'r> {
    random: &'r Random,
    nodes: Vec<i32>,
    brokers: &'static [i32],
    parts: ClientParts,
    /// The only broker that may lose what it has not synced; none if brokers are only killed.
    victim: Option<i32>,
    only_kills: bool,
    /// With the end of each.
    under_way: Vec<(Instant, Fault)>,
}

impl<'r> Faults<'r> {
    pub(super) fn new(layout: Layout, random: &'r Random, parts: &ClientParts) -> Self {
        let brokers = layout.brokers();
        let victim = brokers[random.below(brokers.len())];
        Self {
            random,
            nodes: layout.nodes(),
            brokers,
            parts: parts.clone(),
            victim: happens(random, 60).then_some(victim),
            only_kills: false,
            under_way: Vec::new(),
        }
    }

    /// Restricts the faults to kills of one broker or of all brokers.
    pub(super) fn only_kills(self) -> Self {
        Self { only_kills: true, ..self }
    }

    /// Lets so many faults happen, and ends them all.
    pub(super) async fn run(mut self, machines: &mut Machines, count: u32) {
        let outage_step =
            has_power_outages(self.parts.seed).then(|| self.random.below(count as usize));
        for step in 0..count as usize {
            let next = Instant::now() + self.duration(5_000);
            while let Some(end) = self.next_end().filter(|end| *end < next) {
                sleep_until(end).await;
                self.end_due(machines);
                machines.tend().await;
            }
            sleep_until(next).await;
            machines.tend().await;
            if outage_step == Some(step) {
                self.cut_all_power(machines);
                continue;
            }
            let fault = self.draw();
            self.parts.record("faults", &format!("{fault:?}"));
            self.begin(&fault, machines);
            self.under_way.push((Instant::now() + self.duration(LASTS_MS), fault));
        }
        if happens(self.random, 50) {
            sleep(self.duration(LASTS_MS)).await;
        }
        self.parts.record("faults", "all end");
        for (end, _) in &mut self.under_way {
            *end = Instant::now();
        }
        self.end_due(machines);
    }

    /// Cuts the power of all machines at the same instant; each gets it back at its own time.
    fn cut_all_power(&mut self, machines: &mut Machines) {
        self.parts.record("faults", "all nodes lose power");
        self.parts.checker.lock().power_outage_begins();
        for id in self.nodes.clone() {
            machines.cut_power(id);
            self.under_way.push((Instant::now() + self.duration(LASTS_MS), Fault::PowerLoss(id)));
        }
    }

    fn duration(&self, longest_ms: u64) -> Duration {
        let longest_ms = if happens(self.random, 40) { SHORT_MS } else { longest_ms };
        Duration::from_millis(between(self.random, 0, longest_ms))
    }

    fn next_end(&self) -> Option<Instant> {
        self.under_way.iter().map(|(end, _)| *end).min()
    }

    fn end_due(&mut self, machines: &mut Machines) {
        let now = Instant::now();
        let ended: Vec<_> = self.under_way.extract_if(.., |(end, _)| *end <= now).collect();
        let is_held = |way: &(IpAddr, IpAddr)| {
            let holds = |(_, fault): &(Instant, Fault)| match fault {
                Fault::Held(ways) => ways.contains(way),
                _ => false,
            };
            self.under_way.iter().any(holds)
        };
        for (_, fault) in ended {
            match fault {
                Fault::PowerLoss(id) | Fault::Kill(id) | Fault::Stop(id) => machines.start(id),
                Fault::Held(ways) => {
                    for (from, to) in ways.into_iter().filter(|way| !is_held(way)) {
                        machines.network().release(from, to);
                    }
                }
                Fault::Full(id) if !self.is_under_way(&Fault::Full(id)) => {
                    machines.disk(id).set_capacity(None);
                }
                Fault::Stall(id) if !self.is_under_way(&Fault::Stall(id)) => {
                    machines.disk(id).resume();
                }
                Fault::FailedSync(id) => machines.cancel_sync_failure(id),
                Fault::KillAll => self.brokers.iter().for_each(|id| machines.start(*id)),
                Fault::Slow if !self.is_under_way(&Fault::Slow) => {
                    machines.network().set_faults(calm());
                }
                Fault::Full(_) | Fault::Stall(_) | Fault::Reset(..) | Fault::Slow => {}
            }
        }
    }

    fn is_under_way(&self, fault: &Fault) -> bool {
        self.under_way.iter().any(|(_, other)| other == fault)
    }

    fn draw(&self) -> Fault {
        let random = self.random;
        if self.only_kills {
            let broker = Fault::Kill(self.brokers[random.below(self.brokers.len())]);
            return if happens(random, 15) { Fault::KillAll } else { broker };
        }
        let node = self.nodes[random.below(self.nodes.len())];
        let mut others: BTreeSet<IpAddr> = self.nodes.iter().map(|id| address(*id)).collect();
        others.insert(CLIENTS);
        others.remove(&address(node));
        let others: Vec<IpAddr> = others.into_iter().collect();
        let (own, other) = (address(node), others[random.below(others.len())]);
        let is_broker = self.brokers.contains(&node);
        match (random.below(16), self.victim) {
            (0..=2, Some(victim)) if is_broker => Fault::PowerLoss(victim),
            (0..=2, None) if is_broker => Fault::Kill(node),
            (0..=2, _) => Fault::PowerLoss(node),
            (3 | 4, _) => Fault::Stop(node),
            (5, _) => Fault::Held(others.iter().map(|other| (own, *other)).collect()),
            (6, _) => {
                let both = others.iter().flat_map(|other| [(own, *other), (*other, own)]);
                Fault::Held(both.collect())
            }
            (7, _) => Fault::Held(vec![(own, other)]),
            (8, _) => Fault::Held(vec![(other, own)]),
            (9 | 10, _) => Fault::Full(node),
            (11, _) => Fault::Stall(node),
            (12, Some(victim)) => Fault::FailedSync(victim),
            (12, None) => Fault::KillAll,
            (13, _) => Fault::Slow,
            _ => Fault::Reset(own, other),
        }
    }

    fn begin(&self, fault: &Fault, machines: &mut Machines) {
        let mut checker = self.parts.checker.lock();
        let counters = &mut checker.counters;
        let counter = match fault {
            Fault::PowerLoss(_) => &mut counters.power_losses,
            Fault::Kill(_) | Fault::KillAll => &mut counters.kills,
            Fault::Stop(_) => &mut counters.clean_stops,
            Fault::FailedSync(_) => &mut counters.failed_syncs,
            Fault::Full(_) => &mut counters.disk_fills,
            Fault::Stall(_) => &mut counters.disk_stalls,
            Fault::Held(_) => &mut counters.holds,
            Fault::Reset(..) => &mut counters.resets,
            Fault::Slow => &mut counters.slow_networks,
        };
        *counter += 1;
        drop(checker);
        match fault {
            Fault::PowerLoss(id) => machines.cut_power(*id),
            Fault::Kill(id) => machines.kill(*id),
            Fault::KillAll => self.brokers.iter().for_each(|id| machines.kill(*id)),
            Fault::Stop(id) => machines.stop(*id),
            Fault::FailedSync(id) => machines.fail_sync(*id),
            Fault::Full(id) => machines.disk(*id).set_capacity(Some(0)),
            Fault::Stall(id) => machines.disk(*id).stall(),
            Fault::Held(ways) => {
                ways.iter().for_each(|(from, to)| machines.network().hold(*from, *to));
            }
            Fault::Reset(one, other) => machines.network().reset(*one, *other),
            Fault::Slow => machines.network().set_faults(slow(self.random)),
        }
    }
}
