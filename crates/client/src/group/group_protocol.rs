//! The protocol that the members of a classic group use to exchange subscriptions and assignments.
//! The coordinator treats both as opaque bytes. `classic` sends the requests and heartbeats.

use std::collections::BTreeMap;

use bytes::Bytes;
use tokio::time::Instant;

use crate::error::Result;

/// The protocol type, subscriptions and assignor of a [`Member`](super::Member), which has an
/// example.
///
/// The methods run in the member's task, and no heartbeat is sent meanwhile: they must finish well
/// within `session.timeout.ms`. Their futures are dropped when the member leaves.
pub trait GroupProtocol: Send + Sync + 'static {
    /// The protocol type, such as `consumer` or `connect`. All members of a group have the same.
    fn protocol_type(&self) -> &str;

    /// The supported protocols in order of preference, each with this member's subscription. Called
    /// for every join. `generation_id` is that of the current assignment, or -1 without one.
    ///
    /// # Errors
    /// The member retries after any error, and reports those that are not retriable.
    fn protocols(&mut self, generation_id: i32) -> Result<Vec<ProtocolMetadata>>;

    /// Computes the assignment of each member, by member id. Called on the leader only, with the
    /// protocol that the coordinator has selected.
    ///
    /// # Errors
    /// The member rejoins after any error, and reports those that are not retriable.
    fn assign(
        &mut self,
        protocol: &str,
        members: &[MemberSubscription],
    ) -> impl Future<Output = Result<BTreeMap<String, Bytes>>> + Send;

    /// Called instead of [`Self::assign`] on a static leader that restarts while its previous
    /// `assignments` are still in force (KIP-814).
    ///
    /// # Errors
    /// As [`Self::assign`].
    fn resume_leadership(
        &mut self,
        members: &[MemberSubscription],
        assignments: &BTreeMap<String, Bytes>,
    ) -> Result<()> {
        let _ = (members, assignments);
        Ok(())
    }

    /// Whether a restarted static member can use the assignment of its previous process, which the
    /// coordinator returns without a rebalance. If not, the member rejoins once. That starts a
    /// rebalance if it is the leader or its metadata has changed.
    fn can_resume(&self, assignment: &Bytes) -> bool {
        let _ = assignment;
        true
    }

    /// Whether the assignments are out of date, which starts a rebalance. Called on the leader
    /// after each heartbeat.
    fn needs_rebalance(&mut self) -> impl Future<Output = bool> + Send {
        async { false }
    }

    /// Whether the application needs [`Self::record_confirmation`] to be called without gaps. The
    /// member then also sends a heartbeat right after each assignment, and heartbeats on a second
    /// connection while it waits for a rebalance to complete.
    fn needs_confirmations(&self) -> bool {
        false
    }

    /// Called when the response to a request that was sent at `sent_at` proves the membership. An
    /// application can thus stop its work before the coordinator may remove the member.
    fn record_confirmation(&self, confirmation: Confirmation, sent_at: Instant) {
        let _ = (confirmation, sent_at);
    }
}

/// The timeout of a member that the coordinator cannot have started before a request was sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Confirmation {
    /// The session timeout: the coordinator has accepted a heartbeat.
    Alive,
    /// The rebalance timeout: no rebalance was in progress.
    Stable,
}

/// A protocol that a member supports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProtocolMetadata {
    /// The name, such as `range`.
    pub name: String,
    /// The member's subscription in this protocol, including any user data.
    pub metadata: Bytes,
}

/// A member as the leader sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberSubscription {
    /// The id that the coordinator has given it.
    pub member_id: String,
    /// The `group.instance.id` of a static member.
    pub group_instance_id: Option<String>,
    /// Its subscription in the selected protocol.
    pub metadata: Bytes,
}

/// The result of a rebalance for one member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assignment {
    /// The generation of the group.
    pub generation_id: i32,
    /// The selected protocol.
    pub protocol: String,
    /// The member id of the leader.
    pub leader_id: String,
    /// The bytes from the leader's [`GroupProtocol::assign`]. Empty if it left this member out.
    pub data: Bytes,
}
