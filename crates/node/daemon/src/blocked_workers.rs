//! Keeps the data and bulk runtimes serving requests while a hanging disk blocks some workers.
//!
//! A worker that blocks in an inline disk operation keeps the task that it woke last and the tasks
//! that have yielded, and tokio wakes no other worker to poll the sockets.
//!
//! Invariants:
//! - With several log directories, no operation runs inline, so no task waits for another disk.
//! - With one, at least one worker of each runtime stays free, and polls the sockets within
//!   [`CHECK_INTERVAL`].

use std::sync::Arc;
use std::time::Duration;

use net::SpawnOnRuntime;
use net::server::release_wakeups;
use storage::disk::RealDisk;

use crate::runtimes::Runtimes;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Limits the inline disk operations for the rest of the process's life.
pub(super) fn guard(disk: Arc<RealDisk>, log_dir_count: usize, runtimes: &Runtimes) {
    if log_dir_count > 1 {
        return disk.limit_inline_operations(0, release_wakeups);
    }
    // Both runtimes have the same number of workers, and share the limit.
    let [data, bulk] = [&runtimes.data, &runtimes.bulk].map(|runtime| runtime.handle().clone());
    disk.limit_inline_operations(data.metrics().num_workers() - 1, release_wakeups);
    runtimes.control.handle().spawn_boxed(async move {
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            if disk.has_inline_operations() {
                data.spawn_boxed(async {});
                bulk.spawn_boxed(async {});
            }
        }
    });
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroUsize;
    use std::process::Command;
    use std::sync::mpsc;

    use storage::disk::{Disk, OpenMode};
    use tokio::runtime::Handle;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(60);

    /// Runs `test` on the data runtime, with a function that blocks by opening a named pipe.
    fn with_hanging_disk(
        log_dir_count: usize,
        test: impl FnOnce(&dyn Fn() -> net::BoxFuture<'static, ()>, mpsc::Sender<()>),
    ) {
        let (runtimes, directory) = (Runtimes::start().unwrap(), tempfile::tempdir().unwrap());
        let (disk, pipe) =
            (Arc::new(RealDisk::new(NonZeroUsize::MIN)), directory.path().join("pipe"));
        assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
        guard(Arc::clone(&disk), log_dir_count, &runtimes);
        let hang = || -> net::BoxFuture<'static, ()> {
            let (disk, pipe) = (Arc::clone(&disk), pipe.clone());
            Box::pin(async move { drop(disk.open(&pipe, OpenMode::Read).await) })
        };
        let (done, is_done) = mpsc::channel();
        runtimes.data.block_on(async { test(&hang, done) });
        let outcome = is_done.recv_timeout(TIMEOUT);
        let _writer = std::fs::File::options().read(true).write(true).open(&pipe).unwrap();
        runtimes.end();
        outcome.unwrap();
    }

    #[test]
    fn a_task_runs_although_all_workers_began_to_hang_together() {
        with_hanging_disk(1, |hang, done| {
            let count = Handle::current().metrics().num_workers();
            let together = Arc::new(std::sync::Barrier::new(count + 1));
            for (together, hang) in (0..count).map(|_| (Arc::clone(&together), hang())) {
                net::spawn(async move {
                    together.wait();
                    hang.await;
                });
            }
            tokio::task::spawn_blocking(move || {
                together.wait();
                net::spawn(async move { done.send(()) })
            });
        });
    }

    #[test]
    fn a_task_runs_although_the_task_that_woke_it_hangs() {
        with_hanging_disk(2, |hang, done| {
            let hang = hang();
            net::spawn(async move {
                net::spawn(async move { done.send(()) });
                hang.await;
            });
        });
    }
}
