//! StreamsGroupDescribe: one streams group with its topology and members.

use std::borrow::Cow;

use protocol::generated::group::streams_group_topology_value as stored;
use protocol::generated::streams_group_describe_response::{
    Assignment, DescribedGroup, Endpoint, KeyValue, Member as DescribedMember, Subtopology,
    TaskIds, TaskOffset, TopicInfo, Topology as DescribedTopology,
};
use protocol::streams_status::{DESCRIPTION_AVAILABLE, DESCRIPTION_NOT_STORED};

use super::partitioning::Partitioning;
use super::tasks::{TaskOffsets, Tasks, to_lists};
use super::topology::Topology;
use super::{Member, StreamsGroup, assignor};
use crate::groups::coordinator::Coordinator;
use crate::groups::modern::error::GroupError;
use crate::groups::topics::Topics;
use crate::names::MemberId;

impl Coordinator {
    /// Describes a streams group. The caller fills in the authorized operations.
    #[must_use]
    pub fn describe_streams_group(
        &self,
        id: &str,
        includes_description: bool,
    ) -> DescribedGroup<'static> {
        let named = DescribedGroup { group_id: id.to_owned().into(), ..DescribedGroup::default() };
        let group = self.check_known(id).map_err(GroupError::from).and_then(|()| {
            let is_taken =
                self.groups.contains_key(id) || self.committed.modern_group(id).is_some();
            self.committed
                .streams_groups
                .get(id)
                .ok_or_else(|| GroupError::not_found("streams", id, is_taken))
        });
        let group = match group {
            Ok(group) => group,
            Err(GroupError { code, message }) => {
                let error_message = message.map(Into::into);
                return DescribedGroup { error_code: code, error_message, ..named };
            }
        };
        let topology = group.topology.as_deref();
        let description = topology.filter(|_| includes_description).and_then(Topology::description);
        let offsets = |member: &MemberId| self.streams_groups.get(id)?.offsets.get(member);
        let members = group.members.iter().map(|(id, it)| member_of(group, id, it, offsets(id)));
        DescribedGroup {
            group_state: group.state_name().into(),
            group_epoch: group.metadata.epoch,
            assignment_epoch: group.target_epoch,
            topology: topology.map(|topology| topology_of(topology, &self.topics)),
            members: members.collect(),
            topology_description_status: match description {
                Some(_) => DESCRIPTION_AVAILABLE,
                None if includes_description => DESCRIPTION_NOT_STORED,
                None => 0,
            },
            topology_description: description,
            assignor_name: Some(assignor::NAME.into()),
            ..named
        }
    }
}

/// Internal topics have their partition counts once all topics exist.
fn topology_of(topology: &Topology, topics: &Topics) -> DescribedTopology<'static> {
    let is_ready = Partitioning::new(topology, topics).is_ok_and(|it| it.obstacle.is_none());
    let internal = |internal: &[stored::TopicInfo]| {
        let mut described = Vec::from_iter(internal.iter().map(|topic| {
            let existing = topics.with_name(&topic.name).filter(|_| is_ready);
            let configs = topic.topic_configs.iter().map(|it| pair(&it.key, &it.value));
            TopicInfo {
                name: topic.name.clone().into(),
                partitions: existing.map_or(topic.partitions, |it| it.partition_count),
                replication_factor: topic.replication_factor,
                topic_configs: configs.collect(),
            }
        }));
        described.sort_by(|a, b| a.name.cmp(&b.name));
        described
    };
    let subtopologies = topology.subtopologies().iter().map(|it| Subtopology {
        subtopology_id: it.subtopology_id.clone().into(),
        source_topics: sorted(&it.source_topics),
        repartition_sink_topics: sorted(&it.repartition_sink_topics),
        state_changelog_topics: internal(&it.state_changelog_topics),
        repartition_source_topics: internal(&it.repartition_source_topics),
    });
    DescribedTopology { epoch: topology.record.epoch, subtopologies: Some(subtopologies.collect()) }
}

fn member_of(
    group: &StreamsGroup,
    id: &MemberId,
    Member { details, current }: &Member,
    offsets: Option<&[TaskOffsets; 2]>,
) -> DescribedMember<'static> {
    let [task_offsets, task_end_offsets] =
        offsets.map(|it| it.each_ref().map(offsets_of)).unwrap_or_default();
    let endpoint = details.user_endpoint.as_ref();
    DescribedMember {
        member_id: id.to_string().into(),
        member_epoch: current.epoch,
        instance_id: details.instance_id.clone().map(Into::into),
        rack_id: details.rack_id.clone().map(Into::into),
        client_id: details.client_id.clone().into(),
        client_host: details.client_host.clone().into(),
        topology_epoch: details.topology_epoch,
        process_id: details.process_id.clone().into(),
        user_endpoint: endpoint.map(|it| Endpoint { host: it.host.clone().into(), port: it.port }),
        client_tags: details.client_tags.iter().map(|it| pair(&it.key, &it.value)).collect(),
        task_offsets,
        task_end_offsets,
        assignment: assignment_of(&current.assigned),
        target_assignment: assignment_of(group.target_of(id)),
        is_classic: false,
    }
}

fn assignment_of(tasks: &Tasks) -> Assignment<'static> {
    let [active_tasks, standby_tasks, warmup_tasks] =
        to_lists(tasks, |_, id, partitions| TaskIds { subtopology_id: id.into(), partitions });
    Assignment { active_tasks, standby_tasks, warmup_tasks }
}

fn offsets_of(offsets: &TaskOffsets) -> Vec<TaskOffset<'static>> {
    let offsets = offsets.iter().map(|(task, &offset)| TaskOffset {
        subtopology_id: task.subtopology.to_string().into(),
        partition: task.partition,
        offset,
    });
    offsets.collect()
}

fn pair(key: &str, value: &str) -> KeyValue<'static> {
    KeyValue { key: key.to_owned().into(), value: value.to_owned().into() }
}

fn sorted(names: &[String]) -> Vec<Cow<'static, str>> {
    let mut names = Vec::from_iter(names.iter().cloned().map(Cow::Owned));
    names.sort_unstable();
    names
}
