//! Describing share groups (KIP-932), and listing, changing and deleting their start offsets.

use std::collections::BTreeMap;

use protocol::Collect;
use protocol::generated::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use protocol::generated::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic;
use protocol::generated::describe_share_group_offsets_request as offsets_request;
use protocol::generated::share_group_describe_response::DescribedGroup;
use protocol::generated::{
    AlterShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsRequest, ShareGroupDescribeRequest,
};

use super::call::{Call, Route};
use super::groups::{ConsumerGroupDescription, GroupType, MemberDescription, routed};
use super::retry::{Attempt, missing_item};
use super::{Admin, Outcomes, partitions};
use crate::record::by_topic;
use crate::{Error, ErrorCode, Node, Result, TopicPartition};

/// The progress of a share group in one partition. A field is none if it is not known yet, or
/// its share coordinator or leader is unavailable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShareOffset {
    /// All records below it are done.
    pub start_offset: Option<i64>,
    /// The leader epoch in which the partition was last served.
    pub leader_epoch: Option<i32>,
    /// The number of offsets that are not done.
    pub lag: Option<i64>,
}

impl Admin {
    /// Describes share groups.
    #[must_use = "each item may have failed"]
    pub async fn describe_share_groups(
        &self,
        ids: &[impl AsRef<str>],
    ) -> Outcomes<String, ConsumerGroupDescription> {
        let call = Call::idempotent("describeShareGroups(api=FIND_COORDINATOR)");
        self.call_each(call, routed(ids), describe).await
    }

    /// Lists the progress of a share group in all its partitions.
    ///
    /// # Errors
    /// When the coordinator rejects the request or does not respond in time.
    pub async fn list_share_group_offsets(
        &self,
        group_id: &str,
    ) -> Result<BTreeMap<TopicPartition, ShareOffset>> {
        let call = Call::idempotent("describeShareGroupOffsets(api=FIND_COORDINATOR)").slow();
        let route = Route::GroupCoordinator(group_id.to_owned());
        self.call(call, route, |attempt| list_offsets(attempt, group_id)).await
    }

    /// Sets the start offsets of a share group that has no members, and forgets the state of its
    /// records.
    #[must_use = "each item may have failed"]
    pub async fn alter_share_group_offsets(
        &self,
        group_id: &str,
        offsets: &BTreeMap<TopicPartition, i64>,
    ) -> Outcomes<TopicPartition> {
        let send = |attempt: Attempt, partitions: Vec<TopicPartition>| async move {
            let topics = by_topic(
                &partitions,
                |it| AlterShareGroupOffsetsRequestPartition {
                    partition_index: it.partition,
                    start_offset: offsets[it],
                },
                |name, partitions| AlterShareGroupOffsetsRequestTopic {
                    topic_name: name.into(),
                    partitions,
                },
            );
            let request = AlterShareGroupOffsetsRequest { group_id: group_id.into(), topics };
            let response = attempt.send(&request, 0).await?;
            let response = response.decode()?;
            Error::check(response.error_code, response.error_message.as_deref())?;
            let mut outcomes = Outcomes::new();
            for topic in response.responses {
                for it in topic.partitions {
                    let partition = partitions::listed(&topic.topic_name, it.partition_index)?;
                    let outcome = Error::check(it.error_code, it.error_message.as_deref());
                    outcomes.insert(partition, outcome);
                }
            }
            Ok(outcomes)
        };
        let items = Route::GroupCoordinator(group_id.to_owned()).for_all(offsets.keys().cloned());
        self.call_each(Call::change("alterShareGroupOffsets(api=FIND_COORDINATOR)"), items, send)
            .await
    }

    /// Deletes the state that a share group without members has for these topics.
    #[must_use = "each item may have failed"]
    pub async fn delete_share_group_offsets(
        &self,
        group_id: &str,
        topics: &[impl AsRef<str>],
    ) -> Outcomes<String> {
        let send = |attempt: Attempt, names: Vec<String>| async move {
            let topics = names.iter();
            let topics =
                topics.map(|it| DeleteShareGroupOffsetsRequestTopic { topic_name: it.into() });
            let request = DeleteShareGroupOffsetsRequest {
                group_id: group_id.into(),
                topics: topics.collect(),
            };
            let response = attempt.send(&request, 0).await?;
            let response = response.decode()?;
            Error::check(response.error_code, response.error_message.as_deref())?;
            let outcomes = response.responses.into_iter().map(|it| {
                (
                    it.topic_name.into_owned(),
                    Error::check(it.error_code, it.error_message.as_deref()),
                )
            });
            Ok(outcomes.collect_map())
        };
        let names = topics.iter().map(|name| name.as_ref().to_owned());
        let items = Route::GroupCoordinator(group_id.to_owned()).for_all(names);
        self.call_each(Call::change("deleteShareGroupOffsets(api=FIND_COORDINATOR)"), items, send)
            .await
    }
}

async fn describe(
    attempt: Attempt,
    ids: Vec<String>,
) -> Result<Outcomes<String, ConsumerGroupDescription>> {
    let coordinator = attempt.node.as_ref().ok_or_else(missing_item)?;
    let group_ids = ids.iter().map(Into::into).collect();
    let request = ShareGroupDescribeRequest { group_ids, ..Default::default() };
    let response = attempt.send(&request, 1).await?;
    let groups = response.decode()?.groups.into_iter();
    Ok(groups.map(|group| (group.group_id.to_string(), decode(group, coordinator))).collect_map())
}

fn decode(group: DescribedGroup<'_>, coordinator: &Node) -> Result<ConsumerGroupDescription> {
    Error::check(group.error_code, group.error_message.as_deref())?;
    let members = group.members.into_iter().map(|member| {
        let assigned = member.assignment.topic_partitions.iter().flat_map(|topic| {
            topic.partitions.iter().map(|index| partitions::listed(&topic.topic_name, *index))
        });
        Ok(MemberDescription {
            assignment: Some(assigned.collect::<Result<_>>()?),
            target_assignment: None,
            member_id: member.member_id.into_owned(),
            instance_id: None,
            client_id: member.client_id.into_owned(),
            client_host: member.client_host.into_owned(),
            member_epoch: Some(member.member_epoch),
            is_upgraded: None,
        })
    });
    Ok(ConsumerGroupDescription {
        group_id: group.group_id.into_owned(),
        group_type: GroupType::Share,
        protocol_type: "share".to_owned(),
        state: group.group_state.into_owned(),
        assignor: group.assignor_name.into_owned(),
        coordinator: coordinator.clone(),
        group_epoch: Some(group.group_epoch),
        assignment_epoch: Some(group.assignment_epoch),
        members: members.collect::<Result<_>>()?,
    })
}

async fn list_offsets(
    attempt: Attempt,
    group_id: &str,
) -> Result<BTreeMap<TopicPartition, ShareOffset>> {
    let group = offsets_request::DescribeShareGroupOffsetsRequestGroup {
        group_id: group_id.into(),
        topics: None,
        only_windows: false,
    };
    let response =
        attempt.send(&DescribeShareGroupOffsetsRequest { groups: vec![group] }, 1).await?;
    let group = response.decode()?.groups.pop().ok_or_else(missing_item)?;
    Error::check(group.error_code, group.error_message.as_deref())?;
    let mut offsets = BTreeMap::new();
    for topic in group.topics {
        for it in topic.partitions {
            let has_started = it.error_code == ErrorCode::NONE && it.start_offset >= 0;
            let offset = ShareOffset {
                start_offset: has_started.then_some(it.start_offset),
                leader_epoch: (has_started && it.leader_epoch >= 0).then_some(it.leader_epoch),
                lag: (has_started && it.lag >= 0).then_some(it.lag),
            };
            offsets.insert(partitions::listed(&topic.topic_name, it.partition_index)?, offset);
        }
    }
    Ok(offsets)
}
