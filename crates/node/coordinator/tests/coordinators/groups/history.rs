//! The causes of rebalances, in classic groups and consumer groups.

use protocol::ErrorCode;
use protocol::generated::leave_group_request::MemberIdentity;
use protocol::generated::{DeleteGroupsRequest, LeaveGroupRequest};

use crate::groups::consumer::{Consumer, harness_with, topics};
use crate::groups::harness::{GROUP, Harness, WALL_MS};

impl Harness {
    /// Checks that a group at rest has no rebalance in progress, and a classic group in a
    /// rebalance has its cause.
    pub(crate) fn check_history(&self) {
        let history = self.coordinator.describe_rebalances(GROUP);
        let is_in_progress = history.iter().any(|entry| entry.duration_ms < 0);
        match self.state().as_str() {
            _ if !self.unwritten.is_empty() => {}
            "PreparingRebalance" | "CompletingRebalance" => assert!(is_in_progress, "{history:?}"),
            "Stable" | "Empty" => assert!(!is_in_progress, "{history:?}"),
            "Dead" => assert_eq!(history, []),
            _ => {}
        }
    }
}

/// Each entry as its cause, duration and epoch.
fn entries(harness: &Harness) -> Vec<String> {
    let history = harness.coordinator.describe_rebalances(GROUP).into_iter();
    history.map(|it| format!("{} {} {}", it.cause, it.duration_ms, it.epoch)).collect()
}

fn leave_because(harness: &mut Harness, member_id: &str, reason: &str) {
    let (member_id, reason) = (member_id.into(), Some(reason.into()));
    let members = vec![MemberIdentity { member_id, group_instance_id: None, reason }];
    let request = LeaveGroupRequest { group_id: GROUP.into(), members, ..Default::default() };
    harness.api_version = 5;
    harness.ask(|coordinator, now, caller| coordinator.handle_leave(now, caller, &request));
}

#[test]
fn a_classic_rebalance_has_its_member_reason_and_duration() {
    let mut harness = Harness::new();
    let (leader, follower) = harness.stable_pair();
    assert_eq!(entries(&harness), ["MemberJoined 6000 1"; 2]);
    leave_because(&mut harness, &follower, "poll timeout");
    assert_eq!(entries(&harness)[2..], ["MemberLeft -1 -1"]);
    harness.pass(700);
    harness.join_as(&leader, None);
    harness.sync(&leader, 2, &[]);
    let left = &harness.coordinator.describe_rebalances(GROUP)[2];
    assert_eq!((&*left.member_id, &*left.client_host), (&*follower, "/127.0.0.1"));
    assert_eq!((left.timestamp_ms, &*left.reason), (WALL_MS + 6_000, "poll timeout"));
    harness.subscription = b"\0\0\0\0\0\x01\0\x01u\xff\xff\xff\xff".into();
    for generation in [3, 4] {
        harness.join_as(&leader, None);
        harness.sync(&leader, generation, &[]);
    }
    harness.pass(10_000);
    let expected =
        ["MemberLeft 700 2", "SubscriptionChanged 0 3", "MemberRejoined 0 4", "SessionTimeout 0 5"];
    assert_eq!(entries(&harness)[2..], expected);
}

#[test]
fn a_consumer_group_rebalances_until_all_members_have_reconciled() {
    let mut harness = harness_with(2);
    let (mut first, mut second) = (Consumer::new("a"), Consumer::new("b"));
    harness.settle(&mut [&mut first]);
    second.beat(&mut harness);
    assert_eq!(entries(&harness), ["MemberJoined 0 2", "MemberJoined -1 -1"]);
    harness.settle(&mut [&mut first, &mut second]);
    harness.coordinator.on_topics_changed(topics(&[("t", 4)], 2));
    harness.settle(&mut [&mut first, &mut second]);
    (first.topics, first.says_everything) = (vec!["t", "u"], true);
    harness.settle(&mut [&mut first, &mut second]);
    first.leave(&mut harness, -1);
    harness.pass(45_000);
    let expected = [
        "MemberJoined 2000 3",
        "TopicsChanged 0 4",
        "SubscriptionChanged 0 5",
        "MemberLeft 45000 7",
        "SessionTimeout 0 7",
    ];
    assert_eq!(entries(&harness)[1..], expected);
}

#[test]
fn the_history_is_bounded_and_ends_with_the_group() {
    let mut harness = harness_with(1);
    for index in 0..20 {
        harness.api_version = 1;
        Consumer::new(&index.to_string()).beat(&mut harness);
        leave_because(&mut harness, &index.to_string(), &"é".repeat(10_000));
    }
    let history = harness.coordinator.describe_rebalances(GROUP);
    assert_eq!((history.len(), &*history[0].member_id), (32, "4"));
    assert_eq!(history[31].reason, "é".repeat(127));
    let request = DeleteGroupsRequest { groups_names: vec![GROUP.into()] };
    harness.ask(|coordinator, now, caller| coordinator.delete_groups(now, caller, &request));
    assert!(entries(&harness).is_empty());
}

#[test]
fn a_group_that_expires_or_was_never_written_leaves_no_history() {
    let mut harness = Harness::new();
    harness.stable_pair();
    harness.pass(1_200_000);
    assert!(entries(&harness).is_empty());
    let mut harness = harness_with(1);
    harness.commits_at_once = false;
    harness.ask_consumer_heartbeat(&Consumer::new("a").request());
    harness.fail_appends(ErrorCode::NOT_ENOUGH_REPLICAS);
    assert!(entries(&harness).is_empty());
}
