//! Records of the internal topics of coordinators, as JSON. The key names the subject; the value
//! may be a tombstone.
//!
//! Not the job of this module: how tools frame it.

use protocol::generated::consumer_protocol::{
    ConsumerProtocolAssignment, ConsumerProtocolSubscription,
};
use protocol::generated::group::{GroupKey, GroupValue};
use protocol::generated::share::{ShareKey, ShareValue};
use protocol::generated::transaction::{TransactionKey, TransactionValue};
use protocol::json::{Json, ToJson};
use protocol::wire::{DecodeError, Message, Reader};

/// The coordinator that writes the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CoordinatorLog {
    Group,
    Share,
    Transaction,
}

/// A record that was read.
#[derive(Debug, PartialEq)]
pub enum CoordinatorRecord {
    /// The number of an unknown type.
    Unknown(i16),
    Known {
        /// The number of its type, and its fields.
        key: (i16, Json),
        /// The version and the fields; none is a tombstone.
        value: Option<(i16, Json)>,
    },
}

impl CoordinatorLog {
    /// Reads a record.
    ///
    /// # Errors
    /// When its key or its value is none.
    pub fn read(self, key: &[u8], value: Option<&[u8]>) -> Result<CoordinatorRecord, DecodeError> {
        let (id, json) = self.key(key)?;
        let Some(json) = json else {
            return Ok(CoordinatorRecord::Unknown(id));
        };
        let value = value.map(|value| self.value(id, value));
        Ok(CoordinatorRecord::Known { key: (id, json), value: value.transpose()? })
    }

    /// The number of the type of a key, and its fields if the type is known.
    fn key(self, bytes: &[u8]) -> Result<(i16, Option<Json>), DecodeError> {
        let reader = &mut Reader::new(bytes);
        let shown = |is_known: bool, key: &dyn ToJson| is_known.then(|| key.to_json(0));
        Ok(match self {
            Self::Group => {
                let key = GroupKey::decode(reader)?;
                let is_known = !matches!(key, GroupKey::Unknown { .. });
                (key.id(), shown(is_known, &key))
            }
            Self::Share => {
                let key = ShareKey::decode(reader)?;
                let is_known = !matches!(key, ShareKey::Unknown { .. });
                (key.id(), shown(is_known, &key))
            }
            Self::Transaction => {
                let key = TransactionKey::decode(reader)?;
                let is_known = !matches!(key, TransactionKey::Unknown { .. });
                (key.id(), shown(is_known, &key))
            }
        })
    }

    /// The version of a value and its fields.
    fn value(self, id: i16, bytes: &[u8]) -> Result<(i16, Json), DecodeError> {
        let version = Reader::new(bytes).i16()?;
        let reader = &mut Reader::new(bytes);
        let json = match self {
            Self::Group => GroupValue::decode(id, reader)?.to_json(version),
            Self::Share => ShareValue::decode(id, reader)?.to_json(version),
            Self::Transaction => TransactionValue::decode(id, reader)?.to_json(version),
        };
        Ok((version, json))
    }
}

/// Decodes the subscriptions and assignments in the metadata of a group of consumers, which are
/// bytes to the coordinator.
pub fn unpack_members(group: &mut Json) {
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
