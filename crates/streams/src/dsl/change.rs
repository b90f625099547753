//! The update of one key of a table, and its bytes in the repartition topic of a grouped table.
//!
//! ```text
//! old only   old, 0x00
//! new only   new, 0x01
//! both       length of new (varint), new, old, 0x02
//! ```
//!
//! The formats 0x03 to 0x05 have the same layouts, with an extra byte for versioned stores before
//! the final byte. Java reads those formats but does not write them.

use protocol::wire::{Reader, Writer};

use crate::error::BoxError;
use crate::processor::{Context, DropReason};
use crate::record::Data;
use crate::serdes::Serde;

/// The value of the records between the nodes of tables. Neither side is ever `Some` of a null.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Change<V> {
    /// None if the key was deleted.
    pub(super) new: Option<V>,
    /// None if the key was absent, or if no later node needs old values.
    pub(super) old: Option<V>,
    /// False for an out-of-order update of a versioned table. Joins and aggregations ignore it.
    pub(super) is_latest: bool,
}

impl<V> Change<V> {
    pub(super) fn new(new: Option<V>, old: Option<V>) -> Self {
        Self { new, old, is_latest: true }
    }

    /// Whether a join ignores this change. If so, it is counted as dropped.
    pub(super) fn is_superseded(&self, context: &mut Context<impl Data, impl Data>) -> bool {
        if !self.is_latest {
            context.drop_record(DropReason::Superseded, String::new);
        }
        !self.is_latest
    }
}

/// None for a value that is written as null, which deletes its key from a table.
pub(super) fn non_null<V: Serde>(value: V) -> Option<V> {
    (!value.is_null()).then_some(value)
}

impl<V: Serde> Serde for Change<V> {
    fn serialize(&self, out: &mut Vec<u8>) -> Result<(), BoxError> {
        let format = match (&self.new, &self.old) {
            (None, None) => return Err("the change has neither a new nor an old value".into()),
            (None, Some(old)) => old.serialize(out).map(|()| 0x00)?,
            (Some(new), None) => new.serialize(out).map(|()| 0x01)?,
            (Some(new), Some(old)) => {
                let start = out.len();
                new.serialize(out)?;
                let mut length = Writer::new();
                length.put_varint(i32::try_from(out.len() - start)?);
                out.splice(start..start, length.into_parts().0);
                old.serialize(out).map(|()| 0x02)?
            }
        };
        out.push(format);
        Ok(())
    }

    fn deserialize(bytes: &[u8]) -> Result<Self, BoxError> {
        let (new, old) = match bytes {
            [old @ .., 0x00] | [old @ .., _, 0x03] => (None, Some(old)),
            [new @ .., 0x01] | [new @ .., _, 0x04] => (Some(new), None),
            [both @ .., 0x02] | [both @ .., _, 0x05] => {
                let mut reader = Reader::new(both);
                let length = usize::try_from(reader.varint()?)?;
                (Some(reader.take(length)?), Some(reader.rest()))
            }
            _ => return Err("the format of the change is not known".into()),
        };
        let decode = |bytes: Option<&[u8]>| bytes.map(V::deserialize).transpose();
        Ok(Self::new(decode(new)?.and_then(non_null), decode(old)?.and_then(non_null)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::serdes::encode;

    fn change(new: Option<&str>, old: Option<&str>) -> Change<String> {
        Change::new(new.map(str::to_owned), old.map(str::to_owned))
    }

    #[test]
    fn changes_have_the_bytes_of_java() {
        for (change, bytes) in [
            (change(None, Some("o")), &b"o\x00"[..]),
            (change(Some("n"), None), b"n\x01"),
            (change(Some("new"), Some("o")), b"\x06newo\x02"),
        ] {
            assert_eq!(encode(&change).unwrap().unwrap(), bytes);
            assert_eq!(Change::deserialize(bytes).unwrap(), change);
        }
    }

    #[test]
    fn the_flag_of_versioned_stores_is_skipped() {
        assert_eq!(Change::deserialize(b"\x02no\x01\x05").unwrap(), change(Some("n"), Some("o")));
    }

    #[test]
    fn malformed_changes_are_errors() {
        for bytes in [&b""[..], b"\x02", b"\x03", b"a\x06", b"\x01a\x02", b"\x7ea\x02"] {
            assert!(Change::<String>::deserialize(bytes).is_err(), "{bytes:?}");
        }
    }
}
