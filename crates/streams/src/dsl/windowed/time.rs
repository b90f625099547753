//! Aggregations in tumbling and hopping windows.
//!
//! A record updates each open window that contains it, earliest first. An aggregate has the highest
//! timestamp of its records.

use super::fixed::Aggregation;
use super::{Pending, apply_pending, drop_late};
use crate::dsl::change::{Change, non_null};
use crate::dsl::stored::Changes;
use crate::error::Result;
use crate::processor::DropReason;
use crate::record::Record;
use crate::serdes::Serde;
use crate::state::WindowStore;
use crate::windows::{TimeWindows, Windowed};

impl<K: Serde, V: Serde, A: Serde> Aggregation<K, V, A> {
    pub(super) fn update_time_windows(
        &mut self,
        windows: TimeWindows,
        record: &Record<K, V>,
        context: &mut Changes<Windowed<K>, A>,
    ) -> Result<()> {
        if record.key.is_null() {
            context.drop_record(DropReason::NullKey, String::new);
            return Ok(());
        }
        let observed_time = self.observed_time.max(record.timestamp);
        let store: WindowStore<K, A> = context.store(&self.emitter.store)?;
        self.pending.clear();
        for window in windows.containing(record.timestamp) {
            if window.end <= observed_time - windows.grace_ms {
                drop_late(context, record.timestamp, window, observed_time);
                continue;
            }
            let stored = store.get_timestamped(&record.key, window.start)?;
            let timestamp = record.timestamp.max(stored.as_ref().map_or(0, |old| old.timestamp));
            // As in Java, the old value of a new window is the initial aggregate.
            let old = stored.map(|old| old.value).or_else(|| (self.initial)());
            let sent_old = self.emitter.sends_old_values.then(|| old.clone()).flatten();
            let new = (self.add)(&record.key, &record.value, old)?;
            let write = store.prepare(&record.key, &new, window.start, timestamp)?;
            let change = Change::new(non_null(new), sent_old.and_then(non_null));
            self.pending.push(Pending { write, window, change, timestamp });
        }
        self.observed_time = observed_time;
        apply_pending(&mut self.pending, record, (&store, &self.emitter), context)?;
        self.emit_closed(&store, context)
    }
}
