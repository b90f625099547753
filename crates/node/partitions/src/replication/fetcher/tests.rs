//! The turns of a fetcher's partitions, without a leader that answers.

use super::*;
use crate::Partitions;
use crate::testing::{apply, load_logs, partition_parts};
use config::{BrokerConfig, Windows};
use context::quotas::ReplicationQuotas;
use context::testing::environment::NODE;
use context::testing::environment::{NOON_MS, StoppedClock, environment};
use context::testing::records;
use protocol::Uuid;
use protocol::generated::metadata::{MetadataRecord, PartitionRecord};
use protocol::ids::Offset;
use std::path::Path;
use storage::disk::simulated::SimulatedDisk;

const TOPIC_ID: Uuid = Uuid::from_u128(500);
const LEADER: i32 = 2;

fn id(partition: i32) -> TopicIdPartition {
    TopicIdPartition { topic_id: TOPIC_ID, partition }
}

/// A fetcher of so many partitions, none of which is in sync.
async fn fetcher(partition_count: i32) -> Fetcher {
    let disk = Arc::new(SimulatedDisk::new(1));
    let environment = environment(&disk, StoppedClock(NOON_MS));
    let logs = load_logs(&environment, &["/data"]).await;
    let parts = partition_parts(&environment, logs);
    let (metadata, broker_epoch) = (Arc::clone(&parts.metadata), Arc::clone(&parts.broker_epoch));
    let partitions = Partitions::start(parts);
    let brokers = [records::broker(NODE), records::broker(LEADER), records::topic("t", TOPIC_ID)];
    let behind = (0..partition_count).map(|index| {
        let partition = records::partition(TOPIC_ID, index, &[LEADER, NODE]);
        MetadataRecord::Partition(PartitionRecord { isr: vec![LEADER], ..partition })
    });
    let registered: Vec<_> = brokers.into_iter().chain(behind).collect();
    apply(&partitions, &metadata, &registered).await;
    let config = BrokerConfig::standalone(Path::new("/data")).unwrap();
    let parts = FetcherParts {
        connector: environment.plaintext_connector(),
        settings: config.replication.fetching.clone(),
        quotas: Arc::new(ReplicationQuotas::new(
            BrokerId(NODE),
            Windows::default(),
            &environment.clock,
        )),
        environment,
        metadata,
        local: BrokerId(NODE),
        broker_epoch,
        listener: "PLAINTEXT".to_owned(),
        fetcher_count: AtomicUsize::new(1),
        lanes: Lanes::new(partitions.logs().directories()),
        has_catch_up: AtomicBool::new(false),
        refusals: Refusals::default(),
        progress: Mutex::default(),
    };
    let given = Arc::new(Mailbox::default());
    for partition in partitions.all() {
        given.add(Given::Here(partition));
    }
    let source = FetcherId { source: BrokerId(LEADER), index: 0, kind: FetcherKind::Main };
    let mut fetcher = Fetcher::new(source, Arc::new(parts), given);
    fetcher.update_partitions();
    fetcher
}

fn fetched(fetcher: &Fetcher) -> Vec<i32> {
    fetcher.session.partitions().map(|id| id.partition).collect()
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_fails_has_its_pause_while_others_catch_up() {
    const FAILURE_COUNT: u32 = 4;
    let mut fetcher = fetcher(2).await;
    assert_eq!(fetched(&fetcher), [0, 1]);
    let [behind, failing] = [0, 1].map(|index| fetcher.progress.find(id(index)).unwrap());
    for _ in 1..FAILURE_COUNT {
        failing.count_failure();
    }
    assert_eq!(fetcher.rest(id(1), &failing), FAILURE_COUNT);
    let pause = fetcher.parts.pause(FAILURE_COUNT);
    let end = Instant::now() + pause;
    while Instant::now() < end {
        behind.note_success(Offset(100));
        assert!(fetcher.note_lag(id(0), &behind, None, 10));
        fetcher.end_turns(Duration::from_millis(1));
        fetcher.update_partitions();
        fetcher.take_turns();
        assert_eq!(fetched(&fetcher), [0], "{:?} before its end", end - Instant::now());
        tokio::time::advance(pause / 10).await;
    }
    fetcher.update_partitions();
    assert_eq!(fetched(&fetcher), [0, 1]);
}

/// A fetcher in which partition 1 lags, and waits for the end of the turn of partition 0.
async fn fetcher_with_queue() -> Fetcher {
    let mut fetcher = fetcher(2).await;
    let behind = fetcher.progress.find(id(1)).unwrap();
    behind.note_success(Offset(100));
    assert!(fetcher.note_lag(id(1), &behind, None, 10));
    fetcher.take_turns();
    assert_eq!(fetched(&fetcher), [0]);
    fetcher
}

#[tokio::test(start_paused = true)]
async fn an_idle_partition_does_not_keep_its_turn() {
    let mut fetcher = fetcher_with_queue().await;
    let followed = fetcher.progress.find(id(0)).unwrap();
    followed.note_success(Offset(0));
    fetcher.note_lag(id(0), &followed, None, 0);
    // A change of the throttle gives every partition to its fetcher again.
    fetcher.given.add(Given::Here(Arc::clone(&followed.partition)));
    fetcher.update_partitions();
    assert_eq!(fetcher.progress.find(id(0)).unwrap().lag(), Some(0));
    fetcher.note_omitted();
    fetcher.take_turns();
    assert_eq!(fetched(&fetcher), [0, 1]);
}

#[tokio::test(start_paused = true)]
async fn a_partition_that_leaves_while_it_is_throttled_does_not_keep_its_turn() {
    let mut fetcher = fetcher_with_queue().await;
    fetcher.held_back.insert(id(0));
    // The partition now belongs to another fetcher.
    fetcher.id.index = 1;
    fetcher.refresh(id(0));
    fetcher.id.index = 0;
    fetcher.hold_back();
    fetcher.take_turns();
    assert_eq!(fetched(&fetcher), [1]);
}

#[tokio::test(start_paused = true)]
async fn fetches_are_short_instead_of_abandoned_while_partitions_keep_arriving() {
    let fetcher = fetcher(1).await;
    let limits_after = |time| fetcher.time_limits(Instant::now() + time);
    assert_eq!(limits_after(Duration::ZERO), (NEW_PARTITION_WAIT, OVERDUE_AFTER));
    assert_eq!(limits_after(CHANGING_TIME), (fetcher.wait_max(), NEW_PARTITION_WAIT));
}
