//! A Bloom filter of the prefixes of some keys; see [`super::Engine::index_prefixes`]. Most scans
//! of a join find nothing, and the filter can rule out such a scan with one memory access.
//!
//! Invariant: the filter never rules out the prefix of a key that was added.

use std::hash::BuildHasher;

use foldhash::quality::FixedState;

use super::{KeyRange, key_of};

/// Gives about one false positive in 200 lookups.
const KEYS_PER_WORD: usize = 4;

/// The hash of a key without its suffix.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Prefix {
    hash: u64,
    pub(super) suffix_len: u8,
}

#[derive(Debug, Clone)]
pub(super) struct PrefixFilter {
    words: Box<[u64]>,
    key_count: usize,
    suffix_len: u8,
}

impl Prefix {
    /// The prefix of all keys in a range, if there is one. Keys without a suffix have none.
    pub(crate) fn of_range(range: KeyRange<'_>, suffix_len: u8) -> Option<Self> {
        let (first, last) = key_of(range.0).zip(key_of(range.1)).filter(|_| suffix_len > 0)?;
        let len = first.len().checked_sub(suffix_len.into())?;
        (first.len() == last.len() && first[..len] == last[..len])
            .then(|| Self::of_key(first, suffix_len))
    }

    pub(super) fn of_key(key: &[u8], suffix_len: u8) -> Self {
        let prefix = &key[..key.len().saturating_sub(suffix_len.into())];
        Self { hash: FixedState::default().hash_one(prefix), suffix_len }
    }
}

impl PrefixFilter {
    /// A filter of these keys that is full at `capacity` keys.
    pub(super) fn new<'a>(
        keys: impl Iterator<Item = &'a [u8]>,
        suffix_len: u8,
        capacity: usize,
    ) -> Self {
        let words = vec![0; capacity / KEYS_PER_WORD + 1].into();
        let mut filter = Self { words, key_count: 0, suffix_len };
        keys.for_each(|key| filter.add(key));
        filter
    }

    pub(super) fn add(&mut self, key: &[u8]) {
        let (index, bits) = self.locate(Prefix::of_key(key, self.suffix_len));
        self.words[index] |= bits;
        self.key_count += 1;
    }

    pub(super) fn is_full(&self) -> bool {
        self.key_count >= self.words.len() * KEYS_PER_WORD
    }

    pub(super) fn size_bytes(&self) -> usize {
        size_of_val(&*self.words)
    }

    pub(super) fn may_have(&self, prefix: Prefix) -> bool {
        let (index, bits) = self.locate(prefix);
        self.words[index] & bits == bits || prefix.suffix_len != self.suffix_len
    }

    /// The high bits of the hash select a word, and the low bits select bits in it.
    fn locate(&self, Prefix { hash, .. }: Prefix) -> (usize, u64) {
        let index = (u128::from(hash) * self.words.len() as u128) >> u64::BITS;
        (index as usize, (0..5).fold(0, |bits, part| bits | (1 << ((hash >> (6 * part)) % 64))))
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Bound::{Included, Unbounded};

    use super::*;

    #[test]
    fn a_filter_has_all_of_its_prefixes_and_few_others() {
        let keys: Vec<_> = (0..2000_u32).map(|number| (number << 8).to_be_bytes()).collect();
        let (added, others) = keys.split_at(1000);
        let filter = PrefixFilter::new(added.iter().map(|key| &key[..]), 1, added.len());
        let may_have = |key: &[u8; 4]| filter.may_have(Prefix::of_key(key, 1));
        assert!(added.iter().all(may_have));
        assert!(others.iter().filter(|key| may_have(key)).count() < 20);
    }

    #[test]
    fn a_range_has_a_prefix_only_if_both_ends_have_the_same() {
        let has_prefix = |end, len| Prefix::of_range((Included(&b"ab"[..]), end), len).is_some();
        assert!(has_prefix(Included(&b"ac"[..]), 1) && !has_prefix(Unbounded, 1));
        for (last, suffix_len) in [("bb", 1), ("abc", 1), ("ab", 0), ("ac", 3)] {
            assert!(!has_prefix(Included(last.as_bytes()), suffix_len), "{last}");
        }
    }
}
