//! Downloads the indexes and pieces of remote segments, verifies them, and caches them: indexes in
//! memory, and pieces as `cached_piece` describes.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use exposition::Histogram;
use futures_util::future::try_join_all;
use net::SpawnOnRuntime;
use protocol::Uuid;
use protocol::ids::Offset;
use storage::checkpoint::WholeFile;
use storage::leader_epochs::LeaderEpochs;
use storage::producer_state::ProducerSnapshot;
use storage::transaction_index::TransactionIndex;
use tier::pieces::{self, BatchMap, Piece};
use tier::{Chunks, Damage, Malformed, PartitionName, RemoteSegment};
use tokio::sync::OnceCell;
use tokio::time::Instant;

use super::cache::{Cache, Lookup};
use super::cached_piece::{CachedPiece, MEMORY_BYTES_MAX};
use super::gauges::Operation;
use super::limits::{Pool, Quota};
use super::{RemoteLog, TierError};
use partitions::Download;

const INDEX_BYTES_MAX: u64 = 256 << 20;

#[derive(Default)]
pub(super) struct Downloads {
    pub(super) indexes: Cache<Uuid, SegmentIndex>,
    pub(super) pieces: Cache<(Uuid, usize), CachedPiece>,
    pub(super) readers: Pool,
    pub(super) quota: Quota,
    /// The durations of the downloads of pieces.
    pub(super) times: Histogram,
    /// Set once the files of an earlier run are removed.
    pub(super) directory: OnceCell<PathBuf>,
    /// The weight of all pieces, as the last download has found it.
    pub(super) weight_max: AtomicU64,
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
                net::spawn(Arc::clone(self).load_index(source.clone()));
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
        if pieces.peek(key).is_some_and(|it| it.is_broken()) {
            pieces.evict(key);
        }
        match pieces.get(key, self.now_ms(), loading_max) {
            Lookup::Done(result) => Ok(result),
            Lookup::Pending(download) => Err(download),
            Lookup::Claimed(download) => {
                self.parts.store.runtime().spawn_boxed(Arc::clone(self).load_piece(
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
                net::spawn(async move {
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
                self.parts.store.runtime().spawn_boxed(Arc::clone(self).load_piece(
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
            Ok(self.keep(batches, bytes, is_read_ahead).await)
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
        self.throttle(&self.downloads.quota, end - start, per_second).await?;
        let (key, started) = (self.layout().log_key(name, segment), Instant::now());
        let bytes = match stored.is_empty() {
            true => Vec::new(),
            false => self.request(self.parts.store.get(key.clone(), Some(stored))).await?,
        };
        self.downloads.times.observe_duration(started.elapsed());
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
}

impl SegmentIndex {
    /// An estimate of its memory.
    fn weight(&self) -> u64 {
        (size_of_val(&*self.pieces) + self.aborted.size_bytes() + 1024) as u64
    }
}
