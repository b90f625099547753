//! The states of a consumer group, which follow from its members and epochs.
//!
//! ```text
//! state        the group
//! Empty        has no members
//! Assigning    waits for a target assignment of its epoch
//! Reconciling  has members that are not there yet
//! Stable       has what the target assignment says
//! ```

use super::ConsumerGroup;
use crate::names::MemberId;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ConsumerGroupState {
    Empty,
    Assigning,
    Reconciling,
    Stable,
}

impl ConsumerGroupState {
    /// The name in responses.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Assigning => "Assigning",
            Self::Reconciling => "Reconciling",
            Self::Stable => "Stable",
        }
    }
}

impl ConsumerGroup {
    /// The group epoch, if the group is stable or empty. The search for an unreconciled member
    /// resumes at `awaited`, so all calls during one epoch together take linear time.
    pub(crate) fn settled_epoch(&self, awaited: &mut Option<MemberId>) -> Option<i32> {
        if self.has_members() && self.epoch > self.target_epoch {
            return None;
        }
        let resumed = awaited.take().into_iter().flat_map(|id| self.members.range(id..));
        let mut members = resumed.chain(&self.members);
        let found = members.find(|(_, member)| !member.current.has_reached(self.target_epoch));
        *awaited = found.map(|(id, _)| id.clone());
        awaited.is_none().then_some(self.epoch)
    }

    pub(crate) fn state(&self) -> ConsumerGroupState {
        if self.members.is_empty() {
            ConsumerGroupState::Empty
        } else if self.epoch > self.target_epoch {
            ConsumerGroupState::Assigning
        } else if self.members.values().all(|it| it.current.has_reached(self.target_epoch)) {
            ConsumerGroupState::Stable
        } else {
            ConsumerGroupState::Reconciling
        }
    }
}
