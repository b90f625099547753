//! Streams groups (KIP-1071) as consumers: their tasks are translated to partitions.

use std::collections::BTreeSet;

use protocol::generated::StreamsGroupDescribeRequest;
use protocol::generated::streams_group_describe_response::{
    Assignment, DescribedGroup, Subtopology,
};

use super::call::Call;
use super::groups::{ConsumerGroupDescription, GroupType, MemberDescription, routed};
use super::retry::{Attempt, missing_item};
use super::{Admin, Outcomes, partitions};
use crate::{Error, Node, Result, TopicPartition};

impl Admin {
    /// Describes streams groups (KIP-1071). A member's assignment has the input partitions of its
    /// active tasks.
    #[must_use = "each item may have failed"]
    pub async fn describe_streams_groups(
        &self,
        ids: &[impl AsRef<str>],
    ) -> Outcomes<String, ConsumerGroupDescription> {
        let call = Call::idempotent("describeStreamsGroups(api=FIND_COORDINATOR)");
        self.call_each(call, routed(ids), describe).await
    }
}

async fn describe(
    attempt: Attempt,
    ids: Vec<String>,
) -> Result<Outcomes<String, ConsumerGroupDescription>> {
    let coordinator = attempt.node.as_ref().ok_or_else(missing_item)?;
    let group_ids = ids.iter().map(Into::into).collect();
    let request = StreamsGroupDescribeRequest { group_ids, ..Default::default() };
    let response = attempt.send(&request, 0).await?;
    let groups = response.decode()?.groups.into_iter();
    Ok(groups.map(|group| (group.group_id.to_string(), decode(group, coordinator))).collect())
}

fn decode(group: DescribedGroup<'_>, coordinator: &Node) -> Result<ConsumerGroupDescription> {
    Error::check(group.error_code, group.error_message.as_deref())?;
    let subtopologies = group.topology.and_then(|it| it.subtopologies).unwrap_or_default();
    let members = group.members.into_iter().map(|member| {
        Ok(MemberDescription {
            assignment: Some(inputs(&member.assignment, &subtopologies)?),
            target_assignment: Some(inputs(&member.target_assignment, &subtopologies)?),
            member_id: member.member_id.into_owned(),
            instance_id: member.instance_id.map(Into::into),
            client_id: member.client_id.into_owned(),
            client_host: member.client_host.into_owned(),
            member_epoch: Some(member.member_epoch),
            is_upgraded: None,
        })
    });
    Ok(ConsumerGroupDescription {
        group_id: group.group_id.into_owned(),
        group_type: GroupType::Streams,
        protocol_type: "streams".to_owned(),
        state: group.group_state.into_owned(),
        assignor: String::new(),
        coordinator: coordinator.clone(),
        group_epoch: Some(group.group_epoch),
        assignment_epoch: Some(group.assignment_epoch),
        members: members.collect::<Result<_>>()?,
    })
}

fn inputs(
    assignment: &Assignment<'_>,
    subtopologies: &[Subtopology<'_>],
) -> Result<BTreeSet<TopicPartition>> {
    let mut inputs = BTreeSet::new();
    for tasks in &assignment.active_tasks {
        let own = subtopologies.iter().find(|it| it.subtopology_id == tasks.subtopology_id);
        let Some(own) = own else { continue };
        let repartitioned = own.repartition_source_topics.iter().map(|topic| &topic.name);
        for topic in own.source_topics.iter().chain(repartitioned) {
            for index in &tasks.partitions {
                inputs.insert(partitions::listed(topic, *index)?);
            }
        }
    }
    Ok(inputs)
}
