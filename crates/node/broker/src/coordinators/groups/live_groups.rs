//! Streams groups with members (KIP-1071), which are not served, as a log of Apache Kafka may have
//! them. One warning names them when all partitions are loaded.

use std::sync::{Arc, Mutex};

use coordinator::GroupId;
use protocol::sync::lock;
use tracing::warn;

#[derive(Debug, Default)]
pub(super) struct LiveGroups(Mutex<Found>);

#[derive(Debug, Default)]
struct Found {
    loading_count: usize,
    groups: Vec<GroupId>,
}

/// A partition that is being loaded; dropped when loading ends, with or without success.
#[derive(Debug)]
pub(super) struct Loading(Arc<LiveGroups>);

impl Loading {
    pub(super) fn new(live_groups: &Arc<LiveGroups>) -> Self {
        live_groups.begin_one();
        Self(Arc::clone(live_groups))
    }

    pub(super) fn add(&self, groups: Vec<GroupId>) {
        self.0.add(groups);
    }
}

impl Drop for Loading {
    fn drop(&mut self) {
        let groups = self.0.end_one();
        if !groups.is_empty() {
            let names: Vec<&str> = groups.iter().map(GroupId::as_str).collect();
            warn!(
                "streams groups are not served yet, and lose their members when \
                 the sessions end; applications of Kafka Streams can join with \
                 group.protocol=classic then: {}",
                names.join(", "),
            );
        }
    }
}

impl LiveGroups {
    fn begin_one(&self) {
        self.change(|found| found.loading_count += 1);
    }

    fn add(&self, groups: Vec<GroupId>) {
        self.change(|found| found.groups.extend(groups));
    }

    /// Counts a partition as loaded; returns all groups after the last one.
    fn end_one(&self) -> Vec<GroupId> {
        self.change(|found| {
            found.loading_count -= 1;
            match found.loading_count {
                0 => std::mem::take(&mut found.groups),
                _ => Vec::new(),
            }
        })
    }

    fn change<T>(&self, change: impl FnOnce(&mut Found) -> T) -> T {
        change(&mut lock(&self.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_of_all_partitions_are_named_together() {
        let live_groups = LiveGroups::default();
        live_groups.begin_one();
        live_groups.begin_one();
        live_groups.add(vec!["a".into()]);
        assert_eq!(live_groups.end_one(), []);
        live_groups.add(vec!["b".into()]);
        assert_eq!(live_groups.end_one(), ["a".into(), "b".into()]);
    }
}
