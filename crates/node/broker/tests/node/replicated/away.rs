//! Replicas that were away while their partition changed otherwise than by appends.

use super::throttling::without_one;
use super::*;
use protocol::generated::delete_topics_request::DeleteTopicState;
use protocol::generated::{DeleteTopicsRequest, DeleteTopicsResponse, UnregisterBrokerRequest};
use protocol::records::{EndTransactionMarker, ProducerFields, TransactionResult};
use storage::disk::{Disk, OpenMode};

impl Cluster {
    fn led_replica(&self) -> Arc<LocalPartition> {
        replica(&self.brokers[self.leader()]).unwrap()
    }

    /// Starts the broker that was away, and waits until all have the same records.
    async fn complete(&mut self, id: i32, keys: &str) {
        self.brokers.push(self.machines.start(id, keys).await.unwrap());
        self.until_in_sync(&[1, 2, 3]).await;
        self.until("the logs begin at the same offset", |cluster| {
            let starts = cluster.brokers.iter().map(|node| replica(node).unwrap());
            let starts: Vec<_> = starts.map(|replica| replica.log().log_start_offset()).collect();
            starts.iter().all(|start| *start == starts[0])
        })
        .await;
        self.until_all_have_the_same().await;
    }
}

async fn append_keyed(node: &Node, key: &str, value: &str) -> Offset {
    append_record(node, key, Some(value)).await
}

/// Appends a record with a key; without a value it is a tombstone.
pub(crate) async fn append_record(node: &Node, key: &str, value: Option<&str>) -> Offset {
    append_from(node, BatchTemplate::new(0), key, value).await
}

async fn append_from(
    node: &Node,
    template: BatchTemplate,
    key: &str,
    value: Option<&str>,
) -> Offset {
    let mut batch =
        records::keyed_batch(template, key.as_bytes(), value.map(str::as_bytes), NOON_MS);
    append_batch(node, &mut batch, Acks::All).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_topic_that_was_created_anew_has_nothing_of_the_former() {
    let (mut cluster, id) = without_one("", 3).await;
    let client = cluster.machines.connect(cluster.brokers[0].context.identity.node_id).await;
    let topic = DeleteTopicState { name: Some("t".into()), ..DeleteTopicState::default() };
    let delete =
        DeleteTopicsRequest { topics: vec![topic], timeout_ms: 1000, ..Default::default() };
    let answer = client.send(6, &delete, 60 * SECOND).await.unwrap();
    let response: DeleteTopicsResponse<'_> = answer.decode().unwrap();
    assert_eq!(response.responses[0].error_code, ErrorCode::NONE);
    assert_eq!(create_replicated(&client, "t", 1, 3).await, ErrorCode::NONE);
    cluster
        .until("the new topic has a leader", |cluster| {
            let leads = |node| replica(node).is_some_and(|replica| replica.is_leader());
            cluster.brokers.iter().any(leads)
        })
        .await;
    assert_eq!(append(&cluster.brokers[cluster.leader()], "new", Acks::All).await, Ok(Offset(0)));
    cluster.complete(id, "").await;
    assert_eq!(cluster.led_replica().log().log_end_offset(), Offset(1));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn records_that_have_expired_are_gone_on_all_replicas() {
    let keys = "log.retention.check.interval.ms=1000";
    let (mut cluster, id) = without_one(keys, 2).await;
    for (name, value) in [("internal.segment.bytes", "15000"), ("retention.bytes", "30000")] {
        configure(&cluster, ConfigResource::topic("t"), name, Some(value)).await;
    }
    for _ in 0..10 {
        let value = "x".repeat(10_000);
        append(&cluster.brokers[cluster.leader()], &value, Acks::All).await.unwrap();
    }
    let leader = cluster.led_replica();
    cluster
        .until("what the missing replica has is gone", |_| {
            leader.log().log_start_offset() > Offset(4)
        })
        .await;
    drop(leader);
    cluster.complete(id, keys).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_compacted_log_is_copied_with_its_gaps() {
    let keys = CLEANING;
    let (mut cluster, id) = without_one(keys, 0).await;
    for (name, value) in [("cleanup.policy", "compact"), ("internal.segment.bytes", "500")] {
        configure(&cluster, ConfigResource::topic("t"), name, Some(value)).await;
    }
    for round in 0..10 {
        for key in ["a", "b", "c"] {
            append_keyed(&cluster.brokers[cluster.leader()], key, &format!("{round}")).await;
        }
    }
    let leader = cluster.led_replica();
    let full = leader.log().size_bytes();
    cluster.until("it is compacted", |_| leader.log().size_bytes() < full / 2).await;
    drop(leader);
    cluster.brokers.push(cluster.machines.start(id, keys).await.unwrap());
    cluster.until_in_sync(&[1, 2, 3]).await;
    for node in &cluster.brokers {
        let log = replica(node).unwrap();
        cluster
            .until("every replica is compacted", |_| {
                log.log().log_end_offset() == Offset(30) && log.log().size_bytes() < full / 2
            })
            .await;
    }
    assert_eq!(append_keyed(&cluster.brokers[cluster.leader()], "a", "last").await, Offset(30));
    cluster.stop().await;
}

/// Whether the log of a replica has these bytes anywhere.
async fn has(node: &Node, bytes: &str) -> bool {
    let replica = replica(node).unwrap();
    let log = replica.log();
    for offset in log.log_start_offset().0..log.log_end_offset().0 {
        let found = log_bytes_from(log, Offset(offset)).await;
        if found.windows(bytes.len()).any(|window| window == bytes.as_bytes()) {
            return true;
        }
    }
    false
}

/// Waits until all replicas that run have forgotten a key and its tombstone.
async fn until_forgotten(cluster: &Cluster, key: &str) {
    for _ in 0..600 {
        let leader = &cluster.brokers[cluster.leader()];
        // What is to be cleaned needs something new behind it.
        append_keyed(leader, "other", "value").await;
        pass(SECOND).await;
        let mut has_it = false;
        for node in &cluster.brokers {
            has_it |= has(node, key).await;
        }
        if !has_it {
            return;
        }
    }
    panic!("{key} is not cleaned away");
}

const CLEANING: &str = "log.cleaner.backoff.ms=1000\nlog.cleaner.min.cleanable.ratio=0";
const DAY_MS: i64 = 86_400_000;

impl Cluster {
    /// A cluster whose topic is compacted, and keeps no tombstone or marker for long.
    async fn forgetful() -> Self {
        let cluster = Self::start(CLEANING).await;
        for (name, value) in [
            ("cleanup.policy", "compact"),
            ("internal.segment.bytes", "500"),
            ("delete.retention.ms", "0"),
        ] {
            configure(&cluster, ConfigResource::topic("t"), name, Some(value)).await;
        }
        cluster
    }

    /// Takes out a follower that has all records. It runs on, and does not reach the leader.
    async fn cut_off_follower(&mut self) -> Node {
        self.until_all_have_the_same().await;
        let follower = self.brokers.remove((self.leader() + 1) % 3);
        let (from, to) = (address(follower.context.identity.node_id), address(self.registered().0));
        self.machines.network.hold(from, to);
        self.machines.network.hold(to, from);
        follower
    }

    /// Waits until the follower that was cut off is in sync again.
    async fn take_back(&mut self, follower: Node) -> &Node {
        let (from, to) = (address(follower.context.identity.node_id), address(self.registered().0));
        self.machines.network.release(from, to);
        self.machines.network.release(to, from);
        self.brokers.push(follower);
        self.until_in_sync(&[1, 2, 3]).await;
        self.brokers.last().unwrap()
    }

    /// Restarts a broker whose metadata are up to date, and whose log was last written `age_ms`
    /// ago. Tombstones are kept for a day from now on, and this broker does not clean.
    async fn restart_with_log_of_age(&self, node: Node, age_ms: i64) -> Node {
        configure(self, ConfigResource::topic("t"), "delete.retention.ms", None).await;
        let id = node.context.identity.node_id;
        let directory = replica(&node).unwrap().log().directory();
        node.stop().await;
        let disk = self.machines.disk(id);
        let segment = directory.join("00000000000000000000.log");
        let segment = disk.open(&segment, OpenMode::Write).await.unwrap();
        segment.set_modified_ms(NOON_MS - age_ms).await.unwrap();
        self.machines.start(id, "log.cleaner.min.cleanable.ratio=1").await.unwrap()
    }
}

/// Has a follower miss the tombstone of the key `secret`, which the others have forgotten.
async fn with_missed_tombstone() -> (Cluster, Node) {
    let mut cluster = Cluster::forgetful().await;
    append_keyed(&cluster.brokers[cluster.leader()], "secret", "1").await;
    let follower = cluster.cut_off_follower().await;
    append_record(&cluster.brokers[cluster.leader()], "secret", None).await;
    until_forgotten(&cluster, "secret").await;
    (cluster, follower)
}

#[tokio::test(start_paused = true)]
async fn a_deleted_key_does_not_come_back_with_a_follower_that_was_cut_off() {
    let (mut cluster, follower) = with_missed_tombstone().await;
    assert!(!has(cluster.take_back(follower).await, "secret").await);
    cluster.stop().await;
}

/// As that of a log directory that was offline while its broker followed the metadata.
#[tokio::test(start_paused = true)]
async fn a_deleted_key_does_not_come_back_with_a_log_that_was_last_written_days_ago() {
    let (mut cluster, follower) = with_missed_tombstone().await;
    let follower = cluster.restart_with_log_of_age(follower, 2 * DAY_MS).await;
    assert!(!has(cluster.take_back(follower).await, "secret").await);
    cluster.stop().await;
}

/// Returns a cluster, and a broker that copies its partition slowly. That broker has the value of
/// the key `secret`, but not yet its tombstone, which has expired.
async fn with_slow_copy() -> (Cluster, Node) {
    let (cluster, id) = without_one(CLEANING, 0).await;
    for (name, value) in [
        ("cleanup.policy", "compact"),
        ("internal.segment.bytes", "15000"),
        ("delete.retention.ms", "0"),
        ("follower.replication.throttled.replicas", &format!("0:{id}")),
    ] {
        configure(&cluster, ConfigResource::topic("t"), name, Some(value)).await;
    }
    let rate = "follower.replication.throttled.rate";
    configure(&cluster, ConfigResource::broker(id), rate, Some("3000")).await;
    let leader = &cluster.brokers[cluster.leader()];
    append_keyed(leader, "secret", "1").await;
    for key in 0..30 {
        append_keyed(leader, &key.to_string(), &"x".repeat(10_000)).await;
    }
    let keys = "replica.fetch.max.bytes=11000\nlog.cleaner.min.cleanable.ratio=0";
    let follower = cluster.machines.start(id, keys).await.unwrap();
    let has_begun = |_: &Cluster| replica(&follower).is_some_and(|it| it.log().size_bytes() > 0);
    cluster.until("the copy has begun", has_begun).await;
    append_record(leader, "secret", None).await;
    append_keyed(leader, "other", &"y".repeat(10_000)).await;
    pass(3 * SECOND).await;
    (cluster, follower)
}

#[tokio::test(start_paused = true)]
async fn a_tombstone_stays_until_a_slow_copy_has_it() {
    let (mut cluster, follower) = with_slow_copy().await;
    let begin = Instant::now();
    while cluster.registered().1.len() < 3 {
        append_keyed(&cluster.brokers[cluster.leader()], "other", &"y".repeat(10_000)).await;
        pass(10 * SECOND).await;
    }
    assert!(begin.elapsed() > 60 * SECOND, "the copy outlasts delete.retention.ms");
    cluster.brokers.push(follower);
    for _ in 0..10 {
        append_keyed(&cluster.brokers[cluster.leader()], "other", &"y".repeat(10_000)).await;
        pass(10 * SECOND).await;
    }
    for node in &cluster.brokers {
        assert!(!has(node, "secret").await, "broker {}", node.context.identity.node_id);
    }
    cluster.stop().await;
}

/// Appends a record in a transaction of producer 7.
pub(crate) async fn append_in_transaction(node: &Node, key: &str, base_sequence: i32) {
    let producer = Some(ProducerFields { id: 7, epoch: 0, base_sequence });
    let template = BatchTemplate { producer, transactional: true, ..BatchTemplate::new(0) };
    append_from(node, template, key, Some("value")).await;
}

/// Appends a marker of producer 7. Its coordinator epoch is `name`, by which [`has`] finds it.
pub(crate) async fn end_transaction(node: &Node, result: TransactionResult, name: [u8; 4]) {
    let marker = EndTransactionMarker { result, coordinator_epoch: i32::from_be_bytes(name) };
    let mut batch = marker.batch(&BatchTemplate::new(0), 7, 0, NOON_MS).unwrap();
    let append = ProduceAppend {
        acks: Acks::All,
        origin: AppendOrigin::EndTransaction { transaction_version: 0 },
        produce_version: 0,
        timeout_ms: 30_000,
        leader_epoch: None,
        guard: None,
    };
    let (partition, mut codecs) = (replica(node).unwrap(), Codecs::default());
    let (_, ack) = partition.append(&mut batch, append, &mut codecs).await.unwrap();
    ack.wait().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn aborted_records_are_not_committed_by_a_follower_that_has_missed_their_marker() {
    let mut cluster = Cluster::forgetful().await;
    append_in_transaction(&cluster.brokers[cluster.leader()], "aborted", 0).await;
    let follower = cluster.cut_off_follower().await;
    let leader = &cluster.brokers[cluster.leader()];
    end_transaction(leader, TransactionResult::Abort, *b"END1").await;
    append_in_transaction(leader, "committed", 1).await;
    end_transaction(leader, TransactionResult::Commit, *b"END2").await;
    until_forgotten(&cluster, "END1").await;
    let follower = cluster.take_back(follower).await;
    assert!(!has(follower, "aborted").await);
    assert!(has(follower, "committed").await);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_log_stays_if_its_leader_has_cleaned_but_cannot_have_forgotten() {
    let mut cluster = Cluster::forgetful().await;
    append_keyed(&cluster.brokers[cluster.leader()], "other", "replaced").await;
    let follower = cluster.cut_off_follower().await;
    until_forgotten(&cluster, "replaced").await;
    let follower = cluster.restart_with_log_of_age(follower, DAY_MS / 2).await;
    assert!(has(cluster.take_back(follower).await, "replaced").await);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn an_old_log_stays_if_nothing_was_cleaned_behind_its_end() {
    let mut cluster = Cluster::forgetful().await;
    append_keyed(&cluster.brokers[cluster.leader()], "key", "old").await;
    let follower = cluster.cut_off_follower().await;
    let leader = &cluster.brokers[cluster.leader()];
    append_keyed(leader, "key", "new").await;
    let follower = cluster.restart_with_log_of_age(follower, 2 * DAY_MS).await;
    let follower = cluster.take_back(follower).await;
    let (id, log) = (follower.context.identity.node_id, replica(follower).unwrap());
    // The simulated disk keeps the time of a file that is appended to.
    let segment = log.log().directory().join("00000000000000000000.log");
    let segment = cluster.machines.disk(id).open(&segment, OpenMode::Read).await.unwrap();
    assert_eq!(segment.modified_ms().await.unwrap(), Some(NOON_MS - 2 * DAY_MS));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_broker_is_emptied_and_unregistered() {
    let mut cluster = Cluster::start("klamm.metrics.listener={address}:9404").await;
    append(&cluster.brokers[cluster.leader()], "a", Acks::All).await.unwrap();
    let (leader, _) = cluster.registered();
    let others: Vec<i32> = (1..=3).filter(|id| *id != leader).collect();
    assert_eq!(cluster.reassign(&others).await, ErrorCode::NONE);
    cluster.until("another broker leads", |cluster| cluster.registered().0 != leader).await;
    cluster.until_in_sync(&others).await;
    let is_leader = |node: &Node| node.context.identity.node_id == leader;
    let place = cluster.brokers.iter().position(is_leader).unwrap();
    let left = cluster.brokers.remove(place);
    cluster.until("the log is gone from it", |_| replica(&left).is_none()).await;
    let next = cluster.led_replica();
    cluster.until("the next leader knows it", |_| next.is_leader()).await;
    assert_eq!(append(&cluster.brokers[cluster.leader()], "b", Acks::All).await, Ok(Offset(1)));
    assert_eq!(left.telemetry.unready_reason(), None);
    let unregister = UnregisterBrokerRequest { broker_id: leader };
    cluster.controller.context.controller.ask(&unregister, 0).await.unwrap();
    cluster
        .until("it is unregistered", |cluster| {
            let published = cluster.controller.context.metadata.current();
            published.image.cluster().broker(leader).is_none()
        })
        .await;
    tokio::time::timeout(10 * SECOND, left.unregistered()).await.unwrap();
    let reason = left.telemetry.unready_reason().unwrap();
    assert!(reason.contains("not registered any more"), "{reason}");
    let begin = Instant::now();
    left.stop().await;
    assert!(begin.elapsed() < 10 * SECOND, "{:?}: nobody has to let it go", begin.elapsed());
    assert_eq!(append(&cluster.brokers[cluster.leader()], "c", Acks::All).await, Ok(Offset(2)));
    drop(next);
    cluster.until_all_have_the_same().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_topic_that_is_recreated_while_a_broker_loads_its_logs_gets_all_replicas() {
    let mut cluster = Cluster::start("").await;
    append(&cluster.brokers[cluster.leader()], "old", Acks::All).await.unwrap();
    cluster.brokers.pop().unwrap().stop().await;
    let disk = cluster.machines.disk(3);
    disk.stall_below(Path::new("/data/t-0"));
    let recreate = async {
        pass(5 * SECOND).await;
        let topics = vec![DeleteTopicState { name: Some("t".into()), ..Default::default() }];
        let request = DeleteTopicsRequest { topics, timeout_ms: 1000, ..Default::default() };
        let client = cluster.machines.connect(1).await;
        let response = client.send(6, &request, 60 * SECOND).await.unwrap();
        assert_eq!(response.decode().unwrap().responses[0].error_code, ErrorCode::NONE);
        assert_eq!(create_replicated(&client, "t", 1, 3).await, ErrorCode::NONE);
        pass(SECOND).await;
        disk.resume();
    };
    let (started, ()) = tokio::join!(cluster.machines.start(3, ""), recreate);
    cluster.brokers.push(started.unwrap());
    cluster.until_in_sync(&[1, 2, 3]).await;
    assert_eq!(replica(&cluster.brokers[2]).unwrap().log().log_end_offset(), Offset(0));
    cluster.stop().await;
}

/// Broker 1 is stopped. Its cleaner has replaced a value by a record that the leader lacks.
async fn with_a_diverged_cleaned_log() -> Cluster {
    let mut cluster = Cluster::start("log.cleaner.backoff.ms=1000").await;
    for (key, value) in [("cleanup.policy", "compact"), ("unclean.leader.election.enable", "true")]
    {
        configure(&cluster, ConfigResource::topic("t"), key, Some(value)).await;
    }
    for key in ["k", "other"] {
        append_keyed(&cluster.brokers[cluster.leader()], key, "old").await;
    }
    for node in cluster.brokers.split_off(1) {
        node.stop().await;
    }
    append_keyed(&cluster.brokers[0], "k", "new").await;
    cluster.led_replica().log().roll(NOON_MS).await.unwrap();
    cluster.until("it is cleaned", |it| it.led_replica().log().cleaned_to().is_some()).await;
    cluster.brokers.pop().unwrap().stop().await;
    for id in [2, 3] {
        cluster.brokers.push(cluster.machines.start(id, "").await.unwrap());
    }
    cluster.until_in_sync(&[2, 3]).await;
    cluster
}

#[tokio::test(start_paused = true)]
async fn a_key_returns_when_the_value_that_has_replaced_it_is_truncated() {
    let mut cluster = with_a_diverged_cleaned_log().await;
    cluster.complete(1, "").await;
    pass(10 * SECOND).await;
    let saved = replica(&cluster.brokers[2]).unwrap().log().saved_records().await.unwrap();
    assert_eq!(Vec::from_iter(saved.iter().map(|it| it.first_offset)), [Some(Offset(2))]);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_key_returns_although_the_disk_fails_between_the_truncation_and_the_discarding() {
    let mut cluster = with_a_diverged_cleaned_log().await;
    cluster.machines.disk(1).order_fault(Fault::new(
        Operation::Rename,
        "t-0/00000000000000000000.log",
        DiskErrorKind::Failed,
    ));
    let failing = cluster.machines.start(1, "").await;
    pass(10 * SECOND).await;
    if let Ok(node) = failing {
        node.stop().await;
    }
    cluster.complete(1, "").await;
    cluster.stop().await;
}
