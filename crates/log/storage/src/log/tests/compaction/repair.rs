//! The cleaner and repaired segments.

use super::super::repair::{check_all, repair, replacements};
use super::*;

const FIRST: &str = "topic-0/00000000000000000000.log";

fn content(compacted: &CompactedLog) -> Vec<u8> {
    let content = crate::disk::read_whole(compacted.disk.as_ref(), Path::new(FIRST), 1 << 20);
    run(content).unwrap().unwrap()
}

#[test]
fn a_key_that_was_deleted_while_its_segment_was_damaged_stays_deleted() {
    let mut compacted = CompactedLog::new(compacted(), 1);
    for (key, value) in [(1, Some(1)), (1, None), (2, Some(2))] {
        compacted.append_records(&BatchTemplate::new(0), &[(key, value)]);
        compacted.roll();
    }
    let intact = content(&compacted);
    compacted.disk.flip_bit(Path::new(FIRST), 70, 0).unwrap();
    let damaged = check_all(&compacted.log).remove(0);
    compacted.clean();
    run(repair(&compacted.log, &damaged, &replacements(&damaged, &intact))).unwrap();
    compacted.now_ms += 5000;
    compacted.clean();
    assert_eq!(compacted.values().into_keys().collect::<Vec<_>>(), [Some(vec![2])]);
}

#[test]
fn a_moved_base_offset_between_gaps_costs_no_batch() {
    let mut compacted = CompactedLog::new(LogConfig { segment_bytes: 9000, ..compacted() }, 1);
    for key in [0, 0, 0, 1, 2, 0, 3, 0, 0, 4, 5, 0, 6, 0] {
        compacted.append_records(&BatchTemplate::new(0), &[(key, Some(key))]);
    }
    compacted.roll();
    compacted.clean();
    let (intact, values) = (content(&compacted), compacted.values());
    let batch_bytes = intact.len() / values.len();
    for (batch, bit) in (0..values.len()).flat_map(|batch| (0..5).map(move |bit| (batch, bit))) {
        let position = (batch * batch_bytes + 7) as u64;
        compacted.disk.flip_bit(Path::new(FIRST), position, bit).unwrap();
        match check_all(&compacted.log).into_iter().find(|it| !it.ranges.is_empty()) {
            Some(damaged) => {
                run(repair(&compacted.log, &damaged, &replacements(&damaged, &intact))).unwrap();
            }
            // It has moved within a gap.
            None => compacted.disk.flip_bit(Path::new(FIRST), position, bit).unwrap(),
        }
        assert_eq!(content(&compacted), intact, "batch {batch}, bit {bit}");
    }
}

#[test]
fn a_last_batch_whose_base_offset_has_grown_is_neither_cleaned_nor_served() {
    let mut compacted = CompactedLog::new(compacted(), 1);
    for key in 0..3 {
        compacted.append_records(&BatchTemplate::new(0), &[(key, Some(key))]);
        compacted.roll();
    }
    compacted.disk.flip_bit(Path::new(FIRST), 7, 1).unwrap();
    assert!(matches!(compacted.try_clean(), Some(Err(CleaningError::Damaged { .. }))));
    // The positions of recent batches are in memory, and their headers are not read.
    compacted.restart();
    let (fetch_offset, upper_bound) = (Offset(0), Offset(3));
    let request = ReadRequest::new(fetch_offset, upper_bound, 999);
    assert!(matches!(run(compacted.log.read(&request)), Err(LogError::Corrupt { .. })));
}

#[test]
fn the_marker_of_an_unreadable_batch_survives_until_the_repair() {
    let mut compacted = CompactedLog::new(compacted(), 1);
    let fields = producer(1, 0, 0);
    compacted.append_records(&transactional(fields), &[(1, Some(1))]);
    compacted.roll();
    compacted.append_marker(fields, TransactionResult::Abort);
    compacted.roll();
    let intact = content(&compacted);
    compacted.disk.break_sector(Path::new(FIRST), 0).unwrap();
    let error = compacted.try_clean().unwrap().unwrap_err();
    assert!(matches!(error, CleaningError::Log(LogError::Unreadable { .. })), "{error}");
    for _ in 0..2 {
        compacted.append_records(&BatchTemplate::new(0), &[(2, Some(2))]);
        compacted.roll();
        compacted.clean();
        compacted.now_ms += 5000;
    }
    let damaged = check_all(&compacted.log).remove(0);
    run(repair(&compacted.log, &damaged, &replacements(&damaged, &intact))).unwrap();
    assert_eq!(compacted.batches()[1].marker, Some(TransactionResult::Abort));
    assert_eq!(compacted.log.aborted_transactions(Offset(0), Offset(2)).len(), 1);
}
