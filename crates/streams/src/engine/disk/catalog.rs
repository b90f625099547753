//! The catalog: one row that lists all stores with their positions, written by every flush.
//! `docs/reference/streams-state.md` has its bytes.
//!
//! Invariant: a store id is never reused, so all rows whose id is not in the catalog are dead.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::{Buf, BufMut};

use super::rows::{HEAD_BYTES, data_key, put_sized, take_sized};
use crate::record::TaskId;

/// Sorts before all data rows.
pub(super) const KEY: &[u8] = &[0x00];

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Catalog {
    pub(super) next_id: u64,
    pub(super) stores: Vec<((TaskId, String), Header)>,
}

/// The description of a store, which it has from its first commit.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Header {
    /// The prefix of the data rows. A store receives a new id after it is cleared.
    pub(super) id: u64,
    /// The number of sampled keys. Only used for estimates.
    pub(super) sampled_count: u64,
    /// The length of a key after its prefix; zero if prefixes have no rows.
    pub(super) suffix_len: u8,
    pub(super) position: Vec<u8>,
    /// Lower keys have expired.
    pub(super) first_live_key: Vec<u8>,
    /// No key on disk has a higher head, so reads of recent times do not touch the disk.
    pub(super) last_head: Vec<u8>,
}

impl Header {
    /// The prefix of a key, if it has a row.
    pub(super) fn prefix<'a>(&self, key: &'a [u8]) -> Option<&'a [u8]> {
        let len = key.len().checked_sub(self.suffix_len.into())?;
        (self.suffix_len > 0 && key.len() < HEAD_BYTES).then(|| &key[..len])
    }
}

impl Catalog {
    pub(super) fn decode(mut bytes: &[u8]) -> Option<Self> {
        let bytes = &mut bytes;
        let mut catalog = Self { next_id: bytes.try_get_u64().ok()?, stores: Vec::new() };
        while !bytes.is_empty() {
            let task = TaskId::new(bytes.try_get_i32().ok()?, bytes.try_get_i32().ok()?);
            let name = String::from_utf8(take_sized(bytes)?.to_vec()).ok()?;
            let header = Header {
                id: bytes.try_get_u64().ok().filter(|id| *id < catalog.next_id)?,
                sampled_count: bytes.try_get_u64().ok()?,
                suffix_len: bytes.try_get_u8().ok()?,
                position: take_sized(bytes)?.to_vec(),
                first_live_key: take_sized(bytes)?.to_vec(),
                last_head: take_sized(bytes)?.to_vec(),
            };
            catalog.stores.push(((task, name), header));
        }
        Some(catalog)
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = self.next_id.to_be_bytes().to_vec();
        for ((task, name), header) in &self.stores {
            bytes.put_i32(task.subtopology);
            bytes.put_i32(task.partition);
            put_sized(&mut bytes, name.as_bytes());
            bytes.put_u64(header.id);
            bytes.put_u64(header.sampled_count);
            bytes.put_u8(header.suffix_len);
            for field in [&header.position, &header.first_live_key, &header.last_head] {
                put_sized(&mut bytes, field);
            }
        }
        bytes
    }

    /// The row keys below `next_id` that have expired or belong to no store, in ascending order.
    pub(super) fn dead_ranges(&self) -> Vec<Range<Vec<u8>>> {
        let headers = self.stores.iter().map(|(_, header)| header);
        let live = headers.filter(|it| it.id < self.next_id).map(|it| (it.id, &*it.first_live_key));
        let mut start_id = 0;
        let live = BTreeMap::from_iter(live).into_iter().chain([(self.next_id, &[][..])]);
        let gaps = live.map(|(id, first_live_key)| {
            let start = data_key(std::mem::replace(&mut start_id, id.saturating_add(1)), &[]);
            start..data_key(id, first_live_key)
        });
        gaps.filter(|gap| !gap.is_empty()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn catalog(next_id: u64, stores: &[(u64, &[u8])]) -> Catalog {
        let stores = stores.iter().map(|&(id, first)| {
            let header = Header { id, first_live_key: first.to_vec(), ..Header::default() };
            ((TaskId::new(1, 2), format!("store-{id}")), header)
        });
        Catalog { next_id, stores: stores.collect() }
    }

    #[test]
    fn expired_keys_and_missing_ids_are_dead_but_ids_that_are_newer_than_the_flush_are_not() {
        let dead = catalog(5, &[(3, b"m"), (0, b""), (1, b""), (7, b"")]).dead_ranges();
        assert_eq!(dead, [data_key(2, b"")..data_key(3, b"m"), data_key(4, b"")..data_key(5, b"")]);
    }

    #[test]
    fn a_catalog_is_read_as_it_was_written_and_a_truncated_entry_is_malformed() {
        let catalog = catalog(4, &[(3, b"m")]);
        let bytes = catalog.encode();
        assert!((9..bytes.len()).all(|len| Catalog::decode(&bytes[..len]).is_none()));
        assert_eq!(Catalog::decode(&bytes), Some(catalog));
    }
}
