//! The key-value store, which also backs every table of the DSL.
//!
//! Local keys are the serialized keys. Each value has a timestamp, which in the changelog is the
//! timestamp of the record and not part of its value.

use std::marker::PhantomData;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use super::builder::{StoreAccess, StoreBuilder, StoreView};
use super::format::PlainFormat;
use super::scan::Scan;
use crate::engine::{Direction, Entry};
use crate::error::{Error, ErrorKind, Result};
use crate::metrics::SelectSensor;
use crate::serdes::{Serde, decode, encode_stored, encode_stored_key};

/// A view of a store that maps keys to values.
///
/// Keys are ordered by their serialized bytes, so negative numbers follow positive ones. Every
/// method fails if a serde or the local store fails; a write also if the view is read-only or the
/// key is null.
#[derive(Debug, Clone)]
pub struct KeyValueStore<K, V> {
    pub(crate) access: StoreAccess,
    types: PhantomData<fn() -> (K, V)>,
}

/// A stored value with the timestamp of its record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Timestamped<V> {
    /// The value.
    pub value: V,
    /// Milliseconds since 1970.
    pub timestamp: i64,
}

impl<K: Serde, V: Serde> KeyValueStore<K, V> {
    /// Defines a store with this name, which is also part of the name of its changelog.
    pub fn builder(name: &str) -> StoreBuilder<Self> {
        StoreBuilder::new(name, PlainFormat)
    }

    /// The value of a key.
    pub fn get(&self, key: &K) -> Result<Option<V>> {
        Ok(self.get_timestamped(key)?.map(|stored| stored.value))
    }

    /// The value of a key, with its timestamp.
    pub fn get_timestamped(&self, key: &K) -> Result<Option<Timestamped<V>>> {
        let Some(key) = encode_stored_key(self.access.name(), key)? else { return Ok(None) };
        self.access.store.get(&key)?.as_ref().map(Timestamped::decode).transpose()
    }

    /// Sets the value of a key, with the timestamp of the current record. Null deletes the key.
    pub fn put(&self, key: &K, value: &V) -> Result<()> {
        self.put_timestamped(key, value, self.access.origin()?.timestamp)
    }

    /// Sets the value of a key, with a timestamp. Null deletes the key.
    pub fn put_timestamped(&self, key: &K, value: &V, timestamp: i64) -> Result<()> {
        let entry =
            encode_stored(self.access.name(), value)?.map(|value| Entry::new(value, timestamp));
        self.access.put(encode_key(self.access.name(), key)?, entry)
    }

    /// Deletes a key.
    pub fn delete(&self, key: &K) -> Result<()> {
        self.access.put(encode_key(self.access.name(), key)?, None)
    }

    /// All entries, in ascending order. The store may be changed during the iteration.
    pub fn all(&self) -> impl Iterator<Item = Result<(K, V)>> + use<K, V> {
        self.entries(|it| &it.all, Scan::prefix(&self.access.store, Vec::new(), Direction::Forward))
    }

    /// The entries of a range of keys, in ascending order.
    pub fn range<R: RangeBounds<K>>(
        &self,
        keys: R,
    ) -> Result<impl Iterator<Item = Result<(K, V)>> + use<K, V, R>> {
        self.scan(&keys, Direction::Forward).map(|scan| self.entries(|it| &it.range, scan))
    }

    /// The entries of a range of keys, in descending order.
    pub fn reverse_range<R: RangeBounds<K>>(
        &self,
        keys: R,
    ) -> Result<impl Iterator<Item = Result<(K, V)>> + use<K, V, R>> {
        self.scan(&keys, Direction::Backward).map(|scan| self.entries(|it| &it.range, scan))
    }

    /// The entries whose serialized keys start with `prefix`, in ascending order.
    pub fn prefix_scan(&self, prefix: &[u8]) -> impl Iterator<Item = Result<(K, V)>> + use<K, V> {
        let scan = Scan::prefix(&self.access.store, prefix.to_vec(), Direction::Forward);
        self.entries(|it| &it.prefix_scan, scan)
    }

    /// An estimate of the number of entries.
    pub fn approximate_len(&self) -> u64 {
        self.access.store.approximate_len()
    }

    fn scan(&self, keys: &impl RangeBounds<K>, direction: Direction) -> Result<Scan> {
        let range = (
            encode_bound(self.access.name(), keys.start_bound())?,
            encode_bound(self.access.name(), keys.end_bound())?,
        );
        Ok(Scan::new(&self.access.store, range, direction))
    }

    fn entries(
        &self,
        sensor: SelectSensor,
        scan: Scan,
    ) -> impl Iterator<Item = Result<(K, V)>> + use<K, V> {
        self.access.store.meter().time_scan(sensor, scan).map(|found| {
            let (key, entry) = found?;
            Ok((decode(Some(&key), "stored key")?, Timestamped::decode(&entry)?.value))
        })
    }
}

impl<K: Serde, V: Serde> StoreView for KeyValueStore<K, V> {
    fn new(access: StoreAccess) -> Self {
        Self { access, types: PhantomData }
    }
}

impl<V: Serde> Timestamped<V> {
    pub(crate) fn decode(entry: &Entry) -> Result<Self> {
        Ok(Self { value: decode(Some(&entry.value), "stored value")?, timestamp: entry.timestamp })
    }
}

/// The bytes of a key that is written to a store, which must not be null.
pub(super) fn encode_key<K: Serde>(store: &Arc<str>, key: &K) -> Result<Vec<u8>> {
    let null = || Error::new(ErrorKind::Serialization, "the key of a store cannot be null");
    encode_stored_key(store, key)?.ok_or_else(null)
}

fn encode_bound<K: Serde>(store: &Arc<str>, bound: Bound<&K>) -> Result<Bound<Vec<u8>>> {
    Ok(match bound {
        Bound::Included(key) => Bound::Included(encode_key(store, key)?),
        Bound::Excluded(key) => Bound::Excluded(encode_key(store, key)?),
        Bound::Unbounded => Bound::Unbounded,
    })
}
