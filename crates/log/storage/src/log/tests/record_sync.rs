//! Syncs of the records alone, without their indexes and without the flush lock.

use super::*;
use crate::disk::DiskErrorKind;
use crate::disk::simulated::{Fault, Operation};

fn append(fixture: &mut Fixture, count: usize) {
    for _ in 0..count {
        fixture.append(Records::plain(&[NOW_MS]).build()).unwrap();
    }
}

#[test]
fn synced_records_survive_a_crash_with_their_segments_epochs_and_producers() {
    for seed in 0..200 {
        let config = LogConfig { preallocate: seed % 3 == 0, ..small() };
        let mut fixture = Fixture::with_seed(config, seed);
        for round in 0..3 {
            fixture.leader_epoch = LeaderEpoch(round);
            append(&mut fixture, seed as usize % 23);
            fixture.append(Records::of(producer(7, 0, round), false).build()).unwrap();
            run(fixture.log.sync_records()).unwrap();
        }
        let (end, epochs) = (fixture.log.synced_end_offset(), fixture.log.leader_epochs());
        assert_eq!((end, fixture.log.recovery_point()), (fixture.log.log_end_offset(), Offset(0)));
        let synced = fixture.read_from(Offset(0), 1 << 20);
        append(&mut fixture, 20);
        fixture.crash();
        assert!(fixture.read_from(Offset(0), 1 << 20).starts_with(&synced), "seed {seed}");
        assert_eq!(fixture.log.leader_epochs(), epochs, "seed {seed}");
        let retry = fixture.append(Records::of(producer(7, 0, 2), false).build()).unwrap();
        assert!(retry.is_duplicate, "seed {seed}");
        fixture.restart_with(Fixture::check_indexes);
    }
}

#[test]
fn appends_continue_during_a_sync_and_are_not_part_of_it() {
    let mut fixture = Fixture::new(small());
    append(&mut fixture, 1);
    fixture.disk.stall_syncs();
    let mut sync = pin!(fixture.log.sync_records());
    assert!(poll_once(&mut sync).is_none());
    let mut batch = Records::plain(&[NOW_MS]).build();
    run(fixture.log.append_as_leader(&mut batch, &APPEND, &mut fixture.codecs)).unwrap();
    fixture.disk.resume();
    run(sync).unwrap();
    assert_eq!(fixture.log.first_unsynced_offset(), Some(Offset(1)));
}

#[test]
fn a_sync_does_not_wait_for_the_flush_lock() {
    let mut fixture = Fixture::new(small());
    append(&mut fixture, 1);
    let _compacting = fixture.log.flushing.try_lock().unwrap();
    run(fixture.log.sync_records()).unwrap();
    assert_eq!(fixture.log.first_unsynced_offset(), None);
}

#[test]
fn records_that_replace_truncated_records_are_not_synced_yet() {
    let mut fixture = Fixture::new(small());
    append(&mut fixture, 3);
    run(fixture.log.sync_records()).unwrap();
    run(fixture.log.truncate_to(Offset(1), NOW_MS)).unwrap();
    append(&mut fixture, 1);
    assert_eq!(fixture.log.first_unsynced_offset(), Some(Offset(1)));
}

#[test]
fn a_sync_starts_again_after_a_truncation_or_a_rename() {
    for is_renamed in [false, true] {
        let mut fixture = Fixture::new(small());
        append(&mut fixture, 3);
        fixture.disk.stall_syncs();
        let mut sync = pin!(fixture.log.sync_records());
        assert!(poll_once(&mut sync).is_none());
        fixture.disk.resume();
        match is_renamed {
            true => run(fixture.log.rename_directory(Path::new("renamed-0"))).unwrap(),
            false => _ = run(fixture.log.truncate_to(Offset(1), NOW_MS)).unwrap(),
        }
        run(sync).unwrap();
        assert_eq!(fixture.log.synced_end_offset(), fixture.log.log_end_offset());
        assert!(fixture.health.failure().is_none());
    }
}

#[test]
fn a_failed_sync_takes_the_log_directory_offline() {
    for (operation, kind) in [
        (Operation::Sync, DiskErrorKind::NoSpace),
        (Operation::SyncDirectory, DiskErrorKind::NotFound),
    ] {
        let mut fixture = Fixture::new(small());
        append(&mut fixture, 1);
        fixture.disk.order_fault(Fault::new(operation, "", kind));
        assert!(run(fixture.log.sync_records()).is_err());
        assert!(fixture.health.failure().is_some());
        assert!(run(fixture.log.sync_records()).is_err());
        assert_eq!(fixture.log.synced_end_offset(), Offset(0));
    }
}
