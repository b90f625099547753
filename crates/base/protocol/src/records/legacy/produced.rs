//! Converts the message set of an old producer to one record batch, the only format of logs.
//!
//! Not the job of this file: the rules of the topic; the batch is validated like any other.
//!
//! - Offsets are ignored: the leader assigns new ones.
//! - The batch is compressed as the messages were. Timestamps of magic 0 are -1.
//! - A set consists of uncompressed messages, or of one compressed message, as in Kafka since 0.11.

use super::message::Messages;
use super::{LegacyError, LegacyMessage, LegacyRecord};
use crate::compression::{Codec, Compression, Compressor, Decompressor};
use crate::records::{
    BatchBuilder, BatchHeader, BatchTemplate, BuildError, NewRecord, ProduceError, TimestampType,
    Timestamps,
};

/// Position of the magic in both formats.
const MAGIC_POSITION: usize = 16;

/// Whether `records` begin with a message, and not with a record batch.
pub fn is_message_set(records: &[u8]) -> bool {
    let magic = records.get(MAGIC_POSITION).map(|magic| *magic as i8);
    magic.is_some_and(|magic| (0..BatchHeader::MAGIC).contains(&magic))
}

/// Converts the messages in `set` to a batch. Their decompressed size is at most
/// `inflated_bytes_max`.
///
/// # Errors
/// When there is no whole message, or they are damaged.
pub fn batch_of_messages(
    set: &[u8],
    inflated_bytes_max: usize,
    decompressor: &mut Decompressor,
    compressor: &mut Compressor,
) -> Result<Vec<u8>, ProduceError> {
    let mut messages = Messages::new(set);
    let first = messages.next().ok_or(ProduceError::NoBatch)??;
    let codec = first.codec()?;
    let mut builder = BatchBuilder::new(BatchTemplate {
        compression: Compression::with_default_level(codec),
        timestamps: match first.timestamp_type() {
            Some(TimestampType::LogAppendTime) => {
                Timestamps::LogAppend { time_ms: first.timestamp_ms() }
            }
            Some(TimestampType::CreateTime) | None => Timestamps::Create,
        },
        ..BatchTemplate::new(0)
    });
    check_crc(&first)?;
    if codec == Codec::None {
        append(&mut builder, &first.record()?)?;
        for message in messages {
            let message = message?;
            if message.magic() != first.magic() || message.codec()? != Codec::None {
                return Err(LegacyError::Mixed.into());
            }
            check_crc(&message)?;
            append(&mut builder, &message.record()?)?;
        }
    } else {
        if messages.next().is_some() {
            return Err(LegacyError::Mixed.into());
        }
        for message in Messages::new(first.inflate(decompressor, inflated_bytes_max)?) {
            let message = message?;
            if message.magic() != first.magic() {
                return Err(LegacyError::Mixed.into());
            }
            check_crc(&message)?;
            append(&mut builder, &first.inner_record(&message)?)?;
        }
    }
    match builder.finish(compressor) {
        Err(BuildError::NoRecords) => Err(LegacyError::Empty.into()),
        batch => Ok(batch?),
    }
}

fn check_crc(message: &LegacyMessage<'_>) -> Result<(), LegacyError> {
    match message.is_valid() {
        true => Ok(()),
        false => Err(LegacyError::CrcMismatch(message.crc())),
    }
}

fn append(builder: &mut BatchBuilder, record: &LegacyRecord<'_>) -> Result<(), BuildError> {
    builder.append(&NewRecord {
        timestamp_ms: record.timestamp_ms,
        key: record.key,
        value: record.value,
        headers: &[],
    })
}
