//! Partitions with very many groups, members and offsets: steps are bounded, and the work of one
//! event does not grow with the rest.

use std::time::Duration;

use coordinator::{DeletedTopic, Effects};
use protocol::generated::offset_commit_request::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::generated::offset_fetch_request::OffsetFetchRequestGroup;
use protocol::{ErrorCode, Uuid};

use crate::groups::consumer::{Consumer, harness_with, topic_id, topics};
use crate::groups::harness::{Harness, config};
use crate::groups::transactions::PRODUCER;

/// The limit of a step, with room for the tombstones of its last group.
const RECORDS_MAX: usize = 1_010;

fn commit_request(group: &str, topic: (&str, Uuid), partition_count: i32) -> OffsetCommitRequest {
    let partitions = (0..partition_count).map(|partition_index| OffsetCommitRequestPartition {
        partition_index,
        ..OffsetCommitRequestPartition::default()
    });
    OffsetCommitRequest {
        group_id: group.into(),
        generation_id_or_member_epoch: -1,
        retention_time_ms: -1,
        topics: vec![OffsetCommitRequestTopic {
            name: topic.0.into(),
            topic_id: topic.1,
            partitions: partitions.collect(),
        }],
        ..OffsetCommitRequest::default()
    }
}

fn commit(harness: &mut Harness, group: &str, topic: (&str, Uuid), partition_count: i32) {
    let request = commit_request(group, topic, partition_count);
    let asked = harness.ask(|it, now, caller| it.commit_offsets(now, caller, &request));
    assert_eq!(harness.commit_error(asked), ErrorCode::NONE);
}

fn carry_out_step(harness: &mut Harness, effects: Effects) {
    let records = effects.appends.iter().flat_map(|append| &append.records);
    assert!(records.clone().count() <= RECORDS_MAX);
    assert!(records.map(|record| record.key.len()).sum::<usize>() < 1 << 20);
    harness.carry_out(effects);
}

/// Runs the steps that are due; returns their number.
fn run_steps(harness: &mut Harness) -> usize {
    let mut count = 0;
    while harness.coordinator.next_deadline_ms().is_some_and(|ms| ms <= harness.now.monotonic_ms) {
        let effects = harness.coordinator.expire(harness.now);
        carry_out_step(harness, effects);
        count += 1;
    }
    count
}

/// Moves the clock without running timers.
fn skip(harness: &mut Harness, ms: i64) {
    harness.now.monotonic_ms += ms.unsigned_abs();
    harness.now.wall_ms += ms;
}

fn delete_topic(harness: &mut Harness, name: &str) {
    let deleted = DeletedTopic { name: name.into(), id: topic_id(name) };
    let effects = harness.coordinator.on_topics_deleted(harness.now, &[deleted]);
    carry_out_step(harness, effects);
}

/// The numbers of classic groups and of offsets.
fn counts(harness: &Harness) -> (u64, u64) {
    let counts = harness.coordinator.counts().unwrap();
    (counts.groups(), counts.offsets)
}

#[test]
fn fifty_thousand_groups_expire_in_bounded_steps() {
    let mut harness = Harness::new();
    for group in 0..50_000 {
        commit(&mut harness, &format!("group-{group}"), ("t", Uuid::ZERO), 1);
    }
    skip(&mut harness, config().offsets_retention_check_interval_ms as i64);
    assert!(run_steps(&mut harness) >= 10, "a search that finds nothing is bounded too");
    skip(&mut harness, config().offsets_retention_ms);
    commit(&mut harness, "group-25000", ("t", Uuid::ZERO), 1);
    run_steps(&mut harness);
    assert_eq!(counts(&harness), (1, 1));
}

#[test]
fn a_group_that_needs_several_steps_expires_only_with_its_last_offset() {
    let mut harness = Harness::new();
    let long_name = "g".repeat(30_000);
    for (group, partition_count) in [("all", 3_000), ("most", 3_000), (&*long_name, 100)] {
        commit(&mut harness, group, ("t", Uuid::ZERO), partition_count);
    }
    skip(&mut harness, config().offsets_retention_ms);
    commit(&mut harness, "most", ("t", Uuid::ZERO), 1);
    run_steps(&mut harness);
    assert_eq!(counts(&harness), (1, 1));
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
}

#[test]
fn a_search_continues_after_a_step_that_the_log_rejects() {
    let mut harness = Harness::new();
    for group in 0..1_500 {
        commit(&mut harness, &format!("group-{group}"), ("t", Uuid::ZERO), 1);
    }
    harness.pass(10_000);
    skip(&mut harness, config().offsets_retention_ms);
    harness.commits_at_once = false;
    let effects = harness.coordinator.expire(harness.now);
    harness.carry_out(effects);
    harness.fail_appends(ErrorCode::NOT_ENOUGH_REPLICAS);
    harness.commits_at_once = true;
    run_steps(&mut harness);
    assert_eq!(counts(&harness), (500, 500));
    harness.pass(config().offsets_retention_check_interval_ms);
    assert_eq!(counts(&harness), (0, 0));
}

#[test]
fn offsets_of_a_deleted_topic_go_in_bounded_steps_and_later_commits_stay() {
    let mut harness = Harness::new();
    for group in ["a", "b", "c"] {
        commit(&mut harness, group, ("t", topic_id("t")), 1_500);
        commit(&mut harness, group, ("u", topic_id("u")), 1);
    }
    delete_topic(&mut harness, "t");
    // Without a topic id only the order tells that this offset belongs to a new topic.
    commit(&mut harness, "c", ("t", Uuid::ZERO), 2);
    run_steps(&mut harness);
    assert_eq!(counts(&harness), (3, 5));
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
}

#[test]
fn offsets_of_topics_that_were_deleted_before_loading_go_in_bounded_steps() {
    let mut harness = Harness::new();
    commit(&mut harness, "a", ("t", topic_id("old")), 2_500);
    commit(&mut harness, "b", ("t", Uuid::ZERO), 1);
    commit(&mut harness, "c", ("t", topic_id("t")), 1);
    let effects = harness.coordinator.keep_offsets_of(harness.now, |_, id| id != topic_id("old"));
    carry_out_step(&mut harness, effects);
    run_steps(&mut harness);
    assert_eq!(counts(&harness).1, 2);
}

/// A union of all subscriptions for each join would be 2 * 10^8 insertions.
#[test]
fn members_with_different_subscriptions_join_and_time_out_in_bounded_steps() {
    let mut harness = harness_with(1);
    let names: Vec<&str> = (0..200).map(|topic| &*format!("topic-{topic}").leak()).collect();
    for member in 0..2_000 {
        let mut topics = names[member % 100..][..99].to_vec();
        topics.push(names[member / 100 + 180]);
        let mut consumer = Consumer { topics, ..Consumer::new(&format!("member-{member}")) };
        assert_eq!(consumer.beat(&mut harness), ErrorCode::NONE);
    }
    skip(&mut harness, 60_000);
    run_steps(&mut harness);
    assert_eq!((harness.removed.len(), harness.state()), (2_000, "Empty".to_owned()));
}

#[test]
fn each_response_behind_a_stalled_log_times_out_at_its_own_deadline() {
    let mut harness = Harness::new();
    let (leader, _) = harness.stable_pair();
    harness.commits_at_once = false;
    let mut commits = Vec::new();
    for offset in 0..100 {
        commits.push(harness.commit(&leader, 1, offset));
        harness.pass(1);
    }
    harness.pass(config().commit_timeout_ms - 101);
    for commit in commits {
        assert!(!harness.answers.contains_key(&commit));
        harness.pass(1);
        assert_eq!(harness.commit_error(commit), ErrorCode::COORDINATOR_NOT_AVAILABLE);
    }
    // This response waits for an append that has timed out already.
    let refused = harness.commit("unknown", 1, 0);
    harness.pass(config().commit_timeout_ms);
    assert_eq!(harness.commit_error(refused), ErrorCode::COORDINATOR_NOT_AVAILABLE);
}

#[test]
fn offsets_without_a_topic_id_are_not_served_or_overwritten_until_they_are_deleted() {
    let mut harness = Harness::new();
    commit(&mut harness, "first", ("t", Uuid::ZERO), 2_000);
    commit(&mut harness, "last", ("t", Uuid::ZERO), 1);
    commit(&mut harness, "modern", ("other", topic_id("other")), 1);
    delete_topic(&mut harness, "t");
    let fetch = |harness: &Harness, group: &str| {
        let request =
            OffsetFetchRequestGroup { group_id: group.into(), topics: None, ..Default::default() };
        let response = harness.coordinator.fetch_offsets(&request);
        (response.error_code, response.topics.len())
    };
    assert_eq!(fetch(&harness, "last"), (ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, 0));
    assert_eq!(fetch(&harness, "modern"), (ErrorCode::NONE, 1));
    let request = commit_request("last", ("t", Uuid::from_u128(77)), 1);
    let asked = harness
        .ask(|it, now, caller| it.commit_offsets_in_transaction(now, caller, PRODUCER, &request));
    assert_eq!(harness.commit_error(asked), ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
    run_steps(&mut harness);
    assert_eq!(fetch(&harness, "last"), (ErrorCode::NONE, 0));
}

/// The processor time that this thread needs for `work`, which other processes do not add to.
#[expect(clippy::disallowed_methods, reason = "the test measures the pure code from outside")]
fn processor_time(work: impl FnOnce()) -> Duration {
    let used = || {
        let statistics = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap();
        Duration::from_nanos(statistics.split(' ').next().unwrap().parse().unwrap())
    };
    let before = used();
    work();
    used() - before
}

/// The constant covers the resolution of the clock.
fn assert_similar_work(easy: Duration, hard: Duration) {
    assert!(hard < 5 * easy + Duration::from_millis(50), "{hard:?} instead of about {easy:?}");
}

/// Joins members with 100 topics each, which have so many different subscriptions.
fn join_members(harness: &mut Harness, member_count: usize, subscription_count: usize) {
    let name = |topic| &*format!("topic-{topic:03}").leak();
    let names: Vec<&str> = (0..subscription_count + 100).map(name).collect();
    for member in 0..member_count {
        let topics = names[member % subscription_count..][..100].to_vec();
        let mut consumer = Consumer { topics, ..Consumer::new(&format!("member-{member}")) };
        assert_eq!(consumer.beat(harness), ErrorCode::NONE);
    }
}

#[test]
fn the_work_of_deleting_a_topic_does_not_grow_with_the_offsets_of_others() {
    let [few, many] = [1, 10_000].map(|offset_count| {
        let mut harness = Harness::new();
        commit(&mut harness, "g", ("kept", topic_id("kept")), offset_count);
        processor_time(|| (0..1_000).for_each(|it| delete_topic(&mut harness, &format!("t{it}"))))
    });
    assert_similar_work(few, many);
}

#[test]
fn the_work_of_a_join_does_not_grow_with_different_subscriptions() {
    let [same, different] = [1, 400].map(|subscription_count| {
        processor_time(|| join_members(&mut harness_with(1), 400, subscription_count))
    });
    assert_similar_work(same, different);
}

#[test]
fn the_work_of_offset_expiry_does_not_grow_with_different_subscriptions() {
    let [same, different] = [1, 100].map(|subscription_count| {
        let mut often = config();
        often.offsets_retention_check_interval_ms = 1_000;
        let mut harness = Harness::load_at(often, &[], Harness::new().now);
        commit(&mut harness, "g", ("unread-01", topic_id("unread-01")), 5_000);
        harness.api_version = 1;
        harness.coordinator.on_topics_changed(topics(&[("t", 1)], 1));
        join_members(&mut harness, 100, subscription_count);
        skip(&mut harness, 1_000);
        processor_time(|| assert!(run_steps(&mut harness) > 0))
    });
    assert_similar_work(same, different);
}
