//! The constraints and defaults that the checks for DDL have seen.
//!
//! A change can be streamed after its column was dropped or renamed. The catalog then knows nothing
//! of that column, and a guess would give the change a schema that the table never had.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex};

use super::fingerprint::Fingerprint;

/// By table id. Clones share the columns.
#[derive(Clone, Default)]
pub(crate) struct KnownColumns(Arc<Mutex<HashMap<u32, Columns>>>);

/// By name: whether the column is `NOT NULL`, and the expression of its default.
pub(super) type Columns = BTreeMap<String, (bool, Option<String>)>;

impl KnownColumns {
    /// Keeps the former columns of the tables that still exist.
    pub(super) fn learn(&self, fingerprint: &Fingerprint) {
        let Ok(mut tables) = self.0.lock() else { return };
        let mut former = std::mem::take(&mut *tables);
        for table in &fingerprint.tables {
            let columns = table.columns.iter();
            let known =
                tables.entry(table.id).or_insert(former.remove(&table.id).unwrap_or_default());
            known.extend(columns.map(|it| (it.name.clone(), (it.is_required, it.default.clone()))));
        }
    }

    /// The columns that `fingerprint` no longer has, as JSON. An offset needs them, because a
    /// restarted task can repeat changes that are older than the stored fingerprint.
    pub(super) fn former(&self, fingerprint: &Fingerprint) -> String {
        let mut former = BTreeMap::new();
        for table in &fingerprint.tables {
            let mut columns = self.of_table(table.id);
            for column in &table.columns {
                columns.remove(&column.name);
            }
            former.extend((!columns.is_empty()).then_some((table.id, columns)));
        }
        serde_json::json!(former).to_string()
    }

    /// Adds the result of [`Self::former`]. Text in another form is ignored.
    pub(super) fn restore(&self, former: &str) {
        let Ok(mut tables) = self.0.lock() else { return };
        for (id, columns) in
            serde_json::from_str::<HashMap<u32, Columns>>(former).unwrap_or_default()
        {
            tables.entry(id).or_default().extend(columns);
        }
    }

    pub(super) fn of_table(&self, id: u32) -> Columns {
        self.0.lock().ok().and_then(|tables| tables.get(&id).cloned()).unwrap_or_default()
    }
}
