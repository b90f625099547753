//! The records of the config topic, in Kafka's format.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use security::{ConfigMap, Secret};
use serde_json::{Value, json};

use crate::job::{Job, State, TargetState, TaskId};
use crate::record_json::{
    self, EncodedRecord, InvalidRecord, config_from_json, int, java_order, object,
};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConfigRecord {
    /// No configuration deletes the connector.
    Connector {
        connector: String,
        config: Option<ConfigMap>,
    },
    TargetState {
        connector: String,
        state: Option<TargetState>,
    },
    /// Takes effect with the next commit.
    Task {
        id: TaskId,
        config: ConfigMap,
    },
    Commit {
        connector: String,
        task_count: i32,
    },
    /// All earlier producers are fenced, and this many tasks may start (KIP-618).
    TaskCount {
        connector: String,
        task_count: i32,
    },
    SessionKey(SessionKey),
    Restart(RestartRequest),
    LoggerLevel {
        namespace: String,
        level: String,
    },
}

/// The key with which workers sign their requests to the leader (KIP-507).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SessionKey {
    pub key: Secret<Vec<u8>>,
    pub algorithm: String,
    pub created_ms: i64,
}

/// A restart of a connector's jobs on all workers (KIP-745).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RestartRequest {
    pub connector: String,
    pub include_tasks: bool,
    pub only_failed: bool,
}

impl RestartRequest {
    /// Whether the request restarts a job of its connector that is in `state`.
    pub fn is_restarting(&self, job: &Job, state: State) -> bool {
        (self.include_tasks || matches!(job, Job::Connector(_)))
            && (!self.only_failed || state == State::Failed)
    }
}

impl ConfigRecord {
    pub fn decode(key: &[u8], value: Option<&[u8]>) -> Result<Self, InvalidRecord> {
        let value = record_json::parse(value)?;
        Self::from_json(&String::from_utf8_lossy(key), &value).ok_or(InvalidRecord::Unrecognized)
    }

    fn from_json(key: &str, value: &Value) -> Option<Self> {
        let name = |prefix| key.strip_prefix(prefix).map(str::to_owned);
        let count = |field: &str| int(&value[field]).filter(|count| *count >= 0);
        let config = || config_from_json(&value["properties"]);
        Some(if let Some(connector) = name("connector-") {
            let config = if value.is_null() { None } else { Some(config()?) };
            Self::Connector { connector, config }
        } else if let Some(connector) = name("target-state-") {
            let state = value["state.v2"].as_str().or(value["state"].as_str());
            let state = if value.is_null() { None } else { Some(TargetState::parse(state?)?) };
            Self::TargetState { connector, state }
        } else if let Some(id) = name("task-") {
            Self::Task { id: TaskId::parse(&id)?, config: config()? }
        } else if let Some(connector) = name("commit-") {
            Self::Commit { connector, task_count: count("tasks")? }
        } else if let Some(connector) = name("tasks-fencing-") {
            Self::TaskCount { connector, task_count: count("task-count")? }
        } else if let Some(connector) = name("restart-connector-").filter(|_| value.is_object()) {
            Self::Restart(RestartRequest {
                connector,
                include_tasks: value["include-tasks"] == true,
                only_failed: value["only-failed"] == true,
            })
        } else if let Some(namespace) = name("logger-cluster-") {
            Self::LoggerLevel { namespace, level: value["level"].as_str()?.into() }
        } else if key == "session-key" {
            let key = BASE64_STANDARD.decode(value["key"].as_str()?).ok();
            Self::SessionKey(SessionKey {
                key: Secret::new(key.filter(|key| !key.is_empty())?),
                algorithm: value["algorithm"].as_str()?.into(),
                created_ms: value["creation-timestamp"].as_i64()?,
            })
        } else {
            return None;
        })
    }

    pub fn encode(&self) -> EncodedRecord {
        let (key, value) = match self {
            Self::Connector { connector, config } => {
                (format!("connector-{connector}"), config.as_ref().map(encode_config))
            }
            Self::TargetState { connector, state } => {
                (format!("target-state-{connector}"), state.map(encode_target_state))
            }
            Self::Task { id, config } => (format!("task-{id}"), Some(encode_config(config))),
            Self::Commit { connector, task_count } => {
                (format!("commit-{connector}"), Some(object([("tasks", task_count)])))
            }
            Self::TaskCount { connector, task_count } => {
                (format!("tasks-fencing-{connector}"), Some(object([("task-count", task_count)])))
            }
            Self::SessionKey(SessionKey { key, algorithm, created_ms }) => {
                let fields = [
                    ("key", json!(BASE64_STANDARD.encode(key.reveal()))),
                    ("algorithm", json!(algorithm)),
                    ("creation-timestamp", json!(created_ms)),
                ];
                ("session-key".into(), Some(object(fields)))
            }
            Self::Restart(RestartRequest { connector, include_tasks, only_failed }) => {
                let fields = [("include-tasks", include_tasks), ("only-failed", only_failed)];
                (format!("restart-connector-{connector}"), Some(object(fields)))
            }
            Self::LoggerLevel { namespace, level } => {
                (format!("logger-cluster-{namespace}"), Some(object([("level", json!(level))])))
            }
        };
        EncodedRecord { key, value }
    }
}

fn encode_config(config: &ConfigMap) -> String {
    let entries = java_order(config).into_iter().map(|(key, value)| (key.as_str(), json!(value)));
    object([("properties", object(entries))])
}

fn encode_target_state(state: TargetState) -> String {
    // Workers before Kafka 3.5 read only `state`, and do not know STOPPED.
    let compatible = if state == TargetState::Stopped { TargetState::Paused } else { state };
    object([("state", json!(compatible.name())), ("state.v2", json!(state.name()))])
}
