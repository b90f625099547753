//! Protobuf. Connect's names and parameters are in Confluent's `field_meta` and `message_meta`.

mod read;
mod values;
mod write;

use connect_api::data::{Schema, SchemaAndValue};
use schema::formats::DataError;
use schema::prost_reflect::DynamicMessage;
use schema::prost_reflect::prost::{Message, encoding};
use schema::{Definition, Format, Opened};

use crate::converter::{Converted, Mapping};
use crate::extra::Extra;
use crate::options::Options;

// The messages of the logical types.
const DECIMAL: &str = "confluent.type.Decimal";
const DATE: &str = "google.type.Date";
const TIME: &str = "google.type.TimeOfDay";
const TIMESTAMP: &str = "google.protobuf.Timestamp";
/// The parameter with the number of a field.
const TAG: &str = "io.confluent.connect.protobuf.Tag";
/// The number of the fields that mark a null array or map, or a negative zero, which would be read
/// as the field's default. Protobuf reserves this number, so other readers skip it.
const MARKER: u32 = 19_276;
const NANOSECONDS_PER_MS: i64 = 1_000_000;

pub(crate) struct ProtobufMapping;

impl Mapping for ProtobufMapping {
    const FORMAT: Format = Format::Protobuf;

    fn schema_text(options: Options, schema: Option<&Schema>) -> Converted<String> {
        write::file(options, schema.ok_or_else(|| DataError::new("Protobuf needs a schema"))?)
    }

    fn adopts_numbers(schema: &Schema) -> bool {
        !write::has_numbers(schema)
    }

    fn write(
        options: Options,
        data: &SchemaAndValue,
        writer: &Definition,
        out: &mut Vec<u8>,
    ) -> Converted<()> {
        let descriptor = writer.schema().message(writer.message())?;
        write::root(options, &descriptor, data)?.encode(out).map_err(DataError::new)
    }

    fn connect_schema(_: Options, writer: &Definition) -> Converted<Option<Schema>> {
        read::schema(&writer.schema().message(writer.message())?).map(Some)
    }

    fn read(
        _: Options,
        schema: Option<Schema>,
        opened: &Opened<'_>,
        extra: &mut Extra,
    ) -> Converted<SchemaAndValue> {
        let descriptor = opened.schema().message(&opened.payload.message)?;
        let message =
            DynamicMessage::decode(descriptor, opened.payload.bytes).map_err(DataError::new)?;
        let Some(own) = &schema else { return Ok(SchemaAndValue::NULL) };
        let value = values::Reader { file: opened.schema() }.root(own, &message, extra)?;
        Ok(SchemaAndValue { schema, value })
    }
}

/// The encoded mark for the field with this number.
fn marker(number: u32) -> Vec<u8> {
    let mut encoded = Vec::new();
    encoding::uint32::encode(MARKER, &number, &mut encoded);
    encoded
}
