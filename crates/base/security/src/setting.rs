//! Access to the `ssl.*` and `sasl.*` settings that nodes and clients have in common.

use std::str::FromStr;

use thiserror::Error;

/// A setting that cannot be applied. The reason never contains a secret.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{key}: {reason}")]
pub struct SettingError {
    /// The key, without the prefix of a listener.
    pub key: &'static str,
    pub reason: String,
}

/// Returns the value of a key, if it is set.
pub(crate) type Lookup<'a> = dyn Fn(&'static str) -> Option<&'a str> + 'a;

impl SettingError {
    pub fn new(key: &'static str, reason: impl Into<String>) -> Self {
        Self { key, reason: reason.into() }
    }
}

/// The trimmed value of a key. A blank value counts as unset, because templates leave unused keys
/// blank.
pub(crate) fn non_blank<'a>(lookup: &Lookup<'a>, key: &'static str) -> Option<&'a str> {
    lookup(key).map(str::trim).filter(|value| !value.is_empty())
}

/// The number in a key, or `default` if it is not set.
pub(crate) fn number<T: FromStr>(
    lookup: &Lookup<'_>,
    key: &'static str,
    default: T,
) -> Result<T, SettingError> {
    let parsed = non_blank(lookup, key).map_or(Ok(default), str::parse);
    parsed.map_err(|_| SettingError::new(key, "it is not a number, or is out of range"))
}

/// Rejects a key that names Java code other than the `built_in` classes of Kafka.
pub(crate) fn reject_java_class(
    lookup: &Lookup<'_>,
    key: &'static str,
    built_in: &[&str],
) -> Result<(), SettingError> {
    match non_blank(lookup, key) {
        Some(class) if !built_in.contains(&class) => {
            Err(SettingError::new(key, format!("the Java class {class} is not supported")))
        }
        _ => Ok(()),
    }
}
