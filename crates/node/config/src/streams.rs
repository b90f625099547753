//! Streams groups (KIP-1071): the settings of the broker, and those that result for one group.

use crate::error::ConfigError;
use crate::group::{Bounded, bounded};
use crate::settings::Settings;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StreamsGroupsConfig {
    /// Whether `group.coordinator.rebalance.protocols` has `streams`.
    pub is_served: bool,
    /// `group.streams.max.size`.
    pub members_max: usize,
    session_timeout_ms: Bounded,
    heartbeat_interval_ms: Bounded,
    assignment_interval_ms: Bounded,
    initial_delay_ms: Bounded,
    standby_count: Bounded,
    task_offset_interval_ms: Bounded,
    acceptable_recovery_lag: i64,
    rack_aware_tags: Vec<String>,
}

/// The values of one streams group. Each field names the group's key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StreamsGroupValues {
    /// `streams.session.timeout.ms`.
    pub session_timeout_ms: i32,
    /// `streams.heartbeat.interval.ms`.
    pub heartbeat_interval_ms: i32,
    /// `streams.assignment.interval.ms`.
    pub assignment_interval_ms: i32,
    /// `streams.initial.rebalance.delay.ms`.
    pub initial_delay_ms: i32,
    /// `streams.num.standby.replicas`.
    pub standby_count: i32,
    /// `streams.task.offset.interval.ms`.
    pub task_offset_interval_ms: i32,
    /// `streams.acceptable.recovery.lag`.
    pub acceptable_recovery_lag: i64,
    /// `streams.rack.aware.assignment.tags`.
    pub rack_aware_tags: Vec<String>,
}

impl StreamsGroupsConfig {
    pub(super) fn new(settings: &Settings, is_served: bool) -> Result<Self, ConfigError> {
        Ok(Self {
            is_served,
            members_max: settings.number("group.streams.max.size")?,
            session_timeout_ms: bounded!(settings, "streams", "session.timeout.ms"),
            heartbeat_interval_ms: bounded!(settings, "streams", "heartbeat.interval.ms"),
            assignment_interval_ms: bounded!(settings, "streams", "assignment.interval.ms"),
            initial_delay_ms: Bounded {
                default: settings.number("group.streams.initial.rebalance.delay.ms")?,
                bounds: 0..=i32::MAX,
            },
            standby_count: Bounded {
                default: settings.number("group.streams.num.standby.replicas")?,
                bounds: 0..=settings.number("group.streams.max.standby.replicas")?,
            },
            task_offset_interval_ms: Bounded {
                default: settings.number("group.streams.task.offset.interval.ms")?,
                bounds: settings.number("group.streams.min.task.offset.interval.ms")?..=i32::MAX,
            },
            acceptable_recovery_lag: settings.number("group.streams.acceptable.recovery.lag")?,
            rack_aware_tags: settings
                .list("group.streams.rack.aware.assignment.tags")?
                .unwrap_or_default(),
        })
    }

    /// The longest session that any group can have.
    #[must_use]
    pub fn session_timeout_ms_max(&self) -> i32 {
        self.session_timeout_ms.max()
    }

    /// The values of a group whose own values `own` returns.
    #[must_use]
    pub fn of_group<'a>(&self, own: impl Fn(&str) -> Option<&'a str>) -> StreamsGroupValues {
        let number = |name: &str, bounded: &Bounded| bounded.apply(own(name));
        let lag = own("streams.acceptable.recovery.lag").and_then(|it| it.trim().parse().ok());
        let tags = own("streams.rack.aware.assignment.tags").map(|tags| {
            tags.split(',').map(str::trim).filter(|it| !it.is_empty()).map(str::to_owned).collect()
        });
        StreamsGroupValues {
            session_timeout_ms: number("streams.session.timeout.ms", &self.session_timeout_ms),
            heartbeat_interval_ms: number(
                "streams.heartbeat.interval.ms",
                &self.heartbeat_interval_ms,
            ),
            assignment_interval_ms: number(
                "streams.assignment.interval.ms",
                &self.assignment_interval_ms,
            ),
            initial_delay_ms: number("streams.initial.rebalance.delay.ms", &self.initial_delay_ms),
            standby_count: number("streams.num.standby.replicas", &self.standby_count),
            task_offset_interval_ms: number(
                "streams.task.offset.interval.ms",
                &self.task_offset_interval_ms,
            ),
            acceptable_recovery_lag: lag.unwrap_or(self.acceptable_recovery_lag),
            rack_aware_tags: tags.unwrap_or_else(|| self.rack_aware_tags.clone()),
        }
    }
}
