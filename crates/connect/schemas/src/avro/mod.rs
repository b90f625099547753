//! Avro, with the schemas of Confluent's `AvroData`.

mod read;
mod write;

use connect_api::data::{Schema, SchemaAndValue};
use schema::formats::avro::Branches;
use schema::{Definition, Format, Opened};

use crate::converter::{Converted, Mapping};
use crate::extra::Extra;
use crate::options::Options;

const NAMESPACE: &str = "io.confluent.connect.avro";
/// The record for schemaless data, which has an optional field for each type.
const ANYTHING: &str = "io.confluent.connect.avro.Anything";
const UNNAMED: &str = "io.confluent.connect.avro.ConnectDefault";
/// The record in an array that stands for a map whose keys are not strings.
const MAP_ENTRY: &str = "io.confluent.connect.avro.MapEntry";
/// The struct with an optional field for each branch.
const UNION: &str = "io.confluent.connect.avro.Union";
// The parameters that keep what Connect's schemas have no place for.
const ENUM: &str = "io.confluent.connect.avro.Enum";
const RECORD_DOC: &str = "io.confluent.connect.avro.record.doc";
const HAS_FIELD_DEFAULT: &str = "io.confluent.connect.avro.field.default";
const PRECISION: &str = "connect.decimal.precision";
const PRECISION_DEFAULT: i32 = 64;

pub(crate) struct AvroMapping;

impl Mapping for AvroMapping {
    const FORMAT: Format = Format::Avro;

    fn schema_text(options: Options, schema: Option<&Schema>) -> Converted<String> {
        Ok(write::schema(options, schema)?.to_string())
    }

    fn write(
        options: Options,
        data: &SchemaAndValue,
        writer: &Definition,
        out: &mut Vec<u8>,
    ) -> Converted<()> {
        writer
            .schema()
            .avro()?
            .encode(&write::value(options, data.schema.as_ref(), &data.value)?, out)
    }

    fn connect_schema(options: Options, writer: &Definition) -> Converted<Option<Schema>> {
        read::schema(options, writer.schema().avro()?)
    }

    fn read(
        _: Options,
        schema: Option<Schema>,
        opened: &Opened<'_>,
        _: &mut Extra,
    ) -> Converted<SchemaAndValue> {
        let writer = opened.schema().avro()?;
        let data = writer.decode(opened.payload.bytes, writer, Branches::Ambiguous)?;
        Ok(SchemaAndValue { value: read::value(schema.as_ref(), data)?, schema })
    }
}

/// The parameter for an attribute of a field or an enum, such as `field.doc`.
fn parameter_of(attribute: &str, name: &str) -> String {
    format!("{NAMESPACE}.{attribute}.{name}")
}
