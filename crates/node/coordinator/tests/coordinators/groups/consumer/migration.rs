//! Groups that are moved from one protocol to the other while they consume.

use coordinator::ConsumerGroupConfig;
use protocol::ErrorCode;
use protocol::generated::consumer_protocol::ConsumerProtocolAssignment;
use protocol::wire::{Message, Reader};

use super::{Consumer, harness_with, topics};
use crate::groups::harness::{Harness, config};

/// Version 0: the topic `t` with one partition, and no user data.
const FIRST: &str = "\0\0\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0\0\0\0\0";
const SECOND: &str = "\0\0\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\x01\0\0\0\0";

const BOTH: &str = "\0\0\0\0\0\x01\0\x01t\0\0\0\x02\0\0\0\0\0\0\0\x01\0\0\0\0";
/// A consumer's metadata of version 1, up to the partitions of `t` that it has.
const HAS: &[u8] = b"\0\x01\0\0\0\x01\0\x01t\xff\xff\xff\xff\0\0\0\x01\0\x01t";

/// Two classic members of generation 1 with a partition each.
pub(super) fn classic_pair(harness: &mut Harness) -> (String, String) {
    harness.api_version = 9;
    let (leader, _) = harness.join_new();
    let (follower, _) = harness.join_new();
    harness.pass(6_000);
    harness.sync(&leader, 1, &[(&leader, FIRST), (&follower, SECOND)]);
    harness.sync(&follower, 1, &[]);
    assert_eq!(harness.state(), "Stable");
    (leader, follower)
}

/// Joins again and syncs; returns the generation and the partitions of `t`.
pub(super) fn rejoin(harness: &mut Harness, member_id: &str) -> (i32, Vec<i32>) {
    let joined = harness.join_as(member_id, None);
    let answer = harness.join_answer(joined);
    assert_eq!((answer.error_code, &*answer.member_id), (ErrorCode::NONE, member_id));
    assert!(answer.members.is_empty(), "it is not the leader");
    let synced = harness.sync(member_id, answer.generation_id, &[]);
    let answer_to_sync = harness.sync_answer(synced);
    assert_eq!(answer_to_sync.error_code, ErrorCode::NONE);
    let mut reader = Reader::new(&answer_to_sync.assignment);
    let version = reader.i16().unwrap();
    let assignment = ConsumerProtocolAssignment::decode(&mut reader, version).unwrap();
    let topics = assignment.assigned_partitions.into_iter();
    (answer.generation_id, topics.flat_map(|topic| topic.partitions).collect())
}

#[test]
fn classic_members_go_on_in_a_consumer_group() {
    let mut harness = harness_with(3);
    let (leader, follower) = classic_pair(&mut harness);
    harness.commit(&leader, 1, 7);
    let mut consumer = Consumer::new("z");
    consumer.beat(&mut harness);
    assert_eq!((consumer.epoch, consumer.reads()), (2, "t2".to_owned()));
    assert_eq!(harness.described().members.len(), 3);
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
    for member in [&leader, &follower] {
        assert_eq!(harness.heartbeat(member, 1), ErrorCode::REBALANCE_IN_PROGRESS);
    }
    assert_eq!(rejoin(&mut harness, &leader), (2, vec![0]));
    assert_eq!(rejoin(&mut harness, &follower), (2, vec![1]));
    assert_eq!(harness.heartbeat(&leader, 2), ErrorCode::NONE);
    assert_eq!(harness.heartbeat(&leader, 1), ErrorCode::ILLEGAL_GENERATION);
    assert_eq!(harness.group_state().0, "Stable");
    assert_eq!(harness.committed_offset(), 7);
    let asked = harness.commit(&leader, 2, 8);
    assert_eq!(harness.commit_error(asked), ErrorCode::NONE);
    // The next one is restarted: it leaves, and comes back with the new protocol.
    harness.leave(&leader, None);
    harness.pass(1_000);
    let mut restarted = Consumer::new("y");
    restarted.beat(&mut harness);
    assert_eq!(restarted.reads(), "t0");
}

/// Kafka Streams tells its members their tasks so, under the protocol type of consumers.
#[test]
fn a_classic_group_stays_so_if_its_assignor_tells_members_more_than_partitions() {
    let mut harness = harness_with(3);
    harness.api_version = 9;
    let (leader, _) = harness.join_new();
    harness.pass(6_000);
    let with_data = FIRST.strip_suffix("\0\0\0\0").unwrap().to_owned() + "\0\0\0\x01x";
    harness.sync(&leader, 1, &[(&leader, &with_data)]);
    let response = harness.consumer_heartbeat(&Consumer::new("z").request());
    assert_eq!(response.error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(harness.heartbeat(&leader, 1), ErrorCode::NONE);
    let mut harness = Harness::load(config(), &harness.log);
    harness.coordinator.on_topics_changed(topics(&[("t", 3)], 1));
    let response = harness.consumer_heartbeat(&Consumer::new("z").request());
    assert_eq!(response.error_code, ErrorCode::GROUP_ID_NOT_FOUND);
}

/// The group was a consumer group before, with the same topics.
#[test]
fn a_static_member_that_changes_the_protocol_before_any_assignment_gets_one() {
    let mut harness = harness_with(1);
    let mut first = Consumer::new("a");
    first.beat(&mut harness);
    first.leave(&mut harness, -1);
    harness.api_version = 9;
    harness.join_as("", Some("one"));
    harness.pass(3_000);
    assert_eq!(harness.state(), "CompletingRebalance");
    let mut restarted = Consumer::with_instance("b", "one");
    restarted.beat(&mut harness);
    assert_eq!(restarted.reads(), "t0");
}

#[test]
fn a_classic_member_that_was_removed_gives_up_what_it_reads() {
    let mut harness = harness_with(2);
    let mut consumer = Consumer::new("a");
    consumer.beat(&mut harness);
    harness.api_version = 9;
    harness.subscription = [HAS, b"\0\0\0\x01\0\0\0\x01"].concat();
    let joined = harness.join_as("removed", None);
    assert_eq!(harness.join_answer(joined).error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    // franz-go only asks for another id, and goes on reading until it has an assignment.
    let (member_id, joined) = harness.join_new();
    assert_eq!(harness.join_answer(joined).error_code, ErrorCode::NONE);
    assert_eq!(rejoin(&mut harness, &member_id).1, []);
    assert_eq!(consumer.reads(), "t0 t1");
    // The id is good for one stay.
    harness.leave(&member_id, None);
    let joined = harness.join_as(&member_id, None);
    assert_eq!(harness.join_answer(joined).error_code, ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn a_partition_that_a_classic_member_is_about_to_give_up_has_no_other_reader() {
    let mut harness = harness_with(2);
    harness.api_version = 9;
    let (leader, _) = harness.join_new();
    harness.pass(6_000);
    harness.sync(&leader, 1, &[(&leader, BOTH)]);
    harness.join_new();
    // A cooperative member names what it goes on reading.
    harness.subscription = [HAS, b"\0\0\0\x02\0\0\0\0\0\0\0\x01"].concat();
    harness.join_as(&leader, None);
    harness.sync(&leader, 2, &[(&leader, FIRST)]);
    assert_eq!(harness.state(), "Stable");
    let mut consumer = Consumer::new("z");
    consumer.beat(&mut harness);
    assert_eq!(consumer.reads(), "");
    assert_eq!(harness.heartbeat(&leader, 2), ErrorCode::REBALANCE_IN_PROGRESS);
    harness.subscription = [HAS, b"\0\0\0\x01\0\0\0\0"].concat();
    assert_eq!(rejoin(&mut harness, &leader).1, [0]);
    consumer.beat(&mut harness);
    assert_eq!(consumer.reads(), "t1");
}

#[test]
fn a_new_classic_member_joins_a_consumer_group() {
    let mut harness = harness_with(2);
    let mut consumer = Consumer::new("a");
    consumer.beat(&mut harness);
    harness.api_version = 9;
    let (classic, joined) = harness.join_new();
    assert_eq!(harness.join_answer(joined).generation_id, 3);
    assert_eq!(harness.join_answer(joined).protocol_name.as_deref(), Some("range"));
    let synced = harness.sync(&classic, 3, &[]);
    assert_eq!(harness.sync_answer(synced).error_code, ErrorCode::NONE);
    assert_eq!(harness.heartbeat(&classic, 3), ErrorCode::NONE, "what it waits for is not free");
    consumer.beat(&mut harness);
    consumer.beat(&mut harness);
    assert_eq!(consumer.owned.len(), 1);
    assert_eq!(harness.heartbeat(&classic, 3), ErrorCode::REBALANCE_IN_PROGRESS);
    assert_eq!(rejoin(&mut harness, &classic).1.len(), 1);
    assert_eq!(harness.heartbeat(&classic, 3), ErrorCode::NONE);
    // One that has no common protocol stays out.
    let asked = harness.join_with("", None, &["other"]);
    let error = harness.join_answer(asked).error_code;
    assert_eq!(error, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
}

#[test]
fn classic_members_keep_their_partitions_until_another_coordinator_knows_the_topics() {
    let mut harness = harness_with(3);
    let (leader, follower) = classic_pair(&mut harness);
    Consumer::new("z").beat(&mut harness);
    rejoin(&mut harness, &leader);
    harness.leave(&follower, None);
    let mut harness = Harness::load(config(), &harness.log);
    assert_eq!(harness.heartbeat(&leader, 2), ErrorCode::NONE);
    let joined = harness.join_as(&leader, None);
    let error = harness.join_answer(joined).error_code;
    assert_eq!(error, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
    harness.coordinator.on_topics_changed(topics(&[("t", 3)], 1));
    assert_eq!(harness.heartbeat(&leader, 2), ErrorCode::REBALANCE_IN_PROGRESS);
    assert_eq!(rejoin(&mut harness, &leader), (3, vec![0]));
}

#[test]
fn a_classic_member_leaves_the_regular_expressions_of_others_alone() {
    let mut harness = harness_with(2);
    let mut consumer = Consumer { topics: Vec::new(), pattern: Some("t.*"), ..Consumer::new("a") };
    consumer.beat(&mut harness);
    harness.pass(20_000);
    harness.coordinator.on_topics_changed(topics(&[("t", 2), ("t2", 1)], 2));
    harness.api_version = 9;
    let (classic, joined) = harness.join_new();
    assert_eq!(harness.join_answer(joined).error_code, ErrorCode::NONE);
    for _ in 0..3 {
        consumer.beat(&mut harness);
        rejoin(&mut harness, &classic);
    }
    assert_eq!(
        (consumer.reads(), rejoin(&mut harness, &classic).1),
        ("t0 t20".to_owned(), vec![1])
    );
}

#[test]
fn a_classic_member_that_does_not_join_again_is_out() {
    let mut harness = harness_with(2);
    let (leader, follower) = classic_pair(&mut harness);
    let mut consumer = Consumer::new("z");
    consumer.beat(&mut harness);
    for _ in 0..12 {
        assert_eq!(harness.heartbeat(&leader, 1), ErrorCode::REBALANCE_IN_PROGRESS);
        consumer.beat(&mut harness);
        harness.pass(5_000);
    }
    assert_eq!(harness.heartbeat(&leader, 1), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(harness.heartbeat(&follower, 1), ErrorCode::UNKNOWN_MEMBER_ID, "it was silent");
    consumer.beat(&mut harness);
    assert_eq!(consumer.reads(), "t0 t1");
}

/// A group of two classic members that its only other member has just left.
fn classic_again() -> (Harness, String, String) {
    let mut harness = harness_with(3);
    let (leader, follower) = classic_pair(&mut harness);
    let mut consumer = Consumer::new("z");
    consumer.beat(&mut harness);
    rejoin(&mut harness, &leader);
    rejoin(&mut harness, &follower);
    consumer.leave(&mut harness, -1);
    (harness, leader, follower)
}

#[test]
fn a_group_is_classic_again_when_only_classic_members_are_left() {
    let (mut harness, leader, follower) = classic_again();
    assert_eq!(harness.described().error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(harness.state(), "PreparingRebalance");
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
    // One that was removed meanwhile joins again instead of ending.
    let mut late = Consumer { epoch: 2, ..Consumer::new("y") };
    assert_eq!(late.beat(&mut harness), ErrorCode::UNKNOWN_MEMBER_ID);
    // Members commit what they have read before they join again.
    let generation = 2;
    for member in [&leader, &follower] {
        let asked = harness.commit(member, generation, 9);
        assert_eq!(harness.commit_error(asked), ErrorCode::NONE);
        assert_eq!(harness.heartbeat(member, generation), ErrorCode::REBALANCE_IN_PROGRESS);
    }
    let joined = [&leader, &follower].map(|member| harness.join_as(member, None));
    let answer = harness.join_answer(joined[0]);
    assert_eq!((answer.generation_id, answer.members.len()), (generation + 1, 2));
    harness.sync(&leader, generation + 1, &[(&leader, FIRST), (&follower, SECOND)]);
    assert_eq!(harness.state(), "Stable");
}

#[test]
fn another_coordinator_rebalances_a_group_that_has_just_become_classic() {
    let (harness, leader, follower) = classic_again();
    let mut harness = Harness::load(config(), &harness.log);
    assert_eq!(harness.heartbeat(&follower, 2), ErrorCode::REBALANCE_IN_PROGRESS);
    for member in [&leader, &follower] {
        harness.join_as(member, None);
    }
    harness.sync(&leader, 3, &[(&leader, FIRST), (&follower, SECOND)]);
    assert_eq!(Harness::load(config(), &harness.log).state(), "Stable");
}

#[test]
fn classic_members_commit_also_when_several_others_have_left_before_them() {
    let mut harness = harness_with(4);
    let (leader, follower) = classic_pair(&mut harness);
    let (mut first, mut second) = (Consumer::new("y"), Consumer::new("z"));
    first.beat(&mut harness);
    second.beat(&mut harness);
    harness.pass(1_000);
    second.beat(&mut harness);
    let generation = rejoin(&mut harness, &leader).0;
    assert_eq!(rejoin(&mut harness, &follower).0, generation);
    first.leave(&mut harness, -1);
    second.leave(&mut harness, -1);
    assert_eq!(harness.state(), "PreparingRebalance");
    let asked = harness.commit(&leader, generation, 9);
    assert_eq!(harness.commit_error(asked), ErrorCode::NONE);
}

fn harness_with_no_migration() -> Harness {
    let mut harness = harness_with(3);
    harness.coordinator.configure_consumer_groups(ConsumerGroupConfig {
        can_upgrade: false,
        can_downgrade: false,
        ..ConsumerGroupConfig::default()
    });
    harness
}

#[test]
fn classic_members_that_are_left_in_a_consumer_group_get_new_partitions() {
    let mut harness = harness_with(1);
    let upgrade_only = ConsumerGroupConfig { can_downgrade: false, ..Default::default() };
    harness.coordinator.configure_consumer_groups(upgrade_only);
    let mut consumer = Consumer::new("a");
    consumer.beat(&mut harness);
    harness.api_version = 9;
    let (classic, _) = harness.join_new();
    consumer.leave(&mut harness, -1);
    let (generation, partitions) = rejoin(&mut harness, &classic);
    assert_eq!((partitions, harness.heartbeat(&classic, generation)), (vec![0], ErrorCode::NONE));
    harness.coordinator.on_topics_changed(topics(&[("t", 2)], 2));
    assert_eq!(harness.heartbeat(&classic, generation), ErrorCode::REBALANCE_IN_PROGRESS);
    assert_eq!(rejoin(&mut harness, &classic).1, [0, 1]);
}

#[test]
fn a_classic_group_is_left_alone_where_that_is_configured() {
    let mut harness = harness_with_no_migration();
    let (leader, _) = classic_pair(&mut harness);
    let response = harness.consumer_heartbeat(&Consumer::new("z").request());
    assert_eq!(response.error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    let message =
        "Cannot upgrade classic group g to consumer group because online upgrade is disabled.";
    assert_eq!(response.error_message.as_deref(), Some(message));
    assert_eq!(harness.heartbeat(&leader, 1), ErrorCode::NONE);
}

#[test]
fn classic_members_stay_out_of_a_consumer_group_where_that_is_configured() {
    let mut harness = harness_with_no_migration();
    let mut consumer = Consumer::new("a");
    consumer.beat(&mut harness);
    harness.api_version = 9;
    let asked = harness.join_with("", None, &["range"]);
    let error = harness.join_answer(asked).error_code;
    assert_eq!(error, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
    // They may have the group once it is empty.
    consumer.leave(&mut harness, -1);
    let (_, joined) = harness.join_new();
    harness.pass(6_000);
    assert_eq!(harness.join_answer(joined).error_code, ErrorCode::NONE);
}

#[test]
fn a_group_is_classic_again_when_its_last_static_member_comes_back_so() {
    let mut harness = harness_with(3);
    let (leader, follower) = classic_pair(&mut harness);
    let mut consumer = Consumer::with_instance("z", "one");
    consumer.beat(&mut harness);
    let generation = rejoin(&mut harness, &leader).0;
    rejoin(&mut harness, &follower);
    consumer.beat(&mut harness);
    assert_eq!((harness.group_state().0, consumer.reads()), ("Stable".into(), "t2".into()));
    consumer.leave(&mut harness, -2);
    let joined = harness.join_as("", Some("one"));
    let answer = harness.join_answer(joined);
    assert_eq!((answer.error_code, answer.generation_id), (ErrorCode::NONE, generation));
    // Only a member that knows that it leads looks out for new partitions.
    assert_eq!((&answer.leader, answer.members.len()), (&answer.member_id, 3));
    assert!(answer.skip_assignment);
    assert_eq!(harness.described().error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    let synced = harness.sync(&answer.member_id, generation, &[]);
    assert_eq!(harness.sync_answer(synced).error_code, ErrorCode::NONE);
    assert!(!harness.sync_answer(synced).assignment.is_empty());
    for member in [&leader, &follower, &*answer.member_id] {
        assert_eq!(harness.heartbeat(member, generation), ErrorCode::NONE);
    }
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
}

#[test]
fn the_last_static_member_is_fenced_by_its_classic_successor() {
    let mut harness = harness_with(1);
    let mut consumer = Consumer::with_instance("z", "one");
    consumer.beat(&mut harness);
    harness.api_version = 9;
    let joined = harness.join_as("", Some("one"));
    let successor = harness.join_answer(joined);
    assert_eq!(consumer.beat(&mut harness), ErrorCode::FENCED_INSTANCE_ID);
    assert_eq!(harness.heartbeat(&successor.member_id, successor.generation_id), ErrorCode::NONE);
    let mut other = Consumer { epoch: 1, ..Consumer::with_instance("y", "two") };
    assert_eq!(other.beat(&mut harness), ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn the_last_static_member_that_comes_back_for_other_topics_gets_them() {
    let mut harness = harness_with(1);
    let mut consumer = Consumer::with_instance("z", "one");
    consumer.beat(&mut harness);
    consumer.leave(&mut harness, -2);
    harness.api_version = 9;
    harness.subscription = b"\0\0\0\0\0\x02\0\x01t\0\x01u\xff\xff\xff\xff".into();
    let joined = harness.join_as("", Some("one"));
    let answer = harness.join_answer(joined);
    assert_eq!((answer.generation_id, answer.skip_assignment), (3, false));
    assert_eq!(answer.leader, answer.member_id);
    // The coordinator moves before the member has synced.
    assert_eq!(Harness::load(config(), &harness.log).state(), "PreparingRebalance");
}

#[test]
fn partitions_that_are_created_while_the_last_static_member_is_away_are_assigned() {
    let mut harness = harness_with(1);
    let mut consumer = Consumer::with_instance("z", "one");
    consumer.beat(&mut harness);
    consumer.leave(&mut harness, -2);
    harness.coordinator.on_topics_changed(topics(&[("t", 2)], 2));
    harness.api_version = 9;
    let joined = harness.join_as("", Some("one"));
    let answer = harness.join_answer(joined);
    assert_eq!((answer.generation_id, answer.skip_assignment), (3, false));
}
