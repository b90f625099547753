//! The session store: a value for each session of a key, kept for a retention period after its end.

use std::marker::PhantomData;
use std::time::Duration;

use super::builder::{StoreAccess, StoreBuilder, StoreView};
use super::key_value::{Timestamped, encode_key};
use super::segments::{PreparedWrite, SegmentedKey, Segments, SegmentsKind};
use crate::engine::{Direction, Entry};
use crate::error::Result;
use crate::serdes::{Serde, decode, encode_stored};
use crate::windows::{SessionWindowed, Window, millis};

/// A view of a store that maps sessions to values.
///
/// A session expires when the store receives a session that ends at least the retention period
/// later. Every method fails if a serde or the local store fails, or the key is null; a write also
/// if the view is read-only.
#[derive(Debug, Clone)]
pub struct SessionStore<K, V> {
    pub(crate) access: StoreAccess,
    segments: Segments,
    types: PhantomData<fn() -> (K, V)>,
}

impl<K: Serde, V: Serde> SessionStore<K, V> {
    /// Defines a store with this name, which is also part of the name of its changelog.
    pub fn builder(name: &str, retention: Duration) -> StoreBuilder<Self> {
        Self::define(name, millis(retention))
    }

    pub(crate) fn define(name: &str, retention_ms: i64) -> StoreBuilder<Self> {
        StoreBuilder::new(name, Segments::new(retention_ms, SegmentsKind::Sessions))
    }

    /// Decodes the key of a change that was flushed from the cache.
    pub(crate) fn decode_key(local: &[u8]) -> Result<SessionWindowed<K>> {
        session(&SegmentedKey::decode(local)?)
    }

    /// The value of the session with exactly this start and end.
    pub fn get(&self, session: &SessionWindowed<K>) -> Result<Option<V>> {
        let Window { start, end } = session.window;
        let key = encode_key(self.access.name(), &session.key)?;
        let entry = self.segments.get(&self.access.store, &key, end, start)?;
        entry.map(|entry| Ok(Timestamped::decode(&entry)?.value)).transpose()
    }

    /// Sets the value of a session. Null removes the session.
    pub fn put(&self, session: &SessionWindowed<K>, value: &V) -> Result<()> {
        self.prepare(session, Some(value))?.apply(&self.access)
    }

    /// Removes a session.
    pub fn remove(&self, session: &SessionWindowed<K>) -> Result<()> {
        self.prepare(session, None)?.apply(&self.access)
    }

    /// All sessions of a key, ordered by their end.
    pub fn fetch(
        &self,
        key: &K,
    ) -> Result<impl Iterator<Item = Result<(SessionWindowed<K>, V)>> + use<K, V>> {
        self.find_sessions(key, i64::MIN, i64::MAX)
    }

    /// The sessions of a key that end at or after `earliest_end` and start at or before
    /// `latest_start`, ordered by their end.
    pub fn find_sessions(
        &self,
        key: &K,
        earliest_end: i64,
        latest_start: i64,
    ) -> Result<impl Iterator<Item = Result<(SessionWindowed<K>, V)>> + use<K, V>> {
        let (key, ends) = (encode_key(self.access.name(), key)?, earliest_end..=i64::MAX);
        let entries = self.segments.scan(&self.access.store, Some(&key), &ends, Direction::Forward);
        let matching =
            entries.filter(move |found| !matches!(found, Ok((at, _)) if at.suffix > latest_start));
        Ok(matching.map(|found| {
            let (key, entry) = found?;
            Ok((session(&key)?, Timestamped::decode(&entry)?.value))
        }))
    }

    /// As [`Self::put`] or [`Self::remove`], but the caller applies the write.
    pub(crate) fn prepare(
        &self,
        session: &SessionWindowed<K>,
        value: Option<&V>,
    ) -> Result<PreparedWrite> {
        let timestamp = self.access.origin()?.timestamp;
        let value = value.map_or(Ok(None), |it| encode_stored(self.access.name(), it))?;
        let entry = value.map(|value| Entry::new(value, timestamp));
        let Window { start, end } = session.window;
        self.segments.prepare(
            &self.access,
            &encode_key(self.access.name(), &session.key)?,
            end,
            start,
            entry,
        )
    }
}

impl<K: Serde, V: Serde> StoreView for SessionStore<K, V> {
    fn new(access: StoreAccess) -> Self {
        Self { segments: Segments::of(&access.store), access, types: PhantomData }
    }
}

fn session<K: Serde>(stored: &SegmentedKey) -> Result<SessionWindowed<K>> {
    let key = decode(Some(&stored.key), "stored key")?;
    Ok(SessionWindowed { key, window: Window { start: stored.suffix, end: stored.time } })
}
