//! The share session at one leader: its partitions, locks and unsent outcomes. This module decides
//! the next request, and does no I/O.
//!
//! A broker applies all of a partition's acknowledgements in a request, or none. So the outcome of
//! a record whose lock is known to be lost is not sent, and acknowledgements that were refused
//! together are retried one by one.
//!
//! Invariant: one request is in flight at a time, and each ends with `on_response` or `on_failure`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use protocol::{Collect, ErrorCode, Uuid};
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::record::Outcome;
use crate::error::{Error, Result};

/// The acknowledge type of offsets without a record.
pub(super) const GAP: i8 = 0;
const RENEW: i8 = 4;

/// The epochs of the requests that open and close a session.
const INITIAL_EPOCH: i32 = 0;
const FINAL_EPOCH: i32 = -1;

pub(super) type PartitionId = (Uuid, i32);
/// A partition and an offset.
type Place = (PartitionId, i64);
/// Partitions with the names of their topics.
pub(super) type Partitions = BTreeMap<PartitionId, Arc<str>>;
/// Dropping it reports a lost lock.
pub(super) type Confirmer = oneshot::Sender<Result<()>>;

#[derive(Default)]
pub(super) struct ShareSession {
    /// The assigned partitions that this broker leads.
    pub(super) wanted: Partitions,
    /// Once set, the session is closed and not opened again.
    pub(super) is_closing: bool,
    /// The partitions that the broker has in the session.
    fetched: Partitions,
    /// The epoch of the next request.
    epoch: i32,
    locks: BTreeMap<Place, Lock>,
    /// By partition and first offset.
    outcomes: BTreeMap<Place, Pending>,
    retries: BTreeMap<Place, Pending>,
    renew_at: Option<Instant>,
    lock_count: u64,
}

/// Identifies one delivery: a record may return while its earlier delivery is still being used.
#[derive(Debug, Clone, Copy)]
pub(super) struct LockId {
    place: Place,
    number: u64,
}

struct Lock {
    number: u64,
    /// No earlier than the expiry at the broker.
    expires_at: Instant,
    /// The start of the job; none once the lock is no longer renewed.
    renewed_since: Option<Instant>,
}

struct Pending {
    last_offset: i64,
    kind: i8,
    confirmer: Option<Confirmer>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Kind {
    Fetch { added: Vec<PartitionId>, forgotten: Vec<PartitionId> },
    Acknowledge,
    Renew,
}

pub(super) struct Request {
    pub(super) kind: Kind,
    pub(super) epoch: i32,
    outcomes: BTreeMap<Place, Pending>,
}

/// The parts of a response that concern acknowledgements.
pub(super) struct Acknowledged {
    pub(super) errors: BTreeMap<PartitionId, Error>,
    pub(super) lock_duration: Duration,
}

impl ShareSession {
    /// The request that is due. Locks older than `renewal_time_max` are left to expire.
    pub(super) fn next_request(
        &mut self,
        has_demand: bool,
        renewal_time_max: Duration,
        now: Instant,
    ) -> Option<Request> {
        let is_open = self.epoch != INITIAL_EPOCH;
        if let Some((place, retry)) = self.retries.pop_first() {
            let kind = if retry.kind == RENEW { Kind::Renew } else { Kind::Acknowledge };
            return Some(Request {
                kind,
                epoch: self.next_epoch(),
                outcomes: [(place, retry)].into(),
            });
        }
        if self.is_closing || self.wanted.is_empty() && self.locks.is_empty() {
            // Kafka releases only the locks in partitions that the session still has.
            let forgotten = self
                .locks
                .iter()
                .filter(|((id, _), lock)| now < lock.expires_at && !self.fetched.contains_key(id));
            self.outcomes.extend(
                forgotten.map(|(place, _)| (*place, Pending::new(place.1, Outcome::Release as i8))),
            );
            let outcomes = std::mem::take(&mut self.outcomes);
            self.reset();
            let close = Request { kind: Kind::Acknowledge, epoch: FINAL_EPOCH, outcomes };
            return is_open.then_some(close);
        }
        if self.renew_at.take_if(|at| *at <= now).is_some() {
            let outcomes = self.renewals(renewal_time_max, now);
            if !outcomes.is_empty() {
                return Some(Request { kind: Kind::Renew, epoch: self.next_epoch(), outcomes });
            }
        }
        // A fetch adds every partition that it names to the session.
        let can_fetch = !self.wanted.is_empty()
            && self.outcomes.keys().all(|(partition, _)| self.wanted.contains_key(partition));
        let kind = if has_demand && can_fetch {
            let missing = |all: &Partitions, from: &Partitions| {
                all.keys().filter(|id| !from.contains_key(id)).copied().collect()
            };
            let before = std::mem::replace(&mut self.fetched, self.wanted.clone());
            let added = missing(&self.wanted, &before);
            Kind::Fetch { added, forgotten: missing(&before, &self.wanted) }
        } else if self.outcomes.is_empty() {
            return None;
        } else {
            Kind::Acknowledge
        };
        let outcomes = std::mem::take(&mut self.outcomes);
        Some(Request { kind, epoch: self.next_epoch(), outcomes })
    }

    /// The time at which a renewal is due.
    pub(super) const fn renew_at(&self) -> Option<Instant> {
        self.renew_at
    }

    /// The topic of a partition in the last fetch.
    pub(super) fn topic_of(&self, partition: PartitionId) -> Option<Arc<str>> {
        self.fetched.get(&partition).cloned()
    }

    /// Returns the error of an acknowledgement that has failed for good.
    pub(super) fn on_response(
        &mut self,
        request: Request,
        response: &Acknowledged,
        now: Instant,
    ) -> Option<Error> {
        let can_retry = request.outcomes.len() > 1 && request.epoch != FINAL_EPOCH;
        let mut failed = None;
        for (place, pending) in request.outcomes {
            let error = response.errors.get(&place.0);
            if can_retry && error.and_then(Error::code) == Some(ErrorCode::INVALID_RECORD_STATE) {
                self.retries.insert(place, pending);
                continue;
            }
            failed = failed.or(error);
            if let Some(confirmer) = pending.confirmer {
                let _ = confirmer.send(error.cloned().map_or(Ok(()), Err));
            }
            let Some(lock) = self.locks.get_mut(&place).filter(|_| pending.kind == RENEW) else {
                continue;
            };
            if error.is_some() {
                // The group may only have disabled renewals, so the lock may last a while.
                lock.renewed_since = None;
            } else {
                lock.expires_at = now + response.lock_duration;
                self.schedule_renewal(response.lock_duration, now);
            }
        }
        for (partition, error) in &response.errors {
            self.on_partition_error(*partition, error);
        }
        failed.cloned()
    }

    /// The session is lost, and its locks with it. The partitions have to be routed again.
    pub(super) fn on_failure(&mut self, request: Request, error: &Error) {
        for confirmer in request.outcomes.into_values().filter_map(|it| it.confirmer) {
            let _ = confirmer.send(Err(error.clone()));
        }
        self.reset();
        self.wanted.clear();
    }

    /// Drops the locks in a partition that has moved or was deleted.
    pub(super) fn on_partition_error(&mut self, partition: PartitionId, error: &Error) {
        if let Some(
            ErrorCode::NOT_LEADER_OR_FOLLOWER
            | ErrorCode::FENCED_LEADER_EPOCH
            | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
            | ErrorCode::UNKNOWN_TOPIC_ID,
        ) = error.code()
        {
            self.locks.retain(|(id, _), _| *id != partition);
            self.outcomes.retain(|(id, _), _| *id != partition);
            self.retries.retain(|(id, _), _| *id != partition);
        }
    }

    /// Adds the lock of a record that a fetch has acquired.
    pub(super) fn lock(&mut self, place: Place, duration: Duration, now: Instant) -> LockId {
        // These belong to an earlier delivery.
        self.outcomes.remove(&place);
        self.retries.remove(&place);
        self.lock_count += 1;
        let number = self.lock_count;
        self.locks
            .insert(place, Lock { number, expires_at: now + duration, renewed_since: Some(now) });
        self.schedule_renewal(duration, now);
        LockId { place, number }
    }

    /// Acknowledges acquired offsets that the application does not get.
    pub(super) fn skip(&mut self, partition: PartitionId, (first, last): (i64, i64), kind: i8) {
        self.outcomes.insert((partition, first), Pending::new(last, kind));
    }

    /// Renews a lock for the full time again, unless a renewal was refused.
    pub(super) fn restart_job(&mut self, id: LockId, now: Instant) {
        let lock = self.locks.get_mut(&id.place).filter(|lock| lock.number == id.number);
        if let Some(Lock { renewed_since: Some(since), expires_at, .. }) = lock {
            *since = now;
            let left = expires_at.saturating_duration_since(now);
            self.schedule_renewal(left, now);
        }
    }

    pub(super) fn holds(&self, id: LockId, now: Instant) -> bool {
        self.locks.get(&id.place).is_some_and(|it| it.number == id.number && now < it.expires_at)
    }

    /// Queues the outcome of a record, unless its lock is lost.
    pub(super) fn finish(
        &mut self,
        id: LockId,
        kind: i8,
        confirmer: Option<Confirmer>,
        now: Instant,
    ) {
        if self.holds(id, now) {
            self.outcomes.insert(id.place, Pending { last_offset: id.place.1, kind, confirmer });
        }
        if self.locks.get(&id.place).is_some_and(|lock| lock.number == id.number) {
            self.locks.remove(&id.place);
        }
    }

    fn renewals(&self, time_max: Duration, now: Instant) -> BTreeMap<Place, Pending> {
        let renewable = self.locks.iter().filter(|(_, lock)| {
            now < lock.expires_at && lock.renewed_since.is_some_and(|since| now - since < time_max)
        });
        renewable.map(|(place, _)| (*place, Pending::new(place.1, RENEW))).collect_map()
    }

    fn schedule_renewal(&mut self, lock_duration: Duration, now: Instant) {
        let due = now + lock_duration / 2;
        self.renew_at = Some(self.renew_at.map_or(due, |at| at.min(due)));
    }

    fn next_epoch(&mut self) -> i32 {
        let epoch = self.epoch;
        self.epoch = epoch.checked_add(1).unwrap_or(1);
        epoch
    }

    fn reset(&mut self) {
        (self.epoch, self.renew_at) = (INITIAL_EPOCH, None);
        self.fetched.clear();
        self.locks.clear();
        self.outcomes.clear();
        self.retries.clear();
    }
}

impl Pending {
    const fn new(last_offset: i64, kind: i8) -> Self {
        Self { last_offset, kind, confirmer: None }
    }
}

impl Request {
    /// The first offset, the last offset and the type of each run of equal outcomes.
    pub(super) fn ranges(&self) -> BTreeMap<PartitionId, Vec<(i64, i64, i8)>> {
        let mut ranges = BTreeMap::<_, Vec<(i64, i64, i8)>>::new();
        for (&(partition, first), pending) in &self.outcomes {
            let of_partition = ranges.entry(partition).or_default();
            match of_partition.last_mut() {
                Some((_, last, kind)) if (*last, *kind) == (first - 1, pending.kind) => {
                    *last = pending.last_offset;
                }
                _ => of_partition.push((first, pending.last_offset, pending.kind)),
            }
        }
        ranges
    }
}

/// The error of an outcome that was not sent.
pub(super) fn lock_lost() -> Error {
    let message = "The acquisition lock of the record has expired, or was lost in a failover.";
    Error::broker(ErrorCode::INVALID_RECORD_STATE, Some(message))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::oneshot::error::TryRecvError;

    const PARTITION: PartitionId = (Uuid::ZERO, 0);
    const ACCEPT: i8 = 1;
    const LOCK: Duration = Duration::from_secs(30);
    const JOB_MAX: Duration = Duration::from_secs(40);

    /// A session that has fetched the offsets 0 to 2.
    fn fetched(now: Instant) -> (ShareSession, [LockId; 3]) {
        let mut session = ShareSession::default();
        session.wanted.insert(PARTITION, "jobs".into());
        assert!(session.next_request(false, JOB_MAX, now).is_none());
        let request = session.next_request(true, JOB_MAX, now).unwrap();
        assert_eq!(request.kind, Kind::Fetch { added: vec![PARTITION], forgotten: vec![] });
        assert_eq!(request.epoch, 0);
        let locks = [0, 1, 2].map(|offset| session.lock((PARTITION, offset), LOCK, now));
        (session, locks)
    }

    /// Answers the next request, and returns its ranges.
    fn exchange(session: &mut ShareSession, code: ErrorCode, now: Instant) -> Vec<(i64, i64, i8)> {
        let Some(request) = session.next_request(false, JOB_MAX, now) else { return Vec::new() };
        let ranges = request.ranges().remove(&PARTITION).unwrap_or_default();
        let errors = Error::check(code, None).err().map(|it| (PARTITION, it)).into_iter().collect();
        session.on_response(request, &Acknowledged { errors, lock_duration: LOCK }, now);
        ranges
    }

    fn accept(
        session: &mut ShareSession,
        id: LockId,
        now: Instant,
    ) -> oneshot::Receiver<Result<()>> {
        let (confirmer, confirmation) = oneshot::channel();
        session.finish(id, ACCEPT, Some(confirmer), now);
        confirmation
    }

    #[test]
    fn outcomes_are_sent_as_ranges_and_confirmed_by_the_response() {
        let now = Instant::now();
        let (mut session, [first, second, _]) = fetched(now);
        let mut confirmation = accept(&mut session, second, now);
        accept(&mut session, first, now);
        session.skip(PARTITION, (3, i64::MAX), GAP);
        assert_eq!(confirmation.try_recv(), Err(TryRecvError::Empty));
        let ranges = exchange(&mut session, ErrorCode::NONE, now);
        assert_eq!(ranges, [(0, 1, ACCEPT), (3, i64::MAX, GAP)]);
        assert_eq!(confirmation.try_recv(), Ok(Ok(())));
    }

    #[test]
    fn locks_are_renewed_until_the_job_is_too_old() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let (mut session, [first, second, _]) = fetched(start);
        assert_eq!(exchange(&mut session, ErrorCode::NONE, at(14)), []);
        accept(&mut session, first, at(15));
        assert_eq!(exchange(&mut session, ErrorCode::NONE, at(15)), [(1, 2, RENEW)]);
        assert_eq!(exchange(&mut session, ErrorCode::NONE, at(15)), [(0, 0, ACCEPT)]);
        assert_eq!(exchange(&mut session, ErrorCode::NONE, at(30)), [(1, 2, RENEW)]);
        assert_eq!(exchange(&mut session, ErrorCode::NONE, at(45)), []);
        assert!(session.holds(second, at(59)));
        assert_eq!(accept(&mut session, second, at(60)).try_recv(), Err(TryRecvError::Closed));
        assert_eq!(exchange(&mut session, ErrorCode::NONE, at(60)), []);
    }

    #[test]
    fn renewals_that_are_refused_together_are_retried_one_by_one() {
        let start = Instant::now();
        let (mut session, [first, ..]) = fetched(start);
        let (refused, now) = (ErrorCode::INVALID_RECORD_STATE, start + LOCK / 2);
        let sent = [refused, refused, ErrorCode::NONE, ErrorCode::NONE]
            .map(|code| exchange(&mut session, code, now));
        assert_eq!(
            sent,
            [(0, 2), (0, 0), (1, 1), (2, 2)].map(|(first, last)| [(first, last, RENEW)])
        );
        accept(&mut session, first, now);
        assert_eq!(exchange(&mut session, ErrorCode::NONE, now), [(0, 0, ACCEPT)]);
        assert_eq!(exchange(&mut session, ErrorCode::NONE, start + LOCK), [(1, 2, RENEW)]);
    }

    #[test]
    fn the_time_of_a_job_starts_when_the_application_gets_it() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let (mut session, [first, ..]) = fetched(start);
        for seconds in [15, 30, 45] {
            exchange(&mut session, ErrorCode::NONE, at(seconds));
        }
        session.restart_job(first, at(50));
        assert_eq!(exchange(&mut session, ErrorCode::NONE, at(55)), [(0, 0, RENEW)]);
    }

    #[test]
    fn an_earlier_delivery_does_not_acknowledge_a_later_one() {
        let now = Instant::now();
        let (mut session, [earlier, other, _]) = fetched(now);
        accept(&mut session, other, now);
        exchange(&mut session, ErrorCode::NOT_LEADER_OR_FOLLOWER, now);
        assert!(!session.holds(earlier, now));
        let later = session.lock((PARTITION, 0), LOCK, now);
        assert_eq!(accept(&mut session, earlier, now).try_recv(), Err(TryRecvError::Closed));
        assert!(session.holds(later, now));
    }

    #[test]
    fn a_revoked_partition_is_acknowledged_before_the_session_closes() {
        let now = Instant::now();
        let (mut session, locks) = fetched(now);
        session.wanted.clear();
        assert!(session.next_request(true, JOB_MAX, now).is_none());
        for id in locks {
            accept(&mut session, id, now);
        }
        let request = session.next_request(true, JOB_MAX, now).unwrap();
        assert_eq!((request.epoch, &request.ranges()[&PARTITION]), (-1, &vec![(0, 2, ACCEPT)]));
        assert!(session.next_request(true, JOB_MAX, now).is_none());
    }
}
