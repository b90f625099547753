//! Reads, writes and syncs on three servers.

use znode::wire::{ErrorCode, Stat};

use crate::client::Client;
use crate::ensemble::Ensemble;
use crate::network::{ELECTION_PORT, PEER_PORTS, QUORUM_PORT};
use crate::packets::{create, exists, get, resume, set, sync};
use crate::runner::{has_logged, pass, simulate, with_three_servers};

#[test]
fn reads_are_local_and_writes_go_to_the_leader() {
    with_three_servers(async |it, [leader, follower, _]| {
        let mut client = it.connect(follower).await;
        it.network.isolate(follower, PEER_PORTS);
        client.run(&get("/")).await;
        client.send(&create("/a")).await.unwrap();
        assert!(!it.connect(leader).await.finds("/a").await);
        it.heal();
        assert_eq!(client.receive().await.unwrap().value::<String>(), "/a");
        assert!(it.connect(leader).await.finds("/a").await);
    });
}

#[test]
fn no_client_sees_an_older_tree_on_a_lagging_server() {
    with_three_servers(async |it, [leader, follower, _]| {
        let mut client = it.connect(leader).await;
        it.network.isolate(follower, &[QUORUM_PORT]);
        client.run(&create("/a")).await;
        let handshake = resume(&client.granted);
        let healing = async {
            pass(500).await;
            it.network.heal();
        };
        let reading = async {
            let mut moved = Client::connect(&it.network, follower, &handshake).await.unwrap();
            moved.run(&get("/a")).await;
        };
        tokio::join!(healing, reading);
    });
}

#[test]
fn a_read_after_a_sync_sees_every_acknowledged_write() {
    with_three_servers(async |it, [leader, follower, _]| {
        let mut reader = it.connect(follower).await;
        it.network.isolate(follower, &[QUORUM_PORT]);
        it.connect(leader).await.run(&create("/a")).await;
        for request in [exists("/a"), sync(), exists("/a")] {
            reader.send(&request).await.unwrap();
        }
        pass(500).await;
        it.heal();
        for expected in [ErrorCode::NO_NODE, ErrorCode::OK, ErrorCode::OK] {
            assert_eq!(reader.receive().await.unwrap().header.error, expected);
        }
    });
}

#[test]
fn a_sync_needs_a_majority() {
    with_three_servers(async |it, [leader, ..]| {
        let mut client = it.connect(leader).await;
        it.network.isolate(leader, PEER_PORTS);
        assert!(client.call(&sync()).await.is_err());
    });
}

#[test]
fn a_connection_and_its_pipelined_writes_survive_a_failover() {
    with_three_servers(async |it, [leader, follower, _]| {
        let mut client = it.connect(follower).await;
        for _ in 0..10 {
            client.send(&set("/", "x")).await.unwrap();
            pass(2).await;
        }
        it.cut_power(leader).await;
        for version in 1..=10 {
            assert_eq!(client.receive().await.unwrap().value::<Stat>().version, version);
        }
    });
}

#[test]
fn writes_continue_when_the_leaders_disk_is_full() {
    with_three_servers(async |it, [leader, follower, _]| {
        it.disks[&leader].set_capacity(Some(0));
        it.connect(follower).await.run(&set("/", &"x".repeat(10_000))).await;
    });
}

#[test]
fn a_follower_that_has_lost_either_port_disconnects_its_clients() {
    for port in [QUORUM_PORT, ELECTION_PORT] {
        with_three_servers(async |it, [leader, follower, _]| {
            let mut client = it.connect(follower).await;
            it.network.separate(leader, follower, &[port]);
            assert!(client.idle(8000).await.is_err(), "{port}");
        });
    }
}

#[test]
fn a_follower_with_a_stalled_disk_stops_serving_its_stale_tree() {
    with_three_servers(async |it, [leader, follower, _]| {
        let mut client = it.connect(follower).await;
        it.disks[&follower].stall();
        it.connect(leader).await.run(&create("/a")).await;
        assert!(client.idle(8000).await.is_err());
    });
}

#[test]
fn a_small_tree_does_not_fill_a_small_disk() {
    simulate(1, async |seed| {
        let mut it = Ensemble::new(seed, 3);
        (it.snap_count, it.retention_bytes) = (100_000, 512 << 20);
        it.recover().await;
        it.disks.values().for_each(|disk| disk.set_capacity(Some(8 << 20)));
        pass(1000).await;
        let mut client = it.connect(1).await;
        for _ in 0..150 {
            client.run(&set("/", &"x".repeat(100_000))).await;
        }
        for id in it.ids() {
            it.cut_power(id).await;
        }
        it.recover().await;
        assert_eq!(it.connect(2).await.run(&exists("/")).await.value::<Stat>().version, 150);
    });
}

#[test]
fn the_log_explains_an_outage_and_reports_its_end() {
    simulate(1, async |seed| {
        let mut it = Ensemble::new(seed, 5);
        it.recover().await;
        for id in 1..=3 {
            it.stop(id).await;
        }
        pass(60_000).await;
        assert!(has_logged("server.5 is running, but is not the leader"));
        assert!(has_logged("wait for a leader: server.1: connect to"));
        it.recover().await;
        pass(1000).await;
        assert!(has_logged("this server has a leader again") && !has_logged("NOT_LEADER"));
    });
}
