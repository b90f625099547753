//! Groups of the newer protocols in a log that Apache Kafka has written.

use coordinator::{Record, Response};
use protocol::ErrorCode;
use protocol::generated::DeleteGroupsRequest;
use protocol::generated::group::{
    ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupMemberMetadataKey,
    ConsumerGroupMetadataKey, ConsumerGroupPartitionMetadataKey, ConsumerGroupRegularExpressionKey,
    ConsumerGroupTargetAssignmentMemberKey, ConsumerGroupTargetAssignmentMetadataKey, GroupKey,
    ShareGroupMetadataKey, StreamsGroupMetadataKey,
};
use protocol::generated::list_groups_request::ListGroupsRequest;
use protocol::time::Now;
use protocol::wire::Writer;

use crate::groups::harness::{GROUP, Harness, WALL_MS, config};

fn key(key: &GroupKey) -> Vec<u8> {
    let mut writer = Writer::new();
    key.encode(&mut writer).unwrap();
    writer.into_parts().0
}

fn group_id() -> String {
    GROUP.to_owned()
}

fn epoch_key() -> Vec<u8> {
    let group_id = group_id();
    key(&GroupKey::ConsumerGroupMetadata(ConsumerGroupMetadataKey { group_id }))
}

fn target_epoch_key() -> Vec<u8> {
    let group_id = group_id();
    let target = ConsumerGroupTargetAssignmentMetadataKey { group_id };
    key(&GroupKey::ConsumerGroupTargetAssignmentMetadata(target))
}

fn topics_key() -> Vec<u8> {
    let group_id = group_id();
    let topics = ConsumerGroupPartitionMetadataKey { group_id };
    key(&GroupKey::ConsumerGroupPartitionMetadata(topics))
}

fn expression_key() -> Vec<u8> {
    let expression = ConsumerGroupRegularExpressionKey {
        group_id: group_id(),
        regular_expression: "t.*".to_owned(),
    };
    key(&GroupKey::ConsumerGroupRegularExpression(expression))
}

/// Current assignment, target assignment and metadata of a member.
fn member_keys() -> [Vec<u8>; 3] {
    let (group_id, member_id) = (group_id(), "m".to_owned());
    [
        key(&GroupKey::ConsumerGroupCurrentMemberAssignment(
            ConsumerGroupCurrentMemberAssignmentKey {
                group_id: group_id.clone(),
                member_id: member_id.clone(),
            },
        )),
        key(&GroupKey::ConsumerGroupTargetAssignmentMember(
            ConsumerGroupTargetAssignmentMemberKey {
                group_id: group_id.clone(),
                member_id: member_id.clone(),
            },
        )),
        key(&GroupKey::ConsumerGroupMemberMetadata(ConsumerGroupMemberMetadataKey {
            group_id,
            member_id,
        })),
    ]
}

/// A record with epoch 1 and without topics.
fn present(key: Vec<u8>) -> Record {
    let value: &[u8] = match key[1] {
        3 | 6 => &[0, 0, 0, 0, 0, 1, 0],
        5 => &[0, 0, 0, 0, 1, 1, 1, 1, 0, 0, 0, 0, 0, 0],
        7 => &[0, 0, 1, 0],
        8 => &[0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 1, 1, 0],
        11 | 17 => &[0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0],
        16 => &[0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0],
        _ => &[0, 0, 0, 0, 0, 1],
    };
    Record { key, value: Some(value.to_vec()) }
}

fn tombstone(key: Vec<u8>) -> Record {
    Record { key, value: None }
}

/// A consumer group without members that has committed offset 7.
fn empty_group() -> Vec<Record> {
    let mut harness = Harness::new();
    harness.commit("", -1, 7);
    let mut log = harness.log;
    log.extend([epoch_key(), target_epoch_key(), expression_key()].map(present));
    log
}

fn live_group() -> Vec<Record> {
    let mut log = empty_group();
    log.extend(member_keys().map(present));
    log
}

fn delete_group(harness: &mut Harness) -> ErrorCode {
    let request = DeleteGroupsRequest { groups_names: vec![GROUP.into(), GROUP.into()] };
    let asked = harness.ask(|it, now, caller| it.delete_groups(now, caller, &request));
    match harness.answers.get(&asked) {
        Some(Response::DeleteGroups(response)) => {
            assert_ne!(response.results[1].error_code, ErrorCode::NONE);
            response.results[0].error_code
        }
        other => panic!("no answer to a deletion: {other:?}"),
    }
}

/// The records with which Kafka deletes the group without its offsets.
fn group_tombstones() -> [Record; 4] {
    [target_epoch_key(), expression_key(), topics_key(), epoch_key()].map(tombstone)
}

#[test]
fn a_classic_member_takes_over_an_empty_consumer_group_with_its_offsets() {
    let log = empty_group();
    let mut harness = Harness::load(config(), &log);
    assert_eq!(harness.state(), "Empty");
    let (member, joined) = harness.join_new();
    let written = &harness.log[log.len()..];
    assert_eq!(written[..4], group_tombstones());
    assert_eq!(written.len(), 5, "the last is the classic group");
    harness.pass(3_000);
    assert_eq!(harness.join_answer(joined).error_code, ErrorCode::NONE);
    harness.sync(&member, 1, &[]);
    assert_eq!(harness.committed_offset(), 7);
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
    // Another coordinator sees the classic group.
    let harness = Harness::load(config(), &harness.log);
    assert_eq!(harness.state(), "Stable");
}

#[test]
fn a_consumer_group_stays_when_the_records_that_replace_it_fail() {
    let mut harness = Harness::load(config(), &empty_group());
    harness.commits_at_once = false;
    let first = harness.join_as("", None);
    let first = harness.join_answer(first).member_id.into_owned();
    let joined = harness.join_as(&first, None);
    harness.fail_appends(ErrorCode::NOT_ENOUGH_REPLICAS);
    let error = harness.join_answer(joined).error_code;
    assert_eq!(error, ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(harness.state(), "Empty");
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
    harness.commits_at_once = true;
    let (_, joined) = harness.join_new();
    harness.pass(3_000);
    assert_eq!(harness.join_answer(joined).error_code, ErrorCode::NONE);
}

#[test]
fn offsets_of_an_empty_consumer_group_are_reset_and_it_stays_one() {
    let mut harness = Harness::load(config(), &empty_group());
    let asked = harness.commit("", -1, 3);
    assert_eq!(harness.commit_error(asked), ErrorCode::NONE);
    assert_eq!(harness.committed_offset(), 3);
    let asked = harness.commit("m", 1, 4);
    assert_eq!(harness.commit_error(asked), ErrorCode::UNKNOWN_MEMBER_ID);
    let listed = harness.coordinator.list_groups(&ListGroupsRequest::default());
    let [group] = listed.groups.as_slice() else {
        panic!("one group, not {:?}", listed.groups);
    };
    assert_eq!(
        (&*group.group_type, &*group.protocol_type, &*group.group_state),
        ("consumer", "consumer", "Empty")
    );
}

#[test]
fn an_empty_consumer_group_is_deleted_with_its_offsets() {
    let log = empty_group();
    let mut harness = Harness::load(config(), &log);
    assert_eq!(delete_group(&mut harness), ErrorCode::NONE);
    let written = &harness.log[log.len()..];
    assert_eq!(written[0], tombstone(log[0].key.clone()));
    assert_eq!(written[1..], group_tombstones());
    assert_eq!(harness.committed_offset(), -1);
    assert_eq!(harness.state(), "Dead");
    assert_eq!(delete_group(&mut harness), ErrorCode::GROUP_ID_NOT_FOUND);
}

#[test]
fn an_empty_consumer_group_ends_with_its_last_offset() {
    let mut harness = Harness::load(config(), &empty_group());
    harness.pass(7 * 24 * 3_600_000 - 600_000);
    assert_eq!(harness.committed_offset(), 7);
    harness.pass(600_000);
    assert_eq!(harness.committed_offset(), -1);
    assert_eq!(harness.state(), "Dead");
}

#[test]
fn members_of_a_consumer_group_are_out_a_session_after_the_load() {
    let log = live_group();
    let mut harness = Harness::load(config(), &log);
    assert_eq!(harness.state(), "Stable");
    assert_eq!(delete_group(&mut harness), ErrorCode::NON_EMPTY_GROUP);
    let asked = harness.commit("", -1, 3);
    assert_eq!(harness.commit_error(asked), ErrorCode::UNKNOWN_MEMBER_ID);
    let asked = harness.join_as("", None);
    let error = harness.join_answer(asked).error_code;
    assert_eq!(error, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, "the topics are not known");
    harness.pass(44_999);
    assert_eq!(harness.log, log);
    harness.pass(1);
    let written = &harness.log[log.len()..];
    assert_eq!(written[..3], member_keys().map(tombstone));
    // The second has the time since which the group is empty.
    let epochs: Vec<&[u8]> = written[3..].iter().map(|record| &record.key[..]).collect();
    assert_eq!(epochs, [epoch_key(), target_epoch_key()]);
    assert_eq!(harness.state(), "Empty");
    harness.join_new();
}

#[test]
fn a_group_that_kafka_has_left_keeps_its_offsets_for_their_retention() {
    let streams_group = StreamsGroupMetadataKey { group_id: group_id() };
    let mut log = vec![empty_group().remove(0)];
    log.push(present(key(&GroupKey::StreamsGroupMetadata(streams_group))));
    let mut harness = Harness::load(config(), &log);
    let day_ms = 24 * 3_600_000;
    harness.pass(6 * day_ms);
    // Another coordinator takes over eight days after the last commit.
    let now = Now { monotonic_ms: 0, wall_ms: WALL_MS + 8 * i64::try_from(day_ms).unwrap() };
    let mut harness = Harness::load_at(config(), &harness.log, now);
    harness.pass(6 * day_ms);
    assert_eq!(harness.committed_offset(), 7);
    harness.pass(2 * day_ms);
    assert_eq!(harness.committed_offset(), -1);
}

#[test]
fn only_classic_groups_are_described_as_such() {
    let harness = Harness::load(config(), &live_group());
    let described = |id: &str, api_version: i16| {
        let group = harness.coordinator.describe_group(id, api_version);
        let message = group.error_message.unwrap_or_default();
        (group.group_state.into_owned(), group.error_code, message.into_owned())
    };
    let dead =
        |error_code: ErrorCode, message: &str| ("Dead".to_owned(), error_code, message.to_owned());
    let not_found = ErrorCode::GROUP_ID_NOT_FOUND;
    assert_eq!(described(GROUP, 5), dead(ErrorCode::NONE, ""));
    assert_eq!(described(GROUP, 6), dead(not_found, "Group g is not a classic group."));
    assert_eq!(described("absent", 6), dead(not_found, "Group absent not found."));
}

#[test]
fn a_share_group_keeps_its_id() {
    let group_id = group_id();
    let share_group = GroupKey::ShareGroupMetadata(ShareGroupMetadataKey { group_id });
    let mut harness = Harness::load(config(), &[present(key(&share_group))]);
    let asked = harness.join_as("", None);
    let error = harness.join_answer(asked).error_code;
    assert_eq!(error, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
    let asked = harness.commit("", -1, 3);
    assert_eq!(harness.commit_error(asked), ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(harness.state(), "Dead");
    assert_eq!(delete_group(&mut harness), ErrorCode::NONE);
}
