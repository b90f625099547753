//! Damage that occurs while the broker is not running.

use protocol::records::StoredBatches;

use super::compaction::Unhurried;
use super::damage::FIRST;
use super::repair::{check_all, filled, path, repair, replacements};
use super::*;
use crate::checkpoint::ListedSegments;
use crate::cleaner::{Cleaner, CleanerSettings, KeyHasher, MapLimits};

fn repair_all(log: &Log, intact: &[u8]) {
    for damaged in &check_all(log) {
        run(repair(log, damaged, &replacements(damaged, intact))).unwrap();
    }
    assert!(check_all(log).is_empty());
}

/// The file, position and base offset of each batch.
fn batches(fixture: &Fixture) -> Vec<(PathBuf, u64, Offset)> {
    let mut batches = Vec::new();
    for name in fixture.names().iter().filter(|name| name.ends_with(".log")) {
        let mut position = 0;
        for batch in StoredBatches::new(&fixture.content(name), 0).map(Result::unwrap) {
            batches.push((path(name), position, Offset(batch.header().base_offset)));
            position += batch.bytes().len() as u64;
        }
    }
    batches
}

fn with_four_sectors() -> Fixture {
    let mut fixture = Fixture::new(LogConfig::default());
    while fixture.log.size_bytes() < 3 * 4096 + 500 {
        let fields = producer(fixture.log.log_end_offset().0, 0, 0);
        fixture.append(Records::of(fields, false).build()).unwrap();
    }
    fixture
}

#[test]
fn a_log_opens_with_a_bad_sector_in_flushed_records() {
    let cases = |sector| [(sector, true, false), (sector, false, false), (sector, true, true)];
    for (sector, is_clean, is_rolled) in (0..4).flat_map(cases) {
        let mut fixture = with_four_sectors();
        if is_rolled {
            run(fixture.log.roll(NOW_MS)).unwrap();
        }
        let (intact, end) = (fixture.read_from(Offset::ZERO, 1000), fixture.log.log_end_offset());
        run(fixture.log.close(NOW_MS)).unwrap();
        fixture.disk.break_sector(&batches(&fixture)[0].0, sector * 4096).unwrap();
        fixture.reopen(is_clean, end).unwrap();
        assert_eq!(fixture.log.log_end_offset(), end, "sector {sector}");
        repair_all(&fixture.log, &intact);
        assert_eq!(fixture.read_from(Offset::ZERO, 1000), intact);
    }
}

/// A flushed segment with one large and expired batch, and an active one.
fn with_a_large_batch() -> Fixture {
    let mut fixture = Fixture::new(LogConfig { retention_ms: Some(1000), ..LogConfig::default() });
    fixture.append(Records { value_bytes: 200_000, ..Records::plain(&[1]) }.build()).unwrap();
    run(fixture.log.roll(NOW_MS)).unwrap();
    fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
    run(fixture.log.flush(Offset(2), NOW_MS)).unwrap();
    fixture
}

#[test]
fn a_swap_file_with_a_bad_sector_in_its_last_batch_replaces_no_segment() {
    let mut fixture = with_a_large_batch();
    let (intact, swap) = (fixture.content(FIRST), format!("{FIRST}.swap"));
    damage::write(&fixture, &swap, &intact);
    fixture.disk.break_sector(&path(&swap), 100_000).unwrap();
    fixture.reopen(false, Offset(2)).unwrap_err();
    assert_eq!(fixture.content(FIRST), intact);
}

#[test]
fn a_log_opens_with_a_bad_sector_in_the_last_batch_of_a_deleted_segment() {
    let fixture = with_a_large_batch();
    let outdated = fixture.log.list_segments();
    assert_eq!(run(fixture.log.apply_retention(Offset(2), NOW_MS)).unwrap(), 1);
    let deleted = fixture.names().into_iter().find(|name| name.starts_with(FIRST)).unwrap();
    fixture.disk.break_sector(&path(&deleted), 100_000).unwrap();
    let log = recover_listed(&fixture, outdated, Offset(2));
    assert!(log.missing().is_empty());
    assert_eq!((log.log_start_offset(), log.log_end_offset()), (Offset(1), Offset(2)));
}

#[test]
fn unflushed_records_are_not_truncated_because_they_are_unreadable() {
    let mut fixture = filled();
    let (file, ..) = batches(&fixture).pop().unwrap();
    let name = file.file_name().unwrap().to_str().unwrap();
    let size = fixture.file_size(name);
    fixture.disk.break_sector(&file, 0).unwrap();
    assert!(fixture.reopen(false, Offset::ZERO).is_err());
    assert_eq!(fixture.file_size(name), size);
}

fn recover_replica(fixture: &mut Fixture, high_watermark: Offset) {
    let options = OpenOptions {
        high_watermark,
        leader_epoch: Some(LeaderEpoch(i32::MAX)),
        ..options(&fixture.config, false)
    };
    fixture.log = open(&fixture.disk, &fixture.health, options).unwrap();
}

#[test]
fn unflushed_committed_batches_that_have_decayed_are_repaired() {
    let all = batches(&filled());
    for pair in all.windows(2).filter(|pair| pair[0].0 == pair[1].0) {
        // The base offset, length, magic, attributes, last offset delta and a record.
        for byte in [6, 7, 10, 11, 16, 22, 26, 65] {
            let mut fixture = filled();
            let (intact, end) =
                (fixture.read_from(Offset::ZERO, 1000), fixture.log.log_end_offset());
            let aborted = fixture.log.aborted_transactions(Offset::ZERO, end);
            fixture.disk.flip_bit(&pair[0].0, pair[0].1 + byte, 0).unwrap();
            recover_replica(&mut fixture, end);
            assert_eq!(fixture.log.log_end_offset(), end, "{pair:?}, byte {byte}");
            repair_all(&fixture.log, &intact);
            assert_eq!(fixture.read_from(Offset::ZERO, 1000), intact);
            assert_eq!(fixture.log.aborted_transactions(Offset::ZERO, end), aborted);
        }
    }
}

#[test]
fn a_bad_sector_in_unflushed_committed_records_is_repaired() {
    let mut fixture = with_four_sectors();
    let (intact, end) = (fixture.read_from(Offset::ZERO, 1000), fixture.log.log_end_offset());
    fixture.disk.break_sector(&batches(&fixture)[0].0, 4096).unwrap();
    recover_replica(&mut fixture, end);
    repair_all(&fixture.log, &intact);
    assert_eq!(fixture.read_from(Offset::ZERO, 1000), intact);
}

#[test]
fn a_replica_truncates_at_a_lost_write_and_at_corrupt_uncommitted_records() {
    for (written, is_committed) in [(0, true), (1, false)] {
        let mut fixture = filled();
        let (file, position, offset) = batches(&fixture).swap_remove(2);
        let file = run(fixture.disk.open(&file, crate::disk::OpenMode::Write)).unwrap();
        run(file.write_at(&[&[written; 70]], position)).unwrap();
        recover_replica(&mut fixture, if is_committed { Offset(30) } else { offset });
        assert_eq!(fixture.log.log_end_offset(), offset);
        assert!(fixture.log.lost().unwrap().kept_in.is_some());
    }
}

#[test]
fn a_replica_truncates_at_a_page_that_lacks_the_start_of_a_batch() {
    let mut fixture = with_four_sectors();
    let in_page = |position: u64| 4096 - position as usize % 4096;
    let (file, position, offset) =
        batches(&fixture).into_iter().find(|it| (12..61).contains(&in_page(it.1))).unwrap();
    let file = run(fixture.disk.open(&file, crate::disk::OpenMode::Write)).unwrap();
    run(file.write_at(&[&vec![0; in_page(position)]], position)).unwrap();
    recover_replica(&mut fixture, Offset(1000));
    assert_eq!(fixture.log.log_end_offset(), offset);
}

#[test]
fn a_grown_leader_epoch_does_not_replace_the_history() {
    let all = batches(&filled());
    for (index, (file, position, _)) in all.iter().enumerate() {
        let mut fixture = filled();
        let (intact, epochs) = (fixture.read_from(Offset::ZERO, 1000), fixture.log.leader_epochs());
        fixture.disk.flip_bit(file, position + 14, 1).unwrap();
        // Only the recovery point can refute the last batch of a segment.
        let is_last = all.get(index + 1).is_none_or(|next| next.1 == 0);
        let recovery_point = if is_last { fixture.log.log_end_offset() } else { Offset::ZERO };
        fixture.reopen(false, recovery_point).unwrap();
        assert_eq!(fixture.log.leader_epochs(), epochs, "batch {index}");
        repair_all(&fixture.log, &intact);
        assert_eq!(fixture.read_from(Offset::ZERO, 1000), intact);
    }
}

#[test]
fn a_grown_base_offset_or_epoch_of_the_last_batch_is_not_trusted() {
    for (compact, byte, is_flushed) in
        [(true, 6, true), (false, 6, false), (true, 6, false), (false, 14, false)]
    {
        let fixture = filled();
        let (file, position, offset) = batches(&fixture).pop().unwrap();
        let end = fixture.log.log_end_offset();
        run(fixture.log.close(NOW_MS)).unwrap();
        fixture.disk.flip_bit(&file, position + byte, 0).unwrap();
        let options = OpenOptions {
            recovery_point: if is_flushed { end } else { Offset::ZERO },
            leader_epoch: Some(fixture.leader_epoch),
            ..options(&LogConfig { compact, ..small() }, is_flushed)
        };
        let log = open(&fixture.disk, &fixture.health, options).unwrap();
        assert_eq!(log.log_end_offset(), if is_flushed { end } else { offset });
    }
}

#[test]
fn a_corrupt_field_of_an_aborted_transaction_is_rebuilt() {
    // The last bytes of the producer id, first offset, last offset and last stable offset.
    for (position, bit) in [(9, 0), (17, 1), (25, 1), (33, 6)] {
        let mut fixture = filled();
        let aborted = fixture.log.aborted_transactions(Offset::ZERO, Offset(100));
        let index = path("00000000000000000000.txnindex");
        fixture.restart_with(|fixture| fixture.disk.flip_bit(&index, position, bit).unwrap());
        repair_all(&fixture.log, &[]);
        assert_eq!(fixture.log.aborted_transactions(Offset::ZERO, Offset(100)), aborted);
    }
}

#[test]
fn a_missing_transaction_index_is_rebuilt_by_the_startup_or_else_by_a_repair() {
    for is_listed in [true, false] {
        let fixture = filled();
        let aborted = fixture.log.aborted_transactions(Offset::ZERO, Offset(100));
        run(fixture.log.close(NOW_MS)).unwrap();
        run(fixture.disk.remove_file(&path("00000000000000000000.txnindex"))).unwrap();
        let listed = is_listed.then(|| fixture.log.list_segments());
        let options = OpenOptions { listed, ..options(&small(), true) };
        let log = open(&fixture.disk, &fixture.health, options).unwrap();
        assert_eq!(check_all(&log).is_empty(), is_listed);
        repair_all(&log, &[]);
        assert_eq!(log.aborted_transactions(Offset::ZERO, Offset(100)), aborted);
    }
}

#[test]
fn a_corrupt_timestamp_does_not_expire_a_segment() {
    let mut fixture = Fixture::new(LogConfig { retention_ms: Some(1000), ..small() });
    fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
    // The highest set bit of the maximum timestamp.
    fixture.disk.flip_bit(&batches(&fixture)[0].0, 40, 3).unwrap();
    fixture.reopen(false, Offset(1)).unwrap();
    assert_eq!(run(fixture.log.apply_retention(Offset(1), NOW_MS)).unwrap(), 0);
    assert_eq!(run(fixture.log.apply_retention(Offset(1), 2 * NOW_MS)).unwrap(), 1);
}

#[test]
fn a_corrupt_timestamp_in_the_future_does_not_stop_retention() {
    for is_reopened in [false, true] {
        let mut fixture = Fixture::new(LogConfig { retention_ms: Some(1000), ..small() });
        for timestamp in [1, NOW_MS] {
            fixture.append(Records::plain(&[timestamp]).build()).unwrap();
        }
        // The highest bit of the maximum timestamp, apart from the sign.
        let (file, position, _) = batches(&fixture).swap_remove(1);
        fixture.disk.flip_bit(&file, position + 35, 6).unwrap();
        if is_reopened {
            fixture.reopen(false, Offset(2)).unwrap();
        }
        assert_eq!(run(fixture.log.apply_retention(Offset(2), NOW_MS)).unwrap(), 0);
        assert_eq!(run(fixture.log.apply_retention(Offset(2), 2 * NOW_MS)).unwrap(), 1);
    }
}

#[test]
fn a_corrupt_timestamp_does_not_hide_an_intact_timestamp_in_the_future() {
    let mut fixture = Fixture::new(LogConfig { retention_ms: Some(1000), ..small() });
    for timestamp in [3 * NOW_MS, NOW_MS] {
        fixture.append(Records::plain(&[timestamp]).build()).unwrap();
    }
    let (file, position, _) = batches(&fixture).swap_remove(1);
    fixture.disk.flip_bit(&file, position + 35, 6).unwrap();
    fixture.reopen(false, Offset(2)).unwrap();
    assert_eq!(run(fixture.log.apply_retention(Offset(2), 2 * NOW_MS)).unwrap(), 0);
    assert_eq!(run(fixture.log.apply_retention(Offset(2), 4 * NOW_MS)).unwrap(), 1);
}

#[test]
fn a_truncation_into_a_corrupt_batch_ends_the_log_before_it() {
    let fixture = filled();
    let (file, position, offset) = batches(&fixture).swap_remove(2);
    fixture.disk.flip_bit(&file, position + 16, 2).unwrap();
    assert_eq!(run(fixture.log.truncate_to(offset.next(), NOW_MS)).unwrap(), offset);
    assert!(check_all(&fixture.log).is_empty());
}

#[test]
fn a_read_that_has_skipped_a_gap_fails_although_the_repair_ends_meanwhile() {
    let fixture = filled();
    let intact = fixture.read_from(Offset::ZERO, 1000);
    let fetch_offset = fixture.log.segment_bounds(Offset::ZERO).1.unwrap();
    run(fixture.log.close(NOW_MS)).unwrap();
    run(fixture.disk.remove_file(&path(&format!("{:020}.log", fetch_offset.0)))).unwrap();
    let options =
        OpenOptions { leader_epoch: Some(LeaderEpoch(i32::MAX)), ..options(&small(), true) };
    let log = open(&fixture.disk, &fixture.health, options).unwrap();
    let request = ReadRequest::new(fetch_offset, Offset(100), 1);
    let before = run(log.read(&request)).unwrap();
    repair_all(&log, &intact);
    let is_served = |read| matches!(read, ReadOutcome::Slice(it) if it.check_no_gap().is_ok());
    assert_eq!([before, run(log.read(&request)).unwrap()].map(is_served), [false, true]);
}

/// Opens a replica after a crash, with the inventory and the high watermark of an earlier time.
fn recover_listed(fixture: &Fixture, listed: ListedSegments, recovery_point: Offset) -> Log {
    let options = OpenOptions {
        listed: Some(listed),
        recovery_point,
        high_watermark: fixture.log.log_end_offset(),
        leader_epoch: Some(LeaderEpoch(100)),
        ..options(&fixture.config, false)
    };
    open(&fixture.disk, &fixture.health, options).unwrap()
}

#[test]
fn the_inventory_refutes_a_slightly_grown_epoch_of_the_last_unflushed_batch() {
    for is_flipped in [true, false] {
        let fixture = filled();
        let (file, position, offset) = batches(&fixture).pop().unwrap();
        if is_flipped {
            fixture.disk.flip_bit(&file, position + 15, 0).unwrap();
        }
        let log = recover_listed(&fixture, fixture.log.list_segments(), Offset::ZERO);
        assert_eq!(log.log_end_offset() == offset, is_flipped);
        assert_eq!(log.latest_epoch(), fixture.log.latest_epoch());
    }
}

#[test]
fn deleted_segments_excuse_only_their_own_offsets() {
    for (compact, is_inventory_current, is_lost) in
        (0..8).map(|bits| (bits & 1 > 0, bits & 2 > 0, bits & 4 > 0))
    {
        let mut fixture = Fixture::new(LogConfig { compact, retention_ms: Some(1000), ..small() });
        for timestamp_ms in [1, 1, NOW_MS, NOW_MS, NOW_MS] {
            fixture.append(Records::plain(&[timestamp_ms; 2]).build()).unwrap();
            run(fixture.log.roll(NOW_MS)).unwrap();
        }
        run(fixture.log.flush(Offset(10), NOW_MS)).unwrap();
        let outdated = fixture.log.list_segments();
        assert_eq!(run(fixture.log.apply_retention(Offset(10), NOW_MS)).unwrap(), 2);
        if is_lost {
            run(fixture.disk.remove_file(&path("00000000000000000004.log"))).unwrap();
        }
        let listed = if is_inventory_current { fixture.log.list_segments() } else { outdated };
        let log = recover_listed(&fixture, listed, Offset(10));
        let expected = Vec::from_iter(is_lost.then_some(Offset(4)..Offset(6)));
        assert_eq!(log.missing(), expected, "{compact} {is_inventory_current}");
        assert_eq!(log.log_start_offset(), Offset(4));
    }
}

#[test]
fn cleaned_segments_excuse_only_their_own_offsets() {
    for (is_inventory_current, lost) in
        [(false, None), (true, None), (false, Some(6)), (true, Some(6)), (true, Some(4))]
    {
        let mut fixture = Fixture::new(LogConfig { compact: true, ..small() });
        // All batches have the same keys, so a cleaning leaves only the last one that it reaches.
        for _ in 0..4 {
            fixture.append(Records::plain(&[NOW_MS; 2]).build()).unwrap();
            run(fixture.log.roll(NOW_MS)).unwrap();
        }
        run(fixture.log.flush(Offset(8), NOW_MS)).unwrap();
        let outdated = fixture.log.list_segments();
        let map = MapLimits { bytes_max: 2400, load_factor: 1.0 };
        let settings = CleanerSettings { map, io_buffer_bytes: 100, segment_bytes_max: 1 };
        let range = fixture.log.compaction_summary(Offset(6)).cleaning_range(0, NOW_MS);
        let mut cleaner = Cleaner::new(settings, KeyHasher::new([9; 16]));
        run(cleaner.clean(&fixture.log, range, &Unhurried, NOW_MS)).unwrap();
        if let Some(offset) = lost {
            run(fixture.disk.remove_file(&path(&format!("{offset:020}.log")))).unwrap();
        }
        let listed = if is_inventory_current { fixture.log.list_segments() } else { outdated };
        let log = recover_listed(&fixture, listed, Offset(8));
        let ends = Vec::from_iter(log.missing().iter().map(|it| it.end.0));
        assert_eq!(ends, Vec::from_iter(lost.map(|it| it + 2)), "{is_inventory_current}");
    }
}

#[test]
fn an_unflushed_first_batch_of_a_leader_epoch_that_has_decayed_keeps_its_epoch() {
    for is_marker_outdated in [false, true] {
        let fixture = with_epochs(&[0, 0, 1, 2, 2]);
        if is_marker_outdated {
            replace_marker(&fixture, "0-0");
        }
        let intact = fixture.read_from(Offset::ZERO, 1000);
        for (file, position, _) in &batches(&fixture)[2..4] {
            fixture.disk.flip_bit(file, position + 16, 2).unwrap();
        }
        let log = recover_listed(&fixture, fixture.log.list_segments(), Offset::ZERO);
        assert_eq!(log.leader_epochs(), fixture.log.leader_epochs(), "{is_marker_outdated}");
        repair_all(&log, &intact);
    }
}

/// One batch per epoch in `epochs`, none of them flushed.
fn with_epochs(epochs: &[i32]) -> Fixture {
    let mut fixture = Fixture::new(LogConfig::default());
    for epoch in epochs {
        fixture.leader_epoch = LeaderEpoch(*epoch);
        fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
    }
    fixture
}

/// Opens a replica that has missed several elections. Nothing in it is known to be committed.
fn open_deposed(fixture: &Fixture, clean_stop: bool) -> Log {
    let options = OpenOptions {
        leader_epoch: Some(LeaderEpoch(100)),
        recovery_point: fixture.log.recovery_point(),
        listed: clean_stop.then(|| fixture.log.list_segments()),
        ..options(&fixture.config, clean_stop)
    };
    open(&fixture.disk, &fixture.health, options).unwrap()
}

#[test]
fn no_flipped_epoch_of_an_uncommitted_batch_changes_the_history() {
    for epochs in [&[0, 0][..], &[0, 1], &[0, 3], &[0, 1, 1], &[0, 0, 2], &[0, 1, 2, 7], &[5]] {
        let cases = (0..epochs.len()).flat_map(|index| (0..6).map(move |case| (index, case)));
        for (index, case) in cases {
            let (bit, clean_stop) = (case % 3, case >= 3);
            let fixture = with_epochs(epochs);
            if clean_stop {
                run(fixture.log.close(NOW_MS)).unwrap();
            }
            let (file, position, offset) = batches(&fixture).swap_remove(index);
            fixture.disk.flip_bit(&file, position + 15, bit).unwrap();
            let log = open_deposed(&fixture, clean_stop);
            let case = format!("{epochs:?}, batch {index}, bit {bit}, clean {clean_stop}");
            let end = log.log_end_offset();
            let is_last_cut = index + 1 == epochs.len() && end == offset && !clean_stop;
            assert!(end == fixture.log.log_end_offset() || is_last_cut, "{case}");
            let expected = with_epochs(&epochs[..end.0 as usize]).log.leader_epochs();
            assert_eq!(log.leader_epochs(), expected, "{case}");
        }
    }
}

#[test]
fn a_torn_append_does_not_hide_a_flipped_epoch_before_it() {
    let fixture = with_epochs(&[0, 0, 0]);
    let all = batches(&fixture);
    fixture.disk.flip_bit(&all[1].0, all[1].1 + 15, 0).unwrap();
    let file = run(fixture.disk.open(&all[2].0, crate::disk::OpenMode::Write)).unwrap();
    run(file.set_size(all[2].1 + 30)).unwrap();
    assert_eq!(open_deposed(&fixture, false).log_end_offset(), Offset(1));
}

fn replace_marker(fixture: &Fixture, epochs: &str) {
    let current = fixture.names().into_iter().find(|it| it.starts_with("klamm-epochs.")).unwrap();
    run(fixture.disk.rename(&path(&current), &path(&format!("klamm-epochs.{epochs}")))).unwrap();
}

#[test]
fn an_outdated_epoch_marker_costs_at_most_one_unflushed_batch() {
    for (epochs, marker, end) in [
        (&[0, 1, 1][..], "0-0", 3),
        (&[0, 0, 0], "0-0.5-1", 3),
        (&[0, 2, 2], "0-0.1-1", 3),
        (&[0, 0, 1], "0-0.1-2.4-3", 3),
        (&[0, 0, 1], "0-0", 2),
        (&[0, 0, 0], "0-0.5-1.6-2", 2),
    ] {
        let fixture = with_epochs(epochs);
        replace_marker(&fixture, marker);
        let lost = open_deposed(&fixture, false).lost().cloned();
        assert_eq!(lost.is_some_and(|lost| lost.kept_in.is_some()), end < 3);
        let log = open_deposed(&fixture, false);
        assert_eq!(log.leader_epochs(), with_epochs(&epochs[..end]).log.leader_epochs());
        assert_eq!(log.log_end_offset(), Offset(end as i64), "{epochs:?} {marker}");
    }
}

#[test]
fn the_checkpoint_or_the_inventory_overrules_an_outdated_epoch_marker() {
    for (is_saved, marker) in [(false, "0-0"), (true, "0-0.1-2")] {
        let fixture = with_epochs(&[0, 0, 2]);
        let mut listed = fixture.log.list_segments();
        if is_saved {
            run(fixture.log.flush(Offset(3), NOW_MS)).unwrap();
            listed.epochs.clear();
        }
        replace_marker(&fixture, marker);
        let options = OpenOptions {
            listed: Some(listed),
            leader_epoch: Some(LeaderEpoch(100)),
            ..options(&fixture.config, false)
        };
        let log = open(&fixture.disk, &fixture.health, options).unwrap();
        assert_eq!(log.log_end_offset(), Offset(3));
    }
}

#[test]
fn a_backup_below_the_recovery_point_keeps_the_epochs_that_its_checkpoint_lacks() {
    for (is_clean, last_count) in [(false, 1), (true, 1), (false, 3000), (true, 3000)] {
        let mut fixture = with_epochs(&[0]);
        fixture.restart();
        for epoch in [0, 1].into_iter().chain(vec![2; last_count]) {
            fixture.leader_epoch = LeaderEpoch(epoch);
            fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
        }
        let epochs = fixture.log.leader_epochs();
        fixture.reopen(is_clean, Offset(9999)).unwrap();
        assert_eq!(fixture.log.leader_epochs(), epochs, "{is_clean} {last_count}");
    }
}

#[test]
fn a_backup_that_ends_at_the_recovery_point_keeps_the_epoch_of_its_last_batch() {
    for is_clean in [false, true] {
        let mut fixture = with_epochs(&[0, 0]);
        fixture.restart();
        fixture.leader_epoch = LeaderEpoch(1);
        fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
        let options = OpenOptions {
            recovery_point: Offset(3),
            leader_epoch: Some(LeaderEpoch(1)),
            ..options(&fixture.config, is_clean)
        };
        let log = open(&fixture.disk, &fixture.health, options).unwrap();
        assert_eq!(log.leader_epochs(), fixture.log.leader_epochs(), "{is_clean}");
    }
}

/// A power failure has left two of ten committed batches, and the log would win an election.
#[test]
fn a_flipped_epoch_that_the_inventory_has_at_a_later_offset_does_not_enter_the_history() {
    let fixture = with_epochs(&[0, 0]);
    let mut listed = fixture.log.list_segments();
    listed.epochs.insert(Offset(10), LeaderEpoch(1));
    let (file, position, _) = batches(&fixture).swap_remove(1);
    fixture.disk.flip_bit(&file, position + 15, 0).unwrap();
    let log = recover_listed(&fixture, listed, Offset::ZERO);
    assert_eq!(log.leader_epochs(), fixture.log.leader_epochs());
}

#[test]
fn a_flipped_epoch_does_not_enter_the_history_of_a_log_below_its_recovery_point() {
    for index in 0..3 {
        let mut fixture = with_epochs(&[0, 0, 1, 1]);
        fixture.restart();
        let (file, position, _) = batches(&fixture).swap_remove(index);
        fixture.disk.flip_bit(&file, position + 15, 2).unwrap();
        let epochs = fixture.log.leader_epochs();
        fixture.reopen(false, Offset(9)).unwrap();
        assert_eq!(fixture.log.leader_epochs(), epochs, "{index}");
    }
}

#[test]
fn a_flipped_epoch_before_a_recovery_point_or_a_roll_starts_no_epoch() {
    for is_flushed in [true, false] {
        let mut fixture = with_epochs(&[0, 0]);
        if is_flushed {
            fixture.restart();
            fixture.leader_epoch = LeaderEpoch(2);
        } else {
            run(fixture.log.roll(NOW_MS)).unwrap();
        }
        fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
        let (file, position, _) = batches(&fixture).swap_remove(1);
        fixture.disk.flip_bit(&file, position + 15, 0).unwrap();
        assert_eq!(open_deposed(&fixture, false).leader_epochs(), fixture.log.leader_epochs());
    }
}

#[test]
fn a_log_has_one_epoch_marker_while_it_is_written() {
    let mut fixture = with_epochs(&Vec::from_iter(0..9));
    let markers = |fixture: &Fixture| {
        Vec::from_iter(fixture.names().into_iter().filter(|it| it.starts_with("klamm-epochs")))
    };
    assert_eq!(markers(&fixture), ["klamm-epochs.2-2.3-3.4-4.5-5.6-6.7-7.8-8"]);
    run(fixture.disk.remove_file(&path(&markers(&fixture)[0]))).unwrap();
    run(fixture.log.truncate_to(Offset(1), NOW_MS)).unwrap();
    for _ in 0..2 {
        fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
    }
    run(fixture.log.flush(Offset(3), NOW_MS)).unwrap();
    fixture.crash();
    assert_eq!(markers(&fixture), ["klamm-epochs.0-0.8-1"]);
    fixture.restart();
    assert!(markers(&fixture).is_empty());
}

#[test]
fn a_committed_last_batch_keeps_an_epoch_that_a_flipped_bit_has_lowered() {
    let fixture = with_epochs(&[0, 1]);
    let (file, position, _) = batches(&fixture).swap_remove(1);
    fixture.disk.flip_bit(&file, position + 15, 0).unwrap();
    let log = recover_listed(&fixture, fixture.log.list_segments(), Offset::ZERO);
    assert_eq!(log.leader_epochs(), fixture.log.leader_epochs());
    assert_eq!(log.log_end_offset(), Offset(2));
}
