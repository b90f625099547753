//! Formats one configuration entry as a line of text or as JSON.

use client::admin::{ConfigEntry, ConfigSynonym};
use terminal::json_line::{Object, array};

/// Returns the entry as a JSON object. `entity` is the JSON of the entity that has the entry.
pub(super) fn object(entity: &str, setting: &ConfigEntry) -> Object {
    let synonyms = setting.synonyms.iter().map(|synonym| {
        let object = Object::new().with("name", synonym.name.as_str());
        let object = object.with("value", synonym.value.as_deref());
        object.with("source", synonym.source.name()).finish()
    });
    Object::new()
        .with_json("entity", entity)
        .with("name", setting.name.as_str())
        .with("value", setting.value.as_deref())
        .with("isSensitive", setting.is_sensitive)
        .with("source", setting.source.name())
        .with_json("synonyms", &array(synonyms))
}

pub(super) fn line(setting: &ConfigEntry) -> String {
    let synonyms: Vec<_> = setting.synonyms.iter().map(synonym_text).collect();
    format!(
        "  {}={} sensitive={} synonyms={{{}}}",
        setting.name,
        or_null(&setting.value),
        setting.is_sensitive,
        synonyms.join(", ")
    )
}

fn synonym_text(synonym: &ConfigSynonym) -> String {
    let source = synonym.source.name();
    format!("{source}:{}={}", synonym.name, or_null(&synonym.value))
}

fn or_null(value: &Option<String>) -> &str {
    value.as_deref().unwrap_or("null")
}

#[cfg(test)]
mod tests {
    use client::admin::ConfigSource::{self, Default, DynamicBroker, DynamicTopic, Unknown};

    use super::*;

    fn synonym(name: &str, value: Option<&str>, source: ConfigSource) -> ConfigSynonym {
        ConfigSynonym { name: name.to_owned(), value: value.map(str::to_owned), source }
    }

    #[test]
    fn a_value_comes_with_its_synonyms() {
        let entry = ConfigEntry {
            name: "cleanup.policy".to_owned(),
            value: Some("compact".to_owned()),
            is_sensitive: false,
            source: DynamicTopic,
            synonyms: vec![
                synonym("cleanup.policy", Some("compact"), DynamicTopic),
                synonym("log.cleanup.policy", Some("delete"), Default),
            ],
        };
        let expected = "  cleanup.policy=compact sensitive=false \
                        synonyms={DYNAMIC_TOPIC_CONFIG:cleanup.policy=compact, \
                        DEFAULT_CONFIG:log.cleanup.policy=delete}";
        assert_eq!(line(&entry), expected);
        let topic = r#"{"topic":"t"}"#;
        let synonyms = r#"[{"name":"cleanup.policy","value":"compact","#.to_owned()
            + r#""source":"DYNAMIC_TOPIC_CONFIG"},"#
            + r#"{"name":"log.cleanup.policy","value":"delete","source":"DEFAULT_CONFIG"}]"#;
        let expected = r#"{"entity":{"topic":"t"},"name":"cleanup.policy","value":"compact","#
            .to_owned()
            + r#""isSensitive":false,"source":"DYNAMIC_TOPIC_CONFIG","synonyms":"#
            + &synonyms
            + "}";
        assert_eq!(object(topic, &entry).finish(), expected);
    }

    #[test]
    fn a_secret_is_null_and_a_source_of_the_future_unknown() {
        let entry = ConfigEntry {
            name: "ssl.key.password".to_owned(),
            value: None,
            is_sensitive: true,
            source: DynamicBroker,
            synonyms: vec![synonym("a", None, DynamicBroker), synonym("b", None, Unknown)],
        };
        let expected = "  ssl.key.password=null sensitive=true \
                        synonyms={DYNAMIC_BROKER_CONFIG:a=null, UNKNOWN:b=null}";
        assert_eq!(line(&entry), expected);
    }
}
