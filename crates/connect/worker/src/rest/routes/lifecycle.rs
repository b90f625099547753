//! Reads and changes the state of running connectors and tasks.

use axum::response::IntoResponse;
use connect_api::Bytes;
use connect_core::{Job, RestartRequest, TargetState, TaskId};
use hyper::{HeaderMap, StatusCode};
use serde_json::json;

use crate::herder::Herder;
use crate::rest::peers::signature;
use crate::rest::request::{Parameters, Segments};
use crate::rest::response::{RestResult, json_response};

pub(super) async fn status(herder: Herder, Segments(name): Segments) -> RestResult {
    Ok(json_response(herder.connector_status(&name).await?))
}

pub(super) async fn task_status(
    herder: Herder,
    Segments((connector, task)): Segments<(String, i32)>,
) -> RestResult {
    Ok(json_response(herder.task_status(&TaskId { connector, task }).await?))
}

pub(super) async fn pause(herder: Herder, Segments(name): Segments) -> RestResult<StatusCode> {
    herder.set_target_state(&name, TargetState::Paused).await?;
    Ok(StatusCode::ACCEPTED)
}

pub(super) async fn resume(herder: Herder, Segments(name): Segments) -> RestResult<StatusCode> {
    herder.set_target_state(&name, TargetState::Started).await?;
    Ok(StatusCode::ACCEPTED)
}

pub(super) async fn stop(herder: Herder, Segments(name): Segments) -> RestResult<StatusCode> {
    herder.set_target_state(&name, TargetState::Stopped).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn restart(
    herder: Herder,
    Segments(connector): Segments,
    parameters: Parameters,
) -> RestResult {
    let include_tasks = parameters.flag("includeTasks").unwrap_or(false);
    let only_failed = parameters.flag("onlyFailed").unwrap_or(false);
    if !include_tasks && !only_failed {
        herder.restart(&Job::Connector(connector)).await?;
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    let request = RestartRequest { connector, include_tasks, only_failed };
    let status = herder.restart_connector_and_tasks(request).await?;
    Ok((StatusCode::ACCEPTED, json_response(status)).into_response())
}

pub(super) async fn restart_task(
    herder: Herder,
    Segments((connector, task)): Segments<(String, i32)>,
) -> RestResult<StatusCode> {
    herder.restart(&Job::Task(TaskId { connector, task })).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn fence(
    herder: Herder,
    Segments(name): Segments,
    headers: HeaderMap,
    body: Bytes,
) -> RestResult<StatusCode> {
    herder.fence_zombies(&name, &body, signature(&headers)).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn topics(herder: Herder, Segments(name): Segments) -> RestResult {
    let topics = herder.active_topics(&name).await?;
    Ok(json_response(json!({name: {"topics": topics}})))
}

pub(super) async fn reset_topics(
    herder: Herder,
    Segments(name): Segments,
) -> RestResult<StatusCode> {
    herder.reset_active_topics(&name).await?;
    Ok(StatusCode::ACCEPTED)
}
