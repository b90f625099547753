//! The reports about itself that a broker returns as the values of read-only keys.
//!
//! A tool requests a report by naming its key in DescribeConfigs, so Kafka's protocol is unchanged.
//! Apache Kafka does not know the keys, and returns nothing for them.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// A request for only this key makes the broker test its disks. The result is the error code.
pub const DISK_PROBE_KEY: &str = "klamm.disk.probe";

/// A value that travels as a JSON object.
pub trait Report: Serialize + DeserializeOwned {
    /// The broker key of the report.
    const KEY: &'static str;

    /// Returns the value of the key.
    fn to_text(&self) -> String {
        serde_json::to_string(self).expect("a report has only text and numbers")
    }

    /// Reads the value of the key, or returns `None` if the value is malformed.
    fn parse(text: &str) -> Option<Self> {
        serde_json::from_str(text).ok()
    }
}

/// A problem that only one broker can see. The response has an entry for each finding.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ReportedFinding {
    /// The name of a check in `protocol::health_checks`.
    pub check: String,
    /// If false, the finding has the lowest severity of its check.
    pub is_critical: bool,
    pub message: String,
    pub next_step: String,
    /// The topic name and the index of each affected partition.
    pub partitions: Vec<(String, i32)>,
}

impl Report for ReportedFinding {
    const KEY: &'static str = "klamm.findings";
}

/// The totals over the tiered partitions that a broker leads.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TierUsage {
    pub partition_count: usize,
    /// The size of the local segments, including those that are also remote.
    pub local_bytes: u64,
    pub remote_bytes: u64,
    /// The size of the closed segments that wait for their upload.
    pub upload_lag_bytes: u64,
    pub upload_lag_segment_count: usize,
}

impl Report for TierUsage {
    const KEY: &'static str = "klamm.remote.storage.usage";
}

/// The size in the object store of the partitions of one topic that a broker leads.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TieredTopic {
    pub topic: String,
    pub remote_bytes: u64,
}

impl Report for TieredTopic {
    const KEY: &'static str = "klamm.remote.storage.topics";
}

impl TierUsage {
    /// Adds the totals of another broker.
    #[must_use]
    pub const fn plus(self, other: Self) -> Self {
        Self {
            partition_count: self.partition_count.saturating_add(other.partition_count),
            local_bytes: self.local_bytes.saturating_add(other.local_bytes),
            remote_bytes: self.remote_bytes.saturating_add(other.remote_bytes),
            upload_lag_bytes: self.upload_lag_bytes.saturating_add(other.upload_lag_bytes),
            upload_lag_segment_count: self
                .upload_lag_segment_count
                .saturating_add(other.upload_lag_segment_count),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_complete_report_is_read() {
        let text = r#"{"partitionCount": 1, "localBytes": 2, "remoteBytes": 3,
            "uploadLagBytes": 4, "uploadLagSegmentCount": 5}"#;
        let expected: serde_json::Value = serde_json::from_str(text).unwrap();
        assert_eq!(serde_json::json!(TierUsage::parse(text).unwrap()), expected);
        for malformed in ["", "[]", "{}", text.replace('3', "-3").as_str()] {
            assert_eq!(TierUsage::parse(malformed), None, "{malformed}");
        }
    }
}
