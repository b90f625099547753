//! Values of a broker that change while it runs: per broker over cluster-wide over static
//! (KIP-226).
//!
//! Not the job of this module: keeping dynamic values (the metadata image does), and telling parts
//! of the node that a value changed.
//!
//! Invariants:
//! - [`DynamicConfig::config`] always is a configuration that was checked as a whole.
//! - A dynamic value takes the place of what has the same meaning in other units below it.
//! - A value that cannot be applied leaves its key as it was, and does not hold back other keys.

mod application;
mod placeholders;

use std::collections::BTreeMap;

use metadata::image::ConfigResource;
use protocol::Collect;

use crate::authorizer::POLICY_KEYS;
use crate::broker::BrokerConfig;
use crate::endpoint::is_secured_protocol;
use crate::error::{ConfigError, ConfigWarning};
use crate::group::assignment_intervals;
use crate::ignored_security::{PROTOCOL_MAP, mapped_protocol};
use crate::key::UpdateMode;
use crate::keys::{base_name, broker_key, dynamic_broker_key, is_security_key};
use crate::reconfiguration::check_change;
use crate::security::is_of_listener;
use crate::settings::{Settings, known_key};
use crate::value::Value;
use application::{Applied, DynamicKey, Wanted};

/// The brokers that dynamic values hold for. The later scope takes precedence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// All brokers of the cluster.
    Cluster,
    /// One broker.
    Broker,
}

/// The configuration of a running node.
#[derive(Debug, Clone, PartialEq)]
pub struct DynamicConfig {
    pub(super) from_start: Settings,
    /// The stored values that are valid by themselves, with their placeholders.
    pub(super) of_cluster: Settings,
    pub(super) of_broker: Settings,
    /// The other stored values.
    invalid: BTreeMap<DynamicKey, ConfigError>,
    applied: Applied,
}

/// TLS stores, which can be changed for single listeners only.
const STORE_KEYS: &[&str] = &[
    "ssl.key.password",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.keystore.type",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "ssl.truststore.type",
];

/// Keys of single listeners that also can be set for all brokers.
const CLUSTER_LISTENER_KEYS: &[&str] =
    &["max.connection.creation.rate", "max.connections", "num.network.threads"];

impl DynamicConfig {
    /// The configuration that a node starts with, and no dynamic values.
    pub fn new(config: BrokerConfig) -> Self {
        Self {
            from_start: config.settings.clone(),
            of_cluster: Settings::default(),
            of_broker: Settings::default(),
            invalid: BTreeMap::new(),
            applied: Applied::new(config),
        }
    }

    /// Replaces all values of a scope. The warnings name the values of both scopes that are not in
    /// force.
    pub fn replace<'a>(
        &mut self,
        scope: Scope,
        values: impl IntoIterator<Item = (&'a String, &'a String)>,
    ) -> Vec<ConfigWarning> {
        self.store(scope, values);
        self.refresh()
    }

    /// Resolves the placeholders again, and returns the same warnings as [`Self::replace`].
    pub fn refresh(&mut self) -> Vec<ConfigWarning> {
        let wanted = self.wanted();
        self.applied.advance(&self.from_start, &wanted);
        self.applied.warnings()
    }

    /// The configuration in effect.
    pub fn config(&self) -> &BrokerConfig {
        &self.applied.config
    }

    /// Whether [`Self::refresh`] can change anything.
    pub fn has_placeholders(&self) -> bool {
        self.of_broker.all().any(|(_, text)| placeholders::has_any(text))
    }

    /// The security settings that are not in force. A starting node has no earlier values to keep,
    /// and the static values may admit clients that were removed.
    pub fn start_errors(&self) -> Vec<ConfigError> {
        let rejected = self.applied.rejected.iter();
        let needed = rejected.filter(|(key, _)| key.0 == Scope::Broker && self.secures(&key.1));
        let errors = needed.map(|(key, error)| ConfigError::NotInForce {
            key: key.1.clone(),
            reason: error.to_string(),
        });
        errors.collect()
    }

    /// Checks values that a scope would have in place of those it has.
    ///
    /// # Errors
    /// When a key cannot be changed so, or a value is not allowed, alone or with the others.
    pub fn check(
        &self,
        scope: Scope,
        values: &BTreeMap<String, String>,
    ) -> Result<(), ConfigError> {
        self.checked(scope, values, |_| true).map(drop)
    }

    /// As [`Self::check`], and returns the configuration that would be in effect. A key that is
    /// already not in force is an error only if `is_named`, so it does not block other changes.
    ///
    /// This reads the sources of placeholders, so the caller must authorize the client first.
    ///
    /// # Errors
    /// As [`Self::check`].
    pub fn checked(
        &self,
        scope: Scope,
        values: &BTreeMap<String, String>,
        is_named: impl Fn(&str) -> bool,
    ) -> Result<BrokerConfig, ConfigError> {
        check_keys(values, scope)?;
        let mut next = self.clone();
        next.store(scope, values);
        let wanted = next.wanted();
        let is_in_request = |key: &DynamicKey| key.0 == scope && is_named(&key.1);
        next.applied.apply_request(&self.from_start, &wanted, is_in_request)?;
        // As in Kafka, an interval outside its bounds is clamped only once it is stored.
        if assignment_intervals().any(|[name, ..]| is_named(name)) {
            BrokerConfig::from_settings(next.applied.unclamped(&self.from_start))?;
        }
        check_change(self.config(), next.config())?;
        Ok(next.applied.config)
    }

    /// The stored values of a scope that are valid by themselves, with their placeholders.
    pub fn set_for(&self, scope: Scope) -> BTreeMap<String, String> {
        let layer = match scope {
            Scope::Cluster => &self.of_cluster,
            Scope::Broker => &self.of_broker,
        };
        let owned = |(name, text): (&str, &str)| (name.to_owned(), text.to_owned());
        layer.all().map(owned).collect_map()
    }

    fn store<'a>(
        &mut self,
        scope: Scope,
        values: impl IntoIterator<Item = (&'a String, &'a String)>,
    ) {
        self.invalid.retain(|key, _| key.0 != scope);
        let mut valid = Settings::default();
        for (name, text) in values {
            let single = BTreeMap::from([(name.clone(), text.clone())]);
            match check_keys(&single, scope) {
                Ok(()) => valid.replace(name, text),
                Err(error) => drop(self.invalid.insert((scope, name.clone()), error)),
            }
        }
        match scope {
            Scope::Cluster => self.of_cluster = valid,
            Scope::Broker => self.of_broker = valid,
        }
    }

    fn wanted(&self) -> Wanted {
        let layers = [(Scope::Cluster, &self.of_cluster), (Scope::Broker, &self.of_broker)];
        let mut wanted = placeholders::resolve(self.from_start.resolver(), layers);
        wanted.extend(self.invalid.iter().map(|(key, error)| (key.clone(), Err(error.clone()))));
        wanted
    }

    /// Whether a dynamic key of this broker decides which clients one of its listeners admits.
    fn secures(&self, name: &str) -> bool {
        let config = self.config();
        if name == PROTOCOL_MAP {
            let map = self.of_broker.given(name).unwrap_or_default();
            return config.listeners.protocols.iter().any(|(listener, protocol)| {
                let mapped = mapped_protocol(listener, map).filter(|it| is_secured_protocol(it));
                mapped.is_some_and(|mapped| !mapped.eq_ignore_ascii_case(protocol.name()))
            });
        }
        let Some(key) = known_key(name) else {
            return false;
        };
        let is_of_all = key.name == name && !is_read_only(name) && !STORE_KEYS.contains(&name);
        let applies = |listener: &String| is_of_all || is_of_listener(listener, name);
        match key.name {
            "principal.builder.class" => config.listeners.protocols.keys().any(applies),
            base if is_security_key(base) => {
                let mut listeners = config.security.listeners.iter();
                listeners.any(|(listener, it)| applies(listener) && it.uses(listener, name, base))
            }
            _ => false,
        }
    }
}

/// The resources that have the dynamic values of a node, the last on top.
pub fn layers(node_id: i32) -> [(Scope, ConfigResource); 2] {
    [
        (Scope::Cluster, ConfigResource::all_brokers()),
        (Scope::Broker, ConfigResource::broker(node_id)),
    ]
}

/// Checks that keys can be changed in this scope, and their values by themselves.
pub(super) fn check_keys(
    values: &BTreeMap<String, String>,
    scope: Scope,
) -> Result<(), ConfigError> {
    refuse(values, "Cannot update these configs dynamically", is_read_only)?;
    refuse(
        values,
        "These security configs can be dynamically updated only per-listener using the listener \
         prefix",
        |name| STORE_KEYS.contains(&name),
    )?;
    for (name, text) in values {
        placeholders::check_key(name, text)?;
        if let Some(key) = dynamic_broker_key(name) {
            Value::parse(key, text)?;
        }
    }
    if scope == Scope::Broker {
        return Ok(());
    }
    refuse(
        values,
        "Cannot update these configs at default cluster level, broker id must be specified",
        |name| {
            let base = base_name(name);
            let is_per_broker =
                broker_key(name).is_some_and(|key| key.update == UpdateMode::PerBroker);
            is_per_broker || (base != name && !CLUSTER_LISTENER_KEYS.contains(&base))
        },
    )
}

/// The authorizer reads its keys only at the start. Kafka accepts a change of them all the same.
fn is_read_only(name: &str) -> bool {
    POLICY_KEYS.contains(&name)
        || broker_key(name).is_some_and(|key| key.update == UpdateMode::ReadOnly)
}

fn refuse(
    values: &BTreeMap<String, String>,
    text: &str,
    is_refused: impl Fn(&str) -> bool,
) -> Result<(), ConfigError> {
    let names = values.keys().filter(|name| is_refused(name));
    let names: Vec<&str> = names.map(String::as_str).collect();
    if names.is_empty() {
        return Ok(());
    }
    let names = names.join(", ");
    Err(ConfigError::Conflict(format!("{text}: [{names}]")))
}
