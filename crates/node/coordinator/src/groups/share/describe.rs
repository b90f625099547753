//! ShareGroupDescribe: one share group with its members.

use protocol::generated::share_group_describe_response::{
    Assignment, DescribedGroup, Member as DescribedMember, TopicPartitions,
};

use super::{Member, assignor};
use crate::groups::coordinator::Coordinator;
use crate::groups::modern::error::GroupError;
use crate::groups::topic_partition::indexes_by_topic;
use crate::names::MemberId;

impl Coordinator {
    /// Describes a share group. The caller fills in the authorized operations.
    #[must_use]
    pub fn describe_share_group(&self, id: &str) -> DescribedGroup<'static> {
        let named = DescribedGroup { group_id: id.to_owned().into(), ..DescribedGroup::default() };
        let group = self.check_known(id).map_err(GroupError::from).and_then(|()| {
            let is_taken =
                self.groups.contains_key(id) || self.committed.modern_group(id).is_some();
            self.committed
                .share_groups
                .get(id)
                .ok_or_else(|| GroupError::not_found("share", id, is_taken))
        });
        match group {
            Ok(group) => DescribedGroup {
                group_state: group.state_name().into(),
                group_epoch: group.epoch,
                assignment_epoch: group.target_epoch,
                assignor_name: assignor::NAME.into(),
                members: group
                    .members
                    .iter()
                    .map(|(id, it)| self.describe_share_member(id, it))
                    .collect(),
                ..named
            },
            Err(GroupError { code, message }) => {
                DescribedGroup { error_code: code, error_message: message.map(Into::into), ..named }
            }
        }
    }

    /// Deleted topics are left out of the assignment.
    fn describe_share_member(&self, id: &MemberId, member: &Member) -> DescribedMember<'static> {
        let Member { details, current } = member;
        let topics = indexes_by_topic(&current.partitions).into_iter().filter_map(
            |(topic_id, partitions)| {
                let topic_name = self.topics.name_of(&topic_id)?.to_string().into();
                Some(TopicPartitions { topic_id, topic_name, partitions })
            },
        );
        let names = details.subscribed_topic_names.iter();
        DescribedMember {
            member_id: id.to_string().into(),
            rack_id: details.rack_id.clone().map(Into::into),
            member_epoch: current.epoch,
            client_id: details.client_id.clone().into(),
            client_host: details.client_host.clone().into(),
            subscribed_topic_names: names.map(|name| name.clone().into()).collect(),
            assignment: Assignment { topic_partitions: topics.collect() },
        }
    }
}
