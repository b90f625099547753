//! The data of one store: its write buffer, the buffer that is being flushed, and its rows on disk.
//! A read returns the newest value that any of these three layers has for the key.
//!
//! Invariant: a commit updates the write buffer and the store's header atomically.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::iter::from_fn;
use std::mem;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use super::catalog::Header;
use super::recent::RecentPrefixes;
use super::rows;
use super::tree::{Run, Tree};
use crate::engine::{
    Direction, Entry, KeyRange, Prefix, SortedWrites, Writes, in_direction, iterate, key_of,
};
use crate::error::Result;

/// A store with fewer sampled keys is counted, because an estimate would be too coarse.
const SAMPLED_COUNT_MIN: u64 = 64;
/// After so many deletions of flushed keys in succession, only one in so many is looked up.
const TOMBSTONE_SERIES: usize = 16;

type Found = Result<(Vec<u8>, Entry)>;

#[derive(Default)]
pub(super) struct StoreData {
    /// None before the first commit.
    pub(super) header: Option<Header>,
    buffer: Writes,
    flushing: Arc<SortedWrites>,
    /// Includes `flushing`.
    recent: RecentPrefixes,
    /// Whether the task was removed. A later commit would store a position without its data.
    pub(super) is_removed: bool,
}

impl StoreData {
    pub(super) fn new(header: Header) -> Self {
        let recent = RecentPrefixes::above(&header.last_head);
        Self { header: Some(header), recent, ..Self::default() }
    }

    pub(super) fn commit(
        &mut self,
        tree: &Tree,
        writes: Writes,
        position: &[u8],
        new_header: impl FnOnce() -> Header,
    ) -> Result<()> {
        let mut sampled_change = 0;
        for key in writes.keys().filter(|key| rows::is_sampled(key)) {
            let is_put = writes.get(key).is_some_and(Option::is_some);
            sampled_change += i64::from(is_put) - i64::from(self.get(tree, key)?.is_some());
        }
        let mut needed_count = 0;
        for (key, entry) in writes.into_entries() {
            if entry.is_none() && !self.keeps_tombstone(tree, &key, &mut needed_count) {
                self.buffer.remove(&key);
            } else {
                self.buffer.insert(key, entry);
            }
        }
        let header = self.header.get_or_insert_with(new_header);
        header.sampled_count = header.sampled_count.saturating_add_signed(sampled_change);
        header.position = position.to_vec();
        Ok(())
    }

    pub(super) fn expire(&mut self, first_live_key: &[u8]) {
        if let Some(header) = &mut self.header {
            header.first_live_key = first_live_key.to_vec();
            self.buffer.retain_from(first_live_key);
            self.recent.expire(first_live_key);
        }
    }

    pub(super) fn remove(&mut self) {
        *self = Self { is_removed: true, ..Self::default() };
    }

    /// Starts a new buffer, and returns the full buffer with the header that belongs to it.
    pub(super) fn begin_flush(&mut self) -> Option<(Header, Arc<SortedWrites>)> {
        let header = self.header.as_mut()?;
        self.flushing = Arc::new(mem::take(mem::take(&mut self.buffer).sorted()));
        if let Some((last, _)) = self.flushing.last_key_value() {
            header.last_head = rows::head(last).max(&header.last_head).to_vec();
        }
        if header.suffix_len > 0 {
            self.recent.add(&self.flushing, header.suffix_len);
        }
        Some((header.clone(), Arc::clone(&self.flushing)))
    }

    pub(super) fn end_flush(&mut self) {
        self.flushing = Arc::default();
    }

    pub(super) fn get(&self, tree: &Tree, key: &[u8]) -> Result<Option<Entry>> {
        self.buffer.get(key).map_or_else(|| self.get_flushed(tree, key), |entry| Ok(entry.clone()))
    }

    pub(super) fn scan(
        &mut self,
        tree: &Tree,
        range: KeyRange<'_>,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<(Vec<u8>, Entry)>> {
        let Some(range) = self.header.as_ref().and_then(|header| live_part(header, range)) else {
            return Ok(Vec::new());
        };
        let start = key_of(range.0).unwrap_or_default();
        let hashed = self.header.as_ref().and_then(|it| Prefix::of_range(range, it.suffix_len));
        if hashed.is_some_and(|prefix| !self.recent.may_have(start, prefix)) {
            let Some(writes) = self.buffer.scan(range, hashed, direction) else {
                return Ok(Vec::new());
            };
            let entries =
                writes.filter_map(|(key, entry)| entry.clone().map(|it| (key.to_vec(), it)));
            return Ok(entries.take(limit).collect());
        }
        let mut id = self.id_if_flushed(start);
        let prefix = |bound| self.header.as_ref()?.prefix(key_of(bound)?);
        if let Some((of_store, first)) = id.zip(prefix(range.0))
            && prefix(range.1) == Some(first)
        {
            id = tree.get(&rows::data_key(of_store, first))?.and(id);
        }
        let on_disk = id.into_iter().flat_map(|id| scan_rows(tree, id, range, direction));
        let flushed = overlay(&self.flushing, on_disk, range, direction);
        overlay(self.buffer.sorted(), flushed, range, direction).take(limit).collect()
    }

    pub(super) fn approximate_len(&mut self, tree: &Tree) -> u64 {
        let Some(header) = &self.header else { return 0 };
        if header.sampled_count >= SAMPLED_COUNT_MIN {
            return header.sampled_count.saturating_mul(rows::SAMPLE_RATIO);
        }
        let (id, all) = (header.id, (Bound::Included(&*header.first_live_key), Bound::Unbounded));
        let on_disk = scan_rows(tree, id, all, Direction::Forward);
        let flushed = overlay(&self.flushing, on_disk, all, Direction::Forward);
        let entries = overlay(self.buffer.sorted(), flushed, all, Direction::Forward);
        let limit = 2 * SAMPLED_COUNT_MIN * rows::SAMPLE_RATIO;
        entries.map_while(Result::ok).take(limit as usize).count() as u64
    }

    pub(super) fn buffered_bytes(&self) -> usize {
        self.buffer.bytes()
    }

    /// Scans have to step over a tombstone, but keeping it is always safe. `needed_count` is the
    /// number that were kept in succession: a queue deletes long series of flushed keys.
    fn keeps_tombstone(&self, tree: &Tree, key: &[u8], needed_count: &mut usize) -> bool {
        let is_presumed = *needed_count > TOMBSTONE_SERIES
            && !needed_count.is_multiple_of(TOMBSTONE_SERIES)
            && self.id_if_flushed(key).is_some();
        let is_kept = is_presumed || !matches!(self.get_flushed(tree, key), Ok(None));
        *needed_count = if is_kept { *needed_count + 1 } else { 0 };
        is_kept
    }

    fn get_flushed(&self, tree: &Tree, key: &[u8]) -> Result<Option<Entry>> {
        let is_live = self.header.as_ref().is_some_and(|header| *key >= *header.first_live_key);
        let Some(id) = self.id_if_flushed(key).filter(|_| is_live) else { return Ok(None) };
        if let Some(entry) = self.flushing.get(key) {
            return Ok(entry.clone());
        }
        let entries = read_row(tree, &rows::data_key(id, key))?;
        Ok(entries.into_iter().find(|(other, _)| other == key).map(|(_, entry)| entry))
    }

    /// The id of the store, if this key or a higher key may have been flushed.
    pub(super) fn id_if_flushed(&self, key: &[u8]) -> Option<u64> {
        let header = self.header.as_ref()?;
        (*rows::head(key) <= *header.last_head).then_some(header.id)
    }
}

/// Adds a buffer to a run. Only the rows that long keys share have to be read first.
pub(super) fn write_rows(
    tree: &Tree,
    run: &mut Run,
    header: &Header,
    buffer: &SortedWrites,
) -> Result<()> {
    let (mut writes, mut row) = (buffer.iter().peekable(), Vec::new());
    let (mut last_prefix, mut row_key) = (None, rows::data_key(header.id, &[]));
    while let Some(first @ (key, entry)) = writes.next() {
        if let Some(prefix) = header.prefix(key)
            && last_prefix.replace(prefix) != Some(prefix)
        {
            rows::replace_key(&mut row_key, prefix);
            run.put(&row_key, Some(&[]))?;
        }
        rows::replace_key(&mut row_key, key);
        row.clear();
        if key.len() < rows::HEAD_BYTES {
            entry.iter().for_each(|entry| rows::put_entry(&mut row, key, entry));
        } else {
            let mut entries = BTreeMap::from_iter(read_row(tree, &row_key)?);
            let others = from_fn(|| writes.next_if(|next| rows::head(next.0) == rows::head(key)));
            for (key, entry) in [first].into_iter().chain(others) {
                match entry {
                    Some(entry) => entries.insert(key.to_vec(), entry.clone()),
                    None => entries.remove(&**key),
                };
            }
            entries.iter().for_each(|(key, entry)| rows::put_entry(&mut row, key, entry));
        }
        run.put(&row_key, (!row.is_empty()).then_some(&row))?;
    }
    Ok(())
}

/// The part of a range that has not expired. The disk may have outdated rows in the other part.
fn live_part<'a>(header: &'a Header, range: KeyRange<'a>) -> Option<KeyRange<'a>> {
    let first = header.first_live_key.as_slice();
    if key_of(range.0).is_some_and(|start| start >= first) {
        return Some(range);
    }
    key_of(range.1).is_none_or(|end| end >= first).then_some((Bound::Included(first), range.1))
}

/// Merges the writes in a range into the older entries of that range.
fn overlay(
    writes: &SortedWrites,
    older: impl Iterator<Item = Found>,
    range: KeyRange<'_>,
    direction: Direction,
) -> impl Iterator<Item = Found> {
    let (mut writes, mut older) = (iterate(writes, range, direction).peekable(), older.peekable());
    from_fn(move || {
        while let Some(&(key, entry)) = writes.peek() {
            let order = match (older.peek(), direction) {
                (Some(Ok((other, _))), Direction::Forward) => (**key).cmp(other),
                (Some(Ok((other, _))), Direction::Backward) => (**other).cmp(key),
                (Some(Err(_)), _) => break,
                (None, _) => Ordering::Less,
            };
            match order {
                Ordering::Less => {}
                Ordering::Equal => drop(older.next()),
                Ordering::Greater => break,
            }
            writes.next();
            if let Some(entry) = entry {
                return Some(Ok((key.to_vec(), entry.clone())));
            }
        }
        older.next()
    })
}

/// The row of an excluded key is read too, because it can hold other keys.
fn scan_rows(
    tree: &Tree,
    id: u64,
    range: KeyRange<'_>,
    direction: Direction,
) -> impl Iterator<Item = Found> {
    let start = Bound::Included(rows::data_key(id, key_of(range.0).unwrap_or_default()));
    let end = match key_of(range.1) {
        Some(key) => Bound::Included(rows::data_key(id, key)),
        None => Bound::Excluded(rows::data_key(id + 1, &[])),
    };
    in_direction(tree.range((start, end)), direction).flat_map(move |row| {
        let (mut entries, error) = match row.and_then(|(key, row)| decode(tree, &key, &row)) {
            Ok(entries) => (entries, None),
            Err(error) => (Vec::new(), Some(Err(error))),
        };
        entries.retain(|(key, _)| RangeBounds::<[u8]>::contains(&range, key.as_slice()));
        in_direction(entries.into_iter(), direction).map(Ok).chain(error)
    })
}

fn read_row(tree: &Tree, row_key: &[u8]) -> Result<Vec<(Vec<u8>, Entry)>> {
    tree.get(row_key)?.map_or(Ok(Vec::new()), |row| decode(tree, row_key, &row))
}

fn decode(tree: &Tree, row_key: &[u8], row: &[u8]) -> Result<Vec<(Vec<u8>, Entry)>> {
    rows::decode_entries(row_key, row).ok_or_else(|| tree.malformed_row())
}
