//! Groups get the offset 0 in partitions that are added to their topics.

use coordinator::{Coordinator, OffsetKey, OffsetSafeguards, Record, Response, Topic};
use protocol::generated::offset_commit_request::{
    OffsetCommitRequest, OffsetCommitRequestPartition,
};
use protocol::generated::offset_delete_request::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use protocol::records::TransactionResult;
use protocol::time::Now;
use protocol::{ErrorCode, Uuid};

use crate::groups::consumer::{Consumer, topic_id, topics};
use crate::groups::harness::{GROUP, Harness, WALL_MS, commit_request, config, fetch_request};
use crate::groups::transactions::{PRODUCER, marker};

pub(crate) const SAFEGUARDS: OffsetSafeguards =
    OffsetSafeguards { initializes_added_partitions: true, idle_group_count_max: Some(2) };

/// Loads a coordinator on a broker that has only ever seen this partition count of the topic `t`.
fn load(safeguards: OffsetSafeguards, log: &[Record], partition_count: i32) -> Harness {
    let mut coordinator = Coordinator::new(config());
    coordinator.configure_offsets(safeguards);
    coordinator.on_topics_changed(topics(&[("t", partition_count)], 1));
    Harness::load_into(coordinator, log, Now { monotonic_ms: 0, wall_ms: WALL_MS })
}

pub(crate) fn grow(harness: &mut Harness, count_before: i32, count: i32) {
    let mut topics = topics(&[("t", count)], 2);
    topics.note_growth("t".into(), count_before, harness.now.wall_ms);
    harness.coordinator.on_topics_changed(topics);
}

fn request(member_id: &str, generation: i32, partitions: &[i32]) -> OffsetCommitRequest {
    let mut request = commit_request(member_id, generation, 0);
    let partitions = partitions.iter().map(|&partition_index| OffsetCommitRequestPartition {
        partition_index,
        committed_offset: 7,
        ..OffsetCommitRequestPartition::default()
    });
    request.topics[0].partitions = partitions.collect();
    request.topics[0].topic_id = topic_id("t");
    request
}

/// Commits the offset 7 without membership.
fn commit(harness: &mut Harness, partitions: &[i32]) {
    let request = request("", -1, partitions);
    harness.ask(|coordinator, now, caller| coordinator.commit_offsets(now, caller, &request));
}

/// Returns what a consumer is told about the first partitions. A fetch of all offsets must agree.
pub(crate) fn offsets(harness: &Harness, partition_count: i32) -> Vec<i64> {
    let mut request = fetch_request();
    request.topics.as_mut().unwrap()[0].partition_indexes = (0..partition_count).collect();
    let named = harness.coordinator.fetch_offsets(&request).topics.remove(0).partitions;
    request.topics = None;
    let all = harness.coordinator.fetch_offsets(&request).topics.into_iter();
    let committed = named.iter().filter(|it| it.committed_offset >= 0).cloned();
    assert_eq!(Vec::from_iter(all.flat_map(|it| it.partitions)), Vec::from_iter(committed));
    named.iter().map(|partition| partition.committed_offset).collect()
}

/// Returns the offsets in the log, which Kafka would load.
fn stored(harness: &Harness, partition_count: i32) -> Vec<i64> {
    let state = harness.replayed();
    let key = |partition| OffsetKey { group: GROUP.into(), topic: "t".into(), partition };
    let offset = |partition| state.committed_offset(&key(partition)).map_or(-1, |it| it.offset);
    (0..partition_count).map(offset).collect()
}

#[test]
fn a_classic_group_sees_the_offsets_at_once_and_only_in_the_added_partitions() {
    let mut harness = load(SAFEGUARDS, &[], 2);
    let (leader, _) = harness.stable_pair();
    harness.commit(&leader, 1, 7);
    grow(&mut harness, 2, 4);
    assert_eq!(offsets(&harness, 5), [7, -1, 0, 0, -1]);
    let mut request = fetch_request();
    request.topics.as_mut().unwrap()[0].partition_indexes = vec![3];
    let asked = harness.ask(|it, now, caller| it.fetch_stable_offsets(now, caller, &request));
    let Response::FetchOffsets(stable) = &harness.answers[&asked] else { panic!() };
    assert_eq!(stable.topics[0].partitions[0].committed_offset, 0);
    harness.pass(0);
    assert_eq!(stored(&harness, 5), [7, -1, 0, 0, -1]);
}

#[test]
fn a_consumer_group_gets_the_offsets_only_if_it_has_committed() {
    for (commits, expected) in [(true, [7, -1, 0]), (false, [-1; 3])] {
        let (mut harness, mut member) = (load(SAFEGUARDS, &[], 2), Consumer::new("a"));
        harness.settle(&mut [&mut member]);
        if commits {
            harness.commit("a", member.epoch, 7);
        }
        grow(&mut harness, 2, 3);
        harness.pass(0);
        assert_eq!([offsets(&harness, 3), stored(&harness, 3)], [expected; 2]);
    }
}

#[test]
fn a_group_without_members_needs_offsets_for_all_partitions() {
    for (partitions, expected) in
        [(&[0, 1][..], [7, 7, 0]), (&[0], [7, -1, -1]), (&[1], [-1, 7, -1])]
    {
        let mut harness = load(SAFEGUARDS, &[], 2);
        commit(&mut harness, partitions);
        grow(&mut harness, 2, 3);
        harness.pass(0);
        assert_eq!([offsets(&harness, 3), stored(&harness, 3)], [expected; 2]);
    }
}

#[test]
fn a_coordinator_that_was_down_while_the_topic_grew_commits_the_offsets() {
    let mut before = load(SAFEGUARDS, &[], 1);
    commit(&mut before, &[0]);
    let mut harness = load(SAFEGUARDS, &before.log, 3);
    assert_eq!(offsets(&harness, 3), [7, 0, 0]);
    harness.pass(0);
    assert_eq!(stored(&harness, 3), [7, 0, 0]);
    // A crash may keep only the first of the new records.
    assert_eq!(offsets(&load(SAFEGUARDS, &harness.log[..2], 3), 3), [7, 0, 0]);
}

#[test]
fn a_new_coordinator_invents_no_offset_for_a_partition_that_existed_at_the_commit() {
    for safeguards in [SAFEGUARDS, OffsetSafeguards::default()] {
        let mut before = load(safeguards, &[], 3);
        commit(&mut before, &[0]);
        let mut harness = load(SAFEGUARDS, &before.log, 3);
        harness.pass(0);
        assert_eq!(offsets(&harness, 3), [7, -1, -1]);
    }
}

#[test]
fn offsets_that_kafka_stored_are_dated_by_their_timestamps() {
    let mut kafka = load(OffsetSafeguards::default(), &[], 1);
    commit(&mut kafka, &[0]);
    for (growth_ms, expected) in [(WALL_MS + 1, [7, 0]), (WALL_MS - 1, [7, -1])] {
        let mut harness = load(SAFEGUARDS, &kafka.log, 1);
        harness.now.wall_ms = growth_ms;
        grow(&mut harness, 1, 2);
        harness.pass(0);
        assert_eq!([offsets(&harness, 2), stored(&harness, 2)], [expected; 2]);
    }
}

#[test]
fn without_the_safeguard_added_partitions_have_no_offset() {
    let mut harness = load(OffsetSafeguards::default(), &[], 1);
    commit(&mut harness, &[0]);
    grow(&mut harness, 1, 2);
    harness.pass(0);
    assert_eq!(offsets(&harness, 2), [7, -1]);
}

#[test]
fn a_commit_after_a_failed_append_writes_the_offsets_first() {
    let mut harness = load(SAFEGUARDS, &[], 1);
    commit(&mut harness, &[0]);
    harness.commits_at_once = false;
    grow(&mut harness, 1, 3);
    harness.pass(0);
    harness.fail_appends(ErrorCode::NOT_ENOUGH_REPLICAS);
    harness.commits_at_once = true;
    commit(&mut harness, &[0, 2]);
    assert_eq!(stored(&harness, 3), [7, 0, 7]);
}

#[test]
fn the_offsets_neither_override_a_transaction_nor_vanish_with_it() {
    for (result, expected) in
        [(TransactionResult::Commit, [7, 0, 7]), (TransactionResult::Abort, [7, 0, 0])]
    {
        let mut harness = load(SAFEGUARDS, &[], 1);
        commit(&mut harness, &[0]);
        grow(&mut harness, 1, 3);
        let request = request("", -1, &[2]);
        harness.ask(|it, now, caller| {
            it.commit_offsets_in_transaction(now, caller, PRODUCER, &request)
        });
        commit(&mut harness, &[0]);
        harness.pass(0);
        harness.ask(|it, now, caller| it.write_marker(now, caller, marker(result)));
        assert_eq!(offsets(&harness, 3), expected);
    }
}

#[test]
fn a_deleted_offset_of_an_added_partition_stays_deleted() {
    let mut harness = load(SAFEGUARDS, &[], 1);
    commit(&mut harness, &[0]);
    grow(&mut harness, 1, 3);
    let partitions = vec![OffsetDeleteRequestPartition { partition_index: 2 }];
    let topics = vec![OffsetDeleteRequestTopic { name: "t".into(), partitions }];
    let request = OffsetDeleteRequest { group_id: GROUP.into(), topics };
    harness.ask(|coordinator, now, caller| coordinator.delete_offsets(now, caller, &request));
    assert_eq!(offsets(&harness, 3), [7, 0, -1]);
    assert_eq!(offsets(&load(SAFEGUARDS, &harness.log, 3), 3), [7, 0, -1]);
}

#[test]
fn a_larger_topic_with_the_name_of_a_deleted_topic_has_no_added_partitions() {
    let mut harness = load(SAFEGUARDS, &[], 1);
    commit(&mut harness, &[0]);
    let mut recreated = topics(&[], 2);
    recreated.put("t".into(), Topic { id: Uuid::from_u128(1), partition_count: 2 }, 2);
    harness.coordinator.on_topics_changed(recreated);
    assert_eq!(offsets(&harness, 2)[1], -1);
}

#[test]
fn many_added_partitions_are_written_in_bounded_appends() {
    let mut harness = load(SAFEGUARDS, &[], 1);
    commit(&mut harness, &[0]);
    harness.commits_at_once = false;
    grow(&mut harness, 1, 2_501);
    harness.pass(0);
    let sizes = harness.unwritten.iter().map(|(_, records)| records.len());
    assert_eq!(Vec::from_iter(sizes), [1_000, 1_000, 500]);
}
