//! Cases that the comparison with Debezium in tests/compat/connect-cdc does not cover.

use proptest::prelude::*;

use super::{Codec, SourceType};
use crate::config::tests::settings;

const TYPES: &str = "bool varbit int4 float8 text bytea numeric money date time timetz timestamp \
    timestamptz interval hstore vector point line circle lseg box path polygon geometry _text";

fn codec(keys: &str, name: &str, modifier: i32) -> Codec {
    let element = name.strip_prefix('_').map(|name| SourceType::new(name, modifier).into());
    let source = SourceType { element, ..SourceType::new(name, modifier) };
    Codec::new(&source, &settings(keys).modes).unwrap()
}

#[track_caller]
fn check(codec: &Codec, text: &str, expected: Option<&str>) {
    assert_eq!(codec.parse(&text.into()).map(|value| value.to_string()).as_deref(), expected);
}

#[test]
fn money_is_read_in_any_locale() {
    check(&codec("", "money", 2), "-1.234,56 €", Some("-1234.56"));
    check(&codec("", "money", 2), "($92,233,720,368,547,758.08)", Some("-92233720368547758.08"));
    check(&codec("", "money", 0), "¥1,234", Some("1234.00"));
}

#[test]
fn a_required_column_of_any_type_gets_its_constant_default() {
    for (name, expression, expected) in [
        ("_text", "'{}'::text[]", "[]"),
        ("_text", "ARRAY[]::text[]", "[]"),
        ("_text", r#"ARRAY['a,"]'::text, 'it''s'::text]"#, r#"[a,"], it's]"#),
        ("_text", "string_to_array(CURRENT_USER, ',')", "[]"),
        ("int4", "(7)::integer", "7"),
    ] {
        let codec = codec("", name, -1).with_any_default(expression);
        assert_eq!(codec.schema.default.to_string(), expected, "{expression}");
    }
    let numeric = codec("", "numeric", -1).with_any_default("1.5");
    assert_eq!(numeric.schema.default.get("scale"), Some(&1.into()));
}

#[test]
fn numerics_may_have_a_negative_scale_or_many_digits() {
    check(&codec("", "numeric", (5 << 16) + 0x7fe + 4), "12300", Some("1.23E+4"));
    let long = codec("", "numeric", -1).parse(&"100000000000000000000.00".into()).unwrap();
    assert_eq!(long.get("scale"), Some(&0.into()));
}

#[test]
fn a_value_that_does_not_fit_is_not_converted() {
    check(&codec("time.precision.mode=nanoseconds", "timestamp", -1), "9999-01-01 00:00:00", None);
    check(&codec("", "interval", -1), "P178000000Y", None);
    check(&codec("", "numeric", -1), "1e999999999", None);
    check(&codec("", "_text", -1), "{{a},{b}}", None);
    check(&codec("", "_text", -1), r#"{"{a}"}"#, Some("[{a}]"));
}

#[test]
fn months_are_lost_in_an_interval_of_microseconds() {
    let is_lossy = |keys, text| codec(keys, "interval", -1).loss(text).is_some();
    assert_eq!(["P1M", "P-1Y2D", "P2DT3M"].map(|text| is_lossy("", text)), [true, true, false]);
    assert!(!is_lossy("interval.handling.mode=string", "P1M"));
}

#[test]
fn extreme_values_are_exact_or_not_sent_in_their_usual_form() {
    check(&codec("", "timetz", -1), "24:00:00+00", Some("24:00:00Z"));
    check(&codec("", "timetz", -1), "12:00:00.5-02", Some("12:00:00.5-02:00"));
    check(&codec("", "timestamp", 3), "294276-12-31 23:59:59", Some("9224318015999000"));
    assert!(codec("", "bit", 70_000).loss(&"01".repeat(35_000)).is_some());
    check(&codec("", "timestamp", -1), "294247-01-10 04:00:30", None);
}

#[test]
fn substitutes_fit_their_schemas() {
    for name in TYPES.split(' ') {
        let codec = codec("", name, 4);
        for value in codec.unavailable_value(&"?".into()).into_iter().chain([codec.absent_value()])
        {
            codec.schema.validate(&value).expect(name);
        }
    }
}

#[test]
fn each_type_of_variable_size_has_a_placeholder() {
    let names = "numeric path polygon geometry geography _bool _numeric _date _time _timestamp";
    for (keys, modifier) in [("", -1), ("time.precision.mode=connect", 6)] {
        for name in names.split(' ') {
            let codec = codec(keys, name, modifier);
            codec.schema.validate(&codec.unavailable_value(&"?".into()).expect(name)).expect(name);
        }
    }
}

#[test]
fn no_text_causes_a_panic() {
    let codecs: Vec<_> = TYPES.split(' ').map(|name| codec("", name, -1)).collect();
    proptest!(|(text in r#"[P{"]?([0-9]{0,19}[-+:., TYMS"\\{}é]){0,6}[0-9]{0,2}"#)| {
        for codec in &codecs {
            codec.parse(&text.as_str().into());
        }
    });
}
