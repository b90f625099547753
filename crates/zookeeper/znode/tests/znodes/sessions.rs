//! Handshakes, and the end of sessions.

use znode::CloseReason;
use znode::wire::{ConnectRequest, CreateMode, Request, SessionId, Zxid};

use crate::fixture::Fixture;
use crate::packets::{
    TIMEOUT_MS, create, create_as, delete, encode, get, new_session, resume, set, watching,
};

#[test]
fn the_timeout_is_limited_to_the_configured_range() {
    let mut it = Fixture::new();
    let granted = [-1, 5000, i32::MAX]
        .map(|timeout_ms| it.handshake(&ConnectRequest { timeout_ms, ..new_session() }).1);
    assert_eq!(granted.map(|response| response.timeout_ms), [4000, 5000, 40_000]);
}

#[test]
fn a_session_expires_with_its_ephemerals_one_timeout_after_its_last_packet() {
    let mut it = Fixture::new();
    let id = it.connect();
    it.run(id, [create_as("/e", CreateMode::EPHEMERAL), create("/p")]);
    it.pass(TIMEOUT_MS - 1);
    it.run(id, [Request::Ping(())]);
    it.pass(TIMEOUT_MS - 1);
    assert_eq!(it.leader.next_deadline_ms(), it.now.monotonic_ms + 1);
    let watcher = it.connect();
    it.run(watcher, [watching(get("/e")), watching(get("/p"))]);
    it.pass(1);
    assert_eq!(it.events(watcher), ["deleted /e"]);
    assert_eq!(it.close_reason(id), Some(CloseReason::SessionExpired));
}

#[test]
fn an_expired_session_is_reported_and_never_replaced() {
    let mut it = Fixture::new();
    let granted = it.handshake(&new_session()).1;
    it.pass(TIMEOUT_MS);
    let (id, response) = it.handshake(&resume(&granted));
    assert_eq!((response.timeout_ms, response.session), (0, SessionId::NONE));
    assert_eq!(it.close_reason(id), Some(CloseReason::SessionExpired));
    assert!(it.server.state().sessions().is_empty());
}

#[test]
fn a_resumed_session_keeps_its_ephemerals_and_closes_its_former_connection() {
    let mut it = Fixture::new();
    let (old, granted) = it.handshake(&new_session());
    it.run(old, [create_as("/e", CreateMode::EPHEMERAL)]);
    let (new, response) = it.handshake(&resume(&granted));
    assert_eq!(response, granted);
    assert_eq!(it.close_reason(old), Some(CloseReason::SessionMoved));
    assert_eq!(it.call(new, &Request::GetEphemerals("/".into())).value::<Vec<String>>(), ["/e"]);
}

#[test]
fn a_wrong_password_neither_moves_nor_renews_a_session() {
    let mut it = Fixture::new();
    let (owner, granted) = it.handshake(&new_session());
    it.pass(TIMEOUT_MS - 1);
    let response = it.handshake(&ConnectRequest { session: granted.session, ..new_session() }).1;
    assert_eq!((response.timeout_ms, it.close_reason(owner)), (0, None));
    it.pass(1);
    assert!(it.server.state().sessions().is_empty());
}

#[test]
fn a_client_that_has_seen_a_later_zxid_gets_no_response() {
    let mut it = Fixture::new();
    let id = it.begin_handshake(&ConnectRequest { last_zxid_seen: Zxid(9), ..new_session() });
    it.commit();
    assert!(it.packets(id).is_empty());
    assert!(matches!(it.close_reason(id), Some(CloseReason::ClientAhead { .. })));
}

#[test]
fn a_client_that_is_ahead_neither_creates_nor_moves_nor_renews_a_session() {
    let mut it = Fixture::new();
    let (owner, granted) = it.handshake(&new_session());
    it.pass(TIMEOUT_MS - 1);
    for request in [new_session(), resume(&granted)] {
        let id = it.begin_handshake(&ConnectRequest { last_zxid_seen: Zxid(2), ..request });
        it.commit();
        let ahead = CloseReason::ClientAhead { seen: Zxid(2), last: Zxid(1) };
        assert_eq!((it.close_reason(id), it.close_reason(owner)), (Some(ahead), None));
    }
    it.pass(1);
    assert!(it.server.state().sessions().is_empty());
    let expired = ConnectRequest { last_zxid_seen: Zxid(9), ..resume(&granted) };
    assert_eq!(it.handshake(&expired).1.timeout_ms, 0);
}

#[test]
fn a_closed_session_leaves_no_ephemeral_of_its_pipelined_writes() {
    let mut it = Fixture::new();
    let id = it.connect();
    it.send(id, &create_as("/before", CreateMode::EPHEMERAL));
    it.send(id, &Request::CloseSession(()));
    it.send(id, &create_as("/after", CreateMode::EPHEMERAL));
    it.commit();
    assert!(!it.has("/before") && !it.has("/after"));
    assert_eq!(it.close_reason(id), Some(CloseReason::SessionClosed));
}

#[test]
fn a_recreated_ephemeral_outlives_its_former_owner() {
    let mut it = Fixture::new();
    let (first, second) = (it.connect(), it.connect());
    it.run(first, [create_as("/e", CreateMode::EPHEMERAL)]);
    it.run(second, [delete("/e"), create_as("/e", CreateMode::EPHEMERAL)]);
    it.run(first, [Request::CloseSession(())]);
    assert!(it.has("/e"));
}

#[test]
fn a_new_leader_grants_a_full_timeout() {
    let mut it = Fixture::new();
    it.connect();
    it.pass(TIMEOUT_MS - 1);
    it.fail_over();
    it.pass(TIMEOUT_MS - 1);
    assert_eq!(it.server.state().sessions().len(), 1);
    it.pass(1);
    assert!(it.server.state().sessions().is_empty());
}

#[test]
fn a_ping_in_a_lost_submission_is_resubmitted() {
    let mut it = Fixture::new();
    let id = it.connect();
    it.pass(TIMEOUT_MS / 2);
    it.send(id, &Request::Ping(()));
    it.server.take_submission();
    it.server.resubmit();
    it.commit();
    it.pass(TIMEOUT_MS - 1);
    assert_eq!(it.close_reason(id), None);
}

#[test]
fn a_stalled_commit_does_not_use_up_the_timeout() {
    let mut it = Fixture::new();
    let id = it.connect();
    it.send(id, &create_as("/e", CreateMode::EPHEMERAL));
    let batch = it.prepare();
    it.now.monotonic_ms += 10 * TIMEOUT_MS;
    it.apply(batch);
    it.commit();
    for expected in [true, false] {
        it.pass(TIMEOUT_MS / 2);
        assert_eq!(it.has("/e"), expected);
    }
}

#[test]
fn handshakes_do_not_accumulate_while_nothing_commits() {
    let mut it = Fixture::new();
    for _ in 0..20_001 {
        let id = it.begin_handshake(&new_session());
        it.server.disconnect(id);
    }
    it.commit();
    assert_eq!(it.log.len(), 20_000);
    it.connect();
}

#[test]
fn a_backlog_of_other_connections_does_not_expire_a_session() {
    let mut it = Fixture::new();
    let (ids, write) = ([(); 4].map(|()| it.connect()), set("/", &"x".repeat(300_000)));
    for id in ids {
        while it.server.connections()[&id].can_receive() {
            it.send(id, &write);
        }
    }
    while it.server.pending_count() > 0 {
        let batch = it.prepare();
        it.now.monotonic_ms += TIMEOUT_MS / 10;
        it.apply(batch);
        ids.iter()
            .for_each(|id| _ = it.server.receive(*id, &encode(-2, &Request::Ping(())), it.now));
    }
    assert_eq!(ids.map(|id| it.close_reason(id)), [None; 4]);
}

#[test]
fn a_handshake_does_not_wait_for_the_backlog_of_another_connection() {
    let mut it = Fixture::new();
    let (writer, write) = (it.connect(), set("/", &"x".repeat(100_000)));
    (0..10).for_each(|_| _ = it.send(writer, &write));
    let id = it.begin_handshake(&new_session());
    let batch = it.prepare();
    it.apply(batch);
    assert_eq!(it.packets(id).len(), 1);
}
