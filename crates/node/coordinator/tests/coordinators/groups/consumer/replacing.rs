//! Consumer groups and classic groups take each other's place.

use protocol::ErrorCode;

use super::{Consumer, harness_with};

#[test]
fn a_classic_group_without_members_becomes_a_consumer_group_with_its_offsets() {
    let mut harness = harness_with(1);
    harness.api_version = 9;
    harness.commit("", -1, 7);
    let (member, _) = harness.join_new();
    harness.pass(3_000);
    harness.leave(&member, None);
    assert_eq!(harness.state(), "Empty");
    let mut consumer = Consumer::new("a");
    consumer.beat(&mut harness);
    assert_eq!((consumer.epoch, consumer.reads()), (2, "t0".to_owned()));
    assert_eq!(harness.committed_offset(), 7);
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
    // And back.
    consumer.leave(&mut harness, -1);
    let (_, joined) = harness.join_new();
    harness.pass(3_000);
    assert_eq!(harness.join_answer(joined).error_code, ErrorCode::NONE);
    assert_eq!(harness.described().error_code, ErrorCode::GROUP_ID_NOT_FOUND);
    assert_eq!(harness.committed_offset(), 7);
}

#[test]
fn a_classic_group_stays_when_the_records_that_replace_it_fail() {
    let mut harness = harness_with(1);
    harness.api_version = 9;
    harness.commit("", -1, 7);
    harness.commits_at_once = false;
    let asked = harness.ask_consumer_heartbeat(&Consumer::new("a").request());
    harness.fail_appends(ErrorCode::NOT_ENOUGH_REPLICAS);
    assert!(harness.answers.contains_key(&asked));
    harness.commits_at_once = true;
    assert_eq!((harness.state(), harness.committed_offset()), ("Empty".to_owned(), 7));
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
    let (_, joined) = harness.join_new();
    harness.pass(3_000);
    assert_eq!(harness.join_answer(joined).error_code, ErrorCode::NONE);
}
