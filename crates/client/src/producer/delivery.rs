//! The results of records. All records of a batch share one [`Completion`], so that a record needs
//! no allocation or channel of its own.
//!
//! Invariants:
//! - A callback is called exactly once, without any lock held, in the order of the batch.
//! - A panic in a callback does not affect other records.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};

use protocol::sync::lock;

use crate::{Error, Result};

/// The position and timestamp of an acknowledged record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct RecordMetadata {
    /// The partition.
    pub partition: i32,
    /// The offset, or -1 if the broker did not report it: with `acks=0`, or if it recognized a
    /// retry as a duplicate but no longer knows the offset.
    pub offset: i64,
    /// Milliseconds since 1970: the broker's time if the topic uses `LogAppendTime`, otherwise the
    /// timestamp of the record.
    pub timestamp: i64,
    /// The leader epoch of the partition when the record was sent, if it was known. The record was
    /// written in this epoch or, if the metadata was outdated, in a later one.
    pub leader_epoch: Option<i32>,
}

/// A future for the result of a queued record; see [`Producer::send`](super::Producer::send).
///
/// # Cancel safety
/// The record is sent whether this future is awaited, canceled or dropped.
pub struct Delivery {
    completion: Arc<Completion>,
    slot: Slot,
    /// The index of this future's waker in the completion, once it has been polled.
    waker_index: Option<usize>,
    /// Whether this future has been polled and has not returned its result yet.
    is_waiting: bool,
}

/// Receives the result of a record.
pub(super) type Callback = Box<dyn FnOnce(Result<RecordMetadata>) + Send>;

/// A broker's acknowledgement of a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Acknowledgement {
    /// The offset of the first record, or -1.
    pub(super) base_offset: i64,
    /// The broker's timestamp, or -1.
    pub(super) log_append_time_ms: i64,
    /// See [`RecordMetadata::leader_epoch`].
    pub(super) leader_epoch: Option<i32>,
}

/// A record within its batch.
#[derive(Debug, Clone, Copy)]
pub(super) struct Slot {
    pub(super) partition: i32,
    pub(super) index: usize,
    pub(super) timestamp: i64,
}

/// The results of a batch's records, and the futures and callbacks that wait for them.
#[derive(Default)]
pub(super) struct Completion(Mutex<Progress>);

#[derive(Default)]
struct Progress {
    /// Results by range of records. There is more than one only if the batch was split.
    results: Vec<(Range<usize>, Result<Acknowledgement>)>,
    wakers: Vec<Option<Waker>>,
    callbacks: Vec<(Slot, Callback)>,
    /// The indexes of the records whose failure the application has received, or will receive
    /// because it is waiting for their results.
    awaited: BTreeSet<usize>,
}

/// The failures that the application may not have received, oldest first.
#[derive(Default)]
pub(super) struct Failures(Vec<Failure>);

/// The failure of the records with these indexes in the completion.
pub(super) struct Failure {
    pub(super) completion: Arc<Completion>,
    pub(super) records: Range<usize>,
    pub(super) error: Error,
}

impl Acknowledgement {
    /// The batch was written at an unknown offset.
    pub(super) const UNKNOWN: Self =
        Self { base_offset: -1, log_append_time_ms: -1, leader_epoch: None };
}

impl Completion {
    pub(super) fn add_callback(&self, slot: Slot, callback: Callback) {
        lock(&self.0).callbacks.push((slot, callback));
    }

    /// Reports the result of the records with these indexes.
    pub(super) fn complete(&self, records: Range<usize>, result: &Result<Acknowledgement>) {
        let mut progress = lock(&self.0);
        progress.results.push((records.clone(), result.clone()));
        let wakers: Vec<_> = progress.wakers.iter_mut().filter_map(Option::take).collect();
        let position = |index| progress.callbacks.partition_point(|(slot, _)| slot.index < index);
        let range = position(records.start)..position(records.end);
        let callbacks: Vec<_> = progress.callbacks.drain(range).collect();
        if result.is_err() {
            progress.awaited.extend(callbacks.iter().map(|(slot, _)| slot.index));
        }
        drop(progress);
        for (slot, callback) in callbacks {
            let result = slot.result(records.start, result);
            // The panic hook has already reported a panic.
            let _ = catch_unwind(AssertUnwindSafe(|| callback(result)));
        }
        wakers.into_iter().for_each(Waker::wake);
    }
}

impl fmt::Debug for Completion {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Completion").finish_non_exhaustive()
    }
}

impl Failures {
    /// Adds failures that have been passed to their futures and callbacks.
    pub(super) fn extend(&mut self, failures: impl Iterator<Item = Failure>) {
        self.0.extend(failures);
        self.0.retain(Failure::is_unawaited);
        // Without a future, a failure stays unawaited, so no later failure can become the first.
        if let Some(lost) = self.0.iter().position(|it| Arc::strong_count(&it.completion) == 1) {
            self.0.truncate(lost + 1);
        }
    }

    /// Returns the first failure that nobody has awaited, and forgets all failures.
    pub(super) fn take_first(&mut self) -> Result<()> {
        self.0.drain(..).find(Failure::is_unawaited).map_or(Ok(()), |failure| Err(failure.error))
    }
}

impl Failure {
    fn is_unawaited(&self) -> bool {
        lock(&self.completion.0).awaited.range(self.records.clone()).count() < self.records.len()
    }
}

impl Slot {
    /// This record's share of the result of a batch that begins at `first_index`.
    fn result(self, first_index: usize, batch: &Result<Acknowledgement>) -> Result<RecordMetadata> {
        let Acknowledgement { base_offset, log_append_time_ms, leader_epoch } = batch.clone()?;
        let delta = (self.index - first_index) as i64;
        Ok(RecordMetadata {
            partition: self.partition,
            offset: if base_offset < 0 { -1 } else { base_offset.saturating_add(delta) },
            timestamp: if log_append_time_ms < 0 { self.timestamp } else { log_append_time_ms },
            leader_epoch,
        })
    }
}

impl Delivery {
    pub(super) fn new(completion: &Arc<Completion>, slot: Slot) -> Self {
        Self { completion: Arc::clone(completion), slot, waker_index: None, is_waiting: false }
    }
}

impl Future for Delivery {
    type Output = Result<RecordMetadata>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let Self { completion, slot, waker_index, is_waiting } = self.get_mut();
        let Progress { results, wakers, awaited, .. } = &mut *lock(&completion.0);
        if let Some((records, result)) = results.iter().find(|it| it.0.contains(&slot.index)) {
            *is_waiting = false;
            awaited.extend(result.is_err().then_some(slot.index));
            return Poll::Ready(slot.result(records.start, result));
        }
        *is_waiting = true;
        awaited.insert(slot.index);
        let index = *waker_index.get_or_insert_with(|| {
            wakers.push(None);
            wakers.len() - 1
        });
        wakers[index] = Some(context.waker().clone());
        Poll::Pending
    }
}

impl Drop for Delivery {
    fn drop(&mut self) {
        if self.is_waiting {
            lock(&self.completion.0).awaited.remove(&self.slot.index);
        }
    }
}

impl fmt::Debug for Delivery {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let partition = self.slot.partition;
        formatter.debug_struct("Delivery").field("partition", &partition).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    const fn slot(index: usize) -> Slot {
        Slot { partition: 3, index, timestamp: 100 }
    }

    #[tokio::test]
    async fn the_halves_of_a_split_batch_complete_separately() {
        let completion = Arc::<Completion>::default();
        let first = net::spawn(Delivery::new(&completion, slot(0)));
        let last = net::spawn(Delivery::new(&completion, slot(2)));
        tokio::task::yield_now().await;
        completion.complete(0..1, &Ok(Acknowledgement::UNKNOWN));
        let expected =
            RecordMetadata { partition: 3, offset: -1, timestamp: 100, leader_epoch: None };
        assert_eq!(first.await.unwrap().unwrap(), expected);
        assert!(!last.is_finished());
        completion.complete(
            1..3,
            &Ok(Acknowledgement { base_offset: 7, log_append_time_ms: 9, leader_epoch: Some(2) }),
        );
        let expected =
            RecordMetadata { partition: 3, offset: 8, timestamp: 9, leader_epoch: Some(2) };
        assert_eq!(last.await.unwrap().unwrap(), expected);
    }

    #[test]
    fn a_callback_that_panics_does_not_affect_the_others() {
        let completion = Completion::default();
        let (sender, offsets) = mpsc::channel();
        completion.add_callback(slot(0), Box::new(|_| panic!("in a callback")));
        let callback = move |result: Result<RecordMetadata>| {
            sender.send(result.unwrap().offset).unwrap();
        };
        completion.add_callback(slot(1), Box::new(callback));
        completion
            .complete(0..2, &Ok(Acknowledgement { base_offset: 7, ..Acknowledgement::UNKNOWN }));
        assert_eq!(offsets.try_recv(), Ok(8));
    }
}
