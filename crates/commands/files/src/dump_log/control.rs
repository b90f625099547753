//! Decodes control records, and formats them as text or JSON.

use anyhow::{Context, Result};
use protocol::generated::control::{
    KRaftVersionRecord, LeaderChangeMessage, SnapshotFooterRecord, SnapshotHeaderRecord,
    VotersRecord,
};
use protocol::json::{Json, ToJson};
use protocol::records::{
    ControlRecordKey, ControlRecordType, EndTransactionMarker, RecordView, TransactionResult,
};
use protocol::wire::{Message, Reader};
use terminal::json_line::Object;

#[derive(Debug)]
pub(super) enum Control {
    EndTransaction {
        result: &'static str,
        coordinator_epoch: i32,
    },
    /// The type and the content of a KRaft control message.
    Message(&'static str, Json),
    Unknown(i16),
}

impl Control {
    pub(super) fn of(record: &RecordView<'_>) -> Result<Self> {
        let key = ControlRecordKey::decode(record.key)?;
        Ok(match key.record_type {
            ControlRecordType::Abort | ControlRecordType::Commit => {
                let marker = EndTransactionMarker::decode(record)?;
                Self::EndTransaction {
                    result: match marker.result {
                        TransactionResult::Abort => "ABORT",
                        TransactionResult::Commit => "COMMIT",
                    },
                    coordinator_epoch: marker.coordinator_epoch,
                }
            }
            ControlRecordType::LeaderChange => {
                let message: LeaderChangeMessage = decode(record)?;
                Self::Message("LeaderChange", message.to_json(message.version))
            }
            ControlRecordType::SnapshotHeader => {
                let message: SnapshotHeaderRecord = decode(record)?;
                Self::Message("SnapshotHeader", message.to_json(message.version))
            }
            ControlRecordType::SnapshotFooter => {
                let message: SnapshotFooterRecord = decode(record)?;
                Self::Message("SnapshotFooter", message.to_json(message.version))
            }
            ControlRecordType::KraftVersion => {
                let message: KRaftVersionRecord = decode(record)?;
                Self::Message("KRaftVersion", message.to_json(message.version))
            }
            ControlRecordType::KraftVoters => {
                let message: VotersRecord = decode(record)?;
                Self::Message("KRaftVoters", message.to_json(message.version))
            }
            ControlRecordType::Unknown(id) => Self::Unknown(id),
        })
    }

    /// Formats the record as Kafka's tool does.
    pub(super) fn text(&self) -> String {
        match self {
            Self::EndTransaction { result, coordinator_epoch } => {
                format!("endTxnMarker: {result} coordinatorEpoch: {coordinator_epoch}")
            }
            Self::Message(kind @ "LeaderChange", content) => format!("{kind}: {content}"),
            Self::Message(kind, content) => format!("{kind} {content}"),
            Self::Unknown(id) => format!("controlType: UNKNOWN({id})"),
        }
    }

    /// Adds the fields of the record to a JSON object.
    pub(super) fn add_to(&self, object: Object) -> Object {
        match self {
            Self::EndTransaction { result, coordinator_epoch } => {
                let object = object.with("controlType", *result);
                object.with("coordinatorEpoch", *coordinator_epoch)
            }
            Self::Message(kind, content) => {
                let object = object.with("controlType", *kind);
                object.with_json("control", &content.to_string())
            }
            Self::Unknown(id) => object.with("controlType", format!("UNKNOWN({id})")),
        }
    }
}

/// Decodes the value as version 0, as Kafka does, regardless of the version that the record states.
fn decode<'b, M: Message<'b>>(record: &RecordView<'b>) -> Result<M> {
    let value = record.value.context("read control record: it has no value")?;
    Ok(M::decode(&mut Reader::new(value), 0)?)
}
