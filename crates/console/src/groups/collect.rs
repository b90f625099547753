//! The requests of a poll. Brokers are queried concurrently, and one that fails leaves a gap.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use client::admin::{ConsumerGroupDescription, GroupListing, GroupType};
use client::probe::join_all;
use client::{Admin, OffsetAndMetadata, TopicPartition};
use futures_util::{StreamExt, TryStreamExt, stream};
use inspection::{Topology, indexes_by_topic};
use protocol::Collect;
use protocol::sync::lock;
use protocol::topic_names::CONSUMER_OFFSETS;

use super::descriptions::describe_groups;
use super::positions::Positions;
use crate::cluster::{Clients, Gap, Offsets};
use crate::error::Result;
use crate::lag::Lag;

/// The groups in one request, which bounds the size of its response.
const REQUEST_GROUP_COUNT_MAX: usize = 250;
/// The requests in flight to one coordinator, which share their round trips.
const IN_FLIGHT_COUNT_MAX: usize = 4;

/// A group in the list.
pub(crate) struct Group {
    pub listing: GroupListing,
    /// None if the group could not be described.
    pub member_count: Option<usize>,
    /// The lag in each topic that is assigned or has a commit; none while a leader is unavailable.
    pub topics: Vec<(String, Option<Lag>)>,
    /// Dropped at the end of the poll.
    pub(super) positions: Positions,
}

impl Group {
    pub(crate) fn lag(&self) -> Option<Lag> {
        Lag::total(self.topics.iter().map(|(_, lag)| *lag))
    }

    pub(crate) fn topic_names(&self) -> impl Iterator<Item = &str> {
        self.topics.iter().map(|(name, _)| name.as_str())
    }
}

/// All groups with their committed offsets, ordered by id.
pub(super) async fn groups(
    clients: &Clients,
    topology: &Topology,
    gaps: &mut Vec<Gap>,
) -> Vec<Group> {
    let (mut requests, mut groups) = (Vec::new(), Vec::new());
    for (id, address) in topology.unfenced() {
        let listing = coordinated_by(&clients.admin, topology, id);
        requests.push(async move { (id, clients.while_responding(address, listing).await) });
    }
    for (id, response) in join_all(requests).await {
        match response {
            Ok(coordinated) => groups.extend(coordinated),
            Err(error) => gaps.push(Gap::new(id, format!("list groups: {error}"))),
        }
    }
    let offline = topology
        .partitions
        .iter()
        .filter(|(it, state)| it.topic == CONSUMER_OFFSETS && state.leader.is_none());
    let hosts: BTreeSet<i32> = offline.flat_map(|(_, state)| state.replicas.clone()).collect_set();
    gaps.extend(hosts.into_iter().map(|id| Gap::new(id, "its groups have no coordinator")));
    groups.sort_unstable_by(|a, b| a.listing.group_id.cmp(&b.listing.group_id));
    // While a coordinator moves, two brokers may list its groups.
    groups.dedup_by(|a, b| a.listing.group_id == b.listing.group_id);
    groups
}

/// The offsets of those partitions whose leader responds.
pub(super) async fn offsets(
    clients: &Clients,
    topology: &Topology,
    partitions: &BTreeSet<&TopicPartition>,
    gaps: &mut Vec<Gap>,
) -> BTreeMap<TopicPartition, Offsets> {
    let mut led = BTreeMap::<_, Vec<_>>::new();
    for &partition in partitions {
        let leader = topology.partitions.get(partition).and_then(|state| state.leader);
        led.entry(leader).or_default().push(partition);
    }
    let (mut requests, mut offsets) = (Vec::new(), BTreeMap::new());
    for (id, address) in topology.unfenced() {
        if let Some(topics) = led.remove(&Some(id)).map(indexes_by_topic) {
            requests.push(async move { (id, Offsets::list(clients, address, &topics).await) });
        }
    }
    for (id, response) in join_all(requests).await {
        match response {
            Ok(listed) => offsets.extend(listed),
            Err(error) => gaps.push(Gap::new(id, format!("list offsets: {error}"))),
        }
    }
    offsets
}

/// The positions of a group, from the responses of its coordinator.
pub(super) fn positions(
    committed: BTreeMap<TopicPartition, OffsetAndMetadata>,
    description: Option<&ConsumerGroupDescription>,
    topology: &Topology,
    names: &mut BTreeSet<Arc<TopicPartition>>,
) -> Positions {
    let committed = committed.into_iter().map(|(partition, it)| (partition, it.offset));
    let members = description.into_iter().flat_map(|group| &group.members);
    let assigned = members.flat_map(|member| member.assignment.iter().flatten());
    Positions::of(committed, assigned, topology, names)
}

async fn coordinated_by(admin: &Admin, topology: &Topology, id: i32) -> Result<Vec<Group>> {
    let listed = admin.list_groups_of(&[id]).await.remove(&id).transpose()?.unwrap_or_default();
    let groups = listed.into_iter().map(|listing| Group {
        member_count: (listing.state.as_deref() == Some("Empty")).then_some(0),
        listing,
        topics: Vec::new(),
        positions: Positions::default(),
    });
    let (mut groups, names, mut requests) = (Vec::from_iter(groups), Mutex::default(), Vec::new());
    for groups in groups.chunks_mut(REQUEST_GROUP_COUNT_MAX) {
        requests.push(describe(admin, topology, groups, &names));
    }
    stream::iter(requests).buffer_unordered(IN_FLIGHT_COUNT_MAX).try_collect::<()>().await?;
    Ok(groups)
}

/// Adds the committed offsets and the members.
async fn describe(
    admin: &Admin,
    topology: &Topology,
    groups: &mut [Group],
    names: &Mutex<BTreeSet<Arc<TopicPartition>>>,
) -> client::Result<()> {
    let all = ids(groups, |group| group.listing.group_type != Some(GroupType::Share));
    let mut committed = admin.list_offsets_of_groups(&all).await;
    let active = ids(groups, |group| group.member_count.is_none());
    let mut described = describe_groups(admin, &active).await;
    for group in groups {
        let id = &group.listing.group_id;
        let (offsets, description) = (known(committed.remove(id))?, known(described.remove(id))?);
        if let Some(description) = &description {
            group.member_count = Some(description.members.len());
        }
        if let Some(offsets) = offsets {
            group.positions = positions(offsets, description.as_ref(), topology, &mut lock(names));
        } else if group.listing.group_type == Some(GroupType::Share)
            && let Some(offsets) = known(Some(admin.list_share_group_offsets(id).await))?
        {
            group.positions = Positions::of_share_group(&offsets, topology, &mut lock(names));
        }
    }
    Ok(())
}

/// None if the group was deleted, or may be listed but not described.
fn known<T>(response: Option<client::Result<T>>) -> client::Result<Option<T>> {
    match response {
        Some(Err(error)) if error.is_retriable() => Err(error),
        response => Ok(response.and_then(|it| it.ok())),
    }
}

fn ids(groups: &[Group], is_wanted: fn(&Group) -> bool) -> Vec<String> {
    groups.iter().filter(|it| is_wanted(it)).map(|it| it.listing.group_id.clone()).collect()
}
