//! The security settings of a listener, which can be replaced while it runs.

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
    /// Maps client certificates to principals. With SASL, the login gives the principal instead.
    pub principal_mapping: Arc<PrincipalMapping>,
    pub sasl: Option<SaslAcceptor>,
}

/// The server's side of SASL.
#[derive(Debug, Clone)]
pub struct SaslAcceptor {
    pub config: Arc<SaslServerConfig>,
    pub scram: Arc<dyn ScramCredentials>,
    /// Set if OAUTHBEARER is enabled.
    pub oauth: Option<Arc<dyn TokenValidator>>,
    /// Set if GSSAPI is enabled.
    pub kerberos: Option<Arc<KerberosService>>,
    /// `connection.failed.authentication.delay.ms`.
    pub failure_delay: Duration,
}

impl ListenerSecurity {
    /// These settings for a listener that never gets others.
    pub fn fixed(self) -> watch::Receiver<Self> {
        watch::channel(self).1
    }
}
