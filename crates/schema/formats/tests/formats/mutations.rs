//! Damaged schemas are refused or accepted without a panic, and an accepted one has a stable text.

use base64::prelude::{BASE64_STANDARD, Engine};
use fastrand::Rng;
use schema_formats::{Format, Schema};

const AVRO: &str = r#"{"type":"record","name":"n.R","aliases":["S"],"fields":[
    {"name":"a","type":["null","R",{"type":"map","values":"F"}],"default":null},
    {"name":"b","type":{"type":"fixed","name":"F","size":2},"x":[1.5e3]},
    {"name":"c","type":{"type":"enum","name":"E","symbols":["A","B"],"default":"A"}}]}"#;
const JSON: &str = r##"{"$id":"http://a/b",
    "properties":{"a":{"$ref":"#/definitions/d"},"b":{"$ref":"b"}},
    "patternProperties":{"^a+":{"multipleOf":0.5,"maximum":1e30}},
    "definitions":{"d":{"oneOf":[{"enum":[1]},true]}}}"##;
const PROTO2: &str = r#"package p; import "google/protobuf/descriptor.proto";
    extend google.protobuf.FieldOptions { optional M m = 5000; repeated float f = 5001; }
    message M { extensions 100 to max;
    required bytes a = 1 [default = "\001x", (f) = -1e999, (m).a = "b"];
    repeated group G = 2 { optional E e = 3 [default = B]; }
    map<int32, E> c = 4; enum E { A = 0; B = -1; } }"#;

fn damage(random: &mut Rng, original: &[u8]) -> Vec<u8> {
    let mut bytes = original.to_vec();
    for _ in 0..random.usize(1..4) {
        let (at, from) = (random.usize(..bytes.len()), random.usize(..bytes.len()));
        let end = |start: usize, size: usize, length: usize| (start + size).min(length);
        match random.u8(..5) {
            0 => bytes[at] = bytes[from],
            1 => bytes[at] = random.u8(..20),
            2 => bytes[at] ^= 1 << random.u8(..7),
            3 => drop(bytes.drain(at..end(at, random.usize(..12), bytes.len()))),
            _ => {
                drop(bytes.splice(
                    at..at,
                    bytes[from..end(from, random.usize(..20), bytes.len())].to_vec(),
                ))
            }
        }
    }
    bytes
}

#[test]
fn a_damaged_schema_causes_no_panic() {
    let count = std::env::var("KLAMM_SCHEMA_PAIRS").map_or(300, |it| it.parse().unwrap());
    let samples = [
        (Format::Avro, AVRO),
        (Format::Json, JSON),
        (Format::Protobuf, PROTO2),
        (Format::Protobuf, crate::protobuf::RICH),
    ];
    let mut accepted = 0;
    for (format, text) in samples {
        let original = crate::parse(format, text);
        let descriptor =
            original.formatted_text("serialized").map(|it| BASE64_STANDARD.decode(it).unwrap());
        for seed in 0..count {
            let random = &mut Rng::with_seed(seed);
            let damaged = match descriptor.as_ref().filter(|_| seed % 2 == 0) {
                Some(descriptor) => BASE64_STANDARD.encode(damage(random, descriptor)),
                None => String::from_utf8_lossy(&damage(random, text.as_bytes())).into_owned(),
            };
            let Ok(schema) = Schema::parse(format, &damaged, &[]) else { continue };
            assert_eq!(crate::parse(format, schema.text()).text(), schema.text(), "{damaged}");
            assert_eq!(crate::verdict(&schema, &schema), "", "{damaged}");
            drop((
                schema.incompatibilities_with(&original),
                original.incompatibilities_with(&schema),
            ));
            accepted += 1;
        }
    }
    assert!(accepted > count / 10, "only {accepted} were accepted");
}
