//! Keeps Bloom filters of the key prefixes in a store's most recent flushes. Keys start with a time
//! segment, so these flushes often contain all keys of the segments that a join scans. A scan that
//! finds nothing then does not have to read the tree on disk. This module does no I/O.
//!
//! Invariant: every live flushed key is either in a filter or has a head (see `rows`) that is not
//! greater than `unfiltered`.

use std::collections::VecDeque;

use super::rows::head;
use crate::engine::prefix_filter::PrefixFilter;
use crate::engine::{Prefix, SortedWrites};

/// Limits the filters of all stores to about a quarter of the size of the write buffers.
pub(super) const FLUSHES_MAX: usize = 16;

#[derive(Default)]
pub(super) struct RecentPrefixes {
    /// Oldest first, each with its highest head.
    flushes: VecDeque<(Vec<u8>, PrefixFilter)>,
    unfiltered: Vec<u8>,
}

impl RecentPrefixes {
    /// For a store that has keys up to this head on disk.
    pub(super) fn above(last_head: &[u8]) -> Self {
        Self { flushes: VecDeque::new(), unfiltered: last_head.to_vec() }
    }

    /// An empty flush counts too, so that an idle store frees its filters.
    pub(super) fn add(&mut self, flush: &SortedWrites, suffix_len: u8) {
        if self.flushes.len() == FLUSHES_MAX
            && let Some((last_head, _)) = self.flushes.pop_front()
            && last_head > self.unfiltered
        {
            self.unfiltered = last_head;
        }
        let last_head = flush.last_key_value().map(|(key, _)| head(key).to_vec());
        let filter = PrefixFilter::new(flush.keys().map(|key| &**key), suffix_len, flush.len());
        self.flushes.push_back((last_head.unwrap_or_default(), filter));
    }

    pub(super) fn expire(&mut self, first_live_key: &[u8]) {
        while self.flushes.pop_front_if(|(last, _)| **last < *head(first_live_key)).is_some() {}
    }

    /// Whether a key from `first` on with this prefix may have been flushed.
    pub(super) fn may_have(&self, first: &[u8], prefix: Prefix) -> bool {
        *head(first) <= *self.unfiltered || self.flushes.iter().any(|it| it.1.may_have(prefix))
    }
}
