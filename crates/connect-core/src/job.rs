//! Connectors and tasks as the units that are assigned to workers, and their states.

use std::fmt;

/// Identifies a task in a cluster.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TaskId {
    pub connector: String,
    pub task: i32,
}

/// A connector instance or a task.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Job {
    Connector(String),
    Task(TaskId),
}

/// The state that an operator has requested for a connector and its tasks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum TargetState {
    #[default]
    Started,
    Paused,
    Stopped,
}

/// The state of a job in the status topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    Unassigned,
    Running,
    Paused,
    Failed,
    Destroyed,
    Restarting,
    Stopped,
}

impl Job {
    pub fn connector(&self) -> &str {
        match self {
            Self::Connector(connector) | Self::Task(TaskId { connector, .. }) => connector,
        }
    }
}

impl fmt::Display for TaskId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}-{}", self.connector, self.task)
    }
}
