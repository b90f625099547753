//! The inputs and effects of the herder's state machine.

use std::collections::BTreeSet;

use security::ConfigMap;

use crate::config_log::ConfigRecord;
use crate::job::{Job, TargetState};
use crate::membership::GroupEvent;
use crate::record_json::InvalidRecord;
use crate::status::StatusRecord;

#[derive(Debug, Clone)]
pub enum Input {
    /// The deadline has passed.
    Tick,
    Config {
        offset: i64,
        record: Result<ConfigRecord, InvalidRecord>,
    },
    Status(StatusRecord),
    Group(GroupEvent),
    Report(RunId, Report),
    /// An operator restarts a job of this worker.
    Restart(Job),
    /// Stops all jobs, and starts no more.
    Shutdown,
}

/// Identifies one start of a job, so that late reports of an earlier run are dropped.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct RunId {
    pub job: Job,
    pub sequence: u64,
}

/// An event of a run, or the result of an effect for it.
#[derive(Debug, Clone)]
pub enum Report {
    Reached {
        state: TargetState,
        plugin_version: Option<String>,
    },
    /// A run that is about to fail has written records. Without progress, a restart repeats all.
    Wrote {
        has_progress: bool,
    },
    Failed(Failure),
    TopicUsed(String),
    ReconfigurationRequested,
    /// A provided value has expired.
    RestartRequested,
    /// The result of [`Effect::Stop`].
    Stopped,
    /// The result of [`Effect::GenerateTasks`].
    TasksGenerated(Vec<ConfigMap>),
    /// The result of [`Effect::PublishTasks`], after the commit has been read from the log.
    TasksPublished,
    /// Generating or publishing the tasks has failed, and may succeed later.
    ReconfigurationFailed,
}

#[derive(Debug, Clone)]
pub struct Failure {
    pub trace: String,
    /// The configuration is wrong, so a restart would fail again.
    pub is_permanent: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    Start {
        run: RunId,
        connector_config: ConfigMap,
        task_config: Option<ConfigMap>,
        target_state: TargetState,
    },
    SetTargetState {
        run: RunId,
        state: TargetState,
    },
    /// A lost job must not commit. Repeated if a job is lost while it stops.
    Stop {
        run: RunId,
        is_lost: bool,
    },
    GenerateTasks {
        run: RunId,
        config: ConfigMap,
    },
    /// Has the leader write the task configurations.
    PublishTasks {
        run: RunId,
        tasks: Vec<ConfigMap>,
    },
    WriteStatus(StatusRecord),
    /// Discards the unwritten statuses of all other jobs, which would replace the next owner's.
    RetainStatuses(BTreeSet<Job>),
    /// The worker must not join a rebalance until the job is released.
    Hold(Job),
    /// A held, revoked or lost job has stopped.
    Release(Job),
    /// This worker has become the leader, and fences the producer of the previous one.
    ClaimLeadership,
    RotateSessionKey,
    SetLoggerLevel {
        namespace: String,
        level: String,
    },
}
