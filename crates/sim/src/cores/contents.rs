//! The records of coordinators and of transactional producers. Logs have numbers in their place,
//! which are above those of all other records.

use coordinator::transactions::Producer;
use coordinator::{Record, TransactionMarker};
use protocol::ids::Offset;
use replica::LogView;
use storage::producer_state::{EndTransaction, ProducerBatch, ProducerBatchContent, ProducerState};

use super::log::Log;

const FIRST_NUMBER: u64 = 1 << 32;

#[derive(Debug, Clone)]
pub(super) enum Content {
    /// A record of a coordinator; with a producer if it counts when its transaction is committed.
    Record(Record, Option<Producer>),
    Sent(SentRecord),
    Marker(TransactionMarker),
}

/// A record that was sent in a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SentRecord {
    pub(super) producer: Producer,
    pub(super) sequence: i32,
    pub(super) transaction: u64,
}

#[derive(Debug, Default)]
pub(super) struct Contents(Vec<Content>);

impl Contents {
    /// Returns the number for the log.
    pub(super) fn add(&mut self, content: Content) -> u64 {
        self.0.push(content);
        FIRST_NUMBER + self.0.len() as u64 - 1
    }

    pub(super) fn get(&self, number: u64) -> Option<&Content> {
        self.0.get(usize::try_from(number.checked_sub(FIRST_NUMBER)?).ok()?)
    }

    /// The contents of a log, without other records.
    pub(super) fn of<'a>(&'a self, log: &'a Log) -> impl Iterator<Item = &'a Content> {
        log.entries_from(Offset::ZERO).iter().filter_map(|(_, number)| self.get(*number))
    }

    /// The producers of a log.
    pub(super) fn producers(&self, log: &Log) -> ProducerState {
        let mut offset = log.log_start_offset();
        let mut producers = ProducerState::starting_at(offset);
        for (_, number) in log.entries_from(offset) {
            if let Some(batch) = self.get(*number).and_then(|content| content.batch(offset)) {
                producers.update(&batch);
            }
            offset = offset.next();
            producers.advance_to(offset);
        }
        producers
    }
}

impl Content {
    /// The batch that the log would have, if it has a producer.
    pub(super) fn batch(&self, offset: Offset) -> Option<ProducerBatch> {
        let data = |sequence| ProducerBatchContent::Data {
            base_sequence: sequence,
            last_sequence: sequence,
            is_transactional: true,
        };
        let (producer, content) = match self {
            Self::Record(_, producer) => ((*producer)?, data(-1)),
            Self::Sent(sent) => (sent.producer, data(sent.sequence)),
            Self::Marker(marker) => {
                let coordinator_epoch = marker.coordinator_epoch;
                let end = EndTransaction { outcome: marker.result, coordinator_epoch };
                (marker.producer, ProducerBatchContent::EndTransaction(end))
            }
        };
        Some(ProducerBatch {
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            base_offset: offset,
            last_offset: offset,
            timestamp_ms: 0,
            seen_ms: 0,
            content,
        })
    }
}
