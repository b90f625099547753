//! Encodes and sends the replies of one connection, in order.
//!
//! Invariant: a reply that traverses many znodes is encoded in the background, so that it delays
//! neither other clients nor the quorum.

use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::sync::Arc;

use net::SpawnInSet;
use net::transport::WriteHalf;
use tokio::io::AsyncWriteExt;
use tokio::runtime::Handle;
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use znode::Reply;

use crate::sockets::BUFFER_BYTES;

/// The capacity that an idle queue keeps.
const IDLE_REPLY_COUNT: usize = 1024;

pub(super) struct Output {
    pub(super) writer: Box<dyn WriteHalf>,
    pub(super) replies: VecDeque<Reply>,
    pub(super) buffer: Vec<u8>,
    /// The number of written bytes in the buffer.
    start: usize,
    /// At most one task, which encodes the next reply. The buffer is empty meanwhile.
    encoding: JoinSet<Vec<u8>>,
    background: Background,
}

/// Encodes one reply at a time, so that snapshots and TLS handshakes keep a thread.
#[derive(Clone)]
pub(super) struct Background {
    pub(super) runtime: Handle,
    pub(super) turn: Arc<Mutex<()>>,
}

impl Output {
    pub(super) fn new(writer: Box<dyn WriteHalf>, background: Background) -> Self {
        let (replies, encoding) = (VecDeque::new(), JoinSet::new());
        Self { writer, replies, buffer: Vec::new(), start: 0, encoding, background }
    }

    pub(super) async fn send_all(&mut self) -> io::Result<()> {
        while !self.is_empty() {
            self.send_some().await?;
        }
        Ok(())
    }

    /// Returns when the socket has taken some bytes. Cancel safe.
    pub(super) async fn send_some(&mut self) -> io::Result<()> {
        if self.buffer.is_empty() {
            self.encode().await?;
        }
        if self.start < self.buffer.len() {
            match self.writer.write(&self.buffer[self.start..]).await? {
                0 => return Err(ErrorKind::WriteZero.into()),
                size => self.start += size,
            }
        }
        if self.start == self.buffer.len() {
            self.writer.flush().await?;
            self.buffer.clear();
            self.start = 0;
        }
        if self.is_empty() {
            self.buffer.shrink_to(BUFFER_BYTES);
            self.replies.shrink_to(IDLE_REPLY_COUNT);
        }
        Ok(())
    }

    /// Fills the empty buffer.
    async fn encode(&mut self) -> io::Result<()> {
        if self.encoding.is_empty() {
            while self.buffer.len() < BUFFER_BYTES / 2
                && let Some(reply) = self.replies.pop_front_if(|reply| !reply.is_expensive())
            {
                reply.encode(&mut self.buffer);
            }
            let Some(reply) = self.replies.pop_front_if(|_| self.buffer.is_empty()) else {
                return Ok(());
            };
            let turn = Arc::clone(&self.background.turn);
            let encoding = async move {
                let (_turn, mut buffer) = (turn.lock().await, Vec::new());
                reply.encode(&mut buffer);
                buffer
            };
            self.encoding.spawn_boxed_on(encoding, &self.background.runtime);
        }
        self.buffer = self.encoding.join_next().await.transpose()?.unwrap_or_default();
        Ok(())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.buffer.is_empty() && self.replies.is_empty() && self.encoding.is_empty()
    }
}
