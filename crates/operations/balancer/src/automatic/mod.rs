//! The balancer that runs beside each broker.
//!
//! Every broker takes part in the election of the executor while an order is open. The running
//! broker with the lowest id also *watches* the cluster: that broker surveys the cluster at
//! intervals, passes each survey to the pure `policy`, and stores the decision as an order.
//!
//! Invariant: in the modes `off` and `advise`, a broker creates no topic and joins no group until
//! an operator gives an order.

mod own_partitions;
mod policy;
mod service;
mod situation;
mod watcher;

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use inspection::administration::Administration;
use inspection::failure::without_classes;
use protocol::Uuid;
use tokio::time::sleep;

use crate::{Event, Executor, Limits, SharedStore, State, Store};
use watcher::Watcher;

pub use service::serve;

/// The time between two checks of the broker's own state, which need no request.
pub const TICK: Duration = Duration::from_secs(1);
/// The default of the failure threshold. The other waiting times scale with a lower threshold.
const BASE_TIME_MAX: Duration = Duration::from_secs(900);
const RETRY_BACKOFF: Duration = Duration::from_secs(10);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mode {
    Off,
    Advise,
    Heal,
    Continuous,
}

#[derive(Debug, Clone, PartialEq)]
pub struct Settings {
    pub mode: Mode,
    /// True if the mode takes effect only once every broker has this balancer.
    pub needs_all_brokers: bool,
    /// The time for which a broker must be down before its replicas are rebuilt.
    pub failure_threshold: Option<Duration>,
    pub limits: Limits,
    /// Names of topics, and prefixes that end with `*`.
    pub excluded_topics: Vec<String>,
}

/// The facts that a broker knows without a request.
#[derive(Debug, Clone)]
pub struct View {
    pub broker_id: i32,
    /// True if this broker is the running broker with the lowest id.
    pub is_watcher: bool,
    /// The id of the balancer's topic, if the topic exists.
    pub topic_id: Option<Uuid>,
    pub settings: Settings,
}

/// The watcher's report for the operator.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Status {
    /// The reasons why the balancer cannot do its work.
    pub problems: Vec<String>,
    /// A recommendation of moves that the mode does not allow the balancer to make itself.
    pub advice: Option<String>,
    pub pending_count: usize,
    pub pending_bytes: u64,
}

/// The broker beside which the balancer runs.
pub trait Host {
    fn view(&self) -> View;
    fn publish(&self, status: &Status);
    fn log(&self, event: Event<'_>);
}

impl Settings {
    fn base_time(&self) -> Duration {
        self.failure_threshold.unwrap_or(BASE_TIME_MAX).clamp(3 * TICK, BASE_TIME_MAX)
    }

    /// Returns the time for which a problem must last before a rule applies: 5 minutes by default.
    fn settling_time(&self) -> Duration {
        self.base_time() / 3
    }

    /// Returns the time for which an imbalance must last before a goal applies: 1 hour by default.
    fn lasting_time(&self) -> Duration {
        self.base_time() * 4
    }

    /// Returns the time between two surveys.
    pub fn interval(&self) -> Duration {
        if self.mode >= Mode::Heal { TICK.max(self.base_time() / 30) } else { self.settling_time() }
    }

    fn is_excluded(&self, topic: &str) -> bool {
        self.excluded_topics.iter().any(|pattern| match pattern.strip_suffix('*') {
            Some(prefix) => topic.starts_with(prefix),
            None => topic == pattern,
        })
    }
}

impl View {
    /// Returns true if the broker has to watch the cluster, or may have to execute an order.
    pub fn has_work(&self) -> bool {
        self.topic_id.is_some() || self.is_watcher && self.settings.mode != Mode::Off
    }
}

/// Watches and executes as the broker's view demands. Returns when the broker has no work left, or
/// when the balancer's topic was deleted.
///
/// # Errors
/// Fails if the client cannot log in or lacks a permission.
pub async fn run(cluster: &Administration, host: &dyn Host) -> Result<()> {
    let until_changed = async {
        let mut known_id = None;
        loop {
            let view = host.view();
            known_id = known_id.or(view.topic_id);
            if !view.has_work() || known_id != view.topic_id {
                break;
            }
            sleep(TICK).await;
        }
    };
    let store = SharedStore::new(&cluster.admin);
    let result = tokio::select! {
        biased;
        () = until_changed => Ok(()),
        result = Watcher::run(cluster, &store, host) => result,
        result = execute(cluster, &store, host) => result,
    };
    host.publish(&Status::default());
    result
}

/// Runs an executor whenever an order is open, or this broker's throttle has not been restored.
/// Returns only an error that a retry would not fix.
async fn execute(cluster: &Administration, store: &SharedStore, host: &dyn Host) -> Result<()> {
    let id = host.view().broker_id;
    let is_done =
        |state: &State| state.is_idle() && !state.progress.throttles.brokers().contains(&id);
    loop {
        let executed = async {
            if let Some(store) = opened(store, &host.view()).await? {
                Executor::new(cluster, &store, &mut |event| host.log(event)).run(is_done).await?;
            }
            anyhow::Ok(())
        };
        match executed.await {
            Ok(()) => sleep(TICK).await,
            Err(error) if crate::executor::is_final(&error) => return Err(error),
            Err(error) => {
                host.log(Event::Warning(without_classes(&error)));
                sleep(RETRY_BACKOFF).await;
            }
        }
    }
}

/// Returns the store, and first opens the store if its topic has appeared. The watcher may have
/// created the topic before the broker's view has it.
async fn opened(store: &SharedStore, view: &View) -> Result<Option<Arc<Store>>> {
    if view.topic_id.is_some() { store.open(view.topic_id).await } else { Ok(store.opened()) }
}

#[cfg(test)]
mod tests;
