//! Adds the state of the cluster's Connect worker to the health report.
//!
//! Invariant: the worker affects neither the findings nor the status, because scripts use those to
//! decide whether a broker may restart.

use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use inspection::{Collected, collected};
use rest::{Method, RestClient, RestRequest};
use serde_json::{Value, json};
use target::Target;
use target::profiles::Service;
use target::services::{self, Given};
use terminal::words::quote;

/// A worker that uses the checked cluster.
#[derive(Debug)]
pub struct Worker {
    pub url: String,
    /// The response to `GET /connectors?expand=status`.
    pub connectors: Collected<Value>,
}

/// A connector whose instance or tasks have failed.
struct Failure<'a> {
    name: &'a str,
    has_instance_failed: bool,
    tasks: Vec<i64>,
}

impl Worker {
    /// Queries the worker of the profile, or else the cluster's worker on this machine.
    pub(super) async fn query(target: &Target, timeout: Duration) -> Option<Self> {
        let local = || {
            let url = target.local_broker()?.worker_url?;
            Some(services::at(Service::Connect, &url, &Given::default()))
        };
        let endpoint = target.endpoint(Service::Connect).or_else(local)?;
        let (client, url) = (services::client(&endpoint), endpoint.url);
        let connectors = collected(statuses(&client, &url, timeout).await);
        Some(Self { url, connectors })
    }

    /// The lines for the summary of the report.
    pub(super) fn text(&self) -> String {
        let lines = match self.failures() {
            Err(reason) => vec![format!("the connectors could not be checked: {reason}")],
            Ok(failures) if failures.is_empty() => vec!["no failed connectors".to_owned()],
            Ok(failures) => {
                let command = format!("klamm connectors status --url {}", quote(&self.url));
                failures.iter().map(Failure::text).chain([command]).collect()
            }
        };
        let indent = format!("\n{:19}", "");
        format!("Connect worker:    {}{indent}{}\n", self.url, lines.join(&indent))
    }

    pub(super) fn json(&self) -> Value {
        let failures = self.failures().ok().map(|all| all.iter().map(Failure::json).collect());
        let (failures, error) = (failures.map(Value::Array), self.connectors.as_ref().err());
        json!({"url": self.url, "error": error, "failedConnectors": failures})
    }

    fn failures(&self) -> Result<Vec<Failure<'_>>, &str> {
        let connectors = self.connectors.as_ref().map_err(String::as_str)?;
        let all = connectors.as_object().into_iter().flatten();
        let mut failures =
            Vec::from_iter(all.filter_map(|(name, it)| Failure::of(name, &it["status"])));
        failures.sort_by_key(|failure| failure.name);
        Ok(failures)
    }
}

impl<'a> Failure<'a> {
    fn of(name: &'a str, status: &Value) -> Option<Self> {
        let has_instance_failed = status["connector"]["state"] == "FAILED";
        let tasks = status["tasks"].as_array().into_iter().flatten();
        let tasks = tasks.filter(|task| task["state"] == "FAILED");
        let tasks = Vec::from_iter(tasks.filter_map(|task| task["id"].as_i64()));
        let has_failed = has_instance_failed || !tasks.is_empty();
        has_failed.then_some(Self { name, has_instance_failed, tasks })
    }

    fn text(&self) -> String {
        let instance = self.has_instance_failed.then(|| "connector".to_owned());
        let tasks = self.tasks.iter().map(|id| format!("task {id}"));
        let parts = Vec::from_iter(instance.into_iter().chain(tasks));
        format!("FAILED {}: {}", self.name.escape_debug(), parts.join(", "))
    }

    fn json(&self) -> Value {
        json!({"name": self.name, "isFailed": self.has_instance_failed, "failedTasks": self.tasks})
    }
}

async fn statuses(client: &RestClient, url: &str, timeout: Duration) -> Result<Value> {
    let request = RestRequest::new(Method::GET, "/connectors?expand=status", "");
    let sent = tokio::time::timeout(timeout, client.send(url, request)).await;
    let response = sent.map_err(|_| anyhow!("no response within {} ms", timeout.as_millis()))??;
    ensure!(response.status.is_success(), "{}", response.error_message());
    serde_json::from_slice(&response.body).context("read the response")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn worker(connectors: Collected<Value>) -> Worker {
        Worker { url: "http://w:1".to_owned(), connectors }
    }

    #[test]
    fn failed_connectors_and_tasks_are_named() {
        let status = |state: &str, task: &str| {
            let tasks = json!([{"id": 0, "state": "RUNNING"}, {"id": 1, "state": task}]);
            json!({"status": {"connector": {"state": state}, "tasks": tasks}})
        };
        let worker = worker(Ok(json!({
            "a": status("FAILED", "RUNNING"),
            "b": status("PAUSED", "PAUSED"),
            "c": status("RUNNING", "FAILED"),
        })));
        let text = worker.text();
        let lines = Vec::from_iter(text.lines().map(str::trim).skip(1).take(2));
        assert_eq!(lines, ["FAILED a: connector", "FAILED c: task 1"]);
        let expected = json!([
            {"name": "a", "isFailed": true, "failedTasks": []},
            {"name": "c", "isFailed": false, "failedTasks": [1]},
        ]);
        assert_eq!(worker.json()["failedConnectors"], expected);
    }

    #[test]
    fn an_unchecked_worker_is_not_one_without_failures() {
        let worker = worker(Err("HTTP 401".to_owned()));
        assert!(worker.text().ends_with("could not be checked: HTTP 401\n"));
        let expected = json!({"url": "http://w:1", "error": "HTTP 401", "failedConnectors": null});
        assert_eq!(worker.json(), expected);
    }
}
