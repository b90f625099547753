//! Truncations that save their records.

use super::*;
use crate::disk::simulated::{Fault, Operation};
use crate::disk::{DiskErrorKind, read_whole};
use crate::log::SavedKind::{Committed, Unconfirmed};

/// A log with the offsets 10 to 27 in three segments, and its bytes.
fn filled(seed: u64) -> (Fixture, Vec<u8>) {
    let mut fixture = Fixture::with_seed(LogConfig::default(), seed);
    run(fixture.log.truncate_fully_and_start_at(Offset(10), NOW_MS)).unwrap();
    for _ in 0..3 {
        run(fixture.log.roll(NOW_MS)).unwrap();
        for _ in 0..3 {
            fixture.append(Records::plain(&[NOW_MS; 2]).build()).unwrap();
        }
    }
    run(fixture.log.flush(fixture.log.log_end_offset(), NOW_MS)).unwrap();
    let bytes = fixture.read_from(Offset(10), 1 << 20);
    (fixture, bytes)
}

/// The bytes of the segments in each directory.
fn segments(fixture: &Fixture, directories: impl IntoIterator<Item = PathBuf>) -> Vec<u8> {
    let mut bytes = Vec::new();
    for directory in directories {
        let entries = run(fixture.disk.list(&directory)).unwrap();
        for entry in entries.iter().filter(|entry| entry.name.ends_with(".log")) {
            let path = directory.join(&entry.name);
            bytes.extend(run(read_whole(fixture.disk.as_ref(), &path, 1 << 20)).unwrap().unwrap());
        }
    }
    bytes
}

fn kept_and_saved(fixture: &Fixture) -> Vec<u8> {
    let saved = run(fixture.log.saved_records()).unwrap().into_iter().map(|it| it.path);
    segments(fixture, [PathBuf::from(DIRECTORY)].into_iter().chain(saved))
}

#[test]
fn the_log_and_the_saved_segments_together_have_every_batch_once() {
    for offset in 5..=28 {
        let (mut fixture, bytes) = filled(1);
        let saved = run(fixture.log.truncate_and_save(Offset(offset), Committed, NOW_MS)).unwrap();
        fixture.crash();
        let end = if offset < 10 { offset } else { offset / 2 * 2 };
        assert_eq!(fixture.log.log_end_offset(), Offset(end));
        assert_eq!(kept_and_saved(&fixture), bytes, "{offset}");
        assert_eq!((saved.is_some(), fixture.log.has_saved_records()), (offset < 28, offset < 28));
    }
}

#[test]
fn a_crash_at_any_operation_loses_no_batch() {
    let operations = [
        Operation::Open,
        Operation::Write,
        Operation::Sync,
        Operation::Rename,
        Operation::SyncDirectory,
    ];
    for operation in operations {
        for successes_before in 0.. {
            let (fixture, bytes) = filled(successes_before);
            let (path_suffix, kind) = (String::new(), DiskErrorKind::Failed);
            fixture.disk.order_fault(Fault { operation, path_suffix, successes_before, kind });
            let truncated = run(fixture.log.truncate_and_save(Offset(12), Committed, NOW_MS));
            fixture.disk.crash();
            let found = kept_and_saved(&fixture);
            for batch in protocol::records::Batches::new(&bytes) {
                let batch = batch.unwrap().bytes();
                let is_found = found.windows(batch.len()).any(|window| window == batch);
                assert!(is_found, "{operation:?} {successes_before}");
            }
            if truncated.is_ok() {
                break;
            }
        }
    }
}

#[test]
fn a_full_disk_leaves_the_log_unchanged_until_there_is_space() {
    let (fixture, bytes) = filled(1);
    fixture.disk.set_capacity(Some(0));
    let truncate = || run(fixture.log.truncate_and_save(Offset(12), Committed, NOW_MS));
    assert!(truncate().unwrap_err().is_disk_full());
    assert_eq!(fixture.read_from(Offset(10), 1 << 20), bytes);
    assert_eq!(run(fixture.log.saved_records()).unwrap(), []);
    fixture.disk.set_capacity(None);
    let (operation, kind) = (Operation::Rename, DiskErrorKind::NoSpace);
    let path_suffix = String::new();
    fixture.disk.order_fault(Fault { operation, path_suffix, successes_before: 1, kind });
    assert!(truncate().unwrap_err().is_disk_full());
    assert_eq!(segments(&fixture, [PathBuf::from(DIRECTORY)]), bytes);
    truncate().unwrap();
    assert_eq!(kept_and_saved(&fixture), bytes);
}

#[test]
fn truncations_at_the_same_time_have_directories_of_their_own() {
    let (fixture, _) = filled(1);
    for (offset, kind) in [(20, Unconfirmed), (12, Unconfirmed), (10, Committed)] {
        run(fixture.log.truncate_and_save(Offset(offset), kind, NOW_MS)).unwrap();
    }
    let saved = run(fixture.log.saved_records()).unwrap();
    let first_offsets: Vec<_> = saved.iter().map(|it| it.first_offset.unwrap().0).collect();
    assert_eq!(first_offsets, [10, 20, 12]);
    run(fixture.log.remove_saved_records(saved[0].name)).unwrap();
    assert_eq!(run(fixture.log.saved_records()).unwrap(), saved[1..]);
}
