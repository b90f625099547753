//! The keys `ssl.*` and `ssl.quorum.*`. They are translated to Kafka's, which the crate `security`
//! reads, and its messages are translated back.

use std::fmt::Display;
use std::fs;
use std::path::{Path, PathBuf};

use net::tls::TlsConnector;
use security::Secret;
use security::java_options::JavaOptions;
use security::tls::{ClientAuth, StoreError, StoreFiles, StoreSource, Stores, TlsConfig};

use crate::config::error::ConfigError;
use crate::config::properties::Properties;
use crate::config::sources::Sources;

pub(super) const CLIENTS: &str = "ssl.";
pub(super) const QUORUM: &str = "ssl.quorum.";

/// Kafka's keys, each with ZooKeeper's name after the prefix.
const TRANSLATED: [(&str, &str); 11] = [
    ("ssl.keystore.location", "keyStore.location"),
    ("ssl.keystore.password", "keyStore.password"),
    ("ssl.key.password", "keyStore.password"),
    ("ssl.keystore.type", "keyStore.type"),
    ("ssl.truststore.location", "trustStore.location"),
    ("ssl.truststore.password", "trustStore.password"),
    ("ssl.truststore.type", "trustStore.type"),
    ("ssl.enabled.protocols", "enabledProtocols"),
    ("ssl.cipher.suites", "ciphersuites"),
    ("ssl.client.auth", "clientAuth"),
    ("ssl.engine.factory.class", "context.supplier.class"),
];
/// The other names.
const OTHER_NAMES: &str = "keyStore.passwordPath trustStore.passwordPath protocol authProvider crl \
    ocsp hostnameVerification clientHostnameVerification";

#[derive(Debug, Clone)]
pub(crate) struct TlsSettings {
    pub(crate) prefix: &'static str,
    pub(crate) client_auth: ClientAuth,
    /// `clientHostnameVerification`.
    pub(crate) verifies_client_host: bool,
    /// `client.certReload` or `sslQuorumReloadCertFiles`.
    pub(crate) reloads: bool,
    config: TlsConfig,
    /// `passwordPath` of the key store and of the trust store.
    password_paths: [Option<PathBuf>; 2],
}

/// The stores and their passwords at one time.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct TlsFiles {
    prefix: &'static str,
    config: TlsConfig,
    stores: StoreFiles,
}

/// The TLS of a client. `lookup` returns the value of a key such as `ssl.keyStore.location`.
///
/// # Errors
/// When a value is invalid or not supported, or a store cannot be used.
pub fn client_tls(lookup: &dyn Fn(&str) -> Option<String>) -> Result<TlsConnector, ConfigError> {
    let mut properties = Properties::default();
    keys(CLIENTS).for_each(|key| properties.set(&key, &lookup(&key).unwrap_or_default()));
    let settings = TlsSettings::read(CLIENTS, &properties, &JavaOptions::default())?;
    settings.read_files()?.load(|config, stores| TlsConnector::new(config, &stores))
}

/// A message of `net` or `security`, with ZooKeeper's keys in place of Kafka's.
pub fn with_zookeeper_keys(prefix: &str, message: impl Display) -> String {
    let switch = if prefix == QUORUM { "sslQuorum" } else { "zookeeper.client.secure" };
    let message = message.to_string().replace("security.protocol", switch);
    TRANSLATED.iter().fold(message, |text, (key, name)| text.replace(key, &[prefix, name].concat()))
}

impl TlsSettings {
    /// Returns `None` unless a port uses these keys.
    pub(super) fn of_server(
        prefix: &'static str,
        is_used: bool,
        properties: &Properties,
        sources: &Sources<'_>,
    ) -> Result<Option<Self>, ConfigError> {
        let key_count = keys(prefix).filter(|key| properties.get(key).is_some()).count();
        let key = if prefix == QUORUM { "sslQuorumReloadCertFiles" } else { "client.certReload" };
        let reloads = properties.is_enabled(key)?;
        if !is_used {
            if key_count > 0 {
                let switch = if prefix == QUORUM { "sslQuorum=true" } else { "secureClientPort" };
                properties.warn(format!("{prefix}* has no effect without {switch}"));
            }
            return Ok(None);
        }
        let settings = Self { reloads, ..Self::read(prefix, properties, &sources.java_options())? };
        let invalid = |name: &str, reason| Err(ConfigError::key(&[prefix, name].concat(), reason));
        if settings.config.key_store.is_none() {
            return invalid("keyStore.location", "a port with TLS requires it");
        }
        // Otherwise every holder of a certificate from a public CA would be authenticated.
        if settings.config.trust_store.is_none() && settings.client_auth != ClientAuth::None {
            return invalid("trustStore.location", "it is required unless clientAuth is none");
        }
        if !settings.config.skipped.is_empty() {
            let skipped = settings.config.skipped.join(", ");
            properties.warn(format!("{prefix}*: not supported, and skipped: {skipped}"));
        }
        Ok(Some(settings))
    }

    fn read(
        prefix: &'static str,
        properties: &Properties,
        options: &JavaOptions,
    ) -> Result<Self, ConfigError> {
        let get = |name: &str| properties.get(&[prefix, name].concat());
        let flag = |name: &str| properties.flag(&[prefix, name].concat());
        let invalid = |name: &str, reason| Err(ConfigError::key(&[prefix, name].concat(), reason));
        for name in ["crl", "ocsp"] {
            if flag(name)? == Some(true) {
                return invalid(name, "certificate revocation is not supported");
            }
        }
        if get("authProvider").is_some_and(|scheme| scheme != "x509") {
            return invalid("authProvider", "only x509 is supported");
        }
        let client_auth = match get("clientAuth").unwrap_or("need").to_ascii_lowercase().as_str() {
            "need" => ClientAuth::Required,
            "want" => ClientAuth::Requested,
            "none" => ClientAuth::None,
            _ => return invalid("clientAuth", "expected need, want or none"),
        };
        let version = match get("protocol") {
            None | Some("TLS") => None,
            version @ Some("TLSv1.2" | "TLSv1.3") => version,
            Some(_) => return invalid("protocol", "expected TLSv1.2 or TLSv1.3"),
        };
        let config = TlsConfig::read(|key| match key {
            "ssl.enabled.protocols" => get("enabledProtocols").or(version),
            // The default is the store's password, which may be in a file.
            "ssl.key.password" => None,
            _ => get(TRANSLATED.iter().find(|(kafka, _)| *kafka == key)?.1),
        });
        let config =
            config.and_then(|config| config.with_java_options(options)).map_err(|error| {
                let key = with_zookeeper_keys(prefix, error.key);
                ConfigError::key(&key, with_zookeeper_keys(prefix, error.reason))
            })?;
        let verifies_host_name = flag("hostnameVerification")?.unwrap_or(true);
        let verifies_client_host = flag("clientHostnameVerification")?.unwrap_or(prefix == QUORUM);
        Ok(Self {
            prefix,
            client_auth,
            verifies_client_host: verifies_host_name && verifies_client_host,
            reloads: false,
            config: TlsConfig { verifies_host_name, ..config },
            password_paths: ["keyStore.passwordPath", "trustStore.passwordPath"]
                .map(|name| get(name).map(PathBuf::from)),
        })
    }

    pub(crate) fn read_files(&self) -> Result<TlsFiles, ConfigError> {
        let mut config = self.config.clone();
        let [key_password, trust_password] = self.password_paths.each_ref().map(Option::as_deref);
        let in_store =
            |name| move |error| ConfigError::key(&format!("{}{name}.*", self.prefix), error);
        let stores = StoreFiles {
            key_store: read_store(config.key_store.as_mut(), key_password)
                .map_err(in_store("keyStore"))?,
            trust_store: read_store(config.trust_store.as_mut(), trust_password)
                .map_err(in_store("trustStore"))?,
        };
        Ok(TlsFiles { prefix: self.prefix, config, stores })
    }
}

impl TlsFiles {
    /// Parses the stores, and passes them to `build`.
    pub(crate) fn load<T>(
        &self,
        build: impl FnOnce(&TlsConfig, Stores) -> Result<T, StoreError>,
    ) -> Result<T, ConfigError> {
        let Self { prefix, config, stores } = self;
        let built = Stores::parse(config, stores).and_then(|stores| build(config, stores));
        built.map_err(|it| ConfigError::key(&format!("{prefix}*"), with_zookeeper_keys(prefix, it)))
    }
}

fn keys(prefix: &str) -> impl Iterator<Item = String> {
    let names = TRANSLATED.into_iter().map(|(_, name)| name).chain(OTHER_NAMES.split(' '));
    names.map(move |name| [prefix, name].concat())
}

/// Reads a store, and replaces its password by the line in the file `password_path`.
fn read_store(
    source: Option<&mut StoreSource>,
    password_path: Option<&Path>,
) -> Result<Secret<Vec<u8>>, ConfigError> {
    let Some(StoreSource::File { path, password }) = source else { return Ok(Secret::default()) };
    if let Some(path) = password_path {
        let text = fs::read_to_string(path).map_err(|error| ConfigError::file(path, error))?;
        *password = Some(Secret::new(text.trim_end_matches(['\r', '\n'])));
    }
    fs::read(&*path).map(Secret::new).map_err(|error| ConfigError::file(path, error))
}
