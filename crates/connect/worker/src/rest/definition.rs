//! Connector configurations as users write them, in requests and in files.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use connect_api::{ConfigMap, Error, Result};
use connect_core::TargetState;
use java::text_file::{decode, decode_lossy};
use serde::de::{self, DeserializeOwned, IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::json;
use serde_json::value::RawValue;

use crate::properties_file::{parse_properties, read_file};

const STATES: [(&str, TargetState); 3] = [
    ("RUNNING", TargetState::Started),
    ("PAUSED", TargetState::Paused),
    ("STOPPED", TargetState::Stopped),
];

/// A connector to create.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConnectorDefinition {
    pub name: String,
    /// Contains the `name`.
    pub config: ConfigMap,
    pub initial_state: Option<TargetState>,
}

/// The body of `POST /connectors`.
#[derive(Deserialize)]
pub(super) struct CreateRequest {
    name: Option<String>,
    pub config: Entries,
    initial_state: Option<String>,
    #[serde(flatten)]
    pub unknown_fields: BTreeMap<String, IgnoredAny>,
}

/// The fields of a JSON object in their order. Numbers and booleans are text, exactly as written.
pub(super) struct Entries(pub Vec<(String, Option<String>)>);

/// Parses JSON that may have a byte-order mark.
pub(super) fn parse_json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    let text = decode(bytes).map_err(|error| Error::config(error.to_string()))?;
    serde_json::from_str(&text).map_err(|error| Error::config(format!("Invalid JSON: {error}")))
}

impl ConnectorDefinition {
    /// Reads a properties file, a JSON object of keys and values, or a body of `POST /connectors`.
    pub fn read(path: &Path) -> Result<Self> {
        let is_json = path.extension().is_some_and(|it| it.eq_ignore_ascii_case("json"));
        read_file(path, |text| {
            Self::parse(text).or_else(|error| {
                // Text before the first brace, such as a comment, makes JSON look like properties.
                if is_json {
                    parse_json::<IgnoredAny>(text)?;
                }
                Err(error)
            })
        })
    }

    fn parse(text: &[u8]) -> Result<Self> {
        let is_json = decode_lossy(text).is_ok_and(|text| text.trim_start().starts_with('{'));
        let mut config = if is_json {
            let fields: BTreeMap<String, Box<RawValue>> = parse_json(text)?;
            if fields.get("config").is_some_and(|config| config.get().starts_with('{')) {
                return parse_json::<CreateRequest>(text)?.definition()?.require_name();
            }
            parse_json::<Entries>(text)?.non_null()
        } else {
            parse_properties(text)?
        };
        let name = config.get("name").unwrap_or_default().trim_ascii().to_owned();
        config.set("name", name.as_str());
        Self { name, config, initial_state: None }.require_name()
    }

    /// The body of `POST /connectors`.
    pub fn to_json(&self) -> serde_json::Value {
        let mut body = json!({"name": self.name, "config": *self.config});
        if let Some((name, _)) = STATES.iter().find(|(_, it)| Some(*it) == self.initial_state) {
            body["initial_state"] = json!(name);
        }
        body
    }

    fn require_name(self) -> Result<Self> {
        if self.name.is_empty() {
            return Err(Error::config("the mandatory 'name' configuration is missing"));
        }
        Ok(self)
    }
}

impl CreateRequest {
    pub(super) fn definition(&self) -> Result<ConnectorDefinition> {
        let name = java::trim(self.name.as_deref().unwrap_or_default());
        let initial_state = self.initial_state.as_deref().map(parse_state).transpose()?;
        let config = self.config.named_config(name)?;
        Ok(ConnectorDefinition { name: name.to_owned(), config, initial_state })
    }
}

fn parse_state(text: &str) -> Result<TargetState> {
    let state = STATES.iter().find(|(name, _)| name.eq_ignore_ascii_case(text));
    state.map(|(_, state)| *state).ok_or_else(|| {
        Error::config(format!("Invalid initial_state {text}: expected RUNNING, PAUSED or STOPPED"))
    })
}

impl Entries {
    /// The configuration of the connector `name`, which the entries must not contradict.
    pub(super) fn named_config(&self, name: &str) -> Result<ConfigMap> {
        let mut config = self.non_null();
        match config.insert("name".to_owned(), name.to_owned()) {
            Some(included) if included != name => Err(Error::config(format!(
                "Connector name configuration ({included}) doesn't match connector name in the \
                 URL ({name})"
            ))),
            _ => Ok(config),
        }
    }

    /// A key whose value is null counts as unset.
    pub(super) fn non_null(&self) -> ConfigMap {
        self.0.iter().filter_map(|(key, value)| Some((key, value.as_ref()?))).collect()
    }
}

impl<'de> Deserialize<'de> for Entries {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Self(Vec::new()))
    }
}

impl<'de> Visitor<'de> for Entries {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object of configuration keys and values")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some((key, value)) = map.next_entry::<String, &RawValue>()? {
            let value = match value.get().as_bytes() {
                [b'{' | b'[', ..] => {
                    return Err(de::Error::custom(format!("the value of {key} must be a string")));
                }
                [b'"' | b'n', ..] => {
                    serde_json::from_str(value.get()).map_err(de::Error::custom)?
                }
                _ => Some(value.get().to_owned()),
            };
            self.0.push((key, value));
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_file_formats_define_the_same_connector() {
        for text in [
            "\u{feff}name=a b \r\nratio=1.50\r\non=true\r\n",
            "\u{feff}\r\n{\"name\": \"a b\", \"ratio\": 1.50, \"on\": true}\r\n",
            r#"{"name": " a b ", "config": {"ratio": 1.50, "on": "true", "x": null}, "tasks": []}"#,
        ] {
            let file = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(&file, text).unwrap();
            let connector = ConnectorDefinition::read(file.path()).unwrap();
            let config = json!({"name": "a b", "ratio": "1.50", "on": "true"});
            assert_eq!(connector.to_json(), json!({"name": "a b", "config": config}), "{text}");
        }
    }

    #[test]
    fn a_comment_before_json_is_reported_as_invalid_json() {
        let file = tempfile::NamedTempFile::with_suffix(".json").unwrap();
        std::fs::write(&file, "// orders\n{\"name\": \"a\"}").unwrap();
        let message = ConnectorDefinition::read(file.path()).unwrap_err().message;
        assert!(message.contains("Invalid JSON: expected value at line 1"), "{message}");
    }

    #[test]
    fn an_invalid_file_is_rejected_with_the_cause() {
        let nested = format!(r#"{{"config": {{}}, "a": {}}}"#, "[".repeat(100_000));
        for (text, cause) in [
            ("topic=a", "'name'"),
            (r#"{"config": {}}"#, "'name'"),
            (r#"{"name": "a",}"#, "trailing comma at line 1"),
            (r#"{"name": "a", "topics": ["b"]}"#, "the value of topics must be a string"),
            (r#"{"name": "a", "config": {"name": "b"}}"#, "doesn't match"),
            (r#"{"name": "a", "config": {}, "initial_state": "off"}"#, "initial_state off"),
            (&nested, "Invalid JSON"),
        ] {
            let message = ConnectorDefinition::parse(text.as_bytes()).unwrap_err().message;
            assert!(message.contains(cause), "{message}");
        }
    }
}
