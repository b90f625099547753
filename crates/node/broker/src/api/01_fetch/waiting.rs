//! Waits until a fetch has enough bytes, and afterward parks the idle partitions of its session.
//! Later fetches of the session skip a parked partition until the partition changes.
//!
//! A waiting fetch reads a partition again only when the partition changes. A parked partition that
//! changes during the wait is added to the fetch.

use super::reading::{Fetch, Visit};
use super::round::{Part, Round};
use super::targets::{Target, add_targets};
use partitions::{Few, RecordsListener, RecordsWait};
use replica::Isolation;
use std::sync::Arc;

/// The result of subscribing a waiting fetch to the changes of a partition.
enum Listening {
    /// The partition will notify the fetch of new records and, if the second field is set, of a
    /// higher high watermark.
    Waits(RecordsWait, Option<RecordsWait>),
    /// The partition's records or state have changed since the fetch read it, so the fetch must
    /// read the partition again instead of waiting.
    Moved,
    /// The fetch did not subscribe to the partition, because this broker has no replica that the
    /// client may read, the replication quota withholds the records, or a download from remote
    /// storage will notify the fetch instead.
    Nothing,
}

impl Fetch {
    /// Reads partitions again as they change, until the results are enough to respond or the
    /// deadline passes. Returns the latest results.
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
        let mut waits = Few::new();
        let mut unwatched: Few<usize> = (0..self.targets.len()).collect();
        while !self.is_enough(&round) {
            let mut moved = Few::new();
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
                    // At the deadline, read all partitions again, so that followers get the current
                    // high watermarks.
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

    /// Returns whether the fetch can respond before its deadline: it has `min_bytes`, has a result
    /// that must be sent at once, or has no partition to wait for.
    pub(super) fn is_enough(&self, round: &Round) -> bool {
        let may_wait = self.session.has_parked() || self.targets.iter().any(Target::exists);
        round.is_urgent || round.bytes_available >= self.limits.bytes_min || !may_wait
    }

    /// Parks the partition at index `place`, so that the session's later fetches skip the partition
    /// until it changes. Returns the subscription that reports a change to `listener`, where `turn`
    /// identifies the partition. Returns `None` if the partition is not idle or could not be read.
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

    /// Adds the parked partitions that have changed to the fetch, and reads them. A parked
    /// partition is one that the session skips while it is idle.
    async fn read_changed(&mut self, round: &mut Round) {
        // If a later request has taken over the session, this fetch can only return an error, so
        // respond at once.
        round.is_urgent |= !self.session.add_changed();
        if self.targets.len() < self.session.partitions().len() {
            let (session, targets) = (&mut self.session, &mut self.targets);
            add_targets(&self.broker, &self.context, self.access, session, targets);
            self.read_new(round, Visit::Again).await;
        }
    }

    /// Subscribes `listener` to the partition at index `place`, so that the listener is notified
    /// when the partition advances beyond the result `part`.
    fn listen(&self, place: usize, part: &Part, listener: &Arc<RecordsListener>) -> Listening {
        let Target::Here(partition) = &self.targets[place] else {
            return Listening::Nothing;
        };
        // The replication quota would withhold new records too, so do not wait for them.
        if part.is_held_back {
            return Listening::Nothing;
        }
        if let Some(download) = &part.pending {
            download.subscribe(listener, place);
            return Listening::Nothing;
        }
        // The fetch enforces its own deadline, so the waits on the partition have no deadline.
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
