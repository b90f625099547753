//! Streams the selected records as a file, partition by partition and oldest first.
//!
//! Invariant: the stream ends normally only after every selected offset was read. After a failure
//! it writes the error as its last line and fails, so that the download fails too.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt, stream};
use record_text::Subjects;

use super::chunk::Chunk;
use super::filter::Filter;
use super::formats::{Format, Source};
use super::page::FetchPart;
use super::ranges::Ranges;
use super::reader::{Reader, decode};
use super::selection::Selection;
use crate::error::{ApiError, Result};

/// Long enough for a failover.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);
/// A fetch is sized to fill one piece; the text of compressed records is many times their size.
const FETCH_BYTES_MIN: usize = 256 << 10;
const FETCH_BYTES_MAX: usize = 2 << 20;
/// The first batches of the next partitions share a fetch, so a small one costs no round trip.
const PREFETCH_PARTITION_COUNT: usize = 64;
const PREFETCH_BYTES: usize = 32 << 10;
/// A piece ends with the batch that exceeds this size.
const PIECE_BYTES: usize = 4 << 20;

pub(crate) struct Export {
    reader: Reader,
    filter: Filter,
    subjects: Option<Arc<Subjects>>,
    format: Format,
    /// No range is empty.
    unread: Ranges,
    /// Chunks at the start of unread ranges.
    fetched: BTreeMap<i32, Chunk>,
    fetch_bytes: usize,
}

impl Export {
    pub(crate) async fn start(
        reader: Reader,
        selection: &Selection,
        format: Format,
    ) -> Result<Self> {
        let filter = selection.filter()?;
        let (mut unread, mut gaps) = selection.ranges(&reader).await?;
        if let Some((partition, message)) = gaps.pop_first() {
            return Err(unreadable(partition, message));
        }
        unread.retain(|_, range| !range.is_empty());
        Ok(Self {
            reader,
            filter,
            subjects: selection.subjects.clone(),
            format,
            unread,
            fetched: BTreeMap::new(),
            fetch_bytes: FETCH_BYTES_MIN,
        })
    }

    /// Returns the number of offsets that remain to be read.
    pub(crate) fn offset_count(&self) -> i64 {
        self.unread.values().map(|range| range.end - range.start).fold(0, i64::saturating_add)
    }

    /// Reads the first piece at once, because only an error before the response reaches the page.
    pub(crate) async fn into_stream(self) -> Result<impl Stream<Item = io::Result<Vec<u8>>>> {
        let format = self.format;
        let (first, rest) = self.next_piece().await?.unzip();
        let rest = stream::iter(rest).flat_map(|rest| stream::try_unfold(rest, Self::next_piece));
        let pieces = stream::iter(first.map(Ok)).chain(rest).flat_map(move |piece| {
            stream::iter(match piece {
                Ok(piece) => vec![Ok(piece)],
                Err(error) => {
                    let message = format!("the export is incomplete: {error}");
                    vec![Ok(format.failure(&message)), Err(io::Error::other(message))]
                }
            })
        });
        // The server flushes when the stream is pending, and discards its buffer at an error.
        Ok(stream::iter([Ok(format.heading())]).chain(pieces).then(|piece| async {
            tokio::task::yield_now().await;
            piece
        }))
    }

    async fn next_piece(mut self) -> Result<Option<(Vec<u8>, Self)>> {
        let Some((partition, mut range)) = self.unread.pop_first() else {
            return Ok(None);
        };
        if !self.fetched.contains_key(&partition) {
            self.fetch(partition, range.start).await?;
        }
        decode(move |walker| {
            let mut piece = Vec::new();
            if let Some(chunk) = self.fetched.remove(&partition).filter(|it| !it.is_empty()) {
                let source =
                    Source { topic: &self.reader.topic, subjects: self.subjects.as_deref() };
                let mut written = Ok(());
                let walked = walker.walk_while(&chunk, range.clone(), |entry| {
                    if written.is_ok() && self.filter.matches(entry) {
                        written =
                            self.format.write((&source, self.filter.decoders()), entry, &mut piece);
                    }
                    piece.len() < PIECE_BYTES && written.is_ok()
                });
                written?;
                let walked = walked.map_err(|error| unreadable(partition, error))?;
                self.filter.check_schemas()?;
                range.start = walked.next_offset;
                let fitting = walked.bytes.saturating_mul(PIECE_BYTES) / piece.len().max(1);
                self.fetch_bytes = fitting.clamp(FETCH_BYTES_MIN, FETCH_BYTES_MAX);
            }
            self.unread.extend((!range.is_empty()).then_some((partition, range)));
            Ok(Some((piece, self)))
        })
        .await?
    }

    async fn fetch(&mut self, partition: i32, offset: i64) -> Result<()> {
        let mut parts = vec![FetchPart { partition, offset, bytes_max: self.fetch_bytes }];
        if self.fetched.is_empty() {
            for (&partition, range) in self.unread.iter().take(PREFETCH_PARTITION_COUNT) {
                parts.push(FetchPart { partition, offset: range.start, bytes_max: PREFETCH_BYTES });
            }
        }
        for (FetchPart { partition, .. }, chunk) in self.reader.read(parts, RETRY_TIMEOUT).await? {
            self.fetched.insert(partition, chunk.map_err(|error| unreadable(partition, error))?);
        }
        Ok(())
    }
}

fn unreadable(partition: i32, cause: impl std::fmt::Display) -> ApiError {
    ApiError::unavailable(format!("read partition {partition}: {cause}"))
}
