//! Empty servers that start while the only server with data is slow or absent. They have the file
//! `initialize`, without which they would wait for every server.

use crate::ensemble::Ensemble;
use crate::network::QUORUM_PORT;
use crate::packets::create;
use crate::runner::{has_logged, pass, simulate, with_three_servers};

/// Enough for probes to time out, for founding and for several elections.
const FOUNDING_MS: u64 = 20_000;

#[test]
fn empty_servers_wait_for_a_loading_server_even_after_it_exits() {
    with_three_servers(async |it, _| {
        it.stop(3).await;
        it.disks[&3].stall();
        it.start(3);
        restart_empty(it, [1, 2]).await;
        it.kill(3).await;
        pass(FOUNDING_MS).await;
        assert_eq!(it.membership(1) + &it.membership(2), "");
        assert!(has_logged("the servers [3] may have data"));
    });
}

#[test]
fn empty_servers_wait_for_a_paused_server() {
    with_three_servers(async |it, _| {
        it.pause(3);
        restart_empty(it, [1, 2]).await;
        assert_eq!(it.membership(1) + &it.membership(2), "");
    });
}

#[test]
fn a_slow_server_without_data_only_delays_founding() {
    simulate(1, async |seed| {
        let mut it = Ensemble::new(seed, 3);
        it.disks[&3].stall();
        it.start(3);
        restart_empty(&mut it, [1, 2]).await;
        it.recover().await;
    });
}

#[test]
fn a_late_server_keeps_its_data_and_names_the_remedy() {
    with_three_servers(async |it, _| {
        it.stop(3).await;
        let log = it.files(3, ".log");
        restart_empty(it, [1, 2]).await;
        it.connect(1).await.run(&create("/new")).await;
        it.start(3);
        pass(FOUNDING_MS).await;
        assert!(!it.accepts_sessions(3).await);
        assert_eq!(it.files(3, ".log"), log);
        assert!(has_logged("klamm zookeeper export"));
    });
}

#[test]
fn an_emptied_server_and_a_founder_without_a_log_elect_no_leader() {
    simulate(2, async |seed| {
        let mut it = Ensemble::new(seed, 3);
        it.heal();
        it.network.isolate(3, &[QUORUM_PORT]);
        it.connect(1).await.run(&create("/a")).await;
        it.kill(1).await;
        it.kill(3).await;
        it.empty_disk(2).await;
        it.network.heal();
        it.start(2);
        it.start(3);
        pass(FOUNDING_MS).await;
        assert_eq!(it.leader(&[2, 3]).await, None);
        it.recover().await;
        assert!(it.connect(2).await.finds("/a").await);
    });
}

async fn restart_empty(it: &mut Ensemble, ids: [i32; 2]) {
    for id in ids {
        it.empty_disk(id).await;
    }
    it.initialize(&ids).await;
    ids.iter().for_each(|id| it.start(*id));
    pass(FOUNDING_MS).await;
}
