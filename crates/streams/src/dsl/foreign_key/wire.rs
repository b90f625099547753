//! The records of the internal topics of a foreign-key join, in Java's formats.
//!
//! ```text
//! subscription   version | instruction | [hash] | primary key | primary partition: i32
//! response       version | [hash] | foreign value
//! store key      length of the foreign key: i32 | foreign key | primary key
//! ```
//!
//! Bit 0x80 of the version is set if there is no hash. A subscription of version 0 has no
//! partition. Java reads a foreign value of zero bytes as absent, which drops the joined row, so a
//! response with such a value has a version of its own.

use bytes::{Buf, BufMut};

use super::murmur3::Hash;
use crate::error::BoxError;
use crate::serdes::Serde;

const NO_HASH: u8 = 0x80;
const RESPONSE_VERSION: u8 = 0x00;
const EMPTY_VALUE_VERSION: u8 = 0x40;

/// The request of an entry of the left table for the value of a foreign key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Subscription {
    pub(super) instruction: Instruction,
    /// The hash of the left value; none if it was deleted.
    pub(super) hash: Option<Hash>,
    pub(super) primary_key: Vec<u8>,
    pub(super) primary_partition: Option<i32>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Instruction {
    Unsubscribe = 0x00,
    UnsubscribeAndRespond = 0x01,
    SubscribeAndRespond = 0x02,
    /// Has a response only if the right table has the key.
    Subscribe = 0x03,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Response<T> {
    /// The hash of the subscription.
    pub(super) hash: Option<Hash>,
    pub(super) value: Option<T>,
    /// For the partitioner; not serialized.
    pub(super) primary_partition: Option<i32>,
}

/// With an empty primary key, this is the prefix of all subscriptions to the foreign key.
pub(super) fn store_key(foreign_key: &[u8], primary_key: &[u8]) -> Vec<u8> {
    [&(foreign_key.len() as u32).to_be_bytes(), foreign_key, primary_key].concat()
}

impl Serde for Subscription {
    const IS_ALWAYS_READABLE: bool = true;

    fn serialize(&self, out: &mut Vec<u8>) -> Result<(), BoxError> {
        out.put_u8(first_byte(self.primary_partition.is_some().into(), self.hash));
        out.put_u8(self.instruction as u8);
        out.extend(self.hash.iter().flatten());
        out.extend(&self.primary_key);
        out.extend(self.primary_partition.into_iter().flat_map(i32::to_be_bytes));
        Ok(())
    }

    fn deserialize(mut bytes: &[u8]) -> Result<Self, BoxError> {
        let first = bytes.try_get_u8()?;
        let instruction = match bytes.try_get_u8()? {
            0x00 => Instruction::Unsubscribe,
            0x01 => Instruction::UnsubscribeAndRespond,
            0x02 => Instruction::SubscribeAndRespond,
            0x03 => Instruction::Subscribe,
            other => return Err(format!("instruction {other} is not known").into()),
        };
        let hash = read_hash(first, &mut bytes)?;
        let (key, primary_partition) = match first & !NO_HASH {
            0x00 => (bytes, None),
            0x01 => {
                let (key, partition) = bytes.split_last_chunk().ok_or("it has no partition")?;
                (key, Some(i32::from_be_bytes(*partition)))
            }
            _ => return Err(unsupported(first)),
        };
        Ok(Self { instruction, hash, primary_key: key.to_vec(), primary_partition })
    }
}

impl<T: Serde> Serde for Response<T> {
    fn serialize(&self, out: &mut Vec<u8>) -> Result<(), BoxError> {
        let start = out.len();
        out.put_u8(first_byte(RESPONSE_VERSION, self.hash));
        out.extend(self.hash.iter().flatten());
        let Some(value) = &self.value else { return Ok(()) };
        let value_start = out.len();
        value.serialize(out)?;
        if out.len() == value_start {
            out[start] = first_byte(EMPTY_VALUE_VERSION, self.hash);
        }
        Ok(())
    }

    fn deserialize(mut bytes: &[u8]) -> Result<Self, BoxError> {
        let first = bytes.try_get_u8()?;
        let version = first & !NO_HASH;
        if !matches!(version, RESPONSE_VERSION | EMPTY_VALUE_VERSION) {
            return Err(unsupported(first));
        }
        let hash = read_hash(first, &mut bytes)?;
        let has_value = !bytes.is_empty() || version == EMPTY_VALUE_VERSION;
        let value = has_value.then(|| T::deserialize(bytes)).transpose()?;
        Ok(Self { hash, value, primary_partition: None })
    }
}

fn first_byte(version: u8, hash: Option<Hash>) -> u8 {
    if hash.is_some() { version } else { version | NO_HASH }
}

fn read_hash(first: u8, bytes: &mut &[u8]) -> Result<Option<Hash>, BoxError> {
    Ok(if first & NO_HASH == 0 { Some(bytes.try_get_u128()?.to_be_bytes()) } else { None })
}

fn unsupported(first: u8) -> BoxError {
    format!("version {} is not supported", first & !NO_HASH).into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::serdes::encode;

    #[test]
    fn a_subscription_keeps_its_version() {
        for (bytes, partition) in [(&b"\x80\x01k"[..], None), (b"\x81\x01k\0\0\0\x07", Some(7))] {
            let subscription = Subscription::deserialize(bytes).unwrap();
            assert_eq!(subscription.primary_partition, partition);
            assert_eq!(encode(&subscription).unwrap().unwrap(), bytes);
        }
    }

    #[test]
    fn an_empty_foreign_value_is_not_an_absent_one() {
        for (value, bytes) in [(None, &b"\x80"[..]), (Some(""), b"\xc0"), (Some("a"), b"\x80a")] {
            let value = value.map(str::to_owned);
            let response = Response { hash: None, value, primary_partition: None };
            assert_eq!(encode(&response).unwrap().unwrap(), bytes);
            assert_eq!(Response::deserialize(bytes).unwrap(), response);
        }
    }

    #[test]
    fn malformed_records_are_errors() {
        for bytes in [&b""[..], b"\x00\x00short", b"\x81\x00k", b"\x81\x04key0", b"\x82\x00key0"] {
            assert!(Subscription::deserialize(bytes).is_err(), "{bytes:?}");
            assert!(Response::<String>::deserialize(bytes).is_err(), "{bytes:?}");
        }
    }
}
