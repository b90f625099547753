//! Passes batches to a sink whose consumer has no broker.

use std::net::TcpListener;

use connect_api::sink::{Offsets, SinkContext};
use connect_api::{ConfigMap, Connector, TimestampType, async_trait};

use super::*;
use crate::task::testing::task_context;

/// A connector whose task reports every record, and ignores the result.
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
