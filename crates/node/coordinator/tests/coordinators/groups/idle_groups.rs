//! Offsets live as long as their topics keep records, up to a limit of idle groups.

use coordinator::{Coordinator, GroupConfig, OffsetKey, OffsetSafeguards, Record};
use protocol::time::Now;

use crate::groups::added_partitions::SAFEGUARDS;
use crate::groups::consumer::{Consumer, topics};
use crate::groups::harness::{GROUP, Harness, WALL_MS, commit_request, config};

const DAY_MS: u64 = 86_400_000;

/// Loads a coordinator whose topic `t` keeps records for `retention_ms`.
fn load(safeguards: OffsetSafeguards, log: &[Record], retention_ms: u64) -> Harness {
    let config = GroupConfig { offsets_retention_check_interval_ms: DAY_MS / 2, ..config() };
    let (mut coordinator, mut topics) = (Coordinator::new(config), topics(&[("t", 1)], 1));
    topics.set_retention("t".into(), retention_ms.try_into().unwrap());
    coordinator.configure_offsets(safeguards);
    coordinator.on_topics_changed(topics);
    Harness::load_into(coordinator, log, Now { monotonic_ms: 0, wall_ms: WALL_MS })
}

fn commit(harness: &mut Harness, groups: &[&str]) {
    for group in groups {
        let mut request = commit_request("", -1, 7);
        request.group_id = (*group).to_owned();
        harness.ask(|coordinator, now, caller| coordinator.commit_offsets(now, caller, &request));
    }
}

fn kept<'a>(harness: &Harness, groups: &[&'a str]) -> Vec<&'a str> {
    let state = harness.replayed();
    let key = |group: &str| OffsetKey { group: group.into(), topic: "t".into(), partition: 0 };
    groups.iter().copied().filter(|group| state.committed_offset(&key(group)).is_some()).collect()
}

#[test]
fn an_offset_lives_as_long_as_its_topic_keeps_records_and_at_least_a_week() {
    let kafka = OffsetSafeguards::default();
    for (safeguards, topic_days, days) in [(SAFEGUARDS, 30, 30), (SAFEGUARDS, 1, 7), (kafka, 30, 7)]
    {
        for has_member in [false, true] {
            let mut harness = load(safeguards, &[], topic_days * DAY_MS);
            commit(&mut harness, &[GROUP]);
            if has_member {
                let mut member = Consumer::new("a");
                harness.settle(&mut [&mut member]);
                member.leave(&mut harness, -1);
            }
            harness.pass((days - 1) * DAY_MS);
            assert_eq!(harness.committed_offset(), 7);
            harness.pass(2 * DAY_MS);
            assert_eq!((harness.committed_offset(), harness.state()), (-1, "Dead".into()));
        }
    }
}

#[test]
fn past_the_limit_the_idle_groups_with_the_shortest_span_of_commits_expire() {
    let all = ["daily", "once", "recent", "twice", "weekly"];
    let mut before = load(SAFEGUARDS, &[], 999 * DAY_MS);
    commit(&mut before, &["daily", "weekly"]);
    before.pass(DAY_MS);
    commit(&mut before, &["twice"]);
    before.pass(DAY_MS);
    let compacted_count = before.log.len();
    commit(&mut before, &["daily", "once", "twice", "weekly"]);
    // The spans survive a failover, also after compaction has removed the first commits.
    let mut harness = load(SAFEGUARDS, &before.log[compacted_count..], 999 * DAY_MS);
    harness.pass(8 * DAY_MS);
    commit(&mut harness, &["recent"]);
    assert_eq!(kept(&harness, &all), all);
    harness.pass(DAY_MS);
    assert_eq!(kept(&harness, &all), ["daily", "recent", "weekly"]);
}

#[test]
fn a_surplus_group_that_commits_between_the_two_searches_is_kept() {
    let all = ["a", "b", "c"];
    let mut harness = load(SAFEGUARDS, &[], 999 * DAY_MS);
    commit(&mut harness, &all);
    harness.now.monotonic_ms += 8 * DAY_MS;
    harness.now.wall_ms += (8 * DAY_MS).cast_signed();
    while harness.coordinator.next_deadline_ms() <= Some(DAY_MS) {
        let effects = harness.coordinator.expire(harness.now);
        harness.carry_out(effects);
    }
    assert_eq!(harness.coordinator.next_deadline_ms(), Some(harness.now.monotonic_ms));
    commit(&mut harness, &["a"]);
    harness.pass(DAY_MS);
    assert_eq!(kept(&harness, &all), all);
}
