//! Share groups on three brokers, from a member's requests to the share coordinator's log.

mod backlogs;
mod dead_letters;
mod defaults;

use super::cluster::{CONTROLLER, SECOND, address};
use super::replicated::{Cluster, append, append_to, configure, replica};
use super::*;
use controller::testing::pass;
use coordinator::share_state::{SharePartitionKey, StateRequest};
use metadata::image::ConfigResource;
use metadata::topic_names::{CONSUMER_OFFSETS, SHARE_GROUP_STATE};
use net::transport::memory::MemoryFaults;
use protocol::Uuid;
use protocol::generated::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use protocol::generated::share_fetch_request::{AcknowledgementBatch, FetchPartition, FetchTopic};
use protocol::generated::write_share_group_state_request::{
    PartitionData, StateBatch, WriteStateData,
};
use protocol::generated::{
    AlterShareGroupOffsetsRequest, FindCoordinatorRequest, ShareFetchRequest,
    ShareGroupHeartbeatRequest, WriteShareGroupStateRequest,
};
use protocol::ids::Offset;
use protocol::records::StoredBatches;
use protocol::wire::Records;
use replica::Acks;

const KEYS: &str = "\
offsets.topic.num.partitions=1
group.share.assignment.interval.ms=0
share.coordinator.state.topic.num.partitions=1
errors.deadletterqueue.auto.create.topics.enable=true
klamm.metrics.listener={address}:9404
";
const FROM_THE_END: &str = "klamm.share.auto.offset.reset=latest";
const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
const REJECT: i8 = 3;

/// The first offset, the last offset and the delivery count of each acquired range.
type Acquired = Vec<(i64, i64, i16)>;

/// A member of group `g` with a session at the leader of topic `t`.
struct Worker {
    connection: RequestConnection,
    member: &'static str,
    topic_id: Uuid,
    epoch: i32,
    max_wait_ms: i32,
    /// The error that the partition has to have in a response.
    error: ErrorCode,
    /// The base offsets of the batches in the last response.
    batches: Vec<i64>,
    throttle_ms: i32,
}

fn leader_of(cluster: &Cluster, topic: &str) -> Option<i32> {
    let published = cluster.controller.context.metadata.current();
    Some(published.image.topics().by_name(topic)?.partitions.get(&0)?.leader)
}

/// A cluster in which the group has been assigned the partition.
async fn start_cluster() -> Cluster {
    start_cluster_with("").await
}

/// The brokers have these `keys` too, until they restart.
async fn start_cluster_with(keys: &str) -> Cluster {
    let cluster = Cluster::start(&format!("{KEYS}{keys}")).await;
    join_group(&cluster).await;
    cluster
}

async fn join_group(cluster: &Cluster) {
    let find = FindCoordinatorRequest { coordinator_keys: vec!["g".into()], ..Default::default() };
    cluster.machines.connect(1).await.send(4, &find, SECOND).await.unwrap();
    cluster.until("groups have a topic", |it| leader_of(it, CONSUMER_OFFSETS).is_some()).await;
    let coordinator = cluster.machines.connect(leader_of(cluster, CONSUMER_OFFSETS).unwrap()).await;
    let join = ShareGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: "a".into(),
        subscribed_topic_names: Some(vec!["t".into()]),
        ..Default::default()
    };
    for _ in 0..100 {
        let response = coordinator.send(1, &join, 10 * SECOND).await.unwrap();
        if response.decode().unwrap().assignment.is_some_and(|it| !it.topic_partitions.is_empty()) {
            return;
        }
        pass(SECOND / 10).await;
    }
    panic!("the partition is not assigned");
}

async fn configure_group(cluster: &Cluster, name: &str, value: &str) {
    let group = ConfigResource { kind: ResourceKind::GROUP, name: "g".to_owned() };
    configure(cluster, group, name, Some(value)).await;
}

/// Produces batches of one record.
async fn produce(cluster: &Cluster, count: usize) {
    for _ in 0..count {
        append(&cluster.brokers[cluster.leader()], "job", Acks::All).await.unwrap();
    }
}

/// Stops a broker, and starts it again when others have its leaderships.
async fn restart(cluster: &mut Cluster, id: i32) {
    let place = usize::try_from(id - 1).unwrap();
    cluster.brokers.remove(place).stop().await;
    pass(SECOND).await;
    cluster.brokers.insert(place, cluster.machines.start(id, KEYS).await.unwrap());
    pass(5 * SECOND).await;
}

/// Holds the traffic between a broker and the other nodes, or releases it. Clients reach it.
fn set_cut_off(cluster: &Cluster, id: i32, is_cut_off: bool) {
    let network = &cluster.machines.network;
    for other in [1, 2, 3, CONTROLLER].into_iter().filter(|other| *other != id) {
        for (from, to) in [(address(id), address(other)), (address(other), address(id))] {
            if is_cut_off { network.hold(from, to) } else { network.release(from, to) }
        }
    }
}

fn key_of(cluster: &Cluster, group: &str) -> SharePartitionKey {
    let topic_id = replica(&cluster.brokers[0]).unwrap().id().topic_id;
    SharePartitionKey { group: group.into(), topic_id, partition: 0 }
}

impl Worker {
    async fn connect(cluster: &Cluster, member: &'static str) -> Self {
        let connection = cluster.machines.connect(cluster.registered().0).await;
        let topic_id = replica(&cluster.brokers[0]).unwrap().id().topic_id;
        Self {
            connection,
            member,
            topic_id,
            epoch: 0,
            max_wait_ms: 500,
            error: ErrorCode::NONE,
            batches: Vec::new(),
            throttle_ms: 0,
        }
    }

    /// Returns the error code of the acknowledgements too.
    async fn exchange(
        &mut self,
        records_max: i32,
        outcomes: &[(i64, i64, i8)],
    ) -> (ErrorCode, Acquired) {
        let batches = outcomes.iter().map(|&(first_offset, last_offset, kind)| {
            AcknowledgementBatch { first_offset, last_offset, acknowledge_types: vec![kind] }
        });
        let partition =
            FetchPartition { partition_index: 0, acknowledgement_batches: batches.collect() };
        let request = ShareFetchRequest {
            group_id: Some("g".into()),
            member_id: Some(self.member.into()),
            share_session_epoch: self.epoch,
            max_wait_ms: self.max_wait_ms,
            min_bytes: 1,
            max_records: records_max,
            topics: vec![FetchTopic { topic_id: self.topic_id, partitions: vec![partition] }],
            ..ShareFetchRequest::default()
        };
        self.epoch += 1;
        let response = self.connection.send(2, &request, 100 * SECOND).await.unwrap();
        let response = response.decode().unwrap();
        assert_eq!(response.error_code, ErrorCode::NONE);
        self.throttle_ms = response.throttle_time_ms;
        let partitions = response.responses.into_iter().flat_map(|topic| topic.partitions);
        let partition = partitions.last().unwrap_or_default();
        assert_eq!(partition.error_code, self.error);
        let Records::Inline(bytes) = partition.records else { unreachable!() };
        self.batches =
            StoredBatches::new(bytes, 0).map(|it| it.unwrap().header().base_offset).collect();
        let acquired = partition.acquired_records.iter();
        let acquired = acquired.map(|it| (it.first_offset, it.last_offset, it.delivery_count));
        (partition.acknowledge_error_code, acquired.collect())
    }

    async fn fetch(&mut self, records_max: i32) -> Acquired {
        self.exchange(records_max, &[]).await.1
    }

    async fn acknowledge(&mut self, outcomes: &[(i64, i64, i8)]) -> ErrorCode {
        self.exchange(0, outcomes).await.0
    }
}

#[tokio::test(start_paused = true)]
async fn records_return_when_they_are_released_their_lock_expires_or_their_connection_closes() {
    let cluster = start_cluster_with(FROM_THE_END).await;
    produce(&cluster, 1).await;
    let (mut a, mut b) =
        (Worker::connect(&cluster, "a").await, Worker::connect(&cluster, "b").await);
    assert_eq!(a.fetch(10).await, [], "the group starts at the end");
    produce(&cluster, 6).await;
    assert_eq!((a.fetch(3).await, &a.batches), (vec![(1, 3, 1)], &vec![1, 2, 3]));
    assert_eq!(b.fetch(10).await, [(4, 6, 1)]);
    assert_eq!(b.acknowledge(&[(3, 4, ACCEPT)]).await, ErrorCode::INVALID_RECORD_STATE);

    b.max_wait_ms = 60_000;
    let release = [(1, 1, ACCEPT), (2, 2, RELEASE)];
    let (released, error) = tokio::join!(b.fetch(10), a.acknowledge(&release));
    assert_eq!((released, error, &b.batches), (vec![(2, 2, 2)], ErrorCode::NONE, &vec![2]));
    drop(a);
    let start = Instant::now();
    assert_eq!(b.fetch(10).await, [(3, 3, 2)]);
    assert!(start.elapsed() < SECOND);
    assert_eq!(b.acknowledge(&[(2, 5, ACCEPT)]).await, ErrorCode::NONE);
    assert_eq!(b.fetch(10).await, [(6, 6, 2)]);
    assert!(start.elapsed() > 29 * SECOND);
    let metrics = cluster.brokers[cluster.leader()].telemetry.exposition().await;
    for line in [
        "sharesessionscount 1",
        "recordacknowledgements_total{acktype=\"Accept\"} 5",
        "inflightmessagecount{group=\"g\",topic=\"t\",partition=\"0\"} 1",
        "inflightbatchmessagecount_count{group=\"g\",topic=\"t\",partition=\"0\"} 5",
        "fetchlocktimems_sum{group=\"g\",topic=\"t\",partition=\"0\"} 0",
        "topicpartitionsacquiretimems_sum{group=\"g\"} 0",
        "acquisitionlocktimeout_total{group=\"g\",topic=\"t\",partition=\"0\"} 1",
    ] {
        assert!(metrics.contains(&format!("_{line}\n")), "{line}");
    }
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn confirmed_acknowledgements_survive_the_restart_of_every_leader_and_coordinator() {
    let mut cluster = start_cluster().await;
    assert_eq!(Worker::connect(&cluster, "a").await.fetch(10).await, []);
    for round in 0..6 {
        produce(&cluster, 2).await;
        let topic = if round % 2 == 0 { "t" } else { SHARE_GROUP_STATE };
        let leader = leader_of(&cluster, topic).unwrap();
        restart(&mut cluster, leader).await;
        let mut worker = Worker::connect(&cluster, "a").await;
        let acquired = worker.fetch(10).await;
        let offsets: Vec<_> = acquired.iter().flat_map(|(first, last, _)| *first..=*last).collect();
        // The last record of each round is left to the next.
        assert_eq!(offsets, Vec::from_iter((2 * round - 1).max(0)..2 * round + 2));
        assert_eq!(worker.acknowledge(&[(offsets[0], 2 * round, ACCEPT)]).await, ErrorCode::NONE);
    }
    cluster.stop().await;
}

/// A Kafka leader sends an entry for each pending write.
#[tokio::test(start_paused = true)]
async fn every_entry_of_a_partition_in_a_write_is_stored() {
    let cluster = start_cluster().await;
    let mut worker = Worker::connect(&cluster, "a").await;
    assert_eq!(worker.fetch(10).await, []);
    produce(&cluster, 5).await;
    let coordinator =
        cluster.machines.connect(leader_of(&cluster, SHARE_GROUP_STATE).unwrap()).await;
    let write = async |entries: &[(i32, i64)]| {
        let partitions = entries.iter().map(|&(state_epoch, offset)| PartitionData {
            state_epoch,
            leader_epoch: -1,
            state_batches: vec![StateBatch {
                first_offset: offset,
                last_offset: offset,
                delivery_state: 2,
                delivery_count: 1,
            }],
            ..PartitionData::default()
        });
        let topic = WriteStateData { topic_id: worker.topic_id, partitions: partitions.collect() };
        let request = WriteShareGroupStateRequest { group_id: "g".into(), topics: vec![topic] };
        let response = coordinator.send(1, &request, 10 * SECOND).await.unwrap();
        let results = response.decode().unwrap().results.remove(0).partitions;
        Vec::from_iter(results.iter().map(|it| it.error_code))
    };
    assert_eq!(write(&[(-1, 1), (-1, 3)]).await, [ErrorCode::NONE]);
    assert_eq!(write(&[(99, 4), (-1, 3)]).await, [ErrorCode::FENCED_STATE_EPOCH]);
    let mut other = Worker::connect(&cluster, "b").await;
    // The new session finds that the state has changed, and its first delivery is withdrawn.
    other.error = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    assert_eq!(other.fetch(10).await, []);
    other.error = ErrorCode::NONE;
    assert_eq!(other.fetch(10).await, [(0, 0, 1), (2, 2, 1), (4, 4, 1)]);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_late_acknowledgement_gets_the_verdict_of_the_reloaded_partition() {
    let cluster = start_cluster().await;
    let mut a = Worker::connect(&cluster, "a").await;
    assert_eq!(a.fetch(10).await, []);
    produce(&cluster, 2).await;
    assert_eq!(a.fetch(10).await, [(0, 1, 1)]);
    assert_eq!(a.acknowledge(&[(0, 0, ACCEPT), (1, 1, RELEASE)]).await, ErrorCode::NONE);
    let mut b = Worker::connect(&cluster, "b").await;
    assert_eq!(b.fetch(10).await, [(1, 1, 2)]);
    assert_eq!(a.acknowledge(&[(0, 0, ACCEPT)]).await, ErrorCode::NONE);
    assert_eq!(a.acknowledge(&[(1, 1, ACCEPT)]).await, ErrorCode::INVALID_RECORD_STATE);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn deleted_records_are_skipped_and_the_state_topic_is_pruned() {
    let mut cluster = start_cluster().await;
    produce(&cluster, 4).await;
    let mut worker = Worker::connect(&cluster, "a").await;
    assert_eq!(worker.fetch(1).await, [(0, 0, 1)]);
    assert_eq!(worker.acknowledge(&[(0, 0, RELEASE)]).await, ErrorCode::NONE);
    let partition = replica(&cluster.brokers[cluster.leader()]).unwrap();
    partition.delete_records(Some(Offset(2)), 0).await.unwrap();
    drop(partition);
    assert_eq!(worker.fetch(1).await, [(2, 2, 1)]);
    assert_eq!(worker.acknowledge(&[(2, 2, ACCEPT)]).await, ErrorCode::NONE);
    drop(worker);

    pass(610 * SECOND).await;
    for node in &cluster.brokers {
        let mut partitions = broker(node).partitions.all().into_iter();
        let state = partitions.find(|it| it.topic_partition().topic.as_str() == SHARE_GROUP_STATE);
        let state = state.unwrap();
        assert_eq!(state.log().log_start_offset().next(), state.log().log_end_offset());
    }
    let coordinator = leader_of(&cluster, SHARE_GROUP_STATE).unwrap();
    let metrics = cluster.brokers[coordinator as usize - 1].telemetry.exposition().await;
    let pruned = metrics.lines().find(|line| line.contains("_last_pruned_offset{")).unwrap();
    assert!(!pruned.ends_with(" 0"), "{pruned}");
    restart(&mut cluster, coordinator).await;
    assert_eq!(Worker::connect(&cluster, "a").await.fetch(10).await, [(3, 3, 1)]);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn batches_of_any_size_are_sent_whole() {
    let cluster = start_cluster().await;
    let mut worker = Worker::connect(&cluster, "a").await;
    assert_eq!(worker.fetch(1).await, []);
    let partition = replica(&cluster.brokers[cluster.leader()]).unwrap();
    for index in 0..300 {
        let value = vec![0; if index % 100 < 3 { 5_000 } else { index }];
        let mut batch = records::batch(BatchTemplate::new(0), &[&value, &value], NOON_MS);
        append_to(&partition, &mut batch, Acks::All).await.unwrap();
    }
    drop(partition);
    assert_eq!(worker.fetch(401).await, [(0, 401, 1)]);
    assert_eq!(worker.batches, Vec::from_iter((0..402).step_by(2)));
    assert_eq!(worker.fetch(500).await, [(402, 599, 1)]);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_reset_reaches_a_session_that_has_outlived_its_membership() {
    let cluster = start_cluster_with(FROM_THE_END).await;
    produce(&cluster, 2).await;
    let mut worker = Worker::connect(&cluster, "a").await;
    assert_eq!(worker.fetch(10).await, []);
    pass(50 * SECOND).await;
    let partitions =
        vec![AlterShareGroupOffsetsRequestPartition { partition_index: 0, start_offset: 1 }];
    let topics = vec![AlterShareGroupOffsetsRequestTopic { topic_name: "t".into(), partitions }];
    let reset = AlterShareGroupOffsetsRequest { group_id: "g".into(), topics };
    let coordinator =
        cluster.machines.connect(leader_of(&cluster, CONSUMER_OFFSETS).unwrap()).await;
    let response = coordinator.send(0, &reset, 10 * SECOND).await.unwrap();
    assert_eq!(response.decode().unwrap().responses[0].partitions[0].error_code, ErrorCode::NONE);
    assert_eq!(worker.fetch(10).await, [(1, 1, 1)]);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_is_cut_off_does_not_deliver_what_its_successor_has_confirmed() {
    let cluster = start_cluster().await;
    let mut behind = Worker::connect(&cluster, "a").await;
    assert_eq!(behind.fetch(1).await, []);
    produce(&cluster, 2).await;
    assert_eq!(behind.fetch(1).await, [(0, 0, 1)]);
    let (former, _) = cluster.registered();
    set_cut_off(&cluster, former, true);
    cluster.until("another broker leads", |it| it.registered().0 != former).await;
    pass(SECOND).await;
    let mut ahead = Worker::connect(&cluster, "b").await;
    assert_eq!(ahead.fetch(2).await, [(0, 1, 1)]);
    assert_eq!(ahead.acknowledge(&[(0, 1, ACCEPT)]).await, ErrorCode::NONE);

    assert!(replica(&cluster.brokers[former as usize - 1]).unwrap().is_leader());
    behind.error = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    let start = Instant::now();
    assert_eq!(behind.fetch(1).await, []);
    assert_eq!(start.elapsed().as_secs(), 5);
    let state = &broker(&cluster.brokers[former as usize - 1]).shares.state;
    assert!(state.is_late(&key_of(&cluster, "other")), "other share partitions would wait as long");
    set_cut_off(&cluster, former, false);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_whose_write_fails_does_not_send_what_it_has_acquired_within_its_lease() {
    let cluster = start_cluster().await;
    let mut worker = Worker::connect(&cluster, "a").await;
    assert_eq!(worker.fetch(1).await, []);
    produce(&cluster, 2).await;
    assert_eq!(worker.fetch(1).await, [(0, 0, 1)]);
    set_cut_off(&cluster, cluster.registered().0, true);
    worker.error = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    let response = worker.exchange(1, &[(0, 0, ACCEPT)]).await;
    assert_eq!(response, (ErrorCode::COORDINATOR_NOT_AVAILABLE, vec![]));
    (1..=3).for_each(|id| set_cut_off(&cluster, id, false));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn the_requests_of_many_groups_do_not_time_out_on_a_slow_link() {
    let cluster = start_cluster().await;
    let delay = SECOND * 15 / 100;
    let slow = MemoryFaults {
        delay_min: delay,
        delay_max: delay,
        resets_per_million_writes: 0,
        window_bytes: 1 << 20,
    };
    cluster.machines.network.set_faults(slow);
    let remote = &cluster.brokers[leader_of(&cluster, SHARE_GROUP_STATE).unwrap() as usize % 3];
    let initialize = StateRequest::Initialize { state_epoch: 1, start_offset: 0 };
    let requests = (0..100).map(|it| (key_of(&cluster, &format!("g{it}")), initialize.clone()));
    let results = broker(remote).shares.state.send_all(requests.collect()).await;
    assert_eq!(results.iter().filter(|(_, result)| result.is_ok()).count(), 100);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_parked_partition_is_read_again_after_each_change_between_two_fetches() {
    let cluster = start_cluster().await;
    let (mut a, mut b) =
        (Worker::connect(&cluster, "a").await, Worker::connect(&cluster, "b").await);
    assert_eq!((a.fetch(1).await, b.fetch(1).await), (vec![], vec![]));
    (a.max_wait_ms, b.max_wait_ms) = (0, 0);
    produce(&cluster, 1).await;
    assert_eq!((a.fetch(1).await, b.fetch(1).await), (vec![(0, 0, 1)], vec![]));
    assert_eq!(a.acknowledge(&[(0, 0, RELEASE)]).await, ErrorCode::NONE);
    assert_eq!((b.fetch(1).await, a.fetch(1).await), (vec![(0, 0, 2)], vec![]));

    let (former, _) = cluster.registered();
    let others = Vec::from_iter((1..=3).filter(|id| *id != former));
    assert_eq!(cluster.reassign(&others).await, ErrorCode::NONE);
    pass(SECOND).await;
    a.error = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    assert_eq!(a.fetch(1).await, []);
    cluster.stop().await;
}

/// Stops all brokers, and makes `id` the leader although it is not in the ISR.
async fn elect_uncleanly(cluster: &mut Cluster, id: i32) {
    while let Some(node) = cluster.brokers.pop() {
        node.stop().await;
    }
    cluster.brokers.push(cluster.machines.start(id, KEYS).await.unwrap());
    pass(330 * SECOND).await;
}

#[tokio::test(start_paused = true)]
async fn records_that_replace_those_lost_in_an_unclean_election_are_delivered() {
    let mut cluster = start_cluster().await;
    let topic = ConfigResource::topic("t");
    configure(&cluster, topic, "unclean.leader.election.enable", Some("true")).await;
    let mut worker = Worker::connect(&cluster, "a").await;
    assert_eq!(worker.fetch(10).await, []);
    produce(&cluster, 2).await;
    let lagging = cluster.registered().0 % 3 + 1;
    cluster.brokers.remove(lagging as usize - 1).stop().await;
    produce(&cluster, 3).await;
    assert_eq!(worker.fetch(10).await, [(0, 4, 1)]);
    assert_eq!(worker.acknowledge(&[(0, 4, ACCEPT)]).await, ErrorCode::NONE);
    elect_uncleanly(&mut cluster, lagging).await;
    for id in (1..=3).filter(|id| *id != lagging) {
        cluster.brokers.push(cluster.machines.start(id, KEYS).await.unwrap());
    }
    cluster.until_in_sync(&[1, 2, 3]).await;
    produce(&cluster, 4).await;
    let mut worker = Worker::connect(&cluster, "a").await;
    worker.max_wait_ms = 60_000;
    assert_eq!(worker.fetch(10).await, [(2, 5, 1)]);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_waiting_fetch_gets_a_released_record_after_its_backoff() {
    let cluster = start_cluster().await;
    configure_group(&cluster, "share.release.backoff.ms", "3000").await;
    let mut worker = Worker::connect(&cluster, "a").await;
    assert_eq!(worker.fetch(1).await, []);
    produce(&cluster, 1).await;
    assert_eq!(worker.fetch(1).await, [(0, 0, 1)]);
    worker.max_wait_ms = 60_000;
    for (delivery_count, seconds) in [(2, 3), (3, 6)] {
        let start = Instant::now();
        assert_eq!(worker.exchange(1, &[(0, 0, RELEASE)]).await.1, [(0, 0, delivery_count)]);
        assert_eq!((start.elapsed() + SECOND / 10).as_secs(), seconds);
    }
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn waiting_members_divide_the_window_and_a_slow_one_is_reported() {
    let cluster = start_cluster().await;
    configure_group(&cluster, "share.partition.max.record.locks", "100").await;
    configure_group(&cluster, "share.release.backoff.ms", "60000").await;
    let (mut a, mut b) =
        (Worker::connect(&cluster, "a").await, Worker::connect(&cluster, "b").await);
    assert_eq!((a.fetch(1).await, b.fetch(1).await), (vec![], vec![]));
    produce(&cluster, 200).await;
    assert_eq!(a.fetch(1).await, [(0, 0, 1)]);
    assert_eq!(b.fetch(500).await, [(1, 50, 1)]);
    assert_eq!(b.exchange(500, &[(1, 50, RELEASE)]).await.1, [(51, 99, 1)]);
    assert_eq!(b.exchange(500, &[(51, 99, RELEASE)]).await.1, []);
    pass(10 * SECOND).await;
    let leader = broker(&cluster.brokers[cluster.leader()]);
    assert_eq!(
        leader.environment.findings.current()[0].message,
        "Share group \"g\" is blocked in t-0: its window is full, and the record at offset 0 is \
         held by member \"a\", in delivery 1."
    );
    let window = leader.shares.windows(&"g".into()).remove(0);
    assert_eq!((window.locked_count, window.blocking_member_id.as_deref()), (1, Some("a")));
    assert_eq!(a.acknowledge(&[(0, 0, ACCEPT)]).await, ErrorCode::NONE);
    assert_eq!(leader.environment.findings.current(), []);
    cluster.stop().await;
}
