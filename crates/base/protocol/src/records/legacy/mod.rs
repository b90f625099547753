//! Message sets: Kafka's record format before record batches, with magic 0 and 1 (KIP-31, KIP-32).
//! Clients older than 0.11 support nothing else, and old log segments contain them.
//!
//! ```text
//! a set      messages one after the other, the last one possibly cut off
//! a message  offset i64 | size i32 | crc u32 | magic i8 | attributes i8 |
//!            timestamp i64 (magic 1) | key | value
//! ```
//!
//! Size counts the bytes after it, the checksum covers the bytes after it. Key and value are bytes
//! with their length in front, an i32, -1 for null. Attributes are the codec in bits 0 to 2 and log
//! append time in bit 3. The value of a compressed message is a set. With magic 1 the offsets in it
//! count from its first message, with magic 0 they are those of the partition; the outer message
//! has the last one's.
//!
//! Not the job of this module: deciding which clients and topics may use this format.

mod error;
mod fetched;
mod message;
mod produced;

pub use error::LegacyError;
pub use fetched::{DownConversion, DownConversionError, MessageFormat, MessageSet};
pub(super) use message::compute_crc;
pub use message::{LegacyMessage, LegacyRecord};
pub use produced::{batch_of_messages, is_message_set};

const CODEC: i8 = 0x07;
const LOG_APPEND_TIME: i8 = 0x08;
/// The checksum covers what follows it.
pub(super) const CRC_END: usize = 4;
/// The shortest message, in bytes after its size.
const SIZE_MIN: i32 = 14;
/// Bytes before those that the size counts.
const SIZE_OVERHEAD: usize = 12;

#[cfg(test)]
mod tests;
