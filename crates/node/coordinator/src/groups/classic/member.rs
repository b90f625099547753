//! One member of a classic group.

use protocol::generated::describe_groups_response::DescribedGroupMember;
use protocol::generated::group::group_metadata_value::MemberMetadata;
use protocol::generated::join_group_response::JoinGroupResponseMember;

use crate::groups::classic::member_details::{MemberDetails, MemberProtocol, Timeouts};
use crate::groups::response::Waiter;
use crate::names::MemberId;

/// A member. Only the fields of the group's record outlive the coordinator.
#[derive(Debug)]
pub(crate) struct Member {
    pub(crate) id: MemberId,
    pub(crate) instance_id: Option<String>,
    pub(crate) details: MemberDetails,
    pub(crate) assignment: Vec<u8>,
    /// The first join is not answered yet: the member expires even while it waits.
    pub(crate) is_new: bool,
    pub(crate) awaiting_join: Option<Waiter>,
    pub(crate) awaiting_sync: Option<Waiter>,
}

impl Member {
    /// The member in the group's record, with only the chosen protocol.
    pub(crate) fn from_record(stored: &MemberMetadata, protocol: &str) -> Self {
        let session_ms = stored.session_timeout;
        let rebalance_ms = match stored.rebalance_timeout {
            -1 => session_ms,
            rebalance_ms => rebalance_ms,
        };
        Self {
            id: stored.member_id.as_str().into(),
            instance_id: stored.group_instance_id.clone(),
            details: MemberDetails {
                client_id: stored.client_id.clone(),
                client_host: stored.client_host.clone(),
                timeouts: Timeouts { session_ms, rebalance_ms },
                protocols: vec![MemberProtocol {
                    name: protocol.to_owned(),
                    metadata: stored.subscription.clone(),
                }],
            },
            assignment: stored.assignment.clone(),
            is_new: false,
            awaiting_join: None,
            awaiting_sync: None,
        }
    }

    /// Whether the member needs no heartbeat because it waits for an answer.
    pub(crate) const fn has_satisfied_heartbeat(&self) -> bool {
        !self.is_new && (self.awaiting_join.is_some() || self.awaiting_sync.is_some())
    }

    /// Its metadata for a protocol; empty when it does not support it.
    pub(crate) fn metadata(&self, protocol: Option<&str>) -> &[u8] {
        let mut offered = self.details.protocols.iter();
        let offered = offered.find(|offered| Some(offered.name.as_str()) == protocol);
        offered.map_or(&[], |offered| offered.metadata.as_slice())
    }

    pub(crate) fn to_record(&self, protocol: Option<&str>, assignment: Vec<u8>) -> MemberMetadata {
        MemberMetadata {
            member_id: self.id.as_str().to_owned(),
            group_instance_id: self.instance_id.clone(),
            client_id: self.details.client_id.clone(),
            client_host: self.details.client_host.clone(),
            rebalance_timeout: self.details.timeouts.rebalance_ms,
            session_timeout: self.details.timeouts.session_ms,
            subscription: self.metadata(protocol).to_vec(),
            assignment,
        }
    }

    pub(crate) fn to_join_response(
        &self,
        protocol: Option<&str>,
    ) -> JoinGroupResponseMember<'static> {
        JoinGroupResponseMember {
            member_id: self.id.as_str().to_owned().into(),
            group_instance_id: self.instance_id.clone().map(Into::into),
            metadata: self.metadata(protocol).to_vec().into(),
        }
    }

    pub(crate) fn describe(&self, protocol: Option<&str>) -> DescribedGroupMember<'static> {
        DescribedGroupMember {
            member_id: self.id.as_str().to_owned().into(),
            group_instance_id: self.instance_id.clone().map(Into::into),
            client_id: self.details.client_id.clone().into(),
            client_host: self.details.client_host.clone().into(),
            member_metadata: self.metadata(protocol).to_vec().into(),
            member_assignment: self.assignment.clone().into(),
        }
    }
}
