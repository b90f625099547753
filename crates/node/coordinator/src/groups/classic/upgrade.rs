//! A classic group becomes a consumer group (KIP-848): its members go on there with the classic
//! protocol until each of them is restarted.

use protocol::ErrorCode;
use protocol::generated::group::ConsumerGroupMemberMetadataValue;
use protocol::generated::group::consumer_group_member_metadata_value::{
    ClassicMemberMetadata, ClassicProtocol,
};

use super::ClassicGroup;
use super::member::Member;
use crate::groups::consumer::classic_members::{
    FormerClassicMember, partitions_by_id, read_assignment, read_subscription,
};
use crate::groups::coordinator::Coordinator;
use crate::groups::response::{Response, join_error, sync_error};
use crate::groups::timer::Timer;
use crate::groups::topics::Topics;
use crate::names::GroupId;

impl Coordinator {
    /// Ends the classic group: those who wait for it join again.
    pub(crate) fn retire_group(&mut self, id: &GroupId) {
        let waiters = self.groups.get_mut(id).map_or_else(Vec::new, ClassicGroup::take_waiters);
        let error = ErrorCode::REBALANCE_IN_PROGRESS;
        for (member_id, join, sync) in waiters {
            if let Some(waiter) = join {
                self.reply(waiter, Response::Join(join_error(member_id.as_str(), error)));
            }
            if let Some(waiter) = sync {
                self.reply(waiter, Response::Sync(sync_error(error)));
            }
            self.timers.cancel(&Timer::Session(id.clone(), member_id));
        }
        self.timers.cancel(&Timer::Rebalance(id.clone()));
        self.timers.cancel(&Timer::Sync(id.clone()));
        self.forget_group(id);
    }
}

impl ClassicGroup {
    /// The members as those of a consumer group.
    ///
    /// # Errors
    /// The reason why the group has to stay a classic one.
    pub(crate) fn to_consumers(
        &self,
        topics: &Topics,
    ) -> Result<Vec<FormerClassicMember>, &'static str> {
        self.members.values().map(|member| self.to_consumer(member, topics)).collect()
    }

    pub(crate) fn member_count(&self) -> usize {
        self.members.len()
    }

    fn to_consumer(
        &self,
        member: &Member,
        topics: &Topics,
    ) -> Result<FormerClassicMember, &'static str> {
        let malformed = "the embedded consumer protocol is malformed";
        let details = &member.details;
        let offered = &details.protocols;
        let metadata = match member.metadata(self.protocol_name.as_deref()) {
            [] => offered.first().ok_or(malformed)?.metadata.as_slice(),
            metadata => metadata,
        };
        let (subscription, _) = read_subscription(metadata).ok_or(malformed)?;
        let assignment = read_assignment(&member.assignment).ok_or(malformed)?;
        if assignment.user_data.is_some_and(|data| !data.is_empty()) {
            // Kafka Streams has its tasks there.
            return Err("its assignor tells members more than their partitions");
        }
        let mut names = subscription.topics;
        names.sort();
        names.dedup();
        let assigned = assignment.assigned_partitions.iter();
        let assigned = assigned.map(|each| (each.topic.as_str(), each.partitions.as_slice()));
        let owned = subscription.owned_partitions.iter();
        let owned = owned.map(|each| (each.topic.as_str(), each.partitions.as_slice()));
        let (assigned, owned) =
            (partitions_by_id(assigned, topics), partitions_by_id(owned, topics));
        let protocols = offered.iter().map(|offered| ClassicProtocol {
            name: offered.name.clone(),
            metadata: offered.metadata.clone(),
        });
        let details = ConsumerGroupMemberMetadataValue {
            instance_id: member.instance_id.clone(),
            rack_id: subscription.rack_id.filter(|rack_id| !rack_id.is_empty()),
            client_id: details.client_id.clone(),
            client_host: details.client_host.clone(),
            subscribed_topic_names: names,
            subscribed_topic_regex: Some(String::new()),
            rebalance_timeout_ms: details.timeouts.rebalance_ms,
            server_assignor: None,
            classic_member_metadata: Some(ClassicMemberMetadata {
                session_timeout_ms: details.timeouts.session_ms,
                supported_protocols: protocols.collect(),
            }),
        };
        Ok(FormerClassicMember { id: member.id.clone(), details, assigned, owned })
    }
}
