//! Deletes the committed records of repartition topics, which have no retention time.
//!
//! If a log was truncated or its topic recreated, a purge with an old offset would delete unread
//! records. A task withdraws such an offset when it learns of the reset, but the task may first
//! have to process its backlog. Each purge therefore also checks the topic id and the leader epoch.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::Mutex;

use client::admin::Outcomes;
use client::consumer::TopicStamp;
use client::{Admin, TopicPartition, Uuid};
use protocol::Collect;
use protocol::sync::lock;

use crate::task::{Offsets, stamped_topic_id};
use crate::topology::Plan;

/// By topic name. An id is zero if the broker reports none.
type TopicIds = BTreeMap<String, Uuid>;

/// The offsets below which records can be deleted, and have not been deleted yet.
#[derive(Default)]
pub(super) struct Purgeable(Mutex<Offsets>);

impl Purgeable {
    pub(super) fn add(&self, plan: &Plan, committed: Offsets) {
        let topics = &plan.topology.repartition_topics;
        let offsets = committed.into_iter().filter(|(it, _)| topics.contains_key(&it.topic));
        lock(&self.0).extend(offsets);
    }

    /// Withdraws the offset of a partition, also from the checkpoints whose commits are in flight.
    pub(super) fn forget<'a>(
        &self,
        partition: &TopicPartition,
        in_flight: impl IntoIterator<Item = &'a mut Offsets>,
    ) {
        lock(&self.0).remove(partition);
        for offsets in in_flight {
            offsets.remove(partition);
        }
    }

    /// A failure is only logged: the next commit makes up for it.
    pub(super) async fn purge(&self, admin: &Admin, cluster_id: &str) {
        let names: BTreeSet<String> = lock(&self.0).keys().map(|it| it.topic.clone()).collect_set();
        if names.is_empty() {
            return;
        }
        let (names, mut topic_ids) = (Vec::from_iter(names), TopicIds::new());
        for (name, described) in admin.describe_topics(&names).await {
            match described {
                Ok(topic) => _ = topic_ids.insert(name, topic.id),
                Err(error) => {
                    tracing::warn!("Failed to describe topic {name} for a purge: {error}")
                }
            }
        }
        let offsets = self.take(cluster_id, &topic_ids);
        let epoch_ends = admin.epoch_end_offsets(&offsets).await;
        if let Some((partition, Err(error))) = epoch_ends.iter().find(|(_, it)| it.is_err()) {
            tracing::warn!("Failed to validate the offset of {partition} for a purge: {error}");
        }
        let outcomes = admin.delete_records(&untruncated(offsets, &epoch_ends)).await;
        if let Some((partition, Err(error))) = outcomes.iter().find(|(_, it)| it.is_err()) {
            tracing::warn!("Failed to delete the processed records of {partition}: {error}");
        }
    }

    /// Removes the offsets of these topics, and returns them unless their ids are known to differ.
    fn take(&self, cluster_id: &str, topic_ids: &TopicIds) -> Offsets {
        let (mut ends, mut offsets) = (lock(&self.0), BTreeMap::new());
        for (partition, offset) in mem::take(&mut *ends) {
            let id = stamped_topic_id(cluster_id, &partition, &offset);
            match topic_ids.get(&partition.topic) {
                Some(current) if TopicStamp::is_former(id, Some(*current)) => {}
                Some(_) => _ = offsets.insert(partition, offset),
                None => _ = ends.insert(partition, offset),
            }
        }
        offsets
    }
}

/// The offsets that do not lie beyond the end of their leader epoch, if they have one.
fn untruncated(
    offsets: Offsets,
    epoch_ends: &Outcomes<TopicPartition, Option<i64>>,
) -> BTreeMap<TopicPartition, i64> {
    let offsets = offsets.into_iter().map(|(partition, next)| (partition, next.offset));
    let is_valid = |(partition, offset): &(TopicPartition, i64)| {
        epoch_ends.get(partition).is_none_or(|end| matches!(end, Ok(Some(end)) if offset <= end))
    };
    offsets.filter(is_valid).collect_map()
}

#[cfg(test)]
mod tests {
    use client::OffsetAndMetadata;

    use super::*;
    use crate::task::stamped_offset;

    #[test]
    fn no_offset_of_a_replaced_log_is_purged() {
        let [former_id, id] = [1, 2].map(|byte| Uuid::from_bytes([byte; 16]));
        let [truncated, deleted, kept] = [0, 1, 2].map(|index| TopicPartition::new("t", index));
        let offsets = [(&truncated, id), (&deleted, former_id), (&kept, id)];
        let offsets = offsets.map(|(it, id)| (it.clone(), stamped_offset(it, 900, id)));
        let purgeable = Purgeable(Mutex::new(Offsets::from(offsets)));
        let mut in_flight = Offsets::from([(truncated.clone(), OffsetAndMetadata::new(950))]);
        purgeable.forget(&truncated, [&mut in_flight]);
        assert!(in_flight.is_empty());
        assert!(purgeable.take("east", &TopicIds::new()).is_empty());
        let topic_ids = TopicIds::from([("t".to_owned(), id)]);
        assert_eq!(Vec::from_iter(purgeable.take("east", &topic_ids).into_keys()), [kept]);
    }

    #[test]
    fn an_offset_beyond_the_end_of_its_epoch_is_not_purged() {
        let partition = TopicPartition::new("t", 0);
        let is_purged = |end: Option<Option<i64>>| {
            let ends = Outcomes::from_iter(end.map(|end| (partition.clone(), Ok(end))));
            !untruncated(Offsets::from([(partition.clone(), 900.into())]), &ends).is_empty()
        };
        let ends = [None, Some(Some(900)), Some(Some(50)), Some(None)];
        assert_eq!(ends.map(is_purged), [true, true, false, false]);
    }

    #[test]
    fn an_unknown_topic_id_does_not_prevent_a_purge() {
        let (partition, id) = (TopicPartition::new("t", 0), Uuid::from_bytes([1; 16]));
        for (stamped, described) in [(None, id), (Some(id), Uuid::ZERO), (None, Uuid::ZERO)] {
            let next = stamped.map_or_else(|| 7.into(), |id| stamped_offset(&partition, 7, id));
            let purgeable = Purgeable(Mutex::new(Offsets::from([(partition.clone(), next)])));
            let topic_ids = TopicIds::from([("t".to_owned(), described)]);
            assert_eq!(purgeable.take("east", &topic_ids).len(), 1);
        }
    }
}
