//! The keys that decide which identities clients can prove, and must prove.

use std::collections::BTreeSet;

use protocol::Collect;
use security::Secret;
use znode::digest_md5::Users;
use znode::{Authentication, DigestHash};

use super::Security;
use super::jaas::Jaas;
use crate::config::error::ConfigError;
use crate::config::properties::Properties;

pub(super) fn read(
    properties: &Properties,
    jaas: &Jaas,
    security: &Security,
) -> Result<Authentication, ConfigError> {
    let mut schemes = read_schemes(properties)?;
    schemes.extend(security.client_tls.is_some().then_some("x509"));
    let required_schemes = read_required_schemes(properties, &schemes)?;
    if properties.get("enforce.auth.schemes").is_some() && required_schemes.is_empty() {
        properties.warn("enforce.auth.schemes has no effect without enforce.auth.enabled=true");
    }
    let key = "DigestAuthenticationProvider.digestAlg";
    let digest_hash = DigestHash::from_name(properties.get(key).unwrap_or("SHA1"));
    let expected = "expected SHA1, SHA-224 to SHA-512, or SHA3-256 to SHA3-512";
    let text = |key| properties.get(key).map(str::to_owned);
    let super_keys = properties.keys().filter(|key| key.split('.').next() == Some("superUser"));
    let sasl_users = match security.kerberos {
        Some(_) => None,
        None => read_users(properties, jaas, required_schemes.iter().eq(&["sasl"]))?,
    };
    Ok(Authentication {
        digest_hash: digest_hash.ok_or_else(|| ConfigError::key(key, expected))?,
        ensemble_names: read_ensemble_names(properties, &schemes)?,
        x509_super_user: text("X509AuthenticationProvider.superUser"),
        sasl_users,
        uses_kerberos: security.kerberos.is_some(),
        sasl_super_users: super_keys.filter_map(text).collect_set(),
        any_sasl_user: text("letAnySaslUserDoX"),
        allows_failed_sasl: properties.is_enabled("allowSaslFailedClients")?,
        initial_acl: Vec::new(),
        schemes,
        required_schemes,
    })
}

fn read_schemes(properties: &Properties) -> Result<BTreeSet<&'static str>, ConfigError> {
    let mut schemes = Authentication::default().schemes;
    if properties.flag("DigestAuthenticationProvider.enabled")? == Some(false) {
        schemes.remove("digest");
    }
    for key in properties.keys().filter(|key| key.starts_with("authProvider.")) {
        let class = properties.get(key).unwrap_or_default();
        schemes.insert(match class.strip_prefix("org.apache.zookeeper.server.auth.") {
            Some("DigestAuthenticationProvider") => "digest",
            Some("EnsembleAuthenticationProvider") => "ensemble",
            Some("IPAuthenticationProvider") => "ip",
            Some("SASLAuthenticationProvider") => "sasl",
            Some("X509AuthenticationProvider") => "x509",
            _ => return Err(ConfigError::key(key, format!("the class {class} is not supported"))),
        });
    }
    Ok(schemes)
}

fn read_required_schemes(
    properties: &Properties,
    schemes: &BTreeSet<&'static str>,
) -> Result<BTreeSet<&'static str>, ConfigError> {
    let (sasl_key, list_key) = ("sessionRequireClientSASLAuth", "enforce.auth.schemes");
    let is_enforced = properties.is_enabled("enforce.auth.enabled")?;
    let (key, names) = match properties.get(list_key) {
        _ if properties.is_enabled(sasl_key)? => (sasl_key, "sasl"),
        _ if !is_enforced => return Ok(BTreeSet::new()),
        Some(names) => (list_key, names),
        None => return Err(ConfigError::key(list_key, "enforce.auth.enabled requires it")),
    };
    let find = |name: &str| {
        let reason = format!("the scheme `{name}` has no provider; see authProvider.N");
        schemes.get(name).copied().ok_or_else(|| ConfigError::key(key, reason))
    };
    names.split_terminator(',').map(str::trim).map(find).collect()
}

fn read_ensemble_names(
    properties: &Properties,
    schemes: &BTreeSet<&'static str>,
) -> Result<BTreeSet<String>, ConfigError> {
    let key = "ensembleAuthName";
    let Some(names) = properties.get(key) else { return Ok(BTreeSet::new()) };
    if !schemes.contains("ensemble") {
        return Err(ConfigError::key(
            key,
            "it requires EnsembleAuthenticationProvider in authProvider.N",
        ));
    }
    Ok(names.split(',').map(|name| name.trim().to_owned()).collect_set())
}

fn read_users(
    properties: &Properties,
    jaas: &Jaas,
    is_required: bool,
) -> Result<Option<Users>, ConfigError> {
    let super_password = properties.get("SASLAuthenticationProvider.superPassword");
    let default = (is_required || jaas.has_section("Server")).then_some("Server");
    let Some(section) = properties.get("sasl.serverconfig").or(default) else { return Ok(None) };
    let mut users = jaas.users(section)?;
    // As in ZooKeeper, this replaces a password but adds no user.
    if let Some((password, replacement)) = users.get_mut("super").zip(super_password) {
        *password = Secret::new(replacement);
    }
    Ok(Some(users))
}
