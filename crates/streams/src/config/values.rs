//! Typed access to the keys of a configuration. Reading a key removes it, so that the keys that
//! remain at the end are unknown.
//!
//! Invariant: a method that prints a value is used only for keys that are not secret.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::str::FromStr;
use std::time::Duration;

use protocol::Collect;

use crate::error::{Error, ErrorKind, Result};

/// The longest interval, about 30 years. It can be added to any instant; `Long.MAX_VALUE` cannot.
const INTERVAL_MAX: Duration = Duration::from_secs(1_000_000_000);

pub(super) type Pairs = BTreeMap<String, String>;

pub(super) struct Values {
    pub(super) unread: Pairs,
    pub(super) warnings: Vec<String>,
}

impl Values {
    /// The trimmed value; none if it is missing or empty.
    pub(super) fn text(&mut self, name: &str) -> Option<String> {
        let value = self.unread.remove(name)?;
        Some(value.trim().to_owned()).filter(|value| !value.is_empty())
    }

    pub(super) fn number<T>(&mut self, name: &str, default: T, least: T) -> Result<T>
    where
        T: FromStr + PartialOrd + Display,
    {
        let Some(value) = self.text(name) else { return Ok(default) };
        let number = value.parse().ok().filter(|number| *number >= least);
        number.ok_or_else(|| invalid(name, &value, format!("use an integer of at least {least}")))
    }

    pub(super) fn interval(&mut self, name: &str, default_ms: u64, least: u64) -> Result<Duration> {
        Ok(Duration::from_millis(self.number(name, default_ms, least)?).min(INTERVAL_MAX))
    }

    /// The option that the value names. A Java class is named with or without its package.
    pub(super) fn choice<T: Copy>(
        &mut self,
        name: &str,
        options: &[(&str, T)],
    ) -> Result<Option<T>> {
        let Some(value) = self.text(name) else { return Ok(None) };
        let class = value.strip_prefix("org.apache.kafka.").and_then(|it| it.rsplit('.').next());
        let given = class.unwrap_or(&value);
        let found = options.iter().find(|(option, _)| option.eq_ignore_ascii_case(given));
        found.map(|(_, choice)| Some(*choice)).ok_or_else(|| {
            let names: Vec<_> = options.iter().map(|(option, _)| *option).collect();
            invalid(name, &value, format!("the supported values are {}", names.join(", ")))
        })
    }

    /// The keys with a prefix, without the prefix.
    pub(super) fn prefixed(&mut self, prefix: &str) -> Pairs {
        let pairs = self.unread.extract_if(.., |name, _| name.starts_with(prefix));
        pairs.map(|(name, value)| (name[prefix.len()..].to_owned(), value)).collect_map()
    }

    pub(super) fn ignore(&mut self, name: &str, reason: &str) {
        self.warnings.push(format!("{name} has no effect: {reason}"));
    }
}

/// The error for the value of a key that is not secret.
pub(super) fn invalid(name: &str, value: &str, reason: impl Display) -> Error {
    refused(&format!("{name}={value}"), reason)
}

pub(super) fn refused(name: &str, reason: impl Display) -> Error {
    Error::new(ErrorKind::Config, format!("configure {name}: {reason}"))
}
