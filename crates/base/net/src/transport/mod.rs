//! Transports between nodes: a trait, chosen where the node is put together, so that the whole node
//! also runs on a network in memory.
//!
//! Not the job of this module: frames, requests and timeouts.
//!
//! Contract of every transport (tested by the suite in `tests/transport`):
//! - Bytes arrive in order, once, or the connection fails.
//! - Written bytes may be held back until the write half is flushed.
//! - Shutting the write half down, or dropping it, ends the peer's stream after all bytes written;
//!   the other direction goes on.
//! - Reading and writing are cancel safe: what was not reported as done was not done, but for
//!   [`WriteHalf::send_file`], after whose cancellation the connection is to be closed.

mod address;
pub mod memory;
pub mod tcp;

use crate::BoxFuture;
use crate::file_slice::FileSlice;
use std::fmt::{self, Debug};
use std::io;
use std::net::{IpAddr, SocketAddr};
use tokio::io::{AsyncRead, AsyncWrite};

pub use address::Address;

/// A network.
pub trait Transport: Debug + Send + Sync {
    /// Reserves an address; an empty host means all addresses of the node, port 0 a free port.
    fn bind<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Box<dyn Binding>>>;

    /// Binds an address and listens on it at once.
    fn listen<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Box<dyn Acceptor>>> {
        Box::pin(async move { self.bind(address).await?.listen() })
    }

    /// Connects to an address.
    fn connect<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Connection>>;

    /// Resolves a host to at least one address; an IP address is its own. A lookup has a timeout
    /// of its own.
    fn resolve<'a>(&'a self, host: &'a str) -> BoxFuture<'a, io::Result<Vec<IpAddr>>>;

    /// The name of this machine, by which others may know it.
    fn host_name(&self) -> String;
}

/// A reserved address that refuses connections; free again when this is dropped.
pub trait Binding: Debug + Send + Sync {
    /// Starts to queue connections. The acceptor belongs to the current runtime.
    ///
    /// # Errors
    /// When the system refuses; the address is free again then.
    fn listen(self: Box<Self>) -> io::Result<Box<dyn Acceptor>>;

    fn local_address(&self) -> SocketAddr;
}

/// A listening address; free again when this is dropped.
pub trait Acceptor: Debug + Send + Sync {
    /// The next connection. Cancel safe.
    fn accept(&self) -> BoxFuture<'_, io::Result<Connection>>;

    fn local_address(&self) -> SocketAddr;
}

/// An open connection.
pub struct Connection {
    /// Address of the other end.
    pub peer: SocketAddr,
    /// Address of this end.
    pub local: SocketAddr,
    pub reader: Box<dyn AsyncRead + Send + Unpin>,
    pub writer: Box<dyn WriteHalf>,
}

/// The direction to the peer.
pub trait WriteHalf: AsyncWrite + Send + Unpin {
    /// Sends the first bytes of a slice and returns how many, at least one of a slice that is not
    /// empty. Bytes written before leave first.
    ///
    /// # Errors
    /// When the connection or the file fails, and with `UnexpectedEof` when the file ends within
    /// the slice. The peer was promised those bytes, so the connection is to be closed then.
    fn send_file<'a>(&'a mut self, slice: &'a FileSlice) -> BoxFuture<'a, io::Result<usize>>;
}

impl Debug for Connection {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Connection({} to {})", self.local, self.peer)
    }
}
