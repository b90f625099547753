//! The bytes of a batch. Records are encoded once, when they are appended. The batch is compressed
//! once, when it is first sent; a retry only rewrites its header.
//!
//! Invariant: the bytes have one owner, the queue or the request, and are never reused. An expired
//! batch that is still being sent therefore cannot corrupt another batch (CVE-2026-35554).

use std::mem;

use protocol::compression::{Compression, Compressor, Decompressor};
use protocol::records::{
    BatchBuilder, BatchMut, BatchTemplate, BatchView, INFLATED_BYTES_MAX, NewRecord, ProducerFields,
};

use crate::{Error, ErrorKind, Result};

/// The records of a batch.
#[derive(Debug)]
pub(super) enum Content {
    /// More records can be appended.
    Open(BatchBuilder),
    /// The batch as it is sent.
    Sealed(Vec<u8>),
}

/// The size of a sealed batch.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sizes {
    pub(super) uncompressed_bytes: usize,
    pub(super) bytes: usize,
}

impl Content {
    pub(super) fn new(compression: Compression, transactional: bool) -> Self {
        let template = BatchTemplate { compression, transactional, ..BatchTemplate::new(0) };
        Self::Open(BatchBuilder::new(template))
    }

    pub(super) fn append(&mut self, record: &NewRecord<'_>) -> Result<()> {
        match self {
            Self::Open(builder) => builder.append(record).map_err(invalid),
            Self::Sealed(_) => Err(invalid("append record: the batch has been sent")),
        }
    }

    /// Prepares the batch for sending. Returns its sizes the first time.
    pub(super) fn seal(
        &mut self,
        producer: Option<ProducerFields>,
        compressor: &mut Compressor,
    ) -> Result<Option<Sizes>> {
        let (batch, uncompressed_bytes) = match mem::take(self) {
            Self::Sealed(mut batch) => {
                if let Some(producer) = producer {
                    BatchMut::parse(&mut batch).map_err(invalid)?.set_producer(producer);
                }
                (batch, None)
            }
            Self::Open(mut builder) => {
                let uncompressed_bytes = builder.size();
                builder.set_producer(producer);
                (builder.finish(compressor).map_err(invalid)?, Some(uncompressed_bytes))
            }
        };
        let bytes = batch.len();
        *self = Self::Sealed(batch);
        Ok(uncompressed_bytes.map(|uncompressed_bytes| Sizes { uncompressed_bytes, bytes }))
    }

    /// The bytes of a sealed batch; empty while it is open.
    pub(super) fn bytes(&self) -> &[u8] {
        match self {
            Self::Open(_) => &[],
            Self::Sealed(batch) => batch,
        }
    }

    /// Splits a sealed batch into two open ones, the first with `count` records.
    pub(super) fn split(&self, count: usize, compression: Compression) -> Result<[Self; 2]> {
        let batch = BatchView::parse(self.bytes()).map_err(invalid)?;
        let template = BatchTemplate {
            compression,
            transactional: batch.header().attributes.is_transactional(),
            ..BatchTemplate::new(0)
        };
        let mut halves = [BatchBuilder::new(template), BatchBuilder::new(template)];
        let mut decompressor = Decompressor::new();
        let records = batch.records(&mut decompressor, INFLATED_BYTES_MAX).map_err(invalid)?;
        for (index, record) in records.enumerate() {
            let half = &mut halves[usize::from(index >= count)];
            half.append_view(half.record_count(), &record.map_err(invalid)?).map_err(invalid)?;
        }
        Ok(halves.map(Self::Open))
    }

    /// The values of a sealed batch, which are numbers in tests.
    #[cfg(test)]
    pub(super) fn numbers(&self) -> Vec<u32> {
        let batch = BatchView::parse(self.bytes()).unwrap();
        batch.check_crc().unwrap();
        let mut decompressor = Decompressor::new();
        let records = batch.records(&mut decompressor, INFLATED_BYTES_MAX).unwrap();
        let values = records.map(|record| str::from_utf8(record.unwrap().value.unwrap()).unwrap());
        values.map(|value| value.parse().unwrap()).collect()
    }
}

/// The placeholder that stays in the queue while a request owns the bytes.
impl Default for Content {
    fn default() -> Self {
        Self::Sealed(Vec::new())
    }
}

fn invalid(error: impl ToString) -> Error {
    Error::new(ErrorKind::InvalidArgument, error.to_string())
}

#[cfg(test)]
mod tests {
    use protocol::compression::Codec;
    use protocol::records::{BatchHeader, Header};

    use super::*;

    #[test]
    fn a_compressed_batch_can_be_split_and_given_another_sequence() {
        let compression = Compression::with_default_level(Codec::Zstd);
        let mut content = Content::new(compression, true);
        for (value, timestamp_ms) in [("1", 30), ("2", 20), ("3", 10)] {
            let headers = &[Header { key: b"name", value: None }];
            let value = Some(value.as_bytes());
            content.append(&NewRecord { timestamp_ms, key: None, value, headers }).unwrap();
        }
        let seal = |content: &mut Content, base_sequence| {
            let producer = ProducerFields { id: 7, epoch: 1, base_sequence };
            let sizes = content.seal(Some(producer), &mut Compressor::new()).unwrap();
            let header = BatchHeader::decode(content.bytes()).unwrap();
            assert_eq!(header.base_sequence, base_sequence);
            assert!(header.attributes.is_transactional());
            (sizes.is_some(), content.numbers(), header.max_timestamp_ms)
        };
        assert_eq!(seal(&mut content, 5), (true, vec![1, 2, 3], 30));
        assert_eq!(seal(&mut content, 0), (false, vec![1, 2, 3], 30));
        let [mut first, mut second] = content.split(1, compression).unwrap();
        assert_eq!(seal(&mut first, 0), (true, vec![1], 30));
        assert_eq!(seal(&mut second, 1), (true, vec![2, 3], 20));
    }
}
