//! The properties that configure a client, with the same names as in Kafka's Java clients. Each
//! client's settings define which names exist and what their values mean.
//!
//! Invariant: values are never printed, not even by `Debug`. The only exception is
//! [`PropertyError::Invalid`], which prints a rejected value and must not be used for secrets.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use protocol::sync::lock;
use security::SettingError;
use thiserror::Error;

/// Common properties of librdkafka, each with its counterpart in the Java clients.
const LIBRDKAFKA_NAMES: [(&str, &str); 14] = [
    ("compression.codec", "compression.type"),
    ("fetch.message.max.bytes", "max.partition.fetch.bytes"),
    ("fetch.wait.max.ms", "fetch.max.wait.ms"),
    ("message.max.bytes", "max.request.size"),
    ("message.timeout.ms", "delivery.timeout.ms"),
    ("metadata.broker.list", "bootstrap.servers"),
    ("queue.buffering.max.kbytes", "buffer.memory"),
    ("queue.buffering.max.ms", "linger.ms"),
    ("sasl.mechanisms", "sasl.mechanism"),
    ("sasl.password", "sasl.jaas.config"),
    ("sasl.username", "sasl.jaas.config"),
    ("ssl.ca.location", "ssl.truststore.location"),
    ("ssl.certificate.location", "ssl.keystore.location"),
    ("ssl.key.location", "ssl.keystore.location"),
];

/// Properties by name. Reading one records its name, so that unknown properties can be reported.
///
/// ```
/// use klamm_client::Properties;
///
/// let properties = Properties::from_iter([("acks", "all"), ("lingr.ms", "5")]);
/// assert_eq!(properties.get("acks"), Some("all"));
/// assert_eq!(properties.unread(), ["lingr.ms"]);
/// ```
#[derive(Default)]
pub struct Properties {
    values: BTreeMap<String, String>,
    read: Arc<Mutex<BTreeSet<String>>>,
}

/// Reasons why a property cannot be applied.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum PropertyError {
    /// The value is none of those that the property takes. Not for secrets: the message has it.
    #[error("Invalid value {value} for configuration {name}: {reason}")]
    Invalid {
        /// Its name.
        name: &'static str,
        /// The value that was given.
        value: String,
        /// The values that it takes.
        reason: String,
    },
    /// None of the names in `bootstrap.servers` leads to an address.
    #[error("No resolvable bootstrap urls given in bootstrap.servers")]
    Unresolvable,
    /// The property enables a feature that this client does not support.
    #[error("{name} is not supported: {reason}")]
    Unsupported {
        /// Its name.
        name: &'static str,
        /// The alternative.
        reason: String,
    },
    /// A builder was given a property that it does not use.
    #[error("{0}")]
    Unknown(String),
    /// A TLS or SASL property cannot be applied.
    #[error(transparent)]
    Security(#[from] SettingError),
}

impl Properties {
    /// No properties.
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets a property; the earlier value is forgotten.
    pub fn set(&mut self, name: impl Into<String>, value: impl Into<String>) {
        self.values.insert(name.into(), value.into());
    }

    /// Sets a property if it has no value yet.
    pub fn set_default(&mut self, name: &str, value: impl Into<String>) {
        let value = value.into();
        self.values.entry(name.to_owned()).or_insert(value);
    }

    /// Returns a copy in which the properties that are not set have these values. Unlike with a
    /// clone, a read of the copy also counts for the original's [`Self::unread`].
    #[must_use]
    pub fn with_defaults(&self, defaults: &[(&str, &str)]) -> Self {
        let mut copy = Self { values: self.values.clone(), read: Arc::clone(&self.read) };
        defaults.iter().for_each(|(name, value)| copy.set_default(name, *value));
        copy
    }

    /// The value; none if it was not given.
    pub fn get(&self, name: &str) -> Option<&str> {
        let value = self.values.get(name)?;
        lock(&self.read).insert(name.to_owned());
        Some(value)
    }

    /// The names of all properties. None of them counts as read.
    pub fn names(&self) -> Vec<&str> {
        self.values.keys().map(String::as_str).collect()
    }

    /// The names that were given and that nothing has read so far.
    pub fn unread(&self) -> Vec<&str> {
        let read = lock(&self.read);
        let names = self.values.keys().map(String::as_str);
        names.filter(|name| !read.contains(*name)).collect()
    }

    /// Fails if nothing has read a property that `is_checked` selects, such as a misspelt one.
    pub(crate) fn check_read(
        &self,
        owner: &str,
        is_checked: impl Fn(&str) -> bool,
    ) -> Result<(), PropertyError> {
        let Some(name) = self.unread().into_iter().find(|name| is_checked(name)) else {
            return Ok(());
        };
        if let Some(hint) = librdkafka_hint(name) {
            return Err(PropertyError::Unknown(format!("{name} is not a {owner} property{hint}")));
        }
        let hint = match name.split('.').next() {
            Some("security" | "ssl" | "sasl") if owner == "cluster" => {
                ", or security.protocol does not use it"
            }
            Some("security" | "ssl" | "sasl") => "; set it on the cluster",
            _ => "",
        };
        Err(PropertyError::Unknown(format!("{name} is not a {owner} property{hint}")))
    }

    /// Sets all properties of `other`, and from now on records reads in both.
    pub(crate) fn adopt(&mut self, other: &Self) {
        self.values.extend(other.values.clone());
        self.read = Arc::clone(&other.read);
    }

    /// A number.
    ///
    /// # Errors
    /// When the value is no number of that kind.
    pub fn number<T: std::str::FromStr>(
        &self,
        name: &'static str,
    ) -> Result<Option<T>, PropertyError> {
        let Some(value) = self.get(name) else {
            return Ok(None);
        };
        let number = value.trim().parse().map(Some);
        number.map_err(|_| invalid(name, value, "Not a number of this type"))
    }

    /// A time in milliseconds.
    ///
    /// # Errors
    /// When the value is no number, or negative.
    pub fn milliseconds(&self, name: &'static str) -> Result<Option<Duration>, PropertyError> {
        Ok(self.number(name)?.map(Duration::from_millis))
    }

    /// The same, or the default if it was not given.
    pub(crate) fn milliseconds_or(
        &self,
        name: &'static str,
        default_ms: u64,
    ) -> Result<Duration, PropertyError> {
        let given = self.milliseconds(name)?;
        Ok(given.unwrap_or(Duration::from_millis(default_ms)))
    }

    /// `true` or `false`.
    ///
    /// # Errors
    /// When the value is neither.
    pub fn boolean(&self, name: &'static str) -> Result<Option<bool>, PropertyError> {
        let Some(value) = self.get(name) else {
            return Ok(None);
        };
        match value.trim().to_ascii_lowercase().as_str() {
            "true" => Ok(Some(true)),
            "false" => Ok(Some(false)),
            _ => Err(invalid(name, value, "Expected value to be either true or false")),
        }
    }
}

/// The end of a message about an unknown property, if it is one of librdkafka's.
pub fn librdkafka_hint(name: &str) -> Option<String> {
    let (_, counterpart) = LIBRDKAFKA_NAMES.iter().find(|(known, _)| *known == name)?;
    Some(format!("; it is librdkafka's, so use {counterpart}"))
}

/// The refusal of a value.
pub(crate) fn invalid(name: &'static str, value: &str, reason: impl Into<String>) -> PropertyError {
    PropertyError::Invalid { name, value: value.to_owned(), reason: reason.into() }
}

impl Clone for Properties {
    /// Later reads of the clone do not count for the original.
    fn clone(&self) -> Self {
        Self { values: self.values.clone(), read: Arc::new(Mutex::new(lock(&self.read).clone())) }
    }
}

impl fmt::Debug for Properties {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_set().entries(self.values.keys()).finish()
    }
}

impl<N: Into<String>, V: Into<String>> Extend<(N, V)> for Properties {
    fn extend<T: IntoIterator<Item = (N, V)>>(&mut self, pairs: T) {
        for (name, value) in pairs {
            self.set(name, value);
        }
    }
}

impl<N: Into<String>, V: Into<String>> FromIterator<(N, V)> for Properties {
    fn from_iter<T: IntoIterator<Item = (N, V)>>(pairs: T) -> Self {
        let mut properties = Self::new();
        properties.extend(pairs);
        properties
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_nobody_reads_is_known() {
        let mut properties = Properties::new();
        properties.extend([("acks", "1"), ("color", "blue")]);
        properties.set_default("acks", "all");
        assert_eq!(properties.get("acks"), Some("1"));
        assert_eq!(properties.unread(), ["color"]);
    }

    #[test]
    fn a_property_of_librdkafka_is_reported_with_its_counterpart() {
        let properties = Properties::from_iter([("ssl.ca.location", "ca.crt")]);
        let error = properties.check_read("cluster", |_| true).unwrap_err().to_string();
        assert!(error.ends_with("librdkafka's, so use ssl.truststore.location"), "{error}");
    }

    #[test]
    fn values_have_their_types() {
        let mut properties = Properties::new();
        properties.extend([("linger.ms", "5"), ("enable.idempotence", "TRUE"), ("x", "y")]);
        let linger = properties.milliseconds("linger.ms").unwrap();
        assert_eq!(linger, Some(Duration::from_millis(5)));
        assert_eq!(properties.boolean("enable.idempotence").unwrap(), Some(true));
        assert!(properties.number::<i32>("x").is_err());
        assert!(properties.boolean("x").is_err());
        assert_eq!(properties.number::<i32>("absent").unwrap(), None);
    }

    #[test]
    fn no_value_is_printed() {
        let mut properties = Properties::new();
        properties.set("ssl.key.password", "hush");
        assert_eq!(format!("{properties:?}"), r#"{"ssl.key.password"}"#);
    }
}
