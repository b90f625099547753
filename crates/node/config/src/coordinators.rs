//! Groups, committed offsets, producers and transactions, and the topics that coordinators keep
//! their state in.

use std::ops::RangeInclusive;

use protocol::compression::Codec;

use crate::error::ConfigError;
use crate::settings::Settings;
use crate::share::ShareGroupsConfig;
use crate::streams::StreamsGroupsConfig;

/// Groups and committed offsets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupsConfig {
    /// `group.min.session.timeout.ms`.
    pub session_timeout_ms_min: i32,
    /// `group.max.session.timeout.ms`.
    pub session_timeout_ms_max: i32,
    /// `group.initial.rebalance.delay.ms`.
    pub initial_rebalance_delay_ms: i32,
    /// `group.max.size`.
    pub members_max: u32,
    /// `offset.metadata.max.bytes`.
    pub offset_metadata_bytes_max: u32,
    /// `offsets.load.buffer.size`.
    pub load_buffer_bytes: u32,
    /// `offsets.commit.timeout.ms`.
    pub commit_timeout_ms: u64,
    /// `offsets.retention.minutes`, in milliseconds.
    pub offsets_retention_ms: i64,
    /// `offsets.retention.check.interval.ms`.
    pub offsets_retention_check_interval_ms: u64,
    pub consumer: ConsumerGroupsConfig,
    pub share: ShareGroupsConfig,
    pub streams: StreamsGroupsConfig,
}

/// Consumer groups (KIP-848).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConsumerGroupsConfig {
    /// Whether `group.coordinator.rebalance.protocols` has `consumer`.
    pub is_served: bool,
    /// `group.consumer.assignors`.
    pub assignors: Vec<String>,
    /// `group.consumer.max.size`.
    pub members_max: u32,
    /// `group.consumer.regex.refresh.interval.ms`.
    pub pattern_refresh_interval_ms: i64,
    /// Whether `group.consumer.migration.policy` lets classic groups become consumer groups.
    pub can_upgrade: bool,
    /// Whether it lets consumer groups become classic groups.
    pub can_downgrade: bool,
    /// `group.consumer.session.timeout.ms`.
    pub session_timeout_ms: u64,
    /// `group.consumer.min.session.timeout.ms` to `group.consumer.max.session.timeout.ms`.
    pub session_timeouts_ms: RangeInclusive<u64>,
    /// `group.consumer.heartbeat.interval.ms`.
    pub heartbeat_interval_ms: i32,
    /// `group.consumer.min.heartbeat.interval.ms` to `group.consumer.max.heartbeat.interval.ms`.
    pub heartbeat_intervals_ms: RangeInclusive<i32>,
    /// `group.consumer.assignment.interval.ms`.
    pub assignment_interval_ms: i64,
    /// `group.consumer.min.assignment.interval.ms` to `group.consumer.max.assignment.interval.ms`.
    pub assignment_intervals_ms: RangeInclusive<i64>,
}

/// Producers and transactions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransactionsConfig {
    /// `producer.id.expiration.ms`.
    pub producer_id_expiration_ms: i64,
    /// `producer.id.expiration.check.interval.ms`.
    pub producer_id_expiration_check_interval_ms: u64,
    /// `transaction.max.timeout.ms`.
    pub timeout_ms_max: i32,
    /// `transactional.id.expiration.ms`.
    pub id_expiration_ms: i64,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`.
    pub id_expiration_check_interval_ms: u64,
    /// `transaction.state.log.load.buffer.size`.
    pub load_buffer_bytes: u32,
    /// `transaction.partition.verification.enable`.
    pub verifies_partitions: bool,
    /// `add.partitions.to.txn.retry.backoff.ms`.
    pub add_partitions_backoff_ms: u64,
    /// `add.partitions.to.txn.retry.backoff.max.ms`.
    pub add_partitions_backoff_ms_max: u64,
}

/// The topics of coordinators.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InternalTopicsConfig {
    /// `__consumer_offsets`.
    pub offsets: InternalTopicConfig,
    /// `__transaction_state`.
    pub transactions: InternalTopicConfig,
    /// `__share_group_state`.
    pub share: InternalTopicConfig,
}

/// The topic of a coordinator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InternalTopicConfig {
    pub partition_count: i32,
    pub replication_factor: i16,
    /// Its `segment.bytes`.
    pub segment_bytes: u32,
    /// Its `min.insync.replicas`; `None` leaves it to the broker's default.
    pub min_insync_replicas: Option<i32>,
    /// The codec that the coordinator writes with.
    pub codec: Codec,
}

impl GroupsConfig {
    pub(super) fn new(settings: &Settings) -> Result<Self, ConfigError> {
        const MINUTE_MS: i64 = 60_000;
        let protocols = settings.list("group.coordinator.rebalance.protocols")?;
        let protocols = protocols.unwrap_or_default();
        let is_served = |name: &str| protocols.iter().any(|protocol| protocol == name);
        if !is_served("classic") {
            let text = "Disabling the 'classic' protocol is not supported.";
            return Err(ConfigError::Conflict(text.to_owned()));
        }
        let retention_minutes: i64 = settings.number("offsets.retention.minutes")?;
        let config = Self {
            session_timeout_ms_min: settings.number("group.min.session.timeout.ms")?,
            session_timeout_ms_max: settings.number("group.max.session.timeout.ms")?,
            initial_rebalance_delay_ms: settings.number("group.initial.rebalance.delay.ms")?,
            members_max: settings.number("group.max.size")?,
            offset_metadata_bytes_max: settings.number("offset.metadata.max.bytes")?,
            load_buffer_bytes: settings.number("offsets.load.buffer.size")?,
            commit_timeout_ms: settings.number("offsets.commit.timeout.ms")?,
            offsets_retention_ms: retention_minutes * MINUTE_MS,
            offsets_retention_check_interval_ms: settings
                .number("offsets.retention.check.interval.ms")?,
            consumer: ConsumerGroupsConfig::new(settings, is_served("consumer"))?,
            share: ShareGroupsConfig::new(settings)?,
            streams: StreamsGroupsConfig::new(settings, is_served("streams"))?,
        };
        if config.session_timeout_ms_min > config.session_timeout_ms_max {
            let text = "group.min.session.timeout.ms must be less than or equal to \
                        group.max.session.timeout.ms";
            return Err(ConfigError::Conflict(text.to_owned()));
        }
        Ok(config)
    }
}

impl ConsumerGroupsConfig {
    fn new(settings: &Settings, is_served: bool) -> Result<Self, ConfigError> {
        let policy = settings.text("group.consumer.migration.policy")?.unwrap_or_default();
        let allows = |way: &str| {
            [way, "bidirectional"].iter().any(|allowed| policy.eq_ignore_ascii_case(allowed))
        };
        Ok(Self {
            is_served,
            assignors: settings.list("group.consumer.assignors")?.unwrap_or_default(),
            members_max: settings.number("group.consumer.max.size")?,
            pattern_refresh_interval_ms: settings
                .number("group.consumer.regex.refresh.interval.ms")?,
            can_upgrade: allows("upgrade"),
            can_downgrade: allows("downgrade"),
            session_timeout_ms: settings.number("group.consumer.session.timeout.ms")?,
            session_timeouts_ms: settings.number("group.consumer.min.session.timeout.ms")?
                ..=settings.number("group.consumer.max.session.timeout.ms")?,
            heartbeat_interval_ms: settings.number("group.consumer.heartbeat.interval.ms")?,
            heartbeat_intervals_ms: settings.number("group.consumer.min.heartbeat.interval.ms")?
                ..=settings.number("group.consumer.max.heartbeat.interval.ms")?,
            assignment_interval_ms: settings.number("group.consumer.assignment.interval.ms")?,
            assignment_intervals_ms: settings.number("group.consumer.min.assignment.interval.ms")?
                ..=settings.number("group.consumer.max.assignment.interval.ms")?,
        })
    }
}

impl TransactionsConfig {
    pub(super) fn new(settings: &Settings) -> Result<Self, ConfigError> {
        let check_interval = "producer.id.expiration.check.interval.ms";
        let id_check_interval = "transaction.remove.expired.transaction.cleanup.interval.ms";
        Ok(Self {
            timeout_ms_max: settings.number("transaction.max.timeout.ms")?,
            id_expiration_ms: settings.number("transactional.id.expiration.ms")?,
            id_expiration_check_interval_ms: settings.number(id_check_interval)?,
            load_buffer_bytes: settings.number("transaction.state.log.load.buffer.size")?,
            producer_id_expiration_ms: settings.number("producer.id.expiration.ms")?,
            producer_id_expiration_check_interval_ms: settings.number(check_interval)?,
            verifies_partitions: settings.boolean("transaction.partition.verification.enable")?,
            add_partitions_backoff_ms: settings.number("add.partitions.to.txn.retry.backoff.ms")?,
            add_partitions_backoff_ms_max: settings
                .number("add.partitions.to.txn.retry.backoff.max.ms")?,
        })
    }
}

impl InternalTopicsConfig {
    pub(super) fn new(settings: &Settings) -> Result<Self, ConfigError> {
        let share_codec = "share.coordinator.state.topic.compression.codec";
        let share_replicas = "share.coordinator.state.topic.replication.factor";
        Ok(Self {
            offsets: InternalTopicConfig {
                partition_count: settings.number("offsets.topic.num.partitions")?,
                replication_factor: settings.number("offsets.topic.replication.factor")?,
                segment_bytes: settings.number("offsets.topic.segment.bytes")?,
                min_insync_replicas: None,
                codec: codec(settings, "offsets.topic.compression.codec")?,
            },
            transactions: InternalTopicConfig {
                partition_count: settings.number("transaction.state.log.num.partitions")?,
                replication_factor: settings.number("transaction.state.log.replication.factor")?,
                segment_bytes: settings.number("transaction.state.log.segment.bytes")?,
                min_insync_replicas: Some(settings.number("transaction.state.log.min.isr")?),
                codec: Codec::None,
            },
            share: InternalTopicConfig {
                partition_count: settings.number("share.coordinator.state.topic.num.partitions")?,
                replication_factor: settings.number(share_replicas)?,
                segment_bytes: settings.number("share.coordinator.state.topic.segment.bytes")?,
                min_insync_replicas: Some(
                    settings.number("share.coordinator.state.topic.min.isr")?,
                ),
                codec: codec(settings, share_codec)?,
            },
        })
    }
}

/// The codec that a key names by its number.
fn codec(settings: &Settings, name: &'static str) -> Result<Codec, ConfigError> {
    let id: i64 = settings.number(name)?;
    let codec = u8::try_from(id).ok().and_then(Codec::from_id);
    let unknown = || ConfigError::value(name, &id.to_string(), "Value must be between 0 and 4");
    codec.ok_or_else(unknown)
}
