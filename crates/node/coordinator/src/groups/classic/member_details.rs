//! The part of a member that each of its joins says anew.

use std::collections::BTreeSet;

use protocol::generated::join_group_request::{JoinGroupRequest, JoinGroupRequestProtocol};

use crate::groups::removed_member::{RemovalCause, RemovedMember};
use crate::names::{GroupId, MemberId};

/// A description of the process that has joined last; a static member may have had others.
#[derive(Debug, Clone)]
pub(crate) struct MemberDetails {
    pub(crate) client_id: String,
    pub(crate) client_host: String,
    pub(crate) timeouts: Timeouts,
    /// In the member's order of preference.
    pub(crate) protocols: Vec<MemberProtocol>,
}

/// An assignment protocol of a member, with the metadata for the leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MemberProtocol {
    pub(crate) name: String,
    pub(crate) metadata: Vec<u8>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Timeouts {
    pub(crate) session_ms: i32,
    pub(crate) rebalance_ms: i32,
}

impl MemberDetails {
    /// The report that the member is removed.
    pub(crate) fn removed(
        &self,
        group: &GroupId,
        member: &MemberId,
        cause: RemovalCause,
    ) -> RemovedMember {
        RemovedMember {
            group: group.clone(),
            member: member.clone(),
            client_id: self.client_id.clone(),
            client_host: self.client_host.clone(),
            cause,
        }
    }
}

impl Timeouts {
    /// Version 0 has no rebalance timeout: the session timeout counts for both.
    pub(crate) fn of_request(request: &JoinGroupRequest, api_version: i16) -> Self {
        let session_ms = request.session_timeout_ms;
        let rebalance_ms = match api_version {
            0 => session_ms,
            _ => request.rebalance_timeout_ms,
        };
        Self { session_ms, rebalance_ms }
    }

    pub(crate) fn session_ms(self) -> u64 {
        u64::try_from(self.session_ms).unwrap_or(0)
    }

    pub(crate) fn rebalance_ms(self) -> u64 {
        u64::try_from(self.rebalance_ms).unwrap_or(0)
    }
}

/// The protocols of a request, without repeated names.
pub(crate) fn protocols_of(offered: &[JoinGroupRequestProtocol]) -> Vec<MemberProtocol> {
    let mut seen = BTreeSet::new();
    offered
        .iter()
        .filter(|protocol| seen.insert(protocol.name.as_str()))
        .map(|protocol| MemberProtocol {
            name: protocol.name.clone(),
            metadata: protocol.metadata.clone(),
        })
        .collect()
}
