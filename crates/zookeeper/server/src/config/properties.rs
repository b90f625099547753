//! The merged properties of a server, under their names in `zoo.cfg`.
//!
//! Invariants:
//! - A blank value counts as unset, because templates leave unused keys blank.
//! - Lookups are recorded, so the keys without effect are known without a second list.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt::Display;
use std::ops::RangeInclusive;

use protocol::nearest::nearest;
use security::ConfigMap;

use super::error::ConfigError;

#[derive(Debug, Default)]
pub(super) struct Properties {
    values: ConfigMap,
    looked_up: RefCell<BTreeSet<String>>,
    pub(super) warnings: RefCell<Vec<String>>,
}

impl Properties {
    pub(super) fn set(&mut self, key: &str, value: &str) {
        match value.trim() {
            "" => _ = self.values.remove(key.trim()),
            value => self.values.set(key.trim(), value),
        }
    }

    pub(super) fn set_default(&mut self, key: &str, value: &str) {
        self.values.entry(key.to_owned()).or_insert_with(|| value.to_owned());
    }

    pub(super) fn get(&self, key: &str) -> Option<&str> {
        self.looked_up.borrow_mut().insert(key.to_owned());
        self.values.get(key)
    }

    pub(super) fn flag(&self, key: &str) -> Result<Option<bool>, ConfigError> {
        let invalid = |text| ConfigError::key(key, format!("expected true or false, not `{text}`"));
        self.get(key).map(|text| parse_flag(text).ok_or_else(|| invalid(text))).transpose()
    }

    /// A flag whose default is false.
    pub(super) fn is_enabled(&self, key: &str) -> Result<bool, ConfigError> {
        Ok(self.flag(key)? == Some(true))
    }

    /// A decimal or hexadecimal number.
    pub(super) fn number<T: TryFrom<i64> + PartialOrd + Display>(
        &self,
        key: &str,
        range: RangeInclusive<T>,
    ) -> Result<Option<T>, ConfigError> {
        let Some(text) = self.get(key) else { return Ok(None) };
        let number = match text.to_ascii_lowercase().strip_prefix("0x") {
            Some(digits) => i64::from_str_radix(digits, 16),
            None => text.parse(),
        };
        let number = number.ok().and_then(|number| T::try_from(number).ok());
        number.filter(|number| range.contains(number)).map(Some).ok_or_else(|| {
            let (min, max) = range.into_inner();
            ConfigError::key(key, format!("expected a number from {min} to {max}, not `{text}`"))
        })
    }

    /// A limit or a timeout, for which 0 and -1 count as unset.
    pub(super) fn positive(&self, key: &str) -> Result<Option<i32>, ConfigError> {
        Ok(self.number(key, -1..=i32::MAX)?.filter(|number| *number > 0))
    }

    pub(super) fn port(&self, key: &str) -> Result<Option<u16>, ConfigError> {
        self.number(key, 0..=u16::MAX)
    }

    /// A host name or an IP address, without brackets.
    pub(super) fn host(&self, key: &str) -> Option<&str> {
        self.get(key).map(|host| host.trim_matches(['[', ']']))
    }

    pub(super) fn warn(&self, warning: impl Into<String>) {
        self.warnings.borrow_mut().push(warning.into());
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &str> {
        self.values.keys().map(String::as_str)
    }

    /// The keys that are set, but have not been looked up.
    pub(super) fn unused_keys(&self) -> Vec<&str> {
        self.keys().filter(|key| !self.looked_up.borrow().contains(*key)).collect()
    }

    /// The key of which `text` is a misspelling, among those that have been looked up.
    pub(super) fn nearest_key(&self, text: &str) -> Option<String> {
        nearest(text, self.looked_up.borrow().iter()).cloned()
    }
}

/// Accepts the spellings of ZooKeeper and of its images.
pub(super) fn parse_flag(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "yes" | "1" => Some(true),
        "false" | "no" | "0" => Some(false),
        _ => None,
    }
}
