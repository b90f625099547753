//! Takes the [extra values](connect_api::data::EXTRA_FIELD) of a record through its transforms.
//!
//! No transform sees those values as such. Before the transforms, each one is tied to an ordinary
//! field, whose schema gets a mark:
//!
//! - If the field has an approximation of the value, such as a rounded number, that is the field.
//! - If the field is null or undeclared, it gets a stand-in: a struct for an object, and otherwise
//!   text. A transform can therefore name the field, flatten it, and hide it or any part of it.
//!
//! After the transforms, the stand-ins and the marks are removed, and the extra field is filled
//! again under the new names of the fields.
//!
//! If the transforms have removed the extra field, it returns only for the declared fields that
//! would otherwise be null.
//!
//! Invariant: an extra value is delivered only if its field has left the transforms with the mark
//! and with an unchanged value, so whatever hides the field also hides the extra value.

mod collect;
mod spread;
#[cfg(test)]
mod tests;

use connect_api::Record;
use connect_api::data::{Field, Schema, SchemaAndValue, SchemaBuilder, Struct, Type, Value};

/// The schema parameter with the index of a field's [`Anchor`].
const MARK: &str = "klamm.extra.anchor";
/// The struct for the alternatives of a JSON value. A pointer has no step for its fields.
const ONE_OF: &str = "io.confluent.connect.json.OneOf";
/// The name of the stand-in for a property without a name, which no field may have.
const NAMELESS: &str = "\0";

/// The extra values of a record that is being transformed.
#[derive(Default)]
pub(super) struct ExtraValues {
    anchors: Vec<Anchor>,
    /// The extra field as the converter has added it.
    container: Option<Field>,
}

/// A marked field.
struct Anchor {
    role: Role,
    /// The value with which the field enters the transforms.
    value: Value,
    entries: Vec<Entry>,
}

enum Role {
    /// The extra field itself, which passes the transforms empty, so that they can rename it or
    /// remove it.
    Container,
    Approximation,
    /// A stand-in for this declared field.
    Substitute(Schema, Value),
    Undeclared,
}

/// One extra value.
#[derive(Clone)]
struct Entry {
    /// A JSON pointer, relative to the field or struct that has the entry.
    pointer: String,
    json: String,
    /// The order in the extra field.
    rank: usize,
    /// Whether it is the only form of a declared field's value.
    is_essential: bool,
}

impl ExtraValues {
    /// Takes the extra values out of the key and the value of a record.
    pub(super) fn take(record: &mut Record) -> Self {
        let mut extra = Self::default();
        for data in [&mut record.key, &mut record.value] {
            extra.spread(data);
        }
        extra
    }

    /// Gives the transformed record the extra values whose fields it still has.
    pub(super) fn restore(&self, record: &mut Record) {
        if !self.anchors.is_empty() {
            let headers = record.headers.iter_mut().map(|header| &mut header.value);
            for data in headers.chain([&mut record.key, &mut record.value]) {
                self.collect(data);
            }
        }
    }
}

/// A struct with other fields.
fn rebuilt(schema: &Schema, members: Vec<(Field, Value)>) -> SchemaAndValue {
    let (fields, values) = members.into_iter().unzip();
    let kind = Type::Struct(fields);
    let schema = SchemaBuilder { kind, default: Value::Null, ..schema.to_builder() }.build();
    SchemaAndValue::new(schema.clone(), Struct::new(schema, values))
}

fn is_choice(schema: &Schema) -> bool {
    schema.name.as_deref() == Some(ONE_OF)
}

/// The step of a JSON pointer for the field `name`.
fn step_to(name: &str) -> String {
    format!("/{}", name.replace('~', "~0").replace('/', "~1"))
}
