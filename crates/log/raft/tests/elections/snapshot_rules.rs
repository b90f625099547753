//! These tests check when a snapshot is due and which snapshots are kept.

use protocol::ids::{LeaderEpoch, Offset};
use protocol::time::Now;
use raft::{OffsetAndEpoch, RetainedSnapshot, SnapshotRetention, SnapshotSchedule, first_to_keep};

const fn at(monotonic_ms: u64) -> Now {
    Now { monotonic_ms, wall_ms: 0 }
}

const fn snapshot(offset: i64, timestamp_ms: i64) -> RetainedSnapshot {
    RetainedSnapshot {
        id: OffsetAndEpoch { offset: Offset(offset), epoch: LeaderEpoch(1) },
        size_bytes: 10,
        last_contained_log_timestamp_ms: timestamp_ms,
    }
}

#[test]
fn a_snapshot_is_due_after_enough_bytes_or_enough_time_with_news() {
    let mut schedule = SnapshotSchedule::new(100, 1000, at(0));
    assert!(!schedule.is_due(at(5000)), "nothing was committed");
    schedule.note_committed(99);
    assert!(!schedule.is_due(at(999)));
    assert!(schedule.is_due(at(1000)));
    schedule.note_committed(1);
    assert!(schedule.is_due(at(1)));
    schedule.note_snapshot(at(1));
    assert!(!schedule.is_due(at(5000)));
}

#[test]
fn an_interval_of_zero_is_none() {
    let mut schedule = SnapshotSchedule::new(100, 0, at(0));
    schedule.note_committed(1);
    assert!(!schedule.is_due(at(u64::MAX)));
}

#[test]
fn snapshots_go_by_size_and_by_age_but_never_the_last_one() {
    let all = [snapshot(10, 100), snapshot(20, 200), snapshot(30, 300)];
    let check = |bytes_max, ms_max, now_ms| {
        let retention = SnapshotRetention { bytes_max, ms_max };
        first_to_keep(&all, 5, retention, now_ms).map(|id| id.offset.0)
    };
    assert_eq!(check(None, None, 10_000), None);
    assert_eq!(check(Some(35), None, 0), None);
    assert_eq!(check(Some(34), None, 0), Some(20));
    assert_eq!(check(Some(24), None, 0), Some(30));
    assert_eq!(check(Some(0), None, 0), Some(30));
    assert_eq!(check(None, Some(50), 150), None);
    assert_eq!(check(None, Some(50), 151), Some(20));
    assert_eq!(check(None, Some(50), 9000), Some(30));
    assert_eq!(first_to_keep(&all[..1], 5, SnapshotRetention::DEFAULT, i64::MAX), None);
}
