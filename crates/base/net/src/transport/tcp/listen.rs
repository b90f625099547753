//! The listening side of TCP: binding an address, listening on it later, and accepting.
//!
//! Invariant: no other socket can bind an address between the bind and the listen. Linux lets
//! sockets that do not listen share an address if all have `SO_REUSEADDR`, so the option is off
//! during that time.

use super::{TcpTransport, first_that_works, into_connection};
use crate::BoxFuture;
use crate::platform::would_shadow_listener;
use crate::transport::{Acceptor, Address, Binding, Connection};
use std::future::ready;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use tokio::net::{TcpListener, TcpSocket};

#[derive(Debug)]
pub(super) struct TcpBinding {
    socket: TcpSocket,
    local: SocketAddr,
    backlog_size: u32,
}

#[derive(Debug)]
struct TcpAcceptor {
    listener: TcpListener,
    local: SocketAddr,
}

/// Binds the first address of the host that works, or returns the last error.
pub(super) async fn bind(transport: &TcpTransport, address: &Address) -> io::Result<TcpBinding> {
    first_that_works(address, |candidate| ready(bind_exclusively(transport, candidate))).await
}

fn bind_exclusively(transport: &TcpTransport, address: SocketAddr) -> io::Result<TcpBinding> {
    let socket = transport.socket(address)?;
    // The first attempt is without the option: Linux remembers that the first socket of a port had
    // it, even after it is turned off.
    match socket.bind(address) {
        // Connections of a restarted node may still linger on the port.
        Err(error) if error.kind() == ErrorKind::AddrInUse && !would_shadow_listener(address) => {
            socket.set_reuseaddr(true)?;
            socket.bind(address)?;
            socket.set_reuseaddr(false)?;
        }
        bound => bound?,
    }
    // The system lowers a size above its own limit.
    let backlog_size = transport.options.listen_backlog_size.unwrap_or(u32::MAX);
    Ok(TcpBinding { local: socket.local_addr()?, socket, backlog_size })
}

impl Binding for TcpBinding {
    fn listen(self: Box<Self>) -> io::Result<Box<dyn Acceptor>> {
        // Accepted connections inherit the option, so they do not block the next start's bind.
        self.socket.set_reuseaddr(true)?;
        let listener = self.socket.listen(self.backlog_size)?;
        Ok(Box::new(TcpAcceptor { listener, local: self.local }))
    }

    fn local_address(&self) -> SocketAddr {
        self.local
    }
}

impl Acceptor for TcpAcceptor {
    fn accept(&self) -> BoxFuture<'_, io::Result<Connection>> {
        Box::pin(async {
            loop {
                // A client that has already reset its connection is ignored.
                match self.listener.accept().await {
                    Ok((stream, peer)) => {
                        if let Ok(connection) = into_connection(stream, peer) {
                            return Ok(connection);
                        }
                    }
                    Err(error) if error.kind() == ErrorKind::ConnectionAborted => {}
                    Err(error) => return Err(error),
                }
            }
        })
    }

    fn local_address(&self) -> SocketAddr {
        self.local
    }
}
