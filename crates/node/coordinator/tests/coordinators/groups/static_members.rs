//! Members with an instance id (KIP-345, KIP-814).

use coordinator::{GroupConfig, RemovalCause};
use protocol::ErrorCode;
use protocol::generated::heartbeat_request::HeartbeatRequest;
use protocol::generated::offset_commit_request::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::generated::sync_group_request::SyncGroupRequest;

use crate::groups::harness::{GROUP, Harness, config};

fn stable_static(harness: &mut Harness) -> String {
    let joined = harness.join_as("", Some("i"));
    harness.pass(3_000);
    let id = harness.join_answer(joined).member_id.into_owned();
    harness.sync(&id, 1, &[(&id, "all")]);
    id
}

#[test]
fn a_static_member_restarts_without_a_rebalance() {
    let mut harness = Harness::new();
    let old = stable_static(&mut harness);
    let joined = harness.join_as("", Some("i"));
    let answer = harness.join_answer(joined);
    assert_eq!((answer.generation_id, answer.skip_assignment), (1, true));
    assert_ne!(answer.member_id, old.as_str());
    assert_eq!(harness.removed, [(old.clone(), RemovalCause::Replacement)]);
    let asked = harness.sync(&answer.member_id, 1, &[]);
    assert_eq!(*harness.sync_answer(asked).assignment, *b"all");
    assert_eq!(harness.state(), "Stable");
    let fenced = harness.join_as(&old, Some("i"));
    assert_eq!(harness.join_answer(fenced).error_code, ErrorCode::FENCED_INSTANCE_ID);
    assert_eq!(harness.heartbeat(&old, 1), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(harness.replayed(), *harness.coordinator.committed_state());
}

/// Java's consumer ends when it is told that the group is full.
#[test]
fn a_static_member_that_comes_back_needs_no_room_in_a_full_group() {
    let mut full = config();
    full.group_size_max = 1;
    let mut harness = Harness::load(full, &[]);
    stable_static(&mut harness);
    let other = harness.join_as("", Some("j"));
    assert_eq!(harness.join_answer(other).error_code, ErrorCode::GROUP_MAX_SIZE_REACHED);
    let back = harness.join_as("", Some("i"));
    assert_eq!(harness.join_answer(back).error_code, ErrorCode::NONE);
    // It wants other topics now, so that the group rebalances, and it is restarted meanwhile.
    harness.subscription = b"\0\0\0\0\0\x01\0\x01u\xff\xff\xff\xff".into();
    for _ in 0..2 {
        let back = harness.join_as("", Some("i"));
        assert_eq!(harness.join_answer(back).error_code, ErrorCode::NONE);
    }
}

/// librdkafka sends such requests after it has lost its member id, and takes FENCED_INSTANCE_ID for
/// final.
#[test]
fn a_static_member_without_its_id_is_told_to_join_again() {
    let mut harness = Harness::new();
    stable_static(&mut harness);
    let (group_id, group_instance_id) = (String::from(GROUP), Some(String::from("i")));
    let heartbeat = HeartbeatRequest {
        group_id: group_id.clone(),
        generation_id: 1,
        group_instance_id: group_instance_id.clone(),
        ..HeartbeatRequest::default()
    };
    let sync = SyncGroupRequest {
        group_id: group_id.clone(),
        generation_id: 1,
        group_instance_id: group_instance_id.clone(),
        ..SyncGroupRequest::default()
    };
    let topic = OffsetCommitRequestTopic {
        partitions: vec![OffsetCommitRequestPartition::default()],
        ..OffsetCommitRequestTopic::default()
    };
    let commit = OffsetCommitRequest {
        group_id,
        generation_id_or_member_epoch: 1,
        group_instance_id,
        topics: vec![topic],
        ..OffsetCommitRequest::default()
    };
    let beat = harness.ask(|group, now, caller| group.handle_heartbeat(now, caller, &heartbeat));
    let synced = harness.ask(|group, now, caller| group.handle_sync(now, caller, &sync));
    let committed = harness.ask(|group, now, caller| group.commit_offsets(now, caller, &commit));
    assert_eq!(harness.heartbeat_error(beat), ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(harness.sync_answer(synced).error_code, ErrorCode::UNKNOWN_MEMBER_ID);
    assert_eq!(harness.commit_error(committed), ErrorCode::UNKNOWN_MEMBER_ID);
}

/// Client id, host and metadata of the only member, as DescribeGroups has them.
fn described(harness: &Harness) -> (String, String, Vec<u8>) {
    let group = harness.coordinator.describe_group(GROUP, 5);
    let [member] = &group.members[..] else {
        panic!("{group:?}");
    };
    let (id, host) = (member.client_id.to_string(), member.client_host.to_string());
    (id, host, member.member_metadata.to_vec())
}

#[test]
fn a_static_member_is_described_as_it_came_back() {
    let mut harness = Harness::new();
    stable_static(&mut harness);
    let before = described(&harness);
    harness.client_id = "moved";
    harness.client_host = "/127.0.0.2";
    harness.commits_at_once = false;
    harness.subscription = b"\0\0\0\0\0\x01\0\x01t\0\0\0\x01u".into();
    harness.join_as("", Some("i"));
    harness.fail_appends(ErrorCode::NOT_ENOUGH_REPLICAS);
    assert_eq!(described(&harness), before, "nobody has taken its place");
    harness.commits_at_once = true;
    harness.join_as("", Some("i"));
    let now = ("moved".to_owned(), "/127.0.0.2".to_owned(), harness.subscription.clone());
    assert_eq!(described(&harness), now);
    let loaded = Harness::load(config(), &harness.log);
    assert_eq!(described(&loaded), now);
}

#[test]
fn a_static_member_that_comes_back_for_other_topics_gets_them() {
    let mut harness = Harness::new();
    stable_static(&mut harness);
    harness.subscription = b"\0\0\0\0\0\x02\0\x01t\0\x01u\xff\xff\xff\xff".into();
    let joined = harness.join_as("", Some("i"));
    harness.pass(60_000);
    let answer = harness.join_answer(joined);
    assert_eq!((answer.generation_id, answer.skip_assignment), (2, false));
    assert_eq!(answer.leader, answer.member_id);
}

/// It has got its id with the answer to its join, and no assignment was written down since.
#[test]
fn a_static_member_that_came_back_is_not_fenced_by_the_next_coordinator() {
    let mut harness = Harness::new();
    stable_static(&mut harness);
    harness.join_new();
    harness.commits_at_once = false;
    let joined = harness.join_as("", Some("i"));
    assert!(!harness.answers.contains_key(&joined), "its id is not written down");
    harness.commit_one();
    let answer = harness.join_answer(joined);
    assert_eq!((answer.error_code, answer.generation_id), (ErrorCode::NONE, 2));
    let mut harness = Harness::load(config(), &harness.log);
    let joined = harness.join_as(&answer.member_id, Some("i"));
    harness.pass(60_000);
    assert_eq!(harness.join_answer(joined).error_code, ErrorCode::NONE);
}

/// A cooperative member (KIP-429) gives partitions up and joins again. This one was restarted in
/// between.
#[test]
fn what_a_static_member_had_to_give_up_gets_another_reader() {
    let mut harness = Harness::new();
    let joined = harness.join_as("", Some("i"));
    harness.pass(3_000);
    let id = harness.join_answer(joined).member_id.into_owned();
    let partition_zero = "\0\0\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0\0\0\0\0";
    harness.sync(&id, 1, &[(&id, partition_zero)]);
    let (other, _) = harness.join_new();
    let subscription = harness.subscription.clone();
    let has_partition_zero: &[u8] = b"\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0";
    harness.subscription = [b"\0\x01", &subscription[2..], has_partition_zero].concat();
    harness.join_as(&id, Some("i"));
    harness.sync(&id, 2, &[]);
    harness.sync(&other, 2, &[]);
    assert_eq!(harness.state(), "Stable");
    harness.subscription = subscription;
    let joined = harness.join_as("", Some("i"));
    assert_eq!(harness.state(), "PreparingRebalance");
    harness.join_as(&other, None);
    let answer = harness.join_answer(joined);
    assert_eq!((answer.generation_id, answer.leader), (3, answer.member_id));
}

#[test]
fn a_static_leader_of_an_old_version_is_not_told_that_it_leads() {
    let mut harness = Harness::new();
    harness.api_version = 8;
    let old = stable_static(&mut harness);
    let joined = harness.join_as("", Some("i"));
    let answer = harness.join_answer(joined);
    assert_eq!((&*answer.leader, answer.skip_assignment), (old.as_str(), false));
    assert_eq!(answer.members.len(), 0);
}

#[test]
fn a_static_member_whose_record_fails_keeps_its_old_id() {
    let mut harness = Harness::new();
    let old = stable_static(&mut harness);
    harness.commits_at_once = false;
    let joined = harness.join_as("", Some("i"));
    assert_eq!(harness.answers.get(&joined), None);
    harness.fail_appends(ErrorCode::NOT_ENOUGH_REPLICAS);
    let error = harness.join_answer(joined).error_code;
    assert_eq!(error, ErrorCode::COORDINATOR_NOT_AVAILABLE);
    assert_eq!(harness.heartbeat(&old, 1), ErrorCode::NONE);
}

#[test]
fn a_static_member_leaves_by_its_instance_id() {
    let mut harness = Harness::new();
    stable_static(&mut harness);
    harness.leave("", Some("i"));
    assert_eq!(harness.state(), "Empty");
}

#[test]
fn a_join_under_the_old_id_is_fenced_while_it_waits() {
    let mut harness = Harness::new();
    let first = harness.join_as("", Some("i"));
    let second = harness.join_as("", Some("i"));
    assert_eq!(harness.join_answer(first).error_code, ErrorCode::FENCED_INSTANCE_ID);
    harness.pass(6_000);
    assert_eq!(harness.join_answer(second).generation_id, 1);
}

#[test]
fn a_member_that_is_replaced_during_its_first_join_does_not_expire_while_it_waits() {
    let config = GroupConfig { initial_rebalance_delay_ms: 20_000, ..config() };
    let mut harness = Harness::load(config, &[]);
    harness.join_as("", Some("i"));
    let second = harness.join_as("", Some("i"));
    harness.pass(20_000);
    let answer = harness.join_answer(second);
    assert_eq!((answer.error_code, answer.generation_id), (ErrorCode::NONE, 1));
}
