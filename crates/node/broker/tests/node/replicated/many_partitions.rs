//! Topics with many partitions, whose cost must not be paid once per partition.

use super::*;
use net::transport::memory::MemoryFaults;

const COUNT: i32 = 200;

/// The replicas of the topic `many` on a node.
fn replicas_on(node: &Node) -> Vec<Arc<LocalPartition>> {
    let mut all = broker(node).partitions.all();
    all.retain(|partition| partition.topic_partition().topic.as_str() == "many");
    all
}

#[tokio::test(start_paused = true)]
async fn replicas_below_the_log_start_offset_share_their_round_trips() {
    let mut cluster = Cluster::start("").await;
    let client = cluster.machines.connect(1).await;
    assert_eq!(create_replicated(&client, "many", COUNT, 3).await, ErrorCode::NONE);
    pass(SECOND).await;
    cluster.brokers.pop().unwrap().stop().await;
    pass(SECOND).await;
    for leader in cluster.brokers.iter().flat_map(replicas_on).filter(|it| it.is_leader()) {
        let mut batch = records::batch(BatchTemplate::new(0), &["a"], NOON_MS);
        append_to(&leader, &mut batch, Acks::All).await.unwrap();
        leader.delete_records(Some(Offset(1)), 5_000).await.unwrap().wait().await.unwrap();
    }
    let delay = Duration::from_millis(50);
    let slow = MemoryFaults { delay_min: delay, delay_max: delay, ..MemoryFaults::default() };
    cluster.machines.network.set_faults(slow);
    cluster.brokers.push(cluster.machines.start(3, "").await.unwrap());
    pass(3 * SECOND).await;
    let replicas = replicas_on(&cluster.brokers[2]);
    let moved = replicas.iter().filter(|it| it.log().log_start_offset() == Offset(1));
    assert_eq!(moved.count(), COUNT as usize);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn replicas_that_catch_up_over_a_slow_link_all_return_to_the_shared_fetcher() {
    let mut cluster = Cluster::start("").await;
    let client = cluster.machines.connect(1).await;
    assert_eq!(create_replicated(&client, "many", COUNT, 3).await, ErrorCode::NONE);
    pass(SECOND).await;
    cluster.brokers.pop().unwrap().stop().await;
    pass(SECOND).await;
    let leaders = cluster.brokers.iter().flat_map(replicas_on).filter(|it| it.is_leader());
    let leaders: Vec<_> = leaders.collect();
    for leader in &leaders {
        append_to(leader, &mut batch(&[7; 20_000]), Acks::All).await.unwrap();
    }
    let delay = Duration::from_millis(50);
    let slow = MemoryFaults { delay_min: delay, delay_max: delay, ..MemoryFaults::default() };
    cluster.machines.network.set_faults(slow);
    cluster.brokers.push(cluster.machines.start(3, "").await.unwrap());
    pass(10 * SECOND).await;
    for leader in leaders {
        append_to(&leader, &mut batch(b"a"), Acks::All).await.unwrap();
        let follower = broker(&cluster.brokers[2]).partitions.find(leader.id()).unwrap();
        assert_eq!(follower.membership(), Some(replica::Membership::InSync));
        assert_eq!(log_bytes(follower.log()).await, log_bytes(leader.log()).await);
    }
    cluster.stop().await;
}
