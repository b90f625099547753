//! Members leave, and groups without members end.

use coordinator::Response;
use protocol::ErrorCode;

use super::{Consumer, harness_with};
use crate::groups::deletion::delete_group;
use crate::groups::harness::Harness;

fn removal_error(harness: &mut Harness, member_id: &str, instance_id: Option<&str>) -> ErrorCode {
    let asked = harness.leave(member_id, instance_id);
    match harness.answers.get(&asked) {
        Some(Response::Leave(response)) => response.members[0].error_code,
        other => panic!("no answer to a removal: {other:?}"),
    }
}

#[test]
fn the_partitions_of_a_member_that_leaves_are_free_at_once() {
    let mut harness = harness_with(2);
    let (mut first, mut second) = (Consumer::new("a"), Consumer::new("b"));
    harness.settle(&mut [&mut first, &mut second]);
    assert_eq!(first.leave(&mut harness, -1), ErrorCode::NONE);
    assert_eq!(first.leave(&mut harness, -1), ErrorCode::UNKNOWN_MEMBER_ID);
    harness.pass(1_000);
    second.beat(&mut harness);
    assert_eq!(second.reads(), "t0 t1");
    second.leave(&mut harness, -1);
    assert_eq!(harness.group_state().0, "Empty");
    // The epoch goes on.
    let epoch = harness.group_state().1;
    first.epoch = 0;
    first.says_everything = true;
    harness.pass(1_000);
    first.beat(&mut harness);
    assert_eq!((first.epoch, first.reads()), (epoch + 1, "t0 t1".to_owned()));
}

/// LeaveGroup, by which the tools for Kafka remove members of all groups.
#[test]
fn members_are_removed_whichever_protocol_they_use() {
    let mut harness = harness_with(2);
    let mut first = Consumer::new("a");
    let mut second = Consumer::with_instance("b", "one");
    harness.settle(&mut [&mut first, &mut second]);
    harness.api_version = 5;
    assert_eq!(removal_error(&mut harness, "a", Some("one")), ErrorCode::FENCED_INSTANCE_ID);
    assert_eq!(removal_error(&mut harness, "", Some("two")), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(removal_error(&mut harness, "", Some("one")), ErrorCode::NONE);
    assert_eq!(removal_error(&mut harness, "a", None), ErrorCode::NONE);
    assert_eq!(harness.group_state().0, "Empty");
}

#[test]
fn a_group_is_deleted_when_it_has_no_members() {
    let mut harness = harness_with(2);
    let mut consumer = Consumer::new("a");
    consumer.beat(&mut harness);
    assert_eq!(delete_group(&mut harness), ErrorCode::NON_EMPTY_GROUP);
    consumer.leave(&mut harness, -1);
    assert_eq!(delete_group(&mut harness), ErrorCode::NONE);
    assert_eq!(harness.described().error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
    assert_eq!(delete_group(&mut harness), ErrorCode::GROUP_ID_NOT_FOUND);
    consumer.says_everything = true;
    consumer.epoch = 0;
    consumer.beat(&mut harness);
    assert_eq!((consumer.epoch, consumer.reads()), (2, "t0 t1".to_owned()));
}

#[test]
fn an_empty_group_without_offsets_ends_by_itself() {
    let mut harness = harness_with(1);
    let mut consumer = Consumer::new("a");
    consumer.beat(&mut harness);
    consumer.leave(&mut harness, -1);
    harness.pass(600_000);
    assert_eq!(harness.described().error_code, ErrorCode::GROUP_ID_NOT_FOUND);
}
