//! The auditor of transactions: while nobody writes, it waits until all of them have ended, and
//! reports everything that is committed.

use super::ClientParts;
use super::auditor::PAUSE_MS;
use super::connection::ClientConnections;
use super::copier::{self, COPIES, SOURCE, copier_name};
use super::reading::{Isolation, Reading};
use crate::checker::{Committed, PartitionId};
use crate::value::Value;
use std::time::Duration;
use tokio::time::Instant;

/// Time for the markers of a transaction that has timed out.
const MARKERS_MS: u64 = 5_000;

/// Reads what copiers have committed.
pub(super) async fn audit(parts: &ClientParts, connections: &mut ClientConnections) {
    let longest = Duration::from_millis(parts.transaction_timeout_ms() + MARKERS_MS);
    let deadline = Instant::now() + longest;
    let (copies, sources) = {
        let topics = &parts.checker.lock().topics;
        (topics.partitions_of(COPIES), topics.partitions_of(SOURCE))
    };
    // Before the first clients there are no groups either.
    if copies.is_empty() || parts.copier_count() == 0 {
        return;
    }
    let mut committed = Committed::default();
    for id in copies {
        let Some(values) = read_all(parts, connections, id, deadline).await else { return };
        committed.copies.insert(id, values);
    }
    for number in 0..parts.copier_count() {
        let name = copier_name(number);
        let positions = loop {
            let found = copier::committed_positions(connections, &name, &sources).await;
            match found {
                Some(positions) => break positions,
                None if Instant::now() > deadline => {
                    let mut checker = parts.checker.lock();
                    return checker.stuck(&format!("the offsets of {name} do not get stable"));
                }
                None => parts.sleep_ms(PAUSE_MS).await,
            }
        };
        let producer = Value::TRANSACTIONAL + number;
        let positions = positions.into_iter().map(|(id, next)| ((producer, id), next));
        committed.positions.extend(positions);
    }
    parts.checker.lock().transactions_audited(&committed);
}

/// The copies in a partition; none, with a report, if a transaction does not end.
async fn read_all(
    parts: &ClientParts,
    connections: &mut ClientConnections,
    id: PartitionId,
    deadline: Instant,
) -> Option<Vec<Value>> {
    let (mut next, mut end) = (0, 0);
    let mut values = Vec::new();
    loop {
        let reading = Reading::new(id, next, Isolation::ReadCommitted);
        if let Some(piece) = reading.send(parts, connections).await {
            let found = piece.records.iter().filter_map(|record| record.content.value());
            values.extend(found.filter(|value| value.is_transactional()));
            (next, end) = (piece.next, piece.high_watermark);
            if next == end {
                return Some(values);
            }
        }
        if Instant::now() > deadline {
            parts.checker.lock().transaction_hangs(id, next, end);
            return None;
        }
        parts.sleep_ms(PAUSE_MS).await;
    }
}
