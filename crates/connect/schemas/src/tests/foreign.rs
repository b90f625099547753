//! Schemas and records that other programs have written.

use connect_api::ConfigMap;
use connect_api::data::{SchemaAndValue, Value};
use schema::{Definition, Dynamic, Part, Registry};

use super::URL;
use crate::avro::AvroMapping;
use crate::converter::Mapping;
use crate::extra::{ExtendedSchemas, Extra};
use crate::json::JsonMapping;
use crate::options::Options;
use crate::protobuf::ProtobufMapping;

/// The data that a sink gets. `replacement` takes the place of the valid record's payload.
fn convert<M: Mapping>(
    settings: &[(&str, &str)],
    (text, json): (&str, &str),
    replacement: Option<&str>,
) -> Result<SchemaAndValue, String> {
    let registry = Registry::new([URL]).unwrap();
    let definition = Definition::parse(M::FORMAT, text).unwrap();
    let value = Dynamic { definition: Some(definition), json: json.to_owned() };
    let mut bytes = Vec::new();
    registry.blocking(|| registry.encode(("t", Part::Value), &value, false, &mut bytes)).unwrap();
    if let Some(payload) = replacement {
        bytes.splice(5.., payload.bytes());
    }
    let opened = registry.open(&bytes, None).unwrap();
    let config = ConfigMap::from_iter(settings.iter().copied().chain([URL]));
    let (options, mut extra) = (Options::read(&config, M::FORMAT).unwrap(), Extra::default());
    let schema = M::connect_schema(options, &opened.definition()).unwrap();
    let data = M::read(options, schema, &opened, &mut extra).map_err(|it| it.to_string())?;
    let data = ExtendedSchemas::default().attach(data, extra, &opened).unwrap();
    data.value.as_struct().into_iter().for_each(|fields| fields.validate().unwrap());
    Ok(data)
}

fn read<M: Mapping>(text: &str, json: &str) -> String {
    convert::<M>(&[], (text, json), None).unwrap().value.to_string()
}

/// Each line has a schema, a record and the result, separated by bars.
fn check_json(lines: &str) {
    for line in lines.replace('\'', "\"").split(';') {
        let [schema, json, expected] = Vec::from_iter(line.split('|').map(str::trim))[..] else {
            panic!("{line}")
        };
        let read =
            read::<JsonMapping>(schema, json).replace("io.confluent.connect.json.OneOf.", "");
        assert_eq!(read, expected, "{schema}");
    }
}

#[test]
fn json_gets_the_right_alternative() {
    check_json(
        "{'oneOf':[{'properties':{'k':{'const':'a'}}},{'properties':{'k':{'const':'b'}}}]}
           | {'k':'b'} | Struct{field.1=Struct{k=b}};
         {'type':['number','string']} | 'NaN' | Struct{field.1=NaN};
         {'type':['number','integer']} | 1234567890123456789 | Struct{field.1=1234567890123456789};
         {'type':'integer'} | 1e3 | 1000;
         {'items':{'enum':[null,'a']},'type':'array'} | [null,'a'] | [null, a]",
    );
}

#[test]
fn json_of_any_shape_and_recursive_types_arrive_as_text() {
    check_json(
        "{'properties':{'p':{'type':'object'}}} | {'p':{'a':[1,null]}} | Struct{p={'a':[1,null]}};
         {'properties':{'p':{'type':'array'}}} | {'p':['a',1]} | Struct{p=['a',1]};
         {'properties':{'p':{}}} | {'p':'a'} | Struct{p='a'};
         {'properties':{'n':{'type':'integer'},'next':{'$ref':'#'}}}
           | {'n':1,'next':{'n':2}} | Struct{n=1,next={'n':2}};
         {'$ref':'#/$defs/A','$defs':{'A':{'properties':{'b':{'$ref':'#b'}}},
           'B':{'$anchor':'b','properties':{'a':{'$ref':'#/$defs/A'}}}},
           '$schema':'https://json-schema.org/draft/2020-12/schema'}
           | {'b':{'a':{}}} | Struct{b={'a':{}}};
         {'allOf':[{'properties':{'n':{'$ref':'#'}}},{'properties':{'n':{'$ref':'#'}}}]}
           | {'n':{'n':{}}} | Struct{n={'n':{}}}",
    );
}

#[test]
fn the_parts_of_a_json_object_become_one_struct() {
    check_json(
        "{'allOf':[{'$ref':'#/definitions/E'},{'properties':{'item':{'type':'string'},
           'data':{'properties':{'n':{'type':'integer'}}}}}],
           'definitions':{'E':{'properties':{'id':{'type':'string'},'data':{'type':'object'}}}}}
           | {'id':'1','item':'lamp','data':{'n':2}} | Struct{id=1,data=Struct{n=2},item=lamp};
         {'properties':{'id':{'type':'string'}},'oneOf':[
           {'properties':{'v':{'type':'string'},'a':{'type':'integer','default':1}}},
           {'properties':{'v':{'type':'integer'}},'required':['v']}]}
           | {'id':'1','v':2} | Struct{id=1,v=2};
         {'properties':{'p':{'allOf':[{'type':'string'},{'minLength':1}]}}}
           | {'p':'a'} | Struct{p=a}",
    );
}

#[test]
fn json_values_that_no_field_can_hold_arrive_in_the_added_field() {
    check_json(
        "{'properties':{'a':{'type':'array','items':{'properties':{}}}}}
           | {'a':[{'x/y':1}],'b':null}
           | Struct{a=[Struct{}],_klamm_extra={'/a/0/x~1y':1,'/b':null}};
         {'properties':{'n':{'type':'integer'},'m':{'type':'integer'}},'required':['n']}
           | {'n':18446744073709551615,'m':1}
           | Struct{m=1,_klamm_extra={'/n':18446744073709551615}};
         {'properties':{'n':{'type':'number'},'m':{'type':'number'}}}
           | {'n':9007199254740993,'m':0.5000000000000000}
           | Struct{n=9.007199254740992E15,m=0.5,_klamm_extra={'/n':9007199254740993}};
         {'properties':{'s':{'type':['string','null'],'default':'a'}}}
           | {'s':null} | Struct{};
         {'properties':{'s':{'type':['string','null'],'default':'a'}}} | {} | Struct{s=a};
         {'type':'integer'} | 18446744073709551615 | 18446744073709551615",
    );
}

#[test]
fn an_omitted_property_is_null_unless_the_setting_forbids_that_and_invalid_json_is_refused() {
    let schema =
        r#"{"properties":{"id":{"type":"string"},"note":{"type":"string"}},"required":["id"]}"#;
    let record = (schema, r#"{"id":"1"}"#);
    assert_eq!(read::<JsonMapping>(record.0, record.1), "Struct{id=1}");
    let explicit =
        convert::<JsonMapping>(&[("use.optional.for.nonrequired", "false")], record, None);
    assert_eq!(explicit.unwrap_err(), "at /note: a required value is null or missing");
    for invalid in ["{}", r#"{"id":"1","note":2}"#] {
        convert::<JsonMapping>(&[], record, Some(invalid)).unwrap_err();
    }
}

#[test]
fn avro_may_be_recursive_and_have_null_fields_and_unions_of_similar_names() {
    let text = r#"{"type":"record","name":"L","fields":[{"name":"none","type":"null"},
        {"name":"next","type":["null","L"]},{"name":"u","type":[
        {"type":"enum","name":"a.E","symbols":["X"]},
        {"type":"enum","name":"b.E","symbols":["Y"]}]}]}"#;
    let json = r#"{"none":null,"next":{"none":null,"next":null,"u":"X"},"u":{"b.E":"Y"}}"#;
    let expected = r#"Struct{next={"none":null,"next":null,"u":"X"},u=Struct{b.E=Y}}"#;
    assert_eq!(read::<AvroMapping>(text, json), expected);
}

#[test]
fn an_avro_time_keeps_its_unit() {
    let text = r#"{"type":"long","logicalType":"timestamp-micros"}"#;
    let definition = Definition::parse(AvroMapping::FORMAT, text).unwrap();
    let schema = AvroMapping::connect_schema(super::avro_options("false"), &definition);
    assert_eq!(schema.unwrap().unwrap().name.as_deref(), Some("io.debezium.time.MicroTimestamp"));
}

#[test]
fn json_without_a_shape_keeps_the_digits_of_its_numbers() {
    check_json("{} | [0.5,1.123456789012345678] | [0.5, 1.123456789012345678]");
}

#[test]
fn an_invalid_avro_default_is_ignored() {
    let text =
        r#"{"type":"record","name":"R","fields":[{"name":"a","type":"string","default":null}]}"#;
    let definition = Definition::parse_tolerantly(AvroMapping::FORMAT, text).unwrap();
    let schema = AvroMapping::connect_schema(super::avro_options("false"), &definition);
    assert!(schema.unwrap().unwrap().fields()[0].schema.default.is_null());
}

#[test]
fn protobuf_loses_no_value() {
    let text = "syntax = 'proto2'; import 'google/protobuf/timestamp.proto';
        import 'google/protobuf/struct.proto'; message A { optional uint64 n = 1;
        optional google.protobuf.Timestamp at = 2; optional google.protobuf.Struct any = 3;
        optional A next = 4; extensions 9; } extend A { optional int32 more = 9; }";
    let read = |json| read::<ProtobufMapping>(text, json);
    let large = r#"{"n":"18446744073709551615"}"#;
    assert_eq!(read(large), r#"Struct{_klamm_extra={"/n":"18446744073709551615"}}"#);
    let exact = read(r#"{"at":"2026-01-01T00:00:00.000001Z"}"#);
    assert!(exact.ends_with(r#"_klamm_extra={"/at":"2026-01-01T00:00:00.000001Z"}}"#), "{exact}");
    let nested = read(r#"{"any":{"a":[true]},"next":{"n":"1"}}"#);
    assert_eq!(nested, r#"Struct{any={"a":[true]},next={"n":"1"}}"#);
    assert_eq!(read(r#"{"[more]":7}"#), r#"Struct{_klamm_extra={"/[more]":7}}"#);
}

#[test]
fn a_record_that_cannot_have_the_extra_field_arrives_as_text_instead_of_rounded() {
    check_json(
        "{'type':'array','items':{'type':'number'}} | [0.5] | [0.5];
         {'type':'array','items':{'type':'number'}}
           | [0.12345678901234567891] | [0.12345678901234567891];
         {'type':'array','items':{'properties':{}}} | [{'a':1}] | [{'a':1}]",
    );
    let text = "syntax = 'proto3'; package google.type;
        message TimeOfDay { int32 hours = 1; int32 nanos = 4; }";
    let value = |json| convert::<ProtobufMapping>(&[], (text, json), None).unwrap().value;
    assert_eq!(value(r#"{"hours":1,"nanos":2000000}"#), Value::Date(3_600_002));
    assert_eq!(value(r#"{"hours":1,"nanos":2}"#), r#"{"hours":1,"nanos":2}"#.into());
}

#[test]
fn a_date_without_a_year_or_a_day_keeps_its_fields() {
    let date = "message Date { int32 year = 1; int32 month = 2; int32 day = 3; }";
    let alone = format!("syntax = 'proto3'; package google.type; {date}");
    let nested = "syntax = 'proto3'; import 'google/type/date.proto';
        message A { google.type.Date on = 1; }";
    for json in [r#"{"year":0,"month":11,"day":7}"#, r#"{"year":2026,"month":11,"day":0}"#] {
        assert_eq!(read::<ProtobufMapping>(&alone, json), json);
        let read = read::<ProtobufMapping>(nested, &format!(r#"{{"on":{json}}}"#));
        assert_eq!(read, format!(r#"Struct{{_klamm_extra={{"/on":{json}}}}}"#));
    }
}
