//! Loads the security state of one listener: its settings, together with its parsed key store and
//! trust store, and its Kerberos and OAuth state.

use super::files::DiskFiles;
use super::jwks::JwksValidator;
use super::part::Part;
use config::{KerberosConfig, SecuredListener};
use context::environment::Environment;
use net::connector::{ClientSecurity, Identity};
use net::kerberos;
use net::oauth::{FetchError, Files};
use net::server::{ListenerSecurity, Revocations, SaslAcceptor};
use net::tls::TlsContext;
use security::Secret;
use security::sasl::LoginConfig;
use security::sasl::kerberos::{GssError, KerberosService};
use security::sasl::scram::ScramCredentials;
use security::tls::{
    ClientAuth, OwnCertificateError, Purpose, RenewalRules, StoreError, StoreFault, StoreFiles,
    StoreSource, Stores, Timestamp,
};
use std::sync::Arc;
use std::time::Duration;
use storage::disk::Disk;
use thiserror::Error;

#[derive(Debug)]
pub(super) struct Loaded {
    pub(super) settings: SecuredListener,
    pub(super) files: StoreFiles,
    /// The subject and the expiration time of the node's own certificates and of their issuers'
    /// certificates.
    pub(super) expiry_dates: Vec<(String, Timestamp)>,
    tls: Option<TlsContext>,
    identity: Option<Identity>,
    kerberos: Option<Arc<KerberosService>>,
    /// The validator of OAuth tokens, which [`Self::with_validator`] sets if the listener uses
    /// OAUTHBEARER.
    validator: Option<Arc<JwksValidator>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub(super) enum LoadError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Renewal(#[from] OwnCertificateError),
    #[error(transparent)]
    KeySet(#[from] FetchError),
    #[error(transparent)]
    Kerberos(#[from] GssError),
    #[error("client authentication would use the default trust store")]
    DefaultRoots,
    /// An error whose details were removed because they could reveal a secret. See
    /// [`LoadError::conceal`].
    #[error("{0}")]
    Concealed(String),
}

impl LoadError {
    /// Removes error details that could quote the resolved value of a config provider placeholder
    /// in the dynamic configuration, because that value may be a secret.
    pub(super) fn conceal(self, settings: &SecuredListener) -> Self {
        let is_provided = |end: &str| settings.provided_keys.iter().any(|key| key.ends_with(end));
        match self {
            Self::Store(error) if is_provided(".location") => {
                Self::Concealed(format!("load a store: {}", error.fault))
            }
            Self::KeySet(_) | Self::Kerberos(_) if is_provided(".jaas.config") => {
                let text = "OAuth or Kerberos cannot be set up; the reason is not shown, because \
                            it could quote the value of a placeholder";
                Self::Concealed(text.to_owned())
            }
            error => error,
        }
    }
}

/// Reads the key store file and the trust store file, each only if `parts` includes it. Returns
/// `files` with the contents of these stores replaced.
pub(super) async fn read_files(
    disk: &Arc<dyn Disk>,
    settings: &SecuredListener,
    parts: &[Part],
    mut files: StoreFiles,
) -> Result<StoreFiles, LoadError> {
    let config = |part| settings.tls.as_ref().filter(|_| parts.contains(&part));
    if let Some(source) = config(Part::KeyStore).and_then(|tls| tls.config.key_store.as_ref()) {
        let read = read_file(disk, source).await;
        files.key_store = read.map_err(|fault| StoreError::of_key_store(source, fault))?;
    }
    if let Some(source) = config(Part::TrustStore).and_then(|tls| tls.config.trust_store.as_ref()) {
        let read = read_file(disk, source).await;
        files.trust_store = read.map_err(|fault| StoreError::of_trust_store(source, fault))?;
    }
    Ok(files)
}

async fn read_file(
    disk: &Arc<dyn Disk>,
    source: &StoreSource,
) -> Result<Secret<Vec<u8>>, StoreFault> {
    let Some(path) = source.path() else {
        return Ok(Secret::default());
    };
    let read = DiskFiles(Arc::clone(disk)).read(path).await;
    read.map(Secret::new).map_err(|error| StoreFault::Unreadable(error.to_string()))
}

/// Checks the Kerberos keytabs for outgoing and incoming connections. Returns the service that
/// accepts Kerberos logins, or `None` if the listener does not enable GSSAPI.
async fn load_kerberos(settings: &SecuredListener) -> Result<Option<KerberosService>, GssError> {
    if let Some(LoginConfig::Kerberos(login)) = &settings.login {
        kerberos::check_login(login).await?;
    }
    let Some(KerberosConfig { keytab, rules }) = settings.kerberos.clone() else {
        return Ok(None);
    };
    kerberos::load_service(keytab, rules).await.map(Some)
}

impl Loaded {
    pub(super) async fn read(
        disk: &Arc<dyn Disk>,
        settings: &SecuredListener,
    ) -> Result<Self, LoadError> {
        let files = read_files(disk, settings, &Part::ALL, StoreFiles::default()).await?;
        Self::new(disk, settings, files, None).await
    }

    /// Builds a listener's security state from its settings and the contents of its store files.
    /// Reuses the Kerberos service of the `current` state if the Kerberos and login settings are
    /// unchanged.
    pub(super) async fn new(
        disk: &Arc<dyn Disk>,
        settings: &SecuredListener,
        files: StoreFiles,
        current: Option<&Self>,
    ) -> Result<Self, LoadError> {
        let tls = settings.tls.as_ref().map(|tls| {
            let mut stores = Stores::parse(&tls.config, &files)?;
            stores.trust = stores.trust.with_default_roots(net::tls::machine_roots);
            TlsContext::new(&tls.config, stores, tls.client_auth)
        });
        let tls = tls.transpose()?;
        let certificates = tls.iter().flat_map(|tls| tls.stores.own_certificates());
        let expiry_dates = certificates.map(|it| (it.subject.clone(), it.not_after)).collect();
        let identity = |login| Identity::new(login, Arc::new(DiskFiles(Arc::clone(disk))));
        let identity = settings.login.clone().map(identity);
        let is_changed = |current: &Self| {
            [Part::Kerberos, Part::Login].iter().any(|it| it.differs(&current.settings, settings))
        };
        let kerberos = match current {
            Some(current) if !is_changed(current) => current.kerberos.clone(),
            _ => load_kerberos(settings).await?.map(Arc::new),
        };
        Ok(Self {
            settings: settings.clone(),
            files,
            expiry_dates,
            tls,
            identity,
            kerberos,
            validator: None,
        })
    }

    /// Adds the validator of OAuth tokens. Reuses the validator of the `current` state if the OAuth
    /// settings are unchanged.
    pub(super) async fn with_validator(
        self,
        environment: &Environment,
        current: Option<&Self>,
    ) -> Result<Self, LoadError> {
        let current = current.and_then(|current| current.validator.clone());
        let validator = match (&self.settings.oauth, current) {
            (None, _) => None,
            (Some(config), Some(current)) if current.config() == config => Some(current),
            (Some(config), current) => {
                Some(Arc::new(JwksValidator::start(environment, config, current.as_deref()).await?))
            }
        };
        Ok(Self { validator, ..self })
    }

    pub(super) fn server_security(
        &self,
        scram: Arc<dyn ScramCredentials>,
        revocations: Option<Arc<dyn Revocations>>,
        failure_delay: Duration,
    ) -> ListenerSecurity {
        let SecuredListener { tls, sasl, .. } = self.settings.clone();
        let oauth = self.validator.clone().map(|validator| validator as _);
        ListenerSecurity {
            tls: self.tls.as_ref().map(|tls| tls.acceptor.clone()),
            principal_mapping: tls.map(|tls| tls.principal_mapping).unwrap_or_default(),
            sasl: sasl.map(|config| SaslAcceptor {
                config: config.into(),
                scram,
                revocations,
                oauth,
                kerberos: self.kerberos.clone(),
                failure_delay,
            }),
        }
    }

    /// Returns whether the listener enables OAUTHBEARER but has no signing keys, and therefore
    /// rejects all tokens.
    pub(super) fn lacks_oauth_keys(&self) -> bool {
        self.validator.as_ref().is_some_and(|validator| !validator.has_keys())
    }

    pub(super) fn client_security(&self) -> ClientSecurity {
        let tls = self.tls.as_ref().map(|tls| tls.connector.clone());
        ClientSecurity { tls, credentials: self.identity.clone() }
    }

    pub(super) fn problems(&self, now: Timestamp) -> Vec<OwnCertificateError> {
        let problems = self.tls.iter().flat_map(|it| it.stores.problems(self.peer_purposes(), now));
        problems.chain(self.verify_own_host().err()).collect()
    }

    /// Checks that this state's key store and trust store may replace the stores of the `current`
    /// state.
    pub(super) fn check_renewal(&self, current: &Self, now: Timestamp) -> Result<(), LoadError> {
        let (Some(settings), Some(new), Some(current_tls)) =
            (&self.settings.tls, &self.tls, &current.tls)
        else {
            return Ok(());
        };
        let rules = RenewalRules {
            allows_dn_changes: settings.allows_dn_changes,
            allows_san_changes: settings.allows_san_changes,
            peer_purposes: self.peer_purposes(),
        };
        new.stores.check_renewal(&current_tls.stores, rules, now)?;
        if current.verify_own_host().is_ok() {
            self.verify_own_host()?;
        }
        Ok(())
    }

    /// Checks that the node's certificate is valid for its advertised host. The check applies only
    /// if this node itself connects to other nodes on this listener with host name verification,
    /// because the other nodes then presumably verify this node too.
    fn verify_own_host(&self) -> Result<(), OwnCertificateError> {
        let SecuredListener { is_outgoing, advertised_host, tls, .. } = &self.settings;
        let is_checked =
            *is_outgoing && tls.as_ref().is_some_and(|it| it.config.verifies_host_name);
        match (&self.tls, advertised_host) {
            (Some(tls), Some(host)) if is_checked => tls.stores.verify_own_host(host),
            _ => Ok(()),
        }
    }

    /// Returns the TLS roles in which other nodes verify this node's certificate: as a server, and
    /// also as a client if the listener requests client certificates. The list is empty unless the
    /// listener uses TLS, and the node both serves the listener and connects to it on other nodes.
    fn peer_purposes(&self) -> &'static [Purpose] {
        let SecuredListener { is_served, is_outgoing, tls, .. } = &self.settings;
        match tls.as_ref().filter(|_| *is_served && *is_outgoing).map(|tls| tls.client_auth) {
            None => &[],
            Some(ClientAuth::None) => &[Purpose::Server],
            Some(ClientAuth::Requested | ClientAuth::Required) => {
                &[Purpose::Server, Purpose::Client]
            }
        }
    }
}
