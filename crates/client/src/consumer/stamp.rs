//! A stamp in the metadata of a committed offset, which identifies the offset's topic by its id.
//!
//! Invariant: the stamp's `check` hash is stored with offsets, so its formula must never change.

use protocol::Uuid;

use crate::record::TopicPartition;

/// Ties a committed offset to a topic id, when it is stored in the offset's metadata.
///
/// A broker without OffsetCommit v10 commits by topic name, so an offset of a deleted topic can end
/// up on its successor. [`Consumer::seek_validated`](super::Consumer::seek_validated) with the
/// stamped id then resets the position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct TopicStamp {
    /// The topic that the offset belongs to.
    pub topic_id: Uuid,
    /// A hash of the cluster id, the partition and the offset.
    pub check: i32,
}

impl TopicStamp {
    /// The stamp for an offset of the topic with this id.
    pub fn new(topic_id: Uuid, cluster_id: &str, partition: &TopicPartition, offset: i64) -> Self {
        let TopicPartition { topic, partition } = partition;
        let check = java::hash::string(&format!("{cluster_id} {topic} {partition} {offset}"));
        Self { topic_id, check }
    }

    /// A stamp that was stored with these fields.
    pub const fn from_parts(topic_id: Uuid, check: i32) -> Self {
        Self { topic_id, check }
    }

    /// Whether the id from [`Self::verify`] is known to name a former topic. It is not if the
    /// `current` id is missing or zero: a broker may lag, or report no topic ids. One broker may
    /// also report a stale id, so take `current` from [`crate::Cluster::refresh_confirmed`].
    pub fn is_former(stamped: Option<Uuid>, current: Option<Uuid>) -> bool {
        stamped
            .zip(current)
            .is_some_and(|(stamped, current)| !current.is_zero() && current != stamped)
    }

    /// The topic id, unless the stamp was made for another cluster, partition or offset.
    /// MirrorMaker and other tools copy metadata in this way.
    pub fn verify(self, cluster_id: &str, partition: &TopicPartition, offset: i64) -> Option<Uuid> {
        (self == Self::new(self.topic_id, cluster_id, partition, offset)).then_some(self.topic_id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_is_former_only_if_the_broker_reports_another_id() {
        let [id, other] = [1, 2].map(|id| Some(Uuid::from_u128(id)));
        let is_former = |current| TopicStamp::is_former(id, current);
        assert_eq!([id, None, Some(Uuid::ZERO), other].map(is_former), [false, false, false, true]);
        assert!(!TopicStamp::is_former(None, other));
    }
}
