//! The state of one job on this worker.

use security::ConfigMap;

use crate::job::{State, TargetState};
use crate::status::Status;

/// Exists from the first start of a job until it is revoked or reconfigured, and has stopped.
#[derive(Debug, Default)]
pub(super) struct Slot {
    pub run: Option<RunState>,
    /// The status that was written last.
    pub status: Option<Status>,
    pub plugin_version: Option<String>,
    /// Failures since the last stable run.
    pub failure_count: u32,
    /// The runs that have written the same records and failed, since the last with progress.
    pub repetition_count: u32,
    /// Automatic restarts, for the metrics.
    pub restart_count: u64,
    /// Prevents a start until the timer expires or a restart is requested.
    pub is_failed: bool,
    /// The restart of a failed job, or the next reconfiguration of a running connector.
    pub timer_ms: Option<u64>,
    /// The generation of a task's configuration.
    pub tasks_offset: i64,
    /// A provided value has expired, so the connector's tasks restart even if they are unchanged.
    pub has_expired_tasks: bool,
}

#[derive(Debug)]
pub(super) struct RunState {
    pub sequence: u64,
    pub phase: Phase,
    pub reconfiguration: Reconfiguration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Starting,
    Reached { state: TargetState, since_ms: u64 },
    Stopping { is_lost: bool },
}

/// The progress of a connector instance in publishing its tasks.
#[derive(Debug, Default)]
pub(super) struct Reconfiguration {
    pub is_in_flight: bool,
    /// Another reconfiguration was requested while one was in flight.
    pub is_queued: bool,
    pub failure_count: u32,
    /// The latest task configurations of the instance.
    pub tasks: Vec<ConfigMap>,
}

impl Slot {
    /// The run, unless it is stopping.
    pub(super) fn active_run(&mut self) -> Option<&mut RunState> {
        self.run.as_mut().filter(|run| !matches!(run.phase, Phase::Stopping { .. }))
    }

    pub(super) fn state(&self) -> State {
        self.status.as_ref().map_or(State::Unassigned, |status| status.state)
    }
}
