//! A quorum for a log other than the cluster metadata.

use std::path::Path;

use protocol::ErrorCode;
use protocol::generated::{FetchRequest, VoteRequest, fetch_request, vote_request};
use quorum::CLUSTER_METADATA;
use storage::disk::Disk;

use crate::controllers::{Controllers, EVENTS, Kind};
use crate::node::{VIA, committed, fetch_snapshot, read};
use crate::voters::{append, knows};

#[tokio::test(start_paused = true)]
async fn another_log_fails_over_and_catches_up_from_a_snapshot() {
    let mut controllers = Controllers::start_as(Kind::Events, &[1, 2, 3], 3).await;
    let (first, _) = controllers.leader(None).await;
    append(&controllers, first, "a").await.unwrap();
    controllers.stop(first).await;
    let (second, _) = controllers.leader(None).await;
    let end_offset = append(&controllers, second, "b").await.unwrap();
    controllers.quorum(second).snapshot(end_offset, ["a+b"], controllers.now()).await.unwrap();
    let end_offset = append(&controllers, second, "c").await.unwrap();
    controllers.quorum(second).snapshot(end_offset, ["a+b+c"], controllers.now()).await.unwrap();
    controllers.quorum(second).clean(controllers.now()).await.unwrap();
    controllers.start_one(first).await;
    let end_offset = append(&controllers, second, "d").await.unwrap();
    knows(&controllers, first, end_offset).await;
    assert_eq!(committed(controllers.quorum(first)).await, ["a+b+c", "d"]);

    let disk = controllers.disk(first);
    let entries = disk.list(Path::new("/data")).await.unwrap();
    assert_eq!(entries.iter().map(|entry| &entry.name).collect::<Vec<_>>(), ["events-0"]);
    let metadata = read(disk, "/data/events-0/partition.metadata").await;
    assert!(String::from_utf8(metadata).unwrap().contains(&EVENTS.topic_id.to_string()));
}

#[tokio::test(start_paused = true)]
async fn requests_for_the_cluster_metadata_are_rejected() {
    let controllers = Controllers::start_as(Kind::Events, &[1], 1).await;
    let end_offset = append(&controllers, 1, "a").await.unwrap();
    let (quorum, now) = (controllers.quorum(1), controllers.now());
    let id = quorum.snapshot(end_offset, ["a"], now).await.unwrap();
    for (log, is_served) in [(EVENTS, true), (CLUSTER_METADATA, false)] {
        let partitions = vec![Default::default()];
        let topics = vec![vote_request::TopicData { topic_name: log.topic.into(), partitions }];
        let vote = quorum.vote(&VoteRequest { topics, ..Default::default() }, VIA).await;
        let (topic, partitions) = (log.topic.into(), vec![Default::default()]);
        let topics = vec![fetch_request::FetchTopic { topic, topic_id: log.topic_id, partitions }];
        let (fetch, _) =
            quorum.fetch(&FetchRequest { topics, ..Default::default() }, VIA, now).await;
        let snapshot = fetch_snapshot(quorum, id.epoch, log, id).await;
        let codes = [vote.error_code, fetch.error_code, snapshot];
        assert_eq!(codes.map(|code| code == ErrorCode::NONE), [is_served; 3], "{codes:?}");
    }
}
