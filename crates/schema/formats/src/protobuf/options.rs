//! Prints the options of a Protobuf declaration, in the order of their numbers.
//!
//! It decodes them itself, because the `options` methods of `prost-reflect` panic on a malformed
//! descriptor.

use std::fmt::{Debug, Write};

use prost_reflect::prost::Message;
use prost_reflect::{DescriptorPool, DynamicMessage, Kind, MapKey, ReflectMessage, Value};

use super::ProtobufSchema;
use crate::{Result, SchemaError};

/// The options of all declarations of a file.
pub(super) struct Options<'a> {
    file: DynamicMessage,
    pool: &'a DescriptorPool,
}

impl<'a> Options<'a> {
    pub(super) fn of(schema: &'a ProtobufSchema) -> Result<Self> {
        Ok(Self { file: schema.decode()?, pool: schema.declared.parent_pool() })
    }

    /// The `NAME = VALUE` of each option at this path of field numbers and indexes.
    pub(super) fn at(&self, path: &[i32]) -> Result<Vec<String>> {
        let Some(options) = self.find(path) else { return Ok(Vec::new()) };
        let standard = options.descriptor();
        let extended = self.pool.get_message_by_name(standard.full_name()).unwrap_or(standard);
        let options = DynamicMessage::decode(extended, &options.encode_to_vec()[..]);
        let entries = entries(&options.map_err(SchemaError::new)?, ["(.", ")"])?;
        Ok(entries.into_iter().map(|(name, value)| format!("{name} = {value}")).collect())
    }

    fn find(&self, path: &[i32]) -> Option<&DynamicMessage> {
        let mut message = &self.file;
        for step in path.chunks_exact(2) {
            let (_, list) =
                message.fields().find(|(it, _)| it.number() == step[0].unsigned_abs())?;
            message = list.as_list()?.get(step[1].unsigned_abs() as usize)?.as_message()?;
        }
        message.fields().find(|(field, _)| field.name() == "options")?.1.as_message()
    }
}

/// A string literal.
pub(super) fn quoted(bytes: &[u8]) -> String {
    let mut text = String::from('"');
    for chunk in bytes.utf8_chunks() {
        for letter in chunk.valid().chars() {
            // Writing to a string cannot fail.
            let _ = match letter {
                '"' | '\\' => write!(text, "\\{letter}"),
                '\n' => write!(text, "\\n"),
                _ if letter.is_ascii_control() => write!(text, "\\{:03o}", u32::from(letter)),
                _ => write!(text, "{letter}"),
            };
        }
        text.extend(chunk.invalid().iter().map(|byte| format!("\\{byte:03o}")));
    }
    text + "\""
}

/// The names and values of a message, with one entry for each element of a list or map.
fn entries(message: &DynamicMessage, [open, close]: [&str; 2]) -> Result<Vec<(String, String)>> {
    // An unknown feature affects only generated code.
    let descriptor = message.descriptor();
    let is_feature_set = descriptor.full_name() == "google.protobuf.FeatureSet";
    if let Some(unknown) = message.unknown_fields().next().filter(|_| !is_feature_set) {
        let number = unknown.number();
        return Err(SchemaError::new(format!(
            "no import defines field {number} of {}",
            descriptor.name()
        )));
    }
    let fields = message.fields().map(|(it, value)| (it.name().to_owned(), it.kind(), value));
    let extensions = message.extensions();
    let extensions = extensions
        .map(|(it, value)| (format!("{open}{}{close}", it.full_name()), it.kind(), value));
    let mut entries = Vec::new();
    for (name, kind, value) in fields.chain(extensions) {
        entries.extend(values(&kind, value)?.into_iter().map(|text| (name.clone(), text)));
    }
    Ok(entries)
}

fn values(kind: &Kind, value: &Value) -> Result<Vec<String>> {
    let text = match (value, kind) {
        (Value::List(list), _) => {
            return Ok(list
                .iter()
                .map(|it| values(kind, it))
                .collect::<Result<Vec<_>>>()?
                .concat());
        }
        (Value::Map(map), Kind::Message(entry)) => {
            let mut map = Vec::from_iter(map);
            map.sort_by_key(|(key, _)| *key);
            let print = |(key, value): (&MapKey, &Value)| {
                let key = values(kind, &key.clone().into())?.concat();
                let value = values(&entry.map_entry_value_field().kind(), value)?.concat();
                Ok(format!("{{ key: {key} value: {value} }}"))
            };
            return map.into_iter().map(print).collect();
        }
        (Value::Message(message), _) => {
            let entries = entries(message, ["[", "]"])?.into_iter();
            format!(
                "{{{} }}",
                entries.map(|(name, it)| format!(" {name}: {it}")).collect::<Vec<_>>().concat()
            )
        }
        (Value::EnumNumber(number), Kind::Enum(symbols)) => {
            symbols.get_value(*number).map_or_else(|| number.to_string(), |it| it.name().to_owned())
        }
        (Value::String(text), _) => quoted(text.as_bytes()),
        (Value::Bytes(bytes), _) => quoted(bytes),
        (Value::F32(number), _) => float(number),
        (Value::F64(number), _) => float(number),
        (scalar, _) => scalar.to_string(),
    };
    Ok(vec![text])
}

/// The parser takes no `-inf` in an option, but a number that overflows to it.
fn float(number: &impl Debug) -> String {
    format!("{number:?}").to_lowercase().replace("-inf", "-1e999")
}
