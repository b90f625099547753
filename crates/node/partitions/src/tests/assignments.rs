//! Replicas are added, removed, and distinguished by their topic's id.

use super::node::*;
use metadata::image::{DIRECTORY_LOST, NO_LEADER};
use protocol::generated::metadata::{MetadataRecord, RemoveTopicRecord, TopicRecord};
use protocol::ids::{LeaderEpoch, Offset};
use protocol::{ErrorCode, Uuid};
use replica::Acks;
use std::sync::Arc;
use storage::directories::TopicIdPartition;
use storage::disk::Disk;
use storage::disk::simulated::SimulatedDisk;

use crate::partition::saved_records::CHECK_INTERVAL;
use crate::upkeep::moves::left_behind;
use crate::{Found, PartitionRead, start_upkeep};

fn remove_topic() -> MetadataRecord {
    MetadataRecord::RemoveTopic(RemoveTopicRecord { topic_id: TOPIC_ID })
}

#[tokio::test(start_paused = true)]
async fn only_the_replicas_of_this_node_come_to_be_here() {
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    let replicas = [partition(0, &[1]), partition(1, &[2]), partition(2, &[2, 1])];
    let brokers = [broker(1), broker(2), topic()];
    let applied = node.apply(&[&brokers[..], &replicas].concat()).await;
    assert!(applied.failures.is_empty());
    let led: Vec<_> = applied.led.iter().map(|replica| replica.id).collect();
    assert_eq!(led, [id(0)]);
    let here: Vec<_> = node.partitions.all().iter().map(|each| each.id()).collect();
    assert_eq!(here, [id(0), id(2)]);
    assert!(!node.find(2).is_leader());
    assert_eq!(node.find(2).leader_epoch(), LeaderEpoch(0));
}

#[tokio::test(start_paused = true)]
async fn many_partitions_are_created_and_found_again() {
    let disk = Arc::new(SimulatedDisk::new(1));
    let records: Vec<_> = [broker(1), topic()]
        .into_iter()
        .chain((0..200).map(|index| partition(index, &[1])))
        .collect();
    let node = Node::start(&disk).await;
    let applied = node.apply(&records).await;
    assert_eq!((applied.led.len(), applied.failures.len()), (200, 0));
    let directories = node.partitions.logs().directories();
    let counts = directories.iter().map(|each| each.partition_count());
    assert_eq!(counts.collect::<Vec<_>>(), [100, 100]);
}

#[tokio::test(start_paused = true)]
async fn a_topic_that_is_created_anew_inherits_nothing() {
    const ANEW: Uuid = Uuid::from_u128(501);
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    node.apply(&[broker(1), topic(), partition(0, &[1])]).await;
    let old = node.find(0);
    append_acked(&old, "a").await;
    let anew = MetadataRecord::Topic(TopicRecord { name: "t".to_owned(), topic_id: ANEW });
    let mut registration = registration(0, &[1]);
    registration.topic_id = ANEW;
    let anew = [remove_topic(), anew, MetadataRecord::Partition(registration)];
    let applied = node.apply(&anew).await;
    assert!(applied.failures.is_empty(), "{:?}", applied.failures);
    assert_eq!(applied.resigned[0].id, id(0));
    let unknown = node.partitions.find(id(0)).unwrap_err();
    assert_eq!(unknown, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    let late = append(&old, "b", Acks::Leader).await.unwrap_err();
    assert_eq!(late.error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    let found = node.partitions.find(TopicIdPartition { topic_id: ANEW, partition: 0 });
    let found = found.unwrap();
    assert_eq!(found.high_watermark(), Offset(0));
    let read: PartitionRead = found.read(&read_from(0), LIMITS).await.unwrap();
    assert!(matches!(read.found, Found::Nothing));
}

#[tokio::test(start_paused = true)]
async fn a_topic_that_is_configured_otherwise_configures_its_logs() {
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    let created = [broker(1), topic(), config("retention.ms", "5"), partition(0, &[1])];
    node.apply(&created).await;
    assert_eq!(node.find(0).log().config().retention_ms, Some(5));
    node.apply(&[config("retention.ms", "6")]).await;
    assert_eq!(node.find(0).log().config().retention_ms, Some(6));
}

/// The controller counts the other replica as eligible from then on.
#[tokio::test(start_paused = true)]
async fn a_leader_commits_nothing_alone_when_the_minimum_is_raised_along() {
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    node.apply(&[broker(1), broker(2), topic(), partition(0, &[1, 2])]).await;
    let partition = node.find(0);
    append(&partition, "a", Acks::Leader).await.unwrap();
    let mut alone = registration(0, &[1, 2]);
    alone.isr = vec![1];
    alone.eligible_leader_replicas = Some(vec![2]);
    alone.partition_epoch = 1;
    let minimum = config("min.insync.replicas", "2");
    node.apply(&[minimum, MetadataRecord::Partition(alone)]).await;
    assert_eq!(partition.high_watermark(), Offset(0));
}

#[tokio::test(start_paused = true)]
async fn an_assignment_that_contradicts_itself_is_reported_and_not_taken() {
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    let mut registration = registration(0, &[1]);
    registration.isr = vec![1, 2];
    let records = [broker(1), topic(), MetadataRecord::Partition(registration)];
    let applied = node.apply(&records).await;
    assert_eq!(applied.failures[0].id, id(0));
    assert!(applied.led.is_empty());
    let refused = append(&node.find(0), "a", Acks::Leader).await.unwrap_err();
    assert_eq!(refused.error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_lost_what_only_it_had_does_not_lead_the_others() {
    const LOST: Uuid = Uuid::from_u128(1 << 100);
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    let registered = |index, leader, isr: &[i32], eligible: &[i32]| {
        let mut registration = registration(index, &[1, 2]);
        registration.leader = leader;
        registration.isr = isr.to_vec();
        registration.eligible_leader_replicas = Some(eligible.to_vec());
        registration.directories = vec![LOST, LOST];
        MetadataRecord::Partition(registration)
    };
    let waiting = [
        registered(0, NO_LEADER, &[1], &[]),
        // The last one to lead leads again when nobody is eligible.
        registered(1, NO_LEADER, &[], &[]),
        registered(2, NO_LEADER, &[], &[2]),
    ];
    let records = [&[broker(1), broker(2), topic()], &waiting[..], &[registered(3, 2, &[2], &[])]];
    let image = image_of(&records.concat());
    node.partitions.reconcile(&image).await;
    node.apply_image(&image).await;
    // The controller elects who reports a directory that works.
    let reported = node.partitions.shared.moves.assignments.take();
    let reported: Vec<_> = reported.into_iter().map(|(id, it)| (id, it.directory)).collect();
    let here = node.find(3).log_directory().id().unwrap();
    let expected = [DIRECTORY_LOST, DIRECTORY_LOST, DIRECTORY_LOST, here];
    assert_eq!(reported, [0, 1, 2, 3].map(id).into_iter().zip(expected).collect::<Vec<_>>());
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_could_lead_reports_its_directory_until_somebody_leads() {
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    let registered = |index, leader| {
        let mut registration = registration(index, &[1, 2]);
        registration.isr = vec![1];
        registration.leader = leader;
        registration.directories = vec![directory_id(0), directory_id(0)];
        MetadataRecord::Partition(registration)
    };
    let records = [broker(1), broker(2), topic(), registered(0, NO_LEADER), registered(1, 1)];
    node.apply(&records).await;
    let reported = node.partitions.shared.moves.assignments.take();
    assert_eq!(reported.into_keys().collect::<Vec<_>>(), [id(0)]);
}

#[tokio::test(start_paused = true)]
async fn the_saved_records_of_a_reassigned_replica_are_reported_until_they_are_removed() {
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    let _upkeep = start_upkeep(&node.partitions, UPKEEP, Arc::new(|_, _| ()));
    node.apply(&[broker(1), broker(2), topic(), partition(0, &[2, 1])]).await;
    let (directory, path) = (node.find(0).log_directory(), node.find(0).log().directory());
    node.disk.create_directories(&path.join("truncated-committed.5")).await.unwrap();
    tokio::spawn(left_behind::report(Arc::clone(&node.partitions), Arc::clone(&directory)));
    node.apply(&[partition(0, &[2])]).await;
    node.environment.timers.sleep(2 * CHECK_INTERVAL).await;
    let left = node.partitions.logs().left_behind(&directory).await.unwrap();
    let [finding] = &node.environment.findings.current()[..] else { panic!("{left:?}") };
    assert_eq!(finding.check, protocol::health_checks::TRUNCATED_RECORDS);
    assert!(finding.message.contains(left[0].path.to_str().unwrap()), "{}", finding.message);
    node.disk.remove_directory(&left[0].path).await.unwrap();
    node.environment.timers.sleep(2 * CHECK_INTERVAL).await;
    assert_eq!(node.environment.findings.current(), []);
}
