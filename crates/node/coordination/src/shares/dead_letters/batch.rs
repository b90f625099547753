//! Builds a batch of dead letters, with the headers of KIP-1191.
//!
//! Departs from Kafka in that a copy keeps the record's headers, and in that a copy which exceeds
//! the topic's size limit is written without key, value and headers instead of being dropped.

use std::ops::Range;

use config::SOURCE_TOPIC_ID;
use coordinator::share_state::SharePartitionKey;
use protocol::compression::Compressor;
use protocol::dead_letters::{DELIVERY_COUNT, GROUP, MESSAGE, OFFSET, PARTITION, TOPIC};
use protocol::ids::Offset;
use protocol::records::{BatchBuilder, BatchTemplate, Header, NewRecord, RecordView};
use protocol::topic::TopicPartition;
use replica::share::DeadLetters;

pub(super) struct LetterBatch<'a> {
    key: &'a SharePartitionKey,
    source: &'a TopicPartition,
    now_ms: i64,
    bytes_max: usize,
    builder: BatchBuilder,
    /// The offsets of the source that it has letters for.
    pub(super) offsets: Vec<Range<Offset>>,
}

impl<'a> LetterBatch<'a> {
    pub(super) fn new(
        key: &'a SharePartitionKey,
        source: &'a TopicPartition,
        now_ms: i64,
        bytes_max: usize,
    ) -> Self {
        let builder = BatchBuilder::new(BatchTemplate::new(0));
        Self { key, source, now_ms, bytes_max, builder, offsets: Vec::new() }
    }

    /// Adds the letter for one offset of `letters`. Returns false if the batch is full.
    pub(super) fn add(
        &mut self,
        letters: &DeadLetters,
        offset: Offset,
        original: Option<&RecordView<'_>>,
    ) -> bool {
        // The copy of an empty record could not be told from no copy.
        let original = original
            .filter(|it| it.key.is_some() || it.value.is_some() || it.headers().next().is_some());
        let numbers = [self.source.partition.into(), offset.0, letters.delivery_count.into()];
        let [partition, position, delivery_count] = numbers.map(|it: i64| it.to_string());
        let context = [
            (TOPIC, self.source.topic.as_str()),
            (PARTITION, &partition),
            (OFFSET, &position),
            (GROUP, self.key.group.as_str()),
            (DELIVERY_COUNT, &delivery_count),
            (MESSAGE, letters.cause.message()),
        ];
        let context =
            context.map(|(key, it)| Header { key: key.as_bytes(), value: Some(it.as_bytes()) });
        let topic_id = self.key.topic_id.to_string();
        let topic_id = Header { key: SOURCE_TOPIC_ID.as_bytes(), value: Some(topic_id.as_bytes()) };
        let own = original.iter().flat_map(|it| it.headers());
        let headers =
            Vec::from_iter(own.chain(context).chain(original.is_none().then_some(topic_id)));
        let (key, value) = original.map_or((None, None), |it| (it.key, it.value));
        let record = NewRecord { timestamp_ms: self.now_ms, key, value, headers: &headers };
        if self.builder.size_with(&record) > self.bytes_max {
            if !self.offsets.is_empty() {
                return false;
            }
            if original.is_some() {
                return self.add(letters, offset, None);
            }
        }
        self.builder.append(&record).expect("the size was checked");
        match self.offsets.last_mut() {
            Some(last) if last.end == offset => last.end = offset.next(),
            _ => self.offsets.push(offset..offset.next()),
        }
        true
    }

    /// Returns the bytes and [`Self::offsets`].
    ///
    /// # Panics
    /// If no letter was added.
    pub(super) fn finish(self) -> (Vec<u8>, Vec<Range<Offset>>) {
        let bytes = self.builder.finish(&mut Compressor::default());
        (bytes.expect("the batch has a record, and is not compressed"), self.offsets)
    }
}
