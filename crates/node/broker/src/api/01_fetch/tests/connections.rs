//! Requests that share a connection with a waiting request.

use super::*;
use protocol::generated::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use protocol::generated::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::generated::{ListOffsetsRequest, ProduceRequest};

/// The latest offset of a partition of `t`.
async fn latest_offset(node: &Node, partition_index: i32) -> i64 {
    let partition = ListOffsetsPartition { partition_index, timestamp: -1, ..Default::default() };
    let topics = vec![ListOffsetsTopic { name: "t".into(), partitions: vec![partition] }];
    let request = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
    let answer = node.send(1, &request).await;
    answer.decode().unwrap().topics[0].partitions[0].offset
}

#[tokio::test(start_paused = true)]
async fn a_request_behind_a_waiting_fetch_sees_what_the_fetch_returned() {
    let node = Node::start().await;
    let request = fetch_t(vec![part(0, 0)]);
    let later = async {
        node.pass_ms(100).await;
        node.fill(T, 0, &["a"]).await;
    };
    let (fetched, listed, ()) =
        tokio::join!(biased; node.send(12, &request), latest_offset(&node, 0), later);
    assert_eq!(parts(&fetched.decode().unwrap())[0].high_watermark, 1);
    assert_eq!(listed, 1);
}

#[tokio::test(start_paused = true)]
async fn a_request_behind_a_waiting_produce_sees_the_acknowledged_record() {
    let node = Node::start().await;
    node.rights.allow_cluster(true);
    let records = batch(&["a"]);
    let partition_data =
        vec![PartitionProduceData { index: 3, records: Some(Records::Inline(&records)) }];
    let topic_data = vec![TopicProduceData { name: "t".into(), topic_id: T, partition_data }];
    let produce = ProduceRequest { acks: -1, timeout_ms: 5_000, topic_data, ..Default::default() };
    let follower = async {
        node.pass_ms(100).await;
        let request = FetchRequest { replica_id: 2, ..fetch_t(vec![replicated(3, 1)]) };
        let connection = node.connect("follower").await;
        connection.send(12, &request, Duration::from_secs(5)).await.unwrap();
    };
    let (produced, listed, ()) =
        tokio::join!(biased; node.send(9, &produce), latest_offset(&node, 3), follower);
    let response = produced.decode().unwrap();
    assert_eq!(response.responses[0].partition_responses[0].error_code, ErrorCode::NONE);
    assert_eq!(listed, 1);
}
