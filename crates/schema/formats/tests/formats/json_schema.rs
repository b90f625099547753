//! JSON Schema: verdicts, references and limits.

use schema_formats::{Dependency, Format, Schema};
use serde_json::{Value, json};

use crate::{check_verdicts, error, parse, verdict};

const DRAFT: &str = "https://json-schema.org/draft/2020-12/schema";

fn expand(text: &str) -> String {
    let text =
        text.replace("CLOSED", "'additionalProperties':false").replace("STR", "{'type':'string'}");
    let text = text.replace("D4", "'$schema':'http://json-schema.org/draft-04/schema#'");
    text.replace("D20", &format!("'$schema':'{DRAFT}'")).replace('\'', "\"")
}

#[test]
fn objects_are_open_unless_they_are_closed() {
    let table = "
        {'properties':{'a':STR}} | {} | PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL /a
        {'properties':{'a':{}}} | {} |
        {} | {'properties':{'a':STR}} |
        {'properties':{'a':STR},CLOSED} | {CLOSED} |
        {CLOSED} | {'properties':{'a':STR},CLOSED} | PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL /a
        {CLOSED} | {} | ADDITIONAL_PROPERTIES_NARROWED /
        {'required':['a']} | {} | REQUIRED_ATTRIBUTE_ADDED /a
        {'properties':{'ab':STR}} | {'patternProperties':{'^a':STR}} |
        {'patternProperties':{'^a':STR},CLOSED} | {'properties':{'ab':STR},CLOSED} |
        {'propertyNames':{'maxLength':1},'maxProperties':1} | {'properties':{'a':{}},CLOSED} |
        {'dependencies':{'a':['b']}} | {'dependencies':{'a':['b','c']}} |
        {D20,'dependentRequired':{'a':['b']}} | {} | DEPENDENCY_ARRAY_EXTENDED /
        {D20,'allOf':[{'properties':{'a':{},'b':{}}}],'unevaluatedProperties':false} | \
            {'properties':{'a':STR},CLOSED} |";
    check_verdicts(Format::Json, expand, table);
}

#[test]
fn annotations_do_not_affect_a_verdict() {
    let schema = |note: &str| {
        let branch =
            |name: &str| json!({"required": [name], "description": note, "examples": [note]});
        let text = json!({"oneOf": [branch("a"), branch("b")], "not": branch("c"), "title": note});
        parse(Format::Json, &text.to_string())
    };
    assert_eq!(verdict(&schema("new"), &schema("old")), "");
}

#[test]
fn constraints_may_only_be_widened() {
    let table = "
        {'type':'number'} | {'type':'integer'} |
        {'type':'integer'} | {'type':'number'} | TYPE_NARROWED /
        {'minimum':1} | {'type':'integer','exclusiveMinimum':0} |
        {'exclusiveMaximum':1} | {D4,'maximum':1,'exclusiveMaximum':true} |
        {'maximum':9223372036854775806} | {'maximum':9223372036854775807} | MAXIMUM_DECREASED /
        {'multipleOf':0.1} | {'multipleOf':0.3} |
        {'maxLength':2} | {'maxLength':3} | MAX_LENGTH_DECREASED /
        {'pattern':'^a'} | {'enum':['ab','ac']} |
        {'format':'email'} | STR | FORMAT_CHANGED /
        {'enum':[1,2]} | {'enum':[1,3]} | ENUM_ARRAY_NARROWED /
        {'enum':[true,false,null]} | {'type':['boolean','null']} |
        {D20,'prefixItems':[STR],'items':false} | {'items':[STR],'additionalItems':false} |
        {'items':STR} | {'items':[STR]} | TYPE_NARROWED /[]
        {'uniqueItems':true} | {} | UNIQUE_ITEMS_ADDED /
        {'contains':STR} | {'items':STR,'minItems':1} |";
    check_verdicts(Format::Json, expand, table);
}

#[test]
fn combinators_are_compared_by_their_values() {
    let table = "
        {'oneOf':[{'type':'null'},STR]} | STR |
        {'oneOf':[{'type':'null'},STR]} | {'type':['string','null']} |
        STR | {'anyOf':[{'type':'array'},STR]} | TYPE_NARROWED /
        {'oneOf':[{'required':['a']},{'required':['b']}]} | {'type':'object','required':['a']} | \
            COMBINED_TYPE_SUBSCHEMAS_OVERLAP /
        {'oneOf':[KIND1,KIND2,KIND3]} | {'oneOf':[KIND2,KIND1]} |
        {'title':'a','oneOf':[{'required':['a']},{'required':['b']}]} | \
            {'oneOf':[{'required':['a']},{'required':['b']}]} |
        {'anyOf':[KIND1,{'properties':{'a':STR}}]} | KIND2 | PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL /a
        {'allOf':[STR]} | {'allOf':[STR,{'minLength':1}]} |
        {'not':{'const':'a'}} | {'not':STR} |
        {'not':STR} | {'not':{'const':'a'}} | NOT_TYPE_EXTENDED /
        {'if':STR,'then':{'minLength':1},'else':{'minimum':0}} | \
            {'if':STR,'then':{'minLength':2},'else':{'minimum':1}} |
        {'properties':{'n':{'$ref':'#'},'v':{'type':'number'}}} | \
            {'properties':{'n':{'$ref':'#'},'v':{'type':'integer'}}} |
        {'$ref':'#a','definitions':{'x':{'$id':'#a','maximum':1}}} | \
            {'$ref':'#a','definitions':{'x':{'$id':'#a'}}} | MAXIMUM_DECREASED /";
    let kind = |text: String, it: u8| {
        let branch =
            json!({"type": "object", "required": ["k"], "properties": {"k": {"const": it}}});
        text.replace(&format!("KIND{it}"), &branch.to_string())
    };
    check_verdicts(Format::Json, |text| (1..=3).fold(expand(text), kind), table);
}

#[test]
fn a_long_list_of_branches_can_grow_but_not_shrink() {
    let constant = |code: usize| json!({"const": format!("C{code}"), "title": code.to_string()});
    let event = |code: usize| {
        let properties = json!({"kind": {"const": code}});
        json!({"type": "object", "required": ["kind"], "properties": properties})
    };
    for branch in [constant, event] {
        for keyword in ["oneOf", "anyOf"] {
            let list = |codes: Vec<usize>| {
                let branches = Value::from_iter(codes.into_iter().map(branch));
                parse(Format::Json, &json!({keyword: branches}).to_string())
            };
            let (old, new) = (list((0..300).collect()), list((0..303).rev().collect()));
            assert_eq!(verdict(&new, &old), "", "{keyword}");
            let refusal = verdict(&old, &new);
            assert!(!refusal.is_empty() && !refusal.contains("TOO_COMPLEX"), "{keyword} {refusal}");
        }
    }
    let table = "
        {'oneOf':[{'const':'a'},{'const':'b'},STR]} | {'oneOf':[{'const':'a'},{'const':'b'}]} | \
            VALUE_REFUSED /
        {'oneOf':[STR,STR]} | {'oneOf':[STR]} | COMBINED_TYPE_SUBSCHEMAS_OVERLAP /
        {'oneOf':[STR,{'const':'a'}]} | {'anyOf':[STR,{'const':'a'}]} | \
            COMBINED_TYPE_SUBSCHEMAS_OVERLAP /
        {'oneOf':[STR,{'type':'number'}]} | {'oneOf':[STR,{'type':'integer'}]} |";
    check_verdicts(Format::Json, expand, table);
}

#[test]
fn the_text_keeps_its_order_and_its_digits() {
    let schema = parse(Format::Json, r#"{ "type": "number", "maximum": 1.50 }"#);
    assert_eq!(schema.text(), r#"{"type":"number","maximum":1.50}"#);
    assert_eq!(schema.normalized_text().unwrap(), r#"{"maximum":1.50,"type":"number"}"#);
}

#[test]
fn a_ref_is_resolved_only_among_the_references() {
    for (text, expected) in [
        ("{'$ref':'file:///schema.json'}", "neither the schema nor a reference defines file:"),
        ("{'anyOf':[{'$ref':'#'}]}", "leads back to itself"),
        ("{'type':'text'}", "at #/type"),
        ("[]", "at #"),
    ] {
        let message = error(Format::Json, &expand(text));
        assert!(message.contains(expected), "{message}");
    }
    let text = expand(
        "{'$id':'https://example.com/a/b.json',\
          'properties':{'a':{'$ref':'../c.json#/$defs/a b'}}}",
    );
    let of = |name, kind: &str| {
        let imported = json!({"$defs": {"a b": {"type": kind}}}).to_string();
        Schema::parse(Format::Json, &text, &[Dependency::new(name, &imported)]).unwrap()
    };
    assert_eq!(
        verdict(&of("../c.json", "null"), &of("https://example.com/c.json", "string")),
        "TYPE_NARROWED /a"
    );
}

#[test]
fn comparisons_that_grow_exponentially_or_deep_are_bounded() {
    let requiring = |name: String| json!({"required": [name]});
    let choice =
        |at: usize| json!({"anyOf": (["a", "b"].map(|it| requiring(format!("{it}{at}"))))});
    let writer = json!({"allOf": Value::from_iter((0..40).map(choice))});
    // No branch of the reader is written like one of the writer.
    let branches = ["b39", "a39"].map(|name| json!({"required": [name], "properties": {}}));
    let reader = json!({"anyOf": branches});
    let [reader, writer] = [reader, writer].map(|it| parse(Format::Json, &it.to_string()));
    assert_eq!(verdict(&reader, &writer), "TOO_COMPLEX /");

    let chain = |end: Value| {
        let link = |it: usize| {
            (
                it.to_string(),
                json!({"properties": {"a": {"$ref": format!("#/definitions/{}", it + 1)}}}),
            )
        };
        let definitions = Value::from_iter((0..400).map(link).chain([("400".into(), end)]));
        parse(
            Format::Json,
            &json!({"$ref": "#/definitions/0", "definitions": definitions}).to_string(),
        )
    };
    assert_eq!(verdict(&chain(json!({})), &chain(json!({}))), "");
    assert_eq!(verdict(&chain(json!(false)), &chain(json!({}))), "TOO_COMPLEX /");
    let nested = (0..120).fold(json!({}), |inner, _| json!({"$schema": DRAFT, "not": inner}));
    parse(Format::Json, &nested.to_string());
}
