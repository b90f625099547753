//! Manages the TLS and SASL state of a node's listeners, for incoming and outgoing connections. The
//! state is updated when the dynamic configuration or a key store or trust store file changes.
//!
//! Invariants:
//! - New settings apply only to new connections. Existing connections stay open, unless their
//!   PLAIN user was removed.
//! - If the new settings or file of a [`Part`] are unusable, that part keeps its current state, and
//!   the other parts are still updated. During startup, an unusable part instead stops the node,
//!   because the node would otherwise fall back to static settings that may admit more clients.
//! - A mix of current and new parts never accepts client certificates from the machine's default
//!   certificate authorities, unless the current or the new settings do so as a whole.

mod failure_log;
mod files;
mod jwks;
mod loaded;
mod part;
mod providers;
mod revocations;
mod scram;

pub use providers::check_identity_providers;

use config::{SecuredListener, SecurityConfig};
use context::effective_config::EffectiveConfig;
use context::environment::Environment;
use context::metadata_cache::MetadataCache;
use context::telemetry::families;
use context::telemetry::gauges::GaugeSource;
use context::unapplied_settings::UnappliedSettings;
use exposition::Exposition;
use failure_log::FailureLog;
use loaded::{LoadError, Loaded, read_files};
use net::connector::{ClientSecurity, Connector};
use net::request_context::ConnectionContext;
use net::server::{ListenerSecurity, Revocations};
use part::Part;
use revocations::MetadataRevocations;
use scram::MetadataCredentials;
use security::Principal;
use security::tls::{OwnCertificateError, Timestamp};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;
use storage::disk::Disk;
use thiserror::Error;
use tokio::sync::{Mutex, watch};
use tokio::time::sleep;
use tracing::{info, warn};

/// The interval at which the key stores, the trust stores and the files of config provider
/// placeholders are read again.
const RELOAD_INTERVAL: Duration = Duration::from_secs(10);
/// The number of reload intervals in a day, after which the certificate warnings are logged again.
const WARNING_INTERVALS: u64 = 24 * 60 * 60 / RELOAD_INTERVAL.as_secs();
const NO_KEYS: &str = "it has no OAuth signing keys, so it rejects all tokens";
const NEXT_STEP: &str = "Correct the file or the setting; the broker tries again every 10 s.";

/// The TLS and SASL state of all listeners of a node that are not `PLAINTEXT`.
#[derive(Debug)]
pub struct NodeSecurity {
    environment: Environment,
    config: Arc<EffectiveConfig>,
    credentials: Arc<MetadataCredentials>,
    revocations: Option<Arc<dyn Revocations>>,
    listeners: BTreeMap<String, Listener>,
    failures: Arc<FailureLog>,
}

#[derive(Debug)]
struct Listener {
    loaded: watch::Sender<Arc<Loaded>>,
    server: watch::Sender<ListenerSecurity>,
    client: watch::Sender<ClientSecurity>,
    /// The problems of the settings that the last reload could not apply. Each reload holds this
    /// lock, so reloads of the listener do not overlap.
    unapplied: Mutex<UnappliedSettings>,
}

/// The error for a listener whose security settings, key store or trust store cannot be used.
#[derive(Debug, Error)]
#[error("listener {listener}: {source}")]
pub struct SecurityError {
    listener: String,
    source: LoadError,
}

/// The credentials from a node's static TLS and SASL settings, for commands that connect to the
/// cluster on the node's behalf.
#[derive(Debug, Default)]
pub struct NodeCredentials {
    /// The node's own certificate and SASL login for each listener, keyed by listener name.
    pub listeners: BTreeMap<String, ClientSecurity>,
    /// The reasons why clients or other nodes would reject the node's certificates.
    pub problems: Vec<String>,
}

impl SecurityError {
    fn new(listener: &str, settings: &SecuredListener, source: LoadError) -> Self {
        Self { listener: listener.to_owned(), source: source.conceal(settings) }
    }
}

impl NodeCredentials {
    /// Loads the credentials of all secured listeners from the node's static configuration.
    ///
    /// # Errors
    /// Fails if a key store, a trust store or a keytab cannot be used, in which case the node would
    /// not start either.
    pub async fn load(
        disk: &Arc<dyn Disk>,
        config: &SecurityConfig,
        now: Timestamp,
    ) -> Result<Self, SecurityError> {
        let mut credentials = Self::default();
        for (name, settings) in &config.listeners {
            let loaded = Loaded::read(disk, settings).await;
            let loaded = loaded.map_err(|source| SecurityError::new(name, settings, source))?;
            let mut problems = loaded.problems(now);
            problems.retain(|it| !matches!(it, OwnCertificateError::ExpiresSoon { .. }));
            credentials.problems.extend(problems.iter().map(|it| format!("listener {name}: {it}")));
            credentials.listeners.insert(name.clone(), loaded.client_security());
        }
        Ok(credentials)
    }
}

impl NodeSecurity {
    /// Creates the state without any secured listeners. All listeners count as `PLAINTEXT` until
    /// [`Self::load`] loads their settings.
    pub(crate) fn new(
        environment: &Environment,
        config: &Arc<EffectiveConfig>,
        metadata: &Arc<MetadataCache>,
    ) -> Self {
        let (current, clock) = (config.current(), environment.clock.clone());
        let security = &current.config().security;
        let tokens = security.delegation_tokens.clone();
        let has_sasl = security.listeners.values().any(|listener| listener.sasl.is_some());
        let revocations = (has_sasl && security.revokes_logins).then(|| {
            Arc::new(MetadataRevocations::start(Arc::clone(metadata), clock.clone())) as _
        });
        Self {
            environment: environment.clone(),
            config: Arc::clone(config),
            credentials: Arc::new(MetadataCredentials::new(Arc::clone(metadata), clock, tokens)),
            revocations,
            listeners: BTreeMap::new(),
            failures: Arc::default(),
        }
    }

    /// Loads the security settings and stores of all secured listeners, and starts a task that
    /// reloads their files until the returned value is dropped.
    pub(crate) async fn load(mut self) -> Result<Arc<Self>, SecurityError> {
        let config = self.config.current();
        for (name, settings) in &config.config().security.listeners {
            let loaded = match Loaded::read(&self.environment.disk, settings).await {
                Ok(loaded) => loaded.with_validator(&self.environment, None).await,
                failed => failed,
            };
            let loaded = loaded.map_err(|source| SecurityError::new(name, settings, source))?;
            let (findings, node_id) = (&self.environment.findings, config.config().node.id.0);
            let listener = Listener {
                server: watch::Sender::new(self.server_security(&loaded)),
                client: watch::Sender::new(loaded.client_security()),
                loaded: watch::Sender::new(Arc::new(loaded)),
                unapplied: Mutex::new(UnappliedSettings::new(findings, node_id, NEXT_STEP)),
            };
            self.listeners.insert(name.clone(), listener);
        }
        let security = Arc::new(self);
        security.log_warnings();
        if !security.listeners.is_empty() {
            net::spawn(watch_files(Arc::downgrade(&security)));
        }
        Ok(security)
    }

    /// Returns a receiver of the current TLS and SASL settings for the connections that the
    /// listener `name` accepts.
    pub(crate) fn of_listener(&self, name: &str) -> watch::Receiver<ListenerSecurity> {
        let plaintext = || ListenerSecurity::default().fixed();
        self.listeners.get(name).map_or_else(plaintext, |listener| listener.server.subscribe())
    }

    /// Returns a connector that connects to the listener `name` on other nodes, with this node's
    /// security settings for that listener.
    pub fn connector(&self, name: &str) -> Connector {
        let observer = Arc::clone(&self.failures) as _;
        let connector = self.environment.plaintext_connector().with_observer(observer);
        match self.listeners.get(name) {
            Some(listener) => connector.with_security(listener.client.subscribe()),
            None => connector,
        }
    }

    /// Checks that a proposed security configuration could replace the current configuration. A
    /// store with unchanged settings is checked only if the request sets one of the store's
    /// configuration keys, so that a broken file does not block unrelated changes.
    pub(crate) async fn check(
        &self,
        proposed: &SecurityConfig,
        names_key_with_prefix: impl Fn(&str) -> bool,
    ) -> Result<(), SecurityError> {
        let config = self.config.current();
        for (name, listener) in &self.listeners {
            let current = config.config().security.listeners.get(name);
            let Some((current, wanted)) = current.zip(proposed.listeners.get(name)) else {
                continue;
            };
            let prefix = format!("listener.name.{}.", name.to_ascii_lowercase());
            let mut parts = Part::ALL.to_vec();
            parts.retain(|part| {
                let keys = part.key_prefix().map(|start| format!("{prefix}{start}"));
                part.differs(current, wanted) || keys.is_some_and(|it| names_key_with_prefix(&it))
            });
            if !parts.is_empty() {
                let checked = self.replacement(listener, wanted, &parts, true).await;
                checked.map_err(|source| SecurityError::new(name, wanted, source))?;
            }
        }
        Ok(())
    }

    /// Applies, during startup, the dynamic security settings that were stored before the node
    /// started. The checks that compare a new certificate with the current certificate are skipped,
    /// because the static stores may be many renewals older.
    pub(crate) async fn restore(&self) -> Result<(), SecurityError> {
        for (name, listener) in &self.listeners {
            let _reloading = listener.unapplied.lock().await;
            if let Some(wanted) = self.wanted(name) {
                let loaded = self.replacement(listener, &wanted, &Part::ALL, false).await;
                let loaded = loaded.map_err(|source| SecurityError::new(name, &wanted, source))?;
                self.install(name, listener, loaded);
            }
        }
        Ok(())
    }

    /// Updates all listeners from the effective configuration and the current contents of their
    /// files.
    pub(crate) async fn reload(&self) {
        self.config.refresh();
        for (name, listener) in &self.listeners {
            let mut unapplied = listener.unapplied.lock().await;
            if let Some(wanted) = self.wanted(name) {
                let problems = self.update(name, listener, &wanted).await;
                unapplied.replace(problems);
            }
        }
    }

    /// Returns whether the connection is on a SASL listener and its client has not logged in yet.
    pub(crate) fn awaits_login(&self, connection: &ConnectionContext) -> bool {
        let listener = self.listeners.get(connection.listener.as_str());
        listener.is_some_and(|listener| listener.server.borrow().sasl.is_some())
            && connection.principal == Principal::anonymous()
    }

    /// Returns a warning for each certificate that has expired, expires soon or would be rejected
    /// by other nodes, and for each OAUTHBEARER listener that has no signing keys.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let of_listener = |(name, listener): (&String, &Listener)| {
            let loaded = listener.loaded.borrow();
            let problems = loaded.problems(self.now()).into_iter().map(|it| it.to_string());
            let problems = problems.chain(loaded.lacks_oauth_keys().then(|| NO_KEYS.to_owned()));
            problems.map(|problem| format!("listener {name}: {problem}")).collect::<Vec<_>>()
        };
        self.listeners.iter().flat_map(of_listener).collect()
    }

    fn wanted(&self, name: &str) -> Option<SecuredListener> {
        self.config.current().config().security.listeners.get(name).cloned()
    }

    /// Applies the `wanted` settings to a listener. If the settings cannot be applied as a whole,
    /// applies each [`Part`] separately, and returns a message for each part that fails.
    async fn update(
        &self,
        name: &str,
        listener: &Listener,
        wanted: &SecuredListener,
    ) -> BTreeSet<String> {
        let mut problems = BTreeSet::new();
        if let Ok(loaded) = self.replacement(listener, wanted, &Part::ALL, true).await {
            self.install(name, listener, loaded);
            return problems;
        }
        for part in Part::ALL {
            match self.replacement(listener, wanted, &[part], true).await {
                Ok(loaded) => self.install(name, listener, loaded),
                Err(error) => {
                    let (part, error) = (part.name(), error.conceal(wanted));
                    problems.insert(format!("listener {name} keeps its current {part}: {error}"));
                }
            }
        }
        problems
    }

    /// Loads a new state for a listener, in which `parts` have the `wanted` settings and the other
    /// parts are unchanged. Returns `None` if neither the settings nor the files of `parts` have
    /// changed.
    async fn replacement(
        &self,
        listener: &Listener,
        wanted: &SecuredListener,
        parts: &[Part],
        checks_renewal: bool,
    ) -> Result<Option<Loaded>, LoadError> {
        let (disk, current) = (&self.environment.disk, Arc::clone(&listener.loaded.borrow()));
        let settings = Part::combine(parts, &current.settings, wanted);
        let is_intended = wanted.admits_default_roots() || current.settings.admits_default_roots();
        if settings.admits_default_roots() && !is_intended {
            return Err(LoadError::DefaultRoots);
        }
        let files = read_files(disk, &settings, parts, current.files.clone()).await?;
        if current.settings == settings && current.files == files {
            return Ok(None);
        }
        let loaded = Loaded::new(disk, &settings, files, Some(&*current)).await?;
        if checks_renewal {
            loaded.check_renewal(&current, self.now())?;
        }
        loaded.with_validator(&self.environment, Some(&*current)).await.map(Some)
    }

    fn install(&self, name: &str, listener: &Listener, replacement: Option<Loaded>) {
        let Some(loaded) = replacement else {
            return;
        };
        let has_other_stores = loaded.expiry_dates != listener.loaded.borrow().expiry_dates;
        listener.server.send_replace(self.server_security(&loaded));
        listener.client.send_replace(loaded.client_security());
        listener.loaded.send_replace(Arc::new(loaded));
        info!("listener {name} uses new security settings for new connections");
        if has_other_stores {
            self.log_warnings();
        }
    }

    fn server_security(&self, loaded: &Loaded) -> ListenerSecurity {
        let delay_ms = self.config.current().config().security.failure_delay_ms;
        let (scram, revocations) = (Arc::clone(&self.credentials) as _, self.revocations.clone());
        loaded.server_security(scram, revocations, Duration::from_millis(delay_ms))
    }

    fn log_warnings(&self) {
        for warning in self.warnings() {
            warn!("{warning}");
        }
    }

    fn now(&self) -> Timestamp {
        Timestamp(self.environment.clock.now().wall_ms / 1000)
    }
}

impl GaugeSource for NodeSecurity {
    fn collect(&self, exposition: &mut Exposition) {
        for (name, listener) in &self.listeners {
            for (subject, not_after) in &listener.loaded.borrow().expiry_dates {
                let labels = [("listener", name.as_str()), ("subject", subject)];
                exposition.sample(&families::CERTIFICATE_EXPIRY, &labels, not_after.0);
            }
        }
    }
}

/// Reloads the security settings periodically, until `security` is dropped. A reload compares file
/// contents rather than modification times, so it also notices a swapped symbolic link.
async fn watch_files(security: Weak<NodeSecurity>) {
    for count in 1_u64.. {
        sleep(RELOAD_INTERVAL).await;
        let Some(security) = security.upgrade() else {
            return;
        };
        security.reload().await;
        if count.is_multiple_of(WARNING_INTERVALS) {
            security.log_warnings();
        }
    }
}
