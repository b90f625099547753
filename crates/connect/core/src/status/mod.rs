//! The statuses of all jobs and the topics that connectors use, replayed from the status topic.
//!
//! Differences from Kafka: the tombstone of a connector does not delete the statuses of its tasks,
//! which are in other partitions and may be newer. A worker's UNASSIGNED replaces its own RUNNING
//! of the same generation, so a task that has stopped is not reported as running.

mod record;

use std::collections::{BTreeMap, BTreeSet};

use crate::job::{Job, State};
pub use record::{Status, StatusRecord, TopicUsage};

#[derive(Debug, Clone, Default)]
pub struct StatusTable {
    jobs: BTreeMap<Job, Status>,
    topics: BTreeMap<String, BTreeSet<String>>,
}

impl StatusTable {
    pub fn apply(&mut self, record: StatusRecord) {
        match record {
            StatusRecord::Job { job, status: Some(status) } => {
                if !self.jobs.get(&job).is_some_and(|current| is_late_stop(&status, current)) {
                    self.jobs.insert(job, status);
                }
            }
            StatusRecord::Job { job, status: None } => {
                self.jobs.remove(&job);
            }
            StatusRecord::Topic { connector, topic, usage } => {
                let topics = self.topics.entry(connector.clone()).or_default();
                if usage.is_some() {
                    topics.insert(topic);
                } else {
                    topics.remove(&topic);
                }
                if topics.is_empty() {
                    self.topics.remove(&connector);
                }
            }
        }
    }

    pub fn status(&self, job: &Job) -> Option<&Status> {
        self.jobs.get(job)
    }

    pub fn jobs(&self) -> impl Iterator<Item = (&Job, &Status)> {
        self.jobs.iter()
    }

    pub fn tasks(&self, connector: &str) -> impl Iterator<Item = (&Job, &Status)> {
        self.jobs.range(Job::tasks_of(connector))
    }

    pub fn topics(&self, connector: &str) -> impl Iterator<Item = &String> {
        self.topics.get(connector).into_iter().flatten()
    }

    /// The records that delete the active topics of a connector.
    pub fn topic_tombstones(&self, connector: &str) -> impl Iterator<Item = StatusRecord> {
        self.topics(connector).map(|topic| StatusRecord::Topic {
            connector: connector.into(),
            topic: topic.clone(),
            usage: None,
        })
    }

    pub(crate) fn has_topic(&self, connector: &str, topic: &str) -> bool {
        self.topics.get(connector).is_some_and(|topics| topics.contains(topic))
    }

    pub(crate) fn connectors_with_topics(&self) -> impl Iterator<Item = &String> {
        self.topics.keys()
    }

    /// Whether a previous owner can write `status` without replacing that of the next owner.
    pub(crate) fn is_safe_to_write(&self, job: &Job, status: &Status) -> bool {
        self.jobs.get(job).is_none_or(|current| {
            current.worker_id == status.worker_id || current.generation <= status.generation
        })
    }
}

/// Whether the stop of an earlier run was written after the start of the current run.
fn is_late_stop(status: &Status, current: &Status) -> bool {
    status.state == State::Unassigned
        && current.state == State::Running
        && (current.generation > status.generation
            || current.generation == status.generation && current.worker_id != status.worker_id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_of_java_workers_round_trip() {
        let job =
            r#"{"state":"FAILED","trace":"a\n","worker_id":"h","generation":4,"version":null}"#;
        let topic = r#"{"topic":{"name":"t-1","connector":"a:b","task":0,"discoverTimestamp":17}}"#;
        for (key, value) in [
            ("status-connector-fs", job),
            ("status-task-a--1-12", job),
            ("status-topic-t-1:connector-a:b", topic),
        ] {
            for value in [Some(value), None] {
                let record = StatusRecord::decode(key.as_bytes(), value.map(str::as_bytes));
                let encoded = record.unwrap().encode();
                assert_eq!((encoded.key.as_str(), encoded.value.as_deref()), (key, value));
            }
            for malformed in ["", "[]", "{}", r#"{"state":"ASLEEP","topic":1}"#] {
                assert!(StatusRecord::decode(key.as_bytes(), Some(malformed.as_bytes())).is_err());
            }
        }
    }

    #[test]
    fn previous_owner_does_not_replace_the_status_of_the_next() {
        let job = Job::Connector("c".into());
        let status = |state, worker: &str, generation| Status {
            state,
            trace: None,
            worker_id: worker.into(),
            generation,
            version: None,
        };
        let mut table = StatusTable::default();
        for (written, expected) in [
            (status(State::Running, "b", 5), State::Running),
            (status(State::Unassigned, "a", 4), State::Running),
            (status(State::Unassigned, "a", 5), State::Running),
            (status(State::Unassigned, "b", 5), State::Unassigned),
        ] {
            table.apply(StatusRecord::Job { job: job.clone(), status: Some(written) });
            assert_eq!(table.status(&job).unwrap().state, expected);
        }
        assert!(!table.is_safe_to_write(&job, &status(State::Unassigned, "a", 4)));
        assert!(table.is_safe_to_write(&job, &status(State::Unassigned, "b", 4)));
    }
}
