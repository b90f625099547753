//! Formats the records of the coordinators' internal topics as JSON.

use std::io::Write;

use anyhow::{Result, anyhow};
use client::ConsumerRecord;
use inspection::coordinator_log::{CoordinatorLog, CoordinatorRecord};
use protocol::json::Json;

/// A formatter for all or some of a coordinator's record types.
#[derive(Debug, Clone, Copy)]
pub(super) struct Coordinated {
    log: CoordinatorLog,
    /// The record types to print. An empty list selects all types.
    types: &'static [i16],
}

/// Kafka's formatters, by their class names without `org.apache.kafka.tools.consumer.`.
const COORDINATED: [(&str, Coordinated); 5] = [
    ("OffsetsMessageFormatter", Coordinated { log: CoordinatorLog::Group, types: &[0, 1] }),
    ("GroupMetadataMessageFormatter", Coordinated { log: CoordinatorLog::Group, types: &[2] }),
    (
        "ShareGroupMessageFormatter",
        Coordinated { log: CoordinatorLog::Group, types: &[10, 11, 12, 13, 14, 15] },
    ),
    (
        "TransactionLogMessageFormatter",
        Coordinated { log: CoordinatorLog::Transaction, types: &[] },
    ),
    (
        "group.share.ShareGroupStateMessageFormatter",
        Coordinated { log: CoordinatorLog::Share, types: &[] },
    ),
];

impl Coordinated {
    pub(super) fn find(name: &str) -> Option<Self> {
        let row = COORDINATED.iter().find(|(each, _)| *each == name);
        row.map(|(_, coordinated)| *coordinated)
    }

    /// Appends a record to `out`. As in Kafka, no separator follows the record.
    ///
    /// # Errors
    /// Fails if the record cannot be decoded as a coordinator record.
    pub(super) fn write(self, record: &ConsumerRecord, out: &mut Vec<u8>) -> Result<()> {
        if let Some((key, value)) = self.read(record)? {
            let json = Json::Object(vec![("key", key), ("value", value)]);
            // Writing to memory cannot fail.
            let _ = write!(out, "{json}");
        }
        Ok(())
    }

    /// Decodes a record's key and value. Returns `None` if the key is null or has another type.
    ///
    /// # Errors
    /// Fails if the record cannot be decoded as a coordinator record.
    pub(super) fn read(self, record: &ConsumerRecord) -> Result<Option<(Json, Json)>> {
        let Some(key) = &record.key else {
            return Ok(None);
        };
        let read = self.log.read(key, record.value.as_deref());
        let read = read.map_err(|error| {
            let offset = record.offset;
            let what = format!("Could not read record at offset {offset} due to: {error}");
            anyhow!("java.lang.RuntimeException: {what}")
        });
        let CoordinatorRecord::Known { key, value } = read? else {
            return Ok(None);
        };
        if !self.types.is_empty() && !self.types.contains(&key.0) {
            return Ok(None);
        }
        let numbered = |name, (number, data): (i16, Json)| {
            Json::Object(vec![(name, Json::Integer(number.into())), ("data", data)])
        };
        let value = value.map_or(Json::Null, |value| numbered("version", value));
        Ok(Some((numbered("type", key), value)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::test_record;

    fn printed(name: &str, key: &[u8], value: Option<&[u8]>) -> Result<String> {
        let value = value.map(|value| value.to_vec().into());
        let key = Some(key.to_vec().into());
        let record = ConsumerRecord { key, value, ..test_record(0, 7) };
        let mut out = Vec::new();
        Coordinated::find(name).unwrap().write(&record, &mut out)?;
        Ok(String::from_utf8(out).unwrap())
    }

    const OFFSETS: &str = "OffsetsMessageFormatter";
    /// A committed offset of the group `g` in partition 3 of `t`.
    const KEY: &[u8] = b"\0\x01\0\x01g\0\x01t\0\0\0\x03";

    #[test]
    fn a_committed_offset_is_its_key_and_its_value_or_none() {
        let value = b"\0\0\0\0\0\0\0\0\0\x05\0\0\0\0\0\0\0\0\0\x09";
        let key = r#"{"key":{"type":1,"data":{"group":"g","topic":"t","partition":3}},"value":"#;
        let data = r#"{"version":0,"data":{"offset":5,"metadata":"","commitTimestamp":9}}}"#;
        let committed = printed(OFFSETS, KEY, Some(value)).unwrap();
        assert_eq!(committed, format!("{key}{data}"));
        assert_eq!(printed(OFFSETS, KEY, None).unwrap(), format!("{key}null}}"));
    }

    #[test]
    fn records_of_other_types_are_passed_over_and_what_is_none_is_told() {
        assert_eq!(printed("GroupMetadataMessageFormatter", KEY, None).unwrap(), "");
        assert_eq!(printed(OFFSETS, b"\x7f\0", None).unwrap(), "");
        let refusal = printed(OFFSETS, KEY, Some(b"\0\0")).unwrap_err().to_string();
        let expected = "java.lang.RuntimeException: Could not read record at offset 7 due to: ";
        assert!(refusal.starts_with(expected), "{refusal}");
    }
}
