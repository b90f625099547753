//! The settings of the group coordinator, under Kafka's keys. Reading and checking the keys is the
//! job of the caller.

use std::collections::BTreeMap;

use crate::groups::consumer::assignors::ServerAssignor;
use crate::names::GroupId;

/// Each field names its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupConfig {
    /// `group.min.session.timeout.ms`; Kafka's default is 6,000.
    pub session_timeout_ms_min: i32,
    /// `group.max.session.timeout.ms`; Kafka's default is 1,800,000.
    pub session_timeout_ms_max: i32,
    /// `group.initial.rebalance.delay.ms`; Kafka's default is 3,000.
    pub initial_rebalance_delay_ms: u64,
    /// `group.max.size`; Kafka's default is 2,147,483,647 members.
    pub group_size_max: usize,
    /// `offset.metadata.max.bytes`, which Kafka counts in UTF-16 units; its default is 4,096.
    pub offset_metadata_size_max: usize,
    /// `offsets.commit.timeout.ms`, the longest wait of any records for the replicas; Kafka's
    /// default is 5,000.
    pub commit_timeout_ms: u64,
    /// `offsets.retention.minutes`, in milliseconds; Kafka's default is seven days.
    pub offsets_retention_ms: i64,
    /// `offsets.retention.check.interval.ms`; Kafka's default is 600,000.
    pub offsets_retention_check_interval_ms: u64,
}

impl GroupConfig {
    /// The longest wait for the answer to a member's first join. Kafka has no key for it.
    pub(crate) const NEW_MEMBER_JOIN_TIMEOUT_MS: u64 = 5 * 60 * 1000;
}

/// The safeguards that keep a group from skipping records because it lacks an offset. The default
/// value has none of them, like Kafka.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OffsetSafeguards {
    /// `klamm.offsets.initialize.added.partitions`.
    pub initializes_added_partitions: bool,
    /// `klamm.offsets.max.idle.groups`. With `None`, the retention of a topic does not extend the
    /// retention of its offsets.
    pub idle_group_count_max: Option<usize>,
}

/// The settings of consumer groups. Each field names its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConsumerGroupConfig {
    /// `group.consumer.assignors`; the first one is used if members do not ask for one.
    pub assignors: Vec<ServerAssignor>,
    /// `group.consumer.max.size`.
    pub size_max: usize,
    /// `group.consumer.regex.refresh.interval.ms`.
    pub pattern_refresh_interval_ms: i64,
    /// `group.consumer.migration.policy` is `bidirectional` or `upgrade`: a classic group becomes a
    /// consumer group when the first such member joins.
    pub can_upgrade: bool,
    /// `group.consumer.migration.policy` is `bidirectional` or `downgrade`: a consumer group
    /// becomes a classic group when only such members are left. With neither, classic members
    /// stay out of consumer groups that have members.
    pub can_downgrade: bool,
    /// The settings that groups can have their own values for.
    pub times: GroupTimes,
}

/// Settings that groups can have their own values for. Each field names its keys, of brokers and of
/// groups; other groups have `share` or `streams` in place of `consumer`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GroupTimes {
    /// `group.consumer.session.timeout.ms`, `consumer.session.timeout.ms`.
    pub session_timeout_ms: u64,
    /// `group.consumer.heartbeat.interval.ms`, `consumer.heartbeat.interval.ms`.
    pub heartbeat_interval_ms: i32,
    /// `group.consumer.assignment.interval.ms`, `consumer.assignment.interval.ms`.
    pub assignment_interval_ms: i64,
}

/// The values that one group has of its own; others are those of all groups.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OwnGroupTimes {
    pub session_timeout_ms: Option<u64>,
    pub heartbeat_interval_ms: Option<i32>,
    pub assignment_interval_ms: Option<i64>,
}

impl ConsumerGroupConfig {
    pub(crate) fn default_assignor(&self) -> ServerAssignor {
        self.assignors.first().copied().unwrap_or(ServerAssignor::Uniform)
    }
}

/// Kafka's defaults.
impl Default for ConsumerGroupConfig {
    fn default() -> Self {
        Self {
            assignors: vec![ServerAssignor::Uniform, ServerAssignor::Range],
            size_max: 0x7fff_ffff,
            pattern_refresh_interval_ms: 600_000,
            can_upgrade: true,
            can_downgrade: true,
            times: GroupTimes {
                session_timeout_ms: 45_000,
                heartbeat_interval_ms: 5_000,
                assignment_interval_ms: 1_000,
            },
        }
    }
}

/// The settings of all consumer groups, with those of groups that have their own.
#[derive(Debug, Default)]
pub(crate) struct ConsumerGroupSettings {
    pub(crate) config: ConsumerGroupConfig,
    pub(crate) own_times: BTreeMap<GroupId, OwnGroupTimes>,
}

impl ConsumerGroupSettings {
    pub(crate) fn times_of(&self, group: &GroupId) -> GroupTimes {
        let (times, own) = (self.config.times, self.own_times.get(group));
        let own = own.copied().unwrap_or_default();
        GroupTimes {
            session_timeout_ms: own.session_timeout_ms.unwrap_or(times.session_timeout_ms),
            heartbeat_interval_ms: own.heartbeat_interval_ms.unwrap_or(times.heartbeat_interval_ms),
            assignment_interval_ms: own
                .assignment_interval_ms
                .unwrap_or(times.assignment_interval_ms),
        }
    }
}

/// The settings of all share groups. Each field names its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShareGroupConfig {
    /// `group.share.max.size`.
    pub size_max: usize,
    /// `group.share.max.session.timeout.ms`: the session of a loaded member, until it sends a
    /// heartbeat.
    pub session_timeout_ms_max: u64,
    /// `group.share.initialize.retry.interval.ms`.
    pub initialize_retry_interval_ms: u64,
}

/// Kafka's defaults.
impl Default for ShareGroupConfig {
    fn default() -> Self {
        Self { size_max: 200, session_timeout_ms_max: 60_000, initialize_retry_interval_ms: 30_000 }
    }
}

/// The settings of one streams group. Each field names its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StreamsGroupSettings {
    pub times: GroupTimes,
    /// `group.streams.max.size`.
    pub size_max: usize,
    /// `streams.initial.rebalance.delay.ms`.
    pub initial_delay_ms: u64,
    /// `streams.num.standby.replicas`.
    pub standby_count: usize,
    /// `streams.rack.aware.assignment.tags`.
    pub rack_aware_tags: Vec<String>,
    /// `streams.task.offset.interval.ms`.
    pub task_offset_interval_ms: i32,
    /// `streams.acceptable.recovery.lag`.
    pub acceptable_recovery_lag: i64,
}
