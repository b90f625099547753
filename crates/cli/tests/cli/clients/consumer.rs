//! The public API of the consumer and of group members.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::time::Duration;

use client::consumer::{
    ConsumerBuilder, OffsetReset, Rebalance, RebalanceListener, SeekTo, Stream,
};
use client::group::{
    Assignor, GroupProtocol, Member, MemberEvent, MemberSubscription, Partitions, ProtocolMetadata,
};
use client::{
    Bytes, Cluster, Consumer, ConsumerRecord, ErrorCode, OffsetAndMetadata, Result, TopicPartition,
};

use super::{POLL, admin, cluster, create_topic, produce, properties, read, run, text};
use crate::node::process::Node;
use crate::program::TestDirectory;

/// Groups rebalance without delay.
const PROMPT: &[&str] = &[
    "group.initial.rebalance.delay.ms=0",
    "group.consumer.heartbeat.interval.ms=100",
    "group.consumer.min.heartbeat.interval.ms=100",
    "group.consumer.assignment.interval.ms=0",
];

/// The eager and the cooperative classic protocol, and that of KIP-848.
const PROTOCOLS: [fn(ConsumerBuilder) -> ConsumerBuilder; 3] = [
    |builder| classic(builder, Assignor::Range),
    |builder| classic(builder, Assignor::CooperativeSticky),
    ConsumerBuilder::consumer_protocol,
];

fn classic(builder: ConsumerBuilder, assignor: Assignor) -> ConsumerBuilder {
    builder.assignors(&[assignor]).heartbeat_interval(Duration::from_millis(50))
}

/// Runs a test against a node whose topic `topic` has ten records.
fn with_records(name: &str, partition_count: i32, test: impl AsyncFnOnce(&Node, Cluster)) {
    let directory = TestDirectory::new(name, "unused");
    let node = Node::start(&directory, PROMPT);
    run(async {
        create_topic(node.address, "topic", partition_count).await;
        let values: Vec<_> = (0..10).map(|number| number.to_string()).collect();
        let records: Vec<_> = values.iter().map(|value| (&**value, &**value)).collect();
        produce(node.address, &[], "topic", &records).await;
        test(&node, cluster(node.address).await).await;
    });
}

fn builder(cluster: &Cluster, group: &str) -> ConsumerBuilder {
    Consumer::builder(cluster).group_id(group).auto_offset_reset(OffsetReset::Earliest)
}

fn first() -> TopicPartition {
    TopicPartition::new("topic", 0)
}

fn offsets(records: &[ConsumerRecord]) -> Vec<i64> {
    records.iter().map(|record| record.offset).collect()
}

#[test]
fn an_assigned_partition_is_paused_resumed_and_moved() {
    with_records("consumer-assigned", 1, async |_, cluster| {
        let mut consumer = Consumer::builder(&cluster).max_poll_records(4).build().unwrap();
        let partitions = Partitions::from([first()]);
        assert_eq!(consumer.beginning_offsets(&partitions).await.unwrap()[&first()], 0);
        assert_eq!(consumer.end_offsets(&partitions).await.unwrap()[&first()], 10);
        consumer.assign([first()]).unwrap();
        assert_eq!(consumer.position(&first()).await, Ok(10));
        assert_eq!(consumer.group_metadata(), None);

        consumer.seek(&first(), SeekTo::Beginning).unwrap();
        let records = read(&mut consumer, 4).await;
        assert_eq!(offsets(&records), [0, 1, 2, 3]);
        assert_eq!(consumer.lag(&first()), Some(6));
        consumer.pause(&partitions).unwrap();
        assert_eq!(consumer.paused(), partitions);
        assert_eq!(consumer.poll(Duration::ZERO).await.unwrap(), []);
        consumer.resume(&partitions).unwrap();
        assert_eq!(consumer.recv().await.unwrap().offset, 4);

        let targets = [
            (SeekTo::Offset(8), 8),
            (SeekTo::Timestamp(records[0].timestamp), 0),
            (SeekTo::Timestamp(i64::MAX), 10),
            (SeekTo::End, 10),
        ];
        for (target, expected) in targets {
            consumer.seek(&first(), target).unwrap();
            assert_eq!(consumer.position(&first()).await, Ok(expected), "{target:?}");
        }
    });
}

#[test]
fn an_offset_is_committed_with_its_metadata_and_is_the_start_of_a_manual_assignment() {
    with_records("consumer-commit", 1, async |_, cluster| {
        let mut consumer = builder(&cluster, "group").enable_auto_commit(false).build().unwrap();
        let partitions = Partitions::from([first()]);
        assert_eq!(consumer.committed(&partitions).await, Ok(BTreeMap::new()));
        let offset = OffsetAndMetadata { metadata: "note".into(), ..OffsetAndMetadata::new(6) };
        let committed = BTreeMap::from([(first(), offset)]);
        consumer.commit(&committed).await.unwrap();
        assert_eq!(consumer.committed(&partitions).await, Ok(committed));

        consumer.assign([first()]).unwrap();
        assert_eq!(consumer.recv().await.unwrap().offset, 6);
        consumer.commit_positions().await.unwrap();
        let committed = consumer.committed(&partitions).await.unwrap();
        assert_eq!((committed[&first()].offset, &committed), (7, &consumer.positions()));

        let large = OffsetAndMetadata { metadata: "x".repeat(5_000), ..OffsetAndMetadata::new(0) };
        let error = consumer.commit(&[(first(), large)].into()).await.unwrap_err();
        assert_eq!(error.code(), Some(ErrorCode::OFFSET_METADATA_TOO_LARGE));
    });
}

#[test]
fn only_records_that_the_stream_has_returned_are_committed() {
    with_records("consumer-stream", 1, async |_, cluster| {
        for (group, protocol) in PROTOCOLS.into_iter().enumerate() {
            for expected in [0, 1] {
                let mut consumer = protocol(builder(&cluster, &group.to_string())).build().unwrap();
                consumer.subscribe(["topic"]).unwrap();
                // A consumer can move to another task.
                let task = net::spawn(async move {
                    let next = poll_fn(|context| Pin::new(&mut consumer).poll_next(context)).await;
                    assert!(consumer.group_metadata().unwrap().generation_id > 0);
                    consumer.close().await.unwrap();
                    next.unwrap().unwrap().offset
                });
                assert_eq!(task.await.unwrap(), expected);
            }
        }
    });
}

#[test]
fn positions_in_a_deleted_topic_are_not_committed_for_a_new_one_with_its_name() {
    with_records("consumer-deleted", 1, async |node, cluster| {
        let mut consumer = builder(&cluster, "group").build().unwrap();
        consumer.subscribe(["topic"]).unwrap();
        read(&mut consumer, 10).await;
        assert_eq!(admin(node.address).await.delete_topics(&["topic"]).await["topic"], Ok(()));
        create_topic(node.address, "topic", 1).await;
        produce(node.address, &[], "topic", &[("key", "new")]).await;
        let error = consumer.commit_positions().await.unwrap_err();
        assert_eq!(error.code(), Some(ErrorCode::UNKNOWN_TOPIC_ID));
        consumer.close().await.unwrap();
    });
}

#[test]
fn polls_that_are_dropped_whenever_they_would_wait_lose_nothing() {
    with_records("consumer-cancel", 1, async |_, cluster| {
        let mut consumer = builder(&cluster, "group").max_partition_fetch_bytes(1).build().unwrap();
        consumer.subscribe(["topic"]).unwrap();
        let mut records = Vec::new();
        while records.len() < 10 {
            // Each future is polled once.
            let polling =
                poll_fn(|context| pin!(consumer.poll(POLL)).poll(context).map(Result::unwrap));
            records.extend(polling.await);
        }
        assert_eq!(offsets(&records), Vec::from_iter(0..10));
    });
}

#[test]
fn a_pattern_subscribes_to_matching_topics_in_both_protocols() {
    with_records("consumer-pattern", 1, async |node, cluster| {
        create_topic(node.address, "topic-other", 1).await;
        for (group, protocol) in PROTOCOLS.into_iter().enumerate() {
            let mut consumer = protocol(builder(&cluster, &group.to_string())).build().unwrap();
            consumer.subscribe_pattern("t.pic").unwrap();
            assert_eq!(text(consumer.recv().await.unwrap().value.as_deref()), "0");
            assert_eq!(consumer.assignment(), [first()].into());
            consumer.subscribe(["topic-other"]).unwrap();
            while consumer.assignment() != [TopicPartition::new("topic-other", 0)].into() {
                consumer.poll(POLL).await.unwrap();
            }
            consumer.close().await.unwrap();
        }
        let mut consumer = builder(&cluster, "invalid").consumer_protocol().build().unwrap();
        consumer.subscribe_pattern("(").unwrap();
        let error = consumer.recv().await.unwrap_err();
        assert_eq!(error.code(), Some(ErrorCode::INVALID_REGULAR_EXPRESSION));
    });
}

/// Commits on a revocation, and starts partitions without a committed offset at offset 1.
struct Checkpoints;

impl RebalanceListener for Checkpoints {
    async fn on_assigned(&mut self, rebalance: &mut Rebalance) -> Result<()> {
        let committed = rebalance.committed(rebalance.partitions()).await?;
        let mut new = rebalance.partitions().clone();
        new.retain(|partition| !committed.contains_key(partition));
        new.iter().try_for_each(|partition| rebalance.seek(partition, SeekTo::Offset(1)))
    }

    async fn on_revoked(&mut self, rebalance: &mut Rebalance) -> Result<()> {
        rebalance.commit(rebalance.positions()).await
    }
}

#[test]
fn the_next_owner_starts_where_the_listener_has_committed() {
    with_records("consumer-listener", 2, async |_, cluster| {
        for (group, protocol) in PROTOCOLS.into_iter().enumerate() {
            let join = || {
                let builder = protocol(builder(&cluster, &group.to_string()));
                let mut consumer = builder.enable_auto_commit(false).build().unwrap();
                consumer.set_rebalance_listener(Checkpoints).unwrap();
                consumer.subscribe(["topic"]).unwrap();
                consumer
            };
            let mut one = join();
            assert!(!offsets(&read(&mut one, 8).await).contains(&0));
            let ends = one.end_offsets(&one.assignment()).await.unwrap();
            // Members that share a cluster do not wait behind each other's joins.
            let mut other = join();
            while one.assignment().len() != 1 || other.assignment().len() != 1 {
                let polled = tokio::join!(one.poll(POLL), other.poll(POLL));
                assert_eq!(polled, (Ok(Vec::new()), Ok(Vec::new())));
            }
            let moved = other.assignment().pop_first().unwrap();
            assert_eq!(other.position(&moved).await, Ok(ends[&moved]));
        }
    });
}

/// Assigns to every member the sorted subscriptions of all.
struct Roster(&'static str);

impl GroupProtocol for Roster {
    fn protocol_type(&self) -> &str {
        "roster"
    }

    fn protocols(&mut self, _: i32) -> Result<Vec<ProtocolMetadata>> {
        Ok(vec![ProtocolMetadata { name: "sorted".into(), metadata: self.0.into() }])
    }

    async fn assign(
        &mut self,
        _: &str,
        members: &[MemberSubscription],
    ) -> Result<BTreeMap<String, Bytes>> {
        let mut names: Vec<_> = members.iter().map(|member| &member.metadata[..]).collect();
        names.sort_unstable();
        let roster = Bytes::from(names.concat());
        Ok(members.iter().map(|member| (member.member_id.clone(), roster.clone())).collect())
    }
}

async fn next_roster(member: &mut Member) -> String {
    let MemberEvent::Assigned(assignment) = member.next_event().await.unwrap() else {
        panic!("no assignment");
    };
    assert_eq!(assignment.protocol, "sorted");
    assert_eq!(assignment.generation_id, member.group_metadata().generation_id);
    text(Some(&assignment.data))
}

#[test]
fn members_of_any_protocol_type_exchange_opaque_assignments() {
    with_records("group-member", 1, async |_, cluster| {
        let properties = properties(&[("group.id", "group"), ("heartbeat.interval.ms", "50")]);
        let mut one = Member::join(&cluster, &properties, Roster("a")).unwrap();
        assert_eq!(next_roster(&mut one).await, "a");
        let mut other = Member::join(&cluster, &properties, Roster("b")).unwrap();
        assert_eq!(one.next_event().await, Ok(MemberEvent::Rebalancing));
        assert_eq!(next_roster(&mut one).await, "ab");
        assert_eq!(next_roster(&mut other).await, "ab");

        let mut consumer = builder(&cluster, "group").build().unwrap();
        consumer.subscribe(["topic"]).unwrap();
        let error = consumer.recv().await.unwrap_err();
        assert_eq!(error.code(), Some(ErrorCode::INCONSISTENT_GROUP_PROTOCOL));

        one.leave().await;
        for _ in 0..2 {
            assert_eq!(other.next_event().await, Ok(MemberEvent::Rebalancing));
            assert_eq!(next_roster(&mut other).await, "b");
            other.request_rebalance();
        }
    });
}
