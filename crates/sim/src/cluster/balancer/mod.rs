//! Five brokers whose balancers run in the mode `continuous`, with the clients and the faults of
//! the cluster simulation. In each phase, one broker also stays down until its replicas have been
//! rebuilt elsewhere. That broker then returns, and is filled again during further faults.
//!
//! The invariants of `checker` apply, including those of `checker::moves`. In addition:
//! - `healed`: the balancer rebuilds all replicas of a broker that stays down.
//! - `replicas`: the assigned brokers have the same log, and no other broker keeps a copy.

mod host;

use std::collections::BTreeMap;
use std::fmt;
use std::ops::AddAssign;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use balancer::Limits;
use balancer::automatic::{Mode, Settings};
use context::random::Random;
use protocol::topic::METADATA_TOPIC;
use tokio::sync::mpsc;
use tokio::task::{LocalSet, spawn_local};
use tokio::time::{Instant, sleep};

use super::faults::Faults;
use super::layout::Layout;
use super::{Cluster, FAULTS_MAX, NO_COMPACTION, QUIET, recovery, run_with_layout};
use crate::checker::Checker;
use crate::checker::moves::Moves;
use crate::clients::auditor::{Auditor, logged_commits};
use crate::files::{self, logs};
use crate::random::{self, between};
use crate::simulation::Outcome;

use host::Balancers;

/// Many of the ordinary faults outlast this threshold, so that brokers return during their healing.
const FAILURE_THRESHOLD: Duration = Duration::from_secs(3);
/// Small fetches and a short quota window let a throttle slow down the copy of a small partition.
/// After a power outage, a partition waits only briefly for the replica of the absent broker.
const PROPERTIES: &str = "\
replica.fetch.max.bytes=4000
replication.quota.window.num=2
klamm.unclean.recovery.timeout.ms=10000
";
/// The seed selects the first throttle. Under the low one, copies last long enough to meet faults.
/// The throttle may rise fourfold, because the traffic of in-sync replicas can use all of it.
const BYTES_PER_SECOND: [u64; 2] = [15_000, 10 << 20];
/// The longest time without faults until the balancer has finished.
const SETTLED_WITHIN: Duration = Duration::from_secs(180);
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

// Name, printed form, and the least count in a hundred runs.
counters! {
    /// Records that were acknowledged.
    acked "acked" 20_000,
    /// Replicas that were copied to another broker.
    copies "copies" 1_000,
    /// Reassignments that were canceled.
    cancellations "cancellations" 0,
    /// Completed steps that gave a partition another leader.
    leader_moves "leader-moves" 200,
    /// Times that a throttle was set or changed.
    throttles "throttles" 1_000,
    /// Outages after which a broker had no replica left.
    healed "healed" 100,
    /// Pauses of an executor.
    pauses "pauses" 50,
    /// Times that another broker continued an order.
    failovers "failovers" 30,
}

/// Runs a seed with this number of faults.
pub fn run_balancer(seed: u64, steps: u32) -> Outcome<Counters> {
    let mut counters = Counters::default();
    let outcome = run_with_layout(seed, Layout::Wide, NO_COMPACTION, async |cluster| {
        let random = random::stream(seed, "balancers");
        let rate = BYTES_PER_SECOND[random.below(BYTES_PER_SECOND.len())];
        let settings = Settings {
            mode: Mode::Continuous,
            needs_all_brokers: false,
            failure_threshold: Some(FAILURE_THRESHOLD),
            limits: Limits { rate_min: rate, rate_max: 4 * rate, ..Limits::default() },
            excluded_topics: Vec::new(),
        };
        let (parts, (own, may_pause, last_step)) = (cluster.parts.clone(), Default::default());
        let balancers =
            Rc::new(Balancers { parts, settings, random, counters: own, may_pause, last_step });
        let lived = LocalSet::new().run_until(cluster.live_with_balancers(&balancers, steps)).await;
        counters = balancers.counters.take();
        lived
    });
    counters.acked = outcome.counters.acked;
    Outcome { hash: outcome.hash, counters, violation: outcome.violation }
}

impl Cluster {
    async fn live_with_balancers(
        &mut self,
        balancers: &Rc<Balancers>,
        steps: u32,
    ) -> Result<(), String> {
        let (sender, processes) = mpsc::unbounded_channel();
        self.machines.processes = Some(sender);
        self.machines.configure(PROPERTIES);
        spawn_local(Rc::clone(balancers).run(processes));
        self.start().await?;
        let (random, mut left) = (random::stream(self.parts.seed, "faults"), steps);
        while left > 0 && !self.is_broken() {
            let [while_absent, while_refilled] = [(); 2].map(|()| {
                let fault_count = left.min(between(&random, 1, FAULTS_MAX) as u32);
                left -= fault_count;
                fault_count
            });
            let clients = self.workload.spawn(&self.parts);
            balancers.may_pause.set(true);
            self.suffer_outage(&random, while_absent).await?;
            balancers.counters.borrow_mut().healed += 1;
            if while_refilled > 0 {
                let faults = Faults::new(self.layout, &random, &self.parts);
                faults.run(&mut self.machines, while_refilled).await;
                recovery::wait(&self.parts, &mut self.machines).await?;
            }
            // The last pause ends while the progress of the clients is watched.
            balancers.may_pause.set(false);
            self.watch_progress().await;
            drop(clients);
            sleep(QUIET).await;
            let moves = self.audit_moves().await?;
            let counters = &mut *balancers.counters.borrow_mut();
            (counters.copies, counters.cancellations, counters.throttles) =
                (moves.copy_count, moves.cancellation_count, moves.throttle_count);
            self.parts.life += 1;
        }
        Ok(())
    }

    /// Keeps one broker down during the faults, and afterward until it has no replicas. The broker
    /// stops cleanly, because a kill beside a power loss may lose acknowledged records.
    async fn suffer_outage(&mut self, random: &Random, fault_count: u32) -> Result<(), String> {
        let id = self.layout.brokers()[random.below(self.layout.brokers().len())];
        sleep(Duration::from_millis(between(random, 2_000, 10_000))).await;
        self.parts.record("faults", &format!("{id} stops until it is replaced"));
        self.machines.stop(id);
        self.machines.absent = Some(id);
        recovery::until(async || {
            self.machines.tend().await;
            self.machines.stopping().map_or(Ok(()), |id| Err(format!("{id} does not stop")))
        })
        .await?;
        Faults::new(self.layout, random, &self.parts).run(&mut self.machines, fault_count).await;
        self.expect("healed", |_, moves| {
            let left = moves.partitions().find(|(_, partition)| partition.replicas.contains(&id));
            left.map_or(Ok(()), |(name, partition)| Err(format!("{name} is {partition:?}")))
        })
        .await?;
        self.machines.absent = None;
        self.machines.start(id);
        recovery::wait(&self.parts, &mut self.machines).await
    }

    /// Waits until the balancer has finished, compares the disks, and reads everything.
    async fn audit_moves(&mut self) -> Result<Moves, String> {
        self.expect("settled", |_, moves| moves.check_settled()).await?;
        let moves = self.expect("replicas", Self::compare_replicas).await?;
        let logs = self.layout.brokers().iter().flat_map(|id| self.scan_logs(*id)).collect();
        Auditor::new(&self.parts).audit(None, &logged_commits(&logs)).await;
        Ok(moves)
    }

    fn compare_replicas(&self, moves: &Moves) -> Result<(), String> {
        let brokers = self.layout.brokers().iter();
        let mut disks: Vec<_> = brokers.map(|&id| (id, self.scan_logs(id))).collect();
        let mut checker = Checker::default();
        for (name, partition) in moves.partitions() {
            let mut replicas = BTreeMap::new();
            for (id, logs) in &mut disks {
                let log = logs.remove_entry(&name);
                if log.is_some() != partition.replicas.contains(id) {
                    return Err(format!("the disk of {id} contradicts {name}: {partition:?}"));
                }
                replicas.extend(log.map(|log| (*id, BTreeMap::from([log]))));
            }
            checker.check_replicas(&replicas);
        }
        checker.history.violation().map_or(Ok(()), |violation| Err(violation.message.clone()))
    }

    /// Waits until a condition holds, and meanwhile checks all moves in the metadata log.
    async fn expect(
        &mut self,
        invariant: &'static str,
        condition: impl Fn(&Self, &Moves) -> Result<(), String>,
    ) -> Result<Moves, String> {
        let deadline = Instant::now() + SETTLED_WITHIN;
        let (invariant, message) = loop {
            self.machines.tend().await;
            let mut moves = self.replay_metadata()?;
            if let Some(change) = moves.unsafe_changes.pop() {
                break ("minimum_isr", change);
            }
            match condition(self, &moves) {
                Ok(()) => return Ok(moves),
                Err(message) if Instant::now() > deadline => break (invariant, message),
                Err(_) => sleep(CHECK_INTERVAL).await,
            }
        };
        self.parts.tell_time();
        self.parts.checker.lock().violate(invariant, "balancer", &message);
        Err(message)
    }

    fn replay_metadata(&self) -> Result<Moves, String> {
        let mut controllers = self.layout.controllers().into_iter();
        let id = controllers.find(|id| self.machines.absent != Some(*id)).ok_or("no controller")?;
        let is_wanted =
            |path: &Path| logs::is_wanted(path) && path.to_string_lossy().contains(METADATA_TOPIC);
        let logs = logs::scan(&files::current(self.machines.disk(id), is_wanted));
        let log = logs.values().find(|log| log.start() == 0).ok_or("no whole metadata log")?;
        Moves::replay(log).map_err(|error| format!("replay the metadata log of {id}: {error}"))
    }
}
