//! Tests of the decisions and the formats.

mod decisions;
mod formats;

use std::ops::Range;

use protocol::Uuid;
use protocol::ids::{BrokerId, LeaderEpoch, Offset};

use crate::{PartitionName, RemoteSegment, SegmentState};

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
