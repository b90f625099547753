//! The window store: a value for each key and window start, kept for a retention period.
//!
//! With duplicates, each write has a sequence number. As in Java, the numbers restart with the
//! store; unlike Java, a number that is in use is skipped, so that no entry is overwritten.

use std::marker::PhantomData;
use std::ops::RangeInclusive;
use std::time::Duration;

use super::builder::{Persistence, StoreAccess, StoreBuilder, StoreView};
use super::key_value::{Timestamped, encode_key};
use super::segments::{PreparedWrite, SegmentedKey, Segments, SegmentsKind};
use crate::engine::{Direction, Entry};
use crate::error::Result;
use crate::serdes::{Serde, decode, encode_stored};
use crate::windows::{Window, Windowed, millis};

/// A view of a store that maps a key and the start of a window to a value.
///
/// A window expires when the store receives a window that starts at least the retention period
/// later. Every method fails if a serde or the local store fails, or the key is null; a write also
/// if the view is read-only.
#[derive(Debug, Clone)]
pub struct WindowStore<K, V> {
    pub(crate) access: StoreAccess,
    segments: Segments,
    size_ms: i64,
    retains_duplicates: bool,
    types: PhantomData<fn() -> (K, V)>,
}

impl<K: Serde, V: Serde> WindowStore<K, V> {
    /// Defines a store. The retention period must be at least the window size.
    pub fn builder(name: &str, retention: Duration, window_size: Duration) -> StoreBuilder<Self> {
        Self::define(name, millis(retention), millis(window_size), false)
    }

    /// Defines a store in which each write adds a value to its window, and none is replaced or
    /// deleted. Read it with the `fetch` methods.
    pub fn builder_with_duplicates(
        name: &str,
        retention: Duration,
        window_size: Duration,
    ) -> StoreBuilder<Self> {
        Self::define(name, millis(retention), millis(window_size), true)
    }

    pub(crate) fn define(
        name: &str,
        retention_ms: i64,
        size_ms: i64,
        retains_duplicates: bool,
    ) -> StoreBuilder<Self> {
        let kind = SegmentsKind::Windows { size_ms, retains_duplicates };
        StoreBuilder::new(name, Segments::new(retention_ms, kind))
    }

    /// The value of a key in the window with this start.
    pub fn get(&self, key: &K, start: i64) -> Result<Option<V>> {
        Ok(self.get_timestamped(key, start)?.map(|stored| stored.value))
    }

    /// As [`Self::get`], with the timestamp of the value.
    pub fn get_timestamped(&self, key: &K, start: i64) -> Result<Option<Timestamped<V>>> {
        let entry = self.segments.get(
            &self.access.store,
            &encode_key(self.access.name(), key)?,
            start,
            0,
        )?;
        entry.as_ref().map(Timestamped::decode).transpose()
    }

    /// Sets the value in a window, with the timestamp of the current record. Null deletes it.
    pub fn put(&self, key: &K, value: &V, start: i64) -> Result<()> {
        self.put_timestamped(key, value, start, self.access.origin()?.timestamp)
    }

    /// Sets the value in a window, with a timestamp. Null deletes it.
    pub fn put_timestamped(&self, key: &K, value: &V, start: i64, timestamp: i64) -> Result<()> {
        self.write(
            key,
            start,
            encode_stored(self.access.name(), value)?.map(|value| Entry::new(value, timestamp)),
        )
    }

    /// Deletes the value in a window.
    pub fn delete(&self, key: &K, start: i64) -> Result<()> {
        self.write(key, start, None)
    }

    /// The starts and values of the windows of a key that start in a range, earliest first.
    pub fn fetch(
        &self,
        key: &K,
        starts: RangeInclusive<i64>,
    ) -> Result<impl Iterator<Item = Result<(i64, V)>> + use<K, V>> {
        self.scan(key, &starts, Direction::Forward)
    }

    /// As [`Self::fetch`], latest first.
    pub fn backward_fetch(
        &self,
        key: &K,
        starts: RangeInclusive<i64>,
    ) -> Result<impl Iterator<Item = Result<(i64, V)>> + use<K, V>> {
        self.scan(key, &starts, Direction::Backward)
    }

    /// The windows of all keys that start in a range. The windows of one key are in order.
    pub fn fetch_all(
        &self,
        starts: RangeInclusive<i64>,
    ) -> impl Iterator<Item = Result<(Windowed<K>, V)>> + use<K, V> {
        let size_ms = self.size_ms;
        self.segments.scan(&self.access.store, None, &starts, Direction::Forward).map(
            move |found| {
                let (key, entry) = found?;
                Ok((windowed(&key, size_ms)?, Timestamped::decode(&entry)?.value))
            },
        )
    }

    /// Decodes the key of a change that was flushed from the cache.
    pub(crate) fn decode_key(&self, local: &[u8]) -> Result<Windowed<K>> {
        windowed(&SegmentedKey::decode(local)?, self.size_ms)
    }

    fn scan(
        &self,
        key: &K,
        starts: &RangeInclusive<i64>,
        direction: Direction,
    ) -> Result<impl Iterator<Item = Result<(i64, V)>> + use<K, V>> {
        let windows = self.scan_timestamped(key, starts, direction)?;
        Ok(windows.map(|found| found.map(|(start, stored)| (start, stored.value))))
    }

    /// The starts, values and timestamps of the windows of a key that start in a range.
    pub(crate) fn scan_timestamped(
        &self,
        key: &K,
        starts: &RangeInclusive<i64>,
        direction: Direction,
    ) -> Result<impl Iterator<Item = Result<(i64, Timestamped<V>)>> + use<K, V>> {
        let key = encode_key(self.access.name(), key)?;
        Ok(self.segments.scan(&self.access.store, Some(&key), starts, direction).map(|found| {
            let (key, entry) = found?;
            Ok((key.time, Timestamped::decode(&entry)?))
        }))
    }

    /// As [`Self::put_timestamped`] in a store without duplicates, but the caller applies the
    /// write.
    pub(crate) fn prepare(
        &self,
        key: &K,
        value: &V,
        start: i64,
        timestamp: i64,
    ) -> Result<PreparedWrite> {
        let entry =
            encode_stored(self.access.name(), value)?.map(|value| Entry::new(value, timestamp));
        self.segments.prepare(&self.access, &encode_key(self.access.name(), key)?, start, 0, entry)
    }

    fn write(&self, key: &K, start: i64, entry: Option<Entry>) -> Result<()> {
        let (store, key) = (&self.access.store, encode_key(self.access.name(), key)?);
        let sequence = loop {
            if !self.retains_duplicates {
                break 0;
            }
            let (sequence, may_be_used) = store.next_sequence(start);
            if !may_be_used || self.segments.get(store, &key, start, sequence.into())?.is_none() {
                break sequence.into();
            }
        };
        // Java logs a null, but only its in-memory store lets the null expire earlier windows.
        if self.retains_duplicates
            && entry.is_none()
            && store.spec().persistence != Persistence::Memory
        {
            let local = self.segments.local_key(&key, start, sequence);
            self.access.check(&local, None)?;
            store.log_tombstone(&local, self.access.origin()?);
            return Ok(());
        }
        self.segments.prepare(&self.access, &key, start, sequence, entry)?.apply(&self.access)
    }
}

impl<K: Serde, V: Serde> StoreView for WindowStore<K, V> {
    fn new(access: StoreAccess) -> Self {
        let segments = Segments::of(&access.store);
        let SegmentsKind::Windows { size_ms, retains_duplicates } = segments.kind else {
            unreachable!("a view matches the format of its store");
        };
        Self { access, segments, size_ms, retains_duplicates, types: PhantomData }
    }
}

fn windowed<K: Serde>(stored: &SegmentedKey, size_ms: i64) -> Result<Windowed<K>> {
    let key = decode(Some(&stored.key), "stored key")?;
    Ok(Windowed { key, window: Window::of_size(stored.time, size_ms) })
}
