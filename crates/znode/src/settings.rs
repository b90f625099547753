//! The settings that change how requests are handled. All servers of an ensemble should agree.

use security::Secret;

/// The defaults are ZooKeeper's for `tickTime=2000`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    /// `minSessionTimeout`; positive.
    pub session_timeout_ms_min: i32,
    /// `maxSessionTimeout`.
    pub session_timeout_ms_max: i32,
    /// `extendedTypesEnabled`.
    pub allows_ttl: bool,
    /// `skipACL`.
    pub skips_acls: bool,
    /// `DigestAuthenticationProvider.superDigest`.
    pub super_digest: Option<Secret>,
    /// `enforceQuota`.
    pub enforces_quotas: bool,
    /// `znode.container.checkIntervalMs`; positive.
    pub container_check_interval_ms: u64,
    /// `znode.container.maxPerMinute`.
    pub container_deletions_per_minute_max: u64,
    /// `znode.container.maxNeverUsedIntervalMs`; `None` keeps a container that never had a child.
    pub container_unused_ms_max: Option<i64>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            session_timeout_ms_min: 4000,
            session_timeout_ms_max: 40_000,
            allows_ttl: false,
            skips_acls: false,
            super_digest: None,
            enforces_quotas: false,
            container_check_interval_ms: 60_000,
            container_deletions_per_minute_max: 10_000,
            container_unused_ms_max: None,
        }
    }
}
