//! TLS and SASL per listener: how the node authenticates its clients, and how it logs in to other
//! nodes.
//!
//! Not the job of this module: reading key stores, which can change while the node runs.
//!
//! Invariants:
//! - The most specific setting wins, key by key: of the mechanism, of the listener, of the node.
//! - A setting that a secured listener would use and that is not implemented is an error. One that
//!   no listener uses gets a warning, because images write them regardless.
//! - The text of a placeholder never becomes a password or a secret key.

mod oauth;
mod scope;
mod warnings;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use security::jaas::LoginContext;
use security::java_options::JavaOptions;
use security::sasl::delegation::DelegationTokenConfig;
use security::sasl::kerberos::{Keytab, RULES_KEY, ShortNameRules};
use security::sasl::oauth::Location;
use security::sasl::{Credentials, EnabledMechanism, LoginConfig, Mechanism, SaslServerConfig};
use security::tls::{ClientAuth, PrincipalMapping, StoreSource, TlsConfig};
use security::{HIDDEN, Secret, SecurityProtocol, SettingError};

use crate::error::ConfigError;
use crate::listeners::ListenersConfig;
use crate::node::NodeConfig;
use crate::quorum::QuorumConfig;
use crate::settings::Settings;
use scope::{Scope, mechanism_of};

pub use oauth::OAuthConfig;
pub(crate) use scope::is_of_listener;

const CLIENT_AUTH: &str = "ssl.client.auth";
const ENABLED_MECHANISMS: &str = "sasl.enabled.mechanisms";
const JAAS: &str = "sasl.jaas.config";
const INTER_BROKER_MECHANISM: &str = "sasl.mechanism.inter.broker.protocol";
const CONTROLLER_MECHANISM: &str = "sasl.mechanism.controller.protocol";
const CLIENT_SECRET: &str = "sasl.oauthbearer.client.credentials.client.secret";
const TOKEN_SECRET: &str = "delegation.token.secret.key";
const DANGLING: &str = "it has a placeholder that no provider in config.providers resolves";
const CONCEALED: &str =
    "it is invalid; the reason is not shown, because it could quote the value of a placeholder";

/// The listeners with TLS or SASL.
#[derive(Debug, Clone, PartialEq)]
pub struct SecurityConfig {
    /// By name. Includes the controllers' listener on a broker that only connects to it.
    pub listeners: BTreeMap<String, SecuredListener>,
    /// `connection.failed.authentication.delay.ms`.
    pub failure_delay_ms: u64,
    /// `klamm.sasl.revocation.enable`.
    pub revokes_logins: bool,
    /// None without `delegation.token.secret.key`.
    pub delegation_tokens: Option<DelegationTokenConfig>,
}

/// The settings of one listener, for both directions.
#[derive(Debug, Clone, PartialEq)]
pub struct SecuredListener {
    /// Whether the node accepts connections on it.
    pub is_served: bool,
    /// Whether the node connects to other nodes on it.
    pub is_outgoing: bool,
    /// The host at which others reach it, if the configuration names one.
    pub advertised_host: Option<String>,
    pub tls: Option<ListenerTls>,
    /// Set if it is served and uses SASL.
    pub sasl: Option<SaslServerConfig>,
    /// Set if `sasl` has OAUTHBEARER.
    pub oauth: Option<OAuthConfig>,
    /// Set if `sasl` has GSSAPI.
    pub kerberos: Option<KerberosConfig>,
    /// Set if it is outgoing and uses SASL.
    pub login: Option<LoginConfig>,
    /// The keys whose dynamic values came from a provider. No error may quote these values.
    pub provided_keys: BTreeSet<&'static str>,
}

/// The validation of a listener's Kerberos tickets.
#[derive(Debug, Clone, PartialEq)]
pub struct KerberosConfig {
    pub keytab: Keytab,
    pub rules: ShortNameRules,
}

/// The `ssl.*` settings of a listener.
#[derive(Debug, Clone, PartialEq)]
pub struct ListenerTls {
    pub config: TlsConfig,
    pub client_auth: ClientAuth,
    pub principal_mapping: Arc<PrincipalMapping>,
    /// `ssl.allow.dn.changes`.
    pub allows_dn_changes: bool,
    /// `ssl.allow.san.changes`.
    pub allows_san_changes: bool,
}

impl SecurityConfig {
    pub(super) fn new(
        settings: &Settings,
        node: &NodeConfig,
        quorum: &QuorumConfig,
        listeners: &ListenersConfig,
    ) -> Result<Self, ConfigError> {
        let mut secured = BTreeMap::new();
        for (name, protocol) in &listeners.protocols {
            if *protocol == SecurityProtocol::Plaintext {
                continue;
            }
            let is_served = listeners.listeners.iter().any(|listener| listener.name == *name);
            let mechanism_key = if listeners.controller_names.first() == Some(name) {
                Some(CONTROLLER_MECHANISM)
            } else {
                (node.roles.broker && *name == listeners.inter_broker_name)
                    .then_some(INTER_BROKER_MECHANISM)
            };
            let scope = Scope::of_listener(settings, name);
            let listener = SecuredListener::new(&scope, *protocol, is_served, mechanism_key);
            let listener = listener.and_then(|listener| {
                let is_controllers = mechanism_key == Some(CONTROLLER_MECHANISM);
                if is_controllers && node.roles.controller {
                    listener.check_controller_login(quorum)?;
                }
                let mut advertised =
                    listeners.advertised.iter().chain(&listeners.controller_advertised);
                let advertised = advertised.find(|advertised| advertised.name == *name);
                let advertised_host = advertised.and_then(|advertised| advertised.host.clone());
                Ok(SecuredListener { advertised_host, ..listener })
            });
            let error = |source| ConfigError::Listener {
                listener: name.clone(),
                source: conceal(source, &scope),
            };
            secured.insert(name.clone(), listener.map_err(error)?);
        }
        let failure_delay_ms = settings.number("connection.failed.authentication.delay.ms")?;
        Ok(Self {
            listeners: secured,
            failure_delay_ms,
            revokes_logins: settings.boolean("klamm.sasl.revocation.enable")?,
            delegation_tokens: delegation_tokens(settings)?,
        })
    }

    /// Makes the paths of stores, tokens and keytabs absolute, for a node in `working_directory`.
    pub fn place_stores(&mut self, working_directory: &Path) {
        let place = |path: &mut PathBuf| *path = working_directory.join(&*path);
        let place_stores = |config: &mut TlsConfig| {
            for source in config.key_store.iter_mut().chain(&mut config.trust_store) {
                if let StoreSource::File { path, .. } = source {
                    place(path);
                }
            }
        };
        for listener in self.listeners.values_mut() {
            listener.tls.iter_mut().for_each(|tls| place_stores(&mut tls.config));
            listener.kerberos.iter_mut().for_each(|it| place(&mut it.keytab.path));
            if let Some(LoginConfig::Kerberos(login)) = &mut listener.login {
                login.keytab.iter_mut().for_each(|keytab| place(&mut keytab.path));
            }
            if let Some(LoginConfig::OAuth(login)) = &mut listener.login {
                match &mut login.endpoint.location {
                    Location::File(path) => place(path),
                    Location::Http(http) => http.tls.iter_mut().for_each(place_stores),
                }
            }
        }
    }
}

impl SecuredListener {
    /// Whether a client's certificate from any of the machine's authorities gets a principal.
    pub fn admits_default_roots(&self) -> bool {
        let tls = self.tls.as_ref();
        tls.is_some_and(|it| it.client_auth != ClientAuth::None && it.config.trust_store.is_none())
    }

    /// Whether its protocol and its mechanisms use `name`, a form of the security key `key`.
    pub(crate) fn uses(&self, listener: &str, name: &str, key: &str) -> bool {
        if key.starts_with("ssl.") {
            return self.tls.is_some();
        }
        let served = self.sasl.iter().flat_map(|sasl| &sasl.mechanisms).map(|it| it.mechanism);
        let mut mechanisms = served.chain(self.login.as_ref().map(LoginConfig::mechanism));
        match mechanism_of(listener, name, key) {
            Some(named) => mechanisms.any(|it| it.name().eq_ignore_ascii_case(named)),
            None => key == "security.providers" || mechanisms.next().is_some(),
        }
    }

    /// `mechanism_key` names the mechanism of outgoing connections, if there are any.
    fn new(
        scope: &Scope<'_>,
        protocol: SecurityProtocol,
        is_served: bool,
        mechanism_key: Option<&'static str>,
    ) -> Result<Self, SettingError> {
        let tls = protocol.uses_tls().then(|| tls(scope, protocol, is_served)).transpose()?;
        let sasl = (protocol.uses_sasl() && is_served).then(|| sasl(scope)).transpose()?;
        let has = |mechanism| sasl.as_ref().is_some_and(|sasl| sasl.has(mechanism));
        let options = scope.settings().security_files().sasl_options();
        let oauth = options.filter(|_| has(Mechanism::OAuthBearer)).map(|options| {
            let scope = scope.of_mechanism(Mechanism::OAuthBearer);
            OAuthConfig::new(&scope, &login_context(&scope)?.unwrap_or_default(), options)
        });
        let oauth = oauth.transpose()?;
        let kerberos =
            options.filter(|_| has(Mechanism::Gssapi)).map(|options| kerberos(scope, options));
        let kerberos = kerberos.transpose()?;
        let key = mechanism_key.filter(|_| protocol.uses_sasl());
        let login = key.map(|key| login(scope, key, sasl.as_ref())).transpose()?;
        let is_outgoing = mechanism_key.is_some();
        Ok(Self {
            is_served,
            is_outgoing,
            advertised_host: None,
            tls,
            sasl,
            oauth,
            kerberos,
            login,
            provided_keys: scope.provided_keys(),
        })
    }

    /// SCRAM credentials are in the metadata, which a quorum cannot commit before its controllers
    /// have logged in to each other (KAFKA-15513).
    fn check_controller_login(&self, quorum: &QuorumConfig) -> Result<(), SettingError> {
        let has_others =
            quorum.voters.len() > 1 || quorum.bootstrap_servers.len() > 1 || quorum.joins;
        let mechanism = self.login.as_ref().map(LoginConfig::mechanism);
        if has_others && matches!(mechanism, Some(Mechanism::Scram(_))) {
            let reason = "controllers cannot use SCRAM with each other, because its credentials \
                          are stored in their own log; use PLAIN over TLS, or mutual TLS";
            return Err(SettingError::new(CONTROLLER_MECHANISM, reason));
        }
        Ok(())
    }
}

/// Removes a reason that could quote a provided value. The options of a JAAS configuration can also
/// be the values of other keys.
fn conceal(error: SettingError, scope: &Scope<'_>) -> SettingError {
    let provided = scope.provided_keys();
    match provided.contains(error.key) || provided.contains(JAAS) {
        true => SettingError::new(error.key, CONCEALED),
        false => error,
    }
}

fn delegation_tokens(settings: &Settings) -> Result<Option<DelegationTokenConfig>, ConfigError> {
    let secret_key = settings.given(TOKEN_SECRET).map(str::trim);
    let Some(secret_key) = secret_key.filter(|key| !key.is_empty()) else {
        return Ok(None);
    };
    if settings.has_dangling_placeholder(secret_key) {
        return Err(ConfigError::value(TOKEN_SECRET, HIDDEN, DANGLING));
    }
    Ok(Some(DelegationTokenConfig {
        secret_key: Secret::new(secret_key),
        lifetime_max_ms: settings.number("delegation.token.max.lifetime.ms")?,
        renewal_period_ms: settings.number("delegation.token.expiry.time.ms")?,
        sweep_interval_ms: settings.number("delegation.token.expiry.check.interval.ms")?,
    }))
}

fn tls(
    scope: &Scope<'_>,
    protocol: SecurityProtocol,
    is_served: bool,
) -> Result<ListenerTls, SettingError> {
    let options = scope.settings().security_files().tls_options()?;
    let config = TlsConfig::read(|key| scope.get(key))?.with_java_options(options)?;
    if is_served && config.key_store.is_none() {
        let reason = "a listener with TLS needs a key store; set this key, or ssl.keystore.key \
                      with ssl.keystore.certificate.chain";
        return Err(SettingError::new("ssl.keystore.location", reason));
    }
    // As in Kafka, SASL_SSL asks for certificates only if the listener's own key says so (KIP-684).
    let client_auth =
        if protocol.uses_sasl() { scope.own(CLIENT_AUTH) } else { scope.get(CLIENT_AUTH) };
    let client_auth = match client_auth.map(str::trim) {
        Some("required") => ClientAuth::Required,
        Some("requested") => ClientAuth::Requested,
        None | Some("none") => ClientAuth::None,
        Some(_) => return Err(SettingError::new(CLIENT_AUTH, "use required, requested or none")),
    };
    let rules = scope.get_or_default("ssl.principal.mapping.rules");
    let is_true = |key| scope.get_or_default(key).eq_ignore_ascii_case("true");
    Ok(ListenerTls {
        config,
        client_auth,
        principal_mapping: Arc::new(PrincipalMapping::parse(rules)?),
        allows_dn_changes: is_true("ssl.allow.dn.changes"),
        allows_san_changes: is_true("ssl.allow.san.changes"),
    })
}

fn sasl(scope: &Scope<'_>) -> Result<SaslServerConfig, SettingError> {
    let mut config = SaslServerConfig {
        mechanisms: Vec::new(),
        plain_users: BTreeMap::new(),
        frame_bytes_max: scope.number("sasl.server.max.receive.size")?,
    };
    let names = scope.get_or_default(ENABLED_MECHANISMS).split(',').map(str::trim);
    for name in names.filter(|name| !name.is_empty()) {
        let mechanism = Mechanism::of_setting(ENABLED_MECHANISMS, name)?;
        let scope = scope.of_mechanism(mechanism);
        let context = login_context(&scope)?;
        if mechanism == Mechanism::Plain {
            config.plain_users = context.ok_or_else(|| scope.missing_jaas())?.plain_users();
        }
        let lifetime_ms: i64 = scope.number("connections.max.reauth.ms")?;
        let session_lifetime_ms = NonZeroU64::new(lifetime_ms.max(0).unsigned_abs());
        config.mechanisms.push(EnabledMechanism { mechanism, session_lifetime_ms });
    }
    if config.mechanisms.is_empty() {
        return Err(SettingError::new(ENABLED_MECHANISMS, "no SASL mechanism is enabled"));
    }
    Ok(config)
}

fn kerberos(scope: &Scope<'_>, options: &JavaOptions) -> Result<KerberosConfig, SettingError> {
    options.check_kerberos()?;
    let context = login_context(&scope.of_mechanism(Mechanism::Gssapi))?;
    Ok(KerberosConfig {
        keytab: Keytab::of_server(&context.unwrap_or_default())?,
        rules: ShortNameRules::parse(scope.get_or_default(RULES_KEY))?,
    })
}

/// The node's own login. As in Kafka, a node without a password starts, since it may have no peers.
fn login(
    scope: &Scope<'_>,
    mechanism_key: &'static str,
    served: Option<&SaslServerConfig>,
) -> Result<LoginConfig, SettingError> {
    let mechanism = Mechanism::of_setting(mechanism_key, scope.get_or_default(mechanism_key))?;
    if served.is_some_and(|sasl| !sasl.has(mechanism)) {
        let reason = format!("{} must be included in {ENABLED_MECHANISMS}", mechanism.name());
        return Err(SettingError::new(mechanism_key, reason));
    }
    let scope = scope.of_mechanism(mechanism);
    let context = login_context(&scope)?.ok_or_else(|| scope.missing_jaas())?;
    let secret = scope.get(CLIENT_SECRET).filter(|_| mechanism == Mechanism::OAuthBearer);
    if secret.is_some_and(|secret| scope.settings().has_dangling_placeholder(secret)) {
        return Err(SettingError::new(CLIENT_SECRET, DANGLING));
    }
    let read = |options: &JavaOptions| {
        LoginConfig::read(mechanism, |key| scope.get(key), &context, options)
    };
    match scope.settings().security_files().sasl_options() {
        Some(options) if matches!(mechanism, Mechanism::OAuthBearer | Mechanism::Gssapi) => {
            read(options)
        }
        _ => Ok(read(&JavaOptions::default()).unwrap_or(LoginConfig::Password(Credentials {
            mechanism,
            user: String::new(),
            password: Secret::default(),
            is_delegation_token: false,
        }))),
    }
}

/// The JAAS configuration of a mechanism: its `sasl.jaas.config`, or else a section of the file.
fn login_context(scope: &Scope<'_>) -> Result<Option<LoginContext>, SettingError> {
    security::sasl::reject_java_classes(|key| scope.get(key))?;
    let error = |cause: security::jaas::JaasError| SettingError::new(JAAS, cause.to_string());
    let context = match scope.own(JAAS).filter(|text| !text.trim().is_empty()) {
        Some(text) if scope.settings().has_dangling_placeholder(text) => {
            return Err(SettingError::new(JAAS, DANGLING));
        }
        Some(text) => Some(LoginContext::parse(text).map_err(error)?),
        None => scope.settings().security_files().server_section(scope.listener())?.cloned(),
    };
    context.iter().try_for_each(LoginContext::check_modules).map_err(error)?;
    Ok(context)
}
