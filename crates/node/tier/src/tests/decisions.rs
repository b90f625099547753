//! Look-ups, retention and the replay.

use protocol::ErrorCode;

use super::deletions::obsolete;
use super::*;
use crate::Damage;
use crate::SegmentState::{CopyFinished, CopyStarted, DeleteFinished, DeleteStarted};
use crate::uploads::{Holder, OtherReplica};

/// Epoch 2 has begun at offset 15, after an unclean election.
fn diverged() -> (RemotePartition, LocalLog) {
    let segments = [
        segment(1, 0..10, &[(0, 0)]),
        segment(2, 10..20, &[(0, 10)]),
        segment(3, 20..90, &[(1, 20)]),
        segment(4, 15..30, &[(2, 15)]),
    ];
    (partition(segments), log(&[(0, 0), (2, 15)], &[30, 40]))
}

#[test]
fn only_the_records_of_the_logs_own_history_are_found() {
    let (partition, log) = diverged();
    let links = partition.chain(&log.lineage, Offset(5));
    let links =
        links.map(|it| (it.segment.id.as_bytes()[15], it.offsets.start.0..it.offsets.end.0));
    assert_eq!(Vec::from_iter(links), [(1, 5..10), (2, 10..15), (4, 15..30)]);
    let intact_end = |offset| partition.intact_end(&log.lineage, Offset(offset)).0;
    assert_eq!([0, 12, 15, 30].map(intact_end), [10, 12, 30, 30]);
}

#[test]
fn an_ended_history_is_deleted_once_the_log_has_expired() {
    let (partition, mut log) = diverged();
    (log.retention.ms, log.log_start) = (Some(5), Offset(15));
    assert_eq!(obsolete(&partition, &log), [1]);
    log.log_start = partition.retained_start(&log);
    assert_eq!((log.log_start, obsolete(&partition, &log)), (Offset(30), vec![1, 2, 4, 3]));
}

#[test]
fn a_segment_that_was_long_overdue_at_its_upload_ages_from_the_upload() {
    // The newest timestamp is 9, and the retention is 20.
    for (late_after_ms, event_ms, now_ms, is_kept) in [
        (Some(40), 90, 110, true),
        (Some(40), 90, 111, false),
        (Some(40), 49, 50, false),
        (Some(40), i64::MAX, 110, false),
        (None, 90, 91, false),
    ] {
        let partition = partition([RemoteSegment { event_ms, ..segment(1, 0..10, &[(0, 0)]) }]);
        let mut log = LocalLog { late_after_ms, now_ms, ..log(&[(0, 0)], &[10, 20]) };
        log.retention.ms = Some(20);
        assert_eq!(partition.retained_start(&log) == Offset(0), is_kept, "{event_ms} {now_ms}");
    }
}

#[test]
fn no_byte_counts_twice_towards_retention() {
    let failed = RemoteSegment { state: CopyStarted, ..segment(9, 10..20, &[(0, 10)]) };
    let overlapping = [(1, 0..10), (2, 10..20), (3, 15..30)]
        .map(|(id, it)| segment(id, it.clone(), &[(0, it.start)]));
    let partition = partition(overlapping.into_iter().chain([failed]));
    let mut log = log(&[(0, 0)], &[5, 15, 30, 40]);
    for bytes in 0..=400 {
        log.retention.bytes = Some(bytes);
        let kept_bytes = 10 * (40 - partition.retained_start(&log).0) as u64;
        assert!(kept_bytes >= bytes && (bytes > 200 || kept_bytes < 400), "{bytes}: {kept_bytes}");
    }
}

#[test]
fn the_start_follows_deletions_but_not_a_gap_in_the_metadata() {
    let (mut partition, log) =
        (partition([segment(2, 10..20, &[(0, 10)])]), log(&[(0, 0)], &[20, 30]));
    assert_eq!(partition.retained_start(&log), Offset(0));
    let unfinished = RemoteSegment { state: CopyStarted, ..segment(1, 0..10, &[(0, 0)]) };
    assert!(partition.is_only_copy(&log, &unfinished));
    partition.put(segment(1, 0..10, &[(0, 0)]));
    assert!(!partition.is_only_copy(&log, &unfinished));
    partition.put(RemoteSegment { state: DeleteStarted, ..unfinished });
    assert_eq!(partition.retained_start(&log), Offset(10));
}

#[test]
fn a_damaged_segment_is_deleted_only_after_its_replacement() {
    let (mut partition, log) =
        (partition([segment(1, 0..10, &[(0, 0)])]), log(&[(0, 0)], &[0, 10, 20]));
    partition.set_damage(Uuid::from_u128(1), Some(Damage { piece: None, reason: String::new() }));
    assert_eq!(partition.intact_end(&log.lineage, Offset(0)), Offset(0));
    assert_eq!(obsolete(&partition, &log), [0; 0]);
    partition.put(segment(2, 0..10, &[(0, 0)]));
    assert_eq!(obsolete(&partition, &log), [1]);
}

#[test]
fn lost_epochs_are_taken_from_the_latest_history() {
    let (partition, _) = diverged();
    let earlier = partition.earlier_epochs(&log(&[(3, 30)], &[30, 40]).lineage, Offset(0));
    assert_eq!(earlier, epochs(&[(2, 15), (0, 10), (0, 0)]));
}

#[test]
fn a_segment_is_copied_when_it_is_closed_stable_and_past_one_lag() {
    let log = log(&[(0, 0)], &[0, 10, 20, 30, 40]);
    for (last_stable, ms, bytes, expected) in [
        (40, Some(0), None, 30),
        (29, Some(0), None, 20),
        (40, Some(85), None, 10),
        (40, Some(85), Some(200), 20),
        (40, None, None, 5),
    ] {
        let end = log.copyable_end(Offset(5), Offset(last_stable), Limits { ms, bytes });
        assert_eq!(end, Offset(expected), "{last_stable} {ms:?} {bytes:?}");
    }
}

#[test]
fn the_replay_ignores_repeated_and_stale_records_and_survives_a_snapshot() {
    let mut metadata = RemoteMetadata::new(Uuid::from_u128(5), 3);
    for (state, expected) in [
        (CopyFinished, None),
        (CopyStarted, Some(CopyStarted)),
        (CopyFinished, Some(CopyFinished)),
        (CopyStarted, Some(CopyFinished)),
        (DeleteFinished, Some(CopyFinished)),
        (DeleteStarted, Some(DeleteStarted)),
        (CopyFinished, Some(DeleteStarted)),
        (DeleteFinished, None),
    ] {
        let mut value = Writer::new();
        RemoteSegment { state, ..segment(1, 0..10, &[(0, 0)]) }
            .record(&name())
            .encode_frame(&mut value, 0)
            .unwrap();
        metadata.apply(value.buffer()).unwrap();
        assert!(metadata.apply(&value.buffer()[..20]).is_err());
        let mut snapshot = metadata.to_snapshot().unwrap();
        let restored = RemoteMetadata::from_snapshot(&snapshot).unwrap();
        assert_eq!(restored.to_snapshot().unwrap(), snapshot);
        let found = restored.get(name().topic_id, 0).and_then(|it| it.get(Uuid::from_u128(1)));
        assert_eq!(found.map(|it| it.state), expected, "{state:?}");
        snapshot[20] ^= 1;
        assert!(RemoteMetadata::from_snapshot(&snapshot).is_err());
    }
}

#[test]
fn only_a_gap_that_no_upload_has_passed_is_uncopied() {
    let gap = |segments: &[Range<i64>], local_start| {
        let segments =
            (1..).zip(segments).map(|(id, it)| segment(id, it.clone(), &[(0, it.start)]));
        let log = log(&[(0, 0)], &[local_start, 40]);
        let gap = partition(segments).uncopied_gap(&log.lineage, log.log_start..log.local_start);
        gap.map(|gap| gap.start.0..gap.end.0)
    };
    assert_eq!([0, 20].map(|start| gap(&[], start)), [None, Some(0..20)]);
    assert_eq!([5, 10, 20].map(|start| gap(&[0..5, 5..10], start)), [None, None, Some(10..20)]);
    assert_eq!(gap(&[0..10, 20..30], 20), None);
}

#[test]
fn lost_records_are_given_up_only_if_every_replica_lacks_them() {
    let (gap, beyond) = (Err(ErrorCode::KAFKA_STORAGE_ERROR), Err(ErrorCode::OFFSET_OUT_OF_RANGE));
    let broker = BrokerId(2);
    let lacking = OtherReplica {
        broker: BrokerId(1),
        is_in_sync: true,
        first: gap,
        last: gap,
        is_serving: true,
    };
    for (is_in_sync, first, last, expected) in [
        (true, gap, gap, None),
        (false, beyond, beyond, None),
        (true, gap, Ok(true), Some(Holder::Successor(broker))),
        (false, Ok(true), Ok(true), Some(Holder::Awaited(broker))),
        (false, Ok(true), beyond, Some(Holder::Awaited(broker))),
        (true, Ok(false), Ok(false), Some(Holder::Awaited(broker))),
        (true, gap, Err(ErrorCode::NETWORK_EXCEPTION), Some(Holder::Awaited(broker))),
    ] {
        let other = OtherReplica { broker, is_in_sync, first, last, ..lacking };
        assert_eq!(Holder::among(&[other, lacking]), expected, "{other:?}");
    }
    let (other, last) = (OtherReplica { broker, ..lacking }, Ok(true));
    let second = |other| Holder::among(&[lacking, other]);
    assert_eq!(second(OtherReplica { last, ..other }), Some(Holder::Electable(broker)));
    assert_eq!(second(OtherReplica { is_serving: false, ..other }), Some(Holder::Awaited(broker)));
}

#[test]
fn one_large_segment_does_not_widen_the_search_among_small_ones() {
    let small =
        (100_000..101_000).map(|it| segment(it as u128, 10 * it..10 * it + 10, &[(0, 10 * it)]));
    let partition = partition(small.chain([segment(1, 0..1_000_000, &[(0, 0)])]));
    assert_eq!(partition.near(Offset(1_009_995)).count(), 3);
}
