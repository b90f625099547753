//! A record that a share consumer has locked, and the confirmation of its outcome.

use std::fmt;
use std::ops::Deref;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use protocol::sync::lock;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::fetcher::Leader;
use super::session::{Confirmer, LockId, lock_lost};
use crate::error::Result;
use crate::record::ConsumerRecord;

/// The outcome of a delivery. The discriminant is its acknowledge type in requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// The record is processed.
    Accept = 1,
    /// The record is delivered again, unless it has reached `share.delivery.count.limit`.
    Release = 2,
    /// The record cannot be processed, and is not delivered again.
    Reject = 3,
}

/// A locked record. It can be moved to another task; dropping it releases the record.
pub struct ShareRecord {
    record: ConsumerRecord,
    delivery_count: i16,
    /// None once the outcome is given.
    lock: Option<(Arc<Leader>, LockId)>,
}

/// Completes when the broker has stored an outcome. The outcome is sent even if this is dropped.
/// After an error, the record may be delivered again.
#[derive(Debug)]
pub struct Confirmation(oneshot::Receiver<Result<()>>);

impl ShareRecord {
    pub(super) const fn new(
        record: ConsumerRecord,
        delivery_count: i16,
        leader: Arc<Leader>,
        id: LockId,
    ) -> Self {
        Self { record, delivery_count, lock: Some((leader, id)) }
    }

    /// The number of this delivery, from 1.
    pub const fn delivery_count(&self) -> i16 {
        self.delivery_count
    }

    /// False once the lock is known to be lost. Another worker may then get the record.
    pub fn is_locked(&self) -> bool {
        let now = Instant::now();
        self.lock.as_ref().is_some_and(|(leader, id)| lock(&leader.session).holds(*id, now))
    }

    /// Acknowledges the record with [`Outcome::Accept`].
    pub fn accept(self) -> Confirmation {
        self.acknowledge(Outcome::Accept)
    }

    /// Acknowledges the record with [`Outcome::Release`].
    pub fn release(self) -> Confirmation {
        self.acknowledge(Outcome::Release)
    }

    /// Acknowledges the record with [`Outcome::Reject`].
    pub fn reject(self) -> Confirmation {
        self.acknowledge(Outcome::Reject)
    }

    /// Sends the outcome in the background, together with those of other records.
    pub fn acknowledge(mut self, outcome: Outcome) -> Confirmation {
        let (confirmer, confirmation) = oneshot::channel();
        self.finish(outcome, Some(confirmer));
        Confirmation(confirmation)
    }

    /// Restarts `max.poll.interval.ms` for this record.
    pub(super) fn restart_job(&self) {
        if let Some((leader, id)) = &self.lock {
            lock(&leader.session).restart_job(*id, Instant::now());
            leader.changed.notify_one();
        }
    }

    fn finish(&mut self, outcome: Outcome, confirmer: Option<Confirmer>) {
        if let Some((leader, id)) = self.lock.take() {
            lock(&leader.session).finish(id, outcome as i8, confirmer, Instant::now());
            leader.changed.notify_one();
        }
    }
}

impl Deref for ShareRecord {
    type Target = ConsumerRecord;

    fn deref(&self) -> &ConsumerRecord {
        &self.record
    }
}

impl Drop for ShareRecord {
    fn drop(&mut self) {
        self.finish(Outcome::Release, None);
    }
}

impl fmt::Debug for ShareRecord {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = formatter.debug_tuple("ShareRecord");
        fields.field(&self.record).field(&self.delivery_count).finish()
    }
}

impl Future for Confirmation {
    type Output = Result<()>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<()>> {
        Pin::new(&mut self.0)
            .poll(context)
            .map(|result| result.unwrap_or_else(|_| Err(lock_lost())))
    }
}
