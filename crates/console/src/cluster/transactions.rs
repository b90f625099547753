//! Open transactions, and the records that they hide from `read_committed` consumers.
//!
//! The list starts from the partition leaders, so it includes transactions that no coordinator
//! knows. A transaction counts as hanging only if the health check says so.

use client::probe::{Probe, join_all};
use inspection::findings::hanging_transactions;
use inspection::{CoordinatedTransaction, OpenTransaction, collected, coordinated_at, idle_at};
use protocol::Collect;
use serde::Serialize;

use super::{Details, Gap};
use crate::json::Long;

/// An open transaction in one partition.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TransactionRow {
    pub topic: String,
    pub partition: i32,
    producer_id: Long,
    start_offset: Long,
    /// The offsets from its start to the high watermark.
    pub blocked_count: Option<Long>,
    is_hanging: bool,
    /// This and the following fields are absent if no coordinator describes the transaction.
    pub transactional_id: Option<String>,
    state: Option<String>,
    pub start_ms: Option<i64>,
    timeout_ms: Option<i32>,
}

/// Queries all leaders, and then all coordinators.
pub(crate) async fn list(probe: &Probe, details: &Details) -> (Vec<TransactionRow>, Vec<Gap>) {
    let (topology, brokers) = (&details.snapshot.topology, details.responding_brokers());
    let (mut open, mut coordinated, mut gaps) = (Vec::new(), Vec::new(), details.gaps.clone());
    let requests: Vec<_> =
        brokers.iter().map(|it| idle_at(probe, topology, *it, i64::MAX)).collect();
    for ((found, reason), (id, _)) in join_all(requests).await.into_iter().zip(&brokers) {
        open.extend(found);
        gaps.extend(reason.map(|reason| Gap::new(*id, format!("describe producers: {reason}"))));
    }
    if open.is_empty() {
        return (Vec::new(), gaps);
    }
    let producers = open.iter().map(|it| it.producer_id).collect_set();
    let requests: Vec<_> =
        brokers.iter().map(|it| coordinated_at(probe, it.1, &producers)).collect();
    for (response, (id, _)) in join_all(requests).await.into_iter().zip(&brokers) {
        match collected(response) {
            Ok(found) => coordinated.extend(found),
            Err(reason) => gaps.push(Gap::new(*id, format!("list transactions: {reason}"))),
        }
    }
    open.sort_by(|a, b| (&a.partition, a.start_offset).cmp(&(&b.partition, b.start_offset)));
    (rows(details, &open, &coordinated), gaps)
}

fn rows(
    details: &Details,
    open: &[OpenTransaction],
    coordinated: &[CoordinatedTransaction],
) -> Vec<TransactionRow> {
    let by_partition = coordinated.iter().flat_map(|transaction| {
        transaction.partitions.iter().map(move |it| ((transaction.producer_id, it), transaction))
    });
    let by_partition = by_partition.collect_map();
    let hanging = hanging_transactions(&details.snapshot).unwrap_or_default();
    let rows = open.iter().map(|open| {
        let described = by_partition.get(&(open.producer_id, &open.partition));
        // The offsets may be older than the transaction.
        let offsets = details.offsets.get(&open.partition).filter(|it| it.end > open.start_offset);
        TransactionRow {
            topic: open.partition.topic.clone(),
            partition: open.partition.partition,
            producer_id: Long(open.producer_id),
            start_offset: Long(open.start_offset),
            blocked_count: offsets.map(|it| Long(it.end - open.start_offset)),
            is_hanging: hanging.contains(&open),
            transactional_id: described.map(|it| it.transactional_id.clone()),
            state: described.map(|it| it.state.clone()),
            start_ms: described.map(|it| it.start_ms).filter(|ms| *ms >= 0),
            timeout_ms: described.map(|it| it.timeout_ms),
        }
    });
    rows.collect()
}
