//! The typed and dynamic serdes, with a registry in memory.

#![cfg(test)]

use klamm_schema::client::Record;
use klamm_schema::prost_reflect::prost_types::Timestamp;
use klamm_schema::{
    Avro, AvroType, Decode, Definition, Dynamic, Encode, ErrorKind, Format, JsonSchema,
    JsonSchemaType, Part, Protobuf, Registry, Result,
};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
struct User {
    id: i64,
    name: Option<String>,
}

impl AvroType for User {
    const SCHEMA: &str = r#"{"type": "record", "name": "app.User", "fields": [
        {"name": "id", "type": "long"},
        {"name": "name", "type": ["null", "string"], "default": null}]}"#;
}

impl JsonSchemaType for User {
    const SCHEMA: &str = r#"{"title": "User", "properties": {"id": {"minimum": 1}}}"#;
}

fn registry(settings: &[(&str, &str)]) -> Registry {
    Registry::new([&[("schema.registry.url", "mock://")], settings].concat()).unwrap()
}

fn user(id: i64) -> User {
    User { id, name: Some("a".into()) }
}

async fn written(registry: &Registry, value: &impl Encode) -> Result<Record> {
    let mut record = Record::tombstone("t", "k");
    registry.write(&mut record, Part::Value, value).await.map(|()| record)
}

async fn read<T: Decode>(registry: &Registry, record: &Record) -> T {
    registry.read(record, Part::Value).await.unwrap().unwrap()
}

#[tokio::test]
async fn each_format_comes_back_with_its_id_in_the_payload_or_in_a_header() {
    let time = Protobuf(Timestamp { seconds: 1, nanos: 0 });
    for (class, header_count) in [("PrefixSchemaIdSerializer", 0), ("HeaderSchemaIdSerializer", 1)]
    {
        let registry = registry(&[("value.schema.id.serializer", class)]);
        let record = written(&registry, &Avro(user(1))).await.unwrap();
        assert_eq!(record.headers.len(), header_count);
        assert_eq!(read::<Avro<User>>(&registry, &record).await.0, user(1));
        assert_eq!(
            read::<Dynamic>(&registry, &record).await.json,
            r#"{"id":1,"name":{"string":"a"}}"#
        );
        let record = written(&registry, &JsonSchema(user(2))).await.unwrap();
        assert_eq!(read::<JsonSchema<User>>(&registry, &record).await.0, user(2));
        let record = written(&registry, &time).await.unwrap();
        assert_eq!(read::<Protobuf<Timestamp>>(&registry, &record).await, time);
        let wrong = registry.read::<Avro<User>>(&record, Part::Value).await;
        assert_eq!(wrong.unwrap_err().kind(), ErrorKind::Data);
    }
}

#[tokio::test]
async fn a_type_reads_an_older_version_and_a_dynamic_value_uses_the_latest() {
    let old = r#"{"type":"record","name":"app.User","fields":[{"name":"id","type":"int"}]}"#;
    let (registry, json) = (registry(&[]), r#"{"id":7}"#.to_owned());
    let latest = Dynamic { definition: None, json };
    assert_eq!(written(&registry, &latest).await.unwrap_err().kind(), ErrorKind::Refused);
    let definition = Some(Definition::parse(Format::Avro, old).unwrap());
    let record = written(&registry, &Dynamic { definition, ..latest.clone() }).await.unwrap();
    assert_eq!(read::<Avro<User>>(&registry, &record).await.0, User { id: 7, name: None });
    assert_eq!(written(&registry, &latest).await.unwrap().value, record.value);
}

#[tokio::test]
async fn the_strategy_names_the_subject() {
    for (class, subject) in [
        ("TopicNameStrategy", "t-value"),
        ("io.confluent.kafka.serializers.subject.RecordNameStrategy", "app.User"),
        ("TopicRecordNameStrategy", "t-app.User"),
    ] {
        let registry = registry(&[("value.subject.name.strategy", class)]);
        written(&registry, &Avro(user(1))).await.unwrap();
        assert_eq!(registry.get("/schemas/ids/1/subjects").await.unwrap().unwrap()[0], subject);
    }
}

#[tokio::test]
async fn only_a_bad_record_is_an_error_of_the_data() {
    let failure = async |settings: &[_]| {
        written(&registry(settings), &JsonSchema(user(0))).await.unwrap_err().kind()
    };
    assert_eq!(failure(&[("json.fail.invalid.schema", "true")]).await, ErrorKind::Data);
    assert_eq!(failure(&[("auto.register.schemas", "false")]).await, ErrorKind::Refused);
    for text in ["plain", "\0text that starts with a zero byte"] {
        let read = registry(&[]).read::<Dynamic>(&Record::new("t", text), Part::Value).await;
        assert_eq!(read.unwrap_err().kind(), ErrorKind::Data);
    }
}
