//! Log records and snapshots: their format, and the errors for corrupt records.
//!
//! The golden files have one record per line. A change to them needs a new format version.

use std::collections::BTreeSet;

use znode::wire::{CreateMode, DecodeError, Jute, LogRecord, Request, Txn, Zxid};
use znode::{CloseReason, SnapshotLoader, SnapshotSchedule, State, StateError};

use crate::acls::grant;
use crate::fixture::Fixture;
use crate::lifetimes::create_ttl;
use crate::packets::{check, create, create_as, delete, multi, set, set_acl, sync};
use crate::packets::{new_session, new_znode, resume};
use crate::quotas::set_quota;

const LOG: &str = include_str!("golden/log-1.txt");
const SNAPSHOT: &str = include_str!("golden/snapshot-1.txt");

/// A history with every kind of transaction and of znode.
fn history() -> Fixture {
    let mut it = Fixture::with(|it| (it.allows_ttl, it.container_check_interval_ms) = (true, 10));
    let (id, granted) = it.handshake(&new_session());
    it.run(id, [create("/a")].into_iter().chain(set_quota("count=9,bytes=-1")));
    let ephemeral = Request::Create2(new_znode("/a/ä", CreateMode::EPHEMERAL_SEQUENTIAL));
    it.run(id, [ephemeral, create_as("/c", CreateMode::CONTAINER), sync()]);
    it.run(id, [create_ttl("/short", 1), create_ttl("/long", 1000)]);
    it.pass(10);
    let id = it.handshake(&resume(&granted)).0;
    it.run(id, [set_acl("/a", grant("ip", "192.0.2.0/24")), create("/c/d")]);
    it.run(id, [multi([check("/a", 0), set("/a", "data"), create("/b")]), delete("/c/d")]);
    it.call(id, &multi([delete("/b"), check("/a", 0), create("/d")]));
    it.call(id, &create("/a"));
    let other = it.connect();
    it.run(other, [create_as("/e", CreateMode::EPHEMERAL), Request::CloseSession(())]);
    it
}

fn to_hex(records: impl IntoIterator<Item = Vec<u8>>) -> String {
    records.into_iter().map(|record| hex::encode(record) + "\n").collect()
}

fn from_hex(text: &str) -> Vec<Vec<u8>> {
    text.lines().map(|line| hex::decode(line).unwrap()).collect()
}

pub(crate) fn load(records: impl IntoIterator<Item = Vec<u8>>) -> Result<State, StateError> {
    let mut loader = SnapshotLoader::default();
    records.into_iter().try_for_each(|record| loader.load(&record))?;
    loader.finish()
}

pub(crate) fn replay(state: State, records: &[Vec<u8>]) -> Result<State, StateError> {
    let mut it = Fixture::new();
    it.server.install(state);
    records.iter().try_for_each(|record| it.server.apply(record, it.now))?;
    Ok(it.server.state().clone())
}

#[test]
fn version_1_is_written_as_in_the_golden_files() {
    let it = history();
    let (log, snapshot) = (to_hex(it.log), to_hex(it.server.state().snapshot_records()));
    assert!(log == LOG && snapshot == SNAPSHOT, "\nlog:\n{log}snapshot:\n{snapshot}");
}

#[test]
fn a_snapshot_at_any_record_and_the_rest_of_the_log_give_the_same_state() {
    let log = from_hex(LOG);
    for index in 0..=log.len() {
        let state = replay(State::default(), &log[..index]).unwrap();
        let state = replay(load(state.snapshot_records()).unwrap(), &log[index..]).unwrap();
        assert_eq!(to_hex(state.snapshot_records()), SNAPSHOT, "{index}");
    }
}

#[test]
fn the_sessions_containers_and_ttls_of_a_snapshot_expire() {
    let mut it = Fixture::new();
    it.server.install(load(from_hex(SNAPSHOT)).unwrap());
    it.fail_over();
    let paths = ["/a/ä0000000000", "/c", "/long", "/b"];
    assert_eq!(paths.map(|path| it.has(path)), [true; 4]);
    it.pass(60_000);
    assert_eq!(paths.map(|path| it.has(path)), [false, false, false, true]);
}

#[test]
fn a_snapshot_has_all_or_nothing_of_a_multi() {
    let mut it = Fixture::new();
    let id = it.connect();
    it.run(id, [multi([create("/a"), create("/z")])]);
    let version = it.server.state().clone();
    let mut records = version.snapshot_records();
    let begun = Vec::from_iter(records.by_ref().take(4));
    it.run(id, [multi([set("/a", "x"), set("/z", "x")])]);
    let loaded = load(begun.into_iter().chain(records)).unwrap();
    let versions = ["/a", "/z"].map(|path| loaded.tree().get(path).map(|it| it.stat().version));
    assert_eq!(versions, [Ok(0); 2]);
}

#[test]
fn installing_a_snapshot_closes_the_connections() {
    let mut it = Fixture::new();
    let id = it.connect();
    it.server.install(it.server.state().clone());
    assert_eq!(it.close_reason(id), Some(CloseReason::StateReplaced));
}

#[test]
fn a_snapshot_is_due_after_snap_count_records_and_half_the_size_of_the_tree() {
    let (mut schedule, state) = (SnapshotSchedule::new(0), State::default());
    schedule.note(&[0]);
    assert!(!schedule.is_due(&state, 1, u64::MAX));
    schedule.note(&[0; 100]);
    assert!(schedule.is_due(&state, 2, u64::MAX) && !schedule.is_due(&state, 3, u64::MAX));
}

#[test]
fn snapshots_are_spread_from_half_of_snap_count_on() {
    let state = State::default();
    let due_after = |random| {
        let mut schedule = SnapshotSchedule::new(random);
        (1..=100).find(|_| {
            schedule.note(&[0; 100]);
            schedule.is_due(&state, 100, u64::MAX)
        })
    };
    let counts: BTreeSet<_> = (0..200).map(|random| due_after(random).unwrap()).collect();
    assert_eq!(counts, (50..=100).collect());
}

#[test]
fn a_corrupt_log_record_is_an_error_that_names_its_zxid() {
    let error = |change: fn(&mut LogRecord)| {
        let mut log = from_hex(LOG);
        let mut record = LogRecord::decode(&mut &log[1][..]).unwrap();
        change(&mut record);
        record.header.opcode = record.txn.opcode();
        log[1] = record.to_bytes();
        replay(State::default(), &log).unwrap_err().to_string()
    };
    assert_eq!(error(|it| it.header.zxid = Zxid(3)), "apply zxid 0x3: expected zxid 0x2");
    assert!(error(|it| it.digest += 1).starts_with("verify zxid 0x2: the tree has the digest"));
    assert_eq!(
        error(|it| it.txn = Txn::Delete("/missing".into())),
        "apply zxid 0x2: it contradicts the tree (error -101)"
    );
}

#[test]
fn a_later_format_version_is_rejected() {
    let later = StateError::Malformed { zxid: Zxid(0), source: DecodeError::Version(2) };
    assert_eq!(replay(State::default(), &[2_i32.to_bytes()]).unwrap_err(), later);
    assert_eq!(load([2_i32.to_bytes()]).unwrap_err(), later);
}

#[test]
fn a_truncated_log_record_is_an_error() {
    let mut it = Fixture::new();
    for record in from_hex(LOG) {
        for size in 0..record.len() {
            assert!(it.server.apply(&record[..size], it.now).is_err());
        }
        it.apply(vec![record]);
    }
}

#[test]
fn a_snapshot_with_a_missing_or_truncated_record_is_an_error() {
    for index in 0..SNAPSHOT.lines().count() {
        let mut records = from_hex(SNAPSHOT);
        records[index].pop();
        assert!(load(records.clone()).is_err(), "{index}");
        records.remove(index);
        assert!(load(records).is_err(), "{index}");
    }
}
