//! Listing, describing and deleting groups, and removing their members.

use std::collections::{BTreeMap, BTreeSet};

use protocol::generated::leave_group_request::MemberIdentity;
use protocol::generated::{
    ConsumerGroupDescribeRequest, DeleteGroupsRequest, DescribeGroupsRequest, LeaveGroupRequest,
    ListGroupsRequest, consumer_group_describe_response as modern,
    describe_groups_response as classic,
};
use protocol::{ApiKey, Collect, ErrorCode};

use super::call::{Call, Route};
use super::retry::{Attempt, missing_item};
use super::{Admin, Outcomes, partitions};
use crate::group::decode_assignment;
use crate::{Error, Node, Result, TopicPartition};

/// The protocol type of consumers.
const CONSUMER: &str = "consumer";

/// The type of a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum GroupType {
    /// Members join with JoinGroup and SyncGroup, whatever their protocol type.
    Classic,
    /// The consumer protocol (KIP-848).
    Consumer,
    /// A share group (KIP-932).
    Share,
    /// A streams group (KIP-1071).
    Streams,
}

/// A group in a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupListing {
    /// Its id.
    pub group_id: String,
    /// None if the broker does not report the type, or an unknown one.
    pub group_type: Option<GroupType>,
    /// Such as `consumer` or `connect`; empty for a group that only has offsets.
    pub protocol_type: String,
    /// Such as `Stable`; none before Kafka 2.6.
    pub state: Option<String>,
}

/// A group of any type.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConsumerGroupDescription {
    /// Its id.
    pub group_id: String,
    /// Its type.
    pub group_type: GroupType,
    /// Such as `consumer` or `connect`; empty for a group that only has offsets.
    pub protocol_type: String,
    /// Such as `Stable`. Brokers before Kafka 4.0 describe an unknown group as `Dead`.
    pub state: String,
    /// The name of the assignor; empty if none is selected.
    pub assignor: String,
    /// The broker that coordinates it.
    pub coordinator: Node,
    /// None for a classic group.
    pub group_epoch: Option<i32>,
    /// The epoch of the target assignment; none for a classic group.
    pub assignment_epoch: Option<i32>,
    /// Its members.
    pub members: Vec<MemberDescription>,
}

/// A member of a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberDescription {
    /// The id that identifies it in the group.
    pub member_id: String,
    /// The `group.instance.id` of a static member.
    pub instance_id: Option<String>,
    /// Its `client.id`.
    pub client_id: String,
    /// The address that it connects from.
    pub client_host: String,
    /// None in a classic group.
    pub member_epoch: Option<i32>,
    /// None if the assignment is not in the format of consumers.
    pub assignment: Option<BTreeSet<TopicPartition>>,
    /// None in a classic group or a share group.
    pub target_assignment: Option<BTreeSet<TopicPartition>>,
    /// Whether it uses the consumer protocol; none if the broker does not report that.
    pub is_upgraded: Option<bool>,
}

impl GroupType {
    /// The type of this name, in any case.
    pub fn parse(name: &str) -> Option<Self> {
        let all = [Self::Classic, Self::Consumer, Self::Share, Self::Streams];
        all.into_iter().find(|each| each.name().eq_ignore_ascii_case(name))
    }

    /// Its name in Kafka's tools, such as `Classic`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Classic => "Classic",
            Self::Consumer => "Consumer",
            Self::Share => "Share",
            Self::Streams => "Streams",
        }
    }
}

impl Admin {
    /// Lists the groups of these types and states, ordered by id. An empty filter matches all.
    ///
    /// ```no_run
    /// # async fn example(admin: klamm_client::Admin) -> klamm_client::Result<()> {
    /// for group in admin.list_groups(&[], &["Empty"]).await? {
    ///     println!("{} has no members", group.group_id);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// When a broker rejects the request or does not respond in time.
    pub async fn list_groups(
        &self,
        types: &[GroupType],
        states: &[&str],
    ) -> Result<Vec<GroupListing>> {
        let call = Call::idempotent("listGroups");
        let brokers = self.broker_ids(call).await?;
        let listed = self.call_nodes(call, &brokers, |attempt, _| list(attempt, types, states));
        let mut groups = Vec::new();
        for of_broker in listed.await.into_values() {
            groups.extend(of_broker?);
        }
        groups.sort_by(|one, other| one.group_id.cmp(&other.group_id));
        // While a coordinator moves, two brokers may list its groups.
        groups.dedup_by(|one, other| one.group_id == other.group_id);
        Ok(groups)
    }

    /// Lists the groups that each of these brokers coordinates.
    #[must_use = "each item may have failed"]
    pub async fn list_groups_of(&self, brokers: &[i32]) -> Outcomes<i32, Vec<GroupListing>> {
        let call = Call::idempotent("listGroups");
        self.call_nodes(call, brokers, |attempt, _| list(attempt, &[], &[])).await
    }

    /// Describes classic groups and consumer groups.
    ///
    /// ```no_run
    /// # async fn example(admin: klamm_client::Admin) -> klamm_client::Result<()> {
    /// for (id, group) in admin.describe_consumer_groups(&["billing"]).await {
    ///     println!("{id} has {} members", group?.members.len());
    /// }
    /// # Ok(())
    /// # }
    /// ```
    #[must_use = "each item may have failed"]
    pub async fn describe_consumer_groups(
        &self,
        ids: &[impl AsRef<str>],
    ) -> Outcomes<String, ConsumerGroupDescription> {
        let call = Call::idempotent("describeConsumerGroups(api=FIND_COORDINATOR)");
        self.call_each(call, routed(ids), describe).await
    }

    /// Deletes groups that have no members, with their offsets.
    #[must_use = "each item may have failed"]
    pub async fn delete_consumer_groups(&self, ids: &[impl AsRef<str>]) -> Outcomes<String> {
        let send = |attempt: Attempt, groups_names: Vec<String>| async move {
            let response = attempt.send(&DeleteGroupsRequest { groups_names }, 3).await?;
            let outcomes = response.decode()?.results.into_iter().map(|it| {
                (it.group_id.into_owned(), Error::check(it.error_code, it.error_message.as_deref()))
            });
            Ok(outcomes.collect_map())
        };
        let call = Call::change("deleteConsumerGroups(api=FIND_COORDINATOR)");
        self.call_each(call, routed(ids), send).await
    }

    /// Removes members from a group without waiting for their sessions to expire. A member that is
    /// still running rejoins.
    ///
    /// # Errors
    /// When the coordinator rejects the request or does not respond in time. `UNKNOWN_MEMBER_ID`
    /// means that a member has already left; the other members are removed nevertheless.
    pub async fn remove_members_from_consumer_group(
        &self,
        group_id: &str,
        members: &[MemberDescription],
    ) -> Result<()> {
        let send = |attempt: Attempt| async move {
            let mut request =
                LeaveGroupRequest { group_id: group_id.to_owned(), ..Default::default() };
            for member in members {
                request.members.push(MemberIdentity {
                    member_id: member.member_id.clone(),
                    group_instance_id: member.instance_id.clone(),
                    reason: Some("member was removed by an admin".to_owned()),
                });
            }
            let response = attempt.send(&request, 5).await?;
            let response = response.decode()?;
            Error::check(response.error_code, None)?;
            for member in &response.members {
                Error::check(member.error_code, None)?;
            }
            Ok(())
        };
        let call = Call::change("leaveGroup(api=FIND_COORDINATOR)");
        self.call(call, Route::GroupCoordinator(group_id.to_owned()), send).await
    }
}

pub(super) fn routed(ids: &[impl AsRef<str>]) -> BTreeMap<String, Route> {
    let ids = ids.iter().map(|id| id.as_ref().to_owned());
    ids.map(|id| (id.clone(), Route::GroupCoordinator(id))).collect_map()
}

async fn list(attempt: Attempt, types: &[GroupType], states: &[&str]) -> Result<Vec<GroupListing>> {
    let mut request = ListGroupsRequest {
        states_filter: states.iter().map(|state| (*state).into()).collect(),
        types_filter: types.iter().map(|each| each.name().to_lowercase().into()).collect(),
    };
    // Brokers before version 5 have classic groups only.
    if attempt.connection.version(ApiKey::ListGroups, 5)? < 5 {
        if !types.is_empty() && !types.contains(&GroupType::Classic) {
            return Ok(Vec::new());
        }
        request.types_filter.clear();
    }
    let response = attempt.send(&request, 5).await?;
    let response = response.decode()?;
    Error::check(response.error_code, None)?;
    let groups = response.groups.into_iter().map(|group| GroupListing {
        group_id: group.group_id.into_owned(),
        group_type: GroupType::parse(&group.group_type),
        protocol_type: group.protocol_type.into_owned(),
        state: Some(group.group_state.into_owned()).filter(|state| !state.is_empty()),
    });
    Ok(groups.collect())
}

/// Tries ConsumerGroupDescribe first, and DescribeGroups for the groups that it does not know.
async fn describe(
    attempt: Attempt,
    mut ids: Vec<String>,
) -> Result<Outcomes<String, ConsumerGroupDescription>> {
    let coordinator = attempt.node.as_ref().ok_or_else(missing_item)?;
    let mut outcomes = Outcomes::new();
    if attempt.connection.version(ApiKey::ConsumerGroupDescribe, 1).is_ok() {
        let group_ids = ids.iter().map(Into::into).collect();
        let request = ConsumerGroupDescribeRequest { group_ids, ..Default::default() };
        let response = attempt.send(&request, 1).await?;
        for group in response.decode()?.groups {
            let may_be_classic = [ErrorCode::GROUP_ID_NOT_FOUND, ErrorCode::UNSUPPORTED_VERSION];
            if !may_be_classic.contains(&group.error_code) {
                outcomes.insert(group.group_id.to_string(), of_modern(group, coordinator));
            }
        }
    }
    ids.retain(|id| !outcomes.contains_key(id));
    if !ids.is_empty() {
        let groups = ids.iter().map(Into::into).collect();
        let request = DescribeGroupsRequest { groups, ..Default::default() };
        let response = attempt.send(&request, 6).await?;
        for group in response.decode()?.groups {
            outcomes.insert(group.group_id.to_string(), of_classic(group, coordinator));
        }
    }
    Ok(outcomes)
}

fn of_modern(
    group: modern::DescribedGroup<'_>,
    coordinator: &Node,
) -> Result<ConsumerGroupDescription> {
    Error::check(group.error_code, group.error_message.as_deref())?;
    let members = group.members.into_iter().map(|member| {
        Ok(MemberDescription {
            assignment: Some(partitions_of(&member.assignment)?),
            target_assignment: Some(partitions_of(&member.target_assignment)?),
            member_id: member.member_id.into_owned(),
            instance_id: member.instance_id.map(Into::into),
            client_id: member.client_id.into_owned(),
            client_host: member.client_host.into_owned(),
            member_epoch: Some(member.member_epoch),
            is_upgraded: matches!(member.member_type, 0 | 1).then_some(member.member_type == 1),
        })
    });
    Ok(ConsumerGroupDescription {
        group_id: group.group_id.into_owned(),
        group_type: GroupType::Consumer,
        protocol_type: CONSUMER.to_owned(),
        state: group.group_state.into_owned(),
        assignor: group.assignor_name.into_owned(),
        coordinator: coordinator.clone(),
        group_epoch: Some(group.group_epoch),
        assignment_epoch: Some(group.assignment_epoch),
        members: members.collect::<Result<_>>()?,
    })
}

fn of_classic(
    group: classic::DescribedGroup<'_>,
    coordinator: &Node,
) -> Result<ConsumerGroupDescription> {
    Error::check(group.error_code, group.error_message.as_deref())?;
    let is_of_consumers = group.protocol_type == CONSUMER;
    let members = group.members.into_iter().map(|member| MemberDescription {
        member_id: member.member_id.into_owned(),
        instance_id: member.group_instance_id.map(Into::into),
        client_id: member.client_id.into_owned(),
        client_host: member.client_host.into_owned(),
        member_epoch: None,
        assignment: decode_assignment(&member.member_assignment).ok().filter(|_| is_of_consumers),
        target_assignment: None,
        is_upgraded: None,
    });
    Ok(ConsumerGroupDescription {
        group_id: group.group_id.into_owned(),
        group_type: GroupType::Classic,
        protocol_type: group.protocol_type.into_owned(),
        state: group.group_state.into_owned(),
        assignor: group.protocol_data.into_owned(),
        coordinator: coordinator.clone(),
        group_epoch: None,
        assignment_epoch: None,
        members: members.collect(),
    })
}

fn partitions_of(assignment: &modern::Assignment<'_>) -> Result<BTreeSet<TopicPartition>> {
    let partitions = assignment.topic_partitions.iter().flat_map(|topic| {
        topic.partitions.iter().map(|index| partitions::listed(&topic.topic_name, *index))
    });
    partitions.collect()
}
