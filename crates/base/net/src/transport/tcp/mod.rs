//! Implements the transport with TCP, on tokio's sockets. Framing, connection limits and TLS are
//! layered on top by other modules.

mod listen;
mod resolver;

use super::{Address, Binding, Connection, Transport, WriteHalf};
use crate::BoxFuture;
use crate::file_slice::FileSlice;
use crate::platform;
use crate::socket::{Reader, Socket, Writer};
use resolver::Resolver;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use tokio::net::{TcpSocket, TcpStream, lookup_host};

#[derive(Debug, Clone)]
pub struct TcpTransport {
    options: TcpOptions,
    resolver: Resolver,
    /// The name of this machine, or `None` to use the host name that the operating system reports.
    host_name: Option<String>,
}

/// The options for TCP sockets.
#[derive(Debug, Clone, Default)]
pub struct TcpOptions {
    /// The size of a socket's send buffer (`socket.send.buffer.bytes`). `None` uses the operating
    /// system's default, like -1 in Kafka.
    pub send_buffer_bytes: Option<u32>,
    /// The size of a socket's receive buffer (`socket.receive.buffer.bytes`). `None` uses the
    /// operating system's default.
    pub receive_buffer_bytes: Option<u32>,
    /// The maximum number of connections that can wait to be accepted
    /// (`socket.listen.backlog.size`). `None` uses the operating system's limit.
    pub listen_backlog_size: Option<u32>,
}

impl TcpTransport {
    pub fn new(options: TcpOptions) -> Self {
        Self { options, resolver: Resolver::system(), host_name: None }
    }

    /// Sets the name of this machine, such as its fully qualified domain name.
    #[must_use]
    pub fn with_host_name(self, host_name: String) -> Self {
        Self { host_name: Some(host_name), ..self }
    }

    async fn open(&self, address: &Address) -> io::Result<TcpStream> {
        first_that_works(address, |candidate| {
            let socket = self.socket(candidate);
            async move { socket?.connect(candidate).await }
        })
        .await
    }

    /// Creates a socket with keepalive and the configured buffer sizes. Accepted connections
    /// inherit the buffer sizes of their listening socket.
    fn socket(&self, address: SocketAddr) -> io::Result<TcpSocket> {
        let socket = match address {
            SocketAddr::V4(_) => TcpSocket::new_v4(),
            SocketAddr::V6(_) => TcpSocket::new_v6(),
        }?;
        if let Some(bytes) = self.options.send_buffer_bytes {
            socket.set_send_buffer_size(bytes)?;
        }
        if let Some(bytes) = self.options.receive_buffer_bytes {
            socket.set_recv_buffer_size(bytes)?;
        }
        socket.set_keepalive(true)?;
        Ok(socket)
    }
}

impl Transport for TcpTransport {
    fn bind<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Box<dyn Binding>>> {
        Box::pin(async move { Ok(Box::new(listen::bind(self, address).await?) as Box<_>) })
    }

    fn connect<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Connection>> {
        Box::pin(async move {
            let stream = self.open(address).await?;
            let peer = stream.peer_addr()?;
            into_connection(stream, peer)
        })
    }

    fn resolve<'a>(&'a self, host: &'a str) -> BoxFuture<'a, io::Result<Vec<IpAddr>>> {
        Box::pin(self.resolver.resolve(host))
    }

    fn host_name(&self) -> String {
        self.host_name.clone().unwrap_or_else(system_host_name)
    }
}

impl WriteHalf for Writer {
    fn send_file<'a>(&'a mut self, slice: &'a FileSlice) -> BoxFuture<'a, io::Result<usize>> {
        Box::pin(platform::send_file(self, slice))
    }

    fn socket(&self) -> Option<Arc<Socket>> {
        Some(Arc::clone(&self.0))
    }
}

#[cfg(unix)]
fn system_host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

#[cfg(not(unix))]
fn system_host_name() -> String {
    std::env::var("COMPUTERNAME").unwrap_or_else(|_| "localhost".to_owned())
}

fn into_connection(stream: TcpStream, peer: SocketAddr) -> io::Result<Connection> {
    // Disable Nagle's algorithm. Responses are already batched before they are written, so waiting
    // for more data would only add latency.
    stream.set_nodelay(true)?;
    let local = stream.local_addr()?;
    let socket = Socket::new(stream);
    Ok(Connection {
        peer,
        local,
        reader: Box::new(Reader(Arc::clone(&socket))),
        writer: Box::new(Writer(socket)),
    })
}

/// Calls `attempt` for each IP address of the host in turn, and returns the first success. Returns
/// the last error if all attempts fail.
async fn first_that_works<T, F>(
    address: &Address,
    attempt: impl Fn(SocketAddr) -> F,
) -> io::Result<T>
where
    F: Future<Output = io::Result<T>>,
{
    let hosts: &[&str] = match address.host.as_str() {
        // An empty host means all local addresses. Try the dual-stack IPv6 wildcard first, and fall
        // back to IPv4 if that fails, for example on a machine without IPv6.
        "" => &["::", "0.0.0.0"],
        host => &[host],
    };
    let mut failure = None;
    for host in hosts {
        for candidate in lookup_host((*host, address.port)).await? {
            match attempt(candidate).await {
                Ok(done) => return Ok(done),
                Err(error) => failure = Some(error),
            }
        }
    }
    Err(failure.unwrap_or_else(|| without_address(&address.host)))
}

fn without_address(host: &str) -> io::Error {
    let message = format!("resolve {host}: it has no address");
    io::Error::new(ErrorKind::NotFound, message)
}
