//! A partition in memory that serves fetches as a broker does.

use protocol::compression::Compressor;
use protocol::records::{
    BatchBuilder, BatchTemplate, EndTransactionMarker, NewRecord, ProducerFields, TransactionResult,
};

use super::chunk::{Chunk, Entry, Walker};

#[derive(Default)]
pub(crate) struct TestLog {
    /// Each batch with the offset that follows it.
    batches: Vec<(i64, Vec<u8>)>,
    /// Raising it leaves a gap, as compaction does.
    pub(crate) end: i64,
}

impl TestLog {
    /// Appends a batch of timestamps and values.
    pub(crate) fn append(&mut self, records: &[(i64, &str)]) -> &mut Self {
        let records: Vec<_> = records.iter().map(|(at, value)| record(*at, value)).collect();
        self.build(BatchTemplate::new(self.end), &records)
    }

    pub(crate) fn transactional(&mut self, id: i64) -> &mut Self {
        let producer = Some(ProducerFields { id, epoch: 0, base_sequence: 0 });
        let plain = BatchTemplate::new(self.end);
        self.build(BatchTemplate { producer, transactional: true, ..plain }, &[record(0, "t")])
    }

    pub(crate) fn marker(&mut self, producer_id: i64, result: TransactionResult) -> &mut Self {
        let marker = EndTransactionMarker { result, coordinator_epoch: 0 };
        self.push(1, marker.batch(&BatchTemplate::new(self.end), producer_id, 0, 0).unwrap())
    }

    fn build(&mut self, template: BatchTemplate, records: &[NewRecord<'_>]) -> &mut Self {
        let mut builder = BatchBuilder::new(template);
        records.iter().for_each(|record| builder.append(record).unwrap());
        self.push(records.len(), builder.finish(&mut Compressor::new()).unwrap())
    }

    fn push(&mut self, count: usize, batch: Vec<u8>) -> &mut Self {
        self.end += count as i64;
        self.batches.push((self.end, batch));
        self
    }

    pub(crate) fn all(&self) -> Chunk {
        self.fetch(0, usize::MAX)
    }

    /// The first batch is complete even if it exceeds `bytes_max`.
    pub(crate) fn fetch(&self, offset: i64, bytes_max: usize) -> Chunk {
        let mut batches = Vec::new();
        for (_, batch) in self.batches.iter().filter(|(next, _)| *next > offset) {
            let room = bytes_max.saturating_sub(batches.len());
            let size = if batches.is_empty() { batch.len() } else { batch.len().min(room) };
            batches.extend_from_slice(&batch[..size]);
        }
        let mut chunk = Chunk::default();
        (chunk.offset, chunk.batches, chunk.high_watermark) = (offset, batches.into(), self.end);
        chunk
    }
}

pub(crate) fn walker() -> Walker<'static> {
    Walker::new(&|| false)
}

pub(crate) fn record(timestamp_ms: i64, value: &str) -> NewRecord<'_> {
    NewRecord { timestamp_ms, key: None, value: Some(value.as_bytes()), headers: &[] }
}

/// Applies `read` to the record as it is stored at offset 2^53 + 1.
pub(crate) fn with_entry<T>(record: NewRecord<'_>, read: impl Fn(&Entry<'_>) -> T) -> T {
    let mut log = TestLog { end: (1 << 53) + 1, ..TestLog::default() };
    let chunk = log.build(BatchTemplate::new(log.end), &[record]).all();
    let mut result = None;
    walker().walk(&chunk, 0..i64::MAX, |entry| result = Some(read(entry))).unwrap();
    result.unwrap()
}
