//! Finds the first batch after a group's position that has records for the group. A group that has
//! read every record can still be behind the end of its partition, because it does not commit past
//! transaction markers and aborted records.
//!
//! A request can name a partition only once, so the search takes rounds. Each round fetches from
//! the lowest position that is left in each partition. The rounds and the responses are bounded, so
//! if very many groups or partitions are behind, the search returns only some of them.

use std::collections::{BTreeMap, BTreeSet};

use client::fetch::{Chunk, Fetch};
use client::probe::join_all;
use client::{Admin, Error, Purpose, TopicPartition, Uuid};
use protocol::generated::fetch_response::AbortedTransaction;
use protocol::records::BatchHeader;

use crate::TOOL_TIMEOUT;

const ROUND_COUNT_MAX: usize = 8;
const RESPONSE_BYTES_MAX: i32 = 4 << 20;
const PARTITION_BYTES_MAX: i32 = 64 << 10;

/// The place of one reader in a partition.
pub(crate) struct Position<R> {
    pub(crate) reader: R,
    /// The first offset that the reader has not finished.
    pub(crate) offset: i64,
}

type Positions<R> = BTreeMap<TopicPartition, Vec<Position<R>>>;

/// The first batch with unread records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FirstBatch {
    /// The first unread offset.
    pub(crate) offset: i64,
    /// The batch's largest timestamp. It is `None` if the batch has none, or if an open transaction
    /// hides the batch.
    pub(crate) timestamp_ms: Option<i64>,
}

/// The result of one fetch from one partition.
#[derive(Debug, PartialEq, Eq)]
enum Found {
    Batch(FirstBatch),
    /// There is no record to read below this offset.
    NothingBelow(i64),
}

/// Returns each reader with its first batch, or with `None` if it has no record left to read. The
/// readers are in the order of their partitions. Also returns the first failure.
pub(crate) async fn find<R>(
    admin: &Admin,
    mut positions: Positions<R>,
    leader_of: impl Fn(&TopicPartition) -> Option<i32>,
) -> (Vec<(TopicPartition, R, Option<FirstBatch>)>, Option<Error>) {
    let (mut found, mut failure) = (Vec::new(), None);
    for _ in 0..ROUND_COUNT_MAX {
        let mut leaders = BTreeMap::<_, BTreeSet<_>>::new();
        for (id, partition) in positions.keys().filter_map(|it| Some((leader_of(it)?, it))) {
            leaders.entry(id).or_default().insert(partition);
        }
        let fetches = leaders.into_iter().map(|(id, led)| fetch(admin, id, led, &positions));
        let mut remember = |error| _ = failure.get_or_insert(error);
        let responses = join_all(fetches).await.into_iter();
        let chunks =
            Vec::from_iter(responses.filter_map(|it| it.map_err(&mut remember).ok()).flatten());
        // A partition without a response is not fetched again.
        let mut asked = std::mem::take(&mut positions);
        for (partition, chunk) in chunks {
            let (Ok(chunk), Some(mut rest)) =
                (chunk.map_err(&mut remember), asked.remove(&partition))
            else {
                continue;
            };
            let (end, batch) = match search(&chunk) {
                Found::Batch(batch) => (batch.offset + 1, Some(batch)),
                Found::NothingBelow(next) => {
                    rest.iter_mut()
                        .for_each(|position| position.offset = position.offset.max(next));
                    (chunk.high_watermark, None)
                }
            };
            let decided =
                rest.extract_if(.., |position| (position.offset < end) == batch.is_some());
            found.extend(decided.map(|position| (partition.clone(), position.reader, batch)));
            positions.extend((!rest.is_empty()).then_some((partition, rest)));
        }
    }
    found.sort_by(|(one, ..), (other, ..)| one.cmp(other));
    (found, failure)
}

/// Returns the offset of the next record that a `read_committed` consumer at `offset` receives, or
/// `None` if the partition has no such record.
///
/// # Errors
/// Fails if the leader does not respond, or if too many aborted records follow the offset.
pub async fn next_record_offset(
    admin: &Admin,
    partition: &TopicPartition,
    offset: i64,
) -> anyhow::Result<Option<i64>> {
    let positions = [(partition.clone(), vec![Position { reader: (), offset }])].into();
    let leader = admin.cluster().metadata().leader(&partition.topic, partition.partition);
    match find(admin, positions, |_| leader).await {
        (found, _) if !found.is_empty() => Ok(found[0].2.map(|batch| batch.offset)),
        (_, Some(error)) => Err(error.into()),
        _ => anyhow::bail!("no record of {partition} was found near offset {offset}"),
    }
}

async fn fetch<R>(
    admin: &Admin,
    leader_id: i32,
    partitions: BTreeSet<&TopicPartition>,
    positions: &Positions<R>,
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
