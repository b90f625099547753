//! The side of the coordinator: requests of producers and leaders, and markers until every
//! partition has its own.

use std::collections::BTreeSet;

use coordinator::TransactionMarker;
use coordinator::transactions::{
    Answer, TransactionMarkers, TransactionOperation, TransactionPartition, TransactionRequest,
    TransactionState,
};
use protocol::ids::{BrokerId, CoordinatorEpoch};
use storage::directories::TopicIdPartition;

use super::{
    MarkerOrder, PRODUCER_COUNT, Request, TransactionMessage, TransactionalWrite, VERSION, id_of,
};
use crate::cores::broker::Incarnation;
use crate::cores::hosting::{Asker, CoordinatorCore, Outcome};
use crate::cores::messages::{Message, PartitionMessage};
use crate::cores::world::World;

/// The timeout of a request that waits for the end of a transaction.
const TIMEOUT_MS: u64 = 30;
const MARK_AGAIN_MS: u64 = 40;

impl World {
    pub(super) fn ask_for_producer(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        request: Request,
        operation: TransactionOperation,
    ) {
        let asked = self.ask_transactions(
            (at, partition),
            Asker::Producer(request),
            request.from,
            operation,
        );
        if let Err(error) = asked {
            self.answer_producer(at, request, Err(error));
        }
    }

    /// A leader asks for its partition to take part.
    pub(super) fn ask_for_leader(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        write: TransactionalWrite,
        leader: Incarnation,
    ) {
        let operation = TransactionOperation::AddPartitions {
            producer: write.producer,
            partitions: [self.named(write.partition)].into(),
            client_version: VERSION,
        };
        let asker = Asker::Leader(write, leader);
        let asked = self.ask_transactions((at, partition), asker, write.request.from, operation);
        if let Err(error) = asked {
            self.answer_of_transactions(at, asker, Err(error.into()));
        }
    }

    /// An answer leaves the coordinator of transactions.
    pub(in crate::cores) fn answer_of_transactions(
        &mut self,
        at: BrokerId,
        asker: Asker,
        answer: Answer,
    ) {
        match asker {
            Asker::Producer(request) => {
                self.answer_producer(at, request, answer.map(Some).map_err(super::error_of));
            }
            Asker::Leader(write, leader) => {
                let joined = TransactionMessage::Joined(write, answer);
                let joined = PartitionMessage::Transaction(joined);
                self.send(at, leader, &Message::Partition(write.partition, joined));
            }
            Asker::Group { .. } | Asker::Coordinator(_) => {
                unreachable!("{asker:?} does not ask a coordinator of transactions")
            }
        }
    }

    /// The coordinator wants the partitions of a transaction to have its marker.
    pub(in crate::cores) fn order_markers(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        markers: &TransactionMarkers,
    ) {
        let marker = TransactionMarker {
            producer: markers.producer,
            result: markers.result,
            coordinator_epoch: CoordinatorEpoch(markers.coordinator_epoch.0),
            transaction_version: markers.transaction_version,
        };
        let of = (0..PRODUCER_COUNT).find(|of| id_of(*of) == markers.transactional_id.as_str());
        let of = of.expect("only these producers have transactions");
        let coordinator = self.broker(at).incarnation();
        let known = self.transactions.written.iter().copied().chain(self.groups.partition);
        let marked = known.filter(|partition| markers.partitions.contains(&self.named(*partition)));
        for marked in marked.collect::<Vec<_>>() {
            let order = MarkerOrder { marker, partition: marked, of, coordinator };
            self.order(at, partition, order);
        }
    }

    /// Asks again for a marker if the partition still lacks it.
    pub(super) fn order_again(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        order: MarkerOrder,
    ) {
        let marked = self.named(order.partition);
        let running = self.broker(at).running(partition);
        let hosted = running.and_then(|running| running.coordinator.as_ref());
        let Some(CoordinatorCore::Transactions(core)) = hosted.map(|hosted| &hosted.core) else {
            return;
        };
        let described = core.describe(&id_of(order.of));
        let lacks_it = described.is_ok_and(|transaction| {
            let is_ending = [TransactionState::PrepareCommit, TransactionState::PrepareAbort]
                .contains(&transaction.state);
            is_ending
                && transaction.producer == order.marker.producer
                && transaction.partitions.contains(&marked)
        });
        if lacks_it {
            self.order(at, partition, order);
        }
    }

    /// A partition has its marker. Only the coordinator that has asked for it is told.
    pub(super) fn take_marked(
        &mut self,
        at: BrokerId,
        partition: TopicIdPartition,
        order: MarkerOrder,
    ) {
        let running = self.broker(at).running(partition);
        let hosted = running.and_then(|running| running.coordinator.as_ref());
        let epoch = order.marker.coordinator_epoch.0;
        if hosted.is_none_or(|hosted| hosted.epoch.0 != epoch || !hosted.is_open) {
            return;
        }
        let marked = BTreeSet::from([self.named(order.partition)]);
        let (id, producer) = (id_of(order.of).as_str().into(), order.marker.producer);
        self.with_coordinator(at, partition, |core, now| match core {
            CoordinatorCore::Transactions(core) => {
                core.on_marked(now, &id, producer, &marked).into()
            }
            CoordinatorCore::Groups(_) => Outcome::default(),
        });
    }

    fn order(&mut self, at: BrokerId, partition: TopicIdPartition, order: MarkerOrder) {
        let mark = TransactionMessage::Mark(order);
        self.send_from_broker(at, order.partition, PartitionMessage::Transaction(mark));
        let again = PartitionMessage::Transaction(TransactionMessage::MarkAgain(order));
        self.push_own(at, MARK_AGAIN_MS, Message::Partition(partition, again));
    }

    fn ask_transactions(
        &mut self,
        (at, partition): (BrokerId, TopicIdPartition),
        asker: Asker,
        of: usize,
        operation: TransactionOperation,
    ) -> Result<(), protocol::ErrorCode> {
        let transactional_id = id_of(of).as_str().into();
        let request =
            TransactionRequest { transactional_id, operation, is_leadership_uncertain: false };
        self.ask_coordinator(at, partition, asker, |core, now, waiter| match core {
            CoordinatorCore::Transactions(core) => {
                core.ask(now, waiter, request, TIMEOUT_MS).into()
            }
            CoordinatorCore::Groups(_) => unreachable!("{asker:?} asks for transactions"),
        })
    }

    /// A partition as records of the coordinator name it.
    fn named(&self, partition: TopicIdPartition) -> TransactionPartition {
        let is_written = self.transactions.written.contains(&partition);
        let topic = if is_written { super::TOPIC } else { crate::cores::groups::OFFSETS_TOPIC };
        TransactionPartition { topic: topic.into(), partition: partition.partition }
    }
}
