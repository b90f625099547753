//! The format of window and session stores, whose entries expire in segments of time.
//!
//! ```text
//! local key                segment | escaped key | 0x00 0x00 | time | suffix
//! time index               segment | 0x00 0x01 | time | suffix | key
//! window changelog key     key | start: i64 | sequence number: i32
//! session changelog key    key | end: i64 | start: i64
//! ```
//!
//! Time and suffix are the two numbers of the changelog key. In a local key, 0x00 is escaped as
//! 0x00 0xff and numbers have their sign bit flipped, so that the bytes sort as the fields do. Only
//! a store whose windows are emitted on close has the time index, which is not logged.
//!
//! Invariant: as in Java, an entry is visible while its time is greater than the highest time in
//! the store minus the retention period. These entries span at most four segments.

use std::any::Any;
use std::ops::{Bound, Range, RangeInclusive};
use std::sync::Arc;

use client::ConsumerRecord;

use super::builder::{StoreAccess, StoreSpec};
use super::format::{ChangelogRecord, Format, restored_entry};
use super::scan::Scan;
use super::store::Store;
use crate::engine::{Direction, Entry, Writes};
use crate::error::{Error, ErrorKind, Result};
use crate::layout::ChangelogRetention;
use crate::metrics::StoreKind;

const SEGMENT_MS_MIN: i64 = 60_000;
const NUMBER_LEN: usize = size_of::<i64>();
const KEY_END: [u8; 2] = [0x00, 0x00];
/// No escaped key starts with these bytes.
const INDEX: [u8; 2] = [0x00, 0x01];

#[derive(Debug, Clone, Copy)]
pub(super) struct Segments {
    pub(super) retention_ms: i64,
    pub(super) kind: SegmentsKind,
    is_indexed: bool,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum SegmentsKind {
    Windows { size_ms: i64, retains_duplicates: bool },
    Sessions,
}

/// The fields of a local key.
#[derive(Debug)]
pub(super) struct SegmentedKey {
    pub(super) key: Vec<u8>,
    pub(super) time: i64,
    pub(super) suffix: i64,
}

/// The entries of a window or session store in the order of their times.
pub(crate) struct TimeIndex<'a>(pub(crate) &'a Store);

impl TimeIndex<'_> {
    /// Gives a window or session store the index.
    pub(crate) fn add(spec: &mut StoreSpec) {
        let format: &dyn Any = &*spec.format;
        let segments = format.downcast_ref().expect("the store has windows or sessions");
        spec.format = Arc::new(Segments { is_indexed: true, ..*segments });
    }

    /// The next commit may remove the entries before this time.
    pub(crate) fn first_kept_time(&self) -> i64 {
        let segments = Segments::of(self.0);
        let time = self.0.observed_time().saturating_sub(segments.retention_ms).max(0);
        time - time % segments.segment_ms()
    }

    /// The local keys and entries of a range of times, including expired entries that are kept.
    pub(crate) fn visit(
        &self,
        times: Range<i64>,
        mut visit: impl FnMut(&[u8], &Entry) -> Result<()>,
    ) -> Result<()> {
        let (segments, mut from) = (Segments::of(self.0), times.start);
        let at = |time| segments.index_key(&[], time, i64::MIN);
        'segments: while from < times.end {
            let range = (Bound::Included(at(from)), Bound::Excluded(at(times.end)));
            for found in Scan::new(self.0, range, Direction::Forward) {
                let (row, _) = found?;
                let Some((time, suffix, key)) = split_index_key(&row) else {
                    // An entry: skip to the next index, also across a gap of many segments.
                    let segment = segments.segment(SegmentedKey::decode(&row)?.time);
                    from = segment
                        .max(segments.segment(from) + 1)
                        .saturating_mul(segments.segment_ms());
                    continue 'segments;
                };
                let local = segments.local_key(key, time, suffix);
                self.0.get(&local)?.map_or(Ok(()), |entry| visit(&local, &entry))?;
                from = time;
            }
            break;
        }
        Ok(())
    }
}

/// A write that the changelog accepts. An aggregation prepares all writes of a record before it
/// applies any, so that a skipped record changes nothing.
pub(crate) struct PreparedWrite {
    key: Vec<u8>,
    entry: Option<Entry>,
    index_row: Option<(Vec<u8>, Option<Entry>)>,
    is_expired: bool,
}

impl PreparedWrite {
    pub(crate) fn apply(self, access: &StoreAccess) -> Result<()> {
        let (store, origin) = (&access.store, access.origin()?);
        store.put(self.key, self.entry, origin)?;
        if let Some((key, entry)) = self.index_row {
            store.put_unlogged(key, entry);
        }
        if self.is_expired {
            store.note_expired(origin);
        }
        Ok(())
    }
}

impl Segments {
    pub(super) fn new(retention_ms: i64, kind: SegmentsKind) -> Self {
        Self { retention_ms, kind, is_indexed: false }
    }

    /// The format of a window or session store.
    pub(super) fn of(store: &Store) -> Self {
        let format: &dyn Any = &*store.spec().format;
        *format.downcast_ref().expect("a view matches the format of its store")
    }

    pub(super) fn local_key(&self, key: &[u8], time: i64, suffix: i64) -> Vec<u8> {
        encode_key(self.segment(time), key, time, suffix)
    }

    /// Checks the write or deletion of an entry, without changing the store.
    pub(super) fn prepare(
        &self,
        access: &StoreAccess,
        key: &[u8],
        time: i64,
        suffix: i64,
        entry: Option<Entry>,
    ) -> Result<PreparedWrite> {
        let index_row = self.index_row(key, time, suffix, entry.is_some());
        let key = self.local_key(key, time, suffix);
        access.check(&key, entry.as_ref())?;
        let is_expired =
            entry.is_some() && time < self.first_live_time(access.store.flushed_time());
        Ok(PreparedWrite { key, entry, index_row, is_expired })
    }

    /// An entry, unless it had expired at the last flush of the cache.
    pub(super) fn get(
        &self,
        store: &Store,
        key: &[u8],
        time: i64,
        suffix: i64,
    ) -> Result<Option<Entry>> {
        if time < self.first_live_time(store.flushed_time()) {
            return Ok(None);
        }
        store.get(&self.local_key(key, time, suffix))
    }

    /// The unexpired entries of one key or of all keys, ordered by segment, key, time and suffix.
    pub(super) fn scan(
        self,
        store: &Store,
        key: Option<&[u8]>,
        times: &RangeInclusive<i64>,
        direction: Direction,
    ) -> impl Iterator<Item = Result<(SegmentedKey, Entry)>> + use<> {
        let observed_time = store.observed_time();
        let from = self.first_live_time(observed_time).max(*times.start());
        let to = observed_time.min(*times.end());
        let scans = (self.segment(from)..=self.segment(to)).map(|segment| {
            let Some(key) = key else {
                return Scan::prefix(store, sortable(segment).to_vec(), direction);
            };
            let first = Bound::Included(encode_key(segment, key, from, i64::MIN));
            let last = Bound::Included(encode_key(segment, key, to, i64::MAX));
            Scan::new(store, (first, last), direction)
        });
        let mut scans: Vec<_> = scans.collect();
        if direction == Direction::Backward {
            scans.reverse();
        }
        let entries = store.meter().time_scan(|it| &it.get, scans.into_iter().flatten());
        let entries = entries
            .filter(|found| !matches!(found, Ok((row, _)) if split_index_key(row).is_some()));
        let entries = entries.map(|found| {
            let (local, entry) = found?;
            Ok((SegmentedKey::decode(&local)?, entry))
        });
        entries.filter(move |found| !matches!(found, Ok((at, _)) if at.time < from || at.time > to))
    }

    fn index_row(
        &self,
        key: &[u8],
        time: i64,
        suffix: i64,
        exists: bool,
    ) -> Option<(Vec<u8>, Option<Entry>)> {
        let entry = || exists.then(|| Entry::new(Vec::new(), 0));
        self.is_indexed.then(|| (self.index_key(key, time, suffix), entry()))
    }

    fn index_key(&self, key: &[u8], time: i64, suffix: i64) -> Vec<u8> {
        [&sortable(self.segment(time))[..], &INDEX, &sortable(time), &sortable(suffix), key]
            .concat()
    }

    fn first_live_time(&self, observed_time: i64) -> i64 {
        // As in Java, a window that is emitted on close stays 1 ms longer, so a join can find it.
        let stays = self.is_indexed && matches!(self.kind, SegmentsKind::Windows { .. });
        observed_time.saturating_sub(self.retention_ms - i64::from(!stays))
    }

    fn segment(&self, time: i64) -> i64 {
        time.div_euclid(self.segment_ms())
    }

    pub(super) fn segment_ms(&self) -> i64 {
        SEGMENT_MS_MIN.max(self.retention_ms / 2)
    }

    /// The key of a changelog record without its suffix, and the suffix.
    fn split_suffix<'a>(&self, key: &'a [u8]) -> Option<(&'a [u8], i64)> {
        match self.kind {
            SegmentsKind::Windows { .. } => {
                let (rest, sequence) = key.split_last_chunk()?;
                Some((rest, i32::from_be_bytes(*sequence).into()))
            }
            SegmentsKind::Sessions => {
                key.split_last_chunk().map(|(rest, start)| (rest, i64::from_be_bytes(*start)))
            }
        }
    }
}

impl Format for Segments {
    fn log(&self, key: &[u8], entry: Option<&Entry>, timestamp: i64) -> Option<ChangelogRecord> {
        let SegmentedKey { mut key, time, suffix } =
            SegmentedKey::decode(key).expect("a view has encoded the key");
        key.extend(time.to_be_bytes());
        match self.kind {
            SegmentsKind::Windows { .. } => key.extend(&suffix.to_be_bytes()[size_of::<i32>()..]),
            SegmentsKind::Sessions => key.extend(suffix.to_be_bytes()),
        }
        Some(ChangelogRecord::new(&key, entry, timestamp))
    }

    fn restore(&self, key: &[u8], record: &ConsumerRecord, writes: &mut Writes) -> Result<()> {
        let short = || Error::new(ErrorKind::Store, "the key is too short to end in a window");
        let (rest, suffix) = self.split_suffix(key).ok_or_else(short)?;
        let (key, time) = rest.split_last_chunk().ok_or_else(short)?;
        let time = i64::from_be_bytes(*time);
        writes.extend(self.index_row(key, time, suffix, record.value.is_some()));
        let local = self.local_key(key, time, suffix);
        writes.insert(local, restored_entry(record));
        Ok(())
    }

    fn kind(&self) -> StoreKind {
        match self.kind {
            SegmentsKind::Windows { .. } => StoreKind::Window,
            SegmentsKind::Sessions => StoreKind::Session,
        }
    }

    fn retention(&self) -> ChangelogRetention {
        ChangelogRetention::Windowed { retention_ms: self.retention_ms }
    }

    fn key_layout(&self) -> i64 {
        self.retention_ms.saturating_add(1) ^ i64::from(self.is_indexed) << 62
    }

    fn suffix_len(&self) -> Option<u8> {
        let is_scanned =
            !matches!(self.kind, SegmentsKind::Windows { retains_duplicates: false, .. });
        (is_scanned && !self.is_indexed).then_some(2 * NUMBER_LEN as u8)
    }

    fn time(&self, key: &[u8]) -> Option<i64> {
        if split_index_key(key).is_some() {
            return None;
        }
        split_number(split_number(key)?.0).map(|(_, time)| time)
    }

    fn first_live_key(&self, observed_time: i64) -> Option<Vec<u8>> {
        Some(sortable(self.segment(observed_time.saturating_sub(self.retention_ms))).to_vec())
    }

    fn mistake(&self) -> Option<String> {
        let retention_ms = self.retention_ms;
        match self.kind {
            SegmentsKind::Windows { size_ms, .. } if size_ms > retention_ms => Some(format!(
                "its retention of {retention_ms} ms is less than its window size of {size_ms} ms"
            )),
            _ => None,
        }
    }
}

impl SegmentedKey {
    pub(super) fn decode(local: &[u8]) -> Result<Self> {
        let damaged = || Error::new(ErrorKind::Store, "a stored window key is damaged");
        let (rest, suffix) = split_number(local).ok_or_else(damaged)?;
        let (rest, time) = split_number(rest).ok_or_else(damaged)?;
        let escaped = rest.get(NUMBER_LEN..).and_then(|rest| rest.strip_suffix(&KEY_END));
        let mut escaped = escaped.ok_or_else(damaged)?.iter();
        let mut key = Vec::with_capacity(local.len());
        while let Some(&byte) = escaped.next() {
            key.push(byte);
            if byte == 0x00 {
                escaped.next();
            }
        }
        Ok(Self { key, time, suffix })
    }
}

fn encode_key(segment: i64, key: &[u8], time: i64, suffix: i64) -> Vec<u8> {
    let mut local = Vec::with_capacity(key.len() + 4 * NUMBER_LEN);
    local.extend(sortable(segment));
    for part in key.split_inclusive(|byte| *byte == 0x00) {
        local.extend_from_slice(part);
        if part.ends_with(&[0x00]) {
            local.push(0xff);
        }
    }
    local.extend(KEY_END);
    local.extend(sortable(time));
    local.extend(sortable(suffix));
    local
}

/// The time, suffix and key of a row of the time index; none for an entry.
fn split_index_key(row: &[u8]) -> Option<(i64, i64, &[u8])> {
    let fields = row.get(NUMBER_LEN..)?.strip_prefix(&INDEX)?;
    let (numbers, key) = fields.split_at_checked(2 * NUMBER_LEN)?;
    let (time, suffix) = split_number(numbers)?;
    Some((split_number(time)?.1, suffix, key))
}

fn sortable(number: i64) -> [u8; NUMBER_LEN] {
    (number ^ i64::MIN).to_be_bytes()
}

fn split_number(bytes: &[u8]) -> Option<(&[u8], i64)> {
    bytes.split_last_chunk().map(|(rest, number)| (rest, i64::from_be_bytes(*number) ^ i64::MIN))
}

#[cfg(test)]
mod tests;
