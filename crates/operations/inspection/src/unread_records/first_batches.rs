//! Finds the first batch after a group's position that has records for the group. A group that has
//! read every record can still be behind the end of its partition, because it does not commit past
//! transaction markers and aborted records.
//!
//! A request can name a partition only once, so the search takes rounds. Each round fetches from
//! the lowest position that is left in each partition. The rounds and the responses are bounded, so
//! if very many groups or partitions are behind, the search returns only some of them.

use std::collections::BTreeSet;

use client::fetch::{Chunk, Fetch};
use client::probe::join_all;
use client::{Admin, Error, Purpose, TopicPartition, Uuid};
use protocol::generated::fetch_response::AbortedTransaction;
use protocol::records::BatchHeader;

use super::Check;
use super::positions::{Position, Positions};
use crate::TOOL_TIMEOUT;

const ROUND_COUNT_MAX: usize = 8;
const RESPONSE_BYTES_MAX: i32 = 4 << 20;
const PARTITION_BYTES_MAX: i32 = 64 << 10;

/// The first batch with unread records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct FirstBatch {
    /// The first unread offset.
    pub(super) offset: i64,
    /// The batch's largest timestamp. It is `None` if the batch has none, or if an open transaction
    /// hides the batch.
    pub(super) timestamp_ms: Option<i64>,
}

/// The result of one fetch from one partition.
#[derive(Debug, PartialEq, Eq)]
enum Found {
    Batch(FirstBatch),
    /// There is no record to read below this offset.
    NothingBelow(i64),
}

impl Check<'_> {
    /// Returns the positions that have unread records, in the order of their partitions.
    pub(super) async fn first_batches(
        &mut self,
        mut positions: Positions,
    ) -> Vec<(TopicPartition, Position, FirstBatch)> {
        let mut unread = Vec::new();
        for _ in 0..ROUND_COUNT_MAX {
            let leaders = self.by_leader(positions.keys()).into_iter();
            let fetches = leaders.map(|(id, (_, led))| fetch(self.admin, id, led, &positions));
            let responses = join_all(fetches).await.into_iter();
            let chunks = Vec::from_iter(responses.filter_map(|it| self.succeeded(it)).flatten());
            // A partition without a response is not fetched again.
            let mut asked = std::mem::take(&mut positions);
            for (partition, chunk) in chunks {
                let (Some(chunk), Some(mut rest)) =
                    (self.succeeded(chunk), asked.remove(&partition))
                else {
                    continue;
                };
                match search(&chunk) {
                    Found::Batch(batch) => {
                        let before = rest.extract_if(.., |it| it.offset <= batch.offset);
                        unread.extend(before.map(|it| (partition.clone(), it, batch)));
                    }
                    Found::NothingBelow(next) => rest.retain_mut(|position| {
                        position.offset = position.offset.max(next);
                        position.offset < chunk.high_watermark
                    }),
                }
                positions.extend((!rest.is_empty()).then_some((partition, rest)));
            }
        }
        unread.sort_by(|(one, ..), (other, ..)| one.cmp(other));
        unread
    }
}

async fn fetch(
    admin: &Admin,
    leader_id: i32,
    partitions: BTreeSet<&TopicPartition>,
    positions: &Positions,
) -> client::Result<Vec<(TopicPartition, client::Result<Chunk>)>> {
    let mut fetch = Fetch::new(RESPONSE_BYTES_MAX, true);
    for &partition in &partitions {
        let lowest = positions[partition].iter().map(|position| position.offset).min().unwrap_or(0);
        let (topic, index) = ((&*partition.topic, Uuid::ZERO), (partition.partition, -1));
        fetch.add(topic, index, lowest, PARTITION_BYTES_MAX);
    }
    let connection = admin.cluster().connection(leader_id, Purpose::CONTROL).await?;
    let outcome = fetch.send(&connection, TOOL_TIMEOUT).await?;
    let chunks = partitions.into_iter().zip(outcome.chunks).filter_map(|(partition, chunk)| {
        Some((partition.clone(), chunk?.map_err(|code| Error::broker(code, None))))
    });
    Ok(chunks.collect())
}

fn search(chunk: &Chunk) -> Found {
    if (chunk.last_stable_offset..chunk.high_watermark).contains(&chunk.offset) {
        return Found::Batch(FirstBatch { offset: chunk.offset, timestamp_ms: None });
    }
    search_batches(&chunk.batches, chunk.offset, chunk.aborted.as_deref().unwrap_or_default())
}

/// Needs only the header of the last batch, which may be truncated. `aborted` is sorted.
fn search_batches(mut bytes: &[u8], mut offset: i64, aborted: &[AbortedTransaction]) -> Found {
    let (mut aborted, mut aborting) = (aborted.iter().peekable(), BTreeSet::new());
    while let Ok(header) = BatchHeader::decode_stored(bytes, offset) {
        while let Some(begun) = aborted.next_if(|it| it.first_offset <= header.last_offset()) {
            aborting.insert(begun.producer_id);
        }
        if header.attributes.is_control() {
            aborting.remove(&header.producer_id);
        } else if header.record_count > 0 && !aborting.contains(&header.producer_id) {
            let timestamp_ms = Some(header.max_timestamp_ms).filter(|it| *it >= 0);
            return Found::Batch(FirstBatch {
                offset: offset.max(header.base_offset),
                timestamp_ms,
            });
        }
        offset = offset.max(header.next_offset());
        bytes = bytes.get(header.size().max(1)..).unwrap_or_default();
    }
    Found::NothingBelow(offset)
}
