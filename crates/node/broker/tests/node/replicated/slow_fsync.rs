//! One partition waits for an fsync, and the others on the same disk do not.

use super::*;
use protocol::generated::ProduceRequest;
use protocol::generated::produce_request::{PartitionProduceData, TopicProduceData};
use tokio::time::timeout;

const KEYS: &str = "log.segment.bytes=1048576";
/// Two such records do not fit in a segment.
const LARGE_BYTES: usize = 600_000;
const PROMPT: Duration = Duration::from_millis(100);

fn keyed(value_bytes: usize) -> Vec<u8> {
    records::keyed_batch(BatchTemplate::new(0), b"key", Some(&vec![7; value_bytes]), NOON_MS)
}

/// Stalls the fsyncs of a follower, whose next append to topic `t` needs one with this setting.
async fn check_follower(key: &str, value: &str) {
    let cluster = Cluster::start(KEYS).await;
    configure(&cluster, ConfigResource::topic("t"), key, Some(value)).await;
    let client = cluster.machines.connect(1).await;
    assert_eq!(create_replicated(&client, "u", 3, 3).await, ErrorCode::NONE);
    pass(SECOND).await;
    let leader = &cluster.brokers[cluster.leader()];
    let slow = replica(leader).unwrap();
    let mut partitions = broker(leader).partitions.all().into_iter();
    let other = partitions.find(|it| it.is_leader() && it.id() != slow.id()).unwrap();
    for partition in [&slow, &other] {
        append_to(partition, &mut keyed(LARGE_BYTES), Acks::All).await.unwrap();
    }
    let disk = cluster.machines.disk(cluster.registered().0 % 3 + 1);
    disk.stall_syncs();
    append_to(&slow, &mut keyed(LARGE_BYTES), Acks::Leader).await.unwrap();
    for _ in 0..3 {
        pass(PROMPT).await;
        let appended = timeout(PROMPT, append_to(&other, &mut keyed(1), Acks::All)).await;
        assert!(matches!(appended, Ok(Ok(_))), "{appended:?}");
    }
    assert_eq!(slow.high_watermark(), Offset(1));
    // The fetch in flight lacks the partition, and does not keep it waiting for long.
    disk.resume();
    pass(PROMPT).await;
    assert_eq!(slow.high_watermark(), Offset(2));
    cluster.until_all_have_the_same().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_follower_replicates_other_partitions_during_the_roll_of_a_compacted_log() {
    check_follower("cleanup.policy", "compact").await;
}

#[tokio::test(start_paused = true)]
async fn a_follower_replicates_other_partitions_during_a_required_flush() {
    check_follower("flush.messages", "1").await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_appends_the_other_batches_of_a_request_during_a_roll() {
    let disk = formatted_disk_with(&["/data"]).await;
    let node = start(&disk, &[KEYS, "log.cleanup.policy=compact"]).await.unwrap();
    assert_eq!(create_topic(&node, "t", 3).await, ErrorCode::NONE);
    leaders(&node, "t").await;
    let partitions = broker(&node).partitions.all();
    for partition in &partitions[..2] {
        append_to(partition, &mut keyed(LARGE_BYTES), Acks::Leader).await.unwrap();
    }
    let (large, small) = (keyed(LARGE_BYTES), keyed(1));
    let batches = [(0, &large), (1, &large), (0, &small), (2, &small)];
    let partition_data = batches.map(|(index, batch)| PartitionProduceData {
        index,
        records: Some(Records::Inline(batch)),
    });
    let topic = TopicProduceData {
        name: "t".into(),
        partition_data: partition_data.into(),
        ..TopicProduceData::default()
    };
    let request = ProduceRequest { acks: 1, topic_data: vec![topic], ..ProduceRequest::default() };
    let connection = connect(&node, &node.listeners()[0].address.into()).await;
    disk.stall_syncs();
    let meanwhile = async {
        pass(PROMPT).await;
        let ends: Vec<_> = partitions.iter().map(|it| it.log().log_end_offset().0).collect();
        disk.resume();
        ends
    };
    let (response, ends) = tokio::join!(connection.send(9, &request, 60 * SECOND), meanwhile);
    assert_eq!(ends, [1, 1, 1]);
    let response = response.unwrap();
    let response = response.decode().unwrap();
    let results = response.responses[0].partition_responses.iter();
    let offsets: Vec<_> = results.map(|it| (it.index, it.base_offset)).collect();
    assert_eq!(offsets, [(0, 1), (1, 1), (0, 2), (2, 0)]);
    node.stop().await;
}
