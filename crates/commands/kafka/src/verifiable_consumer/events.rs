//! The events of the tool, one line of JSON each, in the format that test harnesses read.

use std::collections::BTreeMap;

use client::group::Partitions;
use client::{ConsumerRecord, TopicPartition};
use terminal::json_line::{Object, array};

use crate::support::json_fields::JsonFields;

/// The count and the offset range of the records that one poll returned for a partition.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Consumed {
    count: usize,
    offset_min: i64,
    pub(super) offset_max: i64,
}

type ByPartition<T> = BTreeMap<TopicPartition, T>;

/// Summarizes records by partition.
pub(super) fn summary(records: &[ConsumerRecord]) -> ByPartition<Consumed> {
    let mut summary = BTreeMap::new();
    for record in records {
        let partition = TopicPartition::new(&*record.topic, record.partition);
        let consumed = summary.entry(partition).or_insert(Consumed {
            count: 0,
            offset_min: record.offset,
            offset_max: record.offset,
        });
        consumed.count += 1;
        consumed.offset_max = record.offset;
    }
    summary
}

/// An event without fields.
pub(super) fn plain(name: &str) -> String {
    Object::event(name).finish()
}

/// `partitions_assigned` or `partitions_revoked`.
pub(super) fn partitions(name: &str, partitions: &Partitions) -> String {
    let partitions = partitions.iter();
    let partitions = partitions.map(|partition| Object::of_partition(partition).finish());
    Object::event(name).with_json("partitions", &array(partitions)).finish()
}

pub(super) fn record_data(record: &ConsumerRecord) -> String {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    Object::event("record_data")
        .with("key", record.key.as_deref().map(text))
        .with("value", record.value.as_deref().map(text))
        .with("topic", &*record.topic)
        .with("partition", record.partition)
        .with("offset", record.offset)
        .finish()
}

/// The event for a poll that returned `received` records. `summary` covers only the records within
/// `--max-messages`.
pub(super) fn records_consumed(received: usize, summary: &ByPartition<Consumed>) -> String {
    let partitions = summary.iter().map(|(partition, consumed)| {
        Object::of_partition(partition)
            .with("count", consumed.count)
            .with("minOffset", consumed.offset_min)
            .with("maxOffset", consumed.offset_max)
            .finish()
    });
    Object::event("records_consumed")
        .with("count", received)
        .with_json("partitions", &array(partitions))
        .finish()
}

/// The event for a commit, with the error if it has failed.
pub(super) fn offsets_committed(offsets: &ByPartition<i64>, error: Option<&str>) -> String {
    let offsets = offsets.iter().map(|(partition, offset)| {
        Object::of_partition(partition).with("offset", *offset).finish()
    });
    let mut event = Object::event("offsets_committed").with_json("offsets", &array(offsets));
    if let Some(error) = error {
        event = event.with("error", error);
    }
    event.with("success", error.is_none()).finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::test_record;

    /// Checks the text of an event after its timestamp.
    fn check(event: &str, expected: &str) {
        let (_, rest) = event.split_once(',').unwrap();
        assert_eq!(rest, expected);
    }

    fn record(partition: i32, offset: i64) -> ConsumerRecord {
        ConsumerRecord { value: Some("v".into()), ..test_record(partition, offset) }
    }

    #[test]
    fn records_are_summed_up_by_partition() {
        let records = [record(1, 5), record(0, 2), record(1, 7)];
        check(
            &records_consumed(500, &summary(&records)),
            &[
                r#""name":"records_consumed","count":500,"partitions":["#,
                r#"{"topic":"t","partition":0,"count":1,"minOffset":2,"maxOffset":2},"#,
                r#"{"topic":"t","partition":1,"count":2,"minOffset":5,"maxOffset":7}]}"#,
            ]
            .concat(),
        );
        check(
            &record_data(&records[0]),
            r#""name":"record_data","key":null,"value":"v","topic":"t","partition":1,"offset":5}"#,
        );
    }

    #[test]
    fn a_failed_commit_tells_its_error() {
        let offsets = BTreeMap::from([(TopicPartition::new("t", 0), 3)]);
        let start =
            r#""name":"offsets_committed","offsets":[{"topic":"t","partition":0,"offset":3}]"#;
        check(&offsets_committed(&offsets, None), &format!("{start},\"success\":true}}"));
        check(
            &offsets_committed(&offsets, Some("late")),
            &format!("{start},\"error\":\"late\",\"success\":false}}"),
        );
    }
}
