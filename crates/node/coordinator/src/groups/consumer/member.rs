//! A member of a consumer group: what it says about itself, and its assignment.

use std::sync::Arc;

use protocol::generated::group::consumer_group_current_member_assignment_value::TopicPartitions;
use protocol::generated::group::consumer_group_member_metadata_value::ClassicMemberMetadata;
use protocol::generated::group::{
    ConsumerGroupCurrentMemberAssignmentValue, ConsumerGroupMemberMetadataValue,
};

use super::subscription::Subscription;
use crate::groups::topic_partition::{PartitionEpochs, TopicIdPartition, indexes_by_topic};

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Member {
    /// The last description; topics are sorted.
    pub(crate) details: Arc<ConsumerGroupMemberMetadataValue>,
    /// The subscription in these details; none before the first record of them.
    pub(super) subscription: Option<Arc<Subscription>>,
    pub(crate) current: Arc<CurrentAssignment>,
}

/// The way of a member to its target assignment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CurrentAssignment {
    /// The group epoch that the member has reached.
    pub(crate) epoch: i32,
    /// The epoch before, which the member still sends when it has missed the last response.
    pub(crate) previous_epoch: i32,
    pub(crate) state: MemberState,
    /// The partitions that the member may read.
    pub(crate) assigned: PartitionEpochs,
    /// The partitions that the member was told to give up and may still read.
    pub(crate) revoking: PartitionEpochs,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum MemberState {
    /// The member has what its epoch is to give it.
    Stable,
    /// The member has to give up partitions before it gets others.
    Revoking,
    /// The member waits for partitions that others have to give up.
    Awaiting,
    /// A state of a later version of Kafka.
    Unknown(i8),
}

impl Member {
    /// The regular expression that the member subscribes with; empty if it has none.
    pub(crate) fn pattern(&self) -> &str {
        self.subscription.as_ref().map_or("", |subscription| &subscription.pattern)
    }

    /// The protocols of a member of the classic protocol. Records without that field, which Kafka
    /// wrote before 3.8, decode to one without any.
    pub(crate) fn classic(&self) -> Option<&ClassicMemberMetadata> {
        let classic = self.details.classic_member_metadata.as_ref();
        classic.filter(|classic| !classic.supported_protocols.is_empty())
    }

    pub(crate) fn uses_classic_protocol(&self) -> bool {
        self.classic().is_some()
    }
}

/// A member before its first record.
impl Default for Member {
    fn default() -> Self {
        let details = ConsumerGroupMemberMetadataValue {
            instance_id: None,
            rack_id: None,
            client_id: String::new(),
            client_host: String::new(),
            subscribed_topic_names: Vec::new(),
            subscribed_topic_regex: Some(String::new()),
            rebalance_timeout_ms: -1,
            server_assignor: None,
            classic_member_metadata: None,
        };
        Self { details: Arc::new(details), subscription: None, current: Arc::default() }
    }
}

impl Default for CurrentAssignment {
    fn default() -> Self {
        Self {
            epoch: 0,
            previous_epoch: -1,
            state: MemberState::Stable,
            assigned: PartitionEpochs::new(),
            revoking: PartitionEpochs::new(),
        }
    }
}

impl CurrentAssignment {
    /// The epoch of a static member that is away and will come back.
    pub(crate) const AWAY_EPOCH: i32 = -2;

    pub(crate) fn from_record(value: &ConsumerGroupCurrentMemberAssignmentValue) -> Self {
        Self {
            epoch: value.member_epoch,
            previous_epoch: value.previous_member_epoch,
            state: MemberState::from_code(value.state),
            assigned: with_epochs(&value.assigned_partitions, value.member_epoch),
            revoking: with_epochs(&value.partitions_pending_revocation, value.member_epoch),
        }
    }

    pub(crate) fn to_record(&self) -> ConsumerGroupCurrentMemberAssignmentValue {
        ConsumerGroupCurrentMemberAssignmentValue {
            member_epoch: self.epoch,
            previous_member_epoch: self.previous_epoch,
            state: self.state.code(),
            assigned_partitions: to_topic_partitions(&self.assigned),
            partitions_pending_revocation: to_topic_partitions(&self.revoking),
        }
    }

    /// The partitions that nobody else may read.
    pub(crate) fn owned(&self) -> impl Iterator<Item = &TopicIdPartition> {
        self.assigned.keys().chain(self.revoking.keys())
    }

    pub(crate) fn has_reached(&self, target_epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == target_epoch
    }
}

impl MemberState {
    const fn from_code(code: i8) -> Self {
        match code {
            0 => Self::Stable,
            1 => Self::Revoking,
            2 => Self::Awaiting,
            code => Self::Unknown(code),
        }
    }

    const fn code(self) -> i8 {
        match self {
            Self::Stable => 0,
            Self::Revoking => 1,
            Self::Awaiting => 2,
            Self::Unknown(code) => code,
        }
    }
}

/// Records of Kafka before 4.3 have no epochs of partitions: that of the member counts.
fn with_epochs(topics: &[TopicPartitions], member_epoch: i32) -> PartitionEpochs {
    let mut partitions = PartitionEpochs::new();
    for topic in topics {
        let epochs = topic.assignment_epochs.as_deref().unwrap_or(&[]);
        let epochs = epochs.iter().filter(|_| epochs.len() == topic.partitions.len());
        let epochs = epochs.copied().chain(std::iter::repeat(member_epoch.max(0)));
        let each = topic.partitions.iter().zip(epochs);
        partitions.extend(each.map(|(partition, epoch)| {
            (TopicIdPartition { topic_id: topic.topic_id, partition: *partition }, epoch)
        }));
    }
    partitions
}

fn to_topic_partitions(partitions: &PartitionEpochs) -> Vec<TopicPartitions> {
    let topics = indexes_by_topic(partitions.keys()).into_iter();
    let topics = topics.map(|(topic_id, numbers)| {
        let epochs = numbers.iter().map(|partition| {
            let each = TopicIdPartition { topic_id, partition: *partition };
            partitions.get(&each).copied().unwrap_or(0)
        });
        let assignment_epochs = Some(epochs.collect());
        TopicPartitions { topic_id, partitions: numbers, assignment_epochs }
    });
    topics.collect()
}
