//! Creates, reads, changes and deletes the configurations of connectors and tasks.

use axum::response::{IntoResponse, Response};
use connect_api::Bytes;
use hyper::header::LOCATION;
use hyper::{HeaderMap, StatusCode};
use protocol::Collect;
use rest::path_segment;
use serde::Serialize;

use crate::herder::{
    ConnectorInfo, ConnectorStateInfo, ConnectorTaskId, ConnectorType, Herder, HerderError,
    HerderResult,
};
use crate::rest::definition::{ConnectorDefinition, CreateRequest, Entries};
use crate::rest::peers::signature;
use crate::rest::request::{Json, Parameters, Segments};
use crate::rest::response::{Fields, RestError, RestResult, json_response};

#[derive(Default, Serialize)]
struct Expansion {
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<ConnectorStateInfo>,
    #[serde(skip_serializing_if = "Option::is_none")]
    info: Option<ConnectorInfo>,
}

/// A connector whose keys are in the order of the request.
#[derive(Serialize)]
struct WrittenConnector {
    name: String,
    config: Fields<String, String>,
    tasks: Vec<ConnectorTaskId>,
    #[serde(rename = "type")]
    kind: ConnectorType,
}

pub(super) async fn list(herder: Herder, parameters: Parameters) -> RestResult {
    let mut names = herder.connectors().await;
    if parameters.first("expand").is_none() {
        return Ok(json_response(names));
    }
    java::hash::sort(&mut names, |name| java::hash::string(name));
    let mut connectors = Vec::new();
    for name in names {
        match expand(&herder, &name, &parameters).await {
            // Deleted in the meantime, or without a status yet.
            Err(HerderError::NotFound(_)) => {}
            expansion => connectors.push((name, expansion?)),
        }
    }
    Ok(json_response(Fields(connectors)))
}

async fn expand(herder: &Herder, name: &str, parameters: &Parameters) -> HerderResult<Expansion> {
    let is_requested = |part| parameters.all("expand").any(|requested| requested == part);
    let mut expansion = Expansion::default();
    if is_requested("status") {
        expansion.status = Some(herder.connector_status(name).await?);
    }
    if is_requested("info") {
        expansion.info = Some(herder.connector_info(name).await?);
    }
    Ok(expansion)
}

pub(super) async fn create(herder: Herder, Json(request): Json<CreateRequest>) -> RestResult {
    if let Some(field) = request.unknown_fields.keys().next() {
        return Err(RestError::bad_request(format!(
            "Unrecognized field \"{field}\": expected name, config or initial_state"
        )));
    }
    let ConnectorDefinition { name, config, initial_state } = request.definition()?;
    let info = herder.create_connector(&name, config, initial_state).await?;
    Ok(created(&name, written(info, &request.config)))
}

pub(super) async fn put(
    herder: Herder,
    Segments(name): Segments,
    Json(entries): Json<Entries>,
) -> RestResult {
    let (is_new, info) = herder.put_connector_config(&name, entries.named_config(&name)?).await?;
    let response = written(info, &entries);
    Ok(if is_new { created(&name, response) } else { response })
}

fn written(info: ConnectorInfo, request: &Entries) -> Response {
    let ConnectorInfo { name, mut config, tasks, kind } = info;
    let keys = request.0.iter().map(|(key, _)| key.as_str()).chain(["name"]);
    let config = Fields(keys.filter_map(|key| config.0.remove_entry(key)).collect());
    json_response(WrittenConnector { name, config, tasks, kind })
}

fn created(name: &str, response: Response) -> Response {
    let location = format!("/connectors/{}", path_segment(name));
    (StatusCode::CREATED, [(LOCATION, location)], response).into_response()
}

pub(super) async fn patch(
    herder: Herder,
    Segments(name): Segments,
    Json(entries): Json<Entries>,
) -> RestResult {
    Ok(json_response(
        herder.patch_connector_config(&name, entries.0.into_iter().collect_map()).await?,
    ))
}

pub(super) async fn info(herder: Herder, Segments(name): Segments) -> RestResult {
    Ok(json_response(herder.connector_info(&name).await?))
}

pub(super) async fn get(herder: Herder, Segments(name): Segments) -> RestResult {
    Ok(json_response(herder.connector_info(&name).await?.config))
}

pub(super) async fn delete(herder: Herder, Segments(name): Segments) -> RestResult<StatusCode> {
    herder.delete_connector(&name).await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn tasks(herder: Herder, Segments(name): Segments) -> RestResult {
    Ok(json_response(herder.task_configs(&name).await?))
}

pub(super) async fn put_tasks(
    herder: Herder,
    Segments(name): Segments,
    headers: HeaderMap,
    body: Bytes,
) -> RestResult<StatusCode> {
    herder.put_task_configs(&name, &body, signature(&headers)).await?;
    Ok(StatusCode::NO_CONTENT)
}
