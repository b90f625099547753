//! Records, schemas and values in the notation of a recording, which uses none of the converters.

use std::str::FromStr;

use connect_api::data::{Field, Schema, SchemaAndValue, SchemaBuilder, Struct, Type, Value};
use connect_api::{Bytes, Header, Origin, Record, TimestampType};
use serde_json::{Value as Json, json};

pub(crate) fn items(json: &Json) -> impl Iterator<Item = &Json> {
    json.as_array().into_iter().flatten()
}

pub(crate) fn text(json: &Json) -> &str {
    json.as_str().unwrap_or_default()
}

pub(crate) fn read_record(json: &Json) -> (Record, Option<Origin>) {
    let header = |name| Header { key: text(name).into(), value: SchemaAndValue::NULL };
    let record = Record {
        topic: text(&json["topic"]).into(),
        partition: json["partition"].as_i64().map(|partition| partition as i32),
        key: read_data(&json["key"]),
        value: read_data(&json["value"]),
        timestamp: json["timestamp"].as_i64(),
        headers: items(&json["headers"]).map(header).collect(),
    };
    let origin = record.partition.zip(json["offset"].as_i64()).map(|(partition, offset)| Origin {
        topic: record.topic.clone(),
        partition,
        offset,
        timestamp_type: TimestampType::CreateTime,
    });
    (record, origin)
}

pub(crate) fn read_data(json: &Json) -> SchemaAndValue {
    let schema = json.get("schema").filter(|_| json["schemaless"] != true).map(read_schema);
    SchemaAndValue { schema, value: read_value(&json["value"], &json["schema"]) }
}

pub(crate) fn read_bytes(text: &str) -> Bytes {
    text.chars().map(|character| character as u8).collect()
}

fn read_schema(json: &Json) -> Schema {
    let field = |field: &Json| Field::new(text(&field[0]), read_schema(&field[1]));
    let kind = match text(&json["type"]) {
        "INT8" => Type::Int8,
        "INT16" => Type::Int16,
        "INT32" => Type::Int32,
        "INT64" => Type::Int64,
        "FLOAT32" => Type::Float32,
        "FLOAT64" => Type::Float64,
        "BOOLEAN" => Type::Boolean,
        "STRING" => Type::String,
        "BYTES" => Type::Bytes,
        "ARRAY" => Type::Array(read_schema(&json["values"])),
        "MAP" => {
            Type::Map { keys: read_schema(&json["keys"]), values: read_schema(&json["values"]) }
        }
        _ => Type::Struct(items(&json["fields"]).map(field).collect()),
    };
    let parameter = |pair: &Json| (text(&pair[0]).into(), text(&pair[1]).into());
    let builder = SchemaBuilder {
        kind,
        is_optional: json["optional"] == true,
        default: read_value(&json["default"], &Json::Null),
        name: json["name"].as_str().map(Into::into),
        version: json["version"].as_i64().map(|version| version as i32),
        doc: json["doc"].as_str().map(Into::into),
        parameters: items(&json["parameters"]).map(parameter).collect(),
    };
    builder.build()
}

fn read_value(json: &Json, schema: &Json) -> Value {
    let content = &json[1];
    let element = |json| read_value(json, &schema["values"]);
    match text(&json[0]) {
        "Byte" => Value::Int8(number(content)),
        "Short" => Value::Int16(number(content)),
        "Integer" => Value::Int32(number(content)),
        "Long" => Value::Int64(number(content)),
        "Float" => Value::Float32(number(content)),
        "Double" => Value::Float64(number(content)),
        "BigDecimal" => Value::Decimal(Box::new(number(content))),
        "Date" => Value::Date(number(content)),
        "Bytes" => read_bytes(text(content)).into(),
        "List" => Value::Array(items(content).map(element).collect()),
        "Map" => Value::Map(items(content).map(|it| (element(&it[0]), element(&it[1]))).collect()),
        "Struct" => {
            let fields = items(content).zip(items(&schema["fields"]));
            let values = fields.map(|(value, field)| read_value(value, &field[1]));
            Struct::new(read_schema(schema), values.collect()).into()
        }
        _ => json.as_bool().map_or(json.as_str().into(), Value::from),
    }
}

fn number<T: FromStr>(json: &Json) -> T {
    text(json).parse().unwrap_or_else(|_| panic!("{json} is not a number"))
}

pub(crate) fn write_record(record: &Record) -> Json {
    let headers = record.headers.iter().map(|it| json!([&*it.key, write_data(&it.value)]));
    let (key, value) = (write_data(&record.key), write_data(&record.value));
    let headers = Json::from_iter(headers);
    json!([&*record.topic, record.partition, record.timestamp, key, value, headers])
}

pub(crate) fn write_data(SchemaAndValue { schema, value }: &SchemaAndValue) -> Json {
    let is_consistent = value.as_struct().is_none_or(|it| Some(it.schema()) == schema.as_ref());
    json!([schema.as_ref().map(write_schema), write_value(value), is_consistent])
}

pub(crate) fn write_bytes(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}

fn write_schema(schema: &Schema) -> Json {
    let parameters = Vec::from_iter(schema.parameters.iter().map(|it| [&*it.0, &*it.1]));
    let mut json = json!({
        "type": schema.kind.to_string(),
        "optional": schema.is_optional.then_some(true),
        "default": write_value(&schema.default),
        "name": schema.name.as_deref(),
        "version": schema.version,
        "doc": schema.doc.as_deref(),
        "parameters": (!parameters.is_empty()).then_some(parameters),
    });
    match &schema.kind {
        Type::Array(values) => json["values"] = write_schema(values),
        Type::Map { keys, values } => {
            [json["keys"], json["values"]] = [keys, values].map(write_schema)
        }
        Type::Struct(fields) => {
            json["fields"] =
                fields.iter().map(|it| json!([&*it.name, write_schema(&it.schema)])).collect()
        }
        _ => {}
    }
    json.as_object_mut().expect("a schema is an object").retain(|_, value| !value.is_null());
    json
}

fn write_value(value: &Value) -> Json {
    let list = |values: &[Value]| Json::from_iter(values.iter().map(write_value));
    let entry = |(key, value): &(Value, Value)| json!([write_value(key), write_value(value)]);
    match value {
        Value::Null => Json::Null,
        Value::Boolean(value) => json!(value),
        Value::String(text) => json!(&**text),
        Value::Date(at_ms) | Value::PreciseDate(at_ms, _) => json!(["Date", at_ms.to_string()]),
        Value::Bytes(bytes) => json!(["Bytes", write_bytes(bytes)]),
        Value::Array(items) => json!(["List", list(items)]),
        Value::Map(entries) => json!(["Map", Json::from_iter(entries.iter().map(entry))]),
        Value::Struct(fields) => json!(["Struct", list(fields.values())]),
        number => json!([number.java_class().rsplit('.').next(), number.to_string()]),
    }
}
