//! Conditions against records, and conditions that are rejected.

use protocol::records::{Header, NewRecord};
use serde_json::json;

use super::*;

impl Content for NewRecord<'_> {
    fn field(&self, field: Field) -> Option<&[u8]> {
        field.choose(self.key, self.value)
    }

    fn each_header(&self) -> impl Iterator<Item = Header<'_>> {
        self.headers.iter().map(|&Header { key, value }| Header { key, value })
    }
}

fn record(value: &str) -> NewRecord<'_> {
    NewRecord { timestamp_ms: 0, key: None, value: Some(value.as_bytes()), headers: &[] }
}

/// Compiles `part[:name] operator [operand]`.
fn filter(condition: &str) -> Result<Conditions, SearchError> {
    let mut words = condition.splitn(3, ' ');
    let [part, operator, operand] = [(); 3].map(|()| words.next().unwrap_or_default());
    let (part, name) = part.split_once(':').unwrap_or((part, ""));
    let stated = json!([{"part": part, "name": name, "operator": operator, "operand": operand}]);
    Conditions::parse(&stated.to_string(), Decoders::default())
}

fn check(record: NewRecord<'_>, holding: &[&str], failing: &[&str]) {
    for (conditions, expected) in [(holding, true), (failing, false)] {
        for condition in conditions {
            let filter = filter(condition).unwrap();
            assert_eq!(filter.hold_for(&record), expected, "{condition}");
        }
    }
}

#[test]
fn text_is_found_in_keys_values_and_headers() {
    let headers = &[Header { key: b"trace", value: Some(b"\xffabc") }];
    check(
        NewRecord { key: Some(b"007"), headers, ..record("Ärger (a+b)") },
        &["any contains äRGER (a+", "any contains trace", "header:trace matches c$", "key lt 10"],
        &["key contains abc", "value matches ^är", "header:other contains abc", "key eq 7"],
    );
}

#[test]
fn null_differs_from_empty() {
    let holding = ["key null", "value notNull", "value eq", "key ne", "key notContains a"];
    check(record(""), &holding, &["key eq", "value null", "header notNull"]);
}

#[test]
fn json_fields_are_compared_without_rounding() {
    let value = r#" {"id": 9007199254740993, "a.b": true, "n\u0061me": "\u00e9", "none": null,
        "at": "2026-03-01", "items": [7, {"price": 1.50}, {"price": "20"}], "huge": 1e999}"#;
    let holding = [
        "value:id gt 9007199254740992",
        "value:[\"a.b\"] eq true",
        "value:$.name eq é",
        "value:none null",
        "value:missing null",
        "value:at ge 2026-02",
        "value:items[1].price eq 1.5",
        "value:items[*].price gt 3",
        "value:huge gt 1",
    ];
    let failing = ["value:id eq 9007199254740992", "value:items[1].price gt 3", "value:name gt 3"];
    check(record(value), &holding, &failing);
}

#[test]
fn deep_nesting_and_backtracking_patterns_are_harmless() {
    let deep = format!(r#"{{"a":{}{},"b":1}}"#, "[".repeat(10_000), "]".repeat(10_000));
    check(record(&deep), &["value:b eq 1", "value:a[0][0] notNull"], &["value:a.b notNull"]);
    check(record(&("a".repeat(100_000) + "!")), &[], &["value matches ^(a+)+$", "value:a eq"]);
}

#[test]
fn scripts_and_unbounded_conditions_are_rejected() {
    let (long, deep) = ("a".repeat(1025), "[0]".repeat(17));
    for condition in [
        "value script process.exit()",
        r"value matches (a)\1",
        "value matches (a{1000}){1000}",
        "value:a..b null",
        "value:a[?(@.b)] null",
        &format!("value eq {long}"),
        &format!("value:{deep} null"),
    ] {
        assert!(filter(condition).is_err(), "{condition}");
    }
    let many = json!(vec![json!({"part": "key", "operator": "null"}); 9]).to_string();
    assert!(matches!(Conditions::parse(&many, Decoders::default()), Err(SearchError::TooMany)));
}

#[test]
fn text_is_found_however_json_escapes_it() {
    let value = r#"{"a":"K\u00F6ln \u4e2d \ud83d\ude00","b":"x\/y\u0026\"z\"","c":"\\u0041B"}"#;
    let holding = [
        r#"any contains "a":"KÖLN 中 😀""#,
        r#"value contains x/y&"z""#,
        r"any contains K\u00F6",
        "value matches ö.*中",
    ];
    check(record(value), &holding, &["value notContains köln", "any contains AB"]);
    check(record(r"C:\u0041B"), &[], &["any contains AB"]);
}

#[test]
fn fields_are_found_after_a_schema_id_or_a_byte_order_mark_and_next_to_nan() {
    for value in [
        &b"\0\0\x01\x86\xa1{\"a\":\"a NaN\"}"[..],
        b"\xef\xbb\xbf{\"a\":\"a NaN\"}",
        br#"{"b":NaN,"a":"a NaN","c":[-Infinity]}"#,
    ] {
        let record = NewRecord { value: Some(value), ..record("") };
        check(record, &["value:a eq a NaN"], &["value:a null", "value:b gt 0"]);
    }
}

#[test]
fn conditions_also_test_decoded_text() {
    let (count, offset) = (65_i64.to_be_bytes(), 7_i64.to_be_bytes());
    let headers = &[Header { key: b"offset", value: Some(&offset) }];
    check(
        NewRecord { value: Some(&count), headers, ..record("") },
        &["value eq 65", "value gt 9", "any contains 65", "header:offset eq 7", "value contains A"],
        &["value ne 65", "value lt 9", "any contains Long"],
    );
}

#[test]
fn a_string_equals_its_text_without_the_quotes() {
    check(record(r#""A-17""#), &["value eq A-17", r#"value eq "A-17""#], &["value eq A-1"]);
}
