//! Payloads and their framing. `tests/compat/schemas` compares them with Confluent's serializers.

use schema_formats::avro::Branches;
use schema_formats::{Format, Frame, Notation, Payload, Schema, SchemaId};

use crate::parse;

const AVRO: &str = r#"{"type":"record","name":"A","fields":[
    {"name":"n","type":"long"}, {"name":"s","type":["null","string"]},
    {"name":"e","type":{"type":"enum","name":"E","symbols":["X","Y"]}},
    {"name":"m","type":{"type":"map","values":{"type":"array","items":"double"}}},
    {"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":5,"scale":2}},
    {"name":"next","type":["null","A"]}]}"#;
const AVRO_DATA: &str =
    r#"{"n":-9223372036854775808,"s":{"string":"ü"},"e":"Y","m":{"k":[0.1]},"d":"{","next":null}"#;
const PROTOBUF: &str = "syntax = 'proto3';
    message A { int64 big_n = 1; map<string, A> m = 2; oneof o { string s = 3; }
                repeated bool b = 4; }";
const PROTOBUF_DATA: &str =
    r#"{"bigN":"-1","m":{"k":{"bigN":"0","m":{},"s":"ü","b":[]}},"b":[true]}"#;
const JSON: &str =
    r#"{"properties":{"n":{"minimum":0},"next":{"$ref":"\u0023"}},"required":["n"]}"#;
const JSON_DATA: &str = r#"{"n":9007199254740993,"next":{"n":0}}"#;

fn payload(bytes: &[u8]) -> Payload<'_> {
    Payload { message: Vec::new(), bytes }
}

fn encoded(schema: &Schema, json: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    schema.encode_json(&[], json, &mut bytes).unwrap_or_else(|error| panic!("{json}: {error}"));
    bytes
}

fn examples() -> [(Schema, &'static str); 3] {
    [
        (parse(Format::Avro, AVRO), AVRO_DATA),
        (parse(Format::Protobuf, PROTOBUF), PROTOBUF_DATA),
        (parse(Format::Json, JSON), JSON_DATA),
    ]
}

#[test]
fn json_in_both_notations_comes_back_as_the_same_bytes() {
    for (schema, json) in examples() {
        let bytes = encoded(&schema, json);
        let [standard, plain] = [Notation::Standard, Notation::Plain]
            .map(|notation| schema.to_json(&payload(&bytes), notation).unwrap());
        assert_eq!(standard, json);
        assert_eq!(encoded(&schema, &plain), bytes, "{plain}");
    }
}

#[test]
fn a_mismatch_names_its_field() {
    let [(avro, _), (protobuf, _), (json, _)] = examples();
    let required = "syntax = 'proto2'; message A { required int32 n = 1; repeated A all = 2; }";
    let required = parse(Format::Protobuf, required);
    let pattern = parse(Format::Json, r#"{"pattern":"^[\\w-\\.]+$"}"#);
    encoded(&pattern, r#""a-b.c""#);
    for (schema, text, expected) in [
        (&avro, &*AVRO_DATA.replace("\"Y\"", "\"Z\""), "/e"),
        (&avro, &AVRO_DATA.replace("808", "809"), "/n"),
        (&avro, &AVRO_DATA.replace("\"n\":", "\"typo\":1,\"n\":"), "typo"),
        (&protobuf, r#"{"typo":1}"#, "typo"),
        (&required, r#"{"all":[{"n":1},{}],"n":0}"#, "/all/n"),
        (&pattern, r#""a b""#, "does not match"),
        (&json, r#"{"n":1,"next":{"n":-1}}"#, "/next/n"),
    ] {
        let error = schema.encode_json(&[], text, &mut Vec::new()).expect_err(text).to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_reader_gets_defaults_promotions_and_aliases() {
    let record = |fields| {
        parse(Format::Avro, &format!(r#"{{"type":"record","name":"R","fields":[{fields}]}}"#))
    };
    let writer = record(
        r#"{"name":"gone","type":{"type":"array","items":"string"}},{"name":"old","type":"int"},
           {"name":"e","type":{"type":"enum","name":"E","symbols":["X","Y"]}}"#,
    );
    let reader = record(
        r#"{"name":"e","type":{"type":"enum","name":"E","symbols":["U","X"],"default":"U"}},
           {"name":"new","aliases":["old"],"type":["null","double"]},
           {"name":"added","type":"string","default":"a"}"#,
    );
    let bytes = encoded(&writer, r#"{"gone":["a"],"old":3,"e":"Y"}"#);
    let read = writer.avro().unwrap().decode(&bytes, reader.avro().unwrap(), Branches::Ambiguous);
    assert_eq!(
        read.unwrap().to_json(Notation::Plain).to_string(),
        r#"{"new":3.0,"e":"U","added":"a"}"#
    );
}

#[test]
fn announced_sizes_and_deep_nesting_are_refused() {
    // The zigzag encoding of 2^60.
    let huge = [0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x20, 0];
    let list = r#"{"type":"record","name":"L","fields":[{"name":"next","type":["null","L"]}]}"#;
    let nested_messages = (0..10_000).fold(Vec::new(), |inner, _| {
        let mut outer = vec![0x0a];
        prost_reflect::prost::encode_length_delimiter(inner.len(), &mut outer).unwrap();
        [outer, inner].concat()
    });
    for (format, schema, bytes) in [
        (Format::Avro, r#"{"type":"array","items":"null"}"#, huge.to_vec()),
        (Format::Avro, r#"{"type":"map","values":"int"}"#, huge.to_vec()),
        (Format::Avro, r#""string""#, huge.to_vec()),
        (Format::Avro, list, [vec![2; 10_000], vec![0]].concat()),
        (Format::Protobuf, PROTOBUF, [&[0x1a][..], &huge].concat()),
        (Format::Protobuf, "syntax = 'proto3'; message L { L next = 1; }", nested_messages),
        (Format::Json, "{}", [[b'['; 10_000], [b']'; 10_000]].concat()),
    ] {
        let parsed = parse(format, schema);
        assert!(parsed.validate(&payload(&bytes)).is_err(), "{schema}");
        assert!(parsed.to_json(&payload(&bytes), Notation::Plain).is_err(), "{schema}");
    }
}

#[test]
fn a_validation_that_grows_exponentially_is_stopped() {
    let list = r##"{"type":"array","items":{"$ref":"#"}}"##;
    let nested = |core| ["[".repeat(15), "]".repeat(15)].join(core);
    for draft in ["draft-04/schema#", "draft-07/schema#"] {
        let text =
            format!(r#"{{"$schema":"http://json-schema.org/{draft}","anyOf":[{list},{list}]}}"#);
        let schema = parse(Format::Json, &text);
        schema.validate(&payload(nested("").as_bytes())).unwrap();
        let error = schema.validate(&payload(nested("1").as_bytes())).unwrap_err();
        assert!(error.to_string().contains("too many steps"), "{error}");
    }
}

#[test]
fn a_damaged_payload_is_refused_or_can_be_printed() {
    for (schema, json) in examples() {
        let bytes = encoded(&schema, json);
        for position in 0..bytes.len() {
            let is_truncation_refused = schema.validate(&payload(&bytes[..position])).is_err();
            assert!(is_truncation_refused || schema.format() == Format::Protobuf);
            for byte in 0..=u8::MAX {
                let mut damaged = bytes.clone();
                damaged[position] = byte;
                if schema.validate(&payload(&damaged)).is_ok() {
                    schema.to_json(&payload(&damaged), Notation::Plain).unwrap();
                }
            }
        }
    }
}

#[test]
fn a_frame_has_an_id_and_the_indexes_of_its_message() {
    for (message, indexes) in [(vec![], &[0][..]), (vec![1, 64], &[4, 2, 0x80, 1])] {
        let mut bytes = Vec::new();
        SchemaId::Number(258).write(Format::Protobuf, &message, &mut bytes);
        assert_eq!(bytes, [&[0, 0, 0, 1, 2], indexes].concat());
        let in_header = Frame::parse(b"data", Some(&bytes)).unwrap().payload(Format::Protobuf);
        assert_eq!(in_header.unwrap(), Payload { message, bytes: b"data" });
    }
    for bytes in [&b""[..], b"\0abc", b"\x01too short", b"plain text"] {
        assert!(Frame::parse(bytes, None).is_err());
    }
}

#[test]
fn json_is_not_written_as_another_avro_value() {
    let decimal = r#""logicalType":"decimal","precision":12,"scale":2"#;
    let bytes = format!(r#"{{"type":"bytes",{decimal}}}"#);
    let fixed = format!(r#"{{"type":"fixed","name":"F","size":8,{decimal}}}"#);
    let record = |name, field| {
        let field = format!(r#"{{"name":"{field}","type":"int"}}"#);
        format!(r#"{{"type":"record","name":"{name}","fields":[{field}]}}"#)
    };
    let events = format!("[{},{}]", record("Created", "id"), record("Deleted", "id"));
    let address = r#"["null",{"type":"record","name":"Address","fields":[
        {"name":"address","type":["null",{"type":"map","values":"int"}],"default":null},
        {"name":"n","type":"int","default":0}]}]"#;
    for (schema, json, expected) in [
        (&*bytes, "12.34", Some("12.34")),
        (&bytes, r#""12.34""#, None),
        (&bytes, r#""123456""#, None),
        (&bytes, "12345678901.23", None),
        (&fixed, r#""12""#, None),
        (r#"["float","double"]"#, "16777217", Some("1.6777217E7")),
        (r#""double""#, "1e999", None),
        (&events, r#"{"Deleted":{"id":1}}"#, Some(r#"{"Deleted":{"id":1}}"#)),
        (address, r#"{"address":{"n":1}}"#, Some(r#"{"address":{"n":1},"n":0}"#)),
    ] {
        let (schema, mut out) = (parse(Format::Avro, schema), Vec::new());
        let written = schema.encode_json(&[], json, &mut out).ok();
        let read = written.map(|()| schema.to_json(&payload(&out), Notation::Plain).unwrap());
        assert_eq!(read.as_deref(), expected, "{json}");
    }
}

#[test]
fn a_printed_decimal_is_accepted_even_if_its_bytes_look_like_a_number() {
    let decimal = r#""logicalType":"decimal","precision":7,"scale":2"#;
    let bytes = format!(r#"{{"type":"bytes",{decimal}}}"#);
    let fixed = format!(r#"{{"type":"fixed","name":"F","size":3,{decimal}}}"#);
    for (schema, text) in
        [(&bytes, "1."), (&bytes, ".5"), (&bytes, "12"), (&bytes, "1.5"), (&fixed, "1.5")]
    {
        let written = text.as_bytes();
        let (schema, mut out) = (parse(Format::Avro, schema), Vec::new());
        let printed = schema.to_json(&payload(written), Notation::Standard).unwrap();
        assert_eq!(serde_json::from_str::<String>(&printed).unwrap(), text);
        schema.encode_json(&[], &printed, &mut out).expect(text);
        assert_eq!(out, written);
    }
}

#[test]
fn an_index_that_counts_the_entries_of_maps_finds_its_message_or_is_refused() {
    let text = "syntax = 'proto3'; message O { map<string, int32> m = 1; message Inner {} }";
    let schema = parse(Format::Protobuf, text);
    for indexes in [[0, 0], [0, 1]] {
        assert_eq!(schema.message(&indexes).unwrap().name(), "Inner");
    }
    let siblings = parse(Format::Protobuf, &text.replace("Inner {}", "Inner {} message Next {}"));
    assert!(siblings.message(&[0, 1]).unwrap_err().to_string().contains("ambiguous"));
}

#[test]
fn readable_json_has_times_and_decimals_as_people_write_them() {
    let avro = |base: &str, logical: &str| {
        parse(Format::Avro, &format!(r#"{{"type":"{base}","logicalType":"{logical}"}}"#))
    };
    let decimals = "syntax = 'proto3'; import 'confluent/type/decimal.proto';
        message A { confluent.type.Decimal d = 1; }";
    for (schema, json) in [
        (avro("int", "date"), r#""1969-12-31""#),
        (avro("int", "time-millis"), r#""23:59:59.999""#),
        (avro("long", "timestamp-micros"), r#""1969-12-31T23:59:59.000001Z""#),
        (avro("long", "local-timestamp-millis"), r#""2027-01-31T08:00:00""#),
        // A year after 9999 has no text.
        (avro("long", "timestamp-millis"), "9223372036854775807"),
        (parse(Format::Protobuf, decimals), r#"{"d":-12.50}"#),
    ] {
        let mut bytes = Vec::new();
        schema.encode_readable_json(&[], json, &mut bytes).unwrap();
        assert_eq!(schema.to_readable_json(&payload(&bytes)).unwrap(), json);
    }
    let (micros, mut bytes) = (avro("long", "timestamp-micros"), Vec::new());
    micros.encode_readable_json(&[], r#""1969-12-31T23:59:59,5Z""#, &mut bytes).unwrap();
    let read = micros.to_readable_json(&payload(&bytes)).unwrap();
    assert_eq!(read, r#""1969-12-31T23:59:59.500000Z""#);
    let precise = r#""2027-01-31T08:00:00.0001Z""#;
    let refused = avro("long", "timestamp-millis").encode_json(&[], precise, &mut Vec::new());
    assert!(refused.unwrap_err().to_string().contains("such as 1970-01-01T00:00:00.001Z"));
}
