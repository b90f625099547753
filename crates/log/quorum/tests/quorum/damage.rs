//! Damaged bytes in records that were on the disk long ago.

use std::path::Path;
use std::sync::Arc;

use protocol::ids::Offset;
use quorum::QuorumLogConfig;
use raft::SnapshotRetention;
use storage::disk::Disk;
use storage::disk::simulated::SimulatedDisk;

use crate::node::{LOG, at, commit, committed, format_standalone, read, start, start_with};
use crate::run;

/// Commits three records, with a snapshot after so many of them; flips a bit of the second record,
/// and takes the power away.
async fn damaged(simulated: &Arc<SimulatedDisk>, snapshot_after: Option<usize>) -> Arc<dyn Disk> {
    let disk: Arc<dyn Disk> = simulated.clone();
    format_standalone(disk.as_ref()).await.unwrap();
    let (quorum, epoch) = start(&disk).await;
    let segment = format!("{LOG}/00000000000000000000.log");
    let mut second = 0;
    for (index, record) in ["first", "second", "third"].into_iter().enumerate() {
        second = if index == 1 { read(disk.as_ref(), &segment).await.len() } else { second };
        let end_offset: Offset = commit(&quorum, epoch, &[record]).await;
        if snapshot_after == Some(index + 1) {
            let image = ["first", "second", "third"];
            quorum.snapshot(end_offset, &image[..=index], at(2)).await.unwrap();
        }
    }
    quorum.clean(at(3)).await.unwrap();
    drop(quorum);
    simulated.flip_bit(Path::new(&segment), second as u64 + 70, 0).unwrap();
    simulated.crash();
    disk
}

#[test]
fn a_damaged_record_is_reported_and_nothing_behind_it_is_cut() {
    let simulated = Arc::new(SimulatedDisk::new(1));
    run(async {
        let disk = damaged(&simulated, None).await;
        let segment = format!("{LOG}/00000000000000000000.log");
        let before = read(disk.as_ref(), &segment).await;
        let error = start_with(&disk, QuorumLogConfig::default()).await.unwrap_err();
        // After three records of the quorum's own and the first one.
        assert!(error.to_string().contains("__cluster_metadata-0 at offset 4"), "{error}");
        assert!(error.to_string().contains("klamm dump-log"), "{error}");
        assert_eq!(read(disk.as_ref(), &segment).await, before);
    });
}

#[test]
fn a_snapshot_replaces_a_damaged_record_before_it() {
    let simulated = Arc::new(SimulatedDisk::new(1));
    run(async {
        let disk = damaged(&simulated, Some(2)).await;
        let (quorum, _) = start(&disk).await;
        assert_eq!(committed(&quorum).await, ["first", "second", "third"]);
    });
}

#[test]
fn a_damaged_record_before_a_snapshot_takes_none_along_on_the_first_start_after_kafka() {
    let simulated = Arc::new(SimulatedDisk::new(1));
    run(async {
        let disk = damaged(&simulated, Some(2)).await;
        let written_by_klamm = format!("{LOG}/recovery-point-offset-checkpoint");
        disk.remove_file(Path::new(&written_by_klamm)).await.unwrap();
        let (quorum, _) = start(&disk).await;
        assert_eq!(committed(&quorum).await, ["first", "second", "third"]);
        assert_eq!((quorum.damaged().len(), quorum.lost()), (1, None));
    });
}

/// Damages the snapshot of this name.
async fn damage_snapshot(simulated: &SimulatedDisk, name: &str) {
    let path = format!("{LOG}/{name}.checkpoint");
    let size = read(simulated, &path).await.len();
    simulated.flip_bit(Path::new(&path), size as u64 / 2, 0).unwrap();
}

#[test]
fn the_log_replaces_a_damaged_snapshot() {
    let simulated = Arc::new(SimulatedDisk::new(1));
    run(async {
        let disk: Arc<dyn Disk> = simulated.clone();
        format_standalone(disk.as_ref()).await.unwrap();
        let (quorum, epoch) = start(&disk).await;
        let first = commit(&quorum, epoch, &["first"]).await;
        quorum.snapshot(first, ["first"], at(2)).await.unwrap();
        let second = commit(&quorum, epoch, &["second"]).await;
        let latest = quorum.snapshot(second, ["first", "second"], at(2)).await.unwrap();
        quorum.close().await.unwrap();
        damage_snapshot(&simulated, &latest.to_string()).await;
        let (quorum, _) = start(&disk).await;
        assert_eq!(committed(&quorum).await, ["first", "second"]);
        let damage = quorum.damaged_snapshot().unwrap().to_string();
        assert!(damage.contains(&latest.to_string()), "{damage}");
    });
}

#[test]
fn a_damaged_snapshot_that_nothing_replaces_is_reported() {
    let simulated = Arc::new(SimulatedDisk::new(1));
    run(async {
        let disk: Arc<dyn Disk> = simulated.clone();
        format_standalone(disk.as_ref()).await.unwrap();
        let config = QuorumLogConfig {
            segment_bytes: 200,
            retention: SnapshotRetention { bytes_max: Some(0), ms_max: None },
            ..QuorumLogConfig::default()
        };
        let (quorum, epoch) = start_with(&disk, config.clone()).await.unwrap();
        commit(&quorum, epoch, &["first"]).await;
        let end_offset = commit(&quorum, epoch, &["second"]).await;
        let latest = quorum.snapshot(end_offset, ["first", "second"], at(2)).await.unwrap();
        commit(&quorum, epoch, &["third"]).await;
        quorum.clean(at(20)).await.unwrap();
        quorum.close().await.unwrap();
        damage_snapshot(&simulated, &latest.to_string()).await;
        let error = start_with(&disk, config).await.unwrap_err();
        assert!(error.to_string().contains(&latest.to_string()), "{error}");
    });
}
