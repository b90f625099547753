//! Heartbeat: extends the session of a member, and tells it when to join again.

use protocol::ErrorCode;
use protocol::generated::heartbeat_request::HeartbeatRequest;
use protocol::time::Now;

use super::state::GroupState;
use crate::groups::coordinator::Coordinator;
use crate::groups::response::{Caller, Effects, Response, heartbeat};
use crate::names::GroupId;

impl Coordinator {
    /// Extends the session of a member. While the group loads the answer is no error, so that the
    /// member does not look for another coordinator.
    pub fn handle_heartbeat(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &HeartbeatRequest,
    ) -> Effects {
        if self.has_consumers(&request.group_id) {
            self.heartbeat_to_consumer_group(now, caller, request);
            return self.take_effects();
        }
        let error = match self.extend_session(now, request) {
            Ok(GroupState::PreparingRebalance) => ErrorCode::REBALANCE_IN_PROGRESS,
            Ok(_) | Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS) => ErrorCode::NONE,
            Err(error) => error,
        };
        self.reply_when_committed(now, caller.waiter(), Response::Heartbeat(heartbeat(error)));
        self.take_effects()
    }

    fn extend_session(
        &mut self,
        now: Now,
        request: &HeartbeatRequest,
    ) -> Result<GroupState, ErrorCode> {
        if request.group_id.is_empty() {
            return Err(ErrorCode::INVALID_GROUP_ID);
        }
        self.check_active()?;
        let id = GroupId::from(request.group_id.as_str());
        let group = self.groups.get(&id).ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        let instance_id = request.group_instance_id.as_deref();
        let member_id = group.validate_member(&request.member_id, instance_id)?;
        if request.generation_id != group.generation {
            return Err(ErrorCode::ILLEGAL_GENERATION);
        }
        let (state, member_id) = (group.state, member_id.clone());
        self.restart_session(now, &id, &member_id);
        Ok(state)
    }
}
