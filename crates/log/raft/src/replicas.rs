//! The progress of the replicas that copy the leader's log: voters, whose progress decides what is
//! committed, and observers, for those who ask (KIP-836).

use std::collections::BTreeMap;

use protocol::ids::Offset;
use protocol::time::Now;

use crate::voters::{ReplicaKey, Voter, VoterSet};

/// An observer that has not fetched for so long is forgotten, as in Kafka.
const SILENCE_MS_MAX: i64 = 300_000;

/// The replicas that have fetched from a leader in its epoch.
#[derive(Debug, Clone, Default)]
pub struct Replicas {
    /// A voter has the key by which the voters know it.
    progress: BTreeMap<ReplicaKey, Progress>,
}

/// The progress of one replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Progress {
    /// The offset below which it has everything; a voter has it durably.
    pub end_offset: Offset,
    /// Time of its last fetch, in milliseconds since 1970.
    pub last_fetch_ms: i64,
    /// The last time when it had the leader's whole log, likewise; -1 if it never had.
    pub last_caught_up_ms: i64,
    /// Time of its last fetch on the monotonic clock.
    pub(crate) fetched_ms: u64,
    /// The last time when it had the leader's whole log, likewise.
    caught_up_ms: Option<u64>,
    /// The end of the leader's log at the last fetch.
    leader_end_offset: Offset,
}

impl Replicas {
    /// Notes a fetch from `end_offset` on, while the leader's log ends at `leader_end_offset`.
    pub fn note_fetch(
        &mut self,
        replica: ReplicaKey,
        voters: &VoterSet,
        end_offset: Offset,
        leader_end_offset: Offset,
        now: Now,
    ) {
        let replica = voters.find(replica).map_or(replica, |voter| voter.key);
        let before = self.progress.get(&replica);
        // Whoever has by now what there was at its last fetch had caught up then.
        let had_all = before.filter(|before| end_offset >= before.leader_end_offset);
        let (last_caught_up_ms, caught_up_ms) = match had_all {
            _ if end_offset >= leader_end_offset => (now.wall_ms, Some(now.monotonic_ms)),
            Some(before) => (before.last_fetch_ms, Some(before.fetched_ms)),
            None => {
                before.map_or((-1, None), |before| (before.last_caught_up_ms, before.caught_up_ms))
            }
        };
        let progress = Progress {
            end_offset,
            last_fetch_ms: now.wall_ms,
            last_caught_up_ms,
            fetched_ms: now.monotonic_ms,
            caught_up_ms,
            leader_end_offset,
        };
        self.progress.insert(replica, progress);
        self.progress.retain(|key, each| voters.has(*key) || !each.is_silent(now.wall_ms));
    }

    /// Gives voters their keys when the log names them by other ones, as it does from
    /// `kraft.version` 1 on.
    pub(crate) fn rename(&mut self, voters: &VoterSet) {
        for voter in voters.iter().filter(|voter| voter.key.directory_id.is_some()) {
            let unnamed = ReplicaKey { directory_id: None, ..voter.key };
            if let Some(progress) = self.progress.remove(&unnamed) {
                self.progress.entry(voter.key).or_insert(progress);
            }
        }
    }

    pub fn of_voter(&self, voter: &Voter) -> Option<&Progress> {
        self.progress.get(&voter.key)
    }

    /// Whether the replica has had the leader's whole log within this time.
    pub(crate) fn has_caught_up(&self, replica: ReplicaKey, now: Now, lag_ms_max: u64) -> bool {
        let caught_up_ms = self.progress.get(&replica).and_then(|progress| progress.caught_up_ms);
        caught_up_ms.is_some_and(|at_ms| now.monotonic_ms.saturating_sub(at_ms) < lag_ms_max)
    }

    /// The replicas that are no voters and have fetched of late, by ascending id.
    pub fn observers(
        &self,
        voters: &VoterSet,
        now_ms: i64,
    ) -> impl Iterator<Item = (ReplicaKey, Progress)> {
        let progress = self.progress.iter().map(|(key, progress)| (*key, *progress));
        progress.filter(move |(key, each)| !voters.has(*key) && !each.is_silent(now_ms))
    }
}

impl Progress {
    const fn is_silent(&self, now_ms: i64) -> bool {
        now_ms.saturating_sub(self.last_fetch_ms) >= SILENCE_MS_MAX
    }
}
