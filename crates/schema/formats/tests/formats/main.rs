//! The three formats through the public API. `tests/compat/schemas` compares them with Java's Avro
//! and with `protoc`.

#![cfg(test)]

mod avro;
mod data;
mod json_schema;
mod json_soundness;
mod mutations;
mod protobuf;
mod protobuf_soundness;
mod widening;

use schema_formats::{Format, Schema};

fn parse(format: Format, text: &str) -> Schema {
    Schema::parse(format, text, &[]).unwrap_or_else(|error| panic!("{text}: {error}"))
}

fn error(format: Format, text: &str) -> String {
    Schema::parse(format, text, &[]).map(drop).expect_err(text).to_string()
}

/// The kind and the path of the first incompatibility; empty if there is none.
fn verdict(reader: &Schema, writer: &Schema) -> String {
    let found = reader.incompatibilities_with(writer);
    found.first().map(|it| format!("{} {}", it.kind, it.path)).unwrap_or_default()
}

/// Each row is `READER | WRITER | VERDICT`.
fn check_verdicts(format: Format, expand: impl Fn(&str) -> String, table: &str) {
    for line in table.lines().filter(|line| !line.trim().is_empty()) {
        let [reader, writer, expected] = Vec::from_iter(line.split('|').map(str::trim))[..] else {
            panic!("{line}")
        };
        let [reader, writer] = [reader, writer].map(|text| parse(format, &expand(text)));
        assert_eq!(verdict(&reader, &writer), expected, "{line}");
    }
}

#[test]
fn a_change_of_format_is_incompatible() {
    let [avro, json] = [Format::Avro, Format::Json].map(|it| parse(it, r#"{"type":"string"}"#));
    assert_eq!(verdict(&json, &avro), "SCHEMA_TYPE_CHANGED /");
}

#[test]
fn deep_nesting_and_a_byte_order_mark_are_refused() {
    let nested = |open: &str, core: &str, close: &str| {
        [&open.repeat(10_000), core, &close.repeat(10_000)].concat()
    };
    for (format, text) in [
        (Format::Avro, nested(r#"{"type":"array","items":"#, r#""int""#, "}")),
        (Format::Json, nested(r#"{"items":"#, "{}", "}")),
        (Format::Protobuf, nested("message A { /* } */ option (a) = '}'; ", "", "}")),
        (Format::Protobuf, format!("option (a){} = 1;", ".b".repeat(10_000))),
    ] {
        let message = error(format, &text);
        assert!(message.contains("nesting") || message.contains("recursion"), "{message}");
    }
    for format in [Format::Avro, Format::Json] {
        assert!(error(format, "\u{feff}{}").contains("byte-order mark"));
    }
    // `protoc` skips it.
    parse(Format::Protobuf, "\u{feff}message A {}");
}
