//! The partitions that a request has named so far, for handlers that respond to each one once.
//!
//! A response that repeats stored state for every mention of a partition could be of any size.
//!
//! Invariant: a topic name is compared once for each of its mentions, not for each partition.

use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
pub(super) struct SeenPartitions<'a>(BTreeMap<&'a str, BTreeSet<i32>>);

impl<'a> SeenPartitions<'a> {
    /// The seen partitions of a topic; `insert` returns whether a partition is new.
    pub(super) fn of(&mut self, topic: &'a str) -> &mut BTreeSet<i32> {
        self.0.entry(topic).or_default()
    }

    pub(super) fn contains(&self, topic: &str, partition: i32) -> bool {
        self.0.get(topic).is_some_and(|partitions| partitions.contains(&partition))
    }
}
