//! The configuration of group membership, task assignment and internal topics.

use std::collections::BTreeMap;
use std::time::Duration;

/// The properties that the group protocol uses.
#[derive(Debug, Clone)]
pub(crate) struct GroupSettings {
    /// `application.id`, which is also the group id.
    pub(crate) application_id: String,
    /// Whether `group.protocol` is `streams`.
    pub(crate) is_streams_group: bool,
    /// `application.server`.
    pub(crate) endpoint: Option<(String, u16)>,
    /// `client.rack`.
    pub(crate) rack: Option<String>,
    /// The `client.tag.` properties, without the prefix.
    pub(crate) client_tags: BTreeMap<String, String>,
    /// `num.standby.replicas`.
    pub(crate) standby_count: usize,
    /// `acceptable.recovery.lag`.
    pub(crate) acceptable_recovery_lag: i64,
    /// `max.warmup.replicas`.
    pub(crate) warmup_count_max: usize,
    /// `probing.rebalance.interval.ms`.
    pub(crate) probing_interval: Duration,
    /// `replication.factor`; -1 for the broker's default.
    pub(crate) replication_factor: i16,
    /// The `topic.` properties, without the prefix.
    pub(crate) topic_configs: BTreeMap<String, String>,
    /// `windowstore.changelog.additional.retention.ms`.
    pub(crate) window_additional_retention_ms: i64,
}
