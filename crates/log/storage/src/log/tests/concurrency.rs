//! Operations that overlap, and operations that are given up half-way, on a disk that takes its
//! time.

use super::*;
use crate::disk::simulated::HaltingDisk;
use crate::disk::{OpenMode, with_suffix};
use crate::log::TierState;
use protocol::records::BatchHeader;

/// A log on a slow disk with some batches, the first of them flushed.
fn filled(seed: u64) -> Fixture {
    let mut fixture = Fixture::with_seed(small(), seed);
    for _ in 0..20 {
        fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
    }
    fixture.restart();
    let disk: Arc<dyn Disk> = Arc::new(HaltingDisk::slow(&fixture.disk));
    let options = OpenOptions { recovery_point: Offset(20), ..options(&fixture.config, true) };
    run(fixture.log.close(NOW_MS)).unwrap();
    fixture.log = finish(Log::open(disk, fixture.health.clone(), options)).unwrap();
    fixture
}

/// Polls a future until it is done.
fn finish<T>(future: impl Future<Output = T>) -> T {
    let mut future = pin!(future);
    loop {
        if let Some(done) = poll_once(&mut future) {
            return done;
        }
    }
}

/// Polls a future at most `polls` times, then drops it. Returns its outcome if it completed.
fn poll_up_to<T>(future: impl Future<Output = T>, polls: usize) -> Option<T> {
    let mut future = pin!(future);
    (0..polls).find_map(|_| poll_once(&mut future))
}

/// A batch with values of this size, by which it is known again.
fn batch(value_bytes: usize) -> Vec<u8> {
    let records = Records { value_bytes, ..Records::plain(&[NOW_MS]) };
    records.build()
}

/// The sizes of the batches from an offset on.
fn sizes(log: &Log, from: i64) -> Vec<usize> {
    let (mut offset, upper_bound) = (Offset(from), log.log_end_offset());
    let mut sizes = Vec::new();
    loop {
        let request = ReadRequest::new(offset, upper_bound, 1);
        match finish(log.read(&request)).unwrap() {
            ReadOutcome::Slice(slice) => sizes.push(slice.size),
            ReadOutcome::AtEnd => return sizes,
            ReadOutcome::Remote | ReadOutcome::OutOfRange { .. } => {
                panic!("{offset} is out of range")
            }
        }
        offset = offset.next();
    }
}

#[test]
fn an_append_that_is_given_up_is_in_the_log_as_a_whole_or_not_at_all() {
    // The larger one does not fit into the last segment.
    for value_bytes in [400, 1300] {
        let polls = (0..).take_while(|polls| !check_given_up(value_bytes, *polls)).count();
        assert!(polls > 1, "{polls}");
    }
}

/// Gives an append up; returns whether it was done before.
fn check_given_up(value_bytes: usize, polls: usize) -> bool {
    let given_up = || given_up_append(value_bytes, polls);
    let (mut fixture, expected, done) = given_up();
    fixture.crash();
    let survived = sizes(&fixture.log, 20);
    assert!(expected.starts_with(&survived), "{survived:?} of {expected:?}");
    let (mut fixture, expected, _) = given_up();
    finish(fixture.log.close(NOW_MS)).unwrap();
    fixture.reopen(true, fixture.log.recovery_point()).unwrap();
    assert_eq!(sizes(&fixture.log, 20), expected, "{polls}");
    done
}

/// A log where an append was given up and a small one followed, the sizes of its batches from
/// offset 20 on, and whether the first append was done before.
fn given_up_append(value_bytes: usize, polls: usize) -> (Fixture, Vec<usize>, bool) {
    let (first, second) = (batch(value_bytes), batch(30));
    let fixture = filled(polls as u64);
    let mut codecs = Codecs::default();
    let mut bytes = first.clone();
    let append = fixture.log.append_as_leader(&mut bytes, &APPEND, &mut codecs);
    let done = poll_up_to(append, polls).is_some();
    let kept = fixture.log.log_end_offset() == Offset(21);
    assert!(kept || !done);
    let mut bytes = second.clone();
    finish(fixture.log.append_as_leader(&mut bytes, &APPEND, &mut codecs)).unwrap();
    let mut expected = if kept { vec![first.len()] } else { Vec::new() };
    expected.push(second.len());
    assert_eq!(sizes(&fixture.log, 20), expected);
    (fixture, expected, done)
}

#[test]
fn a_read_during_a_start_after_the_tier_does_not_fail_the_log_directory() {
    let fixture = filled(1);
    let (epochs, producers) = Default::default();
    let tier = TierState { offsets: Offset(0)..Offset(50), epochs, producers };
    let mut start = pin!(fixture.log.start_after_tier(&tier, NOW_MS));
    let mut failure_count = 0;
    while poll_once(&mut start).map(Result::unwrap).is_none() {
        let read = finish(fixture.log.read(&ReadRequest::new(Offset(3), Offset(20), 1)));
        failure_count += usize::from(read.is_err());
        assert!(fixture.health.failure().is_none(), "{read:?}");
    }
    assert!(failure_count > 0);
}

#[test]
fn an_empty_segment_that_a_failed_roll_has_left_behind_hides_no_records() {
    for is_clean in [true, false] {
        let mut fixture = filled(1);
        finish(fixture.log.append_as_leader(&mut batch(30), &APPEND, &mut Codecs::default()))
            .unwrap();
        finish(fixture.log.close(NOW_MS)).unwrap();
        let expected = sizes(&fixture.log, 0);
        let path = Path::new(DIRECTORY).join("00000000000000000020.log");
        run(fixture.disk.open(&path, OpenMode::CreateNew)).unwrap();
        fixture.reopen(is_clean, Offset(21)).unwrap();
        assert_eq!(fixture.log.log_end_offset(), Offset(21));
        assert_eq!(sizes(&fixture.log, 0), expected);
        assert!(!fixture.names().contains(&"00000000000000000020.log".to_owned()));
    }
}

#[test]
fn appends_go_on_while_a_flush_syncs() {
    let mut overlapped = 0;
    for polls in 0..40 {
        let mut fixture = filled(polls);
        let mut codecs = Codecs::default();
        finish(fixture.log.append_as_leader(&mut batch(10), &APPEND, &mut codecs)).unwrap();
        {
            let mut flush = pin!(fixture.log.flush(Offset(i64::MAX), NOW_MS));
            let done = poll_up_to(&mut flush, polls as usize).is_some();
            let mut bytes = batch(20);
            let append = fixture.log.append_as_leader(&mut bytes, &APPEND, &mut codecs);
            let appended = poll_up_to(append, 50).is_some();
            overlapped += u32::from(appended && !done && polls > 0);
            if !done {
                finish(flush).unwrap();
            }
        }
        assert!(fixture.log.recovery_point() >= Offset(21));
        fixture.crash();
        assert!(fixture.log.log_end_offset() >= Offset(21));
    }
    assert!(overlapped > 2, "{overlapped}");
}

#[test]
fn a_read_that_a_truncation_overtakes_answers_with_what_is_left() {
    for polls in 0..30 {
        let fixture = filled(polls);
        let request = ReadRequest::new(Offset(12), Offset(20), 1 << 20);
        let mut read = pin!(fixture.log.read(&request));
        let done = poll_up_to(&mut read, polls as usize);
        finish(fixture.log.truncate_to(Offset(5), NOW_MS)).unwrap();
        done.unwrap_or_else(|| finish(read)).unwrap();
        assert_eq!(fixture.log.log_end_offset(), Offset(5));
    }
}

#[test]
fn a_look_that_a_removal_overtakes_is_no_failure_of_the_disk() {
    for polls in 0..30 {
        let fixture = filled(polls as u64);
        let log = &fixture.log;
        let request = ReadRequest::new(Offset(2), Offset(20), 1 << 20);
        let removal = async {
            log.advance_log_start(Offset(20)).await.unwrap();
            assert!(log.apply_retention(Offset(20), NOW_MS).await.unwrap() > 0);
            log.delete_due(i64::MAX).await.unwrap();
        };
        let looks = async {
            let found = log.offset_for_timestamp(NOW_MS).await;
            (found, log.read(&request).await)
        };
        let ((found, read), ()) = overlap(looks, polls, removal);
        found.unwrap();
        read.unwrap();
        assert!(fixture.health.failure().is_none());
    }
}

#[test]
fn a_partition_is_deleted_while_its_old_files_are_being_removed() {
    let fixture = filled(1);
    let log = &fixture.log;
    finish(log.advance_log_start(Offset(20))).unwrap();
    finish(log.apply_retention(Offset(20), NOW_MS)).unwrap();
    let mut removal = pin!(log.delete_due(i64::MAX));
    assert!(poll_once(removal.as_mut()).is_none());
    finish(log.retire(Path::new("topic-0-delete"))).unwrap();
    finish(removal).unwrap();
    assert!(fixture.health.failure().is_none());
}

/// Polls the first future so many times, then both in turns until they are done.
fn overlap<T, U>(
    first: impl Future<Output = T>,
    polls: usize,
    second: impl Future<Output = U>,
) -> (T, U) {
    let (mut first, mut second) = (pin!(first), pin!(second));
    let (mut of_first, mut of_second) = (poll_up_to(&mut first, polls), None);
    while of_first.is_none() || of_second.is_none() {
        of_first = of_first.or_else(|| poll_once(&mut first));
        of_second = of_second.or_else(|| poll_once(&mut second));
    }
    (of_first.unwrap(), of_second.unwrap())
}

#[test]
fn retention_beside_a_flush_does_not_write_the_same_snapshot() {
    for polls in 0..60 {
        let fixture = filled(1);
        finish(fixture.log.append_as_leader(&mut batch(20), &APPEND, &mut Codecs::default()))
            .unwrap();
        finish(fixture.log.roll(NOW_MS)).unwrap();
        finish(fixture.log.advance_log_start(Offset(21))).unwrap();
        let flush = fixture.log.flush(Offset(21), NOW_MS);
        let retention = fixture.log.apply_retention(Offset(21), NOW_MS);
        let (flushed, removed) = overlap(flush, polls, retention);
        flushed.unwrap();
        assert!(removed.unwrap() > 0);
        assert!(fixture.health.failure().is_none());
        let snapshot = "00000000000000000021.snapshot".to_owned();
        assert!(fixture.names().contains(&snapshot), "{polls}");
    }
}

#[test]
fn a_record_that_is_appended_while_retention_verifies_timestamps_does_not_expire() {
    for polls in 0..60 {
        let config = LogConfig { retention_ms: Some(1000), ..LogConfig::default() };
        let mut fixture = Fixture::new(config);
        // This size gives the next batch an index entry, so the damage is not in the log's tail.
        let expired = Records { value_bytes: 5000, ..Records::plain(&[NOW_MS - 2000]) };
        fixture.append(expired.build()).unwrap();
        run(fixture.log.close(NOW_MS)).unwrap();
        let disk: Arc<dyn Disk> = Arc::new(HaltingDisk::slow(&fixture.disk));
        let options = OpenOptions { recovery_point: Offset(1), ..options(&fixture.config, true) };
        let log = finish(Log::open(disk, fixture.health.clone(), options)).unwrap();
        // Lower the maximum timestamp by 16 ms, so that retention scans the segment.
        fixture.disk.flip_bit(&repair::path("00000000000000000000.log"), 42, 4).unwrap();
        let (mut fresh, mut codecs) = (batch(20), Codecs::default());
        let mut retention = pin!(log.apply_retention(Offset(1), NOW_MS));
        let outcome = poll_up_to(&mut retention, polls);
        let mut append = pin!(log.append_as_leader(&mut fresh, &APPEND, &mut codecs));
        // The append cannot end while retention holds the writer's lock.
        let appended = poll_up_to(&mut append, 100);
        outcome.unwrap_or_else(|| finish(retention)).unwrap();
        appended.unwrap_or_else(|| finish(append)).unwrap();
        finish(log.apply_retention(Offset(2), NOW_MS)).unwrap();
        assert!(log.log_start_offset() <= Offset(1), "{polls}");
    }
}

#[test]
fn a_read_beside_a_truncation_behind_it_misses_nothing() {
    for polls in 0..8 {
        for polls_of_truncation in 0..60 {
            let fixture = filled(1);
            let request = ReadRequest::new(Offset(8), Offset(20), 1);
            let mut read = pin!(fixture.log.read(&request));
            let outcome = poll_up_to(&mut read, polls);
            poll_up_to(fixture.log.truncate_to(Offset(10), NOW_MS), polls_of_truncation);
            let outcome = outcome.unwrap_or_else(|| finish(read)).unwrap();
            let ReadOutcome::Slice(slice) = outcome else {
                panic!("{polls}, {polls_of_truncation}: nothing was read");
            };
            let mut header = [0; BatchHeader::SIZE];
            finish(slice.file.read_at(&mut header, slice.position)).unwrap();
            let header = BatchHeader::decode(&header).unwrap();
            assert_eq!(header.base_offset, 8, "{polls}, {polls_of_truncation}");
        }
    }
}

#[test]
fn a_log_whose_files_were_left_half_way_is_not_changed_any_more() {
    let mut refused = 0;
    for polls in 0..60 {
        let mut fixture = filled(polls as u64);
        let given_up = poll_up_to(fixture.log.truncate_to(Offset(5), NOW_MS), polls);
        let mut codecs = Codecs::default();
        let mut bytes = batch(10);
        let appended = finish(fixture.log.append_as_leader(&mut bytes, &APPEND, &mut codecs));
        if given_up.is_some() {
            assert_eq!(appended.unwrap().first_offset, Offset(5));
        } else if let Err(error) = appended {
            assert!(matches!(error, AppendError::Log(LogError::Closed)), "{error}");
            refused += 1;
        }
        let recovery_point = fixture.log.recovery_point();
        fixture.disk.crash();
        fixture.reopen(false, recovery_point).unwrap();
        assert!(fixture.log.log_end_offset() >= Offset(5));
        fixture.append(batch(10)).unwrap();
    }
    assert!(refused > 5, "{refused}");
}

#[test]
fn a_temporary_name_is_no_name_of_a_log() {
    let fixture = filled(1);
    let path = with_suffix(&Path::new(DIRECTORY).join("00000000000000000020.snapshot"), ".tmp");
    run(fixture.disk.open(&path, OpenMode::CreateNew)).unwrap();
    let mut fixture = fixture;
    fixture.reopen(false, Offset(20)).unwrap();
    assert_eq!(fixture.log.log_end_offset(), Offset(20));
}

#[test]
fn an_append_does_not_wait_until_retention_has_renamed_all_segments() {
    const COUNT: usize = 100;
    let mut fixture = filled(1);
    let log = &fixture.log;
    while log.segment_count() <= COUNT {
        finish(log.append_as_leader(&mut batch(10), &APPEND, &mut fixture.codecs)).unwrap();
        finish(log.roll(NOW_MS)).unwrap();
    }
    let end = log.log_end_offset();
    finish(log.advance_log_start(end)).unwrap();
    let mut retention = pin!(log.apply_retention(end, NOW_MS));
    while log.segment_count() > COUNT {
        assert!(poll_once(&mut retention).is_none());
    }
    let mut bytes = batch(10);
    let mut append = pin!(log.append_as_leader(&mut bytes, &APPEND, &mut fixture.codecs));
    while poll_once(&mut append).map(Result::unwrap).is_none() {
        let _ = poll_once(&mut retention).map(|_| panic!("retention has ended first"));
    }
    assert!(log.segment_count() > COUNT / 2, "{}", log.segment_count());
    assert_eq!(finish(retention).unwrap(), COUNT);
    assert_eq!(sizes(log, end.0).len(), 1);
}
