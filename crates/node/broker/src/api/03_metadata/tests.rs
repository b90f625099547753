//! Metadata against a broker over a simulated disk.

use crate::testing::node::{COMPACTED, ELSEWHERE, Node, T};
use context::testing::environment::NODE;
use context::testing::records::fenced;
use protocol::generated::metadata_request::MetadataRequestTopic;
use protocol::generated::{ApiVersionsRequest, MetadataRequest};
use protocol::ids::BrokerId;
use protocol::{ErrorCode, Uuid};
use tokio::{join, select};

/// Time until the answer waits no longer for other leaders.
const TIMEOUT_MS: u64 = 500;
const NOBODY: Uuid = Uuid::from_u128(999);

fn by_name(name: &str) -> MetadataRequestTopic<'_> {
    MetadataRequestTopic { topic_id: Uuid::ZERO, name: Some(name.into()) }
}

const fn by_id<'a>(topic_id: Uuid) -> MetadataRequestTopic<'a> {
    MetadataRequestTopic { topic_id, name: None }
}

/// Names and error codes of the topics that are answered.
async fn answered(version: i16, topics: Vec<MetadataRequestTopic<'_>>) -> Vec<(String, ErrorCode)> {
    let node = Node::start().await;
    let request = MetadataRequest { topics: Some(topics), ..MetadataRequest::default() };
    let answer = node.send(version, &request).await;
    let response = answer.decode().unwrap();
    let topics = response.topics.iter();
    topics
        .map(|topic| {
            let name = topic.name.as_deref().unwrap_or_default();
            (name.to_owned(), topic.error_code)
        })
        .collect()
}

#[tokio::test(start_paused = true)]
async fn a_topic_that_is_named_often_is_answered_once() {
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    for version in [0, 1, 9, 13] {
        let names = ["t", "u", "t", "u", "t"].map(by_name).into();
        let expected = [("t".to_owned(), ErrorCode::NONE), ("u".to_owned(), unknown)];
        assert_eq!(answered(version, names).await, expected, "{version}");
    }
    let ids = [T, NOBODY, T, NOBODY].map(by_id).into();
    let expected =
        [("t".to_owned(), ErrorCode::NONE), (String::new(), ErrorCode::UNKNOWN_TOPIC_ID)];
    assert_eq!(answered(12, ids).await, expected);
}

#[tokio::test(start_paused = true)]
async fn names_beside_an_id_are_not_looked_at() {
    let misnamed = MetadataRequestTopic { name: Some("t".into()), ..by_id(COMPACTED) };
    let topics = vec![by_name("stamped"), misnamed];
    let expected = [("compacted".to_owned(), ErrorCode::NONE)];
    assert_eq!(answered(13, topics).await, expected);
}

#[tokio::test(start_paused = true)]
async fn what_may_be_done_to_a_topic_is_told_before_there_is_one() {
    let node = Node::start().await;
    let request = MetadataRequest {
        topics: Some(["t", "u", "secret"].map(by_name).into()),
        include_topic_authorized_operations: true,
        ..MetadataRequest::default()
    };
    let answer = node.send(13, &request).await;
    let response = answer.decode().unwrap();
    let operations = response.topics.iter().map(|topic| topic.topic_authorized_operations);
    assert_eq!(operations.collect::<Vec<_>>(), [3_576, 3_576, i32::MIN]);
}

#[tokio::test(start_paused = true)]
async fn an_id_has_the_whole_request_refused_in_versions_that_know_none() {
    let invalid = ErrorCode::INVALID_REQUEST;
    for version in [10, 11] {
        let topics = vec![by_id(T), by_name("stamped")];
        let expected = [(String::new(), invalid), ("stamped".to_owned(), invalid)];
        assert_eq!(answered(version, topics).await, expected);
    }
}

/// The answer to a client that asks when the connection to a broker has ended, `ms` later.
async fn brokers_after(node: &Node, ms: u64) -> Option<Vec<i32>> {
    let request = MetadataRequest { topics: None, ..MetadataRequest::default() };
    select! {
        biased;
        answer = node.send(13, &request) => {
            let response = answer.decode().unwrap();
            Some(response.brokers.iter().map(|broker| broker.node_id).collect())
        }
        () = node.pass_ms(ms) => None,
    }
}

#[tokio::test(start_paused = true)]
async fn who_asks_when_a_broker_has_died_hears_of_the_next_leaders() {
    let node = Node::start().await;
    let lost = &node.broker.metadata.lost_brokers;
    lost.lose(BrokerId(ELSEWHERE));
    let fence = async {
        node.pass_ms(TIMEOUT_MS / 2).await;
        node.apply(&[fenced(ELSEWHERE)]).await;
    };
    let (answered, ()) = join!(brokers_after(&node, TIMEOUT_MS - 1), fence);
    assert_eq!(answered, Some(vec![NODE]));
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_is_lost_but_stays_alive_is_not_awaited_for_long() {
    let node = Node::start().await;
    let lost = &node.broker.metadata.lost_brokers;
    lost.lose(BrokerId(ELSEWHERE));
    assert_eq!(brokers_after(&node, TIMEOUT_MS - 1).await, None);
    // The time runs from when it was lost first.
    lost.lose(BrokerId(ELSEWHERE));
    assert_eq!(brokers_after(&node, 2).await, Some(vec![NODE, ELSEWHERE]));
    lost.find(BrokerId(ELSEWHERE));
    lost.lose(BrokerId(ELSEWHERE));
    assert_eq!(brokers_after(&node, TIMEOUT_MS - 1).await, None);
    lost.find(BrokerId(ELSEWHERE));
    assert_eq!(brokers_after(&node, 1).await, Some(vec![NODE, ELSEWHERE]));
}

/// A process that dies closes its connections one after the other.
#[tokio::test(start_paused = true)]
async fn franz_go_hears_of_the_next_leaders_although_it_has_noticed_the_loss_first() {
    let node = Node::start().await;
    let (client_software_name, client_software_version) = ("kgo".into(), "1".into());
    let request =
        ApiVersionsRequest { client_software_name, client_software_version, ..Default::default() };
    node.send(3, &request).await;
    let fail = async {
        node.pass_ms(5).await;
        node.broker.metadata.lost_brokers.lose(BrokerId(ELSEWHERE));
        node.pass_ms(100).await;
        node.apply(&[fenced(ELSEWHERE)]).await;
    };
    assert_eq!(join!(brokers_after(&node, TIMEOUT_MS), fail).0, Some(vec![NODE]));
    assert_eq!(brokers_after(&node, 1).await, Some(vec![NODE]), "no other broker can die");
}
