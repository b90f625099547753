//! Reads the rows of the next input records in parallel, so that a task does not wait for the disk
//! once for each record. The rows stay in the block cache or the page cache.
//!
//! Invariant: prefetching changes no result. An error is reported by the read that needs the row.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::{Builder, scope};
use std::time::{Duration, Instant};

/// A read that takes this long has probably waited for the disk.
const SLOW_READ: Duration = Duration::from_micros(40);
/// The number of slow reads, or of fast reads, that decides whether the rows are on disk.
const PROBE_COUNT: usize = 3;
const THREADS_MAX: usize = 8;
/// Starting a thread costs about as much as a read.
const KEYS_PER_THREAD_MIN: usize = 4;

/// Reads a few keys, and all others if that was slow.
pub(super) fn read_if_slow(keys: &[&[u8]], read: impl Fn(&[u8]) + Sync) {
    let keys = cold_keys(keys, |key| {
        let started_at = Instant::now();
        read(key);
        started_at.elapsed() >= SLOW_READ
    });
    read_all(keys, &read);
}

/// The keys that are worth reading. The last are probed, because an earlier batch that has ended
/// early may have read the first.
fn cold_keys<T>(mut keys: &[T], mut is_slow: impl FnMut(&T) -> bool) -> &[T] {
    let (mut slow_count, mut fast_count) = (0, 0);
    while fast_count < PROBE_COUNT
        && keys.len() >= 2 * KEYS_PER_THREAD_MIN
        && let Some(key) = keys.split_off_last()
    {
        *(if is_slow(key) { &mut slow_count } else { &mut fast_count }) += 1;
        if slow_count == PROBE_COUNT {
            return keys;
        }
    }
    &[]
}

fn read_all(keys: &[&[u8]], read: &(dyn Fn(&[u8]) + Sync)) {
    let next = AtomicUsize::new(0);
    let work = || {
        while let Some(key) = keys.get(next.fetch_add(1, Ordering::Relaxed)) {
            read(key);
        }
    };
    scope(|scope| {
        for _ in 1..THREADS_MAX.min(keys.len() / KEYS_PER_THREAD_MIN) {
            // If a thread cannot be started, the others read its keys.
            let _ = Builder::new().name("store-prefetch".to_owned()).spawn_scoped(scope, work);
        }
        work();
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_many_keys_that_are_mostly_slow_are_read() {
        let keys = Vec::from_iter(0..20);
        assert_eq!(cold_keys(&keys, |key| *key != 18), &keys[..16]);
        assert!(cold_keys(&keys, |key| *key == 18).is_empty());
        assert!(cold_keys(&keys[..7], |_| unreachable!()).is_empty());
    }

    #[test]
    fn each_key_is_read_once() {
        let counts = [(); 100].map(|()| AtomicUsize::new(0));
        let keys: Vec<_> = (0..100).map(|len| &[0_u8; 100][..len]).collect();
        read_all(&keys, &|key| _ = counts[key.len()].fetch_add(1, Ordering::Relaxed));
        assert_eq!(counts.map(AtomicUsize::into_inner), [1; 100]);
    }
}
