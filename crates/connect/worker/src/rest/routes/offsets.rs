//! Reads, alters and resets the offsets of a connector (KIP-875).

use connect_tasks::host::ConnectorOffset;
use serde::Deserialize;
use serde_json::json;
use serde_json::value::RawValue;

use crate::herder::Herder;
use crate::rest::request::{Json, Segments};
use crate::rest::response::{Fields, RestError, RestResult, json_response};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct AlterRequest {
    offsets: Option<Vec<Alteration>>,
}

/// A missing offset resets the partition, so a misspelled field must be an error.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Alteration {
    partition: Option<Box<RawValue>>,
    offset: Option<Box<RawValue>>,
}

pub(super) async fn get(herder: Herder, Segments(name): Segments) -> RestResult {
    Ok(json_response(Fields(vec![("offsets", herder.offsets(&name).await?)])))
}

pub(super) async fn alter(
    herder: Herder,
    Segments(name): Segments,
    Json(request): Json<AlterRequest>,
) -> RestResult {
    let alterations = request.offsets.into_iter().flatten();
    let offsets: Vec<_> = alterations
        .map(|it| ConnectorOffset { partition: it.partition, offset: it.offset })
        .collect();
    if offsets.is_empty() {
        return Err(RestError::bad_request(
            "Partitions / offsets need to be provided for an alter offsets request",
        ));
    }
    let message = herder.modify_offsets(&name, Some(offsets)).await?;
    Ok(json_response(json!({"message": message})))
}

pub(super) async fn reset(herder: Herder, Segments(name): Segments) -> RestResult {
    let message = herder.modify_offsets(&name, None).await?;
    Ok(json_response(json!({"message": message})))
}
