//! Requests that are refused, with Kafka's codes and texts.

use protocol::ErrorCode;
use protocol::generated::consumer_group_heartbeat_request::{
    ConsumerGroupHeartbeatRequest, TopicPartitions,
};

use super::{Consumer, harness_with};
use crate::groups::harness::Harness;

type Change = fn(&mut ConsumerGroupHeartbeatRequest<'static>);

#[test]
fn bad_input_is_refused() {
    let refused: &[(Change, ErrorCode, &str)] = &[
        (|it| it.member_id = "".into(), ErrorCode::INVALID_REQUEST, "MemberId can't be empty."),
        (|it| it.group_id = "".into(), ErrorCode::INVALID_REQUEST, "GroupId can't be empty."),
        (
            |it| it.instance_id = Some("".into()),
            ErrorCode::INVALID_REQUEST,
            "InstanceId can't be empty.",
        ),
        (|it| it.rack_id = Some("".into()), ErrorCode::INVALID_REQUEST, "RackId can't be empty."),
        (
            |it| it.rebalance_timeout_ms = -1,
            ErrorCode::INVALID_REQUEST,
            "RebalanceTimeoutMs must be provided in first request.",
        ),
        (
            |it| it.topic_partitions = None,
            ErrorCode::INVALID_REQUEST,
            "TopicPartitions must be empty when (re-)joining.",
        ),
        (
            |it| it.topic_partitions = Some(vec![TopicPartitions::default()]),
            ErrorCode::INVALID_REQUEST,
            "TopicPartitions must be empty when (re-)joining.",
        ),
        (
            |it| it.subscribed_topic_names = None,
            ErrorCode::INVALID_REQUEST,
            "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when \
             (re-)joining.",
        ),
        (|it| it.member_epoch = -2, ErrorCode::INVALID_REQUEST, "InstanceId can't be null."),
        (|it| it.member_epoch = -3, ErrorCode::INVALID_REQUEST, "MemberEpoch is invalid."),
        (
            |it| it.server_assignor = Some("sticky".into()),
            ErrorCode::UNSUPPORTED_ASSIGNOR,
            "ServerAssignor sticky is not supported. Supported assignors: uniform, range.",
        ),
        (|it| it.member_epoch = 1, ErrorCode::GROUP_ID_NOT_FOUND, "Consumer group g not found."),
        (|it| it.member_epoch = -1, ErrorCode::GROUP_ID_NOT_FOUND, "Group g not found."),
    ];
    let mut harness = harness_with(1);
    for (change, code, message) in refused {
        let mut request = Consumer::new("a").request();
        change(&mut request);
        let response = harness.consumer_heartbeat(&request);
        assert_eq!(
            (response.error_code, response.error_message.as_deref()),
            (*code, Some(*message))
        );
        assert_eq!(response.assignment, None);
    }
    assert_eq!(harness.log, []);
    Consumer::new("a").beat(&mut harness);
    let mut unknown = Consumer::new("b");
    unknown.epoch = 1;
    let response = harness.consumer_heartbeat(&unknown.request());
    assert_eq!(response.error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    let message = "Member b is not a member of group g.";
    assert_eq!(response.error_message.as_deref(), Some(message));
}

#[test]
fn blank_ids_count_as_empty() {
    let blank: [Change; 4] = [
        |it| it.group_id = "   ".into(),
        |it| it.member_id = " \t".into(),
        |it| it.instance_id = Some("\n".into()),
        |it| it.rack_id = Some(" ".into()),
    ];
    let mut harness = harness_with(1);
    for change in blank {
        let mut request = Consumer::new("a").request();
        change(&mut request);
        assert_eq!(harness.consumer_heartbeat(&request).error_code, ErrorCode::INVALID_REQUEST);
    }
    assert_eq!(harness.log, []);
    assert_eq!(Consumer::new(" a ").beat(&mut harness), ErrorCode::NONE);
}

#[test]
fn a_name_that_no_record_can_hold_is_refused() {
    let mut harness = harness_with(1);
    let mut request = Consumer::new("a").request();
    request.group_id = "g".repeat(40_000).into();
    let response = harness.consumer_heartbeat(&request);
    assert_eq!(response.error_code, ErrorCode::UNKNOWN_SERVER_ERROR);
    assert_eq!(harness.log, []);
}

#[test]
fn members_come_again_until_the_topics_are_known() {
    let mut harness = Harness::new();
    let error = Consumer::new("a").beat(&mut harness);
    assert_eq!(error, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
    assert_eq!(harness.log, []);
}

#[test]
fn a_coordinator_that_is_not_active_sends_members_elsewhere() {
    let mut harness = Harness::new();
    let effects = harness.coordinator.on_unloaded();
    harness.carry_out(effects);
    assert_eq!(Consumer::new("a").beat(&mut harness), ErrorCode::NOT_COORDINATOR);
    assert_eq!(harness.described().error_code, ErrorCode::NOT_COORDINATOR);
}

#[test]
fn a_member_of_a_deleted_group_rejoins_only_if_a_classic_group_has_the_id() {
    let mut harness = harness_with(1);
    let mut consumer = Consumer::new("a");
    consumer.beat(&mut harness);
    harness.pass(1_200_000);
    assert_eq!(harness.described().error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(consumer.beat(&mut harness), ErrorCode::GROUP_ID_NOT_FOUND);
    let asked = harness.commit("", -1, 7);
    assert_eq!(harness.commit_error(asked), ErrorCode::NONE);
    assert_eq!(consumer.beat(&mut harness), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(consumer.beat(&mut harness), ErrorCode::NONE);
    assert_eq!(consumer.reads(), "t0");
}
