//! LeaveGroup (key 13), versions 0 to 5: members leave a classic group at once instead of timing
//! out.
//!
//! - Up to version 2 one member leaves, whose error is that of the response; from 3 on several do,
//!   by id or by instance id (KIP-345).

use coordinator::{Caller, Coordinator, Effects};
use protocol::ErrorCode;
use protocol::generated::{LeaveGroupRequest, LeaveGroupResponse};
use protocol::time::Now;

use super::coordinated::GroupRequest;

impl GroupRequest for LeaveGroupRequest {
    type Response = LeaveGroupResponse<'static>;

    fn group_id(&self) -> &str {
        &self.group_id
    }

    fn apply(
        &self,
        coordinator: &mut Coordinator,
        now: Now,
        caller: &Caller<'_>,
        _: u128,
    ) -> Effects {
        coordinator.handle_leave(now, caller, self)
    }

    fn refusal(error_code: ErrorCode, _: i16) -> Self::Response {
        LeaveGroupResponse { error_code, ..LeaveGroupResponse::default() }
    }

    fn throttle_time_ms(response: &mut Self::Response) -> &mut i32 {
        &mut response.throttle_time_ms
    }
}
