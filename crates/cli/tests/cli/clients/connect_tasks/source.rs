//! Source tasks: offsets, retries, transactions and fencing.

use std::net::SocketAddr;
use std::sync::Arc;

use client::{Producer, Record as RawRecord};
use connect_api::data::{Field, Schema, SchemaAndValue, Struct, Type};
use connect_api::source::TransactionEnd::{self, Abort, Commit};
use connect_api::source::{
    OffsetMap, ROUTED_HEADER, SourceConnector, SourceContext, SourceRecord, SourceTask,
};
use connect_api::{
    ConfigMap, Connector, Error, Factory, Origin, Record, Result, Transformation, async_trait,
};
use connect_tasks::host::{Host, StopReason};
use tokio::sync::{mpsc, oneshot};

use super::{Worker, plugin, task};
use crate::clients::{cluster, read, subscribed_as, text, with_topic};

const EXACTLY_ONCE: (&str, &str) = ("exactly.once.source.support", "enabled");
const REORDERED_KEY: &str = r#"["scripted",{"b":2,"a":1}]"#;

/// A waiting call of `poll`.
struct Poll {
    initial_offset: Option<OffsetMap>,
    result: oneshot::Sender<Result<Vec<SourceRecord>>>,
}

struct Scripted {
    polls: mpsc::UnboundedSender<Poll>,
    initial_offset: Option<OffsetMap>,
}

/// Fails every other call with a retriable error.
struct Flaky(bool);

/// A router whose name does not say so.
struct Merge;

#[test]
fn an_offset_keeps_its_key_whatever_the_order_of_the_fields() {
    with_topic("connect-source-key", 1, async |address| {
        let (worker, mut polls) = worker(address, &[]).await;
        worker.store.write(vec![(REORDERED_KEY.into(), Some(r#"{"n":1}"#.into()))]).await.unwrap();
        worker.start(0).await;
        let poll = polls.recv().await.unwrap();
        assert_eq!(poll.initial_offset, Some(offset(1)));
        poll.respond(&[(2, None)]);
        let _next = polls.recv().await;
        worker.host.stop(&task(0), StopReason::Revoked).await;
        let expected = [(REORDERED_KEY.into(), r#"{"n":2}"#.into())];
        assert_eq!(worker.store.read("scripted").await.unwrap(), expected);
    });
}

#[test]
fn retriable_errors_are_retried_and_a_lost_task_commits_nothing() {
    with_topic("connect-source-retries", 1, async |address| {
        let settings = [
            ("offset.flush.interval.ms", "9223372036854775807"),
            ("errors.retry.timeout", "-1"),
            ("errors.retry.delay.max.ms", "1"),
            ("transforms", "flaky"),
            ("transforms.flaky.type", "Flaky"),
        ];
        let (worker, mut polls) = worker(address, &settings).await;
        worker.start(0).await;
        polls.recv().await.unwrap().result.send(Err(Error::retriable("later"))).unwrap();
        polls.recv().await.unwrap().respond(&[(1, None), (2, None)]);
        let _next = polls.recv().await;
        assert_eq!(values(address, 2).await, ["1", "2"]);
        worker.expect_metric("total-retries", 2.0).await;
        worker.expect_metric("source-record-write-total", 2.0).await;
        worker.host.stop(&task(0), StopReason::Lost).await;
        assert!(worker.offsets().await.is_empty());
    });
}

#[test]
fn only_the_transactions_that_the_connector_commits_are_visible() {
    with_topic("connect-source-boundary", 1, async |address| {
        let (worker, mut polls) =
            worker(address, &[EXACTLY_ONCE, ("transaction.boundary", "connector")]).await;
        worker.start(0).await;
        polls.recv().await.unwrap().respond(&[(1, Some(Commit)), (2, None)]);
        polls.recv().await.unwrap().respond(&[(3, Some(Abort)), (4, Some(Commit)), (5, None)]);
        let _next = polls.recv().await;
        worker.host.stop(&task(0), StopReason::Revoked).await;
        worker.start(0).await;
        let poll = polls.recv().await.unwrap();
        assert_eq!(poll.initial_offset, Some(offset(4)));
        poll.respond(&[(6, Some(Commit))]);
        assert_eq!(values(address, 3).await, ["1", "4", "6"]);
    });
}

#[test]
fn a_fenced_task_fails_even_if_it_tolerates_errors() {
    with_topic("connect-source-fenced", 1, async |address| {
        let (worker, mut polls) =
            worker(address, &[EXACTLY_ONCE, ("errors.tolerance", "all")]).await;
        let mut failure = worker.start(1).await;
        polls.recv().await.unwrap().respond(&[(1, None)]);
        let poll = polls.recv().await.unwrap();
        worker.host.fence_producers(&worker.config, 2).await.unwrap();
        poll.respond(&[(2, None)]);
        failure.recv().await.unwrap();
        assert_eq!(worker.offsets().await, [r#"{"n":1}"#]);
        let surplus = worker.start(2).await.recv().await.unwrap();
        assert!(surplus.class.ends_with("TooManyTasksException"), "{surplus}");
    });
}

#[test]
fn reading_offsets_waits_for_an_open_transaction_before_them() {
    with_topic("connect-source-open", 1, async |address| {
        let (worker, _) = worker(address, &[EXACTLY_ONCE]).await;
        let other =
            Producer::builder(&cluster(address).await).transactional_id("other").build().unwrap();
        other.init_transactions().await.unwrap();
        other.begin_transaction().unwrap();
        let aborted = RawRecord::new("offsets", r#"{"n":9}"#).with_key(REORDERED_KEY);
        other.send_and_wait(aborted.clone()).await.unwrap();
        worker.store.write(vec![(REORDERED_KEY.into(), Some(r#"{"n":1}"#.into()))]).await.unwrap();
        let abort = async {
            other.send_and_wait(aborted).await.unwrap();
            other.abort_transaction().await.unwrap();
        };
        assert_eq!(tokio::join!(worker.offsets(), abort).0, [r#"{"n":1}"#]);
    });
}

#[test]
fn a_truncate_event_is_marked_if_any_transform_may_route() {
    with_topic("connect-source-routed", 1, async |address| {
        let settings = [("transforms", "merge"), ("transforms.merge.type", "Merge")];
        let (worker, mut polls) = worker(address, &settings).await;
        worker.start(0).await;
        let fields = vec![Field::new("op", Schema::required(Type::String))];
        let schema = Schema::builder(Type::Struct(fields)).name("shop.orders.Envelope").build();
        let events = ["c", "t"].map(|operation| {
            let envelope = Struct::new(schema.clone(), vec![operation.into()]);
            let record = Record::new("orders", SchemaAndValue::new(schema.clone(), envelope));
            SourceRecord::new(record, partition(), offset(1))
        });
        polls.recv().await.unwrap().result.send(Ok(events.into())).unwrap();
        let records = read(&mut subscribed_as(address, &[]).await, 2).await;
        let marks =
            records.iter().map(|record| record.headers.iter().any(|it| it.key == ROUTED_HEADER));
        assert_eq!(Vec::from_iter(marks), [false, true]);
    });
}

async fn worker(
    address: SocketAddr,
    settings: &[(&str, &str)],
) -> (Worker, mpsc::UnboundedReceiver<Poll>) {
    let (polls, received) = mpsc::unbounded_channel();
    let plugins = vec![
        plugin("Scripted", Factory::Source(Arc::new(Scripted { polls, initial_offset: None }))),
        plugin("Flaky", Factory::Transformation(|_| Ok(Box::new(Flaky(false))))),
        plugin("Merge", Factory::Transformation(|_| Ok(Box::new(Merge)))),
    ];
    (Worker::new(address, plugins, settings).await, received)
}

async fn values(address: SocketAddr, count: usize) -> Vec<String> {
    let mut consumer = subscribed_as(address, &[("isolation.level", "read_committed")]).await;
    read(&mut consumer, count).await.iter().map(|it| text(it.value.as_deref())).collect()
}

fn partition() -> OffsetMap {
    OffsetMap::new([("a", 1.into()), ("b", 2.into())])
}

fn offset(number: i64) -> OffsetMap {
    OffsetMap::new([("n", number.into())])
}

impl Poll {
    fn respond(self, records: &[(i64, Option<TransactionEnd>)]) {
        let records = records.iter().map(|&(number, ends_transaction)| {
            let record = Record::new("topic", SchemaAndValue::schemaless(number));
            SourceRecord {
                ends_transaction,
                ..SourceRecord::new(record, partition(), offset(number))
            }
        });
        self.result.send(Ok(records.collect())).unwrap();
    }
}

impl Connector for Scripted {
    fn task_class(&self) -> &str {
        "ScriptedTask"
    }
}

#[async_trait]
impl SourceConnector for Scripted {
    async fn start_task(
        &self,
        _: &ConfigMap,
        context: Arc<dyn SourceContext>,
    ) -> Result<Box<dyn SourceTask>> {
        let initial_offset = context.offset(&partition()).await?;
        Ok(Box::new(Self { polls: self.polls.clone(), initial_offset }))
    }

    fn defines_transactions(&self, _: &ConfigMap) -> bool {
        true
    }
}

#[async_trait]
impl SourceTask for Scripted {
    async fn poll(&mut self) -> Result<Vec<SourceRecord>> {
        let (result, response) = oneshot::channel();
        let _ = self.polls.send(Poll { initial_offset: self.initial_offset.clone(), result });
        response.await.unwrap_or(Ok(Vec::new()))
    }
}

impl Transformation for Flaky {
    fn apply(&mut self, record: Record, _: Option<&Origin>) -> Result<Option<Record>> {
        self.0 = !self.0;
        if self.0 { Err(Error::retriable("later")) } else { Ok(Some(record)) }
    }
}

impl Transformation for Merge {
    fn apply(&mut self, record: Record, _: Option<&Origin>) -> Result<Option<Record>> {
        Ok(Some(Record { topic: "topic".into(), ..record }))
    }
}
