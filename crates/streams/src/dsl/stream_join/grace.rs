//! The grace period of a join of a stream with a versioned table (KIP-923).
//!
//! A record is buffered until the join receives a record whose timestamp is later by at least the
//! grace period. A record that is already that old when it arrives is joined at once.
//!
//! Difference from Kafka: a null key in a left join is joined at once, where Java fails.

use std::sync::Arc;

use crate::error::Result;
use crate::processor::Context;
use crate::record::{Data, Record};
use crate::serdes::Serde;
use crate::state::JoinBuffer;

#[derive(Clone)]
pub(super) struct Grace {
    store: Arc<str>,
    grace_ms: i64,
    /// No buffered record is earlier, so scans skip the deleted entries before this time.
    first_time: i64,
}

impl Grace {
    pub(super) fn new(store: Arc<str>, grace_ms: i64) -> Self {
        Self { store, grace_ms, first_time: 0 }
    }

    /// Buffers a record, and forwards the results of `join` for the records that are due.
    pub(super) fn process<K: Serde, V: Serde, R: Data>(
        &mut self,
        record: Record<K, V>,
        join: impl Fn(Record<K, V>, &mut Context<K, R>) -> Result<Option<Record<K, R>>>,
        context: &mut Context<K, R>,
    ) -> Result<()> {
        let buffer: JoinBuffer = context.store(&self.store)?;
        let due_time = buffer.observed_time().max(record.timestamp) - self.grace_ms;
        if record.timestamp < due_time || record.key.is_null() {
            return join(record, context)?.map_or(Ok(()), |result| context.forward(result));
        }
        buffer.add(&record)?;
        self.first_time = self.first_time.min(record.timestamp);
        if self.first_time > due_time {
            return Ok(());
        }
        for delayed in buffer.scan_from(self.first_time) {
            let delayed = delayed?;
            self.first_time = delayed.timestamp;
            if delayed.timestamp > due_time {
                return Ok(());
            }
            let (origin, record) = buffer.take(delayed)?;
            if let Some(result) = join(record, context)? {
                context.forward_flushed(origin, result)?;
            }
        }
        self.first_time = i64::MAX;
        Ok(())
    }
}
