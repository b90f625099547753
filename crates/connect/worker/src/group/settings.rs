//! The worker's settings that concern its group.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use client::{Error, ErrorKind, Properties, Result};
use connect_core::membership::MembershipSettings;
use connect_core::protocol::ConnectProtocol;

/// The least number of heartbeats per timeout, so that the lease is renewed well before it ends.
const HEARTBEATS_PER_TIMEOUT_MIN: u32 = 3;

/// The configuration of a membership.
#[derive(Debug, Clone)]
pub struct GroupSettings {
    pub group_id: String,
    /// The advertised URL of the REST API.
    pub url: String,
    pub protocol: ConnectProtocol,
    pub session_timeout: Duration,
    pub heartbeat_interval: Duration,
    pub rebalance_timeout: Duration,
    /// `worker.sync.timeout.ms`.
    pub sync_timeout: Duration,
    /// `worker.unsync.backoff.ms`.
    pub unsync_backoff: Duration,
    /// `scheduled.rebalance.max.delay.ms`, or zero if it is not set.
    pub rebalance_delay: Duration,
    /// The classes of the installed plugins, unless their scan is still in progress.
    pub plugins: Option<BTreeSet<String>>,
}

impl GroupSettings {
    pub(super) fn membership(&self) -> Result<MembershipSettings> {
        if self.heartbeat_interval >= self.session_timeout {
            let message = "heartbeat.interval.ms must be lower than session.timeout.ms";
            return Err(Error::new(ErrorKind::Config, message));
        } else if self.rebalance_timeout.is_zero() {
            return Err(Error::new(ErrorKind::Config, "rebalance.timeout.ms must be positive"));
        }
        Ok(MembershipSettings {
            url: self.url.clone(),
            plugins: self.plugins.clone(),
            session_timeout_ms: milliseconds(self.session_timeout),
            rebalance_timeout_ms: milliseconds(self.rebalance_timeout),
            sync_timeout_ms: milliseconds(self.sync_timeout),
            unsync_backoff_ms: milliseconds(self.unsync_backoff),
            rebalance_delay_ms: milliseconds(self.rebalance_delay),
            first_join_id: RandomState::new().hash_one(&self.url).cast_signed(),
        })
    }

    pub(super) fn member_properties(&self) -> Properties {
        let mut properties = Properties::new();
        properties.set("group.id", &self.group_id);
        for (name, duration) in [
            ("session.timeout.ms", self.session_timeout),
            ("heartbeat.interval.ms", self.heartbeat_interval.min(self.silence_max())),
            ("max.poll.interval.ms", self.rebalance_timeout),
        ] {
            properties.set(name, milliseconds(duration).to_string());
        }
        properties
    }

    /// The time that a leader waits for the config topic. It sends no heartbeat meanwhile.
    pub(super) fn catch_up_timeout(&self) -> Duration {
        self.sync_timeout.min(self.silence_max())
    }

    fn silence_max(&self) -> Duration {
        self.session_timeout.min(self.rebalance_timeout) / HEARTBEATS_PER_TIMEOUT_MIN
    }
}

pub(super) fn milliseconds(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
