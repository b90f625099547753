//! The replicas of a topic whose replication is throttled (KIP-73): those that
//! `leader.replication.throttled.replicas` and `follower.replication.throttled.replicas` name.

use std::collections::BTreeSet;

use protocol::Collect;
use protocol::ids::BrokerId;

/// The throttled partitions of a topic on one broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ThrottledReplicas {
    All,
    Partitions(BTreeSet<i32>),
}

impl ThrottledReplicas {
    /// Reads a value that its key takes, `*` or a list of `partition:broker`. Numbers that no
    /// partition or broker can have are passed over.
    pub fn on_broker(value: &str, broker: BrokerId) -> Self {
        let parts = value.split(',').map(str::trim);
        if parts.clone().filter(|part| !part.is_empty()).eq(["*"]) {
            return Self::All;
        }
        let here = parts.filter_map(|part| {
            let (partition, id) = part.split_once(':')?;
            let is_here = id.parse() == Ok(broker.0);
            partition.parse().ok().filter(|_| is_here)
        });
        Self::Partitions(here.collect_set())
    }

    /// Whether this partition is among them.
    pub fn contains(&self, partition: i32) -> bool {
        match self {
            Self::All => true,
            Self::Partitions(partitions) => partitions.contains(&partition),
        }
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        matches!(self, Self::Partitions(partitions) if partitions.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replicas_of_the_broker_are_found() {
        let check = |value: &str, expected: &[i32]| {
            let expected = expected.iter().copied().collect();
            let found = ThrottledReplicas::on_broker(value, BrokerId(2));
            assert_eq!(found, ThrottledReplicas::Partitions(expected), "{value}");
        };
        check("", &[]);
        check("0:1", &[]);
        check("0:1,3:2, 1:2,", &[1, 3]);
        check("99999999999:2,1:99999999999", &[]);
    }

    #[test]
    fn an_asterisk_stands_for_all() {
        for value in ["*", " * ", "*,"] {
            let all = ThrottledReplicas::on_broker(value, BrokerId(2));
            assert!(all.contains(7) && !all.is_empty(), "{value}");
        }
    }
}
