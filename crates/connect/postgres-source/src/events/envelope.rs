//! The records of change events, logical messages and heartbeats, with the `source` block.

use std::sync::Arc;

use connect_api::data::{Schema, SchemaAndValue, Text, Type, Value};
use connect_api::source::COMPLETE_ROW_HEADER;
use connect_api::{Bytes, Header, Record};

use super::table::{Event, SCHEMAS_MAX, Table};
use super::transaction;
use crate::config::Settings;
use crate::position::Lsn;
use crate::schemas::{
    constant, fields, long, optional_long, optional_string, record_part, semantic, string,
    structure,
};

/// The release of Debezium whose format the records have.
const FORMAT_VERSION: &str = "3.7.1.Final";
const CONNECTOR: &str = "postgresql";
const SNAPSHOT_MARKERS: &str =
    "true,first,first_in_data_collection,last_in_data_collection,last,false,incremental";

/// The position and time of an event.
#[derive(Default)]
pub(crate) struct Source {
    pub(crate) snapshot: Option<&'static str>,
    pub(crate) xid: Option<i64>,
    pub(crate) lsn: Lsn,
    pub(crate) previous_commit: Option<Lsn>,
    pub(crate) origin: Option<(Text, Lsn)>,
    pub(crate) committed_us: i64,
    pub(crate) processed_ns: i64,
}

impl Source {
    pub(crate) const INCREMENTAL: &str = "incremental";
}

/// The schemas and values that the records of a task share.
pub(crate) struct Envelopes {
    pub(crate) settings: Arc<Settings>,
    prefix: Value,
    database: Value,
    headers: Vec<Header>,
    source: Schema,
    pub(super) transaction: Schema,
    message_key: Schema,
    message_value: Schema,
    message: Schema,
    heartbeat_key: Schema,
    heartbeat_value: Schema,
}

impl Envelopes {
    pub(crate) fn new(settings: Arc<Settings>, run_id: &str) -> Self {
        let prefix = settings.naming.prefix.as_str();
        let header = |(name, value): (&'static str, Value)| Header {
            key: Text::from_static(name),
            value: SchemaAndValue::new(Schema::required(Type::String), value),
        };
        let headers = [
            ("__debezium.context.connectorLogicalName", prefix.into()),
            ("__debezium.context.taskId", constant("0")),
            ("__debezium.context.connectorName", constant(CONNECTOR)),
            ("__debezium.context.runId", run_id.into()),
        ];
        let (source, transaction) = (source_schema(), transaction::block_schema());
        let schema = |name, kind| semantic(&format!("connector.{name}"), kind).build();
        let content = ("content", Schema::optional(settings.modes.binary.kind()));
        let message = schema("postgresql.Message", fields([optional_string("prefix"), content]));
        let message_value = fields([
            string("op"),
            optional_long("ts_ms"),
            ("source", source.clone()),
            ("transaction", transaction.clone()),
            ("message", message.clone()),
        ]);
        Self {
            prefix: prefix.into(),
            database: settings.connection.database.as_str().into(),
            headers: if settings.has_context_headers {
                headers.map(header).into()
            } else {
                Vec::new()
            },
            message_key: schema("postgresql.MessageKey", fields([optional_string("prefix")])),
            message_value: schema("postgresql.MessageValue", message_value),
            heartbeat_key: schema("common.ServerNameKey", fields([string("serverName")])),
            heartbeat_value: schema("common.Heartbeat", fields([long("ts_ms")])),
            message,
            source,
            transaction,
            settings,
        }
    }

    /// Appends the record of an event, and its tombstone.
    pub(crate) fn change(
        &self,
        table: &mut Table,
        event: Event,
        source: &Source,
        transaction: Value,
        records: &mut Vec<Record>,
    ) {
        let row = table.row_schema(&event);
        let index = match table.envelopes.iter().position(|it| it.0 == *row) {
            Some(index) => index,
            None => {
                let schemas = (row.clone(), self.envelope_schema(table, row));
                table.envelopes.truncate(SCHEMAS_MAX - 1);
                table.envelopes.push(schemas);
                table.envelopes.len() - 1
            }
        };
        let values = vec![
            event.before,
            event.after,
            self.source(source, table.schema_name.clone(), table.table_name.clone()),
            transaction,
            constant(event.operation),
            (source.processed_ns / 1_000_000).into(),
            (source.processed_ns / 1000).into(),
            source.processed_ns.into(),
        ];
        let mark = event.mimics_placeholder.then(|| Header {
            key: Text::from_static(COMPLETE_ROW_HEADER),
            value: SchemaAndValue::NULL,
        });
        let headers =
            event.header.into_iter().chain(mark).chain(self.headers.iter().cloned()).collect();
        let keyed = Record {
            key: event.key,
            headers,
            ..Record::new(table.topic.clone(), SchemaAndValue::NULL)
        };
        let tombstone = event.has_tombstone.then(|| keyed.clone());
        records.push(Record { value: record_part(&table.envelopes[index].1, values), ..keyed });
        records.extend(tombstone);
    }

    pub(super) fn message(
        &self,
        prefix: &str,
        content: Bytes,
        source: &Source,
        transaction: Value,
    ) -> Record {
        let values = vec![
            constant("m"),
            (source.processed_ns / 1_000_000).into(),
            self.source(source, Text::new(), Text::new()),
            transaction,
            structure(
                &self.message,
                vec![prefix.into(), self.settings.modes.binary.encode(content)],
            ),
        ];
        let key = record_part(&self.message_key, vec![prefix.into()]);
        let value = record_part(&self.message_value, values);
        Record { key, ..Record::new(self.settings.naming.message_topic.clone(), value) }
    }

    pub(crate) fn heartbeat(&self, now_ns: i64) -> Record {
        let key = record_part(&self.heartbeat_key, vec![self.prefix.clone()]);
        let value = record_part(&self.heartbeat_value, vec![(now_ns / 1_000_000).into()]);
        let topic = self.settings.naming.heartbeat_topic.clone();
        Record { key, partition: Some(0), ..Record::new(topic, value) }
    }

    fn source(&self, source: &Source, schema: Text, table: Text) -> Value {
        let (mut previous, mut current) = (itoa::Buffer::new(), itoa::Buffer::new());
        let current = current.format(source.lsn.0);
        let sequence = match source.previous_commit {
            Some(commit) => ["[\"", previous.format(commit.0), "\",\"", current, "\"]"].concat(),
            None => ["[null,\"", current, "\"]"].concat(),
        };
        let (origin, origin_lsn) = source.origin.clone().unzip();
        let values = vec![
            constant(FORMAT_VERSION),
            constant(CONNECTOR),
            self.prefix.clone(),
            (source.committed_us / 1000).into(),
            source.snapshot.map(constant).into(),
            self.database.clone(),
            sequence.into(),
            source.committed_us.into(),
            source.committed_us.saturating_mul(1000).into(),
            schema.into(),
            table.into(),
            source.xid.into(),
            Some(source.lsn).filter(|_| source.snapshot != Some(Source::INCREMENTAL)).into(),
            Value::Null,
            origin.into(),
            origin_lsn.into(),
        ];
        structure(&self.source, values)
    }

    fn envelope_schema(&self, table: &Table, row: &Schema) -> Schema {
        let kind = fields([
            ("before", row.clone()),
            ("after", row.clone()),
            ("source", self.source.clone()),
            ("transaction", self.transaction.clone()),
            string("op"),
            optional_long("ts_ms"),
            optional_long("ts_us"),
            optional_long("ts_ns"),
        ]);
        Schema::builder(kind).name(table.envelope_name.as_str()).version(2).build()
    }
}

fn source_schema() -> Schema {
    let snapshot = semantic("data.Enum", Type::String).parameter("allowed", SNAPSHOT_MARKERS);
    let kind = fields([
        string("version"),
        string("connector"),
        string("name"),
        long("ts_ms"),
        ("snapshot", snapshot.optional().default_value("false").build()),
        string("db"),
        optional_string("sequence"),
        optional_long("ts_us"),
        optional_long("ts_ns"),
        string("schema"),
        string("table"),
        optional_long("txId"),
        optional_long("lsn"),
        optional_long("xmin"),
        optional_string("origin"),
        optional_long("origin_lsn"),
    ]);
    semantic("connector.postgresql.Source", kind).build()
}
