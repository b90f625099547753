//! The transaction coordinator of one partition of `__transaction_state`, as a shard of the
//! runtime.
//!
//! It opens when all of the loaded log is committed, since markers follow only committed decisions.

use std::sync::Arc;

use coordinator::transactions::{
    AbandonedTransaction, AbortCause, Answer, Answered, Producer, TransactionCoordinator,
    TransactionEffects, TransactionReplayError,
};
use coordinator::{AppendId, Record, TransactionalId};
use protocol::ids::{Offset, ProducerId};
use protocol::time::Now;
use tokio::sync::mpsc::WeakUnboundedSender;
use tracing::info;

use super::command::Command;
use super::lost_markers::LedPartitions;
use super::markers::{MarkerWriter, Unmarked};
use crate::coordinators::runtime::{CoordinatorShard, Replays, ShardAppend, ShardEvent, Waiters};
use metadata::topic_names::TRANSACTION_STATE;

pub(super) struct TransactionShard {
    coordinator: TransactionCoordinator,
    waiters: Waiters<Answer>,
    markers: Arc<MarkerWriter>,
    led: LedPartitions,
    /// Reports written markers to this shard. It does not keep the task alive.
    own_commands: WeakUnboundedSender<Command>,
    /// The end offset of the metadata that made this node the leader.
    metadata_end: Offset,
}

impl TransactionShard {
    pub(super) const fn new(
        coordinator: TransactionCoordinator,
        markers: Arc<MarkerWriter>,
        led: LedPartitions,
        own_commands: WeakUnboundedSender<Command>,
        metadata_end: Offset,
    ) -> Self {
        Self { coordinator, waiters: Waiters::new(), markers, led, own_commands, metadata_end }
    }

    /// Sends responses and markers, and logs; returns the appends.
    fn dispatch(&mut self, effects: TransactionEffects) -> Vec<ShardAppend> {
        for Answered { waiter, answer } in effects.answered {
            self.waiters.respond(waiter, answer);
        }
        effects.abandoned.iter().for_each(log_abandoned);
        for markers in effects.markers {
            self.markers.write(Unmarked::new(markers, self.own_commands.clone()));
        }
        effects.appends.into_iter().map(ShardAppend::from).collect()
    }
}

impl Replays for TransactionShard {
    type Error = TransactionReplayError;

    fn replay(&mut self, record: &Record, _: ProducerId) -> Result<(), TransactionReplayError> {
        self.coordinator.replay(record)
    }
}

impl CoordinatorShard for TransactionShard {
    type Command = Command;

    const TOPIC: &'static str = TRANSACTION_STATE;
    const NAME: &'static str = "transaction coordinator";
    const OPENS_BEFORE_COMMIT: bool = false;
    const APPENDS_ARE_DEPENDENT: bool = false;

    /// Waits for the metadata cache: older metadata may lack the topics that need markers.
    fn ready(&self) -> impl Future<Output = ()> + Send + use<> {
        let (markers, end) = (Arc::clone(&self.markers), self.metadata_end);
        async move { markers.wait_for_metadata(end).await }
    }

    fn on_event(&mut self, now: Now, event: ShardEvent) -> Vec<ShardAppend> {
        let effects = match event {
            ShardEvent::Loaded(epoch) => {
                self.led.repair(&mut self.coordinator);
                self.coordinator.on_loaded(now, epoch)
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
            Command::Ask { request, max_wait_ms, answer } => {
                self.coordinator.ask(now, self.waiters.add(answer), request, max_wait_ms)
            }
            Command::Look(look) => {
                look(&self.coordinator);
                TransactionEffects::default()
            }
            Command::Marked { transactional_id, producer, partitions } => {
                self.coordinator.on_marked(now, &transactional_id, producer, &partitions)
            }
            Command::SetVersion(version) => {
                self.coordinator.set_version(version);
                TransactionEffects::default()
            }
        };
        self.dispatch(effects)
    }

    fn key_of(&self, id: AppendId) -> Option<&str> {
        self.coordinator.id_of_append(id).map(TransactionalId::as_str)
    }

    fn next_deadline_ms(&self) -> Option<u64> {
        self.coordinator.next_deadline_ms()
    }
}

fn log_abandoned(transaction: &AbandonedTransaction) {
    // Clients choose it, and it may contain line breaks.
    let id = transaction.transactional_id.as_str();
    let (Producer { id: producer_id, epoch }, timeout_ms) =
        (transaction.producer, transaction.timeout_ms);
    let why = match transaction.cause {
        AbortCause::Timeout => format!("it exceeded its transaction timeout of {timeout_ms} ms"),
        AbortCause::NewProducer => "its transactional id has a new producer".to_owned(),
    };
    info!(
        "transaction of {id:?} is aborted: {why}; \
         producer {producer_id} with epoch {epoch} is fenced"
    );
}
