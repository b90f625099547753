//! Positions in the WAL, and their form as Debezium's offsets.
//!
//! The server sends transactions in commit order, so the LSNs of changes increase only within a
//! transaction, and the rows of a `COPY` share one. A position therefore has two parts:
//!
//! ```text
//! ... COMMIT | BEGIN 7   INSERT@90  INSERT@120  INSERT@120 | INSERT@120  COMMIT
//!            commit = 100                                  partial = (xid 7, lsn 120, events 2)
//! ```
//!
//! `BEGIN`, logical messages and changes can share an LSN too. Debezium counts only the changes,
//! and expects a message to precede them. With savepoints it may follow them, so the messages after
//! the last change are counted separately.

use std::fmt;

use connect_api::data::{Text, Value};
use connect_api::source::OffsetMap;
use connect_api::{Error, Result};
use serde::Deserialize;

const MESSAGE_TYPES: [&str; 7] =
    ["BEGIN", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "MESSAGE", "NOOP"];

/// A log sequence number. The default, 0, is invalid and precedes all others.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub(crate) struct Lsn(pub(crate) u64);

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Position {
    /// All transactions whose commit record starts before this LSN are processed. Streaming resumes
    /// here, and the slot may advance to here. 0 in the offsets of Debezium's first transaction.
    pub(crate) commit: Lsn,
    /// The progress in the next transaction.
    pub(crate) partial: Option<Partial>,
    /// Whether a snapshot has started and is incomplete.
    pub(crate) is_in_snapshot: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Partial {
    pub(crate) xid: u32,
    pub(crate) lsn: Lsn,
    /// The number of processed changes at `lsn`.
    pub(crate) events: u64,
    /// The number of processed logical messages after these changes.
    pub(crate) messages: u64,
    pub(crate) message_type: &'static str,
}

impl fmt::Display for Lsn {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:X}/{:X}", self.0 >> 32, self.0 as u32)
    }
}

impl From<Lsn> for Value {
    fn from(lsn: Lsn) -> Self {
        Self::Int64(lsn.0.cast_signed())
    }
}

impl Position {
    pub(crate) fn at(commit: Lsn) -> Self {
        Self { commit, ..Self::default() }
    }

    /// The end of the WAL that the processed records come from.
    pub(crate) fn latest_lsn(&self) -> Lsn {
        self.partial.map_or(self.commit, |partial| partial.lsn.max(self.commit))
    }

    pub(crate) fn from_offset(offset: &OffsetMap) -> Result<Self> {
        let invalid = |name| Error::config(format!("read the offset: {name} must be an integer"));
        let field = |name| offset.get(name).filter(|value| !value.is_null());
        let number = |name| {
            let read =
                |value: &Value| value.as_i64().map(i64::cast_unsigned).ok_or_else(|| invalid(name));
            field(name).map(read).transpose()
        };
        let is_true = |name| field(name) == Some(&Value::Boolean(true));
        let lsn = Lsn(number("lsn")?.ok_or_else(|| invalid("lsn"))?);
        let events = number("lsn_events_processed")?.unwrap_or(0);
        let messages = number("klamm_messages_processed")?;
        let stored_type = field("messageType").and_then(Value::as_str);
        let message_type = MESSAGE_TYPES.into_iter().find(|&it| Some(it) == stored_type);
        let partial = message_type.zip(number("txId")?).map(|(message_type, xid)| {
            let (events, messages) = match (message_type, messages) {
                ("MESSAGE", Some(messages)) => (events, messages),
                // Debezium leaves the count of an earlier LSN in these offsets.
                ("MESSAGE", None) => (0, 1),
                ("BEGIN", _) => (0, 0),
                _ => (events, 0),
            };
            Partial { xid: xid as u32, lsn, events, messages, message_type }
        });
        let commit = number("lsn_commit")?.map(Lsn).or(partial.is_none().then_some(lsn));
        // Older releases of Debezium store a boolean.
        let has_snapshot = is_true("snapshot") || field("snapshot") == Some(&"INITIAL".into());
        let is_complete = is_true("snapshot_completed") || is_true("last_snapshot_record");
        Ok(Self {
            commit: commit.unwrap_or_default(),
            partial,
            is_in_snapshot: has_snapshot && !is_complete,
        })
    }

    pub(crate) fn offset_entries(&self, time_us: i64) -> Vec<(Text, Value)> {
        let mut entries = Vec::with_capacity(8);
        let mut add = |name, value| entries.push((Text::from_static(name), value));
        let processed = self.partial.filter(|it| it.events > 0 || it.message_type == "MESSAGE");
        add("lsn_proc", processed.map_or(self.commit, |partial| partial.lsn).into());
        if let Some(partial) = self.partial.filter(|partial| partial.events > 0) {
            add("lsn_events_processed", partial.events.cast_signed().into());
        }
        if let Some(partial) = self.partial.filter(|partial| partial.messages > 0) {
            add("klamm_messages_processed", partial.messages.cast_signed().into());
        }
        let message_type = self.partial.map_or("COMMIT", |partial| partial.message_type);
        add("messageType", Text::from_static(message_type).into());
        add("lsn_commit", self.commit.into());
        add("lsn", self.partial.map_or(self.commit, |partial| partial.lsn).into());
        if let Some(partial) = self.partial {
            add("txId", i64::from(partial.xid).into());
        }
        add("ts_usec", time_us.into());
        if self.is_in_snapshot {
            add("snapshot", "INITIAL".into());
            add("snapshot_completed", false.into());
            add("last_snapshot_record", false.into());
        }
        entries
    }

    /// Whether `event` belongs to the processed part of the partial transaction.
    pub(crate) fn includes(&self, event: &Partial) -> bool {
        let order = |it: &Partial| (it.lsn, it.events, it.messages);
        self.partial.is_some_and(|last| last.xid == event.xid && order(event) <= order(&last))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(offset: &str) -> Result<Position> {
        let entry = |entry: &str| {
            let (name, text) = entry.split_once('=').unwrap();
            let value = text.parse().map(Value::Int64).or(text.parse().map(Value::Boolean));
            (name.into(), value.unwrap_or(text.into()))
        };
        Position::from_offset(&offset.split(' ').map(entry).collect())
    }

    #[test]
    fn offsets_of_debezium_are_read_and_written_back() {
        let partial = |commit, events| Position {
            partial: Some(Partial {
                xid: 7,
                lsn: Lsn(9),
                events,
                messages: 0,
                message_type: "INSERT",
            }),
            ..Position::at(Lsn(commit))
        };
        let boundary = Position::at(Lsn(9));
        let snapshot = Position { is_in_snapshot: true, ..boundary };
        for (offset, expected) in [
            ("lsn=9 txId=7 snapshot=INITIAL snapshot_completed=false", snapshot),
            ("lsn=9 txId=7 snapshot=true last_snapshot_record=false", snapshot),
            ("lsn=9 txId=7 snapshot=INITIAL snapshot_completed=true", boundary),
            ("lsn=9 txId=7 messageType=COMMIT lsn_commit=9", boundary),
            ("lsn=9 messageType=MESSAGE lsn_commit=9", boundary),
            ("lsn=9 txId=7 messageType=INSERT lsn_events_processed=2", partial(0, 2)),
            ("lsn=9 txId=7 messageType=INSERT lsn_commit=20", partial(20, 0)),
        ] {
            assert_eq!(read(offset), Ok(expected), "{offset}");
            let written = expected.offset_entries(0).into_iter().collect();
            assert_eq!(Position::from_offset(&written), Ok(expected), "{offset}");
        }
    }

    #[test]
    fn an_offset_without_numeric_lsns_is_rejected() {
        for offset in ["position=1", "lsn=0/16B3748", "lsn=1 lsn_commit=x"] {
            assert!(read(offset).unwrap_err().message.contains("must be an integer"));
        }
    }
}
