//! Moves the replicas that must not stay where they are. The rules apply in this order:
//!
//! 1. A missing replica is restored, even if that crowds a rack or exceeds the usual disk limit.
//! 2. A partition is spread over the racks, as far as they allow.
//! 3. A replica leaves a drained broker or directory.
//! 4. Replicas leave a volume that is over its limit.
//!
//! Invariant: a partition that keeps a replica on a refused broker does not change, because the
//! controller would reject its reassignment.

use std::cmp::Reverse;

use crate::goals::{replica_loads, replica_token};
use crate::layout::{Layout, Part, Place};
use crate::loads::Loads;
use crate::{BrokerState, DirectoryState, Reason, ReplicaState, Scope};

struct Rules<'a, 'b> {
    layout: &'a mut Layout<'b>,
    loads: Loads,
    /// The racks that have a broker which may get new replicas.
    open_racks: Vec<usize>,
}

pub(crate) fn place_replicas(layout: &mut Layout<'_>) {
    let scope = layout.settings.scope;
    if matches!(scope, Scope::Leaders | Scope::Maintenance) {
        return;
    }
    let mut reasons = vec![Reason::MissingReplica, Reason::Racks, Reason::Drain];
    reasons.retain(|reason| *reason != Reason::Racks || scope != Scope::Replacements);
    let open_racks = open_racks(layout);
    let parts = by_urgency(layout, |slot| {
        reasons.iter().any(|it| violates(layout, &open_racks, slot, *it))
    });
    let mut rules = Rules { loads: replica_loads(layout), open_racks, layout };
    for reason in reasons {
        parts.iter().for_each(|part| rules.apply(*part, reason));
    }
    if scope != Scope::Replacements {
        rules.relieve_volumes();
    }
}

/// Returns the partitions that may change and have a slot that passes `is_wanted`.
fn by_urgency(layout: &Layout<'_>, is_wanted: impl Fn(usize) -> bool) -> Vec<usize> {
    let is_chosen = |part: &Part<'_>| layout.may_change(part) && part.slots.clone().any(&is_wanted);
    let mut parts = Vec::from_iter(0..layout.parts.len());
    parts.retain(|part| is_chosen(&layout.parts[*part]));
    // If space is short, the least replicated partitions get it. Large replicas are harder to fit.
    parts.sort_by_cached_key(|part| {
        let part = &layout.parts[*part];
        (part.source.in_sync_count(), Reverse(part.size as u64))
    });
    parts
}

pub(crate) fn open_racks(layout: &Layout<'_>) -> Vec<usize> {
    let mut racks = Vec::from_iter(layout.nodes.iter().filter(|it| it.is_open).map(|it| it.rack));
    racks.sort_unstable();
    racks.dedup();
    racks
}

/// Returns true if the replica at its planned place violates one of the first three rules.
pub(crate) fn violates(
    layout: &Layout<'_>,
    open_racks: &[usize],
    slot: usize,
    rule: Reason,
) -> bool {
    let (replica, node) = (&layout.slots[slot], layout.node_of(slot));
    let folder_state = replica.place.folder.map(|folder| layout.folders[folder].state);
    match rule {
        Reason::MissingReplica => {
            let has_failed =
                replica.state == ReplicaState::Failed && replica.place == replica.origin;
            node.state == BrokerState::Lost || has_failed
        }
        Reason::Racks => {
            let peer_count = layout.peers_in(slot, node.rack);
            peer_count > 0 && open_racks.iter().any(|it| layout.peers_in(slot, *it) < peer_count)
        }
        _ => node.state == BrokerState::Draining || folder_state == Some(DirectoryState::Draining),
    }
}

impl Rules<'_, '_> {
    fn apply(&mut self, part: usize, rule: Reason) {
        let slots = self.layout.parts[part].slots.clone();
        let mut has_changed = false;
        // Begin with the last replica, so that the preferred leader stays if there is a choice.
        for slot in slots.clone().rev() {
            if violates(self.layout, &self.open_racks, slot, rule) {
                has_changed |= self.relocate(slot, rule);
            }
        }
        if !has_changed {
            return;
        }
        for slot in slots.clone() {
            if self.layout.node_of(slot).is_refused {
                self.relocate(
                    slot,
                    if rule == Reason::MissingReplica { rule } else { Reason::Drain },
                );
            }
        }
        if self.layout.is_refused(&self.layout.parts[part]) {
            for slot in slots {
                let origin = self.layout.slots[slot].origin;
                self.loads.shift(&replica_token(self.layout, slot), origin.node);
            }
            self.layout.revert(part);
        }
    }

    /// Moves a replica to the best place that `rule` permits. Returns false if there is none.
    fn relocate(&mut self, slot: usize, rule: Reason) -> bool {
        let Some(place) = self.local_place(slot, rule).or_else(|| self.remote_place(slot, rule))
        else {
            return false;
        };
        self.loads.shift(&replica_token(self.layout, slot), place.node);
        self.layout.shift(slot, place, rule);
        true
    }

    /// Returns another directory of the same broker, if that satisfies the rule.
    fn local_place(&self, slot: usize, rule: Reason) -> Option<Place> {
        let layout = &*self.layout;
        let (place, size) = (layout.slots[slot].place, layout.part_of(slot).size);
        if rule < Reason::Drain || !layout.node_of(slot).is_open || !layout.is_in_sync(slot) {
            return None;
        }
        let volume = layout.volume_of(place)?;
        layout.emptiest_folder(place.node, size, layout.settings.disk_limit, |folder| {
            rule == Reason::Drain || folder.volume != volume
        })
    }

    fn remote_place(&self, slot: usize, rule: Reason) -> Option<Place> {
        let layout = &*self.layout;
        let (token, settings) = (replica_token(layout, slot), layout.settings);
        let peer_count = layout.peers_in(slot, layout.node_of(slot).rack);
        let is_free = |node: &usize| layout.slot_on(layout.part_of(slot), *node).is_none();
        let candidates = || self.loads.members.iter().copied().filter(is_free);
        let peers_at = |node: usize| layout.peers_in(slot, layout.nodes[node].rack);
        let peer_count_max = match rule {
            Reason::MissingReplica => usize::MAX,
            Reason::Racks => peer_count - 1,
            // A rack may only become more crowded if the drain leaves no other rack.
            Reason::Drain => candidates().map(peers_at).min()?.max(peer_count),
            _ => peer_count,
        };
        let limits = [settings.disk_limit, settings.healing_disk_limit];
        let limits = &limits[..if rule == Reason::MissingReplica { 2 } else { 1 }];
        let option = |node: usize| {
            let peer_count = Some(peers_at(node)).filter(|count| *count <= peer_count_max)?;
            let mut places = limits.iter().map(|limit| layout.place_on(slot, node, *limit));
            let (tier, place) =
                places.by_ref().enumerate().find_map(|(tier, it)| Some((tier, it?)))?;
            let harm = 1e-3 * self.loads.crowding(&token, node) - self.loads.gain(&token, node);
            Some(((peer_count, tier), harm, place))
        };
        let options = candidates().filter_map(option);
        let best = options.min_by(|one, other| one.0.cmp(&other.0).then(one.1.total_cmp(&other.1)));
        best.map(|(.., place)| place)
    }

    /// Moves replicas off each volume that is over the limit, until the volume is within the limit.
    fn relieve_volumes(&mut self) {
        let limit = self.layout.settings.disk_limit;
        let excess = |layout: &Layout<'_>, slot: usize| {
            let volume = layout.volume_of(layout.slots[slot].place);
            volume.map_or(0.0, |volume| layout.volumes[volume].excess(limit))
        };
        let layout = &*self.layout;
        let is_movable = |part: &&Part<'_>| part.size > 0.0 && !layout.is_refused(part);
        let parts = by_urgency(layout, |slot| excess(layout, slot) > 0.0);
        let parts = parts.iter().map(|part| &layout.parts[*part]).filter(is_movable);
        let mut slots = Vec::from_iter(parts.flat_map(|part| part.slots.clone()));
        slots.retain(|slot| {
            let is_live = layout.node_of(*slot).state == BrokerState::Live;
            let has_arrived = layout.slots[*slot].place != layout.slots[*slot].origin;
            is_live && !has_arrived && excess(layout, *slot) > 0.0
        });
        slots.sort_by_key(|slot| Reverse(layout.part_of(*slot).size as u64));
        // Take the largest replicas that the excess covers, and then the smallest that is left. A
        // replica may be somewhat larger, so that many tiny replicas do not move for a small rest.
        let margins = Vec::from_iter(slots.iter().map(|slot| excess(layout, *slot) / 4.0));
        let mut margins = margins.into_iter();
        slots.retain(|slot| {
            let (excess, margin) = (excess(self.layout, *slot), margins.next().unwrap_or(0.0));
            let is_covered = excess > 0.0 && self.layout.part_of(*slot).size <= excess + margin;
            !(is_covered && self.relocate(*slot, Reason::FullDisk))
        });
        for slot in slots.into_iter().rev() {
            if excess(self.layout, slot) > 0.0 {
                self.relocate(slot, Reason::FullDisk);
            }
        }
    }
}
