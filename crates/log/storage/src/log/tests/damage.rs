//! Files that hold what nobody wrote: bits that flipped below the recovery point, entries and names
//! that cannot be.

use super::formats::{FORMATS, written};
use super::repair::{check_all, path};
use super::*;
use crate::disk::OpenMode;
use crate::log::verification::{Fault, VerifyOptions, verify};
use fastrand::Rng;
use protocol::ErrorCode;
use protocol::records::{BatchHeader, BatchMut};

pub(super) fn write(fixture: &Fixture, name: &str, bytes: &[u8]) {
    let path = Path::new(DIRECTORY).join(name);
    let file = run(fixture.disk.open(&path, OpenMode::WriteOrCreate)).unwrap();
    run(file.set_size(0)).unwrap();
    run(file.write_at(&[bytes], 0)).unwrap();
}

/// Segments with everything in them: transactions, epochs, deleted records.
pub(super) fn filled(seed: u64) -> Fixture {
    let mut fixture = Fixture::with_seed(small(), seed);
    for round in 0..12 {
        fixture.leader_epoch = LeaderEpoch(round / 4);
        let fields = producer(3, 0, round);
        fixture.append(Records::of(fields, true).build()).unwrap();
        fixture.append(Records::plain(&[NOW_MS + i64::from(round); 3]).build()).unwrap();
        fixture.append_marker(fields, TransactionResult::Abort).unwrap();
        if round == 8 {
            run(fixture.log.flush(fixture.log.log_end_offset(), NOW_MS)).unwrap();
        }
    }
    fixture
}

pub(super) fn damage(fixture: &Fixture, numbers: &mut Rng) -> String {
    let names = fixture.names();
    let name = &names[numbers.usize(..names.len())];
    let mut bytes = fixture.content(name);
    let at = numbers.usize(..bytes.len().max(1));
    let kind = numbers.usize(..5);
    match kind {
        0 if !bytes.is_empty() => bytes[at] ^= 1 << numbers.usize(..8),
        1 => bytes.truncate(at),
        2 => bytes.extend((0..numbers.usize(1..=60)).map(|_| numbers.u8(..))),
        3 => bytes[at..].fill(numbers.u8(..2) * 255),
        _ => {
            let end = (at + 8).min(bytes.len());
            for byte in &mut bytes[at..end] {
                *byte = numbers.u8(..);
            }
        }
    }
    write(fixture, name, &bytes);
    format!("{name}: {kind} at {at}")
}

/// Reads all there is in every way; what is read must have been written.
fn check_reads(fixture: &Fixture, written: &BTreeMap<i64, Vec<u8>>, what: &str) {
    let log = &fixture.log;
    let (start, end) = (log.log_start_offset().0, log.log_end_offset().0);
    assert!(start <= end, "{what}");
    for offset in start..=end.min(start + 200) {
        let request = ReadRequest::new(Offset(offset), Offset(end), 1);
        let Ok(ReadOutcome::Slice(slice)) = run(log.read(&request)) else {
            continue;
        };
        let mut bytes = vec![0; slice.size];
        let read = run(slice.file.read_at(&mut bytes, slice.position)).unwrap();
        let Ok(batch) = BatchView::parse(&bytes[..read]) else {
            continue;
        };
        if batch.check_crc().is_err() {
            continue;
        }
        let header = batch.header();
        assert!(header.last_offset() >= offset, "{what}: read {offset}");
        // Neither the base offset nor the epoch is covered by the checksum.
        assert!(
            written.values().any(|known| known[21..] == bytes[21..read]),
            "{what}: read {offset}"
        );
    }
    for timestamp in [-1, 0, NOW_MS, NOW_MS + 5, i64::MAX] {
        let _ = run(log.offset_for_timestamp(timestamp));
    }
    let _ = run(log.max_timestamp());
    let _ = log.aborted_transactions(Offset(start), Offset(end));
    let _ = log.last_stable_offset(Offset(end));
}

fn batches(bytes: &[u8]) -> BTreeMap<i64, Vec<u8>> {
    let mut batches = BTreeMap::new();
    let mut rest = bytes;
    while let Ok(batch) = BatchView::parse(rest) {
        batches.insert(batch.header().base_offset, batch.bytes().to_vec());
        rest = &rest[batch.bytes().len()..];
    }
    batches
}

#[test]
fn damage_to_any_file_never_panics_and_never_makes_records_up() {
    for seed in 1..=300 {
        let mut numbers = Rng::with_seed(seed);
        let mut fixture = filled(1);
        let mut written = batches(&fixture.read_from(Offset(0), 1 << 20));
        run(fixture.log.advance_log_start(Offset(7))).unwrap();
        let is_clean = seed % 2 == 0;
        let recovery_point = fixture.log.recovery_point();
        if is_clean {
            run(fixture.log.close(NOW_MS)).unwrap();
        }
        let mut what = format!("seed {seed}, clean {is_clean}");
        for _ in 0..numbers.usize(1..=3) {
            what = format!("{what}, {}", damage(&fixture, &mut numbers));
        }
        let reopened = fixture.reopen(is_clean, recovery_point);
        assert!(reopened.is_ok(), "{what}: {}", reopened.unwrap_err());
        check_reads(&fixture, &written, &what);
        // Gone on with, what is acknowledged is read back.
        for sequence in 0..3 {
            let fields = producer(4, 0, sequence);
            let Ok(appended) = fixture.append(Records::of(fields, true).build()) else {
                break;
            };
            let _ = fixture.append_marker(fields, TransactionResult::Abort);
            let new = fixture.read_from(appended.first_offset, 1);
            written.extend(batches(&new));
        }
        let _ = run(fixture.log.roll(NOW_MS));
        let end = fixture.log.log_end_offset();
        if run(fixture.log.close(NOW_MS)).is_ok() && fixture.reopen(true, end).is_ok() {
            assert_eq!(fixture.log.log_end_offset(), end, "{what}");
            check_reads(&fixture, &written, &what);
        }
    }
}

/// Where the batches of the segments lie: file, position and bytes, by offset.
fn batches_in_files(fixture: &Fixture) -> Vec<(String, usize, i64, Vec<u8>)> {
    let mut found = Vec::new();
    for name in fixture.names() {
        if !name.ends_with(".log") {
            continue;
        }
        let content = fixture.content(&name);
        let mut position = 0;
        while let Ok(batch) = BatchView::parse(&content[position..]) {
            let offset = batch.header().base_offset;
            found.push((name.clone(), position, offset, batch.bytes().to_vec()));
            position += batch.bytes().len();
        }
        assert_eq!(position, content.len(), "{name} holds whole batches");
    }
    found
}

#[test]
fn a_damaged_byte_takes_no_sound_record_away_that_was_flushed() {
    let mut fixture = filled(1);
    let end = fixture.log.log_end_offset();
    run(fixture.log.close(NOW_MS)).unwrap();
    let batches = batches_in_files(&fixture);
    let files: BTreeMap<_, _> =
        fixture.names().into_iter().map(|name| (name.clone(), fixture.content(&name))).collect();
    let mut numbers = Rng::with_seed(7);
    for (number, (name, start, damaged, bytes)) in batches.iter().enumerate() {
        for at in 0..bytes.len() {
            let flipped = numbers.u8(1..);
            let is_clean = numbers.bool();
            let what = format!("{name}: {start} + {at} ^ {flipped:#x}, clean {is_clean}");
            let mut content = files[name].clone();
            content[start + at] ^= flipped;
            write(&fixture, name, &content);
            fixture.reopen(is_clean, end).unwrap();
            assert_eq!(fixture.content(name), content, "{what}");
            // No checksum covers an offset, and nothing follows that would belie the last one.
            let is_last = number + 1 == batches.len();
            if !is_last || at >= 8 {
                assert_eq!(fixture.log.log_end_offset(), end, "{what}");
            }
            for (_, _, offset, expected) in batches.iter().filter(|batch| batch.2 != *damaged) {
                let read = fixture.read(Offset(*offset), 1, end);
                assert_eq!(read.as_ref(), Some(expected), "{what}: read {offset}");
            }
            // The log can be gone on with.
            let appended = fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
            let read = fixture.read(appended.first_offset, 1, appended.last_offset.next());
            assert!(read.is_some(), "{what}");
            for name in fixture.names() {
                let path = Path::new(DIRECTORY).join(&name);
                run(fixture.disk.remove_file(&path)).unwrap();
            }
            for (name, content) in &files {
                write(&fixture, name, content);
            }
        }
    }
}

/// Calls `check` after each restart with a length that ends at a later batch, within one, or at the
/// end of its segment. It is given the other batches with their offsets, and the log end.
fn with_grown_lengths(is_clean: bool, check: impl Fn(&mut Fixture, &[(i64, &Vec<u8>)], Offset)) {
    // Without index entries, a start has to walk over all batches of the last segment.
    let mut fixture = Fixture::with_seed(LogConfig { index_interval_bytes: 1500, ..small() }, 1);
    for round in 0..16 {
        fixture.append(Records::plain(&[NOW_MS + round; 3]).build()).unwrap();
    }
    let end = fixture.log.log_end_offset();
    run(fixture.log.close(NOW_MS)).unwrap();
    let batches = batches_in_files(&fixture);
    let files: BTreeMap<_, _> =
        fixture.names().into_iter().map(|name| (name.clone(), fixture.content(&name))).collect();
    for (name, start, damaged, _) in &batches {
        let others = batches.iter().filter(|batch| batch.2 != *damaged);
        let others = Vec::from_iter(others.map(|batch| (batch.2, &batch.3)));
        let later = batches.iter().filter(|batch| batch.0 == *name && batch.1 > *start);
        for grown_end in later.flat_map(|it| [it.1 + 6, it.1 + 21, it.1 + it.3.len()]) {
            for name in fixture.names() {
                run(fixture.disk.remove_file(&Path::new(DIRECTORY).join(name))).unwrap();
            }
            files.iter().for_each(|(name, content)| write(&fixture, name, content));
            let (mut content, body) = (files[name].clone(), start + BatchHeader::LENGTH_OVERHEAD);
            content[body - 4..body].copy_from_slice(&((grown_end - body) as i32).to_be_bytes());
            write(&fixture, name, &content);
            fixture.reopen(is_clean, end).unwrap();
            check(&mut fixture, &others, end);
        }
    }
}

#[test]
fn a_length_that_has_grown_hides_no_batch() {
    for is_clean in [true, false] {
        with_grown_lengths(is_clean, |fixture, batches, end| {
            assert_eq!(fixture.log.log_end_offset(), end, "clean {is_clean}");
            for (offset, expected) in batches {
                assert_eq!(fixture.read(Offset(*offset), 1, end).as_ref(), Some(*expected));
            }
        });
    }
}

#[test]
fn a_length_that_has_grown_keeps_no_batch_from_a_truncation() {
    with_grown_lengths(true, |fixture, batches, _| {
        let (offset, last) = batches[batches.len() - 1];
        run(fixture.log.truncate_to(Offset(offset), NOW_MS)).unwrap();
        for name in fixture.names() {
            assert!(!fixture.content(&name).ends_with(last), "{name}");
        }
    });
}

pub(super) const FIRST: &str = "00000000000000000000.log";

/// Makes the batch at `start` of the first segment end at `end`.
fn grow_length(fixture: &Fixture, start: usize, end: usize) {
    let (mut content, body) = (fixture.content(FIRST), start + BatchHeader::LENGTH_OVERHEAD);
    content[body - 4..body].copy_from_slice(&((end - body) as i32).to_be_bytes());
    write(fixture, FIRST, &content);
}

pub(super) fn batch_of(offset: i64, producer: Option<ProducerFields>, value: &[u8]) -> Vec<u8> {
    let mut builder = BatchBuilder::new(BatchTemplate { producer, ..BatchTemplate::new(offset) });
    let timestamp_ms = NOW_MS + offset;
    let record = NewRecord { timestamp_ms, key: None, value: Some(value), headers: &[] };
    builder.append(&record).unwrap();
    builder.finish(&mut Compressor::new()).unwrap()
}

/// The batch that a producer of its own sends for `offset`. Its value is the next offset.
fn produced(offset: i64) -> Vec<u8> {
    let mut batch = batch_of(offset, Some(producer(offset, 0, 0)), &(offset + 1).to_be_bytes());
    BatchMut::parse(&mut batch).unwrap().set_base_offset(0);
    batch
}

/// A closed log of six batches with a snapshot at offset 3 only, an empty time index and an empty
/// leader epoch file. If `is_rolled`, an empty segment follows.
fn six_batches(is_rolled: bool) -> Fixture {
    let mut fixture = Fixture::new(LogConfig::default());
    for (offset, epoch) in (0..).zip([0, 0, 0, 1, 1, 2]) {
        fixture.leader_epoch = LeaderEpoch(epoch);
        fixture.append(produced(offset)).unwrap();
        if offset == 2 {
            fixture.restart();
        }
    }
    let name = "00000000000000000003.snapshot";
    let snapshot = fixture.content(name);
    if is_rolled {
        run(fixture.log.roll(NOW_MS)).unwrap();
    }
    run(fixture.log.close(NOW_MS)).unwrap();
    for name in fixture.names().iter().filter(|name| name.ends_with(".snapshot")) {
        run(fixture.disk.remove_file(&path(name))).unwrap();
    }
    write(&fixture, name, &snapshot);
    write(&fixture, "leader-epoch-checkpoint", &[]);
    write(&fixture, "00000000000000000000.timeindex", &[]);
    fixture
}

/// The state that a log derives from the batches of [`six_batches`], apart from that at offset 1.
fn derived_state(fixture: &mut Fixture) -> [String; 5] {
    let (log, end) = (&fixture.log, fixture.log.log_end_offset());
    let records = [0, 2, 3, 4, 5].map(|offset| fixture.read(Offset(offset), 1, end));
    let epochs = [0, 1, 2].map(|epoch| log.end_offset_for_epoch(LeaderEpoch(epoch)));
    let times = (log.segment_starts(), run(log.offset_for_timestamp(NOW_MS + 4)).unwrap());
    let retries = [0, 2, 3, 4, 5].map(|it| fixture.append(produced(it)).unwrap().first_offset);
    [
        format!("end {end}"),
        format!("records {records:?}"),
        format!("epochs {epochs:?}"),
        format!("timestamps {times:?}"),
        format!("retries {retries:?}"),
    ]
}

#[test]
fn a_length_that_has_grown_changes_nothing_that_is_derived_from_other_batches() {
    for (is_rolled, is_clean) in [(false, false), (false, true), (true, false), (true, true)] {
        let mut control = six_batches(is_rolled);
        let size = control.content(FIRST).len() / 6;
        control.reopen(is_clean, Offset(6)).unwrap();
        let expected = derived_state(&mut control);
        for count in 3..=6 {
            let what = format!("to batch {count}, rolled {is_rolled}, clean {is_clean}");
            let mut fixture = six_batches(is_rolled);
            grow_length(&fixture, size, count * size);
            fixture.reopen(is_clean, Offset(6)).unwrap();
            assert_eq!(derived_state(&mut fixture), expected, "{what}");
        }
    }
}

#[test]
fn scrubbing_and_verification_blame_only_the_batch_whose_length_has_grown() {
    for count in 3..=6 {
        let mut fixture = six_batches(false);
        fixture.reopen(true, Offset(6)).unwrap();
        run(fixture.log.close(NOW_MS)).unwrap();
        fixture.reopen(true, Offset(6)).unwrap();
        let size = fixture.content(FIRST).len() / 6;
        grow_length(&fixture, size, count * size);
        let ranges = check_all(&fixture.log).into_iter().flat_map(|damaged| damaged.ranges);
        let offsets = Vec::from_iter(ranges.map(|it| (it.offsets.start.0, it.offsets.end.0)));
        assert_eq!(offsets, [(1, 2)], "to batch {count}");
        let options = VerifyOptions {
            directory: PathBuf::from(DIRECTORY),
            log_start_offset: Offset(0),
            recovery_point: Offset(6),
            clean_stop: false,
            is_compacted: false,
        };
        let verified = run(verify(fixture.disk.as_ref(), &options)).unwrap().unwrap();
        let faults = Vec::from_iter(verified.findings.iter().map(|finding| &finding.fault));
        assert!(
            matches!(faults[..], [Fault::Batch { first: Offset(1), last: Some(Offset(1)), .. }]),
            "to batch {count}: {faults:?}"
        );
        assert_eq!(verified.batch_count, 5, "to batch {count}");
    }
}

#[test]
fn a_length_that_has_grown_hides_no_batch_of_any_format_or_behind_a_gap() {
    let formats = FORMATS.map(|format| written(&[format; 3]).0);
    let with_gaps = [0, 4, 8].map(|offset| batch_of(offset, None, &[])).concat();
    for bytes in formats.into_iter().chain([with_gaps]) {
        let mut fixture = Fixture::new(LogConfig { compact: true, ..LogConfig::default() });
        run(fixture.log.append_as_follower(&bytes, LeaderEpoch(0), NOW_MS)).unwrap();
        let expected = [4, 8].map(|offset| fixture.read(Offset(offset), 1, Offset(9)));
        grow_length(&fixture, 0, bytes.len());
        // Only the first batch was flushed for certain.
        fixture.reopen(false, Offset(1)).unwrap();
        assert_eq!(fixture.log.log_end_offset(), Offset(9));
        assert_eq!([4, 8].map(|offset| fixture.read(Offset(offset), 1, Offset(9))), expected);
    }
}

#[test]
fn a_batch_in_a_value_is_not_taken_for_one_that_a_length_hides() {
    // The real header lies across the end of the first bytes that are searched, or near it.
    for padding in [0, 65_350, 65_400, 70_000] {
        let value = [batch_of(1, None, b"embedded"), vec![7; padding]].concat();
        let bytes = [batch_of(0, None, &value), batch_of(1, None, b"real")].concat();
        for end in [bytes.len() - 9, bytes.len(), bytes.len() + 9] {
            let mut fixture = Fixture::new(LogConfig::default());
            run(fixture.log.append_as_follower(&bytes, LeaderEpoch(0), NOW_MS)).unwrap();
            run(fixture.log.close(NOW_MS)).unwrap();
            write(&fixture, "00000000000000000000.index", &[]);
            grow_length(&fixture, 0, end);
            fixture.reopen(true, Offset(2)).unwrap();
            let read = fixture.read(Offset(1), 1, Offset(2)).unwrap();
            assert!(read.ends_with(b"real\0"), "padding {padding}, end {end}");
        }
    }
}

#[test]
fn sound_records_behind_damage_that_was_not_flushed_are_kept() {
    let mut fixture = filled(1);
    let batches = batches_in_files(&fixture);
    let files: BTreeMap<_, _> =
        fixture.names().into_iter().map(|name| (name.clone(), fixture.content(&name))).collect();
    for (number, (name, start, damaged, bytes)) in batches.iter().enumerate() {
        let mut content = files[name].clone();
        content[start + bytes.len() - 2] ^= 4;
        write(&fixture, name, &content);
        fixture.reopen(false, Offset(0)).unwrap();
        assert_eq!(fixture.log.log_end_offset(), Offset(*damaged));
        let lost = fixture.log.lost().unwrap().clone();
        // With the files in its place, a log serves them.
        let restored = Path::new("restored-0");
        run(fixture.disk.create_directories(restored)).unwrap();
        assert_eq!(lost.kept_in.is_some(), number + 1 < batches.len());
        if let Some(kept_in) = lost.kept_in {
            run(fixture.disk.rename(&kept_in, restored)).unwrap();
            let clean = OpenOptions { directory: restored.into(), ..options(&small(), true) };
            fixture.log = open(&fixture.disk, &fixture.health, clean).unwrap();
            for (_, _, offset, expected) in &batches[number + 1..] {
                let read = fixture.read(Offset(*offset), 1, Offset(i64::MAX));
                assert_eq!(read.as_ref(), Some(expected), "{damaged}: read {offset}");
            }
        }
        for directory in [restored, Path::new(DIRECTORY)] {
            run(fixture.disk.remove_directory(directory)).unwrap();
        }
        run(fixture.disk.create_directories(Path::new(DIRECTORY))).unwrap();
        for (name, content) in &files {
            write(&fixture, name, content);
        }
    }
}

#[test]
fn a_log_whose_file_ends_within_a_flushed_batch_goes_on_before_that_batch() {
    for is_clean in [true, false] {
        let mut fixture = filled(1);
        let end = fixture.log.log_end_offset();
        run(fixture.log.close(NOW_MS)).unwrap();
        let batches = batches_in_files(&fixture);
        let (name, start, torn, bytes) = batches.last().unwrap();
        let content = fixture.content(name);
        for size in 1..bytes.len() {
            let what = format!("{size} bytes, clean {is_clean}");
            write(&fixture, name, &content[..start + size]);
            fixture.reopen(is_clean, end).unwrap();
            assert_eq!(fixture.log.log_end_offset(), Offset(*torn), "{what}");
            let (_, _, before, expected) = &batches[batches.len() - 2];
            assert_eq!(fixture.read(Offset(*before), 1, end).as_ref(), Some(expected), "{what}");
            let appended = fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
            assert_eq!(appended.first_offset, Offset(*torn), "{what}");
            assert!(fixture.read(appended.first_offset, 1, Offset(torn + 1)).is_some(), "{what}");
        }
    }
}

#[test]
fn records_that_a_full_disk_cannot_keep_elsewhere_stay_in_the_log() {
    let mut fixture = filled(1);
    let end = fixture.log.log_end_offset();
    let batches = batches_in_files(&fixture);
    let (name, start, damaged, bytes) = &batches[1];
    let mut content = fixture.content(name);
    content[start + bytes.len() - 2] ^= 4;
    write(&fixture, name, &content);
    fixture.disk.set_capacity(Some(0));
    fixture.reopen(false, Offset(0)).unwrap();
    assert_eq!((fixture.log.log_end_offset(), fixture.log.lost()), (end, None));
    assert_eq!(fixture.log.damaged().len(), 1);
    for (_, _, offset, expected) in batches.iter().filter(|batch| batch.2 != *damaged) {
        assert_eq!(fixture.read(Offset(*offset), 1, end).as_ref(), Some(expected));
    }
    // The next recovery would cut off what is appended before the recovery point is saved.
    fixture.disk.set_capacity(None);
    let refused = fixture.append(Records::plain(&[NOW_MS]).build()).unwrap_err();
    assert!(matches!(&refused, AppendError::Log(error) if error.is_disk_full()), "{refused}");
    fixture.save_recovery_point();
    fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
    fixture.reopen(false, end).unwrap();
    assert_eq!((fixture.log.log_end_offset(), fixture.log.lost()), (end.next(), None));
}

#[test]
fn segments_that_a_full_disk_cannot_keep_elsewhere_stay_in_the_log() {
    for remaining in [0, 30, usize::MAX] {
        let mut fixture = filled(1);
        let end = fixture.log.log_end_offset();
        let batches = batches_in_files(&fixture);
        let is_in_first = |batch: &&(String, usize, i64, Vec<u8>)| batch.0 == batches[0].0;
        let (name, start, damaged, bytes) = batches.iter().rfind(is_in_first).unwrap();
        let mut content = fixture.content(name);
        content[start + bytes.len() - 2] ^= 4;
        content.truncate(start.saturating_add(remaining));
        write(&fixture, name, &content);
        fixture.disk.set_capacity(Some(0));
        fixture.reopen(false, Offset(0)).unwrap();
        assert!(fixture.health.failure().is_none());
        assert_eq!((fixture.log.log_end_offset(), fixture.log.lost()), (end, None));
        assert_eq!(fixture.log.damaged().len(), 1, "{remaining} bytes remain");
        assert_eq!(fixture.content(name), content);
        for (_, _, offset, expected) in batches.iter().filter(|batch| batch.2 != *damaged) {
            assert_eq!(fixture.read(Offset(*offset), 1, end).as_ref(), Some(expected));
        }
    }
}

/// With a hole it would end where its leader ends, and count as in sync.
#[test]
fn a_replica_ends_at_the_damage_also_if_a_full_disk_cannot_keep_what_follows() {
    let batch_count = batches_in_files(&filled(1)).len();
    // No space at all, or a page, which the directory takes.
    for (number, has_page) in (0..batch_count).flat_map(|number| [(number, false), (number, true)])
    {
        let mut fixture = filled(1);
        let (name, start, damaged, bytes) = &batches_in_files(&fixture)[number];
        let mut content = fixture.content(name);
        content[start + bytes.len() - 2] ^= 4;
        write(&fixture, name, &content);
        fixture.disk.set_capacity(Some(u64::MAX));
        let space = run(fixture.disk.space(Path::new(DIRECTORY))).unwrap();
        let used_bytes = space.total_bytes - space.usable_bytes;
        fixture.disk.set_capacity(Some(if has_page { used_bytes + 4096 } else { 0 }));
        let replica = OpenOptions {
            leader_epoch: Some(LeaderEpoch(i32::MAX)),
            ..options(&fixture.config, false)
        };
        fixture.log = open(&fixture.disk, &fixture.health, replica).unwrap();
        assert_eq!(fixture.log.log_end_offset(), Offset(*damaged));
        assert!(fixture.log.damaged().is_empty() && fixture.health.failure().is_none());
        if !has_page {
            assert_eq!(fixture.log.lost().unwrap().has_deleted_sound, number + 1 < batch_count);
        }
        fixture.disk.set_capacity(None);
        fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
        fixture.reopen(false, Offset(0)).unwrap();
        assert_eq!(fixture.log.log_end_offset(), Offset(damaged + 1));
    }
}

#[test]
fn what_was_never_written_is_not_read_and_hides_no_batch() {
    const HOLE_END: u64 = 1 << 29;
    for has_batch_behind in [false, true] {
        let mut fixture = Fixture::new(LogConfig { preallocate: true, ..LogConfig::default() });
        for _ in 0..2 {
            fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
        }
        let bytes = fixture.read_from(Offset(0), 1 << 20);
        let (first, second) = bytes.split_at(bytes.len() / 2);
        let path = Path::new(DIRECTORY).join("00000000000000000000.log");
        let file = run(fixture.disk.open(&path, OpenMode::Write)).unwrap();
        run(file.set_size(first.len() as u64)).unwrap();
        run(file.set_size(1 << 30)).unwrap();
        if has_batch_behind {
            run(file.write_at(&[second], HOLE_END)).unwrap();
        }
        let before = fixture.disk.counters().reads;
        fixture.reopen(false, Offset(0)).unwrap();
        let reads = fixture.disk.counters().reads - before;
        assert!(reads < 200, "{reads} reads");
        assert_eq!(fixture.log.log_end_offset(), Offset(1));
        let kept_in = fixture.log.lost().unwrap().kept_in.clone();
        assert_eq!(kept_in.is_some(), has_batch_behind);
        if let Some(kept_in) = kept_in {
            let path = kept_in.join("00000000000000000001.log");
            let kept = run(fixture.disk.open(&path, OpenMode::Read)).unwrap();
            let mut bytes = vec![0; second.len()];
            run(kept.read_at(&mut bytes, HOLE_END - first.len() as u64)).unwrap();
            assert_eq!(bytes, second);
        }
    }
}

#[test]
fn a_damaged_offset_in_a_compacted_log_hides_no_other_batch() {
    let offsets: [i64; 8] = [890, 1000, 1050, 1060, 1070, 2000, 2010, 2020];
    let mut fixture = Fixture::new(LogConfig { compact: true, ..LogConfig::default() });
    run(fixture.log.truncate_fully_and_start_at(Offset(offsets[0]), NOW_MS)).unwrap();
    for offset in offsets {
        let mut batch = Records::plain(&[NOW_MS; 10]).build();
        BatchMut::parse(&mut batch).unwrap().set_base_offset(offset);
        run(fixture.log.append_as_follower(&batch, LeaderEpoch(0), NOW_MS)).unwrap();
    }
    let end = fixture.log.log_end_offset();
    run(fixture.log.close(NOW_MS)).unwrap();
    let name = "00000000000000000890.log";
    let sound = fixture.content(name);
    let size = sound.len() / offsets.len();
    let flipped = |damaged: usize| (0..63).map(move |bit| (damaged, offsets[damaged] ^ 1 << bit));
    for (damaged, offset) in (1..offsets.len()).flat_map(flipped).chain([(2, 922)]) {
        let mut content = sound.clone();
        content[damaged * size..][..8].copy_from_slice(&offset.to_be_bytes());
        write(&fixture, name, &content);
        fixture.reopen(true, end).unwrap();
        for (place, expected) in sound.chunks(size).enumerate().filter(|(at, _)| *at != damaged) {
            let read = fixture.read(Offset(offsets[place]), 1, end);
            let what = format!("{} as {offset}: {}", offsets[damaged], offsets[place]);
            assert!(read.as_deref() == Some(expected), "{what}");
        }
    }
}

#[test]
fn a_damaged_length_has_no_more_read_at_once_than_usual() {
    let mut fixture = Fixture::new(LogConfig::default());
    let records = || Records { value_bytes: 20_000, ..Records::plain(&[NOW_MS]) }.build();
    for _ in 0..200 {
        fixture.append(records()).unwrap();
    }
    let end = fixture.log.log_end_offset();
    run(fixture.log.close(NOW_MS)).unwrap();
    let name = "00000000000000000000.log";
    let path = Path::new(DIRECTORY).join(name);
    let file = run(fixture.disk.open(&path, OpenMode::Write)).unwrap();
    let length = run(file.size()).unwrap() as i32 - 5000;
    run(file.write_at(&[&length.to_be_bytes()], 8)).unwrap();
    fixture.reopen(true, end).unwrap();
    let request = ReadRequest::new(Offset(0), end, 1);
    run(fixture.log.read(&request)).unwrap_err();
    assert!(fixture.read(Offset(1), 1, end).is_some());
    let largest = fixture.disk.counters().largest_read_bytes;
    assert!(largest < 1 << 20, "{largest}");
}

#[test]
fn a_damaged_header_is_told_of_where_it_is_read() {
    let mut fixture = filled(1);
    let end = fixture.log.log_end_offset();
    run(fixture.log.close(NOW_MS)).unwrap();
    let batches = batches_in_files(&fixture);
    for (name, position, offset, _) in &batches {
        let sound = fixture.content(name);
        let mut content = sound.clone();
        content[position + 16] = 7;
        write(&fixture, name, &content);
        fixture.reopen(false, end).unwrap();
        let request = ReadRequest::new(Offset(*offset), end, 1);
        let error = run(fixture.log.read(&request)).unwrap_err();
        assert_eq!(error.error_code(), ErrorCode::CORRUPT_MESSAGE);
        let expected = *position as u64;
        assert!(
            matches!(error, LogError::Corrupt { position, .. } if position == expected),
            "{error}"
        );
        write(&fixture, name, &sound);
    }
}

#[test]
fn an_aborted_transaction_behind_the_log_end_is_not_believed() {
    let mut fixture = Fixture::new(small());
    let fields = producer(3, 0, 0);
    fixture.append(Records::of(fields, true).build()).unwrap();
    fixture.append_marker(fields, TransactionResult::Abort).unwrap();
    let expected = fixture.log.aborted_transactions(Offset(0), Offset(2));
    let name = "00000000000000000000.txnindex";
    fixture.restart_with(|fixture| {
        let mut bytes = fixture.content(name);
        bytes[18] = 0x10;
        write(fixture, name, &bytes);
    });
    assert_eq!(fixture.log.aborted_transactions(Offset(0), Offset(2)), expected);
    let fields = producer(3, 0, 1);
    fixture.append(Records::of(fields, true).build()).unwrap();
    fixture.append_marker(fields, TransactionResult::Abort).unwrap();
    assert_eq!(fixture.log.aborted_transactions(Offset(0), Offset(4)).len(), 2);
}

#[test]
fn a_follower_puts_offsets_that_are_far_apart_into_segments_of_their_own() {
    let mut fixture = Fixture::new(LogConfig { compact: true, ..small() });
    let mut batches = Vec::new();
    for at in [0, 1, 1 << 32, 1 << 40] {
        let mut batch = Records::plain(&[NOW_MS]).build();
        BatchMut::parse(&mut batch).unwrap().set_base_offset(at);
        batches.extend(batch);
    }
    let append = fixture.log.append_as_follower(&batches, LeaderEpoch(0), NOW_MS);
    run(append).unwrap();
    let end = fixture.log.log_end_offset();
    run(fixture.log.flush(end, NOW_MS)).unwrap();
    let recovery_point = Offset(0);
    fixture.reopen(false, recovery_point).unwrap();
    assert_eq!(fixture.log.log_end_offset(), end);
    assert_eq!(fixture.read_from(Offset(0), 1 << 20), batches);
}

#[test]
fn the_last_offsets_of_all_are_refused_and_not_passed() {
    let fixture = Fixture::new(small());
    for at in [i64::MAX, i64::MAX - 1] {
        let mut batch = Records::plain(&[NOW_MS]).build();
        BatchMut::parse(&mut batch).unwrap().set_base_offset(at);
        let append = fixture.log.append_as_follower(&batch, LeaderEpoch(0), NOW_MS);
        assert_eq!(run(append).is_ok(), at == i64::MAX - 1, "{at}");
    }
    let mut fixture = fixture;
    assert_eq!(fixture.log.log_end_offset(), Offset(i64::MAX));
    assert!(fixture.append(Records::plain(&[NOW_MS]).build()).is_err());
    fixture.restart();
    assert_eq!(fixture.log.log_end_offset(), Offset(i64::MAX));
}

#[test]
fn files_of_the_last_offset_of_all_are_opened_like_others() {
    for suffix in ["log", "log.swap", "index", "txnindex", "snapshot", "log.cleaned"] {
        for is_clean in [false, true] {
            let mut fixture = Fixture::new(small());
            fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
            run(fixture.log.close(NOW_MS)).unwrap();
            write(&fixture, &format!("{}.{suffix}", "09223372036854775807"), &[0; 24]);
            let _ = fixture.reopen(is_clean, Offset(1));
            let _ = fixture.append(Records::plain(&[NOW_MS]).build());
        }
    }
}

#[test]
fn producers_are_known_also_when_their_snapshots_were_taken_away() {
    let mut fixture = Fixture::new(small());
    let batch = Records::of(producer(3, 0, 0), true).build();
    fixture.append(batch.clone()).unwrap();
    fixture.restart_with(|fixture| {
        let snapshot = Path::new(DIRECTORY).join("00000000000000000001.snapshot");
        run(fixture.disk.remove_file(&snapshot)).unwrap();
    });
    assert_eq!(fixture.log.first_unstable_offset(), Some(Offset(0)));
    assert!(fixture.append(batch).unwrap().is_duplicate);
}

#[test]
fn records_behind_damage_are_found_by_their_time() {
    for damaged in [0, 1] {
        let mut fixture = Fixture::new(small());
        for at in 0..3 {
            let records = Records::plain(&[NOW_MS + at]).build();
            fixture.append(records).unwrap();
        }
        run(fixture.log.close(NOW_MS)).unwrap();
        let name = "00000000000000000000.log";
        let mut content = fixture.content(name);
        let size = content.len() / 3;
        content[damaged * size + 16] = 7;
        write(&fixture, name, &content);
        fixture.reopen(true, Offset(3)).unwrap();
        let found = run(fixture.log.offset_for_timestamp(NOW_MS + damaged as i64));
        assert_eq!(found.unwrap().unwrap().offset, Offset(damaged as i64 + 1));
    }
}

#[test]
fn leader_epochs_are_taken_from_the_batches_when_their_file_does_not_tell_them() {
    let name = "leader-epoch-checkpoint";
    for is_clean in [true, false] {
        for (content, is_malformed) in [("0\n3\n0 0\n1 2", true), ("nonsense", true), ("", false)] {
            let mut fixture = filled(1);
            let end = fixture.log.log_end_offset();
            run(fixture.log.close(NOW_MS)).unwrap();
            let sound = fixture.content(name);
            write(&fixture, name, content.as_bytes());
            fixture.reopen(is_clean, end).unwrap();
            assert_eq!(fixture.log.malformed_epochs().is_some(), is_malformed, "{content:?}");
            assert_eq!(fixture.content(name), sound, "{content:?}, clean {is_clean}");
            assert_eq!(fixture.log.latest_epoch(), Some((LeaderEpoch(2), Offset(40))));
            let ended = fixture.log.end_offset_for_epoch(LeaderEpoch(0));
            assert_eq!(ended, Some((LeaderEpoch(0), Offset(20))));
        }
    }
}

#[test]
fn aborted_transactions_are_found_again_also_while_the_disk_is_full() {
    for is_clean in [true, false] {
        let mut fixture = filled(1);
        let end = fixture.log.log_end_offset();
        let expected = fixture.log.aborted_transactions(Offset(0), end);
        run(fixture.log.close(NOW_MS)).unwrap();
        for name in fixture.names().iter().filter(|name| name.ends_with(".txnindex")) {
            let mut content = fixture.content(name);
            content[1] = 9;
            write(&fixture, name, &content);
        }
        fixture.disk.set_capacity(Some(0));
        // The second time as if the node had been killed.
        for _ in 0..2 {
            fixture.reopen(is_clean, end).unwrap();
            assert_eq!(fixture.log.aborted_transactions(Offset(0), end), expected);
        }
        fixture.disk.set_capacity(None);
        run(fixture.log.flush(end, NOW_MS)).unwrap();
        fixture.disk.crash();
        fixture.reopen(false, end).unwrap();
        assert_eq!(fixture.log.aborted_transactions(Offset(0), end), expected, "clean {is_clean}");
    }
}

#[test]
fn indexes_that_were_removed_are_made_again_with_all_that_they_told() {
    let mut fixture = filled(1);
    let end = fixture.log.log_end_offset();
    let expected = fixture.log.aborted_transactions(Offset(0), end);
    fixture.restart_with(|fixture| {
        for name in fixture.names().iter().filter(|name| name.ends_with("index")) {
            run(fixture.disk.remove_file(&Path::new(DIRECTORY).join(name))).unwrap();
        }
    });
    assert_eq!(fixture.log.aborted_transactions(Offset(0), end), expected);
}

#[test]
fn the_search_for_a_checksum_that_never_matches_does_not_read_the_whole_segment() {
    let reads = [8, 16].map(|mebibytes| {
        let mut bytes = [batch_of(0, None, b"damaged"), batch_of(1, None, b"sound")].concat();
        let mut fixture = Fixture::new(LogConfig::default());
        bytes.extend((2..2 + mebibytes).flat_map(|it| batch_of(it, None, &vec![0xff; 1 << 20])));
        run(fixture.log.append_as_follower(&bytes, LeaderEpoch(0), NOW_MS)).unwrap();
        run(fixture.log.close(NOW_MS)).unwrap();
        // The length grows by 1 GiB, and a record changes.
        fixture.disk.flip_bit(&path(FIRST), 8, 6).unwrap();
        fixture.disk.flip_bit(&path(FIRST), 65, 0).unwrap();
        fixture.reopen(true, Offset(2 + mebibytes)).unwrap();
        let before = fixture.disk.counters().reads;
        assert!(fixture.read(Offset(1), 1, Offset(2 + mebibytes)).unwrap().ends_with(b"sound\0"));
        fixture.disk.counters().reads - before
    });
    assert_eq!(reads[0], reads[1]);
}
