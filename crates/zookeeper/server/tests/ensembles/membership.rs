//! The identity of an ensemble, and servers with empty or foreign disks.

use std::sync::Arc;

use crate::ensemble::Ensemble;
use crate::network::{PEER_PORTS, QUORUM_PORT};
use crate::packets::{create, set};
use crate::runner::{has_logged, pass, simulate, with_three_servers};

/// Enough for founding and for several elections.
const ELECTIONS_MS: u64 = 10_000;

#[test]
fn a_majority_founds_an_ensemble_only_with_the_initialize_file() {
    simulate(1, async |seed| {
        let mut it = Ensemble::new(seed, 3);
        it.start(3);
        it.start(2);
        pass(ELECTIONS_MS).await;
        assert!(!it.accepts_sessions(3).await);
        assert!(has_logged("the servers [1] are absent and may have data"));
        it.initialize(&it.ids()).await;
        it.connect(3).await.run(&create("/a")).await;
        it.start(1);
        assert!(it.connect(1).await.finds("/a").await);
    });
}

#[test]
fn a_server_remembers_its_founding_vote() {
    simulate(4, async |seed| {
        let mut it = Ensemble::new(seed, 3);
        it.initialize(&it.ids()).await;
        it.start(1);
        it.start(2);
        let first = loop {
            match [1, 2].into_iter().find(|id| it.membership(*id).contains("founding=false")) {
                Some(id) => break id,
                None => pass(1).await,
            }
        };
        let second = 3 - first;
        it.cut_power(second).await;
        it.cut_power(first).await;
        it.start(second);
        it.start(first);
        it.connect(second).await.run(&create("/a")).await;
        it.start(3);
        assert!(it.connect(3).await.finds("/a").await);
    });
}

#[test]
fn a_server_of_another_ensemble_is_rejected() {
    with_three_servers(async |it, [leader, follower, other]| {
        let mut foreign = Ensemble::new(it.random.number(), 3);
        foreign.recover().await;
        foreign.connect(follower).await.run(&create("/foreign")).await;
        foreign.stop(follower).await;
        it.stop(follower).await;
        it.disks.insert(follower, Arc::clone(&foreign.disks[&follower]));
        let log = it.files(follower, ".log");
        it.start(follower);
        pass(ELECTIONS_MS).await;
        assert!(!it.connect(leader).await.finds("/foreign").await);
        it.kill(other).await;
        pass(ELECTIONS_MS).await;
        assert!(!it.accepts_sessions(follower).await && !it.accepts_sessions(leader).await);
        assert_eq!(it.files(follower, ".log"), log);
    });
}

#[test]
fn each_server_in_turn_rejoins_with_an_empty_disk_from_a_snapshot() {
    with_three_servers(async |it, servers| {
        let mut client = it.connect(1).await;
        client.run(&create("/a")).await;
        for _ in 0..3 * it.snap_count {
            client.run(&set("/a", "x")).await;
        }
        for server in servers {
            it.empty_disk(server).await;
            it.start(server);
            assert!(it.connect(server).await.finds("/a").await);
            assert!(it.files(server, "00000000000000000000.log").is_empty());
        }
    });
}

#[test]
fn an_emptied_server_does_not_vote_until_it_has_caught_up() {
    with_three_servers(async |it, [leader, emptied, behind]| {
        it.kill(behind).await;
        it.connect(leader).await.run(&create("/a")).await;
        it.empty_disk(emptied).await;
        // Probes still reach the only server that has the write.
        it.network.isolate(leader, &[QUORUM_PORT]);
        it.start(behind);
        for _ in 0..2 {
            it.start(emptied);
            pass(ELECTIONS_MS).await;
            assert_eq!(it.leader(&[emptied, behind]).await, None);
            it.cut_power(emptied).await;
        }
        it.recover().await;
        it.kill(leader).await;
        assert!(it.connect(behind).await.finds("/a").await);
    });
}

#[test]
fn an_emptied_server_gives_a_deposed_leader_no_majority() {
    with_three_servers(async |it, [deposed, emptied, other]| {
        // The stalled append keeps the leader from noticing that it is deposed.
        let mut client = it.connect(deposed).await;
        it.disks[&deposed].stall();
        it.network.isolate(deposed, PEER_PORTS);
        client.send(&create("/stale")).await.unwrap();
        it.connect(other).await.run(&create("/a")).await;
        it.kill(other).await;
        it.empty_disk(emptied).await;
        it.network.heal();
        it.start(emptied);
        pass(1500).await;
        it.disks[&deposed].resume();
        pass(ELECTIONS_MS).await;
        assert!(!it.accepts_sessions(deposed).await);
        it.recover().await;
        assert!(it.connect(deposed).await.finds("/a").await);
    });
}

#[test]
fn a_server_that_fails_on_a_full_disk_frees_its_ports_and_starts_again() {
    with_three_servers(async |it, [leader, ..]| {
        it.kill(leader).await;
        it.disks[&leader].set_capacity(Some(0));
        it.start(leader);
        pass(ELECTIONS_MS).await;
        it.recover().await;
    });
}
