//! The answers to a candidate, or to one that asks whether it should be one.

use std::collections::BTreeSet;

use crate::voters::VoterSet;

/// The voters by their answers.
#[derive(Debug, Clone, Default)]
pub(crate) struct Votes {
    granted: BTreeSet<i32>,
    rejected: BTreeSet<i32>,
}

impl Votes {
    /// The vote of the replica itself.
    pub(crate) fn of(id: i32) -> Self {
        Self { granted: BTreeSet::from([id]), rejected: BTreeSet::new() }
    }

    pub(crate) fn record(&mut self, id: i32, is_granted: bool) {
        let (into, from) = match is_granted {
            true => (&mut self.granted, &mut self.rejected),
            false => (&mut self.rejected, &mut self.granted),
        };
        from.remove(&id);
        into.insert(id);
    }

    /// Has a voter that has refused asked again.
    pub(crate) fn forget(&mut self, id: i32) {
        self.rejected.remove(&id);
    }

    pub(crate) fn is_missing(&self, id: i32) -> bool {
        !self.granted.contains(&id) && !self.rejected.contains(&id)
    }

    pub(crate) fn has_rejection(&self) -> bool {
        !self.rejected.is_empty()
    }

    pub(crate) fn granted(&self) -> impl Iterator<Item = i32> {
        self.granted.iter().copied()
    }

    /// Whether a majority has granted its vote.
    pub(crate) fn are_enough(&self, voters: &VoterSet) -> bool {
        count(&self.granted, voters) >= voters.majority()
    }

    /// Whether the votes that are missing cannot make a majority any more.
    pub(crate) fn are_refused(&self, voters: &VoterSet) -> bool {
        count(&self.rejected, voters) + voters.majority() > voters.count()
    }
}

fn count(ids: &BTreeSet<i32>, voters: &VoterSet) -> usize {
    ids.iter().filter(|id| voters.voter(**id).is_some()).count()
}
