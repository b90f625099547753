//! `${provider:path:key}` variables in the configuration of a connector (KIP-297).
//!
//! Invariant: only plugins and clients see a provided value. Text that leaves the host passes
//! through [`Resolved::redact`], which puts the variable back in place of its value.

use std::sync::OnceLock;

use connect_api::{ConfigMap, Error, Result, Secret};
use providers::Providers;

/// A shorter value, such as a port or a user name, is redacted only where it is a whole word.
const DISTINCTIVE_BYTES_MIN: usize = 12;

/// Receives each provided value of this process and its variable, before a plugin does. A child
/// process passes them to its worker, which redacts the child's output.
pub static OBSERVER: OnceLock<Box<Observer>> = OnceLock::new();

type Observer = dyn Fn(&str, &str) + Send + Sync;

/// A configuration whose variables have been replaced.
#[derive(Debug, Clone, Default)]
pub struct Resolved {
    /// The configuration for plugins and clients.
    pub config: ConfigMap,
    /// The original text of the keys that contain variables.
    originals: ConfigMap,
    /// Provided values and the text that stands for them, longest value first.
    provided: Vec<(Secret, Secret)>,
}

impl Resolved {
    /// Reads the providers' files, so it may block. An unreadable file is not a configuration
    /// error, because a mounted secret may appear later.
    pub fn new(original: &ConfigMap, providers: &Providers) -> Result<Self> {
        let mut resolved = Self::default();
        for (key, text) in original.iter() {
            let value = providers
                .replace(text, |variable, value| resolved.remember(value, variable))
                .map_err(|error| Error::failed(format!("resolve configuration {key}: {error}")))?;
            if value != *text {
                resolved.remember(&value, text);
                resolved.originals.set(key, text);
            }
            resolved.config.set(key, value);
        }
        if let Some(observe) = OBSERVER.get() {
            for (value, variable) in &resolved.provided {
                observe(value.reveal(), variable.reveal());
            }
        }
        Ok(resolved)
    }

    /// Adds a value to redact. Plugins see values trimmed, such as a file's content without its
    /// final newline.
    pub fn remember(&mut self, value: &str, variable: &str) {
        let value = value.trim();
        if !value.is_empty() && self.provided.iter().all(|(known, _)| known.reveal() != value) {
            let index = self.provided.partition_point(|(it, _)| it.reveal().len() >= value.len());
            self.provided.insert(index, (Secret::new(value), Secret::new(variable)));
        }
    }

    /// The text of `key` as the user wrote it, if it contains variables.
    pub fn original(&self, key: &str) -> Option<&str> {
        self.originals.get(key)
    }

    /// Replaces each provided value in `text` by its variable.
    pub fn redact(&self, text: &str) -> String {
        let mut redacted = String::with_capacity(text.len());
        let mut position = 0;
        while let Some(character) = text[position..].chars().next() {
            let (before, rest) = text.split_at(position);
            let found = self.provided.iter().find(|(value, _)| is_at(before, rest, value.reveal()));
            if let Some((value, variable)) = found {
                redacted.push_str(variable.reveal());
                position += value.reveal().len();
            } else {
                redacted.push(character);
                position += character.len_utf8();
            }
        }
        redacted
    }

    /// Redacts the message of an error.
    pub fn redact_error(&self, error: Error) -> Error {
        Error { message: self.redact(&error.message), ..error }
    }

    /// Restores the variables in a task configuration that a connector has derived from this one.
    /// Unlike Kafka, this also covers values that the connector has copied to other keys.
    pub fn restore(&self, task_config: &ConfigMap) -> ConfigMap {
        let restore = |key: &str, value: &str| {
            if self.config.get(key) == Some(value) {
                self.original(key).unwrap_or(value).to_owned()
            } else {
                self.redact(value)
            }
        };
        task_config.iter().map(|(key, value)| (key, restore(key, value))).collect()
    }
}

/// Whether `value` occurs at the start of `rest`.
fn is_at(before: &str, rest: &str, value: &str) -> bool {
    rest.strip_prefix(value).is_some_and(|after| {
        value.len() >= DISTINCTIVE_BYTES_MIN
            || !(before.ends_with(char::is_alphanumeric)
                || after.starts_with(char::is_alphanumeric))
    })
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Resolves `${env:PORT}` and `${env:TOKEN}`.
    pub(crate) fn resolve(entries: &[(&str, &str)]) -> Resolved {
        let class = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";
        let worker = ConfigMap::from_iter([
            ("config.providers", "env"),
            ("config.providers.env.class", class),
        ]);
        let environment = [("PORT", "54"), ("TOKEN", "correct-horse\n")];
        let environment = environment.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let providers = Providers::new(&worker, &environment).unwrap();
        Resolved::new(&entries.iter().copied().collect(), &providers).unwrap()
    }

    #[test]
    fn messages_show_variables_in_place_of_their_values() {
        let resolved = resolve(&[("host", "db${env:PORT}"), ("token", "${env:TOKEN}")]);
        assert_eq!(resolved.config.get("host"), Some("db54"));
        assert_eq!(
            resolved.redact("db54:54 refused äcorrect-horse at offset 1540"),
            "db${env:PORT}:${env:PORT} refused ä${env:TOKEN} at offset 1540"
        );
        assert!(!format!("{resolved:?}").contains("horse"));
    }

    #[test]
    fn task_configurations_keep_variables_under_any_key() {
        let resolved = resolve(&[("port", "${env:PORT}"), ("size", "54")]);
        let mut task = resolved.config.clone();
        task.set("url", "db:54");
        let expected = [("port", "${env:PORT}"), ("size", "54"), ("url", "db:${env:PORT}")];
        assert_eq!(*resolved.restore(&task), *ConfigMap::from_iter(expected));
    }
}
