//! Records of coordinators, with what members of groups say to each other.

use anyhow::Result;
use protocol::generated::consumer_protocol::{
    ConsumerProtocolAssignment, ConsumerProtocolSubscription,
};
use protocol::json::{Json, ToJson};
use protocol::wire::{Message, Reader};

use super::decoder::{Content, Decoded, RecordBytes, key_of};
use crate::coordinator_log::{CoordinatorLog, CoordinatorRecord};

/// The text of a record.
///
/// # Errors
/// When it has no key.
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

/// Subscriptions and assignments of members are bytes to the coordinator, but not to whoever wants
/// to know what is in them, where the members are consumers.
fn unpack_members(group: &mut Json) {
    let protocol = group.field_mut("protocolType");
    if !matches!(protocol, Some(Json::Text(name)) if name == "consumer") {
        return;
    }
    let Some(Json::Array(members)) = group.field_mut("members") else {
        return;
    };
    for member in members {
        unpack::<ConsumerProtocolSubscription>(member.field_mut("subscription"));
        unpack::<ConsumerProtocolAssignment>(member.field_mut("assignment"));
    }
}

/// Bytes that are not such a message stay bytes.
fn unpack<M>(field: Option<&mut Json>)
where
    M: for<'b> Message<'b> + ToJson,
{
    let Some(field) = field else { return };
    let Json::Bytes(bytes) = &*field else { return };
    let reader = &mut Reader::new(bytes);
    let Ok(version) = reader.i16() else { return };
    // Later versions only add to the end.
    let known = version.min(*M::VERSIONS.end());
    if let Ok(message) = M::decode(reader, known) {
        *field = message.to_json(version);
    }
}
