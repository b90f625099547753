//! Tells the disk for whom an operation runs, which decides where and when it may run.
//!
//! Each device watches the durations of its operations, and moves the appends and reads of clients
//! off the runtime's workers when it looks slow. Other work would distort that decision: its
//! operations are large, and its threads may have a low priority and be descheduled for long.
//!
//! Invariant: only an operation of a [`Caller::Request`] takes an inline slot, uses the permits of
//! clients, or makes its device look slow.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::Pin;

use tokio::runtime::Handle;

/// The class of work that the current thread is running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Caller {
    /// Work that a client or a failover waits for.
    Request,
    /// Compaction, scrubbing, the removal of deleted files, and the transfers of tiered storage.
    /// The device slows this work down while requests are delayed.
    Background,
    /// A large transfer that a client waits for. It runs like background work, but is never slowed.
    Transfer,
    /// A job on a thread that serves no requests, and that may therefore block indefinitely. Such a
    /// job, like loading many partitions, saves a handoff for each of its many operations.
    Dedicated,
}

thread_local! {
    static CURRENT: Cell<Caller> = const { Cell::new(Caller::Request) };
}

impl Caller {
    pub(crate) fn current() -> Self {
        CURRENT.get()
    }

    fn run<T>(self, work: impl FnOnce() -> T) -> T {
        struct Restore(Caller);
        impl Drop for Restore {
            fn drop(&mut self) {
                CURRENT.set(self.0);
            }
        }
        let _afterward = Restore(CURRENT.replace(self));
        work()
    }
}

/// Runs `work` as background work. Tasks that `work` spawns do not inherit the mark.
pub async fn in_background<T>(mut work: Pin<Box<dyn Future<Output = T> + Send + '_>>) -> T {
    poll_fn(|context| Caller::Background.run(|| work.as_mut().poll(context))).await
}

/// Runs `work` like background work that is never slowed down, because a client waits for it.
pub async fn as_transfer<T>(mut work: Pin<Box<dyn Future<Output = T> + Send + '_>>) -> T {
    poll_fn(|context| Caller::Transfer.run(|| work.as_mut().poll(context))).await
}

/// Dedicates the current thread to `work` until the work completes. The thread must not be a worker
/// of `runtime`.
pub(crate) fn on_dedicated_thread<T>(runtime: &Handle, work: impl Future<Output = T>) -> T {
    Caller::Dedicated.run(|| runtime.block_on(work))
}
