//! Decides whether a join response belongs to the current left value, by comparing hashes of the
//! value's bytes.
//!
//! A value that is deserialized and serialized again may yield different bytes, as a `HashMap`
//! does. If the hashes differ, the bytes in the left table's store therefore decide. Without such a
//! store, a mismatch is an error unless the value yields the same bytes each time. A value with a
//! schema id always needs the store, because its bytes change when the schema is upgraded.

use std::sync::atomic::{AtomicU64, Ordering};

use super::murmur3::{self, Hash};
use crate::dsl::lineage::Getter;
use crate::error::{Error, ErrorKind, Result};
use crate::processor::Context;
use crate::serdes::{Serde, encode, type_name};
use crate::state::KeyValueStore;

/// A map of two entries repeats its order in every second lookup, so the first mismatches get many
/// lookups. Later ones get one, because superseded responses are common.
const THOROUGH_CHECK_COUNT: u64 = 1_000;
const THOROUGH_LOOKUP_COUNT: usize = 32;

pub(super) struct LeftTable<K, V> {
    pub(super) getter: Getter<K, V>,
    check_count: AtomicU64,
}

impl<K: Serde, V: Serde> LeftTable<K, V> {
    pub(super) const fn new(getter: Getter<K, V>) -> Self {
        Self { getter, check_count: AtomicU64::new(0) }
    }

    /// Whether `current` is the value that has subscribed with this hash.
    pub(super) fn has_subscribed(
        &self,
        context: &Context<(), ()>,
        key: &K,
        current: Option<&V>,
        subscribed: Option<Hash>,
    ) -> Result<bool> {
        if V::HAS_SCHEMA && self.getter.verbatim_store.is_none() {
            let message = format!(
                "join by a foreign key: the bytes of a {} change with its schema; store the left \
                 table with `materialize_next`, without versions",
                type_name::<V>()
            );
            return Err(Error::new(ErrorKind::Serialization, message));
        }
        let serialized = hash(current)?;
        if serialized == subscribed || serialized.is_none() || subscribed.is_none() {
            return Ok(serialized == subscribed);
        }
        if let (Some(name), Some(key)) = (&self.getter.verbatim_store, encode(key)?) {
            // The subscription has serialized the same instance as the store.
            self.check_stable(hash(current)? == serialized)?;
            let stored = context.store::<KeyValueStore<K, V>>(name)?.access.store.get(&key)?;
            return Ok(stored.map(|entry| murmur3::hash(&entry.value)) == subscribed);
        }
        let is_thorough = self.check_count.fetch_add(1, Ordering::Relaxed) < THOROUGH_CHECK_COUNT;
        for _ in 0..if is_thorough { THOROUGH_LOOKUP_COUNT } else { 1 } {
            let again = self.getter.get(context, key)?.map(|found| found.value);
            self.check_stable(hash(again.as_ref())? == serialized)?;
        }
        Ok(false)
    }

    fn check_stable(&self, is_stable: bool) -> Result<()> {
        let remedy = match self.getter.verbatim_store {
            Some(_) => "serialize a value in the same way each time",
            None => "store the left table with `materialize_next`, or use ordered collections",
        };
        let name = type_name::<V>;
        is_stable.then_some(()).ok_or_else(|| {
            let message =
                format!("join by a foreign key: the bytes of a {} vary; {remedy}", name());
            Error::new(ErrorKind::Serialization, message)
        })
    }
}

pub(super) fn hash<V: Serde>(value: Option<&V>) -> Result<Option<Hash>> {
    Ok(value.map_or(Ok(None), encode)?.as_deref().map(murmur3::hash))
}
