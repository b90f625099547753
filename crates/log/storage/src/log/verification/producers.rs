//! The producers by the batches of a log, beside what snapshots and the indexes of aborted
//! transactions tell of them.
//!
//! Where batches are missing, because of compaction or because they are damaged, nothing is known
//! any more, and nothing compared.

use std::path::Path;

use protocol::ids::{Offset, ProducerId};
use protocol::records::{BatchHeader, TransactionResult};

use super::Fault;
use crate::disk::{self, Disk, DiskError};
use crate::log::replay::Replay;
use crate::names::{LogFileKind, LogFileName};
use crate::producer_state::{ProducerEntry, ProducerSnapshot, ProducerState};
use crate::transaction_index::{AbortedTransaction, TransactionIndex};

/// Far above what a snapshot or an index of aborted transactions comes to.
const SIZE_MAX: usize = 1 << 30;

/// The producers on the way through a log.
pub(super) struct Producers {
    /// None if nothing is known.
    replay: Option<Replay>,
    /// Transactions aborted in the present segment.
    aborted: Vec<AbortedTransaction>,
}

impl Producers {
    /// Those at the start of a log, from the snapshot there if it is not the very first offset.
    pub(super) async fn at_start(
        disk: &dyn Disk,
        directory: &Path,
        start: Offset,
    ) -> Result<Self, DiskError> {
        let mut producers = ProducerState::starting_at(start);
        let mut is_known = start == Offset::ZERO;
        if !is_known && let Some(Ok(snapshot)) = read_snapshot(disk, directory, start).await? {
            producers.reload(Some((start, snapshot)), start, 0);
            is_known = true;
        }
        // No producer expires here.
        let replay = Replay { producers, missing_snapshots: Vec::new(), now_ms: 0 };
        Ok(Self { replay: is_known.then_some(replay), aborted: Vec::new() })
    }

    /// Nothing is known from here on.
    pub(super) fn forget(&mut self) {
        self.replay = None;
    }

    /// Takes account of a sound batch.
    pub(super) fn note(&mut self, header: &BatchHeader, bytes: &[u8]) {
        let Some(replay) = &mut self.replay else {
            return;
        };
        if let Some(completed) = replay.note(header, bytes)
            && completed.outcome == TransactionResult::Abort
        {
            self.aborted.push(AbortedTransaction::from(completed));
        }
    }

    /// Compares a snapshot that was taken here.
    pub(super) fn check_snapshot(&self, snapshot: &ProducerSnapshot) -> Result<(), Fault> {
        let Some(replay) = &self.replay else {
            return Ok(());
        };
        let is_wrong = |(id, told): &(ProducerId, &ProducerEntry)| {
            let written = replay.producers.producer(*id);
            written.is_none_or(|written| last_written(written) != last_written(told))
        };
        match snapshot.producers().find(is_wrong) {
            None => Ok(()),
            Some((producer_id, _)) => Err(Fault::Producer { producer_id }),
        }
    }

    /// Compares the index of the segment that ends here, as it was before the first batch was read.
    /// Transactions aborted from `sure_below` on need not be in the file yet.
    pub(super) fn check_aborted(
        &mut self,
        index: &TransactionIndex,
        sure_below: Offset,
    ) -> Result<(), Fault> {
        let aborted = std::mem::take(&mut self.aborted);
        if self.replay.is_none() {
            return Ok(());
        }
        let told = index.entries();
        if let Some(unknown) = told.iter().find(|entry| !has(&aborted, entry)) {
            let last_offset = unknown.last_offset;
            return Err(Fault::AbortUnknown { last_offset });
        }
        let mut sure = aborted.iter().filter(|entry| entry.last_offset < sure_below);
        match sure.find(|entry| !has(told, entry)) {
            None => Ok(()),
            Some(missing) => Err(Fault::AbortMissing {
                producer_id: missing.producer_id,
                last_offset: missing.last_offset,
            }),
        }
    }
}

/// Whether an entry is among others, which are in the order of their last offsets.
fn has(entries: &[AbortedTransaction], entry: &AbortedTransaction) -> bool {
    let found = entries.binary_search_by_key(&entry.last_offset, |each| each.last_offset);
    found.is_ok_and(|place| entries[place] == *entry)
}

/// The fields that have to agree. Times may differ, and expired producers are not in snapshots.
fn last_written(entry: &ProducerEntry) -> (i16, i32, Option<Offset>, Option<Offset>) {
    let last = entry.batches().last();
    (
        entry.producer_epoch().0,
        entry.last_sequence(),
        last.map(|batch| batch.last_offset),
        entry.transaction_first_offset(),
    )
}

/// The snapshot at an offset; none if there is no such file.
pub(super) async fn read_snapshot(
    disk: &dyn Disk,
    directory: &Path,
    offset: Offset,
) -> Result<Option<Result<ProducerSnapshot, Fault>>, DiskError> {
    let name = LogFileName::live(offset, LogFileKind::ProducerSnapshot);
    let bytes = disk::read_whole(disk, &directory.join(name.to_string()), SIZE_MAX).await?;
    Ok(bytes.map(|bytes| ProducerSnapshot::decode(&bytes).map_err(Fault::from)))
}

/// The aborted transactions of a segment; there is no file where there are none.
pub(super) async fn read_transaction_index(
    disk: &dyn Disk,
    directory: &Path,
    base_offset: Offset,
) -> Result<Result<TransactionIndex, Fault>, DiskError> {
    let name = LogFileName::live(base_offset, LogFileKind::TransactionIndex);
    let bytes = disk::read_whole(disk, &directory.join(name.to_string()), SIZE_MAX).await?;
    let index = TransactionIndex::decode(base_offset, &bytes.unwrap_or_default());
    Ok(index.map_err(Fault::from))
}
