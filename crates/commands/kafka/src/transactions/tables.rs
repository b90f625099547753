//! The tables that the tool prints.

use client::TopicPartition;
use client::admin::{ActiveProducer, DescribedTransaction, ListedTransaction};
use serde_json::{Value, json};
use terminal::measures::join;
use terminal::output::{Cell, Column, Table};

use super::hanging::Candidate;
use crate::TAB_SEPARATED;

const MINUTE_MS: i64 = 60_000;

/// The text for a missing time or offset.
const NONE: &str = "None";

pub(super) fn listed(transactions: &[ListedTransaction]) -> Table {
    let columns = [
        ("transactionalId", "TransactionalId"),
        ("coordinator", "Coordinator"),
        ("producerId", "ProducerId"),
        ("state", "TransactionState"),
    ];
    let rows = transactions.iter().map(|each| {
        vec![
            Cell::of(each.transactional_id.as_str()),
            Cell::of(each.coordinator_id),
            Cell::of(each.producer_id),
            Cell::of(each.state.as_str()),
        ]
    });
    table(&columns, &["transactionalId", "state"], rows)
}

pub(super) fn described(id: &str, transaction: &DescribedTransaction, now_ms: i64) -> Table {
    let columns = [
        ("coordinator", "CoordinatorId"),
        ("transactionalId", "TransactionalId"),
        ("producerId", "ProducerId"),
        ("producerEpoch", "ProducerEpoch"),
        ("state", "TransactionState"),
        ("timeoutMs", "TransactionTimeoutMs"),
        ("startTimestamp", "CurrentTransactionStartTimeMs"),
        ("durationMs", "TransactionDurationMs"),
        ("partitions", "TopicPartitions"),
    ];
    let partitions = transaction.partitions.iter();
    let partitions = partitions.map(|it| json!({"topic": it.topic, "partition": it.partition}));
    let row = vec![
        Cell::of(transaction.coordinator_id),
        Cell::of(id),
        Cell::of(transaction.producer_id),
        Cell::of(transaction.producer_epoch),
        Cell::of(transaction.state.as_str()),
        Cell::of(transaction.timeout_ms),
        number_or_none(transaction.start_ms),
        number_or_none(transaction.start_ms.map(|start_ms| now_ms - start_ms)),
        Cell::with_text(partitions.collect::<Value>(), join(&transaction.partitions)),
    ];
    table(&columns, &["state", "durationMs", "partitions"], [row])
}

pub(super) fn producers(producers: &[ActiveProducer]) -> Table {
    let columns = [
        ("producerId", "ProducerId"),
        ("producerEpoch", "ProducerEpoch"),
        ("coordinatorEpoch", "LatestCoordinatorEpoch"),
        ("lastSequence", "LastSequence"),
        ("lastTimestamp", "LastTimestamp"),
        ("transactionStartOffset", "CurrentTransactionStartOffset"),
    ];
    let rows = producers.iter().map(|producer| {
        vec![
            Cell::of(producer.id),
            Cell::of(producer.epoch),
            number_or_minus_one(producer.coordinator_epoch.map(i64::from)),
            Cell::of(producer.last_sequence),
            Cell::of(producer.last_timestamp),
            number_or_none(producer.transaction_start),
        ]
    });
    table(&columns, &["producerId", "transactionStartOffset"], rows)
}

pub(super) fn hanging(transactions: &[Candidate], now_ms: i64) -> Table {
    let columns = [
        ("topic", "Topic"),
        ("partition", "Partition"),
        ("producerId", "ProducerId"),
        ("producerEpoch", "ProducerEpoch"),
        ("coordinatorEpoch", "CoordinatorEpoch"),
        ("startOffset", "StartOffset"),
        ("lastTimestamp", "LastTimestamp"),
        ("durationMinutes", "Duration(min)"),
    ];
    let rows = transactions.iter().map(|Candidate { partition, producer }| {
        let TopicPartition { topic, partition: index } = partition;
        vec![
            Cell::of(topic.as_str()),
            Cell::of(*index),
            Cell::of(producer.id),
            Cell::of(producer.epoch),
            number_or_minus_one(producer.coordinator_epoch.map(i64::from)),
            number_or_minus_one(producer.transaction_start),
            Cell::of(producer.last_timestamp),
            Cell::of((now_ms - producer.last_timestamp) / MINUTE_MS),
        ]
    });
    table(&columns, &["topic", "partition", "startOffset", "durationMinutes"], rows)
}

fn number_or_none(number: Option<i64>) -> Cell {
    number.map_or_else(|| Cell::with_text(Value::Null, NONE), Cell::of)
}

fn number_or_minus_one(number: Option<i64>) -> Cell {
    number.map_or_else(|| Cell::with_text(Value::Null, "-1"), Cell::of)
}

/// Builds a table whose columns are as wide as their longest value and end with a tab. `essential`
/// has the JSON names of the columns that a narrow terminal keeps.
fn table(
    columns: &[(&'static str, &'static str)],
    essential: &[&str],
    rows: impl IntoIterator<Item = Vec<Cell>>,
) -> Table {
    let columns = columns.iter().map(|(json, heading)| Column {
        is_essential: essential.contains(json),
        ..Column::fitted(json, heading)
    });
    Table { layout: TAB_SEPARATED, columns: columns.collect(), rows: rows.into_iter().collect() }
}

#[cfg(test)]
mod tests {
    use terminal::json_line::Object;

    use super::*;

    fn check(table: &Table, text: &str, object: Value) {
        assert_eq!(table.text(), text);
        let objects: Vec<_> = table.objects().map(Object::finish).collect();
        let objects = objects.iter().map(|object| serde_json::from_str(object).unwrap());
        assert_eq!(objects.collect::<Vec<Value>>(), [object]);
    }

    #[test]
    fn columns_are_as_wide_as_their_longest_value() {
        let transaction = ListedTransaction {
            coordinator_id: 1,
            transactional_id: "a-long-transactional-id".to_owned(),
            producer_id: 6,
            state: "Ongoing".to_owned(),
        };
        check(
            &listed(&[transaction]),
            "TransactionalId        \tCoordinator\tProducerId\tTransactionState\t\n\
             a-long-transactional-id\t1          \t6         \tOngoing         \t\n",
            json!({
                "transactionalId": "a-long-transactional-id", "coordinator": 1, "producerId": 6,
                "state": "Ongoing",
            }),
        );
    }

    #[test]
    fn a_transaction_that_has_ended_has_no_beginning() {
        let mut transaction = DescribedTransaction {
            coordinator_id: 1,
            producer_id: 6,
            producer_epoch: 2,
            state: "Ongoing".to_owned(),
            timeout_ms: 900_000,
            start_ms: Some(1_000),
            partitions: vec![TopicPartition::new("a", 0), TopicPartition::new("b", 1)],
        };
        let heading = "CoordinatorId\tTransactionalId\tProducerId\tProducerEpoch\t\
                       TransactionState\tTransactionTimeoutMs\tCurrentTransactionStartTimeMs\t\
                       TransactionDurationMs\tTopicPartitions\t\n";
        let row = |state: &str, start: &str, duration: &str, partitions: &str| {
            format!(
                "1            \tt              \t6         \t2            \t{state:16}\t\
                 900000              \t{start:29}\t{duration:21}\t{partitions:15}\t\n"
            )
        };
        check(
            &described("t", &transaction, 1_500),
            &(heading.to_owned() + &row("Ongoing", "1000", "500", "a-0,b-1")),
            json!({
                "coordinator": 1, "transactionalId": "t", "producerId": 6, "producerEpoch": 2,
                "state": "Ongoing", "timeoutMs": 900000, "startTimestamp": 1000, "durationMs": 500,
                "partitions": [{"partition": 0, "topic": "a"}, {"partition": 1, "topic": "b"}],
            }),
        );
        transaction.state = "CompleteCommit".to_owned();
        transaction.start_ms = None;
        transaction.partitions.clear();
        check(
            &described("t", &transaction, 1_500),
            &(heading.to_owned() + &row("CompleteCommit", "None", "None", "")),
            json!({
                "coordinator": 1, "transactionalId": "t", "producerId": 6, "producerEpoch": 2,
                "state": "CompleteCommit", "timeoutMs": 900000, "startTimestamp": null,
                "durationMs": null, "partitions": [],
            }),
        );
    }

    #[test]
    fn a_producer_may_have_neither_a_coordinator_nor_a_transaction() {
        let producer = ActiveProducer {
            id: 7,
            epoch: 0,
            last_sequence: 3,
            last_timestamp: 120_000,
            coordinator_epoch: None,
            transaction_start: None,
        };
        check(
            &producers(std::slice::from_ref(&producer)),
            "ProducerId\tProducerEpoch\tLatestCoordinatorEpoch\tLastSequence\tLastTimestamp\t\
             CurrentTransactionStartOffset\t\n\
             7         \t0            \t-1                    \t3           \t120000       \t\
             None                         \t\n",
            json!({
                "producerId": 7, "producerEpoch": 0, "coordinatorEpoch": null, "lastSequence": 3,
                "lastTimestamp": 120000, "transactionStartOffset": null,
            }),
        );
        let producer = ActiveProducer { transaction_start: Some(9), ..producer };
        let candidate = Candidate { partition: TopicPartition::new("a", 0), producer };
        check(
            &hanging(&[candidate], 400_000),
            "Topic\tPartition\tProducerId\tProducerEpoch\tCoordinatorEpoch\tStartOffset\t\
             LastTimestamp\tDuration(min)\t\n\
             a    \t0        \t7         \t0            \t-1              \t9          \t\
             120000       \t4            \t\n",
            json!({
                "topic": "a", "partition": 0, "producerId": 7, "producerEpoch": 0,
                "coordinatorEpoch": null, "startOffset": 9, "lastTimestamp": 120000,
                "durationMinutes": 4,
            }),
        );
    }
}
