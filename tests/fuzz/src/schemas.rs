//! The parsers, comparisons and decoders of Avro, Protobuf and JSON Schema.
//!
//! The input is a byte that selects the format, a schema, another schema and a payload, with 0xff
//! between the last three. After the three formats, the byte selects binary Protobuf descriptors.
//! No input panics, and a canonical text parses to itself.

use base64::prelude::{BASE64_STANDARD, Engine};
use schema_formats::avro::Branches;
use schema_formats::{Format, Frame, Notation, Schema};

pub fn run(input: &[u8]) {
    let Some((selector, rest)) = input.split_first() else { return };
    let textual = Format::ALL.get(usize::from(*selector) % (Format::ALL.len() + 1)).copied();
    let mut parts = rest.splitn(3, |byte| *byte == 0xff);
    let mut parse = || match textual {
        Some(format) => parse(format, parts.next()?),
        None => parse(Format::Protobuf, BASE64_STANDARD.encode(parts.next()?).as_bytes()),
    };
    let (Some(writer), reader) = (parse(), parse()) else { return };
    let reader = reader.as_ref().unwrap_or(&writer);
    drop((reader.incompatibilities_with(&writer), reader.widened(&writer)));
    drop((reader.renumbered(&[&writer]), writer.equivalence_key(), writer.json_references()));
    decode(&writer, reader, parts.next().unwrap_or_default());
}

fn parse(format: Format, bytes: &[u8]) -> Option<Schema> {
    let text = str::from_utf8(bytes).ok()?;
    let Ok(schema) = Schema::parse(format, text, &[]) else {
        return Schema::parse_stored(format, text, &[]).ok();
    };
    let again = Schema::parse(format, schema.text(), &[]).expect("the canonical text is valid");
    assert_eq!(again.text(), schema.text());
    drop(schema.normalized_text());
    Some(schema)
}

fn decode(writer: &Schema, reader: &Schema, record: &[u8]) {
    let Ok(payload) = Frame::parse(record, None).and_then(|it| it.payload(writer.format())) else {
        return;
    };
    drop(writer.validate(&payload));
    for notation in [Notation::Standard, Notation::Plain] {
        if let Ok(json) = writer.to_json(&payload, notation) {
            drop(reader.encode_json(&payload.message, &json, &mut Vec::new()));
        }
    }
    if let (Ok(writer), Ok(reader)) = (writer.avro(), reader.avro()) {
        drop(writer.decode(payload.bytes, reader, Branches::Ambiguous));
    }
}
