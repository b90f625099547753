//! The state of a leader in its epoch: who follows, and what follows from that.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use protocol::ids::Offset;

use crate::replicas::Replicas;
use crate::timeouts::Timeouts;
use crate::voters::{ReplicaKey, Voter, VoterSet};

#[derive(Debug, Clone)]
pub(crate) struct Leadership {
    /// The time of the election.
    pub(crate) since_ms: u64,
    /// The offset of the first record of the epoch, once it is in the log.
    pub(crate) epoch_start: Option<Offset>,
    pub(crate) replicas: Replicas,
    /// The offset below which the leader itself had everything durably when it last counted.
    pub(crate) durable: Offset,
    /// The end of what the leader's flush under way makes durable.
    flush_end: Offset,
    /// Since when a majority of the voters has all of that, and the leader has not.
    held_up_since_ms: Option<u64>,
    /// The times at which voters have last fetched from the log or a snapshot.
    fetched_ms: BTreeMap<i32, u64>,
    /// The times at which voters have answered that they know the leader.
    pub(crate) acknowledged_ms: BTreeMap<i32, u64>,
    /// The voters as they describe themselves while `kraft.version` is 0, when the log does not.
    pub(crate) described: BTreeMap<i32, Voter>,
}

impl Leadership {
    pub(crate) fn new(now_ms: u64) -> Self {
        Self {
            since_ms: now_ms,
            epoch_start: None,
            replicas: Replicas::default(),
            durable: Offset::ZERO,
            flush_end: Offset::ZERO,
            held_up_since_ms: None,
            fetched_ms: BTreeMap::new(),
            acknowledged_ms: BTreeMap::new(),
            described: BTreeMap::new(),
        }
    }

    /// Notes that a voter fetches. It may lack so much that nothing else can be said of it.
    pub(crate) fn note_voter(&mut self, id: i32, now_ms: u64) {
        self.fetched_ms.insert(id, now_ms);
    }

    /// Notes how much of its log the leader has durably, and a majority of the voters. What is
    /// appended during a flush counts with the next one: others may have it sooner on equal disks.
    pub(crate) fn note_durable(
        &mut self,
        durable: Offset,
        log_end: Offset,
        of_majority: Offset,
        now_ms: u64,
    ) {
        if durable > self.durable || self.flush_end <= durable {
            (self.flush_end, self.held_up_since_ms) = (log_end, None);
        }
        self.durable = durable;
        let is_held_up = durable < self.flush_end && self.flush_end <= of_majority;
        let since_ms = self.held_up_since_ms.unwrap_or(now_ms);
        self.held_up_since_ms = is_held_up.then_some(since_ms);
    }

    /// The offset below which a majority of the voters has everything durably.
    pub(crate) fn majority_end(
        &self,
        voters: &VoterSet,
        local: ReplicaKey,
        durable: Offset,
    ) -> Option<Offset> {
        let end_of = |voter: &Voter| match voter.is(local) {
            true => durable,
            false => self.replicas.of_voter(voter).map_or(Offset::ZERO, |it| it.end_offset),
        };
        of_majority(voters, end_of)
    }

    /// The time at which the leader has to resign unless voters fetch before, or its own disk gets
    /// on that alone holds up what the others have; none if it is a majority by itself.
    pub(crate) fn resignation_ms(
        &self,
        voters: &VoterSet,
        local: ReplicaKey,
        timeouts: &Timeouts,
    ) -> Option<u64> {
        let fetched_ms = |voter: &Voter| match voter.is(local) {
            true => u64::MAX,
            false => self.last_fetch_ms(voter).unwrap_or(self.since_ms),
        };
        let heard_ms = of_majority(voters, fetched_ms)?;
        let got_on_ms = self.held_up_since_ms.unwrap_or(u64::MAX);
        heard_ms.min(got_on_ms).checked_add(timeouts.check_quorum_ms())
    }

    /// The voters that have not fetched since `since_ms`.
    pub(crate) fn silent_voters<'a>(
        &self,
        voters: &'a VoterSet,
        local: ReplicaKey,
        since_ms: u64,
    ) -> Vec<&'a Voter> {
        let is_silent = |voter: &&Voter| {
            !voter.is(local) && self.last_fetch_ms(voter).is_none_or(|last_ms| last_ms < since_ms)
        };
        voters.iter().filter(is_silent).collect()
    }

    /// The time of the last fetch of a voter, as one or before it was.
    fn last_fetch_ms(&self, voter: &Voter) -> Option<u64> {
        let of_log = self.replicas.of_voter(voter).map(|progress| progress.fetched_ms);
        of_log.max(self.fetched_ms.get(&voter.key.id).copied())
    }

    /// The time from which on a voter has to be told of the leader: at once when it has never
    /// fetched, and later when it has stopped.
    pub(crate) fn announcement_ms(&self, voter: &Voter, timeouts: &Timeouts) -> u64 {
        let id = &voter.key.id;
        let heard_ms = self.fetched_ms.get(id).max(self.acknowledged_ms.get(id));
        heard_ms.map_or(0, |heard_ms| heard_ms.saturating_add(timeouts.begin_epoch_ms()))
    }

    /// The other voters, those with the most records first.
    pub(crate) fn successors(&self, voters: &VoterSet, local: ReplicaKey) -> Vec<ReplicaKey> {
        let mut others: Vec<_> = voters.iter().filter(|voter| !voter.is(local)).collect();
        others.sort_by_key(|voter| Reverse(self.replicas.of_voter(voter).map(|it| it.end_offset)));
        others.iter().map(|voter| voter.key).collect()
    }
}

/// The largest value that a majority of the voters has reached.
fn of_majority<T: Ord>(voters: &VoterSet, value: impl Fn(&Voter) -> T) -> Option<T> {
    let mut values: Vec<T> = voters.iter().map(value).collect();
    values.sort_unstable_by(|one, other| other.cmp(one));
    values.into_iter().nth(voters.majority().checked_sub(1)?)
}
