//! `MaskField`: replaces fields with the zero of their type, or with a configured value.
//!
//! No error message contains the value of a masked field.

use connect_api::config::{ConfigDef, Importance, ParsedConfig};
use connect_api::data::{BigDecimal, Nulls, SchemaAndValue, Text, Type, Value};
use connect_api::{Error, Result};

use super::keys::{self, Configurable};
use super::maps::MapCopy;
use super::part::{PartTransform, Rest};
use super::structs;
use crate::number;

const PURPOSE: &str = "mask fields";

pub(super) struct MaskField {
    /// In the order of a `HashSet`, in which Kafka adds missing fields to a schemaless record.
    fields: Vec<Text>,
    /// One value of each type that can be masked.
    masks: Vec<Value>,
    has_replacement: bool,
    nulls: Nulls,
}

impl Configurable for MaskField {
    fn config_def() -> ConfigDef {
        let documentation = "The value for masked fields, which must then be strings or numbers.";
        ConfigDef::new([
            keys::required_names("fields", "The fields to mask."),
            keys::checked_string("replacement", documentation, keys::non_empty_string)
                .importance(Importance::Low),
            Nulls::key(),
        ])
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        let mut fields = keys::distinct(config.list("fields"));
        java::hash::sort(&mut fields, |name| java::hash::string(name));
        let replacement = config.optional_string("replacement");
        let mut masks = vec![replacement.unwrap_or("").into()];
        masks.extend(
            number::parse_decimal(replacement.unwrap_or("0")).into_iter().flat_map(numeric_masks),
        );
        if replacement.is_none() {
            masks.extend([false.into(), Value::Date(0), Value::Array(vec![]), Value::Map(vec![])]);
        }
        Ok(Self { fields, masks, has_replacement: replacement.is_some(), nulls: Nulls::of(config) })
    }
}

impl PartTransform for MaskField {
    fn apply(&mut self, data: SchemaAndValue, _: Rest<'_>) -> Result<SchemaAndValue> {
        if data.schema.is_none() {
            let mut map = MapCopy::of(data.value, PURPOSE)?;
            for name in &self.fields {
                map.update(name, |value| self.mask(&value))?;
            }
            return Ok(map.finish());
        }
        let source = structs::require(data.value, PURPOSE)?;
        let schema = source.schema().clone();
        let values = structs::convert(source, &schema, self.nulls, |field, value| {
            match value {
                _ if !self.fields.contains(&field.name) => Ok(value),
                // A struct has no zero, and Kafka fails.
                Value::Struct(_) if field.schema.is_optional => Ok(Value::Null),
                _ => self.mask(&value),
            }
        })?;
        Ok(structs::assemble(&schema, values))
    }
}

impl MaskField {
    fn mask(&self, value: &Value) -> Result<Value> {
        let value = if value.as_date().is_some() { &Value::Date(0) } else { value };
        let mut masks = self.masks.iter().chain([&Value::Null]);
        let mask =
            masks.find(|mask| std::mem::discriminant(*mask) == std::mem::discriminant(value));
        mask.cloned().ok_or_else(|| {
            let detail = if self.has_replacement { " with custom replacement." } else { "" };
            Error::data(format!("Cannot mask value of type class {}{detail}", value.java_class()))
        })
    }
}

fn numeric_masks(decimal: BigDecimal) -> Vec<Value> {
    let decimal = Value::from(decimal);
    let kinds = [Type::Int8, Type::Int16, Type::Int32, Type::Int64, Type::Float64];
    let mut masks = Vec::from_iter(kinds.iter().filter_map(|kind| number::convert(&decimal, kind)));
    // Kafka rounds twice: to a double, and then to a float.
    masks.extend(masks.last().and_then(|double| number::convert(double, &Type::Float32)));
    masks.push(decimal);
    masks
}
