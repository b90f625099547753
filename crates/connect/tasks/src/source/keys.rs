//! The keys by which errors name the records in flight.
//!
//! They share one buffer. An allocation per key would live until the acknowledgement, and fragment
//! the heap between the producer's batches.

use std::collections::VecDeque;
use std::ops::Range;

/// The number of bytes that an error shows: the end of a long key, because its schema comes first.
const SHOWN_MAX: usize = 200;

/// The position of a key among all bytes that were pushed.
pub(super) type Key = Range<u64>;

#[derive(Default)]
pub(super) struct Keys {
    bytes: VecDeque<u8>,
    /// The position of the first of `bytes`.
    start: u64,
}

impl Keys {
    pub(super) fn push(&mut self, key: &[u8]) -> Key {
        let (omitted, shown) = key.split_at(key.len().saturating_sub(SHOWN_MAX));
        let start = self.end();
        if !omitted.is_empty() {
            self.bytes.extend("…".as_bytes());
        }
        self.bytes.extend(shown);
        start..self.end()
    }

    /// Removes a key and all earlier ones.
    pub(super) fn release(&mut self, key: &Key) {
        self.bytes.drain(..self.indexes(key).end);
        self.start = key.end;
    }

    /// Removes the last key.
    pub(super) fn pop(&mut self, key: &Key) {
        self.bytes.truncate(self.indexes(key).start);
    }

    pub(super) fn text(&self, key: &Key) -> String {
        let bytes = Vec::from_iter(self.bytes.range(self.indexes(key)).copied());
        String::from_utf8_lossy(&bytes).replace(char::is_control, "\u{fffd}")
    }

    fn indexes(&self, key: &Key) -> Range<usize> {
        (key.start - self.start) as usize..(key.end - self.start) as usize
    }

    fn end(&self) -> u64 {
        self.start + self.bytes.len() as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_keeps_its_text_while_others_are_removed() {
        let (mut keys, tail) = (Keys::default(), "x".repeat(SHOWN_MAX));
        let [first, long, last] =
            ["a\n", &format!("schema{tail}"), "b"].map(|key| keys.push(key.as_bytes()));
        assert_eq!(keys.text(&first), "a\u{fffd}");
        keys.release(&first);
        keys.pop(&last);
        assert_eq!(keys.text(&long), format!("…{tail}"));
        keys.release(&long);
        assert!(keys.bytes.is_empty());
    }
}
