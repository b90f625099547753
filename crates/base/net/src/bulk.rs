//! Keeps small requests from waiting behind the megabytes of other clients.
//!
//! A worker needs about a millisecond to receive, check and write a megabyte, and a few busy
//! connections can keep all workers of a runtime occupied. A connection that keeps moving large
//! messages is therefore called *bulk*, and continues on a second runtime. The operating system
//! then schedules the small requests, whose threads mostly sleep, ahead of the bulk work. Both
//! runtimes have the same priority, so bulk traffic gets all CPU time that is left.
//!
//! Invariants:
//! - A connection runs on one runtime at a time, so its requests and responses stay in order.
//! - A single large message or a brief backlog does not make a connection bulk.

use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::task::Poll;

use tokio::runtime::Handle;
use tokio::task::JoinSet;

use crate::BoxFuture;
use crate::socket::Socket;

/// The number of large messages after which their source is bulk.
const LARGE_COUNT_MIN: u8 = 4;
/// The time without a large message after which the count starts again from zero.
const QUIET_MS: u64 = 2_000;

/// Counts the recent large messages of one source, such as a connection or a partition. Only one
/// task at a time may call [`Self::note`].
#[derive(Debug, Default)]
pub struct Volume {
    large_count: AtomicU8,
    last_large_ms: AtomicU64,
}

impl Volume {
    /// Counts a message. A source stops being bulk at a small message, if its last large message
    /// was at least two seconds earlier.
    pub fn note(&self, is_large: bool, now_ms: u64) {
        let mut count = self.large_count.load(Ordering::Relaxed);
        if count == 0 && !is_large {
            return;
        }
        let quiet_ms = now_ms.saturating_sub(self.last_large_ms.load(Ordering::Relaxed));
        // A source that sends in bursts stays bulk, so that it does not move twice for each burst.
        if quiet_ms >= QUIET_MS && !(is_large && self.is_bulk()) {
            count = 0;
        }
        if is_large {
            count = count.saturating_add(1);
            self.last_large_ms.store(now_ms, Ordering::Relaxed);
        }
        self.large_count.store(count, Ordering::Relaxed);
    }

    /// Forgets all messages.
    pub fn clear(&self) {
        self.large_count.store(0, Ordering::Relaxed);
    }

    pub fn is_bulk(&self) -> bool {
        self.large_count.load(Ordering::Relaxed) >= LARGE_COUNT_MIN
    }
}

/// Runs `work` on `bulk_runtime` while `volume` is bulk, and otherwise in the current task. The
/// work's `socket` moves along. Returns `None` if `bulk_runtime` has shut down. Dropping the future
/// also cancels the work.
pub(crate) async fn run<T: Send + 'static>(
    mut work: BoxFuture<'static, T>,
    socket: Option<Arc<Socket>>,
    volume: &Arc<Volume>,
    bulk_runtime: &Handle,
) -> Option<T> {
    loop {
        if let Some(output) = run_while(false, &mut work, volume).await {
            return Some(output);
        }
        let (mut task, volume, moved_socket) = (JoinSet::new(), Arc::clone(volume), socket.clone());
        let moved = async move {
            moved_socket.inspect(|socket| socket.move_to_current_runtime());
            run_while(true, &mut work, &volume).await.ok_or(work)
        };
        task.spawn_on(moved, bulk_runtime);
        match task.join_next().await?.ok()? {
            Ok(output) => return Some(output),
            Err(unfinished) => work = unfinished,
        }
        socket.as_deref().inspect(|socket| socket.move_to_current_runtime());
    }
}

/// Polls `work` until it completes, or until the state of `volume` differs from `is_bulk`.
async fn run_while<T>(
    is_bulk: bool,
    work: &mut BoxFuture<'static, T>,
    volume: &Volume,
) -> Option<T> {
    poll_fn(|context| match work.as_mut().poll(context) {
        Poll::Pending if volume.is_bulk() != is_bulk => Poll::Ready(None),
        polled => polled.map(Some),
    })
    .await
}

#[cfg(test)]
mod tests {
    use tokio::runtime::Builder;
    use tokio::sync::oneshot;
    use tokio::task::yield_now;

    use super::*;

    fn note_all(volume: &Volume, is_large: bool, times_ms: &[u64]) -> bool {
        times_ms.iter().for_each(|&now_ms| volume.note(is_large, now_ms));
        volume.is_bulk()
    }

    #[test]
    fn only_repeated_large_messages_make_a_source_bulk() {
        assert!(note_all(&Volume::default(), true, &[0, 1, 2, 3]));
        assert!(!note_all(&Volume::default(), true, &[0, 1, 2]));
        assert!(!note_all(&Volume::default(), true, &[0, 2_000, 4_000, 6_000]));
        assert!(!note_all(&Volume::default(), false, &[0; 100]));
    }

    #[test]
    fn a_source_stops_being_bulk_after_a_time_with_only_small_messages() {
        let volume = Volume::default();
        assert!(note_all(&volume, true, &[0; 300]));
        assert!(note_all(&volume, true, &[10_000]));
        assert!(note_all(&volume, false, &[11_999]));
        assert!(!note_all(&volume, false, &[12_000]));
    }

    #[test]
    fn work_moves_to_the_bulk_runtime_and_back() {
        let bulk = Builder::new_multi_thread().worker_threads(1).build().unwrap();
        let (volume, bulk_id) = (Arc::<Volume>::default(), bulk.handle().id());
        let noted = Arc::clone(&volume);
        let work = async move {
            let mut was_on_bulk = Vec::new();
            for (is_large, now_ms) in [(false, 0), (true, 0), (false, 1), (false, 2_000)] {
                note_all(&noted, is_large, &[now_ms; 4]);
                yield_now().await;
                was_on_bulk.push(Handle::current().id() == bulk_id);
            }
            was_on_bulk
        };
        let live = Builder::new_current_thread().build().unwrap();
        let was_on_bulk = live.block_on(run(Box::pin(work), None, &volume, bulk.handle()));
        assert_eq!(was_on_bulk.unwrap(), [false, true, true, false]);
    }

    #[tokio::test]
    async fn dropping_the_task_cancels_its_work_on_the_bulk_runtime() {
        let ((has_moved, moved), (held, dropped)) = (oneshot::channel(), oneshot::channel::<()>());
        let work = async move {
            yield_now().await;
            has_moved.send(()).unwrap();
            let _held = held;
            std::future::pending::<()>().await;
        };
        let volume = Arc::<Volume>::default();
        note_all(&volume, true, &[0; 4]);
        let task =
            crate::spawn(
                async move { run(Box::pin(work), None, &volume, &Handle::current()).await },
            );
        moved.await.unwrap();
        task.abort();
        assert!(dropped.await.is_err());
    }
}
