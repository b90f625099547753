//! Cases that the comparison with Debezium in tests/compat/connect-cdc does not cover.

use super::*;
use crate::config::tests::config;
use crate::schemas::{fields, long, string, structure};

/// The values that a delete event and its tombstone become.
fn delete(keys: &str) -> Result<Vec<String>> {
    let row = Schema::optional(fields([long("id")]));
    // Extra values can give one of the rows another schema.
    let other = Schema::optional(fields([long("id"), string("undeclared")]));
    let kind = fields([("before", row.clone()), ("after", other), string("op")]);
    let envelope = Schema::builder(kind).name("t.Envelope").build();
    let values = vec![structure(&row, vec![1_i64.into()]), Value::Null, "d".into()];
    let mut transform = create(&config(keys))?;
    let mut results = Vec::new();
    for value in [record_part(&envelope, values), SchemaAndValue::NULL] {
        let record = transform.apply(Record::new("t", value), None)?;
        results.extend(record.map(|record| record.value.value.to_string()));
    }
    Ok(results)
}

#[test]
fn deprecated_keys_apply_unless_their_successor_is_set() {
    let rewrite = "delete.handling.mode=rewrite drop.tombstones=false";
    assert_eq!(delete(rewrite).unwrap(), ["Struct{id=1,__deleted=true}", "null"]);
    assert_eq!(delete("drop.tombstones=false").unwrap(), ["null"]);
    assert!(delete(&format!("{rewrite} delete.tombstone.handling.mode=drop")).unwrap().is_empty());
}

#[test]
fn an_unknown_or_duplicate_field_is_named() {
    for (keys, message) in [
        ("add.fields=before.idd", "no field idd"),
        ("route.by.field=region", "no field region"),
        ("add.fields=op:id add.fields.prefix=", "add field id"),
        ("add.headers=op:", "add.headers"),
    ] {
        assert!(delete(keys).unwrap_err().message.contains(message), "{keys}");
    }
}
