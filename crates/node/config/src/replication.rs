//! Replicas, and the life of brokers in their cluster.

use crate::error::{ConfigError, ConfigWarning};
use crate::settings::Settings;

/// Replicas and the life of brokers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicationConfig {
    /// `replica.lag.time.max.ms`.
    pub lag_ms_max: u64,
    pub fetching: FetchingConfig,
    pub replica_selector: ReplicaSelector,
    /// `replica.high.watermark.checkpoint.interval.ms`.
    pub high_watermark_checkpoint_interval_ms: u64,
    /// `broker.heartbeat.interval.ms`.
    pub heartbeat_interval_ms: u64,
    /// `broker.session.timeout.ms`; if it is not set, the upper limit of the adaptive timeout.
    pub session_timeout_ms: u64,
    /// The lower limit of the adaptive session timeout; none if `broker.session.timeout.ms` is set.
    pub silence_ms_min: Option<u64>,
    /// `initial.broker.registration.timeout.ms`.
    pub registration_timeout_ms: u64,
    /// `num.replica.alter.log.dirs.threads`; none for as many as there are log directories.
    pub log_directory_move_count: Option<usize>,
    /// `controlled.shutdown.enable`.
    pub controlled_shutdown: bool,
    /// `klamm.handover.timeout.ms`.
    pub handover_timeout_ms: u64,
    /// `leader.imbalance.check.interval.seconds`; none without `auto.leader.rebalance.enable`.
    pub leader_balance_interval_ms: Option<u64>,
    /// `unclean.leader.election.interval.ms`.
    pub unclean_election_interval_ms: u64,
    /// `klamm.unclean.recovery.timeout.ms`.
    pub unclean_recovery_timeout_ms: u64,
}

/// The choice of the replica that a consumer reads from (`replica.selector.class`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReplicaSelector {
    Leader,
    /// One in the consumer's rack, if there is one.
    RackAware,
    /// A Java class, which cannot be loaded. Leaders are read.
    Unknown(String),
}

/// The way in which followers fetch from leaders.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FetchingConfig {
    /// `num.replica.fetchers`.
    pub fetcher_count: usize,
    /// `replica.fetch.backoff.ms`.
    pub backoff_ms: u64,
    /// `replica.fetch.min.bytes`.
    pub bytes_min: i32,
    /// `replica.fetch.response.max.bytes`.
    pub bytes_max: i32,
    /// `replica.fetch.max.bytes`.
    pub partition_bytes_max: i32,
    /// `replica.fetch.wait.max.ms`.
    pub wait_ms: i32,
    /// `replica.socket.timeout.ms`.
    pub timeout_ms: u64,
}

const LAG: &str = "replica.lag.time.max.ms";
pub(super) const SESSION_TIMEOUT: &str = "broker.session.timeout.ms";
/// The upper limit of a session timeout that adapts to the heartbeats: Kafka's default.
const ADAPTIVE_SESSION_MS_MAX: u64 = 9000;

impl ReplicationConfig {
    pub(super) fn new(settings: &Settings) -> Result<Self, ConfigError> {
        let checkpoint_interval = "replica.high.watermark.checkpoint.interval.ms";
        let balance_interval: u64 = settings.number("leader.imbalance.check.interval.seconds")?;
        let balances_leaders = settings.boolean("auto.leader.rebalance.enable")?;
        let session_ms = settings.number(SESSION_TIMEOUT)?;
        let is_adaptive = settings.given(SESSION_TIMEOUT).is_none();
        let config = Self {
            lag_ms_max: settings.number(LAG)?,
            fetching: FetchingConfig::new(settings)?,
            replica_selector: ReplicaSelector::new(settings.text("replica.selector.class")?),
            high_watermark_checkpoint_interval_ms: settings.number(checkpoint_interval)?,
            heartbeat_interval_ms: settings.number("broker.heartbeat.interval.ms")?,
            session_timeout_ms: if is_adaptive { ADAPTIVE_SESSION_MS_MAX } else { session_ms },
            silence_ms_min: is_adaptive.then_some(session_ms),
            registration_timeout_ms: settings.number("initial.broker.registration.timeout.ms")?,
            log_directory_move_count: settings.limit("num.replica.alter.log.dirs.threads")?,
            controlled_shutdown: settings.boolean("controlled.shutdown.enable")?,
            handover_timeout_ms: settings.number("klamm.handover.timeout.ms")?,
            leader_balance_interval_ms: balances_leaders
                .then(|| balance_interval.saturating_mul(1000)),
            unclean_election_interval_ms: settings.number("unclean.leader.election.interval.ms")?,
            unclean_recovery_timeout_ms: settings.number("klamm.unclean.recovery.timeout.ms")?,
        };
        let wait_ms: u64 = settings.number("replica.fetch.wait.max.ms")?;
        if wait_ms > settings.number("replica.socket.timeout.ms")? {
            let text = "replica.socket.timeout.ms should always be at least \
                        replica.fetch.wait.max.ms to prevent unnecessary socket timeouts";
            return Err(ConfigError::Conflict(text.to_owned()));
        }
        if wait_ms > config.lag_ms_max {
            return Err(ConfigError::Conflict(format!(
                "replica.fetch.wait.max.ms should always be less than or equal to {LAG} to prevent \
                 frequent changes in ISR ({wait_ms} ms and {} ms)",
                config.lag_ms_max
            )));
        }
        Ok(config)
    }

    /// The time after which a broker with this heartbeat interval is fenced if it falls silent.
    pub(super) fn effective_session_timeout_ms(&self) -> u64 {
        let missed_ms =
            self.heartbeat_interval_ms.saturating_mul(metadata::controller::MISSED_BEATS);
        let adaptive_ms = self.silence_ms_min.map(|min| missed_ms.max(min));
        adaptive_ms.unwrap_or(u64::MAX).min(self.session_timeout_ms)
    }

    pub(super) fn warn(&self, warnings: &mut Vec<ConfigWarning>) {
        if let ReplicaSelector::Unknown(class) = &self.replica_selector {
            warnings.push(ConfigWarning::Unwise(format!(
                "replica.selector.class names the Java class {class}, which cannot be loaded: \
                 consumers read from leaders"
            )));
        }
        let (interval_ms, timeout_ms) =
            (self.heartbeat_interval_ms, self.effective_session_timeout_ms());
        if interval_ms.saturating_mul(2) > timeout_ms {
            warnings.push(ConfigWarning::Unwise(format!(
                "broker.heartbeat.interval.ms ({interval_ms} ms) is more than half of \
                 broker.session.timeout.ms ({timeout_ms} ms): one lost heartbeat fences the \
                 broker"
            )));
        }
    }
}

impl ReplicaSelector {
    fn new(class: Option<String>) -> Self {
        match class.as_deref() {
            None | Some("org.apache.kafka.common.replica.LeaderSelector") => Self::Leader,
            Some("org.apache.kafka.common.replica.RackAwareReplicaSelector") => Self::RackAware,
            Some(other) => Self::Unknown(other.to_owned()),
        }
    }
}

impl FetchingConfig {
    fn new(settings: &Settings) -> Result<Self, ConfigError> {
        Ok(Self {
            fetcher_count: settings.number("num.replica.fetchers")?,
            backoff_ms: settings.number("replica.fetch.backoff.ms")?,
            bytes_min: settings.number("replica.fetch.min.bytes")?,
            bytes_max: settings.number("replica.fetch.response.max.bytes")?,
            partition_bytes_max: settings.number("replica.fetch.max.bytes")?,
            wait_ms: settings.number("replica.fetch.wait.max.ms")?,
            timeout_ms: settings.number("replica.socket.timeout.ms")?,
        })
    }
}
