//! Decodes the records of coordinators, including the subscriptions and assignments of members.

use anyhow::Result;
use inspection::coordinator_log::{CoordinatorLog, CoordinatorRecord, unpack_members};
use protocol::json::Json;

use super::decoder::{Content, Decoded, RecordBytes, key_of};

/// Decodes a record. Fails if the record has no key.
pub(super) fn decode<'b>(log: CoordinatorLog, record: &RecordBytes<'b>) -> Result<Decoded<'b>> {
    let key = key_of(record)?;
    let offset = record.offset;
    let failure = |text| Decoded { key: Some(Content::Json(Json::Text(text))), value: None };
    Ok(match log.read(key, record.value) {
        Ok(CoordinatorRecord::Known { key, mut value }) => {
            if let Some((_, value)) = &mut value {
                unpack_members(value);
            }
            let numbered = |name, (number, data)| Content::Numbered(name, number, data);
            let value = value.map(|value| numbered("version", value));
            Decoded {
                key: Some(numbered("type", key)),
                value: Some(value.unwrap_or(Content::Json(Json::Null))),
            }
        }
        Ok(CoordinatorRecord::Unknown(id)) => {
            failure(format!("Unknown record type {id} at offset {offset}, skipping."))
        }
        Err(error) => failure(format!("Error at offset {offset}, skipping. {error}")),
    })
}
