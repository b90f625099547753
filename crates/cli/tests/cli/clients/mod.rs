//! Whole clients against a whole node: the crate `client`, as tools and services use it.

mod connect_tasks;
mod consumer;
mod groups;
mod producer;
mod records;
mod share_consumer;
mod topics;
mod unread_records;

use std::net::SocketAddr;
use std::time::Duration;

use client::admin::NewTopic;
use client::{Admin, Cluster, Consumer, ConsumerRecord, Producer, Properties, Record};

use crate::node::process::{Node, TIMEOUT};
use crate::program::TestDirectory;

/// Longest wait of one poll; a test goes on as soon as there is something.
const POLL: Duration = Duration::from_millis(200);

/// No group waits for further members at first.
const AT_ONCE: &[&str] = &["group.initial.rebalance.delay.ms=0"];

/// Runs a test's work, which has to be done in time.
fn run<T>(work: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let in_time = async { tokio::time::timeout(TIMEOUT, work).await };
    runtime.unwrap().block_on(in_time).unwrap()
}

/// Runs a test against a new node that has the topic `topic`.
fn with_topic(name: &str, partition_count: i32, test: impl AsyncFnOnce(SocketAddr)) {
    let directory = TestDirectory::new(name, "unused");
    let node = Node::start(&directory, AT_ONCE);
    run(async {
        create_topic(node.address, "topic", partition_count).await;
        test(node.address).await;
    });
}

fn properties(pairs: &[(&str, &str)]) -> Properties {
    pairs.iter().copied().collect()
}

async fn cluster(address: SocketAddr) -> Cluster {
    Cluster::builder(&address.to_string()).connect().await.unwrap()
}

async fn admin(address: SocketAddr) -> Admin {
    Admin::new(&cluster(address).await).unwrap()
}

async fn create_topic(address: SocketAddr, name: &str, partition_count: i32) {
    let topic = NewTopic::new(name, partition_count, 1);
    assert_eq!(admin(address).await.create_topics(&[topic]).await[name], Ok(()));
}

/// Sends records with keys and values, in this order; where each of them went.
async fn produce(
    address: SocketAddr,
    settings: &[(&str, &str)],
    topic: &str,
    records: &[(&str, &str)],
) -> Vec<(i32, i64)> {
    let producer = Producer::new(&cluster(address).await, &properties(settings)).unwrap();
    let mut places = Vec::new();
    for (key, value) in records {
        let record = Record::new(topic, value.to_string()).with_key(key.to_string());
        let written = producer.send_and_wait(record).await.unwrap();
        places.push((written.partition, written.offset));
    }
    places
}

/// A member of a group that reads the topic `topic`, from the beginning unless something is
/// committed.
async fn subscribed(address: SocketAddr) -> Consumer {
    subscribed_as(address, &[]).await
}

/// The same with further properties.
async fn subscribed_as(address: SocketAddr, settings: &[(&str, &str)]) -> Consumer {
    let mut properties = properties(&[
        ("group.id", "group"),
        ("heartbeat.interval.ms", "100"),
        ("session.timeout.ms", "6000"),
        ("auto.offset.reset", "earliest"),
    ]);
    properties.extend(settings.iter().copied());
    let mut consumer = Consumer::new(&cluster(address).await, &properties).unwrap();
    consumer.subscribe(["topic"]).unwrap();
    consumer
}

/// Polls until there are this many records.
async fn read(consumer: &mut Consumer, count: usize) -> Vec<ConsumerRecord> {
    let mut records = Vec::new();
    while records.len() < count {
        records.extend(consumer.poll(POLL).await.unwrap());
    }
    records
}

fn text(bytes: Option<&[u8]>) -> String {
    String::from_utf8(bytes.unwrap().to_vec()).unwrap()
}
