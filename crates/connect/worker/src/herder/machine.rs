//! The state machine and its clock, shared by requests, runs and the readers of the logs.
//!
//! Invariants: the lock is never held across an await, and effects are dispatched in their order.

use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use connect_api::drops::Drops;
use connect_core::InvalidRecord;
use connect_core::config_log::ConfigRecord;
use connect_core::herder::{Effect, HerderCore, HerderSettings, Input, Report, RunId};
use connect_core::status::StatusRecord;
use protocol::sync::lock;
use protocol::time::Now;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use crate::group::Group;
use crate::storage::{Reader, StatusWriter};

pub(super) struct Machine {
    /// Set after the replay of the logs, unless the worker is standalone.
    pub group: OnceLock<Group>,
    pub status_writer: StatusWriter,
    core: Mutex<HerderCore>,
    started_at: Instant,
    changes: watch::Sender<()>,
    effects: mpsc::UnboundedSender<Effect>,
}

impl Machine {
    pub(super) fn new(settings: HerderSettings, effects: mpsc::UnboundedSender<Effect>) -> Self {
        let now = Now { monotonic_ms: 0, wall_ms: net::clock::wall_ms() };
        Self {
            group: OnceLock::new(),
            status_writer: StatusWriter::default(),
            core: Mutex::new(HerderCore::new(settings, now)),
            started_at: Instant::now(),
            changes: watch::Sender::new(()),
            effects,
        }
    }

    pub(super) fn handle(&self, input: Input) {
        let mut core = lock(&self.core);
        for effect in core.handle(self.now(), input) {
            // These take effect under the lock, so that no join or flush overtakes them.
            match (effect, self.group.get()) {
                (Effect::Hold(job), Some(group)) => group.hold(job),
                (Effect::Release(job), Some(group)) => group.release(&job),
                (Effect::WriteStatus(record), _) => self.status_writer.enqueue(record),
                (Effect::RetainStatuses(jobs), _) => self.status_writer.retain(&jobs),
                (effect, _) => drop(self.effects.send(effect)),
            }
        }
        drop(core);
        self.changes.send_replace(());
    }

    pub(super) fn report(&self, run: &RunId, report: Report) {
        self.handle(Input::Report(run.clone(), report));
    }

    pub(super) fn read<T>(&self, query: impl FnOnce(&HerderCore) -> T) -> T {
        query(&lock(&self.core))
    }

    /// Repeats a query after each input until it has a result.
    pub(super) async fn wait_for<T>(&self, query: impl Fn(&HerderCore) -> Option<T>) -> T {
        let mut changes = self.changes();
        loop {
            if let Some(result) = self.read(&query) {
                return result;
            }
            let _ = changes.changed().await;
        }
    }

    pub(super) async fn wait_until(&self, condition: impl Fn(&HerderCore) -> bool) {
        self.wait_for(|core| condition(core).then_some(())).await;
    }

    pub(super) fn changes(&self) -> watch::Receiver<()> {
        self.changes.subscribe()
    }

    pub(super) fn config_reader(self: Arc<Self>, drops: Drops) -> Reader {
        Box::new(move |offset, key, value| {
            let record = ConfigRecord::decode(key, value).inspect_err(|error| {
                warn("config", offset, key, error);
                drops.add("invalid-config-record", 1);
            });
            self.handle(Input::Config { offset, record });
        })
    }

    pub(super) fn status_reader(self: Arc<Self>, drops: Drops) -> Reader {
        Box::new(move |offset, key, value| match StatusRecord::decode(key, value) {
            Ok(record) => self.handle(Input::Status(record)),
            Err(error) => {
                warn("status", offset, key, &error);
                drops.add("invalid-status-record", 1);
            }
        })
    }

    /// Whether no other worker can have become the leader at this instant.
    pub(super) fn is_leader(&self) -> bool {
        self.read(HerderCore::is_leader) && self.group.get().is_none_or(Group::is_certain)
    }

    pub(super) fn now(&self) -> Now {
        Now {
            monotonic_ms: self.started_at.elapsed().as_millis() as u64,
            wall_ms: net::clock::wall_ms(),
        }
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.started_at.checked_add(Duration::from_millis(self.read(HerderCore::deadline_ms)?))
    }
}

fn warn(topic: &str, offset: i64, key: &[u8], error: &InvalidRecord) {
    let key = String::from_utf8_lossy(key);
    tracing::warn!("skip the record {key:?} at offset {offset} of the {topic} topic: {error}");
}
