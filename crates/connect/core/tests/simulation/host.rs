//! A model of a host, whose source tasks count up in their partitions and commit the count.
//!
//! With exactly-once, the tasks divide a fixed set of partitions, and a commit may arrive at any
//! later time. Without it nothing fences a commit in flight, so the commit arrives at once or
//! fails, and each task has a partition of its own.

use std::collections::BTreeMap;

use connect_core::herder::{Failure, Report, RunId};
use connect_core::{Job, TargetState, TaskId};
use security::ConfigMap;

use crate::worker::{Run, Worker};
use crate::world::{Bug, Pid, World};

pub(crate) const PARTITION_COUNT: i32 = 4;
const COMMIT_INTERVAL_MS: u64 = 3000;
const GRACEFUL_TIMEOUT_MS: u64 = 5000;
const LOST_STOP_MS_MAX: u64 = 500;

pub(crate) fn task_configs(connector: &ConfigMap) -> Vec<ConfigMap> {
    vec![connector.clone(); task_count(connector) as usize]
}

fn task_count(config: &ConfigMap) -> i32 {
    config["tasks.max"].parse().unwrap()
}

impl World {
    pub(crate) fn start_run(&mut self, pid: Pid, id: RunId, config: ConfigMap, state: TargetState) {
        self.note(pid, format!("starts {}", id.job));
        let has_plugin = self.workers[pid].plugins.contains(&config["connector.class"]);
        let run = Run {
            config,
            target_state: state,
            has_started: false,
            has_failed: false,
            producer_epoch: 0,
            positions: BTreeMap::new(),
        };
        self.workers[pid].runs.insert(id.clone(), run);
        self.check_one_run();
        let delay_ms = self.duration_ms(10, 8000);
        self.in_run(pid, id, delay_ms, move |world, id| match id.job.clone() {
            _ if !has_plugin => world.fail_run(pid, &id, true),
            Job::Task(task) if world.is_exactly_once => world.fence_zombies(pid, id, task),
            _ => world.finish_start(pid, id),
        });
    }

    fn fence_zombies(&mut self, pid: Pid, id: RunId, task: TaskId) {
        let round_at = |world: &Self, pid: Pid| {
            world.workers[pid].herder.config().fencing_round(&task.connector)
        };
        if round_at(self, pid).is_none() || self.has_bug(Bug::SkipsZombieFencing) {
            return self.initialize_producer(pid, id, task);
        }
        if let Some(round) = self.reach_leader(pid).and_then(|leader| round_at(self, leader)) {
            for zombie in (0..round.producer_count).map(|it| TaskId { task: it, ..task.clone() }) {
                *self.kafka.producer_epochs.entry(zombie).or_default() += 1;
            }
            self.write_configs(pid, |log| log.plan_fenced(round), |_, _| {});
        }
        self.in_run(pid, id, 300, move |world, id| world.fence_zombies(pid, id, task));
    }

    fn initialize_producer(&mut self, pid: Pid, id: RunId, task: TaskId) {
        self.send(pid, move |world| {
            let epoch =
                *world.kafka.producer_epochs.entry(task).and_modify(|it| *it += 1).or_insert(1);
            world.in_run(pid, id, 10, move |world, id| {
                world.run(pid, &id).producer_epoch = epoch;
                if world.read_configs_to_end(pid)
                    && world.workers[pid].herder.is_current(&id)
                    && world.is_owner(pid, &id)
                {
                    world.finish_start(pid, id);
                } else {
                    world.fail_run(pid, &id, false);
                }
            });
        });
    }

    fn finish_start(&mut self, pid: Pid, id: RunId) {
        if !self.is_reachable(pid) || self.is_faulty(20) {
            return self.fail_run(pid, &id, false);
        }
        let run = self.workers[pid].runs.get_mut(&id).unwrap();
        run.has_started = true;
        if let Job::Task(task) = &id.job {
            let step = if self.is_exactly_once { task_count(&run.config) } else { PARTITION_COUNT };
            for partition in (task.task..PARTITION_COUNT).step_by(step as usize) {
                let key = (task.connector.clone(), partition);
                run.positions.insert(key.clone(), *self.kafka.offsets.entry(key).or_default());
            }
        }
        self.report_state(pid, &id);
        self.keep_working(pid, id);
    }

    fn keep_working(&mut self, pid: Pid, id: RunId) {
        self.in_run(pid, id, COMMIT_INTERVAL_MS, move |world, id| {
            if world.is_faulty(60) {
                return world.fail_run(pid, &id, false);
            }
            world.commit(pid, &id);
            world.keep_working(pid, id);
        });
    }

    fn commit(&mut self, pid: Pid, id: &RunId) {
        let (Job::Task(task), run) = (id.job.clone(), self.run(pid, id)) else { return };
        if run.target_state != TargetState::Started || run.has_failed || !run.has_started {
            return;
        }
        run.positions.values_mut().for_each(|position| *position += 1);
        let (positions, epoch, id) = (run.positions.clone(), run.producer_epoch, id.clone());
        if !self.is_exactly_once {
            if self.is_reachable(pid) && self.is_owner(pid, &id) {
                self.store_offsets(pid, positions);
            }
            return;
        }
        // The end of the partition is the only delay, so that the commits stay in order.
        self.after(self.workers[pid].cut_until_ms.saturating_sub(self.now_ms), move |world| {
            if world.kafka.producer_epochs[&task] == epoch {
                world.store_offsets(pid, positions);
            } else {
                world.in_run(pid, id, 10, move |world, id| world.fail_run(pid, &id, false));
            }
        });
    }

    pub(crate) fn set_target_state(&mut self, pid: Pid, id: RunId, state: TargetState) {
        self.run(pid, &id).target_state = state;
        let delay_ms = self.duration_ms(10, 3000);
        self.in_run(pid, id, delay_ms, move |world, id| world.report_state(pid, &id));
    }

    pub(crate) fn stop_run(&mut self, pid: Pid, id: RunId, is_lost: bool) {
        let slow_ms = if is_lost { LOST_STOP_MS_MAX } else { GRACEFUL_TIMEOUT_MS };
        let delay_ms = self.duration_ms(5, slow_ms);
        self.on(pid, delay_ms, move |world| {
            if !is_lost && world.workers[pid].runs.contains_key(&id) {
                world.commit(pid, &id);
            }
            world.workers[pid].runs.remove(&id);
            world.note(pid, format!("has stopped {}", id.job));
            world.report(pid, &id, Report::Stopped);
        });
    }

    fn report_state(&mut self, pid: Pid, id: &RunId) {
        if let Run { has_started: true, target_state: state, .. } = *self.run(pid, id) {
            self.report(pid, id, Report::Reached { state, plugin_version: None });
        }
    }

    fn fail_run(&mut self, pid: Pid, id: &RunId, is_permanent: bool) {
        self.run(pid, id).has_failed = true;
        self.report(pid, id, Report::Failed(Failure { trace: "failure".into(), is_permanent }));
    }

    /// Runs an action later, unless the run has ended by then.
    fn in_run(
        &mut self,
        pid: Pid,
        id: RunId,
        delay_ms: u64,
        action: impl FnOnce(&mut Self, RunId) + 'static,
    ) {
        self.on(pid, delay_ms, move |world| {
            if world.workers[pid].runs.get(&id).is_some_and(|run| !run.has_failed) {
                action(world, id);
            }
        });
    }

    fn run(&mut self, pid: Pid, id: &RunId) -> &mut Run {
        self.workers[pid].runs.get_mut(id).unwrap()
    }

    fn is_owner(&self, pid: Pid, id: &RunId) -> bool {
        let Worker { herder, membership, .. } = &self.workers[pid];
        herder.is_owner(id)
            && (membership.owns(self.now_ms, &id.job) || self.has_bug(Bug::CommitsWithoutLease))
    }
}
