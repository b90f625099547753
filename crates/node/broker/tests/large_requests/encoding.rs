//! Writes the frame of a case from the definition of its request.

use crate::cases::{CLIENT_ID, Case};
use crate::definitions::{Definition, Field};
use crate::values::{self, Known};
use protocol::Uuid;
use protocol::generated::RequestHeader;
use protocol::wire::{Message, Writer};
use std::collections::BTreeMap;

struct Encoder<'a> {
    case: &'a Case,
    /// The text of each string and number, by path.
    values: BTreeMap<String, String>,
    topic_id: Uuid,
    is_flexible: bool,
}

/// The request from its size field on.
pub(crate) fn frame(definition: &Definition, case: &Case, known: &Known) -> Vec<u8> {
    let (key, is_flexible) = (definition.key, case.version >= definition.flexible_from);
    let values = definition.paths(case.version).into_iter().map(|(path, field)| {
        let value = values::of(key, &path, field, case, known);
        (path, value)
    });
    let encoder = Encoder { case, values: values.collect(), topic_id: known.topic_id, is_flexible };
    let client_id = if encoder.is_long(CLIENT_ID) { values::long_string() } else { "c".into() };
    let header = RequestHeader {
        request_api_key: key.id(),
        request_api_version: case.version,
        correlation_id: 1,
        client_id: Some(client_id.into()),
    };
    let mut writer = Writer::new();
    writer.put_i32(0);
    header.encode(&mut writer, key.request_header_version(case.version)).unwrap();
    encoder.put_struct(&mut writer, &definition.fields, "", 0);
    writer.patch_i32(0, writer.size() as i32 - 4);
    writer.into_parts().0
}

impl Encoder<'_> {
    /// Writes a struct whose first name or number differs from the valid one by `offset`.
    fn put_struct(&self, writer: &mut Writer, fields: &[Field], parent: &str, mut offset: usize) {
        let fields = fields.iter().filter(|field| field.versions.contains(&self.case.version));
        let mut tagged = Vec::new();
        for field in fields {
            if let Some(tag) = field.attribute("tag") {
                tagged.extend((field.is_array || field.is_text()).then_some((tag, field)));
                continue;
            }
            let is_key = !field.is_array && !matches!(field.kind.as_str(), "int8" | "bool");
            let offset = if is_key { std::mem::take(&mut offset) } else { 0 };
            self.put_field(writer, field, parent, offset);
        }
        if self.is_flexible {
            writer.put_unsigned_varint(tagged.len() as u32);
            for (tag, field) in tagged {
                let content = |writer: &mut Writer| {
                    self.put_field(writer, field, parent, 0);
                    Ok(())
                };
                writer.put_tagged_field(tag.parse().unwrap(), content).unwrap();
            }
        }
    }

    fn put_field(&self, writer: &mut Writer, field: &Field, parent: &str, offset: usize) {
        let path = field.path(parent);
        if !field.is_array {
            if !field.fields.is_empty() && field.attribute("null").is_some() {
                writer.put_presence(true);
            }
            return self.put_value(writer, field, &path, offset);
        }
        let count = if self.case.array.as_ref() == Some(&path) { self.case.count } else { 1 };
        writer.put_length(Some(count), self.is_flexible).unwrap();
        if self.case.is_distinct {
            return (0..count).for_each(|offset| self.put_value(writer, field, &path, offset));
        }
        let mut entry = Writer::new();
        self.put_value(&mut entry, field, &path, 0);
        writer.put(&entry.buffer().repeat(count));
    }

    fn put_value(&self, writer: &mut Writer, field: &Field, path: &str, offset: usize) {
        if !field.fields.is_empty() {
            return self.put_struct(writer, &field.fields, path, offset);
        }
        let mut text = self.values[path].clone();
        if self.is_long(path) {
            text = values::long_string();
        } else if field.is_text() && offset > 0 {
            text = format!("{text}-{offset}");
        }
        let number = || text.parse::<i64>().unwrap() + offset as i64;
        match field.kind.as_str() {
            "string" => {
                let text = Some(text.as_str()).filter(|text| *text != "null");
                writer.put_str(text, self.is_flexible).unwrap();
            }
            "bytes" | "records" => {
                writer.put_bytes(Some(text.as_bytes()), self.is_flexible).unwrap();
            }
            "uuid" if offset == 0 => writer.put_uuid(self.topic_id),
            "uuid" => writer.put_uuid(Uuid::from_u128(1_000 + offset as u128)),
            "bool" | "int8" => writer.put_i8(number() as i8),
            "int16" | "uint16" => writer.put_i16(number() as i16),
            "int32" | "uint32" => writer.put_i32(number() as i32),
            "int64" => writer.put_i64(number()),
            "float64" => writer.put_f64(number() as f64),
            unknown => panic!("{path} has the unknown type {unknown}"),
        }
    }

    fn is_long(&self, path: &str) -> bool {
        self.case.long.as_deref() == Some(path)
    }
}
