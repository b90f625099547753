//! The results of elections, as text and as JSON.

use std::collections::BTreeMap;

use client::TopicPartition;
use client::admin::ElectionType;
use client::exception::Exception;
use terminal::json_line::Object;

use crate::support::json_fields::JsonFields;

/// True if a leader was elected, false if no election was needed, or the reason for the failure.
pub(super) type Outcome = Result<bool, Exception>;

/// Parses the name of an election type, ignoring case.
pub(super) fn parse_type(name: &str) -> Option<ElectionType> {
    let mut all = [ElectionType::Preferred, ElectionType::Unclean].into_iter();
    all.find(|kind| type_name(*kind).eq_ignore_ascii_case(name))
}

const fn type_name(kind: ElectionType) -> &'static str {
    match kind {
        ElectionType::Preferred => "PREFERRED",
        ElectionType::Unclean => "UNCLEAN",
    }
}

pub(super) fn objects(
    kind: ElectionType,
    outcomes: &BTreeMap<TopicPartition, Outcome>,
) -> impl Iterator<Item = Object> {
    outcomes.iter().map(move |(partition, outcome)| {
        Object::of_partition(partition)
            .with("electionType", type_name(kind))
            .with("isElected", *outcome == Ok(true))
            .with_outcome(outcome.as_ref().err())
    })
}

/// Formats the outcomes as Kafka's tool does.
pub(super) fn report(kind: ElectionType, outcomes: &BTreeMap<TopicPartition, Outcome>) -> String {
    let kind = type_name(kind);
    let ended = |wanted: Outcome| {
        let same = outcomes.iter().filter(|(_, outcome)| **outcome == wanted);
        let names: Vec<String> = same.map(|(partition, _)| partition.to_string()).collect();
        names.join(", ")
    };
    let mut text = String::new();
    let elected = ended(Ok(true));
    if !elected.is_empty() {
        let what = format!("leader election ({kind})");
        text.push_str(&format!("Successfully completed {what} for partitions {elected}\n"));
    }
    let unneeded = ended(Ok(false));
    if !unneeded.is_empty() {
        text.push_str(&format!("Valid replica already elected for partitions {unneeded}\n"));
    }
    for (partition, outcome) in outcomes {
        if let Err(exception) = outcome {
            text.push_str(&format!(
                "Error completing leader election ({kind}) for partition: {partition}: {}\n",
                exception.with_class()
            ));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elections_are_told_by_how_they_ended() {
        let missing = Exception {
            class: "UnknownTopicOrPartitionException",
            message: "No such topic as c".to_owned(),
        };
        let outcomes = BTreeMap::from([
            (TopicPartition::new("a", 0), Ok(false)),
            (TopicPartition::new("a", 1), Ok(true)),
            (TopicPartition::new("b", 0), Ok(false)),
            (TopicPartition::new("c", 0), Err(missing)),
        ]);
        let expected = "\
Successfully completed leader election (PREFERRED) for partitions a-1
Valid replica already elected for partitions a-0, b-0
Error completing leader election (PREFERRED) for partition: c-0: \
org.apache.kafka.common.errors.UnknownTopicOrPartitionException: No such topic as c
";
        assert_eq!(report(ElectionType::Preferred, &outcomes), expected);
        let objects: Vec<_> =
            objects(ElectionType::Unclean, &outcomes).map(Object::finish).collect();
        let expected = r#"{"topic":"a","partition":1,"electionType":"UNCLEAN","isElected":true,"#
            .to_owned()
            + r#""error":null,"exception":null}"#;
        assert_eq!(objects[1], expected);
        let expected = r#"{"topic":"c","partition":0,"electionType":"UNCLEAN","isElected":false,"#
            .to_owned()
            + r#""error":"No such topic as c","exception":"#
            + r#""org.apache.kafka.common.errors.UnknownTopicOrPartitionException"}"#;
        assert_eq!(objects[3], expected);
        assert_eq!(report(ElectionType::Unclean, &BTreeMap::new()), "");
    }
}
