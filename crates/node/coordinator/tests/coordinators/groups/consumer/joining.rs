//! Members join, and partitions move to them without ever having two owners.

use coordinator::{ConsumerGroupConfig, OwnGroupTimes, Record, RemovalCause};
use protocol::ErrorCode;
use protocol::generated::consumer_group_describe_response::Assignment;
use protocol::generated::consumer_group_heartbeat_request::ConsumerGroupHeartbeatRequest;

use super::{Consumer, harness_with, topics};
use crate::groups::harness::{GROUP, Harness, config};

fn state(name: &str, epoch: i32, assignment_epoch: i32) -> (String, i32, i32) {
    (name.to_owned(), epoch, assignment_epoch)
}

#[test]
fn a_first_member_without_a_subscription_stays_in_the_initial_epoch() {
    let mut harness = harness_with(1);
    let mut consumer = Consumer { topics: Vec::new(), ..Consumer::new("a") };
    assert_eq!(consumer.beat(&mut harness), ErrorCode::NONE);
    assert_eq!((consumer.epoch, harness.group_state()), (1, state("Stable", 1, 1)));
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
    assert_eq!(consumer.leave(&mut harness, -1), ErrorCode::NONE);
    assert_eq!(harness.group_state(), state("Empty", 2, 2));
}

#[test]
fn the_first_member_gets_all_partitions_at_once() {
    let mut harness = harness_with(3);
    let mut consumer = Consumer::new("a");
    let response = harness.consumer_heartbeat(&consumer.request());
    assert_eq!(response.member_id.as_deref(), Some("a"));
    assert_eq!((response.member_epoch, response.heartbeat_interval_ms), (2, 5_000));
    consumer.obey(&response);
    assert_eq!(consumer.reads(), "t0 t1 t2");
    assert_eq!(harness.group_state(), state("Stable", 2, 2));
    // Nothing is written, or said, while nothing changes.
    let written = harness.log.len();
    let mut steady = consumer.request();
    steady.topic_partitions = None;
    let response = harness.consumer_heartbeat(&steady);
    assert_eq!((response.member_epoch, response.assignment), (2, None));
    assert_eq!(harness.log.len(), written);
}

#[test]
fn records_are_written_as_kafka_writes_them() {
    let mut harness = harness_with(1);
    Consumer::new("a").beat(&mut harness);
    let hexadecimal = |bytes: &[u8]| hex::encode(bytes);
    let written = harness.log.iter().map(|record| {
        let value = record.value.as_deref().unwrap_or(&[]);
        format!("{} {}", hexadecimal(&record.key), hexadecimal(value))
    });
    let expected = [
        "0005000167000161 \
         0000000002630b2f3132372e302e302e31020274010000ea600001000100",
        "0003000167 00000000000201000836d7b9f805e48481",
        "0007000167000161 0000020000000000000000000000000000007402000000000000",
        "0006000167 000000000002010008000001a3185c5000",
        "0008000167000161 \
         00000000000200000000000200000000000000000000000000000074\
         020000000001000502000000020100",
    ];
    assert_eq!(written.collect::<Vec<_>>(), expected);
}

/// Member `a` joins, and member `b` a second later.
fn join_two(harness: &mut Harness) -> (Consumer, Consumer) {
    let (mut first, mut second) = (Consumer::new("a"), Consumer::new("b"));
    first.beat(harness);
    harness.pass(1_000);
    second.beat(harness);
    (first, second)
}

#[test]
fn a_second_member_gets_its_half_when_the_first_has_given_it_up() {
    let mut harness = harness_with(4);
    let (mut first, mut second) = join_two(&mut harness);
    assert_eq!((second.epoch, second.reads()), (3, String::new()));
    assert_eq!(harness.group_state(), state("Reconciling", 3, 3));
    let counts = harness.coordinator.counts().unwrap();
    assert_eq!((counts.groups(), counts.consumer_groups.reconciling), (0, 1));
    // The first is told to give up half, and stays in its epoch until it has.
    first.beat(&mut harness);
    assert_eq!((first.epoch, first.reads()), (2, "t0 t1".to_owned()));
    second.beat(&mut harness);
    assert_eq!(second.reads(), "");
    let given_up: Vec<i32> =
        harness.described().members[0].assignment.topic_partitions[0].partitions.clone();
    assert_eq!(given_up, [0, 1, 2, 3], "its own until it says so");
    first.beat(&mut harness);
    assert_eq!(first.epoch, 3);
    second.beat(&mut harness);
    assert_eq!(second.reads(), "t2 t3");
    assert_eq!(harness.group_state(), state("Stable", 3, 3));
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
}

#[test]
fn a_group_is_described_with_what_its_members_have_and_are_to_have() {
    let mut harness = harness_with(2);
    let mut first = Consumer { assignor: Some("range"), ..Consumer::with_instance("a", "one") };
    first.beat(&mut harness);
    harness.pass(1_000);
    Consumer::new("b").beat(&mut harness);
    let described = harness.described();
    assert_eq!((&*described.group_id, &*described.assignor_name), (GROUP, "range"));
    let [one, other] = described.members.as_slice() else {
        panic!("two members, not {:?}", described.members);
    };
    assert_eq!((&*one.member_id, one.instance_id.as_deref()), ("a", Some("one")));
    assert_eq!((&*one.client_id, &*one.client_host), ("c", "/127.0.0.1"));
    assert_eq!((one.member_epoch, one.member_type, other.member_epoch), (2, 1, 3));
    assert_eq!(
        (one.subscribed_topic_names[0].as_ref(), one.subscribed_topic_regex.as_deref()),
        ("t", Some(""))
    );
    let partitions = |assignment: &Assignment<'_>| {
        let topics = assignment.topic_partitions.iter();
        let topics = topics.map(|topic| format!("{}{:?}", topic.topic_name, topic.partitions));
        topics.collect::<String>()
    };
    assert_eq!(
        (partitions(&one.assignment), partitions(&one.target_assignment)),
        ("t[0, 1]".to_owned(), "t[0]".to_owned())
    );
    assert_eq!(
        (partitions(&other.assignment), partitions(&other.target_assignment)),
        (String::new(), "t[1]".to_owned())
    );
}

#[test]
fn members_that_join_together_cause_one_assignment() {
    let mut harness = harness_with(4);
    let mut consumers = ["a", "b", "c", "d"].map(Consumer::new);
    for consumer in &mut consumers {
        consumer.beat(&mut harness);
    }
    assert_eq!(harness.group_state(), state("Assigning", 5, 2));
    assert_eq!(consumers[1].epoch, 2, "a member without partitions in the last assignment");
    harness.pass(1_000);
    consumers[3].beat(&mut harness);
    assert_eq!(harness.group_state(), state("Reconciling", 5, 5));
    let [a, b, c, d] = &mut consumers;
    harness.settle(&mut [a, b, c, d]);
    assert_eq!(consumers.map(|consumer| consumer.reads()), ["t0", "t1", "t2", "t3"]);
}

#[test]
fn a_clock_that_was_set_back_does_not_delay_assignments() {
    let mut harness = harness_with(2);
    Consumer::new("a").beat(&mut harness);
    harness.now.wall_ms -= 3_600_000;
    Consumer::new("b").beat(&mut harness);
    assert_eq!(harness.group_state(), state("Reconciling", 3, 3));
}

#[test]
fn a_member_that_never_gives_up_partitions_is_out_after_its_rebalance_timeout() {
    let mut harness = harness_with(2);
    let (mut first, mut second) = join_two(&mut harness);
    first.beat(&mut harness);
    for _ in 0..12 {
        // It is alive, but says nothing of its partitions.
        first.has_news = false;
        assert_eq!(first.beat(&mut harness), ErrorCode::NONE);
        second.beat(&mut harness);
        assert_eq!(second.reads(), "");
        harness.pass(5_000);
    }
    assert_eq!(harness.removed, [("a".to_owned(), RemovalCause::Delay)]);
    assert_eq!(first.beat(&mut harness), ErrorCode::UNKNOWN_MEMBER_ID);
    second.beat(&mut harness);
    assert_eq!(second.reads(), "t0 t1");
}

#[test]
fn a_member_has_its_rebalance_timeout_for_each_revocation() {
    let mut harness = harness_with(3);
    let mut slow = Consumer::new("a");
    slow.beat(&mut harness);
    for (other, left) in [("b", "t0 t1"), ("c", "t0")] {
        harness.pass(1_000);
        Consumer::new(other).beat(&mut harness);
        slow.beat(&mut harness);
        assert_eq!(slow.reads(), left);
        for _ in 0..8 {
            harness.pass(5_000);
            let alive = Consumer { has_news: false, ..slow.clone() }.request();
            assert_eq!(harness.consumer_heartbeat(&alive).error_code, ErrorCode::NONE);
        }
    }
    assert_eq!(slow.beat(&mut harness), ErrorCode::NONE);
}

#[test]
fn partitions_that_a_dead_member_did_not_give_up_are_free_after_its_session() {
    let mut harness = harness_with(2);
    let (mut first, mut second) = join_two(&mut harness);
    first.beat(&mut harness);
    // The first dies now, between the order to revoke and its acknowledgement.
    for _ in 0..8 {
        harness.pass(5_000);
        second.beat(&mut harness);
        assert_eq!(second.reads(), "");
    }
    harness.pass(5_000);
    second.beat(&mut harness);
    assert_eq!(second.reads(), "t0 t1");
    assert_eq!(harness.described().members.len(), 1);
}

#[test]
fn a_partition_that_is_to_come_back_before_it_was_given_up_stays() {
    let mut harness = harness_with(2);
    let (mut first, mut second) = join_two(&mut harness);
    first.beat(&mut harness);
    assert_eq!(first.reads(), "t0");
    // KAFKA-16147: the other one leaves before the partition was given up.
    second.leave(&mut harness, -1);
    harness.pass(1_000);
    first.beat(&mut harness);
    first.beat(&mut harness);
    assert_eq!(first.reads(), "t0 t1");
    let mut third = Consumer::new("c");
    third.beat(&mut harness);
    assert_eq!(third.reads(), "");
    harness.settle(&mut [&mut first, &mut third]);
    assert_eq!((first.reads(), third.reads()), ("t0".to_owned(), "t1".to_owned()));
}

#[test]
fn more_partitions_and_deleted_topics_reach_the_group_with_a_heartbeat() {
    let mut harness = harness_with(1);
    let mut consumer = Consumer::new("a");
    consumer.topics = vec!["t", "u"];
    consumer.beat(&mut harness);
    assert_eq!(consumer.reads(), "t0");
    harness.coordinator.on_topics_changed(topics(&[("t", 2), ("u", 1)], 2));
    harness.pass(1_000);
    consumer.beat(&mut harness);
    assert_eq!((consumer.epoch, consumer.reads()), (3, "t0 t1 u0".to_owned()));
    harness.coordinator.on_topics_changed(topics(&[("u", 1), ("v", 1)], 3));
    harness.pass(1_000);
    consumer.beat(&mut harness);
    assert_eq!(consumer.reads(), "u0");
    consumer.beat(&mut harness);
    assert_eq!(harness.group_state(), state("Stable", 4, 4));
    // A topic that nobody consumes changes nothing.
    harness.coordinator.on_topics_changed(topics(&[("u", 1), ("v", 2)], 4));
    harness.pass(1_000);
    consumer.beat(&mut harness);
    assert_eq!(consumer.epoch, 4);
}

#[test]
fn a_member_changes_its_topics() {
    let mut harness = harness_with(1);
    harness.coordinator.on_topics_changed(topics(&[("t", 1), ("u", 1)], 2));
    let mut consumer = Consumer::new("a");
    consumer.beat(&mut harness);
    consumer.topics = vec!["u"];
    consumer.says_everything = true;
    // Too early for another assignment, but what it has left is taken away at once.
    consumer.beat(&mut harness);
    assert_eq!((consumer.epoch, consumer.reads()), (2, String::new()));
    harness.settle(&mut [&mut consumer]);
    assert_eq!((consumer.epoch, consumer.reads()), (3, "u0".to_owned()));
}

#[test]
fn the_assignor_that_most_members_ask_for_is_used() {
    let mut harness = harness_with(1);
    harness.coordinator.on_topics_changed(topics(&[("t", 3), ("u", 3)], 2));
    let mut consumers = ["a", "b"].map(|id| Consumer {
        topics: vec!["t", "u"],
        assignor: Some("range"),
        ..Consumer::new(id)
    });
    let [first, second] = &mut consumers;
    harness.settle(&mut [first, second]);
    assert_eq!(harness.described().assignor_name, "range");
    // The example of Kafka's documentation of the range assignor.
    assert_eq!((first.reads(), second.reads()), ("t0 t1 u0 u1".to_owned(), "t2 u2".to_owned()));
    for consumer in [&mut *first, &mut *second] {
        consumer.assignor = Some("uniform");
        consumer.topics = vec!["t", "u", "v"];
        consumer.says_everything = true;
    }
    harness.settle(&mut [first, second]);
    assert_eq!(harness.described().assignor_name, "uniform");
    assert_eq!((first.owned.len(), second.owned.len()), (3, 3));
}

#[test]
fn groups_can_have_settings_of_their_own() {
    let mut harness = harness_with(1);
    harness.coordinator.configure_consumer_groups(ConsumerGroupConfig {
        size_max: 1,
        ..ConsumerGroupConfig::default()
    });
    let times = OwnGroupTimes {
        session_timeout_ms: Some(50_000),
        heartbeat_interval_ms: Some(7_000),
        assignment_interval_ms: None,
    };
    harness.coordinator.configure_consumer_group(GROUP.into(), times);
    let mut consumer = Consumer::new("a");
    let response = harness.consumer_heartbeat(&consumer.request());
    assert_eq!(response.heartbeat_interval_ms, 7_000);
    assert_eq!(Consumer::new("b").beat(&mut harness), ErrorCode::GROUP_MAX_SIZE_REACHED);
    // A static member that is replaced leaves its place.
    consumer.instance_id = Some("one");
    consumer.says_everything = true;
    consumer.beat(&mut harness);
    consumer.leave(&mut harness, -2);
    let mut consumer = Consumer::with_instance("c", "one");
    assert_eq!(consumer.beat(&mut harness), ErrorCode::NONE);
    harness.pass(49_999);
    assert_eq!(consumer.beat(&mut harness), ErrorCode::NONE);
    harness.pass(50_000);
    assert_eq!(harness.group_state().0, "Empty");
}

#[test]
fn a_member_that_missed_the_last_response_goes_on() {
    let mut harness = harness_with(2);
    let (mut first, mut second) = (Consumer::new("a"), Consumer::new("b"));
    harness.settle(&mut [&mut first, &mut second]);
    second.leave(&mut harness, -1);
    harness.pass(1_000);
    let epoch = first.epoch;
    harness.consumer_heartbeat(&first.request());
    // The answer was lost. Everything is said again, with the epoch before.
    first.says_everything = true;
    assert_eq!(first.beat(&mut harness), ErrorCode::NONE);
    assert_eq!((first.epoch, first.reads()), (epoch + 1, "t0 t1".to_owned()));
}

#[test]
fn a_first_version_member_gets_an_id() {
    let mut harness = harness_with(1);
    harness.api_version = 0;
    let response = harness.consumer_heartbeat(&Consumer::new("").request());
    assert_eq!(response.member_id.as_deref(), Some("AAAAAAAAAAAAAAAAAAAAAQ"));
}

#[test]
fn a_response_waits_for_its_records_and_a_failed_append_leaves_no_trace() {
    let mut harness = harness_with(2);
    let mut first = Consumer::new("a");
    first.beat(&mut harness);
    harness.pass(1_000);
    harness.commits_at_once = false;
    let joined = harness.ask_consumer_heartbeat(&Consumer::new("b").request());
    let steady = harness.ask_consumer_heartbeat(&first.request());
    assert!(!harness.answers.contains_key(&joined) && !harness.answers.contains_key(&steady));
    assert_eq!(harness.described().members.len(), 1, "others see what is committed");
    harness.fail_appends(ErrorCode::NOT_ENOUGH_REPLICAS);
    assert!(harness.answers.contains_key(&joined) && harness.answers.contains_key(&steady));
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
    harness.commits_at_once = true;
    first.says_everything = true;
    first.beat(&mut harness);
    assert_eq!((first.epoch, first.reads()), (2, "t0 t1".to_owned()));
    // Its session goes on.
    harness.pass(45_000);
    assert_eq!(harness.group_state().0, "Empty");
}

#[test]
fn another_coordinator_goes_on_where_the_last_one_ended() {
    let mut harness = harness_with(4);
    let (mut first, mut second) = join_two(&mut harness);
    first.beat(&mut harness);
    let described = harness.described();
    let log: Vec<Record> = harness.log.clone();
    let mut harness = Harness::load(config(), &log);
    harness.coordinator.on_topics_changed(topics(&[("t", 4)], 1));
    assert_eq!(harness.described(), described);
    harness.settle(&mut [&mut first, &mut second]);
    assert_eq!((first.epoch, first.reads()), (3, "t0 t1".to_owned()));
    assert_eq!((second.epoch, second.reads()), (3, "t2 t3".to_owned()));
}

#[test]
fn the_epoch_of_a_heartbeat_has_to_be_the_one_of_the_member() {
    let mut harness = harness_with(3);
    let (mut first, mut second) = (Consumer::new("a"), Consumer::new("b"));
    harness.settle(&mut [&mut first, &mut second]);
    harness.settle(&mut [&mut first, &mut second, &mut Consumer::new("c")]);
    let mut error_of = |epoch: i32, reported: &Consumer| {
        let mut request: ConsumerGroupHeartbeatRequest<'_> = reported.request();
        request.member_epoch = epoch;
        harness.consumer_heartbeat(&request).error_code
    };
    first.says_everything = true;
    second.says_everything = true;
    let epoch = first.epoch;
    assert_eq!(error_of(epoch, &first), ErrorCode::NONE);
    assert_eq!(error_of(epoch + 1, &first), ErrorCode::FENCED_MEMBER_EPOCH);
    assert_eq!(error_of(epoch - 1, &first), ErrorCode::NONE, "it missed the last response");
    let liar = Consumer { id: "a".to_owned(), ..second.clone() };
    assert_eq!(error_of(epoch - 1, &liar), ErrorCode::FENCED_MEMBER_EPOCH);
    assert_eq!(error_of(epoch - 2, &first), ErrorCode::FENCED_MEMBER_EPOCH);
}
