//! The results of a host's calls, which serialize as in Kafka's REST API.

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

/// An installed plugin.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PluginInfo {
    pub class: String,
    #[serde(rename = "type")]
    pub kind: PluginType,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PluginType {
    Sink,
    Source,
    Transformation,
    Predicate,
    Converter,
    HeaderConverter,
}

/// The result of a validation.
#[derive(Clone, Serialize, Deserialize)]
pub struct ConfigInfos {
    pub name: String,
    pub error_count: usize,
    pub groups: Vec<String>,
    pub configs: Vec<ConfigInfo>,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct ConfigInfo {
    pub definition: Option<ConfigKeyInfo>,
    pub value: Option<ConfigValueInfo>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ConfigKeyInfo {
    pub name: String,
    #[serde(rename = "type")]
    pub kind: String,
    pub required: bool,
    pub default_value: Option<String>,
    pub importance: String,
    pub documentation: Option<String>,
    pub group: Option<String>,
    pub order_in_group: i32,
    pub width: String,
    pub display_name: Option<String>,
    pub dependents: Vec<String>,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct ConfigValueInfo {
    pub name: String,
    pub value: Option<String>,
    pub recommended_values: Vec<Option<String>>,
    pub errors: Vec<String>,
    pub visible: bool,
}

/// The offset of one partition. Both stay JSON text, because the order of a source partition's
/// fields is part of its key.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ConnectorOffset {
    pub partition: Option<Box<RawValue>>,
    pub offset: Option<Box<RawValue>>,
}

/// A sample under Kafka's names, such as `source-record-poll-total` of `source-task-metrics`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Metric {
    pub group: String,
    pub name: String,
    pub tags: Vec<(String, String)>,
    pub value: MetricValue,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum MetricValue {
    Number(f64),
    Text(String),
}
