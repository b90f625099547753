//! A cache of downloads with a bounded weight. Concurrent readers share one download.
//!
//! Invariant: a failure is remembered briefly, so that retrying readers do not multiply requests.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use protocol::sync::lock;

use super::TierError;
use partitions::Download;

const FAILURE_MS: u64 = 1_000;
/// An entry that nobody has read for this long has lost its reader.
const UNREAD_MS: u64 = 30_000;
/// Bounds the time of an eviction, which sorts the entries.
const ENTRY_COUNT_MAX: usize = 10_000;

pub(super) struct Cache<K, V>(Mutex<State<K, V>>);

struct State<K, V> {
    loading: BTreeMap<K, Arc<Download>>,
    entries: BTreeMap<K, Entry<V>>,
    weight: u64,
    use_count: u64,
}

struct Entry<V> {
    result: Result<Arc<V>, TierError>,
    weight: u64,
    loaded_ms: u64,
    /// The time of the download, or of the last read of a value.
    used_ms: u64,
    /// Orders the uses within one millisecond.
    use_number: u64,
    is_read: bool,
}

pub(super) enum Lookup<V> {
    Done(Result<Arc<V>, TierError>),
    /// Look again after this download.
    Pending(Arc<Download>),
    /// The caller has to download the value, and to [`Cache::put`] the result.
    Claimed(Arc<Download>),
}

impl<K, V> Default for Cache<K, V> {
    fn default() -> Self {
        let (loading, entries) = Default::default();
        Self(Mutex::new(State { loading, entries, weight: 0, use_count: 0 }))
    }
}

impl<K: Ord + Copy, V> Cache<K, V> {
    /// With `loading_max` downloads in progress, a missing value waits for one of them.
    pub(super) fn get(&self, key: K, now_ms: u64, loading_max: usize) -> Lookup<V> {
        let state = &mut *lock(&self.0);
        if let Some(entry) = state.entries.get_mut(&key) {
            if entry.result.is_ok() {
                state.use_count += 1;
                (entry.used_ms, entry.use_number, entry.is_read) = (now_ms, state.use_count, true);
            }
            if now_ms < entry.used_ms + FAILURE_MS {
                return Lookup::Done(entry.result.clone());
            }
            state.entries.remove(&key);
        }
        let any = state.loading.values().next().filter(|_| state.loading.len() >= loading_max);
        match state.loading.get(&key).or(any) {
            Some(download) => Lookup::Pending(Arc::clone(download)),
            None => {
                Lookup::Claimed(Arc::clone(state.loading.entry(key).or_insert_with(Download::new)))
            }
        }
    }

    /// Claims a value that no reader needs yet. Returns whether the caller has to download it: not
    /// with `loading_max` downloads in progress, or if unread values weigh `unread_max`.
    pub(super) fn claim(&self, key: K, now_ms: u64, loading_max: usize, unread_max: u64) -> bool {
        let state = &mut *lock(&self.0);
        let is_unread = |it: &&Entry<V>| !it.is_read && now_ms < it.used_ms + UNREAD_MS;
        let is_claimed = !state.entries.contains_key(&key)
            && !state.loading.contains_key(&key)
            && state.loading.len() < loading_max
            && state.entries.values().filter(is_unread).map(|it| it.weight).sum::<u64>()
                < unread_max;
        if is_claimed {
            state.loading.insert(key, Download::new());
        }
        is_claimed
    }

    /// The value if it is there; that is no read of it.
    pub(super) fn peek(&self, key: K) -> Option<Arc<V>> {
        lock(&self.0).entries.get(&key)?.result.clone().ok()
    }

    /// Ends a download. Values that were read are evicted first, the least recently used of them.
    pub(super) fn put(
        &self,
        key: K,
        result: Result<(V, u64), TierError>,
        now_ms: u64,
        weight_max: u64,
    ) {
        let state = &mut *lock(&self.0);
        let weight = result.as_ref().map_or(0, |(_, weight)| *weight);
        let is_full = |state: &State<K, V>| {
            state.weight + weight > weight_max || state.entries.len() >= ENTRY_COUNT_MAX
        };
        if is_full(state) {
            let due_ms = |it: &Entry<V>| it.used_ms + if it.is_read { 0 } else { UNREAD_MS };
            let ranked = state.entries.iter().map(|(key, it)| (due_ms(it), it.use_number, *key));
            let mut order = Vec::from_iter(ranked);
            order.sort_unstable_by(|a, b| b.cmp(a));
            while is_full(state)
                && let Some((.., key)) = order.pop()
            {
                state.weight -= state.entries.remove(&key).map_or(0, |it| it.weight);
            }
        }
        let result = result.map(|(value, _)| Arc::new(value));
        state.use_count += 1;
        let (loaded_ms, used_ms, use_number) = (now_ms, now_ms, state.use_count);
        let entry = Entry { result, weight, loaded_ms, used_ms, use_number, is_read: false };
        state.entries.insert(key, entry);
        state.weight += weight;
        state.loading.remove(&key).inspect(|download| download.end());
    }

    pub(super) fn evict(&self, key: K) {
        let state = &mut *lock(&self.0);
        state.weight -= state.entries.remove(&key).map_or(0, |entry| entry.weight);
    }

    /// Evicts the values that were downloaded before this time, even those in use.
    pub(super) fn evict_before(&self, time_ms: u64) {
        let state = &mut *lock(&self.0);
        state.entries.retain(|_, entry| entry.loaded_ms >= time_ms);
        state.weight = state.entries.values().map(|entry| entry.weight).sum();
    }

    /// The weight of the values, and the number of downloads in progress.
    pub(super) fn usage(&self) -> (u64, usize) {
        let state = lock(&self.0);
        (state.weight, state.loading.len())
    }
}
