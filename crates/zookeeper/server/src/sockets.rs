//! Accepts connections, and reads packets that start with their length.
//!
//! Invariant: a buffer grows with the bytes that have arrived, not with an announced length.

use std::convert::Infallible;
use std::io;
use std::time::Duration;

use net::SpawnInSet;
use net::transport::{Acceptor, Connection, WriteHalf};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::task::JoinSet;
use tokio::time::sleep;
use tracing::warn;

/// The largest packet of a client, whatever `jute.maxbuffer` is.
pub(crate) const PACKET_BYTES_MAX: usize = 1 << 30;
/// The largest first packet of any connection.
pub(crate) const HANDSHAKE_BYTES_MAX: usize = 4 << 10;
/// The time for the handshake of another server.
pub(crate) const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// The capacity that an idle buffer keeps.
pub(crate) const BUFFER_BYTES: usize = 64 << 10;
const READ_BYTES_MIN: usize = 4 << 10;
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

pub(crate) struct PacketReader {
    reader: Box<dyn AsyncRead + Send + Unpin>,
    buffer: Vec<u8>,
    /// The number of consumed bytes in the buffer.
    start: usize,
}

/// Runs a task for each connection for which `serve` returns one. It is also given the number of
/// open connections. Dropping the future closes them all.
pub(crate) async fn accept<F: Future<Output = ()> + Send + 'static>(
    acceptor: Box<dyn Acceptor>,
    mut serve: impl FnMut(Connection, usize) -> Option<F>,
) -> Infallible {
    let mut tasks = JoinSet::new();
    loop {
        tokio::select! {
            biased;
            Some(_) = tasks.join_next() => {}
            accepted = acceptor.accept() => match accepted {
                Ok(connection) => {
                    _ = serve(connection, tasks.len()).map(|it| tasks.spawn_boxed(it));
                }
                Err(error) => {
                    warn!("accept a connection on {}: {error}", acceptor.local_address());
                    sleep(ACCEPT_BACKOFF).await;
                }
            },
        }
    }
}

pub(crate) async fn send(writer: &mut dyn WriteHalf, bytes: &[u8]) -> io::Result<()> {
    writer.write_all(bytes).await?;
    writer.flush().await
}

/// Waits for the next byte, and leaves it to be read.
pub(crate) async fn first_byte(connection: &mut Connection) -> io::Result<u8> {
    let byte = connection.reader.read_u8().await?;
    let rest = std::mem::replace(&mut connection.reader, Box::new(tokio::io::empty()));
    connection.reader = Box::new(io::Cursor::new([byte]).chain(rest));
    Ok(byte)
}

impl PacketReader {
    pub(crate) fn new(reader: Box<dyn AsyncRead + Send + Unpin>) -> Self {
        Self { reader, buffer: Vec::new(), start: 0 }
    }

    /// Reads more bytes. The end of the stream is an error. Cancel safe.
    pub(crate) async fn fill(&mut self) -> io::Result<()> {
        self.buffer.drain(..std::mem::take(&mut self.start));
        if self.buffer.is_empty() {
            self.buffer.shrink_to(BUFFER_BYTES);
        }
        self.buffer.reserve(READ_BYTES_MIN);
        match self.reader.read_buf(&mut self.buffer).await? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(()),
        }
    }

    /// The next `N` bytes, without consuming them.
    pub(crate) async fn prefix<const N: usize>(&mut self) -> io::Result<[u8; N]> {
        loop {
            if let Some(prefix) = self.buffer[self.start..].first_chunk() {
                return Ok(*prefix);
            }
            self.fill().await?;
        }
    }

    /// Waits for the next packet, and consumes it.
    pub(crate) async fn next(&mut self, size_max: usize) -> io::Result<&[u8]> {
        loop {
            if let Some(size) = self.peek(size_max)?.map(<[u8]>::len) {
                self.consume(size);
                return Ok(&self.buffer[self.start - size..self.start]);
            }
            self.fill().await?;
        }
    }

    pub(crate) async fn discard_to_end(&mut self) -> io::Result<()> {
        tokio::io::copy(&mut self.reader, &mut tokio::io::sink()).await.map(drop)
    }

    /// Consumes the packet of this size that [`Self::peek`] has returned.
    pub(crate) const fn consume(&mut self, size: usize) {
        self.start += 4 + size;
    }

    /// The next packet, if all of it has arrived.
    pub(crate) fn peek(&self, size_max: usize) -> io::Result<Option<&[u8]>> {
        let Some((size, rest)) = self.buffer[self.start..].split_first_chunk() else {
            return Ok(None);
        };
        let size = i32::from_be_bytes(*size);
        match usize::try_from(size) {
            Ok(size) if size <= size_max => Ok(rest.get(..size)),
            _ => Err(invalid(format!("a packet announces {size} bytes; the limit is {size_max}"))),
        }
    }
}

pub(crate) fn invalid(reason: impl ToString) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason.to_string())
}
