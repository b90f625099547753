//! Turns a JSON payload into a value with an inferred schema (`table.expand.json.payload`).
//!
//! Invariant: a payload is expanded whole or not at all. Only nulls and empty arrays are left out,
//! as configured. A fraction becomes a double, as in Debezium, unless that would round it.

use std::collections::{BTreeSet, HashMap};
use std::fmt;
use std::mem::discriminant;

use connect_api::data::{BigDecimal, Field, Schema, SchemaAndValue, Type, Value};
use serde::de::{self, Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};

use crate::config::Adjustment;
use crate::schemas::structure;

/// From this size on, an integer is parsed as a float, which rounds it.
const INTEGER_END: f64 = i64::MAX as f64;
/// Bounds the fields that an error names.
const NAMED_FIELDS_MAX: usize = 10;

type Result<T> = std::result::Result<T, String>;

pub(super) struct Expansion {
    pub(super) keeps_nulls: bool,
    pub(super) keeps_empty_arrays: bool,
    pub(super) names: Adjustment,
}

/// Unlike `serde_json::Value`, it keeps the order of an object's members.
enum Json {
    Null,
    Primitive(Type, Value),
    Array(Vec<Self>),
    Object(Vec<(String, Self)>),
}

impl Expansion {
    /// `name` is that of the struct. The error is the reason why the payload stays a string.
    pub(super) fn expand(&self, payload: &str, name: &str) -> Result<SchemaAndValue> {
        if !payload.starts_with(['{', '[']) {
            return Err("it is neither an object nor an array".to_owned());
        }
        let json: Json = serde_json::from_str(payload).map_err(|error| error.to_string())?;
        let schema = self.schema(&[&json], Some(name))?.ok_or("it is an empty array")?;
        let rounded = rounded_fields(&json, payload, name);
        if !rounded.is_empty() {
            let fields = Vec::from_iter(rounded.iter().take(NAMED_FIELDS_MAX));
            return Err(format!("a double would round the numbers in {fields:?}"));
        }
        Ok(SchemaAndValue::new(schema.clone(), self.value(json, &schema)))
    }

    /// The one schema of all these values. None if they are left out.
    fn schema(&self, values: &[&Json], name: Option<&str>) -> Result<Option<Schema>> {
        let mut present = values.iter().filter(|value| !matches!(value, Json::Null));
        let Some(first) = present.next() else {
            return Ok(self.keeps_nulls.then(|| Schema::optional(Type::Bytes)));
        };
        if present.any(|other| !first.has_type_of(other)) {
            return Err("the elements of an array have different types".to_owned());
        }
        match first {
            Json::Primitive(Type::Int32 | Type::Int64 | Type::Float64, _) => {
                number_type(values).map(|kind| Some(Schema::optional(kind)))
            }
            Json::Primitive(kind, _) => Ok(Some(Schema::optional(kind.clone()))),
            Json::Array(_) => self.array_schema(values, name),
            _ => self.object_schema(values, name).map(Some),
        }
    }

    fn array_schema(&self, arrays: &[&Json], name: Option<&str>) -> Result<Option<Schema>> {
        let elements = arrays.iter().flat_map(|array| match array {
            Json::Array(elements) => &elements[..],
            _ => &[],
        });
        let elements = Vec::from_iter(elements);
        let element = if elements.is_empty() {
            self.keeps_empty_arrays.then(|| Schema::optional(Type::String))
        } else {
            // As in Debezium, the structs in nested arrays have no name.
            let name = name.filter(|_| elements.iter().any(|it| matches!(it, Json::Object(_))));
            Some(self.schema(&elements, name)?.ok_or("an array has no element with a type")?)
        };
        Ok(element.map(|element| Schema::optional(Type::Array(element))))
    }

    fn object_schema(&self, objects: &[&Json], name: Option<&str>) -> Result<Schema> {
        let (mut members, mut positions) = (Vec::<(&str, Vec<&Json>)>::new(), HashMap::new());
        for object in objects {
            let Json::Object(entries) = object else { continue };
            for (key, value) in entries {
                let position = *positions.entry(self.names.apply(key)).or_insert_with(|| {
                    members.push((key, Vec::new()));
                    members.len() - 1
                });
                if members[position].0 != key {
                    return Err("two members have the same adjusted name".to_owned());
                }
                members[position].1.push(value);
            }
        }
        let mut fields = Vec::new();
        for (key, values) in members {
            let key = self.names.apply(key);
            let path = name.map_or_else(|| key.clone(), |name| format!("{name}.{key}"));
            fields.extend(self.schema(&values, Some(&path))?.map(|it| Field::new(key, it)));
        }
        let mut schema = Schema::builder(Type::Struct(fields)).optional();
        schema.name = name.map(Into::into);
        Ok(schema.build())
    }

    fn value(&self, json: Json, schema: &Schema) -> Value {
        match (json, &schema.kind) {
            (Json::Primitive(_, value), kind) => match (value.as_i64(), kind) {
                (Some(integer), Type::Int64) => integer.into(),
                (Some(integer), Type::Float64) => (integer as f64).into(),
                _ => value,
            },
            (Json::Array(elements), Type::Array(schema)) => {
                Value::Array(elements.into_iter().map(|it| self.value(it, schema)).collect())
            }
            (Json::Object(entries), Type::Struct(fields)) => {
                let entries = entries.into_iter().map(|(key, it)| (self.names.apply(&key), it));
                let mut entries: HashMap<_, _> = entries.collect();
                let values = fields.iter().map(|field| {
                    entries.remove(&*field.name).map(|it| self.value(it, &field.schema)).into()
                });
                structure(schema, values.collect())
            }
            _ => Value::Null,
        }
    }
}

/// The narrowest type that holds all these numbers. Many languages write 10.0 as 10.
fn number_type(values: &[&Json]) -> Result<Type> {
    let numbers = values.iter().filter_map(|json| match json {
        Json::Primitive(kind, value) => Some((kind, value.as_i64())),
        _ => None,
    });
    let has = |wanted: &Type| numbers.clone().any(|(kind, _)| kind == wanted);
    let kind = [Type::Float64, Type::Int64].into_iter().find(has).unwrap_or(Type::Int32);
    let is_large = |integer: i64| integer.unsigned_abs() > 1 << f64::MANTISSA_DIGITS;
    match kind == Type::Float64 && numbers.clone().any(|(_, it)| it.is_some_and(is_large)) {
        true => Err("an array has a fraction, and an integer that a double would round".to_owned()),
        false => Ok(kind),
    }
}

/// The paths of the numbers that differ from their literals. `json` was parsed from `payload`.
fn rounded_fields(json: &Json, payload: &str, name: &str) -> BTreeSet<String> {
    let (mut literals, mut rounded) = (number_literals(payload), BTreeSet::new());
    json.visit_numbers(&mut vec![name], &mut |path: &[&str], value: &Value| {
        if let (Some(literal), Value::Float64(double)) = (literals.next(), value)
            && !is_same_decimal(literal, *double)
        {
            rounded.insert(path.join("."));
        }
    });
    rounded
}

/// The numbers of valid JSON as they are written, which the parser does not reveal.
fn number_literals(json: &str) -> impl Iterator<Item = &str> {
    let (mut is_in_string, mut is_escaped) = (false, false);
    let tokens = json.split(move |character: char| {
        is_in_string ^= character == '"' && !is_escaped;
        is_escaped = character == '\\' && !is_escaped;
        is_in_string || !matches!(character, '0'..='9' | '-' | '+' | '.' | 'e' | 'E')
    });
    tokens.filter(|token| token.ends_with(|it: char| it.is_ascii_digit()))
}

/// Compares with the shortest text of the double, which is what a consumer reads.
fn is_same_decimal(literal: &str, double: f64) -> bool {
    let decimal = |text: &str| text.parse::<BigDecimal>().ok();
    (double.is_normal() && literal.len() <= f64::DIGITS as usize)
        || decimal(literal) == decimal(&double.to_string())
}

impl Json {
    /// Visits in the order of the text.
    fn visit_numbers<'a>(
        &'a self,
        path: &mut Vec<&'a str>,
        visit: &mut impl FnMut(&[&str], &Value),
    ) {
        match self {
            Self::Primitive(Type::Int32 | Type::Int64 | Type::Float64, value) => {
                visit(path.as_slice(), value);
            }
            Self::Null | Self::Primitive(..) => {}
            Self::Array(elements) => elements.iter().for_each(|it| it.visit_numbers(path, visit)),
            Self::Object(entries) => {
                for (key, value) in entries {
                    path.push(key);
                    value.visit_numbers(path, visit);
                    path.pop();
                }
            }
        }
    }

    fn has_type_of(&self, other: &Self) -> bool {
        let is_number = |kind: &Type| matches!(kind, Type::Int32 | Type::Int64 | Type::Float64);
        match (self, other) {
            (Self::Primitive(left, _), Self::Primitive(right, _)) => {
                left == right || is_number(left) && is_number(right)
            }
            _ => discriminant(self) == discriminant(other),
        }
    }
}

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(input: D) -> std::result::Result<Self, D::Error> {
        input.deserialize_any(JsonVisitor)
    }
}

struct JsonVisitor;

type Visited<E> = std::result::Result<Json, E>;

impl<'de> Visitor<'de> for JsonVisitor {
    type Value = Json;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Visited<E> {
        Ok(Json::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Visited<E> {
        Ok(Json::Primitive(Type::Boolean, value.into()))
    }

    fn visit_i64<E>(self, value: i64) -> Visited<E> {
        Ok(match i32::try_from(value) {
            Ok(small) => Json::Primitive(Type::Int32, small.into()),
            Err(_) => Json::Primitive(Type::Int64, value.into()),
        })
    }

    fn visit_u64<E: de::Error>(self, value: u64) -> Visited<E> {
        i64::try_from(value).map_or_else(|_| Err(too_large()), |value| self.visit_i64(value))
    }

    fn visit_f64<E: de::Error>(self, value: f64) -> Visited<E> {
        let is_exact = value.abs() < INTEGER_END;
        is_exact.then(|| Json::Primitive(Type::Float64, value.into())).ok_or_else(too_large)
    }

    fn visit_str<E>(self, value: &str) -> Visited<E> {
        Ok(Json::Primitive(Type::String, value.into()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut array: A) -> Visited<A::Error> {
        let elements = std::iter::from_fn(|| array.next_element().transpose());
        elements.collect::<std::result::Result<_, _>>().map(Json::Array)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Visited<A::Error> {
        let entries = std::iter::from_fn(|| object.next_entry().transpose());
        entries.collect::<std::result::Result<_, _>>().map(Json::Object)
    }
}

fn too_large<E: de::Error>() -> E {
    E::custom("a number exceeds 64 bits")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expand(payload: &str) -> Result<String> {
        let names = Adjustment::Avro;
        let expansion = Expansion { keeps_nulls: false, keeps_empty_arrays: false, names };
        expansion.expand(payload, "payload").map(|expanded| expanded.value.to_string())
    }

    /// Debezium drops `y` and the value of `b-c`, and fails at an array as the payload.
    #[test]
    fn no_member_is_lost_in_arrays_of_nested_objects_or_with_an_adjusted_name() {
        let expanded = expand(r#"[{"a": {"x": 1}}, {"a": {"y": 2}, "b-c": 0.1}]"#);
        assert_eq!(expanded.unwrap(), "[Struct{a=Struct{x=1}}, Struct{a=Struct{y=2},b_c=0.1}]");
    }

    #[test]
    fn the_numbers_of_an_array_get_their_widest_type() {
        let expanded = expand(r#"[{"price": 9.99, "size": 1}, {"price": 10, "size": 3000000000}]"#);
        assert_eq!(
            expanded.unwrap(),
            "[Struct{price=9.99,size=1}, Struct{price=10.0,size=3000000000}]"
        );
    }

    #[test]
    fn a_number_that_its_double_rounds_keeps_the_payload_a_string() {
        let exact = r#"{"a": [0.1, -0.0, 1.500000000000000000, 1E+2], "b": 9007199254740993}"#;
        let inexact = r#"{"1\"2": "3\\", "is": [true, false], "n": -4, "sum": 99999999999999.99,
            "items": [{"rate": 0.5}, {"rate": 1.123456789012345678}], "tiny": 1e-999, "z": 0.1}"#;
        let fields = |text: &str| rounded_fields(&serde_json::from_str(text).unwrap(), text, "p");
        assert!(fields(exact).is_empty());
        assert_eq!(Vec::from_iter(fields(inexact)), ["p.items.rate", "p.sum", "p.tiny"]);
        assert!(expand(exact).is_ok() && expand(inexact).unwrap_err().contains(".sum"));
    }

    #[test]
    fn a_payload_without_an_exact_schema_is_not_expanded() {
        let deep = "[".repeat(100_000);
        for payload in [
            r#"{"a": [9007199254740993, 2.5]}"#,
            r#"[{"a": 1}, {"a": "1"}]"#,
            r#"{"a": 9223372036854775808}"#,
            r#"{"a": -100000000000000000001}"#,
            r#"{"a-b": 1, "a_b": 2}"#,
            r#"{"a": [null]}"#,
            r#"{"a": 1} trailing"#,
            &deep,
            "7",
            "",
        ] {
            assert!(expand(payload).is_err(), "{payload}");
        }
    }
}
