//! Defines the [`Transport`] trait, which provides byte streams between nodes. The implementation
//! is chosen when a node is assembled, so the same node runs on TCP or on an in-memory network.
//! Frames, requests and timeouts are built on top of this trait.
//!
//! Every transport meets this contract, which `tests/net/transports.rs` checks:
//! - Bytes arrive in order and exactly once, or else the connection fails.
//! - Written bytes may be buffered until the write half is flushed.
//! - After the write half is shut down or dropped, the peer reads all written bytes and then the
//!   end of the stream. The other direction stays open.
//! - Reading and writing are cancel safe: a canceled operation has transferred no bytes. The
//!   exception is [`WriteHalf::send_file`]. If that call is canceled, the caller must close the
//!   connection.

mod address;
pub mod memory;
pub mod tcp;

use crate::BoxFuture;
use crate::file_slice::FileSlice;
use crate::socket::Socket;
use std::fmt::{self, Debug};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncWrite};

pub use address::Address;

/// A network on which a node can listen, connect and resolve host names.
pub trait Transport: Debug + Send + Sync {
    /// Binds an address without listening on it yet. An empty host means all local addresses, and
    /// port 0 means any free port.
    fn bind<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Box<dyn Binding>>>;

    /// Binds an address, and immediately starts listening on it.
    fn listen<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Box<dyn Acceptor>>> {
        Box::pin(async move { self.bind(address).await?.listen() })
    }

    /// Connects to an address.
    fn connect<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Connection>>;

    /// Resolves a host name to at least one IP address. An IP literal resolves to itself. The
    /// implementation applies its own timeout to the lookup.
    fn resolve<'a>(&'a self, host: &'a str) -> BoxFuture<'a, io::Result<Vec<IpAddr>>>;

    /// Returns the host name of this machine, which a node can advertise to others.
    fn host_name(&self) -> String;
}

/// An address that is bound but not listening yet, so connections to it are refused. Dropping the
/// binding frees the address.
pub trait Binding: Debug + Send + Sync {
    /// Starts listening for connections. The returned acceptor is tied to the current tokio
    /// runtime.
    ///
    /// # Errors
    /// Fails if the operating system refuses to listen. The address is then freed.
    fn listen(self: Box<Self>) -> io::Result<Box<dyn Acceptor>>;

    fn local_address(&self) -> SocketAddr;
}

/// A listening socket. Dropping the acceptor frees its address.
pub trait Acceptor: Debug + Send + Sync {
    /// Waits for the next incoming connection. Canceling the future loses no connection.
    fn accept(&self) -> BoxFuture<'_, io::Result<Connection>>;

    fn local_address(&self) -> SocketAddr;
}

/// An open connection, with separate halves for reading and writing.
pub struct Connection {
    /// The address of the remote end of the connection.
    pub peer: SocketAddr,
    /// The address of the local end of the connection.
    pub local: SocketAddr,
    pub reader: Box<dyn AsyncRead + Send + Unpin>,
    pub writer: Box<dyn WriteHalf>,
}

/// The sending half of a connection, which can send file slices as well as bytes.
pub trait WriteHalf: AsyncWrite + Send + Unpin {
    /// Sends the first bytes of `slice` after all previously written bytes, and returns the number
    /// of bytes sent. The number is at least 1 unless the slice is empty.
    ///
    /// # Errors
    /// Fails if writing to the connection or reading the file fails, and returns `UnexpectedEof` if
    /// the file ends before the slice does. The caller must then close the connection, because the
    /// frame's size field has already announced the missing bytes to the peer.
    fn send_file<'a>(&'a mut self, slice: &'a FileSlice) -> BoxFuture<'a, io::Result<usize>>;

    /// Returns the socket that carries the connection, or `None` if the transport has no sockets.
    fn socket(&self) -> Option<Arc<Socket>> {
        None
    }
}

impl Debug for Connection {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Connection({} to {})", self.local, self.peer)
    }
}
