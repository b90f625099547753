//! The evidence of lost logs: the inventory, and the marker of an incomplete log.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use protocol::Uuid;
use protocol::ids::Offset;
use storage::config::LogConfig;
use storage::directories::{LogDirectories, TopicIdPartition};
use storage::disk::simulated::SimulatedDisk;
use storage::disk::{Disk, OpenMode};

use crate::node::{
    NOW_MS, Node, PATHS, append, claim, config, configured, settings, topic_partition, write,
};
use crate::run;
use storage::directories::ReplicatedLog;

const REPLICATED: ReplicatedLog =
    ReplicatedLog { leader_epoch: protocol::ids::LeaderEpoch(0), directory: None };

const ID: TopicIdPartition = TopicIdPartition { topic_id: Uuid::from_u128(500), partition: 0 };

/// A node with an inventory and without logs.
async fn started() -> (Arc<SimulatedDisk>, Arc<dyn Disk>, Node) {
    let simulated = Arc::new(SimulatedDisk::new(1));
    let disk: Arc<dyn Disk> = simulated.clone();
    let node = Node::start(&disk).await;
    assert!(!is_never_written(&node.logs).await, "there is no evidence yet");
    node.logs.reset_inventory(BTreeSet::new(), &BTreeSet::new()).await;
    (simulated, disk, node)
}

/// Loads the logs as those of replicated partitions.
async fn load(disk: &Arc<dyn Disk>, paths: &[&str]) -> LogDirectories {
    let configured: Vec<_> = paths.iter().map(|path| configured(Path::new(path))).collect();
    let claimed = claim(disk, &configured).await.unwrap();
    claimed.load(settings(), &|_| config(), &|_| Some(REPLICATED), NOW_MS).await.unwrap().0
}

async fn is_never_written(logs: &LogDirectories) -> bool {
    logs.inventory().await.has_never_had_records(ID, &topic_partition("t-0"))
}

#[test]
fn a_log_that_was_listed_or_lost_is_never_taken_for_a_new_one() {
    run(async {
        let (simulated, disk, _node) = started().await;
        simulated.crash();
        let logs = load(&disk, &PATHS).await;
        assert!(is_never_written(&logs).await);
        logs.reset_inventory([ID].into(), &BTreeSet::new()).await;
        simulated.crash();
        assert!(!is_never_written(&load(&disk, &PATHS).await).await);

        let (simulated, disk, node) = started().await;
        let partition = node.create("t-0", 500).await.unwrap();
        node.logs.add_to_inventory(&partition).await.unwrap();
        disk.remove_directory(&partition.log().directory()).await.unwrap();
        simulated.kill();
        assert!(!is_never_written(&load(&disk, &PATHS).await).await);
    });
}

#[test]
fn the_inventory_proves_nothing_without_the_files_of_all_directories() {
    run(async {
        let (simulated, disk, _node) = started().await;
        simulated.kill();
        assert!(!is_never_written(&load(&disk, &PATHS[..1]).await).await);
        simulated.kill();
        write(disk.as_ref(), &format!("{}/klamm-log-inventory", PATHS[1]), "0\n3\n").await;
        assert!(!is_never_written(&load(&disk, &PATHS).await).await);
    });
}

/// Apache Kafka does not update the inventory while it has the directory.
#[test]
fn a_checkpointed_high_watermark_outweighs_the_inventory() {
    run(async {
        let (simulated, disk, _node) = started().await;
        simulated.kill();
        let checkpoint = format!("{}/replication-offset-checkpoint", PATHS[0]);
        write(disk.as_ref(), &checkpoint, "0\n1\nt 0 7\n").await;
        assert!(!is_never_written(&load(&disk, &PATHS).await).await);
    });
}

#[test]
fn the_high_watermark_proves_a_lost_tail_if_every_record_is_flushed() {
    for (flush_messages, is_marked) in [(Some(1), true), (None, false)] {
        run(async {
            let (simulated, disk, node) = started().await;
            node.create("t-0", 500).await.unwrap();
            node.logs.checkpoint_high_watermarks(&|_| Some(Offset(2))).await;
            simulated.crash();
            let claimed = claim(&disk, &PATHS.map(|path| configured(Path::new(path)))).await;
            let config = |_: &_| LogConfig { flush_messages, ..config() };
            let loaded =
                claimed.unwrap().load(settings(), &config, &|_| Some(REPLICATED), NOW_MS).await;
            assert_eq!(loaded.unwrap().0.partitions()[0].is_incomplete(), is_marked);
        });
    }
}

#[test]
fn a_lost_tail_is_marked_durably_unless_a_truncation_explains_it() {
    // Whether the stop is clean, the checkpointed high watermark, and whether the log is marked.
    for (is_clean, high_watermark, is_marked) in
        [(true, 0, true), (false, 2, true), (false, 1, false)]
    {
        run(async {
            let (simulated, disk, node) = started().await;
            let partition = node.create("t-0", 500).await.unwrap();
            append(&partition, "a").await;
            let size = partition.log().size_bytes();
            append(&partition, "b").await;
            partition.log().flush(Offset(2), NOW_MS).await.unwrap();
            node.logs.checkpoint_recovery_points().await;
            node.logs.checkpoint_high_watermarks(&|_| Some(Offset(high_watermark))).await;
            if is_clean {
                node.logs.close(None, &|_| None, NOW_MS).await;
            }
            let path = partition.log().directory().join("00000000000000000000.log");
            let segment = disk.open(&path, OpenMode::Write).await.unwrap();
            segment.set_size(size).await.unwrap();
            segment.sync().await.unwrap();
            for _ in 0..2 {
                simulated.crash();
                let logs = load(&disk, &PATHS).await;
                assert_eq!(logs.partitions()[0].is_incomplete(), is_marked);
            }
        });
    }
}

#[test]
fn the_marker_moves_with_its_log_until_it_is_removed() {
    run(async {
        let (simulated, disk, node) = started().await;
        let partition = node.create("t-0", 500).await.unwrap();
        node.logs.set_incomplete(&partition, true).await.unwrap();
        node.begin_move("t-0", 1).await;
        node.finish_move("t-0").await;
        simulated.crash();
        let logs = load(&disk, &PATHS).await;
        assert!(logs.partitions()[0].is_incomplete());
        logs.set_incomplete(&logs.partitions()[0], false).await.unwrap();
        simulated.crash();
        assert!(!load(&disk, &PATHS).await.partitions()[0].is_incomplete());
    });
}
