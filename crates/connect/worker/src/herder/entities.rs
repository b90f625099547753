//! The results of the herder's requests, which serialize as in Kafka's REST API.

use connect_api::ConfigMap;
use connect_core::status::Status;
use connect_core::{Job, TaskId};
use serde::{Serialize, Serializer};

#[derive(Debug, Clone, Serialize)]
pub(crate) struct ConnectorInfo {
    pub name: String,
    pub config: Properties,
    pub tasks: Vec<ConnectorTaskId>,
    #[serde(rename = "type")]
    pub kind: ConnectorType,
}

#[derive(Debug, Clone, Serialize)]
pub(crate) struct TaskInfo {
    pub id: ConnectorTaskId,
    pub config: Properties,
}

#[derive(Debug, Clone, Serialize)]
pub(crate) struct ConnectorTaskId {
    pub connector: String,
    pub task: i32,
}

/// A configuration that serializes in the order of Java's `HashMap`.
#[derive(Debug, Clone)]
pub(crate) struct Properties(pub ConfigMap);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ConnectorType {
    Source,
    Sink,
    Unknown,
}

#[derive(Debug, Clone, Serialize)]
pub(crate) struct ConnectorStateInfo {
    pub name: String,
    pub connector: JobState,
    pub tasks: Vec<JobState>,
    #[serde(rename = "type")]
    pub kind: ConnectorType,
}

/// The status of a connector instance, or of the task `id`.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct JobState {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<i32>,
    pub state: &'static str,
    pub worker_id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trace: Option<String>,
    pub version: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Health {
    /// The worker has not joined its group yet.
    Starting,
    Healthy,
    /// The worker cannot process requests, for this reason.
    Unhealthy(String),
}

impl JobState {
    pub(super) fn new(job: &Job, status: Status) -> Self {
        let id = if let Job::Task(id) = job { Some(id.task) } else { None };
        let Status { state, trace, worker_id, version, .. } = status;
        Self { id, state: state.name(), worker_id, trace, version }
    }
}

impl From<TaskId> for ConnectorTaskId {
    fn from(TaskId { connector, task }: TaskId) -> Self {
        Self { connector, task }
    }
}

impl Serialize for Properties {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(connect_core::java_order(&self.0))
    }
}
