//! A log directory whose disk neither answers nor fails, or has a backlog.

use super::node::*;
use crate::table::log_changes::{AWAITED_COUNT_MAX, QUEUE_WAIT_MAX, SHORT_QUEUE_WAIT_MAX, TIMEOUT};
use metadata::image::DIRECTORY_UNASSIGNED;
use protocol::generated::metadata::{
    MetadataRecord, PartitionChangeRecord, RemoveTopicRecord, TopicRecord,
};
use protocol::ids::{LeaderEpoch, Offset};
use protocol::{ErrorCode, Uuid};
use replica::Acks;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use storage::directories::TopicIdPartition;
use storage::disk::simulated::SimulatedDisk;
use tokio::task::{JoinHandle, yield_now};
use tokio::time::{Instant, timeout};

/// Four partitions that this node leads, two of them in a directory that does not answer any more.
struct Stalled {
    node: Node,
    slow: Vec<i32>,
    fast: Vec<i32>,
    /// An append in the silent directory, to the first of its partitions.
    stuck: JoinHandle<Result<(), ErrorCode>>,
}

fn directory_of(node: &Node, index: i32) -> PathBuf {
    node.find(index).log_directory().path().to_owned()
}

impl Stalled {
    async fn start() -> Self {
        let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
        let partitions = (0..4).map(|index| partition(index, &[1, 2]));
        let records: Vec<_> =
            [broker(1), broker(2), topic()].into_iter().chain(partitions).collect();
        node.apply(&records).await;
        let stalled = directory_of(&node, 0);
        let (slow, fast) = (0..4).partition(|index| directory_of(&node, *index) == stalled);
        node.disk.stall_below(&stalled);
        let partition = node.find(0);
        let stuck = net::spawn(async move {
            let appended = append(&partition, "a", Acks::Leader).await;
            appended.map(|_| ()).map_err(|failure| failure.error_code)
        });
        yield_now().await;
        Self { node, slow, fast, stuck }
    }

    /// Lets the disk answer, and returns the partitions that this node leads only now.
    async fn answer(&self) -> Vec<(TopicIdPartition, LeaderEpoch)> {
        self.node.disk.resume();
        self.node.partitions.caught_up().await;
        let applied = self.node.partitions.retry(&self.node.metadata.current().image).await;
        assert!(applied.failures.is_empty(), "{:?}", applied.failures);
        let led = applied.led.into_iter();
        led.map(|elected| (elected.id, elected.leader_epoch)).collect()
    }
}

#[tokio::test(start_paused = true)]
async fn a_lead_is_given_up_without_waiting_for_the_disk() {
    let Stalled { node, stuck, .. } = Stalled::start().await;
    let begin = Instant::now();
    let partition = node.find(0);
    let election = [elected(0, 2)];
    let (applied, ()) = tokio::join!(node.apply(&election), async {
        yield_now().await;
        assert!(!partition.is_leader());
        let refused = append(&partition, "b", Acks::Leader).await.unwrap_err();
        assert_eq!(refused.error_code, ErrorCode::NOT_LEADER_OR_FOLLOWER);
        assert_eq!(begin.elapsed(), Duration::ZERO);
    });
    assert_eq!(applied.resigned[0].leader_epoch, LeaderEpoch(1));
    node.disk.resume();
    assert_eq!(stuck.await.unwrap(), Err(ErrorCode::NOT_LEADER_OR_FOLLOWER));
}

/// The next leader could lack a record that is acknowledged now.
#[tokio::test(start_paused = true)]
async fn a_leader_on_a_stalled_disk_rejects_appends() {
    let Stalled { node, slow, fast, .. } = Stalled::start().await;
    node.environment.timers.sleep(Duration::from_secs(6)).await;
    let partition = node.find(slow[1]);
    partition.disk_activity().set_responsive_brokers([protocol::ids::BrokerId(2)].into());
    let rejected = timeout(Duration::from_secs(1), append(&partition, "b", Acks::Leader)).await;
    assert_eq!(rejected.unwrap().unwrap_err().error_code, ErrorCode::KAFKA_STORAGE_ERROR);
    append(&node.find(fast[0]), "b", Acks::Leader).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn leads_come_and_go_in_other_directories() {
    let Stalled { node, slow, fast, .. } = Stalled::start().await;
    node.apply(&[elected(slow[0], 2)]).await;
    let begin = Instant::now();
    for leader in [2, 1] {
        let applied = node.apply(&[elected(fast[0], leader), elected(slow[1], leader)]).await;
        let is_led = applied.led.iter().any(|replica| replica.id == id(fast[0]));
        assert_eq!(is_led, leader == 1);
        assert_eq!(node.find(fast[0]).is_leader(), leader == 1);
    }
    let applied = node.apply(&[partition(4, &[1]), partition(5, &[1])]).await;
    assert_eq!(applied.led.len(), 2, "new partitions lie where a disk answers");
    for index in [4, 5] {
        append_acked(&node.find(index), "a").await;
    }
    assert_eq!(begin.elapsed(), Duration::ZERO, "nobody waits for the silent directory again");
}

#[tokio::test(start_paused = true)]
async fn when_the_disk_answers_its_partitions_become_what_the_metadata_say_by_then() {
    let stalled = Stalled::start().await;
    let (node, slow) = (&stalled.node, &stalled.slow);
    for leader in [2, 1, 2, 1] {
        node.apply(&[elected(slow[0], leader), elected(slow[1], 3 - leader)]).await;
    }
    node.apply(&[config("retention.ms", "5")]).await;
    assert_eq!(stalled.answer().await, [(id(slow[0]), LeaderEpoch(4))]);
    assert!(!node.partitions.is_behind());
    assert!(!node.find(slow[1]).is_leader());
    for index in slow {
        assert_eq!(node.find(*index).leader_epoch(), LeaderEpoch(4));
    }
    let partition = node.find(slow[0]);
    let (appended, _) = append(&partition, "b", Acks::Leader).await.unwrap();
    assert_eq!(appended.first_offset, Offset(1));
    assert_eq!(partition.log().latest_epoch(), Some((LeaderEpoch(4), Offset(1))));
    assert_eq!(partition.log().config().retention_ms, Some(5));
    let begin = Instant::now();
    node.apply(&[elected(slow[0], 2)]).await;
    assert_eq!(begin.elapsed(), Duration::ZERO, "it answers");
}

#[tokio::test(start_paused = true)]
async fn a_topic_that_is_created_anew_waits_for_the_files_of_its_name() {
    const ANEW: Uuid = Uuid::from_u128(501);
    let stalled = Stalled::start().await;
    let node = &stalled.node;
    let old = node.find(0);
    let removal = MetadataRecord::RemoveTopic(RemoveTopicRecord { topic_id: TOPIC_ID });
    node.apply(&[removal]).await;
    let deleted = append(&old, "b", Acks::Leader).await.unwrap_err();
    assert_eq!(deleted.error_code, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    let anew = MetadataRecord::Topic(TopicRecord { name: "t".to_owned(), topic_id: ANEW });
    let registrations = (0..4).map(|index| {
        let mut registration = registration(index, &[1]);
        registration.topic_id = ANEW;
        registration.directories = vec![DIRECTORY_UNASSIGNED];
        MetadataRecord::Partition(registration)
    });
    let applied = node.apply(&[anew].into_iter().chain(registrations).collect::<Vec<_>>()).await;
    let of = |index: &i32| TopicIdPartition { topic_id: ANEW, partition: *index };
    let led: Vec<_> = applied.led.iter().map(|replica| replica.id).collect();
    assert_eq!(led, stalled.fast.iter().map(of).collect::<Vec<_>>());
    let waiting = node.partitions.find(of(&0)).unwrap_err();
    assert_eq!(waiting, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    let late: Vec<_> = stalled.answer().await.into_iter().map(|(id, _)| id).collect();
    assert_eq!(late, stalled.slow.iter().map(of).collect::<Vec<_>>());
    let anew = node.partitions.find(of(&0)).unwrap();
    assert_eq!(append_acked(&anew, "c").await, Offset(0));
}

#[tokio::test(start_paused = true)]
async fn a_read_does_not_wait_for_a_change_of_a_log_that_cannot_be_made() {
    let Stalled { node, slow, .. } = Stalled::start().await;
    // The next epoch of the same leader begins in the log.
    let partition = node.find(slow[0]);
    node.apply(&[elected(slow[0], 1)]).await;
    let read = timeout(Duration::from_secs(1), partition.read(&read_from(0), LIMITS)).await;
    assert_eq!(read.unwrap().unwrap_err(), ErrorCode::NOT_LEADER_OR_FOLLOWER);
}

#[tokio::test(start_paused = true)]
async fn a_copy_in_a_silent_directory_holds_up_no_others_where_its_log_is() {
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    let partitions = (0..4).map(|index| partition(index, &[1, 2]));
    let records: Vec<_> = [broker(1), broker(2), topic()].into_iter().chain(partitions).collect();
    node.apply(&records).await;
    let here = directory_of(&node, 0);
    let neighbor = (1..4).find(|index| directory_of(&node, *index) == here).unwrap();
    node.apply(&[elected(neighbor, 2)]).await;
    let logs = node.partitions.logs();
    let other = logs.directories().iter().find(|it| it.path() != here).unwrap();
    let log = Arc::clone(node.find(0).partition_log());
    logs.begin_move(&log, other, Uuid::from_u128(7), WALL_MS).await.unwrap();
    node.disk.stall_below(other.path());
    let moved = MetadataRecord::PartitionChange(PartitionChangeRecord {
        topic_id: TOPIC_ID,
        partition_id: 0,
        isr: Some(vec![2]),
        leader: 2,
        replicas: Some(vec![2]),
        directories: Some(vec![directory_id(0)]),
        ..PartitionChangeRecord::default()
    });
    node.apply(&[moved]).await;
    node.apply(&[elected(neighbor, 1)]).await;
    // The next change is in effect without it, since the directory counts as silent.
    yield_now().await;
    timeout(Duration::from_secs(1), async {
        while !node.find(neighbor).is_leader() {
            yield_now().await;
            tokio::time::advance(Duration::from_millis(1)).await;
        }
    })
    .await
    .unwrap();
    node.disk.resume();
}

#[tokio::test(start_paused = true)]
async fn a_failover_overtakes_the_creation_of_many_logs() {
    const COUNT: i32 = 8 * AWAITED_COUNT_MAX as i32;
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    node.apply(&[broker(1), broker(2), topic(), partition(COUNT, &[2, 1])]).await;
    let many: Vec<_> = (0..COUNT).map(|index| partition(index, &[1, 2])).collect();
    let (applied, ()) = tokio::join!(node.apply(&many), async { node.partitions.hurry() });
    let mut led = applied.led;
    led.extend(node.apply(&[elected(COUNT, 1)]).await.led);
    assert!(node.find(COUNT).is_leader());
    assert!(node.partitions.find(id(COUNT - 1)).is_err(), "it is not created yet");
    while led.len() <= COUNT as usize {
        node.partitions.caught_up().await;
        led.extend(node.partitions.retry(&node.metadata.current().image).await.led);
    }
    assert!((0..COUNT).all(|index| node.find(index).is_leader()));
}

#[tokio::test(start_paused = true)]
async fn metadata_waits_only_for_a_limited_time_for_the_creation_of_many_logs() {
    const COUNT: i32 = 8 * AWAITED_COUNT_MAX as i32;
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    node.apply(&[broker(1), broker(2), topic()]).await;
    let many: Vec<_> = (0..COUNT).map(|index| partition(index, &[1, 2])).collect();
    let start = Instant::now();
    // The simulated disk takes no time, so let time pass whenever the queue yields.
    let pass_time = async {
        loop {
            tokio::time::advance(TIMEOUT / 2).await;
        }
    };
    tokio::select! {
        _ = node.apply(&many) => {}
        () = pass_time => {}
    }
    let waited = start.elapsed();
    assert!((QUEUE_WAIT_MAX..2 * QUEUE_WAIT_MAX).contains(&waited), "{waited:?}");
    assert!(node.partitions.find(id(COUNT - 1)).is_err(), "the last log is not created yet");
}

#[tokio::test(start_paused = true)]
async fn an_urgent_change_does_not_wait_for_a_short_queue_on_a_slow_disk() {
    const COUNT: i32 = AWAITED_COUNT_MAX as i32;
    let node = Node::start(&Arc::new(SimulatedDisk::new(1))).await;
    node.apply(&[broker(1), broker(2), topic()]).await;
    let some: Vec<_> = (0..COUNT).map(|index| partition(index, &[1, 2])).collect();
    node.partitions.hurry();
    let start = Instant::now();
    let pass_time = async {
        loop {
            tokio::time::advance(TIMEOUT / 2).await;
        }
    };
    tokio::select! {
        // In a random order, time could pass after the change has completed.
        biased;
        _ = node.apply(&some) => {}
        () = pass_time => {}
    }
    assert!(start.elapsed() <= 2 * SHORT_QUEUE_WAIT_MAX, "{:?}", start.elapsed());
}

#[tokio::test(start_paused = true)]
async fn new_partitions_avoid_a_disk_whose_appends_hang() {
    let Stalled { node, fast, .. } = Stalled::start().await;
    node.environment.timers.sleep(Duration::from_secs(6)).await;
    node.apply(&[partition(4, &[1]), partition(5, &[1])]).await;
    for index in [4, 5] {
        assert_eq!(directory_of(&node, index), directory_of(&node, fast[0]));
    }
}
