//! `TimestampConverter`: converts between strings, Unix times and the logical date types, in UTC.
//!
//! Kafka cuts every time to milliseconds, and takes every number for `unix.precision`. Here a time
//! keeps its nanoseconds, and while that key is unset, a schema that names a unit decides.

use std::time::UNIX_EPOCH;

use connect_api::config::{ConfigDef, Importance, KeyError, ParsedConfig};
use connect_api::data::{
    LogicalType, Nulls, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Struct, Text, Type,
    Value,
};
use connect_api::{Error, Result};
use java::calendar::MS_PER_DAY;

use super::keys::{self, Configurable};
use super::maps::MapCopy;
use super::part::{PartTransform, Rest};
use super::structs;
use super::time_format::TimeFormat;
use crate::{exception, schemas};

const PURPOSE: &str = "converting timestamp formats";
const TARGETS: &[&str] = &["string", "unix", "Date", "Time", "Timestamp"];
const PRECISIONS: &[&str] = &["nanoseconds", "microseconds", "milliseconds", "seconds"];
pub(super) const NS_PER_MS: i128 = 1_000_000;

pub(super) struct TimestampConverter {
    conversion: Conversion,
    schemas: SchemaCache<Schema>,
}

struct Conversion {
    /// Empty for the whole key or value.
    field: Text,
    target: Schema,
    pattern: String,
    format: TimeFormat,
    /// `unix.precision`, if it is set.
    unix_unit_ns: Option<i128>,
    /// Decides the century of two-digit years.
    created_ms: i64,
    nulls: Nulls,
}

impl Configurable for TimestampConverter {
    fn config_def() -> ConfigDef {
        ConfigDef::new([
            keys::string("field", "The field to convert; the whole key or value if empty.")
                .default("")
                .importance(Importance::High),
            keys::choice("target.type", "One of string, unix, Date, Time and Timestamp.", TARGETS)
                .required(),
            keys::string("format", "The SimpleDateFormat pattern of strings.").default(""),
            keys::choice("unix.precision", "The unit of Unix times.", PRECISIONS)
                .default("milliseconds")
                .importance(Importance::Low),
            Nulls::key(),
        ])
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        let pattern = config.string("format");
        let target = match config.string("target.type") {
            "string" if pattern.is_empty() => return Err(Error::config(NO_FORMAT)),
            "string" => Schema::builder(Type::String),
            "unix" => Schema::builder(Type::Int64),
            "Date" => Schema::date(),
            "Time" => Schema::time(),
            _ => Schema::timestamp(),
        };
        let finer_units =
            PRECISIONS.iter().take_while(|it| **it != config.string("unix.precision"));
        let conversion = Conversion {
            field: config.string("field").into(),
            target: target.build(),
            pattern: pattern.to_owned(),
            format: TimeFormat::new(pattern)
                .map_err(|error| KeyError::invalid("format", pattern, &error.to_string()))?,
            unix_unit_ns: config
                .is_set("unix.precision")
                .then(|| 1000_i128.pow(finer_units.count() as u32)),
            created_ms: UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64,
            nulls: Nulls::of(config),
        };
        Ok(Self { conversion, schemas: SchemaCache::default() })
    }
}

const NO_FORMAT: &str =
    "TimestampConverter requires format option to be specified when using string timestamps";

impl PartTransform for TimestampConverter {
    fn apply(&mut self, data: SchemaAndValue, _: Rest<'_>) -> Result<SchemaAndValue> {
        let Self { conversion, schemas } = self;
        match &data.schema {
            None if data.value.is_null() || conversion.field.is_empty() => {
                conversion.value(None, &data.value).map(SchemaAndValue::schemaless)
            }
            None => {
                let mut map = MapCopy::of(data.value, PURPOSE)?;
                map.update(&conversion.field, |value| conversion.value(None, &value))?;
                Ok(map.finish())
            }
            Some(schema) if conversion.field.is_empty() => {
                let target = schemas.get_or_derive(schema, || Ok(conversion.schema(schema)))?;
                Ok(SchemaAndValue::new(
                    target.clone(),
                    conversion.typed_value(schema, &data.value)?,
                ))
            }
            Some(schema) => {
                let source = structs::require_or_null(data.value, PURPOSE)?;
                let schema = source.as_ref().map_or(schema, Struct::schema);
                let target = schemas.get_or_derive(schema, || conversion.struct_schema(schema))?;
                Ok(SchemaAndValue::new(target.clone(), conversion.fields(source, target)?))
            }
        }
    }
}

impl Conversion {
    fn struct_schema(&self, schema: &Schema) -> Result<Schema> {
        let mut fields = structs::require_fields(schema)?.to_vec();
        if let Some(field) = fields.iter_mut().find(|field| field.name == self.field) {
            field.schema = self.schema(&field.schema);
        }
        let builder = schemas::derived(schema, Type::Struct(fields));
        let target = SchemaBuilder { is_optional: schema.is_optional, ..builder }.build();
        let default = self.fields(schema.default.as_struct().cloned(), &target)?;
        Ok(target.to_builder().default_value(default).build())
    }

    fn schema(&self, source: &Schema) -> Schema {
        SchemaBuilder { is_optional: source.is_optional, ..self.target.to_builder() }.build()
    }

    fn fields(&self, source: Option<Struct>, target: &Schema) -> Result<Value> {
        let Some(source) = source else { return Ok(Value::Null) };
        let values = structs::convert(source, target, self.nulls, |field, value| {
            if field.name == self.field {
                self.typed_value(&field.schema, &value)
            } else {
                Ok(value)
            }
        })?;
        Ok(Struct::new(target.clone(), values).into())
    }

    fn typed_value(&self, schema: &Schema, value: &Value) -> Result<Value> {
        let is_expected = match (schema.logical_type(), &schema.kind) {
            (Some(kind), _) if kind != LogicalType::Decimal => value.as_date().is_some(),
            (_, Type::String) => matches!(value, Value::String(_)),
            (_, Type::Int64) => matches!(value, Value::Int64(_)),
            _ => {
                let message =
                    format!("Schema {schema} does not correspond to a known timestamp type format");
                return Err(Error::data(message).with_class(exception::CONNECT));
            }
        };
        if !is_expected && !value.is_null() {
            let class = value.java_class();
            return Err(Error::data(format!(
                "Expected a timestamp of {schema}, but found {class}"
            )));
        }
        self.value(schema.name.as_deref(), value)
    }

    fn value(&self, schema_name: Option<&str>, value: &Value) -> Result<Value> {
        let unit_ns = self.unix_unit_ns.unwrap_or(match schema_name {
            Some("io.debezium.time.MicroTimestamp" | "io.debezium.time.MicroTime") => 1000,
            Some("io.debezium.time.NanoTimestamp" | "io.debezium.time.NanoTime") => 1,
            _ => NS_PER_MS,
        });
        let at_ns = match value {
            Value::Null => return Ok(Value::Null),
            Value::Int64(time) => i128::from(*time) * unit_ns,
            Value::String(text) => self.parse(text)?,
            _ if let Some((at_ms, nanoseconds)) = value.as_date() => {
                i128::from(at_ms) * NS_PER_MS + i128::from(nanoseconds)
            }
            _ => {
                let class = value.java_class();
                return Err(Error::data(format!(
                    "TimestampConverter does not support class {class} objects as timestamps"
                )));
            }
        };
        let at_ms = saturated(at_ns.div_euclid(NS_PER_MS));
        let nanoseconds = at_ns.rem_euclid(NS_PER_MS) as u32;
        let time_of_day_ms = at_ms.rem_euclid(MS_PER_DAY);
        Ok(match self.target.logical_type() {
            Some(LogicalType::Date) => Value::Date(at_ms.wrapping_sub(time_of_day_ms)),
            Some(LogicalType::Time) => Value::date(time_of_day_ms, nanoseconds),
            Some(_) => Value::date(at_ms, nanoseconds),
            None if self.target.kind == Type::String => {
                self.format.format(at_ms, nanoseconds).into()
            }
            None => saturated(at_ns / unit_ns).into(),
        })
    }

    fn parse(&self, text: &str) -> Result<i128> {
        let pattern = &self.pattern;
        if pattern.is_empty() {
            return Err(Error::data(NO_FORMAT).with_class(exception::NULL_POINTER));
        }
        self.format.parse(text, self.created_ms).ok_or_else(|| {
            Error::data(format!(
                "Could not parse timestamp: value ({text}) does not match pattern ({pattern})"
            ))
        })
    }
}

/// Java's `TimeUnit` saturates too.
fn saturated(time: i128) -> i64 {
    time.clamp(i64::MIN.into(), i64::MAX.into()) as i64
}
