//! Parses the JSON file (version 1) with the offsets below which records are deleted.
//!
//! The error messages match those of Kafka's tool, except for values of the wrong type.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use client::TopicPartition;

use crate::support::json_file;

/// Returns the offset for each partition in the file.
///
/// # Errors
/// Fails if the text does not have the expected format, or if it names a partition twice.
pub(super) fn parse(text: &str) -> Result<BTreeMap<TopicPartition, i64>> {
    let json = json_file::parse(text, "The input string is not a valid JSON")?;
    let file = json.root_of_version_1()?;
    if file.get("partitions").is_none() {
        bail!("Missing partitions field");
    }
    let mut offsets = BTreeMap::new();
    let entries = file.objects("partitions")?;
    for entry in &entries {
        offsets.insert(entry.partition()?, entry.field("offset")?.long()?);
    }
    json_file::check_unique_partitions(&entries, |names| {
        format!("Offset json file contains duplicate topic partitions: {}", names.join(","))
    })?;
    Ok(offsets)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(text: &str) -> String {
        parse(text).unwrap_err().to_string()
    }

    #[test]
    fn a_file_names_an_offset_for_each_partition() {
        let text = r#"{"partitions": [{"topic": "a", "partition": 1, "offset": -1},
                       {"topic": "a", "partition": 0, "offset": 7}]}"#;
        let expected = [(TopicPartition::new("a", 0), 7), (TopicPartition::new("a", 1), -1)];
        assert_eq!(parse(text).unwrap(), BTreeMap::from(expected));
        assert!(parse(r#"{"version": 1, "partitions": []}"#).unwrap().is_empty());
    }

    #[test]
    fn what_is_no_such_file_is_refused() {
        let expected = "The input string is not a valid JSON: expected value at line 1 column 1";
        assert_eq!(refusal("x"), expected);
        assert_eq!(refusal("{}"), "Missing partitions field");
        let missing = "No such field exists: `topic`";
        assert_eq!(refusal(r#"{"partitions": [{}]}"#), missing);
    }

    #[test]
    fn a_partition_that_stands_there_twice_is_refused() {
        let once = r#"{"topic": "a", "partition": 0, "offset": 7}"#;
        let refused = refusal(&format!(r#"{{"partitions": [{once}, {once}, {once}]}}"#));
        assert_eq!(refused, "Offset json file contains duplicate topic partitions: a-0");
    }
}
