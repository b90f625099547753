//! The names that columns have had, so that a rule that hides a column outlasts its renaming.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use protocol::sync::lock;

/// By table id and column number.
type Names = BTreeMap<u32, BTreeMap<usize, BTreeSet<String>>>;

/// The checks for DDL add the names. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct FormerNames(Arc<Mutex<Names>>);

impl FormerNames {
    /// `names` is in the order of the columns' numbers. A dropped column has an empty name.
    pub(crate) fn learn<'a>(&self, table_id: u32, names: impl Iterator<Item = &'a str>) {
        let mut tables = lock(&self.0);
        for (number, name) in (1..).zip(names).filter(|(_, name)| !name.is_empty()) {
            tables.entry(table_id).or_default().entry(number).or_default().insert(name.to_owned());
        }
    }

    pub(crate) fn of_column(&self, table_id: u32, number: usize) -> BTreeSet<String> {
        let tables = lock(&self.0);
        tables.get(&table_id).and_then(|columns| columns.get(&number)).cloned().unwrap_or_default()
    }

    /// The columns that have had several names, as JSON.
    pub(crate) fn renamed(&self) -> String {
        let mut tables = lock(&self.0).clone();
        tables.retain(|_, columns| {
            columns.retain(|_, names| names.len() > 1);
            !columns.is_empty()
        });
        serde_json::json!(tables).to_string()
    }

    /// Starts from the result of [`Self::renamed`]. Text in another form is ignored.
    pub(crate) fn restore(&self, renamed: &str) {
        *lock(&self.0) = serde_json::from_str(renamed).unwrap_or_default();
    }
}
