//! The planner's working copy of a cluster during one wave: where each replica was, where it is
//! planned to be, and what that does to the disks.
//!
//! Brokers, directories, volumes, partitions and replicas are numbered across the whole cluster, so
//! that the search needs no lookups by name.
//!
//! Invariant: a volume's `peak` counts every replica that arrives, and no replica that leaves.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use crate::cluster::means;
use crate::{
    Broker, BrokerState, Cluster, DirectoryState, Hold, Move, Partition, Placement, Reason,
    Replica, ReplicaState, Settings,
};

/// The node of the replicas that a higher replication factor adds, until they have a broker.
const NOWHERE: usize = 0;

pub(crate) struct Layout<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) settings: &'a Settings,
    pub(crate) nodes: Vec<Node>,
    pub(crate) folders: Vec<Folder>,
    pub(crate) volumes: Vec<Volume>,
    pub(crate) parts: Vec<Part<'a>>,
    pub(crate) slots: Vec<Slot>,
}

/// A broker, which need not be registered.
pub(crate) struct Node {
    pub(crate) id: i32,
    pub(crate) rack: usize,
    pub(crate) state: BrokerState,
    pub(crate) folders: Range<usize>,
    /// True if the broker may get new replicas.
    pub(crate) is_open: bool,
    /// True if the controller rejects a reassignment that keeps a replica on this broker.
    pub(crate) is_refused: bool,
}

/// A log directory.
pub(crate) struct Folder {
    pub(crate) volume: usize,
    pub(crate) state: DirectoryState,
    /// The number of replicas, which decides between directories that are equally full.
    replica_count: usize,
}

pub(crate) struct Volume {
    pub(crate) capacity: Option<f64>,
    /// The bytes in use after the wave.
    pub(crate) used: f64,
    /// The most bytes that can be in use during the wave.
    peak: f64,
}

/// A partition.
pub(crate) struct Part<'a> {
    pub(crate) source: &'a Partition,
    pub(crate) topic: usize,
    pub(crate) slots: Range<usize>,
    pub(crate) size: f64,
    pub(crate) rate: f64,
    /// The slot of the replica that must become the preferred and the actual leader, and why.
    pub(crate) elected: Option<(usize, Reason)>,
}

/// A replica.
pub(crate) struct Slot {
    pub(crate) part: usize,
    pub(crate) origin: Place,
    pub(crate) place: Place,
    /// The state of the replica at `origin`.
    pub(crate) state: ReplicaState,
    /// The most urgent reason for which the replica has been moved.
    reason: Option<Reason>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) node: usize,
    pub(crate) folder: Option<usize>,
}

impl<'a> Layout<'a> {
    pub(crate) fn new(cluster: &'a Cluster, settings: &'a Settings) -> Self {
        let (nodes, folders, volumes) = (vec![Node::unregistered(-1)], Vec::new(), Vec::new());
        let parts = Vec::with_capacity(cluster.partitions().count());
        let slots = Vec::with_capacity(cluster.partitions().map(|it| it.replicas.len()).sum());
        let mut layout = Self { cluster, settings, nodes, folders, volumes, parts, slots };
        let (mut racks, mut nodes) = (BTreeMap::new(), BTreeMap::new());
        for broker in &cluster.brokers {
            let rack_count = racks.len();
            nodes.insert(broker.id, layout.nodes.len());
            layout.add_broker(broker, *racks.entry(&broker.rack).or_insert(rack_count));
        }
        let fallback = means(cluster.partitions()).map(|mean| mean.unwrap_or(0.0));
        for (topic, of_topic) in cluster.topics.iter().enumerate() {
            for (source, [size, rate]) in of_topic.partitions.iter().zip(of_topic.loads(fallback)) {
                let slots = layout.add_replicas(source, &mut nodes);
                layout.parts.push(Part { source, topic, slots, size, rate, elected: None });
            }
        }
        layout
    }

    fn add_broker(&mut self, broker: &Broker, rack: usize) {
        let (first_folder, first_volume) = (self.folders.len(), self.volumes.len());
        self.volumes.extend(broker.volumes.iter().map(|space| {
            let used = space.map_or(0.0, |space| space.used_bytes as f64);
            Volume { capacity: space.map(|it| it.total_bytes.max(1) as f64), used, peak: used }
        }));
        self.folders.extend(broker.directories.iter().map(|directory| {
            let volume = first_volume + directory.volume;
            Folder { volume, state: directory.state, replica_count: 0 }
        }));
        let has = |state| broker.directories.iter().filter(|it| it.state == state).count();
        let working_count = broker.directories.len() - has(DirectoryState::Failed);
        self.nodes.push(Node {
            id: broker.id,
            rack,
            state: broker.state,
            folders: first_folder..self.folders.len(),
            is_open: broker.state == BrokerState::Live && has(DirectoryState::Open) > 0,
            is_refused: working_count > 0 && has(DirectoryState::Cordoned) == working_count,
        });
    }

    /// Adds the slots of the next partition, and a node for each unregistered broker.
    fn add_replicas(
        &mut self,
        source: &Partition,
        nodes: &mut BTreeMap<i32, usize>,
    ) -> Range<usize> {
        let (part, first) = (self.parts.len(), self.slots.len());
        let factor = source.new_factor.unwrap_or(source.replicas.len());
        let mut surplus = source.replicas.len().saturating_sub(factor);
        for Replica { broker, directory, state } in source.replicas.iter().copied() {
            let node = *nodes.entry(broker).or_insert_with(|| {
                self.nodes.push(Node::unregistered(broker));
                self.nodes.len() - 1
            });
            // A lower replication factor first drops the replicas that must leave anyway, and then
            // the last replicas.
            if surplus > 0
                && matches!(self.nodes[node].state, BrokerState::Lost | BrokerState::Draining)
            {
                surplus -= 1;
            } else if self.slots.len() - first < factor {
                let folder = directory.and_then(|it| self.nodes[node].folders.clone().nth(it));
                folder.into_iter().for_each(|folder| self.folders[folder].replica_count += 1);
                let origin = Place { node, folder };
                self.slots.push(Slot { part, origin, place: origin, state, reason: None });
            }
        }
        let (origin, state) = (Place { node: NOWHERE, folder: None }, ReplicaState::Failed);
        let missing = || Slot { part, origin, place: origin, state, reason: None };
        self.slots.resize_with(first + factor, missing);
        first..first + factor
    }

    pub(crate) fn part_of(&self, slot: usize) -> &Part<'a> {
        &self.parts[self.slots[slot].part]
    }

    pub(crate) fn node_of(&self, slot: usize) -> &Node {
        &self.nodes[self.slots[slot].place.node]
    }

    pub(crate) fn volume_of(&self, place: Place) -> Option<usize> {
        Some(self.folders[place.folder?].volume)
    }

    /// Returns the slot that the partition has on `node`.
    pub(crate) fn slot_on(&self, part: &Part<'_>, node: usize) -> Option<usize> {
        part.slots.clone().find(|slot| self.slots[*slot].place.node == node)
    }

    /// Returns the slot that leads the partition after the wave. If the leader's replica is
    /// removed, the controller elects the first replica that is in sync.
    pub(crate) fn planned_leader(&self, part: &Part<'_>) -> Option<usize> {
        let leader = part.source.leader?;
        let elected = part.elected.map(|(slot, _)| slot);
        let kept = || part.slots.clone().find(|slot| self.node_of(*slot).id == leader);
        elected.or_else(kept).or_else(|| part.slots.clone().find(|slot| self.is_in_sync(*slot)))
    }

    /// Returns true if the replica at its planned place is in sync once the wave has ended.
    pub(crate) fn is_in_sync(&self, slot: usize) -> bool {
        let Slot { origin, place, state, .. } = self.slots[slot];
        let is_running = !matches!(self.node_of(slot).state, BrokerState::Down | BrokerState::Lost);
        is_running && (place.node != origin.node || state == ReplicaState::InSync)
    }

    /// Returns true if the partition may change at all. New replicas need a leader to copy from.
    pub(crate) fn may_change(&self, part: &Part<'_>) -> bool {
        part.source.hold != Hold::All && part.source.leader.is_some()
    }

    /// Returns true if the controller would reject the partition's planned replicas.
    pub(crate) fn is_refused(&self, part: &Part<'_>) -> bool {
        part.slots.clone().any(|slot| self.node_of(slot).is_refused)
    }

    /// Returns the number of the partition's other replicas that stay in `rack`.
    pub(crate) fn peers_in(&self, slot: usize, rack: usize) -> usize {
        let is_peer = |other: &usize| {
            let node = self.node_of(*other);
            node.rack == rack && node.state != BrokerState::Lost && *other != slot
        };
        self.part_of(slot).slots.clone().filter(is_peer).count()
    }

    /// Returns the place on another broker that the replica would get, if the broker may take the
    /// replica without exceeding `limit`.
    pub(crate) fn place_on(&self, slot: usize, node: usize, limit: f64) -> Option<Place> {
        let (part, origin) = (self.part_of(slot), self.slots[slot].origin);
        // If another replica of the partition has left this broker, that replica could have stayed.
        let is_taken = |other: usize| {
            let Slot { place, origin, .. } = &self.slots[other];
            place.node == node || origin.node == node && other != slot
        };
        if !self.nodes[node].is_open || part.slots.clone().any(is_taken) {
            return None;
        }
        if origin.node == node {
            return self.return_place(slot);
        }
        self.emptiest_folder(node, part.size, limit, |_| true)
    }

    /// Returns the replica's origin, unless a rule has sent the replica away from there.
    pub(crate) fn return_place(&self, slot: usize) -> Option<Place> {
        let Slot { origin, reason, .. } = self.slots[slot];
        matches!(reason, Some(Reason::Goal(_))).then_some(origin)
    }

    /// Returns the open directory of `node` that has the most room, among the directories that pass
    /// `is_wanted` and stay within `limit` with `size` more bytes.
    pub(crate) fn emptiest_folder(
        &self,
        node: usize,
        size: f64,
        limit: f64,
        is_wanted: impl Fn(&Folder) -> bool,
    ) -> Option<Place> {
        let fullness = |index: usize| {
            let folder = &self.folders[index];
            let volume = &self.volumes[folder.volume];
            let share = volume.capacity.map_or(0.0, |capacity| (volume.peak + size) / capacity);
            let fits = folder.state == DirectoryState::Open && share <= limit && is_wanted(folder);
            fits.then_some((share.to_bits(), folder.replica_count, index))
        };
        let (.., folder) = self.nodes[node].folders.clone().filter_map(fullness).min()?;
        Some(Place { node, folder: Some(folder) })
    }

    /// Plans the replica at `place`.
    pub(crate) fn shift(&mut self, slot: usize, place: Place, reason: Reason) {
        let Slot { origin, place: before, reason: earlier, .. } = self.slots[slot];
        let size = self.part_of(slot).size;
        for (place, sign) in [(before, -1), (place, 1)] {
            let Some(folder) = place.folder.map(|folder| &mut self.folders[folder]) else {
                continue;
            };
            folder.replica_count = folder.replica_count.saturating_add_signed(sign);
            let volume = &mut self.volumes[folder.volume];
            volume.used += sign as f64 * size;
            if place != origin {
                volume.peak += sign as f64 * size;
            }
        }
        let reason = earlier.map_or(reason, |earlier| earlier.min(reason));
        (self.slots[slot].place, self.slots[slot].reason) =
            (place, (place != origin).then_some(reason));
    }

    /// Returns all replicas of a partition to their origins.
    pub(crate) fn revert(&mut self, part: usize) {
        for slot in self.parts[part].slots.clone() {
            self.shift(slot, self.slots[slot].origin, Reason::PreferredLeader);
        }
    }

    /// Returns the planned changes. Partitions with the fewest replicas in sync are healed first.
    pub(crate) fn moves(&self, wave: usize) -> Vec<Move> {
        let changed = self
            .parts
            .iter()
            .filter_map(|part| Some((part.source.in_sync_count(), self.move_of(part, wave)?)));
        let mut moves = Vec::from_iter(changed);
        moves.sort_by_key(|(in_sync_count, step)| (step.reason, *in_sync_count));
        moves.into_iter().map(|(_, step)| step).collect()
    }

    fn move_of(&self, part: &Part<'_>, wave: usize) -> Option<Move> {
        let is_lowered = part.slots.len() < part.source.replicas.len()
            && self.may_change(part)
            && !self.is_refused(part);
        let reasons = part.slots.clone().filter_map(|slot| self.slots[slot].reason);
        let reasons = reasons.chain(part.elected.map(|(_, reason)| reason));
        let reason = reasons.chain(is_lowered.then_some(Reason::ReplicationFactor)).min()?;
        let placement = |slot: usize| {
            let (Slot { origin, place, .. }, node) = (&self.slots[slot], self.node_of(slot));
            let copied_to = place.folder.filter(|_| place != origin);
            Placement { broker: node.id, copied_to: copied_to.map(|it| it - node.folders.start) }
        };
        let mut to = Vec::from_iter(part.slots.clone().map(placement));
        if let Some((slot, _)) = part.elected {
            to[..=slot - part.slots.start].rotate_right(1);
        }
        let (from, leader) = (part.source.brokers(), part.source.leader);
        let next = self.planned_leader(part).map(|slot| self.node_of(slot).id);
        let new_leader = next.filter(|id| leader != Some(*id));
        let is_in_place = to.iter().all(|it| it.copied_to.is_none());
        if is_in_place && new_leader.is_none() && to.iter().map(|it| &it.broker).eq(&from) {
            return None;
        }
        let topic = Arc::clone(&self.cluster.topics[part.topic].name);
        let (partition, size_bytes) = (part.source.index, part.size as u64);
        Some(Move { topic, partition, from, to, leader, new_leader, size_bytes, reason, wave })
    }
}

impl Node {
    const fn unregistered(id: i32) -> Self {
        let state = BrokerState::Lost;
        Self { id, rack: usize::MAX, state, folders: 0..0, is_open: false, is_refused: true }
    }
}

impl Volume {
    /// Returns the bytes by which the volume exceeds `limit` after the wave.
    pub(crate) fn excess(&self, limit: f64) -> f64 {
        self.capacity.map_or(0.0, |capacity| (self.used - limit * capacity).max(0.0))
    }
}
