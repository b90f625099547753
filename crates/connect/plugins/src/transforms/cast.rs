//! `Cast`: converts fields, or the whole key or value, to other primitive types.

use connect_api::config::{ConfigDef, ParsedConfig};
use connect_api::data::{
    LogicalType, Nulls, Schema, SchemaAndValue, SchemaCache, Text, Type, Value, logical,
};
use connect_api::{Error, Result};

use super::keys::{self, Configurable};
use super::maps::MapCopy;
use super::part::{PartTransform, Rest};
use super::structs;
use crate::schemas::{self, Fields};
use crate::{exception, literal, number};

const PURPOSE: &str = "cast types";
const TARGETS: [Type; 8] = [
    Type::Int8,
    Type::Int16,
    Type::Int32,
    Type::Int64,
    Type::Float32,
    Type::Float64,
    Type::Boolean,
    Type::String,
];

pub(super) struct Cast {
    spec: Spec,
    nulls: Nulls,
    schemas: SchemaCache<Schema>,
}

enum Spec {
    Whole(Type),
    /// In the order of a `HashMap`, in which Kafka adds missing fields to a schemaless record.
    Fields(Vec<(Text, Type)>),
}

impl Configurable for Cast {
    fn config_def() -> ConfigDef {
        let documentation = "Pairs of field:type, or one type for the whole key or value.";
        ConfigDef::new([keys::list("spec", documentation, parse_spec).required(), Nulls::key()])
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        let spec = parse_spec(config.list("spec")).map_err(Error::config)?;
        Ok(Self { spec, nulls: Nulls::of(config), schemas: SchemaCache::default() })
    }
}

impl PartTransform for Cast {
    fn apply(&mut self, data: SchemaAndValue, _: Rest<'_>) -> Result<SchemaAndValue> {
        match (&self.spec, &data.schema) {
            _ if data.value.is_null() => Ok(data),
            (Spec::Whole(kind), None) => {
                cast(None, &data.value, kind).map(SchemaAndValue::schemaless)
            }
            (Spec::Whole(kind), Some(schema)) => {
                let target = self.schemas.get_or_derive(schema, || cast_schema(schema, kind))?;
                Ok(SchemaAndValue::new(target.clone(), cast(Some(schema), &data.value, kind)?))
            }
            (Spec::Fields(casts), None) => {
                let mut map = MapCopy::of(data.value, PURPOSE)?;
                for (name, kind) in casts {
                    map.update(name, |value| cast(None, &value, kind))?;
                }
                Ok(map.finish())
            }
            (Spec::Fields(casts), Some(_)) => {
                let source = structs::require(data.value, PURPOSE)?;
                let schema = source.schema();
                let target = self.schemas.get_or_derive(schema, || cast_fields(schema, casts))?;
                let values =
                    structs::convert(source, target, self.nulls, |field, value| {
                        match casts.iter().find(|it| it.0 == field.name) {
                            Some((_, kind)) => cast(Some(&field.schema), &value, kind),
                            None => Ok(value),
                        }
                    })?;
                Ok(structs::assemble(target, values))
            }
        }
    }
}

fn parse_spec(items: &[String]) -> Result<Spec, String> {
    keys::non_empty_list(items)?;
    let mut casts = Vec::<(Text, Type)>::new();
    for item in items {
        let (name, kind) = match keys::split_at_colons(item)[..] {
            [kind] if items.len() == 1 => return parse_type(kind).map(Spec::Whole),
            [name, kind] => (java::trim(name), parse_type(kind)?),
            _ => return Err(format!("Expected field:type, but found: {item}")),
        };
        match casts.iter_mut().find(|it| it.0 == name) {
            Some(repeated) => repeated.1 = kind,
            None => casts.push((name.into(), kind)),
        }
    }
    java::hash::sort(&mut casts, |it| java::hash::string(&it.0));
    Ok(Spec::Fields(casts))
}

fn parse_type(name: &str) -> Result<Type, String> {
    let name = java::trim(name);
    TARGETS.into_iter().find(|kind| kind.to_string().eq_ignore_ascii_case(name)).ok_or_else(|| {
        let supported = TARGETS.map(|kind| kind.to_string()).join(", ");
        format!("Invalid type found in casting spec: {name}; supported types are [{supported}]")
    })
}

fn cast_fields(schema: &Schema, casts: &[(Text, Type)]) -> Result<Schema> {
    let mut fields = Fields::default();
    for field in schema.fields() {
        let mut schema = field.schema.clone();
        if let Some((_, kind)) = casts.iter().find(|it| it.0 == field.name) {
            let default = cast(Some(&schema), &schema.default, kind)?;
            schema = schemas::build(Schema::builder(kind.clone()), schema.is_optional, default)?;
        }
        fields.add(field.name.clone(), schema)?;
    }
    cast_schema(schema, &fields.into_type())
}

/// Unlike a field, a whole key or value keeps its schema's name, even that of a logical type.
fn cast_schema(schema: &Schema, kind: &Type) -> Result<Schema> {
    let default = cast(Some(schema), &schema.default, kind)?;
    schemas::build(schemas::derived(schema, kind.clone()), schema.is_optional, default)
}

fn cast(schema: Option<&Schema>, value: &Value, kind: &Type) -> Result<Value> {
    let unsupported = || {
        let class = value.java_class();
        Error::data(format!("Cast transformation does not support casting {class} to {kind}"))
    };
    let physical = match (value, schema.and_then(Schema::logical_type)) {
        (Value::Null, _) => return Ok(Value::Null),
        (Value::Array(_) | Value::Map(_) | Value::Struct(_), _) => return Err(unsupported()),
        (Value::Date(_) | Value::PreciseDate(..), _) if schema.is_none() => {
            return Err(unsupported());
        }
        _ if *kind == Type::String => return Ok(literal::to_text(value).into()),
        (Value::Date(at_ms), Some(LogicalType::Date)) => &logical::days(*at_ms)?.into(),
        (Value::Date(at_ms) | Value::PreciseDate(at_ms, _), Some(LogicalType::Time)) => {
            &logical::time_of_day_ms(*at_ms)?.into()
        }
        (Value::Date(at_ms) | Value::PreciseDate(at_ms, _), Some(LogicalType::Timestamp)) => {
            &Value::Int64(*at_ms)
        }
        (_, None | Some(LogicalType::Decimal)) => value,
        _ => return Err(unsupported().with_class(exception::CLASS_CAST)),
    };
    let result = match (physical, kind) {
        (Value::String(text), _) => return parse(text, kind),
        (Value::Boolean(_), Type::Boolean) => Some(physical.clone()),
        (Value::Boolean(value), _) => number::from_integer((*value).into(), kind),
        (_, Type::Boolean) => {
            number::convert(physical, &Type::Int64).map(|long| (long != Value::Int64(0)).into())
        }
        _ => number::convert(physical, kind),
    };
    result.ok_or_else(unsupported)
}

fn parse(text: &str, kind: &Type) -> Result<Value> {
    let value = match kind {
        Type::Boolean => Some(text.eq_ignore_ascii_case("true").into()),
        Type::Float32 => number::parse_float(text).map(Value::Float32),
        Type::Float64 => number::parse_float(text).map(Value::Float64),
        _ => text.parse().ok().and_then(|long| number::from_integer_exactly(long, kind)),
    };
    value.ok_or_else(|| {
        Error::data(format!("Value ({text}) was out of range for requested data type"))
    })
}
