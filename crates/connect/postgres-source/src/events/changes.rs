//! Decides which events a change of a row causes.

use connect_api::data::Text;
use connect_api::drops;
use connect_api::{Header, Result};

use super::table::{Event, Table};
use crate::config::Settings;
use crate::wire::Cell;
use crate::wire::pgoutput::Change;

/// The events of a change, before `skipped.operations` is applied.
pub(super) fn events(
    table: &mut Table,
    change: Change,
    settings: &Settings,
) -> Result<[Option<Event>; 2]> {
    let event = match change {
        Change::Insert(new) => table.event("c", None, Some(&new))?,
        Change::Delete(old) => delete(table, &old, settings)?,
        Change::Truncate => {
            if settings.is_skipped("t") {
                tracing::warn!(
                    "table {} was truncated, which skipped.operations omits: sinks keep its rows",
                    table.qualified_name
                );
                drops::count("truncate", 1);
            }
            table.event("t", None, None)?
        }
        Change::Update { old: None, new } => table.event("u", None, Some(&new))?,
        Change::Update { old: Some(old), new } => {
            if table.is_key_changed(&old, &new) {
                let mut delete = delete(table, &old, settings)?;
                let mut create = table.event("c", None, Some(&new))?;
                delete.header = Some(key_header("__debezium.newkey", &create));
                create.header = Some(key_header("__debezium.oldkey", &delete));
                return Ok([Some(delete), Some(create)]);
            }
            if settings.skips_unchanged_rows && !table.is_value_changed(&old, &new) {
                return Ok([None, None]);
            }
            table.event("u", Some(&old), Some(&new))?
        }
    };
    Ok([Some(event), None])
}

fn delete(table: &mut Table, old: &[Cell], settings: &Settings) -> Result<Event> {
    // Debezium fills such a key with zeros, which deletes another row in a sink.
    let is_key_absent = table.is_key_absent(old);
    if is_key_absent && !table.has_reported_absent_key {
        table.has_reported_absent_key = true;
        tracing::warn!(
            "the replica identity of table {} lacks a key column, so its delete events have no key \
            and no tombstone: {}",
            table.qualified_name,
            table.identity_advice
        );
    }
    if is_key_absent {
        drops::count("delete-without-key", 1);
    }
    let event = table.event("d", Some(old), None)?;
    // As in Debezium, a table without any key has tombstones without a key.
    let has_tombstone = settings.has_tombstones && !(table.has_key() && event.key.value.is_null());
    Ok(Event { has_tombstone, ..event })
}

fn key_header(name: &'static str, event: &Event) -> Header {
    Header { key: Text::from_static(name), value: event.key.clone() }
}
