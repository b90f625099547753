//! File descriptors that a listener holds back, so that its API responds when tasks use all others.

use std::fs::File;
use std::iter;
use std::time::Duration;

use futures_util::FutureExt;
use net::transport::{Acceptor, Connection};
use tokio::time::{Instant, sleep};

const DESCRIPTOR_COUNT: usize = 8;
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct Reserve {
    descriptors: Vec<File>,
    warned_at: Option<Instant>,
}

impl Reserve {
    /// Retries until it has a connection. Cancel safe; a call after a connection has closed takes
    /// its descriptor back.
    pub(super) async fn accept(&mut self, acceptor: &dyn Acceptor) -> Connection {
        loop {
            self.refill();
            let error = match acceptor.accept().await {
                Ok(connection) => return connection,
                Err(error) => error,
            };
            if self.warned_at.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
                self.warned_at = Some(Instant::now());
                tracing::warn!("accept REST connection: {error}");
            }
            // No wait here: a task would take the free descriptor.
            self.descriptors.pop();
            if let Some(Ok(connection)) = acceptor.accept().now_or_never() {
                return connection;
            }
            self.refill();
            sleep(ACCEPT_BACKOFF).await;
        }
    }

    fn refill(&mut self) {
        let missing_count = DESCRIPTOR_COUNT - self.descriptors.len();
        self.descriptors.extend(iter::from_fn(|| File::open("/dev/null").ok()).take(missing_count));
    }
}
