//! The marker writes of this broker whose result the coordinator has not received yet.
//!
//! WriteTxnMarkers responds before a slow write is finished, and the coordinator retries. The retry
//! joins that write or collects its result, however long the write and the round trip take.
//!
//! Invariants:
//! - A retry does not append a second marker.
//! - A stored result never stands in for the marker of a later transaction, which is equal before
//!   transaction version 2: it is dropped once a response carries it, and it is ignored in another
//!   leader epoch and while the producer has an open transaction in the log.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use coordinator::TransactionMarker;
use net::timers::Timers;
use protocol::ErrorCode;
use protocol::ids::{LeaderEpoch, ProducerId};
use protocol::sync::lock;
use storage::directories::TopicIdPartition;
use tokio::sync::watch;
use tokio::task::unconstrained;

use partitions::LocalPartition;

/// The time for which a result waits for a retry; twice the request timeout of a coordinator.
const RESULT_RETENTION: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub struct MarkerWrites {
    table: Arc<Mutex<Table>>,
}

type Table = BTreeMap<Key, Entry>;
type Key = (TopicIdPartition, ProducerId);

#[derive(Debug)]
struct Entry {
    marker: TransactionMarker,
    leader_epoch: LeaderEpoch,
    result: watch::Receiver<Option<ErrorCode>>,
}

/// A write that a request waits for.
#[derive(Debug)]
pub struct MarkerWrite {
    key: Key,
    result: watch::Receiver<Option<ErrorCode>>,
}

impl MarkerWrites {
    /// Runs `writing` in its own task, unless an earlier request has started the same write.
    ///
    /// # Panics
    /// Outside a tokio runtime.
    pub fn begin(
        &self,
        (id, partition): (TopicIdPartition, &LocalPartition),
        marker: TransactionMarker,
        timers: &Timers,
        writing: impl Future<Output = ErrorCode> + Send + 'static,
    ) -> MarkerWrite {
        let (key, leader_epoch) = ((id, marker.producer.id), partition.leader_epoch());
        let mut table = lock(&self.table);
        if let Some(entry) = table.get(&key)
            && (entry.marker, entry.leader_epoch) == (marker, leader_epoch)
            && entry.is_current(partition)
        {
            return MarkerWrite { key, result: entry.result.clone() };
        }
        let (sender, result) = watch::channel(None);
        table.insert(key, Entry { marker, leader_epoch, result: result.clone() });
        let (table, timers) = (Arc::clone(&self.table), timers.clone());
        net::spawn(async move {
            sender.send_replace(Some(writing.await));
            tokio::select! {
                biased;
                () = sender.closed() => {}
                () = timers.sleep(RESULT_RETENTION) => remove(&table, key, &sender.subscribe()),
            }
        });
        MarkerWrite { key, result }
    }

    /// Waits until the marker is committed or has failed, and drops the stored result. The result
    /// stays for a retry if this future is dropped first.
    pub async fn collect(&self, mut write: MarkerWrite) -> ErrorCode {
        // Unconstrained: a finished write must not look pending once the task's budget is spent.
        let finished = unconstrained(write.result.wait_for(Option::is_some)).await;
        let error_code = finished.ok().and_then(|finished| *finished);
        remove(&self.table, write.key, &write.result);
        // The sender is gone after a panic, which has been reported.
        error_code.unwrap_or(ErrorCode::UNKNOWN_SERVER_ERROR)
    }
}

impl Entry {
    /// Whether no transaction has begun since the marker was written.
    fn is_current(&self, partition: &LocalPartition) -> bool {
        let is_written = *self.result.borrow() == Some(ErrorCode::NONE);
        !is_written
            || partition.log().with_producers(|producers| {
                let producer = producers.producer(self.marker.producer.id);
                producer.is_none_or(|producer| producer.transaction_first_offset().is_none())
            })
    }
}

/// Removes the entry of a write, unless another write has replaced it.
fn remove(table: &Mutex<Table>, key: Key, result: &watch::Receiver<Option<ErrorCode>>) {
    let mut table = lock(table);
    if table.get(&key).is_some_and(|entry| entry.result.same_channel(result)) {
        table.remove(&key);
    }
}
