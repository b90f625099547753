//! Opens outgoing connections for nodes, tools and client libraries. A [`Connector`] combines a
//! transport with the TLS and SASL settings.
//!
//! This module connects and runs the TLS handshake. The `peer` module then negotiates API versions
//! and runs the SASL exchange on the new connection.
//!
//! Invariant: each connection uses the settings that are current when the connection is opened.

use crate::BoxFuture;
use crate::kerberos::TicketSource;
use crate::oauth::{FetchError, Files, TokenSource};
use crate::request_connection::{RequestConnection, RequestConnectionOptions, RequestError};
use crate::timers::Timers;
use crate::tls::TlsConnector;
use crate::traffic::Traffic;
use crate::transport::{Address, Connection, Transport};
use security::sasl::{Credentials, Login, LoginConfig, Mechanism};
use std::error::Error;
use std::fmt::Debug;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use tokio::sync::watch;

/// The software name that nodes send to each other in ApiVersions.
pub const NODE_SOFTWARE_NAME: &str = "klamm";

/// A factory of outgoing connections that all use the same security protocol. Clones share the
/// security settings.
#[derive(Debug, Clone)]
pub struct Connector {
    transport: Arc<dyn Transport>,
    timers: Timers,
    security: watch::Receiver<ClientSecurity>,
    software_name: &'static str,
    observer: Option<Arc<dyn ConnectObserver>>,
    handshake: Option<Arc<dyn Handshake>>,
    traffic: Option<Arc<Traffic>>,
}

/// A custom exchange that runs on each new connection before the TLS handshake and the first Kafka
/// request. ZooKeeper servers use it to authenticate each other. The implementation must enforce
/// its own timeout.
pub trait Handshake: Debug + Send + Sync {
    /// Runs the exchange, and returns the connection to use afterward. `host` is the server's name
    /// as configured, not its resolved IP address.
    fn run<'a>(
        &'a self,
        connection: Connection,
        host: &'a str,
    ) -> BoxFuture<'a, io::Result<Connection>>;
}

/// A callback that is notified when the TLS handshake or the SASL login of an outgoing connection
/// fails for a reason other than a network error.
pub trait ConnectObserver: Debug + Send + Sync {
    fn authentication_failed(&self, address: &Address, error: &dyn Error);
}

/// The TLS and SASL settings of outgoing connections. The default is `PLAINTEXT`.
#[derive(Debug, Clone, Default)]
pub struct ClientSecurity {
    pub tls: Option<TlsConnector>,
    /// The credentials for the SASL login, or `None` to connect without SASL.
    pub credentials: Option<Identity>,
}

/// The credentials of a SASL login. Clones share the same OAuth token or Kerberos tickets.
#[derive(Debug, Clone)]
pub enum Identity {
    Password(Credentials),
    OAuth(Arc<TokenSource>),
    Kerberos(Arc<TicketSource>),
}

impl Identity {
    /// Creates the credentials for a login configuration. An OAuth login uses `files` to read a
    /// token file, or the TLS stores for connecting to the identity provider.
    pub fn new(config: LoginConfig, files: Arc<dyn Files>) -> Self {
        match config {
            LoginConfig::Password(credentials) => Self::Password(credentials),
            LoginConfig::OAuth(login) => Self::OAuth(Arc::new(TokenSource::new(*login, files))),
            LoginConfig::Kerberos(login) => Self::Kerberos(Arc::new(TicketSource::new(login))),
        }
    }

    pub(crate) const fn mechanism(&self) -> Mechanism {
        match self {
            Self::Password(credentials) => credentials.mechanism,
            Self::OAuth(_) => Mechanism::OAuthBearer,
            Self::Kerberos(_) => Mechanism::Gssapi,
        }
    }

    /// Records that a server has rejected a login, so that the OAuth token or the Kerberos tickets
    /// are replaced early.
    pub(crate) fn on_rejected(&self) {
        match self {
            Self::Password(_) => {}
            Self::OAuth(tokens) => tokens.on_rejected(),
            Self::Kerberos(tickets) => tickets.on_rejected(),
        }
    }
}

impl Connector {
    /// Creates a `PLAINTEXT` connector that identifies itself with the software name of a node.
    pub fn new(transport: Arc<dyn Transport>, timers: &Timers) -> Self {
        let security = watch::channel(ClientSecurity::default()).1;
        Self {
            transport,
            timers: timers.clone(),
            security,
            software_name: NODE_SOFTWARE_NAME,
            observer: None,
            handshake: None,
            traffic: None,
        }
    }

    /// Counts the traffic of the connections that this connector and its clones open.
    #[must_use]
    pub fn counted(self) -> Self {
        Self { traffic: Some(Arc::default()), ..self }
    }

    /// The totals so far, if the connector is [counted](Self::counted).
    pub fn traffic(&self) -> Option<&Traffic> {
        self.traffic.as_deref()
    }

    /// Makes each new connection use the latest settings in `security`. If the channel's sender is
    /// dropped, the last settings stay in effect.
    #[must_use]
    pub fn with_security(self, security: watch::Receiver<ClientSecurity>) -> Self {
        Self { security, ..self }
    }

    /// Sets the client software name that is sent in ApiVersions requests (KIP-511).
    #[must_use]
    pub fn with_software_name(self, software_name: &'static str) -> Self {
        Self { software_name, ..self }
    }

    #[must_use]
    pub fn with_observer(self, observer: Arc<dyn ConnectObserver>) -> Self {
        Self { observer: Some(observer), ..self }
    }

    #[must_use]
    pub fn with_handshake(self, handshake: Arc<dyn Handshake>) -> Self {
        Self { handshake: Some(handshake), ..self }
    }

    pub fn transport(&self) -> &dyn Transport {
        &*self.transport
    }

    pub const fn timers(&self) -> &Timers {
        &self.timers
    }

    pub(crate) const fn software_name(&self) -> &'static str {
        self.software_name
    }

    pub(crate) fn observer(&self) -> Option<&dyn ConnectObserver> {
        self.observer.as_deref()
    }

    pub(crate) fn credentials(&self) -> Option<Identity> {
        self.security.borrow().credentials.clone()
    }

    /// Starts an OAUTHBEARER exchange, and returns the login state and the first message to send.
    pub(crate) async fn start_bearer_login(
        &self,
        tokens: &Arc<TokenSource>,
    ) -> Result<(Login, Vec<u8>), FetchError> {
        tokens.start_login(&self.transport, &self.timers).await
    }

    /// Connects to `resolved`, which is one of the IP addresses of `address`. The server's
    /// certificate is checked against the host in `address`, never against a reverse DNS lookup.
    /// The connect timeout applies separately to connecting and to the TLS handshake.
    pub(crate) async fn open(
        &self,
        address: &Address,
        resolved: Address,
        options: &RequestConnectionOptions,
    ) -> Result<RequestConnection, RequestError> {
        let (timeout, timers) = (options.connect_timeout, &self.timers);
        let mut connection =
            RequestConnection::connect(self.transport(), address, resolved, timeout, timers)
                .await?;
        if let Some(handshake) = &self.handshake {
            connection = handshake.run(connection, &address.host).await.map_err(|source| {
                RequestError::Connect { address: address.clone(), source: Arc::new(source) }
            })?;
        }
        let tls = self.security.borrow().tls.clone();
        if let Some(tls) = tls {
            let secured = tokio::select! {
                biased;
                secured = Box::pin(tls.connect(connection, &address.host)) => secured,
                () = timers.sleep(timeout) => Err(io::Error::from(ErrorKind::TimedOut).into()),
            };
            connection =
                secured.map_err(|source| RequestError::Tls { address: address.clone(), source })?;
        }
        Ok(RequestConnection::start(connection, address, options, timers, self.traffic.clone()))
    }
}
