//! Runs jobs that may block: code of the application, and writes to local stores.
//!
//! Invariant: a job runs even if its handle is dropped, and a panic in a job becomes an error.

use std::fmt;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::Duration;

use tokio::task::coop::unconstrained;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::sleep;

use crate::error::{Result, catch_panic};

#[derive(Clone)]
pub(crate) enum Blocking {
    /// On tokio's blocking threads.
    Threads,
    /// On the runtime's thread, after the delay that the function returns; for simulation.
    Inline(Arc<dyn Fn() -> Duration + Send + Sync>),
}

impl Blocking {
    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> JoinHandle<Result<T>> {
        let Self::Inline(delay) = self else { return spawn_blocking(|| catch_panic(job)) };
        let delay = delay();
        net::spawn(async move {
            sleep(delay).await;
            catch_panic(job)
        })
    }
}

impl fmt::Debug for Blocking {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(if matches!(self, Self::Threads) { "Threads" } else { "Inline" })
    }
}

/// Parks the thread of a job until a future is ready. Tokio's blocking calls would panic if a
/// processor calls `forward` within a `block_on` of its own.
pub(crate) fn block_on<T>(future: impl Future<Output = T>) -> T {
    let waker = Waker::from(Arc::new(Unpark(thread::current())));
    let mut future = pin!(unconstrained(future));
    loop {
        match future.as_mut().poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(output) => return output,
            Poll::Pending => thread::park(),
        }
    }
}

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}
