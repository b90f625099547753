//! Log lines about members that a coordinator has removed although they have not left.

use coordinator::{RemovalCause, RemovedMember};
use tracing::info;

pub(super) fn log(members: &[RemovedMember]) {
    for RemovedMember { group, member, client_id, client_host, cause } in members {
        let address = client_host.trim_start_matches('/');
        let why = match cause {
            RemovalCause::Silence => "its session timeout expired without a heartbeat",
            RemovalCause::Delay => "it did not complete a rebalance within its rebalance timeout",
            RemovalCause::Replacement => "another member joined with its group.instance.id",
        };
        // Clients choose these names, which may contain line breaks.
        let (group, member, client_id) = (group.as_str(), member.as_str(), client_id.as_str());
        info!(
            "member {member:?} of group {group:?} is removed: {why}; \
             client {client_id:?} at {address}"
        );
    }
}
