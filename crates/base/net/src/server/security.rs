//! The security settings of a listener. The settings can be replaced while the listener is running.

use super::revocation::Revocations;
use crate::tls::TlsAcceptor;
use security::sasl::SaslServerConfig;
use security::sasl::kerberos::KerberosService;
use security::sasl::oauth::TokenValidator;
use security::sasl::scram::ScramCredentials;
use security::tls::PrincipalMapping;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// The authentication that a listener requires. The default is `PLAINTEXT`.
#[derive(Debug, Clone, Default)]
pub struct ListenerSecurity {
    pub tls: Option<TlsAcceptor>,
    /// The rules that map client certificates to principals. On a SASL listener, the principal
    /// comes from the SASL login instead.
    pub principal_mapping: Arc<PrincipalMapping>,
    pub sasl: Option<SaslAcceptor>,
}

/// The settings and credential stores with which a listener verifies SASL logins.
#[derive(Debug, Clone)]
pub struct SaslAcceptor {
    pub config: Arc<SaslServerConfig>,
    pub scram: Arc<dyn ScramCredentials>,
    /// The source of deleted credentials. If it is `None`, connections outlive the deletion of
    /// their user, also with the mechanism PLAIN.
    pub revocations: Option<Arc<dyn Revocations>>,
    /// The validator of OAuth tokens, which is set if OAUTHBEARER is enabled.
    pub oauth: Option<Arc<dyn TokenValidator>>,
    /// The Kerberos service that accepts tickets, which is set if GSSAPI is enabled.
    pub kerberos: Option<Arc<KerberosService>>,
    /// The delay before a failed authentication is reported to the client
    /// (`connection.failed.authentication.delay.ms`).
    pub failure_delay: Duration,
}

impl ListenerSecurity {
    /// Wraps these settings in a channel that is never updated, for a listener that cannot be
    /// reconfigured.
    pub fn fixed(self) -> watch::Receiver<Self> {
        watch::channel(self).1
    }
}
