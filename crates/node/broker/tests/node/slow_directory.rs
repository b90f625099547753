//! Clients of a log directory that does not answer, and those of another one.

use super::*;
use controller::testing::pass;
use protocol::generated::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::generated::{DescribeLogDirsRequest, ProduceRequest};
use protocol::wire::Records;
use tokio::task::JoinSet;

/// So many requests of a size hold more than the whole budget.
const REQUEST_COUNT: usize = 100;
const VALUE_BYTES: usize = 50_000;

/// Returns the error code of the partition; none without an answer in time.
async fn produce(connection: RequestConnection, index: i32) -> Option<ErrorCode> {
    let records = batch(&[7; VALUE_BYTES]);
    let request = ProduceRequest {
        acks: 1,
        timeout_ms: 1_000,
        topic_data: vec![TopicProduceData {
            name: "t".into(),
            partition_data: vec![PartitionProduceData {
                index,
                records: Some(Records::Inline(&records)),
            }],
            ..TopicProduceData::default()
        }],
        ..ProduceRequest::default()
    };
    let answer = connection.send(9, &request, Duration::from_secs(30)).await;
    let answer = answer.ok()?;
    let response = answer.decode().unwrap();
    Some(response.responses[0].partition_responses[0].error_code)
}

/// A node with a partition whose directory is stalled, and more requests for it than fit.
async fn flooded() -> (Arc<SimulatedDisk>, Node, i32, JoinSet<Option<ErrorCode>>) {
    let disk = formatted_disk_with(&["/data", "/other"]).await;
    let keys = [
        "log.dirs=/data,/other",
        "queued.max.request.bytes=1000000",
        "socket.request.max.bytes=100000",
    ];
    let node = start(&disk, &keys).await.unwrap();
    assert_eq!(create_topic(&node, "t", 2).await, ErrorCode::NONE);
    leaders(&node, "t").await;
    let in_other = |index: &usize| {
        let partition = &broker(&node).partitions.all()[*index];
        partition.log().directory().starts_with("/other")
    };
    let slow = (0..2).find(in_other).unwrap() as i32;
    disk.stall_below(Path::new("/other"));
    let address = node.listeners()[0].address.into();
    let mut stuck = JoinSet::new();
    for _ in 0..REQUEST_COUNT {
        stuck.spawn(produce(connect(&node, &address).await, slow));
    }
    (disk, node, slow, stuck)
}

#[tokio::test(start_paused = true)]
async fn requests_for_a_stalled_directory_leave_room_for_those_for_another_one() {
    let (disk, node, slow, mut stuck) = flooded().await;
    let address = node.listeners()[0].address.into();
    for _ in 0..3 {
        let answered = produce(connect(&node, &address).await, 1 - slow).await;
        assert_eq!(answered, Some(ErrorCode::NONE));
    }
    assert!(stuck.try_join_next().is_none(), "the directory is stalled");
    disk.resume();
    for answered in stuck.join_all().await {
        assert_eq!(answered, Some(ErrorCode::NONE));
    }
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_retry_is_rejected_although_the_hanging_requests_hold_all_memory_of_the_directory() {
    let (disk, node, slow, _stuck) = flooded().await;
    pass(Duration::from_secs(40)).await;
    let connection = connect(&node, &node.listeners()[0].address.into()).await;
    assert_eq!(produce(connection, slow).await, Some(ErrorCode::KAFKA_STORAGE_ERROR));
    disk.resume();
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_node_with_a_stalled_directory_leads_what_is_new_and_takes_its_leave() {
    let disk = formatted_disk_with(&["/data", "/other"]).await;
    let node = start(&disk, &["log.dirs=/data,/other"]).await.unwrap();
    assert_eq!(create_topic(&node, "t", 2).await, ErrorCode::NONE);
    leaders(&node, "t").await;
    disk.stall_below(Path::new("/other"));
    for name in ["u", "v", "w"] {
        assert_eq!(create_topic(&node, name, 2).await, ErrorCode::NONE);
        let applied = tokio::time::timeout(Duration::from_secs(2), leaders(&node, name));
        assert_eq!(applied.await.unwrap(), [NODE; 2]);
    }
    let leads = |name: &str| {
        let partitions = broker(&node).partitions.all().into_iter();
        let of_topic = partitions.filter(|it| it.topic_partition().topic.as_str() == name);
        of_topic.filter(|partition| partition.is_leader()).count()
    };
    // The first had a partition in the directory before it was known to be silent.
    assert_eq!((leads("u"), leads("v"), leads("w")), (1, 2, 2));
    pass(Duration::from_secs(60)).await;
    assert!(node.context.metadata.current().image.cluster().is_active(NODE));
    let lifecycle = Arc::clone(&node.broker.as_ref().unwrap().lifecycle);
    let leave = tokio::time::timeout(Duration::from_secs(10), lifecycle.shut_down());
    assert_eq!(leave.await, Ok(Ok(())));
    drop(lifecycle);
    disk.resume();
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_moves_during_describe_log_dirs_is_listed_once() {
    let disk = formatted_disk_with(&["/data", "/other", "/third"]).await;
    let node = start(&disk, &["log.dirs=/data,/other,/third"]).await.unwrap();
    assert_eq!(create_topic(&node, "t", 1).await, ErrorCode::NONE);
    leaders(&node, "t").await;
    let move_to = async |path: &str| {
        let partitions = &broker(&node).partitions;
        let partition = &partitions.all()[0];
        partitions.alter_log_directory(partition.topic_partition(), path).await.unwrap();
        pass(Duration::from_secs(1)).await;
        assert!(partition.log().directory().starts_with(path));
    };
    move_to("/data").await;

    // The request waits between the source and the destination.
    disk.stall_below(Path::new("/other"));
    let connection = connect(&node, &node.listeners()[0].address.into()).await;
    let request = DescribeLogDirsRequest { topics: None };
    let (response, ()) =
        tokio::join!(connection.send(4, &request, Duration::from_secs(30)), async {
            pass(Duration::from_millis(100)).await;
            move_to("/third").await;
            disk.resume();
        });
    let response = response.unwrap();
    let results = response.decode().unwrap().results;
    assert_eq!(results.iter().map(|it| it.topics.len()).collect::<Vec<_>>(), [1, 0, 0]);
    node.stop().await;
}
