//! The JSON forms of types that are otherwise not serializable, such as those that hold passwords.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use connect_api::{Bytes, ConfigMap, Error};
use connect_core::{Job, TargetState, TaskId};
use connect_tasks::host::{Run, RunEvent, StopReason};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Config(#[serde(with = "ConfigMapJson")] pub(crate) ConfigMap);

#[derive(PartialEq, Eq, Hash)]
pub(crate) struct Base64(pub(crate) Bytes);

#[derive(Serialize, Deserialize)]
#[serde(remote = "Run")]
pub(super) struct RunJson {
    #[serde(with = "JobJson")]
    job: Job,
    #[serde(with = "ConfigMapJson")]
    connector_config: ConfigMap,
    #[serde(with = "ConfigMapJson")]
    task_config: ConfigMap,
    #[serde(with = "TargetStateJson")]
    target_state: TargetState,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "RunEvent", rename_all = "snake_case")]
pub(super) enum RunEventJson {
    Reached {
        #[serde(with = "TargetStateJson")]
        state: TargetState,
        plugin_version: Option<String>,
    },
    Wrote {
        has_progress: bool,
    },
    Failed(Error),
    TopicUsed(String),
    ReconfigurationRequested,
    RestartRequested,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "TargetState", rename_all = "UPPERCASE")]
pub(super) enum TargetStateJson {
    Started,
    Paused,
    Stopped,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "StopReason")]
pub(super) enum StopReasonJson {
    Revoked,
    Lost,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Job", rename_all = "snake_case")]
enum JobJson {
    Connector(String),
    Task(#[serde(with = "TaskIdJson")] TaskId),
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "TaskId")]
struct TaskIdJson {
    connector: String,
    task: i32,
}

struct ConfigMapJson;

impl ConfigMapJson {
    fn serialize<S: Serializer>(config: &ConfigMap, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(config.iter())
    }

    fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ConfigMap, D::Error> {
        BTreeMap::<String, String>::deserialize(deserializer).map(ConfigMap::from_iter)
    }
}

impl From<&ConfigMap> for Config {
    fn from(config: &ConfigMap) -> Self {
        Self(config.clone())
    }
}

impl Serialize for Base64 {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        BASE64_STANDARD.encode(&self.0).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Base64 {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let bytes = BASE64_STANDARD.decode(String::deserialize(deserializer)?);
        Ok(Self(bytes.map_err(de::Error::custom)?.into()))
    }
}
