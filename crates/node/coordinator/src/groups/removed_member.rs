//! Members that a coordinator has removed although they have not left, for the log of its node.

use crate::names::{GroupId, MemberId};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RemovedMember {
    pub group: GroupId,
    pub member: MemberId,
    /// The client id of the request with which it has joined.
    pub client_id: String,
    /// The address that it has joined from, in Java's form.
    pub client_host: String,
    pub cause: RemovalCause,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RemovalCause {
    /// No heartbeat has come for the time of a session.
    Silence,
    /// It has not taken its next step in a rebalance within its rebalance timeout.
    Delay,
    /// Another process has joined with its instance id (KIP-345).
    Replacement,
}
