//! Collects the writes that share a commit.
//!
//! Invariant: up to the size limits, a commit also includes every write that is still waiting for
//! room in the queue. Otherwise the number of round trips would grow with the number of tasks.

use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};

use super::transaction_size::TransactionSize;

/// The time that a commit waits for the checkpoints of further tasks.
const LINGER: Duration = Duration::from_millis(1);

/// Bounds a commit while further writes keep arriving.
const WRITES_MAX: usize = 2048;

/// Returns `first` with the writes that follow it closely, and their total size.
pub(super) async fn gather<T>(
    first: T,
    queue: &mut mpsc::Receiver<T>,
    size: TransactionSize,
    bytes_of: fn(&T) -> usize,
) -> (Vec<T>, usize) {
    let (mut bytes, mut writes) = (bytes_of(&first), vec![first]);
    let mut deadline = Instant::now() + LINGER;
    while writes.len() < WRITES_MAX && size.has_room(bytes) {
        match timeout_at(deadline, queue.recv()).await {
            Ok(Some(write)) => {
                bytes += bytes_of(&write);
                writes.push(write);
            }
            // A waiting sender has been given a slot, and has not run yet.
            Err(_) if queue.capacity() < queue.max_capacity() => deadline = Instant::now() + LINGER,
            Ok(None) | Err(_) => break,
        }
    }
    (writes, bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::transaction_size::Attempt;

    /// 1000 tasks send 1000 bytes each.
    async fn gathered_count(size: TransactionSize) -> usize {
        let (sender, mut queue) = mpsc::channel(16);
        for sender in vec![sender.clone(); 1000] {
            net::spawn(async move { sender.send(1000).await });
        }
        let first = queue.recv().await.unwrap();
        gather(first, &mut queue, size, |bytes| *bytes).await.0.len()
    }

    #[tokio::test(start_paused = true)]
    async fn all_waiting_tasks_share_a_commit() {
        assert_eq!(gathered_count(TransactionSize::default()).await, 1000);
    }

    #[tokio::test(start_paused = true)]
    async fn a_task_that_has_a_slot_and_is_scheduled_late_is_awaited() {
        let (sender, mut queue) = mpsc::channel(16);
        let slot = sender.reserve().await.unwrap();
        let mut gathering = Box::pin(gather(1, &mut queue, TransactionSize::default(), |it| *it));
        assert!(timeout_at(Instant::now() + LINGER * 5, &mut gathering).await.is_err());
        slot.send(2);
        assert_eq!(gathering.await, (vec![1, 2], 3));
    }

    #[tokio::test(start_paused = true)]
    async fn a_transaction_ends_at_its_size_limit() {
        let (mut size, duration) = (TransactionSize::default(), Duration::from_secs(10));
        size.on_attempt(
            Attempt { bytes: 400_000, duration, is_committed: true, is_streamed: false },
            duration,
        );
        assert_eq!(gathered_count(size).await, 100);
    }
}
