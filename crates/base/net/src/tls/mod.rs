//! TLS over any [`Connection`], with rustls and the stores and certificate checks of `security`.
//!
//! Not the job of this module: timeouts. Callers bound a handshake.
//!
//! Invariants:
//! - A failed handshake has an error that names its cause on both sides. A server delivers its
//!   alert before it closes, because clients retry after a bare disconnect.
//! - A peer's certificate is verified on every connection. A resumed session skips verification,
//!   so only servers that ask for no certificate resume sessions.

mod error;
mod keys;
mod machine_roots;
mod reloading;
mod stream;
#[cfg(test)]
mod tests;
mod verifier;

use crate::BoxFuture;
use crate::timers::Timers;
use crate::transport::Connection;
use keys::Keys;
use reloading::Built;
use rustls::client::Resumption;
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::NoServerSessionStorage;
use rustls::{ClientConfig, ServerConfig, SupportedProtocolVersion};
use security::Principal;
use security::tls::{
    Certificate, ClientAuth, PrincipalMapping, StoreError, Stores, TlsConfig, TlsVersion,
};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use stream::Socket;
use verifier::Verifier;

pub use error::TlsError;
pub use machine_roots::machine_roots;
pub use reloading::{Reloading, Watch};

/// The longest time that a server waits for a rejected client to read the alert.
const ALERT_TIMEOUT: Duration = Duration::from_secs(1);
const USABLE_VERSIONS: &str = "a TlsConfig has a cipher suite for each of its versions";

/// The server's side of TLS for one listener.
#[derive(Clone)]
pub struct TlsAcceptor(
    tokio_rustls::TlsAcceptor,
    Option<Reloading<Built<tokio_rustls::TlsAcceptor>>>,
);

/// The client's side of TLS.
#[derive(Clone)]
pub struct TlsConnector(
    tokio_rustls::TlsConnector,
    Option<Reloading<Built<tokio_rustls::TlsConnector>>>,
);

/// Both sides of TLS for a server that also connects to its peers, with the stores that they use.
#[derive(Debug)]
pub struct TlsContext {
    pub stores: Stores,
    pub acceptor: TlsAcceptor,
    pub connector: TlsConnector,
}

impl TlsContext {
    /// # Errors
    /// When a private key is not supported, or does not belong to its certificate.
    pub fn new(
        config: &TlsConfig,
        stores: Stores,
        client_auth: ClientAuth,
    ) -> Result<Self, StoreError> {
        let acceptor = TlsAcceptor::new(config, &stores, client_auth)?;
        Ok(Self { acceptor, connector: TlsConnector::new(config, &stores)?, stores })
    }
}

impl TlsAcceptor {
    /// # Errors
    /// When a private key is not supported, or does not belong to its certificate.
    pub fn new(
        config: &TlsConfig,
        stores: &Stores,
        client_auth: ClientAuth,
    ) -> Result<Self, StoreError> {
        let provider = provider(config);
        let keys = Keys::new(config, stores, &provider)?;
        keys.check_cipher_suites(config, &provider)?;
        let verifier = Verifier::of_clients(&stores.trust, &provider, client_auth);
        let mut config = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&versions(&config.versions))
            .expect(USABLE_VERSIONS)
            .with_client_cert_verifier(Arc::new(verifier))
            .with_cert_resolver(Arc::new(keys));
        if client_auth != ClientAuth::None {
            config.session_storage = Arc::new(NoServerSessionStorage {});
            config.send_tls13_tickets = 0;
        }
        Ok(Self(Arc::new(config).into(), None))
    }

    /// Runs the handshake, and returns the client's principal. Without a `mapping` or a client
    /// certificate the client is anonymous.
    ///
    /// # Errors
    /// When the handshake fails.
    pub async fn accept(
        &self,
        connection: Connection,
        mapping: Option<&PrincipalMapping>,
        timers: &Timers,
    ) -> Result<(Connection, Principal), TlsError> {
        let (connection, chain) = self.accept_with_chain(connection, timers).await?;
        let principal = match (mapping, chain.first().and_then(|der| Certificate::parse(der))) {
            (Some(mapping), Some(Certificate { subject, .. })) => {
                mapping.principal(&subject).ok_or(TlsError::NoPrincipal(subject))?
            }
            _ => Principal::anonymous(),
        };
        Ok((connection, principal))
    }

    /// Runs the handshake, and returns the certificates that the client has sent. The first is the
    /// client's own, and is trusted.
    ///
    /// # Errors
    /// When the handshake fails.
    pub async fn accept_with_chain(
        &self,
        connection: Connection,
        timers: &Timers,
    ) -> Result<(Connection, Vec<CertificateDer<'static>>), TlsError> {
        let addresses = (connection.peer, connection.local);
        let handshake = self.current().await.accept(Socket::limited(connection)).into_fallible();
        let stream = match verifier::with_rejection(handshake).await {
            (Ok(stream), _) => stream,
            (Err((error, socket)), rejection) => {
                let error = rejection.map_or_else(|| error.into(), TlsError::Certificate);
                if !error.is_network_error() {
                    tokio::select! {
                        biased;
                        () = socket.linger() => {}
                        () = timers.sleep(ALERT_TIMEOUT) => {}
                    }
                }
                return Err(error);
            }
        };
        let chain = stream.get_ref().1.peer_certificates().unwrap_or_default().to_vec();
        Ok((stream::into_connection(stream.into(), addresses), chain))
    }
}

impl TlsConnector {
    /// # Errors
    /// When a private key is not supported, or does not belong to its certificate.
    pub fn new(config: &TlsConfig, stores: &Stores) -> Result<Self, StoreError> {
        let provider = provider(config);
        let keys = Keys::new(config, stores, &provider)?;
        let verifier = Verifier::of_servers(&stores.trust, &provider, config.verifies_host_name);
        let mut config = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&versions(&config.client_versions))
            .expect(USABLE_VERSIONS)
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_client_cert_resolver(Arc::new(keys));
        config.resumption = Resumption::disabled();
        Ok(Self(Arc::new(config).into(), None))
    }

    /// Runs the handshake with the server that the caller knows as `host`.
    ///
    /// # Errors
    /// When the handshake fails.
    pub fn connect<'a>(
        &'a self,
        connection: Connection,
        host: &'a str,
    ) -> BoxFuture<'a, Result<Connection, TlsError>> {
        Box::pin(async move {
            let without_zone = host.split('%').next().unwrap_or(host).to_owned();
            let name = ServerName::try_from(without_zone);
            let name = name.map_err(|_| TlsError::InvalidHost(host.to_owned()))?;
            let addresses = (connection.peer, connection.local);
            let handshake = self.current().await.connect(name, Socket::new(connection));
            match verifier::with_rejection(handshake).await {
                (Ok(stream), _) => Ok(stream::into_connection(stream.into(), addresses)),
                (Err(_), Some(rejection)) => Err(TlsError::Certificate(rejection)),
                (Err(error), None) => Err(error.into()),
            }
        })
    }
}

fn provider(config: &TlsConfig) -> Arc<CryptoProvider> {
    let suites = config.cipher_suites.iter().filter_map(|id| {
        aws_lc_rs::ALL_CIPHER_SUITES.iter().find(|suite| u16::from(suite.suite()) == *id).copied()
    });
    Arc::new(CryptoProvider { cipher_suites: suites.collect(), ..aws_lc_rs::default_provider() })
}

fn versions(versions: &[TlsVersion]) -> Vec<&'static SupportedProtocolVersion> {
    let of_rustls = |version: &TlsVersion| match version {
        TlsVersion::V1_2 => &rustls::version::TLS12,
        TlsVersion::V1_3 => &rustls::version::TLS13,
    };
    versions.iter().map(of_rustls).collect()
}

impl fmt::Debug for TlsAcceptor {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("TlsAcceptor")
    }
}

impl fmt::Debug for TlsConnector {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("TlsConnector")
    }
}
