//! A quorum without faults of the disk, except for a full or a slow one.

use std::sync::Arc;
use std::time::Duration;

use protocol::ErrorCode;
use protocol::ids::{LeaderEpoch, Offset};
use quorum::{
    CLUSTER_METADATA, FormatOptions, InitialVoters, QuorumError, QuorumLogConfig, format,
};
use raft::{KraftVersion, ReplicaKey, SnapshotRetention, Voter, VoterSet};
use storage::disk::simulated::{Fault, Operation, SimulatedDisk, poll_once};
use storage::disk::{Disk, DiskErrorKind};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::node::{
    LOG, append, at, commit, committed, directory_id, endpoint, fetch_snapshot, format_options,
    format_standalone, open, resign, start, start_with,
};

async fn formatted() -> (Arc<SimulatedDisk>, Arc<dyn Disk>) {
    let simulated = Arc::new(SimulatedDisk::new(1));
    let disk: Arc<dyn Disk> = simulated.clone();
    format_standalone(disk.as_ref()).await.unwrap();
    (simulated, disk)
}

async fn names(disk: &dyn Disk) -> Vec<String> {
    let entries = disk.list(LOG.as_ref()).await.unwrap();
    entries.into_iter().map(|entry| entry.name).collect()
}

#[tokio::test(start_paused = true)]
async fn each_start_takes_the_next_epoch_and_finds_what_was_committed() {
    let (_, disk) = formatted().await;
    let mut expected = Vec::new();
    for number in 1..=3 {
        let (quorum, epoch) = start(&disk).await;
        assert_eq!(epoch, LeaderEpoch(number));
        assert_eq!(committed(&quorum).await, expected);
        let record = format!("of epoch {epoch}");
        commit(&quorum, epoch, &[&record]).await;
        expected.push(record);
        quorum.close().await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn voters_of_the_configuration_stand_in_the_log_when_the_version_is_raised() {
    let disk: Arc<dyn Disk> = Arc::new(SimulatedDisk::new(1));
    let options = FormatOptions { voters: InitialVoters::Static, ..format_options(1000) };
    format(disk.as_ref(), &options).await.unwrap();
    let configured = VoterSet::new([Voter::new(
        ReplicaKey { id: 1, directory_id: None },
        vec![endpoint(29093)],
    )]);
    let (quorum, task) = open(&disk, QuorumLogConfig::default(), configured).await.unwrap();
    assert_eq!(quorum.describe(at(4)), None, "it leads nothing yet");
    net::spawn(task.run(|| at(5)));
    let epoch = quorum.lead().await.unwrap();
    let end = quorum.log_end_offset();
    let early = quorum.raise_kraft_version(LeaderEpoch(0), end, at(5)).await;
    assert!(matches!(early, Err(QuorumError::NotLeader { .. })), "{early:?}");
    let described = quorum.describe(at(6)).unwrap();
    assert_eq!(described.voters[0].key.directory_id, None);
    assert_eq!(described.voters[0].log_end_offset, described.high_watermark);
    let raised = quorum.raise_kraft_version(epoch, end, at(6)).await.unwrap();
    quorum.committed(epoch, raised).await.unwrap();
    assert_eq!(quorum.kraft_version(), KraftVersion::One);
    quorum.close().await.unwrap();
    let (again, _) = start(&disk).await;
    let described = again.describe(at(9)).unwrap();
    let voter = &described.voters[0];
    assert_eq!(voter.key.directory_id, Some(directory_id()));
    assert_eq!(voter.endpoints, [endpoint(29093)]);
    assert_eq!((described.leader_id, voter.last_fetch_ms), (1, 9));
}

#[tokio::test(start_paused = true)]
async fn nothing_is_appended_in_another_epoch_or_at_another_offset() {
    let (_, disk) = formatted().await;
    let (quorum, epoch) = start(&disk).await;
    let end = quorum.log_end_offset();
    let stale = quorum.append(LeaderEpoch(epoch.0 - 1), end, &["x"], at(5)).await;
    assert!(matches!(stale, Err(QuorumError::NotLeader { .. })), "{stale:?}");
    // Records of the quorum itself come between two others.
    quorum.raise_kraft_version(epoch, end, at(5)).await.unwrap();
    let displaced = quorum.append(epoch, end, &["x"], at(5)).await;
    let Err(QuorumError::LogHasGrown { log_end_offset, .. }) = displaced else {
        panic!("{displaced:?}");
    };
    quorum.append(epoch, log_end_offset, &["y"], at(5)).await.unwrap();
    quorum.committed(epoch, quorum.log_end_offset()).await.unwrap();
    assert_eq!(committed(&quorum).await, ["y"]);
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_resigns_leads_again_and_acknowledges_nothing_of_its_last_epoch() {
    let (simulated, disk) = formatted().await;
    let (quorum, first) = start(&disk).await;
    commit(&quorum, first, &["a"]).await;
    simulated.stall();
    let appending = net::spawn({
        let quorum = Arc::clone(&quorum);
        async move {
            let end = append(&quorum, first, &["b"]).await;
            quorum.committed(first, end).await
        }
    });
    let resigning = net::spawn({
        let quorum = Arc::clone(&quorum);
        async move { resign(&quorum, first).await }
    });
    sleep(Duration::from_secs(5)).await;
    assert!(!appending.is_finished() && !resigning.is_finished());
    simulated.resume();
    let second = resigning.await.unwrap();
    assert_eq!(second, LeaderEpoch(first.0 + 1));
    let unacknowledged = appending.await.unwrap();
    assert!(
        matches!(unacknowledged, Err(QuorumError::NotLeader { .. })),
        "it resigned before the flush: {unacknowledged:?}"
    );
    let stale = quorum.append(first, quorum.log_end_offset(), &["c"], at(5)).await;
    assert!(matches!(stale, Err(QuorumError::NotLeader { .. })), "{stale:?}");
    commit(&quorum, second, &["d"]).await;
    assert_eq!(committed(&quorum).await, ["a", "b", "d"]);
}

#[tokio::test(start_paused = true)]
async fn a_full_disk_holds_up_an_election_until_there_is_space() {
    let (simulated, disk) = formatted().await;
    let (quorum, first) = start(&disk).await;
    simulated.set_capacity(Some(0));
    let electing = timeout(Duration::from_secs(60), resign(&quorum, first));
    assert!(electing.await.is_err());
    let refused = quorum.append(first, quorum.log_end_offset(), &["x"], at(5)).await;
    assert!(matches!(refused, Err(QuorumError::NotLeader { .. })), "{refused:?}");
    simulated.set_capacity(None);
    let second = quorum.lead().await.unwrap();
    assert!(second > first);
    commit(&quorum, second, &["a"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_flush_that_finds_no_space_is_tried_again() {
    let (simulated, disk) = formatted().await;
    let (quorum, first) = start(&disk).await;
    simulated.order_fault(Fault::new(
        Operation::Write,
        "leader-epoch-checkpoint.tmp",
        DiskErrorKind::NoSpace,
    ));
    let second = resign(&quorum, first).await;
    commit(&quorum, second, &["a"]).await;
    assert_eq!(committed(&quorum).await, ["a"]);
}

#[tokio::test(start_paused = true)]
async fn listeners_wait_for_what_is_committed_only() {
    let (simulated, disk) = formatted().await;
    let (quorum, task) =
        open(&disk, QuorumLogConfig::default(), VoterSet::default()).await.unwrap();
    let mut listener = quorum.listen(Offset(3));
    assert!(poll_once(listener.next()).is_none(), "nothing is committed before the start");
    net::spawn(task.run(|| at(5)));
    let epoch = quorum.lead().await.unwrap();
    let end = append(&quorum, epoch, &["a"]).await;
    simulated.stall();
    assert!(timeout(Duration::from_secs(9), listener.next()).await.is_err(), "not flushed");
    simulated.resume();
    quorum.committed(epoch, end).await.unwrap();
    assert!(poll_once(listener.next()).is_some());
    assert_eq!(listener.position(), Offset(4));
}

#[tokio::test(start_paused = true)]
async fn appends_that_come_together_share_a_flush() {
    let (simulated, disk) = formatted().await;
    let (quorum, epoch) = start(&disk).await;
    let before = simulated.counters().syncs;
    commit(&quorum, epoch, &["a"]).await;
    let single = simulated.counters().syncs - before;
    let mut commits = JoinSet::new();
    for (offset, record) in (quorum.log_end_offset().0..).zip(["b", "c", "d"]) {
        let quorum = Arc::clone(&quorum);
        commits.spawn(async move {
            let end = quorum.append(epoch, Offset(offset), &[record], at(5)).await?;
            quorum.committed(epoch, end).await
        });
    }
    for committed in commits.join_all().await {
        committed.unwrap();
    }
    assert_eq!(simulated.counters().syncs - before, 2 * single);
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_stands_for_the_log_before_it_which_retention_removes() {
    let (_, disk) = formatted().await;
    let config = QuorumLogConfig {
        segment_bytes: 200,
        retention: SnapshotRetention { bytes_max: Some(0), ms_max: None },
        file_delete_delay_ms: 10,
        ..QuorumLogConfig::default()
    };
    let (quorum, epoch) = start_with(&disk, config.clone()).await.unwrap();
    for record in ["a", "b", "c", "d"] {
        commit(&quorum, epoch, &[record]).await;
    }
    let refused = quorum.snapshot(Offset(99), ["x"], at(6)).await;
    assert!(matches!(refused, Err(QuorumError::SnapshotOffset { .. })), "{refused:?}");
    let inside = quorum.snapshot(Offset(2), ["x"], at(6)).await;
    assert!(matches!(inside, Err(QuorumError::SnapshotOffset { .. })), "{inside:?}");
    let first = quorum.snapshot(Offset(5), ["a+b"], at(6)).await.unwrap();
    assert_eq!(first.to_string(), "00000000000000000005-0000000001");
    assert_eq!(quorum.snapshot(Offset(5), ["z"], at(6)).await.unwrap(), first);
    assert_eq!(committed(&quorum).await, ["a+b", "c", "d"]);
    quorum.snapshot(Offset(6), ["a+b+c"], at(6)).await.unwrap();
    quorum.clean(at(20)).await.unwrap();
    assert_eq!(committed(&quorum).await, ["a+b+c", "d"]);
    let marked = names(disk.as_ref()).await;
    assert!(marked.contains(&format!("{first}.checkpoint.deleted")), "{marked:?}");
    quorum.clean(at(30)).await.unwrap();
    let left = names(disk.as_ref()).await;
    assert!(!left.iter().any(|name| name.ends_with(".deleted")), "{left:?}");
    assert!(!left.contains(&"00000000000000000000.log".to_owned()), "{left:?}");
    quorum.close().await.unwrap();
    // The snapshot has the voters now, and the log does not need them.
    let (again, _) = start_with(&disk, config).await.unwrap();
    assert_eq!(committed(&again).await, ["a+b+c", "d"]);
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_is_due_when_enough_was_committed() {
    let (_, disk) = formatted().await;
    let config = QuorumLogConfig { snapshot_bytes_max: 300, ..QuorumLogConfig::default() };
    let (quorum, epoch) = start_with(&disk, config).await.unwrap();
    assert!(!quorum.is_snapshot_due(at(5)));
    let high_watermark = commit(&quorum, epoch, &[&"x".repeat(200)]).await;
    assert!(quorum.is_snapshot_due(at(5)));
    quorum.snapshot(high_watermark, ["x"], at(6)).await.unwrap();
    assert!(!quorum.is_snapshot_due(at(6)));
}

/// Apache Kafka's followers would begin their log behind an empty snapshot.
#[tokio::test(start_paused = true)]
async fn a_snapshot_that_cannot_be_read_is_to_be_asked_for_again() {
    let (simulated, disk) = formatted().await;
    let (quorum, epoch) = start(&disk).await;
    let end_offset = commit(&quorum, epoch, &["a"]).await;
    let id = quorum.snapshot(end_offset, ["a"], at(6)).await.unwrap();
    simulated.order_fault(Fault::new(Operation::Open, ".checkpoint", DiskErrorKind::NoSpace));
    for expected in [ErrorCode::BROKER_NOT_AVAILABLE, ErrorCode::NONE] {
        assert_eq!(fetch_snapshot(&quorum, epoch, CLUSTER_METADATA, id).await, expected);
    }
}
