//! The replication stream, served by a Tokio task of its own.
//!
//! Invariants:
//! - Status updates continue while nothing polls the stream, so `wal_sender_timeout` does not end
//!   the connection of a paused task. Reading stops at a full buffer.
//! - Only an LSN given to [`ReplicationStream::confirm`] is reported as flushed.

use std::mem;
use std::time::Duration;

use bytes::{BufMut, Bytes};
use postgres_protocol::message::frontend::CopyData;
use tokio::sync::{mpsc, watch};
use tokio::time::MissedTickBehavior;

use super::connection::{Connection, closed, unavailable};
use super::reader::{DatabaseResult, EPOCH_US, Reader, malformed};
use crate::clock;
use crate::position::Lsn;

const BATCH_BYTES: usize = 256 * 1024;

pub(crate) enum Received {
    /// A message of the output plugin.
    Data(Lsn, Bytes),
    /// The server has decoded the WAL up to here.
    Progress(Lsn),
}

/// Dropping the stream closes its connection.
pub(crate) struct ReplicationStream {
    batches: mpsc::Receiver<DatabaseResult<Vec<Received>>>,
    confirmed: watch::Sender<Lsn>,
}

struct Driver {
    connection: Connection,
    confirmed: watch::Receiver<Lsn>,
    received: Lsn,
    batch: Vec<Received>,
    batch_bytes: usize,
}

impl ReplicationStream {
    /// Takes a connection on which `START_REPLICATION` has succeeded.
    pub(crate) fn new(connection: Connection, status_interval: Duration) -> Self {
        let (sender, batches) = mpsc::channel(1);
        let confirmed = watch::Sender::default();
        let mut driver = Driver {
            connection,
            confirmed: confirmed.subscribe(),
            received: Lsn::default(),
            batch: Vec::new(),
            batch_bytes: 0,
        };
        tokio::spawn(async move {
            if let Err(error) = driver.run(&sender, status_interval).await {
                drop(driver.connection);
                let _ = sender.send(Ok(driver.batch)).await;
                let _ = sender.send(Err(error)).await;
            } else {
                driver.connection.close().await;
            }
        });
        Self { batches, confirmed }
    }

    /// Cancel safe.
    pub(crate) async fn next_batch(&mut self) -> DatabaseResult<Vec<Received>> {
        self.batches.recv().await.unwrap_or_else(|| Err(closed()))
    }

    /// Sends the last confirmation, and releases the slot.
    pub(crate) async fn close(mut self) {
        drop(self.confirmed);
        while self.batches.recv().await.is_some() {}
    }

    /// Allows the server to discard the transactions before `lsn`.
    pub(crate) fn confirm(&self, lsn: Lsn) {
        if lsn > *self.confirmed.borrow() {
            self.confirmed.send_replace(lsn);
        }
    }
}

impl Driver {
    async fn run(
        &mut self,
        batches: &mpsc::Sender<DatabaseResult<Vec<Received>>>,
        status_interval: Duration,
    ) -> DatabaseResult<()> {
        let mut ticks = tokio::time::interval(status_interval);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let mut is_reply_requested = false;
            while let Some((tag, body)) = self.connection.take_buffered()? {
                is_reply_requested |= self.add_to_batch(tag, body)?;
            }
            if is_reply_requested {
                // A server that shuts down waits until all is flushed or, if the flushed LSN is
                // invalid, until all is received. It must not wait for the next offset commit.
                self.send_status(Lsn::default(), false).await?;
            }
            tokio::select! {
                biased;
                changed = self.confirmed.changed() => match changed {
                    Ok(()) => self.send_status(self.flushed(), false).await?,
                    Err(_) => return Ok(()),
                },
                // The reply shows that an idle server is alive.
                _ = ticks.tick() => self.send_status(self.flushed(), self.has_room()).await?,
                Ok(permit) = batches.reserve(), if !self.batch.is_empty() => {
                    permit.send(Ok(mem::take(&mut self.batch)));
                    self.batch_bytes = 0;
                }
                read = self.connection.fill_buffer(), if self.has_room() => read?,
            }
        }
    }

    /// Returns whether the server requests a status update.
    fn add_to_batch(&mut self, tag: u8, mut body: Reader) -> DatabaseResult<bool> {
        match tag {
            b'd' => {}
            b'c' | b'C' => return Err(unavailable("the server is shutting down")),
            _ => return Ok(false),
        }
        let (kind, lsn) = (body.u8()?, body.lsn()?);
        self.received = self.received.max(lsn);
        match kind {
            b'w' => {
                let (_end, _sent_us) = (body.lsn()?, body.time_us()?);
                self.batch_bytes += size_of::<Received>() + body.0.len();
                self.batch.push(Received::Data(lsn, body.0));
                Ok(false)
            }
            b'k' => {
                self.batch.pop_if(|last| matches!(last, Received::Progress(_)));
                self.batch.push(Received::Progress(lsn));
                let _sent_us = body.time_us()?;
                Ok(body.u8()? != 0)
            }
            _ => Err(malformed()),
        }
    }

    async fn send_status(&mut self, flushed: Lsn, requests_reply: bool) -> DatabaseResult<()> {
        let mut status = vec![b'r'];
        for lsn in [self.received, flushed, flushed] {
            status.put_u64(lsn.0);
        }
        status.put_i64(clock::now_ns() / 1000 - EPOCH_US);
        status.put_u8(requests_reply.into());
        self.connection.send(|output| CopyData::new(&status[..]).map(|it| it.write(output))).await
    }

    fn flushed(&self) -> Lsn {
        *self.confirmed.borrow()
    }

    const fn has_room(&self) -> bool {
        self.batch_bytes < BATCH_BYTES
    }
}
