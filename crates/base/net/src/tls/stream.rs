//! Adapts byte streams to and from rustls. [`Socket`] is the raw connection that carries the
//! encrypted bytes, and [`into_connection`] turns the decrypted stream into a connection.
//!
//! Invariants:
//! - A server stops reading a handshake after [`HANDSHAKE_BYTES_MAX`] bytes, which bounds the
//!   memory that an unauthenticated client can use.
//! - Large buffers are allocated only while data is flowing, so idle connections use little memory.

use super::TlsError;
use crate::BoxFuture;
use crate::file_slice::FileSlice;
use crate::socket;
use crate::transport::{Connection, WriteHalf};
use std::io::{self, ErrorKind, IoSlice};
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf, ReadHalf};
use tokio_rustls::TlsStream;

/// The number of bytes after which a server aborts an unfinished handshake. rustls reads 4 KiB at a
/// time, so the total stays within 32 KiB, which is Java's limit.
const HANDSHAKE_BYTES_MAX: usize = 28 << 10;
/// The number of received bytes after which a connection starts to read ahead in large chunks.
/// Without readahead, rustls reads only 4 KiB at a time, which is slow for a busy connection.
const READ_AHEAD_AFTER_BYTES: usize = 1 << 20;
/// The maximum size of one readahead from the socket, of one write to the TLS stream, and of one
/// read from a file.
const STEP_BYTES: usize = 128 << 10;

/// The raw connection over which rustls sends and receives encrypted bytes.
pub(super) struct Socket {
    reader: Box<dyn AsyncRead + Send + Unpin>,
    writer: Box<dyn WriteHalf>,
    /// True during a server's handshake, while reads are limited to [`HANDSHAKE_BYTES_MAX`] in
    /// total.
    is_limited: bool,
    /// The number of bytes received. Counting stops once the connection starts to read ahead.
    received_bytes: usize,
    ahead: Vec<u8>,
    /// The number of bytes in `ahead` that have already been passed to rustls.
    consumed: usize,
}

struct Reader(ReadHalf<TlsStream<Socket>>);

struct Writer {
    half: tokio::io::WriteHalf<TlsStream<Socket>>,
    /// The buffer through which file slices are copied for encryption. It is reused within a
    /// response, and freed by the next flush.
    file_buffer: Vec<u8>,
    socket: Option<Arc<socket::Socket>>,
}

/// Wraps a TLS stream whose handshake is complete in a [`Connection`]. The peer sees the end of the
/// stream when the writer is shut down, or when both halves are dropped.
pub(super) fn into_connection(
    mut stream: TlsStream<Socket>,
    (peer, local): (SocketAddr, SocketAddr),
) -> Connection {
    // Let rustls buffer one write of `STEP_BYTES`, plus the overhead of the TLS records.
    let limit = Some(STEP_BYTES + 1024);
    match &mut stream {
        TlsStream::Client(stream) => stream.get_mut().1.set_buffer_limit(limit),
        TlsStream::Server(stream) => stream.get_mut().1.set_buffer_limit(limit),
    }
    stream.get_mut().0.is_limited = false;
    let socket = stream.get_ref().0.writer.socket();
    let (reader, half) = tokio::io::split(stream);
    let writer = Box::new(Writer { half, file_buffer: Vec::new(), socket });
    Connection { peer, local, reader: Box::new(Reader(reader)), writer }
}

impl Socket {
    pub(super) fn new(Connection { reader, writer, .. }: Connection) -> Self {
        let ahead = Vec::new();
        Self { reader, writer, is_limited: false, received_bytes: 0, ahead, consumed: 0 }
    }

    /// Creates a socket for a server's handshake, which fails reads after [`HANDSHAKE_BYTES_MAX`]
    /// bytes.
    pub(super) fn limited(connection: Connection) -> Self {
        Self { is_limited: true, ..Self::new(connection) }
    }

    /// Shuts down the sending half, and discards input until the peer closes the connection or
    /// [`HANDSHAKE_BYTES_MAX`] bytes have been discarded. Closing a socket with unread input would
    /// reset the connection, and the peer could then lose the TLS alert that was just sent.
    pub(super) async fn linger(mut self) {
        let _ = self.writer.shutdown().await;
        let mut rest = self.reader.take(HANDSHAKE_BYTES_MAX as u64);
        let _ = tokio::io::copy(&mut rest, &mut tokio::io::sink()).await;
    }

    fn poll_read_ahead(&mut self, context: &mut Context<'_>) -> Poll<io::Result<usize>> {
        self.consumed = 0;
        self.ahead.clear();
        self.ahead.reserve(STEP_BYTES);
        let read = pin!(self.reader.read_buf(&mut self.ahead)).poll(context);
        if read.is_pending() {
            self.ahead = Vec::new();
        }
        read
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.is_limited && self.received_bytes >= HANDSHAKE_BYTES_MAX {
            let error = rustls::InvalidMessage::HandshakePayloadTooLarge;
            return Poll::Ready(Err(io::Error::other(rustls::Error::from(error))));
        }
        if self.received_bytes < READ_AHEAD_AFTER_BYTES {
            let before = buffer.filled().len();
            ready!(Pin::new(&mut self.reader).poll_read(context, buffer))?;
            self.received_bytes += buffer.filled().len() - before;
            return Poll::Ready(Ok(()));
        }
        if self.consumed == self.ahead.len() {
            ready!(self.poll_read_ahead(context))?;
        }
        let count = buffer.remaining().min(self.ahead.len() - self.consumed);
        buffer.put_slice(&self.ahead[self.consumed..][..count]);
        self.consumed += count;
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.writer).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.writer).poll_write_vectored(context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.writer.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.writer).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.writer).poll_shutdown(context)
    }
}

impl AsyncRead for Reader {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Poll::Ready(match ready!(Pin::new(&mut self.0).poll_read(context, buffer)) {
            // Many clients disconnect without a TLS `close_notify`, so treat that as a normal end
            // of the stream. Truncation is still detected, because every frame has a size field.
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => Ok(()),
            Err(error) if error.kind() == ErrorKind::InvalidData => {
                Err(io::Error::new(ErrorKind::InvalidData, TlsError::from(error)))
            }
            other => other,
        })
    }
}

impl WriteHalf for Writer {
    fn send_file<'a>(&'a mut self, slice: &'a FileSlice) -> BoxFuture<'a, io::Result<usize>> {
        Box::pin(async move {
            let size = slice.size.min(STEP_BYTES);
            if self.file_buffer.len() < size {
                self.file_buffer = vec![0; size];
            }
            let buffer = &mut self.file_buffer[..size];
            slice.copy_into(buffer).await?;
            self.half.write_all(buffer).await?;
            Ok(size)
        })
    }

    fn socket(&self) -> Option<Arc<socket::Socket>> {
        self.socket.clone()
    }
}

impl AsyncWrite for Writer {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        // Write at most `STEP_BYTES` per call, so that the caller's write timeout sees the progress
        // of a slow peer.
        Pin::new(&mut self.half).poll_write(context, &bytes[..bytes.len().min(STEP_BYTES)])
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.file_buffer = Vec::new();
        Pin::new(&mut self.half).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.half).poll_shutdown(context)
    }
}
