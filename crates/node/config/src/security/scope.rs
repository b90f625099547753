//! The settings as one listener, or one of its SASL mechanisms, sees them.

use std::collections::BTreeSet;
use std::str::FromStr;

use protocol::Collect;
use security::SettingError;
use security::java_options::{JAAS_FILE, VARIABLE};
use security::sasl::Mechanism;

use super::JAAS;
use crate::key::ConfigKey;
use crate::keys::broker_key;
use crate::settings::{Settings, known_key};

pub(super) struct Scope<'a> {
    settings: &'a Settings,
    listener: &'a str,
    /// The prefixes of keys, the most specific last.
    prefixes: Vec<String>,
}

impl<'a> Scope<'a> {
    pub(super) fn of_listener(settings: &'a Settings, listener: &'a str) -> Self {
        Self { settings, listener, prefixes: vec![prefix_of(listener)] }
    }

    pub(super) fn of_mechanism(&self, mechanism: Mechanism) -> Self {
        let listener = prefix_of(self.listener);
        let mechanism = format!("{listener}{}.", mechanism.name().to_ascii_lowercase());
        Self { prefixes: vec![listener, mechanism], ..*self }
    }

    pub(super) const fn settings(&self) -> &'a Settings {
        self.settings
    }

    pub(super) const fn listener(&self) -> &'a str {
        self.listener
    }

    /// The most specific prefix.
    pub(super) fn prefix(&self) -> &str {
        self.prefixes.last().map_or("", String::as_str)
    }

    /// The most specific value that is set.
    pub(super) fn get(&self, key: &str) -> Option<&'a str> {
        let prefixed = self.prefixes.iter().rev().find_map(|prefix| self.prefixed(prefix, key));
        prefixed.or_else(|| self.settings.given(key))
    }

    /// The value with the most specific prefix, without a fallback.
    pub(super) fn own(&self, key: &str) -> Option<&'a str> {
        self.prefixed(self.prefix(), key)
    }

    pub(super) fn get_or_default(&self, key: &str) -> &'a str {
        let default = || broker_key(key).and_then(ConfigKey::default_text);
        self.get(key).or_else(default).unwrap_or_default().trim()
    }

    pub(super) fn number<T: FromStr>(&self, key: &'static str) -> Result<T, SettingError> {
        self.get_or_default(key).parse().map_err(|_| SettingError::new(key, "it is out of range"))
    }

    /// The keys, without their prefixes, whose dynamic values came from a provider.
    pub(super) fn provided_keys(&self) -> BTreeSet<&'static str> {
        let own =
            self.settings.provided().iter().filter(|name| is_of_listener(self.listener, name));
        own.filter_map(|name| known_key(name)).map(|key| key.name).collect_set()
    }

    /// The error for a mechanism that has no JAAS configuration.
    pub(super) fn missing_jaas(&self) -> SettingError {
        let prefix = self.prefix();
        let hint = match prefix.contains('_') {
            true => " (in an environment variable, _ is written __)",
            false => "",
        };
        let reason = format!(
            "it is missing; set {prefix}{JAAS}{hint}, or name a file with a KafkaServer section \
             by -D{JAAS_FILE} in {VARIABLE}"
        );
        SettingError::new(JAAS, reason)
    }

    fn prefixed(&self, prefix: &str, key: &str) -> Option<&'a str> {
        let matches = |name: &str| {
            name.strip_suffix(key).is_some_and(|start| start.eq_ignore_ascii_case(prefix))
        };
        // The last in order is the one in lower case, which is the only one that Kafka reads.
        self.settings.all().filter(|(name, _)| matches(name)).last().map(|(_, value)| value)
    }
}

/// Whether a key has the prefix of this listener.
pub(crate) fn is_of_listener(listener: &str, name: &str) -> bool {
    name.to_ascii_lowercase().starts_with(&prefix_of(listener))
}

/// The mechanism that `name`, a form of `key`, is limited to on this listener.
pub(super) fn mechanism_of<'a>(listener: &str, name: &'a str, key: &str) -> Option<&'a str> {
    let prefix = name.strip_suffix(key).and_then(|it| it.get(prefix_of(listener).len()..));
    let named = prefix.and_then(|it| it.strip_suffix('.'));
    named.or_else(|| match key.split('.').nth(1) {
        Some("kerberos") => Some("gssapi"),
        Some("oauthbearer") => Some("oauthbearer"),
        _ => None,
    })
}

fn prefix_of(listener: &str) -> String {
    format!("listener.name.{}.", listener.to_ascii_lowercase())
}
