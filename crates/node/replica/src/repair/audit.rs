//! Compares a compacted log, as it would be after a repair, with the log that the copy comes from.
//!
//! Each replica drops tombstones and markers at its own time. The copy may therefore hold a record
//! whose tombstone or abort marker the local log has dropped, or lack a tombstone or a marker that
//! earlier local records depend on. The audit reads the local log, then that of the source, and
//! passes only if:
//! - every key whose last local value is in the copy or precedes it has a value at the source too;
//! - the copy has no aborted batch that the local log does not list as aborted;
//! - every transaction with records in the copy or before it still has its marker.
//!
//! Too many keys for the memory are compared in several passes, each for a range of their hashes.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hasher};
use std::ops::{Range, RangeInclusive};

use protocol::compression::Decompressor;
use protocol::ids::Offset;
use protocol::mutant;
use protocol::records::{BatchHeader, INFLATED_BYTES_MAX, StoredBatch, StoredBatches};

use super::{CopyRefusal, intact_batches};

/// Limits the memory of an audit to about 50 MB.
const KEY_COUNT_MAX: usize = if cfg!(test) { 1 } else { 2_000_000 };

/// The subject of one pass of an audit.
#[derive(Debug, Clone)]
pub struct AuditScope {
    /// The offsets of the copy.
    pub offsets: Range<Offset>,
    /// The end of the damage. If the copy ends earlier, later copies follow, and their audits
    /// compare the keys that they have.
    pub damage_end: Offset,
    /// From the local log start offset to the last stable offset; covers all that the local cleaner
    /// has seen.
    pub stable: Range<Offset>,
    /// Zero, or the result of [`RepairAudit::next_pass`].
    pub first_hash: u64,
}

/// An aborted transaction of the local log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AbortedRange {
    pub producer_id: i64,
    pub first_offset: Offset,
    pub marker_offset: Offset,
}

/// An audit in progress.
pub struct RepairAudit<'a> {
    /// The offsets of the copy.
    offsets: Range<Offset>,
    /// The damaged offsets after them.
    pending: Range<Offset>,
    /// The hashes of the keys that this pass compares.
    hashes: RangeInclusive<u64>,
    /// The batches for them; taken when the local log reaches them.
    copy: Option<&'a [u8]>,
    /// The base offsets and checksums of the batches of the copy that the source has not sent
    /// again.
    unconfirmed: BTreeSet<(i64, u32)>,
    /// The offsets of the source that are still to be read.
    unread: Range<Offset>,
    /// First offsets, by producer id and marker offset.
    aborted: BTreeMap<(i64, Offset), Offset>,
    /// The producers whose marker is still to come.
    open_producers: BTreeSet<i64>,
    /// The hashes of the keys to compare, and whether the source's last record of each has a value
    /// or is still to be copied.
    keys: BTreeMap<u64, bool>,
    refusal: Option<CopyRefusal>,
    decompressor: Decompressor,
}

impl<'a> RepairAudit<'a> {
    /// Begins a pass. `aborted` has the transactions that the repaired log will list.
    pub fn new(
        scope: AuditScope,
        copy: &'a [u8],
        aborted: impl Iterator<Item = AbortedRange>,
    ) -> Self {
        let AuditScope { offsets, damage_end, stable, first_hash } = scope;
        let aborted = aborted.map(|it| ((it.producer_id, it.marker_offset), it.first_offset));
        Self {
            refusal: (damage_end > stable.end).then_some(CopyRefusal::Missing(stable.end)),
            pending: offsets.end..damage_end,
            hashes: first_hash..=u64::MAX,
            offsets,
            copy: Some(copy),
            unconfirmed: BTreeSet::new(),
            unread: stable,
            aborted: aborted.collect(),
            open_producers: BTreeSet::new(),
            keys: BTreeMap::new(),
            decompressor: Decompressor::new(),
        }
    }

    /// Takes the next intact batch of the local log.
    pub fn on_local_batch(&mut self, base_offset: Offset, bytes: &[u8]) {
        if base_offset >= self.offsets.end {
            self.note_copy();
        }
        match StoredBatch::parse(bytes, base_offset.0) {
            Ok(batch) => self.note_local(&batch),
            Err(_) => self.refuse(CopyRefusal::Corrupt(base_offset)),
        }
    }

    /// Ends the local log. Returns the offset to fetch from the source with `read_committed`, or
    /// none if this pass has succeeded.
    ///
    /// # Errors
    /// When the copy must not be used.
    pub fn next_offset(&mut self) -> Result<Option<Offset>, CopyRefusal> {
        self.note_copy();
        mutant!(repairs_ignore_missing_markers {
            self.open_producers.clear();
        });
        if !self.open_producers.is_empty() {
            self.refuse(CopyRefusal::ChangesTransaction);
        }
        if self.unread.is_empty() {
            if !self.unconfirmed.is_empty() {
                self.refuse(CopyRefusal::Changed);
            }
            mutant!(repairs_revive_deleted_keys {
                self.keys.clear();
            });
            if self.keys.values().any(|has_value| !has_value) {
                self.refuse(CopyRefusal::RevivesKey);
            }
        }
        let next = (!self.unread.is_empty()).then_some(self.unread.start);
        self.refusal.clone().map_or(Ok(next), Err)
    }

    /// The first hash of the next pass; none if this pass compares all remaining keys.
    pub const fn next_pass(&self) -> Option<u64> {
        self.hashes.end().checked_add(1)
    }

    /// Takes a response of the source, with the producer ids and first offsets of its aborted
    /// transactions.
    pub fn on_source_records(&mut self, records: &[u8], mut aborted: BTreeSet<(i64, Offset)>) {
        let first = self.unread.start;
        for batch in intact_batches(records, first) {
            let batch = match batch {
                Ok(batch) => batch,
                Err(refusal) => return self.refuse(refusal),
            };
            let header = batch.header();
            let begun = (header.producer_id, Offset(i64::MIN))..=(header.producer_id, last(header));
            let abort = aborted.range(begun).next().copied();
            self.unconfirmed.remove(&(header.base_offset, header.crc));
            self.unread.start = self.unread.start.max(Offset(header.next_offset()));
            match abort.filter(|_| header.attributes.is_transactional()) {
                Some(abort) if header.attributes.is_control() => _ = aborted.remove(&abort),
                Some(_) => self.check_aborted(header),
                None if header.attributes.is_control() => {}
                None if self.pending.contains(&last(header)) => {
                    self.note_records(&batch, |keys, key, _| {
                        keys.entry(key).and_modify(|at_source| *at_source = true);
                    });
                }
                None => self.note_records(&batch, |keys, key, has_value| {
                    keys.entry(key).and_modify(|at_source| *at_source = has_value);
                }),
            }
            if self.unread.is_empty() {
                return;
            }
        }
        if self.unread.start == first {
            self.refuse(CopyRefusal::Missing(first));
        }
    }

    fn note_copy(&mut self) {
        let Some(copy) = self.copy.take() else { return };
        let markers = self.aborted.keys().filter(|(_, marker)| self.offsets.contains(marker));
        let mut missing_markers: BTreeSet<_> = markers.copied().collect();
        for batch in StoredBatches::new(copy, self.offsets.start.0).map_while(Result::ok) {
            let header = batch.header();
            if is_marker(header) {
                missing_markers.remove(&(header.producer_id, last(header)));
            }
            self.unconfirmed.insert((header.base_offset, header.crc));
            self.note_local(&batch);
        }
        if !missing_markers.is_empty() {
            self.refuse(CopyRefusal::ChangesTransaction);
        }
    }

    fn note_local(&mut self, batch: &StoredBatch<'_>) {
        let header = batch.header();
        let is_compared = last(header) < self.offsets.end;
        if is_marker(header) {
            self.open_producers.remove(&header.producer_id);
        }
        if header.attributes.is_control() || header.record_count == 0 {
            return;
        }
        if header.attributes.is_transactional() && is_compared {
            self.open_producers.insert(header.producer_id);
        }
        if self.unread.contains(&last(header)) && !self.is_aborted_locally(header) {
            self.note_records(batch, |keys, key, has_value| match has_value && is_compared {
                true => _ = keys.insert(key, false),
                false => _ = keys.remove(&key),
            });
        }
    }

    /// Calls `note` with the hash of each key of this pass, and whether its record has a value.
    fn note_records(
        &mut self,
        batch: &StoredBatch<'_>,
        note: impl Fn(&mut BTreeMap<u64, bool>, u64, bool),
    ) {
        let (keys, hashes) = (&mut self.keys, &mut self.hashes);
        let records = batch.records(&mut self.decompressor, INFLATED_BYTES_MAX);
        let noted = records.and_then(|records| {
            for record in records {
                let record = record?;
                let Some(key) = record.key else { continue };
                let mut hasher = DefaultHasher::new();
                hasher.write(key);
                if hashes.contains(&hasher.finish()) {
                    note(keys, hasher.finish(), record.value.is_some());
                }
                if keys.len() > KEY_COUNT_MAX
                    && let Some((postponed, _)) = keys.pop_last()
                {
                    *hashes = *hashes.start()..=postponed - 1;
                }
            }
            Ok(())
        });
        if noted.is_err() {
            self.refuse(CopyRefusal::Corrupt(Offset(batch.header().base_offset)));
        }
    }

    /// Takes a batch that is aborted at the source.
    fn check_aborted(&mut self, header: &BatchHeader) {
        let is_in_copy = self.offsets.contains(&last(header)) && header.record_count > 0;
        mutant!(repairs_revive_aborted_records: is_in_copy = false);
        if is_in_copy && !self.is_aborted_locally(header) {
            self.refuse(CopyRefusal::ChangesTransaction);
        }
    }

    fn refuse(&mut self, refusal: CopyRefusal) {
        self.refusal.get_or_insert(refusal);
    }

    fn is_aborted_locally(&self, header: &BatchHeader) -> bool {
        let later = (header.producer_id, last(header))..(header.producer_id, Offset(i64::MAX));
        let next = self.aborted.range(later).next();
        header.attributes.is_transactional()
            && next.is_some_and(|(_, first)| *first <= last(header))
    }
}

/// The cleaner may leave a control batch without its record.
pub(super) const fn is_marker(header: &BatchHeader) -> bool {
    header.attributes.is_control() && header.record_count > 0
}

const fn last(header: &BatchHeader) -> Offset {
    Offset(header.last_offset())
}
