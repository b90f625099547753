//! The TLS and SASL state of a node's listeners, for incoming and outgoing connections. It follows
//! the dynamic configuration and the files of the stores.
//!
//! Invariants:
//! - New settings apply to new connections; open connections stay.
//! - Settings or files that cannot be used change nothing. At the start they stop the node, which
//!   would otherwise fall back to static settings that may admit more clients.

mod failure_log;
mod files;
mod jwks;
mod loaded;
mod providers;
mod scram;

pub use providers::check_identity_providers;

use crate::effective_config::EffectiveConfig;
use crate::environment::Environment;
use crate::metadata_cache::MetadataCache;
use crate::telemetry::families;
use crate::telemetry::gauges::GaugeSource;
use config::{SecuredListener, SecurityConfig};
use exposition::Exposition;
use failure_log::FailureLog;
use loaded::{LoadError, Loaded, read_files};
use net::connector::{ClientSecurity, Connector};
use net::request_context::ConnectionContext;
use net::server::ListenerSecurity;
use scram::MetadataCredentials;
use security::Principal;
use security::tls::{OwnCertificateError, Timestamp};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;
use storage::disk::Disk;
use thiserror::Error;
use tokio::sync::{Mutex, watch};
use tokio::time::sleep;
use tracing::{info, warn};

/// The interval at which the stores are compared with their files.
const RELOAD_INTERVAL: Duration = Duration::from_secs(10);
/// The number of intervals after which warnings about certificates are repeated: a day.
const WARNING_INTERVALS: u64 = 24 * 60 * 60 / RELOAD_INTERVAL.as_secs();
const NO_KEYS: &str = "it has no OAuth signing keys, so it rejects all tokens";

/// The secured listeners of a node.
#[derive(Debug)]
pub(crate) struct NodeSecurity {
    environment: Environment,
    config: Arc<EffectiveConfig>,
    credentials: Arc<MetadataCredentials>,
    listeners: BTreeMap<String, Listener>,
    failures: Arc<FailureLog>,
}

#[derive(Debug)]
struct Listener {
    loaded: watch::Sender<Arc<Loaded>>,
    server: watch::Sender<ListenerSecurity>,
    client: watch::Sender<ClientSecurity>,
    /// The last reload error that was logged. Reloads hold the lock.
    reload_error: Mutex<Option<LoadError>>,
}

/// A listener whose stores cannot be used.
#[derive(Debug, Error)]
#[error("listener {listener}: {source}")]
pub struct SecurityError {
    listener: String,
    source: LoadError,
}

/// A node's static TLS and SASL settings with their stores, for commands that act on its behalf.
#[derive(Debug, Default)]
pub struct NodeCredentials {
    /// By listener: the node's own certificate and login.
    pub listeners: BTreeMap<String, ClientSecurity>,
    /// The reasons for which clients or other nodes would reject its certificates.
    pub problems: Vec<String>,
}

impl NodeCredentials {
    /// # Errors
    /// When a store cannot be used, so that the node would not start.
    pub async fn load(
        disk: &Arc<dyn Disk>,
        config: &SecurityConfig,
        now: Timestamp,
    ) -> Result<Self, SecurityError> {
        let mut credentials = Self::default();
        for (name, settings) in &config.listeners {
            let loaded = Loaded::read(disk, settings).await;
            let loaded =
                loaded.map_err(|source| SecurityError { listener: name.clone(), source })?;
            let mut problems = loaded.problems(now);
            problems.retain(|it| !matches!(it, OwnCertificateError::ExpiresSoon { .. }));
            credentials.problems.extend(problems.iter().map(|it| format!("listener {name}: {it}")));
            credentials.listeners.insert(name.clone(), loaded.client_security());
        }
        Ok(credentials)
    }
}

impl NodeSecurity {
    /// A node whose listeners are all `PLAINTEXT`, until [`Self::load`] adds others.
    pub(crate) fn new(
        environment: &Environment,
        config: &Arc<EffectiveConfig>,
        metadata: &Arc<MetadataCache>,
    ) -> Self {
        let tokens = config.current().config().security.delegation_tokens.clone();
        let clock = environment.clock.clone();
        Self {
            environment: environment.clone(),
            config: Arc::clone(config),
            credentials: Arc::new(MetadataCredentials::new(Arc::clone(metadata), clock, tokens)),
            listeners: BTreeMap::new(),
            failures: Arc::default(),
        }
    }

    /// Loads the stores of all listeners, and watches their files for as long as the result lives.
    pub(crate) async fn load(mut self) -> Result<Arc<Self>, SecurityError> {
        let config = self.config.current();
        for (name, settings) in &config.config().security.listeners {
            let loaded = match Loaded::read(&self.environment.disk, settings).await {
                Ok(loaded) => loaded.with_validator(&self.environment, None).await,
                failed => failed,
            };
            let loaded =
                loaded.map_err(|source| SecurityError { listener: name.clone(), source })?;
            let listener = Listener {
                server: watch::Sender::new(self.server_security(&loaded)),
                client: watch::Sender::new(loaded.client_security()),
                loaded: watch::Sender::new(Arc::new(loaded)),
                reload_error: Mutex::default(),
            };
            self.listeners.insert(name.clone(), listener);
        }
        let security = Arc::new(self);
        security.log_warnings();
        if config.config().security.listeners.values().any(|listener| listener.tls.is_some()) {
            tokio::spawn(watch_files(Arc::downgrade(&security)));
        }
        Ok(security)
    }

    /// The settings for connections that a listener accepts.
    pub(crate) fn of_listener(&self, name: &str) -> watch::Receiver<ListenerSecurity> {
        let plaintext = || ListenerSecurity::default().fixed();
        self.listeners.get(name).map_or_else(plaintext, |listener| listener.server.subscribe())
    }

    /// Opens connections to the listener of this name on other nodes.
    pub(crate) fn connector(&self, name: &str) -> Connector {
        let observer = Arc::clone(&self.failures) as _;
        let connector = self.environment.plaintext_connector().with_observer(observer);
        match self.listeners.get(name) {
            Some(listener) => connector.with_security(listener.client.subscribe()),
            None => connector,
        }
    }

    /// Checks that a proposed configuration could replace the current one. Listeners that it does
    /// not change are checked only if `is_named`, so a broken file does not block other changes.
    pub(crate) async fn check(
        &self,
        proposed: &SecurityConfig,
        is_named: impl Fn(&str) -> bool,
    ) -> Result<(), SecurityError> {
        let current = self.config.current();
        for (name, settings) in &proposed.listeners {
            let is_changed = current.config().security.listeners.get(name) != Some(settings);
            if let Some(listener) =
                self.listeners.get(name).filter(|_| is_changed || is_named(name))
            {
                let checked = self.replacement(listener, settings, true).await;
                checked.map_err(|source| SecurityError { listener: name.clone(), source })?;
            }
        }
        Ok(())
    }

    /// Applies the dynamic settings from before the node's start. They skip the renewal checks,
    /// because the static stores may be many renewals older.
    pub(crate) async fn restore(&self) -> Result<(), SecurityError> {
        for (name, listener) in &self.listeners {
            let _reloading = listener.reload_error.lock().await;
            let updated = self.update(name, listener, false).await;
            updated.map_err(|source| SecurityError { listener: name.clone(), source })?;
        }
        Ok(())
    }

    /// Applies the configuration in effect and the current content of the files.
    pub(crate) async fn reload(&self) {
        for (name, listener) in &self.listeners {
            let mut logged = listener.reload_error.lock().await;
            let error = self.update(name, listener, true).await.err();
            if let Some(error) = error.as_ref().filter(|error| logged.as_ref() != Some(*error)) {
                warn!("listener {name} keeps its current security settings: {error}");
            }
            *logged = error;
        }
    }

    /// Whether the client has yet to log in with SASL.
    pub(crate) fn awaits_login(&self, connection: &ConnectionContext) -> bool {
        let listener = self.listeners.get(connection.listener.as_str());
        listener.is_some_and(|listener| listener.server.borrow().sasl.is_some())
            && connection.principal == Principal::anonymous()
    }

    /// Certificates that expire soon or that other nodes would reject, and missing OAuth keys.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let of_listener = |(name, listener): (&String, &Listener)| {
            let loaded = listener.loaded.borrow();
            let problems = loaded.problems(self.now()).into_iter().map(|it| it.to_string());
            let problems = problems.chain(loaded.lacks_oauth_keys().then(|| NO_KEYS.to_owned()));
            problems.map(|problem| format!("listener {name}: {problem}")).collect::<Vec<_>>()
        };
        self.listeners.iter().flat_map(of_listener).collect()
    }

    async fn update(
        &self,
        name: &str,
        listener: &Listener,
        checks_renewal: bool,
    ) -> Result<(), LoadError> {
        let config = self.config.current();
        let Some(settings) = config.config().security.listeners.get(name) else {
            return Ok(());
        };
        if let Some(loaded) = self.replacement(listener, settings, checks_renewal).await? {
            let has_other_stores = loaded.expiry_dates != listener.loaded.borrow().expiry_dates;
            listener.server.send_replace(self.server_security(&loaded));
            listener.client.send_replace(loaded.client_security());
            listener.loaded.send_replace(Arc::new(loaded));
            info!("listener {name} uses new security settings for new connections");
            if has_other_stores {
                self.log_warnings();
            }
        }
        Ok(())
    }

    /// The new state of a listener; none if neither its settings nor its files have changed.
    async fn replacement(
        &self,
        listener: &Listener,
        settings: &SecuredListener,
        checks_renewal: bool,
    ) -> Result<Option<Loaded>, LoadError> {
        let current = Arc::clone(&listener.loaded.borrow());
        let files = read_files(&self.environment.disk, settings).await?;
        if current.settings == *settings && current.files == files {
            return Ok(None);
        }
        let loaded = Loaded::new(&self.environment.disk, settings, files).await?;
        if checks_renewal {
            loaded.check_renewal(&current, self.now())?;
        }
        loaded.with_validator(&self.environment, Some(&*current)).await.map(Some)
    }

    fn server_security(&self, loaded: &Loaded) -> ListenerSecurity {
        let delay_ms = self.config.current().config().security.failure_delay_ms;
        loaded.server_security(Arc::clone(&self.credentials) as _, Duration::from_millis(delay_ms))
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

/// Compares contents rather than modification times, so a swapped symbolic link is noticed too.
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
