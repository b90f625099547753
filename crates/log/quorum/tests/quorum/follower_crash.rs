//! The power of a follower is cut at every single operation while it takes over the log of another
//! leader, and again when it runs once more: it starts, and has what was committed.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use protocol::ids::{LeaderEpoch, Offset};
use raft::{
    KraftVersionRange, OffsetAndEpoch, ReplicaKey, SnapshotBuilder, SnapshotStart, Voter, VoterSet,
};
use storage::disk::simulated::{HaltingDisk, SimulatedDisk};
use storage::disk::{self, Disk};
use tokio::time::{sleep, timeout};

use crate::controllers::Controllers;
use crate::node::{LOG, committed, directory_id, endpoint, format_standalone, start};
use crate::{run, run_until_stuck};

/// Far more than a follower takes for anything here.
const LONG: Duration = Duration::from_secs(5);

async fn append(controllers: &Controllers, id: i32, record: &str) -> Offset {
    let quorum = controllers.quorum(id);
    let epoch = quorum.lead().await.unwrap();
    let end = quorum.log_end_offset();
    quorum.append(epoch, end, &[record], controllers.now()).await.unwrap()
}

async fn commit(controllers: &Controllers, id: i32, record: &str) -> Offset {
    let end_offset = append(controllers, id, record).await;
    let quorum = controllers.quorum(id);
    let epoch = quorum.lead().await.unwrap();
    quorum.committed(epoch, end_offset).await.unwrap();
    end_offset
}

/// Starts a controller; returns whether it has everything below an offset before it stops.
async fn catches_up(controllers: &mut Controllers, id: i32, end_offset: Offset) -> bool {
    let caught_up = async {
        controllers.start_one(id).await;
        let mut status = controllers.quorum(id).status();
        status.wait_for(|status| status.high_watermark >= Some(end_offset)).await.is_ok()
    };
    timeout(LONG, caught_up).await == Ok(true)
}

fn crash(controllers: &mut Controllers, id: i32) {
    match controllers.is_running(id) {
        true => controllers.crash(id),
        false => controllers.disk(id).crash(),
    }
}

/// Cuts the power of a former leader after so many operations; returns whether it had everything.
async fn cut_after(operations: u64, has_snapshot: bool) -> bool {
    let mut controllers = Controllers::start(&[1, 2, 3], 3).await;
    let (first, _) = controllers.leader(None).await;
    commit(&controllers, first, "a").await;
    controllers.cut_off(first, true);
    for _ in 0..9 {
        append(&controllers, first, "lost").await;
    }
    let (second, _) = controllers.leader(Some(first)).await;
    controllers.quorum(first).clean(controllers.now()).await.unwrap();
    crash(&mut controllers, first);
    controllers.cut_off(first, false);
    let mut expected = vec!["a"];
    let mut end_offset = Offset::ZERO;
    for record in ["b", "c", "d", "e"] {
        end_offset = commit(&controllers, second, record).await;
        expected.push(record);
        if has_snapshot && record == "c" {
            let quorum = controllers.quorum(second);
            quorum.snapshot(end_offset, &expected, controllers.now()).await.unwrap();
            quorum.clean(controllers.now()).await.unwrap();
        }
    }
    controllers.halt_after(first, Some(operations));
    let is_over = catches_up(&mut controllers, first, end_offset).await;
    crash(&mut controllers, first);
    controllers.halt_after(first, Some(operations % 97));
    catches_up(&mut controllers, first, end_offset).await;
    crash(&mut controllers, first);
    controllers.halt_after(first, None);
    let is_there = catches_up(&mut controllers, first, end_offset).await;
    assert!(is_there, "cut after {operations}");
    sleep(Duration::from_millis(1)).await;
    let found = committed(controllers.quorum(first)).await;
    assert_eq!(found, expected, "cut after {operations}");
    is_over
}

fn cut_everywhere(has_snapshot: bool) {
    let mut operations = 0;
    while !run(cut_after(operations, has_snapshot)) {
        operations += 1;
    }
    assert!(operations > 50, "only {operations} operations were tried");
}

#[test]
fn a_log_that_has_parted_is_cut_whenever_the_power_fails() {
    cut_everywhere(false);
}

#[test]
fn a_snapshot_takes_the_place_of_a_log_whenever_the_power_fails() {
    cut_everywhere(true);
}

/// The snapshot of another leader, which a follower has copied when its power fails.
async fn write_snapshot(disk: &dyn Disk) {
    let key = ReplicaKey { id: 1, directory_id: Some(directory_id()) };
    let kraft_versions = KraftVersionRange::SUPPORTED;
    let voter = Voter { key, endpoints: vec![endpoint(29093)], kraft_versions };
    let id = OffsetAndEpoch { offset: Offset(4), epoch: LeaderEpoch(9) };
    let begin = SnapshotStart {
        id,
        last_contained_log_timestamp_ms: 0,
        voters: Some(VoterSet::new([voter])),
    };
    let (mut builder, mut bytes) = SnapshotBuilder::begin(begin, 0).unwrap();
    bytes.extend(builder.push(b"all", 0).unwrap().unwrap_or_default());
    bytes.extend(builder.finish(0).unwrap());
    let path = format!("{LOG}/{id}.checkpoint");
    disk::replace_whole(disk, Path::new(&path), &bytes).await.unwrap();
}

/// Its former log was durable further than the new one is.
#[test]
fn a_log_that_a_start_has_cut_is_not_trusted_beyond_its_end() {
    for operations in 0..200 {
        let simulated = Arc::new(SimulatedDisk::new(operations));
        run(async {
            let disk: Arc<dyn Disk> = simulated.clone();
            format_standalone(disk.as_ref()).await.unwrap();
            let (quorum, epoch) = start(&disk).await;
            for _ in 0..9 {
                crate::node::commit(&quorum, epoch, &["lost"]).await;
            }
            quorum.close().await.unwrap();
            write_snapshot(disk.as_ref()).await;
        });
        let halting: Arc<dyn Disk> = Arc::new(HaltingDisk::new(&simulated, operations));
        run_until_stuck(async {
            let (quorum, epoch) = start(&halting).await;
            crate::node::commit(&quorum, epoch, &["b"]).await;
        });
        simulated.crash();
        run(async {
            let disk: Arc<dyn Disk> = simulated.clone();
            let found = committed(&start(&disk).await.0).await;
            assert_eq!(found[0], "all", "cut after {operations}");
        });
    }
}
