//! Passes batches to a sink whose consumer has no broker.

use std::net::TcpListener;

use client::SeekTo;
use connect_api::sink::{Offsets, SinkContext};
use connect_api::{ConfigMap, Connector, TimestampType, async_trait};

use super::*;
use crate::task::testing::task_context;

/// A connector whose task reports every record, ignores the result, and cannot flush.
struct Careless;

struct CarelessTask(Arc<dyn SinkContext>);

impl Connector for Careless {
    fn task_class(&self) -> &str {
        "Careless"
    }
}

#[async_trait]
impl SinkConnector for Careless {
    async fn start_task(
        &self,
        _config: &ConfigMap,
        context: Arc<dyn SinkContext>,
    ) -> Result<Box<dyn SinkTask>> {
        Ok(Box::new(CarelessTask(context)))
    }
}

#[async_trait]
impl SinkTask for CarelessTask {
    async fn put(&mut self, records: &[SinkRecord]) -> Result<()> {
        records.iter().for_each(|record| drop(self.0.report(record, Error::data("invalid"))));
        Ok(())
    }

    async fn pre_commit(&mut self, _current: Offsets) -> Result<Offsets> {
        Err(Error::retriable("the buffer is lost"))
    }
}

/// A sink that has converted offset 5 of one partition for each value.
async fn sink_with(values: &[&'static str]) -> (Sink, TcpListener) {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let context = task_context(&[
        ("connector.class", "FileStreamSink"),
        ("topics", "t"),
        ("value.converter", "JsonConverter"),
        ("value.converter.schemas.enable", "false"),
        ("consumer.override.bootstrap.servers", &silent.local_addr().unwrap().to_string()),
    ]);
    let (mut sink, mut batch) = (Sink::start(&context, &Careless).await.unwrap(), Vec::new());
    for (index, value) in (0..).zip(values) {
        sink.open(&[partition(index)]).await.unwrap();
        batch.push(ConsumerRecord {
            topic: "t".into(),
            partition: index,
            offset: 5,
            leader_epoch: None,
            timestamp: 0,
            timestamp_type: TimestampType::CreateTime,
            key: None,
            value: Some((*value).into()),
            headers: Vec::new(),
        });
    }
    sink.convert(batch).await.unwrap();
    (sink, silent)
}

fn partition(index: i32) -> TopicPartition {
    TopicPartition::new("t", index)
}

#[tokio::test]
async fn a_report_that_is_not_tolerated_fails_a_task_that_ignores_it() {
    let (mut sink, _listener) = sink_with(&["1"]).await;
    assert!(sink.put().await.unwrap_err().message.contains("partition 0, offset 5"));
    assert_eq!(sink.member.ledger.current(), Offsets::from([(partition(0), 5)]));
}

#[tokio::test]
async fn revoking_the_partition_of_an_invalid_record_skips_nothing_in_other_partitions() {
    let (mut sink, _listener) = sink_with(&["{", "1"]).await;
    sink.close(&[partition(0)]).await.unwrap();
    assert!(sink.put().await.unwrap_err().message.contains("partition 0, offset 5"));
    assert_eq!(sink.member.ledger.current(), Offsets::from([(partition(1), 5)]));
}

/// A sink that has delivered offsets 40 to 99 of leader epoch 0, and whose consumer is at `position`.
async fn sink_at(position: i64) -> (Sink, TcpListener) {
    let (mut sink, listener) = sink_with(&[]).await;
    let consumer = &mut sink.member.consumer;
    consumer.unsubscribe().await.unwrap();
    consumer.assign([partition(0)]).unwrap();
    consumer.seek(&partition(0), SeekTo::Offset(position)).unwrap();
    sink.open(&[partition(0)]).await.unwrap();
    sink.member.ledger.note_position(&partition(0), 40);
    sink.member.ledger.note_epoch(&partition(0), 41..=100, Some(0));
    sink.member.ledger.set_delivered(&partition(0), 100);
    (sink, listener)
}

#[tokio::test]
async fn no_offset_beyond_a_truncation_is_committed() {
    let (mut sink, _listener) = sink_at(50).await;
    sink.note_positions();
    assert_eq!(sink.member.ledger.current(), Offsets::from([(partition(0), 50)]));
}

#[tokio::test]
async fn uncommitted_records_are_delivered_again_after_a_failed_flush() {
    let (mut sink, _listener) = sink_at(100).await;
    sink.commit().await.unwrap();
    assert!(sink.must_rewind);
    sink.rewind().await.unwrap();
    let position = &sink.member.consumer.positions()[&partition(0)];
    assert_eq!((position.offset, position.leader_epoch), (40, Some(0)));
    assert_eq!(sink.member.ledger.current(), Offsets::new());
}
