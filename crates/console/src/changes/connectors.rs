//! Pausing, resuming and restarting connectors.

use client::admin::AclOperation;
use rest::{Method, path_segment};
use serde::Deserialize;
use terminal::words::quote;

use super::plan::{Difference, Plan, Preview};
use crate::error::{ApiError, Result};
use crate::http::Caller;

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Action {
    Pause,
    Resume,
    Restart,
    RestartFailed,
}

pub(super) async fn control(caller: &Caller, name: String, action: Action) -> Result<Plan> {
    let connect = caller.connect(AclOperation::Alter).await?.clone();
    let found = connect.connectors().await?.into_iter().find(|connector| connector.name == name);
    let connector = found.ok_or_else(|| ApiError::not_found("the connector does not exist"))?;
    let (verb, command, method, resource) = match action {
        Action::Pause => ("Pause", "pause", Method::PUT, "pause"),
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

impl Action {
    /// None if a connector or task in this state is not affected.
    fn next_state(self, state: &str) -> Option<&'static str> {
        match (self, state) {
            (Self::Pause, "PAUSED" | "FAILED") => None,
            (Self::Pause, _) => Some("PAUSED"),
            (Self::Resume, "PAUSED" | "STOPPED") => Some("RUNNING"),
            (Self::Restart, _) | (Self::RestartFailed, "FAILED") => Some("RESTARTING"),
            (Self::Resume | Self::RestartFailed, _) => None,
        }
    }
}
