//! The heartbeats of a server with peers, and the connections that it closes without them.

use znode::CloseReason;
use znode::wire::{ConnectRequest, Request};

use crate::fixture::Fixture;
use crate::packets::{TIMEOUT_MS, get, new_session, set};

const TICK_MS: u64 = 400;

/// Sends a request at this interval for two timeouts. Returns the number of heartbeats.
fn heartbeat_count(request: &Request, interval_ms: u64) -> usize {
    let mut it = Fixture::with(|it| it.sync_limit_ms = 10 * TIMEOUT_MS);
    let id = it.connect();
    while it.now.monotonic_ms < 2 * TIMEOUT_MS {
        it.pass(TICK_MS);
        if it.now.monotonic_ms.is_multiple_of(interval_ms) {
            it.run(id, [request.clone()]);
        }
        it.server.check_leases(it.now);
        it.commit();
    }
    it.log.len() - it.server.state().zxid().0 as usize
}

#[test]
fn only_a_session_without_writes_needs_heartbeats() {
    assert_eq!(heartbeat_count(&set("/", "x"), TIMEOUT_MS / 3), 0);
    assert_eq!(heartbeat_count(&Request::Ping(()), TIMEOUT_MS * 2 / 3), 3);
    assert_eq!(heartbeat_count(&get("/"), TICK_MS), 7);
}

#[test]
fn an_overdue_heartbeat_leaves_a_client_a_third_of_its_timeout_to_move() {
    let mut it = Fixture::new();
    let id = it.connect();
    for expected in [None, Some(CloseReason::NoLeader)] {
        it.now.monotonic_ms += TIMEOUT_MS / 3;
        it.send(id, &Request::Ping(()));
        it.server.check_leases(it.now);
        assert_eq!(it.close_reason(id), expected);
    }
}

#[test]
fn a_resubmitted_heartbeat_confirms_only_the_packets_before_it() {
    let mut it = Fixture::new();
    let id = it.connect();
    it.pass(TIMEOUT_MS / 3);
    it.send(id, &Request::Ping(()));
    it.server.check_leases(it.now);
    it.prepare();
    it.fail_over();
    let batch = it.prepare();
    it.now.monotonic_ms += TIMEOUT_MS * 7 / 8 - 1;
    it.send(id, &Request::Ping(()));
    it.apply(batch);
    for expected in [None, Some(CloseReason::NoLeader)] {
        it.server.check_leases(it.now);
        assert_eq!(it.close_reason(id), expected);
        it.now.monotonic_ms += 1;
    }
}

#[test]
fn a_server_that_is_cut_off_keeps_a_long_session_only_for_the_sync_limit() {
    let mut it = Fixture::with(|it| it.sync_limit_ms = 4000);
    let id = it.handshake(&ConnectRequest { timeout_ms: 40_000, ..new_session() }).0;
    // The client is silent, so only heartbeats renew the server's lease.
    for _ in 0..10 {
        it.now.monotonic_ms += 1000;
        it.server.check_leases(it.now);
        it.commit();
    }
    for (wait_ms, expected) in [(3999, None), (1, Some(CloseReason::NoLeader))] {
        it.now.monotonic_ms += wait_ms;
        it.server.check_leases(it.now);
        assert_eq!(it.close_reason(id), expected);
    }
}

#[test]
fn a_server_without_clients_writes_no_heartbeat_and_accepts_the_next_client() {
    let mut it = Fixture::new();
    it.pass(60_000);
    it.server.check_leases(it.now);
    assert!(!it.server.has_proposals());
    let id = it.begin_handshake(&new_session());
    for _ in 0..2 {
        it.server.check_leases(it.now);
        assert_eq!(it.close_reason(id), None);
        it.commit();
    }
}
