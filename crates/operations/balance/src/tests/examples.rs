//! One small cluster for each rule, goal and kind of bad input.

use super::*;

fn plain(broker_count: i32) -> Cluster {
    let brokers = (1..=broker_count).map(|id| broker(id, None, &[100 * GIB]));
    Cluster { brokers: brokers.collect(), topics: Vec::new() }
}

fn racked(racks: &[&str]) -> Cluster {
    let brokers = (1..).zip(racks).map(|(id, rack)| broker(id, Some(rack), &[100 * GIB]));
    Cluster { brokers: brokers.collect(), topics: Vec::new() }
}

/// Adds a topic whose partitions have 1 GiB each.
fn with(mut cluster: Cluster, partitions: &[&[i32]]) -> Cluster {
    add_topic(&mut cluster, "t", partitions.iter().map(|brokers| partition(brokers, GIB)));
    cluster
}

fn planned(cluster: &Cluster, scope: Scope) -> Plan {
    plan(cluster.clone(), &Settings { scope, ..Settings::default() })
}

fn targets(plan: &Plan) -> Vec<(i32, Vec<i32>, Reason)> {
    plan.moves.iter().map(|step| (step.partition, step.brokers(), step.reason)).collect()
}

fn rule_shortfalls(plan: &Plan) -> Vec<String> {
    plan.shortfalls.iter().filter(|it| it.is_rule()).map(ToString::to_string).collect()
}

fn fill(cluster: &mut Cluster, id: usize, percent: u64) {
    cluster.brokers[id - 1].space_mut(Some(0)).unwrap().used_bytes = percent * GIB;
}

#[test]
fn a_new_broker_gets_its_share_and_no_more_is_copied() {
    let mut cluster = plain(4);
    for topic in ["a", "b"] {
        let brokers = |index: i32| [0, 1].map(|step| 1 + (index + step) % 3);
        add_topic(&mut cluster, topic, (0..30).map(|index| partition(&brokers(index), GIB)));
    }
    let plan = planned(&cluster, Scope::All);
    assert_eq!(plan.shortfalls, []);
    assert!(
        plan.after.values().all(|it| (27..=33).contains(&it.replica_count)),
        "{:?}",
        plan.after
    );
    assert!(plan.after.values().all(|it| (14..=16).contains(&it.leader_count)), "{:?}", plan.after);
    assert_eq!(plan.copied_bytes(), plan.after[&4].size_bytes);
    assert_eq!(plan.duration(GIB).as_secs(), plan.after[&4].replica_count as u64);
}

#[test]
fn skewed_leaders_are_balanced_without_a_copy() {
    let plan = planned(&with(plain(3), &[&[1, 2, 3][..]; 6]), Scope::All);
    assert_eq!((plan.moves.len(), plan.copied_bytes()), (4, 0));
    assert!(plan.after.values().all(|usage| usage.leader_count == 2));
    assert!(plan.moves.iter().all(|step| step.new_leader == Some(step.to[0].broker)));
}

#[test]
fn a_large_and_a_small_replica_are_swapped_if_no_single_move_helps() {
    let mut cluster = plain(2);
    let sizes = [(1, 6), (1, 5), (2, 4), (2, 3)];
    add_topic(&mut cluster, "t", sizes.map(|(broker, size)| partition(&[broker], size * GIB)));
    let plan = planned(&cluster, Scope::All);
    assert_eq!(Vec::from_iter(plan.after.values().map(|it| it.size_bytes / GIB)), [9, 9]);
    assert_eq!(plan.copied_bytes(), 8 * GIB);
}

#[test]
fn a_move_is_replaced_by_a_cheaper_move_that_reaches_the_same_balance() {
    let mut cluster = plain(2);
    let sizes = [(1, 4), (1, 6), (1, 3), (2, 6)];
    add_topic(&mut cluster, "t", sizes.map(|(broker, size)| partition(&[broker], size * GIB)));
    let plan = planned(&cluster, Scope::All);
    assert_eq!((plan.copied_bytes(), plan.shortfalls), (3 * GIB, Vec::new()));
}

#[test]
fn a_small_cluster_with_little_data_copies_nothing() {
    let mut cluster = plain(2);
    add_topic(&mut cluster, "t", [partition(&[1], 1 << 20), partition(&[2], 0)]);
    assert_eq!(planned(&cluster, Scope::All).moves, []);
}

#[test]
fn a_hot_partition_is_named_and_the_other_goals_are_met() {
    let mut cluster = plain(3);
    let rated = |rate: u64| Partition {
        written_bytes_per_second: Some(rate << 20),
        ..partition(&[1], GIB)
    };
    add_topic(&mut cluster, "orders", [8, 8, 8, 60, 8, 8].map(rated));
    let plan = planned(&cluster, Scope::All);
    let message = "Cannot balance the writes (broker 1, broker 2, broker 3): orders-3 alone has \
                   60 % of the writes.";
    assert_eq!(plan.shortfalls[0].to_string(), message);
    assert!(plan.after.values().all(|usage| usage.replica_count == 2));
}

#[test]
fn an_unknown_size_counts_as_the_mean_and_only_a_rule_moves_it() {
    let mut cluster = plain(2);
    let unknown = Partition { size_bytes: None, ..partition(&[1], 0) };
    add_topic(&mut cluster, "t", [unknown.clone(), unknown, partition(&[2], 50 * GIB)]);
    assert_eq!(planned(&cluster, Scope::All).moves, []);
    cluster.brokers[0].state = BrokerState::Draining;
    let expected = "Cannot empty a drained broker or directory (t-0, t-1): no suitable disk has \
                    room within its limit.";
    assert_eq!(rule_shortfalls(&planned(&cluster, Scope::All)), [expected]);
}

#[test]
fn the_least_replicated_partitions_are_healed_first_and_a_broker_that_is_only_down_is_awaited() {
    let mut cluster = with(plain(5), &[&[1, 2, 4], &[1, 2, 3], &[3], &[4, 5]]);
    [2, 3].into_iter().for_each(|id| stop(&mut cluster, id, BrokerState::Down));
    assert_eq!(planned(&cluster, Scope::Rules).moves, []);
    [2, 3].into_iter().for_each(|id| stop(&mut cluster, id, BrokerState::Lost));
    let plan = planned(&cluster, Scope::Rules);
    assert_eq!(
        Vec::from_iter(plan.moves.iter().map(|it| (it.partition, it.added().count()))),
        [(1, 2), (0, 1)]
    );
    let expected = "Cannot restore a missing replica (t-2): there is no leader to copy from.";
    assert_eq!(rule_shortfalls(&plan), [expected]);
}

#[test]
fn only_healing_exceeds_the_disk_limit_and_never_its_own() {
    let move_count = |state, percent| {
        let mut cluster = with(plain(3), &[&[1, 2]]);
        cluster.brokers[1].state = state;
        fill(&mut cluster, 3, percent);
        planned(&cluster, Scope::Rules).moves.len()
    };
    assert_eq!([79, 80].map(|percent| move_count(BrokerState::Draining, percent)), [1, 0]);
    assert_eq!([89, 90].map(|percent| move_count(BrokerState::Lost, percent)), [1, 0]);
}

#[test]
fn healing_crowds_a_rack_and_the_spread_returns_with_the_rack() {
    let mut cluster = with(racked(&["a", "a", "b", "c"]), &[&[1, 3, 4]]);
    stop(&mut cluster, 4, BrokerState::Lost);
    let plan = planned(&cluster, Scope::Rules);
    assert_eq!(targets(&plan), [(0, vec![1, 3, 2], Reason::MissingReplica)]);
    cluster.apply(&plan.moves);
    cluster.brokers[3].state = BrokerState::Live;
    assert_eq!(targets(&planned(&cluster, Scope::Rules)), [(0, vec![1, 3, 4], Reason::Racks)]);
}

#[test]
fn a_drain_does_not_crowd_a_rack_because_another_rack_is_full() {
    let mut cluster = with(racked(&["a", "a", "b", "b"]), &[&[1, 3]]);
    cluster.brokers[2].state = BrokerState::Draining;
    assert_eq!(targets(&planned(&cluster, Scope::Replacements)), [(0, vec![1, 4], Reason::Drain)]);
    fill(&mut cluster, 4, 80);
    assert_eq!(planned(&cluster, Scope::Replacements).moves, []);
}

#[test]
fn replicas_on_cordoned_and_unregistered_brokers_are_replaced_together_or_not_at_all() {
    let mut cluster = with(plain(4), &[&[1, 2, 9]]);
    cluster.brokers[1].directories[0].state = DirectoryState::Cordoned;
    assert_eq!(planned(&cluster, Scope::Rules).moves[0].added().count(), 2);
    cluster.brokers.pop();
    let plan = planned(&cluster, Scope::Rules);
    assert_eq!((plan.moves.len(), &plan.shortfalls[0].cause), (0, &Cause::Refused));
}

#[test]
fn a_full_or_drained_directory_is_relieved_within_its_broker_first() {
    let mut cluster = plain(2);
    cluster.brokers[0] = broker(1, None, &[10 * GIB, 100 * GIB]);
    add_topic(&mut cluster, "t", [5, 3, 1].map(|size| partition(&[1], size * GIB)));
    let local = vec![Placement { broker: 1, copied_to: Some(1) }];
    let moved = |plan: Plan| Vec::from_iter(plan.moves.into_iter().map(|it| (it.partition, it.to)));
    assert_eq!(moved(planned(&cluster, Scope::Rules)), [(2, local.clone())]);
    cluster.brokers[0].directories[0].state = DirectoryState::Draining;
    assert_eq!(moved(planned(&cluster, Scope::Rules)), [0, 1, 2].map(|it| (it, local.clone())));
}

#[test]
fn directories_on_one_volume_do_not_count_its_space_twice() {
    let mut broker = Broker::default();
    let space = |used_bytes| Some(Space { total_bytes: 100 * GIB, used_bytes });
    for (path, space) in [("a", space(GIB)), ("b", space(GIB + 4096)), ("c", space(0)), ("d", None)]
    {
        broker.add_directory(path, space, DirectoryState::Open);
    }
    assert_eq!(Vec::from_iter(broker.directories.iter().map(|it| it.volume)), [0, 0, 1, 2]);
}

#[test]
fn maintenance_reorders_the_replicas_and_copies_nothing() {
    let mut cluster = with(plain(3), &[&[1, 2], &[2, 1], &[1]]);
    cluster.brokers[0].state = BrokerState::Maintenance;
    let plan = planned(&cluster, Scope::Rules);
    assert_eq!(targets(&plan), [(0, vec![2, 1], Reason::Maintenance)]);
    assert_eq!(plan.shortfalls[0].subjects, ["t-2"]);
}

#[test]
fn draining_every_broker_or_one_of_as_many_as_replicas_moves_nothing() {
    for drained_count in [1, 3] {
        let mut cluster = with(plain(3), &[&[1, 2, 3]]);
        cluster.brokers[..drained_count].iter_mut().for_each(|it| it.state = BrokerState::Draining);
        let plan = planned(&cluster, Scope::Replacements);
        assert_eq!((plan.moves.len(), &plan.shortfalls[0].cause), (0, &Cause::TooFewBrokers));
    }
}

#[test]
fn a_new_replication_factor_keeps_the_replicas_and_spreads_the_leaders() {
    let with_factor = |mut cluster: Cluster, factor| {
        cluster.topics[0].partitions.iter_mut().for_each(|it| it.new_factor = Some(factor));
        Vec::from_iter(planned(&cluster, Scope::Replacements).moves.iter().map(Move::brokers))
    };
    let mut raised = with_factor(with(plain(3), &[&[1], &[1], &[1]]), 3);
    raised.sort();
    assert_eq!(Vec::from_iter(raised.iter().map(|it| (it[0], it.len()))), [(1, 3), (2, 3), (3, 3)]);
    assert_eq!(with_factor(with(racked(&["a", "a", "b"]), &[&[1]]), 2), [[1, 3]]);
    assert_eq!(with_factor(with(plain(3), &[&[2, 1, 3]]), 1), [[2]]);
    assert_eq!(with_factor(with(plain(3), &[&[9, 2]]), 1), [[2]]);
}

#[test]
fn a_later_wave_uses_the_space_that_an_earlier_wave_frees() {
    let mut cluster = plain(3);
    cluster.brokers[0].state = BrokerState::Draining;
    let partitions = [partition(&[1, 3], 10 * GIB), partition(&[2], 30 * GIB)];
    add_topic(&mut cluster, "t", partitions);
    fill(&mut cluster, 2, 85);
    let plan = planned(&cluster, Scope::Rules);
    assert_eq!(targets(&plan), [(1, vec![3], Reason::FullDisk), (0, vec![2, 3], Reason::Drain)]);
    assert_eq!(Vec::from_iter(plan.moves.iter().map(|step| step.wave)), [0, 1]);
}
