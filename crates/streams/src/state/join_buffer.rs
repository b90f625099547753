//! The store of the stream records that wait for the grace period of a join with a table.
//!
//! ```text
//! key   0x00 | timestamp: i64 | key | sequence number: i32
//! ```
//!
//! Values are those of `buffer`, with only a new value. Local entries have the bytes of the
//! changelog. Unlike Java, a sequence number that is still in use after a restart is skipped.

use std::ops::Bound;

use client::ConsumerRecord;

use super::buffer::Buffered;
use super::builder::{StoreAccess, StoreBuilder, StoreView};
use super::format::{ChangelogRecord, Format, restored_entry};
use super::key_value::encode_key;
use super::scan::Scan;
use crate::engine::{Direction, Entry, Writes};
use crate::error::{Error, ErrorKind, Result};
use crate::record::{Origin, Record};
use crate::serdes::{Serde, decode, encode_stored};

const PREFIX: &[u8] = &[0x00];

#[derive(Debug)]
pub(crate) struct JoinBuffer(StoreAccess);

/// A buffered record that has not been decoded.
pub(crate) struct Delayed {
    pub(crate) timestamp: i64,
    row: (Vec<u8>, Entry),
}

#[derive(Debug)]
struct JoinBufferFormat;

impl JoinBuffer {
    pub(crate) fn builder(name: &str) -> StoreBuilder<Self> {
        StoreBuilder::new(name, JoinBufferFormat)
    }

    /// The highest timestamp of any record that was added, or -1.
    pub(crate) fn observed_time(&self) -> i64 {
        self.0.store.observed_time()
    }

    pub(crate) fn add<K: Serde, V: Serde>(&self, record: &Record<K, V>) -> Result<()> {
        let (key, timestamp) = (encode_key(self.0.name(), &record.key)?, record.timestamp);
        let (origin, new) =
            (self.0.origin()?.clone(), encode_stored(self.0.name(), &record.value)?);
        let value = Buffered { time: 0, origin, prior: None, old: None, new }.encode();
        loop {
            let (sequence, may_be_used) = self.0.store.next_sequence(timestamp);
            let local = [PREFIX, &timestamp.to_be_bytes(), &key, &sequence.to_be_bytes()].concat();
            if !may_be_used || self.0.store.get(&local)?.is_none() {
                return self.0.put(local, Some(Entry::new(value, timestamp)));
            }
        }
    }

    /// The records from a timestamp on, ordered by timestamp and key.
    pub(crate) fn scan_from(&self, timestamp: i64) -> impl Iterator<Item = Result<Delayed>> {
        let first = Bound::Included([PREFIX, &timestamp.to_be_bytes()].concat());
        Scan::new(&self.0.store, (first, Bound::Unbounded), Direction::Forward)
            .map(|found| found.and_then(|row| Ok(Delayed { timestamp: split(&row.0)?.0, row })))
    }

    /// Removes a record, even if it cannot be decoded.
    pub(crate) fn take<K: Serde, V: Serde>(
        &self,
        delayed: Delayed,
    ) -> Result<(Origin, Record<K, V>)> {
        let Delayed { timestamp, row: (local, entry) } = delayed;
        self.0.put(local.clone(), None)?;
        let Buffered { origin, new, .. } = Buffered::decode(&entry.value)?;
        let key = decode(Some(split(&local)?.1), "buffered key")?;
        let (value, headers) = (decode(new.as_deref(), "buffered value")?, origin.headers.clone());
        Ok((origin, Record { key, value, timestamp, headers }))
    }
}

impl StoreView for JoinBuffer {
    fn new(access: StoreAccess) -> Self {
        Self(access)
    }
}

impl Format for JoinBufferFormat {
    fn log(&self, key: &[u8], entry: Option<&Entry>, timestamp: i64) -> Option<ChangelogRecord> {
        let record = ChangelogRecord::new(key, entry, timestamp);
        Some(ChangelogRecord { timestamp: None, ..record })
    }

    fn logs_timestamps(&self) -> bool {
        false
    }

    fn restore(&self, key: &[u8], record: &ConsumerRecord, writes: &mut Writes) -> Result<()> {
        split(key)?;
        writes.insert(key.to_vec(), restored_entry(record));
        Ok(())
    }

    fn time(&self, key: &[u8]) -> Option<i64> {
        split(key).ok().map(|(timestamp, _)| timestamp)
    }
}

/// The timestamp and the key of a record.
fn split(local: &[u8]) -> Result<(i64, &[u8])> {
    let fields = local.strip_prefix(PREFIX).and_then(|rest| {
        let (timestamp, rest) = rest.split_first_chunk()?;
        Some((i64::from_be_bytes(*timestamp), rest.split_last_chunk::<4>()?.0))
    });
    fields.ok_or_else(|| Error::new(ErrorKind::Store, "the key of a buffered record is malformed"))
}
