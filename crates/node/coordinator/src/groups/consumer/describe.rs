//! The group in responses of ConsumerGroupDescribe.

use protocol::generated::consumer_group_describe_response::{
    Assignment, DescribedGroup, Member as DescribedMember, TopicPartitions,
};

use super::ConsumerGroup;
use super::member::Member;
use crate::groups::config::ConsumerGroupConfig;
use crate::groups::topic_partition::{TopicIdPartition, indexes_by_topic};
use crate::groups::topics::Topics;
use crate::names::{GroupId, MemberId};

impl ConsumerGroup {
    pub(crate) fn describe(
        &self,
        id: &GroupId,
        topics: &Topics,
        config: &ConsumerGroupConfig,
    ) -> DescribedGroup<'static> {
        let members =
            self.members.iter().map(|(id, member)| self.describe_member(id, member, topics));
        DescribedGroup {
            group_id: id.as_str().to_owned().into(),
            group_state: self.state().name().into(),
            group_epoch: self.epoch,
            assignment_epoch: self.target_epoch,
            assignor_name: self.assignor(config).name().into(),
            members: members.collect(),
            ..DescribedGroup::default()
        }
    }

    fn describe_member(
        &self,
        id: &MemberId,
        member: &Member,
        topics: &Topics,
    ) -> DescribedMember<'static> {
        let (details, current) = (&member.details, &member.current);
        let names = details.subscribed_topic_names.iter();
        let target = self.targets.get(id).into_iter().flat_map(|target| target.iter());
        let optional = |text: &Option<String>| text.clone().map(Into::into);
        DescribedMember {
            member_id: id.as_str().to_owned().into(),
            instance_id: optional(&details.instance_id),
            rack_id: optional(&details.rack_id),
            member_epoch: current.epoch,
            client_id: details.client_id.clone().into(),
            client_host: details.client_host.clone().into(),
            subscribed_topic_names: names.map(|name| name.clone().into()).collect(),
            subscribed_topic_regex: optional(&details.subscribed_topic_regex),
            // What a member has to give up is still its own.
            assignment: describe_partitions(current.owned(), topics),
            target_assignment: describe_partitions(target, topics),
            member_type: i8::from(!member.uses_classic_protocol()),
        }
    }
}

/// Topics that do not exist any more are left out.
fn describe_partitions<'a>(
    partitions: impl Iterator<Item = &'a TopicIdPartition>,
    topics: &Topics,
) -> Assignment<'static> {
    let of_topics =
        indexes_by_topic(partitions).into_iter().filter_map(|(topic_id, mut partitions)| {
            partitions.sort_unstable();
            let topic_name = topics.name_of(&topic_id)?.as_str().to_owned().into();
            Some(TopicPartitions { topic_id, topic_name, partitions })
        });
    Assignment { topic_partitions: of_topics.collect() }
}
