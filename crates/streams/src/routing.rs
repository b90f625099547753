//! Computes from the host maps of an assignment which instances have a store or a key, without I/O.
//!
//! Java counts only the partitions in the host maps, so it computes wrong partitions while an
//! instance has no `application.server`. Here the topic metadata counts too.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use client::TopicPartition;
use protocol::Collect;

use crate::error::{Error, ErrorKind, Result};
use crate::group::Hosts;
use crate::topology::Plan;

/// The `application.server` of an instance. It prints as `host:port`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HostInfo {
    /// A name or an address, without the brackets of IPv6.
    pub host: String,
    /// The port of the application's own service.
    pub port: u16,
}

/// The share of one instance in the last assignment, as Java's `StreamsMetadata`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct InstanceMetadata {
    /// Its `application.server`.
    pub host: HostInfo,
    /// The stores of its active tasks, and the global stores.
    pub stores: BTreeSet<String>,
    /// The input partitions of its active tasks.
    pub partitions: BTreeSet<TopicPartition>,
    /// The stores of its standby tasks.
    pub standby_stores: BTreeSet<String>,
    /// The input partitions of its standby tasks.
    pub standby_partitions: BTreeSet<TopicPartition>,
}

/// The instances that have a key if it exists, as Java's `KeyQueryMetadata`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct KeyMetadata {
    /// The instance with the active task; none if that instance has no `application.server`.
    pub active_host: Option<HostInfo>,
    /// The instances with a standby task.
    pub standby_hosts: BTreeSet<HostInfo>,
    /// The partition of the store; -1 for a global store.
    pub partition: i32,
}

/// One assignment, indexed for queries. The default has no instances.
#[derive(Debug, Default)]
pub(crate) struct Routes {
    /// Ordered by host.
    pub(crate) instances: Vec<InstanceMetadata>,
    stores: BTreeMap<String, StoreRoutes>,
}

#[derive(Debug, Default)]
struct StoreRoutes {
    /// The highest partition count of its source topics.
    partition_count: i32,
    partitions: BTreeMap<i32, KeyMetadata>,
}

impl Routes {
    /// `known_counts` has the partition counts of the topics whose metadata is available.
    pub(crate) fn new(
        plan: &Plan,
        active: &Hosts,
        standby: &Hosts,
        known_counts: &BTreeMap<&str, i32>,
    ) -> Self {
        let mut counts = known_counts.clone();
        for input in active.values().chain(standby.values()).flatten() {
            let count = counts.entry(&input.topic).or_default();
            *count = input.partition.saturating_add(1).max(*count);
        }
        let stores_by_topic = stores_by_topic(plan, counts.keys().copied());
        let mut stores = BTreeMap::<String, StoreRoutes>::new();
        for (topic, names) in &stores_by_topic {
            for name in names {
                let store = stores.entry((*name).to_owned()).or_default();
                store.partition_count = store.partition_count.max(counts[topic]);
            }
        }
        let endpoints = active.keys().chain(standby.keys()).collect_set();
        let instances = endpoints.into_iter().map(|endpoint| {
            let mut add = |hosts: &Hosts, set_host: fn(&mut KeyMetadata, HostInfo)| {
                let inputs = hosts.get(endpoint).cloned().unwrap_or_default();
                let mut names = BTreeSet::new();
                for input in &inputs {
                    for name in stores_by_topic.get(&*input.topic).into_iter().flatten() {
                        let store = stores.get_mut(*name).expect("the store was added");
                        let key = store.partitions.entry(input.partition).or_default();
                        set_host(key, HostInfo::new(endpoint));
                        names.insert((*name).to_owned());
                    }
                }
                (names, inputs)
            };
            let (mut stores, partitions) = add(active, |key, host| key.active_host = Some(host));
            let (standby_stores, standby_partitions) =
                add(standby, |key, host| key.standby_hosts.extend([host]));
            stores.extend(plan.topology.global_stores.iter().map(ToString::to_string));
            let host = HostInfo::new(endpoint);
            InstanceMetadata { host, stores, partitions, standby_stores, standby_partitions }
        });
        Self { instances: instances.collect(), stores }
    }

    /// The hosts of the partition that `partitioner` computes from the number of partitions.
    pub(crate) fn locate(
        &self,
        store: &str,
        partitioner: impl FnOnce(i32) -> i32,
    ) -> Result<KeyMetadata> {
        let failure = |kind, cause: &str| Error::new(kind, format!("query store {store}: {cause}"));
        let routes = self.stores.get(store).filter(|routes| routes.partition_count > 0);
        let StoreRoutes { partition_count: count, partitions } = routes.ok_or_else(|| {
            failure(ErrorKind::StoreUnavailable, "its tasks are not assigned yet")
        })?;
        let partition = partitioner(*count);
        if !(0..*count).contains(&partition) {
            let cause = format!("the partitioner chose partition {partition} of {count}");
            return Err(failure(ErrorKind::Processing, &cause));
        }
        Ok(KeyMetadata { partition, ..partitions.get(&partition).cloned().unwrap_or_default() })
    }

    /// Every instance has a global store: this instance is preferred, if it has a host.
    pub(crate) fn locate_global(&self, local: Option<HostInfo>) -> KeyMetadata {
        let active_host = local.or_else(|| Some(self.instances.first()?.host.clone()));
        KeyMetadata { active_host, standby_hosts: BTreeSet::new(), partition: -1 }
    }
}

impl HostInfo {
    pub(crate) fn new((host, port): &(String, u16)) -> Self {
        Self { host: host.clone(), port: *port }
    }
}

impl fmt::Display for HostInfo {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self { host, port } if host.contains(':') => write!(formatter, "[{host}]:{port}"),
            Self { host, port } => write!(formatter, "{host}:{port}"),
        }
    }
}

/// The stores that each topic partitions. As in Java, only the first processor of a store counts:
/// later processors may read it for the records of other topics.
fn stores_by_topic<'a>(
    plan: &'a Plan,
    topics: impl Iterator<Item = &'a str> + Clone,
) -> BTreeMap<&'a str, Vec<&'a str>> {
    let (nodes, mut stores) = (&plan.topology.nodes, BTreeMap::<_, Vec<_>>::new());
    for subtopology in plan.subtopologies.iter().filter(|it| !it.is_global) {
        let sources = topics.clone().filter_map(|it| Some((it, plan.source(subtopology, it)?)));
        let sources: Vec<_> = sources.collect();
        for name in subtopology.stores.iter().map(|spec| &spec.name) {
            let first = subtopology.nodes.iter().find(|it| nodes[**it].stores.contains(name));
            let (mut ancestors, mut unvisited) = (BTreeSet::new(), Vec::from_iter(first));
            while let Some(index) = unvisited.pop() {
                unvisited.extend(nodes[*index].parents.iter().filter(|it| ancestors.insert(**it)));
            }
            for (topic, _) in sources.iter().filter(|(_, source)| ancestors.contains(source)) {
                stores.entry(*topic).or_default().push(&**name);
            }
        }
    }
    stores
}

#[cfg(test)]
mod tests;
