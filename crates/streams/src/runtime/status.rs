//! The state of an instance, which follows from the work that its threads and tasks have pending.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, Mutex};

use protocol::sync::lock;
use tokio::sync::watch;

use crate::error::{Error, Result, catch_panic};

/// The state of an [`Instance`](super::Instance).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum State {
    /// It is joining the group, or restoring stores. Tasks that are restored keep running.
    Rebalancing,
    /// All its active tasks are running.
    Running,
    /// It is committing and leaving the group.
    PendingShutdown,
    /// It has shut down cleanly.
    NotRunning,
    /// It has shut down because of an error.
    Error,
}

type Listener = Box<dyn FnMut(State, State) + Send>;

pub(super) struct Status {
    facts: Mutex<Facts>,
    /// The global stores that have caught up. Listeners query them while `facts` is locked.
    bootstrapped: Mutex<BTreeSet<Arc<str>>>,
    state: watch::Sender<State>,
}

#[derive(Default)]
struct Facts {
    rebalancing_count: usize,
    is_stopping: bool,
    has_stopped: bool,
    /// The first fatal error.
    error: Option<Error>,
    listeners: Vec<Listener>,
}

/// Keeps the instance in [`State::Rebalancing`] until it is dropped.
pub(super) struct Rebalancing(Arc<Status>);

impl Status {
    pub(super) fn new() -> Self {
        Self {
            facts: Mutex::default(),
            bootstrapped: Mutex::default(),
            state: watch::Sender::new(State::Rebalancing),
        }
    }

    pub(super) fn rebalancing(self: &Arc<Self>) -> Rebalancing {
        self.update(|facts| facts.rebalancing_count += 1);
        Rebalancing(Arc::clone(self))
    }

    /// Starts a clean shutdown.
    pub(super) fn stop(&self) {
        self.update(|facts| facts.is_stopping = true);
    }

    /// Starts a shutdown that ends with this error, unless there is an earlier one.
    pub(super) fn fail(&self, error: Error) {
        self.update(|facts| {
            facts.is_stopping = true;
            facts.error.get_or_insert(error);
        });
    }

    pub(super) fn set_stopped(&self) {
        self.update(|facts| facts.has_stopped = true);
    }

    pub(super) fn set_bootstrapped(&self, global_store: &Arc<str>) {
        lock(&self.bootstrapped).insert(Arc::clone(global_store));
    }

    pub(super) fn is_bootstrapped(&self, global_store: &str) -> bool {
        lock(&self.bootstrapped).contains(global_store)
    }

    pub(super) fn add_listener(&self, listener: Listener) {
        lock(&self.facts).listeners.push(listener);
    }

    pub(super) fn state(&self) -> State {
        *self.state.borrow()
    }

    pub(super) fn result(&self) -> Result<()> {
        lock(&self.facts).error.clone().map_or(Ok(()), Err)
    }

    pub(super) async fn wait_for(&self, is_awaited: impl Fn(State) -> bool) -> State {
        let mut states = self.state.subscribe();
        let state = states.wait_for(|state| is_awaited(*state)).await;
        *state.expect("the status has the sender")
    }

    /// Completes once a shutdown has started.
    pub(super) async fn stopping(&self) {
        self.wait_for(|state| !matches!(state, State::Rebalancing | State::Running)).await;
    }

    fn update(&self, change: impl FnOnce(&mut Facts)) {
        let facts = &mut *lock(&self.facts);
        change(facts);
        let (old, new) = (self.state(), facts.state());
        if old == new {
            return;
        }
        tracing::info!("State transition from {old} to {new}");
        self.state.send_replace(new);
        facts.listeners.retain_mut(|listener| {
            let call = || {
                listener(new, old);
                Ok(())
            };
            catch_panic(call).inspect_err(|error| tracing::warn!("State listener {error}")).is_ok()
        });
    }
}

impl Facts {
    fn state(&self) -> State {
        match self {
            Self { has_stopped: true, error: Some(_), .. } => State::Error,
            Self { has_stopped: true, .. } => State::NotRunning,
            Self { is_stopping: true, .. } => State::PendingShutdown,
            Self { rebalancing_count: 0, .. } => State::Running,
            _ => State::Rebalancing,
        }
    }
}

impl Drop for Rebalancing {
    fn drop(&mut self) {
        self.0.update(|facts| facts.rebalancing_count -= 1);
    }
}

/// Java's names.
impl fmt::Display for State {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Rebalancing => "REBALANCING",
            Self::Running => "RUNNING",
            Self::PendingShutdown => "PENDING_SHUTDOWN",
            Self::NotRunning => "NOT_RUNNING",
            Self::Error => "ERROR",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_instance_runs_once_nothing_is_pending_and_ends_with_its_first_error() {
        let status = Arc::new(Status::new());
        let (sender, states) = std::sync::mpsc::channel();
        status.add_listener(Box::new(move |new, _| sender.send(new).unwrap()));
        let (joining, restoring) = (status.rebalancing(), status.rebalancing());
        drop(joining);
        assert_eq!(status.state(), State::Rebalancing);
        drop(restoring);
        status.fail(Error::processing("first"));
        status.fail(Error::processing("second"));
        drop(status.rebalancing());
        status.set_stopped();
        let states: Vec<_> = states.try_iter().collect();
        assert_eq!(states, [State::Running, State::PendingShutdown, State::Error]);
        assert_eq!(status.result().unwrap_err().to_string(), "first");
    }
}
