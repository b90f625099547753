//! A record of a coordinator's topic, as bytes.

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// The type of the record (`int16`) and the fields of its key.
    pub key: Vec<u8>,
    /// The version (`int16`) and the fields of the value; none is a tombstone.
    pub value: Option<Vec<u8>>,
}
