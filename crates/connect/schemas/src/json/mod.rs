//! JSON Schema, with the `connect.*` keywords of Confluent's converter. Also the JSON objects from
//! which Avro's schemas are built.

mod composition;
mod read;
mod values;
mod write;

use std::fmt::Display;

use connect_api::data::{Nulls, Schema, SchemaAndValue, SchemaBuilder, Text};
use schema::formats::{DataError, Json};
use schema::{Definition, Format, Opened};

use crate::converter::{Converted, Mapping, mismatch};
use crate::extra::Extra;
use crate::json_text::{FREE_FORM, free_form};
use crate::options::Options;

/// The struct with an optional field for each alternative.
const ONE_OF: &str = "io.confluent.connect.json.OneOf";
/// The parameter with the only value of a schema, as JSON. It tells alternatives apart.
const CONSTANT: &str = "klamm.json.const";

pub(crate) struct JsonMapping;

/// An object whose members keep their order.
#[derive(Default)]
pub(crate) struct Object(Vec<(String, Json)>);

impl Mapping for JsonMapping {
    const FORMAT: Format = Format::Json;

    fn schema_text(options: Options, schema: Option<&Schema>) -> Converted<String> {
        let object = schema.map(|schema| write::schema(options, schema, None)).transpose()?;
        Ok(object.map_or_else(|| "{}".to_owned(), |json| json.to_string()))
    }

    fn write(
        options: Options,
        data: &SchemaAndValue,
        _: &Definition,
        out: &mut Vec<u8>,
    ) -> Converted<()> {
        out.extend(write::value(options, data.schema.as_ref(), &data.value)?.to_string().bytes());
        Ok(())
    }

    fn connect_schema(options: Options, writer: &Definition) -> Converted<Option<Schema>> {
        let documents = writer.schema().json_documents()?;
        let root = &documents.last().ok_or_else(mismatch)?.1;
        Ok(read::schema(options, &writer.schema().json_references()?, root))
    }

    fn read(
        options: Options,
        schema: Option<Schema>,
        opened: &Opened<'_>,
        extra: &mut Extra,
    ) -> Converted<SchemaAndValue> {
        let text = str::from_utf8(opened.payload.bytes).map_err(DataError::new)?;
        let json = text.parse().map_err(DataError::new)?;
        let Some(schema) = schema else {
            return Ok(SchemaAndValue::schemaless(values::schemaless(&json)));
        };
        let mut reader = values::Reader::strict(extra, options.nulls != Nulls::Kept);
        let error = match reader.value(&schema, &json) {
            Ok(value) => return Ok(SchemaAndValue::new(schema, value)),
            Err(error) => error,
        };
        // Validation is slow, so it only tells an invalid record from one that Connect cannot type.
        let is_refused = reader.has_missed_a_value && !options.is_optional_by_default;
        if is_refused || opened.schema().validate(&opened.payload).is_err() {
            return Err(error);
        }
        let value = reader.lenient().root(&schema, &json);
        Ok(SchemaAndValue::new(schema, value.unwrap_or_else(|_| extra.keep_whole_record())))
    }
}

impl Object {
    pub(crate) fn of_type(name: &str) -> Self {
        Self::default().with("type", Json::text(name))
    }

    /// None if there are no parameters.
    pub(crate) fn of_parameters<'a>(all: impl Iterator<Item = &'a (Text, Text)>) -> Option<Json> {
        let members = Vec::from_iter(all.map(|(name, it)| (name.to_string(), Json::text(&**it))));
        (!members.is_empty()).then_some(Json::Object(members))
    }

    /// Adds a member, unless its value is none.
    pub(crate) fn with(mut self, name: &str, value: impl Into<Option<Json>>) -> Self {
        self.0.extend(value.into().map(|value| (name.to_owned(), value)));
        self
    }
}

impl From<Object> for Json {
    fn from(object: Object) -> Self {
        Self::Object(object.0)
    }
}

pub(crate) fn number(digits: impl Display) -> Json {
    Json::Integer(digits.to_string())
}

/// Adds the members of `connect.parameters`.
pub(crate) fn with_parameters(builder: SchemaBuilder, parameters: Option<&Json>) -> SchemaBuilder {
    let texts = parameters
        .into_iter()
        .flat_map(Json::members)
        .filter_map(|it| Some((&it.0, it.1.as_str()?)));
    texts.fold(builder, |builder, (name, value)| builder.parameter(name.as_str(), value))
}
