//! The settings of a node's coordinators, under Kafka's keys. Reading and checking the keys is the
//! job of `config`.

use coordinator::{
    ConsumerGroupConfig, GroupConfig, GroupTimes, OffsetSafeguards, ServerAssignor,
    ShareGroupConfig,
};
use protocol::compression::Compression;
use protocol::ids::BrokerId;

use config::{BrokerConfig, ConsumerGroupsConfig, OffsetSafeguardsConfig};

/// The settings of the coordinators. Each field names its key.
#[derive(Debug, Clone)]
pub struct GroupsSettings {
    /// `node.id`.
    pub broker_id: BrokerId,
    /// `offsets.topic.num.partitions`: the number of partitions while the topic does not exist.
    pub offsets_topic_partition_count: i32,
    /// `offsets.topic.compression.codec`.
    pub compression: Compression,
    /// `offsets.load.buffer.size`: the size of one read of the log, and one batch at least.
    pub load_buffer_bytes: usize,
    pub group: GroupConfig,
    pub safeguards: OffsetSafeguards,
    pub share_groups: ShareGroupConfig,
    /// `group.streams.max.session.timeout.ms`.
    pub streams_session_ms_max: u64,
    /// As the node was started.
    pub consumer_groups: ConsumerGroupsConfig,
}

impl From<&BrokerConfig> for GroupsSettings {
    fn from(config: &BrokerConfig) -> Self {
        let (groups, topic) = (&config.groups, &config.internal_topics.offsets);
        let retention_check_interval_ms = groups.offsets_retention_check_interval_ms;
        let OffsetSafeguardsConfig { initializes_added_partitions, idle_group_count_max } =
            config.into();
        Self {
            broker_id: config.node.id,
            offsets_topic_partition_count: topic.partition_count,
            compression: Compression::with_default_level(topic.codec),
            load_buffer_bytes: groups.load_buffer_bytes as usize,
            consumer_groups: groups.consumer.clone(),
            safeguards: OffsetSafeguards { initializes_added_partitions, idle_group_count_max },
            share_groups: ShareGroupConfig {
                size_max: groups.share.members_max,
                session_timeout_ms_max: groups.share.session_timeout_ms_max().unsigned_abs().into(),
                initialize_retry_interval_ms: groups.share.initialize_retry_interval_ms,
            },
            streams_session_ms_max: groups.streams.session_timeout_ms_max().unsigned_abs().into(),
            group: GroupConfig {
                session_timeout_ms_min: groups.session_timeout_ms_min,
                session_timeout_ms_max: groups.session_timeout_ms_max,
                // A negative delay is none.
                initial_rebalance_delay_ms: u64::try_from(groups.initial_rebalance_delay_ms)
                    .unwrap_or(0),
                group_size_max: groups.members_max as usize,
                offset_metadata_size_max: groups.offset_metadata_bytes_max as usize,
                commit_timeout_ms: groups.commit_timeout_ms,
                offsets_retention_ms: groups.offsets_retention_ms,
                offsets_retention_check_interval_ms: retention_check_interval_ms,
            },
        }
    }
}

pub(super) fn consumer_groups(config: &ConsumerGroupsConfig) -> ConsumerGroupConfig {
    let assignors = [ServerAssignor::Uniform, ServerAssignor::Range];
    let named = |name: &String| assignors.into_iter().find(|it| it.name() == name);
    ConsumerGroupConfig {
        assignors: config.assignors.iter().filter_map(named).collect(),
        size_max: config.members_max as usize,
        pattern_refresh_interval_ms: config.pattern_refresh_interval_ms,
        can_upgrade: config.can_upgrade,
        can_downgrade: config.can_downgrade,
        times: GroupTimes {
            session_timeout_ms: config.session_timeout_ms,
            heartbeat_interval_ms: config.heartbeat_interval_ms,
            assignment_interval_ms: config.assignment_interval_ms,
        },
    }
}
