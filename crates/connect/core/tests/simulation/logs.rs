//! The config and status topics, with their readers and writers. Records pass through their bytes.

use std::collections::BTreeSet;
use std::mem;

use connect_core::config_log::{ConfigLog, ConfigRecord, Rejection};
use connect_core::herder::{Input, Route};
use connect_core::status::StatusRecord;

use crate::worker::Worker;
use crate::world::{Bug, Pid, World};

impl World {
    /// The leader to which a worker forwards a request, if that succeeds.
    pub(crate) fn reach_leader(&mut self, pid: Pid) -> Option<Pid> {
        let leader = match self.workers[pid].herder.leader_route()? {
            Route::Leader(url) => self.workers.iter().rposition(|worker| worker.id == url)?,
            _ => pid,
        };
        let Worker { herder, membership, logs, .. } = &self.workers[leader];
        let may_write =
            herder.is_leader() && membership.is_certain(self.now_ms) && !logs.is_writing_configs;
        (may_write && self.is_reachable(pid) && self.read_configs_to_end(leader)).then_some(leader)
    }

    /// Has the leader plan and write records. `done` learns whether they were written and read.
    pub(crate) fn write_configs(
        &mut self,
        pid: Pid,
        plan: impl FnOnce(&ConfigLog) -> Result<Vec<ConfigRecord>, Rejection>,
        done: impl FnOnce(&mut Self, bool) + 'static,
    ) {
        let leader = self.reach_leader(pid);
        let planned =
            leader.and_then(|it| Some((it, plan(self.workers[it].herder.config()).ok()?)));
        let Some((leader, records)) = planned else {
            return self.on(pid, 100, |world| done(world, false));
        };
        self.workers[leader].logs.is_writing_configs = true;
        self.kafka.config_writer = Some(leader);
        self.send(leader, move |world| {
            let is_written = !world.is_exactly_once || world.kafka.config_writer == Some(leader);
            if is_written {
                world.append_configs(leader, &records);
            }
            world.respond(leader, move |it| it.workers[leader].logs.is_writing_configs = false);
            world.respond(pid, move |world| {
                let is_read = is_written && world.read_configs_to_end(pid);
                done(world, is_read);
            });
        });
    }

    fn append_configs(&mut self, leader: Pid, records: &[ConfigRecord]) {
        for record in records.iter().map(ConfigRecord::encode) {
            let (offset, value) = (self.kafka.configs.len(), record.value.as_deref());
            self.note(
                leader,
                format!("writes {offset} {}={}", record.key, value.unwrap_or("null")),
            );
            self.kafka.configs.push(Some(record));
        }
        let end = self.kafka.configs.len();
        for pid in self.alive() {
            let until_ms = self.workers[pid].logs.config_stalled_until_ms;
            self.after(until_ms.saturating_sub(self.now_ms), move |world| {
                world.respond(pid, move |world| world.read_configs(pid, end));
            });
        }
    }

    /// Keeps the last record of each key among the records that all running workers have read.
    pub(crate) fn compact_configs(&mut self) {
        let end = self.alive().into_iter().map(|pid| self.workers[pid].logs.config_position).min();
        let mut keys = BTreeSet::new();
        for record in self.kafka.configs[..end.unwrap_or(0)].iter_mut().rev() {
            record.take_if(|record| !keys.insert(record.key.clone()));
        }
    }

    /// Returns false if the read times out.
    pub(crate) fn read_configs_to_end(&mut self, pid: Pid) -> bool {
        let is_stalled = self.now_ms < self.workers[pid].logs.config_stalled_until_ms;
        let can_read = self.is_reachable(pid) && !is_stalled;
        if can_read {
            self.read_configs(pid, self.kafka.configs.len());
            self.on(pid, 0, |_| {});
        }
        can_read
    }

    fn read_configs(&mut self, pid: Pid, end: usize) {
        for offset in self.workers[pid].logs.config_position..end {
            self.workers[pid].logs.config_position = offset + 1;
            let Some(record) = &self.kafka.configs[offset] else { continue };
            let value = record.value.as_deref().map(str::as_bytes);
            let record = ConfigRecord::decode(record.key.as_bytes(), value);
            self.handle(pid, Input::Config { offset: offset as i64, record });
        }
        let Worker { herder, membership, .. } = &mut self.workers[pid];
        if membership.config_offset() != herder.config().offset() {
            membership.set_workload(herder.config().workload());
            membership.require_assignment_at(herder.config().jobs_offset());
        }
    }

    /// Sends the unwritten statuses, with one batch in flight.
    pub(crate) fn write_statuses(&mut self, pid: Pid) {
        let logs = &mut self.workers[pid].logs;
        if logs.unwritten_statuses.is_empty() || mem::replace(&mut logs.is_writing_statuses, true) {
            return;
        }
        let mut batch = mem::take(&mut logs.unwritten_statuses);
        if self.has_bug(Bug::DropsFailedStatusWrites) && self.is_faulty(3) {
            batch.clear();
        }
        self.send(pid, move |world| {
            for (key, record) in batch {
                let record = record.encode();
                let value = record.value.as_deref();
                world.note(pid, format!("writes {key}={}", value.unwrap_or("null")));
                let record = StatusRecord::decode(key.as_bytes(), value.map(str::as_bytes));
                world.kafka.statuses.push(record.unwrap());
            }
            let end = world.kafka.statuses.len();
            for reader in world.alive() {
                world.respond(reader, move |world| world.read_statuses(reader, end));
            }
            world.respond(pid, move |world| {
                world.workers[pid].logs.is_writing_statuses = false;
                world.write_statuses(pid);
            });
        });
    }

    pub(crate) fn read_statuses(&mut self, pid: Pid, end: usize) {
        for offset in self.workers[pid].logs.status_position..end {
            self.workers[pid].logs.status_position = offset + 1;
            self.handle(pid, Input::Status(self.kafka.statuses[offset].clone()));
        }
    }
}
