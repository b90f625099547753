//! The default settings, under which no record is given up.

use super::*;

const DEFAULTS: ShareSettings = ShareSettings {
    lock_duration_ms: 30_000,
    is_limit_explicit: false,
    window_size_max: 2_000,
    release_backoff: Backoff::from_millis(1_000, 60_000),
    delays_first_release: false,
    ..SETTINGS
};

impl Queue {
    fn with_defaults(batch_count: i64) -> Self {
        Self { settings: DEFAULTS, ..Self::new(batch_count) }
    }

    /// Loads a state in which the records below `end` have failed this often.
    fn load_failures(&mut self, end: i64, delivery_count: i16) {
        let failed =
            StateBatch { first_offset: 0, last_offset: end - 1, delivery_state: 0, delivery_count };
        self.share = SharePartition::load(self.now_ms, Offset::ZERO, &[failed]);
    }

    /// Takes one delivery, or waits for the next deadline. The whole delivery fails if one of its
    /// records does, and takes 10 ms. Returns the offsets of the delivery.
    fn work(&mut self, records_max: i64, fails: impl Fn(i64) -> bool) -> Vec<i64> {
        let ranges = self.fetch("a", records_max);
        let offsets = Vec::from_iter(ranges.iter().flat_map(|(first, last, _)| *first..=*last));
        let kind = if offsets.iter().any(|offset| fails(*offset)) { RELEASE } else { ACCEPT };
        for (first, last, _) in ranges {
            self.acknowledge("a", first, last, kind);
        }
        let is_idle = self.store().is_none();
        let deadline_ms = self.next_deadline_ms().filter(|_| is_idle);
        self.pass(deadline_ms.map_or(10, |ms| ms - self.now_ms));
        offsets
    }

    /// The number of failing records, and whether they pause the partition.
    fn failing(&self) -> Option<(i64, bool)> {
        self.share.failing_records(&self.settings).map(|it| (it.count, it.is_pausing()))
    }
}

#[test]
fn every_kind_of_failure_is_retried_at_once_and_then_after_a_growing_backoff() {
    let failures: [fn(&mut Queue); 3] = [
        |queue| queue.acknowledge("a", 0, 0, RELEASE),
        |queue| queue.pass(30_000),
        |queue| queue.share.release_member(&queue.settings, queue.now_ms, "a"),
    ];
    for fail in failures {
        let mut queue = Queue::with_defaults(0);
        queue.log = vec![batch(0, 1, true)];
        for (delivery_count, seconds) in (1..).zip([0, 1, 2, 4, 8, 16, 32, 60, 60]) {
            assert_eq!(queue.fetch("a", 10), [(0, 0, delivery_count)]);
            assert_eq!(queue.failing().is_some(), delivery_count > 5);
            fail(&mut queue);
            queue.store();
            if seconds > 0 {
                queue.pass(seconds * 1_000 - 1);
                assert_eq!(queue.fetch("a", 10), []);
                queue.pass(1);
            }
        }
        assert_eq!(queue.share.take_dropped(), []);
        assert_eq!(queue.fetch("a", 10), [(0, 0, 10)]);
        queue.acknowledge("a", 0, 0, REJECT);
        queue.store();
        assert_eq!((queue.stored.0, queue.failing()), (Offset(1), None));
    }
}

#[test]
fn a_record_that_always_fails_ends_up_alone_and_all_others_are_done() {
    let mut queue = Queue::with_defaults(1_000);
    let mut sizes = Vec::new();
    while queue.now_ms < 600_000 {
        let offsets = queue.work(500, |offset| offset == 240);
        sizes.extend(offsets.contains(&240).then_some(offsets.len()));
    }
    assert!(sizes.len() > 10 && sizes[5..].iter().all(|size| *size == 1), "{sizes:?}");
    assert_eq!((queue.share.counts().window_size, queue.share.window.end()), (1, Offset(10_000)));
    queue.fail_over();
    let expected = FailingRecords { count: 1, first_offset: Offset(240) };
    assert_eq!(queue.share.failing_records(&DEFAULTS), Some(expected));
    assert_eq!(queue.fetch("a", 500), [(240, 240, sizes.len() as i16 + 1)]);
}

#[test]
fn failing_records_leave_the_window_open_up_to_their_limit() {
    for (count, is_pausing) in [(FAILING_COUNT_MAX, false), (FAILING_COUNT_MAX + 10, true)] {
        let mut queue = Queue::with_defaults(1_000);
        queue.load_failures(count, 5);
        assert_eq!(queue.failing(), Some((count, is_pausing)));
        assert_eq!(queue.fetch("a", 5_000), [(0, 0, 6)]);
        let next = if is_pausing { (1, 1, 6) } else { (count, count + 1_999, 1) };
        assert_eq!(queue.fetch("a", 5_000), [next]);
        let blocker = queue.share.blocker(&DEFAULTS, 30_000);
        assert_eq!(blocker.map(|it| it.offset), (!is_pausing).then_some(Offset(count)));
    }
}

#[test]
fn failing_records_that_are_always_due_take_turns_with_each_other_and_with_new_records() {
    let mut queue = Queue::with_defaults(1);
    (queue.is_record_limit, queue.settings.release_backoff) = (true, Backoff::NONE);
    queue.load_failures(3, 9);
    let order = Vec::from_iter((0..16).flat_map(|_| queue.work(1, |offset| offset < 3)));
    assert_eq!(order, [0, 3, 1, 4, 2, 5, 0, 6, 1, 7, 2, 8, 0, 9, 1, 2]);
}

#[test]
fn all_jobs_are_done_soon_after_an_outage_of_an_hour() {
    const END_MS: u64 = 3_600_000;
    for (batch_size, has_new_leader) in [(10, false), (10_000, true)] {
        let mut queue = Queue::with_defaults(0);
        let firsts = (0..100_000).step_by(batch_size as usize);
        queue.log = firsts.map(|first| batch(first, first + batch_size, true)).collect();
        while queue.now_ms < END_MS {
            // The worker needs a moment to notice that its database is down.
            if !queue.work(500, |_| true).is_empty() {
                queue.pass(200);
            }
        }
        assert!(matches!(queue.failing(), Some((..=10_000, true))), "{:?}", queue.failing());
        assert_eq!(queue.share.take_dropped(), []);
        if has_new_leader {
            queue.fail_over();
        }
        let mut deliveries = Vec::new();
        while queue.stored.0 < Offset(100_000) {
            deliveries.extend(Some(queue.work(500, |_| false).len()).filter(|size| *size > 0));
            assert!(queue.now_ms < END_MS + 65_000, "{batch_size}: at {}", queue.stored.0);
        }
        assert_eq!(deliveries.iter().sum::<usize>(), 100_000);
        assert!(deliveries.len() < 1_000, "{batch_size}: {} deliveries", deliveries.len());
    }
}

#[test]
fn a_failing_record_does_not_let_the_outcomes_of_later_records_close_the_window() {
    let mut queue = Queue::with_defaults(0);
    // Each transaction has one record and a marker.
    queue.log = (0..30_000).map(|offset| batch(offset, offset + 1, offset % 2 == 0)).collect();
    queue.load_failures(1, 9);
    for _ in 0..100 {
        queue.work(500, |offset| offset == 0);
    }
    assert_eq!((queue.share.counts().window_size, queue.share.window.end()), (1, Offset(30_000)));
    let stored =
        Vec::from_iter(queue.stored.1.values().map(|it| (it.delivery_state, it.delivery_count)));
    assert!(stored.chunk_by(PartialEq::eq).count() < 2_000);
}

#[test]
fn the_delivery_count_stops_before_it_overflows() {
    for count in [acquire::DELIVERY_COUNT_MAX, i16::MAX] {
        let mut queue = Queue::with_defaults(0);
        queue.log = vec![batch(0, 1, true)];
        queue.load_failures(1, count);
        for kind in [RELEASE, ACCEPT] {
            assert_eq!(queue.fetch("a", 10), [(0, 0, count)]);
            queue.acknowledge("a", 0, 0, kind);
            queue.store();
            queue.pass(60_000);
        }
        assert_eq!(queue.stored.0, Offset(1));
    }
}

#[test]
fn a_record_whose_dead_letter_is_refused_is_archived_only_if_somebody_has_asked_for_that() {
    for (is_limit_explicit, kind, is_archived) in
        [(false, RELEASE, false), (false, REJECT, true), (true, RELEASE, true)]
    {
        let mut queue = Queue::with_defaults(0);
        queue.settings =
            ShareSettings { is_limit_explicit, has_dead_letter_topic: true, ..DEFAULTS };
        queue.log = vec![batch(0, 1, true)];
        queue.load_failures(1, 4);
        queue.fetch("a", 10);
        queue.acknowledge("a", 0, 0, kind);
        queue.store();
        assert_eq!((queue.dead_letters().len(), queue.failing()), (1, None));
        let archived =
            queue.share.on_dead_letters_refused(&queue.settings, 0, Offset(0)..Offset(1));
        queue.store();
        queue.pass(8_000);
        assert_eq!((archived.len(), queue.dead_letters()), (is_archived.into(), vec![]));
        assert_eq!(queue.failing(), (!is_archived).then_some((1, false)));
        assert_eq!(queue.fetch("a", 10), Vec::from_iter((!is_archived).then_some((0, 0, 6))));
    }
}
