//! Share consumers take the records of a topic as from a queue.

use std::net::SocketAddr;
use std::time::Duration;

use client::admin::{ConfigOp, ConfigResource};
use client::{ErrorCode, Producer, Record, ShareConsumer, ShareRecord};

use super::{admin, cluster, create_topic, produce, run, subscribed, with_topic};
use crate::node::process::Node;
use crate::program::TestDirectory;

async fn configure(address: SocketAddr, name: &str, value: &str) {
    let changes = [(ConfigResource::group("group"), vec![ConfigOp::set(name, value)])];
    assert_eq!(
        admin(address).await.incremental_alter_configs(&changes).await[&changes[0].0],
        Ok(())
    );
}

async fn worker(address: SocketAddr, record_limit: usize) -> ShareConsumer {
    let builder = ShareConsumer::builder(&cluster(address).await).group_id("group");
    builder.record_limit(record_limit).subscribe(["topic"]).unwrap()
}

async fn take(consumer: &mut ShareConsumer, count: usize) -> Vec<ShareRecord> {
    let mut records = Vec::new();
    while records.len() < count {
        records.extend(consumer.poll(Duration::MAX).await.unwrap());
    }
    records
}

fn deliveries(records: &[ShareRecord]) -> Vec<(i64, i16)> {
    records.iter().map(|record| (record.offset, record.delivery_count())).collect()
}

#[test]
fn only_records_that_are_released_dropped_or_held_at_the_close_return() {
    with_topic("share-outcomes", 1, async |address| {
        produce(address, &[], "topic", &[("", "job"); 5]).await;
        let mut first = worker(address, 5).await;
        let [accepted, released, rejected, dropped, held] =
            take(&mut first, 5).await.try_into().unwrap();
        let confirmations = [accepted.accept(), released.release(), rejected.reject()];
        drop(dropped);
        for confirmation in confirmations {
            assert_eq!(confirmation.await, Ok(()));
        }
        first.close().await;
        assert!(!held.is_locked());
        assert_eq!(held.accept().await.unwrap_err().code(), Some(ErrorCode::INVALID_RECORD_STATE));
        let mut second = worker(address, 5).await;
        let mut again = deliveries(&take(&mut second, 3).await);
        again.sort_unstable();
        assert_eq!(again, [(1, 2), (3, 2), (4, 2)]);
    });
}

#[test]
fn a_lock_is_renewed_until_the_job_is_too_old() {
    let directory = TestDirectory::new("share-renewal", "unused");
    let node = Node::start(&directory, &["group.share.min.record.lock.duration.ms=1000"]);
    let address = node.address;
    run(async {
        create_topic(address, "topic", 1).await;
        configure(address, "share.record.lock.duration.ms", "4000").await;
        produce(address, &[], "topic", &[("", "job"); 2]).await;
        let mut renewing = worker(address, 1).await;
        let long_job = take(&mut renewing, 1).await.remove(0);
        let builder = ShareConsumer::builder(&cluster(address).await).group_id("group");
        let mut hanging = builder.max_job_time(Duration::ZERO).subscribe(["topic"]).unwrap();
        let _hung_job = take(&mut hanging, 1).await;
        // The later lock has expired, so the earlier one would have too.
        assert_eq!(deliveries(&take(&mut renewing, 1).await), [(1, 2)]);
        assert_eq!(long_job.accept().await, Ok(()));
    });
}

#[test]
fn compressed_batches_are_split_between_workers_and_markers_are_skipped() {
    with_topic("share-batches", 1, async |address| {
        let builder = Producer::builder(&cluster(address).await).transactional_id("id");
        let producer = builder.property("compression.type", "lz4").build().unwrap();
        producer.init_transactions().await.unwrap();
        for _ in 0..2 {
            producer.begin_transaction().unwrap();
            for _ in 0..3 {
                producer.send(Record::new("topic", "job")).await.unwrap();
            }
            producer.commit_transaction().await.unwrap();
        }
        let (mut first, mut second) = (worker(address, 2).await, worker(address, 4).await);
        let held = take(&mut first, 2).await;
        assert_eq!(deliveries(&held), [(0, 1), (1, 1)]);
        assert_eq!(deliveries(&take(&mut second, 4).await), [(2, 1), (4, 1), (5, 1), (6, 1)]);
    });
}

#[test]
fn the_jobs_of_an_aborted_transaction_are_not_delivered() {
    with_topic("share-aborted", 1, async |address| {
        let builder = Producer::builder(&cluster(address).await).transactional_id("id");
        let producer = builder.build().unwrap();
        producer.init_transactions().await.unwrap();
        producer.begin_transaction().unwrap();
        producer.send(Record::new("topic", "aborted")).await.unwrap().await.unwrap();
        producer.abort_transaction().await.unwrap();
        producer.begin_transaction().unwrap();
        producer.send(Record::new("topic", "committed")).await.unwrap();
        producer.commit_transaction().await.unwrap();
        let mut worker = worker(address, 5).await;
        assert_eq!(deliveries(&take(&mut worker, 1).await), [(2, 1)]);
    });
}

#[test]
fn the_id_of_a_consumer_group_is_refused() {
    with_topic("share-other-type", 1, async |address| {
        produce(address, &[], "topic", &[("", "job")]).await;
        let mut consumer = subscribed(address).await;
        consumer.recv().await.unwrap();
        let error = worker(address, 1).await.poll(Duration::MAX).await.unwrap_err();
        assert_eq!(error.code(), Some(ErrorCode::GROUP_ID_NOT_FOUND));
    });
}
