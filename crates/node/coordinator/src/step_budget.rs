//! The limit of one step of background work, such as the expiry of offsets or transactional ids.
//!
//! Requests wait while a coordinator works. So work that grows with the whole partition keeps a
//! cursor, stops when its budget is spent, and continues with a timer that is due at once.

use crate::record::Record;

/// Each of these limits is a few milliseconds of work.
const VISITS_MAX: usize = 10_000;
const RECORDS_MAX: usize = 1_000;
/// Half of the smallest segment: an append cannot be larger than a segment.
const BYTES_MAX: usize = 512 << 10;

/// The work that a step has done.
#[derive(Debug, Default)]
pub(crate) struct StepBudget {
    visit_count: usize,
    record_count: usize,
    record_bytes: usize,
}

impl StepBudget {
    /// Counts an entry that was examined.
    pub(crate) const fn visit(&mut self) {
        self.visit_count += 1;
    }

    /// Counts a tombstone whose key has names of this size.
    pub(crate) const fn delete(&mut self, name_bytes: usize) {
        self.write(name_bytes);
    }

    /// Counts a record with a small value, whose key has names of this size.
    pub(crate) const fn write(&mut self, name_bytes: usize) {
        self.record_count += 1;
        self.record_bytes += name_bytes;
    }

    pub(crate) fn delete_all(&mut self, tombstones: &[Record]) {
        tombstones.iter().for_each(|tombstone| self.delete(tombstone.key.len()));
    }

    pub(crate) const fn is_spent(&self) -> bool {
        self.visit_count >= VISITS_MAX
            || self.record_count >= RECORDS_MAX
            || self.record_bytes >= BYTES_MAX
    }
}
