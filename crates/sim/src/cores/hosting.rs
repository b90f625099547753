//! The coordinators of groups and of transactions on the leaders of their partitions: production
//! cores, in the role that `broker::groups` and `broker::transactions` give them.
//!
//! Whoever leads such a partition loads a coordinator from its log, and opens it when everything in
//! the log is committed. It ends with the lead.
//!
//! Not the job of this module: what is asked of them, and what becomes of their answers.

use std::collections::{BTreeMap, VecDeque};

use coordinator::transactions::TransactionEffects;
use coordinator::transactions::{Answered, TransactionCoordinator, TransactionMarkers};
use coordinator::{
    Append, AppendId, Completed, Coordinator, Effects, TransactionMarker, TransactionPart, WaiterId,
};
use protocol::ErrorCode;
use protocol::ids::{BrokerId, LeaderEpoch, Offset, ProducerId};
use protocol::time::Now;
use replica::{Acks, Isolation, Waiting, Wake};
use storage::directories::TopicIdPartition;
use storage::producer_state::AppendOrigin;

use super::broker::{Incarnation, Waiter};
use super::contents::Content;
use super::messages::{Message, PartitionMessage};
use super::transactions::{MarkerOrder, Request, TransactionalWrite};
use super::world::World;
use super::{groups, transactions};

/// A coordinator on the leader of its partition.
pub(super) struct HostedCoordinator {
    pub(super) core: CoordinatorCore,
    pub(super) epoch: LeaderEpoch,
    pub(super) is_open: bool,
    /// When the core is called for its deadline.
    deadline_ms: Option<u64>,
}

pub(super) enum CoordinatorCore {
    Groups(Box<Coordinator>),
    Transactions(Box<TransactionCoordinator>),
}

/// The effects of a call.
#[derive(Default)]
pub(super) struct Outcome {
    appends: VecDeque<Append>,
    completed: Vec<Completed>,
    answered: Vec<Answered>,
    markers: Vec<TransactionMarkers>,
}

/// The party that has asked a coordinator.
#[derive(Debug, Clone, Copy)]
pub(super) enum Asker {
    /// The group that commits offsets for itself.
    Group { offset: i64 },
    /// A transactional producer.
    Producer(Request),
    /// A leader that is to write something in a transaction.
    Leader(TransactionalWrite, Incarnation),
    /// A coordinator of transactions that wants a marker.
    Coordinator(MarkerOrder),
}

/// Everybody who waits for a coordinator.
#[derive(Default)]
pub(super) struct Askers {
    count: u64,
    waiting: BTreeMap<WaiterId, Asker>,
}

impl World {
    /// Loads the coordinator of a leadership that has just begun, if the partition has one.
    pub(super) fn load_coordinator(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        epoch: LeaderEpoch,
    ) {
        let mut core = if self.groups.partition == Some(partition) {
            CoordinatorCore::Groups(Box::new(Coordinator::new(groups::config())))
        } else if self.transactions.partition == Some(partition) {
            CoordinatorCore::Transactions(Box::new(transactions::new_coordinator()))
        } else {
            return;
        };
        self.unload_coordinator(at, partition);
        let Some(replica) = self.brokers[at.0 as usize - 1].replicas.get_mut(&partition) else {
            return;
        };
        for content in self.contents.of(&replica.log) {
            core.replay(content);
        }
        if let Some(running) = &mut replica.running {
            running.coordinator =
                Some(HostedCoordinator { core, epoch, is_open: false, deadline_ms: None });
        }
        self.open_coordinator(at, partition);
    }

    /// Carries on for a coordinator that has waited for the partition.
    pub(super) fn wake_coordinator(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        appended: Option<AppendId>,
        wake: Wake,
    ) {
        let is_committed = match wake {
            Wake::Satisfied => true,
            // The high watermark has passed the records.
            Wake::Failed(error) => error == ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND,
            Wake::Expired => false,
        };
        match appended {
            _ if !is_committed => self.unload_coordinator(at, partition),
            None => self.open_coordinator(at, partition),
            Some(id) => {
                self.with_coordinator(at, partition, |core, now| core.on_committed(now, id));
            }
        }
    }

    /// Brings a request before a coordinator. `ask` gets the id of the asker.
    ///
    /// # Errors
    /// When the broker does not lead the partition.
    pub(super) fn ask_coordinator(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        asker: Asker,
        ask: impl FnOnce(&mut CoordinatorCore, Now, WaiterId) -> Outcome,
    ) -> Result<(), ErrorCode> {
        let core = self.broker(at).core(partition);
        let leads_in = core.filter(|core| core.is_leader()).map(|core| core.leader_epoch());
        let running = self.broker(at).running(partition);
        let hosted = running.and_then(|running| running.coordinator.as_ref());
        if hosted.is_none_or(|hosted| Some(hosted.epoch) != leads_in) {
            self.unload_coordinator(at, partition);
            return Err(ErrorCode::NOT_COORDINATOR);
        }
        let waiter = self.askers.add(asker);
        self.with_coordinator(at, partition, |core, now| ask(core, now, waiter));
        Ok(())
    }

    /// Runs the timers of a coordinator.
    pub(super) fn expire_coordinator(&mut self, at: BrokerId, partition: TopicIdPartition) {
        let running = self.broker(at).running(partition);
        if let Some(hosted) = running.and_then(|running| running.coordinator.as_mut()) {
            hosted.deadline_ms = None;
            self.with_coordinator(at, partition, CoordinatorCore::expire);
        }
    }

    /// Opens the coordinator if all that it has loaded is committed.
    fn open_coordinator(&mut self, at: BrokerId, partition: TopicIdPartition) {
        let waits = self.call(at, partition, |core, context| {
            let last = context.log.log_end_offset().plus(-1);
            core.await_bytes(context, Some(Isolation::ReadUncommitted), last, u64::MAX)
        });
        let running = self.broker(at).running(partition);
        match (waits, running) {
            (Some(Ok(Waiting::Ready)), Some(running)) => {
                let Some(hosted) = &mut running.coordinator else { return };
                let epoch = hosted.epoch;
                if !std::mem::replace(&mut hosted.is_open, true) {
                    self.with_coordinator(at, partition, |core, now| core.on_loaded(now, epoch));
                }
            }
            (Some(Ok(Waiting::Until(id))), Some(running)) => {
                running.waiters.insert(id, Waiter::Coordinator(None));
            }
            _ => self.unload_coordinator(at, partition),
        }
    }

    fn unload_coordinator(&mut self, at: BrokerId, partition: TopicIdPartition) {
        let Some(running) = self.broker(at).running(partition) else { return };
        if let Some(mut hosted) = running.coordinator.take() {
            let outcome = hosted.core.on_unloaded();
            self.settle(at, partition, hosted.epoch, outcome);
        }
    }

    pub(super) fn with_coordinator(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        act: impl FnOnce(&mut CoordinatorCore, Now) -> Outcome,
    ) {
        let now = self.now();
        let Some(running) = self.broker(at).running(partition) else { return };
        let Some(hosted) = &mut running.coordinator else { return };
        let (outcome, epoch) = (act(&mut hosted.core, now), hosted.epoch);
        let mut appends = self.settle(at, partition, epoch, outcome);
        while let Some(append) = appends.pop_front() {
            let id = append.id;
            let appended = self.append_of_coordinator(at, partition, append);
            let Some(running) = self.broker(at).running(partition) else { return };
            let Some(hosted) = &mut running.coordinator else { return };
            let outcome = match appended {
                Ok(Waiting::Ready) => hosted.core.on_committed(now, id),
                Ok(Waiting::Until(_)) => continue,
                Err(error) => hosted.core.on_append_failed(now, id, error),
            };
            appends.extend(self.settle(at, partition, epoch, outcome));
        }
        self.arm_coordinator(at, partition);
    }

    fn arm_coordinator(&mut self, at: BrokerId, partition: TopicIdPartition) {
        let now_ms = self.now_ms;
        let running = self.broker(at).running(partition);
        let Some(hosted) = running.and_then(|running| running.coordinator.as_mut()) else { return };
        let next_ms = hosted.core.next_deadline_ms();
        if let Some(next_ms) = next_ms
            && hosted.deadline_ms.is_none_or(|armed_ms| next_ms < armed_ms)
        {
            hosted.deadline_ms = Some(next_ms);
            let deadline = Message::Partition(partition, PartitionMessage::CoordinatorDeadline);
            self.push_own(at, next_ms.saturating_sub(now_ms), deadline);
        }
    }

    fn append_of_coordinator(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        append: Append,
    ) -> Result<Waiting, ErrorCode> {
        let admission = self.call(at, partition, |core, context| core.admit(context, Acks::All));
        let admission = admission.unwrap_or(Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))?;
        if admission.leader_epoch != append.id.leader_epoch {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let (producer, marker) = match append.transaction {
            None => (None, None),
            Some(TransactionPart::Records(producer)) => (Some(producer), None),
            Some(TransactionPart::End(marker)) => (None, Some(marker)),
        };
        let origin = origin_of(marker.as_ref());
        let records = append.records.into_iter();
        let contents = records.map(|record| Content::Record(record, producer));
        let mut end = Offset::ZERO;
        for content in contents.chain(marker.map(Content::Marker)) {
            end = self.append_content(at, partition, admission.leader_epoch, content, origin)?;
        }
        self.on_moved(at, partition);
        let waiter = Waiter::Coordinator(Some(append.id));
        match self.await_replicas(at, partition, admission, (end, u64::MAX), waiter) {
            Err(ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND) => Ok(Waiting::Ready),
            waits => waits,
        }
    }

    /// Sends answers, has markers written, and returns the records to append.
    fn settle(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        epoch: LeaderEpoch,
        outcome: Outcome,
    ) -> VecDeque<Append> {
        for Completed { waiter, response } in outcome.completed {
            if let Some(asker) = self.askers.waiting.remove(&waiter) {
                self.answer_of_groups(at, partition, epoch, asker, &response);
            }
        }
        for Answered { waiter, answer } in outcome.answered {
            if let Some(asker) = self.askers.waiting.remove(&waiter) {
                self.answer_of_transactions(at, asker, answer);
            }
        }
        for markers in outcome.markers {
            self.order_markers(at, partition, &markers);
        }
        outcome.appends
    }
}

impl CoordinatorCore {
    fn replay(&mut self, content: &Content) {
        match (self, content) {
            (Self::Groups(core), Content::Record(record, producer)) => {
                let id = producer.map_or(ProducerId::NONE, |producer| producer.id);
                replayed(core.replay(record, id));
            }
            (Self::Groups(core), Content::Marker(marker)) => {
                core.end_transaction(marker.producer.id, marker.result);
            }
            (Self::Transactions(core), Content::Record(record, _)) => replayed(core.replay(record)),
            (_, Content::Sent(_) | Content::Marker(_)) => {}
        }
    }

    fn on_loaded(&mut self, now: Now, epoch: LeaderEpoch) -> Outcome {
        match self {
            Self::Groups(core) => core.on_loaded(now, epoch).into(),
            Self::Transactions(core) => core.on_loaded(now, epoch).into(),
        }
    }

    fn on_unloaded(&mut self) -> Outcome {
        match self {
            Self::Groups(core) => core.on_unloaded().into(),
            Self::Transactions(core) => core.on_unloaded().into(),
        }
    }

    fn on_committed(&mut self, now: Now, id: AppendId) -> Outcome {
        match self {
            Self::Groups(core) => core.on_committed(now, id).into(),
            Self::Transactions(core) => core.on_committed(now, id).into(),
        }
    }

    fn on_append_failed(&mut self, now: Now, id: AppendId, error: ErrorCode) -> Outcome {
        match self {
            Self::Groups(core) => core.on_append_failed(now, id, error).into(),
            Self::Transactions(core) => core.on_append_failed(now, id, error).into(),
        }
    }

    fn expire(&mut self, now: Now) -> Outcome {
        match self {
            Self::Groups(core) => core.expire(now).into(),
            Self::Transactions(core) => core.expire(now).into(),
        }
    }

    fn next_deadline_ms(&self) -> Option<u64> {
        match self {
            Self::Groups(core) => core.next_deadline_ms(),
            Self::Transactions(core) => core.next_deadline_ms(),
        }
    }
}

impl Askers {
    fn add(&mut self, asker: Asker) -> WaiterId {
        let waiter = WaiterId(self.count);
        self.count += 1;
        self.waiting.insert(waiter, asker);
        waiter
    }
}

impl From<Effects> for Outcome {
    fn from(Effects { appends, completed, .. }: Effects) -> Self {
        Self { appends: appends.into(), completed, ..Self::default() }
    }
}

impl From<TransactionEffects> for Outcome {
    fn from(
        TransactionEffects { appends, answered, markers, abandoned: _ }: TransactionEffects,
    ) -> Self {
        Self { appends: appends.into(), answered, markers, ..Self::default() }
    }
}

fn replayed<E: std::fmt::Debug>(result: Result<(), E>) {
    result.expect("what one coordinator has written another can read");
}

fn origin_of(marker: Option<&TransactionMarker>) -> AppendOrigin {
    match marker {
        Some(TransactionMarker { transaction_version, .. }) => {
            AppendOrigin::EndTransaction { transaction_version: *transaction_version }
        }
        None => AppendOrigin::Coordinator,
    }
}
