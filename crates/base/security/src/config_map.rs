//! Configuration whose values cannot be printed, because any of them may be a password.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::{Deref, DerefMut};

use protocol::Collect;

/// Keys and their values as text. It has no `Display`, and `Debug` shows only the keys.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct ConfigMap(BTreeMap<String, String>);

impl ConfigMap {
    pub fn set(&mut self, key: impl Into<String>, value: impl Into<String>) {
        self.0.insert(key.into(), value.into());
    }

    pub fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    /// The entries whose keys start with `prefix`, without it.
    #[must_use]
    pub fn with_prefix(&self, prefix: &str) -> Self {
        let entries = self.0.range(prefix.to_owned()..);
        entries.map_while(|(key, value)| Some((key.strip_prefix(prefix)?, value))).collect()
    }
}

impl<K: Into<String>, V: Into<String>> FromIterator<(K, V)> for ConfigMap {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        Self(entries.into_iter().map(|(key, value)| (key.into(), value.into())).collect_map())
    }
}

impl Deref for ConfigMap {
    type Target = BTreeMap<String, String>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for ConfigMap {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

impl fmt::Debug for ConfigMap {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_set().entries(self.0.keys()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_selects_entries_and_debug_hides_their_values() {
        let config = ConfigMap::from_iter([("a", "1"), ("a.b", "2"), ("a.c", "3"), ("b", "4")]);
        let selected = config.with_prefix("a.");
        assert_eq!(selected.get("c"), Some("3"));
        assert_eq!(format!("{selected:?}"), r#"{"b", "c"}"#);
    }
}
