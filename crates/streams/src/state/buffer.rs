//! The store behind `suppress`: the latest change of each key, in Java's changelog format 3.
//!
//! ```text
//! value     context | prior value | old value | new value | buffer time: i64
//! context   timestamp: i64 | offset: i64 | topic | partition: i32 | count: i32 | (key | value)*
//! ```
//!
//! Byte strings have an i32 length, which is -1 for null, and -2 for an old value that equals the
//! prior value. Local entries have the same bytes.
//!
//! Invariant: writes are visible at once, and logged by [`BufferStore::log`], which the owner calls
//! for each changed key before a checkpoint.

use bytes::{Buf, BufMut, Bytes};
use client::{ConsumerRecord, Header};

use super::builder::{StoreAccess, StoreBuilder, StoreView};
use super::format::{ChangelogRecord, Format, restored_entry};
use super::scan::Scan;
use crate::engine::{Direction, Entry, Writes};
use crate::error::{Error, ErrorKind, Result};
use crate::metrics::StoreKind;
use crate::record::{Origin, RecordMetadata};

const VERSION_HEADER: &str = "v";
const VERSION: &[u8] = &[0x03];
const NULL: i32 = -1;
const SAME_AS_PRIOR: i32 = -2;

/// A view of a suppression buffer, by serialized key.
#[derive(Debug)]
pub(crate) struct BufferStore(StoreAccess);

/// The change of a key that is held back.
#[derive(Debug)]
pub(crate) struct Buffered {
    /// The time from which the delay counts; set by the first change.
    pub(crate) time: i64,
    /// The origin of the latest change.
    pub(crate) origin: Origin,
    /// The value before the first change, which is the value that lookups see.
    pub(crate) prior: Option<Vec<u8>>,
    /// The value before the latest change.
    pub(crate) old: Option<Vec<u8>>,
    pub(crate) new: Option<Vec<u8>>,
}

#[derive(Debug)]
struct BufferFormat;

impl BufferStore {
    pub(crate) fn builder(name: &str) -> StoreBuilder<Self> {
        StoreBuilder::new(name, BufferFormat).in_memory()
    }

    pub(crate) fn get(&self, key: &[u8]) -> Result<Option<Buffered>> {
        self.0.store.get(key)?.map(|entry| Buffered::decode(&entry.value)).transpose()
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = Result<(Vec<u8>, Buffered)>> + use<> {
        Scan::prefix(&self.0.store, Vec::new(), Direction::Forward).map(|found| {
            let (key, entry) = found?;
            Ok((key, Buffered::decode(&entry.value)?))
        })
    }

    /// Sets or removes the change of a key, without logging it.
    pub(crate) fn put(&self, key: &[u8], buffered: Option<&Buffered>) -> Result<()> {
        let entry = buffered.map(|buffered| Entry::new(buffered.encode(), -1));
        entry.as_ref().map_or(Ok(()), |entry| self.0.check(key, Some(entry)))?;
        self.0.store.put_deferred(key.to_vec(), entry);
        Ok(())
    }

    /// Reports the number and the size of the buffered changes as metrics.
    pub(crate) fn report_size(&self, count: usize, bytes: usize) {
        self.0.store.meter().record(|it| &it.suppressed_count, count);
        self.0.store.meter().record(|it| &it.suppressed_bytes, bytes);
    }

    /// Logs the current change of a key, or a tombstone.
    pub(crate) fn log(&self, key: Vec<u8>) -> Result<()> {
        let entry = self.0.store.get(&key)?;
        self.0.store.put(key, entry, self.0.origin()?)
    }
}

impl StoreView for BufferStore {
    fn new(access: StoreAccess) -> Self {
        Self(access)
    }
}

impl Buffered {
    pub(super) fn decode(mut bytes: &[u8]) -> Result<Self> {
        let malformed = || Error::new(ErrorKind::Store, "a suppressed change is malformed");
        Self::read(&mut bytes).ok_or_else(malformed)
    }

    fn read(bytes: &mut &[u8]) -> Option<Self> {
        let origin = read_origin(bytes)?;
        let prior = read_bytes(bytes)?;
        let old = match bytes.strip_prefix(&SAME_AS_PRIOR.to_be_bytes()) {
            Some(rest) => {
                *bytes = rest;
                prior.clone()
            }
            None => read_bytes(bytes)?,
        };
        let new = read_bytes(bytes)?;
        Some(Self { time: bytes.try_get_i64().ok()?, origin, prior, old, new })
    }

    /// Java's estimate of the memory of the change and its key, which `max_bytes` limits.
    pub(crate) fn size(&self, key: &[u8]) -> usize {
        /// Buffer time, timestamp, offset and partition.
        const FIXED_BYTES: usize = 28;
        let old = self.old.as_ref().filter(|_| self.old != self.prior);
        let values = self.prior.iter().chain(old).chain(&self.new).map(Vec::len);
        let topic = self.origin.record.as_ref().map_or(0, |record| record.topic.len());
        let headers = self.origin.headers.iter().map(|header| {
            header.key.encode_utf16().count() + header.value.as_ref().map_or(0, Bytes::len)
        });
        FIXED_BYTES + key.len() + topic + values.chain(headers).sum::<usize>()
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        write_origin(&mut out, &self.origin);
        write_bytes(&mut out, self.prior.as_deref());
        if self.old.is_some() && self.old == self.prior {
            out.put_i32(SAME_AS_PRIOR);
        } else {
            write_bytes(&mut out, self.old.as_deref());
        }
        write_bytes(&mut out, self.new.as_deref());
        out.put_i64(self.time);
        out
    }
}

impl Format for BufferFormat {
    fn kind(&self) -> StoreKind {
        StoreKind::Suppression
    }

    fn log(&self, key: &[u8], entry: Option<&Entry>, timestamp: i64) -> Option<ChangelogRecord> {
        let version = |_| Header { key: VERSION_HEADER.to_owned(), value: Some(VERSION.into()) };
        let headers = entry.map(version).into_iter().collect();
        let record = ChangelogRecord::new(key, entry, timestamp);
        Some(ChangelogRecord { timestamp: None, headers, ..record })
    }

    fn restore(&self, key: &[u8], record: &ConsumerRecord, writes: &mut Writes) -> Result<()> {
        if let Some(value) = &record.value {
            let version = record.headers.iter().rfind(|header| header.key == VERSION_HEADER);
            if version.and_then(|header| header.value.as_deref()) != Some(VERSION) {
                let message = "only format 3 of the suppression changelog is supported";
                return Err(Error::new(ErrorKind::Store, message));
            }
            Buffered::decode(value)?;
        }
        writes.insert(key.to_vec(), restored_entry(record));
        Ok(())
    }
}

/// A punctuation has an empty topic, and -1 as partition and offset.
fn write_origin(out: &mut Vec<u8>, origin: &Origin) {
    let record = origin.record.as_ref();
    out.put_i64(origin.timestamp);
    out.put_i64(record.map_or(-1, |record| record.offset));
    write_bytes(out, Some(record.map_or("", |record| &record.topic).as_bytes()));
    out.put_i32(record.map_or(-1, |record| record.partition));
    write_len(out, origin.headers.len());
    for header in origin.headers.iter() {
        write_bytes(out, Some(header.key.as_bytes()));
        write_bytes(out, header.value.as_deref());
    }
}

fn write_bytes(out: &mut Vec<u8>, bytes: Option<&[u8]>) {
    let Some(bytes) = bytes else { return out.put_i32(NULL) };
    write_len(out, bytes.len());
    out.extend_from_slice(bytes);
}

/// A record whose length does not fit is rejected by the producer.
fn write_len(out: &mut Vec<u8>, len: usize) {
    out.put_i32(i32::try_from(len).unwrap_or(i32::MAX));
}

fn read_origin(bytes: &mut &[u8]) -> Option<Origin> {
    let (timestamp, offset) = (bytes.try_get_i64().ok()?, bytes.try_get_i64().ok()?);
    let topic = String::from_utf8(read_bytes(bytes)??).ok()?.into();
    let partition = bytes.try_get_i32().ok()?;
    let mut headers = Vec::new();
    for _ in 0..bytes.try_get_i32().ok()? {
        let key = String::from_utf8(read_bytes(bytes)??).ok()?;
        headers.push(Header { key, value: read_bytes(bytes)?.map(Bytes::from) });
    }
    let record = (offset >= 0).then_some(RecordMetadata { topic, partition, offset });
    Some(Origin { record, timestamp, headers: headers.into(), node: 0 })
}

/// None if the bytes are malformed; `Some(None)` for null.
#[allow(clippy::option_option, reason = "null is a valid value")]
fn read_bytes(bytes: &mut &[u8]) -> Option<Option<Vec<u8>>> {
    match bytes.try_get_i32().ok()? {
        NULL => Some(None),
        len => Some(Some(bytes.split_off(..usize::try_from(len).ok()?)?.to_vec())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::Headers;

    #[test]
    fn a_change_has_javas_bytes_and_every_truncation_is_an_error() {
        let mut headers = Headers::default();
        headers.add("h", "i");
        let record = Some(RecordMetadata { topic: "t".into(), partition: 3, offset: 2 });
        let origin = Origin { record, timestamp: 1, headers, node: 0 };
        let prior = Some(b"p".to_vec());
        let buffered = Buffered { time: 9, origin, old: prior.clone(), prior, new: None };
        let expected = [
            &b"\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02\0\0\0\x01t\0\0\0\x03"[..],
            b"\0\0\0\x01\0\0\0\x01h\0\0\0\x01i",
            b"\0\0\0\x01p\xff\xff\xff\xfe\xff\xff\xff\xff\0\0\0\0\0\0\0\x09",
        ]
        .concat();
        assert_eq!(buffered.encode(), expected);
        assert_eq!(buffered.size(b"k"), 33);
        assert_eq!(Buffered::decode(&expected).unwrap().encode(), expected);
        assert!((0..expected.len()).all(|len| Buffered::decode(&expected[..len]).is_err()));
    }
}
