//! Downloads the indexes and pieces of remote segments, verifies them, and caches them: indexes in
//! memory, and pieces in files, from which responses are sent without a copy.
//!
//! Invariants:
//! - The cache never fills a disk. It takes at most a tenth of it, and keeps its pieces in a small
//!   amount of memory while less than a tenth is free.
//! - The file of a piece exists for as long as a response refers to it.
//! - File names are random, so brokers that share the directory never write to the same file.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::{fs, io};

use futures_util::future::try_join_all;
use net::BoxFuture;
use net::file_slice::{FileSlice, FileSource};
use protocol::Uuid;
use protocol::ids::{LeaderEpoch, Offset};
use quorum::slice_of;
use storage::checkpoint::WholeFile;
use storage::directories::REMOTE_CACHE_NAME;
use storage::disk::{Disk, OpenMode};
use storage::leader_epochs::LeaderEpochs;
use storage::producer_state::ProducerSnapshot;
use storage::transaction_index::{AbortedTransaction, TransactionIndex};
use tier::pieces::{self, BatchMap, Piece};
use tier::{Chunks, Damage, Malformed, PartitionName, RemoteSegment};
use tokio::runtime::Handle;
use tokio::sync::OnceCell;
use tracing::warn;

use super::cache::{Cache, Lookup};
use super::gauges::Operation;
use super::upkeep::Pool;
use super::{RemoteLog, TierError};
use crate::partitions::{Download, Throttle};

const INDEX_BYTES_MAX: u64 = 256 << 20;
/// The memory for pieces that find no room on the disk.
const MEMORY_BYTES_MAX: u64 = 64 << 20;
const FILE_PREFIX: &str = "klamm-piece-";
/// Kafka deletes such files, and fails to start with any other.
const FILE_SUFFIX: &str = ".tmp";

#[derive(Default)]
pub(super) struct Downloads {
    pub(super) indexes: Cache<Uuid, SegmentIndex>,
    pub(super) pieces: Cache<(Uuid, usize), CachedPiece>,
    pub(super) readers: Pool,
    throttle: Mutex<Throttle>,
    /// Set once the files of an earlier run are removed.
    directory: OnceCell<PathBuf>,
    /// The weight of all pieces, as the last download has found it.
    weight_max: AtomicU64,
}

/// The part of a segment's indexes that readers need.
pub(super) struct SegmentIndex {
    pub(super) pieces: Vec<Piece>,
    /// The end offsets of the pieces that were downloaded. Without them, a read at the start of a
    /// piece would need the previous one too.
    pub(super) piece_ends: Vec<OnceLock<Offset>>,
    pub(super) chunks: Chunks,
    pub(super) aborted: TransactionIndex,
    /// The start of the first transaction that is open at the end of the segment.
    pub(super) first_open_offset: Option<Offset>,
}

/// The indexes of a segment, with the state at its end, which is too large to be cached.
pub(super) struct DownloadedIndex {
    pub(super) index: SegmentIndex,
    pub(super) producers: ProducerSnapshot,
    pub(super) epochs: LeaderEpochs,
    size: usize,
}

#[derive(Debug)]
pub(super) struct CachedPiece {
    pub(super) batches: BatchMap,
    /// Whether it was downloaded before a reader needed it.
    pub(super) is_read_ahead: bool,
    /// Whether the read-ahead from it has been started.
    pub(super) is_visited: AtomicBool,
    /// The searches for its aborted transactions that wait for an index.
    pub(super) searches: Mutex<Vec<AbortSearch>>,
    /// Whether a read of its file has failed.
    is_broken: AtomicBool,
    content: Content,
}

#[derive(Debug)]
enum Content {
    File { source: Arc<dyn FileSource>, _name: FileName },
    Memory(Vec<u8>),
}

/// The progress of a search for the aborted transactions among `offsets`.
#[derive(Debug)]
pub(super) struct AbortSearch {
    pub(super) offsets: Range<Offset>,
    /// Another leader's log may have other segments.
    pub(super) epoch: LeaderEpoch,
    /// The markers below this offset were looked at.
    pub(super) next: Offset,
    pub(super) found: Vec<AbortedTransaction>,
}

/// Removes its file when it is dropped.
#[derive(Debug)]
struct FileName(Arc<dyn Disk>, PathBuf);

/// A segment with the partition that it belongs to.
#[derive(Clone)]
pub(super) struct Source {
    pub(super) name: PartitionName,
    pub(super) segment: Arc<RemoteSegment>,
}

/// The value, or the download to wait for.
pub(super) type Cached<V> = Result<Result<Arc<V>, TierError>, Arc<Download>>;

impl RemoteLog {
    pub(super) fn cached_index(self: &Arc<Self>, source: &Source) -> Cached<SegmentIndex> {
        let loading_max = self.settings().pending_count_max;
        match self.downloads.indexes.get(source.segment.id, self.now_ms(), loading_max) {
            Lookup::Done(result) => Ok(result),
            Lookup::Pending(download) => Err(download),
            Lookup::Claimed(download) => {
                tokio::spawn(Arc::clone(self).load_index(source.clone()));
                Err(download)
            }
        }
    }

    pub(super) fn cached_piece(
        self: &Arc<Self>,
        source: &Source,
        index: &Arc<SegmentIndex>,
        number: usize,
    ) -> Cached<CachedPiece> {
        let loading_max = self.settings().pending_count_max;
        let (pieces, key) = (&self.downloads.pieces, (source.segment.id, number));
        if pieces.peek(key).is_some_and(|it| it.is_broken.load(Ordering::Relaxed)) {
            pieces.evict(key);
        }
        match pieces.get(key, self.now_ms(), loading_max) {
            Lookup::Done(result) => Ok(result),
            Lookup::Pending(download) => Err(download),
            Lookup::Claimed(download) => {
                tokio::spawn(Arc::clone(self).load_piece(
                    source.clone(),
                    Arc::clone(index),
                    number,
                    false,
                ));
                Err(download)
            }
        }
    }

    /// Downloads the first `count` pieces of a segment from `first` on, as far as there is room.
    /// Returns how many it has.
    pub(super) fn read_ahead(
        self: &Arc<Self>,
        source: &Source,
        first: usize,
        count: usize,
    ) -> usize {
        let Downloads { indexes, pieces, weight_max, .. } = &self.downloads;
        let (id, now_ms, loading_max) =
            (source.segment.id, self.now_ms(), self.settings().download_count_max);
        let Some(index) = indexes.peek(id) else {
            if indexes.claim(id, now_ms, loading_max, u64::MAX) {
                let (remote_log, source) = (Arc::clone(self), source.clone());
                tokio::spawn(async move {
                    Arc::clone(&remote_log).load_index(source.clone()).await;
                    if remote_log.downloads.indexes.peek(id).is_some() {
                        remote_log.read_ahead(&source, first, count);
                    }
                });
            }
            return source.segment.size.div_ceil(Chunks::Plain.piece_bytes()) as usize;
        };
        let numbers = first..index.pieces.len().min(first + count);
        for number in numbers.clone() {
            if pieces.claim(
                (id, number),
                now_ms,
                loading_max,
                weight_max.load(Ordering::Relaxed) / 3,
            ) {
                tokio::spawn(Arc::clone(self).load_piece(
                    source.clone(),
                    Arc::clone(&index),
                    number,
                    true,
                ));
            }
        }
        numbers.len()
    }

    /// Downloads indexes as one of the readers, without the cache.
    pub(super) async fn fetch_index(&self, source: &Source) -> Result<DownloadedIndex, TierError> {
        let _permit = self.downloads.readers.enter(self.settings().download_count_max).await;
        let loaded = self.download_index(source).await;
        self.note_download(source, None, loaded.as_ref().map(|it| it.size));
        loaded
    }

    async fn load_index(self: Arc<Self>, source: Source) {
        let loaded = self.fetch_index(&source).await;
        let weight_max = self.settings().index_cache_bytes.min(INDEX_BYTES_MAX);
        let loaded = loaded.map(|DownloadedIndex { index, .. }| {
            // A read needs several indexes at a time.
            let weight = index.weight().min(weight_max / 4);
            (index, weight)
        });
        self.downloads.indexes.put(source.segment.id, loaded, self.now_ms(), weight_max);
    }

    async fn load_piece(
        self: Arc<Self>,
        source: Source,
        index: Arc<SegmentIndex>,
        number: usize,
        is_read_ahead: bool,
    ) {
        let loaded = async {
            let _permit = self.downloads.readers.enter(self.settings().download_count_max).await;
            let (batches, bytes) = self.download_piece(&source, &index, number).await?;
            let (content, weight) = self.keep(bytes).await;
            let (is_visited, searches, is_broken) = Default::default();
            let piece =
                CachedPiece { batches, is_read_ahead, is_visited, searches, is_broken, content };
            Ok((piece, weight))
        };
        let loaded = loaded.await;
        self.note_download(&source, Some(number), loaded.as_ref().map(|(it, _)| it.batches.size));
        let weight_max =
            self.downloads.weight_max.load(Ordering::Relaxed).max(MEMORY_BYTES_MAX / 4);
        self.downloads.pieces.put((source.segment.id, number), loaded, self.now_ms(), weight_max);
    }

    pub(super) async fn download_index(
        &self,
        source: &Source,
    ) -> Result<DownloadedIndex, TierError> {
        let Source { name, segment } = source;
        let mut requests = Vec::new();
        for key in self.layout().index_keys(name, segment) {
            requests.push(self.request(self.parts.store.get(key, None)));
        }
        let objects = try_join_all(requests).await?;
        let size = objects.iter().map(Vec::len).sum();
        let (indexes, chunks) = self.layout().decode_indexes(segment, objects)?;
        let [offsets, times, producers, epochs, aborted] = &indexes;
        let pieces = pieces::split(segment, offsets, times, chunks.piece_bytes())?;
        let producers = ProducerSnapshot::decode(producers).map_err(Malformed::new)?;
        let epochs = LeaderEpochs::decode(epochs).map_err(Malformed::new)?;
        let index = SegmentIndex {
            piece_ends: vec![OnceLock::new(); pieces.len()],
            pieces,
            chunks,
            aborted: TransactionIndex::decode(segment.offsets.start, aborted)
                .map_err(Malformed::new)?,
            first_open_offset: producers.first_open_offset(),
        };
        Ok(DownloadedIndex { index, producers, epochs, size })
    }

    pub(super) async fn download_piece(
        &self,
        Source { name, segment }: &Source,
        index: &SegmentIndex,
        number: usize,
    ) -> Result<(BatchMap, Vec<u8>), TierError> {
        let piece = index.pieces.get(number).ok_or(TierError::Interrupted)?;
        let range = piece.download_range(segment);
        let stored @ Range { start, end } = index.chunks.stored_range(&range);
        let per_second = self.settings().fetch_bytes_per_second;
        self.throttle(&self.downloads.throttle, end - start, per_second).await?;
        let key = self.layout().log_key(name, segment);
        let bytes = match stored.is_empty() {
            true => Vec::new(),
            false => self.request(self.parts.store.get(key.clone(), Some(stored))).await?,
        };
        let corrupt = |error: Malformed| TierError::Damaged(format!("the object {key}: {error}"));
        let mut bytes = index.chunks.decode(&range, bytes).map_err(corrupt)?;
        let batches = piece.verify(segment, &bytes).map_err(corrupt)?;
        bytes.truncate(batches.size);
        index.piece_ends[number].get_or_init(|| batches.end_offset);
        Ok((batches, bytes))
    }

    fn note_download(
        &self,
        source: &Source,
        piece: Option<usize>,
        result: Result<usize, &TierError>,
    ) {
        let Source { name, segment } = source;
        self.note_outcome(name, Operation::Fetch, result.map(|size| size as u64));
        if let Err(TierError::Damaged(reason)) = result {
            self.report_damage(name, segment, Damage { piece, reason: reason.clone() });
        }
    }

    /// Puts a piece into a file if possible. Returns its weight too.
    async fn keep(&self, bytes: Vec<u8>) -> (Content, u64) {
        let size = bytes.len() as u64;
        if let Some(content) = self.write_file(&bytes).await {
            return (content, size);
        }
        let weight_max = self.downloads.weight_max.fetch_max(MEMORY_BYTES_MAX, Ordering::Relaxed);
        (Content::Memory(bytes), size * weight_max.div_ceil(MEMORY_BYTES_MAX).max(1))
    }

    async fn write_file(&self, bytes: &[u8]) -> Option<Content> {
        let (disk, Downloads { directory, weight_max, .. }) =
            (&self.parts.environment.disk, &self.downloads);
        let directory = directory.get_or_try_init(|| self.prepare_directory()).await.ok()?;
        // A cleaner of temporary files may have removed it.
        disk.create_directories(directory).await.ok()?;
        let space = disk.space(directory).await.ok()?;
        let tenth = space.total_bytes / 10;
        weight_max.store(self.parts.store_config.cache_bytes.min(tenth), Ordering::Relaxed);
        if space.usable_bytes < tenth {
            return None;
        }
        let id = self.parts.environment.random.uuid();
        let name = FileName(
            Arc::clone(disk),
            directory.join(format!("{FILE_PREFIX}{}-{id}{FILE_SUFFIX}", self.local)),
        );
        let file = disk.open(&name.1, OpenMode::WriteOrCreatePrivate).await.ok()?;
        file.write_at(&[bytes], 0).await.ok()?;
        Some(Content::File { source: slice_of(file, 0, 0).source, _name: name })
    }

    /// Creates the directory of the cache, and removes this broker's files from it.
    async fn prepare_directory(&self) -> Result<PathBuf, ()> {
        let (disk, logs) = (&self.parts.environment.disk, self.parts.partitions.logs());
        let in_logs = logs
            .directories()
            .iter()
            .find(|it| it.is_online())
            .map(|it| it.path().join(REMOTE_CACHE_NAME));
        let configured = self.parts.store_config.cache_directory.as_ref().map(PathBuf::from);
        let directory = configured.or(in_logs).ok_or(())?;
        disk.create_directories(&directory).await.map_err(drop)?;
        let prefix = format!("{FILE_PREFIX}{}-", self.local);
        for entry in disk.list(&directory).await.map_err(drop)? {
            if entry.name.starts_with(&prefix) {
                disk.remove_file(&directory.join(entry.name)).await.map_err(drop)?;
            }
        }
        Ok(directory)
    }

    /// Frees the space of an earlier run's pieces, also if nothing is downloaded in this one.
    pub(super) async fn clear_cache(&self) {
        // Each download tries again.
        if self.downloads.directory.get_or_try_init(|| self.prepare_directory()).await.is_err() {
            warn!("the cache directory of tiered storage is not writable; caching in memory");
        }
    }
}

impl SegmentIndex {
    /// An estimate of its memory.
    fn weight(&self) -> u64 {
        (size_of_val(&*self.pieces) + self.aborted.size_bytes() + 1024) as u64
    }
}

impl CachedPiece {
    pub(super) fn slice(self: &Arc<Self>, range: Range<usize>) -> FileSlice {
        FileSlice { source: Arc::clone(self) as _, position: range.start as u64, size: range.len() }
    }
}

impl FileSource for CachedPiece {
    fn read_at<'a>(
        &'a self,
        buffer: &'a mut [u8],
        position: u64,
    ) -> BoxFuture<'a, io::Result<usize>> {
        match &self.content {
            Content::File { source, .. } => Box::pin(async move {
                let expects_bytes = !buffer.is_empty() && position < self.batches.size as u64;
                let read = source.read_at(buffer, position).await;
                let is_read = read.as_ref().is_ok_and(|size| *size > 0 || !expects_bytes);
                self.is_broken.fetch_or(!is_read, Ordering::Relaxed);
                read
            }),
            Content::Memory(bytes) => {
                let read =
                    io::Read::read(&mut bytes.get(position as usize..).unwrap_or_default(), buffer);
                Box::pin(async { read })
            }
        }
    }

    fn system_file(&self) -> BoxFuture<'_, io::Result<Option<Arc<fs::File>>>> {
        match &self.content {
            Content::File { source, .. } => Box::pin(async move {
                let file = source.system_file().await;
                let size = self.batches.size as u64;
                let is_whole =
                    |file: &Arc<fs::File>| file.metadata().is_ok_and(|it| it.len() == size);
                let is_intact = file.as_ref().is_ok_and(|file| file.iter().all(is_whole));
                self.is_broken.fetch_or(!is_intact, Ordering::Relaxed);
                file
            }),
            Content::Memory(_) => Box::pin(async { Ok(None) }),
        }
    }

    fn run_read<'a>(
        &'a self,
        size: usize,
        read: &'a mut (dyn FnMut() + Send),
    ) -> BoxFuture<'a, ()> {
        match &self.content {
            Content::File { source, .. } => source.run_read(size, read),
            Content::Memory(_) => Box::pin(async move { read() }),
        }
    }
}

impl Drop for FileName {
    fn drop(&mut self) {
        // Otherwise the next start removes it.
        if let Ok(runtime) = Handle::try_current() {
            let (disk, path) = (Arc::clone(&self.0), std::mem::take(&mut self.1));
            runtime.spawn(async move { disk.remove_file(&path).await });
        }
    }
}
