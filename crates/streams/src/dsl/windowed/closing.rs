//! Emits the result of each window once the window has closed (KIP-825).
//!
//! The close time is the observed time minus the delay until a window closes. As in Java, the close
//! time of the last emission is committed under the name of the store, and records trigger an
//! emission at most once per second of wall-clock time.
//!
//! Difference from Kafka: Java loses a window that expires before the next emission. Klamm emits
//! that window, if necessary before the second has passed.

use crate::dsl::change::Change;
use crate::dsl::stored::Changes;
use crate::error::Result;
use crate::record::{Data, Record};
use crate::serdes::Serde;
use crate::state::{Store, TimeIndex, Timestamped};

const INTERVAL_MS: i64 = 1000;

/// The times at which a windowed aggregation forwards its results.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum EmitStrategy {
    /// After each update, unless the record cache holds it back.
    #[default]
    OnWindowUpdate,
    /// Once, with a record that arrives after the window has closed. Closed windows are looked for
    /// once per second of wall-clock time.
    OnWindowClose,
}

pub(super) struct Closing {
    /// The observed time minus the close time.
    delay_ms: i64,
    /// The last instant of a window minus its time in the store.
    span_ms: i64,
    /// The windows with an earlier time in the store have been emitted.
    pending_time: i64,
    next_emit_ms: i64,
}

impl Closing {
    pub(super) fn new(delay_ms: i64, span_ms: i64) -> Self {
        Self { delay_ms, span_ms, pending_time: 0, next_emit_ms: i64::MIN }
    }

    /// Continues after the last commit. Returns an observed time that reopens no emitted window.
    pub(super) fn resume(
        &mut self,
        store: &Store,
        context: &mut Changes<impl Data, impl Data>,
    ) -> i64 {
        self.pending_time = TimeIndex(store).first_kept_time();
        let Some(close_time) = context.processor_metadata().get(&*store.spec().name) else {
            return store.observed_time();
        };
        self.pending_time = self.pending_time.max(close_time.saturating_sub(self.span_ms));
        store.observed_time().max(close_time.saturating_add(self.delay_ms))
    }

    /// Forwards the closed windows, with the headers of the current record. `complete` turns the
    /// local key and the timestamp of an entry into those of its result.
    pub(super) fn emit<K: Data, A: Serde>(
        &mut self,
        store: &Store,
        observed_time: i64,
        complete: impl Fn(&[u8], i64) -> Result<(K, i64)>,
        context: &mut Changes<K, A>,
    ) -> Result<()> {
        let (index, now_ms) = (TimeIndex(store), context.wall_clock_ms());
        if now_ms >= self.next_emit_ms || !context.throttles_joins() {
            self.next_emit_ms = now_ms.saturating_add(INTERVAL_MS);
        } else if self.pending_time >= index.first_kept_time() {
            return Ok(());
        }
        let close_time = observed_time - self.delay_ms;
        let closed = self.pending_time..close_time.saturating_sub(self.span_ms);
        if closed.is_empty() {
            return Ok(());
        }
        self.pending_time = closed.end;
        context.processor_metadata().insert(store.spec().name.to_string(), close_time);
        // A handler may skip an undecodable window, which must not cost the other windows.
        index.visit(closed, |local, entry| {
            match (complete(local, entry.timestamp), Timestamped::decode(entry)) {
                (Ok((key, timestamp)), Ok(stored)) => {
                    let value = Change::new(Some(stored.value), None);
                    let headers = context.origin().headers.clone();
                    context.forward(Record { key, value, timestamp, headers })?;
                }
                (Err(error), _) | (_, Err(error)) => context.handle(error)?,
            }
            Ok(())
        })
    }
}
