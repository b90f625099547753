//! Pursues the goals with three searches: replicas between brokers, replicas between the volumes of
//! each broker, and leaderships between the replicas of each partition.
//!
//! Invariants:
//! - No replica is copied for the sake of the leaders, because a change of leader is cheaper.
//! - A goal moves only partitions that have a known size and all their replicas in sync.

use crate::layout::{Layout, Part, Place};
use crate::loads::{BYTES, COUNT, Loads, Token};
use crate::search::{Tokens, improve};
use crate::{BrokerState, DirectoryState, Goal, Hold, Reason, Scope};

/// The goals that the parts of a gain stand for.
pub(crate) const REPLICA_GOALS: [Goal; 4] =
    [Goal::DiskUse, Goal::Writes, Goal::Replicas, Goal::TopicReplicas];
pub(crate) const LEADER_GOALS: [Goal; 4] =
    [Goal::Leaders, Goal::LeaderTraffic, Goal::Leaders, Goal::TopicLeaders];

/// The cost of copying an empty replica, relative to copying a replica of average size.
const EMPTY_COPY_COST: f64 = 0.05;

struct Replicas<'a, 'b> {
    layout: &'a mut Layout<'b>,
    is_movable: Vec<bool>,
}

/// The replicas of one broker. The nodes of these tokens are volumes.
struct LocalReplicas<'a, 'b> {
    layout: &'a mut Layout<'b>,
    slots: Vec<usize>,
    is_movable: &'a [bool],
}

struct Leaders<'a, 'b> {
    layout: &'a mut Layout<'b>,
    /// For each partition whose leader may change, the slot that leads unless a goal says
    /// otherwise.
    defaults: Vec<Option<(usize, Reason)>>,
}

pub(crate) fn pursue(layout: &mut Layout<'_>) {
    if layout.settings.scope == Scope::All {
        let is_movable = |part| is_optimizable(layout, part) && part.source.size_bytes.is_some();
        let is_movable = layout.parts.iter().map(is_movable).collect();
        let (loads, mut replicas) = (replica_loads(layout), Replicas { layout, is_movable });
        improve(loads, &mut replicas);
        balance_volumes(replicas.layout, &replicas.is_movable);
    }
    let defaults = (0..layout.parts.len()).map(|part| elect_default(layout, part)).collect();
    let mut loads = leader_loads(layout);
    if layout.settings.scope != Scope::Replacements {
        leave_maintenance(layout, &mut loads);
    }
    improve(loads, &mut Leaders { layout, defaults });
}

pub(crate) fn is_optimizable(layout: &Layout<'_>, part: &Part<'_>) -> bool {
    layout.may_change(part)
        && part.source.hold == Hold::None
        && !layout.is_refused(part)
        && part.slots.clone().all(|slot| layout.is_in_sync(slot))
}

// === Replicas ===

pub(crate) fn replica_token(layout: &Layout<'_>, slot: usize) -> Token {
    let part = layout.part_of(slot);
    let node = layout.slots[slot].place.node;
    Token { node, amounts: [part.size, part.rate, 1.0], topic: part.topic }
}

pub(crate) fn replica_loads(layout: &Layout<'_>) -> Loads {
    // A placement that Kafka has made can put a whole replication factor of a topic on one broker.
    let slacks = slacks(layout, |factor| factor.saturating_sub(1));
    let tokens = (0..layout.slots.len()).map(|slot| replica_token(layout, slot));
    Loads::new(&capacities(layout), &slacks, tokens, layout.settings)
}

/// Returns the disk size of each broker that may get replicas. If the size of any such broker is
/// unknown, all count as equal.
fn capacities(layout: &Layout<'_>) -> Vec<Option<f64>> {
    let capacity = |node: usize| -> Option<f64> {
        open_volumes(layout, node).into_iter().map(|it| layout.volumes[it].capacity).sum()
    };
    let is_open = |node: &usize| layout.nodes[*node].is_open;
    let nodes = 0..layout.nodes.len();
    let are_known = nodes.clone().filter(is_open).all(|node| capacity(node).is_some());
    let known = |node: usize| capacity(node).filter(|_| are_known).unwrap_or(1.0);
    nodes.map(|node| is_open(&node).then(|| known(node))).collect()
}

fn open_volumes(layout: &Layout<'_>, node: usize) -> Vec<usize> {
    let folders = layout.folders[layout.nodes[node].folders.clone()].iter();
    let open = folders.filter(|folder| folder.state == DirectoryState::Open);
    let mut volumes = Vec::from_iter(open.map(|folder| folder.volume));
    volumes.sort_unstable();
    volumes.dedup();
    volumes
}

/// Returns the slack of each topic that has several partitions, given its replication factor.
fn slacks(layout: &Layout<'_>, slack: fn(usize) -> usize) -> Vec<Option<usize>> {
    let topics = layout.cluster.topics.iter();
    topics.map(|topic| topic.partitions.get(1).map(|it| slack(it.replicas.len()))).collect()
}

fn copy_cost(token: &Token, loads: &Loads) -> f64 {
    token.amounts[BYTES] * loads.scales[BYTES] + EMPTY_COPY_COST * loads.scales[COUNT]
}

impl Replicas<'_, '_> {
    fn place(&self, slot: usize, to: usize) -> Option<Place> {
        let layout = &*self.layout;
        let (from_rack, to_rack) = (layout.node_of(slot).rack, layout.nodes[to].rack);
        if from_rack != to_rack && layout.peers_in(slot, to_rack) > layout.peers_in(slot, from_rack)
        {
            return None;
        }
        layout.place_on(slot, to, layout.settings.disk_limit)
    }
}

impl Tokens for Replicas<'_, '_> {
    fn count(&self) -> usize {
        self.layout.slots.len()
    }

    fn movable(&self, slot: usize) -> Option<Token> {
        self.is_movable[self.partition(slot)].then(|| replica_token(self.layout, slot))
    }

    fn partition(&self, slot: usize) -> usize {
        self.layout.slots[slot].part
    }

    fn cost(&self, token: &Token, loads: &Loads) -> f64 {
        copy_cost(token, loads)
    }

    fn allows(&self, slot: usize, to: usize) -> bool {
        self.place(slot, to).is_some()
    }

    fn shift(&mut self, slot: usize, to: usize, kind: usize) {
        let place = self.place(slot, to).expect("the search has checked the move");
        self.layout.shift(slot, place, Reason::Goal(REPLICA_GOALS[kind]));
    }
}

// === Volumes ===

fn balance_volumes(layout: &mut Layout<'_>, is_movable: &[bool]) {
    let mut by_node = vec![Vec::new(); layout.nodes.len()];
    for (slot, replica) in layout.slots.iter().enumerate() {
        if layout.nodes[replica.place.node].folders.len() > 1 && replica.place.folder.is_some() {
            by_node[replica.place.node].push(slot);
        }
    }
    for (node, slots) in by_node.into_iter().enumerate() {
        let volumes = open_volumes(layout, node);
        if volumes.len() < 2 || !layout.nodes[node].is_open {
            continue;
        }
        let mut capacities = vec![None; layout.volumes.len()];
        volumes.into_iter().for_each(|it| capacities[it] = layout.volumes[it].capacity);
        let mut replicas = LocalReplicas { layout, slots, is_movable };
        let tokens = (0..replicas.count()).map(|index| replicas.token(index));
        improve(Loads::new(&capacities, &[], tokens, replicas.layout.settings), &mut replicas);
    }
}

impl LocalReplicas<'_, '_> {
    fn token(&self, index: usize) -> Token {
        let (slot, layout) = (self.slots[index], &*self.layout);
        let node = layout.volume_of(layout.slots[slot].place).expect("the directory is known");
        Token { node, amounts: [layout.part_of(slot).size, 0.0, 0.0], topic: 0 }
    }

    fn place(&self, index: usize, volume: usize) -> Option<Place> {
        let (slot, layout) = (self.slots[index], &*self.layout);
        let (node, size) = (layout.slots[slot].place.node, layout.part_of(slot).size);
        let origin = layout.slots[slot].origin;
        if layout.volume_of(origin) == Some(volume) {
            return layout.return_place(slot);
        }
        layout.emptiest_folder(node, size, layout.settings.disk_limit, |it| it.volume == volume)
    }
}

impl Tokens for LocalReplicas<'_, '_> {
    fn count(&self) -> usize {
        self.slots.len()
    }

    fn movable(&self, index: usize) -> Option<Token> {
        self.is_movable[self.partition(index)].then(|| self.token(index))
    }

    fn partition(&self, index: usize) -> usize {
        self.layout.slots[self.slots[index]].part
    }

    fn cost(&self, token: &Token, loads: &Loads) -> f64 {
        (token.amounts[BYTES] * loads.scales[BYTES]).max(1e-6)
    }

    fn allows(&self, index: usize, volume: usize) -> bool {
        self.place(index, volume).is_some()
    }

    fn shift(&mut self, index: usize, volume: usize, _: usize) {
        let place = self.place(index, volume).expect("the search has checked the move");
        self.layout.shift(self.slots[index], place, Reason::Goal(Goal::Directories));
    }
}

// === Leaders ===

fn may_lead(layout: &Layout<'_>, slot: usize) -> bool {
    layout.is_in_sync(slot) && layout.node_of(slot).state == BrokerState::Live
}

/// Elects the preferred leader of a partition whose leader the goals may choose, and returns that
/// election. The brokers would return the leadership to the preferred leader anyway.
fn elect_default(layout: &mut Layout<'_>, index: usize) -> Option<(usize, Reason)> {
    let part = &layout.parts[index];
    let is_in_scope = match layout.settings.scope {
        Scope::All | Scope::Leaders => true,
        Scope::Rules | Scope::Maintenance => false,
        Scope::Replacements => part.source.new_factor.is_some(),
    };
    let first = part.slots.clone().next()?;
    if !is_in_scope || !is_optimizable(layout, part) || !may_lead(layout, first) {
        return None;
    }
    layout.parts[index].elected = Some((first, Reason::PreferredLeader));
    layout.parts[index].elected
}

/// Returns the leadership of a partition as a token, or `None` if the partition has no leader.
fn leader_token(layout: &Layout<'_>, part: &Part<'_>) -> Option<Token> {
    let node = layout.slots[layout.planned_leader(part)?].place.node;
    Some(Token { node, amounts: [0.0, part.rate, 1.0], topic: part.topic })
}

pub(crate) fn leader_loads(layout: &Layout<'_>) -> Loads {
    let members = layout.nodes.iter().map(|node| (node.state == BrokerState::Live).then_some(1.0));
    let tokens = layout.parts.iter().filter_map(|part| leader_token(layout, part));
    Loads::new(&Vec::from_iter(members), &slacks(layout, |_| 0), tokens, layout.settings)
}

/// Gives another leader to each partition whose actual or preferred leader is in maintenance.
fn leave_maintenance(layout: &mut Layout<'_>, loads: &mut Loads) {
    for index in 0..layout.parts.len() {
        let part = &layout.parts[index];
        let Some(token) = leader_token(layout, part) else { continue };
        let nodes = [token.node, layout.slots[part.slots.start].place.node];
        if nodes.iter().all(|node| layout.nodes[*node].state != BrokerState::Maintenance)
            || !layout.may_change(part)
        {
            continue;
        }
        // Only the preferred leader can be elected without a reassignment.
        let count = if layout.is_refused(part) { 1 } else { part.slots.len() };
        let candidates = part.slots.clone().take(count).filter(|slot| may_lead(layout, *slot));
        let harm = |slot: &usize| match layout.slots[*slot].place.node {
            node if node == token.node => f64::MIN,
            node => 1e-3 * loads.crowding(&token, node) - loads.gain(&token, node),
        };
        if let Some(slot) = candidates.min_by(|one, other| harm(one).total_cmp(&harm(other))) {
            loads.shift(&token, layout.slots[slot].place.node);
            layout.parts[index].elected = Some((slot, Reason::Maintenance));
        }
    }
}

impl Leaders<'_, '_> {
    fn slot(&self, part: usize, node: usize) -> Option<usize> {
        let slot = self.layout.slot_on(&self.layout.parts[part], node);
        slot.filter(|slot| may_lead(self.layout, *slot))
    }
}

impl Tokens for Leaders<'_, '_> {
    fn count(&self) -> usize {
        self.defaults.len()
    }

    fn movable(&self, part: usize) -> Option<Token> {
        self.defaults[part].and_then(|_| leader_token(self.layout, &self.layout.parts[part]))
    }

    fn partition(&self, part: usize) -> usize {
        part
    }

    fn cost(&self, _: &Token, loads: &Loads) -> f64 {
        loads.scales[COUNT]
    }

    fn destinations(&self, part: usize) -> Option<Vec<usize>> {
        let slots = &self.layout.slots[self.layout.parts[part].slots.clone()];
        Some(slots.iter().map(|slot| slot.place.node).collect())
    }

    fn allows(&self, part: usize, to: usize) -> bool {
        self.slot(part, to).is_some()
    }

    fn shift(&mut self, part: usize, to: usize, kind: usize) {
        let slot = self.slot(part, to).expect("the search has checked the move");
        let default = self.defaults[part].filter(|(default, _)| *default == slot);
        self.layout.parts[part].elected =
            default.or(Some((slot, Reason::Goal(LEADER_GOALS[kind]))));
    }
}
