//! The producer's transactions against a node, with both transaction versions.

use client::consumer::OffsetReset;
use client::{Consumer, ErrorCode, ErrorKind, GroupMetadata, Producer, Record, TopicPartition};

use super::{admin, cluster, create_topic, produce, read, run};
use crate::node::process::Node;
use crate::program::TestDirectory;

/// A node with the topic `topic`, of one partition, that takes batches of at most 1000 bytes.
struct Stage {
    node: Node,
    directory: TestDirectory,
}

impl Stage {
    fn new(name: &str, transaction_version: i16) -> Self {
        let directory = TestDirectory::new(&format!("{name}-{transaction_version}"), "unused");
        let stage = Self { node: Node::start(&directory, &[]), directory };
        if transaction_version == 1 {
            stage.klamm("features", "downgrade --feature transaction.version=1");
        }
        stage.klamm("topics", "--create --topic topic --config max.message.bytes=1000");
        stage
    }

    fn klamm(&self, tool: &str, arguments: &str) -> String {
        crate::cluster::tool(&self.directory, &self.node, tool, arguments)
    }

    /// The first values that a consumer with `read_committed` receives.
    fn committed(&self, count: usize) -> Vec<String> {
        let arguments = format!(
            "--topic topic --partition 0 --offset earliest --isolation-level read_committed \
             --max-messages {count}"
        );
        self.klamm("console-consumer", &arguments).lines().map(str::to_owned).collect()
    }

    async fn producer(&self) -> Producer {
        let cluster = cluster(self.node.address).await;
        let producer = Producer::builder(&cluster).transactional_id("teller").build().unwrap();
        producer.init_transactions().await.unwrap();
        producer
    }
}

/// Begins a transaction with a written record and the offset of a group.
async fn begin(producer: &Producer, value: &'static str, offset: i64) {
    producer.begin_transaction().unwrap();
    producer.send_and_wait(Record::new("topic", value)).await.unwrap();
    let group = GroupMetadata {
        group_id: "group".to_owned(),
        generation_id: -1,
        member_id: String::new(),
        group_instance_id: None,
    };
    let offsets = [(TopicPartition::new("topic", 0), offset.into())].into();
    producer.send_offsets_to_transaction(&offsets, &group).await.unwrap();
}

#[test]
fn only_the_records_and_offsets_of_committed_transactions_are_visible() {
    for (version, last_epoch) in [(1, 0), (2, 4)] {
        let stage = Stage::new("client-transactions", version);
        run(async {
            let producer = stage.producer().await;
            for (value, offset) in [("first", 1), ("aborted", 2), ("last", 3), ("aborted", 4)] {
                begin(&producer, value, offset).await;
                match value {
                    "aborted" => producer.abort_transaction().await.unwrap(),
                    _ => producer.commit_transaction().await.unwrap(),
                }
            }
            producer.close().await.unwrap();
        });
        assert_eq!(stage.committed(2), ["first", "last"]);
        let row = |table: String, start: &str| -> Vec<String> {
            let line = table.lines().find(|line| line.contains(start)).unwrap();
            line.split_whitespace().map(str::to_owned).collect()
        };
        let offsets = row(stage.klamm("consumer-groups", "--describe --group group"), " topic ");
        assert_eq!(offsets[..4], ["group", "topic", "0", "3"]);
        // Only version 2 has an epoch for each transaction.
        let state =
            row(stage.klamm("transactions", "describe --transactional-id teller"), "teller");
        assert_eq!(state[3], last_epoch.to_string());
    }
}

#[test]
fn a_rejected_record_prevents_the_commit_and_the_producer_recovers_by_an_abort() {
    for version in [1, 2] {
        let stage = Stage::new("client-abortable", version);
        run(async {
            let producer = stage.producer().await;
            begin(&producer, "aborted", 1).await;
            producer.send(Record::new("topic", vec![b'x'; 2000])).await.unwrap();
            let failed = producer.commit_transaction().await.unwrap_err();
            assert_eq!(failed.code(), Some(ErrorCode::MESSAGE_TOO_LARGE));
            assert!(failed.is_abortable());
            producer.abort_transaction().await.unwrap();
            // Together they are too large, so their batch is split.
            producer.begin_transaction().unwrap();
            for letter in ["a", "b", "c"] {
                producer.send(Record::new("topic", letter.repeat(600))).await.unwrap();
            }
            producer.commit_transaction().await.unwrap();
        });
        assert_eq!(stage.committed(3), ["a", "b", "c"].map(|letter| letter.repeat(600)));
    }
}

#[test]
fn a_new_producer_fences_the_old_one_and_aborts_its_transaction() {
    for version in [1, 2] {
        let stage = Stage::new("client-fencing", version);
        run(async {
            let old = stage.producer().await;
            begin(&old, "zombie", 1).await;
            let new = stage.producer().await;
            let fenced = old.commit_transaction().await.unwrap_err();
            assert_eq!(fenced.kind(), ErrorKind::Broker(ErrorCode::PRODUCER_FENCED));
            assert!(fenced.is_fatal());
            assert_eq!(old.abort_transaction().await, Err(fenced.clone()));
            assert_eq!(old.send(Record::new("topic", "late")).await.unwrap_err(), fenced);
            begin(&new, "successor", 1).await;
            new.commit_transaction().await.unwrap();
        });
        assert_eq!(stage.committed(1), ["successor"]);
    }
}

#[test]
fn a_transaction_commits_no_position_of_a_deleted_topic_to_its_successor() {
    // Version 1 sends topic names, and version 2 ids.
    for (version, is_sent_first) in [(1, false), (2, false), (1, true), (2, true)] {
        let stage = Stage::new(&format!("client-recreated-{is_sent_first}"), version);
        let address = stage.node.address;
        run(async {
            let (admin, cluster) = (admin(address).await, cluster(address).await);
            let consumer = Consumer::builder(&cluster).group_id("group").enable_auto_commit(false);
            let mut consumer = consumer.auto_offset_reset(OffsetReset::Earliest).build().unwrap();
            let partition = TopicPartition::new("topic", 0);
            consumer.assign([partition.clone()]).unwrap();
            produce(address, &[], "topic", &[("key", "old"); 3]).await;
            read(&mut consumer, 3).await;
            let producer = stage.producer().await;

            producer.begin_transaction().unwrap();
            if is_sent_first {
                producer.send_positions_to_transaction(&consumer).await.unwrap();
            }
            assert_eq!(admin.delete_topics(&["topic"]).await["topic"], Ok(()));
            create_topic(address, "topic", 1).await;
            produce(address, &[], "topic", &[("key", "new")]).await;
            if is_sent_first {
                producer.commit_transaction().await.unwrap();
            } else {
                let error = producer.send_positions_to_transaction(&consumer).await.unwrap_err();
                assert!(error.is_abortable() && error.message().contains("topic topic"), "{error}");
                producer.abort_transaction().await.unwrap();
            }
            let partitions = consumer.assignment();
            assert!(consumer.committed(&partitions).await.unwrap().is_empty());

            read(&mut consumer, 1).await;
            producer.begin_transaction().unwrap();
            producer.send_positions_to_transaction(&consumer).await.unwrap();
            producer.commit_transaction().await.unwrap();
            assert_eq!(consumer.committed(&partitions).await.unwrap()[&partition].offset, 1);
        });
    }
}

#[test]
fn a_transaction_commits_no_position_past_a_pending_record() {
    let stage = Stage::new("client-pending", 2);
    run(async {
        let cluster = cluster(stage.node.address).await;
        let consumer = Consumer::builder(&cluster).group_id("group").enable_auto_commit(false);
        let consumer = consumer.enable_auto_offset_store(false);
        let mut consumer = consumer.auto_offset_reset(OffsetReset::Earliest).build().unwrap();
        let partition = TopicPartition::new("topic", 0);
        consumer.assign([partition.clone()]).unwrap();
        produce(stage.node.address, &[], "topic", &[("key", "value"); 3]).await;
        let records = read(&mut consumer, 3).await;
        consumer.offset_store().unwrap().store(&records[0]);
        let producer = stage.producer().await;
        producer.begin_transaction().unwrap();
        producer.send_positions_to_transaction(&consumer).await.unwrap();
        producer.commit_transaction().await.unwrap();
        let partitions = consumer.assignment();
        assert_eq!(consumer.committed(&partitions).await.unwrap()[&partition].offset, 1);
    });
}
