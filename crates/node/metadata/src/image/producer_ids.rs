//! Allocation of producer ids (KIP-730).
//!
//! Invariant: the next id only grows. An id that is allocated twice would make brokers drop records
//! of one producer as duplicates of another's.

use protocol::generated::metadata::{MetadataRecord, ProducerIdsRecord};
use protocol::ids::ProducerId;

use super::{ReplayError, SnapshotWriter};

/// The first id that was never allocated.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ProducerIdsImage {
    next: Option<i64>,
}

impl ProducerIdsImage {
    pub(super) fn replay(&mut self, record: &ProducerIdsRecord) -> Result<(), ReplayError> {
        let next = record.next_producer_id;
        let known = self.next.unwrap_or(-1);
        if next <= known {
            return Err(ReplayError::ProducerIdsGoBack { next, known });
        }
        self.next = Some(next);
        Ok(())
    }

    pub(super) fn write(&self, writer: &mut SnapshotWriter) {
        if let Some(next_producer_id) = self.next {
            // Kafka's snapshots do not name the owner of the last block either.
            writer.first(MetadataRecord::ProducerIds(ProducerIdsRecord {
                broker_id: -1,
                broker_epoch: -1,
                next_producer_id,
            }));
        }
    }

    /// The first id of the next block.
    pub fn next(&self) -> ProducerId {
        ProducerId(self.next.unwrap_or(0))
    }

    /// The same, if a block was ever allocated.
    pub fn next_if_allocated(&self) -> Option<ProducerId> {
        self.next.map(ProducerId)
    }
}
