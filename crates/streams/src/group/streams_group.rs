//! Translates between the types of this crate and those of a streams group (KIP-1071), without I/O.
//!
//! Invariant: the topology is the one that Java sends for the same application, since a group
//! admits only members with equal topologies.

use std::collections::{BTreeMap, BTreeSet};

use client::group::streams::{
    Failure, InternalTopic, StreamsAssignment, Subtopology, Task, Topology,
};
use java::hash;
use protocol::Collect;

use super::{GroupSettings, MemberAssignment, OffsetSum};
use crate::assignment::internal_topic_configs;
use crate::error::{Error, ErrorKind, Result};
use crate::layout::Layout;
use crate::record::TaskId;

/// The topics of the topology, without its nodes.
pub(crate) fn topology(mut layout: Layout, settings: &GroupSettings) -> Result<Topology> {
    for it in layout.subtopologies.values_mut() {
        if !it.source_patterns.is_empty() {
            let message = "a streams group does not support source patterns; name the topics, or \
                           set group.protocol=classic";
            return Err(Error::new(ErrorKind::Config, message));
        }
        let reused = it.source_changelog_topics.iter();
        it.changelog_topics.extend(reused.map(|name| (name.clone(), Default::default())));
    }
    let is_internal = |name: &&String| layout.repartition_topics.contains_key(*name);
    let internal = |name: &String| {
        let (shared, margin_ms) =
            (&settings.topic_configs, settings.window_additional_retention_ms);
        let topic = InternalTopic {
            partitions: layout.repartition_topics.get(name).copied().flatten().unwrap_or(0),
            replication_factor: settings.replication_factor,
            configs: internal_topic_configs(&layout, name, shared, margin_ms),
        };
        (name.clone(), topic)
    };
    let groups = copartition_groups(&layout);
    let subtopologies = layout.subtopologies.iter().map(|(number, it)| {
        let is_own = |group: &&Vec<_>| group.iter().all(|name| it.source_topics.contains(name));
        let subtopology = Subtopology {
            source_topics: it
                .source_topics
                .iter()
                .filter(|it| !is_internal(it))
                .cloned()
                .collect_set(),
            repartition_source_topics: it
                .source_topics
                .iter()
                .filter(is_internal)
                .map(internal)
                .collect_map(),
            repartition_sink_topics: it
                .sink_topics
                .iter()
                .filter(is_internal)
                .cloned()
                .collect_set(),
            changelog_topics: it.changelog_topics.keys().map(internal).collect_map(),
            copartition_groups: groups.iter().filter(is_own).cloned().collect(),
            nodes: Vec::new(),
        };
        (number.to_string(), subtopology)
    });
    Ok(Topology { subtopologies: subtopologies.collect_map(), global_stores: Vec::new() })
}

/// Merges the groups that overlap. Groups and topics are in the order of Java's hash sets.
fn copartition_groups(layout: &Layout) -> Vec<Vec<String>> {
    let mut merged = Vec::<BTreeSet<String>>::new();
    for group in &layout.copartition_groups {
        let overlapping = merged.extract_if(.., |other| !other.is_disjoint(group)).flatten();
        let all = overlapping.chain(group.iter().cloned()).collect_set();
        merged.push(all);
    }
    let mut groups: Vec<_> = merged.into_iter().map(Vec::from_iter).collect();
    for group in &mut groups {
        hash::sort(group, |topic| hash::string(topic));
    }
    hash::sort(&mut groups, |group| hash::set(group.iter().map(|topic| hash::string(topic))));
    groups
}

pub(crate) fn task_offsets(sums: BTreeMap<TaskId, OffsetSum>) -> BTreeMap<Task, i64> {
    let stored =
        sums.into_iter().filter_map(|(TaskId { subtopology, partition }, sum)| match sum {
            OffsetSum::Stored(sum) => {
                Some((Task { subtopology: subtopology.to_string(), partition }, sum))
            }
            OffsetSum::Running => None,
        });
    stored.collect_map()
}

/// Fails if the coordinator reports that the application must stop.
pub(crate) fn assignment(assignment: StreamsAssignment) -> Result<MemberAssignment> {
    let StreamsAssignment { active, standby, active_hosts, standby_hosts, failure, .. } =
        assignment;
    match failure {
        Some(Failure::Topics(message)) => return Err(Error::new(ErrorKind::Topic, message)),
        Some(Failure::Shutdown(message)) => return Err(Error::new(ErrorKind::Processing, message)),
        None => {}
    }
    let active = active.into_iter().map(|(task, inputs)| Ok((task_id(&task)?, inputs)));
    Ok(MemberAssignment {
        active: active.collect::<Result<_>>()?,
        standby: standby.iter().map(task_id).collect::<Result<_>>()?,
        next_rebalance_ms: None,
        active_hosts,
        standby_hosts,
    })
}

fn task_id(Task { subtopology, partition }: &Task) -> Result<TaskId> {
    let unknown = |_| Error::new(ErrorKind::Client, format!("unknown sub-topology {subtopology}"));
    Ok(TaskId { subtopology: subtopology.parse().map_err(unknown)?, partition: *partition })
}
