//! A consumer against a scripted coordinator, in paused time.

use std::future::pending;

use protocol::generated::consumer_group_heartbeat_response::{Assignment, TopicPartitions};
use protocol::generated::offset_commit_response::{
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use protocol::generated::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use protocol::generated::{
    ConsumerGroupHeartbeatResponse, HeartbeatResponse, JoinGroupResponse, LeaveGroupResponse,
    OffsetCommitResponse, OffsetFetchRequest, OffsetFetchResponse, RequestBody, ResponseBody,
    SyncGroupResponse,
};
use protocol::{ErrorCode, Uuid};
use tokio::sync::{mpsc, oneshot, watch};

use super::*;
use crate::group::{Assignor, encode_assignment};
use crate::mock_node::{self, CLIENT, FORMER_TOPIC_ID, MockCluster, Reaction, TOPIC_ID, ip, pass};
use crate::record::OffsetAndMetadata;
use crate::record::tests::empty_record;

const POLL: Duration = Duration::from_millis(10);
const HOUR: Duration = Duration::from_secs(3_600);

/// A classic group with one partition.
#[derive(Default)]
struct MockGroup {
    generation: i32,
    is_rebalancing: bool,
    /// Whether joins get no response, as when another member is late.
    holds_joins: bool,
    held_join_count: usize,
    /// Whether the next sync fails, so that the member joins again after its backoff.
    fails_sync: bool,
    /// Whether the next generations give the partition to another member.
    revokes: bool,
    heartbeat_error: Option<ErrorCode>,
    /// The generation and the offset of each accepted commit.
    commits: Vec<(i32, i64)>,
    stable_fetch_count: usize,
    has_left: bool,
}

type SharedGroup = watch::Sender<MockGroup>;

impl MockGroup {
    fn react(&mut self, request: &RequestBody<'_>) -> Reaction {
        Reaction::Answer(match request {
            RequestBody::JoinGroup(_) if self.holds_joins => {
                self.held_join_count += 1;
                return Reaction::Ignore;
            }
            RequestBody::JoinGroup(_) => {
                self.generation += 1;
                self.is_rebalancing = false;
                ResponseBody::JoinGroup(JoinGroupResponse {
                    generation_id: self.generation,
                    member_id: "member".into(),
                    leader: "another".into(),
                    ..JoinGroupResponse::default()
                })
            }
            RequestBody::SyncGroup(_) if self.fails_sync => {
                self.fails_sync = false;
                return Reaction::HangUp;
            }
            RequestBody::SyncGroup(_) => {
                let share = Some(partition()).into_iter().filter(|_| !self.revokes).collect();
                ResponseBody::SyncGroup(SyncGroupResponse {
                    assignment: encode_assignment(&share).unwrap().to_vec().into(),
                    ..SyncGroupResponse::default()
                })
            }
            RequestBody::Heartbeat(_) => {
                let rebalance = self.is_rebalancing.then_some(ErrorCode::REBALANCE_IN_PROGRESS);
                let error_code = self.heartbeat_error.take().or(rebalance).unwrap_or_default();
                ResponseBody::Heartbeat(HeartbeatResponse { error_code, ..Default::default() })
            }
            RequestBody::OffsetCommit(request) => {
                let offset = request.topics[0].partitions[0].committed_offset;
                let generation = request.generation_id_or_member_epoch;
                ResponseBody::OffsetCommit(self.commit(generation, offset))
            }
            RequestBody::OffsetFetch(request) => {
                self.stable_fetch_count += usize::from(request.require_stable);
                ResponseBody::OffsetFetch(OffsetFetchResponse::default())
            }
            RequestBody::LeaveGroup(_) => {
                self.has_left = true;
                ResponseBody::LeaveGroup(LeaveGroupResponse::default())
            }
            _ => return Reaction::Ignore,
        })
    }

    fn commit(&mut self, generation: i32, offset: i64) -> OffsetCommitResponse<'static> {
        let mut partition = OffsetCommitResponsePartition::default();
        if generation == self.generation {
            self.commits.push((generation, offset));
        } else {
            partition.error_code = ErrorCode::ILLEGAL_GENERATION;
        }
        let topic = OffsetCommitResponseTopic { partitions: vec![partition], ..Default::default() };
        OffsetCommitResponse { topics: vec![topic], ..OffsetCommitResponse::default() }
    }
}

/// Reports its callbacks. A revocation waits for `gate`, and then commits.
struct Recorder {
    calls: mpsc::UnboundedSender<&'static str>,
    gate: Option<oneshot::Receiver<()>>,
}

impl RebalanceListener for Recorder {
    async fn on_revoked(&mut self, rebalance: &mut Rebalance) -> Result<()> {
        self.calls.send("revoked").unwrap();
        if let Some(gate) = self.gate.take() {
            gate.await.unwrap();
        }
        rebalance.commit(rebalance.positions()).await
    }

    async fn on_lost(&mut self, _: &mut Rebalance) -> Result<()> {
        self.calls.send("lost").unwrap();
        Ok(())
    }
}

fn record_calls(
    consumer: &mut Consumer,
    gate: Option<oneshot::Receiver<()>>,
) -> mpsc::UnboundedReceiver<&'static str> {
    let (calls, received) = mpsc::unbounded_channel();
    consumer.set_rebalance_listener(Recorder { calls, gate }).unwrap();
    received
}

fn partition() -> TopicPartition {
    TopicPartition::new("topic", 0)
}

/// A cooperative member that owns the partition, and is at offset 7.
async fn member(
    configure: impl FnOnce(ConsumerBuilder) -> ConsumerBuilder,
) -> (Consumer, SharedGroup) {
    let group = SharedGroup::default();
    let of_node = group.clone();
    let cluster = mock_node::cluster(move |request| {
        let mut reaction = Reaction::Ignore;
        of_node.send_modify(|group| reaction = group.react(request));
        reaction
    });
    let builder = Consumer::builder(&cluster.await).group_id("group").auto_commit_interval(HOUR);
    let mut consumer =
        configure(builder.assignors(&[Assignor::CooperativeSticky])).build().unwrap();
    consumer.subscribe(["topic"]).unwrap();
    while consumer.assignment().is_empty() {
        consumer.poll(POLL).await.unwrap();
    }
    consumer.seek(&partition(), SeekTo::Offset(7)).unwrap();
    (consumer, group)
}

/// Polls until an event, and drops the poll at that very moment.
async fn poll_until<T>(consumer: &mut Consumer, event: impl Future<Output = T>) -> T {
    tokio::select! {
        biased;
        outcome = event => outcome,
        polled = consumer.recv() => panic!("{polled:?}"),
    }
}

/// Starts a rebalance, and stops polling once the member's generation is over. Returns the next
/// generation that the member will have.
async fn end_generation(consumer: &mut Consumer, group: &SharedGroup) -> i32 {
    let next = group.borrow().generation + 1;
    group.send_modify(|group| (group.is_rebalancing, group.fails_sync) = (true, true));
    let mut changes = group.subscribe();
    poll_until(consumer, changes.wait_for(|group| group.generation == next)).await.unwrap();
    next + 1
}

#[tokio::test(start_paused = true)]
async fn a_consumer_that_is_closed_during_a_rebalance_commits_in_the_next_generation() {
    let (mut consumer, group) = member(|builder| builder).await;
    let next = end_generation(&mut consumer, &group).await;
    // A cooperative consumer continues to read while its member joins.
    consumer.seek(&partition(), SeekTo::Offset(9)).unwrap();
    consumer.close().await.unwrap();
    assert_eq!(group.borrow().commits.last(), Some(&(next, 9)));
    assert!(group.borrow().has_left);
}

#[tokio::test(start_paused = true)]
async fn a_commit_during_a_rebalance_is_repeated_before_the_partition_is_revoked() {
    let (mut consumer, group) = member(|builder| builder.enable_auto_commit(false)).await;
    group.send_modify(|group| group.revokes = true);
    let next = end_generation(&mut consumer, &group).await;
    consumer.commit_positions().await.unwrap();
    assert_eq!(group.borrow().commits, [(next, 7)]);
    assert!(consumer.metrics().commit_count > 1, "the first attempt has the old generation");
    assert_eq!(consumer.assignment(), [partition()].into());
    consumer.poll(POLL).await.unwrap();
    assert_eq!(consumer.assignment(), Partitions::new());
}

#[tokio::test(start_paused = true)]
async fn a_commit_is_not_repeated_once_the_member_is_lost() {
    let (mut consumer, group) = member(|builder| builder.enable_auto_commit(false)).await;
    let mut calls = record_calls(&mut consumer, None);
    let before = consumer.group_metadata();
    group.send_modify(|group| {
        group.generation += 1;
        group.heartbeat_error = Some(ErrorCode::ILLEGAL_GENERATION);
    });
    let error = consumer.commit_positions().await.unwrap_err();
    assert_eq!(error.code(), Some(ErrorCode::ILLEGAL_GENERATION));
    // A transaction with this identity is fenced, unlike one without a member id.
    assert_eq!(consumer.group_metadata(), before);
    assert_eq!(poll_until(&mut consumer, calls.recv()).await, Some("lost"));
    assert_eq!(group.borrow().commits, []);
}

#[tokio::test(start_paused = true)]
async fn the_last_commit_does_not_wait_behind_a_join() {
    let (mut consumer, group) = member(|builder| builder).await;
    group.send_modify(|group| (group.is_rebalancing, group.holds_joins) = (true, true));
    let mut changes = group.subscribe();
    poll_until(&mut consumer, changes.wait_for(|group| group.held_join_count > 0)).await.unwrap();
    consumer.seek(&partition(), SeekTo::Offset(9)).unwrap();
    consumer.close().await.unwrap();
    let group = group.borrow();
    assert_eq!(group.commits.last(), Some(&(group.generation, 9)));
    assert_eq!((group.held_join_count, group.has_left), (1, true));
}

#[tokio::test(start_paused = true)]
async fn a_callback_survives_a_dropped_poll_and_commits_before_the_member_rejoins() {
    let configure =
        |it: ConsumerBuilder| it.assignors(&[Assignor::Range]).enable_auto_commit(false);
    let (mut consumer, group) = member(configure).await;
    let (open, gate) = oneshot::channel();
    let mut calls = record_calls(&mut consumer, Some(gate));
    let generation = group.borrow().generation;
    group.send_modify(|group| (group.is_rebalancing, group.revokes) = (true, true));
    assert_eq!(poll_until(&mut consumer, calls.recv()).await, Some("revoked"));
    tokio::time::timeout(Duration::from_secs(10), consumer.poll(POLL)).await.unwrap_err();
    assert_eq!(group.borrow().generation, generation);
    open.send(()).unwrap();
    let mut changes = group.subscribe();
    poll_until(&mut consumer, changes.wait_for(|it| it.generation > generation)).await.unwrap();
    assert_eq!(group.borrow().commits, [(generation, 7)]);
    assert!(calls.is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_waiting_consumer_stays_in_its_group_and_an_idle_one_loses_its_partitions() {
    let interval = Duration::from_secs(10);
    let (mut consumer, group) = member(|builder| builder.max_poll_interval(interval)).await;
    let mut calls = record_calls(&mut consumer, None);
    poll_until(&mut consumer, pass(interval * 3)).await;
    assert!(!group.borrow().has_left);
    group.subscribe().wait_for(|group| group.has_left).await.unwrap();
    consumer.close().await.unwrap();
    assert_eq!((calls.recv().await, calls.recv().await), (Some("lost"), None));
    assert_eq!(group.borrow().commits, []);
}

#[tokio::test(start_paused = true)]
async fn the_log_explains_why_records_are_repeated() {
    struct Lines(std::sync::mpsc::Sender<Vec<u8>>);
    impl std::io::Write for Lines {
        fn write(&mut self, line: &[u8]) -> std::io::Result<usize> {
            self.0.send(line.to_vec()).map(|()| line.len()).map_err(std::io::Error::other)
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }
    // With a single subscriber, a thread without it would disable the events that it meets first.
    let _second = tracing::Dispatch::new(tracing::subscriber::NoSubscriber::new());
    let (sender, lines) = std::sync::mpsc::channel();
    let subscriber = tracing_subscriber::fmt().with_writer(move || Lines(sender.clone()));
    let _log = tracing::subscriber::set_default(subscriber.finish());
    let interval = Duration::from_secs(10);
    let configure = |it: ConsumerBuilder| it.max_poll_interval(interval).auto_commit_interval(POLL);
    let (mut consumer, group) = member(configure).await;
    group.send_modify(|group| group.generation += 1);
    poll_until(&mut consumer, pass(interval)).await;
    group.subscribe().wait_for(|group| group.has_left).await.unwrap();
    let log = String::from_utf8(lines.try_iter().flatten().collect()).unwrap();
    for expected in [
        "Discovered coordinator",
        "of group group is in generation",
        "Seeking to offset 7 of topic-0",
        "Auto-commit of offsets for group group failed",
        "the time between polls has exceeded max.poll.interval.ms",
    ] {
        assert!(log.contains(expected), "{expected}: {log}");
    }
}

#[tokio::test(start_paused = true)]
async fn positions_are_committed_periodically() {
    let (mut consumer, group) = member(|it| it.auto_commit_interval(Duration::from_secs(5))).await;
    let mut changes = group.subscribe();
    poll_until(&mut consumer, changes.wait_for(|group| group.commits.len() == 2)).await.unwrap();
    assert_eq!(group.borrow().commits[1].1, 7);
}

#[tokio::test(start_paused = true)]
async fn a_dropped_unsubscribe_is_finished_by_the_next_call() {
    struct Stuck;
    impl RebalanceListener for Stuck {
        async fn on_revoked(&mut self, _: &mut Rebalance) -> Result<()> {
            let _ = tokio::time::timeout(POLL * 2, pending::<()>()).await;
            Err(Error::new(ErrorKind::IllegalState, "of the listener"))
        }
    }
    let (mut consumer, group) = member(|builder| builder.enable_auto_commit(false)).await;
    consumer.set_rebalance_listener(Stuck).unwrap();
    tokio::time::timeout(POLL, consumer.unsubscribe()).await.unwrap_err();
    assert_eq!(consumer.subscribe(["topic"]).unwrap_err().kind(), ErrorKind::IllegalState);
    assert_eq!(consumer.unsubscribe().await.unwrap_err().to_string(), "of the listener");
    assert!(group.borrow().has_left && consumer.assignment().is_empty());
    assert_eq!(consumer.group_metadata().unwrap().generation_id, -1);
    consumer.assign([partition()]).unwrap();
}

#[tokio::test(start_paused = true)]
async fn committed_offsets_wait_for_open_transactions_at_the_default_isolation_level() {
    let (mut consumer, group) = member(|builder| builder).await;
    consumer.committed(&[partition()].into()).await.unwrap();
    assert_ne!(group.borrow().stable_fetch_count, 0);
}

#[tokio::test(start_paused = true)]
async fn a_partition_counts_as_owned_while_the_consumer_has_yet_to_take_it() {
    let (owned, mut received) = mpsc::unbounded_channel();
    let cluster = mock_node::cluster(move |request| {
        let RequestBody::ConsumerGroupHeartbeat(request) = request else {
            return Reaction::Ignore;
        };
        let _ = owned.send(request.topic_partitions.iter().flatten().count());
        let partitions = TopicPartitions { topic_id: TOPIC_ID, partitions: vec![0] };
        Reaction::Answer(ResponseBody::ConsumerGroupHeartbeat(ConsumerGroupHeartbeatResponse {
            member_epoch: 1,
            assignment: Some(Assignment { topic_partitions: vec![partitions] }),
            ..ConsumerGroupHeartbeatResponse::default()
        }))
    });
    let builder = Consumer::builder(&cluster.await).group_id("group").consumer_protocol();
    let mut consumer = builder.build().unwrap();
    consumer.subscribe(["topic"]).unwrap();
    assert_eq!([received.recv().await, received.recv().await], [Some(0), Some(1)]);
}

/// A member of the consumer protocol, and the epochs of its heartbeats.
async fn modern_member(
    respond: fn(i32) -> Option<ConsumerGroupHeartbeatResponse<'static>>,
) -> (Consumer, mpsc::UnboundedReceiver<i32>) {
    let (epochs, received) = mpsc::unbounded_channel();
    let cluster = mock_node::cluster(move |request| {
        let RequestBody::ConsumerGroupHeartbeat(request) = request else {
            return Reaction::Ignore;
        };
        let _ = epochs.send(request.member_epoch);
        let response = respond(request.member_epoch).map(ResponseBody::ConsumerGroupHeartbeat);
        response.map_or(Reaction::Ignore, Reaction::Answer)
    });
    let builder = Consumer::builder(&cluster.await).group_id("group").consumer_protocol();
    let mut consumer = builder.max_poll_interval(Duration::from_secs(10)).build().unwrap();
    consumer.subscribe(["topic"]).unwrap();
    (consumer, received)
}

/// KAFKA-17116.
#[tokio::test(start_paused = true)]
async fn a_member_that_is_closed_during_its_first_heartbeat_leaves() {
    let (consumer, mut epochs) = modern_member(|epoch| (epoch != 0).then(Default::default)).await;
    assert_eq!(epochs.recv().await, Some(0));
    consumer.close().await.unwrap();
    assert_eq!(epochs.try_recv(), Ok(-1));
}

#[tokio::test(start_paused = true)]
async fn a_member_whose_consumer_does_not_take_its_assignment_leaves() {
    let (consumer, mut epochs) = modern_member(|_| {
        let partitions = TopicPartitions { topic_id: TOPIC_ID, partitions: vec![0] };
        Some(ConsumerGroupHeartbeatResponse {
            member_epoch: 1,
            heartbeat_interval_ms: 1_000,
            assignment: Some(Assignment { topic_partitions: vec![partitions] }),
            ..ConsumerGroupHeartbeatResponse::default()
        })
    })
    .await;
    while epochs.recv().await != Some(-1) {}
    assert_eq!(consumer.assignment(), Partitions::new());
}

#[tokio::test(start_paused = true)]
async fn a_member_whose_group_was_deleted_joins_again() {
    let (mut consumer, mut epochs) = modern_member(|epoch| {
        let error_code = if epoch == 0 { ErrorCode::NONE } else { ErrorCode::GROUP_ID_NOT_FOUND };
        Some(ConsumerGroupHeartbeatResponse { error_code, member_epoch: 2, ..Default::default() })
    })
    .await;
    for expected in [0, 2, 0] {
        assert_eq!(poll_until(&mut consumer, epochs.recv()).await, Some(expected));
    }
}

#[tokio::test(start_paused = true)]
async fn misuse_is_an_error() {
    let cluster = mock_node::cluster(|_| Reaction::Ignore).await;
    for name in ["enable.partition.eof", "security.protocol"] {
        let error = Consumer::builder(&cluster).property(name, "SSL").build().unwrap_err();
        assert!(error.to_string().starts_with(&format!("{name} is not a consumer")), "{error}");
    }
    for name in ["security.protocl", "ssl.truststore.location"] {
        let error = Cluster::builder("a:1").property(name, "SSL").build().unwrap_err();
        assert!(error.to_string().starts_with(&format!("{name} is not a cluster")), "{error}");
    }
    let kind = |outcome: Result<()>| outcome.unwrap_err().kind();
    let mut alone = Consumer::builder(&cluster).build().unwrap();
    assert_eq!(kind(alone.subscribe(["topic"])), ErrorKind::Config);
    assert_eq!(kind(alone.commit_positions().await), ErrorKind::Config);
    assert_eq!(kind(alone.seek(&partition(), SeekTo::End)), ErrorKind::IllegalState);
    assert_eq!(kind(alone.pause([&partition()])), ErrorKind::IllegalState);
    let mut consumer = Consumer::builder(&cluster).group_id("group").build().unwrap();
    let invalid = consumer.subscribe(["a/b"]).unwrap_err();
    assert_eq!(invalid.to_string(), "Invalid topics: [a/b]");
    assert_eq!(kind(consumer.subscribe_pattern("(")), ErrorKind::InvalidArgument);
    consumer.assign([partition()]).unwrap();
    assert_eq!(kind(consumer.seek(&partition(), SeekTo::Offset(-1))), ErrorKind::InvalidArgument);
    assert_eq!(kind(consumer.subscribe(["topic"])), ErrorKind::IllegalState);
    assert_eq!(kind(consumer.position(&partition()).await.map(drop)), ErrorKind::Timeout);
}

#[tokio::test(start_paused = true)]
async fn the_builder_writes_values_that_the_settings_read() {
    let cluster = mock_node::cluster(|_| Reaction::Ignore).await;
    let age = Duration::from_millis(90_005);
    let assignors = [Assignor::RoundRobin, Assignor::CooperativeSticky];
    let builder = Consumer::builder(&cluster).group_id("group").assignors(&assignors);
    let builder = builder.auto_offset_reset(OffsetReset::ByDuration(age));
    let consumer = builder.isolation_level(IsolationLevel::ReadCommitted).build().unwrap();
    let Settings { reader, group, .. } = consumer.settings;
    assert_eq!(reader.rules.reset, Some(crate::reader::Lookup::Since(age)));
    assert!(reader.is_read_committed);
    assert_eq!(group.unwrap().protocol, RebalanceProtocol::Classic(assignors.into()));
}

/// A request that a leader has received for a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Read {
    /// With the topic id and the offset.
    Fetch(Uuid, i64),
    ListOffsets,
}

/// The node that reports [`FORMER_TOPIC_ID`] for the topic of [`partition`].
const STALE: i32 = 4;

/// Reads get no response, and every group has committed offset 7.
fn report_reads(request: &RequestBody<'_>, reads: &mpsc::UnboundedSender<Read>) -> Reaction {
    match request {
        RequestBody::Fetch(fetch) => {
            for it in &fetch.topics {
                let _ = reads.send(Read::Fetch(it.topic_id, it.partitions[0].fetch_offset));
            }
        }
        RequestBody::ListOffsets(_) => _ = reads.send(Read::ListOffsets),
        RequestBody::OffsetFetch(it) => return Reaction::Answer(committed_at(7, it)),
        _ => {}
    }
    Reaction::Ignore
}

/// Three current nodes that [report reads](report_reads), and a stale one that is fenced.
async fn with_stale_node() -> (MockCluster, mpsc::UnboundedReceiver<Read>) {
    let (mock, (reads, received)) = (MockCluster::new(), mpsc::unbounded_channel());
    for id in 1..STALE {
        let reads = reads.clone();
        mock.add_node(id, move |request| report_reads(request, &reads)).await;
    }
    mock.add_stale_node(STALE, "topic").await;
    mock.set_listed(STALE, false);
    (mock, received)
}

fn committed_at(committed_offset: i64, request: &OffsetFetchRequest) -> ResponseBody<'static> {
    let mut response = OffsetFetchResponse::default();
    if request.groups.is_empty() {
        let partitions =
            vec![OffsetFetchResponsePartition { committed_offset, ..Default::default() }];
        response.topics.push(OffsetFetchResponseTopic { name: "topic".into(), partitions });
    } else {
        let partitions =
            vec![OffsetFetchResponsePartitions { committed_offset, ..Default::default() }];
        let topic = OffsetFetchResponseTopics { topic_id: TOPIC_ID, partitions, name: "".into() };
        response
            .groups
            .push(OffsetFetchResponseGroup { topics: vec![topic], ..Default::default() });
    }
    ResponseBody::OffsetFetch(response)
}

/// A consumer at offset 7 of the topic with this id.
fn resumed(cluster: &Cluster, topic_id: Uuid) -> Consumer {
    let mut consumer = Consumer::builder(cluster).build().unwrap();
    consumer.assign([partition()]).unwrap();
    consumer.seek_validated(&partition(), &OffsetAndMetadata::new(7), Some(topic_id)).unwrap();
    consumer
}

/// Polls until a read that is not a retry of `previous`.
async fn read_after(
    consumer: &mut Consumer,
    reads: &mut mpsc::UnboundedReceiver<Read>,
    previous: Read,
) -> Read {
    loop {
        let read = poll_until(consumer, reads.recv()).await.unwrap();
        if read != previous {
            return read;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_stale_topic_id_resets_no_position() {
    let (mock, mut reads) = with_stale_node().await;
    let mut consumer = resumed(&mock.connect_to(STALE).await, TOPIC_ID);
    assert_eq!(poll_until(&mut consumer, reads.recv()).await, Some(Read::Fetch(TOPIC_ID, 7)));
    assert_eq!(consumer.metrics().fetches.reset_count, 0);
}

#[tokio::test(start_paused = true)]
async fn a_committed_offset_is_kept_if_the_first_metadata_is_stale() {
    let (mock, mut reads) = with_stale_node().await;
    let builder = Consumer::builder(&mock.connect_to(STALE).await).group_id("group");
    let mut consumer = builder.enable_auto_commit(false).build().unwrap();
    consumer.assign([partition()]).unwrap();
    assert_eq!(poll_until(&mut consumer, reads.recv()).await, Some(Read::Fetch(TOPIC_ID, 7)));
    assert_eq!(consumer.metrics().fetches.reset_count, 0);
}

#[tokio::test(start_paused = true)]
async fn an_unconfirmed_topic_keeps_its_position_while_other_topics_are_read() {
    let (mock, mut reads) = with_stale_node().await;
    mock.set_listed(STALE, true);
    let mut consumer = resumed(&mock.connect_to(STALE).await, TOPIC_ID);
    let other = TopicPartition::new("other", 0);
    consumer.assign([partition(), other.clone()]).unwrap();
    consumer.seek(&other, SeekTo::Offset(9)).unwrap();
    let of_other = Read::Fetch(TOPIC_ID, 9);
    assert_eq!(poll_until(&mut consumer, reads.recv()).await, Some(of_other));
    assert_eq!(consumer.positions()[&partition()].offset, 7);
    mock.set_listed(STALE, false);
    assert_eq!(read_after(&mut consumer, &mut reads, of_other).await, Read::Fetch(TOPIC_ID, 7));
}

#[tokio::test(start_paused = true)]
async fn a_recreated_topic_is_followed_despite_a_fenced_node_and_one_that_is_down() {
    let faults: [fn(&MockCluster); 3] =
        [|_| {}, |mock| mock.network.crash(ip(2)), |mock| mock.network.hold(CLIENT, ip(2))];
    for fault in faults {
        // The second position is of a topic that even the stale node knows to be deleted.
        for (node, topic_id) in [(1, FORMER_TOPIC_ID), (STALE, Uuid::from_u128(5))] {
            let (mock, mut reads) = with_stale_node().await;
            fault(&mock);
            let mut consumer = resumed(&mock.connect_to(node).await, topic_id);
            assert_eq!(poll_until(&mut consumer, reads.recv()).await, Some(Read::ListOffsets));
            assert_eq!(consumer.topic_id(&partition()), Some(TOPIC_ID));
            assert_eq!(consumer.metrics().fetches.reset_count, 1);
        }
    }
}

/// A committed partition: its topic's id or else its name, and its index.
type Committed = (Uuid, String, i32);

/// A consumer whose partition 0 belongs to a deleted topic, and partition 1 to its successor. The
/// id of the topic `other` is unknown.
async fn with_mixed_topic_ids() -> (Consumer, mpsc::UnboundedReceiver<Committed>) {
    let (commits, received) = mpsc::unbounded_channel();
    let cluster = mock_node::cluster(move |request| {
        let RequestBody::OffsetCommit(request) = request else { return Reaction::Ignore };
        for topic in &request.topics {
            for it in &topic.partitions {
                commits.send((topic.topic_id, topic.name.to_string(), it.partition_index)).unwrap();
            }
        }
        Reaction::Answer(ResponseBody::OffsetCommit(OffsetCommitResponse::default()))
    });
    let builder = Consumer::builder(&cluster.await).group_id("group").enable_auto_commit(false);
    let mut consumer = builder.enable_auto_offset_store(false).build().unwrap();
    let positions = [
        (partition(), Some(FORMER_TOPIC_ID)),
        (TopicPartition::new("topic", 1), Some(TOPIC_ID)),
        (TopicPartition::new("other", 0), None),
    ];
    consumer.assign(positions.iter().map(|(partition, _)| partition.clone())).unwrap();
    for (partition, topic_id) in positions {
        consumer.seek_validated(&partition, &OffsetAndMetadata::new(7), topic_id).unwrap();
    }
    (consumer, received)
}

#[tokio::test(start_paused = true)]
async fn each_position_is_committed_under_its_own_topic_id() {
    let (mut consumer, mut commits) = with_mixed_topic_ids().await;
    consumer.commit_positions().await.unwrap();
    let expected = [(FORMER_TOPIC_ID, "", 0), (TOPIC_ID, "", 1), (Uuid::ZERO, "other", 0)];
    for (topic_id, name, index) in expected {
        assert_eq!(commits.try_recv(), Ok((topic_id, name.to_owned(), index)));
    }
}

#[tokio::test(start_paused = true)]
async fn a_stored_offset_is_committed_under_its_own_topic_id() {
    let (consumer, mut commits) = with_mixed_topic_ids().await;
    let record = empty_record("topic", 0, 7);
    let store = consumer.offset_store().unwrap();
    store.add(std::slice::from_ref(&record), || consumer.reader.positions.topic_ids());
    store.store(&record);
    store.commit().await.unwrap();
    assert_eq!(commits.try_recv(), Ok((FORMER_TOPIC_ID, String::new(), 0)));
}

#[tokio::test(start_paused = true)]
async fn an_offset_without_a_topic_id_is_rejected_while_its_topic_has_two() {
    let (mut consumer, mut commits) = with_mixed_topic_ids().await;
    let offsets = [(TopicPartition::new("topic", 2), OffsetAndMetadata::new(7))].into();
    let error = consumer.commit(&offsets).await.unwrap_err();
    assert_eq!(error.code(), Some(ErrorCode::UNKNOWN_TOPIC_ID));
    assert!(commits.try_recv().is_err());
}

/// The first read of a consumer whose group has committed offset 7. `edit` may change responses.
async fn first_read(mut edit: impl FnMut(&mut ResponseBody<'static>) + Send + 'static) -> Read {
    let (mock, (reads, mut received)) = (MockCluster::new(), mpsc::unbounded_channel());
    let of_node = mock.clone();
    let react = move |request: &RequestBody<'_>| {
        let default = of_node.default_response(request);
        let mut reaction = default.map_or_else(|| report_reads(request, &reads), Reaction::Answer);
        if let Reaction::Answer(response) = &mut reaction {
            edit(response);
        }
        reaction
    };
    mock.add_scripted_node(1, react).await;
    let builder = Consumer::builder(&mock.connect().await).group_id("group");
    let mut consumer = builder.enable_auto_commit(false).build().unwrap();
    consumer.assign([partition()]).unwrap();
    poll_until(&mut consumer, received.recv()).await.unwrap()
}

/// Makes a Metadata response report its topics as unknown.
fn delete_topics(response: &mut ResponseBody<'_>) {
    let ResponseBody::Metadata(response) = response else { return };
    for topic in &mut response.topics {
        topic.error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
        (topic.topic_id, topic.partitions) = (Uuid::ZERO, Vec::new());
    }
}

#[tokio::test(start_paused = true)]
async fn the_offset_of_a_deleted_topic_is_not_applied_to_its_successor() {
    let created_at = Instant::now() + Duration::from_secs(1);
    let read = first_read(move |response| {
        if Instant::now() < created_at {
            delete_topics(response);
        }
    });
    assert_eq!(read.await, Read::ListOffsets);
}

#[tokio::test(start_paused = true)]
async fn an_offset_that_has_outlived_its_topic_is_not_fetched() {
    let read = first_read(|response| {
        // Kafka leaves it out only if the request has topic ids.
        if let ResponseBody::OffsetFetch(response) = response {
            response.groups.iter_mut().for_each(|group| group.topics.clear());
        }
    });
    assert_eq!(read.await, Read::ListOffsets);
}

#[tokio::test(start_paused = true)]
async fn the_offset_of_a_topic_that_was_just_created_is_kept() {
    let mut is_created = false;
    let read = first_read(move |response| {
        is_created |= matches!(response, ResponseBody::OffsetFetch(_));
        if !is_created {
            delete_topics(response);
        }
    });
    assert_eq!(read.await, Read::Fetch(TOPIC_ID, 7));
}

#[tokio::test(start_paused = true)]
async fn a_topic_that_the_metadata_omits_keeps_its_offset() {
    let listed_at = Instant::now() + Duration::from_secs(1);
    let read = first_read(move |response| match response {
        ResponseBody::Metadata(response) if Instant::now() < listed_at => response.topics.clear(),
        _ => {}
    });
    assert_eq!(read.await, Read::Fetch(TOPIC_ID, 7));
}

#[tokio::test(start_paused = true)]
async fn by_default_only_committed_records_are_read_and_a_new_partition_from_its_start() {
    const LATEST: i64 = -1;
    const EARLIEST: i64 = -2;
    let explicit = [("auto.offset.reset", "latest"), ("isolation.level", "read_uncommitted")];
    for (properties, isolation, start) in [(&[][..], 1, EARLIEST), (&explicit[..], 0, LATEST)] {
        let (mock, (lookups, mut received)) = (MockCluster::new(), mpsc::unbounded_channel());
        let (defaults, mut partition_count) = (mock.clone(), 1);
        let node = mock.add_scripted_node(1, move |request| {
            if let RequestBody::ListOffsets(request) = request {
                for it in &request.topics[0].partitions {
                    let _ =
                        lookups.send((it.partition_index, it.timestamp, request.isolation_level));
                }
                partition_count = 2;
                return Reaction::HangUp;
            }
            let Some(ResponseBody::Metadata(mut response)) = defaults.default_response(request)
            else {
                return Reaction::Default;
            };
            response.topics.iter_mut().for_each(|it| it.partitions.truncate(partition_count));
            Reaction::Answer(ResponseBody::Metadata(response))
        });
        node.await;
        let properties = properties.iter().copied().collect();
        let mut consumer = Consumer::new(&mock.connect().await, &properties).unwrap();
        consumer.assign([partition()]).unwrap();
        assert_eq!(poll_until(&mut consumer, received.recv()).await, Some((0, LATEST, isolation)));
        consumer.assign([TopicPartition::new("topic", 1)]).unwrap();
        let lookup = loop {
            if let Some(lookup @ (1, ..)) = poll_until(&mut consumer, received.recv()).await {
                break lookup;
            }
        };
        assert_eq!(lookup, (1, start, isolation));
    }
}
