//! The aborted transactions of a segment, and their `.txnindex` file, which comes into being with
//! the first of them.
//!
//! Invariants:
//! - The file has the first so many of the entries in memory; the others are written before the
//!   recovery point passes them, and found again in the records if that never happens.
//! - A file that is wrong stays as it is until it is replaced as a whole: a start that is cut
//!   short, or finds no space, leaves to the next one what shows that it is wrong.

use std::path::Path;
use std::sync::{Arc, Mutex};

use protocol::ids::Offset;
use protocol::sync::lock;

use super::{ReadFrom, SectorReader};
use crate::checkpoint::IndexChecksum;
use crate::disk::{self, Disk, DiskError, DiskFile, OpenMode};
use crate::transaction_index::{AbortedTransaction, TransactionIndex, TransactionSearch};

/// The aborted transactions of a segment.
#[derive(Debug)]
pub(crate) struct Transactions {
    content: Mutex<Content>,
}

#[derive(Debug)]
struct Content {
    index: TransactionIndex,
    /// The number of entries in the file.
    written: usize,
    /// Whether there is a file with something else in it, which the next write replaces.
    is_file_wrong: bool,
    /// Whether there are entries that were added since the last sync.
    is_unsynced: bool,
    file: Option<Arc<dyn DiskFile>>,
    /// The last checksum that was computed, which the next one continues.
    checksum: IndexChecksum,
}

impl Transactions {
    /// Those of a segment that has no file for them.
    pub(crate) fn none(base_offset: Offset) -> Self {
        let index = TransactionIndex::empty(base_offset);
        Self::new(index, None)
    }

    /// Those of a segment whose file makes no sense, before they are found again.
    pub(crate) fn unreadable(base_offset: Offset) -> Self {
        let none = Self::none(base_offset);
        lock(&none.content).supersede_file();
        none
    }

    /// Those in a file; none if it makes no sense.
    pub(crate) async fn open(
        base_offset: Offset,
        file: Arc<dyn DiskFile>,
    ) -> Result<Option<Self>, DiskError> {
        let mut bytes = vec![0; file.size().await? as usize];
        let read = file.read_at(&mut bytes, 0).await?;
        let index = TransactionIndex::decode(base_offset, &bytes[..read]);
        Ok(index.ok().map(|index| Self::new(index, Some(file))))
    }

    fn new(index: TransactionIndex, file: Option<Arc<dyn DiskFile>>) -> Self {
        let written = index.entries().len();
        let (is_file_wrong, is_unsynced) = (false, false);
        let checksum = IndexChecksum::default();
        Self {
            content: Mutex::new(Content {
                index,
                written,
                is_file_wrong,
                is_unsynced,
                file,
                checksum,
            }),
        }
    }

    /// Adds a transaction, in memory.
    pub(crate) fn push(&self, transaction: AbortedTransaction) {
        let mut content = lock(&self.content);
        content.index.append(transaction);
        content.is_unsynced = true;
    }

    /// Writes what is in memory only to the file at `path`, which is made if need be.
    pub(crate) async fn write_tail(&self, disk: &dyn Disk, path: &Path) -> Result<(), DiskError> {
        let (file, written, is_file_wrong, bytes) = {
            let content = lock(&self.content);
            let tail = &content.index.entries()[content.written..];
            let bytes: Vec<u8> = tail.iter().flat_map(AbortedTransaction::encode).collect();
            (content.file.clone(), content.written, content.is_file_wrong, bytes)
        };
        // Without entries, they may only not have been found again yet.
        if bytes.is_empty() {
            return Ok(());
        }
        if is_file_wrong {
            disk::replace_whole(disk, path, &bytes).await?;
            let file = disk.open(path, OpenMode::Write).await?;
            let mut content = lock(&self.content);
            content.file = Some(file);
            content.written = bytes.len() / AbortedTransaction::SIZE_BYTES;
            content.is_file_wrong = false;
            return Ok(());
        }
        let file = match file {
            Some(file) => file,
            None => {
                let file = disk.open(path, OpenMode::WriteOrCreate).await?;
                file.set_size(0).await?;
                lock(&self.content).file = Some(file.clone());
                file
            }
        };
        let position = written * AbortedTransaction::SIZE_BYTES;
        file.write_at(&[&bytes], position as u64).await?;
        lock(&self.content).written += bytes.len() / AbortedTransaction::SIZE_BYTES;
        Ok(())
    }

    /// Forgets those whose markers are at `offset` or behind it, because they are to be found
    /// again.
    pub(crate) fn forget_from(&self, offset: Offset) {
        let mut content = lock(&self.content);
        let count = content.index.entries().len();
        content.truncate(offset);
        if content.index.entries().len() < count {
            content.supersede_file();
        }
    }

    /// Replaces all entries at once. The next write replaces the file, if they differ.
    pub(crate) async fn replace(&self, entries: &[AbortedTransaction]) -> Result<(), DiskError> {
        if entries.is_empty() {
            return self.truncate(Offset::ZERO).await;
        }
        let mut content = lock(&self.content);
        if content.index.entries() != entries {
            content.truncate(Offset::ZERO);
            for entry in entries {
                content.index.append(*entry);
            }
            content.supersede_file();
        }
        Ok(())
    }

    /// Removes those whose markers are at `offset` or behind it.
    pub(crate) async fn truncate(&self, offset: Offset) -> Result<(), DiskError> {
        let (file, size) = {
            let mut content = lock(&self.content);
            content.truncate(offset);
            content.written = content.written.min(content.index.entries().len());
            let size = content.written * AbortedTransaction::SIZE_BYTES;
            let file = content.file.clone();
            (file.filter(|_| !content.is_file_wrong), size as u64)
        };
        match file {
            Some(file) if file.size().await? != size => {
                lock(&self.content).is_unsynced = true;
                file.set_size(size).await
            }
            _ => Ok(()),
        }
    }

    /// Makes what was written durable.
    pub(crate) async fn sync(&self) -> Result<(), DiskError> {
        let (file, count) = {
            let content = lock(&self.content);
            (content.file.clone(), content.index.entries().len())
        };
        if let Some(file) = file {
            file.sync().await?;
            let mut content = lock(&self.content);
            let is_all = content.written == count && content.index.entries().len() == count;
            content.is_unsynced &= !is_all || content.is_file_wrong;
        }
        Ok(())
    }

    /// Whether the file still holds the entries that were written to it.
    pub(crate) async fn is_file_intact(&self, from: ReadFrom) -> Result<bool, DiskError> {
        let (file, expected) = {
            let content = lock(&self.content);
            let written = &content.index.entries()[..content.written];
            let expected: Vec<u8> = written.iter().flat_map(AbortedTransaction::encode).collect();
            (content.file.clone(), expected)
        };
        let Some(file) = file else { return Ok(true) };
        let mut bytes = vec![0; expected.len()];
        let read = SectorReader::new(&file, from).read_at(&mut bytes, 0).await?;
        Ok(bytes[..read] == expected)
    }

    /// The checksum of the entries whose markers precede `offset`.
    pub(crate) fn checksum_below(&self, offset: Offset) -> IndexChecksum {
        let mut content = lock(&self.content);
        let count = content.index.entries().partition_point(|entry| entry.last_offset < offset);
        content.checksum_of(count)
    }

    /// Whether the first entries have this checksum.
    pub(crate) fn starts_with(&self, checksum: IndexChecksum) -> bool {
        lock(&self.content).checksum_of(checksum.count) == checksum
    }

    /// All of them, in the order of their markers.
    pub(crate) fn all(&self) -> Vec<AbortedTransaction> {
        lock(&self.content).index.entries().to_vec()
    }

    /// Whether there are none.
    pub(crate) fn is_empty(&self) -> bool {
        lock(&self.content).index.entries().is_empty()
    }

    /// Adds those that overlap a range of offsets to `found`.
    pub(crate) fn collect(
        &self,
        fetch_offset: Offset,
        upper_bound: Offset,
        found: &mut Vec<AbortedTransaction>,
    ) -> TransactionSearch {
        lock(&self.content).index.collect(fetch_offset, upper_bound, found)
    }

    /// The one with the last marker.
    pub(crate) fn last(&self) -> Option<AbortedTransaction> {
        lock(&self.content).index.entries().last().copied()
    }

    /// Whether there are entries that a crash could take away.
    pub(crate) fn is_unsynced(&self) -> bool {
        lock(&self.content).is_unsynced
    }

    /// Whether there is anything that is not in the file.
    pub(crate) fn has_tail(&self) -> bool {
        let content = lock(&self.content);
        content.written < content.index.entries().len()
    }
}

impl Content {
    fn truncate(&mut self, offset: Offset) {
        self.index.truncate(offset);
        self.checksum = IndexChecksum::default();
    }

    /// The checksum of the first `count` entries, or of all if there are fewer.
    fn checksum_of(&mut self, count: usize) -> IndexChecksum {
        if count < self.checksum.count {
            self.checksum = IndexChecksum::default();
        }
        for entry in self.index.entries().iter().take(count).skip(self.checksum.count) {
            self.checksum.add(&entry.encode());
        }
        self.checksum
    }

    /// Has the next write replace the file.
    fn supersede_file(&mut self) {
        self.written = 0;
        self.is_file_wrong = true;
        self.is_unsynced = true;
    }
}
