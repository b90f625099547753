//! Tests of the decisions and the formats.

mod decisions;
mod deletions;
mod formats;
mod ownership;
mod recovery;
mod uploads;

use std::ops::Range;
use std::sync::Arc;

use protocol::Uuid;
use protocol::generated::remote_log::RemoteLogRecord;
use protocol::ids::{BrokerId, LeaderEpoch, Offset};
use protocol::wire::Writer;

use crate::{
    Limits, Lineage, LocalLog, LocalSegment, PartitionName, RemoteMetadata, RemotePartition,
    RemoteSegment, SegmentState,
};

fn name() -> PartitionName {
    let topic_id = Uuid::from_u128(0x0123_4567_89ab_cdef_fedc_ba98_7654_3211);
    PartitionName { topic_id, topic: "t".parse().unwrap(), partition: 0 }
}

fn epochs(starts: &[(i32, i64)]) -> Vec<(LeaderEpoch, Offset)> {
    starts.iter().map(|(epoch, start)| (LeaderEpoch(*epoch), Offset(*start))).collect()
}

/// A copied segment with ten bytes for each offset, whose timestamps are its offsets.
fn segment(id: u128, offsets: Range<i64>, starts: &[(i32, i64)]) -> RemoteSegment {
    RemoteSegment {
        id: Uuid::from_u128(id),
        offsets: Offset(offsets.start)..Offset(offsets.end),
        epochs: epochs(starts),
        size: 10 * (offsets.end - offsets.start) as u64,
        max_timestamp_ms: offsets.end - 1,
        has_aborts: false,
        custom_metadata: None,
        state: SegmentState::CopyFinished,
        broker: BrokerId(1),
        event_ms: 7,
    }
}

fn partition(segments: impl IntoIterator<Item = RemoteSegment>) -> RemotePartition {
    let mut partition = RemotePartition::new(name());
    segments.into_iter().for_each(|segment| partition.put(segment));
    partition
}

/// A log from offset 0, whose local segments lie between these offsets.
fn log(starts: &[(i32, i64)], bounds: &[i64]) -> LocalLog {
    let local = Offset(bounds[0])..Offset(bounds[bounds.len() - 1]);
    let segments = bounds.windows(2).map(|it| LocalSegment {
        offsets: Offset(it[0])..Offset(it[1]),
        size: 10 * (it[1] - it[0]) as u64,
        newest_ms: it[1] - 1,
    });
    LocalLog {
        lineage: Lineage::new(epochs(starts).into_iter(), local.clone()),
        leader_epoch: LeaderEpoch(9),
        log_start: Offset::ZERO,
        local_start: local.start,
        segments: segments.collect(),
        retention: Limits::default(),
        late_after_ms: None,
        now_ms: 100,
    }
}

fn apply(metadata: &mut RemoteMetadata, record: &RemoteLogRecord) {
    let mut value = Writer::new();
    record.encode_frame(&mut value, 0).unwrap();
    metadata.apply(value.buffer()).unwrap();
}

fn numbers<'a>(segments: impl IntoIterator<Item = &'a Arc<RemoteSegment>>) -> Vec<u8> {
    segments.into_iter().map(|segment| segment.id.as_bytes()[15]).collect()
}
