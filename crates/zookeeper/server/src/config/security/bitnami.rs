//! The variables for TLS and SASL of the image `bitnami/zookeeper`.
//!
//! Invariant: a mounted `zoo.cfg` or JAAS file overrides only the keys and sections that it has.

use std::collections::BTreeMap;
use std::path::Path;

use protocol::Collect;
use security::Secret;
use security::jaas::JaasFile;
use znode::acl;
use znode::wire::{Acl, Id};

use crate::config::error::ConfigError;
use crate::config::properties::{Properties, parse_flag};
use crate::config::sources::Sources;

/// The variables that enable the others.
pub(in crate::config) const SWITCHES: [&str; 4] = [CLIENT_TLS, QUORUM_TLS, SASL, QUORUM_SASL];
const CLIENT_TLS: &str = "ZOO_TLS_CLIENT_ENABLE";
const QUORUM_TLS: &str = "ZOO_TLS_QUORUM_ENABLE";
const ANONYMOUS: &str = "ALLOW_ANONYMOUS_LOGIN";
const SASL: &str = "ZOO_ENABLE_AUTH";
const QUORUM_SASL: &str = "ZOO_ENABLE_QUORUM_AUTH";

/// The options of JAAS sections.
pub(super) type Sections = BTreeMap<&'static str, BTreeMap<String, Secret>>;

/// Sets the properties that the variables define.
pub(in crate::config) fn apply(
    sources: &Sources<'_>,
    properties: &mut Properties,
) -> Result<(), ConfigError> {
    let mut variables = Vec::<(String, String)>::new();
    if is_enabled(sources, CLIENT_TLS)? {
        properties.set_default("secureClientPort", "3181");
        variables.push(("ZOO_TLS_PORT_NUMBER".into(), "secureClientPort".into()));
        variables.push(("ZOO_TLS_CLIENT_AUTH".into(), "ssl.clientAuth".into()));
        variables.extend(store_variables("CLIENT", "ssl"));
    }
    if is_enabled(sources, QUORUM_TLS)? {
        properties.set("sslQuorum", "true");
        variables.push(("ZOO_TLS_QUORUM_CLIENT_AUTH".into(), "ssl.quorum.clientAuth".into()));
        variables.extend(store_variables("QUORUM", "ssl.quorum"));
    }
    for (name, key) in variables {
        if let Some(value) = value(sources, &name)? {
            properties.set(&key, &value);
        }
    }
    if is_enabled(sources, SASL)? {
        let provider = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider";
        properties.set("authProvider.1", provider);
    } else if sources.variable(ANONYMOUS).is_some() && !is_enabled(sources, ANONYMOUS)? {
        return Err(ConfigError::key(ANONYMOUS, format!("it must be yes unless {SASL} is yes")));
    }
    if is_enabled(sources, QUORUM_SASL)? {
        for name in ["enableSasl", "learnerRequireSasl", "serverRequireSasl"] {
            properties.set(&format!("quorum.auth.{name}"), "true");
        }
    }
    Ok(())
}

/// The content of the JAAS file that the image writes.
pub(super) fn sections(sources: &Sources<'_>, file: &JaasFile) -> Result<Sections, ConfigError> {
    let mut sections = Sections::new();
    for (switch, section, prefix) in
        [(SASL, "Server", "ZOO_SERVER"), (QUORUM_SASL, "QuorumServer", "ZOO_QUORUM_SERVER")]
    {
        if is_enabled(sources, switch)? && file.section(section).is_none() {
            let names = ["USERS", "PASSWORDS"].map(|suffix| format!("{prefix}_{suffix}"));
            let (users, passwords) = (list(sources, &names[0])?, list(sources, &names[1])?);
            if users.is_empty() {
                return Err(ConfigError::key(switch, format!("it requires {}", names[0])));
            }
            if users.len() != passwords.len() {
                let reason = format!("expected one password for each of {}", names[0]);
                return Err(ConfigError::key(&names[1], reason));
            }
            let keys = users.iter().map(|user| format!("user_{user}"));
            sections
                .insert(section, keys.zip(passwords.into_iter().map(Secret::new)).collect_map());
        }
    }
    if is_enabled(sources, QUORUM_SASL)? && file.section("QuorumLearner").is_none() {
        for (option, suffix) in [("username", "USER"), ("password", "PASSWORD")] {
            let name = format!("ZOO_QUORUM_LEARNER_{suffix}");
            let missing = || ConfigError::key(&name, format!("{QUORUM_SASL} requires it"));
            let value = Secret::new(value(sources, &name)?.ok_or_else(missing)?);
            sections.entry("QuorumLearner").or_default().insert(option.to_owned(), value);
        }
    }
    Ok(sections)
}

/// The image closes a new tree to all but its users. Nothing else keeps anonymous clients out.
pub(super) fn initial_acl(sources: &Sources<'_>) -> Result<Vec<Acl>, ConfigError> {
    if !is_enabled(sources, SASL)? {
        return Ok(Vec::new());
    }
    let entry = |user| Acl { permissions: acl::ALL, id: Id::new("sasl", user) };
    Ok(list(sources, "ZOO_SERVER_USERS")?.into_iter().map(entry).collect())
}

fn store_variables(side: &str, prefix: &str) -> Vec<(String, String)> {
    let of_store = |store: &str| {
        [("FILE", "location"), ("PASSWORD", "password"), ("TYPE", "type")].map(|(suffix, name)| {
            let variable = format!("ZOO_TLS_{side}_{}_{suffix}", store.to_ascii_uppercase());
            (variable, format!("{prefix}.{store}.{name}"))
        })
    };
    ["keyStore", "trustStore"].map(of_store).concat()
}

fn is_enabled(sources: &Sources<'_>, name: &str) -> Result<bool, ConfigError> {
    let flag = value(sources, name)?.map_or(Some(false), |text| parse_flag(&text));
    flag.ok_or_else(|| ConfigError::key(name, "expected yes or no"))
}

fn list(sources: &Sources<'_>, name: &str) -> Result<Vec<String>, ConfigError> {
    let text = value(sources, name)?.unwrap_or_default();
    Ok(text.split([',', ';']).flat_map(str::split_whitespace).map(str::to_owned).collect())
}

/// The content of the file that `NAME_FILE` names, or else the variable.
fn value(sources: &Sources<'_>, name: &str) -> Result<Option<String>, ConfigError> {
    let Some(path) = sources.variable(&format!("{name}_FILE")).map(Path::new) else {
        return Ok(sources.variable(name).map(str::to_owned));
    };
    let bytes = (sources.read)(path).map_err(|error| ConfigError::file(path, error))?;
    Ok(Some(String::from_utf8_lossy(&bytes).trim().to_owned()))
}
