//! Sequences of cluster states, and the events that they leave.

use client::TopicPartition;

use super::*;

/// Brokers 1 and 2, and partitions of the topic `t` on both, each led by the first of its ISR.
fn cluster(second: BrokerState, isrs: &[&[i32]]) -> Observation {
    let partitions = isrs.iter().zip(0..).map(|(isr, index)| {
        let (leader, replicas) = (isr.first().copied(), vec![1, 2]);
        (TopicPartition::new("t", index), PartitionState { leader, replicas, isr: isr.to_vec() })
    });
    Observation {
        is_reachable: true,
        topology: Arc::new(Topology { partitions: partitions.collect(), ..Topology::default() }),
        brokers: [(1, BrokerState::Up), (2, second)].into(),
        failed_disks: [(1, 0)].into(),
        controller: None,
    }
}

fn texts(timeline: &Timeline) -> Vec<String> {
    timeline.events.iter().rev().map(|event| event.describe().1.join(", ")).collect()
}

#[test]
fn the_steps_of_a_failover_make_one_event_and_the_return_another() {
    let mut timeline = Timeline::default();
    let healthy = cluster(BrokerState::Up, &[&[2, 1], &[2, 1], &[2]]);
    timeline.observe(0, Observation { controller: Some(Some(2)), ..healthy });
    timeline.observe(1_000, cluster(BrokerState::Up, &[&[1], &[2, 1], &[2]]));
    let failed = cluster(BrokerState::Fenced, &[&[1], &[1], &[]]);
    timeline.observe(1_500, failed.clone());
    timeline.observe(2_000, Observation { controller: Some(Some(1)), ..failed });
    timeline.observe(2_500, cluster(BrokerState::Up, &[&[1, 2], &[1], &[2]]));
    let expected = [
        "broker 2 fenced, 2 leaders moved, 1 partition offline, 3 replicas out of sync, node 1 \
         elected controller",
        "broker 2 up, 1 partition back online, 2 replicas caught up",
    ];
    assert_eq!(texts(&timeline), expected);
    assert_eq!(timeline.outages, [Outage { node: 2, from_ms: 1_500, to_ms: Some(2_500) }]);
    assert_eq!(timeline.previous_leader(&TopicPartition::new("t", 0)), Some(2));
}

#[test]
fn a_broker_that_returns_is_not_reported_as_unreachable() {
    let mut timeline = Timeline::default();
    let states = [BrokerState::Fenced, BrokerState::Unreachable, BrokerState::Up];
    for (time_ms, state) in (0..).step_by(10_000).zip(states) {
        timeline.observe(time_ms, cluster(state, &[]));
    }
    assert_eq!(texts(&timeline), ["broker 2 up"]);
}

#[test]
fn a_failed_disk_is_the_cause_of_its_failover() {
    let mut timeline = Timeline::default();
    timeline.observe(0, cluster(BrokerState::Up, &[&[1, 2]]));
    let failed = Observation { failed_disks: [(1, 1)].into(), ..cluster(BrokerState::Up, &[&[2]]) };
    timeline.observe(1_000, failed.clone());
    timeline.observe(9_000, failed);
    assert_eq!(
        texts(&timeline),
        ["disk of broker 1 failed, 1 leader moved, 1 replica out of sync"]
    );
}

#[test]
fn new_and_deleted_partitions_are_no_failover() {
    let mut timeline = Timeline::default();
    for (step, count) in (0..).zip([0, 1, 3, 3, 0]) {
        timeline.observe(step * 10_000, cluster(BrokerState::Up, &vec![&[1, 2][..]; count]));
    }
    timeline.observe(40_001, Observation { is_reachable: false, ..cluster(BrokerState::Up, &[]) });
    let expected =
        ["1 topic created", "2 partitions added", "1 topic deleted", "cluster unreachable"];
    assert_eq!(texts(&timeline), expected);
}

#[test]
fn a_reassignment_is_not_blamed_on_a_failure_that_follows_it() {
    let (mut timeline, mut before) = (Timeline::default(), cluster(BrokerState::Up, &[&[1]]));
    Arc::make_mut(&mut before.topology)
        .partitions
        .values_mut()
        .for_each(|it| it.replicas = vec![1]);
    timeline.observe(0, before);
    timeline.observe(1, cluster(BrokerState::Up, &[&[1]]));
    timeline.observe(2, cluster(BrokerState::Fenced, &[&[1]]));
    assert_eq!(texts(&timeline), ["1 replica added", "broker 2 fenced"]);
}

#[test]
fn the_timeline_is_bounded_in_size_and_time() {
    let mut timeline = Timeline::default();
    for second in 0..1_000 {
        timeline.observe(second * 1_000, cluster(BrokerState::Fenced, &[&[1]]));
        timeline.observe(second * 1_000 + 500, cluster(BrokerState::Up, &[&[2]]));
    }
    assert_eq!([timeline.events.len(), timeline.outages.len()], [EVENT_COUNT_MAX; 2]);
    timeline.observe(2 * HISTORY_MS, cluster(BrokerState::Up, &[&[2]]));
    assert_eq!(timeline.events.len() + timeline.outages.len() + timeline.leader_moves.len(), 0);
    assert_eq!(timeline.since_ms, Some(HISTORY_MS));
}
