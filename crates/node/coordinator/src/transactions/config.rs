//! The settings of the transaction coordinator, under Kafka's keys. Reading and checking the keys
//! is the job of the caller.

/// Each field names its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransactionConfig {
    /// `transactional.id.expiration.ms`; Kafka's default is seven days.
    pub id_expiration_ms: i64,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`; Kafka's default is an hour.
    pub id_expiration_check_interval_ms: u64,
    /// `request.timeout.ms`: the longest wait of an answer for the replicas. The change goes on.
    pub commit_timeout_ms: u64,
}
