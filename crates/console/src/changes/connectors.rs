//! Pausing, stopping, resuming, restarting and deleting connectors, and resetting their offsets.

use client::admin::AclOperation;
use inspection::connector_resources::{DROP_WARNING, Resources, slot_name};
use rest::{Method, path_segment};
use serde::Deserialize;
use terminal::words::quote;

use super::plan::{Difference, Plan, Preview};
use crate::connectors::{ConnectCluster, Connector};
use crate::error::{ApiError, Result};
use crate::http::Caller;

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Action {
    Pause,
    Stop,
    Resume,
    Restart,
    RestartFailed,
}

pub(super) async fn control(caller: &Caller, name: String, action: Action) -> Result<Plan> {
    let connect = caller.connect(AclOperation::Alter).await?;
    let connector = find(&connect, &name).await?;
    let (verb, command, method, resource) = match action {
        Action::Pause => ("Pause", "pause", Method::PUT, "pause"),
        Action::Stop => ("Stop", "stop", Method::PUT, "stop"),
        Action::Resume => ("Resume", "resume", Method::PUT, "resume"),
        Action::Restart => ("Restart", "restart", Method::POST, "restart?includeTasks=true"),
        Action::RestartFailed => (
            "Restart",
            "restart --only-failed",
            Method::POST,
            "restart?includeTasks=true&onlyFailed=true",
        ),
    };
    let rows = [&connector.status].into_iter().chain(&connector.tasks).filter_map(|status| {
        let subject = status.id.map_or("Connector".to_owned(), |id| format!("Task {id}"));
        Some(Difference::changed(subject, &status.state, action.next_state(&status.state)?))
    });
    let rows: Vec<_> = rows.collect();
    if rows.is_empty() {
        return Ok(Plan::unneeded(format!("there is nothing to {}", verb.to_lowercase())));
    }
    let command =
        format!("klamm connectors {command} --url {} {}", quote(&connect.url), quote(&name));
    let path = format!("/connectors/{}/{resource}", path_segment(&name));
    let preview = Preview::new(format!("{verb} connector {name}"), rows, command);
    Ok(preview.executed_by(async move { connect.send(method, &path).await.map(drop) }))
}

/// With `drops_slot`, this also drops the resources that only a PostgreSQL source uses.
pub(super) async fn delete(caller: &Caller, name: String, drops_slot: bool) -> Result<Plan> {
    let connect = caller.connect(AclOperation::Alter).await?;
    let class = find(&connect, &name).await?.class.unwrap_or_default();
    let path = format!("/connectors/{}", path_segment(&name));
    let config = connect.send(Method::GET, &format!("{path}/config")).await?;
    let mut resources = Resources::default();
    if let Some(slot) = slot_name(&config) {
        let listing = connect.send_slow(Method::GET, &format!("{path}/resources")).await;
        resources = Resources::new(slot, listing.map_err(|error| error.to_string()));
    }
    let mut rows =
        vec![Difference::removed("Connector", &name), Difference::removed("Class", class)];
    let mut request = None;
    if drops_slot {
        request = resources.drop_request().map_err(ApiError::conflict)?;
        let dropped = resources.exclusive();
        rows.extend(dropped.map(|it| Difference::removed(format!("Its {}", it.kind), &it.name)));
    }
    let option = if drops_slot { " --drop-slot" } else { "" };
    let command =
        format!("klamm connectors delete{option} --url {} {}", quote(&connect.url), quote(&name));
    let mut preview = Preview::new(format!("Delete connector {name}"), rows, command);
    let warning = "The connector's configuration is deleted. Its offsets, its topics and the data \
                   that it has written stay.";
    preview.mark_destructive(&name, warning);
    preview.warnings.extend(request.as_ref().map(|_| DROP_WARNING.to_owned()));
    preview.warnings.extend(resources.notices(drops_slot));
    Ok(preview.executed_by(async move {
        if let Some(request) = request {
            connect.send(Method::PUT, &format!("{path}/stop")).await?;
            let path = format!("{path}/resources/drop");
            connect.send_json(Method::POST, &path, request).await.map_err(|error| {
                ApiError::conflict(format!("the connector was stopped, but not deleted: {error}"))
            })?;
        }
        connect.send(Method::DELETE, &path).await.map(drop)
    }))
}

pub(super) async fn reset_offsets(caller: &Caller, name: String) -> Result<Plan> {
    let connect = caller.connect(AclOperation::Alter).await?;
    if find(&connect, &name).await?.status.state != "STOPPED" {
        return Err(ApiError::conflict("stop the connector before you reset its offsets"));
    }
    let path = format!("/connectors/{}/offsets", path_segment(&name));
    // An offset may quote a row's key, so the preview and the log have only their number.
    let count = connect.send(Method::GET, &path).await?["offsets"].as_array().map_or(0, Vec::len);
    if count == 0 {
        return Ok(Plan::unneeded("the connector has no offsets"));
    }
    let rows = vec![Difference::changed("Committed offsets", count, 0)];
    let command =
        format!("klamm connectors offsets --url {} --reset {}", quote(&connect.url), quote(&name));
    let mut preview = Preview::new(format!("Reset offsets of connector {name}"), rows, command);
    let warning = "When the connector resumes, it starts from the beginning and copies everything \
                   again. This cannot be undone.";
    preview.mark_destructive(&name, warning);
    Ok(preview.executed_by(async move { connect.send_slow(Method::DELETE, &path).await.map(drop) }))
}

async fn find(connect: &ConnectCluster, name: &str) -> Result<Connector> {
    let found = connect.connectors().await?.into_iter().find(|connector| connector.name == name);
    found.ok_or_else(|| ApiError::not_found("the connector does not exist"))
}

impl Action {
    /// None if a connector or task in this state is not affected.
    fn next_state(self, state: &str) -> Option<&'static str> {
        match (self, state) {
            (Self::Pause, "PAUSED" | "FAILED") | (Self::Stop, "STOPPED") => None,
            (Self::Stop, _) => Some("STOPPED"),
            (Self::Pause, _) => Some("PAUSED"),
            (Self::Resume, "PAUSED" | "STOPPED") => Some("RUNNING"),
            (Self::Restart, _) | (Self::RestartFailed, "FAILED") => Some("RESTARTING"),
            (Self::Resume | Self::RestartFailed, _) => None,
        }
    }
}
