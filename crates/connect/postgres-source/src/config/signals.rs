//! Debezium's signals, as rows of the signal table or as entries of `klamm.signals`.

use std::collections::BTreeMap;

use connect_api::config::KeyError;
use java::Pattern;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::keys::SIGNALS;
use super::names::TableName;

#[derive(Debug, Clone, Default, Deserialize)]
pub(crate) struct Signal {
    /// Orders the entries of `klamm.signals`.
    pub(crate) id: i64,
    #[serde(rename = "type")]
    pub(crate) kind: String,
    pub(crate) data: SignalData,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(crate) struct SignalData {
    /// Names or patterns of tables.
    pub(crate) data_collections: Vec<String>,
    additional_conditions: Vec<Condition>,
    /// The filter of Debezium 2, which applies to all tables and takes precedence.
    additional_condition: Option<String>,
    pub(crate) surrogate_key: Option<String>,
    pub(crate) message: Option<String>,
    #[serde(flatten)]
    other_members: BTreeMap<String, IgnoredAny>,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Condition {
    data_collection: String,
    filter: String,
}

impl Signal {
    pub(super) fn read_all(list: Option<&str>) -> Result<Vec<Self>, KeyError> {
        let Some(list) = list.filter(|list| !list.is_empty()) else { return Ok(Vec::new()) };
        serde_json::from_str(list).map_err(|it| KeyError::invalid(SIGNALS, list, &it.to_string()))
    }

    /// The signal in the second and third column of a row of the signal table.
    pub(crate) fn parse(kind: &str, data: Option<&str>) -> serde_json::Result<Self> {
        let data = data.filter(|data| !data.trim().is_empty()).map(serde_json::from_str);
        Ok(Self {
            id: 0,
            kind: kind.trim().to_owned(),
            data: data.transpose()?.unwrap_or_default(),
        })
    }
}

impl SignalData {
    /// Tests whether an entry of `data-collections` means a table.
    pub(crate) fn matcher(entry: &str) -> impl Fn(&TableName) -> bool {
        let (entry, pattern) = (entry.trim(), Pattern::case_insensitive(entry.trim()).ok());
        move |name| {
            name.is(entry) || pattern.as_ref().is_some_and(|it| it.matches(&name.to_string()))
        }
    }

    /// The SQL condition for the rows of a table.
    pub(crate) fn filter(&self, name: &TableName) -> Option<&str> {
        self.common_filter().or_else(|| {
            self.condition_index(name).map(|index| &*self.additional_conditions[index].filter)
        })
    }

    /// Describes the parts that have no effect if the filters of `tables` are used.
    pub(crate) fn ignored_parts(&self, tables: &[&TableName]) -> Vec<String> {
        // Every snapshot is incremental, whatever its `type`.
        let unknown = self.other_members.keys().filter(|name| *name != "type");
        let mut parts = Vec::from_iter(unknown.map(|name| format!("the unknown member {name:?}")));
        let used = Vec::from_iter(tables.iter().filter_map(|name| self.condition_index(name)));
        for (index, condition) in self.additional_conditions.iter().enumerate() {
            if self.common_filter().is_some() || !used.contains(&index) {
                let entry = &condition.data_collection;
                parts.push(format!(
                    "the condition for {entry:?}, which matches no requested table that lacks one"
                ));
            }
        }
        parts
    }

    fn common_filter(&self) -> Option<&str> {
        self.additional_condition.as_deref().filter(|filter| !filter.trim().is_empty())
    }

    fn condition_index(&self, name: &TableName) -> Option<usize> {
        self.additional_conditions.iter().position(|it| Self::matcher(&it.data_collection)(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The filter of `public.t`, and the ignored parts.
    fn read(data: &str) -> (Option<String>, Vec<String>) {
        let table = TableName { schema: "public".to_owned(), table: "t".to_owned() };
        let data = Signal::parse("execute-snapshot", Some(data)).unwrap().data;
        (data.filter(&table).map(str::to_owned), data.ignored_parts(&[&table]))
    }

    #[test]
    fn the_condition_of_debezium_2_applies_to_every_table() {
        let data = r#"{"type": "incremental", "additional-condition": "id<=10"}"#;
        assert_eq!(read(data), (Some("id<=10".to_owned()), Vec::new()));
        assert_eq!(read(r#"{"additional-condition": " "}"#), (None, Vec::new()));
    }

    #[test]
    fn unknown_members_and_unused_conditions_are_named() {
        let data = r#"{"filter": "a", "additional-conditions": [
            {"data-collection": "t", "filter": "b"},
            {"data-collection": "public.t", "filter": "c"},
            {"data-collection": "public.*", "filter": "d"}]}"#;
        let (filter, ignored) = read(data);
        assert_eq!(filter.as_deref(), Some("c"));
        let names = Vec::from_iter(ignored.iter().filter_map(|part| part.split('"').nth(1)));
        assert_eq!(names, ["filter", "t", "public.*"]);
    }
}
