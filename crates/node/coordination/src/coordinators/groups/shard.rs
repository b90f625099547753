//! The group coordinator of one partition of `__consumer_offsets`, as a shard of the runtime.
//!
//! It opens before the end of the loaded log is committed: only the groups that these records
//! change wait for them.

use std::sync::Arc;

use coordinator::{
    AppendId, Completed, Coordinator, Effects, GroupId, PatternFailure, Record, ReplayError,
    Response, TopicName,
};
use protocol::Uuid;
use protocol::ids::ProducerId;
use protocol::records::TransactionResult;
use protocol::time::Now;
use tracing::warn;

use super::command::Command;
use super::gauges::EventCounters;
use super::removed_members;
use super::surplus_groups::SurplusGroups;
use crate::coordinators::runtime::{CoordinatorShard, Replays, ShardAppend, ShardEvent, Waiters};
use metadata::topic_names::CONSUMER_OFFSETS;

pub(super) struct GroupShard {
    coordinator: Coordinator,
    waiters: Waiters<Response>,
    events: Arc<EventCounters>,
    surplus_groups: Arc<SurplusGroups>,
}

impl GroupShard {
    pub(super) const fn new(
        coordinator: Coordinator,
        events: Arc<EventCounters>,
        surplus_groups: Arc<SurplusGroups>,
    ) -> Self {
        Self { coordinator, waiters: Waiters::new(), events, surplus_groups }
    }

    /// Sends responses, counts and logs; returns the appends.
    fn dispatch(&mut self, effects: Effects) -> Vec<ShardAppend> {
        self.events.add(effects.events);
        removed_members::log(&effects.removed_members);
        self.surplus_groups.report(&effects.surplus_groups);
        effects.pattern_failures.iter().for_each(log_pattern_failure);
        for Completed { waiter, response } in effects.completed {
            self.waiters.respond(waiter, response);
        }
        effects.appends.into_iter().map(ShardAppend::from).collect()
    }
}

impl Replays for GroupShard {
    type Error = ReplayError;

    fn replay(&mut self, record: &Record, producer_id: ProducerId) -> Result<(), ReplayError> {
        self.coordinator.replay(record, producer_id)
    }

    fn begin_uncommitted_tail(&mut self) {
        self.coordinator.begin_uncommitted_tail();
    }

    fn end_transaction(&mut self, producer_id: ProducerId, result: TransactionResult) {
        self.coordinator.end_transaction(producer_id, result);
    }
}

impl CoordinatorShard for GroupShard {
    type Command = Command;

    const TOPIC: &'static str = CONSUMER_OFFSETS;
    const NAME: &'static str = "group coordinator";
    const OPENS_BEFORE_COMMIT: bool = true;
    const APPENDS_ARE_DEPENDENT: bool = true;

    fn is_deferred_while_loading(command: &Command) -> bool {
        matches!(command, Command::KeepOffsetsOf(_) | Command::ForgetTopics(_))
    }

    fn ready(&self) -> impl Future<Output = ()> + Send + use<> {
        std::future::ready(())
    }

    fn on_event(&mut self, now: Now, event: ShardEvent) -> Vec<ShardAppend> {
        let effects = match event {
            ShardEvent::Loaded(epoch) => self.coordinator.on_loaded(now, epoch),
            ShardEvent::Committed(id) => self.coordinator.on_committed(now, id),
            ShardEvent::AppendFailed(id, error) => {
                self.coordinator.on_append_failed(now, id, error)
            }
            ShardEvent::Due => self.coordinator.expire(now),
            ShardEvent::Unloaded => self.coordinator.on_unloaded(),
        };
        self.dispatch(effects)
    }

    fn uncommitted_tail_append(&self) -> Option<AppendId> {
        self.coordinator.uncommitted_tail_append()
    }

    fn execute(&mut self, now: Now, command: Command) -> Vec<ShardAppend> {
        let effects = match command {
            Command::Ask { request, answer, guard } => {
                let effects = request(&mut self.coordinator, now, self.waiters.add(answer));
                let mut appends = self.dispatch(effects);
                appends.iter_mut().for_each(|append| append.guard = guard);
                return appends;
            }
            Command::Look(look) => {
                look(&self.coordinator);
                Effects::default()
            }
            Command::KeepOffsetsOf(topics) => {
                self.coordinator.keep_offsets_of(now, |name: &TopicName, id: Uuid| {
                    if id.is_zero() {
                        topics.by_name(name.as_str()).is_some()
                    } else {
                        topics.by_id(id).is_some()
                    }
                })
            }
            Command::ForgetTopics(topics) => self.coordinator.on_topics_deleted(now, &topics),
            Command::Follow(change) => {
                change.apply(&mut self.coordinator);
                Effects::default()
            }
        };
        self.dispatch(effects)
    }

    fn key_of(&self, id: AppendId) -> Option<&str> {
        self.coordinator.group_of_append(id).map(GroupId::as_str)
    }

    fn next_deadline_ms(&self) -> Option<u64> {
        self.coordinator.next_deadline_ms()
    }
}

fn log_pattern_failure(PatternFailure { group, pattern, reason }: &PatternFailure) {
    // Clients choose both, and they may be long or contain line breaks.
    let (group, pattern) = (group.as_str(), pattern.chars().take(200).collect::<String>());
    warn!(
        "failed to refresh the regular expression {pattern:?} of group {group:?}: {reason}; \
         its members are not assigned new topics"
    );
}
