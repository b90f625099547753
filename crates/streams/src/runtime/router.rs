//! The routes of the last assignment that any thread of the instance has received.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::Cluster;
use protocol::Collect;
use protocol::sync::lock;
use tokio::time::timeout;

use crate::group::MemberAssignment;
use crate::routing::Routes;
use crate::topology::Plan;

/// The longest delay of a rebalance by the request for partition counts.
const METADATA_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Router(Mutex<Arc<Routes>>);

impl Router {
    pub(super) async fn update(&self, cluster: &Cluster, plan: &Plan, assigned: &MemberAssignment) {
        let MemberAssignment { active_hosts, standby_hosts, .. } = assigned;
        if active_hosts.is_empty() {
            *lock(&self.0) = Arc::default();
            return;
        }
        let layout = plan.layout();
        let mut topics = BTreeSet::new();
        topics.extend(layout.subtopologies.values().flat_map(|it| &it.source_topics));
        topics.extend(active_hosts.values().flatten().map(|input| &input.topic));
        let topics: Vec<&str> = topics.into_iter().map(String::as_str).collect();
        // After a failure, the cached metadata and the host maps provide the counts.
        let _ = timeout(METADATA_TIMEOUT, cluster.refresh(&topics)).await;
        let metadata = cluster.metadata();
        let counts =
            metadata.topics().map(|it| (&*it.name, it.partitions.len() as i32)).collect_map();
        *lock(&self.0) = Arc::new(Routes::new(plan, active_hosts, standby_hosts, &counts));
    }

    pub(super) fn routes(&self) -> Arc<Routes> {
        Arc::clone(&lock(&self.0))
    }
}
