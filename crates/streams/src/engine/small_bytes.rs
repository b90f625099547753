//! Immutable bytes that need no allocation if they are short, as most keys and aggregates are.
//!
//! Invariant: the bytes compare and hash like a slice, so a map can be searched with a slice.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::hash::{Hash, Hasher};
use std::ops::Deref;

/// The bookkeeping of the allocator for one allocation.
const ALLOCATION_BYTES: usize = 16;
const WORD_BYTES: usize = size_of::<u64>();

/// Holds up to `N` bytes in place, and is two bytes larger than that.
#[derive(Debug, Clone)]
pub(crate) enum SmallBytes<const N: usize> {
    /// The unused bytes are zero.
    Inline(u8, [u8; N]),
    Heap(Box<[u8]>),
}

impl<const N: usize> SmallBytes<N> {
    /// The memory that is allocated for so many bytes.
    pub(crate) const fn heap_bytes(len: usize) -> usize {
        if len > N { len + ALLOCATION_BYTES } else { 0 }
    }
}

impl<const N: usize> From<&[u8]> for SmallBytes<N> {
    #[inline]
    fn from(bytes: &[u8]) -> Self {
        let mut inline = [0; N];
        let Some(used) = inline.get_mut(..bytes.len()) else { return Self::Heap(bytes.into()) };
        used.copy_from_slice(bytes);
        Self::Inline(bytes.len() as u8, inline)
    }
}

impl<const N: usize> From<Vec<u8>> for SmallBytes<N> {
    #[inline]
    fn from(bytes: Vec<u8>) -> Self {
        if bytes.len() > N { Self::Heap(bytes.into()) } else { bytes.as_slice().into() }
    }
}

impl<const N: usize> Deref for SmallBytes<N> {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        match self {
            Self::Inline(len, bytes) => &bytes[..usize::from(*len)],
            Self::Heap(bytes) => bytes,
        }
    }
}

impl<const N: usize> Borrow<[u8]> for SmallBytes<N> {
    #[inline]
    fn borrow(&self) -> &[u8] {
        self
    }
}

impl<const N: usize> PartialEq for SmallBytes<N> {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl<const N: usize> Eq for SmallBytes<N> {}

impl<const N: usize> PartialOrd for SmallBytes<N> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<const N: usize> Ord for SmallBytes<N> {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        let (Self::Inline(len, bytes), Self::Inline(other_len, other_bytes)) = (self, other) else {
            return (**self).cmp(other);
        };
        // Faster than a call of `memcmp`. The last word overlaps the word before it.
        for index in 0..N.div_ceil(WORD_BYTES) {
            let word = |bytes: &[u8; N]| {
                let start = (index * WORD_BYTES).min(N - WORD_BYTES);
                bytes[start..].first_chunk().map_or(0, |word| u64::from_be_bytes(*word))
            };
            if word(bytes) != word(other_bytes) {
                return word(bytes).cmp(&word(other_bytes));
            }
        }
        len.cmp(other_len)
    }
}

impl<const N: usize> Hash for SmallBytes<N> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (**self).hash(hasher);
    }
}

#[cfg(test)]
mod tests {
    use crate::engine::Key;

    #[test]
    fn keys_are_ordered_as_slices_at_every_length() {
        let ends: [&[u8]; 4] = [&[], &[1], &[1, 255], &[255, 1]];
        let keys = (0..49).flat_map(|zeros| ends.map(|end| [&vec![0; zeros][..], end].concat()));
        let keys: Vec<_> = keys.map(Key::from).collect();
        for one in &keys {
            assert!(keys.iter().all(|other| one.cmp(other) == (**one).cmp(other)), "{one:?}");
        }
    }
}
