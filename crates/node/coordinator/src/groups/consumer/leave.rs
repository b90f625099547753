//! Members that leave, or that are removed because their time is over.

use std::collections::BTreeMap;

use protocol::ErrorCode;
use protocol::generated::consumer_group_heartbeat_request::ConsumerGroupHeartbeatRequest;
use protocol::generated::consumer_group_heartbeat_response::ConsumerGroupHeartbeatResponse;

use super::draft::Draft;
use super::heartbeat::Heartbeat;
use super::member::{CurrentAssignment, MemberState};
use crate::groups::history::Cause;
use crate::groups::modern::error::GroupError;
use crate::groups::topic_partition::PartitionEpochs;
use crate::groups::topics::Topics;
use crate::names::MemberId;

/// Members to remove, each with the reason in its LeaveGroup request.
pub(crate) type Leaving<'a> = BTreeMap<MemberId, Option<&'a str>>;

impl Draft {
    /// Decides on the last heartbeat of a member. A static one that says that it will be back keeps
    /// its partitions until its session ends.
    pub(crate) fn leave(
        &mut self,
        heartbeat: &Heartbeat<'_>,
    ) -> Result<ConsumerGroupHeartbeatResponse<'static>, GroupError> {
        let request = heartbeat.request;
        let member_id = self.find_leaving(request)?;
        if request.instance_id.is_some() && request.member_epoch == CurrentAssignment::AWAY_EPOCH {
            self.send_away(&member_id);
        } else {
            let members = Leaving::from([(member_id.clone(), None)]);
            self.remove_members(&members, Cause::MemberLeft, heartbeat.topics, heartbeat.now_ms);
        }
        Ok(ConsumerGroupHeartbeatResponse {
            member_id: Some(member_id.as_str().to_owned().into()),
            member_epoch: request.member_epoch,
            ..ConsumerGroupHeartbeatResponse::default()
        })
    }

    /// Removes members, which raises the group epoch: others are to get their partitions. After the
    /// last one, the target assignment is empty in that epoch, and its time is that from which the
    /// group is empty.
    pub(crate) fn remove_members(
        &mut self,
        leaving: &Leaving<'_>,
        cause: Cause,
        topics: &Topics,
        now_ms: i64,
    ) {
        let members = leaving.keys().filter_map(|id| self.group.members.get(id));
        let patterns: Vec<String> = members.map(|member| member.pattern().to_owned()).collect();
        for (id, reason) in leaving {
            self.add_trigger(id, cause, *reason);
            self.remove_member(id);
        }
        for pattern in &patterns {
            self.forget_pattern(pattern);
        }
        self.update_epoch(topics, true);
        if !self.group.has_members() {
            self.put_target_epoch(self.group.epoch, now_ms);
        }
    }

    fn send_away(&mut self, id: &MemberId) {
        let Some(member) = self.group.members.get(id) else {
            return;
        };
        let mut current = CurrentAssignment::clone(&member.current);
        current.epoch = CurrentAssignment::AWAY_EPOCH;
        current.state = MemberState::Stable;
        current.revoking = PartitionEpochs::new();
        current.forget_epochs();
        self.put_assignment(id, &current);
    }

    fn find_leaving(
        &self,
        request: &ConsumerGroupHeartbeatRequest<'_>,
    ) -> Result<MemberId, GroupError> {
        let member_id = &*request.member_id;
        let Some(instance_id) = request.instance_id.as_deref() else {
            let entry = self.group.members.get_key_value(member_id);
            let known = entry.map(|(id, _)| id.clone());
            return known.ok_or_else(|| GroupError::unknown_member(member_id, self.id.as_str()));
        };
        match self.group.static_members.get(instance_id) {
            None => {
                let message = format!("Instance id {instance_id} is unknown.");
                Err(GroupError::new(ErrorCode::UNKNOWN_MEMBER_ID, message))
            }
            Some(holder) if holder.as_str() != member_id => {
                Err(GroupError::fenced_instance(member_id, instance_id, holder))
            }
            Some(holder) => Ok(holder.clone()),
        }
    }
}
