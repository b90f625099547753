//! Sessions and their ephemerals on three servers.

use security::Secret;
use tokio::time::Instant;
use znode::wire::{ConnectRequest, CreateMode, Password, Request};

use crate::client::Client;
use crate::ensemble::Ensemble;
use crate::network::PEER_PORTS;
use crate::packets::{TIMEOUT_MS, create, create_as, get, new_session, resume};
use crate::runner::{pass, with_three_servers};

const LOCK: &str = "/lock";

async fn take_lock(it: &Ensemble, server: i32) -> Client {
    let mut client = it.connect(server).await;
    client.run(&create_as(LOCK, CreateMode::EPHEMERAL)).await;
    client
}

/// Pings until another server shows that the lock is free. By then, pings must fail.
async fn check_disconnected_first(it: &Ensemble, mut owner: Client, other: i32) {
    let awaiting = async {
        let mut rival = it.connect(other).await;
        while rival.finds(LOCK).await {
            pass(100).await;
        }
    };
    let pinging = async {
        while owner.call(&Request::Ping(())).await.is_ok() {
            pass(100).await;
        }
    };
    tokio::select! {
        biased;
        () = awaiting => panic!("the lock is free while its owner is connected"),
        () = pinging => {}
    }
}

#[test]
fn a_session_moves_between_servers_with_its_ephemerals() {
    with_three_servers(async |it, servers| {
        let mut client = take_lock(it, servers[2]).await;
        for server in servers {
            let mut moved = it.handshake(server, &resume(&client.granted)).await;
            assert_eq!(moved.granted, client.granted);
            assert!(client.call(&create("/stale")).await.is_err());
            moved.idle(2 * TIMEOUT_MS).await.unwrap();
            assert!(moved.finds(LOCK).await && !moved.finds("/stale").await);
            client = moved;
        }
    });
}

#[test]
fn no_server_admits_the_password_that_follows_from_the_id_even_while_a_server_is_down() {
    with_three_servers(async |it, [leader, follower, other]| {
        it.connect(leader).await.close().await;
        for server in [leader, follower, other] {
            it.kill(server).await;
        }
        it.start(leader);
        it.start(follower);
        let mut owner = take_lock(it, follower).await;
        let password = Secret::new(Password::derived(owner.granted.session).reveal());
        let guess = ConnectRequest { password, ..resume(&owner.granted) };
        it.start(other);
        for server in [leader, follower, other] {
            assert_eq!(it.handshake(server, &guess).await.granted.timeout_ms, 0);
        }
        assert!(owner.finds(LOCK).await);
    });
}

#[test]
fn only_the_leader_expires_sessions() {
    with_three_servers(async |it, [leader, follower, other]| {
        let owner = take_lock(it, follower).await;
        it.kill(leader).await;
        it.kill(other).await;
        pass(2 * TIMEOUT_MS).await;
        it.start(other);
        assert!(it.handshake(follower, &resume(&owner.granted)).await.finds(LOCK).await);
        pass(2 * TIMEOUT_MS).await;
        assert_eq!(it.handshake(follower, &resume(&owner.granted)).await.granted.timeout_ms, 0);
    });
}

#[test]
fn a_new_leader_grants_full_timeouts() {
    with_three_servers(async |it, [leader, follower, other]| {
        take_lock(it, leader).await;
        pass(TIMEOUT_MS - 500).await;
        it.kill(leader).await;
        let successor = it.await_leader(&[follower, other]).await;
        pass(TIMEOUT_MS - 500).await;
        assert!(it.connect(successor).await.finds(LOCK).await);
        pass(1000).await;
        assert!(!it.connect(successor).await.finds(LOCK).await);
    });
}

#[test]
fn sessions_survive_a_restart_of_all_servers() {
    with_three_servers(async |it, servers| {
        let owner = take_lock(it, 1).await;
        for server in servers {
            it.cut_power(server).await;
        }
        pass(10 * TIMEOUT_MS).await;
        it.heal();
        assert!(it.handshake(2, &resume(&owner.granted)).await.finds(LOCK).await);
    });
}

#[test]
fn a_deposed_leader_expires_no_session() {
    with_three_servers(async |it, [leader, follower, other]| {
        let owner = take_lock(it, follower).await;
        pass(TIMEOUT_MS - 500).await;
        it.network.isolate(leader, PEER_PORTS);
        let successor = it.await_leader(&[follower, other]).await;
        let mut owner = it.handshake(successor, &resume(&owner.granted)).await;
        it.heal();
        owner.idle(TIMEOUT_MS).await.unwrap();
        assert!(it.connect(leader).await.finds(LOCK).await);
    });
}

#[test]
fn an_isolated_server_disconnects_a_client_before_its_session_expires() {
    for index in [0, 1] {
        with_three_servers(async |it, servers| {
            let owner = take_lock(it, servers[index]).await;
            it.network.isolate(servers[index], PEER_PORTS);
            check_disconnected_first(it, owner, servers[2]).await;
        });
    }
}

#[test]
fn an_isolated_server_stops_serving_reads_after_the_sync_limit() {
    for index in [0, 1] {
        with_three_servers(async |it, servers| {
            let request = ConnectRequest { timeout_ms: 40_000, ..new_session() };
            let mut reader = it.handshake(servers[index], &request).await;
            it.network.isolate(servers[index], PEER_PORTS);
            let isolated_at = Instant::now();
            while reader.call(&get("/")).await.is_ok() {
                assert!(isolated_at.elapsed().as_millis() < 10_500);
                pass(500).await;
            }
        });
    }
}

#[test]
fn a_leader_with_a_stalled_disk_disconnects_a_client_before_its_session_expires() {
    with_three_servers(async |it, [leader, follower, _]| {
        let owner = take_lock(it, leader).await;
        it.disks[&leader].stall();
        check_disconnected_first(it, owner, follower).await;
    });
}

#[test]
fn a_client_whose_late_ping_is_lost_is_disconnected_before_its_session_expires() {
    with_three_servers(async |it, [leader, follower, _]| {
        let owner = take_lock(it, follower).await;
        pass(TIMEOUT_MS * 2 / 3).await;
        it.network.isolate(follower, PEER_PORTS);
        check_disconnected_first(it, owner, leader).await;
    });
}

#[test]
fn a_session_survives_a_stall_of_all_disks() {
    with_three_servers(async |it, [_, follower, _]| {
        let mut owner = take_lock(it, follower).await;
        it.disks.values().for_each(|disk| disk.stall_syncs());
        assert!(owner.call(&create("/a")).await.is_err());
        pass(2 * TIMEOUT_MS).await;
        it.heal();
        assert!(it.handshake(follower, &resume(&owner.granted)).await.finds(LOCK).await);
    });
}
