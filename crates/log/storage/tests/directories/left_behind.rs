//! The saved records of a replica that leaves its log directory.

use std::path::Path;
use std::sync::Arc;

use protocol::Uuid;
use storage::directories::create_directory;
use storage::disk::simulated::{Fault, Operation};
use storage::disk::{Disk, DiskErrorKind, replace_whole};

use crate::node::{NOW_MS, Node, PATHS, append, list, read, values};
use crate::{disk, run};

const KEPT: [&str; 3] = ["cut-off.1", "truncated-committed.5", "truncated-undecided.6"];
const UNIQUE: u128 = 77;

/// Starts a node whose partition `t-0` has one record, and saved records of every kind.
async fn with_saved_records(disk: &Arc<dyn Disk>) -> Node {
    let node = Node::start(disk).await;
    let partition = node.create("t-0", 1001).await.unwrap();
    append(&partition, "a").await;
    for name in KEPT.into_iter().chain(["truncated.7", "replaced.8"]) {
        let path = partition.log().directory().join(name);
        create_directory(disk.as_ref(), &path).await.unwrap();
        replace_whole(disk.as_ref(), &path.join("0.log"), name.as_bytes()).await.unwrap();
    }
    node
}

async fn check_kept(node: &Node, disk: &dyn Disk) {
    node.remove_due(i64::MAX).await;
    let stray = format!("{}/t-0.{UNIQUE:032x}-stray", PATHS[0]);
    assert_eq!(list(disk, &stray).await, KEPT);
    for name in KEPT {
        assert_eq!(read(disk, &format!("{stray}/{name}/0.log")).await.unwrap(), name);
    }
    let found = node.logs.left_behind(&node.logs.directories()[0]).await.unwrap();
    let paths = Vec::from_iter(found.into_iter().map(|records| records.path));
    assert_eq!(paths, KEPT.map(|name| Path::new(&stray).join(name)));
}

#[test]
fn a_move_keeps_the_saved_records() {
    let (_, disk) = disk();
    run(async {
        let node = with_saved_records(&disk).await;
        node.begin_move("t-0", UNIQUE).await;
        node.finish_move("t-0").await;
        check_kept(&node, disk.as_ref()).await;
    });
}

#[test]
fn a_reassignment_keeps_the_saved_records_despite_a_crash() {
    let (simulated, disk) = disk();
    run(async {
        let node = with_saved_records(&disk).await;
        let (partition, unique) = (node.find("t-0").unwrap(), Uuid::from_u128(UNIQUE));
        node.logs.delete_reassigned(&partition, unique, NOW_MS).await.unwrap();
        simulated.crash();
        drop((node, partition));
        check_kept(&Node::start(&disk).await, disk.as_ref()).await;
    });
}

#[test]
fn the_deletion_of_a_topic_deletes_the_saved_records() {
    let (_, disk) = disk();
    run(async {
        let node = with_saved_records(&disk).await;
        let partition = node.find("t-0").unwrap();
        node.logs.delete(&partition, Uuid::from_u128(UNIQUE), NOW_MS).await.unwrap();
        node.remove_due(i64::MAX).await;
        let names = list(disk.as_ref(), PATHS[0]).await;
        assert!(!names.iter().any(|name| name.starts_with("t-0")), "{names:?}");
    });
}

#[test]
fn a_partition_from_a_lower_layer_of_overlayfs_is_moved_and_deleted() {
    let (simulated, disk) = disk();
    let refuse = |name: &str| {
        simulated.order_fault(Fault::new(Operation::Rename, name, DiskErrorKind::CrossesDevices));
    };
    run(async {
        let node = with_saved_records(&disk).await;
        node.begin_move("t-0", UNIQUE).await;
        refuse("d1/t-0");
        node.finish_move("t-0").await;
        let partition = node.find("t-0").unwrap();
        assert_eq!(values(&partition).await, ["a"]);
        refuse("d2/t-0");
        node.logs.delete(&partition, Uuid::from_u128(78), NOW_MS).await.unwrap();
        check_kept(&node, disk.as_ref()).await;
        assert!(!simulated.cancel_faults());
        assert!(node.logs.directories().iter().all(|directory| directory.is_online()));
    });
}
