//! The keys of ZooKeeper that Klamm rejects or ignores.
//!
//! Invariant: a key that changes who votes or what clients may read is rejected, never ignored.

use super::error::ConfigError;
use super::properties::Properties;

pub(super) const OBSERVERS: &str =
    "observers are not supported; make the server a participant, or remove it";

/// Prefixes of the keys that tune the JVM or ZooKeeper's internals. They need no warning.
const TUNING: &str = "autopurge. preAllocSize globalOutstandingLimit electionAlg cnxTimeout \
    syncEnabled fsync.warningthresholdms serverCnxnFactory clientCnxnSocket \
    commitLogCount commitProcessor. nio. netty. jvm.pause. jmx. log. root.logger console.threshold \
    metricsProvider.exportJvmInfo quorum.cnxn.threads.size tcpKeepAlive admin.idleTimeout \
    maxResponseCacheSize maxGetChildrenResponseCacheSize connectToLearnerMasterLimit multiAddress.";

pub(super) fn reject(properties: &Properties) -> Result<(), ConfigError> {
    for key in properties.keys() {
        let reason = match key {
            "peerType" if !properties.get(key).is_some_and(is_participant) => OBSERVERS,
            "observerMasterPort" if properties.positive(key)?.is_some() => OBSERVERS,
            "readonlymode.enabled" if properties.flag(key)? == Some(true) => {
                "read-only mode is not supported; set it to false"
            }
            "oraclePath" => "oracle quorums are not supported; run three servers",
            _ if key.starts_with("group.") || key.starts_with("weight.") => {
                "groups and weights are not supported; each server has one vote"
            }
            _ => continue,
        };
        return Err(ConfigError::key(key, reason));
    }
    Ok(())
}

/// Warns of the keys that nothing has looked up, so it must be called last.
pub(super) fn warn_of_unused(properties: &Properties) {
    for (key, fact) in [
        ("forceSync", "every write is synced before it is acknowledged"),
        ("leaderServes", "the leader accepts clients"),
    ] {
        if properties.get(key) == Some("no") {
            properties.warn(format!("{key}=no has no effect: {fact}"));
        }
    }
    for key in properties.unused_keys() {
        if !TUNING.split(' ').any(|prefix| key.starts_with(prefix)) {
            let guess = properties.nearest_key(key.strip_prefix("zookeeper.").unwrap_or(key));
            let guess = guess.map(|guess| format!("; did you mean {guess}?")).unwrap_or_default();
            properties.warn(format!("{key} has no effect{guess}"));
        }
    }
}

fn is_participant(role: &str) -> bool {
    role.eq_ignore_ascii_case("participant")
}
