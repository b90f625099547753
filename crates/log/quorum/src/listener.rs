//! Delivers committed records, in order, to a state machine.
//!
//! Invariant: the position advances past a snapshot only with its end.

use std::future::pending;
use std::sync::Arc;

use protocol::ids::Offset;
use raft::{LogBatch, OffsetAndEpoch, SnapshotHeader, SnapshotRecords};
use tokio::sync::watch;

use crate::error::QuorumError;
use crate::log;
use crate::quorum::Quorum;
use crate::snapshot_files::{self, SnapshotFileError};
use crate::snapshot_reader::SnapshotReader;
use crate::status::QuorumStatus;

/// A piece of the committed log.
#[derive(Debug, Clone, PartialEq)]
pub enum Committed {
    /// A snapshot begins. It supersedes an unfinished snapshot, which retention has deleted.
    SnapshotBegin(OffsetAndEpoch),
    /// The next records of the snapshot.
    SnapshotRecords(SnapshotRecords),
    /// The snapshot is complete and intact, and replaces everything before it.
    SnapshotEnd(SnapshotHeader),
    /// Batches that continue what came before; never empty.
    Batches(Vec<LogBatch>),
}

/// Receives everything that is committed, from an offset on.
#[derive(Debug)]
pub struct Listener {
    quorum: Arc<Quorum>,
    position: Offset,
    /// The snapshot that has begun and not ended.
    snapshot: Option<(OffsetAndEpoch, SnapshotReader)>,
    status: watch::Receiver<QuorumStatus>,
}

impl Quorum {
    /// A listener for everything from `position` on. It begins with the latest snapshot if
    /// `position` is 0, or before the start of the log.
    pub fn listen(self: &Arc<Self>, position: Offset) -> Listener {
        Listener { quorum: self.clone(), position, snapshot: None, status: self.status() }
    }
}

impl Listener {
    /// Waits for the next piece; for ever, when the quorum has ended. A call that is cancelled has
    /// not moved the position.
    ///
    /// # Errors
    /// When the disk fails or its contents are damaged.
    pub async fn next(&mut self) -> Result<Committed, QuorumError> {
        loop {
            let high_watermark = self.status.borrow_and_update().high_watermark;
            if let Some(high_watermark) = high_watermark
                && let Some(committed) = self.read(high_watermark).await?
            {
                return Ok(committed);
            }
            if self.status.changed().await.is_err() {
                pending::<()>().await;
            }
        }
    }

    /// Offset of the next record.
    pub const fn position(&self) -> Offset {
        self.position
    }

    async fn read(&mut self, high_watermark: Offset) -> Result<Option<Committed>, QuorumError> {
        let replica = Arc::clone(&self.quorum.replica);
        let log = &replica.log;
        loop {
            let needs_snapshot =
                self.position < log.log_start_offset() || self.position == Offset::ZERO;
            let begun = self.snapshot.as_ref().map(|(id, _)| *id);
            if let Some(id) = begun.or_else(|| replica.latest_snapshot().filter(|_| needs_snapshot))
            {
                match self.read_snapshot(id).await {
                    // Retention has deleted it in favour of a later snapshot.
                    Err(SnapshotFileError::NotFound { .. })
                        if begun.is_some() || replica.latest_snapshot() != Some(id) =>
                    {
                        self.snapshot = None
                    }
                    committed => return Ok(Some(committed?)),
                }
                continue;
            }
            if self.position >= high_watermark {
                return Ok(None);
            }
            let batches = match log::read(log, self.position, high_watermark).await {
                // The log begins behind a snapshot by now.
                Err(_) if self.position < log.log_start_offset() => continue,
                batches => batches?,
            };
            let Some(last) = batches.last() else {
                return Ok(None);
            };
            self.position = last.end_offset;
            return Ok(Some(Committed::Batches(batches)));
        }
    }

    async fn read_snapshot(&mut self, id: OffsetAndEpoch) -> Result<Committed, SnapshotFileError> {
        let Some((_, reader)) = &mut self.snapshot else {
            let replica = &self.quorum.replica;
            let path = snapshot_files::path(&replica.log.directory(), id);
            self.snapshot =
                Some((id, SnapshotReader::open(replica.disk.as_ref(), &path, id).await?));
            return Ok(Committed::SnapshotBegin(id));
        };
        if let Some(records) = reader.next().await? {
            return Ok(Committed::SnapshotRecords(records));
        }
        let header = reader.finish()?;
        (self.snapshot, self.position) = (None, id.offset);
        Ok(Committed::SnapshotEnd(header))
    }
}
