//! Records through producer and consumer.

use std::collections::BTreeMap;

use client::admin::OffsetSpec;
use client::{Header, Producer, Record, TopicPartition};

use super::{
    AT_ONCE, admin, cluster, create_topic, produce, read, run, subscribed, text, with_topic,
};
use crate::node::process::Node;
use crate::program::TestDirectory;

#[test]
fn records_come_back_whatever_acks_and_codec_they_were_sent_with() {
    with_topic("client-records", 1, async |address| {
        let (mut consumer, mut offsets) = (subscribed(address).await, 0..);
        for acks in ["0", "1", "all"] {
            for (codec, offset) in
                ["none", "gzip", "snappy", "lz4", "zstd"].iter().zip(&mut offsets)
            {
                let settings = [("acks", acks), ("compression.type", *codec)];
                let value = format!("{acks} {codec} {}", "x".repeat(1_000));
                produce(address, &settings, "topic", &[("key", &value)]).await;
                // Without an acknowledgement, the next producer could overtake this one.
                let record = read(&mut consumer, 1).await.remove(0);
                assert_eq!((record.offset, text(record.value.as_deref())), (offset, value));
            }
        }
    });
}

#[test]
fn a_key_keeps_its_partition_and_its_order_and_headers_keep_theirs() {
    with_topic("client-keys", 3, async |address| {
        let keys: Vec<String> = (0..60).map(|number| format!("key-{}", number % 12)).collect();
        let values: Vec<String> = (0..60).map(|number| number.to_string()).collect();
        let records: Vec<_> = keys.iter().zip(&values).map(|(k, v)| (&**k, &**v)).collect();
        let places = produce(address, &[], "topic", &records).await;
        let mut partitions = BTreeMap::new();
        for ((key, _), (partition, _)) in records.iter().zip(&places) {
            assert_eq!(partitions.entry(*key).or_insert(*partition), partition);
        }
        // Where Java's partitioner puts them: murmur2 of the key.
        assert_eq!(partitions["key-0"], 1);
        assert_eq!(partitions["key-1"], 0);

        let with_headers = Record::new("topic", "value").with_key("key-0").with_header("a", "1");
        let mut with_headers = with_headers.with_header("b", "2").with_header("a", "3");
        with_headers.headers.push(Header { key: "n".to_owned(), value: None });
        let producer = Producer::builder(&cluster(address).await).build().unwrap();
        producer.send_and_wait(with_headers).await.unwrap();

        let mut consumer = subscribed(address).await;
        let mut read = read(&mut consumer, 61).await;
        let directory = read.iter().position(|record| !record.headers.is_empty()).unwrap();
        let headers = read.remove(directory).headers;
        let names: Vec<_> = headers.iter().map(|header| &*header.key).collect();
        assert_eq!(names, ["a", "b", "a", "n"]);
        for (key, values) in by_key(&read) {
            assert!(values.is_sorted(), "{key}: {values:?}");
            assert_eq!(values.len(), 5);
        }
    });
}

fn by_key(records: &[client::ConsumerRecord]) -> BTreeMap<String, Vec<u32>> {
    let mut by_key = BTreeMap::<String, Vec<u32>>::new();
    for record in records {
        let key = text(record.key.as_deref());
        let value = text(record.value.as_deref()).parse().unwrap();
        by_key.entry(key).or_default().push(value);
    }
    by_key
}

/// The consumer does not notice more than errors of partitions: the name is the same, and so is the
/// number of partitions.
#[test]
fn a_topic_that_is_created_again_is_read_from_the_beginning() {
    let directory = TestDirectory::new("client-created-again", "unused");
    let node = Node::start(&directory, AT_ONCE);
    run(async {
        let mut consumer = subscribed(node.address).await;
        for values in [&["1", "2", "3"][..], &["a", "b", "c", "d"]] {
            create_topic(node.address, "topic", 1).await;
            let records: Vec<_> = values.iter().map(|value| ("key", *value)).collect();
            // A client of its own: the other one has to learn of the topic by itself.
            produce(node.address, &[], "topic", &records).await;
            let read = read(&mut consumer, values.len()).await;
            let read = read.iter().map(|record| text(record.value.as_deref()));
            assert_eq!(read.collect::<Vec<_>>(), values);
            assert_eq!(admin(node.address).await.delete_topics(&["topic"]).await["topic"], Ok(()));
        }
    });
}

#[test]
fn everything_is_there_again_after_a_restart() {
    let directory = TestDirectory::new("client-restart", "unused");
    let node = Node::start(&directory, AT_ONCE);
    let before = [("a", "1"), ("b", "2")];
    run(async {
        create_topic(node.address, "topic", 1).await;
        produce(node.address, &[], "topic", &before).await;
        let mut consumer = subscribed(node.address).await;
        assert_eq!(read(&mut consumer, 2).await.len(), 2);
        consumer.close().await.unwrap();
    });
    assert_eq!(node.stop().code(), Some(143));
    let node = Node::start(&directory, AT_ONCE);
    run(async {
        let sent = produce(node.address, &[], "topic", &[("c", "3")]).await;
        assert_eq!(sent, [(0, 2)]);
        let partitions = [TopicPartition::new("topic", 0)];
        let ends = admin(node.address).await.list_offsets(&partitions, OffsetSpec::Latest).await;
        assert_eq!(ends.into_values().next().unwrap().unwrap().unwrap().offset, 3);
        let mut consumer = subscribed(node.address).await;
        let records = read(&mut consumer, 1).await;
        assert_eq!(text(records[0].value.as_deref()), "3");
        consumer.close().await.unwrap();
    });
}

#[test]
fn a_record_fails_if_its_topic_was_recreated_without_its_partition() {
    let directory = TestDirectory::new("client-fewer-partitions", "unused");
    let node = Node::start(&directory, &[]);
    run(async {
        create_topic(node.address, "topic", 2).await;
        let producer = Producer::builder(&cluster(node.address).await).build().unwrap();
        let send = |index| producer.send_and_wait(Record::new("topic", "a").with_partition(index));
        send(1).await.unwrap();
        assert_eq!(admin(node.address).await.delete_topics(&["topic"]).await["topic"], Ok(()));
        create_topic(node.address, "topic", 1).await;
        let error = send(1).await.unwrap_err();
        assert!(error.message().contains("fewer partitions"), "{error}");
        assert_eq!(send(0).await.unwrap().offset, 0);
    });
}
