//! Encodes the JSON of a form with a schema of the registry.

use client::Record;
use schema::{Dynamic, Part, Registry};

use crate::error::{ApiError, Result};

/// Replaces JSON with its encoding in the latest version of the subject. Null stays null.
pub(crate) async fn encode(registry: &Registry, records: &mut [Record], part: Part) -> Result<()> {
    for (number, record) in (1..).zip(records) {
        let Some(text) = part.choose(&record.key, &record.value) else { continue };
        let failed = |error: ApiError| ApiError {
            message: format!("encode the {part} of record {number}: {error}"),
            ..error
        };
        let json =
            String::from_utf8(text.to_vec()).map_err(ApiError::bad_request).map_err(failed)?;
        let written = registry.write(record, part, &Dynamic { definition: None, json }).await;
        written.map_err(|error| failed(error.into()))?;
    }
    Ok(())
}
