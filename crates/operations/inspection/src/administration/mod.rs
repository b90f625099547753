//! The admin client of the tools that change many resources at once, or that query every broker.

mod answering;
mod configurations;
mod reassignments;

use std::collections::BTreeSet;
use std::sync::Mutex;

use anyhow::Result;
use client::Admin;
use client::probe::Probe;
use protocol::Collect;

use crate::{SILENCE, Warn};

/// A controller rejects a request that needs more than 10,000 metadata records, and one change can
/// need several.
const CHANGES_PER_REQUEST: usize = 2000;

/// The connection of a tool to brokers or to controllers.
pub struct Administration {
    pub admin: Admin,
    /// Brokers that did not respond, and are not queried again.
    silent: Mutex<BTreeSet<i32>>,
    warn: Warn,
}

impl Administration {
    /// Uses a client that is connected already.
    pub fn new(admin: Admin, warn: Warn) -> Self {
        Self { admin, silent: Mutex::default(), warn }
    }

    /// Sends requests that must not wait for a broker that is down; none for controllers.
    pub fn probe(&self) -> Option<Probe> {
        let cluster = self.admin.cluster();
        (!cluster.is_controllers()).then(|| Probe::new(cluster, SILENCE))
    }

    /// The ids of the brokers, or of the controllers if the tool is connected to them.
    ///
    /// # Errors
    /// When the cluster rejects the request.
    pub async fn node_ids(&self) -> Result<BTreeSet<i32>> {
        Ok(self.admin.describe_cluster().await?.nodes.iter().map(|node| node.id).collect_set())
    }
}

/// Splits changes into batches that each fit in a request.
fn batches<T, C: FromIterator<T>>(changes: impl IntoIterator<Item = T>) -> impl Iterator<Item = C> {
    let mut changes = changes.into_iter().peekable();
    std::iter::from_fn(move || {
        changes.peek()?;
        Some(changes.by_ref().take(CHANGES_PER_REQUEST).collect())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_drain_of_more_than_10_000_replicas_is_split_and_loses_none() {
        let split: Vec<Vec<u32>> = batches(0..10_001).collect();
        let sizes: Vec<usize> = split.iter().map(Vec::len).collect();
        assert_eq!(sizes, [2000, 2000, 2000, 2000, 2000, 1]);
        assert!(split.into_iter().flatten().eq(0..10_001));
    }

    #[test]
    fn no_batch_is_empty() {
        assert_eq!(batches::<_, Vec<_>>(0..0).count(), 0);
        assert_eq!(batches::<_, Vec<_>>(0..CHANGES_PER_REQUEST).count(), 1);
    }
}
