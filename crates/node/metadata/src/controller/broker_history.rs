//! Remembers when each broker was last alive, and for how long the cluster has been serving.
//!
//! The history is derived from the timestamps of the metadata log, so every controller has it, and
//! a failover loses nothing.
//!
//! Invariants:
//! - Time is measured as *service time*, which passes only while a broker is unfenced, and not
//!   between the records of two controller epochs. After a long stop of the whole cluster, the
//!   brokers that have not started yet therefore still count as recently alive.
//! - A snapshot stores no history. Its brokers count as alive at the time of the snapshot, and its
//!   cluster is no longer new.

use imbl::OrdMap;
use protocol::generated::metadata::MetadataRecord;

use crate::image::{MetadataReader, Provenance};

/// The service time for which a fenced broker is expected to return.
pub(super) const RETURN_EXPECTED_MS: u64 = 10 * 60_000;
/// The service time during which a new cluster expects further brokers.
pub(super) const NEW_CLUSTER_MS: u64 = 60_000;

#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct BrokerHistory {
    /// The service time at the last record.
    served_ms: u64,
    /// The service time at which each broker's registration last changed. For a fenced broker, this
    /// is the last time that the broker was known to be alive.
    changed_ms: OrdMap<i32, u64>,
}

impl BrokerHistory {
    pub(super) fn from_snapshot(reader: &MetadataReader) -> Self {
        let brokers = reader.latest().cluster().brokers();
        let changed_ms: OrdMap<_, _> = brokers.map(|broker| (broker.id, NEW_CLUSTER_MS)).collect();
        Self { served_ms: if changed_ms.is_empty() { 0 } else { NEW_CLUSTER_MS }, changed_ms }
    }

    /// Notes a replayed record, which was appended at the service time `served_ms`.
    pub(super) fn replay(&mut self, record: &MetadataRecord, served_ms: u64) {
        self.served_ms = served_ms;
        match record {
            MetadataRecord::RegisterBroker(it) => self.changed_ms.insert(it.broker_id, served_ms),
            MetadataRecord::FenceBroker(it) => self.changed_ms.insert(it.id, served_ms),
            MetadataRecord::BrokerRegistrationChange(it) => {
                self.changed_ms.insert(it.broker_id, served_ms)
            }
            MetadataRecord::UnregisterBroker(it) => self.changed_ms.remove(&it.broker_id),
            _ => None,
        };
    }

    /// Returns the service time of the record that follows the last record of `reader`.
    pub(super) fn served_ms_at(&self, reader: &MetadataReader, next: Provenance) -> u64 {
        match reader.provenance().filter(|last| last.epoch == next.epoch) {
            Some(last) => {
                self.served_ms_after(reader, last.appended_wall_ms, next.appended_wall_ms)
            }
            None => self.served_ms,
        }
    }

    /// Returns the service time after a controller has been active from `start_wall_ms` to
    /// `end_wall_ms` without appending a record to `reader`.
    pub(super) fn served_ms_after(
        &self,
        reader: &MetadataReader,
        start_wall_ms: i64,
        end_wall_ms: i64,
    ) -> u64 {
        let is_serving = reader.latest().cluster().alive_brokers().next().is_some();
        let idle_ms = u64::try_from(end_wall_ms.saturating_sub(start_wall_ms)).unwrap_or(0);
        self.served_ms.saturating_add(if is_serving { idle_ms } else { 0 })
    }

    /// Returns whether a fenced broker was alive shortly before the service time `served_ms`.
    pub(super) fn was_recently_alive(&self, broker_id: i32, served_ms: u64) -> bool {
        let changed_ms = self.changed_ms.get(&broker_id);
        changed_ms.is_some_and(|it| served_ms.saturating_sub(*it) < RETURN_EXPECTED_MS)
    }
}
