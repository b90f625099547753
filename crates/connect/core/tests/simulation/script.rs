//! The course of a run: requests and faults, recovery, and the failover of one more worker.

use connect_core::config_log::{ConfigLog, ConfigRecord};
use connect_core::herder::Input;
use connect_core::{Job, RestartRequest, TargetState, TaskId};
use security::ConfigMap;

use crate::checks::RESUME_GRACE_MS;
use crate::host::PARTITION_COUNT;
use crate::worker::Worker;
use crate::world::{Bug, Pid, World};

const MACHINE_COUNT: usize = 4;
const CLASSES: [&str; 3] = ["A", "B", "C"];
const TICK_MS: u64 = 250;
const FAULT_MS_MAX: u64 = 25_000;

/// Covers the longest fault, a rebalance timeout, the scheduled delay and the longest backoff.
const RECOVERY_MS: u64 = 150_000;
const FAILOVER_MS: u64 = 15_000;

pub(crate) fn run(seed: u64, bug: Option<Bug>) -> World {
    let mut world = World::new(seed, bug);
    world.keep_ticking();
    (0..2).for_each(|machine| world.boot(machine));
    for _ in 0..world.random.u32(20..80) {
        let pause_ms = world.duration_ms(2, 10_000);
        world.run_for(pause_ms);
        world.take_random_step();
    }
    world.has_faults = false;
    world.run_for(RECOVERY_MS / 2);
    // A new worker starts a rebalance, which would hide a missing one.
    if world.alive().len() < 2 {
        (0..2).for_each(|machine| world.boot(machine));
    }
    world.run_for(RECOVERY_MS / 2);
    world.check_converged();
    world.check_balance();
    world.stay_quiet();
    if world.violation.is_none() {
        world.fail_over();
    }
    world
}

impl World {
    fn keep_ticking(&mut self) {
        self.advance_coordinator();
        self.after(TICK_MS, Self::keep_ticking);
    }

    fn boot(&mut self, machine: usize) {
        let (pid, id) = (self.workers.len(), format!("w{machine}"));
        if self.workers.iter().any(|worker| worker.is_alive && worker.id == id) {
            return;
        }
        let plugins =
            CLASSES.into_iter().filter(|_| !self.has_uneven_plugins || self.random.bool());
        let plugins = plugins.map(str::to_owned).collect();
        self.workers.push(Worker::new(id, plugins, self.rebalance_delay_ms, self.random.i64(..)));
        self.note(pid, format!("boots with {:?}", self.workers[pid].plugins));
        self.read_statuses(pid, self.kafka.statuses.len());
        self.read_configs_to_end(pid);
        self.keep_sending_heartbeats(pid);
    }

    fn take_random_step(&mut self) {
        let (alive, machine) = (self.alive(), self.random.usize(..MACHINE_COUNT));
        let Some(pid) = self.random.choice(alive) else { return self.boot(machine) };
        let until_ms = self.now_ms + self.random.u64(..FAULT_MS_MAX);
        let worker = &mut self.workers[pid];
        let (fault, end_ms) = match self.random.u8(..24) {
            0 | 1 => ("is paused", &mut worker.paused_until_ms),
            2 | 3 => ("is partitioned", &mut worker.cut_until_ms),
            4 => ("cannot read the config topic", &mut worker.logs.config_stalled_until_ms),
            5 => return self.crash(pid),
            6 => return self.on(pid, 0, move |world| world.shut_down(pid)),
            7 => return self.compact_configs(),
            8..12 => return self.boot(machine),
            _ => return self.send_random_request(pid),
        };
        *end_ms = until_ms.max(*end_ms);
        self.note(pid, format!("{fault} until {until_ms}"));
        self.after(until_ms - self.now_ms + RESUME_GRACE_MS, Self::check_one_run);
    }

    fn crash(&mut self, pid: Pid) {
        self.note(pid, "crashes".into());
        self.workers[pid].is_alive = false;
    }

    fn shut_down(&mut self, pid: Pid) {
        self.note(pid, "shuts down".into());
        self.workers[pid].is_shutting_down = true;
        self.handle(pid, Input::Shutdown);
    }

    fn send_random_request(&mut self, pid: Pid) {
        let mut random = self.random.fork();
        let class = random.choice(CLASSES).unwrap();
        let name = class.to_lowercase();
        let task_count = random.i32(1..=PARTITION_COUNT).to_string();
        let mut config =
            ConfigMap::from_iter([("connector.class", class), ("tasks.max", &task_count)]);
        config.set("revision", random.u8(..2).to_string());
        let plan = |log: &ConfigLog| match random.u8(..12) {
            0 => log.plan_delete(&name),
            1 => log.plan_target_state(&name, TargetState::Paused),
            2 => log.plan_target_state(&name, TargetState::Stopped),
            3 | 4 => log.plan_target_state(&name, TargetState::Started),
            5 => Ok(vec![ConfigRecord::Restart(RestartRequest {
                connector: name,
                include_tasks: random.bool(),
                only_failed: random.bool(),
            })]),
            _ => log.plan_put(&name, config),
        };
        self.write_configs(pid, plan, |_, _| {});
    }

    /// `quiet`: a converged cluster does not rebalance, restart a job, or write a status.
    fn stay_quiet(&mut self) {
        let event_count = self.trace.len();
        self.run_for(20_000);
        if let Some(event) = self.trace.get(event_count) {
            self.violate("quiet", event.clone());
        }
    }

    /// `undisturbed`: the jobs of a killed worker move in time, and no other job stops.
    fn fail_over(&mut self) {
        let mut alive = self.alive();
        self.random.shuffle(&mut alive);
        let (victim, survivor) = (alive[0], alive[1]);
        let first_tasks =
            CLASSES.map(|it| Job::Task(TaskId { connector: it.to_lowercase(), task: 0 }));
        let has_dormant_tasks = first_tasks.iter().any(|job| self.is_dormant(job));
        self.crash(victim);
        let runs = self.runs();
        if self.random.bool() {
            // The survivors wait in this rebalance until the victim's session expires.
            self.on(survivor, 0, move |world| world.workers[survivor].membership.request_rejoin());
        }
        self.run_for(FAILOVER_MS);
        self.check_not_running_on(victim);
        self.run_for(self.rebalance_delay_ms);
        if self.has_uneven_plugins || has_dormant_tasks {
            // Other jobs may move in a second rebalance, to make room.
            self.run_for(FAILOVER_MS);
        } else if let Some((pid, run)) = runs.difference(&self.runs()).next() {
            self.violate("undisturbed", format!("#{pid} has stopped {}", run.job));
        }
        self.check_converged();
    }
}
