//! The keys with which Confluent Platform protects a REST API. They are not implemented.
//!
//! Invariant: such a key is an error unless an implemented key provides the protection.

use connect_api::{ConfigMap, Error, Result};

use super::listener_settings;

const CONFLUENT_LOGIN_KEYS: [&str; 2] =
    ["rest.servlet.initializor.classes", "authentication.method"];
const LOGIN_KEYS: [&str; 2] = ["klamm.rest.password.file", "rest.extension.classes"];
const CLIENT_AUTHENTICATION: &str = "ssl.client.authentication";
const CLIENT_AUTH: &str = "ssl.client.auth";

pub(super) fn check(config: &ConfigMap) -> Result<()> {
    let is_enabled = |key: &&str| enabled(config, key).is_some();
    let login = CONFLUENT_LOGIN_KEYS.into_iter().find(is_enabled);
    if let Some(key) = login.filter(|_| !LOGIN_KEYS.iter().any(is_enabled)) {
        return Err(unsupported(key, LOGIN_KEYS[0]));
    }
    check_client_auth(config, "listeners")?;
    if enabled(config, "admin.listeners").is_some_and(|urls| urls.contains("https:")) {
        check_client_auth(config, "admin.listeners")?;
    }
    Ok(())
}

/// Compares with the `ssl.client.auth` that takes effect on these listeners.
fn check_client_auth(config: &ConfigMap, listeners_key: &str) -> Result<()> {
    let prefix = format!("{listeners_key}.https.");
    let effective = enabled(&listener_settings(config, listeners_key), CLIENT_AUTH);
    for key in [format!("{prefix}{CLIENT_AUTHENTICATION}"), CLIENT_AUTHENTICATION.to_owned()] {
        let level = match (enabled(config, &key).as_deref(), effective.as_deref()) {
            (None, _) | (_, Some("required")) | (Some("requested"), Some("requested")) => continue,
            (Some("requested"), _) => "requested",
            _ => "required",
        };
        let prefix = if config.with_prefix(&prefix).is_empty() { "" } else { prefix.as_str() };
        return Err(unsupported(&key, &format!("{prefix}{CLIENT_AUTH}={level}")));
    }
    Ok(())
}

/// The value in lower case, unless it turns the protection off.
fn enabled(config: &ConfigMap, key: &str) -> Option<String> {
    let value = config.get(key)?.trim().to_ascii_lowercase();
    (!value.is_empty() && value != "none").then_some(value)
}

fn unsupported(key: &str, replacement: &str) -> Error {
    Error::config(format!(
        "{key} is not supported, and the REST API would be open without it; use {replacement}"
    ))
}

#[cfg(test)]
mod tests {
    use super::super::tests::distributed;
    use super::*;

    #[test]
    fn a_protection_is_refused_unless_it_is_off_or_replaced() {
        for (key, replacement) in [
            (CONFLUENT_LOGIN_KEYS[0], LOGIN_KEYS[0]),
            (CONFLUENT_LOGIN_KEYS[1], LOGIN_KEYS[0]),
            (CLIENT_AUTHENTICATION, CLIENT_AUTH),
            ("listeners.https.ssl.client.authentication", "listeners.https.ssl.client.auth"),
        ] {
            let message = distributed(&[(key, "required")]).err().unwrap().message;
            assert!(message.starts_with(key) && message.contains(replacement), "{message}");
            assert!(distributed(&[(key, "required"), (replacement, "required")]).is_ok());
            assert!(distributed(&[(key, "NONE")]).is_ok() && distributed(&[(key, "")]).is_ok());
        }
    }

    #[test]
    fn the_client_authentication_in_effect_must_be_as_strict() {
        for (wanted, given, other_key, is_accepted) in [
            ("REQUIRED", "requested", "a", false),
            ("REQUESTED", "requested", "a", true),
            ("REQUESTED", "required", "a", true),
            ("REQUIRED", "required", "listeners.https.a", false),
            ("REQUIRED", "required", "admin.listeners.https.a", false),
            ("REQUIRED", "none", "listeners.https.a", false),
        ] {
            let config = ConfigMap::from_iter([
                (CLIENT_AUTHENTICATION, wanted),
                (CLIENT_AUTH, given),
                ("admin.listeners", "https://:1"),
                (other_key, "a"),
            ]);
            assert_eq!(check(&config).is_ok(), is_accepted, "{wanted} {given} {other_key}");
        }
    }
}
