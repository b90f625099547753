//! Runs the exchanges of a port's new connections concurrently.
//!
//! Invariant: a new connection evicts the oldest unfinished exchange, so idle connections cannot
//! keep a server out.

use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;

use net::BoxFuture;
use net::SpawnInSet;
use net::transport::{Acceptor, Connection};
use tokio::sync::Mutex;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::timeout;
use tracing::debug;

use super::PeerSecurity;
use crate::sockets::HANDSHAKE_TIMEOUT;
use crate::warnings::Warnings;

pub(super) const EXCHANGES_MAX: usize = 32;

#[derive(Debug)]
pub(super) struct HandshakeAcceptor {
    port: Box<dyn Acceptor>,
    security: Arc<PeerSecurity>,
    exchanges: Mutex<Exchanges>,
}

#[derive(Debug, Default)]
struct Exchanges {
    tasks: JoinSet<(SocketAddr, io::Result<Connection>)>,
    by_age: VecDeque<AbortHandle>,
    warnings: Warnings,
}

impl HandshakeAcceptor {
    pub(super) fn new(port: Box<dyn Acceptor>, security: Arc<PeerSecurity>) -> Self {
        Self { port, security, exchanges: Mutex::default() }
    }
}

impl Acceptor for HandshakeAcceptor {
    fn accept(&self) -> BoxFuture<'_, io::Result<Connection>> {
        Box::pin(async move {
            let mut exchanges = self.exchanges.lock().await;
            loop {
                tokio::select! {
                    biased;
                    Some(ended) = exchanges.tasks.join_next() => match ended {
                        Ok((_, Ok(connection))) => return Ok(connection),
                        Ok((peer, Err(error))) => exchanges.log(peer, &error),
                        Err(_evicted) => {}
                    },
                    accepted = self.port.accept() => exchanges.start(&self.security, accepted?),
                }
            }
        })
    }

    fn local_address(&self) -> SocketAddr {
        self.port.local_address()
    }
}

impl Exchanges {
    fn start(&mut self, security: &Arc<PeerSecurity>, connection: Connection) {
        self.by_age.retain(|task| !task.is_finished());
        if self.by_age.len() >= EXCHANGES_MAX {
            self.by_age.pop_front().inspect(AbortHandle::abort);
        }
        let (security, peer) = (Arc::clone(security), connection.peer);
        self.by_age.push_back(self.tasks.spawn_boxed(async move {
            let accepted = timeout(HANDSHAKE_TIMEOUT, security.accept(connection)).await;
            (peer, accepted.unwrap_or_else(|elapsed| Err(elapsed.into())))
        }));
    }

    fn log(&self, peer: SocketAddr, error: &io::Error) {
        let message = format!("rejected a server at {}: {error}", peer.ip().to_canonical());
        if error.kind() == ErrorKind::InvalidData {
            self.warnings.log(message);
        } else {
            debug!("{message}");
        }
    }
}
