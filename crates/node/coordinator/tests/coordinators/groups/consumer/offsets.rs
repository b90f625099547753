//! Members commit and fetch offsets of partitions that they have (KIP-1251).

use coordinator::transactions::Producer;
use protocol::ErrorCode;
use protocol::generated::offset_commit_request::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::generated::offset_fetch_request::OffsetFetchRequestGroup;
use protocol::ids::{ProducerEpoch, ProducerId};
use protocol::time::Now;

use super::{Consumer, harness_with, topic_id, topics};
use crate::groups::harness::{GROUP, Harness, config};

pub(super) fn commit(
    harness: &mut Harness,
    member_id: &str,
    epoch: i32,
    partitions: &[i32],
) -> ErrorCode {
    let request = request(member_id, epoch, partitions);
    let asked = harness.ask(|it, now, caller| it.commit_offsets(now, caller, &request));
    harness.commit_error(asked)
}

fn request(member_id: &str, epoch: i32, partitions: &[i32]) -> OffsetCommitRequest {
    let partitions = partitions.iter().map(|partition| OffsetCommitRequestPartition {
        partition_index: *partition,
        committed_offset: 7,
        ..OffsetCommitRequestPartition::default()
    });
    OffsetCommitRequest {
        group_id: GROUP.into(),
        generation_id_or_member_epoch: epoch,
        member_id: member_id.into(),
        retention_time_ms: -1,
        topics: vec![OffsetCommitRequestTopic {
            name: "t".into(),
            topic_id: topic_id("t"),
            partitions: partitions.collect(),
        }],
        ..OffsetCommitRequest::default()
    }
}

#[test]
fn a_member_commits_what_it_has_also_when_it_has_missed_an_epoch() {
    let mut harness = harness_with(2);
    let (mut first, mut second) = (Consumer::new("a"), Consumer::new("b"));
    harness.api_version = 10;
    first.beat(&mut harness);
    harness.pass(1_000);
    second.beat(&mut harness);
    first.beat(&mut harness);
    // It still has what it is to give up.
    assert_eq!(commit(&mut harness, "a", 2, &[0, 1]), ErrorCode::NONE);
    assert_eq!(harness.committed_offset(), 7);
    first.beat(&mut harness);
    second.beat(&mut harness);
    assert_eq!((first.epoch, second.reads()), (3, "t1".to_owned()));
    assert_eq!(commit(&mut harness, "a", 2, &[0]), ErrorCode::NONE);
    let stale = ErrorCode::STALE_MEMBER_EPOCH;
    assert_eq!(commit(&mut harness, "a", 2, &[0, 1]), stale, "another has it now");
    assert_eq!(commit(&mut harness, "b", 2, &[1]), stale, "it got it later");
    assert_eq!(commit(&mut harness, "b", 3, &[1]), ErrorCode::NONE);
    assert_eq!(commit(&mut harness, "a", 4, &[0]), stale);
    assert_eq!(commit(&mut harness, "c", 3, &[0]), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(commit(&mut harness, "", -1, &[0]), ErrorCode::UNKNOWN_MEMBER_ID);
    harness.api_version = 8;
    assert_eq!(commit(&mut harness, "a", 3, &[0]), ErrorCode::UNSUPPORTED_VERSION);
    first.leave(&mut harness, -1);
    second.leave(&mut harness, -1);
    assert_eq!(commit(&mut harness, "", -1, &[0]), ErrorCode::NONE);
}

#[test]
fn a_member_commits_in_a_transaction_what_it_has() {
    let mut harness = harness_with(2);
    let (mut first, mut second) = (Consumer::new("a"), Consumer::new("b"));
    harness.settle(&mut [&mut first, &mut second]);
    let producer = Producer { id: ProducerId(9), epoch: ProducerEpoch(2) };
    let mut error_in = |api_version: i16, member_id: &str, epoch: i32, partition: i32| {
        harness.api_version = api_version;
        let request = request(member_id, epoch, &[partition]);
        let asked = harness.ask(|it, now, caller| {
            it.commit_offsets_in_transaction(now, caller, producer, &request)
        });
        harness.commit_error(asked)
    };
    for (version, stale) in [(5, ErrorCode::ILLEGAL_GENERATION), (6, ErrorCode::STALE_MEMBER_EPOCH)]
    {
        let mut error_of = |member_id, epoch, index| error_in(version, member_id, epoch, index);
        assert_eq!(error_of("a", 3, 0), ErrorCode::NONE);
        assert_eq!(error_of("a", 2, 0), ErrorCode::NONE);
        assert_eq!(error_of("a", 2, 1), stale);
        assert_eq!(error_of("a", 4, 0), stale);
        assert_eq!(error_of("c", 3, 0), ErrorCode::UNKNOWN_MEMBER_ID);
        assert_eq!(error_of("", -1, 0), ErrorCode::NONE, "it names no member");
    }
}

#[test]
fn a_member_that_fetches_offsets_has_to_know_its_epoch() {
    let mut harness = harness_with(1);
    Consumer::new("a").beat(&mut harness);
    let error_of = |member_id: Option<&str>, member_epoch: i32| {
        let request = OffsetFetchRequestGroup {
            group_id: GROUP.into(),
            member_id: member_id.map(Into::into),
            member_epoch,
            topics: None,
        };
        harness.coordinator.fetch_offsets(&request).error_code
    };
    assert_eq!(error_of(None, -1), ErrorCode::NONE);
    assert_eq!(error_of(Some("a"), 2), ErrorCode::NONE);
    assert_eq!(error_of(Some("a"), 1), ErrorCode::STALE_MEMBER_EPOCH);
    assert_eq!(error_of(Some("b"), 2), ErrorCode::UNKNOWN_MEMBER_ID);
}

#[test]
fn offsets_of_topics_that_nobody_consumes_expire_and_others_stay() {
    let mut harness = harness_with(1);
    harness.api_version = 10;
    commit(&mut harness, "", -1, &[0]);
    let mut consumer = Consumer::new("a");
    let live = |harness: &mut Harness, consumer: &mut Consumer| {
        for _ in 0..8 * 24 * 120 {
            consumer.beat(harness);
            harness.pass(30_000);
        }
    };
    live(&mut harness, &mut consumer);
    assert_eq!(harness.committed_offset(), 7);
    harness.coordinator.on_topics_changed(topics(&[("t", 1), ("u", 1)], 2));
    consumer.topics = vec!["u"];
    consumer.says_everything = true;
    live(&mut harness, &mut consumer);
    assert_eq!(harness.committed_offset(), -1);
    assert_eq!(harness.group_state().0, "Stable");
}

#[test]
fn offsets_are_kept_for_their_retention_after_the_last_member_has_left() {
    let mut harness = harness_with(1);
    harness.api_version = 10;
    let mut consumer = Consumer::new("a");
    consumer.beat(&mut harness);
    commit(&mut harness, "a", 2, &[0]);
    // Nothing new comes for longer than the retention.
    for _ in 0..8 * 24 * 120 {
        consumer.beat(&mut harness);
        harness.pass(30_000);
    }
    consumer.leave(&mut harness, -1);
    let day_ms = 24 * 3_600_000;
    harness.pass(6 * day_ms);
    assert_eq!(harness.committed_offset(), 7);
    let now = Now { monotonic_ms: 0, ..harness.now };
    let mut harness = Harness::load_at(config(), &harness.log, now);
    harness.pass(day_ms / 2);
    assert_eq!(harness.committed_offset(), 7, "another coordinator goes on with the same time");
    harness.pass(day_ms);
    assert_eq!(harness.committed_offset(), -1);
    let error = harness.described().error_code;
    assert_eq!(error, ErrorCode::GROUP_ID_NOT_FOUND, "the group goes with its last offset");
}

#[test]
fn a_member_that_is_restarted_alone_gets_its_partitions_at_once() {
    let mut harness = harness_with(1);
    let mut consumer = Consumer::new("a");
    consumer.beat(&mut harness);
    harness.pass(10_000);
    consumer.leave(&mut harness, -1);
    let mut restarted = Consumer::new("b");
    restarted.beat(&mut harness);
    assert_eq!(restarted.reads(), "t0");
}
