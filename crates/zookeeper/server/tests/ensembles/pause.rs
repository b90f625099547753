//! Paused processes. Their ports accept connections, but they read nothing, and their clocks stand
//! still and then jump. A paused leader therefore resumes as a leader.
//!
//! Unlike after SIGSTOP, the timeouts of their connections continue, because the runtime is shared.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};

use net::BoxFuture;
use net::transport::{Acceptor, Address, Binding, Connection, Transport};
use tokio::io::{AsyncRead, ReadBuf};
use tokio::time::Instant;

use crate::network::Host;

#[derive(Debug, Clone, Default)]
pub(crate) struct Pause(Arc<Mutex<Option<Paused>>>);

#[derive(Debug)]
struct Paused {
    since: Instant,
    readers: Vec<Waker>,
}

/// A host, port or reader of a process that can be paused.
#[derive(Debug)]
pub(crate) struct Pausable<T>(T, Pause);

impl Pause {
    pub(crate) fn begin(&self) {
        self.0.lock().unwrap().get_or_insert(Paused { since: Instant::now(), readers: Vec::new() });
    }

    pub(crate) fn end(&self) {
        let paused = self.0.lock().unwrap().take();
        paused.into_iter().flat_map(|it| it.readers).for_each(Waker::wake);
    }

    pub(crate) fn now(&self) -> Instant {
        self.0.lock().unwrap().as_ref().map_or_else(Instant::now, |it| it.since)
    }

    pub(crate) fn wrap<T>(&self, inner: T) -> Pausable<T> {
        Pausable(inner, self.clone())
    }

    fn wrap_connection(&self, connection: Connection) -> Connection {
        Connection { reader: Box::new(self.wrap(connection.reader)), ..connection }
    }
}

impl Transport for Pausable<Host> {
    fn bind<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Box<dyn Binding>>> {
        Box::pin(async { Ok(Box::new(self.1.wrap(self.0.bind(address).await?)) as _) })
    }

    fn connect<'a>(&'a self, address: &'a Address) -> BoxFuture<'a, io::Result<Connection>> {
        Box::pin(async { Ok(self.1.wrap_connection(self.0.connect(address).await?)) })
    }

    fn resolve<'a>(&'a self, host: &'a str) -> BoxFuture<'a, io::Result<Vec<IpAddr>>> {
        self.0.resolve(host)
    }

    fn host_name(&self) -> String {
        self.0.host_name()
    }
}

impl Binding for Pausable<Box<dyn Binding>> {
    fn listen(self: Box<Self>) -> io::Result<Box<dyn Acceptor>> {
        Ok(Box::new(self.1.wrap(self.0.listen()?)))
    }

    fn local_address(&self) -> SocketAddr {
        self.0.local_address()
    }
}

impl Acceptor for Pausable<Box<dyn Acceptor>> {
    fn accept(&self) -> BoxFuture<'_, io::Result<Connection>> {
        Box::pin(async { Ok(self.1.wrap_connection(self.0.accept().await?)) })
    }

    fn local_address(&self) -> SocketAddr {
        self.0.local_address()
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for Pausable<T> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Self(reader, pause) = self.get_mut();
        if let Some(paused) = &mut *pause.0.lock().unwrap() {
            paused.readers.push(context.waker().clone());
            return Poll::Pending;
        }
        Pin::new(reader).poll_read(context, buffer)
    }
}
