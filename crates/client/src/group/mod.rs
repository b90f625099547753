//! Group membership: for consumers in both of Kafka's protocols, for [`streams`] applications, and
//! for any other protocol type.
//!
//! A [`Member`] with a [`GroupProtocol`] takes part in a classic group whose subscriptions and
//! assignments are opaque bytes, as the workers of Kafka Connect do. The consumer's classic
//! protocol is one such implementation.
//!
//! [`crate::consumer`] reads the assigned partitions.

mod assignor;
mod classic;
mod consumer_member;
mod consumer_protocol;
mod coordinator;
mod group_offsets;
mod group_protocol;
mod heartbeats;
mod member;
mod offsets;
mod session;
pub mod streams;
mod subscription;

pub use assignor::{Assignor, Partitions};
pub use group_offsets::GroupOffsets;
pub use group_protocol::{
    Assignment, Confirmation, GroupProtocol, MemberSubscription, ProtocolMetadata,
};
pub use member::Member;
pub use session::MemberEvent;
pub use subscription::{ConsumerAssignment, ConsumerSubscription};

pub(crate) use consumer_member::{ConsumerMember, RebalanceProtocol};
pub(crate) use coordinator::{Coordinator, RETRY_BACKOFF};
pub(crate) use heartbeats::LEAVE;
pub(crate) use offsets::{
    DELETED_TOPIC, Offsets, TopicIds, commit_of, commit_topics, fetched, reported_ids,
};
pub(crate) use session::{MemberSettings, Signal, Standing, finish_before_stop};
#[cfg(test)]
pub(crate) use subscription::encode_assignment;
pub(crate) use subscription::{Subscription, decode_assignment};
