//! A quorum of several voters, over a network.

use std::time::Duration;

use protocol::ids::{LeaderEpoch, Offset};
use quorum::{QuorumError, QuorumState, QuorumStatus};
use raft::{KraftVersion, VoterChange, VoterChangeFailure};
use storage::disk::DiskErrorKind;
use storage::disk::simulated::{Fault, Operation};
use tokio::time::{Instant, sleep, timeout};

use crate::controllers::{Controllers, Kind};
use crate::node::{LOG, committed, read};

/// Appends a record at the leader; returns where it ends.
pub(crate) async fn append(
    controllers: &Controllers,
    id: i32,
    record: &str,
) -> Result<Offset, QuorumError> {
    let quorum = controllers.quorum(id);
    let epoch = quorum.lead().await?;
    let end = quorum.log_end_offset();
    let end_offset = quorum.append(epoch, end, &[record], controllers.now()).await?;
    quorum.committed(epoch, end_offset).await?;
    Ok(end_offset)
}

/// Leaves no space for the log of a controller, for so many tries.
fn fill_disk(controllers: &Controllers, id: i32, tries: usize) {
    for _ in 0..tries {
        controllers.disk(id).order_fault(Fault::new(
            Operation::Write,
            ".log",
            DiskErrorKind::NoSpace,
        ));
    }
}

pub(crate) async fn knows(controllers: &Controllers, id: i32, end_offset: Offset) {
    let mut status = controllers.quorum(id).status();
    status.wait_for(|status| status.high_watermark >= Some(end_offset)).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn three_voters_elect_a_leader_and_have_what_it_commits() {
    let controllers = Controllers::start(&[1, 2, 3], 3).await;
    let (leader, epoch) = controllers.leader(None).await;
    let end_offset = append(&controllers, leader, "a").await.unwrap();
    for id in [1, 2, 3] {
        knows(&controllers, id, end_offset).await;
        assert_eq!(committed(controllers.quorum(id)).await, ["a"]);
        let bytes = read(controllers.disk(id), &format!("{LOG}/quorum-state")).await;
        let state = QuorumState::decode(&bytes).unwrap();
        assert_eq!((state.election.epoch, state.election.leader_id), (epoch, Some(leader)));
    }
    let described = controllers.quorum(leader).describe(controllers.now()).unwrap();
    let ends: Vec<_> = described.voters.iter().map(|voter| voter.log_end_offset).collect();
    assert_eq!(ends, [Some(end_offset); 3]);
}

#[tokio::test(start_paused = true)]
async fn the_others_go_on_within_a_second_when_the_leader_is_gone() {
    let mut controllers = Controllers::start(&[1, 2, 3], 3).await;
    let (first, _) = controllers.leader(None).await;
    append(&controllers, first, "a").await.unwrap();
    let crashed_at = Instant::now();
    controllers.crash(first);
    let (second, _) = controllers.leader(None).await;
    assert!(crashed_at.elapsed() < Duration::from_secs(1), "{:?}", crashed_at.elapsed());
    let end_offset = append(&controllers, second, "b").await.unwrap();
    controllers.start_one(first).await;
    knows(&controllers, first, end_offset).await;
    assert_eq!(committed(controllers.quorum(first)).await, ["a", "b"]);
}

/// Its node would go on to warn that it waits for the active controller.
#[tokio::test(start_paused = true)]
async fn who_leads_waits_for_no_other_controller_any_more() {
    let mut controllers = Controllers::start(&[1, 2, 3], 3).await;
    let (first, _) = controllers.leader(None).await;
    append(&controllers, first, "a").await.unwrap();
    let mut fetch_failures = [1, 2, 3].map(|id| controllers.quorum(id).fetch_failure());
    for fetch_failure in &mut fetch_failures {
        fetch_failure.mark_unchanged();
    }
    controllers.crash(first);
    let (second, _) = controllers.leader(None).await;
    append(&controllers, second, "b").await.unwrap();
    let fetch_failure = &fetch_failures[usize::try_from(second).unwrap() - 1];
    assert!(fetch_failure.has_changed().unwrap(), "it has missed the first leader");
    assert!(fetch_failure.borrow().is_none(), "{:?}", fetch_failure.borrow());
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_stops_is_replaced_at_once() {
    let mut controllers = Controllers::start(&[1, 2, 3], 3).await;
    let (first, _) = controllers.leader(None).await;
    append(&controllers, first, "a").await.unwrap();
    let stopped_at = Instant::now();
    controllers.stop(first).await;
    let (second, _) = controllers.leader(None).await;
    assert!(stopped_at.elapsed() < Duration::from_millis(100), "{:?}", stopped_at.elapsed());
    append(&controllers, second, "b").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_is_cut_off_acknowledges_nothing() {
    let controllers = Controllers::start(&[1, 2, 3], 3).await;
    let (first, _) = controllers.leader(None).await;
    append(&controllers, first, "a").await.unwrap();
    controllers.cut_off(first, true);
    let lost = append(&controllers, first, "lost").await;
    assert!(matches!(lost, Err(QuorumError::NotLeader { .. })), "{lost:?}");
    let (second, _) = controllers.leader(Some(first)).await;
    let end_offset = append(&controllers, second, "b").await.unwrap();
    controllers.cut_off(first, false);
    knows(&controllers, first, end_offset).await;
    assert_eq!(committed(controllers.quorum(first)).await, ["a", "b"]);
}

#[tokio::test(start_paused = true)]
async fn without_a_majority_nothing_is_committed() {
    let mut controllers = Controllers::start(&[1, 2, 3], 3).await;
    let (leader, _) = controllers.leader(None).await;
    let others: Vec<_> = [1, 2, 3].into_iter().filter(|id| *id != leader).collect();
    others.iter().for_each(|id| controllers.crash(*id));
    let lost = append(&controllers, leader, "lost").await;
    assert!(matches!(lost, Err(QuorumError::NotLeader { .. })), "{lost:?}");
    let waiting = timeout(Duration::from_secs(60), controllers.leader(None)).await;
    assert!(waiting.is_err(), "{waiting:?}");
    controllers.start_one(others[0]).await;
    let (next, _) = controllers.leader(None).await;
    append(&controllers, next, "a").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_new_controller_copies_a_snapshot_and_gets_a_vote() {
    let mut controllers = Controllers::start(&[1, 2], 1).await;
    let (leader, epoch) = controllers.leader(None).await;
    assert_eq!(leader, 1);
    let end_offset = append(&controllers, 1, "a").await.unwrap();
    knows(&controllers, 2, end_offset).await;
    controllers.crash(2);
    let end_offset = append(&controllers, 1, "b").await.unwrap();
    let quorum = controllers.quorum(1);
    quorum.snapshot(end_offset, ["a+b".repeat(100)], controllers.now()).await.unwrap();
    quorum.clean(controllers.now()).await.unwrap();
    assert_eq!(quorum.log_start_offset(), end_offset);
    controllers.start_one(2).await;
    let end_offset = append(&controllers, 1, "c").await.unwrap();
    knows(&controllers, 2, end_offset).await;
    assert_eq!(committed(controllers.quorum(2)).await, ["a+b".repeat(100), "c".to_owned()]);
    let voter = Controllers::description(2);
    let quorum = controllers.quorum(1);
    // It has caught up when the leader has heard that.
    let added = loop {
        match quorum.change_voters(VoterChange::Add(voter.clone())).await {
            Ok(added) => break added,
            Err(_) => sleep(Duration::from_millis(10)).await,
        }
    };
    quorum.committed(epoch, added.1).await.unwrap();
    assert_eq!((added.0, quorum.voter_count()), (epoch, 2));
    knows(&controllers, 2, added.1).await;
    assert!(controllers.quorum(2).is_voter());
}

#[tokio::test(start_paused = true)]
async fn a_change_of_the_voters_that_a_full_disk_holds_up_is_not_reported_as_made() {
    let controllers = Controllers::start(&[1, 2, 3], 3).await;
    let (leader, _) = controllers.leader(None).await;
    let other = if leader == 1 { 2 } else { 1 };
    let quorum = controllers.quorum(leader);
    fill_disk(&controllers, leader, 1);
    let removal = || VoterChange::Remove(Controllers::description(other).key);
    let refused = quorum.change_voters(removal()).await;
    assert_eq!(refused, Err(VoterChangeFailure::Unsettled));
    let refused = quorum.change_voters(removal()).await;
    assert_eq!(refused, Err(VoterChangeFailure::Unsettled), "the first one comes first");
    sleep(Duration::from_secs(1)).await;
    assert_eq!(quorum.voter_count(), 2);
}

/// It resigns with the commit.
#[tokio::test(start_paused = true)]
async fn a_leader_knows_that_its_own_removal_is_committed() {
    let controllers = Controllers::start(&[1, 2, 3], 3).await;
    let (leader, epoch) = controllers.leader(None).await;
    let quorum = controllers.quorum(leader);
    let removal = VoterChange::Remove(Controllers::description(leader).key);
    let (changed_in, end_offset) = quorum.change_voters(removal).await.unwrap();
    assert_eq!(changed_in, epoch);
    quorum.committed(epoch, end_offset).await.unwrap();
    let (next, _) = controllers.leader(Some(leader)).await;
    assert_eq!(controllers.quorum(next).voter_count(), 2);
}

#[tokio::test(start_paused = true)]
async fn voters_without_pre_votes_elect_a_leader_too() {
    let controllers = Controllers::start_as(Kind::Old, &[1, 2, 3], 3).await;
    let (leader, _) = controllers.leader(None).await;
    append(&controllers, leader, "a").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn configured_voters_tell_the_leader_what_the_log_has_to_know_of_them() {
    let mut controllers = Controllers::start_as(Kind::Configured, &[1, 2, 3], 3).await;
    let (leader, epoch) = controllers.leader(None).await;
    let quorum = controllers.quorum(leader);
    let early = quorum.check_kraft_version_upgrade();
    assert!(early.is_err_and(|error| error.starts_with("Directory id must be known")));
    while quorum.check_kraft_version_upgrade().is_err() {
        sleep(Duration::from_millis(100)).await;
    }
    let end = quorum.log_end_offset();
    let end_offset = quorum.raise_kraft_version(epoch, end, controllers.now()).await.unwrap();
    for id in [1, 2, 3] {
        knows(&controllers, id, end_offset).await;
        assert_eq!(controllers.quorum(id).kraft_version(), KraftVersion::One);
    }
    controllers.crash(leader);
    let (next, _) = controllers.leader(None).await;
    append(&controllers, next, "a").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_controller_that_is_the_only_voter_leads_at_once() {
    let mut controllers = Controllers::start(&[1], 1).await;
    for epoch in 1..=3 {
        let begun_at = Instant::now();
        assert_eq!(controllers.leader(None).await, (1, LeaderEpoch(epoch)));
        assert!(begun_at.elapsed() < Duration::from_millis(10), "{:?}", begun_at.elapsed());
        append(&controllers, 1, "a").await.unwrap();
        controllers.stop(1).await;
        controllers.start_one(1).await;
    }
}

#[tokio::test(start_paused = true)]
async fn controllers_that_join_by_themselves_make_up_a_larger_quorum() {
    let controllers = Controllers::start_as(Kind::Joining, &[1, 2, 3], 1).await;
    let (leader, _) = controllers.leader(None).await;
    while controllers.quorum(leader).voter_count() < 3 {
        sleep(Duration::from_millis(100)).await;
    }
    let end_offset = append(&controllers, leader, "a").await.unwrap();
    for id in [1, 2, 3] {
        knows(&controllers, id, end_offset).await;
        assert_eq!(controllers.quorum(id).voter_count(), 3);
    }
}

#[tokio::test(start_paused = true)]
async fn controllers_that_have_all_moved_find_each_other() {
    let mut controllers = Controllers::start(&[1, 2, 3], 3).await;
    let (first, _) = controllers.leader(None).await;
    append(&controllers, first, "a").await.unwrap();
    for id in [1, 2, 3] {
        controllers.stop(id).await;
    }
    controllers.move_addresses();
    for id in [1, 2, 3] {
        controllers.start_one(id).await;
    }
    let elected = timeout(Duration::from_secs(30), controllers.leader(None)).await;
    let (leader, _) = elected.expect("they find each other");
    append(&controllers, leader, "b").await.unwrap();
    // The log gets the new addresses.
    let described = async || {
        let (leader, _) = controllers.leader(None).await;
        let described = controllers.quorum(leader).describe(controllers.now());
        let voters = described.map(|it| it.voters).unwrap_or_default();
        voters.into_iter().map(|it| it.endpoints[0].host.clone()).collect::<Vec<_>>()
    };
    while described().await != ["10.0.1.1", "10.0.1.2", "10.0.1.3"] {
        sleep(Duration::from_millis(100)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_leader_whose_disk_is_full_leaves_the_lead_to_others() {
    let controllers = Controllers::start(&[1, 2, 3], 3).await;
    let (first, _) = controllers.leader(None).await;
    append(&controllers, first, "a").await.unwrap();
    fill_disk(&controllers, first, 30);
    let refused = append(&controllers, first, "refused").await;
    assert!(matches!(refused, Err(QuorumError::NotLeader { .. })), "{refused:?}");
    let elected = timeout(Duration::from_secs(10), controllers.leader(Some(first))).await;
    let (second, _) = elected.expect("others have space");
    let end_offset = append(&controllers, second, "b").await.unwrap();
    knows(&controllers, first, end_offset).await;
    assert_eq!(committed(controllers.quorum(first)).await, ["a", "b"]);
}

/// It would otherwise answer the others for as long as it cannot write, and nobody would lead.
#[tokio::test(start_paused = true)]
async fn a_leader_that_cannot_write_its_decision_is_not_followed() {
    let controllers = Controllers::start(&[1, 2, 3], 3).await;
    let (first, _) = controllers.leader(None).await;
    append(&controllers, first, "a").await.unwrap();
    fill_disk(&controllers, first, 30);
    let other = if first == 1 { 2 } else { 1 };
    let removal = VoterChange::Remove(Controllers::description(other).key);
    let refused = controllers.quorum(first).change_voters(removal).await;
    assert_eq!(refused, Err(VoterChangeFailure::Unsettled));
    let elected = timeout(Duration::from_secs(10), controllers.leader(Some(first))).await;
    let (second, _) = elected.expect("others have space");
    let end_offset = append(&controllers, second, "b").await.unwrap();
    knows(&controllers, first, end_offset).await;
    assert_eq!(controllers.quorum(second).voter_count(), 3);
}

#[tokio::test(start_paused = true)]
async fn a_follower_is_cleaned_when_its_disk_has_no_space_for_the_epoch() {
    let controllers = Controllers::start(&[1, 2, 3], 3).await;
    let (first, epoch) = controllers.leader(None).await;
    append(&controllers, first, "a").await.unwrap();
    let follower = if first == 1 { 2 } else { 1 };
    let fault = Fault::new(Operation::Write, "leader-epoch-checkpoint.tmp", DiskErrorKind::NoSpace);
    (0..30).for_each(|_| controllers.disk(follower).order_fault(fault.clone()));
    controllers.quorum(first).resign().await.unwrap();
    controllers.quorum(first).lead_lost(epoch).await;
    let (second, _) = controllers.leader(None).await;
    assert_ne!(second, follower, "it commits nothing before there is space");
    let end_offset = append(&controllers, second, "b").await.unwrap();
    sleep(Duration::from_secs(1)).await;
    let quorum = controllers.quorum(follower);
    assert!(quorum.log_end_epoch() > epoch);
    quorum.clean(controllers.now()).await.unwrap();
    assert!(quorum.high_watermark() < Some(end_offset), "there is no space yet");
    knows(&controllers, follower, end_offset).await;
}

/// Whoever is elected then has the same disk behind it, and more to write.
#[tokio::test(start_paused = true)]
async fn slow_disks_of_all_voters_change_no_leader() {
    let controllers = Controllers::start(&[1, 2, 3], 3).await;
    let before = controllers.leader(None).await;
    append(&controllers, before.0, "a").await.unwrap();
    [1, 2, 3].iter().for_each(|id| controllers.disk(*id).stall_syncs());
    let slow = append(&controllers, before.0, "b");
    let is_early = timeout(Duration::from_secs(30), slow).await;
    assert!(is_early.is_err(), "{is_early:?}");
    [1, 2, 3].iter().for_each(|id| controllers.disk(*id).resume());
    append(&controllers, before.0, "c").await.unwrap();
    assert_eq!(controllers.leader(None).await, before);
    assert_eq!(committed(controllers.quorum(before.0)).await, ["a", "b", "c"]);
}

#[tokio::test(start_paused = true)]
async fn a_leader_whose_disk_ends_no_sync_leaves_the_lead_to_others() {
    let controllers = Controllers::start(&[1, 2, 3], 3).await;
    let (first, _) = controllers.leader(None).await;
    append(&controllers, first, "a").await.unwrap();
    controllers.disk(first).stall_syncs();
    let abandoned = timeout(Duration::from_secs(5), append(&controllers, first, "b")).await;
    assert!(matches!(abandoned, Ok(Err(QuorumError::NotLeader { .. }))), "{abandoned:?}");
    let elected = timeout(Duration::from_secs(5), controllers.leader(Some(first))).await;
    let (second, _) = elected.expect("the disks of others work");
    let end_offset = append(&controllers, second, "c").await.unwrap();
    controllers.disk(first).resume();
    knows(&controllers, first, end_offset).await;
    assert_eq!(committed(controllers.quorum(first)).await, ["a", "b", "c"]);
}

/// Each try of a machine that is gone takes two seconds, and the next leader does not wait for its
/// brokers much longer.
#[tokio::test(start_paused = true)]
async fn who_only_copies_finds_the_next_leader_soon_when_a_machine_is_gone() {
    let controllers = Controllers::start(&[1, 2, 3, 4], 3).await;
    // It is the first of the bootstrap addresses, too.
    let first = 1;
    loop {
        match controllers.leader(None).await.0 {
            1 => break,
            other => controllers.quorum(other).resign().await.unwrap(),
        }
        sleep(Duration::from_millis(100)).await;
    }
    let end_offset = append(&controllers, first, "a").await.unwrap();
    knows(&controllers, 4, end_offset).await;
    let gone_at = Instant::now();
    controllers.cut_off(first, true);
    let (next, epoch) = controllers.leader(Some(first)).await;
    let mut status = controllers.quorum(4).status();
    let finds = |status: &QuorumStatus| {
        status.leader.is_some_and(|leader| (leader.id, leader.epoch) == (next, epoch))
    };
    status.wait_for(finds).await.unwrap();
    let waited = gone_at.elapsed();
    assert!(waited < Duration::from_millis(3500), "{waited:?}");
}
