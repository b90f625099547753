//! The order of a connection's requests, and their resubmission after a failover.

use znode::wire::{ErrorCode, Request};

use crate::fixture::Fixture;
use crate::packets::{TIMEOUT_MS, create, encode, exists, get, new_session, resume, set, sync};

#[test]
fn an_error_that_depends_on_an_uncommitted_write_is_sent_only_after_its_commit() {
    let mut it = Fixture::new();
    let (first, second, reader) = (it.connect(), it.connect(), it.connect());
    it.send(first, &create("/a"));
    it.send(second, &create("/a"));
    let batch = it.prepare();
    it.send(reader, &exists("/a"));
    assert_eq!(it.replies(reader)[0].header.error, ErrorCode::NO_NODE);
    assert_eq!(it.replies(second), []);
    it.apply(batch);
    assert_eq!(it.replies(second)[0].header.error, ErrorCode::NODE_EXISTS);
}

#[test]
fn an_error_that_depends_on_a_lost_write_is_never_sent() {
    let mut it = Fixture::new();
    let (first, second) = (it.connect(), it.connect());
    it.send(first, &create("/a"));
    it.send(second, &create("/a"));
    it.prepare();
    it.server.disconnect(first);
    it.fail_over();
    it.commit();
    assert_eq!(it.replies(second)[0].value::<String>(), "/a");
}

#[test]
fn a_read_sees_the_earlier_writes_of_its_connection_and_no_later_write() {
    let mut it = Fixture::new();
    let id = it.connect();
    let requests = [create("/a"), set("/a", "1"), get("/a"), set("/a", "2"), get("/a")];
    let xids = requests.map(|request| it.send(id, &request));
    it.commit();
    let replies = it.replies(id);
    assert_eq!(Vec::from_iter(replies.iter().map(|reply| reply.header.xid)), xids);
    assert_eq!([2, 4].map(|index| replies[index].value::<String>()), ["1", "2"]);
}

#[test]
fn a_sync_waits_for_the_log_and_takes_no_zxid() {
    let mut it = Fixture::new();
    let id = it.connect();
    let zxid = it.server.state().zxid();
    it.send(id, &sync());
    assert_eq!(it.replies(id), []);
    it.commit();
    assert_eq!(it.replies(id)[0].header.zxid, zxid);
}

#[test]
fn resubmitted_writes_take_effect_once_wherever_the_old_leader_stopped() {
    for committed_count in 0..=3 {
        let mut it = Fixture::new();
        let id = it.connect();
        for data in ["1", "2", "3"] {
            it.send(id, &set("/", data));
        }
        let batch = it.prepare();
        it.server.resubmit();
        let duplicates = it.server.take_submission();
        it.apply(batch[..committed_count].to_vec());
        it.fail_over();
        it.leader.submit(duplicates, it.now);
        it.commit();
        assert_eq!((it.replies(id).len(), it.stat("/").version), (3, 3));
        assert_eq!(it.call(id, &get("/")).value::<String>(), "3");
    }
}

#[test]
fn a_write_does_not_overtake_a_lost_write() {
    let mut it = Fixture::new();
    let id = it.connect();
    it.send(id, &create("/a"));
    it.server.take_submission();
    it.send(id, &create("/b"));
    it.commit();
    assert!(!it.has("/b"));
    it.server.resubmit();
    it.commit();
    assert!(it.stat("/a").czxid < it.stat("/b").czxid);
}

#[test]
fn a_delayed_write_of_a_former_connection_is_dropped() {
    let mut it = Fixture::new();
    let (old, granted) = it.handshake(&new_session());
    it.send(old, &create("/a"));
    it.send(old, &create("/b"));
    let delayed = it.server.take_submission();
    it.handshake(&resume(&granted));
    it.leader.submit(delayed, it.now);
    it.commit();
    assert!(!it.has("/a") && !it.has("/b"));
}

#[test]
fn a_duplicate_handshake_does_not_revive_the_writes_of_a_former_connection() {
    let mut it = Fixture::new();
    let handshake = resume(&it.handshake(&new_session()).1);
    let old = it.begin_handshake(&handshake);
    let duplicate = it.server.take_submission();
    it.server.resubmit();
    it.commit();
    for data in ["1", "2", "3"] {
        it.send(old, &set("/", data));
    }
    let delayed = it.server.take_submission();
    it.handshake(&handshake);
    it.leader.submit(duplicate, it.now);
    it.leader.submit(delayed, it.now);
    it.commit();
    assert_eq!(it.stat("/").version, 0);
}

#[test]
fn the_unused_session_of_a_duplicate_handshake_expires_unnoticed() {
    let mut it = Fixture::new();
    let id = it.begin_handshake(&new_session());
    it.leader.submit(it.server.take_submission(), it.now);
    it.server.resubmit();
    it.commit();
    assert_eq!(it.packets(id).len(), 1);
    it.pass(TIMEOUT_MS / 2);
    it.run(id, [Request::Ping(())]);
    it.pass(TIMEOUT_MS / 2);
    assert_eq!((it.server.state().sessions().len(), it.close_reason(id)), (1, None));
}

#[test]
fn a_connection_with_a_backlog_is_not_read() {
    let large = set("/", &"x".repeat(1 << 20));
    for (request, count_max) in [(sync(), 1000), (get("/"), 1000), (large, 2)] {
        let mut it = Fixture::new();
        let (id, packet) = (it.connect(), encode(1, &request));
        let accepted = (0..2000).take_while(|_| it.server.receive(id, &packet, it.now));
        assert_eq!(accepted.count(), count_max);
        it.commit();
        assert_eq!(it.replies(id).len(), count_max);
        it.run(id, [request]);
    }
}

#[test]
fn the_leader_waits_for_the_clients_of_its_last_batch_only_under_load() {
    for (count, size, expected) in [(1, 1, 0), (20, 1, 21), (500, 1, 256), (20, 20_000, 0)] {
        let mut it = Fixture::new();
        let (writer, late) = (it.connect(), it.connect());
        for _ in 0..count {
            it.send(writer, &set("/", &"x".repeat(size)));
        }
        let batch = it.prepare();
        it.send(late, &sync());
        it.leader.submit(it.server.take_submission(), it.now);
        assert_eq!(it.leader.group_commit_count(batch.len()), expected);
    }
}
