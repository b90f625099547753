//! Decides which servers the leader adds to the voters, and which it removes.
//!
//! During a rolling restart the servers have different `server.N` lines, and any of them may lead.
//!
//! Invariant: a server is added only if a majority of the voters lists it, and removed only if a
//! majority of the other voters does not. A change of leader therefore undoes no step.

use std::collections::{BTreeMap, BTreeSet};

use protocol::Collect;
use protocol::ids::LeaderEpoch;
use protocol::mutant;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Change {
    Add(i32),
    Remove(i32),
}

/// An ensemble as its leader sees it.
#[derive(Debug)]
pub struct View {
    pub leader: i32,
    pub voters: BTreeSet<i32>,
    /// The `server.N` ids of the leader, and of each server that has caught up in its epoch.
    pub configured: BTreeMap<i32, Vec<i32>>,
    /// The leader, and the servers that have recently fetched from it.
    pub fetching: BTreeSet<i32>,
}

/// The `server.N` ids that each server has reported in the latest epoch. A server reports them only
/// when it has caught up.
#[derive(Debug, Default)]
pub struct PeerLists {
    epoch: Option<LeaderEpoch>,
    lists: BTreeMap<i32, Vec<i32>>,
}

impl PeerLists {
    pub fn note(&mut self, epoch: LeaderEpoch, id: i32, servers: Vec<i32>) {
        if Some(epoch) > self.epoch {
            *self = Self { epoch: Some(epoch), lists: BTreeMap::new() };
        }
        if Some(epoch) == self.epoch {
            self.lists.insert(id, servers);
        }
    }

    pub fn of_epoch(&self, epoch: LeaderEpoch) -> BTreeMap<i32, Vec<i32>> {
        if Some(epoch) == self.epoch { self.lists.clone() } else { BTreeMap::new() }
    }
}

impl View {
    /// The voters that the configuration files ask for.
    pub fn agreed_voters(&self) -> BTreeSet<i32> {
        // Only the leader's file has the addresses for the log.
        let own = self.configured.get(&self.leader).into_iter().flatten().copied();
        mutant!(the_leaders_file_alone_changes_the_voters { return own.collect_set(); });
        // A server that is replaced keeps its vote until its replacement has one.
        let is_growing = self.expected_servers().next().is_some();
        let kept = self.voters.iter().copied().filter(|id| is_growing || !self.is_omitted(*id));
        kept.chain(own.filter(|id| self.is_agreed(*id, true))).collect_set()
    }

    /// Whether the files replace the leader with a server that the leader's own file lacks. Only
    /// another leader can add that server, so this leader resigns, and keeps its vote.
    pub fn needs_other_leader(&self) -> bool {
        let is_listed = |id| self.configured.get(&self.leader).is_some_and(|it| it.contains(&id));
        self.is_omitted(self.leader) && self.expected_servers().any(|id| !is_listed(id))
    }

    /// The single changes that lead towards `target`, the preferred one first. Running servers are
    /// added before others are removed, so the number of copies does not drop meanwhile.
    pub fn changes(&self, target: &BTreeSet<i32>) -> Vec<Change> {
        let joining = target.difference(&self.voters).filter(|id| self.configured.contains_key(id));
        let (running, absent): (Vec<i32>, _) = joining.partition(|id| self.fetching.contains(id));
        let leaving = self.voters.difference(target).filter(|id| **id != self.leader);
        let mut changes = Vec::from_iter(running.into_iter().map(Change::Add));
        changes.extend(leaving.copied().map(Change::Remove));
        if changes.is_empty() && self.voters.len() > 1 && !target.contains(&self.leader) {
            changes.push(Change::Remove(self.leader));
        }
        // These are retried, because a server may resume fetching without reporting its list again.
        changes.extend(absent.into_iter().map(Change::Add));
        changes
    }

    /// The changes before a `reconfig` commits; `None` if no majority of `target` is fetching.
    /// Absent servers are added afterwards. A leader leaves afterwards too, because its successor
    /// would not know of the request, and would undo it.
    pub fn reconfig_changes(&self, target: &BTreeSet<i32>) -> Option<Vec<Change>> {
        let is_ready = |id: &i32| {
            self.fetching.contains(id)
                && (self.voters.contains(id) || self.configured.contains_key(id))
        };
        let has_majority = target.iter().filter(|id| is_ready(id)).count() > target.len() / 2;
        let reachable =
            target.iter().copied().filter(|id| is_ready(id) || self.voters.contains(id));
        has_majority.then(|| self.changes(&reachable.chain([self.leader]).collect_set()))
    }

    /// The servers without a vote that the leader or a staying voter lists, and no majority omits.
    fn expected_servers(&self) -> impl Iterator<Item = i32> {
        let staying = self.voters.iter().filter(|id| **id == self.leader || !self.is_omitted(**id));
        let listed = staying.filter_map(|id| self.configured.get(id)).flatten().copied();
        listed.filter(|id| !self.voters.contains(id) && !self.is_omitted(*id))
    }

    fn is_omitted(&self, id: i32) -> bool {
        self.is_agreed(id, false)
    }

    /// Whether a majority of the other voters lists a server, or does not list it.
    fn is_agreed(&self, id: i32, is_listed: bool) -> bool {
        let others = self.voters.iter().filter(|voter| **voter != id);
        let lists = others.clone().filter_map(|voter| self.configured.get(voter));
        lists.filter(|list| list.contains(&id) == is_listed).count() > others.count() / 2
    }
}

/// Whether the servers that a `reconfig` has removed may stop. A leader resigns when its own
/// removal commits, so that removal is uncommitted as long as it leads.
pub fn are_removals_complete(
    target: &BTreeSet<i32>,
    voters: &BTreeSet<i32>,
    leader: Option<i32>,
) -> bool {
    voters.is_subset(target) && leader.is_none_or(|id| target.contains(&id))
}

#[cfg(test)]
mod tests {
    use super::Change::{Add, Remove};
    use super::*;

    /// Server 1 leads. `configured` has the lists of the servers from 1 on; an empty one is down.
    fn view(voters: &[i32], configured: &[&[i32]]) -> View {
        let configured = (1..).zip(configured).filter(|it| !it.1.is_empty());
        View {
            leader: 1,
            fetching: configured.clone().map(|it| it.0).collect(),
            voters: voters.iter().copied().collect(),
            configured: configured.map(|(id, list)| (id, list.to_vec())).collect(),
        }
    }

    fn check(voters: &[i32], configured: &[&[i32]], expected: &[Change]) {
        let view = view(voters, configured);
        assert_eq!(view.changes(&view.agreed_voters()), expected, "{view:?}");
    }

    #[test]
    fn a_running_server_is_added_when_the_leader_and_a_majority_list_it() {
        let (old, new): (&[i32], &[i32]) = (&[1, 2, 3], &[1, 2, 3, 4, 5]);
        check(old, &[new, old, old, new, new], &[]);
        check(old, &[old, new, new, new, new], &[]);
        check(old, &[new, new, old, new], &[Add(4)]);
        check(new, &[old, new, new, new, new], &[]);
        check(&[1], &[old, old, old], &[Add(2), Add(3)]);
    }

    #[test]
    fn a_server_is_removed_when_a_majority_of_the_others_omits_it() {
        let (old, new): (&[i32], &[i32]) = (&[1, 2, 3], &[1, 2, 4]);
        check(old, &[new, old, old], &[]);
        check(old, &[new, &[], old], &[]);
        check(&[1, 2, 3, 4], &[new, new, &[], new], &[Remove(3)]);
        check(&[1, 2], &[&[1], &[1, 2]], &[Remove(2)]);
    }

    #[test]
    fn a_follower_keeps_its_vote_until_its_replacement_has_one() {
        let (old, new): (&[i32], &[i32]) = (&[1, 2, 3], &[1, 2, 4]);
        check(old, &[new, new, old], &[]);
        check(old, &[new, new, &[], new], &[Add(4)]);
        check(&[1, 2], &[&[1, 3], &[1, 2], &[1, 3]], &[]);
    }

    #[test]
    fn a_leader_resigns_only_if_it_is_replaced_by_a_server_that_it_does_not_list() {
        let (old, new): (&[i32], &[i32]) = (&[1, 2, 3], &[2, 3, 4]);
        check(old, &[old, new, new, new], &[]);
        assert!(view(old, &[old, new, new]).needs_other_leader());
        assert!(!view(old, &[old, new, old]).needs_other_leader());
        assert!(!view(old, &[old, &[2, 3], &[2, 3]]).needs_other_leader());
        assert!(!view(old, &[&[1, 2, 3, 4], new, new]).needs_other_leader());
    }

    #[test]
    fn the_leader_leaves_last() {
        let (old, new): (&[i32], &[i32]) = (&[1, 2, 3, 4, 5], &[2, 3, 4]);
        check(old, &[old, new, new, new, old], &[Remove(5)]);
        check(&[1, 2, 3, 4], &[old, new, new, new, old], &[Remove(1)]);
        check(&[1, 2], &[&[1], &[2]], &[Remove(2)]);
    }
}
