//! The settings of the state machine and of the group, from the worker's configuration.

use std::collections::BTreeSet;
use std::time::Duration;

use connect_api::{Error, Result};
use connect_core::herder::{HerderSettings, SessionKeySettings};
use connect_tasks::WorkerConfig;
use protocol::Backoff;

use crate::group::GroupSettings;

/// Kafka's 3 s, a session timeout and the first rebalance of a sink's group would exceed 15 s.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);

pub(super) fn herder_settings(
    config: &WorkerConfig,
    worker_id: String,
    session_keys: SessionKeySettings,
) -> HerderSettings {
    let backoff = Backoff::from_millis(
        config.integer("klamm.auto.restart.backoff.ms").unsigned_abs(),
        config.integer("klamm.auto.restart.backoff.max.ms").unsigned_abs(),
    );
    HerderSettings {
        worker_id,
        restart_backoff: config.boolean("klamm.auto.restart.enable").then_some(backoff),
        is_topic_tracking_enabled: config.boolean("topic.tracking.enable"),
        session_keys,
    }
}

pub(super) fn group_settings(
    config: &WorkerConfig,
    url: String,
    plugins: Option<BTreeSet<String>>,
) -> Result<GroupSettings> {
    let protocol = config.string("connect.protocol").parse();
    let explicit = |key| config.is_set(key).then(|| config.duration(key));
    Ok(GroupSettings {
        group_id: config.string("group.id").into(),
        url,
        protocol: protocol.map_err(|error| Error::config(format!("{error}")))?,
        session_timeout: config.duration("session.timeout.ms"),
        heartbeat_interval: explicit("heartbeat.interval.ms").unwrap_or(HEARTBEAT_INTERVAL),
        rebalance_timeout: config.duration("rebalance.timeout.ms"),
        sync_timeout: config.duration("worker.sync.timeout.ms"),
        unsync_backoff: config.duration("worker.unsync.backoff.ms"),
        rebalance_delay: explicit("scheduled.rebalance.max.delay.ms").unwrap_or_default(),
        plugins,
    })
}
