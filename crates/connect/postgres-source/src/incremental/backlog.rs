//! The tables that remain to be read, and their entries in the offset. Pure.
//!
//! The list has Debezium's form, so either connector continues with the other's tables. Each starts
//! the first of them again, because Debezium stores its position as a serialized Java object.

use std::collections::{BTreeSet, VecDeque};

use connect_api::data::{Text, Value};
use connect_api::source::{LAST_SIGNAL_ENTRY, OffsetMap};
use connect_api::{Error, Result};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

const TABLES: &str = "incremental_snapshot_collections";
const CURSOR: &str = "klamm_snapshot_cursor";
const PAUSED: &str = "klamm_snapshot_paused";
const UNREAD: &str = "klamm_unread_tables";
const ENTRIES: &str = "klamm_publication_entries";

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Backlog {
    pub(super) requests: VecDeque<Request>,
    /// The progress in the first table.
    pub(super) cursor: Option<Cursor>,
    pub(super) is_paused: bool,
    /// The id of the last entry of `klamm.signals` that was executed, or 0.
    pub(super) last_signal: i64,
    /// The tables that were included later than the initial snapshot, and have had none since.
    pub(super) unread: BTreeSet<String>,
    /// The publication's entries whose tables have had a snapshot or a request for one, as ranges
    /// of ids. Any other entry needs a snapshot, whoever has added it and whenever the task has
    /// crashed. None if `publication.autocreate.mode` is set, or the offset is of another program.
    pub(super) entries: Option<Vec<(u32, u32)>>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Request {
    /// `schema.table`
    #[serde(rename = "incremental_snapshot_collections_id")]
    pub(super) table: String,
    #[serde(rename = "incremental_snapshot_collections_additional_condition")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) filter: Option<String>,
    #[serde(rename = "incremental_snapshot_collections_surrogate_key")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) surrogate_key: Option<String>,
    /// The reason for a request of the task itself. Debezium reads only strings in this list.
    #[serde(rename = "klamm_reason", skip_serializing_if = "Option::is_none")]
    pub(super) reason: Option<String>,
}

/// The last row that was sent. It applies only to the same table in the same order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Cursor {
    pub(super) table_id: u32,
    /// The names of the columns, and the version of their definitions.
    pub(super) order: Vec<String>,
    pub(super) key: Vec<String>,
    pub(super) row_count: u64,
    /// An offset must not reveal a masked key, so a restarted task reads such a table again.
    #[serde(skip)]
    pub(super) is_masked: bool,
}

impl Backlog {
    pub(super) fn from_offset(offset: &OffsetMap) -> Result<Self> {
        Ok(Self {
            requests: from_json(offset, TABLES)?.unwrap_or_default(),
            cursor: from_json(offset, CURSOR)?,
            is_paused: offset.get(PAUSED) == Some(&Value::Boolean(true)),
            last_signal: offset.get(LAST_SIGNAL_ENTRY).and_then(Value::as_i64).unwrap_or(0),
            unread: from_json(offset, UNREAD)?.unwrap_or_default(),
            entries: from_json(offset, ENTRIES)?,
        })
    }

    pub(super) fn offset_entries(&self) -> Vec<(Text, Value)> {
        let entries = [
            (TABLES, (!self.requests.is_empty()).then(|| to_json(&self.requests))),
            (CURSOR, self.cursor.as_ref().filter(|it| !it.is_masked).map(to_json)),
            (UNREAD, (!self.unread.is_empty()).then(|| to_json(&self.unread))),
            (ENTRIES, self.entries.as_ref().map(to_json)),
            (PAUSED, self.is_paused.then(|| true.into())),
            (LAST_SIGNAL_ENTRY, (self.last_signal != 0).then(|| self.last_signal.into())),
        ];
        entries.into_iter().filter_map(|(name, it)| Some((Text::from_static(name), it?))).collect()
    }

    /// Appends a request, unless the same one is still waiting.
    pub(super) fn add(&mut self, request: Request) {
        let started_count = usize::from(self.cursor.is_some());
        if !self.requests.iter().skip(started_count).any(|it| *it == request) {
            self.requests.push_back(request);
        }
    }

    /// Removes the requests for the tables that match.
    pub(super) fn remove(&mut self, matches: impl Fn(&str) -> bool) {
        self.cursor.take_if(|_| self.requests.front().is_some_and(|it| matches(&it.table)));
        self.requests.retain(|request| !matches(&request.table));
        self.is_paused &= !self.requests.is_empty();
    }

    pub(super) fn end_table(&mut self) {
        self.requests.pop_front();
        self.cursor = None;
    }
}

fn to_json(value: &impl Serialize) -> Value {
    serde_json::to_string(value).expect("the backlog has only strings as keys").into()
}

fn from_json<T: DeserializeOwned>(offset: &OffsetMap, name: &str) -> Result<Option<T>> {
    let parsed = offset.get(name).and_then(Value::as_str).map(serde_json::from_str).transpose();
    parsed.map_err(|error| Error::config(format!("read the offset: {name}: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn backlog(tables: &[&str], is_started: bool) -> Backlog {
        let request = |table: &&str| Request { table: (*table).to_owned(), ..Request::default() };
        let key = vec!["'".into()];
        let cursor = Cursor { table_id: 7, order: Vec::new(), key, row_count: 1, is_masked: false };
        let requests = tables.iter().map(request).collect();
        Backlog { requests, cursor: is_started.then_some(cursor), ..Backlog::default() }
    }

    #[test]
    fn a_backlog_is_read_from_its_own_offset_and_from_that_of_debezium() {
        let own = Backlog { is_paused: true, last_signal: 9, ..backlog(&["a", "b"], true) };
        assert_eq!(Backlog::from_offset(&own.offset_entries().into_iter().collect()), Ok(own));
        assert_eq!(Backlog::default().offset_entries(), []);
        let list = r#"[{"incremental_snapshot_collections_id":"a",
            "incremental_snapshot_collections_additional_condition":null,
            "incremental_snapshot_collections_correlation_id":"1"}]"#;
        let theirs = OffsetMap::new([(TABLES, list.into())]);
        assert_eq!(Backlog::from_offset(&theirs), Ok(backlog(&["a"], false)));
        assert!(Backlog::from_offset(&OffsetMap::new([(TABLES, "a".into())])).is_err());
    }

    #[test]
    fn a_table_is_requested_again_only_once_it_has_started() {
        for (is_started, expected) in [(false, &["a", "b"][..]), (true, &["a", "b", "a"])] {
            let mut twice = backlog(&["a", "b"], is_started);
            backlog(&["a", "b", "a"], false).requests.into_iter().for_each(|it| twice.add(it));
            assert_eq!(twice, backlog(expected, is_started));
        }
    }

    #[test]
    fn an_offset_has_no_masked_key() {
        let mut masked = backlog(&["a"], true);
        masked.cursor.as_mut().unwrap().is_masked = true;
        assert_eq!(masked.offset_entries(), backlog(&["a"], false).offset_entries());
    }

    #[test]
    fn the_cursor_is_removed_with_its_table() {
        for (removed, expected) in [("a", backlog(&["b"], false)), ("b", backlog(&["a"], true))] {
            let mut rest = backlog(&["a", "b"], true);
            rest.remove(|table| table == removed);
            assert_eq!(rest, expected);
        }
    }
}
