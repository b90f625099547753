//! The records of the status topic, in Kafka's format.

use serde_json::{Value, json};

use crate::job::{Job, State, TaskId};
use crate::record_json::{self, EncodedRecord, InvalidRecord, int, object};

/// A status or, with `None`, its deletion.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StatusRecord {
    Job { job: Job, status: Option<Status> },
    Topic { connector: String, topic: String, usage: Option<TopicUsage> },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    pub state: State,
    pub trace: Option<String>,
    pub worker_id: String,
    /// The generation of the group in which the status was written.
    pub generation: i32,
    /// The version of the plugin.
    pub version: Option<String>,
}

/// The first use of a topic by a connector (KIP-558).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TopicUsage {
    pub task: i32,
    pub discovered_ms: i64,
}

impl StatusRecord {
    pub fn decode(key: &[u8], value: Option<&[u8]>) -> Result<Self, InvalidRecord> {
        let value = record_json::parse(value)?;
        Self::from_json(&String::from_utf8_lossy(key), &value).ok_or(InvalidRecord::Unrecognized)
    }

    fn from_json(key: &str, value: &Value) -> Option<Self> {
        if let Some(names) = key.strip_prefix("status-topic-") {
            let (topic, connector) = names.split_once(":connector-")?;
            let usage = if value.is_null() { None } else { Some(TopicUsage::from_json(value)?) };
            return Some(Self::Topic { connector: connector.into(), topic: topic.into(), usage });
        }
        let job = match key.strip_prefix("status-connector-") {
            Some(connector) => Job::Connector(connector.into()),
            None => Job::Task(TaskId::parse(key.strip_prefix("status-task-")?)?),
        };
        let status = if value.is_null() { None } else { Some(Status::from_json(value)?) };
        Some(Self::Job { job, status })
    }

    /// The job, unless the record is about a topic.
    pub fn job(&self) -> Option<&Job> {
        if let Self::Job { job, .. } = self { Some(job) } else { None }
    }

    pub fn encode(&self) -> EncodedRecord {
        match self {
            Self::Job { job, status } => EncodedRecord {
                key: match job {
                    Job::Connector(connector) => format!("status-connector-{connector}"),
                    Job::Task(id) => format!("status-task-{id}"),
                },
                value: status.as_ref().map(Status::encode),
            },
            Self::Topic { connector, topic, usage } => EncodedRecord {
                key: format!("status-topic-{topic}:connector-{connector}"),
                value: usage.map(|usage| usage.encode(connector, topic)),
            },
        }
    }
}

impl Status {
    fn from_json(value: &Value) -> Option<Self> {
        let text = |field: &str| value[field].as_str().map(str::to_owned);
        Some(Self {
            state: State::ALL.into_iter().find(|state| value["state"] == state.name())?,
            trace: text("trace"),
            worker_id: text("worker_id")?,
            generation: int(&value["generation"])?,
            version: text("version"),
        })
    }

    fn encode(&self) -> String {
        object([
            ("state", json!(self.state.name())),
            ("trace", json!(self.trace)),
            ("worker_id", json!(self.worker_id)),
            ("generation", json!(self.generation)),
            ("version", json!(self.version)),
        ])
    }
}

impl TopicUsage {
    fn from_json(value: &Value) -> Option<Self> {
        let usage = &value["topic"];
        Some(Self {
            task: int(&usage["task"])?,
            discovered_ms: usage["discoverTimestamp"].as_i64()?,
        })
    }

    fn encode(self, connector: &str, topic: &str) -> String {
        let fields = [
            ("name", json!(topic)),
            ("connector", json!(connector)),
            ("task", json!(self.task)),
            ("discoverTimestamp", json!(self.discovered_ms)),
        ];
        object([("topic", object(fields))])
    }
}
