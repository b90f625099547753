//! Collects the position of each group in each partition: the committed offset of a group with
//! members, or the start offset of a share group.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::admin::{GroupListing, GroupType};
use client::probe::{Probe, join_all};
use client::{Address, Error, TopicPartition};
use protocol::generated::DescribeShareGroupOffsetsRequest;
use protocol::generated::describe_share_group_offsets_request as offsets_request;
use protocol::{Collect, ErrorCode};

use super::{Check, Offsets, retain};
use crate::first_batches;
use crate::group_lag::has_members;
use crate::groups::assigned_topics;

pub(super) type Positions = BTreeMap<TopicPartition, Vec<Position>>;

pub(super) type Position = first_batches::Position<Arc<Group>>;

pub(super) struct Group {
    pub(super) id: String,
    kind: Kind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// A group of consumers, with either protocol.
    Consumer,
    Streams,
    Share,
}

impl Check<'_> {
    pub(super) async fn positions(&mut self) -> Positions {
        let brokers = self.snapshot.reports.iter().filter(|(_, report)| report.is_ok());
        let brokers = Vec::from_iter(brokers.map(|(id, _)| *id));
        let (mut kinds, mut share_requests) = (BTreeMap::new(), Vec::new());
        for (broker_id, listed) in self.admin.list_groups_of(&brokers).await {
            let listed = self.succeeded(listed).into_iter().flatten();
            let listed =
                Vec::from_iter(listed.filter_map(|it| Some((Kind::of(&it)?, it.group_id))));
            let shares = listed.iter().filter(|(kind, _)| *kind == Kind::Share);
            let shares = Vec::from_iter(shares.map(|(_, id)| id.clone()));
            if let Some(address) = self.responding_address(broker_id).filter(|_| !shares.is_empty())
            {
                share_requests.push(start_offsets(self.probe, address, shares));
            }
            kinds.extend(listed.into_iter().map(|(kind, id)| (id, kind)));
        }
        let committers = kinds.iter().filter(|(_, kind)| **kind != Kind::Share);
        let committers = Vec::from_iter(committers.map(|(id, _)| id.clone()));
        let (committed, started) =
            tokio::join!(self.admin.list_offsets_of_groups(&committers), join_all(share_requests));
        let mut groups = Vec::from_iter(committed.into_iter().map(|(id, offsets)| {
            let offsets = offsets.map(|all| all.into_iter().map(|(key, it)| (key, it.offset)));
            (id, offsets.map(Collect::collect_map))
        }));
        groups.extend(started.into_iter().filter_map(|it| self.succeeded(it)).flatten());
        let mut positions = Positions::new();
        for (id, offsets) in groups {
            let (Some(offsets), Some(&kind)) = (self.succeeded(offsets), kinds.get(&id)) else {
                continue;
            };
            let group = Arc::new(Group { id, kind });
            for (partition, offset) in offsets {
                if offset >= 0 && self.responding_leader(&partition).is_some() {
                    let position = Position { reader: Arc::clone(&group), offset };
                    positions.entry(partition).or_default().push(position);
                }
            }
        }
        positions
    }

    /// Keeps the positions of share groups, and the positions in topics that a member of the group
    /// reads.
    pub(super) async fn retain_assigned(&mut self, positions: &mut Positions) {
        let ids = |kind: Kind| {
            let groups = positions.values().flatten().filter(|it| it.reader.kind == kind);
            Vec::from_iter(groups.map(|it| it.reader.id.clone()).collect_set())
        };
        let (consumers, streams) = (ids(Kind::Consumer), ids(Kind::Streams));
        let (mut described, streams) = tokio::join!(
            self.admin.describe_consumer_groups(&consumers),
            self.admin.describe_streams_groups(&streams)
        );
        described.extend(streams);
        let mut topics = BTreeMap::<String, BTreeSet<String>>::new();
        for (id, group) in described {
            topics.insert(id, self.succeeded(group).map(assigned_topics).unwrap_or_default());
        }
        retain(positions, |partition, Position { reader: group, .. }| {
            // A classic group shows no assignments while it rebalances. A group that is stuck in
            // rebalances reads nothing, so all of its positions count.
            let reads =
                |topics: &BTreeSet<_>| topics.is_empty() || topics.contains(&partition.topic);
            group.kind == Kind::Share || topics.get(&group.id).is_some_and(reads)
        });
    }
}

impl Kind {
    /// Returns `None` for a group that the check does not cover.
    fn of(group: &GroupListing) -> Option<Self> {
        let has_members = has_members(group);
        match group.group_type {
            Some(GroupType::Share) => Some(Self::Share),
            Some(GroupType::Streams) => has_members.then_some(Self::Streams),
            _ => (has_members && group.protocol_type == "consumer").then_some(Self::Consumer),
        }
    }
}

/// Requests the start offsets of several share groups from their coordinator.
async fn start_offsets(
    probe: &Probe,
    address: &Address,
    ids: Vec<String>,
) -> anyhow::Result<Vec<(String, client::Result<Offsets>)>> {
    let groups = ids.into_iter().map(|id| offsets_request::DescribeShareGroupOffsetsRequestGroup {
        group_id: id.into(),
        topics: None,
        only_windows: false,
    });
    let request = DescribeShareGroupOffsetsRequest { groups: groups.collect() };
    let response = probe.send(address, &request).await?;
    let groups = response.decode()?.groups.into_iter().map(|group| {
        let mut offsets = Offsets::new();
        for topic in &group.topics {
            for it in topic.partitions.iter().filter(|it| it.error_code == ErrorCode::NONE) {
                let partition = TopicPartition::new(&*topic.topic_name, it.partition_index);
                offsets.insert(partition, it.start_offset);
            }
        }
        let checked = Error::check(group.error_code, group.error_message.as_deref());
        (group.group_id.into_owned(), checked.map(|()| offsets))
    });
    Ok(groups.collect())
}
