//! Watches a slow job of a task: ends its batch early, and fails it after `max.poll.interval.ms`.
//!
//! Invariant: the time in which a job waits for the writer does not count, because that depends on
//! the brokers.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::sleep;

use super::held::Addressed;
use super::writer::Write;
use crate::blocking::block_on;
use crate::error::Error;
use crate::processor::Output;
use crate::record::TaskId;
use crate::task::Task;

pub(super) struct Watchdog {
    task: TaskId,
    limit: Duration,
    must_yield: Arc<AtomicBool>,
    writer_waits: Arc<WriterWaits>,
}

/// The cause with which a job ends if nothing takes its results.
#[derive(Debug, thiserror::Error)]
#[error("the producer has ended")]
pub(super) struct WriterEnded;

#[derive(Default)]
struct WriterWaits {
    is_waiting: AtomicBool,
    /// Since the last check.
    has_waited: AtomicBool,
}

impl Watchdog {
    pub(super) fn new(task: &Task, limit: Duration) -> Self {
        Self { task: task.id(), limit, must_yield: task.yield_flag(), writer_waits: Arc::default() }
    }

    /// Lets the task send large amounts of results from its blocking thread, so that a full queue
    /// slows their processor down. `address` returns none for results that it holds.
    pub(super) fn connect(
        &self,
        task: &mut Task,
        writes: mpsc::WeakSender<Write>,
        address: impl Fn(Vec<Output>) -> Option<Addressed> + Send + 'static,
    ) {
        let waits = Arc::clone(&self.writer_waits);
        task.set_overflow(Box::new(move |output| {
            let Some((write, transaction)) = address(output) else { return Ok(()) };
            waits.is_waiting.store(true, Ordering::Relaxed);
            let writes = transaction.or_else(|| writes.upgrade());
            let sent = writes.and_then(|writes| block_on(writes.send(write)).ok());
            waits.has_waited.store(true, Ordering::Relaxed);
            waits.is_waiting.store(false, Ordering::Relaxed);
            sent.ok_or_else(|| Error::processing(WriterEnded))
        }));
    }

    /// Called before a job. The future is polled once the job is slow, and ends if the job hangs.
    pub(super) fn watch(&self) -> impl Future<Output = Error> + use<> {
        let Self { task, limit, .. } = *self;
        let (must_yield, waits) = (Arc::clone(&self.must_yield), Arc::clone(&self.writer_waits));
        must_yield.store(false, Ordering::Relaxed);
        waits.has_waited.store(false, Ordering::Relaxed);
        async move {
            must_yield.store(true, Ordering::Relaxed);
            loop {
                sleep(limit).await;
                let is_waiting = waits.is_waiting.load(Ordering::Relaxed);
                if !waits.has_waited.swap(false, Ordering::Relaxed) && !is_waiting {
                    return Error::processing(format!(
                        "a processor of task {task} has not returned within max.poll.interval.ms \
                         ({limit:?})"
                    ));
                }
            }
        }
    }
}
