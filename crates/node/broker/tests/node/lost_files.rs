//! Files of a stopped broker are removed or changed, and it then leads again.

use super::cluster::SECOND;
use super::replicated::away::{append_in_transaction, append_record, end_transaction};
use super::replicated::{Cluster, append_to, configure, replica};
use super::scrubbing::{consume, findings, move_replica};
use super::*;
use controller::testing::pass;
use metadata::image::ConfigResource;
use partitions::testing::log_bytes_from;
use protocol::ids::Offset;
use protocol::records::{Batches, TransactionResult};
use replica::Acks;
use storage::disk::replace_whole;

/// Stops all brokers, broker 1 last, after writing five segments with two records each. Compaction
/// leaves a gap in each. Returns the batches from `start` on.
async fn stopped(policy: &str, start: i64) -> (Cluster, Vec<u8>) {
    let mut cluster = Cluster::start("log.cleaner.backoff.ms=1000").await;
    for key in [0, 0, 1, 1, 2, 2, 3, 3, 4, 4] {
        let mut batch =
            records::keyed_batch(BatchTemplate::new(0), &[key], Some(&[1; 300_000]), NOON_MS);
        let leader = replica(&cluster.brokers[cluster.leader()]).unwrap();
        if append_to(&leader, &mut batch, Acks::All).await.unwrap().0 % 2 == 1 {
            for node in &cluster.brokers {
                replica(node).unwrap().log().roll(NOON_MS).await.unwrap();
            }
        }
    }
    for (key, value) in [("segment.bytes", "1048576"), ("cleanup.policy", policy)] {
        configure(&cluster, ConfigResource::topic("t"), key, Some(value)).await;
    }
    pass(5 * SECOND).await;
    let mut intact = Vec::new();
    while let Some(node) = cluster.brokers.pop() {
        replica(&node).unwrap().log().advance_log_start(Offset(start)).await.unwrap();
        intact = batches(&node).await;
        node.stop().await;
    }
    (cluster, intact)
}

async fn batches(node: &Node) -> Vec<u8> {
    let replica = replica(node).unwrap();
    let (mut bytes, mut next) = (Vec::new(), replica.log().log_start_offset());
    while next < replica.log().log_end_offset() {
        bytes.extend(log_bytes_from(replica.log(), next).await);
        next = Offset(Batches::new(&bytes).last().unwrap().unwrap().header().next_offset());
    }
    bytes
}

async fn remove_segment(cluster: &Cluster, id: i32, offset: i64) {
    let path = format!("/data/t-0/{offset:020}.log");
    cluster.machines.disk(id).remove_file(Path::new(&path)).await.unwrap();
}

async fn start(cluster: &mut Cluster, ids: &[i32]) {
    for id in ids {
        cluster.brokers.push(cluster.machines.start(*id, "").await.unwrap());
    }
    pass(10 * SECOND).await;
    assert_eq!(cluster.registered().0, 1);
}

async fn assert_all_have(cluster: Cluster, expected: &[u8], case: &str) {
    for _ in 0..300 {
        if cluster.brokers.iter().all(|node| findings(node).is_empty()) {
            break;
        }
        pass(SECOND).await;
    }
    // A follower copies the restored records afterward, and no finding may return.
    pass(30 * SECOND).await;
    for node in &cluster.brokers {
        assert_eq!(findings(node), [], "{case}");
        assert!(batches(node).await == expected, "{case}");
    }
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn consumers_wait_for_a_missing_segment_also_after_another_restart() {
    for (policy, offset) in [("delete", 0), ("delete", 4), ("compact", 0), ("compact", 4)] {
        let case = format!("{policy}, segment {offset}");
        let (mut cluster, intact) = stopped(policy, 0).await;
        remove_segment(&cluster, 1, offset).await;
        start(&mut cluster, &[1]).await;
        cluster.brokers.pop().unwrap().stop().await;
        start(&mut cluster, &[1]).await;
        assert!(intact.starts_with(&consume(&cluster, 10).await), "{case}");
        assert_eq!(findings(&cluster.brokers[0]).len(), 1, "{case}");
        start(&mut cluster, &[2, 3]).await;
        assert!(consume(&cluster, 10).await == intact, "{case}");
        assert_all_have(cluster, &intact, &case).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_gap_follows_its_replica_to_another_log_directory() {
    let (mut cluster, intact) = stopped("compact", 0).await;
    remove_segment(&cluster, 1, 4).await;
    cluster.brokers.push(cluster.machines.start(1, "log.dirs=/data,/other").await.unwrap());
    assert!(move_replica(&cluster.brokers[0]).await);
    start(&mut cluster, &[2, 3]).await;
    assert_all_have(cluster, &intact, "").await;
}

#[tokio::test(start_paused = true)]
async fn missing_first_segments_are_restored_from_the_log_start_offset() {
    let (mut cluster, intact) = stopped("delete", 1).await;
    for offset in [0, 2] {
        remove_segment(&cluster, 1, offset).await;
    }
    start(&mut cluster, &[1, 2, 3]).await;
    assert_all_have(cluster, &intact, "").await;
}

#[tokio::test(start_paused = true)]
async fn missing_first_segments_are_restored_as_far_as_the_others_have_not_deleted_them() {
    for deleted in [3, 4] {
        let (mut cluster, intact) = stopped("delete", 0).await;
        for id in [2, 3] {
            let node = cluster.machines.start(id, "").await.unwrap();
            pass(SECOND).await;
            replica(&node).unwrap().log().advance_log_start(Offset(deleted)).await.unwrap();
            cluster.brokers.push(node);
        }
        for offset in [0, 2] {
            remove_segment(&cluster, 1, offset).await;
        }
        start(&mut cluster, &[1]).await;
        assert_all_have(cluster, &intact[intact.len() / 10 * deleted as usize..], "").await;
    }
}

#[tokio::test(start_paused = true)]
async fn consumers_pass_a_first_segment_that_all_replicas_lack() {
    for policy in ["delete", "compact"] {
        let (mut cluster, intact) = stopped(policy, 0).await;
        for id in 1..=3 {
            remove_segment(&cluster, id, 0).await;
        }
        start(&mut cluster, &[1, 2, 3]).await;
        assert!(consume(&cluster, 10).await == intact[intact.len() / 5..], "{policy}");
        assert_all_have(cluster, &intact[intact.len() / 5..], policy).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_corrupt_checkpoint_or_an_emptied_segment_costs_no_record() {
    for (path, content) in [
        ("/data/log-start-offset-checkpoint", "0\n1\nt 0 9\n"),
        ("/data/t-0/leader-epoch-checkpoint", "0\n1\n1 0\n"),
        ("/data/t-0/00000000000000000004.log", ""),
    ] {
        let (mut cluster, intact) = stopped("delete", 1).await;
        let disk = cluster.machines.disk(1).as_ref();
        replace_whole(disk, Path::new(path), content.as_bytes()).await.unwrap();
        start(&mut cluster, &[1, 2, 3]).await;
        cluster.until_in_sync(&[1, 2, 3]).await;
        assert_all_have(cluster, &intact, path).await;
    }
}

/// A repair copies 64 MiB at a time. The second transaction spans that limit, and a later part has
/// the tombstone of an earlier key.
#[tokio::test(start_paused = true)]
async fn a_large_compacted_segment_is_restored_with_its_aborted_transactions() {
    let mut cluster = Cluster::led_by_broker_1().await;
    configure(&cluster, ConfigResource::topic("t"), "cleanup.policy", Some("compact")).await;
    let (leader, value) = (&cluster.brokers[0], "v".repeat(1_000_000));
    for value in ["replaced", "kept"] {
        append_record(leader, "first", Some(value)).await;
    }
    replica(leader).unwrap().log().roll(NOON_MS).await.unwrap();
    cluster.until("it has a gap", |_| replica(leader).unwrap().log().cleaned_to().is_some()).await;
    for index in 0..80 {
        append_record(leader, &index.to_string(), Some(&value)).await;
        match index {
            2 | 60 => append_in_transaction(leader, "aborted", i32::from(index == 60)).await,
            3 | 70 => end_transaction(leader, TransactionResult::Abort, *b"END1").await,
            75 => _ = append_record(leader, "1", None).await,
            _ => {}
        }
    }
    let aborted = |node| replica(node).unwrap().log().aborted_transactions(Offset(0), Offset(99));
    let (intact, expected) = (batches(leader).await, aborted(leader));
    assert_eq!(expected.len(), 2);
    replica(leader).unwrap().log().roll(NOON_MS).await.unwrap();
    append_record(leader, "last", Some("v")).await;
    cluster.brokers.remove(0).stop().await;
    remove_segment(&cluster, 1, 2).await;
    cluster
        .machines
        .disk(1)
        .remove_file(Path::new("/data/t-0/00000000000000000002.snapshot"))
        .await
        .unwrap();
    let node = cluster.machines.start(1, "log.cleaner.enable=false").await.unwrap();
    pass(60 * SECOND).await;
    assert_eq!(findings(&node), []);
    assert!(batches(&node).await.starts_with(&intact));
    assert_eq!(replica(&node).unwrap().log().aborted_transactions(Offset(0), Offset(99)), expected);
    node.stop().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn segments_that_were_removed_to_free_space_are_restored_only_when_they_fit() {
    let (mut cluster, intact) = stopped("delete", 0).await;
    let disk = Arc::clone(cluster.machines.disk(1));
    disk.set_capacity(Some(1 << 30));
    let space = disk.space(Path::new("/data")).await.unwrap();
    // Removing 1.8 MB leaves 1 MB more than a tenth of the disk free.
    let (used_bytes, tenth) = ((1 << 30) - space.usable_bytes, space.total_bytes / 10);
    disk.set_capacity(Some(used_bytes + tenth - 800_000));
    for offset in [0, 2, 4] {
        remove_segment(&cluster, 1, offset).await;
    }
    start(&mut cluster, &[1, 2, 3]).await;
    pass(60 * SECOND).await;
    assert!(disk.space(Path::new("/data")).await.unwrap().usable_bytes > tenth + 800_000);
    let [finding] = findings(&cluster.brokers[0]).try_into().unwrap();
    assert!(finding.message.contains("klamm delete-records"), "{finding:?}");
    disk.set_capacity(None);
    assert_all_have(cluster, &intact, "with space").await;
}
