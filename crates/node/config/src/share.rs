//! Share groups (KIP-932): the settings of the broker, and those that result for one group.

use protocol::Backoff;

use crate::dead_letters::{DeadLetterTopic, DeadLettersConfig};
use crate::error::ConfigError;
use crate::group::{Bounded, bounded};
use crate::offset_reset::OffsetReset;
use crate::settings::Settings;
use crate::value::is_true;

const OFFSET_RESET: &str = "klamm.share.auto.offset.reset";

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
    /// Whether `group.share.delivery.count.limit` is set.
    is_limit_explicit: bool,
    record_locks_max: Bounded,
    /// `klamm.share.auto.offset.reset`, if it is set.
    offset_reset: Option<OffsetReset>,
    /// Whether `klamm.share.isolation.level` is `read_committed`.
    is_read_committed: bool,
    /// `klamm.share.release.backoff.ms`.
    release_backoff_ms: u64,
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
    /// Whether the group or the node sets that limit. Otherwise a record that reaches the limit is
    /// given up only into a dead-letter topic.
    pub is_limit_explicit: bool,
    /// `share.partition.max.record.locks`.
    pub record_locks_max: i32,
    /// `share.renew.acknowledge.enable`.
    pub can_renew: bool,
    /// Whether `share.isolation.level` is `read_committed`.
    pub is_read_committed: bool,
    /// Whether new state gets the first record as its start offset, because the group has no
    /// `share.auto.offset.reset` and the node's default is `earliest`.
    pub starts_at_first_record: bool,
    /// `share.auto.offset.reset`, for state without a start offset. If neither the group nor the
    /// node sets a value, such state comes from a server whose default was `latest`, and keeps it.
    pub offset_reset: OffsetReset,
    /// `share.release.backoff.ms` and `share.release.backoff.max.ms`.
    pub release_backoff: Backoff,
    /// Whether the group sets `share.release.backoff.ms`, which also delays the first release.
    pub delays_first_release: bool,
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
            is_limit_explicit: settings.given("group.share.delivery.count.limit").is_some(),
            record_locks_max: bounded!(settings, "share", "partition.max.record.locks"),
            offset_reset: (settings.text(OFFSET_RESET)?)
                .filter(|_| settings.given(OFFSET_RESET).is_some())
                .and_then(|text| OffsetReset::parse(&text)),
            is_read_committed: (settings.text("klamm.share.isolation.level")?)
                .is_some_and(|level| level == "read_committed"),
            release_backoff_ms: settings.number("klamm.share.release.backoff.ms")?,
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
        let backoff_ms = |name| text(name).and_then(|it| it.parse::<u64>().ok());
        let own_initial_ms = backoff_ms("share.release.backoff.ms");
        let initial_ms = own_initial_ms.unwrap_or(self.release_backoff_ms);
        // The group's maximum also limits the node's initial delay, but not the group's.
        let max_ms = backoff_ms("share.release.backoff.max.ms")
            .map_or(initial_ms.max(60_000), |ms| ms.max(own_initial_ms.unwrap_or(0)));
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
            is_limit_explicit: self.is_limit_explicit
                || own("share.delivery.count.limit").is_some(),
            record_locks_max: number("share.partition.max.record.locks", &self.record_locks_max),
            can_renew: can_renew.is_none_or(is_true),
            is_read_committed: text("share.isolation.level")
                .map_or(self.is_read_committed, |level| level == "read_committed"),
            starts_at_first_record: offset_reset.is_none()
                && self.offset_reset.is_none_or(|reset| reset == OffsetReset::Earliest),
            offset_reset: offset_reset.or(self.offset_reset).unwrap_or(OffsetReset::Latest),
            release_backoff: Backoff::from_millis(initial_ms, max_ms),
            delays_first_release: own_initial_ms.is_some(),
            has_dead_letter_topic: DeadLetterTopic::of_group(&own).is_some(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Base, BrokerConfig, Sources};

    fn settings(node: &[&str], group: &[(&str, &str)]) -> ShareGroupSettings {
        let overrides = Vec::from_iter(node.iter().map(ToString::to_string));
        let base = Base::Standalone("/data".as_ref());
        let sources = Sources { base, environment: &[], overrides: &overrides };
        let share = BrokerConfig::load(&sources).unwrap().0.groups.share;
        share.of_group(|name| group.iter().find(|it| it.0 == name).map(|it| it.1))
    }

    #[test]
    fn the_node_or_the_group_can_choose_the_behavior_of_kafka() {
        let behavior = |it: ShareGroupSettings| {
            let has_backoff = it.release_backoff.delay_ms(1) > 0;
            [it.starts_at_first_record, it.is_read_committed, has_backoff, !it.is_limit_explicit]
        };
        let node = [
            "klamm.share.auto.offset.reset=latest",
            "klamm.share.isolation.level=read_uncommitted",
            "klamm.share.release.backoff.ms=0",
            "group.share.delivery.count.limit=5",
        ];
        let group = [
            ("share.auto.offset.reset", "latest"),
            ("share.isolation.level", "read_uncommitted"),
            ("share.release.backoff.ms", "0"),
            ("share.delivery.count.limit", "5"),
        ];
        assert_eq!(behavior(settings(&[], &[])), [true; 4]);
        assert_eq!(behavior(settings(&node, &[])), [false; 4]);
        assert_eq!(behavior(settings(&[], &group)), [false; 4]);
    }

    #[test]
    fn only_an_explicit_value_moves_existing_state_without_a_start_offset() {
        assert_eq!(settings(&[], &[]).offset_reset, OffsetReset::Latest);
        let explicit = settings(&["klamm.share.auto.offset.reset=earliest"], &[]);
        assert_eq!(explicit.offset_reset, OffsetReset::Earliest);
    }

    #[test]
    fn the_maximum_backoff_of_a_group_limits_the_default_delay() {
        let settings = settings(&[], &[("share.release.backoff.max.ms", "200")]);
        assert_eq!(settings.release_backoff.delay_ms(1), 200);
    }
}
