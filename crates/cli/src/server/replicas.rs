//! The numbers of replicas in the configuration files that commands write for a new cluster.

use config::BrokerConfig;

/// The largest replication factor in the files, as is usual for topics of Kafka.
const REPLICATION_FACTOR_MAX: u16 = 3;

/// Numbers of replicas, the same in all files of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Replicas {
    factor: i32,
    in_sync_min: i32,
}

impl Replicas {
    /// Numbers for a cluster of so many brokers: one of them may fail, if there are others.
    pub(super) fn of_brokers(count: u16) -> Self {
        let factor = count.min(REPLICATION_FACTOR_MAX).into();
        Self { factor, in_sync_min: 1.max(factor - 1) }
    }

    /// The numbers in a file that there is.
    pub(super) fn of_config(config: &BrokerConfig) -> Self {
        Self {
            factor: config.topics.replication_factor.into(),
            in_sync_min: config.topic_defaults().min_insync_replicas,
        }
    }

    /// The lines for `server.properties`.
    pub(super) fn text(self) -> String {
        let Self { factor, in_sync_min } = self;
        format!(
            "# Topic defaults: the replication factor, and the minimum ISR size for writes\n\
             # with acks=all. Use the same values on all nodes.\n\
             default.replication.factor={factor}\n\
             # The cluster stores the value from its first start. To change it later, see\n\
             # docs/operate/replication.md\n\
             min.insync.replicas={in_sync_min}\n\n\
             # Replication factor and minimum ISR size of the internal topics.\n\
             offsets.topic.replication.factor={factor}\n\
             transaction.state.log.replication.factor={factor}\n\
             transaction.state.log.min.isr={in_sync_min}\n\
             share.coordinator.state.topic.replication.factor={factor}\n\
             share.coordinator.state.topic.min.isr={in_sync_min}\n"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn there_are_no_more_replicas_than_brokers() {
        assert_eq!(Replicas::of_brokers(1), Replicas { factor: 1, in_sync_min: 1 });
        assert_eq!(Replicas::of_brokers(2), Replicas { factor: 2, in_sync_min: 1 });
        assert_eq!(Replicas::of_brokers(9), Replicas { factor: 3, in_sync_min: 2 });
    }
}
