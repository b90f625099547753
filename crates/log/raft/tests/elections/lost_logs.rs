//! Voters that lose their log and election state, and keep their identity.

use std::collections::BTreeSet;

use raft::{KraftVersion, LogView, Timeouts};

use crate::cluster::Cluster;
use crate::seeds::for_each_seed;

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

#[test]
fn an_emptied_voter_does_not_elect_a_lagging_one_across_restarts() {
    for_each_quorum(3, |cluster, ids| {
        let [leader, emptied, behind] = ids.try_into().unwrap();
        cluster.crash(behind);
        commit(cluster, leader);
        cluster.crash(leader);
        // The lagging voter then names no leader, so only its log shows that there was one.
        let election = &mut cluster.nodes.get_mut(&behind).unwrap().election;
        (election.epoch.0, election.leader_id, election.voted) = (election.epoch.0 + 1, None, None);
        restart_empty(cluster, emptied);
        cluster.start(behind);
        for _ in 0..2 {
            // It learns the epoch from its first fetch, and crashes before it sees a candidate.
            wait(cluster, |it| it.nodes[&emptied].election.epoch.0 > 0);
            cluster.crash(emptied);
            cluster.start(emptied);
            cluster.run(ELECTIONS_MS);
            assert_eq!(cluster.leader(), None);
        }
    });
}

#[test]
fn two_emptied_voters_start_no_log_beside_an_intact_one() {
    for_each_format(3, |cluster, ids| {
        ids.iter().for_each(|id| cluster.crash(*id));
        cluster.run(10);
        // Only the responses of the intact voter show that it has records.
        let election = &mut cluster.nodes.get_mut(&ids[0]).unwrap().election;
        (election.epoch.0, election.leader_id) = (election.epoch.0 + 1, None);
        cluster.network.cut.extend(ids[1..].iter().map(|id| (ids[0], *id)));
        cluster.delivered = Some(BTreeSet::new());
        let started_ms = cluster.now_ms;
        cluster.start(ids[0]);
        ids[1..].iter().for_each(|id| restart_empty(cluster, *id));
        cluster.run(990);
        cluster.network.cut.clear();
        let end_ms = cluster.now_ms + ELECTIONS_MS;
        cluster.run_until(end_ms, |it| ids[1..].iter().any(|id| has_voted(it, *id)));
        if ids[1..].iter().any(|id| has_waited_in_vain(cluster, *id, ids[0], started_ms)) {
            return;
        }
        cluster.delivered = None;
        cluster.run(end_ms - cluster.now_ms);
        assert_eq!(cluster.leader(), None);
        // Both remember the intact voter.
        ids.iter().for_each(|id| cluster.crash(*id));
        ids[1..].iter().for_each(|id| cluster.start(*id));
        cluster.run(ELECTIONS_MS);
        assert_eq!((cluster.leader(), &cluster.invariants.violation), (None, &None));
    });
}

#[test]
fn a_voter_that_is_named_as_the_leader_of_a_forgotten_epoch_abstains() {
    for_each_quorum(3, |cluster, ids| {
        let backups = ids.iter().map(|id| &cluster.nodes[id]);
        let mut backups =
            Vec::from_iter(backups.map(|it| (it.key.id, it.log.clone(), it.election)));
        cluster.act(ids[0], |raft, context| raft.resign(context));
        cluster.run(ELECTIONS_MS);
        let leader = cluster.leader().unwrap();
        let behind = *ids.iter().find(|id| **id != leader && **id != ids[0]).unwrap();
        cluster.crash(behind);
        commit(cluster, leader);
        ids.iter().for_each(|id| cluster.crash(*id));
        backups.retain(|it| it.0 == leader);
        let node = cluster.nodes.get_mut(&leader).unwrap();
        (_, node.log, node.election) = backups.remove(0);
        cluster.invariants.forget_epoch(node.key);
        cluster.start(leader);
        cluster.start(behind);
        // The request of the rolled-back voter arrives first. A candidate's names no leader.
        cluster.act(behind, |raft, _| {
            raft.on_waited(3000);
            Vec::new()
        });
        cluster.run(ELECTIONS_MS);
    });
}

#[test]
fn a_majority_starts_a_new_quorum_and_the_late_voters_join_it() {
    for_each_seed(12, |seed| {
        let size = [2, 3, 5][(seed % 3) as usize];
        let ids = Vec::from_iter(1..=size);
        let mut cluster = Cluster::new(seed, KraftVersion::Zero, &ids);
        let first = (seed / 3 % size as u64) as usize;
        for (index, id) in ids.iter().cycle().skip(first).take(ids.len()).enumerate() {
            cluster.start(*id);
            cluster.run(ELECTIONS_MS);
            assert_eq!(cluster.leader().is_some(), index >= ids.len() / 2);
            assert!(!abstains(&cluster, *id));
        }
    });
}

#[test]
fn a_record_survives_the_loss_of_an_acknowledged_copy_before_its_commit() {
    for_each_seed(1, |seed| {
        let mut ids = [1, 2, 3];
        let mut cluster = Cluster::new(seed, KraftVersion::Zero, &ids);
        ids.iter().for_each(|id| cluster.start(*id));
        cluster.run(ELECTIONS_MS);
        ids.sort_by_key(|id| Some(*id) != cluster.leader());
        let [leader, emptied, behind] = ids;
        cluster.crash(behind);
        // The leader commits only after its own flush. The follower's disk is lost before that.
        cluster.hung.insert(leader);
        let end = cluster.append(leader, "committed").unwrap();
        cluster.run(20);
        restart_empty(&mut cluster, emptied);
        assert!(cluster.invariants.committed_end() < end);
        cluster.go_on();
        cluster.run(20);
        assert_eq!(cluster.invariants.committed_end(), end);
        cluster.crash(leader);
        cluster.start(behind);
        cluster.run(ELECTIONS_MS);
        assert_eq!(cluster.leader(), None);
        cluster.start(leader);
        cluster.run(ELECTIONS_MS);
        assert_eq!((cluster.leader(), &cluster.invariants.violation), (Some(leader), &None));
    });
}

#[test]
fn an_emptied_voter_of_two_elects_the_other() {
    for_each_seed(1, |seed| {
        let mut cluster = Cluster::new(seed, KraftVersion::Zero, &[1, 2]);
        (1..=2).for_each(|id| cluster.start(id));
        for _ in 0..3 {
            cluster.run(ELECTIONS_MS);
            let leader = cluster.leader().unwrap();
            commit(&mut cluster, leader);
            restart_empty(&mut cluster, leader);
        }
        assert_eq!(cluster.invariants.violation, None);
    });
}

/// Runs a test after which the quorum must recover.
fn for_each_quorum(size: i32, test: impl Fn(&mut Cluster, &[i32])) {
    for_each_format(size, |cluster, ids| {
        test(cluster, ids);
        cluster.network.cut.clear();
        ids.iter().for_each(|id| cluster.start(*id));
        cluster.run(ELECTIONS_MS);
        assert_eq!(cluster.invariants.violation, None);
        assert!(!ids.iter().any(|id| abstains(cluster, *id)));
    });
}

/// Runs a test on static and dynamic quorums, whose emptied nodes do and do not know of their loss.
/// The first id is the leader.
fn for_each_format(size: i32, test: impl Fn(&mut Cluster, &[i32])) {
    // Five voters have more orders of responses, such as a pre-vote that is granted late.
    let seed_count = if size == 5 { 72 } else { 12 };
    for_each_seed(seed_count, |seed| {
        let version = [KraftVersion::Zero, KraftVersion::One][(seed % 2) as usize];
        let mut ids = Vec::from_iter(1..=size);
        let mut cluster = Cluster::new(seed, version, &ids);
        ids.iter().for_each(|id| cluster.start(*id));
        cluster.run(ELECTIONS_MS);
        ids.sort_by_key(|id| Some(*id) != cluster.leader());
        commit(&mut cluster, ids[0]);
        for node in cluster.nodes.values_mut().filter(|_| seed % 12 >= 8) {
            // A voter of a dynamic quorum needs no other evidence than its missing voters.
            (node.has_partitions, node.bootstrap) = (version == KraftVersion::Zero, None);
        }
        test(&mut cluster, &ids);
    });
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

/// Whether an emptied voter has just stood for election after at least an election timeout in which
/// no message of the intact voter reached it.
///
/// The quorum promises nothing in this case. A majority has lost its disks, and the candidate
/// cannot tell the silent voter from a voter of a new quorum that has not started yet. The case
/// occurs after a shorter network partition too, because a lost request is retried only when it
/// times out. "A controller without its log" in `docs/operate/replacement.md` states this limit.
fn has_waited_in_vain(cluster: &Cluster, emptied: i32, intact: i32, started_ms: u64) -> bool {
    has_voted(cluster, emptied)
        && !cluster.nodes[&emptied].has_partitions
        && cluster.now_ms >= started_ms + Timeouts::DEFAULT.election_ms
        && cluster.delivered.as_ref().is_some_and(|it| !it.contains(&(intact, emptied)))
}

fn has_voted(cluster: &Cluster, id: i32) -> bool {
    cluster.nodes[&id].election.voted.is_some()
}

fn commit(cluster: &mut Cluster, leader: i32) {
    let end = cluster.append(leader, "committed").unwrap();
    wait(cluster, |it| it.invariants.committed_end() >= end);
    cluster.run(20);
}

fn restart_empty(cluster: &mut Cluster, id: i32) {
    cluster.crash(id);
    let node = cluster.nodes.get_mut(&id).unwrap();
    node.empty();
    cluster.invariants.forget_epoch(node.key);
    cluster.start(id);
}

fn wait(cluster: &mut Cluster, is_done: impl Fn(&Cluster) -> bool) {
    assert!(cluster.run_until(cluster.now_ms + ELECTIONS_MS, is_done));
}

fn abstains(cluster: &Cluster, id: i32) -> bool {
    cluster.nodes[&id].life.as_ref().unwrap().raft.abstains()
}
