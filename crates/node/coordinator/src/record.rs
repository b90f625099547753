//! A record of a coordinator's topic, as bytes.

use protocol::wire::{EncodeError, Writer};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// The type of the record (`int16`) and the fields of its key.
    pub key: Vec<u8>,
    /// The version (`int16`) and the fields of the value; none is a tombstone.
    pub value: Option<Vec<u8>>,
}

impl Record {
    /// Encodes a key and a value with the given functions.
    pub(crate) fn encode(
        key: impl FnOnce(&mut Writer) -> Result<(), EncodeError>,
        value: Option<impl FnOnce(&mut Writer) -> Result<(), EncodeError>>,
    ) -> Result<Self, EncodeError> {
        Ok(Self { key: to_bytes(key)?, value: value.map(to_bytes).transpose()? })
    }
}

fn to_bytes(
    encode: impl FnOnce(&mut Writer) -> Result<(), EncodeError>,
) -> Result<Vec<u8>, EncodeError> {
    let mut writer = Writer::new();
    encode(&mut writer)?;
    Ok(writer.into_parts().0)
}
