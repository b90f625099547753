//! Retention of records that arrive long after their timestamps, and of copies of ordinary records.

use super::*;
use crate::config::TierConfig;

const DAY_MS: i64 = 24 * 60 * 60 * 1000;
const TODAY: i64 = 1000;

fn keeping() -> LogConfig {
    LogConfig { keeps_late_records: true, ..LogConfig::default() }
}

/// Appends a record with the timestamp of the day `created` on the day `appended`.
fn append_on(fixture: &mut Fixture, appended: i64, created: i64) {
    fixture.now_ms = appended * DAY_MS;
    fixture.append(Records::plain(&[created * DAY_MS]).build()).unwrap();
}

/// Applies retention at noon on each day from [`TODAY`] on, and returns for each record after how
/// many days it is gone.
fn lifetimes(log: &Log) -> Vec<i64> {
    let mut days = Vec::new();
    for day in 0..30 {
        let now_ms = (TODAY + day) * DAY_MS + DAY_MS / 2;
        run(log.apply_retention(log.log_end_offset(), now_ms)).unwrap();
        days.resize(log.log_start_offset().0 as usize, day);
    }
    days
}

/// Moves a log to another disk today, batch by batch, and restarts the copy.
fn moved(source: &Fixture) -> Fixture {
    let mut copy = Fixture::new(source.config.clone());
    copy.now_ms = TODAY * DAY_MS;
    while !run(copy.log.copy_from(&source.log, 1, copy.now_ms)).unwrap().is_complete {}
    copy.restart();
    copy
}

#[test]
fn late_records_get_the_whole_retention_from_their_arrival() {
    let check = |config, age, expected| {
        let mut fixture = Fixture::new(config);
        append_on(&mut fixture, TODAY, TODAY - age);
        assert_eq!(lifetimes(&fixture.log), [expected], "{age} days old");
    };
    check(keeping(), 30, 7);
    check(keeping(), 9, 7);
    check(keeping(), 3, 4);
    check(LogConfig::default(), 30, 0);
}

#[test]
fn late_records_do_not_stop_other_deletions() {
    let late = |config| {
        let mut fixture = Fixture::new(config);
        append_on(&mut fixture, TODAY, TODAY - 30);
        append_on(&mut fixture, TODAY, TODAY);
        fixture
    };
    let removed = |it: &Fixture| run(it.log.apply_retention(Offset(2), TODAY * DAY_MS)).unwrap();
    assert_eq!(removed(&late(keeping())), 0);
    assert_eq!(removed(&late(LogConfig { retention_bytes: Some(1), ..keeping() })), 1);
    let follower = late(keeping());
    run(follower.log.advance_log_start(Offset(1))).unwrap();
    assert_eq!(removed(&follower), 1);
    let tier =
        TierConfig { is_copying: true, local_retention_ms: Some(DAY_MS), ..TierConfig::default() };
    let tiered = late(LogConfig { tier: Some(tier), ..keeping() });
    assert_eq!(removed(&tiered), 0, "the segment is not uploaded yet");
    tiered.log.lock().tiered_end = Offset(1);
    assert_eq!((removed(&tiered), tiered.log.log_start_offset()), (1, Offset(0)));
}

#[test]
fn a_trickle_of_records_with_a_wrong_timestamp_still_expires() {
    let mut fixture = Fixture::new(keeping());
    for day in TODAY - 20..=TODAY {
        append_on(&mut fixture, day, 0);
    }
    assert_eq!(lifetimes(&fixture.log)[0], 0);
}

#[test]
fn an_append_under_a_clock_that_is_far_ahead_does_not_stop_retention() {
    let mut fixture = Fixture::new(keeping());
    append_on(&mut fixture, TODAY + 365, TODAY);
    assert_eq!(lifetimes(&fixture.log), [7]);
}

#[test]
fn a_rebuilt_replica_of_an_ordinary_log_expires_with_its_leader() {
    let [mut leader, mut follower] = [(); 2].map(|()| Fixture::new(keeping()));
    // The first segment has just expired, and the leader's next check will delete it.
    for day in TODAY - 14..=TODAY {
        append_on(&mut leader, day, day);
    }
    let (batches, now_ms) = (leader.read_from(Offset(0), 1), TODAY * DAY_MS + DAY_MS / 2);
    follower.now_ms = now_ms;
    follower.restart();
    for batch in protocol::records::StoredBatches::new(&batches, 0) {
        run(follower.log.append_as_follower(batch.unwrap().bytes(), LeaderEpoch(0), now_ms))
            .unwrap();
    }
    assert_eq!(lifetimes(&follower.log), lifetimes(&leader.log));
}

#[test]
fn a_rebuilt_replica_expires_with_its_leader_after_the_retention_is_lowered() {
    let month = LogConfig { retention_ms: Some(30 * DAY_MS), ..keeping() };
    let [mut leader, mut follower] = [(); 2].map(|()| Fixture::new(month.clone()));
    for day in [TODAY - 25, TODAY - 15, TODAY] {
        append_on(&mut leader, day, day);
    }
    let (batches, now_ms) = (leader.read_from(Offset(0), 1), TODAY * DAY_MS);
    for batch in protocol::records::StoredBatches::new(&batches, 0) {
        run(follower.log.append_as_follower(batch.unwrap().bytes(), LeaderEpoch(0), now_ms))
            .unwrap();
    }
    (follower.config, follower.now_ms) = (keeping(), now_ms);
    follower.restart();
    assert_eq!(lifetimes(&follower.log), [0, 0, 7]);
}

#[test]
fn a_move_changes_the_age_of_no_record() {
    // The second record shares no segment with the late record, and expires before it.
    let mut restored = Fixture::new(LogConfig { segment_ms: i64::MAX, ..keeping() });
    append_on(&mut restored, TODAY - 2, TODAY - 30);
    run(restored.log.roll(restored.now_ms)).unwrap();
    append_on(&mut restored, TODAY - 2, TODAY - 7);
    assert_eq!(lifetimes(&moved(&restored).log), [5, 5]);
    // The copy splits this segment, so that its first part has only expired records.
    let mut ordinary = Fixture::new(LogConfig { segment_ms: i64::MAX, ..keeping() });
    append_on(&mut ordinary, TODAY - 30, TODAY - 30);
    append_on(&mut ordinary, TODAY - 1, TODAY - 1);
    ordinary.config = keeping();
    assert_eq!(lifetimes(&moved(&ordinary).log), [0, 6]);
}
