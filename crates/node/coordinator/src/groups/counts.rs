//! Numbers of groups and offsets of a partition, for metrics.

use protocol::ErrorCode;

use crate::groups::classic::state::GroupState;
use crate::groups::consumer::state::ConsumerGroupState;
use crate::groups::coordinator::Coordinator;

pub const STREAMS_GROUP_STATES: [&str; 5] =
    ["Empty", "NotReady", "Assigning", "Reconciling", "Stable"];

/// Classic groups by state, those that only commit offsets among them; other groups; offsets.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct GroupCounts {
    pub empty: u64,
    pub preparing_rebalance: u64,
    pub completing_rebalance: u64,
    pub stable: u64,
    pub consumer_groups: ConsumerGroupCounts,
    pub share_groups: ShareGroupCounts,
    /// In the order of [`STREAMS_GROUP_STATES`].
    pub streams_groups: [u64; STREAMS_GROUP_STATES.len()],
    /// Committed offsets, outside of open transactions.
    pub offsets: u64,
}

/// Consumer groups (KIP-848) by state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ConsumerGroupCounts {
    pub empty: u64,
    pub assigning: u64,
    pub reconciling: u64,
    pub stable: u64,
}

/// Share groups (KIP-932) by state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ShareGroupCounts {
    pub empty: u64,
    pub stable: u64,
}

impl GroupCounts {
    /// Classic groups in all states.
    #[must_use]
    pub const fn groups(&self) -> u64 {
        self.empty + self.preparing_rebalance + self.completing_rebalance + self.stable
    }

    /// The sum of both.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        Self {
            empty: self.empty + other.empty,
            preparing_rebalance: self.preparing_rebalance + other.preparing_rebalance,
            completing_rebalance: self.completing_rebalance + other.completing_rebalance,
            stable: self.stable + other.stable,
            consumer_groups: self.consumer_groups.plus(other.consumer_groups),
            share_groups: ShareGroupCounts {
                empty: self.share_groups.empty + other.share_groups.empty,
                stable: self.share_groups.stable + other.share_groups.stable,
            },
            streams_groups: std::array::from_fn(|it| {
                self.streams_groups[it] + other.streams_groups[it]
            }),
            offsets: self.offsets + other.offsets,
        }
    }
}

impl ConsumerGroupCounts {
    /// Groups in all states.
    #[must_use]
    pub const fn groups(&self) -> u64 {
        self.empty + self.assigning + self.reconciling + self.stable
    }

    const fn plus(self, other: Self) -> Self {
        Self {
            empty: self.empty + other.empty,
            assigning: self.assigning + other.assigning,
            reconciling: self.reconciling + other.reconciling,
            stable: self.stable + other.stable,
        }
    }
}

impl Coordinator {
    /// Counts groups and offsets; takes time in proportion to the groups.
    ///
    /// # Errors
    /// When the partition is being loaded, or is not served any more.
    pub fn counts(&self) -> Result<GroupCounts, ErrorCode> {
        self.check_active()?;
        let mut counts = GroupCounts {
            offsets: self.committed.offsets.count() as u64,
            ..GroupCounts::default()
        };
        for group in self.groups.values() {
            let of_state = match group.state() {
                GroupState::Empty => &mut counts.empty,
                GroupState::PreparingRebalance => &mut counts.preparing_rebalance,
                GroupState::CompletingRebalance => &mut counts.completing_rebalance,
                GroupState::Stable => &mut counts.stable,
                // No group is kept in this state.
                GroupState::Dead => continue,
            };
            *of_state += 1;
        }
        for group in self.committed.consumer_groups() {
            *match group.state() {
                ConsumerGroupState::Empty => &mut counts.consumer_groups.empty,
                ConsumerGroupState::Assigning => &mut counts.consumer_groups.assigning,
                ConsumerGroupState::Reconciling => &mut counts.consumer_groups.reconciling,
                ConsumerGroupState::Stable => &mut counts.consumer_groups.stable,
            } += 1;
        }
        for group in self.committed.share_groups.values() {
            let ShareGroupCounts { empty, stable } = &mut counts.share_groups;
            *if group.has_members() { stable } else { empty } += 1;
        }
        for state in self.committed.streams_groups.values().map(|group| group.state_name()) {
            for (count, name) in counts.streams_groups.iter_mut().zip(STREAMS_GROUP_STATES) {
                *count += u64::from(name == state);
            }
        }
        Ok(counts)
    }
}
