//! Creates the four tokio runtimes of a node:
//! - The data runtime serves requests. It has a thread for each processor, and a spare thread that
//!   a hanging disk cannot block.
//! - The bulk runtime has the same size, and runs the connections and fetchers that move much data,
//!   so that small requests do not queue behind megabytes.
//! - The control runtime has one thread for the quorum, the controller and the heartbeats, so that
//!   heavy traffic cannot cause an election.
//! - The TLS runtime performs handshakes with a thread for every two processors, so that a burst of
//!   new connections does not delay requests.
//!
//! Letting a worker handle two ready sockets before it wakes another worker saves no CPU time.

use std::{env, io, thread};

use tokio::runtime::{Builder, Handle, Runtime};

/// Each slow disk can occupy about 250 threads, and a runtime without a free thread cannot replace
/// a blocked worker. Threads start only when they are needed.
const BLOCKING_THREADS_MAX: usize = 4096;

/// Handles to the runtimes other than the data runtime, on which the node starts.
#[derive(Debug)]
pub(crate) struct Handles {
    pub control: Handle,
    pub tls: Handle,
    pub(crate) bulk: Handle,
}

#[derive(Debug)]
pub(crate) struct Runtimes {
    pub data: Runtime,
    pub(crate) bulk: Runtime,
    pub control: Runtime,
    tls: Runtime,
}

impl Runtimes {
    /// Starts the runtimes. Fails if the operating system cannot create their threads.
    pub(crate) fn start() -> io::Result<Self> {
        let configured = env::var("TOKIO_WORKER_THREADS").ok().and_then(|count| count.parse().ok());
        let count =
            configured.or_else(|| thread::available_parallelism().ok()).map_or(1, usize::from);
        let for_data = |name| {
            let mut builder = Builder::new_multi_thread();
            builder.max_blocking_threads(BLOCKING_THREADS_MAX);
            builder.worker_threads(count + 1).thread_name(name).enable_all().build()
        };
        let (data, bulk) = (for_data("klamm-data")?, for_data("klamm-bulk")?);
        let control = Builder::new_multi_thread()
            .worker_threads(1)
            .max_blocking_threads(BLOCKING_THREADS_MAX)
            .thread_name("klamm-control")
            .enable_all()
            .build()?;
        // Sockets and timers stay with the runtime that created them, so this one needs no driver.
        let tls = Builder::new_multi_thread()
            .worker_threads(count.div_ceil(2))
            .thread_name("klamm-tls")
            .build()?;
        Ok(Self { data, bulk, control, tls })
    }

    pub(crate) fn handles(&self) -> Handles {
        let [control, tls, bulk] =
            [&self.control, &self.tls, &self.bulk].map(|runtime| runtime.handle().clone());
        Handles { control, tls, bulk }
    }

    /// Shuts down the runtimes without waiting for operations that hang on a disk. The caller of
    /// each operation has already either waited for the result or abandoned it.
    pub(crate) fn end(self) {
        self.data.shutdown_background();
        self.bulk.shutdown_background();
        self.control.shutdown_background();
        self.tls.shutdown_background();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[test]
    fn a_disk_that_does_not_answer_holds_up_no_end() {
        let runtimes = Runtimes::start().unwrap();
        let (begun, has_begun) = mpsc::channel();
        let (release, released) = mpsc::channel::<()>();
        runtimes.data.spawn_blocking(move || {
            begun.send(()).unwrap();
            // This call blocks until the test drops the sender.
            let _ = released.recv();
        });
        has_begun.recv().unwrap();
        runtimes.end();
        drop(release);
    }

    #[test]
    fn the_control_plane_has_a_thread_of_its_own() {
        let runtimes = Runtimes::start().unwrap();
        let name = || thread::current().name().map(str::to_owned);
        let of_data = runtimes.data.spawn(async move { name() });
        let of_control = runtimes.control.spawn(async move { name() });
        let names = runtimes.data.block_on(async { (of_data.await, of_control.await) });
        assert_eq!(names.0.unwrap().as_deref(), Some("klamm-data"));
        assert_eq!(names.1.unwrap().as_deref(), Some("klamm-control"));
        assert_eq!(runtimes.control.metrics().num_workers(), 1);
    }
}
