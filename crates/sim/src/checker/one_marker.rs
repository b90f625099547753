//! Invariant: without faults, a committed transaction has one marker in each of its partitions.
//!
//! Every committed transaction of the workload writes to all its partitions, so a commit marker
//! without a batch of its producer since the previous marker is a duplicate. A missing marker shows
//! as a hanging transaction in `atomicity`.

use super::Checker;
use super::replicas::NodeLogs;
use protocol::compression::Decompressor;
use protocol::records::{BatchView, EndTransactionMarker, TransactionResult};
use std::collections::BTreeSet;

const NAME: &str = "one_marker";

impl Checker {
    /// Checks the logs of a broker, which must still begin at their first offset.
    pub(crate) fn check_one_marker_each(&mut self, logs: &NodeLogs) {
        for (name, log) in logs {
            let mut open = BTreeSet::new();
            for batch in log.batches().filter(|it| it.header().attributes.is_transactional()) {
                let header = batch.header();
                if !header.attributes.is_control() {
                    open.insert(header.producer_id);
                } else if !open.remove(&header.producer_id) && is_commit(&batch) {
                    let (producer, offset) = (header.producer_id, header.base_offset);
                    let message = format!("producer {producer} has a second marker at {offset}");
                    self.violate(NAME, name, &message);
                }
            }
        }
    }
}

fn is_commit(batch: &BatchView<'_>) -> bool {
    let mut decompressor = Decompressor::new();
    let record = batch.records(&mut decompressor, 1 << 10).ok().and_then(|mut it| it.next()?.ok());
    let marker = record.and_then(|record| EndTransactionMarker::decode(&record).ok());
    marker.is_some_and(|marker| marker.result == TransactionResult::Commit)
}
