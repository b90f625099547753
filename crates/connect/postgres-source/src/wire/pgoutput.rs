//! The messages of the `pgoutput` plugin, in version 1 of its protocol with values as text.

use bytes::Bytes;

use super::reader::{Cell, DatabaseResult, Reader, malformed};
use crate::config::TableName;
use crate::position::Lsn;

#[derive(Debug, Clone)]
pub(crate) enum Message {
    Begin {
        /// The start of the commit record.
        commit: Lsn,
        xid: u32,
        time_us: i64,
    },
    Commit {
        end: Lsn,
    },
    Origin {
        lsn: Lsn,
        name: String,
    },
    /// Precedes the first change of a table, and the first after it was altered.
    Relation(Relation),
    Type,
    Change {
        table_id: u32,
        change: Change,
    },
    Truncate {
        table_ids: Vec<u32>,
    },
    Logical {
        is_transactional: bool,
        prefix: String,
        content: Bytes,
    },
}

#[derive(Debug, Clone)]
pub(crate) enum Change {
    Insert(Vec<Cell>),
    Update { old: Option<Vec<Cell>>, new: Vec<Cell> },
    Delete(Vec<Cell>),
    Truncate,
}

/// A table as it was when the following changes were made.
#[derive(Debug, Clone)]
pub(crate) struct Relation {
    pub(crate) id: u32,
    pub(crate) name: TableName,
    pub(crate) identity: ReplicaIdentity,
    pub(crate) columns: Vec<RelationColumn>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReplicaIdentity {
    PrimaryKey,
    Index,
    FullOrNothing,
}

#[derive(Debug, Clone)]
pub(crate) struct RelationColumn {
    pub(crate) is_identity: bool,
    pub(crate) name: String,
    pub(crate) type_id: u32,
    pub(crate) modifier: i32,
}

impl Message {
    pub(crate) fn parse(data: Bytes) -> DatabaseResult<Self> {
        let body = &mut Reader(data);
        Ok(match body.u8()? {
            b'B' => Self::Begin { commit: body.lsn()?, time_us: body.time_us()?, xid: body.u32()? },
            b'C' => {
                let (_flags, _start) = (body.u8()?, body.lsn()?);
                Self::Commit { end: body.lsn()? }
            }
            b'O' => Self::Origin { lsn: body.lsn()?, name: body.string()? },
            b'R' => Self::Relation(relation(body)?),
            b'Y' => Self::Type,
            b'I' => Self::Change { table_id: body.u32()?, change: Change::Insert(row(body)?) },
            b'D' => Self::Change { table_id: body.u32()?, change: Change::Delete(row(body)?) },
            b'U' => {
                let table_id = body.u32()?;
                let old = if body.0.starts_with(b"N") { None } else { Some(row(body)?) };
                let mut new = row(body)?;
                // The old row has the unchanged values of the replica identity.
                for (old, new) in old.iter().flatten().zip(&mut new) {
                    if matches!((old, &*new), (Cell::Text(_), Cell::Unchanged)) {
                        new.clone_from(old);
                    }
                }
                Self::Change { table_id, change: Change::Update { old, new } }
            }
            b'T' => {
                let (count, _options) = (body.u32()?, body.u8()?);
                Self::Truncate {
                    table_ids: (0..count).map(|_| body.u32()).collect::<Result<_, _>>()?,
                }
            }
            b'M' => {
                let (flags, _lsn, prefix, size) =
                    (body.u8()?, body.lsn()?, body.string()?, body.u32()?);
                Self::Logical {
                    is_transactional: flags & 0x01 != 0,
                    prefix,
                    content: body.bytes(size)?,
                }
            }
            _ => return Err(malformed()),
        })
    }
}

fn relation(body: &mut Reader) -> DatabaseResult<Relation> {
    Ok(Relation {
        id: body.u32()?,
        name: TableName { schema: body.string()?, table: body.string()? },
        identity: match body.u8()? {
            b'd' => ReplicaIdentity::PrimaryKey,
            b'i' => ReplicaIdentity::Index,
            _ => ReplicaIdentity::FullOrNothing,
        },
        columns: body.list(|body| {
            Ok(RelationColumn {
                is_identity: body.u8()? & 0x01 != 0,
                name: body.string()?,
                type_id: body.u32()?,
                modifier: body.u32()?.cast_signed(),
            })
        })?,
    })
}

fn row(body: &mut Reader) -> DatabaseResult<Vec<Cell>> {
    // The columns of an identity index are never null, so a null in such a row is another column.
    let has_only_identity = body.u8()? == b'K';
    body.list(|body| match body.u8()? {
        b'n' if has_only_identity => Ok(Cell::Absent),
        b'n' => Ok(Cell::Null),
        b'u' => Ok(Cell::Unchanged),
        b't' => body.cell(),
        _ => Err(malformed()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const UPDATE: &[u8] = b"U\0\0\0\x07K\0\x03t\0\0\0\x011nnN\0\x03uun";

    #[test]
    fn null_absent_and_unchanged_values_are_distinct() {
        let message = Message::parse(UPDATE.into()).unwrap();
        let Message::Change { table_id: 7, change: Change::Update { old, new } } = message else {
            panic!("{message:?}");
        };
        assert_eq!(old.unwrap(), [Cell::Text("1".into()), Cell::Absent, Cell::Absent]);
        assert_eq!(new, [Cell::Text("1".into()), Cell::Unchanged, Cell::Null]);
    }

    #[test]
    fn a_truncated_message_or_a_false_count_is_an_error() {
        assert!((0..UPDATE.len()).all(|size| Message::parse(UPDATE[..size].into()).is_err()));
        assert!(Message::parse(Bytes::from_static(b"T\xff\xff\xff\xff\0")).is_err());
    }
}
