//! This test checks which checkpoints of the log remain when the disk is full.

use std::path::Path;

use protocol::ids::Offset;
use quorum::{CLUSTER_METADATA, Checkpoints};
use storage::disk::Disk;
use storage::disk::simulated::SimulatedDisk;

#[tokio::test]
async fn a_full_disk_keeps_no_offset_that_is_too_high() {
    let disk = SimulatedDisk::new(1);
    let directory = Path::new("log");
    disk.create_directories(directory).await.unwrap();
    let at = |offset| Checkpoints { recovery_point: Offset(offset), high_watermark: Offset(0) };
    at(100).save(&disk, CLUSTER_METADATA, directory, at(0)).await.unwrap();
    disk.set_capacity(Some(0));
    at(120).save(&disk, CLUSTER_METADATA, directory, at(100)).await.unwrap();
    assert_eq!(Checkpoints::load(&disk, CLUSTER_METADATA, directory).await.unwrap(), at(100));
    at(50).save(&disk, CLUSTER_METADATA, directory, at(100)).await.unwrap();
    assert_eq!(Checkpoints::load(&disk, CLUSTER_METADATA, directory).await.unwrap(), at(0));
}
