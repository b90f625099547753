//! Share groups: members, and the initialization and deletion of their state.

use std::collections::BTreeMap;

use coordinator::share_state::{SharePartitionKey, StateRequest};
use coordinator::{GroupTimes, Response, StateChange};
use protocol::ErrorCode;
use protocol::generated::{
    DeleteGroupsRequest, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
};

use crate::groups::consumer::{topic_id, topics};
use crate::groups::harness::{GROUP, Harness, config};

const TIMES: GroupTimes = GroupTimes {
    session_timeout_ms: 45_000,
    heartbeat_interval_ms: 5_000,
    assignment_interval_ms: 1_000,
};

fn start() -> Harness {
    let mut harness = Harness::new();
    harness.coordinator.on_topics_changed(topics(&[("t", 2)], 1));
    harness
}

fn reload(harness: &mut Harness) {
    *harness = Harness::load_at(config(), &harness.log, harness.now);
    harness.coordinator.on_topics_changed(topics(&[("t", 2)], 1));
}

fn send_heartbeat(harness: &mut Harness, member: &str, member_epoch: i32) -> u64 {
    let request = ShareGroupHeartbeatRequest {
        group_id: GROUP.into(),
        member_id: member.into(),
        member_epoch,
        rack_id: None,
        subscribed_topic_names: (member_epoch == 0).then(|| vec!["t".into()]),
    };
    harness.ask(|it, now, caller| it.handle_share_heartbeat(now, caller, &request, &TIMES))
}

fn heartbeat(
    harness: &mut Harness,
    member: &str,
    epoch: i32,
) -> (ShareGroupHeartbeatResponse<'static>, StateChange) {
    let waiter = send_heartbeat(harness, member, epoch);
    harness.answers[&waiter].clone().try_into().unwrap()
}

fn partitions(response: &ShareGroupHeartbeatResponse<'_>) -> Vec<i32> {
    let topics = response.assignment.iter().flat_map(|it| &it.topic_partitions);
    topics.flat_map(|topic| topic.partitions.clone()).collect()
}

fn finish(harness: &mut Harness, change: &[(SharePartitionKey, StateRequest)], error: ErrorCode) {
    let is_deletion = change[0].1 == StateRequest::Delete;
    let results: Vec<_> = change.iter().map(|(key, _)| (key.clone(), error)).collect();
    harness.ask(|it, now, caller| {
        it.finish_state_change(now, caller.waiter, &GROUP.into(), is_deletion, &results)
    });
}

fn change_of(harness: &Harness, waiter: u64) -> Result<StateChange, ErrorCode> {
    let Response::ShareStateChange(result) = harness.answers[&waiter].clone() else { panic!() };
    result.map_err(|error| error.code)
}

fn delete_offsets(harness: &mut Harness) -> Result<StateChange, ErrorCode> {
    let waiter = harness
        .ask(|it, now, caller| it.delete_share_offsets(now, caller.waiter, &GROUP.into(), None));
    change_of(harness, waiter)
}

fn delete_group(harness: &mut Harness) -> ErrorCode {
    let request = DeleteGroupsRequest { groups_names: vec![GROUP.into()] };
    let waiter = harness.ask(|it, now, caller| it.delete_groups(now, caller, &request));
    let Response::DeleteGroups(response) = &harness.answers[&waiter] else { panic!() };
    response.results[0].error_code
}

/// Member `a` with both partitions; returns its epoch.
fn settle(harness: &mut Harness) -> i32 {
    let (joined, change) = heartbeat(harness, "a", 0);
    finish(harness, &change, ErrorCode::NONE);
    let (assigned, _) = heartbeat(harness, "a", joined.member_epoch);
    assert_eq!((partitions(&assigned), assigned.heartbeat_interval_ms), (vec![0, 1], 5_000));
    assigned.member_epoch
}

#[test]
fn a_partition_is_assigned_only_after_its_state_is_initialized() {
    let mut harness = start();
    let (joined, change) = heartbeat(&mut harness, "a", 0);
    assert_eq!((partitions(&joined), joined.heartbeat_interval_ms), (vec![], 500));
    assert_eq!(change[1].1, StateRequest::Initialize { state_epoch: 2, start_offset: -1 });
    assert_eq!(heartbeat(&mut harness, "a", 2).1, [], "one change at a time");
    finish(&mut harness, &change[..1], ErrorCode::NONE);
    let (assigned, rest) = heartbeat(&mut harness, "a", 2);
    assert_eq!((partitions(&assigned), rest.len()), (vec![0], 1));

    finish(&mut harness, &rest, ErrorCode::COORDINATOR_NOT_AVAILABLE);
    assert_eq!(heartbeat(&mut harness, "a", 3).1, [], "a failure has a backoff");
    harness.pass(15_000);
    assert_eq!(heartbeat(&mut harness, "a", 3).1, rest);
    reload(&mut harness);
    assert_eq!(heartbeat(&mut harness, "a", 3).1, rest, "a new coordinator retries immediately");
    finish(&mut harness, &rest, ErrorCode::NONE);
    reload(&mut harness);
    assert_eq!(partitions(&heartbeat(&mut harness, "a", 3).0), [0, 1]);
}

#[test]
fn a_failed_append_does_not_block_the_initialization() {
    let mut harness = start();
    harness.commits_at_once = false;
    send_heartbeat(&mut harness, "a", 0);
    harness.fail_appends(ErrorCode::NOT_ENOUGH_REPLICAS);
    harness.commits_at_once = true;
    settle(&mut harness);
}

#[test]
fn members_are_fenced_by_their_epoch_and_removed_after_their_session() {
    let mut harness = start();
    let epoch = settle(&mut harness);
    let size = harness.log.len();
    for (member, epoch, expected) in [
        ("a", epoch, ErrorCode::NONE),
        ("a", epoch - 1, ErrorCode::NONE),
        ("a", epoch - 2, ErrorCode::FENCED_MEMBER_EPOCH),
        ("a", epoch + 1, ErrorCode::FENCED_MEMBER_EPOCH),
        ("b", epoch, ErrorCode::UNKNOWN_MEMBER_ID),
    ] {
        assert_eq!(heartbeat(&mut harness, member, epoch).0.error_code, expected);
    }
    assert_eq!(harness.log.len(), size);
    harness.pass(40_000);
    let (second, _) = heartbeat(&mut harness, "b", 0);
    assert_eq!(partitions(&second), [1]);
    harness.pass(5_000);
    assert_eq!(partitions(&heartbeat(&mut harness, "b", second.member_epoch).0), [0, 1]);
    assert_eq!(harness.coordinator.committed_state(), &harness.replayed());
    reload(&mut harness);
    harness.pass(60_000);
    assert_eq!(harness.coordinator.describe_share_group(GROUP).group_state, "Empty");
}

#[test]
fn a_new_partition_is_initialized_and_assigned() {
    let mut harness = start();
    let epoch = settle(&mut harness);
    harness.coordinator.on_topics_changed(topics(&[("t", 3)], 2));
    let (_, change) = heartbeat(&mut harness, "a", epoch);
    assert_eq!(change.iter().map(|(key, _)| key.partition).collect::<Vec<_>>(), [2]);
    finish(&mut harness, &change, ErrorCode::NONE);
    harness.pass(1_000);
    assert_eq!(partitions(&heartbeat(&mut harness, "a", epoch).0), [0, 1, 2]);
}

#[test]
fn a_group_is_deleted_after_its_state_and_leaves_no_record() {
    let mut harness = start();
    settle(&mut harness);
    assert_eq!(delete_offsets(&mut harness), Err(ErrorCode::NON_EMPTY_GROUP));
    heartbeat(&mut harness, "a", -1);
    let change = delete_offsets(&mut harness).unwrap();
    assert_eq!(heartbeat(&mut harness, "a", 0).1, [], "the deletion must not be overtaken");
    heartbeat(&mut harness, "a", -1);
    finish(&mut harness, &change, ErrorCode::COORDINATOR_NOT_AVAILABLE);
    assert_eq!(delete_group(&mut harness), ErrorCode::COORDINATOR_NOT_AVAILABLE);
    reload(&mut harness);
    assert_eq!(heartbeat(&mut harness, "a", 0).1, [], "not after a failover either");
    heartbeat(&mut harness, "a", -1);
    harness.pass(15_000);
    assert_eq!(delete_offsets(&mut harness).as_ref(), Ok(&change));
    finish(&mut harness, &change, ErrorCode::NONE);
    assert_eq!(delete_group(&mut harness), ErrorCode::NONE);
    let compacted: BTreeMap<_, _> = harness.log.iter().map(|it| (&it.key, &it.value)).collect();
    assert!(compacted.values().all(|value| value.is_none()));
}

#[test]
fn a_reset_creates_the_group_and_its_partition_is_not_initialized_again() {
    let mut harness = start();
    let offsets = BTreeMap::from([((topic_id("t"), 0), 7)]);
    let waiter = harness
        .ask(|it, now, caller| it.reset_share_offsets(now, caller.waiter, &GROUP.into(), &offsets));
    let change = change_of(&harness, waiter).unwrap();
    assert_eq!(change[0].1, StateRequest::Initialize { state_epoch: 2, start_offset: 7 });
    finish(&mut harness, &change, ErrorCode::NONE);
    let (joined, change) = heartbeat(&mut harness, "a", 0);
    assert_eq!((partitions(&joined), change.len(), change[0].0.partition), (vec![0], 1, 1));
}

#[test]
fn the_id_of_a_classic_group_is_refused() {
    let mut harness = start();
    harness.commit("", -1, 3);
    assert_eq!(heartbeat(&mut harness, "a", 0).0.error_code, ErrorCode::GROUP_ID_NOT_FOUND);
}

#[test]
fn a_deleted_topic_leaves_the_records_of_its_groups() {
    let mut harness = start();
    settle(&mut harness);
    harness.coordinator.on_topics_changed(topics(&[], 2));
    let effects = harness.coordinator.on_topics_deleted(harness.now, &[]);
    harness.carry_out(effects);
    assert_eq!(harness.coordinator.initialized_share_partitions(GROUP), Ok(Vec::new()));
}
