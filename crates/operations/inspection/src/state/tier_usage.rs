//! The usage of tiered storage, which a Klamm broker reports for the partitions that it leads.

use serde_json::{Value, json};

/// Totals over tiered partitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TierUsage {
    pub partition_count: usize,
    /// On the leaders only, including segments that are also remote.
    pub local_bytes: u64,
    pub remote_bytes: u64,
    /// The size of the closed segments that wait for their upload.
    pub upload_lag_bytes: u64,
    pub upload_lag_segment_count: usize,
}

impl TierUsage {
    pub(super) fn parse(json: &str) -> Option<Self> {
        let object: Value = serde_json::from_str(json).ok()?;
        let count = |field: &str| usize::try_from(object[field].as_u64()?).ok();
        Some(Self {
            partition_count: count("partitionCount")?,
            local_bytes: object["localBytes"].as_u64()?,
            remote_bytes: object["remoteBytes"].as_u64()?,
            upload_lag_bytes: object["uploadLagBytes"].as_u64()?,
            upload_lag_segment_count: count("uploadLagSegmentCount")?,
        })
    }

    pub(super) const fn plus(self, other: Self) -> Self {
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

    /// The object that `klamm cluster health` prints and the console reads.
    pub fn to_json(self) -> Value {
        json!({
            "partitionCount": self.partition_count,
            "localBytes": self.local_bytes,
            "remoteBytes": self.remote_bytes,
            "uploadLagBytes": self.upload_lag_bytes,
            "uploadLagSegmentCount": self.upload_lag_segment_count,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_complete_report_is_read() {
        let text = r#"{"partitionCount": 1, "localBytes": 2, "remoteBytes": 3,
            "uploadLagBytes": 4, "uploadLagSegmentCount": 5}"#;
        let expected: Value = serde_json::from_str(text).unwrap();
        assert_eq!(TierUsage::parse(text).unwrap().to_json(), expected);
        for malformed in ["", "[]", "{}", text.replace('3', "-3").as_str()] {
            assert_eq!(TierUsage::parse(malformed), None, "{malformed}");
        }
    }
}
