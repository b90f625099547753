//! The keys for the Kerberos logins of clients.

use security::java_options::JAAS_FILE;
use security::sasl::kerberos::{Keytab, ShortNameRules};

use super::jaas::Jaas;
use crate::config::error::ConfigError;
use crate::config::properties::Properties;
use crate::config::sources::Sources;

const RULES_KEY: &str = "security.auth_to_local";

#[derive(Debug, Clone)]
pub(crate) struct KerberosSettings {
    pub(crate) keytab: Keytab,
    pub(crate) rules: ShortNameRules,
    pub(crate) removes_host: bool,
    pub(crate) removes_realm: bool,
}

impl KerberosSettings {
    /// As in ZooKeeper, a `Krb5LoginModule` in the server's section replaces DIGEST-MD5.
    pub(super) fn read(
        properties: &Properties,
        sources: &Sources<'_>,
        jaas: &Jaas,
    ) -> Result<Option<Self>, ConfigError> {
        let section = properties.get("sasl.serverconfig").unwrap_or("Server");
        let Some(keytab) = jaas.keytab(section)? else { return Ok(None) };
        sources.java_options().check_kerberos().map_err(|error| Self::invalid(&error.reason))?;
        let rules = properties.get(RULES_KEY).unwrap_or("DEFAULT");
        let rules = ShortNameRules::parse_auth_to_local(rules);
        Ok(Some(Self {
            keytab,
            rules: rules.map_err(|error| ConfigError::key(RULES_KEY, error.reason))?,
            removes_host: is_true(properties, "kerberos.removeHostFromPrincipal")?,
            removes_realm: is_true(properties, "kerberos.removeRealmFromPrincipal")?,
        }))
    }

    pub(crate) fn invalid(reason: &str) -> ConfigError {
        ConfigError::key(JAAS_FILE, format!("set up Kerberos: {reason}"))
    }
}

/// Another spelling would give clients other identities than in ZooKeeper.
fn is_true(properties: &Properties, key: &str) -> Result<bool, ConfigError> {
    let is_true = properties.get(key) == Some("true");
    if properties.is_enabled(key)? && !is_true {
        return Err(ConfigError::key(key, "expected true or false; ZooKeeper accepts only true"));
    }
    Ok(is_true)
}
