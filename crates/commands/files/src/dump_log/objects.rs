//! Formats batches and records as JSON. Each becomes one object, which also names the file.

use anyhow::Result;
use protocol::records::legacy::{LegacyMessage, LegacyRecord};
use protocol::records::{BatchHeader, RecordView};
use serde_json::Value;
use terminal::json_line::{Object, array};
use terminal::output::Objects;

use super::arguments::ShownRecords;
use super::control::Control;
use super::decoder::RecordBytes;
use super::records::sequence;
use super::segment::{FoundBatch, LoadedBatch, timestamp_type_name};
use super::text;

/// Describes a batch without its records. Messages from before Kafka 0.11 have fewer fields.
pub(super) fn batch(file: &str, batch: &LoadedBatch<'_>, found: &FoundBatch) -> Result<Object> {
    let object = Object::new()
        .with("file", file)
        .with("position", found.position)
        .with("sizeBytes", found.size)
        .with("magic", found.magic);
    Ok(match batch {
        LoadedBatch::Legacy(message) => object
            .with("lastOffset", found.offset)
            .with("maxTimestamp", message.timestamp_ms())
            .with("timestampType", timestamp_type_name(message.timestamp_type()))
            .with("compressionType", message.codec()?.to_string())
            .with("crc", message.crc())
            .with("isValid", message.is_valid()),
        LoadedBatch::Current(batch) => {
            let header = &batch.header;
            let attributes = header.attributes;
            object
                .with("baseOffset", header.base_offset)
                .with("lastOffset", header.last_offset())
                .with("recordCount", header.record_count)
                .with("baseSequence", header.base_sequence)
                .with("lastSequence", header.last_sequence())
                .with("producerId", header.producer_id)
                .with("producerEpoch", header.producer_epoch)
                .with("partitionLeaderEpoch", header.partition_leader_epoch)
                .with("isTransactional", attributes.is_transactional())
                .with("isControl", attributes.is_control())
                .with("deleteHorizonMs", header.delete_horizon_ms())
                .with("maxTimestamp", header.max_timestamp_ms)
                .with("timestampType", timestamp_type_name(header.attributes.timestamp_type()))
                .with("compressionType", attributes.codec()?.to_string())
                .with("crc", header.crc)
                .with("isValid", batch.is_valid())
        }
    })
}

/// Prints records of a log as objects.
#[derive(Debug)]
pub(super) struct RecordObjects<'a> {
    pub(super) shown: &'a ShownRecords,
    pub(super) file: &'a str,
}

impl RecordObjects<'_> {
    /// Prints a record of a batch. A control record is skipped if the metadata of records is
    /// hidden.
    pub(super) fn print(
        &self,
        header: &BatchHeader,
        record: &RecordView<'_>,
        out: &mut dyn Objects,
    ) -> Result<()> {
        let is_control = header.attributes.is_control();
        let mut object = Object::new().with("file", self.file);
        if self.shown.has_metadata {
            let keys = record.headers().map(|header| text::of_bytes(header.key));
            let keys = keys.map(|key| Value::from(key).to_string());
            object = object
                .with("offset", record.offset)
                .with("timestamp", record.timestamp_ms)
                .with("timestampType", timestamp_type_name(header.attributes.timestamp_type()))
                .with("sequence", sequence(header, record))
                .with_json("headerKeys", &array(keys));
            object = with_sizes(object, record.key, record.value);
        } else if is_control {
            return Ok(());
        }
        let object = match is_control {
            true => Control::of(record)?.add_to(object),
            false => self.with_content(
                object,
                &RecordBytes { offset: record.offset, key: record.key, value: record.value },
            )?,
        };
        Ok(out.print(object)?)
    }

    /// Prints a record of a legacy message, from before Kafka 0.11.
    pub(super) fn print_legacy(
        &self,
        message: &LegacyMessage<'_>,
        record: &LegacyRecord<'_>,
        out: &mut dyn Objects,
    ) -> Result<()> {
        let mut object = Object::new().with("file", self.file);
        if self.shown.has_metadata {
            object = object
                .with("offset", record.offset)
                .with("timestamp", record.timestamp_ms)
                .with("timestampType", timestamp_type_name(message.timestamp_type()))
                .with("crc", record.crc)
                .with("isValid", record.is_valid);
            object = with_sizes(object, record.key, record.value);
        }
        let bytes = RecordBytes { offset: record.offset, key: record.key, value: record.value };
        Ok(out.print(self.with_content(object, &bytes)?)?)
    }

    fn with_content(&self, mut object: Object, record: &RecordBytes<'_>) -> Result<Object> {
        let Some(decoder) = &self.shown.decoder else {
            return Ok(object);
        };
        let decoded = decoder.decode(record)?;
        for (name, content) in [("key", decoded.key), ("value", decoded.value)] {
            object = match content {
                Some(content) => content.add_to(object, name),
                None => object.with(name, Value::Null),
            };
        }
        Ok(object)
    }
}

fn with_sizes(object: Object, key: Option<&[u8]>, value: Option<&[u8]>) -> Object {
    let object = object.with("keySizeBytes", key.map(<[u8]>::len));
    object.with("valueSizeBytes", value.map(<[u8]>::len))
}
