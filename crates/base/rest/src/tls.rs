//! The TLS settings of listeners and of the client.

use std::fmt::Display;
use std::{env, fs};

use net::tls::{TlsAcceptor, TlsConnector};
use security::ConfigMap;
use security::java_options::JavaOptions;
use security::tls::{ClientAuth, TlsConfig};

use crate::error::Error;

/// Returns an acceptor that follows the files of its stores, and its `ssl.client.auth`.
pub fn https_acceptor(settings: &ConfigMap) -> Result<(TlsAcceptor, ClientAuth), Error> {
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
pub fn https_connector(settings: &ConfigMap) -> Result<TlsConnector, Error> {
    TlsConnector::reloading(&config(settings)?, |path| fs::read(path)).map_err(invalid)
}

fn config(settings: &ConfigMap) -> Result<TlsConfig, Error> {
    let config = TlsConfig::read(|key| settings.get(key)).map_err(invalid)?;
    let options = JavaOptions::of_environment(|name| env::var(name).ok());
    config.with_java_options(&options).map_err(invalid)
}

fn invalid(cause: impl Display) -> Error {
    Error::Config(format!("configure HTTPS: {cause}"))
}
