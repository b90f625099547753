//! Protobuf: text, descriptors and verdicts.

use schema_formats::{Dependency, Format, Notation, Payload, Schema};

use crate::{check_verdicts, error, parse};

pub(crate) const RICH: &str = r#"
    syntax = "proto3"; package shop; // A comment.
    import "google/type/money.proto"; import "confluent/meta.proto";
    option java_package = "a\"b";
    message Order {
      reserved 20 to 29, 40; reserved "old";
      message Before {}
      map<string, Item> items = 2 [(confluent.field_meta) = {
        params: [{key: "z" value: "1"}, {key: "a" value: "2"}] tags: "PII" }];
      message Item { optional int32 count = 1 [json_name = "n", deprecated = true]; }
      oneof payment { google.type.Money cash = 4; string card = 3; }
      State state = 1;
      enum State { NEW = 0; PAID = 2; SENT = 1; }
    }
    service Shop { rpc Watch(Order) returns (stream Order.Item); }"#;

#[test]
fn a_text_and_its_descriptor_have_the_same_canonical_text() {
    let expected = r#"syntax = "proto3";
package shop;

import "google/type/money.proto";
import "confluent/meta.proto";

option java_package = "a\"b";

message Order {
  reserved 20 to 29;
  reserved 40;
  reserved "old";
  message Before {
  }
  map<string, .shop.Order.Item> items = 2 [(.confluent.field_meta) = META];
  oneof payment {
    .google.type.Money cash = 4;
    string card = 3;
  }
  .shop.Order.State state = 1;
  message Item {
    optional int32 count = 1 [json_name = "n", deprecated = true];
  }
  enum State {
    NEW = 0;
    PAID = 2;
    SENT = 1;
  }
}
service Shop {
  rpc Watch (.shop.Order) returns (stream .shop.Order.Item);
}
"#;
    let params = r#"params: { key: "a" value: "2" } params: { key: "z" value: "1" }"#;
    let expected = &expected.replace("META", &format!(r#"{{ {params} tags: "PII" }}"#));
    let schema = parse(Format::Protobuf, RICH);
    assert_eq!(schema.text(), expected);
    assert_eq!(parse(Format::Protobuf, expected).text(), expected);
    assert_eq!(
        parse(Format::Protobuf, &schema.formatted_text("serialized").unwrap()).text(),
        expected
    );
}

#[test]
fn normalizing_sorts_fields_but_not_messages() {
    let normalized = |text| {
        parse(Format::Protobuf, &format!("syntax = 'proto3'; {text}")).normalized_text().unwrap()
    };
    let sorted = normalized("message B { int32 a = 1; int32 b = 2; } message A {}");
    assert_eq!(normalized("message B { int32 b = 2; int32 a = 1; } message A {}"), sorted);
    assert_ne!(normalized("message A {} message B { int32 a = 1; int32 b = 2; }"), sorted);
}

#[test]
fn an_import_needs_a_reference_and_an_error_has_its_position() {
    let text = "syntax = 'proto3';\nimport 'a.proto'; message B { A a = 1; }";
    assert_eq!(error(Format::Protobuf, text), "2:1: import 'a.proto' not found");
    let of = |imported| {
        Schema::parse(Format::Protobuf, text, &[Dependency::new("a.proto", imported)]).unwrap()
    };
    let (reader, writer) =
        (of("message A { optional int32 a = 1; }"), of("message A { optional bytes a = 1; }"));
    assert_eq!(crate::verdict(&reader, &writer), "FIELD_SCALAR_KIND_CHANGED /A.a");
}

#[test]
fn a_stored_schema_may_have_options_that_nothing_defines() {
    let text = "message A { map<string, A> m = 2; optional int32 a = 1 [(foo.bar) = 1]; }";
    assert!(error(Format::Protobuf, text).contains("foo.bar"));
    let stored = Schema::parse_stored(Format::Protobuf, text, &[]).unwrap();
    let new = parse(Format::Protobuf, "message A { map<string, A> m = 2; optional bytes a = 1; }");
    assert_eq!(
        (stored.text(), &*crate::verdict(&new, &stored)),
        (text, "FIELD_SCALAR_KIND_CHANGED /A.a")
    );
}

#[test]
fn editions_and_names_that_differ_only_in_json_are_accepted_with_their_data() {
    for (text, json) in [
        (
            "syntax = 'proto3'; message M { string _id = 1; string id = 2; }",
            r#"{"_id":"a","id":"b"}"#,
        ),
        ("syntax = 'proto3'; message M { int32 a_b = 1; int32 ab = 2; }", r#"{"a_b":1,"ab":0}"#),
        ("edition = '2023'; message M { int32 set = 1; int32 unset = 2; }", r#"{"set":0}"#),
        ("edition = '2024'; message M { repeated int32 a = 1; reserved b; }", r#"{"a":[1]}"#),
    ] {
        let (schema, mut bytes) = (parse(Format::Protobuf, text), Vec::new());
        assert_eq!(parse(Format::Protobuf, schema.text()).text(), schema.text());
        schema.encode_json(&[], json, &mut bytes).unwrap();
        let payload = Payload { message: Vec::new(), bytes: &bytes };
        assert_eq!(schema.to_json(&payload, Notation::Plain).unwrap(), json, "{text}");
    }
}

#[test]
fn an_any_of_an_unknown_type_is_printed_and_parsed_again() {
    let text = "syntax = 'proto3'; import 'google/protobuf/any.proto';
                message M { google.protobuf.Any any = 1; }";
    let (schema, original) = (parse(Format::Protobuf, text), b"\x0a\x08\x0a\x03a/B\x12\x01\x07");
    let payload = Payload { message: Vec::new(), bytes: original };
    let (json, mut bytes) = (schema.to_json(&payload, Notation::Standard).unwrap(), Vec::new());
    schema.encode_json(&[], &json, &mut bytes).unwrap();
    assert_eq!(bytes, original);
}

#[test]
fn a_dropped_field_leaves_its_message_declared() {
    let of = |body| parse(Format::Protobuf, &format!("syntax = 'proto3'; message M {{ {body} }}"));
    let earlier = of("int32 id = 1; N amount = 2; message N {}");
    assert_eq!(crate::verdict(&of("int32 id = 1;").renumbered(&[&earlier]).unwrap(), &earlier), "");
}

#[test]
fn fields_are_compared_by_number() {
    let table = "
        int64 x = 1; bytes y = 2; | bool a = 1; string b = 2; int32 c = 3; |
        sint32 a = 1; | int32 a = 1; | FIELD_SCALAR_KIND_CHANGED /M.a
        E a = 1; enum E { Z = 0; } | int32 a = 1; enum F { Y = 0; } |
        repeated int32 a = 1; | int32 a = 1; | FIELD_NUMERIC_LABEL_CHANGED /M.a
        repeated string a = 1; | optional string a = 1; |
        M a = 1; | bytes a = 1; | FIELD_KIND_CHANGED /M.a
        M a = 1; message N {} | N a = 1; message N {} | FIELD_NAMED_TYPE_CHANGED /M.a
        | message N {} | MESSAGE_REMOVED /M.N
        map<string, int64> b = 1; | map<string, int32> a = 1; |
        map<int32, M> a = 1; | map<string, M> a = 1; | FIELD_SCALAR_KIND_CHANGED /M.AEntry.key
        oneof o { int32 a = 1; int32 c = 3; } | int32 a = 1; |
        oneof o { int32 a = 1; int32 b = 2; } | int32 a = 1; int32 b = 2; | \
            MULTIPLE_FIELDS_MOVED_TO_ONEOF /M.o
        oneof o { int32 a = 1; int32 b = 2; } | oneof o { int32 a = 1; } int32 b = 2; | \
            FIELD_MOVED_TO_EXISTING_ONEOF /M.o
        oneof o { int32 a = 1; } | oneof o { int32 a = 1; int32 b = 2; } | ONEOF_FIELD_REMOVED /M.b
        map<string, M> a = 1; | \
            repeated AEntry a = 1; message AEntry { string key = 1; M value = 2; } |
        | optional int32 a = 1; |";
    check_verdicts(
        Format::Protobuf,
        |body| format!("syntax = 'proto3'; message M {{ {body} }}"),
        table,
    );
    let table = "
        package a; | package b; | PACKAGE_CHANGED /
        message M { required int32 a = 1; } | message M { optional int32 a = 1; } | \
            REQUIRED_FIELD_ADDED /M.a
        message M {} | message M { required int32 a = 1; } | REQUIRED_FIELD_REMOVED /M.a
        message M { required E a = 1; } enum E { A = 1; } | \
            message M { required int32 a = 1; } | REQUIRED_ENUM_VALUE_REMOVED /M.a";
    check_verdicts(Format::Protobuf, |body| format!("syntax = 'proto2'; {body}"), table);
}
