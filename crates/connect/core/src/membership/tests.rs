//! A worker that leads its group. The simulation covers whole clusters.

use super::MembershipEffect::{Leave, Notify, Rejoin};
use super::*;
use crate::assignor::ConnectorJobs;

fn job() -> Job {
    Job::Connector("a".into())
}

fn workload(config_offset: i64, names: &[&str]) -> Workload {
    let connector = ConnectorJobs { task_count: 0, classes: ["A".into()].into() };
    let connectors = names.iter().map(|&name| (name.into(), connector.clone()));
    Workload { config_offset, connectors: connectors.collect() }
}

/// A leader that runs [`job`], with a lease from time 0.
fn leader() -> Membership {
    let settings = MembershipSettings {
        url: "http://a/".into(),
        plugins: None,
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 60_000,
        sync_timeout_ms: 3000,
        unsync_backoff_ms: 300_000,
        rebalance_delay_ms: 0,
        first_join_id: 0,
    };
    let mut membership = Membership::new(settings, workload(1, &["a"]));
    rebalance(&mut membership, 1, 1);
    assert_eq!(effects(&mut membership, 0), []);
    membership.lease().confirm_alive(0);
    membership.lease().confirm_stable(0);
    assert_eq!(generation(&mut membership, 0).leadership.unwrap().owner_urls[&job()], "http://a/");
    membership
}

/// Completes a rebalance with a follower that has read the config topic up to `config_offset`.
fn rebalance(membership: &mut Membership, id: i32, config_offset: i64) {
    let follower = Subscription { config_offset, ..Subscription::default() };
    let members = [("1".into(), membership.subscribe()), ("2".into(), follower)].into();
    let assignment = membership.assign(0, &members).unwrap().remove("1").unwrap();
    membership.record_assignment(0, id, ConnectProtocol::Sessioned, assignment);
}

fn effects(membership: &mut Membership, now_ms: u64) -> Vec<MembershipEffect> {
    std::iter::from_fn(|| membership.poll(now_ms)).collect()
}

fn generation(membership: &mut Membership, now_ms: u64) -> Generation {
    match effects(membership, now_ms).as_slice() {
        [Notify(GroupEvent::Assigned(generation))] => generation.clone(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn jobs_stop_before_the_session_expires_and_resume_after_a_heartbeat() {
    let mut membership = leader();
    assert_eq!(membership.deadline_ms(), Some(9_000));
    assert!(membership.owns(8_999, &job()) && !membership.owns(9_000, &job()));
    assert_eq!(effects(&mut membership, 9_000), [Notify(GroupEvent::Lost([job()].into()))]);
    membership.lease().confirm_alive(9_500);
    assert_eq!(effects(&mut membership, 9_600), []);
    membership.release(&job());
    assert_eq!(generation(&mut membership, 9_700).jobs, [job()].into());
}

#[test]
fn heartbeats_do_not_extend_the_lease_beyond_the_rebalance_timeout() {
    let mut membership = leader();
    membership.lease().confirm_alive(53_000);
    assert_eq!(membership.deadline_ms(), Some(54_000));
}

#[test]
fn a_worker_rejoins_when_the_jobs_change_and_when_revoked_jobs_have_stopped() {
    let mut membership = leader();
    membership.set_workload(workload(2, &["a"]));
    assert_eq!(effects(&mut membership, 0), []);
    membership.set_workload(workload(3, &[]));
    assert_eq!(effects(&mut membership, 0), [Rejoin, Notify(GroupEvent::Rebalancing)]);
    rebalance(&mut membership, 2, 1);
    assert_eq!(generation(&mut membership, 0).revoked, [job()].into());
    assert!(membership.owns(0, &job()) && !membership.may_join());
    membership.release(&job());
    assert_eq!(membership.poll(0), Some(Rejoin));
}

#[test]
fn discovered_plugins_start_a_rebalance_only_if_one_is_missing() {
    let mut membership = leader();
    membership.record_plugins("2", ["A".into()].into());
    assert_eq!(membership.poll(0), None);
    membership.record_plugins("1", BTreeSet::new());
    assert_eq!(membership.poll(0), Some(Rejoin));
    rebalance(&mut membership, 2, 1);
    assert_eq!(generation(&mut membership, 0).revoked, [job()].into());
}

#[test]
fn a_late_plugin_scan_is_advertised() {
    let mut membership = leader();
    membership.set_plugins(["A".into()].into());
    assert_eq!(membership.poll(0), None);
    membership.set_plugins(["B".into()].into());
    assert_eq!(membership.poll(0), Some(Rejoin));
    assert_eq!(membership.subscribe().plugins(), Some(&["B".into()].into()));
}

#[test]
fn a_leader_knows_the_deleted_jobs_that_may_still_run() {
    let mut membership = leader();
    membership.set_workload(workload(2, &[]));
    rebalance(&mut membership, 2, 1);
    assert_eq!(generation(&mut membership, 0).leadership.unwrap().revoked_jobs, [job()].into());
}

#[test]
fn a_leader_that_stays_behind_leaves_for_the_backoff() {
    let mut membership = leader();
    rebalance(&mut membership, 2, 9);
    assert_eq!(effects(&mut membership, 500).last(), Some(&Rejoin));
    rebalance(&mut membership, 3, 9);
    expect_departure(&mut membership, 3500);
    assert_eq!(membership.deadline_ms(), Some(303_500));
    assert_eq!(effects(&mut membership, 303_500), [Rejoin]);
}

#[test]
fn a_follower_that_stops_reading_leaves_until_it_has_caught_up() {
    let mut membership = leader();
    let assignment = Assignment { config_offset: 9, ..Assignment::default() };
    membership.record_assignment(0, 2, ConnectProtocol::Sessioned, assignment);
    assert_eq!(generation(&mut membership, 0).leadership, None);
    membership.set_workload(workload(2, &["a"]));
    assert_eq!(effects(&mut membership, 2000), []);
    assert_eq!(membership.deadline_ms(), Some(5000));
    expect_departure(&mut membership, 5000);
    membership.set_workload(workload(9, &["a"]));
    assert_eq!(effects(&mut membership, 5000), [Rejoin]);
}

fn expect_departure(membership: &mut Membership, now_ms: u64) {
    assert_eq!(effects(membership, now_ms), [Notify(GroupEvent::Lost([job()].into()))]);
    membership.release(&job());
    assert_eq!(effects(membership, now_ms), [Leave]);
    assert!(!membership.may_join());
}
