//! Writes and znodes that exceed a batch of the log, and are stored in parts.

use znode::wire::{ConnectionId, ErrorCode};
use znode::{SnapshotLoader, StateError};

use crate::fixture::Fixture;
use crate::packets::{create, get, multi, set, sync};

const BATCH_BYTES_MAX: usize = 8 << 20;

fn connect() -> (Fixture, ConnectionId) {
    let mut it = Fixture::with(|it| it.packet_bytes_max = 10 << 20);
    let id = it.connect();
    (it, id)
}

fn large() -> String {
    "0123456789".repeat(900_000)
}

#[test]
fn the_largest_write_follows_jute_maxbuffer() {
    let mut it = Fixture::new();
    let id = it.connect();
    assert_eq!(it.error(id, &set("/", &large())), ErrorCode::BAD_ARGUMENTS);
    let (mut it, id) = connect();
    it.run(id, [multi([create("/a"), set("/a", &large())])]);
    assert!(it.call(id, &get("/a")).with_stat::<String>().0 == large());
}

#[test]
fn the_log_and_a_snapshot_store_a_large_znode_in_parts_that_fit_into_a_batch() {
    let (mut it, id) = connect();
    it.send(id, &create("/a"));
    it.send(id, &set("/", &large()));
    it.leader.submit(it.server.take_submission(), it.now);
    let batch = it.leader.next_batch(it.server.state().clone(), it.now);
    assert!(batch.appends().all(|records| records.concat().len() < BATCH_BYTES_MAX));
    it.apply(batch.appends().flatten().cloned().collect());
    let mut loader = SnapshotLoader::default();
    for record in it.server.state().snapshot_records() {
        assert!(record.len() < BATCH_BYTES_MAX);
        loader.load(&record).unwrap();
    }
    let loaded = loader.finish().unwrap();
    assert!(loaded.tree().get("/").unwrap().data() == Some(large().as_bytes()));
}

#[test]
fn a_write_takes_effect_once_after_a_failover_between_its_parts() {
    let (mut it, id) = connect();
    it.send(id, &set("/", &large()));
    let mut parts = it.prepare();
    parts.pop();
    it.apply(parts);
    assert_eq!((it.stat("/").version, it.server.is_ready_for_snapshot()), (0, false));
    it.fail_over();
    it.commit();
    assert_eq!((it.stat("/").version, it.server.is_ready_for_snapshot()), (1, true));
    assert_eq!(it.replies(id).len(), 1);
}

#[test]
fn another_record_discards_the_earlier_parts_and_a_gap_is_an_error() {
    let (mut it, id) = connect();
    let other = it.connect();
    it.send(id, &set("/", &large()));
    let parts = it.prepare();
    it.apply(parts[..1].to_vec());
    it.run(other, [sync()]);
    assert!(it.server.is_ready_for_snapshot());
    assert!(matches!(it.server.apply(&parts[1], it.now), Err(StateError::Malformed { .. })));
}
