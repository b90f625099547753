//! Paces replicas that are catching up. Replicas that lack committed records take *turns*: a group
//! of them fetches one response, and then all of them *rest*, that is, stay out of the fetches for
//! a short time. During the rest, the fetcher serves the replicas that have caught up, and the
//! disks and CPUs are free for other work.
//!
//! Replication quotas are in `throttling`.
//!
//! Invariants:
//! - A replica that has all committed records never rests, because its next fetch brings it into
//!   the ISR.
//! - A replica must be able to gain on its leader, so the rest is skipped if the leader's log grows
//!   quickly. For the same reason, a slow response never reduces the size of the next fetch.

use super::Fetcher;
use super::throttling::is_in_sync;
use crate::replication::followed::Followed;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use storage::directories::TopicIdPartition;
use tokio::time::Instant;

/// The initial and lowest value of the limit on the number of lagging replicas that share one
/// catch-up fetch.
const TURN_COUNT_MIN: usize = 8;

/// The state of a fetcher's replicas that are catching up.
#[derive(Debug, Default)]
pub(super) struct CatchingUp {
    /// The replicas that lack committed records, in the order in which they are fetched next.
    behind: Queue,
    /// The replicas for which the next response will show whether they lack committed records.
    unknown: BTreeSet<TopicIdPartition>,
    /// True while the lagging replicas are left out of the fetch session between two catch-up
    /// fetches.
    are_resting: bool,
    pace: Pace,
    round: Round,
}

/// A FIFO queue of partitions that can remove any partition in logarithmic time.
#[derive(Debug, Default)]
struct Queue {
    by_position: BTreeMap<u64, TopicIdPartition>,
    positions: BTreeMap<TopicIdPartition, u64>,
    next_position: u64,
}

/// A summary of what the current fetch response has shown about the replicas that are catching up.
#[derive(Debug, Default)]
struct Round {
    has_behind: bool,
    /// True if a lagging replica has reduced its lag by less than half of the records that it
    /// copied, because the leader's log grows quickly.
    has_slow: bool,
}

/// The number of replicas in a catch-up fetch, and the delay between catch-up fetches.
#[derive(Debug)]
struct Pace {
    /// The maximum number of lagging replicas that are added to one catch-up fetch. The limit
    /// doubles whenever all replicas of a fetch catch up, so that thousands of slightly lagging
    /// replicas need only a few round trips.
    turn_count: usize,
    /// The shortest duration of any catch-up fetch so far, which approximates the network
    /// round-trip time.
    shortest: Duration,
    rests_until: Option<Instant>,
}

impl Default for Pace {
    fn default() -> Self {
        Self { turn_count: TURN_COUNT_MIN, shortest: Duration::MAX, rests_until: None }
    }
}

impl Queue {
    fn push(&mut self, id: TopicIdPartition) {
        self.remove(id);
        self.by_position.insert(self.next_position, id);
        self.positions.insert(id, self.next_position);
        self.next_position += 1;
    }

    fn pop(&mut self) -> Option<TopicIdPartition> {
        let (_, id) = self.by_position.pop_first()?;
        self.positions.remove(&id);
        Some(id)
    }

    fn remove(&mut self, id: TopicIdPartition) {
        if let Some(position) = self.positions.remove(&id) {
            self.by_position.remove(&position);
        }
    }

    fn is_empty(&self) -> bool {
        self.positions.is_empty()
    }
}

impl Pace {
    /// Delays the next catch-up fetch by half of the time that the last catch-up fetch took beyond
    /// the round-trip time.
    fn rest(&mut self, taken: Duration, now: Instant) {
        self.rests_until = Some(now + taken.saturating_sub(self.shortest) / 2);
    }
}

impl CatchingUp {
    /// Adds a partition whose lag is not known yet, such as a partition that is new to the fetcher.
    pub(super) fn insert(&mut self, id: TopicIdPartition) {
        self.remove(id);
        self.unknown.insert(id);
    }

    pub(super) fn remove(&mut self, id: TopicIdPartition) {
        self.unknown.remove(&id);
        self.behind.remove(id);
    }

    /// Returns the lagging replicas to add to the next fetch, which may be none. Returns `Err` with
    /// the end of the delay if the next catch-up fetch is not due yet.
    fn next_turn(&mut self, now: Instant) -> Result<Vec<TopicIdPartition>, Instant> {
        // The current turn is over if all of its replicas have caught up while other replicas are
        // still queued.
        let is_over = self.unknown.is_empty() && !self.behind.is_empty();
        if !self.are_resting && !is_over {
            return Ok(Vec::new());
        }
        if let Some(until) = self.pace.rests_until.filter(|until| *until > now) {
            return Err(until);
        }
        let turn_count = self.pace.turn_count;
        self.pace.turn_count = if std::mem::take(&mut self.are_resting) {
            (turn_count / 2).max(TURN_COUNT_MIN)
        } else {
            turn_count.saturating_mul(2)
        };
        let turn = std::iter::from_fn(|| self.behind.pop());
        self.unknown.extend(turn.take(self.pace.turn_count));
        Ok(self.unknown.iter().copied().collect())
    }

    /// Queues a replica that still lags after a response. `copied` is the number of offsets that
    /// the replica appended, and `gained` is the reduction of its lag, if known.
    fn note_behind(&mut self, id: TopicIdPartition, gained: Option<u64>, copied: u64) {
        self.behind.push(id);
        self.round.has_behind = true;
        self.round.has_slow |= gained.is_some_and(|gained| gained < copied / 2);
    }

    /// Finishes the current response, and returns true if the response left a replica lagging. In
    /// that case, delays the next catch-up fetch unless the leader's log grows quickly.
    fn end_turn(&mut self, taken: Duration, now: Instant) -> bool {
        let round = std::mem::take(&mut self.round);
        if round.has_behind {
            self.pace.shortest = self.pace.shortest.min(taken);
            match round.has_slow {
                true => self.pace.rests_until = None,
                false => self.pace.rest(taken, now),
            }
            self.are_resting = true;
        }
        round.has_behind
    }
}

impl Fetcher {
    /// Adds the next group of lagging replicas to the fetch session. If their fetch is not due yet,
    /// returns the time at which it is due instead.
    pub(super) fn take_turns(&mut self) -> Option<Instant> {
        match self.catching_up.next_turn(Instant::now()) {
            Ok(turn) => {
                turn.into_iter().for_each(|id| self.refresh(id));
                None
            }
            Err(until) => Some(until),
        }
    }

    /// Records a replica's lag after a response. `lag_before` is the lag before the response, and
    /// `copied` is the number of offsets appended. Returns true if the replica still lags; the
    /// replica then leaves the fetch session and is queued for a later catch-up fetch.
    pub(super) fn note_lag(
        &mut self,
        id: TopicIdPartition,
        followed: &Followed,
        lag_before: Option<u64>,
        copied: u64,
    ) -> bool {
        self.catching_up.unknown.remove(&id);
        let lag = followed.lag().unwrap_or(0);
        if lag > 0 {
            self.session.forget(id);
            let gained = lag_before.map(|before| before.saturating_sub(lag));
            self.catching_up.note_behind(id, gained, copied);
        }
        lag > 0
    }

    /// Treats the requested replicas that the response omitted as caught up, unless they are known
    /// to lag. Otherwise, an idle partition would keep its turn forever.
    pub(super) fn note_omitted(&mut self) {
        self.catching_up.unknown.retain(|id| {
            let lag = self.progress.find(*id).and_then(|followed| followed.lag());
            self.session.wanted(*id).is_none() || lag.is_some_and(|lag| lag > 0)
        });
    }

    /// Ends a catch-up fetch that lasted for `taken`, if its response left a replica lagging.
    /// Replicas outside the ISR that are not known to have caught up then stay out of the fetch
    /// session until the next catch-up fetch.
    pub(super) fn end_turns(&mut self, taken: Duration) {
        if !self.catching_up.end_turn(taken, Instant::now()) {
            return;
        }
        let (published, local) = (self.parts.metadata.current(), self.parts.local);
        self.catching_up.unknown.retain(|id| !is_in_sync(*id, local, &published));
        for id in &self.catching_up.unknown {
            self.session.forget(*id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::Uuid;

    const MS: Duration = Duration::from_millis(1);

    fn id(partition: i32) -> TopicIdPartition {
        TopicIdPartition { topic_id: Uuid::from_u128(1), partition }
    }

    #[tokio::test(start_paused = true)]
    async fn replicas_take_turns_and_rest_in_between() {
        let mut catching_up = CatchingUp::default();
        let now = Instant::now();
        catching_up.insert(id(99));
        assert_eq!(catching_up.next_turn(now), Ok(vec![]), "it is asked for already");
        for index in 0..10 {
            catching_up.note_behind(id(index), Some(5), 5);
        }
        assert!(catching_up.end_turn(MS, now));
        catching_up.unknown.clear();
        let first = catching_up.next_turn(now).unwrap();
        assert_eq!(
            first,
            (0..8).map(id).collect::<Vec<_>>(),
            "the way itself costs nobody anything"
        );
        for index in 0..8 {
            catching_up.unknown.remove(&id(index));
            catching_up.note_behind(id(index), Some(5), 5);
        }
        assert!(catching_up.end_turn(7 * MS, now));
        assert_eq!(catching_up.next_turn(now), Err(now + 3 * MS));
        let second = catching_up.next_turn(now + 3 * MS).unwrap();
        assert_eq!(second, [0, 1, 2, 3, 4, 5, 8, 9].map(id));
    }

    #[tokio::test(start_paused = true)]
    async fn those_that_have_waited_go_on_when_all_others_have_caught_up_at_once() {
        let mut catching_up = CatchingUp::default();
        let now = Instant::now();
        for index in 0..10 {
            catching_up.note_behind(id(index), Some(5), 5);
        }
        catching_up.end_turn(MS, now);
        assert_eq!(catching_up.next_turn(now).map(|turn| turn.len()), Ok(TURN_COUNT_MIN));
        catching_up.unknown.clear();
        assert!(!catching_up.end_turn(MS, now));
        assert_eq!(catching_up.next_turn(now), Ok(vec![id(8), id(9)]));
        assert_eq!(catching_up.next_turn(now), Ok(vec![]), "they are asked for already");
    }

    #[tokio::test(start_paused = true)]
    async fn thousands_of_replicas_that_lack_little_need_few_round_trips() {
        let mut catching_up = CatchingUp::default();
        let now = Instant::now();
        for index in 0..10_000 {
            catching_up.note_behind(id(index), None, 0);
        }
        catching_up.end_turn(MS, now);
        let mut turns = Vec::new();
        while !catching_up.behind.is_empty() {
            turns.push(catching_up.next_turn(now).unwrap().len());
            catching_up.unknown.clear();
            catching_up.end_turn(MS, now);
        }
        assert_eq!((turns.len(), turns.iter().sum::<usize>()), (11, 10_000));
    }

    #[tokio::test(start_paused = true)]
    async fn a_replica_that_does_not_gain_on_its_leader_does_not_rest() {
        let mut catching_up = CatchingUp::default();
        let now = Instant::now();
        for (gained, is_slow) in [(5, false), (4, true)] {
            catching_up.note_behind(id(0), Some(gained), 10);
            catching_up.end_turn(MS, now);
            catching_up.note_behind(id(0), Some(gained), 10);
            catching_up.end_turn(9 * MS, now);
            assert_eq!(catching_up.next_turn(now).is_ok(), is_slow);
            let _ = catching_up.next_turn(now + 100 * MS);
            catching_up = CatchingUp::default();
        }
    }
}
