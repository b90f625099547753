//! Avro: text, validity and verdicts.

use schema_formats::{Dependency, Format, Schema};

use crate::{check_verdicts, error, parse, verdict};

fn record(fields: &str) -> String {
    format!("{{'type':'record','name':'R','fields':[{fields}]}}").replace('\'', "\"")
}

#[test]
fn the_text_is_javas() {
    let given = r#"{"z": 1e2, "fields": [ // a comment
        {"default": "1", "type": "float", "name": "a", "order": "IGNORE", "x": {"b": 1, "a": 2}},
        {"name": "b", "type": {"type": "string", "doc": "dropped"}},
        {"name": "c", "type": ["null", "n.R", {"type": "int", "logicalType": "date"}]}],
        "aliases": ["n.S", "m.T"], "doc": "\u001f", "name": "n.R", "type": "record"}"#;
    let expected = concat!(
        r#"{"type":"record","name":"R","namespace":"n","doc":"\u001F","fields":["#,
        r#"{"name":"a","type":"float","default":1.0,"order":"ignore","x":{"b":1,"a":2}},"#,
        r#"{"name":"b","type":"string"},"#,
        r#"{"name":"c","type":["null","R",{"type":"int","logicalType":"date"}]}],"#,
        r#""z":100.0,"aliases":["S","m.T"]}"#
    );
    let schema = parse(Format::Avro, given);
    assert_eq!(schema.text(), expected);
    assert_eq!(
        schema.normalized_text().unwrap(),
        expected.replace(r#""b":1,"a":2"#, r#""a":2,"b":1"#)
    );
}

#[test]
fn an_error_names_the_field() {
    for (fields, expected) in [
        (
            "{'name':'a','type':'int','default':null}",
            "field a: the default null is not a valid int",
        ),
        ("{'name':'a','type':'X'}", "the type X is not defined"),
        ("{'name':'a','type':['int','int']}", "the union type int is repeated"),
        ("{'name':'a-b','type':'int'}", "field a-b: the name"),
        ("{'name':'a','type':'R','default':{}}", "cannot be such a record"),
    ] {
        let message = error(Format::Avro, &record(fields));
        assert!(message.contains(expected), "{message}");
    }
    let old = record("{'name':'a-b','type':'int','default':null}");
    assert_eq!(Schema::parse_stored(Format::Avro, &old, &[]).unwrap().text(), old);
}

#[test]
fn a_reader_resolves_a_writer_as_in_java() {
    let table = "
        {'name':'a','type':'long'} | {'name':'a','type':'int'} |
        {'name':'a','type':'int'} | {'name':'a','type':'long'} | TYPE_MISMATCH /a
        {'name':'a','type':'int'} | | READER_FIELD_MISSING_DEFAULT_VALUE /a
        {'name':'a','type':'int','default':1} | {'name':'b','type':'string'} |
        {'name':'a','type':'int','aliases':['b']} | {'name':'b','type':'int'} |
        {'name':'a','type':['null','int']} | {'name':'a','type':['string']} | \
            MISSING_UNION_BRANCH /a
        {'name':'a','type':['null','R']} | {'name':'a','type':['R','null']} |
        {'name':'a','type':[E,'A']}]} | {'name':'a','type':E,'A','B']}} | MISSING_ENUM_SYMBOLS /a
        {'name':'a','type':E,'A'],'default':'A'}} | {'name':'a','type':E,'B']}} |";
    let expand =
        |fields: &str| record(&fields.replace("E,", "{'type':'enum','name':'E','symbols':["));
    check_verdicts(Format::Avro, expand, table);
}

#[test]
fn a_type_of_a_reference_is_printed_by_name_unless_it_is_resolved() {
    let fixed = r#"{"type":"fixed","name":"F","size":1}"#;
    let text = record("{'name':'a','type':'F'}");
    let schema = Schema::parse(Format::Avro, &text, &[Dependency::new("F", fixed)]).unwrap();
    assert_eq!(schema.text(), text);
    assert_eq!(schema.formatted_text("resolved").unwrap(), text.replace("\"F\"", fixed));
}

#[test]
fn chains_of_names_and_exponential_defaults_are_bounded() {
    let link = |index: usize, next: usize, default: &str| {
        let field = |name| format!(r#"{{"name":"{name}","type":"R{next}"{default}}}"#);
        format!(r#"{{"type":"record","name":"R{index}","fields":[{},{}]}}"#, field("a"), field("b"))
    };
    let union = |links: Vec<String>| {
        format!(r#"[{{"type":"record","name":"R0","fields":[]}},{}]"#, links.join(","))
    };
    let forward = union((1..10_000).map(|it| link(it, (it + 1) % 10_000, "")).collect());
    assert!(error(Format::Avro, &forward).contains("levels deep"));
    let defaults = union((1..60).map(|it| link(it, it - 1, r#","default":{}"#)).collect());
    assert!(error(Format::Avro, &defaults).contains("steps"));
    let shared = parse(Format::Avro, &union((1..200).map(|it| link(it, it - 1, "")).collect()));
    assert_eq!(verdict(&shared, &shared), "");
}
