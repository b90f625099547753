//! Static members (KIP-345) keep their partitions while they are away.

use protocol::ErrorCode;
use protocol::generated::consumer_group_heartbeat_request::ConsumerGroupHeartbeatRequest;

use super::{Consumer, harness_with, topics};

#[test]
fn a_static_member_that_comes_back_has_its_partitions_and_others_do_not_notice() {
    let mut harness = harness_with(2);
    let mut first = Consumer::with_instance("a", "one");
    let mut second = Consumer::new("b");
    harness.settle(&mut [&mut first, &mut second]);
    let (before, reads) = (harness.group_state(), first.reads());
    assert_eq!(first.leave(&mut harness, -2), ErrorCode::NONE);
    harness.pass(1_000);
    second.beat(&mut harness);
    assert_eq!(second.owned.len(), 1);
    let mut back = Consumer::with_instance("c", "one");
    assert_eq!(back.beat(&mut harness), ErrorCode::NONE);
    assert_eq!((back.epoch, back.reads()), (before.1, reads));
    assert_eq!(harness.group_state(), before);
    assert_eq!(harness.described().members.len(), 2);
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
    // The process before is fenced.
    assert_eq!(first.beat(&mut harness), ErrorCode::FENCED_INSTANCE_ID);
}

#[test]
fn new_partitions_are_noticed_also_when_a_static_member_has_just_gone() {
    let mut harness = harness_with(1);
    let mut first = Consumer::with_instance("a", "one");
    let mut second = Consumer::new("b");
    harness.settle(&mut [&mut first, &mut second]);
    harness.coordinator.on_topics_changed(topics(&[("t", 2)], 2));
    first.leave(&mut harness, -2);
    harness.pass(1_000);
    second.beat(&mut harness);
    assert_eq!(second.reads(), "t1");
}

#[test]
fn a_static_member_that_stays_away_loses_its_partitions_after_its_session() {
    let mut harness = harness_with(2);
    let mut first = Consumer::with_instance("a", "one");
    let mut second = Consumer::new("b");
    harness.settle(&mut [&mut first, &mut second]);
    first.leave(&mut harness, -2);
    for _ in 0..9 {
        second.beat(&mut harness);
        assert_eq!(second.owned.len(), 1);
        harness.pass(5_000);
    }
    second.beat(&mut harness);
    assert_eq!(second.owned.len(), 2);
}

#[test]
fn an_instance_id_has_one_member() {
    let mut harness = harness_with(2);
    let mut first = Consumer::with_instance("a", "one");
    first.beat(&mut harness);
    let mut other = Consumer::with_instance("b", "one");
    assert_eq!(other.beat(&mut harness), ErrorCode::UNRELEASED_INSTANCE_ID);
    other.epoch = 1;
    assert_eq!(other.beat(&mut harness), ErrorCode::FENCED_INSTANCE_ID);
    assert_eq!(other.leave(&mut harness, -1), ErrorCode::FENCED_INSTANCE_ID);
    other.instance_id = Some("two");
    assert_eq!(other.beat(&mut harness), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(other.leave(&mut harness, -2), ErrorCode::UNKNOWN_MEMBER_ID);
    // One that missed the answer to its join repeats it.
    first.epoch = 0;
    first.owned.clear();
    first.says_everything = true;
    assert_eq!(first.beat(&mut harness), ErrorCode::NONE);
    assert_eq!(first.reads(), "t0 t1");
}

/// Otherwise it would only count after another member has come or gone (KAFKA-20434).
#[test]
fn a_static_member_that_comes_back_with_another_assignor_changes_the_assignment() {
    let mut harness = harness_with(4);
    let mut first = Consumer::with_instance("a", "one");
    harness.settle(&mut [&mut first]);
    let mut second = Consumer::with_instance("b", "two");
    harness.settle(&mut [&mut first, &mut second]);
    let before = harness.group_state();
    for (member, id, instance_id) in [(&mut first, "c", "one"), (&mut second, "d", "two")] {
        member.leave(&mut harness, -2);
        *member = Consumer::with_instance(id, instance_id);
        member.assignor = Some("range");
        assert_eq!(member.beat(&mut harness), ErrorCode::NONE);
    }
    assert_ne!(harness.group_state(), before);
    harness.settle(&mut [&mut first, &mut second]);
    assert_eq!([first.reads(), second.reads()], ["t0 t1", "t2 t3"]);
}

#[test]
fn a_static_member_that_comes_back_subscribes_to_what_it_says_only() {
    let mut harness = harness_with(1);
    harness.coordinator.on_topics_changed(topics(&[("t", 1), ("u", 1)], 2));
    let mut first = Consumer { pattern: Some("u.*"), ..Consumer::with_instance("a", "one") };
    harness.settle(&mut [&mut first]);
    assert_eq!(first.reads(), "t0 u0");
    first.leave(&mut harness, -2);
    let mut second = Consumer::with_instance("b", "one");
    harness.settle(&mut [&mut second]);
    assert_eq!(second.reads(), "t0");
    second.leave(&mut harness, -2);
    let mut third = Consumer { pattern: Some("u.*"), ..Consumer::with_instance("c", "one") };
    let request = ConsumerGroupHeartbeatRequest { subscribed_topic_names: None, ..third.request() };
    third.obey(&harness.consumer_heartbeat(&request));
    assert_eq!(third.reads(), "u0");
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
}

#[test]
fn a_static_member_that_comes_back_without_assignor_and_rack_has_none() {
    let mut harness = harness_with(1);
    let mut first = Consumer { assignor: Some("range"), ..Consumer::with_instance("a", "one") };
    let request = ConsumerGroupHeartbeatRequest { rack_id: Some("east".into()), ..first.request() };
    first.obey(&harness.consumer_heartbeat(&request));
    harness.settle(&mut [&mut first]);
    let before = harness.described();
    assert_eq!(before.assignor_name, "range");
    assert_eq!(before.members[0].rack_id.as_deref(), Some("east"));
    first.leave(&mut harness, -2);
    harness.settle(&mut [&mut Consumer::with_instance("b", "one")]);
    let after = harness.described();
    assert_eq!((&*after.assignor_name, after.group_epoch), ("uniform", before.group_epoch + 1));
    assert_eq!(after.members[0].rack_id, None);
}
