//! Transcripts: a script of what is done to a quorum, and everything that comes of it.
//!
//! The lines below a command are what the nodes then did. Nodes that only fetch what they lack are
//! not heard of, except for what they copy and commit. `elected` begins with a quorum that has
//! elected the first of its voters.

use protocol::Uuid;
use raft::{KraftVersion, ReplicaKey, VoterChange};

use crate::cluster::{Cluster, Node};
use crate::transcripts::transcripts;

transcripts! {
    "testscripts/", scene();
    a_controller_gets_a_vote_when_it_keeps_up
    a_controller_joins_by_itself
    a_controller_that_has_fallen_behind_gets_no_vote
    a_controller_with_an_empty_log_gets_no_vote_from_a_new_leader
    a_follower_drops_what_the_next_leader_lacks
    a_follower_that_is_far_behind_gets_a_snapshot
    a_leader_that_is_removed_leaves_when_that_is_committed
    a_leader_of_long_standing_gets_a_second_voter
    a_leader_whose_disk_stands_still_gives_way
    a_leader_without_majority_resigns_and_the_others_go_on
    a_leader_that_stops_names_its_successor
    a_new_quorum_elects_a_leader
    a_partitioned_voter_disturbs_nobody
    a_quorum_that_is_split_goes_on_in_the_larger_part
    a_voter_is_not_removed_in_place_of_one_that_is_gone
    a_voter_that_was_away_finds_a_quorum_of_others
    a_voter_that_has_lost_its_log_votes_for_nobody
    a_voter_with_a_new_disk_has_to_be_added_again
    half_of_a_quorum_decides_nothing
    leaders_that_fail_one_after_the_other_are_replaced
    static_voters_are_written_to_the_log_when_the_version_is_raised
    slow_disks_of_all_change_no_leader
    the_only_voter_leads_at_once
    the_quorum_comes_back_with_a_majority
    voters_of_a_lost_record_are_in_force_no_more
}

fn scene() -> impl FnMut(&'static str) -> Vec<String> {
    let mut cluster = None;
    move |command| {
        obey(&mut cluster, command);
        let cluster = cluster.as_mut().unwrap();
        let told = cluster.trace.replace(Vec::new()).unwrap();
        assert_eq!(cluster.invariants.violation, None, "{command}: {told:#?}");
        told
    }
}

fn obey(cluster: &mut Option<Cluster>, command: &str) {
    let (verb, rest) = command.split_once(' ').unwrap_or((command, ""));
    let ids = || rest.split(',').map(|id| id.parse::<i32>().unwrap());
    let version = match verb {
        "voters" | "elected" => Some(KraftVersion::One),
        "configured-voters" => Some(KraftVersion::Zero),
        _ => None,
    };
    if let Some(version) = version {
        let voters: Vec<_> = ids().collect();
        // With this seed the first voter is the first that looks for a leader.
        let begun = cluster.insert(Cluster::new(423, version, &voters));
        if verb == "elected" {
            voters.iter().for_each(|id| begun.start(*id));
            begun.run(1000);
        }
        begun.trace = Some(Vec::new());
        return;
    }
    let cluster = cluster.as_mut().expect("the first command names the voters");
    match verb {
        "controllers" => ids().for_each(|id| {
            cluster.nodes.insert(id, Node::new(id, KraftVersion::One, &[]));
        }),
        "start" => ids().for_each(|id| cluster.start(id)),
        "crash" => ids().for_each(|id| cluster.crash(id)),
        "run" => cluster.run(rest.trim_end_matches(" ms").parse().unwrap()),
        "cut-off" => {
            let part: Vec<_> = ids().collect();
            let others = cluster.nodes.keys().filter(|id| !part.contains(id));
            let ways = others.flat_map(|other| part.iter().map(|id| (*id, *other)));
            let both = ways.flat_map(|(one, other)| [(one, other), (other, one)]);
            cluster.network.cut.extend(both);
        }
        "cut" => {
            let (from, to) = rest.split_once(" to ").unwrap();
            cluster.network.cut.insert((from.parse().unwrap(), to.parse().unwrap()));
        }
        "hang" => cluster.hung.extend(ids()),
        "go-on" => cluster.go_on(),
        "reconnect" => cluster.network.cut.clear(),
        "append" => {
            let leader = cluster.leader().expect("there is a leader");
            cluster.append(leader, rest).expect("it leads");
        }
        "snapshot" => ids().for_each(|id| {
            assert!(cluster.take_snapshot(id));
            cluster.nodes.get_mut(&id).unwrap().log.delete_before_snapshot();
        }),
        "resign" => ids().for_each(|id| cluster.act(id, |raft, context| raft.resign(context))),
        "new-disk" | "new-disk-that-joins" => ids().for_each(|id| {
            let mut node = Node::new(id, KraftVersion::One, &[]);
            node.key = ReplicaKey { id, directory_id: Some(Uuid::from_u128(99)) };
            node.joins = verb == "new-disk-that-joins";
            cluster.nodes.insert(id, node);
        }),
        "lose-log" => ids().for_each(|id| {
            let node = Node::new(id, KraftVersion::One, &[]);
            cluster.invariants.forget_epoch(node.key);
            cluster.nodes.insert(id, node);
        }),
        "raise-version" => ids().for_each(|id| cluster.raise_version(id)),
        _ => change_voters(cluster, verb, rest),
    }
}

fn change_voters(cluster: &mut Cluster, verb: &str, id: &str) {
    let leader = cluster.leader().expect("there is a leader");
    let id: i32 = id.parse().unwrap();
    let voters = cluster.nodes[&leader].life.as_ref().unwrap().raft.voters();
    let change = match verb {
        "add" => VoterChange::Add(cluster.nodes[&id].description()),
        "remove" => VoterChange::Remove(voters.voter(id).unwrap().key),
        _ => panic!("no command {verb}"),
    };
    if let Err(refusal) = cluster.change(leader, &change) {
        cluster.tell(|| refusal.to_string());
    }
}
