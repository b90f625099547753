//! The membership of a consumer in its group, in both of Kafka's protocols.
//!
//! krafka has one of its own. It takes the answer to a heartbeat that was under way while the group
//! was joined, which is about the generation before, for the loss of all partitions: nothing is
//! committed, records are read twice, and a member whose id is forgotten keeps its partitions until
//! its session ends.
//!
//! Not the job of this module: reading the partitions ([`crate::consumer`]).

mod assignor;
mod classic;
mod consumer_protocol;
mod coordinator;
mod listener;
mod member;
mod subscription;

pub use assignor::Partitions;
pub use listener::Listener;

pub(crate) use assignor::Assignor;
pub(crate) use coordinator::{
    Coordinator, Identity, KeyType, by_topic, find_coordinator, is_retriable,
};
pub(crate) use member::{GroupProtocol, Member, MemberSettings, PendingEvent, RebalanceEvent};
#[cfg(test)]
pub(crate) use subscription::written_assignment;
