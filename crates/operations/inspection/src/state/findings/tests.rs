//! The findings for a cluster of three nodes, each time with another fault.

use std::collections::BTreeMap;

use client::Address;
use client::admin::Reassignment;
use protocol::Uuid;

use super::*;
use crate::quorum::QuorumReplica;
use crate::state::{Broker, TierUsage, Topology, Transactions, Transfer};

const GIB: u64 = 1 << 30;

fn partition(index: i32) -> TopicPartition {
    TopicPartition::new("t", index)
}

fn replica(id: i32) -> QuorumReplica {
    QuorumReplica { id, directory_id: Uuid::ZERO, lag: Some(0), silent_ms: Some(0) }
}

/// Broker N leads partition N of the topic `t`, and all brokers replicate it.
fn healthy() -> Snapshot {
    let ids = [1, 2, 3];
    let voters = ids.map(replica).to_vec();
    let quorum =
        QuorumState::Active(Quorum { leader_id: 1, leader_epoch: 1, voters, observers: vec![] });
    let directory = LogDir {
        path: "/data".to_owned(),
        total_bytes: Some(100 * GIB),
        usable_bytes: Some(50 * GIB),
        ..LogDir::default()
    };
    let report = BrokerReport {
        findings: Ok(Vec::new()),
        log_dirs: Ok(vec![directory]),
        has_schema_registry: false,
        tier_usage: None,
        remote_bytes: BTreeMap::new(),
        producers_error: None,
        quorum: quorum.clone(),
    };
    let partitions = ids.map(|id| {
        let replicas = vec![id, id % 3 + 1, (id + 1) % 3 + 1];
        (partition(id), PartitionState { leader: Some(id), isr: replicas.clone(), replicas })
    });
    let brokers = ids
        .map(|id| (id, Broker { address: Address::new(format!("b{id}"), 9092), is_fenced: false }));
    Snapshot {
        source: Address::new("b1", 9092),
        topology: Topology {
            cluster_id: "c".to_owned(),
            brokers: brokers.into(),
            partitions: partitions.into(),
        },
        quorum,
        reports: ids.map(|id| (id, Ok(report.clone()))).into(),
        min_isr: BTreeMap::from([("t".to_owned(), 2)]),
        reassignments: Ok(BTreeMap::new()),
        transfer: Transfer::default(),
        transactions: Transactions { idle: Vec::new(), coordinated: Ok(BTreeSet::new()) },
    }
}

/// Checks the names of the findings after a change of the healthy cluster, and returns them.
fn check(change: impl FnOnce(&mut Snapshot), expected: &[&str]) -> Vec<Finding> {
    let mut snapshot = healthy();
    change(&mut snapshot);
    let found = findings(&snapshot, "-b b1:9092");
    assert_eq!(found.iter().map(|finding| finding.check.as_str()).collect::<Vec<_>>(), expected);
    found
}

fn state(snapshot: &mut Snapshot, index: i32) -> &mut PartitionState {
    snapshot.topology.partitions.get_mut(&partition(index)).unwrap()
}

fn report(snapshot: &mut Snapshot, id: i32) -> &mut BrokerReport {
    snapshot.reports.get_mut(&id).unwrap().as_mut().unwrap()
}

fn quorum(snapshot: &mut Snapshot) -> &mut Quorum {
    match &mut snapshot.quorum {
        QuorumState::Active(quorum) => quorum,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_healthy_cluster_has_no_findings() {
    check(|_| (), &[]);
}

#[test]
fn brokers_without_a_schema_registry_are_named_if_others_have_one() {
    let found =
        check(|it| report(it, 2).has_schema_registry = true, &["schema-validation-partial"]);
    assert!(found[0].message.contains(": 1, 3. "));
    check(|it| (1..=3).for_each(|id| report(it, id).has_schema_registry = true), &[]);
}

#[test]
fn the_usage_of_tiered_storage_is_summed_over_the_brokers_that_report_it() {
    let usage = |factor: usize| TierUsage {
        partition_count: factor,
        local_bytes: 2 * factor as u64,
        remote_bytes: 3 * factor as u64,
        upload_lag_bytes: 4 * factor as u64,
        upload_lag_segment_count: 5 * factor,
    };
    let mut snapshot = healthy();
    assert_eq!(snapshot.tier_usage(), None);
    report(&mut snapshot, 1).tier_usage = Some(usage(1));
    report(&mut snapshot, 3).tier_usage = Some(usage(10));
    assert_eq!(snapshot.tier_usage(), Some(usage(11)));
}

#[test]
fn a_stopped_node_is_named_before_the_partitions_that_lack_it() {
    let stop = |snapshot: &mut Snapshot| {
        snapshot.topology.brokers.get_mut(&3).unwrap().is_fenced = true;
        snapshot.reports.remove(&3);
        quorum(snapshot).voters[2].silent_ms = Some(65_000);
        for state in snapshot.topology.partitions.values_mut() {
            state.isr.retain(|id| *id != 3);
            state.leader = state.isr.first().copied();
        }
    };
    let found = check(stop, &["voter-down", "broker-fenced", "under-replicated-partitions"]);
    assert!(found.iter().all(|it| it.severity == Severity::Warning && it.nodes == [3]));
    let voter = "Voter 3 has not fetched from the active controller for 1 min 5 s. One more \
                 controller failure stops the quorum.";
    assert_eq!(found[0].message, voter);
    assert_eq!(found[2].message, "3 partitions under-replicated: t-1, t-2, t-3.");
    assert_eq!(causes(&found), [Some(1), None, Some(1)]);
}

fn causes(found: &[Finding]) -> Vec<Option<usize>> {
    found.iter().map(|finding| cause_of(finding, found)).collect()
}

#[test]
fn a_broker_that_is_down_does_not_explain_another_brokers_replicas() {
    let degrade = |snapshot: &mut Snapshot| {
        state(snapshot, 1).replicas.push(9);
        state(snapshot, 2).isr = vec![2, 3];
    };
    let found = check(degrade, &["broker-missing", "under-replicated-partitions"]);
    assert_eq!(causes(&found), [None, None]);
}

#[test]
fn the_topics_of_users_are_named_before_internal_ones() {
    let degrade = |snapshot: &mut Snapshot| {
        state(snapshot, 1).leader = None;
        let offline = state(snapshot, 1).clone();
        snapshot.topology.partitions.insert(TopicPartition::new(TRANSACTION_STATE, 0), offline);
    };
    let found = check(degrade, &["offline-partitions"]);
    assert!(found[0].message.ends_with(": t-1, __transaction_state-0."), "{found:?}");
}

#[test]
fn a_partition_counts_only_in_its_worst_condition() {
    let degrade = |snapshot: &mut Snapshot| {
        state(snapshot, 1).isr = vec![1, 2];
        state(snapshot, 2).isr = vec![2];
        *state(snapshot, 3) = PartitionState { leader: None, replicas: vec![3], isr: vec![] };
    };
    let expected =
        ["offline-partitions", "under-min-isr-partitions", "under-replicated-partitions"];
    let found = check(degrade, &expected);
    let partitions: Vec<_> = found.iter().map(|finding| finding.partitions.clone()).collect();
    assert_eq!(partitions, [[partition(3)], [partition(2)], [partition(1)]]);
    assert!(found[1].next_step.starts_with("Check the log of brokers 1, 3. "), "{found:?}");
}

#[test]
fn one_replica_satisfies_a_larger_minimum_isr() {
    let single = PartitionState { leader: Some(1), replicas: vec![1], isr: vec![1] };
    check(|snapshot| *state(snapshot, 1) = single, &["single-replica-topics"]);
}

#[test]
fn a_topic_with_one_replica_gets_a_command_that_fits_the_brokers() {
    let mut topology = healthy().topology;
    let single = PartitionState { leader: Some(1), replicas: vec![1], isr: vec![1] };
    topology.partitions.insert(TopicPartition::new("a", 0), single.clone());
    topology.partitions.insert(TopicPartition::new("b", 0), single);
    let mut command_without = |id| {
        topology.brokers.remove(&id);
        crate::state::single_replicas::finding(&topology, "-b b1:9092")?.command
    };
    let command = |factor| {
        let options = format!("--replication-factor {factor} --topic a,b --wait");
        Some(format!("klamm reassign-partitions -b b1:9092 {options}"))
    };
    assert_eq!([4, 3, 2].map(&mut command_without), [command(3), command(2), None]);
}

#[test]
fn without_a_quorum_the_partitions_of_a_silent_leader_are_offline() {
    let lose = |snapshot: &mut Snapshot| {
        snapshot.quorum = QuorumState::Missing;
        report(snapshot, 1).quorum = QuorumState::Missing;
        snapshot.reassignments = Err("there is no active controller".to_owned());
        snapshot.reports.insert(2, Err("connection refused".to_owned()));
    };
    let found = check(lose, &["no-active-controller", "offline-partitions", "broker-unreachable"]);
    assert_eq!((&found[1].nodes, &found[1].partitions), (&vec![2], &vec![partition(2)]));
    assert_eq!(found[1].next_step, "Restore the quorum first. Bring back broker 2.");
    assert_eq!(found[1].command, None);
}

#[test]
fn a_leader_that_only_this_client_cannot_reach_has_no_offline_partitions() {
    let refuse = |it: &mut Snapshot| _ = it.reports.insert(2, Err("refused".to_owned()));
    let found = check(refuse, &["broker-unreachable"]);
    assert_eq!(
        (found[0].severity, &found[0].partitions),
        (Severity::Critical, &vec![partition(2)])
    );
    assert!(found[0].next_step.contains("advertised.listeners"));
}

#[test]
fn a_quorum_of_two_tolerates_no_failure() {
    check(|snapshot| quorum(snapshot).voters.truncate(2), &["two-voters"]);
    check(|snapshot| quorum(snapshot).voters.truncate(1), &[]);
}

#[test]
fn brokers_that_are_cut_off_or_unlisted_are_named() {
    check(|snapshot| report(snapshot, 2).quorum = QuorumState::Missing, &["broker-isolated"]);
    let unlisted = |snapshot: &mut Snapshot| state(snapshot, 1).replicas.push(9);
    let found = check(unlisted, &["broker-missing", "under-replicated-partitions"]);
    let drain = "klamm reassign-partitions -b b1:9092 --drain-broker 9";
    assert_eq!(found[0].command.as_deref(), Some(drain));
}

#[test]
fn a_voter_may_lag_or_come_back_with_a_new_disk() {
    check(|snapshot| quorum(snapshot).voters[1].lag = Some(50_000), &["voter-lagging"]);
    let replace = |snapshot: &mut Snapshot| {
        quorum(snapshot).voters[1] = QuorumReplica { lag: None, silent_ms: None, ..replica(2) };
        quorum(snapshot).observers.push(replica(2));
    };
    let found = check(replace, &["controller-no-vote"]);
    assert!(found[0].command.as_ref().unwrap().contains("remove-controller --controller-id 2 "));
}

#[test]
fn log_directories_are_offline_cordoned_full_or_nearly_full() {
    let with = |change: fn(&mut LogDir), expected: &[&str]| {
        check(|snapshot| change(&mut report(snapshot, 2).log_dirs.as_mut().unwrap()[0]), expected);
    };
    with(|directory| directory.is_offline = true, &["log-dir-offline"]);
    with(|directory| directory.is_cordoned = true, &["log-dir-cordoned"]);
    with(|directory| directory.usable_bytes = Some(1 << 20), &["log-dir-full"]);
    with(|directory| directory.usable_bytes = Some(GIB), &["log-dir-nearly-full"]);
    with(|directory| directory.usable_bytes = Some(10 * GIB), &[]);
    with(|directory| directory.usable_bytes = None, &[]);
}

#[test]
fn a_replica_that_is_being_added_is_not_missing() {
    let reassign = |snapshot: &mut Snapshot| {
        *state(snapshot, 1) =
            PartitionState { leader: Some(1), replicas: vec![3, 2, 1], isr: vec![1, 2] };
        let moving = Reassignment { replicas: vec![3, 2, 1], adding: vec![3], removing: vec![1] };
        snapshot.reassignments = Ok(BTreeMap::from([(partition(1), moving)]));
        snapshot.transfer = Transfer { copied_bytes: GIB, total_bytes: 4 * GIB };
    };
    let found = check(reassign, &["reassignments"]);
    assert_eq!(found[0].message, "1 partition being reassigned, 1.0 GiB of 4.0 GiB copied: t-1.");
    check(|snapshot| state(snapshot, 1).leader = Some(2), &["leader-imbalance"]);
}

#[test]
fn a_transaction_hangs_only_if_all_coordinators_deny_knowing_it() {
    let with = |change: fn(&mut Snapshot), expected: &[&str]| {
        let open = |snapshot: &mut Snapshot| {
            let open =
                OpenTransaction { partition: partition(2), producer_id: 7, start_offset: 40 };
            snapshot.transactions.idle.push(open);
            change(snapshot);
        };
        check(open, expected)
    };
    let found = with(|_| (), &["hanging-transactions"]);
    let abort = "klamm transactions -b b1:9092 abort --topic t --partition 2 --start-offset 40";
    assert_eq!(found[0].command.as_deref(), Some(abort));
    with(|it| it.transactions.coordinated = Ok(BTreeSet::from([(7, partition(2))])), &[]);
    with(|it| it.transactions.coordinated = Err("timeout".to_owned()), &["not-checked"]);
    let offline_coordinator = |snapshot: &mut Snapshot| {
        let state = PartitionState { leader: None, replicas: vec![1], isr: vec![] };
        snapshot.topology.partitions.insert(TopicPartition::new(TRANSACTION_STATE, 0), state);
    };
    with(offline_coordinator, &["offline-partitions", "not-checked"]);
}

#[test]
fn checks_that_are_denied_are_reported() {
    let deny = |snapshot: &mut Snapshot| {
        let denied = || "Cluster authorization failed.".to_owned();
        snapshot.quorum = QuorumState::Unknown(denied());
        snapshot.reassignments = Err(denied());
        report(snapshot, 1).log_dirs = Err(denied());
        report(snapshot, 1).producers_error = Some(denied());
    };
    check(deny, &["not-checked"; 4]);
}

#[test]
fn many_partitions_make_one_short_finding() {
    let degrade = |snapshot: &mut Snapshot| {
        let state = PartitionState { leader: Some(1), replicas: vec![1, 2, 3], isr: vec![1, 2] };
        let partitions = (0..10_000).map(|index| (partition(index), state.clone()));
        snapshot.topology.partitions = partitions.collect();
    };
    let found = check(degrade, &["under-replicated-partitions"]);
    let message = "10000 partitions under-replicated: t-0, t-1, t-2, t-3, t-4 and 9995 more.";
    assert_eq!((found[0].message.as_str(), found[0].partitions.len()), (message, 10_000));
}

#[test]
fn figures_that_are_unknown_are_reported() {
    let deny = |snapshot: &mut Snapshot| {
        state(snapshot, 1).isr = vec![1];
        snapshot.min_isr.clear();
    };
    check(deny, &["under-replicated-partitions", "not-checked"]);
    let reassign = |snapshot: &mut Snapshot| {
        let moving = Reassignment { replicas: vec![1, 9], adding: vec![9], removing: vec![] };
        snapshot.reassignments = Ok(BTreeMap::from([(partition(1), moving)]));
    };
    assert!(check(reassign, &["reassignments"])[0].message.ends_with("are not counted."));
}
