//! Invariant: an offset of a partition has one record for ever, in the answers to produces and in
//! fetches. A power loss may remove it, and then its replacement stays.

use super::{Checker, Known, PartitionId};
use crate::value::{Content, Value};

const NAME: &str = "agreement";

impl Known {
    /// A record that a consumer has read.
    pub(super) const fn read(content: Content) -> Self {
        Self { content, acked: false, is_committed: true }
    }
}

impl Checker {
    /// A produce with `acks=all` was acknowledged: its records begin at `base_offset`.
    pub(crate) fn acked(&mut self, id: PartitionId, base_offset: i64, values: &[Value]) {
        self.note_acked(id, base_offset, values, true);
    }

    /// The same with `acks=1`. A single node has then committed the records, unless it waits for an
    /// fsync.
    pub(crate) fn acked_by_leader(&mut self, id: PartitionId, base_offset: i64, values: &[Value]) {
        self.note_acked(id, base_offset, values, !self.syncs_sole_copy);
    }

    fn note_acked(
        &mut self,
        id: PartitionId,
        base_offset: i64,
        values: &[Value],
        is_committed: bool,
    ) {
        let name = self.name_of(id);
        let first = values.first().map(ToString::to_string).unwrap_or_default();
        let count = values.len();
        self.record(&name, &format!("acked {count} records from {first} at {base_offset}"));
        self.counters.acked += count as u64;
        for (offset, value) in (base_offset..).zip(values) {
            self.agree(
                id,
                offset,
                Known { content: Content::Value(*value), acked: true, is_committed },
            );
        }
        if is_committed {
            self.acked_to(id, base_offset + count as i64);
        }
    }

    /// A consumer returned a record with this value.
    pub(crate) fn consumed(&mut self, id: PartitionId, offset: i64, value: &[u8]) {
        match Value::from_bytes(value) {
            Some(value) => self.agree(id, offset, Known::read(Content::Value(value))),
            None => {
                let name = self.name_of(id);
                self.violate(NAME, &name, &format!("no producer wrote the value at {offset}"));
            }
        }
    }

    /// An answer named the record at an offset.
    pub(super) fn agree(&mut self, id: PartitionId, offset: i64, told: Known) {
        let partition = self.partitions.entry(id).or_default();
        let is_unsynced = partition.unsynced_from.is_some_and(|from| offset >= from);
        let known = partition.known.entry(offset).or_insert(told);
        // A power loss may remove records that were acknowledged with `acks=1`, and a coordinator
        // may append a marker in their place before the audit has seen that they are gone.
        if is_unsynced && !known.is_committed && !matches!(told.content, Content::Value(_)) {
            *known = told;
        }
        known.acked |= told.acked;
        known.is_committed |= told.is_committed;
        let (before, content) = (known.content, told.content);
        if before != content {
            let name = self.name_of(id);
            let message = format!("offset {offset} held {before} and now holds {content}");
            self.violate(NAME, &name, &message);
        }
    }
}
