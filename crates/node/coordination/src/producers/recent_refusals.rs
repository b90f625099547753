//! The batches that this broker has just refused with a retriable error.
//!
//! A producer has several batches in flight. If one arrives just before the broker leads the
//! partition and the next just after, the second is out of order. librdkafka then starts a new
//! epoch, and writes the unacknowledged batches of all partitions a second time (its issue 4953).
//!
//! Departs from Kafka: such a batch gets its predecessor's error, so the producer only retries.

use std::collections::BTreeMap;
use std::sync::Mutex;

use protocol::ErrorCode;
use protocol::sync::lock;

use super::first_batches::BatchSeries;

/// A real gap in the sequence numbers is reported at most this late.
const REMEMBERED_MS: u64 = 5_000;
/// A full table is emptied.
const COUNT_MAX: usize = 10_000;

/// The last refusal of each series: its sequence number, monotonic time and error.
#[derive(Debug, Default)]
pub struct RecentRefusals(Mutex<BTreeMap<BatchSeries, (i32, u64, ErrorCode)>>);

impl RecentRefusals {
    /// Takes the error of a batch, and returns the error for the response.
    pub fn explain(
        &self,
        series: &BatchSeries,
        sequence: i32,
        error: ErrorCode,
        now_ms: u64,
    ) -> ErrorCode {
        if error.is_retriable() {
            let mut refusals = lock(&self.0);
            if refusals.len() == COUNT_MAX {
                refusals.clear();
            }
            refusals.insert(series.clone(), (sequence, now_ms, error));
        } else if error == ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER
            && let Some(&(refused, refused_ms, cause)) = lock(&self.0).get(series)
            && refused < sequence
            && now_ms <= refused_ms + REMEMBERED_MS
        {
            return cause;
        }
        error
    }
}
