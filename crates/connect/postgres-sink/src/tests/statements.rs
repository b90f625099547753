//! The SQL for records.

use connect_api::data::logical::decimal_from_bytes;
use connect_api::data::{Field, Schema, SchemaAndValue, Struct, Type, Value};
use connect_api::sink::SinkRecord;
use connect_api::{Bytes, Origin, Record, Result, TimestampType};

use super::configuration::config;
use crate::sql::{Batch, ColumnType, Layout, Table, TableColumn};

/// The SQL for rows with a key `k` and a value `v` of type `column`. Null stands for a tombstone.
fn sql(settings: &str, schema: Schema, column: &str, rows: &[(i32, Value)]) -> Result<String> {
    let mapping = config(&format!("pk.mode=record_key pk.fields=k {settings}"))?.mapping;
    let schema = Schema::required(Type::Struct(vec![Field::new("v", schema)]));
    let records = Vec::from_iter(rows.iter().map(|(key, value)| {
        let value = (!value.is_null()).then(|| Struct::new(schema.clone(), vec![value.clone()]));
        let mut record = Record::new("t", SchemaAndValue::new(schema.clone(), value));
        record.key = SchemaAndValue::new(Schema::required(Type::Int32), *key);
        let timestamp_type = TimestampType::CreateTime;
        let origin = Origin { topic: "t".into(), partition: 0, offset: 0, timestamp_type };
        SinkRecord { record, origin }
    }));
    let columns = [("\"k\"", "int4"), ("\"v\"", column)].map(|(name, kind)| {
        let column_type = ColumnType::named(kind, kind.starts_with('_'));
        (name.to_owned(), TableColumn { column_type, ..TableColumn::default() })
    });
    let (table, mut batch, mut sql) = (Table(columns.into()), Batch::new(&mapping), String::new());
    for record in &records {
        let mut layout = Layout::new(&mapping, &record.record)?;
        assert!(table.bind(&mut layout, &mapping));
        let index = batch.layout_for(&record.record).unwrap_or_else(|| batch.add_layout(layout));
        batch.push(index, record)?;
    }
    batch.write_sql(&mut sql, &batch.rows);
    Ok(sql)
}

#[track_caller]
fn check(schema: Schema, value: impl Into<Value>, column: &str, expected: &str) {
    let settings = "insert.mode=update db.timezone=Asia/Kolkata";
    let sql = sql(settings, schema, column, &[(1, value.into())]).unwrap();
    assert_eq!(sql, format!(r#"UPDATE "t" SET "v"={expected} WHERE "k"='1';"#));
}

fn debezium(kind: Type, name: &str) -> Schema {
    Schema::builder(kind).name(format!("io.debezium.{name}")).parameter("length", "11").build()
}

fn text() -> Schema {
    Schema::optional(Type::String)
}

#[test]
fn a_repeated_key_or_a_delete_ends_the_statement() {
    let rows = [(1, "a".into()), (2, "b".into()), (1, "c".into()), (2, Value::Null)];
    let sql = sql("insert.mode=upsert delete.enabled=true", text(), "text", &rows).unwrap();
    let head = r#"INSERT INTO "t" AS t ("k","v") OVERRIDING SYSTEM VALUE VALUES"#;
    let tail = r#"ON CONFLICT ("k") DO UPDATE SET "v"=excluded."v";"#;
    let delete = r#"DELETE FROM "t" WHERE "k"='2';"#;
    assert_eq!(sql, format!("{head} ('1','a'),('2','b') {tail}{head} ('1','c') {tail}{delete}"));
}

#[test]
fn text_stays_text() {
    check(text(), r"'); \", "text", r"E'''); \\'");
    let items = Value::Array(vec!["a\"'".into(), Value::Null, "NULL".into()]);
    let array = Schema::required(Type::Array(text()));
    check(array.clone(), items.clone(), "_text", r#"E'{"a\\"''",NULL,"NULL"}'"#);
    check(array, items, "jsonb", r#"E'["a\\"''",null,"NULL"]'"#);
    assert!(sql("", text(), "text", &[(1, "\0".into())]).unwrap_err().message.contains("NUL"));
}

#[test]
fn times_keep_their_precision_and_era() {
    let micros = || debezium(Type::Int64, "time.MicroTimestamp");
    check(micros(), -1_i64, "timestamp", "'1969-12-31 23:59:59.999999+00'");
    check(micros(), i64::MIN, "timestamp", "'-infinity'");
    check(micros(), 7_i64, "int8", "'7'");
    let timestamp = Schema::timestamp().build();
    let precise = Value::date(-1, 456_000);
    check(timestamp.clone(), precise, "timestamp", "'1970-01-01 05:29:59.999456000+05:30:00'");
    check(Schema::time().build(), Value::date(1, 2000), "time", "'00:00:00.001002000'");
    check(timestamp, Value::Date(1), "timestamp", "'1970-01-01 05:30:00.001+05:30:00'");
    check(debezium(Type::Int32, "time.Date"), -719_163, "date", "'0001-12-31 BC'");
    check(debezium(Type::Int64, "time.MicroDuration"), -1_i64, "interval", "'-00:00:00.000001'");
    let zoned = debezium(Type::String, "time.ZonedTimestamp");
    check(zoned, "-0043-03-15T00:00:00Z", "timestamptz", "'0044-03-15T00:00:00Z BC'");
}

#[test]
fn debeziums_encodings_are_decoded() {
    check(debezium(Type::Bytes, "data.Bits"), Bytes::from(vec![2, 1]), "bit", "'00100000010'");
    check(text(), r#"{"a":"b","c":null}"#, "hstore", r#"'"a"=>"b","c"=>NULL'"#);
    let unchanged = r#""v""#;
    check(text(), "__debezium_unavailable_value", "text", unchanged);
    let array = |kind| Schema::required(Type::Array(Schema::required(kind)));
    let floats = b"__debezium_unavailable_value".map(|byte| f64::from(byte).into());
    check(array(Type::Float64), Value::Array(floats.into()), "_float8", unchanged);
    let uuid = "b68a35a7-17ad-35b3-af2a-ae46edb4545a".into();
    check(array(Type::String), Value::Array(vec![uuid]), "_uuid", unchanged);
    check(debezium(Type::Int32, "time.Date"), 2_146_033_979, "date", "'infinity'");
}

#[test]
fn an_inserted_placeholder_is_an_error_unless_detection_is_off() {
    for column in ["text", "jsonb", "_int4"] {
        let insert = |settings| sql(settings, text(), column, &[(1, "?".into())]);
        let error = insert("klamm.unavailable.value.placeholder=?").unwrap_err();
        assert!(error.message.contains("REPLICA IDENTITY FULL"), "{error}");
        assert!(insert("klamm.unavailable.value.placeholder=").unwrap().ends_with(",'?');"));
    }
}

#[test]
fn a_plain_number_is_not_read_as_a_time() {
    let error = sql("", Schema::required(Type::Int32), "time", &[(1, 120_000.into())]).unwrap_err();
    assert!(error.message.contains("TimestampConverter"));
}

#[test]
fn a_whole_decimal_fits_an_integer_column() {
    for (unscaled, scale, text) in
        [(100, 1, "'10'"), (100, 0, "'100'"), (0, 10, "'0'"), (110, 2, "'1.10'")]
    {
        let schema = Schema::builder(Type::Bytes).name(Schema::DECIMAL).build();
        check(schema, decimal_from_bytes(&[unscaled], scale), "int4", text);
    }
}

#[test]
fn null_stays_null_in_an_optional_field_unless_the_key_is_set() {
    let field = Schema::builder(Type::Int32).optional().default_value(7).build();
    let schema = Schema::required(Type::Struct(vec![Field::new("n", field)]));
    let value = Value::from(Struct::new(schema.clone(), vec![Value::Null]));
    for (settings, expected) in [("", "null"), ("replace.null.with.default=true", "7")] {
        let sql = sql(settings, schema.clone(), "jsonb", &[(1, value.clone())]).unwrap();
        assert!(sql.contains(&format!(r#"{{"n":{expected}}}"#)), "{sql}");
    }
}
