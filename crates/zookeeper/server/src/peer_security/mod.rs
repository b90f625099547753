//! TLS and SASL between servers. The same exchange precedes the protocols of both ports.
//!
//! ```text
//! with TLS:   the handshake  <──>
//!                            <──   an empty token, if the certificate is accepted
//! with SASL:  "SASL"         ──>
//!                            <──>  the three tokens of DIGEST-MD5
//! ```
//!
//! A token follows its length in two bytes. A server rejects a peer by closing the connection.
//!
//! Invariants:
//! - A port sees only the connections that have passed all required checks (CVE-2023-44981).
//! - A peer's certificate names the host of a `server.N` or of a voter that is being removed,
//!   whichever side has connected.

mod acceptor;
#[cfg(test)]
mod tests;

use std::io::{self, ErrorKind};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use net::connector::Handshake;
use net::transport::{Acceptor, Connection};
use net::{BoxFuture, nonce};
use protocol::Collect;
use tokio::io::AsyncReadExt;
use tokio::runtime::Handle;
use tokio::time::timeout;
use znode::digest_md5::Service;

use crate::config::{Config, ConfigError, QuorumSecurity};
use crate::sockets::{first_byte, invalid, send};
use crate::tls::{self, Tls};
use acceptor::HandshakeAcceptor;

/// As a length, this is too large for either port.
const SASL_MARKER: [u8; 4] = *b"SASL";

#[derive(Debug)]
pub(crate) struct PeerSecurity {
    settings: QuorumSecurity,
    tls: Option<Arc<Tls>>,
    /// The hosts of the other servers.
    hosts: Vec<String>,
    /// The hosts of the voters that `server.N` no longer lists.
    former_hosts: OnceLock<Vec<String>>,
    /// As short as the timeout of requests, so that a frozen server delays no election.
    connect_timeout: Duration,
}

impl PeerSecurity {
    pub(crate) fn load(config: &Config, runtime: &Handle) -> Result<Arc<Self>, ConfigError> {
        let settings = config.security.quorum.clone();
        let tls = settings.tls.as_ref().map(|tls| Tls::load(tls, runtime)).transpose()?;
        let hosts = config.peers().map(|(_, it)| it.quorum.host.clone()).collect_set();
        Ok(Arc::new(Self {
            settings,
            tls,
            hosts: Vec::from_iter(hosts),
            former_hosts: OnceLock::new(),
            connect_timeout: config.peer_timeout,
        }))
    }

    pub(crate) fn accept_former(&self, hosts: impl Iterator<Item = String>) {
        self.former_hosts.get_or_init(|| hosts.collect());
    }

    /// An acceptor that returns only the connections of `port` that pass the exchange.
    pub(crate) fn protect(self: &Arc<Self>, port: Box<dyn Acceptor>) -> Box<dyn Acceptor> {
        if self.tls.is_none() && self.settings.users.is_none() {
            return port;
        }
        Box::new(HandshakeAcceptor::new(port, Arc::clone(self)))
    }

    async fn accept(&self, mut connection: Connection) -> io::Result<Connection> {
        if first_byte(&mut connection).await? == tls::FIRST_BYTE {
            let disabled = || invalid("the peer uses TLS, but sslQuorum is false");
            let tls = self.tls.as_ref().ok_or_else(disabled)?;
            let hosts = self.hosts.iter().chain(self.former_hosts.get().into_iter().flatten());
            (connection, _) = tls.accept(connection, hosts.cloned().collect()).await?;
            send_token(&mut connection, &[]).await?;
        } else if self.settings.requires_tls {
            return Err(invalid("the peer does not use TLS; check its sslQuorum"));
        }
        if first_byte(&mut connection).await? == SASL_MARKER[0] {
            let disabled = || invalid("the peer uses SASL, but quorum.auth.enableSasl is false");
            let (users, nonce) = (self.settings.users.as_ref().ok_or_else(disabled)?, nonce());
            connection.reader.read_exact(&mut [0; SASL_MARKER.len()]).await?;
            send_token(&mut connection, &Service::QUORUM.challenge(&nonce)).await?;
            let response = read_token(&mut connection).await?;
            let (_, proof) = Service::QUORUM.verify(users, &nonce, &response).map_err(invalid)?;
            send_token(&mut connection, &proof).await?;
        } else if self.settings.requires_sasl {
            let reason = "the peer does not use SASL; check its quorum.auth.learnerRequireSasl";
            return Err(invalid(reason));
        }
        Ok(connection)
    }

    async fn connect(&self, mut connection: Connection, host: &str) -> io::Result<Connection> {
        if let Some(tls) = self.tls.as_ref().filter(|_| self.settings.connects_with_tls) {
            connection = tls.connect(connection, host).await?;
            read_token(&mut connection).await.map_err(|error| rejected("certificate", error))?;
        }
        if let Some(login) = &self.settings.login {
            let exchange = async {
                send(connection.writer.as_mut(), &SASL_MARKER).await?;
                let challenge = read_token(&mut connection).await?;
                let (response, proof) =
                    login.respond(Service::QUORUM, &challenge, &nonce()).map_err(invalid)?;
                send_token(&mut connection, &response).await?;
                proof.verify(&read_token(&mut connection).await?).map_err(invalid)
            };
            exchange.await.map_err(|error| rejected("SASL login", error))?;
        }
        Ok(connection)
    }
}

impl Handshake for PeerSecurity {
    fn run<'a>(
        &'a self,
        connection: Connection,
        host: &'a str,
    ) -> BoxFuture<'a, io::Result<Connection>> {
        Box::pin(
            async move { timeout(self.connect_timeout, self.connect(connection, host)).await? },
        )
    }
}

async fn send_token(connection: &mut Connection, token: &[u8]) -> io::Result<()> {
    let size = u16::try_from(token.len()).map_err(invalid)?;
    send(connection.writer.as_mut(), &[&size.to_be_bytes(), token].concat()).await
}

/// Reads no byte of the protocol that follows.
async fn read_token(connection: &mut Connection) -> io::Result<Vec<u8>> {
    let (size, mut token) = (connection.reader.read_u16().await?, Vec::new());
    (&mut connection.reader).take(size.into()).read_to_end(&mut token).await?;
    if token.len() == usize::from(size) { Ok(token) } else { Err(ErrorKind::UnexpectedEof.into()) }
}

fn rejected(credential: &str, error: io::Error) -> io::Error {
    if error.kind() == ErrorKind::InvalidData {
        return error;
    }
    invalid(format!("the peer did not accept this server's {credential}; see the peer's log"))
}
