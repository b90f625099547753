//! The connectors of a Kafka Connect cluster, from its REST API.
//!
//! Invariant: Connect returns passwords as plain text, so a connector's configuration never leaves
//! this module, except for its class and topics.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use connect::{Method, RestClient, RestRequest};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::time::timeout;

use crate::cluster::CALL_TIMEOUT;
use crate::error::{ApiError, Result};

/// Parts of the keys whose values are removed from stack traces. A URL may contain a password.
const SECRET_KEY_PARTS: &str = "pass pwd secret token credential auth jaas .key _key apikey \
                                user.info url uri connection.string connectionstring headers";

/// The REST API of a worker.
#[derive(Debug, Clone)]
pub struct ConnectCluster {
    pub url: String,
    pub client: RestClient,
}

#[derive(Debug, Serialize)]
pub(crate) struct Connector {
    pub name: String,
    /// `source` or `sink`.
    pub kind: String,
    pub class: Option<String>,
    pub topics: Option<String>,
    pub status: Status,
    pub tasks: Vec<Status>,
}

/// The state of a connector or a task.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) struct Status {
    pub id: Option<i32>,
    pub state: String,
    #[serde(rename(deserialize = "worker_id"))]
    pub worker: Option<String>,
    pub trace: Option<String>,
}

impl ConnectCluster {
    /// Sends a request without a body. An empty response gives `null`.
    pub(crate) async fn send(&self, method: Method, path: &str) -> Result<Value> {
        let sending = self.client.send(&self.url, RestRequest::new(method, path, ""));
        let silent = |_| ApiError::unavailable(format!("{} does not respond", self.url));
        let response = timeout(CALL_TIMEOUT, sending).await.map_err(silent)?;
        let response = response.map_err(ApiError::unavailable)?;
        match response.status.as_u16() {
            200..300 => Ok(serde_json::from_slice(&response.body).unwrap_or_default()),
            400 | 404 | 409 => Err(ApiError::new(response.status, response.error_message())),
            _ => Err(ApiError::unavailable(format!("{}: {}", self.url, response.error_message()))),
        }
    }

    /// All connectors, by name.
    pub(crate) async fn connectors(&self) -> Result<Vec<Connector>> {
        let listed = self.send(Method::GET, "/connectors?expand=status&expand=info").await?;
        let foreign = || ApiError::unavailable(format!("{} is not a Connect worker", self.url));
        let listed = listed.as_object().ok_or_else(foreign)?;
        Ok(listed.iter().filter_map(|(name, expanded)| Connector::of(name, expanded)).collect())
    }
}

impl Connector {
    /// None for a connector that has no status yet.
    fn of(name: &str, expanded: &Value) -> Option<Self> {
        let (status, config) = (&expanded["status"], &expanded["info"]["config"]);
        let config = BTreeMap::<String, Option<String>>::deserialize(config).ok()?;
        let value = |key: &str| config.get(key).cloned().flatten();
        let mut connector = Self {
            name: name.to_owned(),
            kind: status["type"].as_str().unwrap_or("unknown").to_owned(),
            class: value("connector.class"),
            topics: ["topics", "topics.regex", "topic"].into_iter().find_map(value),
            status: Status::deserialize(&status["connector"]).ok()?,
            tasks: Vec::deserialize(&status["tasks"]).ok()?,
        };
        let is_secret = |key: &str| SECRET_KEY_PARTS.split(' ').any(|part| key.contains(part));
        let secrets = config.iter().filter(|(key, _)| is_secret(&key.to_lowercase()));
        let mut secrets: Vec<_> = secrets.filter_map(|(_, value)| value.as_deref()).collect();
        // The longest first, because one value may contain another.
        secrets.sort_by_key(|secret| Reverse(secret.len()));
        for trace in connector.traces().flatten() {
            for secret in secrets.iter().filter(|secret| !secret.is_empty()) {
                *trace = trace.replace(secret, "[hidden]");
            }
        }
        Some(connector)
    }

    pub(crate) fn traces(&mut self) -> impl Iterator<Item = &mut Option<String>> {
        self.tasks.iter_mut().chain([&mut self.status]).map(|status| &mut status.trace)
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.tasks.iter().chain([&self.status]).any(|status| status.state == "FAILED")
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn secrets_are_removed_from_stack_traces() {
        let config = json!({"connection.url": "db://a:hush@b", "db.Password": "hush", "x": null});
        let task = json!({"id": 0, "state": "FAILED", "trace": "open db://a:hush@b with hush"});
        let status = json!({"connector": {"state": "RUNNING"}, "tasks": [task]});
        let expanded = json!({"info": {"config": config}, "status": status});
        let connector = Connector::of("c", &expanded).unwrap();
        assert!(connector.has_failed());
        assert_eq!(connector.tasks[0].trace.as_deref(), Some("open [hidden] with [hidden]"));
    }
}
