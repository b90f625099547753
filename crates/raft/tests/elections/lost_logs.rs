//! Voters that lose their log and election state, and keep their identity.

use raft::{ElectionState, KraftVersion, LogView};

use crate::cluster::Cluster;
use crate::toy_log::ToyLog;

/// Enough for several elections.
const ELECTIONS_MS: u64 = 10_000;

#[test]
fn a_deposed_leader_regains_no_majority_of_three() {
    for_each_quorum(3, |cluster, ids| depose(cluster, &ids[..1], &ids[1..]));
}

#[test]
fn voters_without_a_log_do_not_confirm_an_epoch_to_each_other() {
    for_each_quorum(5, |cluster, ids| depose(cluster, &ids[..2], &ids[2..]));
}

#[test]
fn a_voter_that_restarts_with_a_partial_log_does_not_vote() {
    for_each_quorum(3, |cluster, ids| {
        let [leader, emptied, behind] = ids.try_into().unwrap();
        cluster.crash(behind);
        (0..20).for_each(|_| commit(cluster, leader));
        restart_empty(cluster, emptied);
        wait(cluster, |it| it.nodes[&emptied].log.durable_end_offset().0 > 0);
        cluster.crash(leader);
        cluster.crash(emptied);
        cluster.start(emptied);
        cluster.start(behind);
        cluster.run(ELECTIONS_MS);
    });
}

#[test]
fn each_leader_in_turn_loses_its_log_and_votes_again() {
    for_each_quorum(3, |cluster, _| {
        for _ in 0..4 {
            let leader = cluster.leader().unwrap();
            commit(cluster, leader);
            restart_empty(cluster, leader);
            cluster.run(ELECTIONS_MS);
        }
    });
}

#[test]
fn a_voter_abstains_until_the_fetched_log_is_durable() {
    for_each_quorum(3, |cluster, ids| {
        cluster.hung.insert(ids[1]);
        restart_empty(cluster, ids[1]);
        cluster.run(ELECTIONS_MS);
        assert!(abstains(cluster, ids[1]));
        cluster.go_on();
    });
}

/// Runs a test on static and dynamic quorums, which must then recover. The first id is the leader.
fn for_each_quorum(size: i32, test: impl Fn(&mut Cluster, &[i32])) {
    for (seed, version) in (0..6).zip([KraftVersion::Zero, KraftVersion::One].into_iter().cycle()) {
        let mut ids = Vec::from_iter(1..=size);
        let mut cluster = Cluster::new(seed, version, &ids);
        ids.iter().for_each(|id| cluster.start(*id));
        cluster.run(ELECTIONS_MS);
        ids.sort_by_key(|id| Some(*id) != cluster.leader());
        commit(&mut cluster, ids[0]);
        test(&mut cluster, &ids);
        cluster.network.cut.clear();
        ids.iter().for_each(|id| cluster.start(*id));
        cluster.run(ELECTIONS_MS);
        assert_eq!(cluster.invariants.violation, None, "seed {seed}");
        assert!(!ids.iter().any(|id| abstains(&cluster, *id)), "seed {seed}");
    }
}

/// Commits a record in `majority`. All but one of its voters then lose their logs, and reach the
/// leader of `minority` before it resigns.
fn depose(cluster: &mut Cluster, minority: &[i32], majority: &[i32]) {
    for &id in majority {
        cluster.network.cut.extend(minority.iter().flat_map(|other| [(id, *other), (*other, id)]));
    }
    cluster.run(10);
    for &id in majority {
        cluster.act(id, |raft, context| {
            raft.on_leader_gone(context.now.monotonic_ms);
            Vec::new()
        });
    }
    wait(cluster, |it| it.leader().is_some_and(|id| id != minority[0]));
    commit(cluster, cluster.leader().unwrap());
    majority.iter().for_each(|id| cluster.crash(*id));
    cluster.run(10);
    cluster.network.cut.clear();
    majority[1..].iter().for_each(|id| restart_empty(cluster, *id));
    cluster.append(minority[0], "stale");
    cluster.run(ELECTIONS_MS);
}

fn commit(cluster: &mut Cluster, leader: i32) {
    let end = cluster.append(leader, "committed").unwrap();
    wait(cluster, |it| it.invariants.committed_end() >= end);
    cluster.run(20);
}

fn restart_empty(cluster: &mut Cluster, id: i32) {
    cluster.crash(id);
    let node = cluster.nodes.get_mut(&id).unwrap();
    // A voter of a dynamic quorum needs no other evidence than its missing voters.
    node.has_partitions = node.voter_history().kraft_version() == KraftVersion::Zero;
    (node.log, node.election) = (ToyLog::new(), ElectionState::NONE);
    cluster.invariants.forget_epoch(node.key);
    cluster.start(id);
}

fn wait(cluster: &mut Cluster, is_done: impl Fn(&Cluster) -> bool) {
    assert!(cluster.run_until(cluster.now_ms + ELECTIONS_MS, is_done));
}

fn abstains(cluster: &Cluster, id: i32) -> bool {
    cluster.nodes[&id].life.as_ref().unwrap().raft.abstains()
}
