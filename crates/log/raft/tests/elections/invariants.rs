//! The guarantees of a quorum, checked as it runs. The first that is broken is kept.
//!
//! - An epoch has one leader, and each replica votes once in it.
//! - A record that is committed anywhere stays, and every replica that commits its offset has the
//!   same one there. Each later leader has it.
//! - What a leader commits is durable at a majority of its voters, and ends with a record of its
//!   own epoch. [`counts_for_commit`] states the exception for a lost disk.
//! - The voters in force are those of the log.
//! - The high watermark of a replica, and its epoch, never go back.

use std::collections::BTreeMap;

use protocol::ids::{LeaderEpoch, Offset};
use raft::{ElectionState, LogBatch, LogView, ReplicaKey, Role, VoterHistory};

use crate::cluster::Node;

#[derive(Default)]
pub(crate) struct Invariants {
    pub(crate) violation: Option<String>,
    leaders: BTreeMap<LeaderEpoch, i32>,
    votes: BTreeMap<(ReplicaKey, LeaderEpoch), ReplicaKey>,
    /// All batches that were committed, without gaps.
    committed: Vec<LogBatch>,
    /// The epoch of each replica, and the life and high watermark of its last commit.
    epochs: BTreeMap<ReplicaKey, LeaderEpoch>,
    high_watermarks: BTreeMap<i32, (u64, Offset)>,
}

impl Invariants {
    pub(crate) fn violate(&mut self, violation: String) {
        self.violation.get_or_insert(violation);
    }

    /// The offset below which records were committed by anyone.
    pub(crate) fn committed_end(&self) -> Offset {
        self.committed.last().map_or(Offset::ZERO, |last| last.end_offset)
    }

    pub(crate) fn check_vote(&mut self, replica: ReplicaKey, election: ElectionState) {
        let Some(voted) = election.voted else {
            return;
        };
        let first = *self.votes.entry((replica, election.epoch)).or_insert(voted);
        if first.id != voted.id {
            let epoch = election.epoch;
            self.violate(format!("{} votes for {first} and {voted} in epoch {epoch}", replica.id));
        }
    }

    /// Lets a replica begin at any epoch: its election state is gone, its votes still count.
    pub(crate) fn forget_epoch(&mut self, replica: ReplicaKey) {
        self.epochs.remove(&replica);
    }

    pub(crate) fn check_role(&mut self, id: i32, node: &Node) {
        let Some(life) = &node.life else {
            return;
        };
        let epoch = life.raft.role().epoch();
        let before = self.epochs.insert(node.key, epoch);
        if before > Some(epoch) {
            self.violate(format!("{id} goes back to epoch {epoch} from {before:?}"));
        }
        if !matches!(life.raft.role(), Role::Leader(_)) {
            return;
        }
        match self.leaders.get(&epoch) {
            Some(leader) if *leader == id => {}
            Some(leader) => self.violate(format!("{leader} and {id} lead epoch {epoch}")),
            None => {
                self.leaders.insert(epoch, id);
                let (start, end) = (node.log.log_start_offset(), self.committed_end());
                self.check_same(id, node, start, end);
            }
        }
    }

    pub(crate) fn check_commit(&mut self, id: i32, to: Offset, nodes: &BTreeMap<i32, Node>) {
        let node = &nodes[&id];
        let Some(life) = &node.life else {
            return;
        };
        let (last_life, last) = *self.high_watermarks.get(&id).unwrap_or(&(0, Offset::ZERO));
        if last_life == node.life_count && to < last {
            self.violate(format!("the high watermark of {id} goes back from {last} to {to}"));
        }
        self.high_watermarks.insert(id, (node.life_count, to));
        let from = match last_life == node.life_count {
            true => last.max(node.log.log_start_offset()),
            false => node.log.log_start_offset(),
        };
        if let Role::Leader(leader) = life.raft.role() {
            let last = node.log.read(from, to).last().map(|last| last.epoch);
            if last != Some(leader.epoch) {
                self.violate(format!("{id} commits {to} by a record of epoch {last:?}"));
            }
            let voters = life.raft.voters();
            let has_it =
                |key: ReplicaKey| nodes.get(&key.id).is_some_and(|it| counts_for_commit(it, to));
            let count = voters.iter().filter(|voter| has_it(voter.key)).count();
            if count < voters.majority() {
                self.violate(format!("{id} commits {to}, which {count} voters have"));
            }
        }
        let end = self.committed_end();
        self.check_same(id, node, from, to.min(end));
        self.committed.extend(node.log.read(end, to).iter().cloned());
        if self.committed_end() < to {
            self.violate(format!("{id} commits {to} without having it"));
        }
    }

    /// Checks a log that has lost records.
    pub(crate) fn check_voters(&mut self, id: i32, node: &Node) {
        let of_log = node.voter_history();
        let last = |history: &VoterHistory| history.voters().map(|(_, voters)| voters.clone());
        let in_force = node.life.as_ref().map(|life| last(life.raft.history()));
        if in_force.is_some_and(|in_force| in_force != last(&of_log)) {
            self.violate(format!("{id} has voters that its log does not have"));
        }
    }

    /// Checks that the log of a node has what was committed between two offsets.
    fn check_same(&mut self, id: i32, node: &Node, from: Offset, to: Offset) {
        let first = self.committed.partition_point(|batch| batch.base_offset < from);
        let end = self.committed.partition_point(|batch| batch.end_offset <= to);
        if from < to && node.log.read(from, to) != &self.committed[first..end.max(first)] {
            self.violate(format!("the log of {id} is not what was committed from {from} to {to}"));
        }
    }
}

/// Whether a leader may count this voter when it commits the records below `end`.
///
/// A voter can lose its disk after it has acknowledged records and before the leader commits them.
/// No leader can know of that loss, which has the same effect as a loss just after the commit. The
/// lost copy therefore counts, but only until the voter may vote again: from then on, the voter
/// could help to elect a leader that lacks the records.
fn counts_for_commit(voter: &Node, end: Offset) -> bool {
    voter.log.durable_end_offset() >= end || voter.lost_end_offset >= end
}
