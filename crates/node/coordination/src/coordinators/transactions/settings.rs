//! The settings of a node's transaction coordinators, under Kafka's keys. Reading and checking the
//! keys is the job of `config`.

use config::BrokerConfig;
use coordinator::transactions::TransactionConfig;
use protocol::ids::BrokerId;

/// Each field names its key.
#[derive(Debug, Clone)]
pub struct TransactionsSettings {
    /// `node.id`.
    pub broker_id: BrokerId,
    /// `transaction.state.log.num.partitions`: the number of partitions while the topic does not
    /// exist.
    pub topic_partition_count: i32,
    /// `transaction.state.log.load.buffer.size`: the size of one read of the log, and one batch at
    /// least.
    pub load_buffer_bytes: usize,
    /// `transaction.max.timeout.ms`.
    pub timeout_ms_max: i32,
    /// The name of the listener on which brokers reach each other.
    pub inter_broker_listener: String,
    pub coordinator: TransactionConfig,
}

impl From<&BrokerConfig> for TransactionsSettings {
    fn from(config: &BrokerConfig) -> Self {
        let transactions = &config.transactions;
        Self {
            broker_id: config.node.id,
            topic_partition_count: config.internal_topics.transactions.partition_count,
            load_buffer_bytes: transactions.load_buffer_bytes as usize,
            timeout_ms_max: transactions.timeout_ms_max,
            inter_broker_listener: config.listeners.inter_broker_name.clone(),
            coordinator: TransactionConfig {
                id_expiration_ms: transactions.id_expiration_ms,
                id_expiration_check_interval_ms: transactions.id_expiration_check_interval_ms,
                commit_timeout_ms: config.network.request_timeout_ms,
            },
        }
    }
}
