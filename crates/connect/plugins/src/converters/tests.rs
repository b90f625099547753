//! Cases that the comparison with Kafka does not cover: messages, sharing, and extreme input.

use connect_api::data::{Schema, SchemaAndValue, Value};
use connect_api::{Bytes, ConfigMap, Converter, ConverterRole, Result};
use proptest::prelude::*;

use super::*;

fn with_schemas() -> JsonConverter {
    JsonConverter::new(&ConfigMap::default()).unwrap()
}

fn decode(converter: &mut dyn Converter, text: &str) -> Result<SchemaAndValue> {
    converter.decode("t", Some(&text.to_owned().into()))
}

fn envelope(schema: &str, payload: &str) -> String {
    format!(r#"{{"schema":{schema},"payload":{payload}}}"#)
}

fn nest(open: &str, inner: &str, close: &str, depth: usize) -> String {
    open.repeat(depth) + inner + &close.repeat(depth)
}

#[test]
fn plain_json_with_schemas_enabled_names_the_setting() {
    let error = decode(&mut with_schemas(), r#"{"id":1}"#).unwrap_err();
    assert!(error.message.contains("set schemas.enable=false"), "{error}");
}

#[test]
fn a_repeated_schema_is_parsed_once() {
    let mut converter = with_schemas();
    let [first, second, other, third] = ["int8", "int8", "int16", "int8"].map(|kind| {
        let text = envelope(&format!(r#"{{"type":"{kind}"}}"#), "1");
        decode(&mut converter, &text).unwrap().schema.unwrap()
    });
    assert!(std::ptr::eq(&*first, &*second) && std::ptr::eq(&*first, &*third));
    assert_eq!(other.kind, Type::Int16);
}

#[test]
fn a_payload_may_contain_the_text_of_the_previous_schema() {
    let mut converter = with_schemas();
    let record = envelope(r#"{"type":"int8"}"#, "1");
    decode(&mut converter, &record).unwrap();
    let data = decode(&mut converter, &envelope("null", &record)).unwrap();
    assert_eq!(data.value.to_string(), "{schema={type=int8}, payload=1}");
}

#[test]
fn a_negative_zero_keeps_its_sign() {
    for kind in ["float", "double"] {
        let data =
            decode(&mut with_schemas(), &envelope(&format!(r#"{{"type":"{kind}"}}"#), "-0.0"));
        assert_eq!(data.unwrap().value.to_string(), "-0.0");
    }
}

#[test]
fn an_unpaired_surrogate_is_invalid() {
    let mut converter = JsonConverter::schemaless();
    assert_eq!(decode(&mut converter, r#""\uD83D\ude00""#).unwrap().value, Value::from("😀"));
    assert!(decode(&mut converter, r#""\ude00""#).is_err());
    assert!(decode(&mut converter, r#"{"\ude00":1}"#).is_err());
}

#[test]
fn bytes_that_are_not_utf8_are_replaced_only_with_a_configured_encoding() {
    let converter = |config: &[(&str, &str)]| {
        let config = ConfigMap::from_iter(config.iter().copied());
        StringConverter::new(&config, ConverterRole::Key).unwrap()
    };
    let bytes = Bytes::from_static(b"a\xff");
    let error = converter(&[]).decode("t", Some(&bytes)).unwrap_err();
    assert!(error.message.contains("ByteArrayConverter"), "{error}");
    let replaced = converter(&[("converter.encoding", "UTF-8")]).decode("t", Some(&bytes));
    assert_eq!(replaced.unwrap().value, Value::from("a\u{fffd}"));
    let header = SimpleHeaderConverter.decode("t", Some(&bytes)).unwrap();
    assert_eq!(header.value, Value::Bytes(bytes.clone()));
    assert_eq!(converter(&[]).encode("t", &header).unwrap(), Some(bytes));
}

#[test]
fn a_failed_write_appends_nothing() {
    let mut out = b"before".to_vec();
    let data = SchemaAndValue::new(Schema::required(Type::Int8), "text");
    assert!(with_schemas().write(&data, &mut out).is_err());
    assert_eq!(out, b"before");
}

#[test]
fn utf8_strings_are_not_copied() {
    let mut converter = StringConverter::new(&ConfigMap::default(), ConverterRole::Value).unwrap();
    let bytes = Bytes::from("größe".to_owned());
    let data = converter.decode("t", Some(&bytes)).unwrap();
    assert_eq!(converter.encode("t", &data).unwrap().unwrap().as_ptr(), bytes.as_ptr());
}

#[test]
fn the_deepest_accepted_nesting_fits_the_stack() {
    let schema = |open, close, depth| nest(open, r#"{"field":"a","type":"int8"}"#, close, depth);
    let arrays = |depth| nest("[", "1", "]", depth);
    let objects = |depth| nest(r#"{"a":"#, "1", "}", depth);
    for (schema, payload) in &[
        ("null".to_owned(), arrays(999)),
        ("null".to_owned(), objects(999)),
        (schema(r#"{"type":"array","items":"#, "}", 255), arrays(255)),
        (schema(r#"{"type":"map","keys":{"type":"string"},"values":"#, "}", 255), objects(255)),
        (schema(r#"{"field":"a","type":"struct","fields":["#, "]}", 127), objects(127)),
    ] {
        let data = decode(&mut with_schemas(), &envelope(schema, payload)).unwrap();
        assert!(with_schemas().encode("t", &data.clone()).is_ok());
        assert_eq!(SimpleHeaderConverter.encode("t", &data).unwrap().unwrap(), *payload);
        assert!(data.value.to_string().contains('1'));
    }
}

#[test]
fn deeper_nesting_is_rejected_or_stays_text() {
    let schema = nest(r#"{"type":"array","items":"#, r#"{"type":"int8"}"#, "}", 256);
    assert!(decode(&mut with_schemas(), &envelope(&schema, "[]")).is_err());
    let text = nest("[", "1", "]", 100_000);
    assert!(decode(&mut JsonConverter::schemaless(), &text).is_err());
    assert_eq!(decode(&mut SimpleHeaderConverter, &text).unwrap().value, Value::from(text));
}

#[test]
fn a_huge_exponent_is_not_expanded() {
    for number in ["1e2000000000", "1e-2000000000"] {
        decode(&mut with_schemas(), &envelope(r#"{"type":"int64"}"#, number)).unwrap_err();
        let data = decode(&mut JsonConverter::schemaless(), number).unwrap();
        assert!(data.value.to_string().ends_with("2000000000"));
        assert_eq!(decode(&mut SimpleHeaderConverter, number).unwrap().value, number.into());
    }
}

proptest! {
    #[test]
    fn no_input_causes_a_panic(
        text in r#"([\[\]{}",:\\ eu.é😀\x00-]|[0-9]{1,4}|null){0,12}"#,
        cut in 0..4_usize,
    ) {
        let bytes = Bytes::from(text.clone()).slice(..text.len().saturating_sub(cut));
        let converters: [&mut dyn Converter; 2] =
            [&mut JsonConverter::schemaless(), &mut SimpleHeaderConverter];
        for converter in converters {
            if let Ok(data) = converter.decode("t", Some(&bytes)) {
                converter.encode("t", &data).unwrap();
            }
        }
    }
}
