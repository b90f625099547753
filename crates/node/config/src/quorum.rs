//! The metadata quorum and its log.
//!
//! Not the job of this module: how many voters there may be.

use crate::endpoint::HostPort;
use crate::error::ConfigError;
use crate::node::NodeConfig;
use crate::settings::Settings;
use crate::voters::{Voter, parse_bootstrap_servers, parse_voters};

/// The metadata quorum, as `controller.quorum.*` says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumConfig {
    /// `voters`; empty when they stand in the quorum's log.
    pub voters: Vec<Voter>,
    /// `bootstrap.servers`.
    pub bootstrap_servers: Vec<HostPort>,
    /// `request.timeout.ms`.
    pub request_timeout_ms: u64,
    /// `retry.backoff.ms`.
    pub retry_pause_ms: u64,
    /// `election.timeout.ms`.
    pub election_timeout_ms: u64,
    /// `election.backoff.max.ms`.
    pub election_pause_max_ms: u64,
    /// `auto.join.enable`.
    pub joins: bool,
    /// `klamm.quorum.anonymous.voters`.
    pub has_anonymous_voters: bool,
    /// `fetch.timeout.ms`.
    pub fetch_timeout_ms: u64,
    /// `fetch.max.bytes`.
    pub fetch_bytes_max: i32,
    /// `fetch.snapshot.max.bytes`.
    pub snapshot_bytes_max: i32,
}

/// The log of the metadata quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetadataLogConfig {
    /// `metadata.log.segment.bytes`, or the internal key for tests.
    pub segment_bytes: u32,
    /// `metadata.log.segment.ms`.
    pub segment_ms: i64,
    /// `metadata.max.retention.bytes`; `None` is no limit.
    pub retention_bytes: Option<u64>,
    /// `metadata.max.retention.ms`; `None` is no limit.
    pub retention_ms: Option<u64>,
    /// `metadata.log.max.record.bytes.between.snapshots`.
    pub snapshot_bytes: u64,
    /// `metadata.log.max.snapshot.interval.ms`; `None` makes none for their age.
    pub snapshot_interval_ms: Option<u64>,
    /// `metadata.max.idle.interval.ms`; `None` writes nothing when idle.
    pub idle_interval_ms: Option<u64>,
    /// `internal.metadata.delete.delay.millis`.
    pub delete_delay_ms: u64,
}

impl QuorumConfig {
    pub(super) fn new(settings: &Settings) -> Result<Self, ConfigError> {
        let voters = settings.list("controller.quorum.voters")?;
        let servers = settings.list("controller.quorum.bootstrap.servers")?;
        Ok(Self {
            voters: parse_voters(&voters.unwrap_or_default())?,
            bootstrap_servers: parse_bootstrap_servers(&servers.unwrap_or_default())?,
            request_timeout_ms: settings.number("controller.quorum.request.timeout.ms")?,
            retry_pause_ms: settings.number("controller.quorum.retry.backoff.ms")?,
            election_timeout_ms: settings.number("controller.quorum.election.timeout.ms")?,
            election_pause_max_ms: settings.number("controller.quorum.election.backoff.max.ms")?,
            joins: settings.boolean("controller.quorum.auto.join.enable")?,
            has_anonymous_voters: settings.boolean("klamm.quorum.anonymous.voters")?,
            fetch_timeout_ms: settings.number("controller.quorum.fetch.timeout.ms")?,
            fetch_bytes_max: settings.number("controller.quorum.fetch.max.bytes")?,
            snapshot_bytes_max: settings.number("controller.quorum.fetch.snapshot.max.bytes")?,
        })
    }

    /// Checks that the quorum can be found, and that the node stands in it as its roles say.
    pub(super) fn check(&self, node: &NodeConfig) -> Result<(), ConfigError> {
        if self.voters.is_empty() && self.bootstrap_servers.is_empty() {
            let text = "If using process.roles, either controller.quorum.bootstrap.servers must \
                        contain the set of bootstrap controllers or controller.quorum.voters must \
                        contain a parseable set of controllers.";
            return Err(ConfigError::Conflict(text.to_owned()));
        }
        let is_voter = self.voters.iter().any(|voter| voter.id == node.id);
        let id = node.id.0;
        if node.roles.controller && !self.voters.is_empty() && !is_voter {
            return Err(ConfigError::Conflict(format!(
                "If process.roles contains the 'controller' role, the node id {id} must be \
                 included in the set of voters controller.quorum.voters"
            )));
        }
        if !node.roles.controller && is_voter {
            return Err(ConfigError::Conflict(format!(
                "If process.roles contains just the 'broker' role, the node id {id} must not be \
                 included in the set of voters controller.quorum.voters"
            )));
        }
        Ok(())
    }
}

impl MetadataLogConfig {
    pub(super) fn new(settings: &Settings) -> Result<Self, ConfigError> {
        let for_tests = settings.limit("internal.metadata.log.segment.bytes")?;
        let snapshot_interval_ms = settings.number("metadata.log.max.snapshot.interval.ms")?;
        let idle_interval_ms = settings.number("metadata.max.idle.interval.ms")?;
        Ok(Self {
            segment_bytes: match for_tests {
                Some(bytes) => bytes,
                None => settings.number("metadata.log.segment.bytes")?,
            },
            segment_ms: settings.number("metadata.log.segment.ms")?,
            retention_bytes: settings.limit("metadata.max.retention.bytes")?,
            retention_ms: settings.limit("metadata.max.retention.ms")?,
            snapshot_bytes: settings.number("metadata.log.max.record.bytes.between.snapshots")?,
            snapshot_interval_ms: Some(snapshot_interval_ms).filter(|interval| *interval > 0),
            idle_interval_ms: Some(idle_interval_ms).filter(|interval| *interval > 0),
            delete_delay_ms: settings.number("internal.metadata.delete.delay.millis")?,
        })
    }
}
