//! Parses the values of `--topic`: `t` selects a whole topic, and `t:0,1` selects two partitions.

use std::collections::BTreeSet;

use client::TopicPartition;
use client::exception::Exception;

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Scope {
    /// The topics of which all partitions are selected.
    pub(crate) topics: BTreeSet<String>,
    pub(crate) partitions: BTreeSet<TopicPartition>,
}

impl Scope {
    /// Parses the values of the option.
    ///
    /// # Errors
    /// Fails if a colon is not followed by a list of partition numbers.
    pub(crate) fn parse<'a>(values: impl Iterator<Item = &'a str>) -> Result<Self, Exception> {
        let mut scope = Self::default();
        for value in values {
            if !value.contains(':') {
                scope.topics.insert(value.to_owned());
                continue;
            }
            let mut parts = value.trim_end_matches(':').split(':');
            let (Some(topic), Some(ids), None) = (parts.next(), parts.next(), parts.next()) else {
                return Err(Exception::illegal_argument(format!(
                    "Invalid topic arg '{value}', expected topic name and partitions"
                )));
            };
            for id in ids.trim_end_matches(',').split(',') {
                let number = id.parse().map_err(|_| {
                    Exception::illegal_argument(format!(
                        "Invalid partition '{id}' specified in topic arg '{value}''"
                    ))
                });
                scope.partitions.insert(TopicPartition::new(topic, number?));
            }
        }
        Ok(scope)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn topics_and_partitions_are_told_apart_by_the_colon() {
        let scope = Scope::parse(["a", "b:0,2", "b:1"].into_iter()).unwrap();
        assert!(scope.topics.iter().eq(["a"]));
        let partitions = [0, 1, 2].map(|id| TopicPartition::new("b", id));
        assert!(scope.partitions.iter().eq(&partitions));
        let check = |value, expected: &str| {
            let error = Scope::parse([value].into_iter()).unwrap_err();
            assert_eq!(error.message, expected);
        };
        check("t:x", "Invalid partition 'x' specified in topic arg 't:x''");
        check("t:", "Invalid topic arg 't:', expected topic name and partitions");
        check("t:1:2", "Invalid topic arg 't:1:2', expected topic name and partitions");
    }
}
