//! The map of all buffered writes: a hash table until it is first scanned, and a B-tree from then
//! on. Most stores are only read by key, and do not pay for an order.
//!
//! Invariant: the order of a hash table never reaches a topic or a processor.

use std::collections::BTreeMap;
use std::mem;

use foldhash::HashMap;
use protocol::Collect;

use super::prefix_filter::PrefixFilter;
use super::{Direction, Key, KeyRange, Prefix, iterate};

/// A value that knows the memory that it points to.
pub(crate) trait HeapSize {
    fn heap_bytes(&self) -> usize;
}

/// Of the two maps, only `sorted` is used once it exists.
#[derive(Debug, Clone)]
pub(crate) struct KeyMap<T> {
    hashed: HashMap<Key, T>,
    sorted: Option<BTreeMap<Key, T>>,
    /// Built by a scan of one prefix, and dropped when it is full.
    prefixes: Option<PrefixFilter>,
    bytes: usize,
}

impl<T: HeapSize> KeyMap<T> {
    pub(crate) fn new() -> Self {
        Self { hashed: HashMap::default(), sorted: None, prefixes: None, bytes: 0 }
    }

    pub(crate) fn insert(&mut self, key: impl Into<Key>, value: T) {
        let key = key.into();
        let key_len = key.len();
        self.bytes += entry_bytes(key_len, &value);
        self.prefixes.take_if(|prefixes| prefixes.is_full());
        if let Some(prefixes) = &mut self.prefixes {
            prefixes.add(&key);
        }
        let replaced = match &mut self.sorted {
            Some(sorted) => sorted.insert(key, value),
            None => self.hashed.insert(key, value),
        };
        self.bytes -= replaced.map_or(0, |replaced| entry_bytes(key_len, &replaced));
    }

    pub(crate) fn remove(&mut self, key: &[u8]) {
        let removed = match &mut self.sorted {
            Some(sorted) => sorted.remove(&Key::from(key)),
            None => self.hashed.remove(key),
        };
        self.bytes -= removed.map_or(0, |removed| entry_bytes(key.len(), &removed));
    }

    /// Removes all keys below `first`.
    pub(crate) fn retain_from(&mut self, first: &[u8]) {
        let sorted = self.sorted.as_mut().map(|sorted| {
            let kept = sorted.split_off(first);
            mem::replace(sorted, kept)
        });
        let hashed = self.hashed.extract_if(|key, _| **key < *first);
        for (key, removed) in hashed.chain(sorted.unwrap_or_default()) {
            self.bytes -= entry_bytes(key.len(), &removed);
        }
    }

    pub(crate) fn reserve(&mut self, count: usize) {
        if self.sorted.is_none() {
            self.hashed.reserve(count);
        }
    }

    pub(crate) fn sorted(&mut self) -> &mut BTreeMap<Key, T> {
        self.sorted.get_or_insert_with(|| {
            let mut entries = Vec::from_iter(mem::take(&mut self.hashed));
            entries.sort_unstable_by(|one, other| one.0.cmp(&other.0));
            entries.into_iter().collect_map()
        })
    }

    /// The entries of a range, which may be known to lie within a prefix. None if it has no keys.
    pub(crate) fn scan<'a>(
        &'a mut self,
        range: KeyRange<'_>,
        prefix: Option<Prefix>,
        direction: Direction,
    ) -> Option<impl Iterator<Item = (&'a Key, &'a T)> + use<'a, T>> {
        if prefix.is_some_and(|prefix| !self.may_have(prefix)) {
            return None;
        }
        Some(iterate(self.sorted(), range, direction))
    }

    fn may_have(&mut self, prefix: Prefix) -> bool {
        if self.prefixes.is_none() {
            let keys = self.keys().map(|key| &**key);
            self.prefixes = Some(PrefixFilter::new(keys, prefix.suffix_len, 3 * self.len()));
        }
        self.prefixes.as_ref().is_none_or(|prefixes| prefixes.may_have(prefix))
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<&T> {
        match &self.sorted {
            Some(sorted) => sorted.get(&Key::from(key)),
            None => self.hashed.get(key),
        }
    }

    /// In any order.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &Key> {
        self.hashed.keys().chain(self.sorted.iter().flat_map(BTreeMap::keys))
    }

    /// In any order.
    pub(crate) fn into_entries(self) -> impl Iterator<Item = (Key, T)> {
        self.hashed.into_iter().chain(self.sorted.unwrap_or_default())
    }

    pub(crate) fn len(&self) -> usize {
        self.sorted.as_ref().map_or(self.hashed.len(), BTreeMap::len)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// An estimate of the memory of the entries.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }
}

impl<T: HeapSize> Default for KeyMap<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K: Into<Key>, T: HeapSize> Extend<(K, T)> for KeyMap<T> {
    fn extend<I: IntoIterator<Item = (K, T)>>(&mut self, entries: I) {
        entries.into_iter().for_each(|(key, value)| self.insert(key, value));
    }
}

impl<K: Into<Key>, T: HeapSize> FromIterator<(K, T)> for KeyMap<T> {
    fn from_iter<I: IntoIterator<Item = (K, T)>>(entries: I) -> Self {
        let mut map = Self::new();
        map.extend(entries);
        map
    }
}

/// Both kinds of map are about two thirds full.
fn entry_bytes<T: HeapSize>(key_len: usize, value: &T) -> usize {
    size_of::<(Key, T)>() * 3 / 2 + Key::heap_bytes(key_len) + value.heap_bytes()
}

#[cfg(test)]
mod tests {
    use crate::engine::{Entry, Writes};

    #[test]
    fn the_size_follows_the_entries_with_and_without_an_order() {
        let entry = |len| Some(Entry::new(vec![0; len], 0));
        for is_sorted in [false, true] {
            let mut map = Writes::from_iter([46, 47, 1, 90].map(|len| (vec![7; len], entry(len))));
            if is_sorted {
                assert!(map.sorted().keys().map(|key| key.len()).eq([1, 46, 47, 90]));
            }
            map.insert(vec![7; 47], entry(3));
            map.remove(&[7; 90]);
            map.retain_from(&[7; 47]);
            assert_eq!((map.len(), map.get(&[7; 47])), (1, Some(&entry(3))));
            assert_eq!(map.bytes(), Writes::from_iter([(vec![7; 47], entry(3))]).bytes());
        }
    }
}
