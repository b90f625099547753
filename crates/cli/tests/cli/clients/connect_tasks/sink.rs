//! Sink tasks: redelivery, reported records, and calls that do not return.

use std::net::SocketAddr;
use std::sync::Arc;

use client::admin::OffsetSpec;
use client::consumer::TopicStamp;
use client::{OffsetAndMetadata, Uuid};
use connect_api::sink::{Commits, Offsets, SinkConnector, SinkContext, SinkRecord, SinkTask};
use connect_api::{ConfigMap, Connector, Error, Factory, Result, TopicPartition, async_trait};
use connect_tasks::host::{Host, StopReason};
use tokio::sync::{mpsc, oneshot};

use super::{Worker, plugin, task};
use crate::clients::{admin, produce, read, subscribed_as, with_topic};

const DEAD_LETTERS: [(&str, &str); 3] = [
    ("errors.tolerance", "all"),
    ("errors.deadletterqueue.topic.name", "dead"),
    ("errors.deadletterqueue.topic.replication.factor", "1"),
];

type Response = Box<dyn FnOnce() -> Result<()> + Send>;

/// A waiting call of `put` with at least one record. It succeeds when this is dropped.
struct Put {
    records: Vec<SinkRecord>,
    context: Arc<dyn SinkContext>,
    response: oneshot::Sender<Response>,
}

struct Scripted(mpsc::UnboundedSender<Put>);

struct ScriptedTask(mpsc::UnboundedSender<Put>, Arc<dyn SinkContext>);

#[test]
fn a_redelivered_record_has_one_dead_letter_which_precedes_its_commit() {
    with_topic("connect-sink-redelivery", 1, async |address| {
        let (worker, mut puts) = started(address, &DEAD_LETTERS).await;
        let (admin, dead) = (admin(address).await, [TopicPartition::new("dead", 0)]);
        for result in [Err(Error::retriable("later")), Ok(())] {
            let put = puts.recv().await.unwrap();
            assert_eq!(put.offsets(), [0, 1]);
            put.context.report(&put.records[0], Error::data("invalid")).unwrap();
            put.context.commit(at(0, 1)).await.unwrap();
            let end = admin.list_offsets(&dead, OffsetSpec::Latest).await.remove(&dead[0]);
            assert_eq!(end.unwrap().unwrap().unwrap().offset, 1);
            assert_eq!(worker.offsets().await, [r#"{"kafka_offset":1}"#]);
            assert!(put.context.commit(at(1, 1)).await.is_err());
            put.respond(|| result);
        }
        assert_eq!(puts.recv().await.unwrap().offsets(), [2]);
        worker.expect_metric("total-records-skipped", 1.0).await;
        worker.host.stop(&task(0), StopReason::Revoked).await;
        assert_eq!(worker.offsets().await, [r#"{"kafka_offset":3}"#]);
    });
}

#[test]
fn the_batches_before_a_rejected_dead_letter_are_committed() {
    with_topic("connect-sink-rejected", 1, async |address| {
        let settings =
            [("producer.max.request.size", "1"), ("offset.flush.interval.ms", "3600000")];
        let (worker, mut puts) = started(address, &[&DEAD_LETTERS[..], &settings].concat()).await;
        puts.recv().await.unwrap();
        let put = puts.recv().await.unwrap();
        put.context.report(&put.records[0], Error::data("invalid")).unwrap();
        drop(put);
        worker.host.stop(&task(0), StopReason::Revoked).await;
        assert_eq!(worker.offsets().await, [r#"{"kafka_offset":2}"#]);
    });
}

#[test]
fn a_task_stays_in_its_group_and_reads_no_more_while_put_waits() {
    with_topic("connect-sink-waits", 1, async |address| {
        let (worker, mut puts) =
            started(address, &[("consumer.max.poll.interval.ms", "2000")]).await;
        let put = puts.recv().await.unwrap();
        // A consumer with the same interval, which stops polling later, leaves its group.
        let settings = [("max.poll.interval.ms", "2000"), ("enable.auto.commit", "false")];
        let mut idle = subscribed_as(address, &settings).await;
        read(&mut idle, 3).await;
        read(&mut subscribed_as(address, &[]).await, 3).await;
        worker.expect_metric("sink-record-read-total", 2.0).await;
        put.context.commit(at(0, 1)).await.unwrap();
        drop(put);
        assert_eq!(puts.recv().await.unwrap().offsets(), [2]);
    });
}

#[test]
fn undelivered_records_of_a_revoked_partition_are_read_again() {
    with_topic("connect-sink-revoked", 1, async |address| {
        let (_worker, mut puts) = started(address, &[]).await;
        puts.recv().await.unwrap().respond(|| Err(Error::retriable("later")));
        // The range assignor gives the partition to the first member in alphabetical order.
        let settings = [("group.id", "connect-scripted"), ("enable.auto.commit", "false")];
        let mut other = subscribed_as(address, &settings).await;
        let refuse = async {
            while let Some(put) = puts.recv().await {
                put.respond(|| Err(Error::retriable("later")));
            }
        };
        tokio::select! {
            () = refuse => panic!("the task has ended"),
            records = read(&mut other, 1) => assert_eq!(records[0].offset, 0),
        }
        other.close().await.unwrap();
        assert_eq!(puts.recv().await.unwrap().offsets(), [0, 1]);
        assert_eq!(puts.recv().await.unwrap().offsets(), [2]);
    });
}

#[test]
fn a_task_that_blocks_its_thread_is_abandoned_and_does_nothing_more() {
    with_topic("connect-sink-blocked", 1, async |address| {
        let (worker, mut puts) =
            started(address, &[("task.shutdown.graceful.timeout.ms", "0")]).await;
        let (blocked, is_blocked) = oneshot::channel();
        let (unblock, unblocked) = std::sync::mpsc::channel();
        let put = puts.recv().await.unwrap();
        let context = Arc::clone(&put.context);
        put.respond(move || {
            blocked.send(()).unwrap();
            unblocked.recv().unwrap()
        });
        is_blocked.await.unwrap();
        assert_eq!(worker.host.validate(&worker.config).await.unwrap().error_count, 0);
        worker.host.stop(&task(0), StopReason::Revoked).await;
        unblock.send(Ok(())).unwrap();
        assert!(context.commit(at(0, 2)).await.is_err());
        assert!(worker.offsets().await.iter().all(|it| it == r#"{"kafka_offset":0}"#));
        assert!(puts.is_empty());
    });
}

#[test]
fn an_offset_that_was_committed_for_a_former_topic_skips_no_record() {
    with_topic("connect-sink-stamp", 1, async |address| {
        let (admin, partitions) = (admin(address).await, [TopicPartition::new("topic", 0)]);
        let metadata = admin.cluster().refresh(&["topic"]).await.unwrap();
        let stamp = |id: Uuid, offset: i64| {
            let stamp = TopicStamp::new(id, metadata.cluster_id().unwrap(), &partitions[0], offset);
            format!("klamm.topic:{id}:{}:", stamp.check)
        };
        let commits = |offset: i64, metadata: String| {
            let next = OffsetAndMetadata { leader_epoch: Some(0), offset, metadata };
            Commits::from([(partitions[0].clone(), next)])
        };
        let former = commits(2, stamp(Uuid::from_u128(9), 2) + "former");
        let altered = admin.alter_consumer_group_offsets("connect-scripted", &former).await;
        assert_eq!(altered[&partitions[0]], Ok(()));

        let (worker, mut puts) = started(address, &[("offset.flush.interval.ms", "3600000")]).await;
        let put = puts.recv().await.unwrap();
        assert_eq!(put.offsets(), [0, 1]);
        assert_eq!(put.context.committed(&partitions).await.unwrap(), Commits::new());
        // The second fills `offset.metadata.max.bytes`.
        for own in [commits(1, "own".to_owned()), commits(1, "x".repeat(4096))] {
            put.context.commit_with_metadata(own.clone()).await.unwrap();
            assert_eq!(put.context.committed(&partitions).await.unwrap(), own);
        }
        drop(put);
        assert_eq!(puts.recv().await.unwrap().offsets(), [2]);
        worker.host.stop(&task(0), StopReason::Revoked).await;
        let listed = admin.list_consumer_group_offsets("connect-scripted").await.unwrap();
        assert_eq!(listed, commits(3, stamp(metadata.topic("topic").unwrap().id, 3)));

        produce(address, &[], "topic", &[("key", "value")]).await;
        worker.start(0).await;
        assert_eq!(puts.recv().await.unwrap().offsets(), [3]);
    });
}

/// Starts a task that gets three records in two batches.
async fn started(
    address: SocketAddr,
    settings: &[(&str, &str)],
) -> (Worker, mpsc::UnboundedReceiver<Put>) {
    produce(address, &[], "topic", &[("key", "value"); 3]).await;
    let (sender, puts) = mpsc::unbounded_channel();
    let plugins = vec![plugin("Scripted", Factory::Sink(Arc::new(Scripted(sender))))];
    let own =
        [("topics", "topic"), ("consumer.max.poll.records", "2"), ("consumer.client.id", "z")];
    let worker = Worker::new(address, plugins, &[&own, settings].concat()).await;
    worker.start(0).await;
    (worker, puts)
}

fn at(partition: i32, offset: i64) -> Offsets {
    [(TopicPartition::new("topic", partition), offset)].into()
}

impl Put {
    /// `response` runs on the task's thread.
    fn respond(self, response: impl FnOnce() -> Result<()> + Send + 'static) {
        assert!(self.response.send(Box::new(response)).is_ok());
    }

    fn offsets(&self) -> Vec<i64> {
        self.records.iter().map(|record| record.origin.offset).collect()
    }
}

impl Connector for Scripted {
    fn task_class(&self) -> &str {
        "ScriptedTask"
    }
}

#[async_trait]
impl SinkConnector for Scripted {
    async fn start_task(
        &self,
        _: &ConfigMap,
        context: Arc<dyn SinkContext>,
    ) -> Result<Box<dyn SinkTask>> {
        Ok(Box::new(ScriptedTask(self.0.clone(), context)))
    }
}

#[async_trait]
impl SinkTask for ScriptedTask {
    async fn put(&mut self, records: &[SinkRecord]) -> Result<()> {
        if records.is_empty() {
            return Ok(());
        }
        let (response, received) = oneshot::channel();
        let _ =
            self.0.send(Put { records: records.to_vec(), context: Arc::clone(&self.1), response });
        received.await.map_or(Ok(()), |response| response())
    }
}
