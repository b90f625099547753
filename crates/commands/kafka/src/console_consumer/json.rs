//! Formats a record as a JSON object. `coordinated` decodes the records of coordinators.

use client::{ConsumerRecord, Header};
use terminal::json_line::{Object, array};

use super::deserializer::Deserializer;
use super::formatter::type_of;

/// Returns the record with all its fields. The deserializers apply to the headers, the key and the
/// value. Bytes without a deserializer are printed as text, or in base64 if they are not UTF-8.
///
/// # Errors
/// Fails with Kafka's message if a deserializer rejects the bytes.
pub(super) fn object(
    record: &ConsumerRecord,
    [of_headers, of_key, of_value]: [Option<Deserializer>; 3],
) -> Result<Object, String> {
    let headers = record.headers.iter().map(|Header { key, value }| {
        let header = Object::new().with("key", key.as_str());
        let header = with_field(header, "value", value.as_deref(), of_headers)?;
        Ok(header.finish())
    });
    let headers = headers.collect::<Result<Vec<_>, String>>()?;
    let object = place(record).with_json("headers", &array(headers.into_iter()));
    let object = with_field(object, "key", record.key.as_deref(), of_key)?;
    with_field(object, "value", record.value.as_deref(), of_value)
}

/// Returns an object with the record's topic, partition, offset and timestamp.
pub(super) fn place(record: &ConsumerRecord) -> Object {
    Object::new()
        .with("topic", &*record.topic)
        .with("partition", record.partition)
        .with("offset", record.offset)
        .with("timestamp", record.timestamp)
        .with("timestampType", type_of(record))
}

/// Adds a field to `object`. Null stays null, and is not passed to the deserializer.
fn with_field(
    object: Object,
    name: &str,
    bytes: Option<&[u8]>,
    deserializer: Option<Deserializer>,
) -> Result<Object, String> {
    let (Some(bytes), Some(deserializer)) = (bytes, deserializer) else {
        return Ok(object.with_bytes(name, bytes));
    };
    let mut text = Vec::new();
    deserializer.write(bytes, &mut text)?;
    Ok(object.with_bytes(name, Some(&text)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::test_record;

    #[test]
    fn a_record_is_an_object_with_all_there_is_of_it() {
        let mut record = test_record(2, 7);
        record.value = Some(5_i64.to_be_bytes().to_vec().into());
        record.timestamp = 9;
        let header = |key: &str, value| Header { key: key.to_owned(), value };
        record.headers = vec![header("h", Some("1".into())), header("h", None)];
        let place =
            r#"{"topic":"t","partition":2,"offset":7,"timestamp":9,"timestampType":"CreateTime""#;
        let headers = r#""headers":[{"key":"h","value":"1"},{"key":"h","value":null}],"key":null"#;
        let check = |deserializer, value: &str| {
            let object = object(&record, [None, None, deserializer]).map(Object::finish);
            assert_eq!(object, Ok(format!("{place},{headers},{value}}}")));
        };
        let long = "org.apache.kafka.common.serialization.LongDeserializer";
        check(Deserializer::of_class(long), r#""value":"5""#);
        check(None, r#""value":"\u0000\u0000\u0000\u0000\u0000\u0000\u0000\u0005""#);
        let short = "org.apache.kafka.common.serialization.ShortDeserializer";
        let refused = object(&record, [None, None, Deserializer::of_class(short)]);
        assert!(refused.is_err());
    }
}
