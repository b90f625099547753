//! The TLS settings of listeners and of the client.

use std::fmt::Display;
use std::{env, fs};

use connect_api::{ConfigMap, Error, Result};
use net::tls::{TlsAcceptor, TlsConnector};
use security::java_options::JavaOptions;
use security::tls::{ClientAuth, TlsConfig};

/// Returns an acceptor that follows the files of its stores, and its `ssl.client.auth`.
pub fn acceptor(settings: &ConfigMap) -> Result<(TlsAcceptor, ClientAuth)> {
    let client_auth = settings.get("ssl.client.auth").unwrap_or("none");
    let client_auth = match client_auth.trim().to_ascii_lowercase().as_str() {
        "none" => ClientAuth::None,
        "requested" => ClientAuth::Requested,
        "required" => ClientAuth::Required,
        _ => return Err(invalid("ssl.client.auth must be required, requested or none")),
    };
    let config = config(settings)?;
    if config.key_store.is_none() {
        return Err(invalid("ssl.keystore.location is not set"));
    }
    // The default would admit any certificate from a public authority.
    if client_auth == ClientAuth::Required && config.trust_store.is_none() {
        return Err(invalid("ssl.client.auth=required needs ssl.truststore.location"));
    }
    let acceptor = TlsAcceptor::reloading(&config, client_auth, |path| fs::read(path));
    Ok((acceptor.map_err(invalid)?, client_auth))
}

/// Returns a connector that follows the files of its stores.
pub(super) fn connector(settings: &ConfigMap) -> Result<TlsConnector> {
    TlsConnector::reloading(&config(settings)?, |path| fs::read(path)).map_err(invalid)
}

pub(super) fn java_options() -> JavaOptions {
    JavaOptions::of_environment(|name| env::var(name).ok())
}

fn config(settings: &ConfigMap) -> Result<TlsConfig> {
    let config = TlsConfig::read(|key| settings.get(key)).map_err(invalid)?;
    config.with_java_options(&java_options()).map_err(invalid)
}

fn invalid(cause: impl Display) -> Error {
    Error::config(format!("configure HTTPS: {cause}"))
}
