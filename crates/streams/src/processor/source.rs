//! Sources, which deserialize the records of an input partition and extract their timestamps.

use std::sync::Arc;

use client::ConsumerRecord;
use client::consumer::OffsetReset;

use super::graph::Graph;
use crate::error::{Error, ErrorKind, Result, catch_panic};
use crate::record::Record;
use crate::serdes::{Serde, decode_record};

/// The options of a source.
#[derive(Clone)]
#[must_use]
pub struct Consumed<K, V> {
    pub(crate) name: Option<String>,
    /// None for `auto.offset.reset`.
    pub(crate) offset_reset: Option<OffsetReset>,
    /// None for `default.timestamp.extractor`.
    timestamps: Option<Timestamps>,
    extractor: Option<Extractor<K, V>>,
}

type Extractor<K, V> = Arc<dyn Fn(&Record<K, V>, i64) -> i64 + Send + Sync>;

/// The built-in timestamp extractors.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Timestamps {
    /// The timestamp of the record. A negative timestamp is an error for the processing handler,
    /// whereas Java always stops.
    #[default]
    FailOnInvalid,
    /// The timestamp of the record. A record with a negative timestamp is dropped.
    SkipOnInvalid,
    /// The timestamp of the record or, if it is negative, the highest so far in its partition.
    PartitionTimeOnInvalid,
    /// The time at which the record is processed.
    WallClock,
}

/// Creates the source for one input partition, given `default.timestamp.extractor`.
pub(crate) type SourceFactory = Arc<dyn Fn(Timestamps) -> Box<dyn Source> + Send + Sync>;

/// A source without its types. It holds the next record of its partition.
pub(crate) trait Source: Send {
    /// Deserializes the next record.
    fn decode(&mut self, record: &ConsumerRecord) -> Result<()>;

    /// Sets and returns the timestamp of the next record. If it is negative, the record is dropped.
    fn extract_timestamp(&mut self, partition_time: i64, wall_clock_ms: i64) -> Result<i64>;

    /// Passes the next record to the children of this source.
    fn forward(&mut self, graph: &mut Graph, index: usize) -> Result<()>;
}

impl<K: Serde, V: Serde> Consumed<K, V> {
    /// The default options.
    pub fn new() -> Self {
        Self { name: None, offset_reset: None, timestamps: None, extractor: None }
    }

    /// Names the source node.
    pub fn with_name(self, name: impl Into<String>) -> Self {
        Self { name: Some(name.into()), ..self }
    }

    /// Sets where a partition without a committed offset starts, instead of `auto.offset.reset`.
    pub fn with_offset_reset(self, offset_reset: OffsetReset) -> Self {
        Self { offset_reset: Some(offset_reset), ..self }
    }

    /// Uses a built-in timestamp extractor instead of `default.timestamp.extractor`.
    pub fn with_timestamps(self, timestamps: Timestamps) -> Self {
        Self { timestamps: Some(timestamps), extractor: None, ..self }
    }

    /// Computes the event time from the record, whose timestamp may be negative here, and from the
    /// highest event time so far in its partition, or -1. A negative result drops the record.
    pub fn with_timestamp_extractor(
        self,
        extractor: impl Fn(&Record<K, V>, i64) -> i64 + Send + Sync + 'static,
    ) -> Self {
        Self { extractor: Some(Arc::new(extractor)), ..self }
    }

    pub(crate) fn source_factory(&self) -> SourceFactory {
        let (timestamps, extractor) = (self.timestamps, self.extractor.clone());
        Arc::new(move |default| {
            let timestamps = timestamps.unwrap_or(default);
            Box::new(TypedSource { timestamps, extractor: extractor.clone(), next: None })
        })
    }
}

impl<K: Serde, V: Serde> Default for Consumed<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

struct TypedSource<K, V> {
    timestamps: Timestamps,
    /// Takes precedence over `timestamps`.
    extractor: Option<Extractor<K, V>>,
    next: Option<Record<K, V>>,
}

impl<K: Serde, V: Serde> Source for TypedSource<K, V> {
    fn decode(&mut self, record: &ConsumerRecord) -> Result<()> {
        self.next = Some(catch_panic(|| decode_record(record))?);
        Ok(())
    }

    fn extract_timestamp(&mut self, partition_time: i64, wall_clock_ms: i64) -> Result<i64> {
        let record = self.next.as_mut().expect("a record was decoded");
        record.timestamp = match (&self.extractor, self.timestamps) {
            (Some(extractor), _) => catch_panic(|| Ok(extractor(record, partition_time)))?,
            (None, Timestamps::WallClock) => wall_clock_ms,
            (None, Timestamps::SkipOnInvalid) => record.timestamp,
            (None, _) if record.timestamp >= 0 => record.timestamp,
            (None, Timestamps::PartitionTimeOnInvalid) if partition_time >= 0 => partition_time,
            (None, _) => {
                let message = format!(
                    "timestamp {} is negative: use a timestamp extractor, or skip such records \
                     with `Timestamps::SkipOnInvalid`",
                    record.timestamp
                );
                return Err(Error::new(ErrorKind::Timestamp, message));
            }
        };
        Ok(record.timestamp)
    }

    fn forward(&mut self, graph: &mut Graph, index: usize) -> Result<()> {
        graph.forward(index, self.next.take().expect("a record was decoded"))
    }
}
