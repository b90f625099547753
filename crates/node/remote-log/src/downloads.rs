//! Downloads the indexes and pieces of remote segments for their readers, and caches them: indexes
//! in memory, and pieces as `cached_piece` describes.
//!
//! A consumer first gets one piece, which it takes with one fetch. If it returns soon, and while
//! half of the cache is free, it gets whole runs and a read-ahead. So a slow reader, or one of very
//! many partitions, never holds more than it is about to read.
//!
//! Invariant: followers, lookups and repairs wait neither for the consumers' quota nor behind their
//! downloads.

use std::iter::{once, successors};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use exposition::Histogram;
use net::SpawnOnRuntime;
use protocol::Uuid;
use protocol::ids::Offset;
use storage::disk::{as_transfer, in_background};
use tier::Damage;
use tier::pieces::{BatchMap, RUN_BYTES};
use tokio::sync::OnceCell;
use tokio::time::Instant;

use super::bucket::{DownloadedIndex, SegmentIndex, Source};
use super::cache::{Cache, Lookup, Room};
use super::cached_piece::{CachedPiece, MEMORY_BYTES_MAX};
use super::gauges::Operation;
use super::limits::{Pool, Quota};
use super::{RemoteLog, TierError};
use partitions::Download;

const INDEX_BYTES_MAX: u64 = 256 << 20;
const CACHE_BYTES_MIN: u64 = 16 << 20;

/// A segment's id, and the first and the end of the numbers of some pieces.
type Key = (Uuid, usize, usize);

#[derive(Default)]
pub(super) struct Downloads {
    pub(super) indexes: Cache<Uuid, SegmentIndex>,
    pub(super) pieces: Cache<Key, CachedPiece>,
    pub(super) readers: Pool,
    /// Limits the consumers to all of `readers` but one.
    consumers: Pool,
    pub(super) quota: Quota,
    /// The durations of the downloads of pieces.
    pub(super) times: Histogram,
    /// Set once the files of an earlier run are removed.
    pub(super) directory: OnceCell<PathBuf>,
    /// The part of the disk that the pieces may take, as the last download has found it. It is 0
    /// while they are kept in memory.
    pub(super) disk_bytes: AtomicU64,
}

/// The value, or the download to wait for.
pub(super) type Cached<V> = Result<Result<Arc<V>, TierError>, Arc<Download>>;

impl RemoteLog {
    pub(super) fn cached_index(self: &Arc<Self>, source: &Source) -> Cached<SegmentIndex> {
        let room = Room { weight: 0, weight_max: 0, loading_max: usize::MAX };
        let lookup = self.downloads.indexes.demand(source.segment.id, room, self.now_ms());
        cached(lookup, || drop(net::spawn(Arc::clone(self).load_index(source.clone()))))
    }

    /// The pieces that include this one. A streaming reader has just finished the previous ones.
    pub(super) fn cached_piece(
        self: &Arc<Self>,
        source: &Source,
        index: &Arc<SegmentIndex>,
        number: usize,
        is_streaming: bool,
    ) -> Cached<CachedPiece> {
        let (pieces, id, now_ms) = (&self.downloads.pieces, source.segment.id, self.now_ms());
        for key in index.keys_with(id, number) {
            if pieces.peek(key).is_some_and(|it| it.is_broken()) {
                pieces.evict(key);
            }
            if let Some(found) = pieces.get(key, now_ms) {
                return cached(found, || ());
            }
        }
        let rest = number..index.pieces.run_of(number).end;
        if is_streaming && let Some(download) = self.claim_run(source, index, rest, false) {
            return Err(download);
        }
        let (weight, weight_max) = (index.bytes_of(&(number..number + 1)), self.cache_bytes());
        let room = Room { weight, weight_max, loading_max: self.settings().pending_count_max };
        let lookup = pieces.demand((id, number, number + 1), room, now_ms);
        cached(lookup, || self.spawn_download(source, index, number..number + 1, false))
    }

    /// As [`Self::cached_piece`] for a lookup or a repair, which waits for a download of its own.
    pub(super) async fn urgent_piece(
        &self,
        source: &Source,
        index: &SegmentIndex,
        number: usize,
    ) -> Result<Arc<CachedPiece>, TierError> {
        let mut keys = index.keys_with(source.segment.id, number);
        if let Some(piece) =
            keys.find_map(|key| self.downloads.pieces.peek(key).filter(|it| !it.is_broken()))
        {
            return Ok(piece);
        }
        let (batches, bytes) = self.download(source, index, &(number..number + 1)).await?;
        Ok(Arc::new(CachedPiece::in_memory(number..number + 1, batches, bytes, self.now_ms())))
    }

    /// Notes that a consumer has read to the end of these pieces.
    pub(super) fn finish_piece(&self, source: &Source, piece: &CachedPiece) {
        let key = (source.segment.id, piece.numbers.start, piece.numbers.end);
        self.downloads.pieces.finish(key, self.cache_bytes(), self.now_ms());
    }

    /// Downloads `count` runs of a segment from the piece `first` on, as far as there is room.
    /// Returns how many of them the segment has.
    pub(super) fn read_ahead(
        self: &Arc<Self>,
        source: &Source,
        first: usize,
        count: usize,
    ) -> usize {
        let (indexes, id) = (&self.downloads.indexes, source.segment.id);
        let Some(index) = indexes.peek(id) else {
            let room =
                Room { weight: 0, weight_max: 0, loading_max: self.settings().download_count_max };
            if indexes.claim(id, room, self.now_ms()).is_some() {
                let (remote_log, source) = (Arc::clone(self), source.clone());
                net::spawn(async move {
                    Arc::clone(&remote_log).load_index(source.clone()).await;
                    if remote_log.downloads.indexes.peek(id).is_some() {
                        remote_log.read_ahead(&source, first, count);
                    }
                });
            }
            return source.segment.size.div_ceil(RUN_BYTES) as usize;
        };
        let rest_from = |first: usize| {
            (first < index.pieces.count()).then(|| first..index.pieces.run_of(first).end)
        };
        let runs =
            Vec::from_iter(successors(rest_from(first), |run| rest_from(run.end)).take(count));
        for run in &runs {
            self.claim_run(source, &index, run.clone(), true);
        }
        runs.len()
    }

    /// Downloads indexes as one of the readers, without the cache.
    pub(super) async fn fetch_index(&self, source: &Source) -> Result<DownloadedIndex, TierError> {
        let _permit = self.downloads.readers.enter(self.settings().download_count_max).await;
        let loaded = self.bucket.index(source).await;
        self.note_download(source, None, loaded.as_ref().map(|it| it.size));
        loaded
    }

    /// The limit of the cached pieces.
    fn cache_bytes(&self) -> u64 {
        let disk_bytes = self.downloads.disk_bytes.load(Ordering::Relaxed);
        let available = if disk_bytes == 0 { MEMORY_BYTES_MAX } else { disk_bytes };
        available.min(self.parts.store_config.cache_bytes).max(CACHE_BYTES_MIN)
    }

    fn claim_run(
        self: &Arc<Self>,
        source: &Source,
        index: &Arc<SegmentIndex>,
        numbers: Range<usize>,
        is_read_ahead: bool,
    ) -> Option<Arc<Download>> {
        let settings = self.settings();
        let loading_max =
            if is_read_ahead { settings.download_count_max } else { settings.pending_count_max };
        let room = Room {
            weight: index.bytes_of(&numbers),
            weight_max: self.cache_bytes() / 2,
            loading_max,
        };
        let key = (source.segment.id, numbers.start, numbers.end);
        let download = self.downloads.pieces.claim(key, room, self.now_ms())?;
        self.spawn_download(source, index, numbers, is_read_ahead);
        Some(download)
    }

    fn spawn_download(
        self: &Arc<Self>,
        source: &Source,
        index: &Arc<SegmentIndex>,
        numbers: Range<usize>,
        is_read_ahead: bool,
    ) {
        let (remote_log, source, index) = (Arc::clone(self), source.clone(), Arc::clone(index));
        self.bucket.runtime().spawn_boxed(async move {
            let key = (source.segment.id, numbers.start, numbers.end);
            let load = remote_log.load_for_consumer(&source, &index, numbers, is_read_ahead);
            let loaded = match is_read_ahead {
                true => in_background(Box::pin(load)).await,
                false => as_transfer(Box::pin(load)).await,
            };
            let weight = loaded.as_ref().map_or(0, |piece| piece.batches.size as u64);
            let (now_ms, weight_max) = (remote_log.now_ms(), remote_log.cache_bytes());
            remote_log.downloads.pieces.put(key, loaded.map(|it| (it, weight)), now_ms, weight_max);
        });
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

    async fn load_for_consumer(
        &self,
        source: &Source,
        index: &SegmentIndex,
        numbers: Range<usize>,
        is_read_ahead: bool,
    ) -> Result<CachedPiece, TierError> {
        let settings = self.settings();
        let range = index.pieces.span(&numbers).download_range(&source.segment);
        let Range { start, end } = index.chunks.stored_range(&range);
        self.throttle(&self.downloads.quota, end - start, settings.fetch_bytes_per_second).await?;
        let _permit = self.downloads.consumers.enter(settings.download_count_max.max(2) - 1).await;
        let (batches, bytes) = self.download(source, index, &numbers).await?;
        let piece = CachedPiece::in_memory(numbers, batches, bytes, self.now_ms());
        Ok(self.keep(piece, is_read_ahead).await)
    }

    async fn download(
        &self,
        source: &Source,
        index: &SegmentIndex,
        numbers: &Range<usize>,
    ) -> Result<(BatchMap, Vec<u8>), TierError> {
        let _permit = self.downloads.readers.enter(self.settings().download_count_max).await;
        let started = Instant::now();
        let loaded = self.bucket.records(source, index, numbers).await;
        self.note_download(source, Some(numbers.start), loaded.as_ref().map(|(it, _)| it.size));
        let (batches, bytes) = loaded?;
        self.downloads.times.observe_duration(started.elapsed());
        let end = u32::try_from(batches.end_offset.0 - source.segment.offsets.start.0).unwrap_or(0);
        index.piece_ends[numbers.end - 1].store(end, Ordering::Relaxed);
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
    /// Whether an earlier download has shown that a piece has no batch from `offset` on.
    pub(super) fn ends_before(&self, source: &Source, number: usize, offset: Offset) -> bool {
        let end = self.piece_ends[number].load(Ordering::Relaxed);
        end > 0 && source.segment.offsets.start.plus(end.into()) <= offset
    }

    /// The keys under which the cache may have a piece: alone, or with the rest of its run.
    fn keys_with(&self, id: Uuid, number: usize) -> impl Iterator<Item = Key> {
        let run = self.pieces.run_of(number);
        let rests = (run.start..=number).map(move |first| (id, first, run.end));
        once((id, number, number + 1)).chain(rests)
    }

    fn bytes_of(&self, numbers: &Range<usize>) -> u64 {
        let Range { start, end } = self.pieces.span(numbers).bytes;
        end - start
    }

    /// An estimate of its memory.
    fn weight(&self) -> u64 {
        let pieces = self.pieces.size_bytes() + size_of_val(&*self.piece_ends);
        (pieces + self.aborted.size_bytes() + 1024) as u64
    }
}

/// Calls `download` if the lookup has claimed the value.
fn cached<V>(lookup: Lookup<V>, download: impl FnOnce()) -> Cached<V> {
    match lookup {
        Lookup::Done(result) => Ok(result),
        Lookup::Pending(pending) => Err(pending),
        Lookup::Claimed(pending) => {
            download();
            Err(pending)
        }
    }
}
