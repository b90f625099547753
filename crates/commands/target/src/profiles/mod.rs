//! Profiles: the addresses and credentials of a cluster, stored under a name.
//!
//! A profile has the keys of a Java client's properties file, and `connect.*` for a Connect worker.
//!
//! Invariants:
//! - The secrets of a profile are sent only to the addresses in that profile, and to the brokers
//!   that its cluster advertises.
//! - A profile is used only for the cluster whose id it has recorded.

mod store;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use anyhow::{Result, bail, ensure};
use client::cluster::parse_addresses;
use client::{Cluster, Properties};
use protocol::Collect;
use security::{ConfigMap, Secret};

use crate::cluster;

pub use store::{Store, register};

pub const SERVERS: &str = "bootstrap.servers";

/// A REST API that belongs to a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Service {
    Registry,
    Connect,
}

/// The address and the credentials of a [`Service`].
#[derive(Debug, Clone)]
pub struct Endpoint {
    pub url: String,
    /// `USER:PASSWORD`.
    pub user: Option<Secret>,
    /// The `ssl.*` keys.
    pub tls: ConfigMap,
}

/// The settings that connect to one cluster.
#[derive(Debug, Clone, Default)]
pub struct Profile {
    pub name: String,
    /// None until the cluster has responded once.
    pub cluster_id: Option<String>,
    /// The directory of the cluster's files, if a command has generated the profile from them.
    pub origin: Option<String>,
    pub settings: ConfigMap,
}

impl Service {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Registry => "schema registry",
            Self::Connect => "Connect worker",
        }
    }

    pub const fn url_key(self) -> &'static str {
        match self {
            Self::Registry => "schema.registry.url",
            Self::Connect => "connect.url",
        }
    }

    pub const fn user_key(self) -> &'static str {
        match self {
            Self::Registry => "basic.auth.user.info",
            Self::Connect => "connect.user.info",
        }
    }

    /// The option that names the service's URL.
    pub const fn option(self) -> &'static str {
        match self {
            Self::Registry => "schema-registry",
            Self::Connect => "connect",
        }
    }

    /// The name of the service's environment variable with the suffix `URL` or `USER`.
    pub fn variable_name(self, suffix: &str) -> String {
        format!("KLAMM_{}_{suffix}", self.option().replace('-', "_").to_uppercase())
    }

    /// The value of that variable, unless it is empty.
    pub fn variable(self, suffix: &str) -> Option<String> {
        std::env::var(self.variable_name(suffix)).ok().filter(|value| !value.is_empty())
    }

    /// The service that a key of a profile belongs to, or none for a key of the brokers.
    pub fn of_key(key: &str) -> Option<Self> {
        let of_registry = ["schema.registry.", "basic.auth.", "bearer.auth."];
        if of_registry.iter().any(|prefix| key.starts_with(prefix)) {
            return Some(Self::Registry);
        }
        key.starts_with("connect.").then_some(Self::Connect)
    }
}

impl Profile {
    /// Adds the settings of a client's file, such as its timeouts.
    ///
    /// # Errors
    /// Fails if the file has an address or a credential that the profile does not have.
    pub fn add_file(&mut self, path: &str, settings: BTreeMap<String, String>) -> Result<()> {
        for (key, value) in settings {
            if key == SERVERS {
                self.check_servers(&value, path)?;
            } else if !is_connection_key(&key) {
                self.settings.set(key, value);
            } else if self.settings.get(&key) != Some(&value) {
                bail!("{path} and the profile {} disagree about {key}; use only one", self.name);
            }
        }
        Ok(())
    }

    /// Replaces the references to files and variables with their values.
    ///
    /// # Errors
    /// Fails if such a value cannot be read.
    pub fn resolve(&mut self) -> Result<()> {
        *self.settings = cluster::with_values_of_providers(std::mem::take(&mut self.settings))?;
        Ok(())
    }

    pub fn servers(&self) -> &str {
        self.settings.get(SERVERS).unwrap_or_default()
    }

    /// The settings for a connection to the brokers, without their addresses.
    pub fn client_settings(&self) -> BTreeMap<String, String> {
        let mut settings = self.settings_of(None);
        settings.remove(SERVERS);
        settings
    }

    /// [`Self::client_settings`], as a client takes them.
    pub fn client_properties(&self) -> Properties {
        Properties::from_iter(self.client_settings())
    }

    /// The settings of a serializer that uses the profile's schema registry.
    pub fn registry_settings(&self) -> BTreeMap<String, String> {
        self.settings_of(Some(Service::Registry))
    }

    /// The profile's registry or worker. Of several URLs, this returns the first.
    pub fn endpoint(&self, service: Service) -> Option<Endpoint> {
        let url = self.settings.get(service.url_key())?.split(',').next()?.trim();
        let tls = self.settings.with_prefix(service.url_key().trim_end_matches("url"));
        let user = self.settings.get(service.user_key()).or(tls.get(service.user_key()));
        Some(Endpoint { url: with_scheme(url), user: user.map(Secret::new), tls })
    }

    /// Checks that `source` names only brokers of this profile.
    ///
    /// # Errors
    /// Fails if `servers` contains another address.
    pub fn check_servers(&self, servers: &str, source: &str) -> Result<()> {
        let own = parse_addresses(self.servers()).unwrap_or_default();
        ensure!(
            parse_addresses(servers).is_ok_and(|given| given.iter().all(|it| own.contains(it))),
            "{source} names {servers}, but the profile {} has {}; use only one",
            self.name,
            self.servers()
        );
        Ok(())
    }

    /// Checks that `source` names the profile's own registry or worker, if the profile has one.
    ///
    /// # Errors
    /// Fails if `url` differs from the profile's URL.
    pub fn check_url(&self, service: Service, url: &str, source: &str) -> Result<()> {
        let own = self.endpoint(service).map(|endpoint| endpoint.url);
        ensure!(
            own.is_none_or(|own| own == with_scheme(url)),
            "{source} names another {} than the profile {}; use only one",
            service.name(),
            self.name
        );
        Ok(())
    }

    /// Checks that the cluster is the one for which the profile was made. If the profile has no
    /// cluster id yet, this records it.
    ///
    /// # Errors
    /// Fails if another cluster now has the profile's address.
    pub fn check_cluster(&self, cluster: &Cluster) -> Result<()> {
        let (metadata, name) = (cluster.metadata(), &self.name);
        match (self.cluster_id.as_deref(), metadata.cluster_id()) {
            (Some(recorded), Some(found)) if recorded != found => bail!(
                "the profile {name} is for the cluster {recorded}, but {} now belongs to the \
                 cluster {found}. If that is the cluster you mean, run `klamm profile add {name} \
                 --update`",
                self.servers()
            ),
            // A read-only file of profiles must not prevent the command.
            (None, Some(found)) => _ = Store::change(|store| store.record_cluster_id(name, found)),
            _ => {}
        }
        Ok(())
    }

    fn settings_of(&self, service: Option<Service>) -> BTreeMap<String, String> {
        let own = self.settings.iter().filter(|(key, _)| Service::of_key(key) == service);
        own.map(|(key, value)| (key.clone(), value.clone())).collect_map()
    }
}

/// A URL as it is compared and used: with a scheme, and without a final slash.
pub fn with_scheme(url: &str) -> String {
    let url = url.trim_end_matches('/');
    if url.contains("://") { url.to_owned() } else { format!("http://{url}") }
}

/// Whether a key holds an address, a credential or a setting of TLS or SASL.
pub fn is_connection_key(key: &str) -> bool {
    let prefixes = ["bootstrap.", "security.", "sasl.", "ssl.", "config.providers"];
    Service::of_key(key).is_some() || prefixes.iter().any(|prefix| key.starts_with(prefix))
}
