//! With default settings, the plugins deliver each value unchanged, also where Kafka's do not.

use connect_api::data::{Schema, SchemaAndValue, Value};
use connect_api::{ConfigMap, Converter, ConverterRole, Factory, Record, Result};

use crate::JsonConverter;

/// An optional and a required field, each with a default.
const DEFAULTS: &str = "{'type':'struct','fields':[\
    {'field':'a','type':'int32','optional':true,'default':1},\
    {'field':'b','type':'int32','default':2}]}";

fn factory(name: &str) -> Factory {
    crate::plugins().into_iter().find(|it| it.class.ends_with(name)).unwrap().factory
}

/// Parses `key=value` pairs between semicolons.
fn config(settings: &str) -> ConfigMap {
    settings.split(';').filter_map(|pair| pair.split_once('=')).collect()
}

fn converter(name: &str, settings: &str) -> Box<dyn Converter> {
    match factory(name) {
        Factory::Converter(new) => new(&config(settings), ConverterRole::Value).unwrap(),
        Factory::HeaderConverter(new) => new(&config(settings)).unwrap(),
        _ => panic!("{name} is no converter"),
    }
}

/// Reads JSON with single quotes.
fn read(settings: &str, schema: &str, payload: &str) -> Result<SchemaAndValue> {
    let text = format!("{{'schema':{schema},'payload':{payload}}}").replace('\'', "\"");
    converter("JsonConverter", settings).decode("t", Some(&text.into()))
}

/// Plain JSON with single quotes.
fn written(data: &SchemaAndValue) -> String {
    let bytes = JsonConverter::schemaless().encode("t", data).unwrap().unwrap();
    str::from_utf8(&bytes).unwrap().replace('"', "'")
}

fn transformed(name: &str, settings: &str, data: SchemaAndValue) -> SchemaAndValue {
    let Factory::Transformation(new) = factory(&format!("{name}$Value")) else { panic!("{name}") };
    new(&config(settings)).unwrap().apply(Record::new("t", data), None).unwrap().unwrap().value
}

#[test]
fn a_default_fills_only_a_required_or_absent_field_unless_the_key_is_set() {
    let check = |settings, payload, expected| {
        assert_eq!(written(&read(settings, DEFAULTS, payload).unwrap()), expected, "{settings}");
    };
    check("", "{'a':null,'b':null}", "{'a':null,'b':2}");
    check("", "{}", "{'a':1,'b':2}");
    check("replace.null.with.default=true", "{'a':null,'b':null}", "{'a':1,'b':2}");
    check("replace.null.with.default=false", "{'b':3}", "{'a':null,'b':3}");
}

#[test]
fn null_stays_null_in_transforms_and_headers() {
    let data = read("replace.null.with.default=false", DEFAULTS, "{'a':null,'b':3}").unwrap();
    for (name, settings) in [
        ("Cast", "spec=a:string"),
        ("Flatten", ""),
        ("HeaderFrom", "fields=b;headers=b;operation=move"),
        ("InsertField", "topic.field=t"),
        ("MaskField", "fields=b"),
        ("ReplaceField", "exclude=b"),
        ("SetSchemaMetadata", "schema.name=n"),
        ("TimestampConverter", "field=c;target.type=unix"),
    ] {
        let result = transformed(name, settings, data.clone()).value;
        assert_eq!(result.get("a"), Some(&Value::Null), "{name}");
    }
    assert_eq!(transformed("ExtractField", "field=a", data.clone()).value, Value::Null);
    let header = converter("SimpleHeaderConverter", "").encode("t", &data).unwrap().unwrap();
    assert_eq!(header, r#"{"a":null,"b":3}"#);
}

#[test]
fn a_number_without_a_schema_keeps_its_digits() {
    for number in ["18446744073709551615", "-9223372036854775809", "169299987.35345112", "1E+400"] {
        let data = read("", "null", &format!("{{'a':{{'n':{number}}}}}")).unwrap();
        let flat = transformed("Flatten", "", data);
        assert_eq!(written(&flat), format!("{{'a.n':{number}}}"));
        let text = transformed("Cast", "spec=a.n:string", flat);
        assert_eq!(written(&text), format!("{{'a.n':'{number}'}}"));
    }
    for number in ["0.30000000000000004", "1.500000000000000000000", "0e-999", "1e300"] {
        assert_eq!(
            read("", "null", number).unwrap().value,
            Value::Float64(number.parse().unwrap())
        );
    }
}

#[test]
fn a_value_that_does_not_fit_its_schema_is_invalid() {
    for (kind, valid, invalid) in [
        ("'double'", "19.99", "'19.99'"),
        ("'float'", "1e38", "1e39"),
        ("'int8'", "-128", "128"),
        ("'int32'", "1.0e3", "1.5"),
        ("'int64'", "0.0", "18446744073709551615"),
        ("'int64','name':'org.apache.kafka.connect.data.Timestamp'", "1", "18446744073709551617"),
        ("'boolean'", "false", "'true'"),
        ("'string'", "'7'", "7"),
        ("'bytes'", "'AQ=='", "7"),
        ("'array','items':{'type':'int8'}", "[7]", "7"),
    ] {
        let schema =
            format!("{{'type':'struct','fields':[{{'field':'f','optional':true,'type':{kind}}}]}}");
        read("", &schema, &format!("{{'f':{valid}}}")).unwrap();
        let error = read("", &schema, &format!("{{'f':{invalid}}}")).unwrap_err();
        assert!(error.message.contains("field \"f\""), "{error}");
    }
    assert_eq!(read("", "{'type':'int8','default':'none'}", "7").unwrap().value, Value::Int8(7));
}

#[test]
fn a_header_gets_a_type_only_if_that_keeps_its_value() {
    let mut converter = converter("SimpleHeaderConverter", "");
    let mut read = |text: &'static str| converter.decode("t", Some(&text.into())).unwrap().value;
    let numbers = ["00501", "+43123", "1,2", "12:30", "1e5", "1.10", "3.14159265358979", " 7"];
    for text in numbers.into_iter().chain(["2020-13-45", "[007]", "[1] and more", r#"["a\"b"]"#]) {
        assert_eq!(read(text), text.into());
    }
    assert_eq!(read("501"), Value::Int16(501));
    assert_eq!(read("0.5"), Value::Float32(0.5));
    assert_eq!(read("1.0"), Value::Int8(1));
    assert_eq!(read("0.0001"), Value::Float32(0.0001));
    assert_eq!(read("1970-01-02T00:00:00.000Z"), Value::Date(86_400_000));
    assert_eq!(read(r#"["a b", "c"]"#), Value::Array(vec!["a b".into(), "c".into()]));
}

#[test]
fn the_digits_after_the_seconds_are_a_fraction() {
    let convert = |settings: &str, data| transformed("TimestampConverter", settings, data);
    for (format, text, microseconds) in [
        ("yyyy-MM-dd HH:mm:ss.SSSSSS", "1970-01-01 00:00:01.123456", 1_123_456_i64),
        ("dd.MM.yyyy HH:mm:ss,SSSSSSX", "31.12.1969 23:59:59,999999Z", -1),
        ("HHmmssSSSSSS", "000001000020", 1_000_020),
        ("ss.S 'S.S'", "01.005 S.S", 1_005_000),
    ] {
        let settings =
            |target| format!("format={format};unix.precision=microseconds;target.type={target}");
        let time = convert(&settings("Timestamp"), SchemaAndValue::schemaless(text));
        assert_eq!(convert(&settings("unix"), time.clone()).value, microseconds.into());
        assert_eq!(convert(&settings("string"), time).value, text.into());
    }
    let colon = convert("format=ss:SSS;target.type=unix", SchemaAndValue::schemaless("01:250000"));
    assert_eq!(colon.value, 1250_i64.into());
    for (text, at_ms) in [("01.5", 1500), ("01.250000", 1250), ("01.250", 1250)] {
        let time = convert("format=ss.SSS;target.type=Timestamp", SchemaAndValue::schemaless(text));
        assert_eq!(time.value, Value::Date(at_ms));
    }
}

#[test]
fn a_date_that_does_not_exist_is_invalid() {
    let Factory::Transformation(new) = factory("TimestampConverter$Value") else { panic!() };
    for (format, text, exists) in [
        ("MM/dd/yyyy", "28/08/2025", false),
        ("yyyy-MM-dd", "0000-00-00", false),
        ("yyyy-MM-dd", "2025-02-29", false),
        ("yyyy-MM-dd HH:mm:ss.SSS", "2025-02-28 25:00:00.000", false),
        ("HH:mm:ss", "10:61:00", false),
        ("yyyy-MM-dd", "2024-02-29T10:00", true),
        ("yyyy-MM-dd HH:mm:ss", "2016-12-31 23:59:60", true),
        ("yyyy-MM-dd HH:mm", "2025-02-28 24:00", true),
        ("ss", "1756393260", true),
    ] {
        let mut converter = new(&config(&format!("format={format};target.type=unix"))).unwrap();
        let record = Record::new("t", SchemaAndValue::schemaless(text));
        assert_eq!(converter.apply(record, None).is_ok(), exists, "{text}");
    }
}

#[test]
fn a_schema_decides_the_unit_of_a_time_unless_the_key_is_set() {
    let schema = Schema::builder(connect_api::data::Type::Int64);
    let data =
        SchemaAndValue::new(schema.name("io.debezium.time.MicroTimestamp").build(), 2000_i64);
    let convert = |settings| transformed("TimestampConverter", settings, data.clone()).value;
    assert_eq!(convert("target.type=Timestamp"), Value::Date(2));
    assert_eq!(convert("target.type=Timestamp;unix.precision=milliseconds"), Value::Date(2000));
    assert_eq!(convert("target.type=unix"), data.value);
}
