//! Links with a long round trip and 2 Mbit/s, on which a megabyte outlasts most timeouts.

use std::time::Duration;

use znode::wire::{ConnectRequest, CreateMode, ErrorCode, Request};

use crate::client::Client;
use crate::ensemble::Ensemble;
use crate::network::{CLIENT_PORT, PEER_PORTS};
use crate::packets::{create, create_as, get, new_session, set};
use crate::runner::{has_logged, pass, simulate};

const MEGABYTE: usize = 1_000_000;
/// As in ZooKeeper, `syncLimit` must cover the slowest write and a failover.
const SYNC_LIMIT_MS: u64 = 60_000;

/// Runs a test, which is given the leader and two followers.
fn with_slow_peers(size: i32, delay_ms: u64, test: impl AsyncFn(&mut Ensemble, [i32; 3])) {
    simulate(1, async |seed| {
        let mut it = Ensemble::new(seed, size);
        it.settings.sync_limit_ms = SYNC_LIMIT_MS;
        it.network.throttle(PEER_PORTS, delay_ms);
        it.ids().into_iter().for_each(|id| it.start(id));
        for id in it.ids() {
            it.connect(id).await.close().await;
        }
        let leader = it.await_leader(&it.ids()).await;
        test(&mut it, [leader, leader % size + 1, (leader + 1) % size + 1]).await;
    });
}

async fn connect(it: &Ensemble, server: i32, timeout_ms: i32) -> Client {
    it.handshake(server, &ConnectRequest { timeout_ms, ..new_session() }).await
}

/// Writes five megabytes, and enough records for a snapshot.
async fn fill(client: &mut Client) {
    for index in 0..50 {
        client.run(&create(&format!("/{index}"))).await;
        client.run(&set(&format!("/{index}"), &"x".repeat(MEGABYTE / 10))).await;
    }
}

#[test]
fn a_large_write_commits_without_an_election() {
    for (size, delay_ms) in [(3, 50), (3, 300), (5, 150)] {
        with_slow_peers(size, delay_ms, async |it, [leader, follower, _]| {
            let election = it.files(leader, "quorum-state");
            connect(it, follower, 40_000).await.run(&set("/", &"x".repeat(MEGABYTE))).await;
            assert_eq!(it.files(leader, "quorum-state"), election);
        });
    }
}

#[test]
fn a_session_survives_a_failover_during_a_large_write() {
    for (size, delay_ms) in [(3, 300), (5, 150)] {
        with_slow_peers(size, delay_ms, async |it, [leader, follower, _]| {
            let mut client = connect(it, follower, 40_000).await;
            client.send(&set("/", &"x".repeat(MEGABYTE))).await.unwrap();
            pass(6000).await;
            it.network.isolate(leader, PEER_PORTS);
            assert_eq!(client.receive().await.unwrap().header.error, ErrorCode::OK);
        });
    }
}

#[test]
fn a_follower_fetches_a_snapshot_during_writes_and_interruptions() {
    with_slow_peers(3, 150, async |it, [leader, follower, _]| {
        it.kill(follower).await;
        let mut client = connect(it, leader, 40_000).await;
        fill(&mut client).await;
        it.start(follower);
        while !it.accepts_sessions(follower).await {
            for _ in 0..10 {
                client.run(&set("/", "x")).await;
                pass(700).await;
            }
            it.network.reset(leader, follower);
        }
    });
}

#[test]
fn an_abandoned_snapshot_is_deleted() {
    with_slow_peers(3, 150, async |it, [leader, follower, _]| {
        it.kill(follower).await;
        let mut client = connect(it, leader, 40_000).await;
        fill(&mut client).await;
        it.start(follower);
        pass(8000).await;
        it.network.isolate(follower, PEER_PORTS);
        for _ in 0..40 {
            client.run(&set("/", &"x".repeat(MEGABYTE / 10))).await;
        }
        it.recover().await;
        assert!(
            it.disks[&follower]
                .durable_files(|it| it.extension() == Some("part".as_ref()))
                .is_empty()
        );
    });
}

#[test]
fn a_snapshot_survives_a_slow_fsync() {
    with_slow_peers(3, 150, async |it, [leader, follower, _]| {
        it.kill(follower).await;
        fill(&mut connect(it, leader, 40_000).await).await;
        it.start(follower);
        pass(8000).await;
        it.disks[&follower].stall_syncs();
        pass(30_000).await;
        it.disks[&follower].resume();
        // Too short to fetch it again.
        pass(6000).await;
        assert!(it.files(follower, ".checkpoint").len() > 2 * MEGABYTE);
    });
}

#[test]
fn a_backlog_of_forwarded_writes_expires_no_other_session() {
    with_slow_peers(3, 150, async |it, [_, follower, _]| {
        let mut writer = connect(it, follower, 40_000).await;
        let mut owner = connect(it, follower, 10_000).await;
        owner.run(&create_as("/lock", CreateMode::EPHEMERAL)).await;
        let writing = async {
            for _ in 0..100 {
                writer.send(&set("/", &"x".repeat(MEGABYTE / 20))).await.unwrap();
            }
        };
        tokio::join!(writing, owner.idle(30_000)).1.unwrap();
        assert!(!has_logged(&format!("Expiring session {}", owner.granted.session)));
    });
}

#[test]
fn a_longer_peer_timeout_allows_a_longer_round_trip() {
    simulate(1, async |seed| {
        let mut it = Ensemble::new(seed, 3);
        it.peer_timeout = Some(Duration::from_secs(8));
        it.settings.sync_limit_ms = SYNC_LIMIT_MS;
        it.network.throttle(PEER_PORTS, 850);
        it.ids().into_iter().for_each(|id| it.start(id));
        let leader = it.await_leader(&it.ids()).await;
        let mut client = connect(&it, leader % 3 + 1, 40_000).await;
        it.kill(leader).await;
        client.run(&create("/a")).await;
    });
}

/// Pipelines more reads than a server takes at once. The responses take a minute.
async fn request_too_much(it: &mut Ensemble) -> Client {
    it.recover().await;
    it.network.throttle(&[CLIENT_PORT], 300);
    let mut client = it.connect(1).await;
    client.run(&set("/", &"x".repeat(5000))).await;
    for _ in 0..3000 {
        client.send(&get("/")).await.unwrap();
    }
    client
}

#[test]
fn a_client_that_reads_a_long_backlog_keeps_its_session() {
    simulate(1, async |seed| {
        let mut it = Ensemble::new(seed, 3);
        let mut client = request_too_much(&mut it).await;
        for index in 0..3000 {
            client.receive().await.unwrap();
            if index % 100 == 0 {
                client.send(&Request::Ping(())).await.unwrap();
            }
        }
    });
}

#[test]
fn a_client_that_does_not_read_loses_its_session() {
    simulate(1, async |seed| {
        let mut it = Ensemble::new(seed, 1);
        let client = request_too_much(&mut it).await;
        pass(10_000).await;
        assert!(has_logged(&format!("Expiring session {}", client.granted.session)));
    });
}
