//! The choice among manifests.

use super::*;
use crate::Layout;
use crate::SegmentState::{CopyStarted, DeleteStarted};
use crate::notes::RestoreNote;
use crate::recovery::Candidates;

/// Epoch 2 has begun at offset 15, after an unclean election.
fn manifests() -> Vec<RemoteSegment> {
    vec![
        segment(1, 0..10, &[(0, 0)]),
        segment(2, 10..20, &[(0, 10)]),
        segment(3, 20..90, &[(1, 20)]),
        segment(4, 15..30, &[(2, 15)]),
    ]
}

#[test]
fn only_the_logs_own_history_fills_its_gaps() {
    let lineage = log(&[(0, 0), (2, 15)], &[30, 40]).lineage;
    let filling = |recorded| {
        numbers(&Candidates::new(recorded, manifests()).filling(&lineage, Offset(0)..Offset(30)))
    };
    assert_eq!(filling(partition([])), [1, 2, 4]);
    for (state, expected) in [(CopyStarted, &[1, 2, 4][..]), (DeleteStarted, &[2, 4])] {
        assert_eq!(
            filling(partition([RemoteSegment { state, ..manifests().remove(0) }])),
            expected
        );
    }
    assert_eq!(filling(partition(manifests())), [0; 0]);
}

#[test]
fn a_lost_log_continues_after_the_latest_epoch_and_reports_its_gaps() {
    for (missing, gaps) in [(3, vec![]), (2, vec![(10, 15)])] {
        let mut manifests = manifests();
        manifests.retain(|segment| segment.id != Uuid::from_u128(missing));
        let candidates = Candidates::new(partition([]), manifests);
        let last = candidates.ends().remove(0);
        let history = candidates.history(&last, epochs(&[(0, 0), (2, 15)]).into_iter(), Offset(0));
        assert_eq!(history.offsets, Offset(0)..Offset(30));
        assert_eq!(Vec::from_iter(history.gaps().map(|it| (it.start.0, it.end.0))), gaps);
        assert_eq!(history.unrecorded.len(), 3 - gaps.len());
    }
}

#[test]
fn only_a_later_upload_of_an_ended_history_is_a_rival() {
    for (event_ms, expected) in [(7, vec![]), (8, vec![3])] {
        let mut manifests = manifests();
        manifests[2].event_ms = event_ms;
        let candidates = Candidates::new(partition([]), manifests);
        let history = candidates.history(&candidates.ends()[0], std::iter::empty(), Offset(0));
        assert_eq!(numbers(candidates.rival(&history)), expected);
    }
}

fn note(start: i64, epoch: i32) -> RestoreNote {
    RestoreNote { partition_count: 3, start: Offset(start), epoch: LeaderEpoch(epoch) }
}

#[test]
fn a_note_has_a_start_only_while_a_segment_has_deleted_records() {
    let segments = [segment(1, 10..20, &[(1, 10), (2, 15)]), segment(2, 20..30, &[(4, 20)])];
    for (start, expected) in
        [(10, note(0, 0)), (15, note(15, 1)), (16, note(16, 2)), (40, note(40, 4))]
    {
        assert_eq!(RestoreNote::of(&partition(segments.clone()), Offset(start), 3), Some(expected));
        let key = Layout::LocalTieredStorage.note_key(&name(), expected);
        assert_eq!(RestoreNote::parse(&key), Some((0, expected)));
    }
    let unfinished = RemoteSegment { state: CopyStarted, ..segment(1, 0..10, &[(0, 0)]) };
    assert_eq!(RestoreNote::of(&partition([unfinished]), Offset(5), 3), None);
}

#[test]
fn a_note_hides_deleted_records_but_not_later_ones_with_the_same_offsets() {
    for (notes, start) in [
        (vec![], 0),
        (vec![note(12, 0), note(4, 0)], 12),
        (vec![note(80, 1)], 15),
        (vec![note(80, 1), note(17, 2)], 17),
        (vec![note(80, 2)], 30),
    ] {
        let candidates = Candidates::new(partition([]), manifests());
        let epochs = epochs(&[(0, 0), (2, 15)]).into_iter();
        let mut history = candidates.history(&candidates.ends()[0], epochs, Offset(0));
        history.skip_deleted(&notes);
        assert_eq!(history.offsets, Offset(start)..Offset(30), "{notes:?}");
        let count: i64 = history.links.iter().map(|it| it.offsets.end.0 - it.offsets.start.0).sum();
        assert_eq!((count, history.unrecorded.len()), (30 - start, 3));
    }
}
