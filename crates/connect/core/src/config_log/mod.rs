//! The configuration of a cluster, replayed from the config topic.
//!
//! Invariants:
//! - After the same records, the offset and the jobs equal those of a Java worker. Otherwise the
//!   workers of a mixed cluster would rebalance forever.
//! - The task configurations of a connector change together, at a commit record.

mod record;
#[cfg(test)]
mod tests;
mod writes;

use std::collections::BTreeMap;
use std::mem;

use protocol::Collect;
use security::ConfigMap;

use crate::assignor::{ConnectorJobs, Workload, required_classes};
use crate::job::{Job, TargetState, TaskId};
use crate::record_json::InvalidRecord;
pub use record::{ConfigRecord, RestartRequest, SessionKey};
pub use writes::{FencingRound, Rejection};

#[derive(Debug, Clone)]
pub struct ConfigLog {
    offset: i64,
    jobs_offset: i64,
    entries: BTreeMap<String, Entry>,
    session_key: Option<SessionKey>,
}

/// All that the log holds under the name of a connector, which need not exist.
#[derive(Debug, Clone, Default, PartialEq)]
struct Entry {
    config: Option<ConfigMap>,
    target_state: TargetState,
    uncommitted_tasks: BTreeMap<i32, ConfigMap>,
    tasks: Vec<ConfigMap>,
    /// The connector's configuration at the last commit, if it has changed since.
    committed_config: Option<ConfigMap>,
    /// The offset after the last commit, which identifies the generation of the tasks.
    tasks_offset: i64,
    /// False if compaction has left the commit incomplete, or it may belong to a deleted connector.
    has_assignable_tasks: bool,
    /// The configuration has changed since the last commit. Even a reverted change needs a commit:
    /// after compaction the last one would precede its connector, and new leaders would ignore it.
    is_reconfigured: bool,
    /// The last task count record. It outlives the connector, as zombies may.
    producer_count: Option<i32>,
    is_fencing_pending: bool,
}

/// The effect of a record on the running jobs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConfigChange {
    Connector(String),
    Deleted(String),
    TargetState(String),
    Tasks(String),
    Restart(RestartRequest),
    LoggerLevel { namespace: String, level: String },
}

impl Default for ConfigLog {
    fn default() -> Self {
        Self { offset: -1, jobs_offset: -1, entries: BTreeMap::new(), session_key: None }
    }
}

impl ConfigLog {
    /// Applies the result of [`ConfigRecord::decode`] for the record at `offset`.
    pub fn apply(
        &mut self,
        offset: i64,
        record: Result<ConfigRecord, InvalidRecord>,
    ) -> Option<ConfigChange> {
        // Java counts every record that it can parse, even one that it then skips.
        if record != Err(InvalidRecord::NotJson) {
            self.offset = offset.saturating_add(1);
        }
        match record.ok()? {
            ConfigRecord::Connector { connector, config: Some(config) } => {
                if self.update(&connector, |entry| entry.configure(config)).is_none() {
                    self.jobs_offset = self.offset;
                }
                Some(ConfigChange::Connector(connector))
            }
            ConfigRecord::Connector { connector, config: None } => {
                self.update(&connector, Entry::delete);
                self.jobs_offset = self.offset;
                Some(ConfigChange::Deleted(connector))
            }
            ConfigRecord::TargetState { connector, state } => {
                let state = state.unwrap_or_default();
                let old =
                    self.update(&connector, |entry| mem::replace(&mut entry.target_state, state));
                (old != state).then_some(ConfigChange::TargetState(connector))
            }
            ConfigRecord::Task { id, config } => {
                self.update(&id.connector, |entry| entry.uncommitted_tasks.insert(id.task, config));
                None
            }
            ConfigRecord::Commit { connector, task_count } => {
                let offset = self.offset;
                self.update(&connector, |entry| entry.commit(task_count, offset));
                self.jobs_offset = offset;
                Some(ConfigChange::Tasks(connector))
            }
            ConfigRecord::TaskCount { connector, task_count } => {
                self.update(&connector, |entry| {
                    entry.producer_count = Some(task_count);
                    entry.is_fencing_pending = false;
                });
                None
            }
            ConfigRecord::SessionKey(key) => {
                self.session_key = Some(key);
                None
            }
            ConfigRecord::Restart(request) => Some(ConfigChange::Restart(request)),
            ConfigRecord::LoggerLevel { namespace, level } => {
                Some(ConfigChange::LoggerLevel { namespace, level })
            }
        }
    }

    fn update<T>(&mut self, connector: &str, change: impl FnOnce(&mut Entry) -> T) -> T {
        let entry = self.entries.entry(connector.into()).or_default();
        let result = change(entry);
        if *entry == Entry::default() {
            self.entries.remove(connector);
        }
        result
    }

    /// The offset after the last record, or -1.
    pub fn offset(&self) -> i64 {
        self.offset
    }

    /// The offset after the last record that requires a rebalance.
    pub fn jobs_offset(&self) -> i64 {
        self.jobs_offset
    }

    /// The jobs that a leader assigns.
    pub fn workload(&self) -> Workload {
        let connectors = self.connectors().map(|(name, config)| {
            let classes = required_classes(|key| config.get(key));
            (name.clone(), ConnectorJobs { task_count: self.task_count(name), classes })
        });
        Workload { config_offset: self.offset, connectors: connectors.collect_map() }
    }

    pub fn session_key(&self) -> Option<&SessionKey> {
        self.session_key.as_ref()
    }

    pub fn connectors(&self) -> impl Iterator<Item = (&String, &ConfigMap)> {
        self.entries.iter().filter_map(|(name, entry)| Some((name, entry.config.as_ref()?)))
    }

    pub fn connector_config(&self, connector: &str) -> Option<&ConfigMap> {
        self.entries.get(connector)?.config.as_ref()
    }

    /// The connector's configuration that a job starts with. Until new task configurations are
    /// committed, a task gets the former one, because a mix of both was never validated.
    pub fn config_for(&self, job: &Job) -> Option<&ConfigMap> {
        let entry = self.entries.get(job.connector())?;
        let committed = entry.committed_config.as_ref().filter(|_| matches!(job, Job::Task(_)));
        committed.or(entry.config.as_ref())
    }

    pub fn target_state(&self, connector: &str) -> TargetState {
        self.entries.get(connector).map(|entry| entry.target_state).unwrap_or_default()
    }

    /// The tasks that a leader assigns.
    pub fn tasks(&self, connector: &str) -> impl Iterator<Item = (TaskId, &ConfigMap)> {
        let tasks = self.entries.get(connector).map(Entry::assignable_tasks).unwrap_or_default();
        (0..).map(|task| TaskId { connector: connector.into(), task }).zip(tasks)
    }

    pub fn task_count(&self, connector: &str) -> i32 {
        self.entries.get(connector).map_or(0, |entry| entry.assignable_tasks().len() as i32)
    }

    /// The committed configuration of a task. Unlike [`Self::tasks`], this includes a commit that
    /// compaction has left before its connector: a leader that read the log earlier assigns it.
    pub fn task_config(&self, id: &TaskId) -> Option<&ConfigMap> {
        let entry = self.entries.get(&id.connector).filter(|entry| entry.config.is_some())?;
        entry.tasks.get(usize::try_from(id.task).ok()?)
    }

    /// The offset after the last commit of the connector's tasks.
    pub fn tasks_offset(&self, connector: &str) -> i64 {
        self.entries.get(connector).map_or(0, |entry| entry.tasks_offset)
    }

    pub fn has_job(&self, job: &Job) -> bool {
        match job {
            Job::Connector(connector) => self.connector_config(connector).is_some(),
            Job::Task(id) => self.task_config(id).is_some(),
        }
    }

    /// Whether `tasks` are committed already. Tasks also use keys of the connector, such as its
    /// transforms, so they are stale after any change of its configuration.
    pub fn has_current_tasks(&self, connector: &str, tasks: &[ConfigMap]) -> bool {
        let entry = self.entries.get(connector);
        entry.is_some_and(|entry| {
            entry.has_assignable_tasks && !entry.is_reconfigured && entry.tasks == tasks
        })
    }
}

impl Entry {
    /// Returns the previous configuration.
    fn configure(&mut self, config: ConfigMap) -> Option<ConfigMap> {
        if !self.is_reconfigured && self.config.as_ref() != Some(&config) {
            self.committed_config.clone_from(&self.config);
        }
        self.is_reconfigured |= self.config.as_ref() != Some(&config);
        self.config.replace(config)
    }

    fn delete(&mut self) {
        let Self { target_state, producer_count, .. } = *self;
        *self = Self { target_state, producer_count, ..Self::default() };
    }

    fn commit(&mut self, task_count: i32, offset: i64) {
        let mut uncommitted = mem::take(&mut self.uncommitted_tasks);
        let tasks: Option<Vec<_>> = (0..task_count).map(|task| uncommitted.remove(&task)).collect();
        self.has_assignable_tasks = self.config.is_some() && tasks.is_some();
        (self.is_reconfigured, self.committed_config) = (false, None);
        self.tasks = tasks.unwrap_or_default();
        self.tasks_offset = offset;
        self.is_fencing_pending = true;
    }

    fn assignable_tasks(&self) -> &[ConfigMap] {
        if self.has_assignable_tasks { &self.tasks } else { &[] }
    }
}
