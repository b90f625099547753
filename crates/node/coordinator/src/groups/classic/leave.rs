//! LeaveGroup: members leave at once instead of timing out, several in one request since version 3,
//! static ones by their instance id (KIP-345).

use protocol::ErrorCode;
use protocol::generated::leave_group_request::{LeaveGroupRequest, MemberIdentity};
use protocol::generated::leave_group_response::{LeaveGroupResponse, MemberResponse};
use protocol::time::Now;

use super::state::GroupState;
use crate::groups::coordinator::Coordinator;
use crate::groups::history::{Cause, Trigger};
use crate::groups::response::{Caller, Effects, Response};
use crate::names::{GroupId, MemberId};

impl Coordinator {
    /// Removes members; the group rebalances if one of them was in it.
    pub fn handle_leave(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &LeaveGroupRequest,
    ) -> Effects {
        if self.has_consumers(&request.group_id) {
            self.leave_consumer_group(now, caller, request);
            return self.take_effects();
        }
        let mut response = LeaveGroupResponse::default();
        match self.check_leave(request) {
            Err(error) => response.error_code = error,
            Ok(()) => response.members = self.leave(now, caller.api_version, request),
        }
        if caller.api_version < 3 {
            // These versions have one member, whose error is that of the response.
            let member = response.members.pop();
            response.error_code = member.map_or(response.error_code, |member| member.error_code);
        }
        self.reply_when_committed(now, caller.waiter(), Response::Leave(response));
        self.take_effects()
    }

    fn leave(
        &mut self,
        now: Now,
        api_version: i16,
        request: &LeaveGroupRequest,
    ) -> Vec<MemberResponse<'static>> {
        let id = GroupId::from(request.group_id.as_str());
        let only =
            [MemberIdentity { member_id: request.member_id.clone(), ..MemberIdentity::default() }];
        let leaving = match api_version {
            ..3 => &only[..],
            _ => request.members.as_slice(),
        };
        let is_empty = self.groups.get(&id).is_none_or(|group| group.state == GroupState::Empty);
        let mut responses = Vec::new();
        for member in leaving {
            let left = self.find_leaving(&id, member);
            if let Ok(member_id) = &left {
                if !is_empty {
                    let trigger =
                        Trigger::new(Cause::MemberLeft).with_reason(member.reason.as_deref());
                    self.record_cause(now, &id, member_id, trigger);
                }
                self.drop_member(&id, member_id);
            }
            responses.push(MemberResponse {
                member_id: member.member_id.clone().into(),
                group_instance_id: member.group_instance_id.clone().map(Into::into),
                error_code: left.err().unwrap_or(ErrorCode::NONE),
            });
        }
        let has_left = responses.iter().any(|it| it.error_code == ErrorCode::NONE);
        if has_left && !is_empty {
            self.prepare_or_complete(now, &id);
        }
        responses
    }

    fn find_leaving(&self, id: &GroupId, member: &MemberIdentity) -> Result<MemberId, ErrorCode> {
        let group = self.groups.get(id).ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        let member_id = member.member_id.as_str();
        let instance_id = member.group_instance_id.as_deref();
        if member_id.is_empty() {
            let current = instance_id.and_then(|it| group.static_members.get(it));
            return current.cloned().ok_or(ErrorCode::UNKNOWN_MEMBER_ID);
        }
        if let Some(pending) = group.pending_joins.get(member_id) {
            return Ok(pending.clone());
        }
        group.validate_member(member_id, instance_id).cloned()
    }

    fn check_leave(&self, request: &LeaveGroupRequest) -> Result<(), ErrorCode> {
        if request.group_id.is_empty() {
            return Err(ErrorCode::INVALID_GROUP_ID);
        }
        self.check_active()
    }
}
