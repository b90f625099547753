//! The share coordinator of one partition of `__share_group_state`, as a shard of the runtime.
//!
//! It opens when all of the loaded log is committed, since a leader must not read state that may
//! vanish.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use coordinator::share_state::{
    ShareCoordinator, ShareCoordinatorConfig, ShareEffects, SharePartitionKey, ShareReplayError,
    StateRequest, StateResult,
};
use coordinator::{AppendId, Record};
use metadata::image::TopicsImage;
use metadata::topic_names::SHARE_GROUP_STATE;
use protocol::ids::{Offset, ProducerId};
use protocol::time::Now;
use tokio::sync::oneshot;

use crate::coordinators::runtime::{CoordinatorShard, Replays, ShardAppend, ShardEvent, Waiters};

pub(super) enum Command {
    Execute(Vec<(SharePartitionKey, StateRequest)>, oneshot::Sender<Vec<StateResult>>),
    /// The topics that exist: the state of all others is deleted.
    RetainTopics(TopicsImage),
    /// Sets the flag to whether the coordinator is loaded.
    ReportLoaded(Arc<AtomicBool>),
}

pub(super) struct ShareShard {
    coordinator: ShareCoordinator,
    waiters: Waiters<Vec<StateResult>>,
    obsolete_end: Option<Offset>,
}

impl ShareShard {
    pub(super) fn new(config: ShareCoordinatorConfig) -> Self {
        Self {
            coordinator: ShareCoordinator::new(config),
            waiters: Waiters::new(),
            obsolete_end: None,
        }
    }

    /// Sends the responses; returns the appends.
    fn dispatch(&mut self, effects: ShareEffects) -> Vec<ShardAppend> {
        for (waiter, results) in effects.responses {
            self.waiters.respond(waiter, results);
        }
        self.obsolete_end = self.obsolete_end.max(effects.obsolete_end);
        effects.appends.into_iter().map(ShardAppend::from).collect()
    }
}

impl Replays for ShareShard {
    type Error = ShareReplayError;

    fn replay(&mut self, record: &Record, _: ProducerId) -> Result<(), ShareReplayError> {
        self.coordinator.replay(record)
    }
}

impl CoordinatorShard for ShareShard {
    type Command = Command;

    const TOPIC: &'static str = SHARE_GROUP_STATE;
    const NAME: &'static str = "share coordinator";
    const OPENS_BEFORE_COMMIT: bool = false;
    const APPENDS_ARE_DEPENDENT: bool = true;

    fn is_deferred_while_loading(command: &Command) -> bool {
        matches!(command, Command::RetainTopics(_))
    }

    fn ready(&self) -> impl Future<Output = ()> + Send + use<> {
        std::future::ready(())
    }

    fn on_event(&mut self, now: Now, event: ShardEvent) -> Vec<ShardAppend> {
        let effects = match event {
            ShardEvent::Loaded(epoch) => {
                self.coordinator.on_loaded(now, epoch);
                ShareEffects::default()
            }
            ShardEvent::Committed(id) => self.coordinator.on_committed(now, id),
            ShardEvent::AppendFailed(id, error) => {
                self.coordinator.on_append_failed(now, id, error)
            }
            ShardEvent::Due => self.coordinator.expire(now),
            ShardEvent::Unloaded => self.coordinator.on_unloaded(),
        };
        self.dispatch(effects)
    }

    fn execute(&mut self, now: Now, command: Command) -> Vec<ShardAppend> {
        let effects = match command {
            Command::Execute(requests, sender) => {
                self.coordinator.handle(now, self.waiters.add(sender), requests)
            }
            Command::RetainTopics(topics) => {
                self.coordinator.retain_topics(now, |id| topics.by_id(id).is_some())
            }
            Command::ReportLoaded(flag) => {
                flag.store(self.coordinator.is_active(), Ordering::Relaxed);
                ShareEffects::default()
            }
        };
        self.dispatch(effects)
    }

    fn on_appended(&mut self, id: AppendId, offset: Offset) {
        self.coordinator.on_appended(id, offset);
    }

    /// An append may have records of many groups.
    fn key_of(&self, _: AppendId) -> Option<&str> {
        None
    }

    fn take_obsolete_end(&mut self) -> Option<Offset> {
        self.obsolete_end.take()
    }

    fn next_deadline_ms(&self) -> Option<u64> {
        self.coordinator.next_deadline_ms()
    }
}
