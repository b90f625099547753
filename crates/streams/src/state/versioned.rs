//! The versioned key-value store (KIP-889): the values of each key over a period of stream time.
//!
//! As in Java, every write is logged at once, even if it is too old to be stored.
//!
//! Difference from Kafka: Java can forget a deletion that replaces a version with the same
//! timestamp, and then takes an older write for the latest version. Here the deletion remains.

use std::marker::PhantomData;
use std::time::Duration;

use super::builder::{StoreAccess, StoreBuilder, StoreView};
use super::format::ChangelogRecord;
use super::key_value::{Timestamped, encode_key};
use super::versions::{Interval, Versions};
use crate::error::{Error, ErrorKind, Result};
use crate::serdes::{Serde, encode_stored, encode_stored_key};
use crate::windows::millis;

/// A view of a store that maps a key and a time to the value that was valid at that time.
///
/// The history reaches back from the highest timestamp in the store by the history retention. The
/// latest value of a key never expires. Every method fails if a serde or the local store fails; a
/// write also if the view is read-only, the key is null or the timestamp is negative.
#[derive(Debug, Clone)]
pub struct VersionedKeyValueStore<K, V> {
    pub(crate) access: StoreAccess,
    versions: Versions,
    types: PhantomData<fn() -> (K, V)>,
}

/// A value with the period in which it is valid (Java's `VersionedRecord`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Versioned<V> {
    /// The value.
    pub value: V,
    /// The start of the period, in milliseconds since 1970.
    pub timestamp: i64,
    /// The exclusive end of the period; none for the latest version.
    pub valid_to: Option<i64>,
}

/// The result of [`VersionedKeyValueStore::put`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PutResult {
    /// The write is the latest version of its key.
    Latest,
    /// The write is out of order: a later version starts at this timestamp.
    ValidTo(i64),
    /// The write is older than the history retention, and was not stored.
    Expired,
}

impl<K: Serde, V: Serde> VersionedKeyValueStore<K, V> {
    /// Defines a store. Every write is logged, even if the record cache is enabled.
    pub fn builder(name: &str, history_retention: Duration) -> StoreBuilder<Self> {
        StoreBuilder::new(name, Versions::new(millis(history_retention)))
    }

    /// The latest version of a key, unless it is a deletion.
    pub fn get(&self, key: &K) -> Result<Option<Versioned<V>>> {
        self.get_as_of(key, i64::MAX)
    }

    /// The version that was valid at a time. Before the history, only the latest version is found.
    pub fn get_as_of(&self, key: &K, timestamp: i64) -> Result<Option<Versioned<V>>> {
        let Some(key) = encode_stored_key(self.access.name(), key)? else { return Ok(None) };
        versioned(self.versions.find(&self.access.store, &key, timestamp)?)
    }

    /// Adds a version, or replaces the version with this timestamp. Null is a deletion.
    pub fn put(&self, key: &K, value: &V, timestamp: i64) -> Result<PutResult> {
        let result = self.put_bytes(key, encode_stored(self.access.name(), value)?, timestamp)?;
        if result == PutResult::Expired {
            self.access.store.note_expired(self.access.origin()?);
        }
        Ok(result)
    }

    /// Deletes a key from this timestamp until its next version. Returns the version that was
    /// valid at the timestamp, unless that is older than the history retention.
    pub fn delete(&self, key: &K, timestamp: i64) -> Result<Option<Versioned<V>>> {
        let split = self.write(key, None, timestamp)?;
        if split.is_none() {
            self.access.store.note_expired(self.access.origin()?);
        }
        split.map_or(Ok(None), versioned)
    }

    pub(crate) fn put_bytes(
        &self,
        key: &K,
        value: Option<Vec<u8>>,
        timestamp: i64,
    ) -> Result<PutResult> {
        Ok(match self.write(key, value, timestamp)? {
            Some(split) => split.end.map_or(PutResult::Latest, PutResult::ValidTo),
            None => PutResult::Expired,
        })
    }

    /// Returns the interval that the write splits.
    fn write(&self, key: &K, value: Option<Vec<u8>>, timestamp: i64) -> Result<Option<Interval>> {
        let origin = self.access.origin()?;
        let (store, key) = (&self.access.store, encode_key(self.access.name(), key)?);
        if timestamp < 0 {
            let name = &store.spec().name;
            let message = format!("write to store {name}: timestamp {timestamp} is negative");
            return Err(Error::new(ErrorKind::Timestamp, message));
        }
        store.check(key.len() + value.as_ref().map_or(0, Vec::len), timestamp, origin)?;
        let insertion = self.versions.insert(store, &key, value.as_deref(), timestamp)?;
        let (value, cause) = (value.map(Into::into), (origin.node, origin.record.clone()));
        store.log(ChangelogRecord { value, cause, ..ChangelogRecord::new(&key, None, timestamp) });
        let Some(insertion) = insertion else { return Ok(None) };
        insertion.rows.into_iter().try_for_each(|(key, entry)| store.put(key, entry, origin))?;
        Ok(Some(insertion.split))
    }
}

impl<K: Serde, V: Serde> StoreView for VersionedKeyValueStore<K, V> {
    fn new(access: StoreAccess) -> Self {
        Self { versions: Versions::of(&access.store), access, types: PhantomData }
    }
}

impl<V> From<Versioned<V>> for Timestamped<V> {
    fn from(Versioned { value, timestamp, .. }: Versioned<V>) -> Self {
        Self { value, timestamp }
    }
}

fn versioned<V: Serde>(interval: Interval) -> Result<Option<Versioned<V>>> {
    let Some(entry) = interval.version else { return Ok(None) };
    let Timestamped { value, timestamp } = Timestamped::decode(&entry)?;
    Ok(Some(Versioned { value, timestamp, valid_to: interval.end }))
}

#[cfg(test)]
mod tests;
