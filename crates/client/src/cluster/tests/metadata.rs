//! The metadata cache, without connections.

use std::sync::Arc;

use protocol::generated::MetadataResponse;
use protocol::generated::metadata_response::{MetadataResponseBroker, MetadataResponseTopic};
use protocol::{ErrorCode, Uuid};
use tokio::time::Instant;

use crate::Metadata;
use crate::mock_node::partition;

type ResponseTopic = MetadataResponseTopic<'static>;

/// A topic with the leader and the epoch of each partition, listed in reverse order.
fn topic(name: &'static str, id: u128, leaders: &[(i32, i32)]) -> ResponseTopic {
    let partitions = leaders.iter().enumerate().rev();
    MetadataResponseTopic {
        name: Some(name.into()),
        topic_id: Uuid::from_u128(id),
        partitions: partitions.map(|(index, leader)| partition(index as i32, *leader)).collect(),
        ..MetadataResponseTopic::default()
    }
}

fn failed(name: &'static str, error_code: ErrorCode) -> ResponseTopic {
    MetadataResponseTopic { error_code, ..topic(name, 0, &[]) }
}

fn response(topics: &[ResponseTopic]) -> MetadataResponse<'static> {
    let broker = MetadataResponseBroker { node_id: 1, host: "a".into(), port: 1, rack: None };
    MetadataResponse { brokers: vec![broker], topics: topics.to_vec(), ..Default::default() }
}

/// The cache after one response for each of these topics.
fn after(topics: &[ResponseTopic]) -> Metadata {
    topics.chunks(1).fold(Metadata::default(), |cache, topic| {
        cache.merged(&response(topic), false, Instant::now()).unwrap()
    })
}

fn leaders(metadata: &Metadata) -> Vec<Option<i32>> {
    metadata.topic("a").unwrap().partitions.iter().map(|partition| partition.leader).collect()
}

#[test]
fn a_stale_response_does_not_undo_elections_or_new_partitions() {
    let metadata =
        after(&[topic("a", 7, &[(1, 5), (1, 5), (1, 0)]), topic("a", 7, &[(2, 4), (-1, 6)])]);
    assert_eq!(leaders(&metadata), [Some(1), None, Some(1)]);
}

#[test]
fn epochs_survive_a_temporary_error() {
    let mut history = vec![topic("a", 7, &[(1, 5)]), failed("a", ErrorCode::LEADER_NOT_AVAILABLE)];
    assert!(after(&history).topic("a").is_none());
    history.push(topic("a", 7, &[(2, 4)]));
    assert_eq!(leaders(&after(&history)), [Some(1)]);
    assert_eq!(after(&history).topic_error("a"), None);
}

#[test]
fn a_recreated_topic_starts_over() {
    let metadata = after(&[topic("a", 7, &[(1, 5), (1, 5)]), topic("a", 8, &[(2, 0)])]);
    assert_eq!(leaders(&metadata), [Some(2)]);
    assert!(metadata.topic_by_id(Uuid::from_u128(7)).is_none());
    assert_eq!(&*metadata.topic_by_id(Uuid::from_u128(8)).unwrap().name, "a");
    assert_eq!(leaders(&after(&[topic("a", 0, &[(1, 5)]), topic("a", 0, &[(2, 0)])])), [Some(2)]);
}

#[test]
fn deleted_topics_disappear() {
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    let [a, b, c] = [("a", 7), ("b", 8), ("c", 9)].map(|(name, id)| topic(name, id, &[(1, 0)]));
    let metadata = after(&[a, b, c.clone(), failed("a", unknown)]);
    assert_eq!((metadata.topic("a"), metadata.topic_error("a")), (None, Some(unknown)));
    assert_eq!(metadata.topics().count(), 2);
    let metadata = metadata.merged(&response(&[c]), true, Instant::now()).unwrap();
    assert!(metadata.topics().map(|topic| &*topic.name).eq(["c"]));
    assert!(metadata.topic_by_id(Uuid::from_u128(8)).is_none());
}

#[test]
fn the_topics_of_another_cluster_are_forgotten() {
    let other = MetadataResponse { cluster_id: Some("other".into()), ..response(&[]) };
    let metadata =
        after(&[topic("a", 7, &[(1, 0)])]).merged(&other, false, Instant::now()).unwrap();
    assert_eq!((metadata.cluster_id(), metadata.topics().count()), (Some("other"), 0));
}

#[test]
fn a_hint_needs_a_newer_epoch_and_changes_no_snapshot() {
    let snapshot = after(&[topic("a", 7, &[(1, 5)]), topic("b", 8, &[(1, 5)])]);
    let mut metadata = snapshot.clone();
    for (index, leader, epoch) in [(0, 2, 5), (0, -1, 6), (-1, 2, 6), (1, 2, 6)] {
        assert!(!metadata.update_leader("a", index, leader, epoch));
    }
    assert!(metadata.update_leader("a", 0, 3, 6));
    assert_eq!((leaders(&metadata), leaders(&snapshot)), (vec![Some(3)], vec![Some(1)]));
    assert!(Arc::ptr_eq(metadata.topic("b").unwrap(), snapshot.topic("b").unwrap()));
}
