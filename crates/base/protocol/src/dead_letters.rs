//! The headers of a share group's dead letters (KIP-1191). All values are text.

/// The topic of the original record.
pub const TOPIC: &str = "__dlq.errors.topic";
/// Its partition.
pub const PARTITION: &str = "__dlq.errors.partition";
/// Its offset.
pub const OFFSET: &str = "__dlq.errors.offset";
/// The share group that failed to process it.
pub const GROUP: &str = "__dlq.errors.group";
/// The number of its deliveries.
pub const DELIVERY_COUNT: &str = "__dlq.errors.delivery.count";
/// The cause.
pub const MESSAGE: &str = "__dlq.errors.message";
