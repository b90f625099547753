//! The accept loop of an HTTP listener.
//!
//! Invariant: when the process has no file descriptor left, a new connection replaces an idle one.

use std::convert::Infallible;
use std::fs::File;
use std::iter;
use std::time::Duration;

use futures_util::FutureExt;
use net::repeated_events::RepeatedEvents;
use net::transport::{Acceptor, Connection};
use tokio::time::sleep;

use crate::connections::{Activity, Connections};

const CONNECTION_COUNT_MAX: usize = 1024;
const DESCRIPTOR_COUNT: usize = 8;
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// The connections of a listener for a REST API or web pages.
pub fn new_connections() -> Connections {
    Connections::new(CONNECTION_COUNT_MAX, DESCRIPTOR_COUNT)
}

/// Serves each connection in a task of `connections`, until the future is dropped.
pub async fn accept_connections<F: Future<Output = ()> + Send + 'static>(
    acceptor: &dyn Acceptor,
    connections: &mut Connections,
    serve: impl Fn(Connection, Activity) -> F,
) -> Infallible {
    let mut reserve = Reserve { count: connections.reserve_count, ..Reserve::default() };
    loop {
        let accepted = tokio::select! {
            biased;
            () = connections.closed() => continue,
            accepted = reserve.accept(acceptor) => accepted,
        };
        match accepted {
            Some(connection) => connections.add(connection, &serve).await,
            None => _ = connections.close_idle(),
        }
    }
}

/// File descriptors that a listener holds back, so that it responds when all others are in use.
#[derive(Default)]
struct Reserve {
    count: usize,
    descriptors: Vec<File>,
    failures: RepeatedEvents<()>,
}

impl Reserve {
    /// Retries until it has a connection, or the reserve is used up. Cancel safe; a call after a
    /// connection has closed takes its descriptor back.
    async fn accept(&mut self, acceptor: &dyn Acceptor) -> Option<Connection> {
        loop {
            self.refill();
            let error = match acceptor.accept().await {
                Ok(connection) => return Some(connection),
                Err(error) => error,
            };
            if let Some(repeats) = self.failures.note(()) {
                tracing::warn!("accept HTTP connection: {error}{repeats}");
            }
            // No wait here: a task would take the free descriptor.
            let is_exhausted = self.descriptors.pop().is_none();
            if let Some(Ok(connection)) = acceptor.accept().now_or_never() {
                return Some(connection);
            }
            self.refill();
            sleep(ACCEPT_BACKOFF).await;
            if is_exhausted {
                return None;
            }
        }
    }

    fn refill(&mut self) {
        let missing_count = self.count - self.descriptors.len();
        self.descriptors.extend(iter::from_fn(|| File::open("/dev/null").ok()).take(missing_count));
    }
}
