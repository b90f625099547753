//! The steps before a client's first packet: the connection limits, and TLS.
//!
//! Invariant: both ports share the limits, and a connection counts during its TLS handshake.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::sync::{Arc, Mutex};

use net::transport::Connection;
use protocol::sync::lock;

use crate::config::Config;
use crate::node::Node;
use crate::sockets::{first_byte, invalid};
use crate::tls;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Port {
    /// `clientPort`.
    Plaintext,
    /// `secureClientPort`.
    Secure,
}

/// Counts the open connections. Each holds a clone of the common token and of its address's.
#[derive(Default)]
pub(super) struct Counts {
    all: Arc<()>,
    by_address: Mutex<BTreeMap<IpAddr, Arc<()>>>,
}

/// Names the protocol of a client whose first bytes are neither a handshake nor a four-letter word.
pub(super) fn check_protocol(prefix: [u8; 4]) -> io::Result<()> {
    Err(match &prefix {
        [tls::FIRST_BYTE, 0x03, ..] => {
            invalid("the client uses TLS, but this is not the secureClientPort")
        }
        b"GET " | b"HEAD" | b"POST" => {
            invalid("the client uses HTTP; see admin.serverPort and metricsProvider.httpPort")
        }
        word if word.iter().all(u8::is_ascii_alphabetic) => {
            invalid(format!("`{}` is not a four-letter word of ZooKeeper", word.escape_ascii()))
        }
        _ => return Ok(()),
    })
}

impl Port {
    /// Runs the TLS handshake if there is one, and also returns the subject of the certificate.
    pub(super) async fn negotiate(
        self,
        node: &Node,
        mut connection: Connection,
    ) -> io::Result<(Connection, Option<String>)> {
        let is_unified = node.config.security.is_client_port_unified;
        let uses_tls = self == Self::Secure
            || is_unified && first_byte(&mut connection).await? == tls::FIRST_BYTE;
        if !uses_tls {
            return Ok((connection, None));
        }
        let hosts = vec![connection.peer.ip().to_string()];
        node.client_tls.as_ref().ok_or(io::ErrorKind::Unsupported)?.accept(connection, hosts).await
    }
}

impl Counts {
    /// The tokens for a new connection, or a message about the limit that it exceeds.
    pub(super) fn admit(&self, config: &Config, address: IpAddr) -> Result<[Arc<()>; 2], String> {
        let count = |token: &Arc<()>| Arc::strong_count(token) - 1;
        let mut tokens = lock(&self.by_address);
        if tokens.len() > 2 * count(&self.all) {
            tokens.retain(|_, token| count(token) > 0);
        }
        let token = tokens.entry(address).or_default();
        let limits = [
            ("maxClientCnxns", count(token), config.connections_per_address_max),
            ("maxCnxns", count(&self.all), config.connections_max),
        ];
        if let Some((key, _, limit)) = limits.iter().find(|(_, count, limit)| count >= limit) {
            return Err(format!("Too many connections from {address}: {key} is {limit}"));
        }
        Ok([Arc::clone(token), Arc::clone(&self.all)])
    }
}
