//! Reads and sets log levels. Only the cluster scope needs a connection to Kafka.

use axum::extract::State;
use axum::response::{IntoResponse, Response};
use hyper::StatusCode;

use crate::rest::api::Api;
use crate::rest::definition::Entries;
use crate::rest::loggers::parse_level;
use crate::rest::request::{Json, Parameters, Segments};
use crate::rest::response::{RestError, RestResult, json_response};

pub(super) async fn list(State(api): State<Api>) -> Response {
    json_response(api.loggers.levels())
}

pub(super) async fn get(State(api): State<Api>, Segments(logger): Segments) -> RestResult {
    let name = if logger.eq_ignore_ascii_case("root") { "root" } else { &logger };
    let level = api.loggers.levels().remove(name).map(json_response);
    level.ok_or_else(|| RestError::not_found(format!("Logger {logger} not found.")))
}

pub(super) async fn put(
    State(api): State<Api>,
    Segments(namespace): Segments,
    parameters: Parameters,
    Json(entries): Json<Entries>,
) -> RestResult {
    let level = entries.non_null().remove("level").ok_or_else(|| {
        RestError::bad_request("Desired 'level' parameter was not specified in request.")
    })?;
    if parse_level(&level).is_none() {
        return Err(RestError::not_found(format!("invalid log level '{level}'.")));
    }
    if parameters.first("scope").is_some_and(|scope| scope.eq_ignore_ascii_case("cluster")) {
        api.services().await?.herder.set_cluster_logger_level(&namespace, &level).await?;
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    Ok(json_response(api.loggers.set_level(&namespace, &level)))
}
