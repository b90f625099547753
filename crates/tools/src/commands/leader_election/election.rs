//! The results of elections, as text and as JSON.

use std::collections::BTreeMap;
use std::fmt;

use client::TopicPartition;
use client::exception::Exception;
use terminal::json_line::Object;

use crate::json_fields::JsonFields;

/// The kind of election.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// Elects the first replica, if it is in sync.
    Preferred,
    /// Elects any replica if there is no leader. Records that it lacks are lost.
    Unclean,
}

/// Whether the election was needed, or the reason why it failed.
pub(super) type Outcome = Result<bool, Exception>;

impl Kind {
    /// The kind of this name, in any case.
    pub(super) fn parse(name: &str) -> Option<Self> {
        let mut all = [Self::Preferred, Self::Unclean].into_iter();
        all.find(|kind| kind.to_string().eq_ignore_ascii_case(name))
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Preferred => "PREFERRED",
            Self::Unclean => "UNCLEAN",
        })
    }
}

/// An object for each partition.
pub(super) fn objects(
    kind: Kind,
    outcomes: &BTreeMap<TopicPartition, Outcome>,
) -> impl Iterator<Item = Object> {
    outcomes.iter().map(move |(TopicPartition { topic, partition: id }, outcome)| {
        Object::new()
            .with("topic", topic.as_str())
            .with("partition", *id)
            .with("electionType", kind.to_string())
            .with("isElected", *outcome == Ok(true))
            .with_outcome(outcome.as_ref().err())
    })
}

/// The text of Kafka's tool.
pub(super) fn report(kind: Kind, outcomes: &BTreeMap<TopicPartition, Outcome>) -> String {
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
        assert_eq!(report(Kind::Preferred, &outcomes), expected);
        let objects: Vec<_> = objects(Kind::Unclean, &outcomes).map(Object::finish).collect();
        let expected = r#"{"topic":"a","partition":1,"electionType":"UNCLEAN","isElected":true,"#
            .to_owned()
            + r#""error":null,"exception":null}"#;
        assert_eq!(objects[1], expected);
        let expected = r#"{"topic":"c","partition":0,"electionType":"UNCLEAN","isElected":false,"#
            .to_owned()
            + r#""error":"No such topic as c","exception":"#
            + r#""org.apache.kafka.common.errors.UnknownTopicOrPartitionException"}"#;
        assert_eq!(objects[3], expected);
        assert_eq!(report(Kind::Unclean, &BTreeMap::new()), "");
    }
}
