//! These tests check what a leader records about the progress of an observer.

use protocol::ids::Offset;
use protocol::time::Now;
use raft::{ReplicaKey, Replicas, VoterSet};

/// Kafka forgets an observer after five minutes.
const SILENCE_MS_MAX: i64 = 300_000;

const OBSERVER: ReplicaKey = ReplicaKey { id: 2, directory_id: None };

fn fetch(replicas: &mut Replicas, end: i64, leader_end: i64, now_ms: i64) {
    let now = Now { monotonic_ms: 0, wall_ms: now_ms };
    let (end, leader_end) = (Offset(end), Offset(leader_end));
    replicas.note_fetch(OBSERVER, &VoterSet::default(), end, leader_end, now);
}

fn last(replicas: &Replicas, now_ms: i64) -> Option<(i64, i64, i64)> {
    let (key, progress) = replicas.observers(&VoterSet::default(), now_ms).next()?;
    assert_eq!(key, OBSERVER);
    Some((progress.end_offset.0, progress.last_fetch_ms, progress.last_caught_up_ms))
}

#[test]
fn an_observer_has_caught_up_when_it_has_what_there_was_at_its_last_fetch() {
    let mut replicas = Replicas::default();
    fetch(&mut replicas, 3, 10, 100);
    assert_eq!(last(&replicas, 100), Some((3, 100, -1)));
    fetch(&mut replicas, 10, 12, 200);
    assert_eq!(last(&replicas, 200), Some((10, 200, 100)));
    fetch(&mut replicas, 11, 15, 300);
    assert_eq!(last(&replicas, 300), Some((11, 300, 100)));
    fetch(&mut replicas, 15, 15, 400);
    assert_eq!(last(&replicas, 400), Some((15, 400, 400)));
}

#[test]
fn a_silent_observer_is_forgotten() {
    let mut replicas = Replicas::default();
    fetch(&mut replicas, 3, 3, 100);
    assert!(last(&replicas, 100 + SILENCE_MS_MAX - 1).is_some());
    assert_eq!(last(&replicas, 100 + SILENCE_MS_MAX), None);
}
