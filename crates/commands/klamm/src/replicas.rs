//! The replication defaults in the configuration files that commands write for a cluster.
//!
//! Invariant: a new file never lowers a default. A small cluster sets no key, so that new topics
//! get more replicas once the cluster has grown.

use config::BrokerConfig;

/// Replication defaults, the same in all files of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Replicas {
    /// `default.replication.factor`, if it is set.
    factor: Option<i16>,
    /// `min.insync.replicas`, if it is set.
    in_sync_min: Option<i32>,
}

impl Replicas {
    /// Returns the defaults for a cluster of `count` brokers. With three or more brokers, the
    /// minimum ISR size also protects topics that are created with an explicit replication factor.
    pub(super) fn of_brokers(count: u16) -> Self {
        Self { factor: (count >= 3).then_some(3), in_sync_min: (count >= 3).then_some(2) }
    }

    /// The defaults that an existing file sets.
    pub(super) fn of_config(config: &BrokerConfig) -> Self {
        let given = |key| config.settings().given(key);
        Self {
            factor: given("default.replication.factor").map(|_| config.topics.replication_factor),
            in_sync_min: given("min.insync.replicas")
                .map(|_| config.topic_defaults().min_insync_replicas),
        }
    }

    /// The lines for `server.properties`.
    pub(super) fn text(self) -> String {
        let factor = self.factor.map_or_else(
            || "# A new topic gets one replica per broker, up to three.\n".to_owned(),
            |factor| {
                format!(
                    "# The replication factor of new topics. Use the same value on all nodes.\n\
                     default.replication.factor={factor}\n"
                )
            },
        );
        let minimum = self.in_sync_min.map(|minimum| {
            format!(
                "# The minimum ISR size for writes with acks=all. The cluster stores the value\n\
                 # from its first start. To change it later, see docs/operate/replication.md\n\
                 min.insync.replicas={minimum}\n"
            )
        });
        factor + &minimum.unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_cluster_sets_nothing_that_would_outlast_its_growth() {
        let keys = |count| {
            let text = Replicas::of_brokers(count).text();
            Vec::from_iter(text.lines().filter(|it| !it.starts_with('#')).map(str::to_owned))
        };
        assert!(keys(1).is_empty() && keys(2).is_empty());
        assert_eq!(keys(9), ["default.replication.factor=3", "min.insync.replicas=2"]);
    }
}
