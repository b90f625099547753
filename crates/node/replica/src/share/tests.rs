//! A share partition on a log of batches with ten records each.

mod failing;

use std::collections::BTreeMap;

use protocol::ErrorCode;
use protocol::ids::LeaderEpoch;

use super::*;

const SETTINGS: ShareSettings = ShareSettings {
    lock_duration_ms: 1_000,
    delivery_count_limit: 5,
    is_limit_explicit: true,
    window_size_max: 100,
    can_renew: true,
    release_backoff: Backoff::from_millis(0, 0),
    delays_first_release: true,
    has_dead_letter_topic: false,
};
const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
const REJECT: i8 = 3;
const RENEW: i8 = 4;

struct Queue {
    share: SharePartition,
    settings: ShareSettings,
    log: Vec<LogBatch>,
    now_ms: u64,
    is_record_limit: bool,
    is_first: bool,
    member_count: usize,
    /// The share coordinator's state: the start offset, and the last batch of each offset.
    stored: (Offset, BTreeMap<i64, StateBatch>),
}

fn batch(first: i64, end: i64, is_deliverable: bool) -> LogBatch {
    LogBatch { offsets: Offset(first)..Offset(end), is_deliverable }
}

fn acknowledgement(first_offset: i64, last_offset: i64, types: &[i8]) -> Acknowledgement {
    Acknowledgement { first_offset, last_offset, types: types.to_vec() }
}

impl Queue {
    fn new(batch_count: i64) -> Self {
        Self {
            share: SharePartition::load(0, Offset::ZERO, &[]),
            settings: SETTINGS,
            log: (0..batch_count).map(|index| batch(index * 10, index * 10 + 10, true)).collect(),
            now_ms: 0,
            is_record_limit: false,
            is_first: true,
            member_count: 1,
            stored: (Offset::ZERO, BTreeMap::new()),
        }
    }

    /// The first offset, the last offset and the delivery count of each acquired range.
    fn fetch(&mut self, member: &str, records_max: i64) -> Vec<(i64, i64, i16)> {
        let offsets = self.share.next_fetch_offsets(&self.settings).into_iter().flatten();
        let mut deliveries = offsets.map(|offset| self.fetch_from(offset, member, records_max));
        deliveries.find(|ranges| !ranges.is_empty()).unwrap_or_default()
    }

    fn fetch_from(
        &mut self,
        fetch_offset: Offset,
        member: &str,
        records_max: i64,
    ) -> Vec<(i64, i64, i16)> {
        let from = self.log.partition_point(|batch| batch.offsets.end <= fetch_offset);
        let fair_size = self.settings.fair_size(self.member_count);
        let request = Acquisition {
            member: &member.into(),
            now_ms: self.now_ms,
            records_max: records_max.min(fair_size),
            fair_size,
            is_record_limit: self.is_record_limit,
            is_first: self.is_first,
            fetch_offset,
            batches: &self.log[from..],
        };
        let acquired = self.share.acquire(&self.settings, &request).ranges.into_iter();
        acquired.map(|it| (it.offsets.start.0, it.offsets.end.0 - 1, it.delivery_count)).collect()
    }

    fn acknowledge_all(&mut self, member: &str, all: &[Acknowledgement]) -> ErrorCode {
        let result = Acknowledgement::check_all(all, true).and_then(|()| {
            self.share.acknowledge(&self.settings, self.now_ms, &member.into(), all)
        });
        result.err().map_or(ErrorCode::NONE, AcknowledgementError::error_code)
    }

    fn acknowledge(&mut self, member: &str, first: i64, last: i64, kind: i8) {
        let error = self.acknowledge_all(member, &[acknowledgement(first, last, &[kind])]);
        assert_eq!(error, ErrorCode::NONE);
    }

    fn store(&mut self) -> Option<ShareWrite> {
        let write = self.share.next_write(self.now_ms)?;
        self.stored.0 = write.start_offset;
        for batch in &write.batches {
            for offset in batch.first_offset..=batch.last_offset {
                let single = StateBatch { first_offset: offset, last_offset: offset, ..*batch };
                self.stored.1.insert(offset, single);
            }
        }
        self.share.on_stored(self.now_ms, write.id);
        Some(write)
    }

    fn pass(&mut self, ms: u64) {
        self.now_ms += ms;
        self.share.expire(&self.settings, self.now_ms);
    }

    fn next_deadline_ms(&self) -> Option<u64> {
        self.share.next_deadline_ms(&self.settings, self.now_ms)
    }

    /// The first offset, the last offset and the cause of each range.
    fn dead_letters(&self) -> Vec<(i64, i64, DeadLetterCause)> {
        let letters = self.share.dead_letters(&self.settings);
        letters.map(|it| (it.offsets.start.0, it.offsets.end.0 - 1, it.cause)).collect()
    }

    fn fail_over(&mut self) {
        let batches: Vec<_> = self.stored.1.values().cloned().collect();
        self.share = SharePartition::load(self.now_ms, self.stored.0, &batches);
    }
}

#[test]
fn members_get_whole_batches_unless_the_record_limit_is_strict() {
    let mut queue = Queue::new(5);
    assert_eq!(queue.fetch("a", 15), [(0, 19, 1)]);
    queue.is_record_limit = true;
    assert_eq!(queue.fetch("b", 13), [(20, 32, 1)]);
    assert_eq!(queue.fetch("c", 500), [(33, 49, 1)]);
    assert_eq!(queue.fetch("d", 500), []);
}

#[test]
fn only_unfinished_records_fill_the_window() {
    let mut queue = Queue::new(30);
    assert_eq!(queue.fetch("a", 500), [(0, 99, 1)]);
    queue.acknowledge("a", 1, 99, ACCEPT);
    assert_eq!(queue.fetch("b", 500), [], "the room waits for the write");
    let write = queue.store().unwrap();
    assert_eq!((write.start_offset, write.delivery_complete_count), (Offset(0), 99));
    assert_eq!(queue.fetch("b", 500), [(100, 199, 1)]);
    assert_eq!(queue.fetch("b", 500), []);
    queue.acknowledge("a", 0, 0, REJECT);
    let write = queue.store().unwrap();
    assert_eq!((write.start_offset, write.batches), (Offset(100), vec![]));
}

#[test]
fn the_window_closes_before_its_ranges_outgrow_one_record() {
    // The first record is unfinished, and the outcomes of the others alternate.
    let outcome = |offset: i64| StateBatch {
        first_offset: offset,
        last_offset: offset,
        delivery_state: [2, 4][offset as usize % 2],
        delivery_count: 1,
    };
    let end = acquire::SPAN_COUNT_MAX as i64;
    let mut queue = Queue::new(end / 10 + 1);
    queue.share = SharePartition::load(0, Offset::ZERO, &Vec::from_iter((1..end).map(outcome)));
    assert_eq!((queue.fetch("a", 500), queue.fetch("b", 500)), (vec![(0, 0, 1)], vec![]));
    queue.acknowledge("a", 0, 0, ACCEPT);
    queue.store();
    assert_eq!(queue.fetch("b", 500), [(end, end + 9, 1)]);
}

#[test]
fn a_huge_batch_enters_in_parts_whose_outcomes_fit_one_record() {
    let mut queue = Queue::new(0);
    queue.log = vec![batch(0, 70_000, true), batch(70_000, 70_010, true)];
    assert_eq!((queue.fetch("a", 500), queue.fetch("b", 500)), (vec![(0, 19_999, 1)], vec![]));
    queue.acknowledge("a", 0, 0, RELEASE);
    queue.store();
    assert_eq!(queue.fetch("b", 500), [(0, 0, 2)], "the window has no room for another part");
    queue.acknowledge("a", 1, 19_999, ACCEPT);
    queue.store();
    assert_eq!(queue.fetch("a", 500), [(20_000, 39_999, 1)]);
}

#[test]
fn records_that_are_given_up_without_a_letter_are_reported_once() {
    use DropCause::{Deleted, DeliveryLimit, Rejected};
    let mut queue = Queue::new(1);
    queue.settings.delivery_count_limit = 1;
    queue.fetch("a", 10);
    queue.acknowledge_all("a", &[acknowledgement(0, 3, &[REJECT, RELEASE, ACCEPT, 0])]);
    queue.pass(1_000);
    queue.share.skip_to(Offset(25));
    let dropped = queue.share.take_dropped().into_iter();
    let dropped =
        Vec::from_iter(dropped.map(|it| (it.offsets.start.0..it.offsets.end.0, it.cause)));
    let expected =
        [(0..1, Rejected), (1..2, DeliveryLimit), (4..10, DeliveryLimit), (10..25, Deleted)];
    assert_eq!((dropped, queue.share.take_dropped()), (expected.into(), vec![]));
}

#[test]
fn a_released_record_is_delivered_again_once_its_write_is_stored() {
    let mut queue = Queue::new(1);
    queue.fetch("a", 10);
    let mixed = acknowledgement(0, 3, &[ACCEPT, RELEASE, RELEASE, REJECT]);
    assert_eq!(queue.acknowledge_all("a", &[mixed]), ErrorCode::NONE);
    let write = queue.share.next_write(queue.now_ms).unwrap();
    queue.acknowledge("a", 4, 4, RELEASE);
    assert_eq!(queue.share.next_write(queue.now_ms), None, "one write at a time");
    assert_eq!(queue.fetch("b", 10), []);
    queue.share.on_stored(0, write.id);
    assert_eq!(queue.fetch("b", 10), [(1, 2, 2)]);
}

#[test]
fn one_bad_range_undoes_all_acknowledgements() {
    let mut queue = Queue::new(3);
    queue.fetch("a", 10);
    queue.fetch("b", 10);
    let (state, request) = (ErrorCode::INVALID_RECORD_STATE, ErrorCode::INVALID_REQUEST);
    for (first, last, types, expected) in [
        (5, 10, &[ACCEPT][..], state),
        (4, 6, &[ACCEPT], state),
        (3, 6, &[ACCEPT], request),
        (7, 6, &[ACCEPT], request),
        (5, i64::MAX, &[ACCEPT], request),
        (i64::MIN, i64::MAX, &[], request),
        (5, 7, &[ACCEPT, ACCEPT], request),
        (5, 5, &[5], request),
    ] {
        let all = [acknowledgement(0, 4, &[ACCEPT]), acknowledgement(first, last, types)];
        assert_eq!(queue.acknowledge_all("a", &all), expected, "{first} to {last}");
        assert_eq!(queue.share.next_write(queue.now_ms), None);
    }
    assert!(Acknowledgement::check_all(&[acknowledgement(0, 0, &[RENEW])], false).is_err());
}

#[test]
fn locks_expire_unless_they_are_renewed() {
    let mut queue = Queue::new(1);
    queue.fetch("a", 10);
    queue.pass(600);
    queue.acknowledge("a", 0, 4, RENEW);
    assert_eq!((queue.store(), queue.next_deadline_ms()), (None, Some(1_000)));
    queue.pass(400);
    queue.store();
    assert_eq!(queue.fetch("b", 10), [(5, 9, 2)]);
    let late = [acknowledgement(5, 9, &[ACCEPT])];
    assert_eq!(queue.acknowledge_all("a", &late), ErrorCode::INVALID_RECORD_STATE);
    queue.acknowledge("a", 0, 4, ACCEPT);
}

#[test]
fn deliveries_shrink_until_only_the_failing_record_is_archived() {
    let mut queue = Queue::new(4);
    let mut sizes = Vec::new();
    let mut accepted_count = 0;
    while let [(first, last, _)] = queue.fetch("a", 40)[..] {
        if (first..=last).contains(&7) {
            sizes.push(last - first + 1);
            queue.share.release_member(&SETTINGS, 0, "a");
        } else {
            queue.acknowledge("a", first, last, ACCEPT);
            accepted_count += last - first + 1;
        }
        queue.store();
    }
    assert_eq!(sizes, [40, 40, 40, 20, 1]);
    assert_eq!((accepted_count, queue.stored.0), (39, Offset(40)));
}

#[test]
fn records_that_have_failed_often_do_not_join_those_of_another_partition() {
    let mut queue = Queue::new(1);
    queue.is_first = false;
    for delivery_count in 1..=3 {
        assert_eq!(queue.fetch("a", 10), [(0, 9, delivery_count)]);
        queue.pass(1_000);
        queue.store();
    }
    assert_eq!(queue.fetch("a", 10), []);
    queue.is_first = true;
    assert_eq!(queue.fetch("a", 10), [(0, 4, 4)]);
}

#[test]
fn aborted_compacted_and_deleted_offsets_do_not_block_the_window() {
    let mut queue = Queue::new(0);
    queue.log = vec![batch(500, 510, true), batch(510, 700, false), batch(900, 910, true)];
    queue.share.skip_to(Offset(300));
    let mut acquired = Vec::new();
    for _ in 0..5 {
        queue.store();
        for (first, last, _) in queue.fetch("a", 500) {
            queue.acknowledge("a", first, last, ACCEPT);
            acquired.push((first, last));
        }
    }
    assert_eq!((acquired, queue.stored.0), (vec![(500, 509), (900, 909)], Offset(910)));
}

#[test]
fn released_records_that_compaction_has_removed_do_not_block_a_full_window() {
    let mut queue = Queue::new(11);
    queue.fetch("a", 500);
    queue.acknowledge("a", 0, 99, RELEASE);
    queue.store();
    queue.log.drain(..10);
    assert_eq!(queue.fetch("a", 500), []);
    queue.store();
    assert_eq!(queue.fetch("a", 500), [(100, 109, 1)]);
}

#[test]
fn a_new_leader_delivers_what_was_not_stored_as_done() {
    let mut queue = Queue::new(2);
    queue.fetch("a", 20);
    queue.acknowledge("a", 3, 4, RELEASE);
    queue.acknowledge("a", 5, 14, ACCEPT);
    queue.store();
    queue.acknowledge("a", 15, 19, ACCEPT);
    queue.fail_over();
    assert_eq!(queue.fetch("b", 20), [(0, 2, 1), (3, 4, 2), (15, 19, 1)]);
}

#[test]
fn a_start_inside_a_batch_keeps_the_state_of_the_records_after_it() {
    let mut queue = Queue::new(1);
    queue.is_record_limit = true;
    queue.fetch("a", 3);
    queue.acknowledge("a", 0, 1, ACCEPT);
    queue.store();
    queue.fail_over();
    assert_eq!(queue.fetch("a", 2), [(2, 3, 1)]);
    assert_eq!(queue.fetch("b", 2), [(4, 5, 1)]);
    queue.acknowledge("a", 2, 2, RELEASE);
    queue.store();
    assert_eq!(queue.fetch("c", 3), [(2, 2, 2), (6, 7, 1)]);
}

#[test]
fn an_acknowledgement_counts_although_the_lock_expires_before_it_is_stored() {
    let mut queue = Queue::new(1);
    queue.fetch("a", 10);
    queue.acknowledge("a", 0, 4, ACCEPT);
    queue.pass(1_000);
    queue.store();
    assert_eq!(queue.fetch("b", 10), [(5, 9, 2)]);
}

#[test]
fn a_state_is_stale_from_the_offset_at_which_its_lineage_leaves_the_log() {
    let log = |epochs: &[(i32, i64)], end| LogHistory {
        epochs: epochs.iter().map(|it| (LeaderEpoch(it.0), Offset(it.1))).collect(),
        start_offset: Offset(1),
        end_offset: Offset(end),
    };
    let served = log(&[(0, 1), (1, 2), (3, 4), (4, 8)], 9);
    let lineage = served.lineage(Offset(8));
    let done = [StateBatch { first_offset: 7, last_offset: 7, ..StateBatch::default() }];
    for (leader, expected) in [
        (log(&[(0, 1), (1, 2), (3, 4), (5, 8)], 20), None),
        (log(&[(0, 1), (1, 2), (3, 4), (5, 7)], 20), Some(6)),
        (log(&[(0, 1), (1, 2), (3, 4)], 5), Some(5)),
        // A second unclean election has brought back the first leader.
        (log(&[(0, 1), (2, 15), (5, 20)], 20), Some(2)),
        (log(&[(2, 1)], 20), Some(1)),
    ] {
        assert_eq!(leader.restart_offset(Offset(6), &done, lineage), expected.map(Offset));
        assert_eq!(leader.restart_offset(Offset(6), &done, served.lineage(Offset(10))), None);
    }
}

#[test]
fn the_backoff_of_a_released_record_doubles_up_to_its_limit() {
    let mut queue = Queue::new(1);
    queue.settings.release_backoff = Backoff::from_millis(100, 300);
    queue.fetch("a", 10);
    queue.acknowledge("a", 1, 9, ACCEPT);
    for (backoff_ms, delivery_count) in [(100, 2), (200, 3), (300, 4)] {
        queue.acknowledge("a", 0, 0, RELEASE);
        queue.store();
        assert_eq!(queue.next_deadline_ms(), Some(queue.now_ms + backoff_ms));
        queue.pass(backoff_ms - 1);
        assert_eq!((queue.fetch("a", 10), queue.share.is_idle()), (vec![], false));
        queue.pass(1);
        assert_eq!(queue.fetch("a", 10), [(0, 0, delivery_count)]);
    }
    assert_eq!(queue.share.counts().totals.redeliveries, 3);
}

#[test]
fn a_new_leader_continues_with_the_dead_letters_that_were_not_archived() {
    use DeadLetterCause::{DeliveryLimit, Rejected};
    let mut queue = Queue::new(1);
    (queue.settings.has_dead_letter_topic, queue.settings.delivery_count_limit) = (true, 2);
    queue.fetch("a", 10);
    let outcomes = [REJECT, REJECT, 0, RELEASE];
    queue.acknowledge_all("a", &[acknowledgement(0, 3, &outcomes)]);
    queue.acknowledge("a", 4, 9, ACCEPT);
    assert_eq!(queue.dead_letters(), [], "the state is stored first");
    queue.store();
    queue.fetch("a", 10);
    queue.pass(1_000);
    queue.store();
    assert_eq!(queue.dead_letters(), [(0, 1, Rejected), (3, 3, DeliveryLimit)]);
    queue.share.on_dead_letters_written(Offset(0)..Offset(1));
    queue.store();
    queue.fail_over();
    assert_eq!(queue.dead_letters(), [(1, 1, Rejected), (3, 3, DeliveryLimit)]);
    assert_eq!((queue.fetch("a", 10), queue.stored.0), (vec![], Offset(1)));
}

#[test]
fn the_window_is_divided_among_the_members_in_whole_batches() {
    let mut queue = Queue::new(20);
    queue.member_count = 4;
    assert_eq!(queue.fetch("a", 500), [(0, 19, 1)]);
    queue.is_record_limit = true;
    assert_eq!(queue.fetch("b", 500), [(20, 44, 1)]);
    (queue.is_record_limit, queue.member_count) = (false, 200);
    assert_eq!(queue.fetch("c", 500), [(45, 49, 1)]);
}

#[test]
fn a_lease_lasts_from_the_sending_of_a_stored_write() {
    let mut queue = Queue::new(1);
    let required = queue.share.require_lease(0).unwrap();
    assert!(!queue.share.is_idle());
    let write = queue.share.next_write(10).unwrap();
    assert_eq!((write.id, write.batches), (required, Vec::new()));
    assert_eq!(queue.share.require_lease(LEASE_MS + 9), Some(required));
    queue.share.on_stored(LEASE_MS + 9, required);
    assert_eq!(queue.share.require_lease(LEASE_MS + 9), None);
    assert_eq!(queue.store(), None);
    assert!(queue.share.require_lease(LEASE_MS + 10) > Some(required));
}

#[test]
fn a_withdrawn_delivery_does_not_count_and_nothing_is_acquired_while_a_write_fails() {
    let mut queue = Queue::new(2);
    assert_eq!(queue.fetch("a", 10), [(0, 9, 1)]);
    queue.share.require_lease(0);
    let write = queue.share.next_write(0).unwrap();
    queue.share.on_write_late();
    let mut delivery = Delivery::default();
    delivery.ranges.push(AcquiredRange { offsets: Offset(0)..Offset(10), delivery_count: 1 });
    queue.share.withdraw("b", &delivery);
    assert_eq!(queue.share.counts().locked, 10);
    queue.share.withdraw("a", &delivery);
    assert_eq!(queue.fetch("b", 20), []);
    queue.share.on_stored(0, write.id);
    assert_eq!(queue.fetch("b", 20), [(0, 19, 1)]);
}

#[test]
fn the_oldest_record_blocks_a_full_window_once_no_record_is_finished() {
    let mut queue = Queue::new(20);
    queue.settings.lock_duration_ms = 60_000;
    queue.settings.release_backoff = Backoff::from_millis(60_000, 60_000);
    queue.fetch("a", 10);
    queue.fetch("b", 90);
    assert_eq!(queue.share.blocker(&queue.settings, 50_000), None);
    queue.acknowledge("b", 10, 99, RELEASE);
    queue.acknowledge("a", 0, 0, ACCEPT);
    queue.pass(1_000);
    queue.store();
    queue.fetch("b", 10);
    assert_eq!(queue.next_deadline_ms(), Some(11_000));
    assert_eq!(queue.share.blocker(&queue.settings, 10_999), None);
    let cause = BlockCause::Holder("a".into());
    let expected = Blocker { offset: Offset(1), delivery_count: 1, cause };
    assert_eq!(queue.share.blocker(&queue.settings, 11_000), Some(expected));
}

#[test]
fn a_member_that_holds_the_whole_window_blocks_it_once_it_has_to_renew() {
    let mut queue = Queue::new(20);
    queue.settings.lock_duration_ms = 30_000;
    queue.fetch("a", 100);
    queue.pass(20_000);
    queue.acknowledge("a", 0, 99, RENEW);
    assert_eq!(queue.share.blocker(&queue.settings, 29_999), None);
    let cause = queue.share.blocker(&queue.settings, 30_000).map(|it| it.cause);
    assert_eq!(cause, Some(BlockCause::Holder("a".into())));
}

#[test]
fn with_a_limit_of_two_deliveries_the_second_does_not_shrink() {
    let mut queue = Queue::new(4);
    queue.settings.delivery_count_limit = 2;
    queue.fetch("a", 40);
    queue.share.release_member(&queue.settings, 0, "a");
    queue.store();
    assert_eq!(queue.fetch("b", 40), [(0, 39, 2)]);
}

/// Random steps against a model of each record.
#[test]
fn no_record_has_two_holders_or_returns_after_its_acceptance_is_stored() {
    for seed in 0..200 {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut queue = Queue::new(30);
        let mut holders: BTreeMap<i64, &str> = BTreeMap::new();
        let (mut accepted, mut confirmed) = (Vec::new(), Vec::new());
        let mut delivered = [false; 300];
        while queue.stored.0 < Offset(300) {
            let member = ["a", "b", "c"][random.usize(..3)];
            match random.u8(..100) {
                0 => {
                    queue.fail_over();
                    (holders, accepted) = Default::default();
                }
                1 => {
                    queue.share.release_member(&SETTINGS, 0, member);
                    holders.retain(|_, holder| *holder != member);
                }
                2..20 => {
                    queue.store();
                    confirmed.append(&mut accepted);
                }
                20..30 => {
                    queue.is_record_limit = random.bool();
                    let ranges = queue.fetch(member, random.i64(1..30));
                    for offset in ranges.into_iter().flat_map(|(first, last, _)| first..=last) {
                        assert_eq!(holders.insert(offset, member), None, "seed {seed}");
                        assert!(!confirmed.contains(&offset), "seed {seed}");
                        delivered[offset as usize] = true;
                    }
                }
                _ => {
                    if let Some((offset, holder)) = random.choice(holders.clone()) {
                        let kind = [ACCEPT, ACCEPT, RELEASE, REJECT][random.usize(..4)];
                        queue.acknowledge(holder, offset, offset, kind);
                        holders.remove(&offset);
                        accepted.extend((kind == ACCEPT).then_some(offset));
                    }
                }
            }
        }
        assert_eq!(delivered, [true; 300], "seed {seed}");
    }
}
