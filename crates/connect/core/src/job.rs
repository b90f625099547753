//! Connectors and tasks as the units that are assigned to workers, and their states.

use std::fmt;
use std::ops::RangeInclusive;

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

impl TaskId {
    /// Parses `CONNECTOR-TASK`, in which the name of the connector may contain hyphens.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (connector, task) = text.rsplit_once('-')?;
        Some(Self { connector: connector.into(), task: task.parse().ok()? })
    }
}

impl TargetState {
    pub fn parse(name: &str) -> Option<Self> {
        [Self::Started, Self::Paused, Self::Stopped].into_iter().find(|state| state.name() == name)
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Started => "STARTED",
            Self::Paused => "PAUSED",
            Self::Stopped => "STOPPED",
        }
    }
}

impl State {
    pub const ALL: [Self; 7] = [
        Self::Unassigned,
        Self::Running,
        Self::Paused,
        Self::Failed,
        Self::Destroyed,
        Self::Restarting,
        Self::Stopped,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Self::Unassigned => "UNASSIGNED",
            Self::Running => "RUNNING",
            Self::Paused => "PAUSED",
            Self::Failed => "FAILED",
            Self::Destroyed => "DESTROYED",
            Self::Restarting => "RESTARTING",
            Self::Stopped => "STOPPED",
        }
    }
}

impl Job {
    /// The range of all tasks of a connector, for ordered collections.
    pub(crate) fn tasks_of(connector: &str) -> RangeInclusive<Self> {
        let task = |task| Self::Task(TaskId { connector: connector.into(), task });
        task(0)..=task(i32::MAX)
    }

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

impl fmt::Display for Job {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Connector(connector) => write!(formatter, "connector {connector}"),
            Self::Task(task) => write!(formatter, "task {task}"),
        }
    }
}
