//! Decides which dynamic values come into force when they are not valid all together.
//!
//! Invariants:
//! - A key whose change is rejected keeps the value that it had.
//! - The keys of one TLS store change together or not at all.
//! - Client authentication never begins with the default roots instead of a rejected trust store.
//! - A rejected retention setting that has no earlier dynamic value deletes nothing.

use std::collections::{BTreeMap, BTreeSet};

use protocol::Collect;
use security::Secret;

use super::{STORE_KEYS, Scope};
use crate::broker::BrokerConfig;
use crate::error::{ConfigError, ConfigWarning};
use crate::keys::{base_name, topic_keys, topic_synonyms};
use crate::reconfiguration::{check_listeners, clamp_assignment_intervals};
use crate::security::is_of_listener;
use crate::settings::{Settings, known_key};
use crate::topic::deletes_nothing;

/// The most rejected keys that are tried one by one; each attempt checks the whole configuration.
const SPLIT_COUNT_MAX: usize = 256;

pub(super) type DynamicKey = (Scope, String);
/// The stored values, each usable by itself or with the reason why it is not.
pub(super) type Wanted = BTreeMap<DynamicKey, Result<DynamicValue, ConfigError>>;
type Values = BTreeMap<DynamicKey, DynamicValue>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct DynamicValue {
    /// As it is stored.
    pub(super) text: Secret,
    /// With its placeholders resolved, if it has any.
    pub(super) provided: Option<Secret>,
}

/// The dynamic values that are in force, and the changes that are not.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Applied {
    pub(super) config: BrokerConfig,
    pub(super) rejected: BTreeMap<DynamicKey, ConfigError>,
    values: Values,
    clamped: Vec<ConfigWarning>,
}

impl Applied {
    pub(super) fn new(config: BrokerConfig) -> Self {
        Self { config, rejected: BTreeMap::new(), values: Values::new(), clamped: Vec::new() }
    }

    /// Applies as many of the `wanted` values as possible. It tries all changes together, then each
    /// family of keys, and then each unit, until a pass applies no further unit.
    pub(super) fn advance(&mut self, from_start: &Settings, wanted: &Wanted) {
        self.apply_groups(from_start, wanted, |_| String::new());
        self.apply_groups(from_start, wanted, family);
        if self.rejected.len() <= SPLIT_COUNT_MAX {
            while self.apply_groups(from_start, wanted, unit) {}
        }
        let unset = self.rejected.keys().filter(|key| !self.values.contains_key(*key));
        let retaining = unset.filter_map(|key| Some((key.clone(), Ok(retaining_value(&key.1)?))));
        let retaining: Wanted = retaining.collect_map();
        if !retaining.is_empty() {
            // No other setting conflicts with these values.
            let _ = self.apply(from_start, &retaining, &Vec::from_iter(retaining.keys().cloned()));
        }
    }

    /// Applies all changes of a request or none. A change that was rejected before is left out,
    /// unless the request names a key of its unit.
    pub(super) fn apply_request(
        &mut self,
        from_start: &Settings,
        wanted: &Wanted,
        is_named: impl Fn(&DynamicKey) -> bool,
    ) -> Result<(), ConfigError> {
        let mut keys = self.pending(wanted);
        let named = keys.iter().filter(|key| is_named(key));
        let named = named.map(|key| (key.0, unit(&key.1))).collect_set();
        keys.retain(|key| {
            !self.rejected.contains_key(key) || named.contains(&(key.0, unit(&key.1)))
        });
        self.apply(from_start, wanted, &keys)
    }

    pub(super) fn warnings(&self) -> Vec<ConfigWarning> {
        let rejected = self.rejected.iter().map(|(key, error)| ConfigWarning::Ignored {
            key: key.1.clone(),
            reason: error.to_string(),
        });
        rejected.chain(self.clamped.iter().cloned()).collect()
    }

    /// The settings in force, before intervals are clamped to their bounds.
    pub(super) fn unclamped(&self, from_start: &Settings) -> Settings {
        overlay(from_start, &self.values)
    }

    /// The keys whose `wanted` values are not in force, including deleted keys.
    fn pending(&self, wanted: &Wanted) -> Vec<DynamicKey> {
        let keys: BTreeSet<&DynamicKey> = wanted.keys().chain(self.values.keys()).collect_set();
        let differs = |key: &&DynamicKey| match wanted.get(*key) {
            Some(Ok(value)) => self.values.get(*key) != Some(value),
            Some(Err(_)) | None => true,
        };
        keys.into_iter().filter(differs).cloned().collect()
    }

    /// Applies the pending changes group by group, and records those that remain. Returns whether
    /// any was applied.
    fn apply_groups(
        &mut self,
        from_start: &Settings,
        wanted: &Wanted,
        group_of: fn(&str) -> String,
    ) -> bool {
        let mut groups = BTreeMap::<String, Vec<DynamicKey>>::new();
        for key in self.pending(wanted) {
            groups.entry(group_of(&key.1)).or_default().push(key);
        }
        self.rejected.clear();
        let mut has_applied = false;
        for group in groups.into_values() {
            match self.apply(from_start, wanted, &group) {
                Ok(()) => has_applied = true,
                Err(error) => {
                    self.rejected.extend(group.into_iter().map(|key| (key, error.clone())));
                }
            }
        }
        has_applied
    }

    /// Changes all of `keys` to their `wanted` values, or none.
    fn apply(
        &mut self,
        from_start: &Settings,
        wanted: &Wanted,
        keys: &[DynamicKey],
    ) -> Result<(), ConfigError> {
        let mut values = self.values.clone();
        for key in keys {
            match wanted.get(key) {
                Some(value) => values.insert(key.clone(), value.clone()?),
                None => values.remove(key),
            };
        }
        let mut settings = overlay(from_start, &values);
        let clamped = clamp_assignment_intervals(&mut settings);
        let config = BrokerConfig::from_settings(settings)?;
        check_listeners(&self.config, &config)?;
        let missing = wanted.keys().filter(|key| !values.contains_key(*key));
        for (_, name) in missing.filter(|key| key.0 == Scope::Broker) {
            check_trust_store(&self.config, &config, name)?;
        }
        (self.config, self.values, self.clamped) = (config, values, clamped);
        Ok(())
    }
}

/// Checks that no listener begins to admit the default roots because the key `missing` is not set.
fn check_trust_store(
    current: &BrokerConfig,
    next: &BrokerConfig,
    missing: &str,
) -> Result<(), ConfigError> {
    for (name, listener) in &next.security.listeners {
        if listener.admits_default_roots()
            && !current.security.listeners.get(name).is_some_and(|it| it.admits_default_roots())
            && is_of_listener(name, missing)
            && missing.contains(".ssl.truststore.")
        {
            let reason = format!("client authentication needs {missing}, which is not in force");
            return Err(ConfigError::Conflict(reason));
        }
    }
    Ok(())
}

/// Some keys of a family are valid only together, such as the enabled SASL mechanisms and the
/// mechanism between brokers.
fn family(name: &str) -> String {
    let key = known_key(name).map_or("", |key| key.name);
    key.split('.').next().unwrap_or_default().to_owned()
}

/// The store that a key belongs to, or else the key itself.
fn unit(name: &str) -> String {
    let base = base_name(name);
    if !STORE_KEYS.contains(&base) {
        return name.to_owned();
    }
    let store = if base.starts_with("ssl.truststore.") { "trust store" } else { "key store" };
    format!("{}{store}", name.strip_suffix(base).unwrap_or_default())
}

/// The value with which a broker's key deletes no record; none if the key never deletes any.
fn retaining_value(name: &str) -> Option<DynamicValue> {
    let is_default_of = |key| topic_synonyms(key).first().is_some_and(|first| first.0 == name);
    let key = topic_keys().iter().find(|key| is_default_of(key.name))?;
    let text = deletes_nothing(key.name)?.to_string();
    Some(DynamicValue { text: Secret::new(text), provided: None })
}

/// Puts dynamic values over settings, a broker's on top.
fn overlay(settings: &Settings, values: &Values) -> Settings {
    let mut effective = settings.clone();
    for ((_, name), DynamicValue { text, provided }) in values {
        match provided {
            Some(value) => effective.replace_provided(name, text.reveal(), value.reveal()),
            None => effective.replace(name, text.reveal()),
        }
    }
    effective
}
