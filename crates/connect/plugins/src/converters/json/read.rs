//! Conversion of JSON to values.
//!
//! Kafka reads a scalar of the wrong JSON type as 0, false or null, wraps integers, and rounds
//! fractions. Here a value that does not fit its schema is an error. Without a schema, a number
//! that a long or a double would change is a decimal.

use base64::Engine;
use base64::engine::{GeneralPurpose, general_purpose};
use connect_api::data::{LogicalType, Nulls, Schema, Struct, Type, Value, logical};
use connect_api::{Bytes, Error, Result};
use java::calendar::MS_PER_DAY;

use super::node::Node;
use super::scan::Kind;
use crate::number;

const BASE64: GeneralPurpose = GeneralPurpose::new(
    &base64::alphabet::STANDARD,
    general_purpose::PAD.with_decode_allow_trailing_bits(true),
);

#[derive(Clone, Copy)]
pub(super) struct Reader {
    pub(super) nulls: Nulls,
}

pub(super) fn schemaless(node: Node<'_>) -> Value {
    let decimal = || number::parse_decimal(node.source()).into();
    match node.kind() {
        Kind::Missing | Kind::Null | Kind::KnownSchema => Value::Null,
        Kind::Boolean => node.is_true().into(),
        Kind::Integer => node.integer().map_or_else(decimal, Value::Int64),
        Kind::Decimal => {
            let is_exact = |float| logical::is_exact_double(node.source(), float);
            let float = node.number(&Type::Float64).filter(|it| it.as_f64().is_some_and(is_exact));
            float.unwrap_or_else(decimal)
        }
        Kind::String | Kind::EscapedString => node.text().into(),
        Kind::Array => Value::Array(node.children().map(schemaless).collect()),
        Kind::Object => {
            let mut entries = Vec::with_capacity(node.members().count());
            for (name, value) in node.members() {
                entries.push((name.text().into(), schemaless(value)));
            }
            Value::hash_map(entries)
        }
    }
}

impl Reader {
    pub(super) fn value(self, schema: &Schema, node: Option<Node<'_>>) -> Result<Value> {
        let Some(node) = node.filter(|node| node.kind() != Kind::Null) else {
            return self.null(schema, node.is_none());
        };
        match (schema.logical_type(), &schema.kind) {
            (Some(LogicalType::Decimal), _) => decimal(schema, node),
            (Some(logical_type), _) => date(logical_type, node),
            (_, Type::Boolean) if node.kind() == Kind::Boolean => Ok(node.is_true().into()),
            (_, Type::String) if let Some(text) = node.text() => Ok(text.into()),
            (_, Type::Bytes) if let Some(bytes) = binary(node)? => Ok(bytes.into()),
            (_, Type::Array(items)) if node.kind() == Kind::Array => self.array(items, node),
            (_, Type::Map { keys, values }) if keys.kind == Type::String => {
                self.object(values, node)
            }
            (_, Type::Map { keys, values }) => self.pairs(keys, values, node),
            (_, Type::Struct(_)) => self.fields(schema, node),
            // Java writes these values as strings too, but reads them as 0.
            (_, kind @ (Type::Float32 | Type::Float64))
                if let Some(text @ ("NaN" | "Infinity" | "-Infinity")) =
                    node.as_str().as_deref()
                    && let Ok(number) = text.parse::<f32>() =>
            {
                Ok(if *kind == Type::Float32 { number.into() } else { f64::from(number).into() })
            }
            (_, kind) => node.number(kind).ok_or_else(|| {
                Error::data(format!(
                    "Invalid value for {kind}: the JSON {} does not fit that type",
                    node.type_name()
                ))
            }),
        }
    }

    /// An absent member differs from a null: the default says what its absence means.
    fn null(self, schema: &Schema, is_absent: bool) -> Result<Value> {
        let nulls =
            if is_absent && self.nulls != Nulls::Kept { Nulls::Replaced } else { self.nulls };
        match nulls.read(schema, Value::Null) {
            Value::Null if !schema.is_optional => {
                Err(Error::data(format!("Invalid null value for required {} field", schema.kind)))
            }
            value => Ok(value),
        }
    }

    fn array(self, schema: &Schema, node: Node<'_>) -> Result<Value> {
        let mut items = Vec::with_capacity(node.children().count());
        for item in node.children() {
            items.push(self.value(schema, Some(item))?);
        }
        Ok(Value::Array(items))
    }

    fn object(self, values: &Schema, node: Node<'_>) -> Result<Value> {
        expect(node, Kind::Object, "Maps with string fields should be encoded as JSON objects")?;
        let mut entries = Vec::new();
        for (name, value) in node.distinct_members() {
            entries.push((name.into(), self.value(values, Some(value))?));
        }
        Ok(Value::hash_map(entries))
    }

    fn pairs(self, keys: &Schema, values: &Schema, node: Node<'_>) -> Result<Value> {
        let rule = "Maps with non-string fields should be encoded as JSON array of tuples";
        expect(node, Kind::Array, rule)?;
        let mut entries = Vec::new();
        for entry in node.children() {
            if entry.kind() != Kind::Array || entry.children().count() != 2 {
                return Err(Error::data("Found invalid map entry, expected an array of length 2"));
            }
            let mut pair = entry.children();
            entries.push((self.value(keys, pair.next())?, self.value(values, pair.next())?));
        }
        Ok(Value::hash_map(entries))
    }

    fn fields(self, schema: &Schema, node: Node<'_>) -> Result<Value> {
        expect(node, Kind::Object, "Structs should be encoded as JSON objects")?;
        // Members usually come in the order of the fields, and then need no lookup.
        let mut members = node.members();
        let is_ordered = schema
            .fields()
            .iter()
            .all(|field| members.next().is_some_and(|member| member.0.is_text(&field.name)));
        let by_name = (!is_ordered || members.next().is_some()).then(|| node.members_by_name());
        let mut members = node.members();
        let mut values = Vec::with_capacity(schema.fields().len());
        for field in schema.fields() {
            let member = match &by_name {
                Some(by_name) => by_name.get(&*field.name).copied(),
                None => members.next().map(|member| member.1),
            };
            values.push(self.value(&field.schema, member).map_err(|error| Error {
                message: format!("{}, in field \"{}\"", error.message, field.name),
                ..error
            })?);
        }
        Ok(Struct::new(schema.clone(), values).into())
    }
}

fn expect(node: Node<'_>, kind: Kind, rule: &str) -> Result<()> {
    if node.kind() == kind {
        return Ok(());
    }
    Err(Error::data(format!("{rule}, but found {}", node.type_name())))
}

fn decimal(schema: &Schema, node: Node<'_>) -> Result<Value> {
    match binary(node)? {
        Some(bytes) if bytes.is_empty() => Err(Error::data("Invalid bytes for Decimal field")),
        Some(bytes) => {
            Ok(logical::decimal_from_bytes(&bytes, logical::decimal_scale(schema)?).into())
        }
        None => number::parse_decimal(node.source())
            .map(Value::from)
            .ok_or_else(|| wrong_type(LogicalType::Decimal, "numeric or bytes", node)),
    }
}

fn date(logical_type: LogicalType, node: Node<'_>) -> Result<Value> {
    let int = || {
        node.source()
            .parse::<i32>()
            .map(i64::from)
            .map_err(|_| wrong_type(logical_type, "integer", node))
    };
    Ok(Value::Date(match logical_type {
        LogicalType::Date => int()? * MS_PER_DAY,
        LogicalType::Time => logical::time_of_day_ms(int()?)?.into(),
        _ => node.integer().ok_or_else(|| wrong_type(logical_type, "integral", node))?,
    }))
}

fn wrong_type(logical_type: LogicalType, expected: &str, node: Node<'_>) -> Error {
    Error::data(format!(
        "Invalid type for {logical_type:?}, underlying representation should be {expected} but \
         was {}",
        node.type_name()
    ))
}

/// Decodes a string. Jackson allows blanks and padding after any group of four characters.
fn binary(node: Node<'_>) -> Result<Option<Bytes>> {
    let Some(text) = node.as_str() else { return Ok(None) };
    let bytes = BASE64.decode(&*text).or_else(|_| {
        let mut bytes = Vec::new();
        let mut groups = text.as_bytes().split(|byte| *byte <= b' ').flat_map(|it| it.chunks(4));
        groups.try_for_each(|group| BASE64.decode_vec(group, &mut bytes)).map(|()| bytes)
    });
    bytes
        .map(|bytes| Some(bytes.into()))
        .map_err(|_| Error::data("Invalid bytes field: not Base64"))
}
