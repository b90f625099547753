//! Validation with the built-in plugins and a sink that rejects unknown keys.

use connect_api::Plugins;
use connect_api::config::{ConfigDef, ConfigKey, ConfigType};

use super::*;
use crate::variables::tests::resolve;

const SOURCE: &str = "name=n connector.class=FileStreamSource topic=t";
const SINK: &str = "name=n connector.class=FileStreamSink topics=t";
const STRICT: &str = "name=n connector.class=Strict topics=t";

fn catalog() -> Catalog {
    let plugins = Plugins::default().with(connect_plugins::plugins());
    let sink = plugins.iter().find(|plugin| matches!(plugin.factory, Factory::Sink(_))).unwrap();
    let config_def = || {
        ConfigDef::new([ConfigKey::new("password", ConfigType::Password, "")])
            .reject_other_keys(|key| key == "harmless")
    };
    let strict = Plugin { class: "test.Strict", config_def, ..sink.clone() };
    Catalog::new(plugins.with([strict]))
}

fn pairs(text: &str) -> Resolved {
    resolve(&text.split_whitespace().map(|pair| pair.split_once('=').unwrap()).collect::<Vec<_>>())
}

fn parse(base: &str, more: &str) -> Result<ConnectorConfig> {
    let worker =
        pairs("group.id=connect-cluster connector.client.config.override.policy=Principal");
    ConnectorConfig::parse(&pairs(&format!("{base} {more}")).config, &worker.config, &catalog())
}

#[test]
fn mistakes_are_named() {
    let filter = format!("{SINK} transforms=f transforms.f.type=Filter");
    for (base, more, expected) in [
        ("", "name=n", "set connector.class"),
        ("name=n connector.class=FileStreamSource", "topics=t", "is topics misspelt?"),
        (SOURCE, "tasks.max=0", "tasks.max: Value must be at least 1"),
        (SOURCE, "value.converter=JsonConvertor", "mean org.apache.kafka.connect.json.JsonConv"),
        (SOURCE, "connector.plugin.version=[99,)", "matches the version range [99,)"),
        (SOURCE, "exactly.once.support=REQUIRED", "does not have exactly-once source support"),
        (SOURCE, "transaction.boundary=connector", "connector-defined transaction boundaries"),
        (SOURCE, "topic.creation.default.partitions=1", "topic.creation.default.replication"),
        (SOURCE, "producer.override.acks=0", "The 'Principal' policy does not allow 'acks'"),
        (SINK, "topics.regex=t.*", "mutually exclusive"),
        (SINK, "topics= topics.regex=(", "Invalid regex"),
        (SINK, "topics= topics.regex=t.* errors.deadletterqueue.topic.name=tx", "DLQ topic 'tx'"),
        (SINK, "name=cluster", "conflicts with Connect worker group"),
        (SINK, "transforms=a", "\"transforms.a.type\""),
        (SINK, "transforms=a,a", "Duplicate alias"),
        (&filter, "transforms.f.negate=true", "predicate to be negated"),
        (&filter, "transforms.f.predicate=p", "not listed in predicates"),
        (STRICT, "pasword=x", "does not support pasword (did you mean password?)"),
    ] {
        let error = parse(base, more).err().unwrap_or_else(|| panic!("{more} was accepted"));
        assert!(error.message.contains(expected), "{more}: {error}");
    }
}

#[test]
fn keys_without_effect_cause_warnings() {
    let warnings = parse(SINK, "task.max=2").unwrap().warnings;
    assert_eq!(warnings, ["configuration task.max is unknown (did you mean tasks.max?)"]);
    let more =
        "harmless=1 consumer.override.sasl.mechanism=PLAIN key.converter.schemas.enable=false";
    assert_eq!(
        parse(STRICT, more).unwrap().warnings,
        ["key.converter.schemas.enable is ignored unless the connector also sets key.converter"]
    );
}

#[test]
fn topic_creation_groups_inherit_from_the_default_group() {
    let more = "topic.creation.default.partitions=3 topic.creation.default.replication.factor=-1
        topic.creation.groups=g topic.creation.g.replication.factor=2";
    let values = parse(SOURCE, more).unwrap().values;
    assert_eq!(values.integer("topic.creation.g.partitions"), 3);
    assert_eq!(values.integer("topic.creation.g.replication.factor"), 2);
}

#[tokio::test]
async fn a_validation_shows_no_secret() {
    let more = "password=hunter2 tasks.max=${env:TOKEN} topics=${env:TOKEN} other=hunter2";
    let config = pairs(&format!("{STRICT} {more}"));
    let infos = validate(&config, &ConfigMap::default(), &catalog()).await.unwrap();
    assert_eq!(infos.error_count, 2);
    let json = serde_json::to_string(&infos).unwrap();
    assert!(json.contains("Invalid value ${env:TOKEN}"), "{json}");
    assert!(!json.contains("hunter2") && !json.contains("horse"), "{json}");
}

#[tokio::test]
async fn a_validation_returns_a_rejected_value() {
    let config = pairs(&format!("{SOURCE} tasks.max=0"));
    let infos = validate(&config, &ConfigMap::default(), &catalog()).await.unwrap();
    let mut values = infos.configs.into_iter().filter_map(|info| info.value);
    assert_eq!(values.find(|it| !it.errors.is_empty()).unwrap().value.as_deref(), Some("0"));
}
