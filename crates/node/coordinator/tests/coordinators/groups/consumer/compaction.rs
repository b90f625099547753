//! Logs that were compacted, also while a coordinator reads them, and have changed the type of the
//! group before (KAFKA-17306, KAFKA-19862, KAFKA-20254, KAFKA-21117).

use std::collections::BTreeMap;

use coordinator::Record;

use super::{Consumer, harness_with, topics};
use crate::groups::harness::{GROUP, Harness, config};

/// The records of `log` that a cleaning up to `end` leaves.
fn cleaned(log: &[Record], end: usize, keeps_tombstones: bool) -> Vec<(usize, &Record)> {
    let last: BTreeMap<&[u8], usize> =
        log[..end].iter().enumerate().map(|(at, record)| (record.key.as_slice(), at)).collect();
    let stays = |(at, record): &(usize, &Record)| {
        let is_last = *at >= end || last[record.key.as_slice()] == *at;
        is_last && (*at >= end || keeps_tombstones || record.value.is_some())
    };
    log.iter().enumerate().filter(stays).collect()
}

/// The group as a coordinator shows it that has loaded these records.
fn shown(log: &[Record]) -> String {
    let mut harness = Harness::load(config(), log);
    harness.coordinator.on_topics_changed(topics(&[("t", 3)], 1));
    let classic = harness.coordinator.describe_group(GROUP, 5);
    let consumers = harness.described();
    format!("{classic:?} {consumers:?} {}", harness.committed_offset())
}

fn check(log: &[Record]) {
    let expected = shown(log);
    for end in 0..=log.len() {
        let without_tombstones: Vec<Record> =
            cleaned(log, end, false).into_iter().map(|(_, record)| record.clone()).collect();
        assert_eq!(shown(&without_tombstones), expected, "cleaned up to {end}");
        // A coordinator has read so far before the cleaning.
        for read in (0..end).step_by(3) {
            let rest = cleaned(log, end, true).into_iter().filter(|(at, _)| *at >= read);
            let seen = log[..read].iter().chain(rest.map(|(_, record)| record));
            let seen: Vec<Record> = seen.cloned().collect();
            assert_eq!(shown(&seen), expected, "cleaned up to {end}, and read up to {read}");
        }
    }
}

#[test]
fn a_compacted_log_shows_the_same_group_whatever_types_it_has_had() {
    let mut harness = harness_with(3);
    harness.api_version = 9;
    let (classic, _) = harness.join_new();
    harness.pass(6_000);
    let none = "\0\0\0\0\0\0\0\0\0\0";
    harness.sync(&classic, 1, &[(&classic, none)]);
    harness.commit(&classic, 1, 7);
    check(&harness.log);
    for (name, instance) in [("x", None), ("y", Some("i"))] {
        let mut consumer = Consumer { instance_id: instance, ..Consumer::new(name) };
        consumer.beat(&mut harness);
        harness.pass(1_000);
        consumer.beat(&mut harness);
        check(&harness.log);
        // Only a classic member is left: the group is classic again.
        consumer.leave(&mut harness, -1);
        check(&harness.log);
        harness.join_as(&classic, None);
        harness.pass(6_000);
        check(&harness.log);
    }
    harness.leave(&classic, None);
    check(&harness.log);
    let mut last = Consumer::new("z");
    last.beat(&mut harness);
    check(&harness.log);
    last.leave(&mut harness, -1);
    check(&harness.log);
    assert_eq!(harness.committed_offset(), 7);
}
