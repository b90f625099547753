//! Streams groups (KIP-1071): their topologies, members and tasks.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use protocol::Collect;
use protocol::api_key::ApiKey;
use protocol::generated::streams_group_describe_response::{
    Assignment, DescribedGroup, TopicInfo, TopologyDescriptionNode,
};
use protocol::generated::{StreamsGroupDescribeRequest, StreamsGroupHeartbeatRequest};
use protocol::streams_status::{SINK_NODE, SOURCE_NODE};

use super::call::{Call, Route};
use super::groups::{ConsumerGroupDescription, GroupType, MemberDescription, routed};
use super::retry::{Attempt, missing_item};
use super::{Admin, Outcomes, partitions};
use crate::group::LEAVE;
use crate::group::streams::{
    InternalTopic, NodeKind, Subtopology, Task, Tasks, Topology, TopologyNode,
};
use crate::{Error, Node, Result, TopicPartition};

const DESCRIBE: &str = "describeStreamsGroups(api=FIND_COORDINATOR)";
/// The first version with the nodes of the topology, and the newest one.
const DESCRIBE_VERSION: i16 = 1;

/// A streams group with its topology and tasks.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct StreamsGroupDescription {
    /// The parts that it has in common with a consumer group.
    pub group: ConsumerGroupDescription,
    /// None until a member has joined.
    pub topology_epoch: Option<i32>,
    /// Empty until a member has joined.
    pub topology: Topology,
    /// By member id.
    pub tasks: BTreeMap<String, MemberTasks>,
}

/// The tasks of a member of a streams group.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct MemberTasks {
    /// The same for all members of an instance.
    pub process_id: String,
    /// The tasks that it has.
    pub assigned: Tasks,
    /// The tasks that it has after the rebalance.
    pub target: Tasks,
}

impl Admin {
    /// Describes streams groups (KIP-1071). A member's assignment has the input partitions of its
    /// active tasks.
    #[must_use = "each item may have failed"]
    pub async fn describe_streams_groups(
        &self,
        ids: &[impl AsRef<str>],
    ) -> Outcomes<String, ConsumerGroupDescription> {
        let send = |attempt, ids| describe(attempt, ids, false);
        let described = self.call_each(Call::idempotent(DESCRIBE), routed(ids), send).await;
        described.into_iter().map(|(id, outcome)| (id, outcome.map(|it| it.group))).collect_map()
    }

    /// As [`Self::describe_streams_groups`], with topologies and tasks.
    #[must_use = "each item may have failed"]
    pub async fn describe_streams_topologies(
        &self,
        ids: &[impl AsRef<str>],
    ) -> Outcomes<String, StreamsGroupDescription> {
        let send = |attempt, ids| describe(attempt, ids, true);
        self.call_each(Call::idempotent(DESCRIBE), routed(ids), send).await
    }

    /// Removes members from a streams group. Those that are still running join again.
    ///
    /// # Errors
    /// If a request fails, or a member is unknown.
    pub async fn remove_members_from_streams_group(
        &self,
        group_id: &str,
        members: &[MemberDescription],
    ) -> Result<()> {
        for member in members {
            let send = |attempt: Attempt| async move {
                let request = StreamsGroupHeartbeatRequest {
                    group_id: group_id.into(),
                    member_id: member.member_id.as_str().into(),
                    member_epoch: LEAVE,
                    ..Default::default()
                };
                let response = attempt.send(&request, 0).await?;
                let response = response.decode()?;
                Error::check(response.error_code, response.error_message.as_deref())
            };
            let call = Call::change("streamsGroupHeartbeat(api=FIND_COORDINATOR)");
            self.call(call, Route::GroupCoordinator(group_id.to_owned()), send).await?;
        }
        Ok(())
    }
}

async fn describe(
    attempt: Attempt,
    ids: Vec<String>,
    with_nodes: bool,
) -> Result<Outcomes<String, StreamsGroupDescription>> {
    let coordinator = attempt.node.as_ref().ok_or_else(missing_item)?;
    let version = attempt.connection.version(ApiKey::StreamsGroupDescribe, DESCRIBE_VERSION)?;
    let request = StreamsGroupDescribeRequest {
        group_ids: ids.iter().map(Into::into).collect(),
        include_topology_description: with_nodes && version == DESCRIBE_VERSION,
        ..Default::default()
    };
    let response = attempt.send(&request, version).await?;
    let groups = response.decode()?.groups.into_iter();
    Ok(groups.map(|group| (group.group_id.to_string(), decode(group, coordinator))).collect_map())
}

fn decode(group: DescribedGroup<'_>, coordinator: &Node) -> Result<StreamsGroupDescription> {
    Error::check(group.error_code, group.error_message.as_deref())?;
    let (topology, mut tasks) = (topology_of(&group), BTreeMap::new());
    let members = group.members.into_iter().map(|member| {
        let (assigned, target) =
            (tasks_of(&member.assignment), tasks_of(&member.target_assignment));
        let description = MemberDescription {
            assignment: Some(inputs(&assigned, &topology)?),
            target_assignment: Some(inputs(&target, &topology)?),
            member_id: member.member_id.into_owned(),
            instance_id: member.instance_id.map(Into::into),
            client_id: member.client_id.into_owned(),
            client_host: member.client_host.into_owned(),
            member_epoch: Some(member.member_epoch),
            is_upgraded: None,
        };
        let process_id = member.process_id.into_owned();
        tasks.insert(description.member_id.clone(), MemberTasks { process_id, assigned, target });
        Ok(description)
    });
    let members = members.collect::<Result<_>>()?;
    let topology_epoch = group.topology.map(|it| it.epoch);
    let group = ConsumerGroupDescription {
        group_id: group.group_id.into_owned(),
        group_type: GroupType::Streams,
        protocol_type: "streams".to_owned(),
        state: group.group_state.into_owned(),
        assignor: group.assignor_name.unwrap_or_default().into_owned(),
        coordinator: coordinator.clone(),
        group_epoch: Some(group.group_epoch),
        assignment_epoch: Some(group.assignment_epoch),
        members,
    };
    Ok(StreamsGroupDescription { group, topology_epoch, topology, tasks })
}

fn tasks_of(assignment: &Assignment<'_>) -> Tasks {
    let lists = [&assignment.active_tasks, &assignment.standby_tasks, &assignment.warmup_tasks];
    let [active, standby, warmup] = lists.map(|list| {
        list.iter().flat_map(|it| Task::all(&it.subtopology_id, &it.partitions)).collect_set()
    });
    Tasks { active, standby, warmup }
}

fn inputs(tasks: &Tasks, topology: &Topology) -> Result<BTreeSet<TopicPartition>> {
    let inputs = tasks.active.iter().flat_map(|task| {
        let topics = topology.subtopologies.get(&task.subtopology).into_iter();
        topics.flat_map(Subtopology::input_topics).map(|it| partitions::listed(it, task.partition))
    });
    inputs.collect()
}

fn topology_of(group: &DescribedGroup<'_>) -> Topology {
    let mut topology = Topology::default();
    for it in group.topology.iter().flat_map(|it| it.subtopologies.iter().flatten()) {
        let subtopology = Subtopology {
            source_topics: names(&it.source_topics),
            repartition_source_topics: it
                .repartition_source_topics
                .iter()
                .map(topic_of)
                .collect_map(),
            repartition_sink_topics: names(&it.repartition_sink_topics),
            changelog_topics: it.state_changelog_topics.iter().map(topic_of).collect_map(),
            ..Subtopology::default()
        };
        topology.subtopologies.insert(it.subtopology_id.to_string(), subtopology);
    }
    if let Some(description) = &group.topology_description {
        for it in &description.subtopologies {
            let subtopology = topology.subtopologies.entry(it.subtopology_id.to_string());
            subtopology.or_default().nodes = it.nodes.iter().map(node_of).collect();
        }
        let stores = description.global_stores.iter();
        topology.global_stores =
            stores.map(|it| [&it.source, &it.processor].map(node_of)).collect();
    }
    topology
}

fn topic_of(topic: &TopicInfo<'_>) -> (String, InternalTopic) {
    let TopicInfo { partitions, replication_factor, .. } = *topic;
    let configs = topic.topic_configs.iter().map(|it| (it.key.to_string(), it.value.to_string()));
    (
        topic.name.to_string(),
        InternalTopic { partitions, replication_factor, configs: configs.collect_map() },
    )
}

fn node_of(node: &TopologyDescriptionNode<'_>) -> TopologyNode {
    let kind = match node.node_type {
        SOURCE_NODE => NodeKind::Source(names(&node.source_topics)),
        SINK_NODE => NodeKind::Sink(node.sink_topic.as_deref().map(Into::into)),
        _ => NodeKind::Processor(names(&node.stores)),
    };
    TopologyNode { name: node.name.to_string(), kind, successors: names(&node.successors) }
}

fn names(names: &[Cow<'_, str>]) -> BTreeSet<String> {
    names.iter().map(ToString::to_string).collect_set()
}
