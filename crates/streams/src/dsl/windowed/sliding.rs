//! Aggregations in sliding windows.
//!
//! A record has a left window, which ends at its timestamp, and a right window, which starts 1 ms
//! after it. The left window of a record that is earlier than the window size starts at 0.
//!
//! Invariants:
//! - A window exists once it contains a record. A new window starts from the aggregate of the
//!   neighboring window that has the same other records.
//! - Windows are updated in Java's order. An aggregate has the highest timestamp of its records.

use super::fixed::Aggregation;
use super::{Pending, apply_pending, drop_late};
use crate::dsl::change::{Change, non_null};
use crate::dsl::stored::Changes;
use crate::engine::Direction;
use crate::error::Result;
use crate::processor::DropReason;
use crate::record::Record;
use crate::serdes::Serde;
use crate::state::{Timestamped, WindowStore};
use crate::windows::{SlidingWindows, Window, Windowed};

/// The addition of one record to its windows.
struct Update<'a, 'context, K, V, A> {
    aggregation: &'a Aggregation<K, V, A>,
    windows: SlidingWindows,
    record: &'a Record<K, V>,
    /// Includes the record.
    observed_time: i64,
    store: WindowStore<K, A>,
    context: &'a mut Changes<'context, Windowed<K>, A>,
    /// The starts of the stored windows that have been read.
    starts: Vec<i64>,
    pending: Vec<Pending<A>>,
}

impl<K: Serde, V: Serde, A: Serde> Aggregation<K, V, A> {
    pub(super) fn update_sliding_windows(
        &mut self,
        windows: SlidingWindows,
        record: &Record<K, V>,
        context: &mut Changes<Windowed<K>, A>,
    ) -> Result<()> {
        if record.key.is_null() || record.value.is_null() {
            let is_key = record.key.is_null();
            let reason = if is_key { DropReason::NullKey } else { DropReason::NullValue };
            context.drop_record(reason, String::new);
            return Ok(());
        }
        let observed_time = self.observed_time.max(record.timestamp);
        let store = context.store(&self.emitter.store)?;
        let mut update = Update {
            aggregation: self,
            windows,
            record,
            observed_time,
            store,
            context,
            starts: Vec::new(),
            pending: Vec::new(),
        };
        if update.drops(windows.window(record.timestamp)) {
            return Ok(());
        }
        let is_early = record.timestamp < windows.size_ms;
        if is_early { update.add_early_record() } else { update.add_record() }?;
        let Update { store, mut pending, .. } = update;
        self.observed_time = observed_time;
        apply_pending(&mut pending, record, (&store, &self.emitter), context)?;
        if is_early { Ok(()) } else { self.emit_closed(&store, context) }
    }
}

impl<K: Serde, V: Serde, A: Serde> Update<'_, '_, K, V, A> {
    fn add_record(&mut self) -> Result<()> {
        let (time, size_ms) = (self.record.timestamp, self.windows.size_ms);
        let left_start = time - size_ms;
        let starts = (left_start - size_ms).max(0)..=time.saturating_add(1);
        // The latest windows that contain the record, and that end before it.
        let (mut containing, mut preceding) = (None, None);
        let mut previous_time = None;
        for found in self.store.scan_timestamped(&self.record.key, &starts, Direction::Backward)? {
            let (start, stored) = found?;
            self.starts.push(start);
            if start < left_start {
                previous_time = Some(stored.timestamp);
                preceding = Some(stored.value);
                break;
            } else if start == left_start {
                let latest_time = stored.timestamp;
                self.add_to(start, Some(stored.value), latest_time)?;
                if latest_time >= time {
                    // An earlier record with this timestamp has created all windows.
                    return Ok(());
                }
                previous_time = Some(latest_time);
            } else if start <= time {
                containing.get_or_insert_with(|| stored.clone());
                self.add_to(start, Some(stored.value), stored.timestamp)?;
            }
        }
        if let Some(previous_time) = previous_time.filter(|previous| previous + 1 >= left_start) {
            self.create_right_window_of_previous(previous_time)?;
        }
        if !self.starts.contains(&left_start) {
            let preceding = preceding.filter(|_| previous_time >= Some(left_start));
            self.add_to(left_start, preceding.or_else(&*self.aggregation.initial), time)?;
        }
        self.create_right_window(containing)
    }

    /// Adds a record whose left window is the window that starts at 0.
    fn add_early_record(&mut self) -> Result<()> {
        let time = self.record.timestamp;
        let (mut first, mut containing) = (None, None);
        let starts = 0..=time + 1;
        for found in self.store.scan_timestamped(&self.record.key, &starts, Direction::Forward)? {
            let (start, stored) = found?;
            self.starts.push(start);
            if start == 0 {
                first = Some(stored);
            } else if start <= time {
                containing = Some(stored.clone());
                self.add_to(start, Some(stored.value), stored.timestamp)?;
            }
        }
        self.create_right_window(containing.or_else(|| first.clone()))?;
        let Some(first) = first else { return self.add_to(0, (self.aggregation.initial)(), time) };
        if first.timestamp < time {
            self.create_right_window_of_previous(first.timestamp)?;
        }
        self.add_to(0, Some(first.value), first.timestamp)
    }

    /// Creates the right window of the previous record, unless it exists.
    fn create_right_window_of_previous(&mut self, previous_time: i64) -> Result<()> {
        if self.starts.contains(&(previous_time + 1)) {
            return Ok(());
        }
        self.add_to(previous_time + 1, (self.aggregation.initial)(), self.record.timestamp)
    }

    /// Creates the right window of the record, unless it exists or is empty. `containing` is the
    /// latest window that contains the record, before the record was added.
    fn create_right_window(&mut self, containing: Option<Timestamped<A>>) -> Result<()> {
        let time = self.record.timestamp;
        match containing {
            Some(later) if later.timestamp > time && !self.starts.contains(&(time + 1)) => {
                self.write(time + 1, later.value, None, later.timestamp)
            }
            _ => Ok(()),
        }
    }

    /// Adds the record to the window with this start, aggregate and timestamp, unless it is closed.
    fn add_to(&mut self, start: i64, old: Option<A>, old_timestamp: i64) -> Result<()> {
        let Aggregation { emitter, add, .. } = self.aggregation;
        if self.drops(self.windows.window(start)) {
            return Ok(());
        }
        let sent_old = emitter.sends_old_values.then(|| old.clone()).flatten();
        let new = add(&self.record.key, &self.record.value, old)?;
        self.write(start, new, sent_old, self.record.timestamp.max(old_timestamp))
    }

    fn write(&mut self, start: i64, new: A, old: Option<A>, timestamp: i64) -> Result<()> {
        let write = self.store.prepare(&self.record.key, &new, start, timestamp)?;
        let change = Change::new(non_null(new), old.and_then(non_null));
        let window = self.windows.window(start);
        self.pending.push(Pending { write, window, change, timestamp });
        Ok(())
    }

    /// Whether the window has closed. If so, the record is counted as late.
    fn drops(&mut self, window: Window) -> bool {
        let (windows, observed_time) = (self.windows, self.observed_time);
        let is_closed = window.end < observed_time - windows.grace_ms;
        if is_closed {
            drop_late(self.context, self.record.timestamp, window, observed_time);
        }
        is_closed
    }
}
