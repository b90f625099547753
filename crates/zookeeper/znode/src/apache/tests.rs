//! Recovers generated histories from fuzzy snapshots, and rejects damaged files.

use protocol::compression::Codec;
use protocol::ids::LeaderEpoch;

use super::format::{END_PATH, LOG_MAGIC, SNAPSHOT_MAGIC};
use super::*;
use crate::tree::Lifetime;
use crate::wire::*;
use crate::{State, acl, path};

/// Of server 200, and therefore negative.
const SESSION: SessionId = SessionId(200 << 56 | 77 << 40);

/// A server's past: the state at each zxid, and the log record that led to it.
struct History {
    states: Vec<State>,
    records: Vec<Vec<u8>>,
    random: fastrand::Rng,
}

impl History {
    fn new(seed: u64, count: usize) -> Self {
        let random = fastrand::Rng::with_seed(seed);
        let mut history = Self { states: vec![State::default()], records: vec![], random };
        while history.records.len() < count {
            history.random_txn().into_iter().for_each(|txn| history.push(&txn));
        }
        history
    }

    fn random_txn(&mut self) -> Option<Txn> {
        let state = self.last().clone();
        if state.sessions().is_empty() {
            return Some(Txn::CreateSession(4000));
        }
        let path = String::from_iter(
            (0..=self.random.usize(..3)).map(|_| ["/a", "/b"][self.random.usize(..2)]),
        );
        let (data, acl) =
            (Some(vec![b'B'; self.random.usize(..4)]), acl::world(self.random.usize(..32) as i32));
        let parent = state.tree().get(path::parent(&path)?).ok();
        let parent = parent.filter(|it| it.lifetime() != Lifetime::Ephemeral(SESSION))?;
        let creation_count = parent.attributes().stat.creation_count + 1;
        let znode = NewZnode { path: path.clone(), data: data.clone(), acl: acl.clone() };
        Some(match (state.tree().get(&path).map(|it| it.stat()), self.random.usize(..8)) {
            (_, 0) => Txn::CloseSession(()),
            (Ok(it), 1) => Txn::SetData(SetData { path, data, version: it.version + 1 }),
            (Ok(it), 2) => Txn::SetAcl(SetAcl { path, acl, version: it.aversion + 1 }),
            (Ok(it), _) if it.child_count > 0 => return None,
            (Ok(_), 3) => {
                let create = Txn::Create2(CreateTxn { znode, is_ephemeral: false, creation_count });
                Txn::Multi(vec![Txn::Delete(path).encoded(), create.encoded()])
            }
            (Ok(_), _) => Txn::Delete(path),
            (_, 1) => Txn::CreateContainer(CreateContainerTxn { znode, creation_count }),
            (_, 2) => Txn::CreateTtl(CreateTtlTxn { znode, creation_count, ttl_ms: 9 }),
            (_, kind) => Txn::Create(CreateTxn { znode, is_ephemeral: kind < 5, creation_count }),
        })
    }

    fn push(&mut self, txn: &Txn) {
        let (mut state, zxid) = (self.last().clone(), self.states.len() as i64);
        let mut suffix = Vec::new();
        if let Txn::CloseSession(()) = txn {
            let paths = state.tree().ephemerals(SESSION).map(ToString::to_string);
            Vec::from_iter(paths).encode(&mut suffix);
        }
        state.execute(ConnectionId::NONE, &header(zxid, txn), txn, &mut vec![]).unwrap().unwrap();
        suffix.extend(digest(state.tree().digest()));
        self.records.push(record(zxid, txn, &suffix));
        self.states.push(state);
    }

    /// Walks the tree as ZooKeeper does, with fewer than `pace` transactions before each znode.
    fn snapshot(&mut self, start: usize, pace: usize) -> (usize, Vec<u8>) {
        let (mut out, mut now, state) =
            ([SNAPSHOT_MAGIC, &[0xff; 8]].concat(), start, &self.states[start]);
        (state.sessions().len() as i32).encode(&mut out);
        state
            .sessions()
            .keys()
            .for_each(|id| out.extend([id.to_bytes(), 4000.to_bytes()].concat()));
        (state.tree().znode_count() as i32).encode(&mut out);
        for znode in state.tree().iter() {
            i64::from(znode.acl()[0].permissions).encode(&mut out);
            znode.acl().encode(&mut out);
        }
        let mut paths = vec!["/".to_owned()];
        while let Some(path) = paths.pop() {
            now = (now + self.random.usize(..pace)).min(self.records.len());
            let Ok(znode) = self.states[now].tree().get(&path) else { continue };
            paths.extend(self.states[now].tree().children(&path).map(|it| it.path()));
            path.trim_end_matches('/').to_owned().encode(&mut out);
            encode_buffer(znode.data(), &mut out);
            i64::from(znode.acl()[0].permissions).encode(&mut out);
            znode.attributes().stat.encode(&mut out);
        }
        let end = [(now as i64).to_bytes(), digest(self.states[now].tree().digest())].concat();
        for section in [END_PATH, &end] {
            out.extend(section);
            out.extend(Checksum::EMPTY.with(&out).seal());
        }
        (start, out)
    }

    fn last(&self) -> &State {
        self.states.last().unwrap()
    }
}

fn header(zxid: i64, txn: &Txn) -> TxnHeader {
    TxnHeader { session: SESSION, xid: 0, zxid: Zxid(zxid), time_ms: zxid, opcode: txn.opcode() }
}

fn digest(value: i64) -> Vec<u8> {
    [2.to_bytes(), value.to_bytes()].concat()
}

fn record(zxid: i64, txn: &Txn, suffix: &[u8]) -> Vec<u8> {
    let content = [&header(zxid, txn).to_bytes(), &txn.encoded().bytes, suffix].concat();
    [i64::from(Checksum::EMPTY.with(&content).0).to_bytes(), content.to_bytes(), vec![b'B']]
        .concat()
}

fn create(path: &str, is_ephemeral: bool) -> Txn {
    let znode = NewZnode { path: path.into(), data: Some(vec![1]), acl: acl::world(acl::ALL) };
    Txn::Create(CreateTxn { znode, is_ephemeral, creation_count: 1 })
}

/// Treats a torn tail as an error.
fn recover((zxid, bytes): &(usize, Vec<u8>), records: &[Vec<u8>]) -> Result<Recovered, FileError> {
    let Listing { snapshots, logs } =
        Listing::new([&format!("snapshot.{zxid:x}"), "log.1"].into_iter());
    let mut recovery = Recovery::new(Snapshot::decode(&snapshots[0], bytes)?, true)?;
    recovery.begin_log(&logs[0])?;
    let mut decoder = LogDecoder::new(&logs[0]);
    for chunk in [LOG_MAGIC, &[0; 8], &records.concat(), &[0; 200]].concat().chunks(61) {
        decoder.push(chunk)?.into_iter().try_for_each(|entry| recovery.replay(entry))?;
    }
    decoder.finish()?.map_or_else(|| recovery.finish(&snapshots[0], 0), Err)
}

/// Recovers a log of ZooKeeper 3.5, which has no digests.
fn replay(txns: &[Txn]) -> Result<State, FileError> {
    let records = Vec::from_iter(txns.iter().zip(1..).map(|(txn, zxid)| record(zxid, txn, &[])));
    recover(&History::new(0, 0).snapshot(0, 1), &records).map(|it| it.state)
}

fn content(state: &State) -> String {
    let znodes =
        state.tree().iter().map(|it| (it.path(), it.data(), it.stat(), it.lifetime(), it.acl()));
    let sessions = state.sessions().iter().map(|(id, it)| (id, it.timeout_ms));
    format!("{:?}{:?}", Vec::from_iter(znodes), Vec::from_iter(sessions))
}

#[test]
fn a_fuzzy_snapshot_and_its_log_give_the_last_state() {
    for seed in 0..300 {
        let mut history = History::new(seed, 60);
        let recovered = recover(&history.snapshot(25, 8), &history.records).unwrap();
        assert_eq!(content(&recovered.state), content(history.last()), "seed {seed}");
        assert!(recovered.is_verified);
        assert_eq!((recovered.position.zxid, recovered.state.zxid()), (Zxid(60), Zxid(1 << 32)));
    }
}

#[test]
fn a_gap_is_reported_with_its_file_and_zxid() {
    let mut history = History::new(1, 40);
    let error = recover(&history.snapshot(2, 8), &history.records[..3]).unwrap_err();
    assert_eq!((error.file.as_str(), error.damage), ("snapshot.2", Damage::Gap(Zxid(3))));
    history.records.remove(4);
    let error = recover(&history.snapshot(2, 1), &history.records).unwrap_err().to_string();
    assert_eq!(error, "log.1 at zxid 0x6: gap: the transactions after zxid 0x4 are missing");
}

#[test]
fn zxids_jump_only_to_the_start_of_an_epoch() {
    assert!(Zxid(0x3_0000_0001).follows(Zxid(0x1_0000_0007)));
    assert!(Zxid(0x1_0000_0000).follows(Zxid(0xffff_ffff)));
    assert!(!Zxid(0x2_0000_0002).follows(Zxid(0x1_0000_0007)));
}

#[test]
fn a_wrong_digest_is_reported_with_its_file_and_zxid() {
    let mut history = History::new(1, 5);
    let (_, mut bytes) = history.snapshot(3, 1);
    bytes.truncate(bytes.len() - 13);
    *bytes.last_mut().unwrap() ^= 1;
    bytes.extend(Checksum::EMPTY.with(&bytes).seal());
    history.records.push(record(6, &Txn::CreateSession(1), &digest(1)));
    let cases = [
        ((3, bytes), "snapshot.3 at zxid 0x3"),
        (history.snapshot(0, 1), "log.1 at zxid 0x6"),
        (history.snapshot(5, 1), "log.1 at zxid 0x6"),
    ];
    for (snapshot, place) in cases {
        let error = recover(&snapshot, &history.records).unwrap_err().to_string();
        assert!(error.starts_with(&format!("{place}: wrong digest")), "{error}");
    }
}

#[test]
fn an_incomplete_last_record_is_a_torn_tail() {
    let mut history = History::new(1, 3);
    let (snapshot, position) = (history.snapshot(0, 1), 16 + history.records[..2].concat().len());
    for size in (8..history.records[2].len()).rev() {
        history.records[2].truncate(size);
        let error = recover(&snapshot, &history.records).unwrap_err();
        assert_eq!((error.zxid, error.damage), (Zxid(2), Damage::TornTail(position as u64)));
    }
}

#[test]
fn no_changed_byte_passes_or_is_taken_for_a_torn_tail() {
    let mut history = History::new(2, 6);
    let ((zxid, snapshot), log) = (history.snapshot(3, 1), history.records.concat());
    let changed = |bytes: &[u8], index: usize| {
        let mut bytes = bytes.to_vec();
        bytes[index] ^= 1 << (index % 8);
        bytes
    };
    for index in 0..snapshot.len() {
        assert!(recover(&(zxid, changed(&snapshot, index)), &history.records).is_err());
    }
    for index in 0..log.len() {
        let error = recover(&(zxid, snapshot.clone()), &[changed(&log, index)]).unwrap_err();
        assert!(matches!(error.damage, Damage::Corrupt(_)), "byte {index}: {error}");
    }
    history.records[4].fill(0);
    let error = recover(&(zxid, snapshot), &history.records).unwrap_err();
    assert!(matches!(error.damage, Damage::Corrupt(_)), "{error}");
}

#[test]
fn a_failed_multi_leaves_no_trace() {
    let operations = [create("/a", false), Txn::Error(ErrorCode::NO_NODE)];
    let state = replay(&[Txn::Multi(operations.iter().map(Txn::encoded).collect())]).unwrap();
    assert_eq!(content(&state), content(&State::default()));
}

#[test]
fn an_ephemeral_ends_with_its_session_even_if_that_is_missing() {
    assert_eq!(replay(&[create("/a", true)]).unwrap().sessions()[&SESSION].timeout_ms, 0);
    let closed = replay(&[create("/a", true), Txn::CloseSession(())]).unwrap();
    assert_eq!(closed.tree().ephemeral_count(), 0);
}

#[test]
fn the_usage_of_a_quota_is_counted_again() {
    let (limits, usage) =
        ("/zookeeper/quota/a/zookeeper_limits", "/zookeeper/quota/a/zookeeper_stats");
    let paths = ["/a", "/zookeeper/quota/a", limits, usage, "/a/b"];
    let state = replay(&paths.map(|path| create(path, false))).unwrap();
    assert_eq!(state.tree().get(usage).unwrap().data().unwrap(), b"count=2,bytes=2");
}

#[test]
fn an_invalid_tree_is_an_error() {
    let damage = |txns: &[Txn]| replay(txns).unwrap_err().damage;
    assert_eq!(damage(&[create("a", false)]), Damage::Path("a".into()));
    assert_eq!(damage(&[Txn::Delete("/".into())]), Damage::Path("/".into()));
    assert_eq!(damage(&[create("/a/b", false)]), Damage::Orphan("/a/b".into()));
    assert_eq!(damage(&[create("/a", true), create("/a/b", true)]), Damage::Orphan("/a/b".into()));
}

#[test]
fn files_are_ordered_by_zxid() {
    let names = ["log.10", "log.9", "log.1", "snapshot.a.gz", "snapshot.b.tmp", "log.-1", "myid"];
    let listing = Listing::new(names.into_iter());
    assert_eq!(Vec::from_iter(listing.snapshots.iter().map(|it| it.codec)), [Codec::Gzip]);
    let after = |zxid| Vec::from_iter(listing.logs_after(Zxid(zxid)).iter().map(|it| it.zxid.0));
    assert_eq!([after(7), after(8), after(99)], [vec![1, 9, 16], vec![9, 16], vec![16]]);
}

#[test]
fn an_export_is_imported_unchanged() {
    for (seed, has_digest) in (0..20).zip([true, false].into_iter().cycle()) {
        let state = History::new(seed, 40).last().clone();
        let export = Export::new(state, LeaderEpoch(3), LeaderEpoch(3)).unwrap();
        let bytes = export.snapshot(has_digest).flatten().collect();
        let recovered = recover(&(export.zxid.0 as usize, bytes), &[]).unwrap();
        assert_eq!(content(&recovered.state), content(&export.state));
        assert_eq!((recovered.is_verified, recovered.state.zxid()), (has_digest, Zxid(4 << 32)));
    }
}

#[test]
fn exports_are_ordered_as_their_logs_when_the_counter_passes_32_bits() {
    let export = |(epoch, zxid)| {
        let state = State::imported(State::default().tree().clone(), [].into(), Zxid(zxid));
        Export::new(state, LeaderEpoch(epoch), LeaderEpoch(5)).unwrap()
    };
    let exports =
        [(4, 0xffff_fffe), (4, 0x1_0000_0001), (5, 0xffff_ffff), (5, 1 << 32)].map(export);
    assert!(exports.is_sorted_by(|older, newer| older.zxid < newer.zxid));
    for export in &exports {
        let [current, accepted] = export.epoch_files().map(|it| it.1.parse::<i64>().unwrap());
        assert!(current == export.zxid.epoch() && accepted >= exports[3].zxid.epoch());
    }
}
