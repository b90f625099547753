//! The records and fields of `provide.transaction.metadata`.

use std::sync::Arc;

use connect_api::Record;
use connect_api::data::{Schema, Text, Type, Value};

use crate::position::Lsn;
use crate::schemas::{fields, long, optional_long, record_part, semantic, string, structure};

pub(super) struct TransactionMetadata {
    topic: Arc<str>,
    key: Schema,
    value: Schema,
    collection: Schema,
    block: Schema,
    xid: u32,
    time_ms: i64,
    total: i64,
    /// The events of the current transaction by table.
    counts: Vec<(Text, i64)>,
}

/// The schema of an event's `transaction` field.
pub(super) fn block_schema() -> Schema {
    let kind = fields([string("id"), long("total_order"), long("data_collection_order")]);
    Schema::builder(kind).name("event.block").version(1).optional().build()
}

impl TransactionMetadata {
    pub(super) fn new(topic: Arc<str>, block: Schema) -> Self {
        let collection = Schema::builder(fields([string("data_collection"), long("event_count")]));
        let collection = collection.name("event.collection").version(1).optional().build();
        let value = fields([
            string("status"),
            string("id"),
            optional_long("event_count"),
            ("data_collections", Schema::optional(Type::Array(collection.clone()))),
            long("ts_ms"),
        ]);
        let key =
            semantic("connector.common.TransactionMetadataKey", fields([string("id")])).build();
        let value = semantic("connector.common.TransactionMetadataValue", value).build();
        Self {
            topic,
            key,
            value,
            collection,
            block,
            xid: 0,
            time_ms: 0,
            total: 0,
            counts: Vec::new(),
        }
    }

    pub(super) fn begin(&mut self, xid: u32, lsn: Lsn, time_us: i64) -> Record {
        (self.xid, self.time_ms, self.total) = (xid, time_us / 1000, 0);
        self.record("BEGIN", lsn, Value::Null, Value::Null)
    }

    /// Counts an event, and returns its `transaction` field.
    pub(super) fn count(&mut self, collection: &Text, lsn: Lsn) -> Value {
        let index = self.counts.iter().rposition(|it| it.0 == *collection).unwrap_or_else(|| {
            self.counts.push((collection.clone(), 0));
            self.counts.len() - 1
        });
        self.counts[index].1 += 1;
        self.total += 1;
        structure(&self.block, vec![self.id(lsn), self.total.into(), self.counts[index].1.into()])
    }

    pub(super) fn end(&mut self, lsn: Lsn) -> Record {
        java::hash::sort(&mut self.counts, |count| java::hash::string(&count.0));
        let entry = |(name, count): (Text, i64)| {
            structure(&self.collection, vec![name.into(), count.into()])
        };
        let collections = Value::Array(self.counts.drain(..).map(entry).collect());
        self.record("END", lsn, self.total.into(), collections)
    }

    /// The counts from which Debezium resumes. This connector counts the replayed events instead.
    pub(super) fn offset_entries(&self) -> impl Iterator<Item = (Text, Value)> {
        let counts = self.counts.iter().map(|(name, count)| {
            (format!("transaction_data_collection_order_{name}").into(), Value::Int64(*count))
        });
        counts.chain([("transaction_id".into(), self.xid.to_string().into())])
    }

    fn record(&self, status: &str, lsn: Lsn, total: Value, collections: Value) -> Record {
        let values = vec![status.into(), self.id(lsn), total, collections, self.time_ms.into()];
        let key = record_part(&self.key, vec![self.id(lsn)]);
        Record { key, ..Record::new(self.topic.clone(), record_part(&self.value, values)) }
    }

    fn id(&self, lsn: Lsn) -> Value {
        format!("{}:{}", self.xid, lsn.0).into()
    }
}
