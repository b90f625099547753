//! A TCP socket that both halves of a connection share, and that can move to another runtime.
//!
//! A socket's events wake a thread of the runtime with which the socket is registered. If the
//! connection's task runs on another runtime, each event costs a second thread switch.
//!
//! Invariant: a move wakes the halves that wait, because their wakers end with the registration.

use std::io::{self, ErrorKind, IoSlice};
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};

use protocol::sync::lock;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

/// A connected TCP socket.
#[derive(Debug)]
pub struct Socket(Mutex<State>);

#[derive(Debug)]
struct State {
    /// The stream is `None` after a failed move, which has closed the socket.
    stream: Option<TcpStream>,
    /// The last waker of each [`Half`] that had to wait.
    wakers: [Waker; 2],
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Half {
    Reading,
    Writing,
}

/// The receiving half of a socket.
pub(crate) struct Reader(pub(crate) Arc<Socket>);

/// The sending half of a socket. Dropping the value ends the stream for the peer.
pub(crate) struct Writer(pub(crate) Arc<Socket>);

impl Socket {
    pub(crate) fn new(stream: TcpStream) -> Arc<Self> {
        let wakers = [Waker::noop().clone(), Waker::noop().clone()];
        Arc::new(Self(Mutex::new(State { stream: Some(stream), wakers })))
    }

    /// Registers the socket with the current runtime. If the operating system refuses, the socket
    /// is closed, and both halves fail.
    pub(crate) fn move_to_current_runtime(&self) {
        let mut state = lock(&self.0);
        let moved = state.stream.take().map(|it| it.into_std().and_then(TcpStream::from_std));
        state.stream = moved.and_then(Result::ok);
        let wakers = state.wakers.clone();
        drop(state);
        wakers.into_iter().for_each(Waker::wake);
    }

    /// Polls an `operation` of one half of the connection.
    pub(crate) fn poll<T>(
        &self,
        half: Half,
        context: &mut Context<'_>,
        operation: impl FnOnce(Pin<&mut TcpStream>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        let state = &mut *lock(&self.0);
        let stream = state.stream.as_mut().ok_or(ErrorKind::NotConnected)?;
        let polled = operation(Pin::new(stream), context);
        if polled.is_pending() {
            state.wakers[half as usize].clone_from(context.waker());
        }
        polled
    }
}

impl AsyncRead for Reader {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.0.poll(Half::Reading, context, |stream, context| stream.poll_read(context, buffer))
    }
}

impl AsyncWrite for Writer {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.0.poll(Half::Writing, context, |stream, context| stream.poll_write(context, bytes))
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.0.poll(Half::Writing, context, |stream, context| {
            stream.poll_write_vectored(context, parts)
        })
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.poll(Half::Writing, context, AsyncWrite::poll_shutdown)
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        // A shutdown never waits, and fails only if the connection has already ended.
        let _ = Pin::new(self).poll_shutdown(&mut Context::from_waker(Waker::noop()));
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::net;
    use std::pin::pin;

    use tokio::io::AsyncReadExt;
    use tokio::runtime::Builder;

    use super::*;
    use crate::when_woken::WhenWoken;

    #[test]
    fn a_read_that_waits_continues_after_a_move_without_the_first_runtime() {
        let runtime = || Builder::new_current_thread().enable_io().build().unwrap();
        let (first, second) = (runtime(), runtime());
        let listener = net::TcpListener::bind("127.0.0.1:0").unwrap();
        let stream = first.block_on(TcpStream::connect(listener.local_addr().unwrap())).unwrap();
        let (socket, mut peer) = (Socket::new(stream), listener.accept().unwrap().0);
        let mut reader = Reader(Arc::clone(&socket));
        let read = pin!(reader.read_u8());
        let mut read = WhenWoken::new(read);
        assert!(Pin::new(&mut read).poll(&mut Context::from_waker(Waker::noop())).is_pending());
        second.block_on(async { socket.move_to_current_runtime() });
        drop(first);
        peer.write_all(&[7]).unwrap();
        assert_eq!(second.block_on(read).unwrap(), 7);
    }
}
