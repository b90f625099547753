//! Notices a consumer that stops fetching, as Java's does at a corrupt batch: it fails on its
//! buffered response until the application seeks or restarts.
//!
//! Invariant: a reader that keeps fetching has one entry, which never becomes due.

use std::collections::BTreeMap;
use std::ops::Range;

/// A read is unfinished if no other one continues it within this time.
const DELAY_MS: u64 = 2_000;
const COUNT_MAX: usize = 1024;

/// The latest reads of the files `F`: their ends and due times, by file and start position.
#[derive(Debug)]
pub struct UnfinishedReads<F>(BTreeMap<(F, u64), (u64, u64)>);

impl<F> Default for UnfinishedReads<F> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<F: Copy + Ord> UnfinishedReads<F> {
    /// Notes a read of these bytes; returns whether nothing was pending before.
    pub fn on_read(&mut self, file: F, bytes: Range<u64>, now_ms: u64) -> bool {
        protocol::mutant!(only_repeated_fetches_are_suspect { return false });
        let was_idle = self.0.is_empty();
        if let Some((&previous, &(end, _))) =
            self.0.range((file, 0)..(file, bytes.start)).next_back()
            && bytes.start <= end
        {
            self.0.remove(&previous);
        }
        if self.0.len() < COUNT_MAX {
            self.0.entry((file, bytes.start)).or_insert((bytes.end, now_ms + DELAY_MS));
        }
        was_idle
    }

    /// The time at which [`Self::pop`] may return a read.
    pub fn due_ms(&self) -> Option<u64> {
        self.0.values().map(|(_, due_ms)| *due_ms).min()
    }

    /// Takes the oldest read whose bytes should be verified.
    pub fn pop(&mut self, now_ms: u64) -> Option<(F, Range<u64>)> {
        let due = self.0.iter().filter(|(_, (_, due_ms))| *due_ms <= now_ms);
        let (&(file, start), &(end, _)) = due.min_by_key(|(_, (_, due_ms))| *due_ms)?;
        self.0.remove(&(file, start));
        Some((file, start..end))
    }
}
