//! The stored offsets of one connector, by source partition.
//!
//! Invariant: a partition is written under every key that it already has, whatever the order of the
//! fields in the key, so that a Java task finds the offset again.

use std::collections::{BTreeMap, BTreeSet};

use connect_api::source::{OffsetMap, SourceOffset};
use connect_api::{Bytes, Result, drops};

use super::{INVALID_RECORD, json};
use crate::host::OffsetEntry;

/// The partitions by their [`json::identity`].
#[derive(Default)]
pub(super) struct Snapshot(BTreeMap<String, Stored>);

#[derive(Default)]
struct Stored {
    partition: OffsetMap,
    keys: BTreeSet<Bytes>,
    value: Bytes,
}

impl Snapshot {
    /// Ignores a key whose partition no Rust connector can name.
    pub(super) fn apply(&mut self, (key, value): OffsetEntry) -> Result<()> {
        let partition = json::decode_key(&key).map(|it| json::decode(it.1.get().as_bytes()));
        let Some(Ok(partition)) = partition else {
            drops::report(INVALID_RECORD, || {
                "ignoring an offset whose source partition is not an object of plain values".into()
            });
            return Ok(());
        };
        let identity = json::identity(&partition)?;
        if let Some(value) = value {
            let stored = self.0.entry(identity).or_default();
            (stored.partition, stored.value) = (partition, value);
            stored.keys.insert(key);
        } else {
            self.0.remove(&identity);
        }
        Ok(())
    }

    pub(super) fn offset(&self, partition: &OffsetMap) -> Result<Option<OffsetMap>> {
        self.0.get(&json::identity(partition)?).map(|it| json::decode(&it.value)).transpose()
    }

    pub(super) fn offsets(&self) -> Result<Vec<SourceOffset>> {
        let decode = |it: &Stored| {
            Ok(SourceOffset { partition: it.partition.clone(), offset: json::decode(&it.value)? })
        };
        self.0.values().map(decode).collect()
    }

    pub(super) fn partitions(&self) -> Vec<OffsetMap> {
        self.0.values().map(|stored| stored.partition.clone()).collect()
    }

    /// The keys under which the offset of a partition must be written.
    pub(super) fn keys(&self, connector: &str, partition: &OffsetMap) -> Result<Vec<Bytes>> {
        Ok(match self.0.get(&json::identity(partition)?) {
            Some(stored) => stored.keys.iter().cloned().collect(),
            None => vec![json::encode_key(connector, partition)?],
        })
    }
}
