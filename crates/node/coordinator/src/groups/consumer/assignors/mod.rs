//! The assignors of consumer groups (KIP-848): which member is to have which partitions.
//!
//! Not the job of this module: moving partitions from one member to another, which
//! `consumer::reconcile` does.
//!
//! Invariants:
//! - Each partition of a topic that has subscribers goes to exactly one of them.
//! - The same input gives the same assignment.

mod range;
#[cfg(test)]
mod tests;
mod uniform;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use protocol::Uuid;

use crate::groups::topic_partition::PartitionSet;
use crate::names::MemberId;

/// An assignor that members can choose by its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ServerAssignor {
    /// The same number of partitions for each member, and as few moves as possible.
    Uniform,
    /// Consecutive partitions of each topic, so that members have the same ones of all topics.
    Range,
}

/// The members of a group and the topics that at least one of them has subscribed to.
#[derive(Debug)]
pub(crate) struct Subscriptions<'a> {
    /// Numbers of partitions.
    pub(crate) topics: BTreeMap<Uuid, i32>,
    pub(crate) members: BTreeMap<&'a MemberId, Subscriber<'a>>,
}

#[derive(Debug)]
pub(crate) struct Subscriber<'a> {
    pub(crate) instance_id: Option<&'a str>,
    /// Only topics that exist.
    pub(crate) topics: Arc<BTreeSet<Uuid>>,
    /// The partitions that the member was to have before.
    pub(crate) assigned: &'a PartitionSet,
}

/// The partitions of each member; members without partitions may be missing.
pub(crate) type Assignment = BTreeMap<MemberId, PartitionSet>;

impl ServerAssignor {
    /// The name in configuration and requests.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Range => "range",
        }
    }

    pub(crate) fn assign(self, subscriptions: &Subscriptions<'_>) -> Assignment {
        match self {
            Self::Uniform => uniform::assign(subscriptions),
            Self::Range => range::assign(subscriptions),
        }
    }
}
