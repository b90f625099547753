//! Runs code of the application and writes to local stores on tokio's blocking threads.
//!
//! At most `num.stream.threads` jobs run at a time. A job that is slow stops counting towards this
//! limit, so that it does not delay other tasks.

use std::time::Duration;

use tokio::sync::{Semaphore, watch};
use tokio::time::timeout;

use crate::blocking::Blocking;
use crate::error::{Error, Result};
use crate::serdes::schemas::Schemas;

const SLOW_JOB: Duration = Duration::from_millis(100);

pub(super) struct Executor {
    permits: Semaphore,
    pub(super) blocking: Blocking,
    pub(super) schemas: Schemas,
    /// Each running job holds a receiver.
    jobs: watch::Sender<()>,
}

impl Executor {
    pub(super) fn new(thread_count: usize, blocking: Blocking, schemas: Schemas) -> Self {
        Self {
            permits: Semaphore::new(thread_count),
            blocking,
            schemas,
            jobs: watch::Sender::new(()),
        }
    }

    /// If this future is dropped, the job may still run. A panic of the job is an error.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.run_watched(job, std::future::pending()).await
    }

    /// Also polls `watchdog` once the job is slow, and abandons the job when that returns.
    pub(super) async fn run_watched<T: Send + 'static>(
        &self,
        job: impl FnOnce() -> Result<T> + Send + 'static,
        watchdog: impl Future<Output = Error>,
    ) -> Result<T> {
        let permit = self.permits.acquire().await;
        let (registration, schemas) = (self.jobs.subscribe(), self.schemas.clone());
        let mut running = self.blocking.spawn(move || {
            let _registration = registration;
            schemas.run_job(job)
        });
        let finished = timeout(SLOW_JOB, &mut running).await;
        drop(permit);
        let result = match finished {
            Ok(result) => result,
            Err(_) => {
                tokio::select! {
                    biased;
                    result = running => result,
                    error = watchdog => return Err(error),
                }
            }
        };
        result.map_err(Error::processing)?
    }

    /// Waits until no job is running, including those whose future was dropped.
    pub(super) async fn idle(&self) {
        self.jobs.closed().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_job_that_blocks_does_not_hold_up_the_next() {
        let executor = Executor::new(1, Blocking::Threads, Schemas::default());
        let (sender, receiver) = std::sync::mpsc::channel();
        let slow = executor.run(move || Ok(receiver.recv().unwrap()));
        let next = executor.run(move || sender.send(7).map_err(Error::processing));
        let (slow, next) = tokio::join!(biased; slow, next);
        assert_eq!((slow.unwrap(), next.unwrap()), (7, ()));
    }
}
