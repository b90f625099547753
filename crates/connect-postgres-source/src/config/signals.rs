//! Debezium's signals, as rows of the signal table or as entries of `klamm.signals`.

use connect_api::config::KeyError;
use java::Pattern;
use serde::Deserialize;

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
    pub(crate) surrogate_key: Option<String>,
    pub(crate) message: Option<String>,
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
        let mut conditions = self.additional_conditions.iter();
        conditions.find(|it| Self::matcher(&it.data_collection)(name)).map(|it| &*it.filter)
    }
}
