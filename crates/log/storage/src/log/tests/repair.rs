//! Checks of the segments of a live log, and their repair from intact batches.

use proptest::prelude::*;
use protocol::records::StoredBatches;

use super::compaction::Unhurried;
use super::*;
use crate::disk::simulated::HaltingDisk;
use crate::log::{DamageFault, DamagedSegment, LogPlace, ReadFrom, Replacement, ScrubError};

const FIRST: &str = "00000000000000000000.log";

/// Three segments with batches of several sizes and epochs, and aborted transactions.
pub(super) fn filled() -> Fixture {
    let mut fixture = Fixture::new(small());
    for index in 0..24 {
        fixture.leader_epoch = LeaderEpoch(index / 5);
        if index % 8 == 3 {
            let fields = producer(i64::from(index), 0, 0);
            fixture.append(Records::of(fields, true).build()).unwrap();
            fixture.append_marker(fields, TransactionResult::Abort).unwrap();
        }
        let timestamps = vec![NOW_MS + i64::from(index); 1 + index as usize % 3];
        fixture.append(Records::plain(&timestamps).build()).unwrap();
    }
    run(fixture.log.flush(fixture.log.log_end_offset(), NOW_MS)).unwrap();
    assert_eq!(fixture.log.segment_count(), 3);
    fixture
}

pub(super) fn path(name: &str) -> PathBuf {
    Path::new(DIRECTORY).join(name)
}

pub(super) fn check_all(log: &Log) -> Vec<DamagedSegment> {
    let mut damaged = Vec::new();
    let mut next = Some(Offset::ZERO);
    while let Some(offset) = next {
        next = log.segment_bounds(offset).1;
        damaged.extend(run(log.check_segment(offset, ReadFrom::Device, &Unhurried)).unwrap());
    }
    damaged
}

/// The batches of `intact` for each damaged range.
pub(super) fn replacements(damaged: &DamagedSegment, intact: &[u8]) -> Vec<Replacement> {
    let replacements = damaged.ranges.iter().map(|range| {
        let batches = StoredBatches::new(intact, 0).map(Result::unwrap);
        let batches = batches.filter(|it| range.offsets.contains(&Offset(it.header().base_offset)));
        let batches = batches.flat_map(|batch| batch.bytes()).copied().collect();
        Replacement { range: range.clone(), batches, is_complete: true }
    });
    replacements.collect()
}

pub(super) async fn repair(
    log: &Log,
    damaged: &DamagedSegment,
    replacements: &[Replacement],
) -> Result<(), ScrubError> {
    let repair = log.begin_repair(damaged).await?;
    repair.rewind_cleaner();
    repair.replace(replacements, &Unhurried, NOW_MS).await
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]

    #[test]
    fn a_flipped_bit_anywhere_is_found_and_repaired(place: prop::sample::Index, bit in 0..8_u32) {
        let mut fixture = filled();
        let intact = fixture.read_from(Offset::ZERO, 1000);
        let aborted = fixture.log.aborted_transactions(Offset::ZERO, Offset(100));
        let names = fixture.names();
        let files = names.iter().filter(|name| name.ends_with(".log") || name.ends_with("index"));
        let bytes = files.flat_map(|name| {
            let content = fixture.content(name);
            let used = content.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
            (0..used as u64).map(move |position| (name, position))
        });
        let bytes: Vec<_> = bytes.collect();
        let (name, position) = *place.get(&bytes);
        fixture.disk.flip_bit(&path(name), position, bit).unwrap();
        let damaged = check_all(&fixture.log);
        if name.ends_with(".log") {
            let ranges: Vec<_> = damaged.iter().flat_map(|damaged| &damaged.ranges).collect();
            prop_assert!(matches!(ranges[..], [range] if range.bytes.contains(&position)));
            prop_assert!(ranges[0].offsets.end.0 - ranges[0].offsets.start.0 <= 6, "{ranges:?}");
            let place = LogPlace::Offset(ranges[0].offsets.start);
            prop_assert!(run(fixture.log.has_damage_near(place, &Unhurried)).unwrap());
        }
        // Some flips turn an index entry into another valid one.
        let has_entries = name.ends_with(".index") || name.ends_with(".timeindex");
        prop_assert!(!damaged.is_empty() || has_entries);
        for damaged in &damaged {
            run(repair(&fixture.log, damaged, &replacements(damaged, &intact))).unwrap();
        }
        for _ in 0..2 {
            prop_assert!(check_all(&fixture.log).is_empty());
            prop_assert_eq!(&fixture.read_from(Offset::ZERO, 1000), &intact);
            prop_assert_eq!(&fixture.log.aborted_transactions(Offset::ZERO, Offset(100)), &aborted);
            fixture.crash();
        }
    }
}

#[test]
fn every_flipped_bit_outside_the_checksum_of_a_last_batch_is_found() {
    let fixture = filled();
    let content = fixture.content(FIRST);
    let last = StoredBatches::new(&content, 0).last().unwrap().unwrap();
    let start = (content.len() - last.bytes().len()) as u64;
    for (position, bit) in (start..start + 17).flat_map(|at| (0..8).map(move |bit| (at, bit))) {
        fixture.disk.flip_bit(&path(FIRST), position, bit).unwrap();
        let damaged = check_all(&fixture.log);
        assert_eq!(damaged[0].ranges[0].bytes, start..content.len() as u64, "{position} {bit}");
        fixture.disk.flip_bit(&path(FIRST), position, bit).unwrap();
    }
}

#[test]
fn a_damaged_index_is_rebuilt() {
    for suffix in [".index", ".timeindex", ".txnindex"] {
        let fixture = filled();
        let name = FIRST.replace(".log", suffix);
        let intact = fixture.content(&name);
        fixture.disk.flip_bit(&path(&name), 6, 0).unwrap();
        let damaged = check_all(&fixture.log);
        run(repair(&fixture.log, &damaged[0], &[])).unwrap();
        assert_eq!(fixture.content(&name), intact, "{name}");
    }
}

#[test]
fn an_unreadable_sector_costs_only_its_batches_and_is_never_copied() {
    let mut fixture = Fixture::new(LogConfig::default());
    for _ in 0..20 {
        fixture.append(Records { value_bytes: 1000, ..Records::plain(&[NOW_MS]) }.build()).unwrap();
    }
    let intact = fixture.content(FIRST);
    fixture.disk.flip_bit(&path(FIRST), 100, 0).unwrap();
    fixture.disk.break_sector(&path(FIRST), 9000).unwrap();
    let damaged = check_all(&fixture.log).remove(0);
    assert_eq!(damaged.ranges[1].offsets, Offset(7)..Offset(12));
    assert_eq!(damaged.ranges[1].fault, DamageFault::Unreadable);
    let all = replacements(&damaged, &intact);
    assert!(run(repair(&fixture.log, &damaged, &all[..1])).is_err());
    run(repair(&fixture.log, &damaged, &all)).unwrap();
    assert_eq!(fixture.content(FIRST), intact);
    assert!(fixture.health.failure().is_none());
}

#[test]
fn ranges_without_a_whole_copy_stay_and_replaced_bytes_are_kept() {
    let fixture = filled();
    let intact = fixture.content(FIRST);
    for position in [70, 600, 700] {
        fixture.disk.flip_bit(&path(FIRST), position, 0).unwrap();
    }
    let before = fixture.content(FIRST);
    let damaged = check_all(&fixture.log).remove(0);
    let mut partial = replacements(&damaged, &intact);
    let first = *StoredBatches::new(&partial[1].batches, 0).next().unwrap().unwrap().header();
    partial[1].batches.truncate(first.size());
    partial[1].is_complete = false;
    run(repair(&fixture.log, &damaged, &partial)).unwrap();
    let kept = fixture.content(&format!("00000000000000000000-{NOW_MS}.damaged"));
    assert!(kept.starts_with(b"version: 0\n"));
    assert!(kept.ends_with(&before[..damaged.ranges[0].bytes.end as usize]));
    let rest = check_all(&fixture.log).remove(0);
    assert_eq!(rest.ranges[0].offsets, Offset(first.next_offset())..damaged.ranges[1].offsets.end);
    run(repair(&fixture.log, &rest, &replacements(&rest, &intact))).unwrap();
    assert_eq!(fixture.content(FIRST), intact);
}

#[test]
fn a_repair_is_aborted_by_a_truncation_by_new_damage_and_by_an_overlap_that_stays() {
    for case in 0..3 {
        let fixture = filled();
        let intact = fixture.content(FIRST);
        let last = StoredBatches::new(&intact, 0).last().unwrap().unwrap().bytes().len();
        fixture.disk.flip_bit(&path(FIRST), 70, 0).unwrap();
        if case == 0 {
            fixture.disk.flip_bit(&path(FIRST), (intact.len() - last) as u64 + 6, 0).unwrap();
        }
        let damaged = check_all(&fixture.log).remove(0);
        match case {
            1 => fixture.disk.flip_bit(&path(FIRST), 700, 0).unwrap(),
            2 => _ = run(fixture.log.truncate_to(Offset(5), NOW_MS)).unwrap(),
            _ => {}
        }
        let before = (fixture.names(), fixture.content(FIRST));
        let repaired = run(repair(&fixture.log, &damaged, &replacements(&damaged, &intact)[..1]));
        assert!(matches!(repaired, Err(ScrubError::Aborted)), "{case}");
        assert_eq!((fixture.names(), fixture.content(FIRST)), before);
    }
}

#[test]
fn a_crash_during_a_repair_leaves_the_old_segment_or_the_new_one() {
    for operation_count in 0.. {
        let mut fixture = filled();
        let intact = fixture.read_from(Offset::ZERO, 1000);
        let halting = Arc::new(HaltingDisk::new(&fixture.disk, u64::MAX));
        let recovery_point = fixture.log.recovery_point();
        let options = OpenOptions { recovery_point, ..options(&fixture.config, false) };
        let log = run(Log::open(halting.clone(), Arc::default(), options)).unwrap();
        let active = format!("{:020}.log", log.segment_bounds(recovery_point).0.0);
        fixture.disk.flip_bit(&path(&active), 70, 0).unwrap();
        let damaged = check_all(&log).remove(0);
        halting.allow(operation_count);
        let finished = poll_once(repair(&log, &damaged, &replacements(&damaged, &intact)));
        fixture.crash();
        match check_all(&fixture.log).first() {
            Some(_) => fixture.disk.flip_bit(&path(&active), 70, 0).unwrap(),
            None => assert!(fixture.names().iter().any(|name| name.ends_with(".damaged"))),
        }
        assert_eq!(fixture.read_from(Offset::ZERO, 1000), intact, "{operation_count}");
        if let Some(finished) = finished {
            return finished.unwrap();
        }
    }
}

/// The log's knowledge of producers and transactions.
fn producer_state(log: &Log) -> impl PartialEq + std::fmt::Debug + use<> {
    let end = log.log_end_offset();
    let last_batches = log.producers(|id, entry| (id, entry.batches().last().copied()));
    (last_batches, log.last_stable_offset(end), log.aborted_transactions(Offset::ZERO, end))
}

/// Transactions that span three segments. If a bit is given, a recovery replays the first segment
/// while that bit is flipped.
fn recovered_with_damage(flipped: Option<usize>) -> Fixture {
    use TransactionResult::{Abort, Commit};
    let mut fixture = Fixture::new(small());
    let begin = |fixture: &mut Fixture, id, sequence| {
        // As a coordinator's batch, whose sequence number is not checked.
        let mut batch = Records::of(producer(id, 0, sequence), true).build();
        fixture.append_from(AppendOrigin::Coordinator, &mut batch).unwrap();
    };
    for (id, result) in [(1, Commit), (2, Abort), (3, Commit)] {
        begin(&mut fixture, id, 0);
        fixture.append_marker(producer(id, 0, 0), result).unwrap();
    }
    begin(&mut fixture, 4, 0);
    run(fixture.log.flush(Offset(7), NOW_MS)).unwrap();
    if let Some(position) = flipped {
        fixture.disk.flip_bit(&path(FIRST), position as u64, 2).unwrap();
    }
    fixture.crash();
    for (id, result) in [(1, Abort), (2, Commit), (4, Abort)] {
        if id < 4 {
            run(fixture.log.roll(NOW_MS)).unwrap();
        }
        begin(&mut fixture, id, 1);
        fixture.append_marker(producer(id, 0, 0), result).unwrap();
    }
    fixture.restart();
    fixture
}

#[test]
fn a_repair_corrects_the_producer_state_that_was_built_from_the_damage() {
    let reference = recovered_with_damage(None);
    let (intact, expected) = (reference.content(FIRST), producer_state(&reference.log));
    let mut start = 0;
    for batch in StoredBatches::new(&intact, 0) {
        // The magic, the producer id, and the type of a marker.
        for position in [start + 16, start + 49, start + 69] {
            let mut fixture = recovered_with_damage(Some(position));
            let damaged = check_all(&fixture.log).remove(0);
            run(repair(&fixture.log, &damaged, &replacements(&damaged, &intact))).unwrap();
            assert_eq!(producer_state(&fixture.log), expected, "{position}");
            fixture.crash();
            assert_eq!(producer_state(&fixture.log), expected, "{position}, after a crash");
        }
        start += batch.unwrap().bytes().len();
    }
}

/// Crashes at every step of a repair, and repairs what is left after the restart.
fn check_interrupted_repairs(reference: &Fixture, damaged_fixture: impl Fn() -> Fixture) {
    let intact = reference.read_from(Offset::ZERO, 1000);
    for operation_count in 0.. {
        let mut fixture = damaged_fixture();
        let halting = Arc::new(HaltingDisk::new(&fixture.disk, u64::MAX));
        let recovery_point = fixture.log.recovery_point();
        let options = OpenOptions { recovery_point, ..options(&fixture.config, false) };
        let log = run(Log::open(halting.clone(), Arc::default(), options)).unwrap();
        let damaged = check_all(&log).remove(0);
        halting.allow(operation_count);
        let finished = poll_once(repair(&log, &damaged, &replacements(&damaged, &intact)));
        fixture.crash();
        for damaged in check_all(&fixture.log) {
            run(repair(&fixture.log, &damaged, &replacements(&damaged, &intact))).unwrap();
        }
        assert_eq!(fixture.read_from(Offset::ZERO, 1000), intact, "{operation_count}");
        assert_eq!(
            producer_state(&fixture.log),
            producer_state(&reference.log),
            "{operation_count}"
        );
        if let Some(finished) = finished {
            return finished.unwrap();
        }
    }
}

#[test]
fn a_crash_during_a_repair_loses_no_correction_of_the_producer_state() {
    let reference = recovered_with_damage(None);
    let last_batch = reference.content(FIRST).len() - Records::plain(&[NOW_MS]).build().len();
    check_interrupted_repairs(&reference, || recovered_with_damage(Some(last_batch + 16)));
}

#[test]
fn a_missing_or_emptied_segment_is_restored_with_its_aborted_transactions() {
    for is_emptied in [false, true] {
        check_interrupted_repairs(&filled(), || {
            let mut fixture = filled();
            let second =
                format!("{:020}.log", fixture.log.segment_bounds(Offset::ZERO).1.unwrap().0);
            fixture.restart_with(|fixture| match is_emptied {
                true => run(crate::disk::replace_whole(fixture.disk.as_ref(), &path(&second), &[]))
                    .unwrap(),
                false => run(fixture.disk.remove_file(&path(&second))).unwrap(),
            });
            run(fixture.disk.sync_directory(Path::new(DIRECTORY))).unwrap();
            fixture
        });
    }
}

#[test]
fn a_move_keeps_missing_offsets_between_two_segments() {
    let mut source = filled();
    let second = source.log.segment_bounds(Offset::ZERO).1.unwrap();
    let name = format!("{:020}.log", second.0);
    source.restart_with(|fixture| run(fixture.disk.remove_file(&path(&name))).unwrap());
    let mut copy = Fixture::new(LogConfig::default());
    while !run(copy.log.copy_from(&source.log, 1000, NOW_MS)).unwrap().is_complete {}
    copy.restart();
    assert_eq!(check_all(&copy.log)[0].missing().unwrap().offsets, source.log.missing()[0]);
}

#[test]
fn a_grown_base_offset_of_the_last_batch_does_not_move_the_log_end() {
    for is_clean in [true, false] {
        let mut fixture = filled();
        let (intact, end) = (fixture.read_from(Offset::ZERO, 1000), fixture.log.log_end_offset());
        run(fixture.log.close(NOW_MS)).unwrap();
        let active = format!("{:020}.log", fixture.log.segment_bounds(end).0.0);
        let last = StoredBatches::new(&intact, 0).last().unwrap().unwrap().bytes().len();
        let position = fixture.content(&active).len() - last + 6;
        fixture.disk.flip_bit(&path(&active), position as u64, 0).unwrap();
        fixture.reopen(is_clean, end).unwrap();
        assert_eq!((fixture.log.log_end_offset(), fixture.log.damaged().len()), (end, 1));
        let damaged = check_all(&fixture.log).remove(0);
        run(repair(&fixture.log, &damaged, &replacements(&damaged, &intact))).unwrap();
        assert_eq!(fixture.read_from(Offset::ZERO, 1000), intact);
    }
}

#[test]
fn a_bad_sector_does_not_stop_retention() {
    let fixture = filled();
    fixture.log.update_config(LogConfig { retention_ms: Some(1), ..small() });
    fixture.disk.break_sector(&path(FIRST), 0).unwrap();
    let (end, now_ms) = (fixture.log.log_end_offset(), 2 * NOW_MS);
    run(fixture.log.apply_retention(end, now_ms)).unwrap();
    assert_eq!(fixture.log.log_start_offset(), end);
}
