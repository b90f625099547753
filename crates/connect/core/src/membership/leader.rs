//! The state of a worker while it leads the group: the assignor and what is known of the members.

use std::collections::{BTreeMap, BTreeSet};

use protocol::Collect;

use super::event::Leadership;
use crate::assignor::{Assignor, Member, Workload};
use crate::job::Job;
use crate::protocol::{Assignment, Subscription};

/// One term of a leader. All maps are by member id, which changes when a worker restarts.
#[derive(Debug)]
pub(super) struct Leader {
    pub(super) member_id: String,
    assignor: Assignor,
    urls: BTreeMap<String, String>,
    revoked_jobs: BTreeSet<Job>,
    /// The plugins of members that advertise none.
    discovered: BTreeMap<String, BTreeSet<String>>,
}

impl Leader {
    pub(super) const fn new(member_id: String, delay_ms_max: u64) -> Self {
        let assignor = Assignor::new(delay_ms_max);
        Self {
            member_id,
            assignor,
            urls: BTreeMap::new(),
            revoked_jobs: BTreeSet::new(),
            discovered: BTreeMap::new(),
        }
    }

    pub(super) fn assign(
        &mut self,
        now_ms: u64,
        workload: &Workload,
        subscriptions: &BTreeMap<String, Subscription>,
    ) -> BTreeMap<String, Assignment> {
        self.urls = subscriptions.iter().map(|(id, it)| (id.clone(), it.url.clone())).collect_map();
        self.discovered.retain(|id, _| subscriptions.contains_key(id));
        let members = Vec::from_iter(subscriptions.iter().map(|(id, subscription)| {
            let plugins = subscription.plugins().or_else(|| self.discovered.get(id));
            Member { id, subscription, plugins }
        }));
        let leader = members.iter().find(|member| member.id == self.member_id);
        let leader = *leader.expect("the leader's id is taken from the subscriptions");
        let assignments = self.assignor.assign(now_ms, workload, leader, &members);
        self.revoked_jobs = assignments.iter().flat_map(|it| &it.revoked).cloned().collect_set();
        subscriptions.keys().cloned().zip(assignments).collect_map()
    }

    pub(super) fn record_plugins(&mut self, member_id: &str, plugins: BTreeSet<String>) {
        self.discovered.insert(member_id.to_owned(), plugins);
    }

    pub(super) fn leadership(&self) -> Leadership {
        let owners = self.assignor.owners().iter();
        let owners = owners.filter_map(|(job, id)| Some((job.clone(), self.urls.get(id)?.clone())));
        Leadership { revoked_jobs: self.revoked_jobs.clone(), owner_urls: owners.collect_map() }
    }
}
