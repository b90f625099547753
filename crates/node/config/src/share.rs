//! Share groups (KIP-932): the settings of the broker, and those that result for one group.

use protocol::Backoff;

use crate::dead_letters::{DeadLetterTopic, DeadLettersConfig};
use crate::error::ConfigError;
use crate::group::{Bounded, bounded};
use crate::offset_reset::OffsetReset;
use crate::settings::Settings;
use crate::value::is_true;

/// Share groups and their coordinator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShareGroupsConfig {
    /// `group.share.max.size`.
    pub members_max: usize,
    /// `group.share.max.share.sessions`.
    pub sessions_max: usize,
    /// `group.share.initialize.retry.interval.ms`.
    pub initialize_retry_interval_ms: u64,
    /// `share.coordinator.load.buffer.size`.
    pub load_buffer_bytes: usize,
    /// `share.coordinator.snapshot.update.records.per.snapshot`.
    pub updates_per_snapshot: u32,
    /// `share.coordinator.write.timeout.ms`.
    pub write_timeout_ms: u64,
    /// `share.coordinator.state.topic.prune.interval.ms`.
    pub prune_interval_ms: u64,
    pub dead_letters: DeadLettersConfig,
    session_timeout_ms: Bounded,
    heartbeat_interval_ms: Bounded,
    assignment_interval_ms: Bounded,
    lock_duration_ms: Bounded,
    delivery_count_limit: Bounded,
    record_locks_max: Bounded,
}

/// The settings of one share group. Each field names the group's key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShareGroupSettings {
    /// `share.session.timeout.ms`.
    pub session_timeout_ms: i32,
    /// `share.heartbeat.interval.ms`.
    pub heartbeat_interval_ms: i32,
    /// `share.assignment.interval.ms`.
    pub assignment_interval_ms: i32,
    /// `share.record.lock.duration.ms`.
    pub lock_duration_ms: i32,
    /// `share.delivery.count.limit`.
    pub delivery_count_limit: i32,
    /// `share.partition.max.record.locks`.
    pub record_locks_max: i32,
    /// `share.renew.acknowledge.enable`.
    pub can_renew: bool,
    /// Whether `share.isolation.level` is `read_committed`.
    pub is_read_committed: bool,
    /// `share.auto.offset.reset`.
    pub offset_reset: OffsetReset,
    /// `share.release.backoff.ms` and `share.release.backoff.max.ms`.
    pub release_backoff: Backoff,
    /// Whether `errors.deadletterqueue.topic.name` is set.
    pub has_dead_letter_topic: bool,
}

impl ShareGroupsConfig {
    pub(super) fn new(settings: &Settings) -> Result<Self, ConfigError> {
        let updates_per_snapshot = "share.coordinator.snapshot.update.records.per.snapshot";
        Ok(Self {
            members_max: settings.number("group.share.max.size")?,
            sessions_max: settings.number("group.share.max.share.sessions")?,
            initialize_retry_interval_ms: settings
                .number("group.share.initialize.retry.interval.ms")?,
            load_buffer_bytes: settings.number("share.coordinator.load.buffer.size")?,
            updates_per_snapshot: settings.number(updates_per_snapshot)?,
            write_timeout_ms: settings.number("share.coordinator.write.timeout.ms")?,
            prune_interval_ms: settings
                .number("share.coordinator.state.topic.prune.interval.ms")?,
            dead_letters: DeadLettersConfig::new(settings)?,
            session_timeout_ms: bounded!(settings, "share", "session.timeout.ms"),
            heartbeat_interval_ms: bounded!(settings, "share", "heartbeat.interval.ms"),
            assignment_interval_ms: bounded!(settings, "share", "assignment.interval.ms"),
            lock_duration_ms: bounded!(settings, "share", "record.lock.duration.ms"),
            delivery_count_limit: bounded!(settings, "share", "delivery.count.limit"),
            record_locks_max: bounded!(settings, "share", "partition.max.record.locks"),
        })
    }

    /// The longest session that any group can have.
    #[must_use]
    pub fn session_timeout_ms_max(&self) -> i32 {
        self.session_timeout_ms.max()
    }

    /// The settings of a group whose own values `own` returns.
    #[must_use]
    pub fn of_group<'a>(&self, own: impl Fn(&str) -> Option<&'a str>) -> ShareGroupSettings {
        let text = |name: &str| own(name).map(str::trim);
        let number = |name: &str, bounded: &Bounded| bounded.apply(own(name));
        let backoff_ms =
            |name, default| text(name).and_then(|it| it.parse().ok()).unwrap_or(default);
        let initial_ms = backoff_ms("share.release.backoff.ms", 0);
        let max_ms = backoff_ms("share.release.backoff.max.ms", 60_000).max(initial_ms);
        let can_renew = text("share.renew.acknowledge.enable");
        let offset_reset = text("share.auto.offset.reset").and_then(OffsetReset::parse);
        ShareGroupSettings {
            session_timeout_ms: number("share.session.timeout.ms", &self.session_timeout_ms),
            heartbeat_interval_ms: number(
                "share.heartbeat.interval.ms",
                &self.heartbeat_interval_ms,
            ),
            assignment_interval_ms: number(
                "share.assignment.interval.ms",
                &self.assignment_interval_ms,
            ),
            lock_duration_ms: number("share.record.lock.duration.ms", &self.lock_duration_ms),
            delivery_count_limit: number("share.delivery.count.limit", &self.delivery_count_limit),
            record_locks_max: number("share.partition.max.record.locks", &self.record_locks_max),
            can_renew: can_renew.is_none_or(is_true),
            is_read_committed: text("share.isolation.level") == Some("read_committed"),
            offset_reset: offset_reset.unwrap_or(OffsetReset::Latest),
            release_backoff: Backoff::from_millis(initial_ms, max_ms),
            has_dead_letter_topic: DeadLetterTopic::of_group(&own).is_some(),
        }
    }
}
