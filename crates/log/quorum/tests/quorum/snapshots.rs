//! Snapshots reach a listener one batch at a time.

use std::path::Path;
use std::sync::Arc;

use protocol::ids::{LeaderEpoch, Offset};
use quorum::{Committed, Listener, Quorum, QuorumLogConfig};
use raft::{BATCH_BYTES_MAX, OffsetAndEpoch, SnapshotRetention};
use storage::disk::simulated::SimulatedDisk;
use storage::disk::{Disk, OpenMode};

use crate::node::{LOG, at, commit, format_standalone, start_with};

/// A quorum whose snapshot has two batches, and a listener that has received the first batch.
struct HalfRead {
    disk: Arc<SimulatedDisk>,
    quorum: Arc<Quorum>,
    epoch: LeaderEpoch,
    id: OffsetAndEpoch,
    listener: Listener,
}

fn large_record(byte: u8) -> Vec<u8> {
    vec![byte; BATCH_BYTES_MAX / 2]
}

async fn half_read() -> HalfRead {
    let disk = Arc::new(SimulatedDisk::new(1));
    format_standalone(disk.as_ref()).await.unwrap();
    let config = QuorumLogConfig {
        retention: SnapshotRetention { bytes_max: Some(0), ms_max: None },
        file_delete_delay_ms: 0,
        ..QuorumLogConfig::default()
    };
    let (quorum, epoch) = start_with(&(disk.clone() as Arc<dyn Disk>), config).await.unwrap();
    let end_offset = commit(&quorum, epoch, &["a"]).await;
    let id = quorum.snapshot(end_offset, [1, 2].map(large_record), at(1)).await.unwrap();
    let mut listener = quorum.listen(Offset::ZERO);
    assert_eq!(listener.next().await.unwrap(), Committed::SnapshotBegin(id));
    expect_record(&mut listener, &large_record(1)).await;
    HalfRead { disk, quorum, epoch, id, listener }
}

async fn expect_record(listener: &mut Listener, record: &[u8]) {
    let next = listener.next().await.unwrap();
    assert!(matches!(next, Committed::SnapshotRecords(records) if records.iter().eq([record])));
    assert_eq!(listener.position(), Offset::ZERO);
}

async fn expect_end(listener: &mut Listener, id: OffsetAndEpoch) {
    assert!(matches!(listener.next().await, Ok(Committed::SnapshotEnd(header)) if header.id == id));
    assert_eq!(listener.position(), id.offset);
}

#[tokio::test(start_paused = true)]
async fn the_position_advances_only_at_the_end_of_a_snapshot() {
    let HalfRead { id, mut listener, .. } = half_read().await;
    expect_record(&mut listener, &large_record(2)).await;
    expect_end(&mut listener, id).await;
}

#[tokio::test(start_paused = true)]
async fn a_later_snapshot_supersedes_a_snapshot_that_is_deleted_while_it_is_read() {
    let HalfRead { quorum, epoch, mut listener, .. } = half_read().await;
    let end_offset = commit(&quorum, epoch, &["b"]).await;
    let later = quorum.snapshot(end_offset, ["a+b"], at(2)).await.unwrap();
    quorum.clean(at(3)).await.unwrap();
    assert_eq!(listener.next().await.unwrap(), Committed::SnapshotBegin(later));
    expect_record(&mut listener, b"a+b").await;
    expect_end(&mut listener, later).await;
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_with_a_damaged_footer_never_ends() {
    let HalfRead { disk, id, mut listener, .. } = half_read().await;
    let path = Path::new(LOG).join(format!("{id}.checkpoint"));
    let size = disk.open(&path, OpenMode::Read).await.unwrap().size().await.unwrap();
    disk.flip_bit(&path, size - 1, 0).unwrap();
    expect_record(&mut listener, &large_record(2)).await;
    let error = listener.next().await.unwrap_err().to_string();
    assert!(error.contains(&id.to_string()), "{error}");
    assert_eq!(listener.position(), Offset::ZERO);
}
