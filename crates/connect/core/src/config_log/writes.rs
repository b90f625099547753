//! The records that a request appends to the config topic, or the reason to reject it.
//!
//! The caller has read the log to its end, and writes the records before it plans the next request.

use security::ConfigMap;

use super::ConfigLog;
use super::record::{ConfigRecord, RestartRequest};
use crate::job::{TargetState, TaskId};

type Plan = Result<Vec<ConfigRecord>, Rejection>;

/// The messages are those of Kafka's REST API.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Rejection {
    #[error("Connector {0} not found")]
    NotFound(String),
    #[error("Unknown connector {0}")]
    Unknown(String),
    #[error("Connector {0} already exists")]
    AlreadyExists(String),
    #[error("Cannot submit non-empty set of task configs for stopped connector {0}")]
    Stopped(String),
    #[error(
        "Connectors must be in the STOPPED state before their offsets can be modified. This can \
         be done for the specified connector by issuing a 'PUT' request to the \
         '/connectors/{0}/stop' endpoint"
    )]
    NotStopped(String),
    #[error("Fencing failed because new task configurations were generated for the connector")]
    Reconfigured,
    #[error("Connector {0} was modified by a concurrent request")]
    Modified(String),
}

/// The fencing that must precede the start of a connector's exactly-once tasks (KIP-618).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FencingRound {
    /// The number of earlier tasks whose producers must be fenced.
    pub producer_count: i32,
    connector: String,
    task_count: i32,
    tasks_offset: i64,
}

impl ConfigLog {
    pub fn existing_config(&self, connector: &str) -> Result<&ConfigMap, Rejection> {
        self.connector_config(connector).ok_or_else(|| Rejection::NotFound(connector.into()))
    }

    /// The configuration of a connector whose offsets may be modified.
    pub fn stopped_config(&self, connector: &str) -> Result<&ConfigMap, Rejection> {
        let config = self.existing_config(connector)?;
        if self.target_state(connector) != TargetState::Stopped || self.task_count(connector) > 0 {
            return Err(Rejection::NotStopped(connector.into()));
        }
        Ok(config)
    }

    pub fn plan_create(&self, name: &str, config: ConfigMap, state: Option<TargetState>) -> Plan {
        if self.connector_config(name).is_some() {
            return Err(Rejection::AlreadyExists(name.into()));
        }
        let mut records = Vec::new();
        // A pause that raced with a deletion may have left a state under this name.
        if state.is_some() || self.target_state(name) != TargetState::Started {
            records.push(ConfigRecord::TargetState { connector: name.into(), state });
        }
        records.push(ConfigRecord::Connector { connector: name.into(), config: Some(config) });
        Ok(records)
    }

    /// Creates or reconfigures a connector.
    pub fn plan_put(&self, name: &str, config: ConfigMap) -> Plan {
        let connector = name.to_owned();
        let record = match self.connector_config(name) {
            None => return self.plan_create(name, config, None),
            // The same configuration only restarts the instance. No commit would follow its
            // record, so after compaction the tasks would appear to belong to a deleted connector.
            Some(current) if *current == config => ConfigRecord::Restart(RestartRequest {
                connector,
                include_tasks: false,
                only_failed: false,
            }),
            Some(_) => ConfigRecord::Connector { connector, config: Some(config) },
        };
        Ok(vec![record])
    }

    /// Reconfigures a connector that still has the configuration `base`.
    pub fn plan_patch(&self, name: &str, base: &ConfigMap, config: ConfigMap) -> Plan {
        if self.existing_config(name)? != base {
            return Err(Rejection::Modified(name.into()));
        }
        self.plan_put(name, config)
    }

    pub fn plan_delete(&self, name: &str) -> Plan {
        self.existing_config(name)?;
        Ok(vec![
            ConfigRecord::Connector { connector: name.into(), config: None },
            ConfigRecord::TargetState { connector: name.into(), state: None },
        ])
    }

    pub fn plan_target_state(&self, name: &str, state: TargetState) -> Plan {
        self.connector_config(name).ok_or_else(|| Rejection::Unknown(name.into()))?;
        let mut records = Vec::new();
        if state == TargetState::Stopped {
            records.push(ConfigRecord::Commit { connector: name.into(), task_count: 0 });
        }
        records.push(ConfigRecord::TargetState { connector: name.into(), state: Some(state) });
        Ok(records)
    }

    pub fn plan_tasks(&self, name: &str, tasks: Vec<ConfigMap>) -> Plan {
        self.existing_config(name)?;
        if !tasks.is_empty() && self.target_state(name) == TargetState::Stopped {
            return Err(Rejection::Stopped(name.into()));
        }
        let commit =
            ConfigRecord::Commit { connector: name.into(), task_count: tasks.len() as i32 };
        let ids = (0..).map(|task| TaskId { connector: name.into(), task });
        let tasks = ids.zip(tasks).map(|(id, config)| ConfigRecord::Task { id, config });
        Ok(tasks.chain([commit]).collect())
    }

    /// The fencing that the current tasks of a connector still need.
    pub fn fencing_round(&self, name: &str) -> Option<FencingRound> {
        let entry = self.entries.get(name).filter(|entry| entry.is_fencing_pending)?;
        let task_count = entry.tasks.len() as i32;
        let producer_count = match entry.producer_count {
            // A single task fences its single predecessor by initializing its producer.
            Some(1) if task_count == 1 => 0,
            count => count.unwrap_or(0),
        };
        let tasks_offset = entry.tasks_offset;
        Some(FencingRound { producer_count, connector: name.into(), task_count, tasks_offset })
    }

    /// Records that the producers of a round are fenced.
    pub fn plan_fenced(&self, round: FencingRound) -> Plan {
        let FencingRound { connector, task_count, tasks_offset, .. } = round;
        if self.tasks_offset(&connector) != tasks_offset {
            return Err(Rejection::Reconfigured);
        }
        Ok(vec![ConfigRecord::TaskCount { connector, task_count }])
    }
}
