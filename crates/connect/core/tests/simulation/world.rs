//! The state of a run, its virtual time, and the network between the workers and Kafka.

use std::collections::BTreeMap;

use connect_core::status::StatusRecord;
use connect_core::{EncodedRecord, TaskId};
use fastrand::Rng;

use crate::coordinator::Coordinator;
use crate::worker::Worker;

/// The index of a worker process. A restarted worker has a new one, and the same URL.
pub(crate) type Pid = usize;

type Action = Box<dyn FnOnce(&mut World)>;

/// A deliberate bug in the shell around the cores, which the checks must find.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Bug {
    JoinsWhileStopping,
    LeaderIgnoresClaims,
    LeaseIgnoresSessionTimeout,
    LeaseIgnoresRebalanceTimeout,
    CommitsWithoutLease,
    SkipsZombieFencing,
    NeverRejoins,
    DropsFailedStatusWrites,
    NoHeartbeatsWhileJoining,
}

pub(crate) struct World {
    pub now_ms: u64,
    pub random: Rng,
    pub bug: Option<Bug>,
    pub has_faults: bool,
    pub is_exactly_once: bool,
    pub has_uneven_plugins: bool,
    pub rebalance_delay_ms: u64,
    pub workers: Vec<Worker>,
    pub kafka: Kafka,
    pub trace: Vec<String>,
    pub violation: Option<String>,
    /// By time and order of scheduling.
    actions: BTreeMap<(u64, u64), Action>,
    action_count: u64,
}

#[derive(Default)]
pub(crate) struct Kafka {
    pub coordinator: Coordinator,
    /// By offset. Compaction leaves gaps.
    pub configs: Vec<Option<EncodedRecord>>,
    pub statuses: Vec<StatusRecord>,
    /// The worker whose transactional producer may write the config topic.
    pub config_writer: Option<Pid>,
    pub producer_epochs: BTreeMap<TaskId, u32>,
    /// By connector and source partition.
    pub offsets: BTreeMap<(String, i32), u64>,
}

impl World {
    pub(crate) fn new(seed: u64, bug: Option<Bug>) -> Self {
        let mut random = Rng::with_seed(seed);
        Self {
            now_ms: 0,
            bug,
            has_faults: true,
            is_exactly_once: random.bool(),
            has_uneven_plugins: random.u8(..3) == 0,
            rebalance_delay_ms: if random.u8(..4) == 0 { 20_000 } else { 0 },
            workers: Vec::new(),
            kafka: Kafka::default(),
            trace: Vec::new(),
            violation: None,
            actions: BTreeMap::new(),
            action_count: 0,
            random,
        }
    }

    pub(crate) fn run_for(&mut self, duration_ms: u64) {
        let end_ms = self.now_ms + duration_ms;
        while self.violation.is_none()
            && let Some(next) = self.actions.first_entry().filter(|next| next.key().0 <= end_ms)
        {
            self.now_ms = next.key().0;
            next.remove()(self);
        }
        self.now_ms = end_ms;
    }

    pub(crate) fn after(&mut self, delay_ms: u64, action: impl FnOnce(&mut Self) + 'static) {
        self.action_count += 1;
        self.actions.insert((self.now_ms + delay_ms, self.action_count), Box::new(action));
    }

    /// Runs an action in a worker's process. After a pause, overdue actions run in any order.
    pub(crate) fn on(&mut self, pid: Pid, delay_ms: u64, action: impl FnOnce(&mut Self) + 'static) {
        self.after(delay_ms, move |world| {
            let worker = &world.workers[pid];
            if worker.paused_until_ms > world.now_ms {
                let delay_ms = worker.paused_until_ms - world.now_ms + world.random.u64(..20);
                world.on(pid, delay_ms, action);
            } else if worker.is_alive {
                action(world);
                world.drive_member(pid);
            }
        });
    }

    /// Delivers a worker's request to Kafka. A partition delays it, even beyond a crash.
    pub(crate) fn send(&mut self, pid: Pid, action: impl FnOnce(&mut Self) + 'static) {
        let delay_ms = self.latency_ms(pid);
        self.after(delay_ms, action);
    }

    /// Delivers Kafka's response to a worker.
    pub(crate) fn respond(&mut self, pid: Pid, action: impl FnOnce(&mut Self) + 'static) {
        let delay_ms = self.latency_ms(pid);
        self.on(pid, delay_ms, action);
    }

    fn latency_ms(&mut self, pid: Pid) -> u64 {
        self.workers[pid].cut_until_ms.saturating_sub(self.now_ms) + self.duration_ms(30, 1500)
    }

    /// A short time, or up to `slow_ms` in one of `odds` cases.
    pub(crate) fn duration_ms(&mut self, odds: u32, slow_ms: u64) -> u64 {
        let max_ms = if self.is_faulty(odds) { slow_ms } else { 20 };
        self.random.u64(1..max_ms)
    }

    /// True in one of `odds` cases, until the faults end.
    pub(crate) fn is_faulty(&mut self, odds: u32) -> bool {
        self.has_faults && self.random.u32(..odds) == 0
    }

    pub(crate) fn note(&mut self, pid: Pid, event: String) {
        if self.violation.is_none() {
            self.trace.push(format!("{:>7} {}#{pid} {event}", self.now_ms, self.workers[pid].id));
        }
    }

    pub(crate) fn violate(&mut self, guarantee: &str, detail: String) {
        self.violation.get_or_insert(format!("{guarantee} at {} ms: {detail}", self.now_ms));
    }

    pub(crate) fn has_bug(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    pub(crate) fn alive(&self) -> Vec<Pid> {
        (0..self.workers.len()).filter(|&pid| self.workers[pid].is_alive).collect()
    }

    pub(crate) fn is_reachable(&self, pid: Pid) -> bool {
        let worker = &self.workers[pid];
        worker.is_alive && worker.cut_until_ms.max(worker.paused_until_ms) <= self.now_ms
    }
}
