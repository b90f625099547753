//! A server reports a mode only while it can accept sessions. Rolling restarts rely on that.

use std::io::ErrorKind;
use std::time::Duration;

use tokio::time::timeout;
use znode::wire::ConnectRequest;

use crate::client::{Client, srvr};
use crate::ensemble::Ensemble;
use crate::network::PEER_PORTS;
use crate::packets::{create, new_session, set};
use crate::runner::{has_logged, pass, simulate, with_three_servers};

/// Returns the first report that has the text.
async fn await_report(ensemble: &Ensemble, id: i32, text: &str) -> String {
    loop {
        match srvr(&ensemble.network, id).await {
            report if report.contains(text) => return report,
            _ => pass(1).await,
        }
    }
}

#[test]
fn a_server_is_not_ready_until_it_has_caught_up() {
    with_three_servers(async |it, [leader, follower, _]| {
        it.empty_disk(follower).await;
        let mut client = it.connect(leader).await;
        for index in 0..30 {
            client.run(&create(&format!("/{index}"))).await;
            client.run(&set(&format!("/{index}"), &"x".repeat(100_000))).await;
        }
        it.start(follower);
        let report = await_report(it, follower, "Mode: ").await;
        assert!(report.contains("Node count: 35"), "{report}");
    });
}

#[test]
fn an_idle_follower_is_not_ready_while_its_disk_is_full() {
    with_three_servers(async |it, [leader, follower, _]| {
        it.disks[&follower].set_capacity(Some(0));
        it.connect(leader).await.run(&set("/", &"x".repeat(10_000))).await;
        pass(1000).await;
        for _ in 0..100 {
            pass(100).await;
            assert!(!srvr(&it.network, follower).await.contains("Mode: "));
        }
        it.recover().await;
    });
}

#[test]
fn a_standalone_server_is_not_ready_while_its_disk_is_full() {
    simulate(1, async |seed| {
        let mut it = Ensemble::new(seed, 1);
        it.recover().await;
        let mut client = it.connect(1).await;
        it.disks[&1].set_capacity(Some(0));
        client.send(&set("/", &"x".repeat(10_000))).await.unwrap();
        await_report(&it, 1, "not currently serving").await;
        it.recover().await;
    });
}

#[test]
fn a_leader_that_resigns_with_a_full_disk_logs_its_free_space() {
    with_three_servers(async |it, [leader, follower, _]| {
        it.disks[&leader].set_capacity(Some(0));
        it.connect(follower).await.run(&set("/", &"x".repeat(10_000))).await;
        pass(10_000).await;
        assert!(has_logged("/data has 0 MiB free"));
    });
}

/// The Go client waits longer for this response than its session lasts.
#[test]
fn a_server_that_is_cut_off_closes_a_pending_handshake_early() {
    for role in 0..2 {
        with_three_servers(async |it, ids| {
            it.network.isolate(ids[role], PEER_PORTS);
            let request = ConnectRequest { timeout_ms: 40_000, ..new_session() };
            let connecting = Client::connect(&it.network, ids[role], &request);
            let closed = timeout(Duration::from_secs(3), connecting).await.expect("it is closed");
            assert_eq!(closed.err().unwrap().kind(), ErrorKind::UnexpectedEof);
        });
    }
}
