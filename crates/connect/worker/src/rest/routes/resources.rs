//! Lists and drops what a source connector keeps in its source system. Kafka has no such route.

use hyper::StatusCode;
use serde::Deserialize;

use crate::herder::Herder;
use crate::rest::request::{Json, Segments};
use crate::rest::response::{RestResult, json_response};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct DropRequest {
    ids: Vec<String>,
}

pub(super) async fn list(herder: Herder, Segments(name): Segments) -> RestResult {
    Ok(json_response(herder.resources(&name).await?))
}

pub(super) async fn remove(
    herder: Herder,
    Segments(name): Segments,
    Json(request): Json<DropRequest>,
) -> RestResult<StatusCode> {
    herder.drop_resources(&name, request.ids).await?;
    Ok(StatusCode::NO_CONTENT)
}
