//! Connect's schemas and values in Avro.
//!
//! Invariant: the properties have the order of `AvroData`, because it is part of a schema's
//! identity. A pipeline that moves here registers no new version.

use std::borrow::Cow;

use connect_api::data::logical::{decimal_scale, decimal_to_bytes};
use connect_api::data::{LogicalType, Schema, SchemaBuilder, Type, Value};
use schema::formats::avro::Value as Avro;
use schema::formats::{DataError, Json, Notation};

use super::{
    ANYTHING, ENUM, HAS_FIELD_DEFAULT, MAP_ENTRY, PRECISION, PRECISION_DEFAULT, RECORD_DOC,
};
use super::{UNION, UNNAMED, parameter_of};
use crate::converter::{Converted, mismatch};
use crate::json::{Object, number};
use crate::logical::{is_text, narrow_type, or_default, parts, physical_time};
use crate::options::Options;

struct Writer {
    options: Options,
    /// The named types so far, which are not defined again.
    defined: Vec<(SchemaBuilder, String)>,
    unnamed_count: usize,
}

pub(super) fn schema(options: Options, schema: Option<&Schema>) -> Converted<Json> {
    let mut writer = Writer { options, defined: Vec::new(), unnamed_count: 0 };
    schema.map_or_else(|| Ok(anything()), |schema| writer.nullable(schema))
}

impl Writer {
    /// The default of a union has the type of its first branch.
    fn nullable(&mut self, schema: &Schema) -> Converted<Json> {
        let null = schema.is_optional.then(|| Json::text("null"));
        if schema.name.as_deref() == Some(UNION) {
            let branches = schema.fields().iter().map(|field| self.required(&field.schema));
            return Ok(Json::Array(
                null.map(Ok).into_iter().chain(branches).collect::<Converted<_>>()?,
            ));
        }
        let is_null_first = schema.default.is_null() || matches!(schema.kind, Type::Struct(_));
        Ok(match (self.required(schema)?, null) {
            (json, None) => json,
            (json, Some(null)) if is_null_first => Json::Array(vec![null, json]),
            (json, Some(null)) => Json::Array(vec![json, null]),
        })
    }

    fn required(&mut self, schema: &Schema) -> Converted<Json> {
        // A record is the same type in fields with different defaults.
        let mut identity =
            SchemaBuilder { is_optional: false, default: Value::Null, ..schema.to_builder() };
        identity.parameters.retain(|it| it.0 != HAS_FIELD_DEFAULT);
        let enumeration = schema.parameter_value(ENUM).filter(|_| self.options.is_enhanced);
        // An enum is the same type in fields with different defaults.
        let is_same =
            |it: &&(SchemaBuilder, String)| it.0 == identity || enumeration == Some(&it.1);
        if let Some((_, name)) = self.defined.iter().find(is_same) {
            return Ok(Json::text(name));
        }
        let mut json = match (&schema.kind, enumeration) {
            (Type::Int8 | Type::Int16 | Type::Int32, _) => Object::of_type("int"),
            (Type::Int64, _) => Object::of_type("long"),
            (Type::Float32, _) => Object::of_type("float"),
            (Type::Float64, _) => Object::of_type("double"),
            (Type::Boolean, _) => Object::of_type("boolean"),
            (Type::Bytes, _) => bytes(schema)?,
            (Type::String, None) => Object::of_type("string"),
            (Type::String, Some(name)) => {
                self.defined.push((identity, name.to_owned()));
                enum_of(schema, name)
            }
            (Type::Array(items), _) => {
                Object::of_type("array").with("items", self.nullable(items)?)
            }
            (Type::Map { keys, values }, _) if is_text(keys) => {
                Object::of_type("map").with("values", self.nullable(values)?)
            }
            (Type::Map { keys, values }, _) => {
                Object::of_type("array").with("items", self.map_entry(schema, [keys, values])?)
            }
            (Type::Struct(_), _) => self.record(schema, identity)?,
        };
        if self.options.has_metadata {
            json = self.with_metadata(json, schema)?;
        }
        let logical = schema.logical_type().map(|logical| match logical {
            LogicalType::Decimal => "decimal",
            LogicalType::Date => "date",
            LogicalType::Time => "time-millis",
            LogicalType::Timestamp => "timestamp-millis",
        });
        json = json.with("logicalType", logical.map(Json::text));
        let own = schema.parameters.iter().filter(|it| it.0.starts_with("avro"));
        Ok(own.fold(json, |json, (name, value)| json.with(name, Json::text(&**value))).into())
    }

    fn with_metadata(&self, json: Object, schema: &Schema) -> Converted<Object> {
        let parameters = schema.parameters.iter().filter(|it| it.0 != HAS_FIELD_DEFAULT);
        // The default of a record type would replace the nulls of other fields with that type.
        let is_own_default = schema.parameter_value(HAS_FIELD_DEFAULT).is_none()
            && !matches!(schema.kind, Type::Struct(_));
        Ok(json
            .with("connect.doc", schema.doc.as_deref().map(Json::text))
            .with("connect.version", schema.version.map(number))
            .with("connect.parameters", Object::of_parameters(parameters))
            .with("connect.default", self.default_of(schema)?.filter(|_| is_own_default))
            .with("connect.name", schema.name.as_deref().map(Json::text))
            .with("connect.type", narrow_type(&schema.kind).map(Json::text)))
    }

    fn record(&mut self, schema: &Schema, identity: SchemaBuilder) -> Converted<Object> {
        self.unnamed_count += usize::from(schema.name.is_none());
        let name = match (&schema.name, self.unnamed_count) {
            (Some(name), _) => self.options.full_name(name),
            (None, 1) => UNNAMED.to_owned(),
            (None, count) => format!("{UNNAMED}{count}"),
        };
        self.defined.push((identity, name.clone()));
        let fields = schema.fields().iter().map(|field| {
            let doc = schema.parameter_value(&parameter_of("field.doc", &field.name));
            self.field(&field.name, &field.schema, doc).map_err(|it| it.in_field(&field.name))
        });
        Ok(named("record", &name)
            .with("doc", schema.parameter_value(RECORD_DOC).map(Json::text))
            .with("fields", Json::Array(fields.collect::<Converted<_>>()?)))
    }

    fn map_entry(&mut self, map: &Schema, [keys, values]: [&Schema; 2]) -> Converted<Json> {
        let name = map.name.as_deref().map_or(MAP_ENTRY.into(), |it| self.options.full_name(it));
        // The entries of equal maps are one type.
        let identity = Schema::builder(map.kind.clone()).name(name.as_str()).doc(MAP_ENTRY);
        if self.defined.iter().any(|it| it.0 == identity) {
            return Ok(Json::Text(name));
        }
        self.defined.push((identity, name.clone()));
        let fields = vec![self.field("key", keys, None)?, self.field("value", values, None)?];
        let marker = map.name.as_ref().map(|_| Json::text("MapEntry"));
        let entry = named("record", &name).with("fields", Json::Array(fields));
        Ok(entry.with("connect.internal.type", marker).into())
    }

    fn field(&mut self, name: &str, schema: &Schema, doc: Option<&str>) -> Converted<Json> {
        let default = self.default_of(schema)?.or(schema.is_optional.then_some(Json::Null));
        let field = Object::default().with("name", Json::Text(self.options.name(name)));
        let field = field.with("type", self.nullable(schema)?).with("doc", doc.map(Json::text));
        Ok(field.with("default", default).into())
    }

    fn default_of(&self, schema: &Schema) -> Converted<Option<Json>> {
        if schema.default.is_null() {
            return Ok(None);
        }
        Ok(Some(match value(self.options, Some(schema), &schema.default)? {
            Avro::Decimal(bytes, _) => Avro::Bytes(bytes).to_json(Notation::Plain),
            other => other.to_json(Notation::Plain),
        }))
    }
}

fn named(kind: &str, full_name: &str) -> Object {
    let (space, name) = full_name.rsplit_once('.').unwrap_or(("", full_name));
    Object::of_type(kind).with("name", Json::text(name)).with("namespace", Json::text(space))
}

fn bytes(schema: &Schema) -> Converted<Object> {
    if schema.logical_type() != Some(LogicalType::Decimal) {
        return Ok(Object::of_type("bytes"));
    }
    let precision = schema.parameter_value(PRECISION).map_or(Ok(PRECISION_DEFAULT), str::parse);
    Ok(Object::of_type("bytes")
        .with("scale", number(decimal_scale(schema).map_err(DataError::new)?))
        .with("precision", number(precision.map_err(DataError::new)?)))
}

fn enum_of(schema: &Schema, name: &str) -> Object {
    let is_symbol = |key: &str| key.strip_prefix(ENUM).is_some_and(|it| it.starts_with('.'));
    let symbols =
        schema.parameters.iter().filter(|it| is_symbol(&it.0)).map(|it| Json::text(&*it.1));
    let simple = name.rsplit('.').next().unwrap_or(name);
    let attribute = |it| schema.parameter_value(&parameter_of(it, simple)).map(Json::text);
    named("enum", name)
        .with("doc", attribute("enum.doc"))
        .with("symbols", Json::Array(symbols.collect()))
        .with("default", attribute("enum.default"))
}

fn anything() -> Json {
    let field =
        |name, kind: Json| Object::default().with("name", Json::text(name)).with("type", kind);
    let optional = |(name, kind)| {
        field(name, Json::Array(vec![Json::text("null"), kind])).with("default", Json::Null).into()
    };
    let array = |items: Json| Json::from(Object::of_type("array").with("items", items));
    let pair = ["key", "value"].map(|name| field(name, Json::text(ANYTHING)).into());
    let entry = named("record", MAP_ENTRY).with("fields", Json::Array(pair.into()));
    let scalars = ["boolean", "bytes", "double", "float", "int", "long", "string"];
    let containers = [("array", array(Json::text(ANYTHING))), ("map", array(entry.into()))];
    let fields = scalars.map(|name| (name, Json::text(name))).into_iter().chain(containers);
    named("record", ANYTHING).with("fields", Json::Array(fields.map(optional).collect())).into()
}

pub(super) fn value<'a>(
    options: Options,
    schema: Option<&'a Schema>,
    data: &'a Value,
) -> Converted<Avro<'a>> {
    let (keys, items) = parts(schema);
    let (field, converted) = match data {
        Value::Null if schema.is_none() => return Ok(Avro::Object(Vec::new())),
        Value::Null => return Ok(Avro::Null),
        Value::Int8(number) => ("int", Avro::Int((*number).into())),
        Value::Int16(number) => ("int", Avro::Int((*number).into())),
        Value::Int32(number) => ("int", Avro::Int(*number)),
        Value::Int64(number) => ("long", Avro::Long(*number)),
        Value::Date(at_ms) | Value::PreciseDate(at_ms, _) => {
            ("long", Avro::Long(physical_time(schema, *at_ms)?))
        }
        Value::Float32(number) => ("float", Avro::Float(*number)),
        Value::Float64(number) => ("double", Avro::Double(*number)),
        Value::Boolean(is_true) => ("boolean", Avro::Boolean(*is_true)),
        Value::String(text) => ("string", Avro::String(Cow::Borrowed(text))),
        Value::Bytes(bytes) => ("bytes", Avro::Bytes(Cow::Borrowed(bytes))),
        Value::Decimal(_) | Value::Struct(_) if schema.is_none() => {
            return Err(DataError::new("a decimal or a struct needs a schema"));
        }
        Value::Decimal(decimal) => {
            let scale = decimal.fractional_digit_count().try_into().map_err(DataError::new)?;
            return Ok(Avro::Decimal(decimal_to_bytes(decimal).into(), scale));
        }
        Value::Array(elements) => {
            let elements = elements.iter().map(|it| value(options, items, it));
            ("array", Avro::Array(elements.collect::<Converted<_>>()?))
        }
        Value::Map(entries) if keys.is_some_and(is_text) => {
            let member = |(key, it): &'a (Value, Value)| {
                Ok((key.as_str().ok_or_else(mismatch)?.into(), value(options, items, it)?))
            };
            return entries.iter().map(member).collect::<Converted<_>>().map(Avro::Object);
        }
        Value::Map(entries) => {
            let entry = |(key, it): &'a (Value, Value)| {
                let (key, it) = (value(options, keys, key)?, value(options, items, it)?);
                Ok(Avro::Object(vec![("key".into(), key), ("value".into(), it)]))
            };
            ("map", Avro::Array(entries.iter().map(entry).collect::<Converted<_>>()?))
        }
        Value::Struct(branches) if branches.schema().name.as_deref() == Some(UNION) => {
            let Some((field, it)) = branches.iter().find(|it| !it.1.is_null()) else {
                return Ok(Avro::Null);
            };
            let branch = Box::new(value(options, Some(&field.schema), it)?);
            return Ok(Avro::Branch(Cow::Borrowed(&field.name), branch));
        }
        Value::Struct(fields) => {
            // Collecting results would grow the vector several times for each record.
            let mut members = Vec::with_capacity(fields.schema().fields().len());
            for (field, it) in fields.iter() {
                let converted = value(options, Some(&field.schema), or_default(options, field, it));
                let name = match options.scrubs_names {
                    true => Cow::Owned(options.name(&field.name)),
                    false => Cow::Borrowed(&*field.name),
                };
                members.push((name, converted.map_err(|error| error.in_field(&field.name))?));
            }
            return Ok(Avro::Object(members));
        }
    };
    Ok(if schema.is_some() { converted } else { Avro::Object(vec![(field.into(), converted)]) })
}
