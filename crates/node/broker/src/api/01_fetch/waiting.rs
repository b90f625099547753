//! Waits until a fetch has enough bytes, and parks the idle partitions of its session afterwards.
//!
//! A waiting fetch reads a partition again only when it changes. Parked partitions join the fetch
//! when they change.

use super::reading::{Fetch, Visit};
use super::round::{Part, Round};
use super::targets::{Target, add_targets};
use partitions::{RecordsListener, RecordsWait};
use replica::Isolation;
use std::sync::Arc;

/// The result of listening to a partition.
enum Listening {
    /// The partition will notify of records, and perhaps of the high watermark.
    Waits(RecordsWait, Option<RecordsWait>),
    /// The partition has changed since it was read.
    Moved,
    /// The partition has nothing to wait for, or a download will notify of it.
    Nothing,
}

impl Fetch {
    /// Waits until a round is enough, or until the deadline.
    pub(super) async fn wait(&mut self, mut round: Round) -> Round {
        let broker = Arc::clone(&self.broker);
        let environment = &broker.environment;
        let deadline = environment.clock.instant_at(self.deadline_ms);
        let expired = async {
            match deadline {
                Some(deadline) => environment.timers.sleep_until(deadline).await,
                None => std::future::pending().await,
            }
        };
        let mut expired = std::pin::pin!(expired);
        let listener = Arc::new(RecordsListener::default());
        let mut waits = Vec::new();
        let mut unwatched: Vec<usize> = (0..self.targets.len()).collect();
        while !self.is_enough(&round) {
            let mut moved = Vec::new();
            waits.resize_with(self.targets.len(), || None);
            for place in unwatched {
                match self.listen(place, &round.parts[place], &listener) {
                    Listening::Waits(records, high_watermark) => {
                        waits[place] = Some((records, high_watermark));
                    }
                    Listening::Moved => moved.push(place),
                    Listening::Nothing => {}
                }
            }
            if moved.is_empty() {
                tokio::select! {
                    biased;
                    places = listener.moved() => moved = places,
                    () = self.session.changed() => {}
                    // Followers learn the high watermarks that have moved meanwhile.
                    () = &mut expired => return Box::pin(self.read_all_again()).await,
                    places = self.released(&round) => moved = places,
                }
            }
            for place in &moved {
                waits[*place] = None;
                self.read_again(&mut round, *place).await;
            }
            let known_count = self.targets.len();
            self.read_changed(&mut round).await;
            unwatched = moved;
            unwatched.extend(known_count..self.targets.len());
        }
        round
    }

    /// Whether a round can be returned before the deadline.
    pub(super) fn is_enough(&self, round: &Round) -> bool {
        let may_wait = self.session.has_parked() || self.targets.iter().any(Target::exists);
        round.is_urgent || round.bytes_there >= self.limits.bytes_min || !may_wait
    }

    /// Parks the partition at `place` under its `turn` in the session, if it is idle.
    pub(super) fn park(
        &self,
        round: &Round,
        place: usize,
        listener: &Arc<RecordsListener>,
        turn: usize,
    ) -> Option<RecordsWait> {
        let Target::Here(partition) = &self.targets[place] else {
            return None;
        };
        let fetch = self.partition_fetch(&self.session.partitions()[place].request);
        partition.park(&fetch, round.parts[place].bounds?, listener, turn)
    }

    /// Adds the parked partitions that have changed to the fetch, and reads them.
    async fn read_changed(&mut self, round: &mut Round) {
        // A superseded fetch only returns an error.
        round.is_urgent |= !self.session.add_changed();
        if self.targets.len() < self.session.partitions().len() {
            let (session, targets) = (&mut self.session, &mut self.targets);
            add_targets(&self.broker, &self.context, self.access, session, targets);
            self.read_new(round, Visit::Again).await;
        }
    }

    /// Has the listener notified when a partition moves past what was read.
    fn listen(&self, place: usize, part: &Part, listener: &Arc<RecordsListener>) -> Listening {
        let Target::Here(partition) = &self.targets[place] else {
            return Listening::Nothing;
        };
        // More records would be held back as well.
        if part.is_held_back {
            return Listening::Nothing;
        }
        if let Some(download) = &part.pending {
            download.subscribe(listener, place);
            return Listening::Nothing;
        }
        // The fetch keeps its own deadline, so the partitions need none.
        let wait = |isolation, seen| {
            let wait = partition.wait_for_records(isolation, seen, u64::MAX, listener, place);
            wait.ok().flatten()
        };
        let Some(records) = wait(self.reader.isolation(), part.seen) else {
            return Listening::Moved;
        };
        let Some(bounds) = part.bounds.filter(|_| self.told_high_watermark(place).is_some()) else {
            return Listening::Waits(records, None);
        };
        match wait(Some(Isolation::ReadUncommitted), bounds.high_watermark) {
            Some(high_watermark) => Listening::Waits(records, Some(high_watermark)),
            None => Listening::Moved,
        }
    }
}
