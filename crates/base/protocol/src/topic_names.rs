//! Names of topics that have a meaning of their own.

/// Offsets and members of groups.
pub const CONSUMER_OFFSETS: &str = "__consumer_offsets";
/// States of transactions.
pub const TRANSACTION_STATE: &str = "__transaction_state";
/// Delivery states of share groups.
pub const SHARE_GROUP_STATE: &str = "__share_group_state";
/// The states of remote segments. As in Kafka, clients do not see it as internal.
pub const REMOTE_LOG_METADATA: &str = "__remote_log_metadata";
/// The orders and the progress of the balancer. Clients do not see this topic as internal.
pub const BALANCER: &str = "_klamm_balancer";

/// Whether a topic is the brokers' own.
pub fn is_internal(name: &str) -> bool {
    [CONSUMER_OFFSETS, TRANSACTION_STATE, SHARE_GROUP_STATE].contains(&name)
}
