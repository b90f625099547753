//! Measures the lag of the consumer groups and streams groups that one broker coordinates.
//!
//! A round reads the committed offsets and the ends of their partitions. For each offset before an
//! end, it also finds the first unread batch, because the offsets in between may be transaction
//! markers. The pure module `ledger` turns those facts into figures.
//!
//! Invariants:
//! - A round reads a bounded number of groups without members, and fetches each unread batch only
//!   once. Idle groups therefore cost little, however many there are.
//! - A figure that cannot be measured is omitted, and never reported as 0.

mod ledger;

use std::collections::{BTreeMap, BTreeSet};

use client::admin::{GroupListing, GroupType, OffsetSpec};
use client::{Admin, TopicPartition};
use protocol::Collect;

use crate::first_batches::{self, Position};
use crate::listed_offsets;
use ledger::{Ledger, Reading, Unread};

pub use ledger::{GroupLag, STUCK_MS};

/// The number of groups without members that one round reads.
const IDLE_GROUP_COUNT_MAX: usize = 2000;

type Offsets = BTreeMap<TopicPartition, i64>;

/// The figures of all groups, and what the next round can reuse.
#[derive(Debug, Default)]
pub struct LagWatch {
    ledger: Ledger,
}

impl LagWatch {
    pub fn groups(&self) -> impl Iterator<Item = (&str, &GroupLag)> {
        self.ledger.groups()
    }

    /// Measures the groups that the broker has listed. `now_ms` is on a monotonic clock.
    pub async fn measure(&mut self, admin: &Admin, listed: &[GroupListing], now_ms: u64) {
        let listed = listed.iter().filter(|group| group.group_type != Some(GroupType::Share));
        let listed = listed.map(|group| (group.group_id.as_str(), group)).collect_map();
        let activity = listed.iter().map(|(id, group)| (*id, has_members(group)));
        let due = self.ledger.due(&activity.collect_map(), IDLE_GROUP_COUNT_MAX);
        let committed = admin.list_offsets_of_groups(&due).await;
        let partitions = committed.values().flatten().flat_map(BTreeMap::keys).collect_set();
        let (starts, ends) = tokio::join!(
            offsets(admin, &partitions, OffsetSpec::Earliest),
            offsets(admin, &partitions, OffsetSpec::Latest)
        );
        let mut readings = BTreeMap::new();
        for (id, offsets) in committed {
            let offsets =
                offsets.into_iter().flatten().filter(|(_, committed)| committed.offset >= 0);
            let partitions = offsets.map(|(partition, committed)| {
                let range = starts.get(&partition).zip(ends.get(&partition));
                let reading =
                    Reading::new(committed.offset, range.map(|(start, end)| *start..*end));
                (partition, reading)
            });
            let partitions = partitions.collect_map();
            readings.insert(id, partitions);
        }
        readings.iter_mut().for_each(|(id, partitions)| self.ledger.recall(id, partitions));
        // A search returns only some of many positions, so the groups with members come first.
        for is_active in [true, false] {
            let of_kind =
                readings.iter_mut().filter(|(id, _)| has_members(listed[id.as_str()]) == is_active);
            find_unread(admin, of_kind.flat_map(|(_, partitions)| partitions).collect()).await;
        }
        let behind =
            readings.iter().filter(|(_, partitions)| partitions.values().any(Reading::is_behind));
        let behind = behind.map(|(id, _)| listed[id.as_str()]).filter(|group| has_members(group));
        let assigned = assigned_topics(admin, &Vec::from_iter(behind)).await;
        for (id, partitions) in readings {
            let topics = assigned.get(&id);
            self.ledger.record(id, partitions, topics, now_ms);
        }
    }
}

/// Whether a group has members that should be reading.
pub fn has_members(group: &GroupListing) -> bool {
    !matches!(group.state.as_deref(), None | Some("Empty" | "Dead"))
}

async fn offsets(
    admin: &Admin,
    partitions: &BTreeSet<&TopicPartition>,
    spec: OffsetSpec,
) -> Offsets {
    let listed = listed_offsets::list(admin, partitions.iter().copied(), spec).await.into_iter();
    listed.filter_map(|(partition, offset)| Some((partition, offset.ok()??))).collect_map()
}

/// Fills in the first unread batch of the readings that lack it.
async fn find_unread(admin: &Admin, mut readings: Vec<(&TopicPartition, &mut Reading)>) {
    let mut positions = BTreeMap::<_, Vec<_>>::new();
    for (index, (partition, reading)) in readings.iter().enumerate() {
        if let Some(offset) = reading.offset_to_search() {
            positions
                .entry((*partition).clone())
                .or_default()
                .push(Position { reader: index, offset });
        }
    }
    let metadata = admin.cluster().metadata();
    let leader_of =
        |partition: &TopicPartition| metadata.leader(&partition.topic, partition.partition);
    let (found, _) = first_batches::find(admin, positions, leader_of).await;
    for (_, index, batch) in found {
        readings[index].1.unread = match batch {
            None => Unread::Nothing,
            Some(batch) => batch.timestamp_ms.map_or(Unread::Unknown, Unread::Since),
        };
    }
}

/// Returns the topics that are assigned to the members of each group. A group keeps its offsets
/// for a topic that it no longer reads, and is not stuck there.
async fn assigned_topics(
    admin: &Admin,
    groups: &[&GroupListing],
) -> BTreeMap<String, BTreeSet<String>> {
    let ids = |is_streams: bool| {
        let of_kind =
            groups.iter().filter(|it| (it.group_type == Some(GroupType::Streams)) == is_streams);
        Vec::from_iter(of_kind.map(|group| group.group_id.clone()))
    };
    let (consumers, streams) = (ids(false), ids(true));
    let (consumers, streams) = tokio::join!(
        admin.describe_consumer_groups(&consumers),
        admin.describe_streams_groups(&streams)
    );
    let described = consumers.into_iter().chain(streams);
    described
        .filter_map(|(id, group)| Some((id, crate::groups::assigned_topics(group.ok()?))))
        .collect_map()
}
