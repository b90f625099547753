//! All requests to the object store, each with a timeout. The broker and `klamm tier` read a
//! segment through the same functions.
//!
//! Invariants:
//! - The store is private to this module, which deletes only the keys of a [`Deletion`].
//! - Indexes and records are returned only after their verification.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::time::Duration;

use futures_util::future::try_join_all;
use futures_util::{StreamExt, TryStreamExt, stream};
use objects::{Listing, Replaced, Store, StoreError, StoreFuture, Upload, Version};
use protocol::Uuid;
use protocol::ids::Offset;
use storage::checkpoint::WholeFile;
use storage::leader_epochs::LeaderEpochs;
use storage::producer_state::ProducerSnapshot;
use storage::transaction_index::TransactionIndex;
use tier::deletion::Deletion;
use tier::notes::RestoreNote;
use tier::pieces::{BatchMap, Pieces};
use tier::recovery::{Candidates, History};
use tier::{Chunks, Layout, Loss, Malformed, Origin, PartitionName, RemoteSegment};
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::{Cause, TierError};

/// Bounds a request whatever the store does, also on a hanging file system.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(300);
const PROBE_TIMEOUT: Duration = Duration::from_secs(30);
/// The manifests that are downloaded at a time.
const MANIFEST_COUNT_MAX: usize = 16;
/// A history ends with one of so many latest segments, if the later ones are damaged.
const END_COUNT_MAX: usize = 3;

pub struct Bucket {
    store: Arc<dyn Store>,
    layout: Layout,
    /// Interrupts all requests when a broker stops.
    end: Option<watch::Receiver<bool>>,
}

/// A segment with the partition that it belongs to.
#[derive(Debug, Clone)]
pub struct Source {
    pub name: PartitionName,
    pub segment: Arc<RemoteSegment>,
}

/// The part of a segment's indexes that readers need.
pub struct SegmentIndex {
    pub pieces: Pieces,
    pub losses: Vec<Loss>,
    pub aborted: TransactionIndex,
    /// For each piece that has been downloaded, its end offset relative to the segment's start, or
    /// else 0. Without it, a read at the start of a piece would need the previous one too.
    pub(crate) piece_ends: Vec<AtomicU32>,
    pub(crate) chunks: Chunks,
    /// The start of the first transaction that is open at the end of the segment.
    pub(crate) first_open_offset: Option<Offset>,
}

/// The indexes of a segment, with the state at its end, which is too large to be cached.
pub struct DownloadedIndex {
    pub index: SegmentIndex,
    pub producers: ProducerSnapshot,
    pub epochs: LeaderEpochs,
    pub(crate) size: usize,
}

/// The segments that a folder's manifests describe.
#[derive(Debug, Default)]
pub struct Manifests {
    pub segments: Vec<RemoteSegment>,
    /// The keys of the other manifests, each with its fault.
    pub unreadable: Vec<(String, String)>,
}

impl Bucket {
    pub const fn new(store: Arc<dyn Store>, layout: Layout) -> Self {
        Self { store, layout, end: None }
    }

    pub(crate) fn ending_with(self, end: watch::Receiver<bool>) -> Self {
        Self { end: Some(end), ..self }
    }

    pub const fn layout(&self) -> &Layout {
        &self.layout
    }

    /// # Errors
    /// When the store fails.
    pub async fn list(&self, folder: String) -> Result<Listing, TierError> {
        self.request(self.store.list(folder)).await
    }

    /// The keys of the objects and folders directly in a folder.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn children(&self, folder: &str) -> Result<BTreeSet<String>, TierError> {
        self.request(self.store.children(folder.to_owned())).await
    }

    /// Reads the manifests of the complete segments in a listing of the partition's folder below
    /// the prefix of `layout`.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn manifests(
        &self,
        (layout, name): (&Layout, &PartitionName),
        listing: &Listing,
        is_wanted: impl Fn(Uuid) -> bool,
    ) -> Result<Manifests, TierError> {
        let mut keys = Vec::from_iter(listing.keys().cloned());
        keys.retain(|key| {
            Layout::is_complete_manifest(key, |key| listing.contains_key(key))
                && Layout::segment_id(key).is_some_and(&is_wanted)
        });
        let read = stream::iter(keys).map(|key| async move {
            match self.request(self.store.get(key.clone(), None)).await {
                Ok(bytes) => Ok(layout.segment_of(name, &key, &bytes).map_err(|it| (key, it.0))),
                Err(TierError::Damaged(reason)) => Ok(Err((key, reason))),
                Err(error) => Err(error),
            }
        });
        let (mut read, mut manifests) = (read.buffered(MANIFEST_COUNT_MAX), Manifests::default());
        while let Some(manifest) = read.try_next().await? {
            match manifest {
                Ok(segment) => manifests.segments.push(segment),
                Err(fault) => manifests.unreadable.push(fault),
            }
        }
        Ok(manifests)
    }

    /// The most complete history among the candidates, and the indexes of its last segment.
    ///
    /// # Errors
    /// When the store fails, or all of the latest segments are damaged.
    pub async fn history(
        &self,
        name: &PartitionName,
        candidates: &Candidates,
        log_start: Offset,
    ) -> Result<Option<(History, DownloadedIndex)>, TierError> {
        let mut outcome = Ok(None);
        for segment in candidates.ends().into_iter().take(END_COUNT_MAX) {
            let source = Source { name: name.clone(), segment };
            match self.index(&source).await {
                Ok(index) => {
                    let history =
                        candidates.history(&source.segment, index.epochs.iter(), log_start);
                    return Ok(Some((history, index)));
                }
                Err(error @ TierError::Damaged(_)) => outcome = outcome.and(Err(error)),
                Err(error) => return Err(error),
            }
        }
        outcome
    }

    /// # Errors
    /// When the store fails, or an object is missing or corrupt.
    pub async fn index(
        &self,
        Source { name, segment }: &Source,
    ) -> Result<DownloadedIndex, TierError> {
        let mut requests = Vec::new();
        for key in self.layout.index_keys(name, segment) {
            requests.push(self.request(self.store.get(key, None)));
        }
        let objects = try_join_all(requests).await?;
        let size = objects.iter().map(Vec::len).sum();
        let (indexes, chunks) = self.layout.decode_indexes(segment, objects)?;
        let [offsets, times, producers, epochs, aborted] = &indexes;
        let pieces = Pieces::new(segment, offsets, times, chunks.piece_bytes())?;
        let mut producers = ProducerSnapshot::decode(producers).map_err(Malformed::new)?;
        if segment.origin() != Origin::Uploaded {
            producers.forget_identities();
        }
        let mut epochs = LeaderEpochs::decode(epochs).map_err(Malformed::new)?;
        epochs.truncate_from_end(segment.offsets.end);
        let index = SegmentIndex {
            piece_ends: (0..pieces.count()).map(|_| AtomicU32::new(0)).collect(),
            pieces,
            losses: segment.losses(),
            chunks,
            aborted: TransactionIndex::decode(segment.offsets.start, aborted)
                .map_err(Malformed::new)?,
            first_open_offset: producers.first_open_offset(),
        };
        Ok(DownloadedIndex { index, producers, epochs, size })
    }

    /// The batches of some pieces of one run.
    ///
    /// # Errors
    /// When the store fails, or the object is missing or corrupt.
    pub async fn records(
        &self,
        Source { name, segment }: &Source,
        index: &SegmentIndex,
        numbers: &Range<usize>,
    ) -> Result<(BatchMap, Vec<u8>), TierError> {
        let span = index.pieces.span(numbers);
        let (range, key) = (span.download_range(segment), self.layout.log_key(name, segment));
        let corrupt = |error: Malformed| TierError::Damaged(format!("the object {key}: {error}"));
        let mut bytes = Vec::new();
        if !range.is_empty() {
            let stored = Some(index.chunks.stored_range(&range));
            let stored = self.request(self.store.get(key.clone(), stored)).await?;
            bytes = index.chunks.decode(&range, stored).map_err(corrupt)?;
        }
        let batches = span.verify(segment, &bytes).map_err(corrupt)?;
        bytes.truncate(batches.size);
        Ok((batches, bytes))
    }

    /// Succeeds if the store has the object with the segment's batches.
    pub(crate) async fn find(&self, Source { name, segment }: &Source) -> Result<(), TierError> {
        self.request(self.store.get(self.layout.log_key(name, segment), Some(0..1))).await.map(drop)
    }

    pub(crate) async fn probe(&self) -> Result<(), TierError> {
        let listing = self.list(format!("{}klamm-probe", self.layout.prefix()));
        timeout(PROBE_TIMEOUT, listing).await.map_err(silence)?.map(drop)
    }

    /// Returns an empty listing if the broker may not list objects. Aiven's plugin does not need
    /// that permission, and retention must work without it. The probe reports its absence.
    pub(crate) async fn list_if_allowed(&self, folder: String) -> Result<Listing, TierError> {
        let listing = async {
            match self.store.list(folder).await {
                Err(StoreError::Unlistable(_)) => Ok(Listing::new()),
                listing => listing,
            }
        };
        self.request(Box::pin(listing)).await
    }

    /// The restore notes of a partition below the prefix of `layout`.
    pub(crate) async fn notes(
        &self,
        layout: &Layout,
        name: &PartitionName,
    ) -> Result<Vec<RestoreNote>, TierError> {
        let listing = self.list_if_allowed(layout.notes_folder(name)).await?;
        Ok(listing.keys().filter_map(|key| Some(RestoreNote::parse(key)?.1)).collect())
    }

    pub(crate) fn expect_folders(&self, folders: Vec<String>) {
        self.store.expect_folders(folders);
    }

    pub(crate) fn create(&self, key: String) -> Box<dyn Upload> {
        self.store.create(key)
    }

    pub(crate) async fn get_versioned(
        &self,
        key: &str,
    ) -> Result<Option<(Vec<u8>, Version)>, TierError> {
        self.request(self.store.get_versioned(key.to_owned())).await
    }

    pub(crate) async fn replace(
        &self,
        key: &str,
        bytes: Vec<u8>,
        read: Option<Version>,
    ) -> Result<Replaced, TierError> {
        self.request(self.store.replace(key.to_owned(), bytes, read)).await
    }

    pub(crate) async fn delete(&self, deletion: &Deletion) -> Result<(), TierError> {
        match deletion.keys() {
            [] => Ok(()),
            keys => self.request(self.store.delete(keys.to_vec())).await,
        }
    }

    /// The runtime for work on the bytes of transfers.
    pub(crate) fn runtime(&self) -> Handle {
        self.store.runtime()
    }

    pub(crate) async fn request<T>(&self, request: StoreFuture<'_, T>) -> Result<T, TierError> {
        let ended = async {
            match self.end.clone() {
                Some(mut end) => _ = end.wait_for(|end| *end).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            () = ended => Err(TierError::Interrupted),
            response = timeout(REQUEST_TIMEOUT, request) => Ok(response.map_err(silence)??),
        }
    }
}

fn silence(_: tokio::time::error::Elapsed) -> TierError {
    TierError::Failed(Cause::Store, "the store does not respond".to_owned())
}
